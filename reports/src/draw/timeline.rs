//! Draws a run's timeline, with one lane per host.

use super::axis::{LEFT, RIGHT, TimeAxis, WIDTH};
use super::fault_bands::{self, FAULT_ROW};
use super::glyph::Mark;
use super::lanes::{self, BROKER_HEIGHT, BarScale, COMPACT_HEIGHT, MARKS_Y, PLAIN_HEIGHT};
use crate::layout::{esc, shortened, unmarked};
use crate::{Lane, LaneState, Timeline, TimelineEvent, ViolationRecord};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{count, counted, moment};

/// The most brokers with a detailed lane. The others get one row each.
const BROKERS_IN_FULL_MAX: usize = 6;
/// The most clients with a lane of their own. The others share one.
const CLIENTS_APART_MAX: usize = 12;
/// Maximum number of violations marked; the earliest matter most.
const VIOLATIONS_MAX: usize = 100;
/// Maximum number of events in a mark's tooltip.
const TITLE_EVENTS_MAX: usize = 6;
/// Marks stand for wider and wider periods until there are at most this many.
const MARKS_MAX: usize = 400;

/// The lanes drawn so far.
struct Layout<'a> {
    time: TimeAxis,
    body: String,
    /// The top of the next lane.
    y: f64,
    /// The top and height of each host's lane.
    places: SortedMap<&'a str, (f64, f64)>,
    marks_y: SortedMap<&'a str, f64>,
}

/// Draws the timeline.
pub(crate) fn draw(timeline: &Timeline, violations: &[ViolationRecord], time: TimeAxis) -> String {
    let (labels, rows) = fault_bands::labels(&timeline.faults, time);
    let top = 4.0 + FAULT_ROW * rows as f64;
    let struck: SortedSet<&str> = timeline.faults.iter().flat_map(|f| &f.hosts).map(String::as_str).collect();
    let (controllers, others): (Vec<&Lane>, Vec<&Lane>) =
        timeline.lanes.iter().partition(|l| l.is_dedicated_controller);
    let (brokers, clients): (Vec<&Lane>, Vec<&Lane>) = others.into_iter().partition(|l| l.broker);
    let mut layout = Layout {
        time,
        body: String::new(),
        y: top + 6.0,
        places: SortedMap::new(),
        marks_y: SortedMap::new(),
    };
    layout.controllers(&controllers);
    layout.brokers(&brokers, &singled_out(&brokers, &struck, BROKERS_IN_FULL_MAX));
    layout.clients(&clients, &singled_out(&clients, &struck, CLIENTS_APART_MAX));
    let bottom = layout.y + 2.0;

    let mut out = HATCHES.to_owned();
    out += &fault_bands::bands(&timeline.faults, time, (top, bottom), &layout.places);
    out += &layout.body;
    out += &marks(&timeline.events, time, &layout.marks_y);
    out += &labels;
    for violation in violations.iter().take(VIOLATIONS_MAX) {
        let x = time.x(violation.at_ns);
        let what = esc(&violation.property);
        let title = format!("<title>{what} violation found at {}</title>", moment(violation.at_ns));
        out += &format!(r#"<path class="violated" d="M{x:.1},{top:.1} V{bottom:.1}">{title}</path>"#);
    }
    framed("Timeline: what each host did during the run", time, (top, bottom), &out)
}

/// Puts lanes on a grid with a time axis.
pub(crate) fn framed(what: &str, time: TimeAxis, (top, bottom): (f64, f64), lanes: &str) -> String {
    let mut grid = format!(
        r#"<line class="axis" x1="{LEFT}" y1="{bottom:.1}" x2="{}" y2="{bottom:.1}"/>"#,
        WIDTH - RIGHT
    );
    for tick in time.ticks() {
        let x = time.x(tick);
        grid += &format!(r#"<line class="grid" x1="{x:.1}" y1="{top:.1}" x2="{x:.1}" y2="{bottom:.1}"/>"#);
        grid +=
            &format!(r#"<text class="tick" x="{x:.1}" y="{:.1}">{}</text>"#, bottom + 16.0, time.label(tick));
    }
    format!(
        "<svg class=\"timeline\" viewBox=\"0 0 {WIDTH} {:.0}\" role=\"img\" aria-label=\"{what}\">{grid}{lanes}{}</svg>\n",
        bottom + 24.0,
        time.shading((top, bottom))
    )
}

const HATCHES: &str = concat!(
    r#"<defs><pattern id="hatch-down" width="6" height="6" patternUnits="userSpaceOnUse" "#,
    r#"patternTransform="rotate(45)"><rect class="hatch-down" width="2" height="6"/></pattern>"#,
    r#"<pattern id="hatch-paused" width="6" height="6" patternUnits="userSpaceOnUse">"#,
    r#"<rect class="hatch-paused" width="3" height="6"/></pattern></defs>"#,
);

/// Picks at most `max` hosts to show in detail: all, or those that a fault struck, or none.
fn singled_out<'a>(lanes: &[&'a Lane], struck: &SortedSet<&str>, max: usize) -> SortedSet<&'a str> {
    let hosts = lanes.iter().map(|lane| lane.host.as_str());
    let picked: SortedSet<&str> = hosts.filter(|host| lanes.len() <= max || struck.contains(host)).collect();
    if picked.len() <= max { picked } else { SortedSet::new() }
}

