//! Marks the events on a timeline that its bars do not show.

use maud::{Html, html};
use trial_sorted::SortedMap;
use trial_text::format::{count, moment};

use super::axis::TimeAxis;
use super::markup::{px, tooltip};
use super::sheet::Sheet;
use crate::TimelineEvent;
use crate::layout::{shortened, unmarked};

/// The most events in a mark's tooltip.
const TITLE_EVENTS_MAX: usize = 6;
/// Marks stand for wider and wider periods until there are at most this many.
const MARKS_MAX: usize = 200;

/// An event that the timeline marks. Later kinds are drawn on top.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Fenced,
    Truncated,
    UncleanElection,
}

impl Mark {
    fn of(kind: &str) -> Option<Mark> {
        match kind {
            "controller-fenced-broker" => Some(Mark::Fenced),
            "log-truncated" => Some(Mark::Truncated),
            "unclean-leader-elected" => Some(Mark::UncleanElection),
            _ => None,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Mark::Fenced => "controller fences a broker",
            Mark::Truncated => "log truncated",
            Mark::UncleanElection => "controller elects an unclean leader",
        }
    }

    /// Draws the mark, centred on a point.
    fn draw(self, x: f64, y: f64, words: &str) -> Html {
        let (class, path) = match self {
            Mark::Fenced => ("m-fenced", "m0,-5 l5,5 -5,5 -5,-5z"),
            Mark::Truncated => ("m-truncated", "m-5,-4.5 h10 l-5,9z"),
            Mark::UncleanElection => ("m-unclean", "m-4.5,-4.5 l9,9 m0,-9 l-9,9"),
        };
        html! { path class=(class) d={ "M" (px(x)) "," (px(y)) " " (path) } { (tooltip(words)) } }
    }
}

/// The events of one kind on one host, split into those that share a mark.
type Marks<'a> = SortedMap<(Mark, &'a str), Vec<Vec<&'a TimelineEvent>>>;

/// Draws the marks on the upper edges of their hosts' lanes.
pub(super) fn draw(sheet: &mut Sheet<'_>, events: &[TimelineEvent]) {
    let mut width = 8.0;
    let mut marks = grouped(events, sheet.time, width);
    while marks.values().map(Vec::len).sum::<usize>() > MARKS_MAX && width < sheet.width() {
        width *= 2.0;
        marks = grouped(events, sheet.time, width);
    }

    for ((mark, host), groups) in &marks {
        let Some(&(top, _)) = sheet.places.get(host) else { continue };
        for events in groups {
            sheet.shapes.push(mark.draw(sheet.time.x(events[0].at_ns), top + 1.0, &title(*mark, events)));
        }
        sheet.add_key(mark.draw(7.0, 5.0, ""), mark.name());
    }
}

/// Groups the events of one host and kind that lie within `width` pixels.
fn grouped(events: &[TimelineEvent], time: TimeAxis, width: f64) -> Marks<'_> {
    let mut marks = Marks::new();
    for event in events {
        let Some(mark) = Mark::of(&event.kind) else { continue };
        let groups = marks.entry((mark, &event.host)).or_default();
        match groups.last_mut() {
            Some(last) if time.x(event.at_ns) - time.x(last[0].at_ns) < width => last.push(event),
            _ => groups.push(vec![event]),
        }
    }
    marks
}

fn title(mark: Mark, events: &[&TimelineEvent]) -> String {
    let line = |event: &&TimelineEvent| {
        format!("{} {}", moment(event.at_ns), shortened(&unmarked(&event.what), 160))
    };
    let mut lines: Vec<String> = events.iter().take(TITLE_EVENTS_MAX).map(line).collect();
    if events.len() > 1 {
        lines.insert(0, format!("{} times: {}", events.len(), mark.name()));
    }
    if events.len() > TITLE_EVENTS_MAX {
        lines.push(format!("and {} more", count((events.len() - TITLE_EVENTS_MAX) as u64)));
    }
    lines.join("\n")
}