impl<'a> Layout<'a> {
    fn controllers(&mut self, controllers: &[&'a Lane]) {
        for lane in controllers {
            self.marks_y.insert(&lane.host, self.y + 4.5);
            self.plain(lane);
            self.y += 4.0;
        }
    }

    fn brokers(&mut self, brokers: &[&'a Lane], in_full: &SortedSet<&str>) {
        let most = |counts: fn(&Lane) -> &[(u64, u32)]| {
            brokers.iter().flat_map(|l| counts(l)).map(|(_, n)| *n).max().unwrap_or(0)
        };
        let scale = BarScale { leads: most(|l| &l.leads), in_isr: most(|l| &l.in_isr) };
        let (full, compact): (Vec<&Lane>, Vec<&Lane>) =
            brokers.iter().partition(|l| in_full.contains(l.host.as_str()));
        for lane in full {
            self.body += &lanes::broker(lane, self.time, self.y, scale);
            self.places.insert(&lane.host, (self.y - 3.0, BROKER_HEIGHT));
            self.marks_y.insert(&lane.host, self.y + MARKS_Y);
            self.y += BROKER_HEIGHT + 12.0;
        }
        for lane in compact {
            self.body += &lanes::compact(lane, self.time, self.y, scale);
            self.places.insert(&lane.host, (self.y - 1.0, COMPACT_HEIGHT + 2.0));
            self.marks_y.insert(&lane.host, self.y + COMPACT_HEIGHT / 2.0);
            self.y += COMPACT_HEIGHT + 5.0;
        }
        self.y += 4.0;
    }

    fn clients(&mut self, clients: &[&'a Lane], apart: &SortedSet<&str>) {
        let (alone, together): (Vec<&Lane>, Vec<&Lane>) =
            clients.iter().partition(|l| apart.contains(l.host.as_str()));
        for lane in &alone {
            self.plain(lane);
        }
        if !together.is_empty() {
            let name =
                counted(together.len() as u64, if alone.is_empty() { "client" } else { "more client" });
            self.body += &lanes::group(&name, &together, self.time, self.y);
            self.y += 24.0;
        }
    }

    fn plain(&mut self, lane: &'a Lane) {
        self.body += &lanes::plain(lane, self.time, self.y);
        self.places.insert(&lane.host, (self.y - 2.0, PLAIN_HEIGHT - 1.0));
        self.y += PLAIN_HEIGHT;
    }
}

/// Draws event marks. Overlapping events of the same kind share a mark, whose tooltip lists them.
fn marks(events: &[TimelineEvent], time: TimeAxis, marks_y: &SortedMap<&str, f64>) -> String {
    let mut width = 5.0;
    let mut clusters = clustered(events, time, width);
    while clusters.len() > MARKS_MAX && width < f64::from(WIDTH) {
        width *= 2.0;
        clusters = clustered(events, time, width);
    }
    // Draw the most important marks last, so that they end up on top.
    clusters.stable_sort_by_key(|(_, mark, _)| Mark::ALL.iter().position(|m| m == mark));
    let mut out = String::new();
    for (host, mark, events) in clusters {
        let Some(y) = marks_y.get(host) else { continue };
        out += &mark.draw(time.x(events[0].at_ns), *y, &cluster_title(mark, &events));
    }
    out
}

/// Groups the events of one host and kind that lie within `width` pixels.
fn clustered(events: &[TimelineEvent], time: TimeAxis, width: f64) -> Vec<(&str, Mark, Vec<&TimelineEvent>)> {
    let mut clusters: Vec<(&str, Mark, Vec<&TimelineEvent>)> = Vec::new();
    let mut newest: SortedMap<(&str, Mark), usize> = SortedMap::new();
    for event in events {
        let Some(mark) = Mark::of(&event.kind) else { continue };
        let key = (event.host.as_str(), mark);
        let near = newest.get(&key).copied().filter(|index| {
            let first = clusters[*index].2[0];
            time.x(event.at_ns) - time.x(first.at_ns) < width
        });
        match near {
            Some(index) => clusters[index].2.push(event),
            None => {
                newest.insert(key, clusters.len());
                clusters.push((key.0, mark, vec![event]));
            }
        }
    }
    clusters
}

fn cluster_title(mark: Mark, events: &[&TimelineEvent]) -> String {
    let line =
        |e: &&TimelineEvent| format!("{} {}", moment(e.at_ns), esc(&shortened(&unmarked(&e.what), 160)));
    let mut lines: Vec<String> = events.iter().take(TITLE_EVENTS_MAX).map(line).collect();
    if events.len() > 1 {
        lines.insert(0, format!("{} times: {}", events.len(), mark.name()));
    }
    if events.len() > TITLE_EVENTS_MAX {
        lines.push(format!("and {} more", count((events.len() - TITLE_EVENTS_MAX) as u64)));
    }
    format!("<title>{}</title>", lines.join("\n"))
}

/// Renders a legend for the shapes in this timeline.
pub(crate) fn legend(timeline: &Timeline, violations: &[ViolationRecord]) -> String {
    let in_state = |state| timeline.lanes.iter().flat_map(|l| &l.states).any(|s| s.state == state);
    let has_brokers = timeline.lanes.iter().any(|l| l.broker);
    let swatches = [
        ("controller", "active controller", has_brokers),
        ("leads", "partitions led", has_brokers),
        ("isr", "ISR memberships", has_brokers),
        (lanes::word(LaneState::Down), "down", in_state(LaneState::Down)),
        (lanes::word(LaneState::Paused), "paused", in_state(LaneState::Paused)),
        ("fault", "fault", !timeline.faults.is_empty()),
    ];
    let mut out = String::from("<p class=\"legend\">");
    for (class, name, _) in swatches.iter().filter(|(_, _, present)| *present) {
        out += &key(&format!(r#"<rect class="{class}" width="14" height="10"/>"#), name);
    }
    for mark in Mark::ALL {
        if timeline.events.iter().any(|e| Mark::of(&e.kind) == Some(mark)) {
            out += &key(&mark.draw(7.0, 5.0, ""), mark.name());
        }
    }
    if !violations.is_empty() {
        out += &key(r#"<path class="violated" d="M7,-1 V11"/>"#, "violation found");
    }
    out + "</p>\n"
}

/// Renders one entry of a legend.
pub(crate) fn key(shape: &str, name: &str) -> String {
    format!(r#"<span><svg class="timeline key" viewBox="0 0 14 10">{shape}</svg>{name}</span>"#)
}
