//! Draws a host's lane on the timeline.

use super::axis::{LEFT, TimeAxis};
use crate::layout::{esc, shortened, unmarked};
use crate::{Lane, LaneState};
use trial_sorted::Sort;
use trial_text::format::{count, counted, moment};

/// Height of a detailed broker lane.
pub(crate) const BROKER_HEIGHT: f64 = 64.0;
/// Height of a broker's heat map row.
pub(crate) const COMPACT_HEIGHT: f64 = 12.0;
/// Height of a lane that shows only the process state.
pub(crate) const PLAIN_HEIGHT: f64 = 15.0;
/// Vertical offset of the event marks within a broker lane.
pub(crate) const MARKS_Y: f64 = 54.0;

/// The run's maximum counts, which correspond to a full-height bar.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BarScale {
    pub(crate) leads: u32,
    pub(crate) in_isr: u32,
}

/// Draws a detailed broker lane: controller role, process state, partitions led and ISR membership.
pub(crate) fn broker(lane: &Lane, time: TimeAxis, y: f64, full: BarScale) -> String {
    let mut out = host_name("host", &lane.host, y + 23.0, 11);
    for (row, at) in [("controller", 6.5), ("leads", 22.5), ("in ISR", 40.5), ("events", 57.5)] {
        out += &format!(r#"<text class="row" x="{}" y="{:.1}">{row}</text>"#, LEFT - 8, y + at);
    }
    out += &periods("controller", "active controller", &lane.controller, time, (y, 7.0));
    let top = y + 11.0;
    out += &rect("up", time, (0, time.end_ns()), (top, 16.0), "");
    out += &steps(&lane.leads, "leads", "leads", time, (top, 16.0), full.leads);
    out += &stops(lane, time, (top, 16.0));
    out += &state_words(lane, time, top + 11.5);
    out += &steps(&lane.in_isr, "isr", "in the ISR of", time, (y + 31.0, 12.0), full.in_isr);
    out
}

/// Draws a broker as one heat map row: partitions led above, ISR memberships below.
pub(crate) fn compact(lane: &Lane, time: TimeAxis, y: f64, full: BarScale) -> String {
    let half = COMPACT_HEIGHT / 2.0;
    let mut out = host_name("host plain", &lane.host, y + 10.0, 11);
    out += &format!(r#"<text class="row" x="{}" y="{:.1}">leads/ISR</text>"#, LEFT - 8, y + 10.0);
    out += &periods("controller", "active controller", &lane.controller, time, (y - 3.0, 3.0));
    out += &rect("up", time, (0, time.end_ns()), (y, COMPACT_HEIGHT), "");
    for (counts, class, what, y, full) in [
        (&lane.leads, "leads", "leads", y, full.leads),
        (&lane.in_isr, "isr", "in the ISR of", y + half, full.in_isr),
    ] {
        for (span, n) in levels(counts, time, 4 * time.grain_ns()).into_iter().filter(|(_, n)| *n > 0) {
            let heat = (4 * u64::from(n)).div_ceil(u64::from(full.max(1)));
            let title = title(&format!("{what} {}", counted(n.into(), "partition")), span.0, span.1);
            out += &rect(&format!("{class} heat-{heat}"), time, span, (y, half), &title);
        }
    }
    out + &stops(lane, time, (y, COMPACT_HEIGHT))
}

/// Draws a lane that shows only the process state.
pub(crate) fn plain(lane: &Lane, time: TimeAxis, y: f64) -> String {
    let mut out = host_name("host plain", &lane.host, y + 8.5, 19);
    out += &rect("up", time, (0, time.end_ns()), (y, 9.0), "");
    out += &periods("controller", "active controller", &lane.controller, time, (y - 3.0, 3.0));
    out + &stops(lane, time, (y, 9.0))
}

/// Hatches the periods in which a process was down or paused. The cluster may still count on it meanwhile.
fn stops(lane: &Lane, time: TimeAxis, place: (f64, f64)) -> String {
    let draw = |state| {
        let spans: Vec<_> =
            lane.states.iter().filter(|s| s.state == state).map(|s| (s.from_ns, s.to_ns)).collect();
        periods(word(state), word(state), &spans, time, place)
    };
    draw(LaneState::Down) + &draw(LaneState::Paused)
}

/// Draws periods, sorted by their start. Those too close to tell apart share a shape.
pub(crate) fn periods(
    class: &str,
    what: &str,
    spans: &[(u64, u64)],
    time: TimeAxis,
    place: (f64, f64),
) -> String {
    let draw = |(span, members): ((u64, u64), &[(u64, u64)])| {
        let times = if members.len() == 1 {
            String::new()
        } else {
            format!(" {} times", count(members.len() as u64))
        };
        rect(class, time, span, place, &title(&format!("{what}{times}"), span.0, span.1))
    };
    runs(spans, time, |span| *span).into_iter().map(draw).collect()
}

/// Splits items, sorted by their start, wherever a visible gap lies between them.
pub(crate) fn runs<T>(
    mut items: &[T],
    time: TimeAxis,
    span: impl Fn(&T) -> (u64, u64),
) -> Vec<((u64, u64), &[T])> {
    let mut runs = Vec::new();
    while let Some((from, mut to)) = items.first().map(&span) {
        let mut length = 1;
        while let Some(next) =
            items.get(length).map(&span).filter(|next| next.0.saturating_sub(to) < time.grain_ns())
        {
            (to, length) = (to.max(next.1), length + 1);
        }
        runs.push(((from, to), &items[..length]));
        items = &items[length..];
    }
    runs
}

/// Turns counts into periods. Neighbours shorter than `grain_ns` are joined and show the lowest count.
fn levels(counts: &[(u64, u32)], time: TimeAxis, grain_ns: u64) -> Vec<((u64, u64), u32)> {
    let ends = counts.iter().skip(1).map(|(at, _)| *at).chain([time.end_ns()]);
    let mut levels: Vec<_> = counts.iter().zip(ends).map(|((from, n), to)| ((*from, to), *n)).collect();
    levels.retain(|((from, to), _)| from < to);
    levels.dedup_by(|(next, n), (kept, lowest)| {
        let joins = n == lowest || (kept.1.saturating_sub(kept.0) < grain_ns && next.1 - next.0 < grain_ns);
        if joins {
            (kept.1, *lowest) = (next.1, *n.min(lowest));
        }
        joins
    });
    levels
}

/// Draws one lane for many hosts, showing how many are up.
pub(crate) fn group(name: &str, lanes: &[&Lane], time: TimeAxis, y: f64) -> String {
    let mut changes: Vec<(u64, i64)> = Vec::new();
    for span in lanes.iter().flat_map(|l| &l.states).filter(|s| s.state == LaneState::Up) {
        changes.extend([(span.from_ns, 1), (span.to_ns, -1)]);
    }
    changes.stable_sort();
    let mut counts: Vec<(u64, u32)> = vec![(0, 0)];
    let mut up = 0;
    for (at, change) in changes.into_iter().filter(|(at, _)| *at < time.end_ns()) {
        up += change;
        let count = u32::try_from(up).unwrap_or(0);
        match counts.last_mut() {
            Some(last) if last.0 == at => last.1 = count,
            _ => counts.push((at, count)),
        }
    }
    counts.dedup_by_key(|(_, count)| *count);
    let all = u32::try_from(lanes.len()).unwrap_or(u32::MAX);
    let mut out = host_name("host plain", name, y + 12.0, 19);
    out += &rect("up", time, (0, time.end_ns()), (y, 16.0), "");
    out += &steps(&counts, "clients", "up:", time, (y, 16.0), all);
    out
}

/// Draws counts as bars, labelled where there is room.
fn steps(
    counts: &[(u64, u32)],
    class: &str,
    what: &str,
    time: TimeAxis,
    (y, height): (f64, f64),
    full: u32,
) -> String {
    let mut out = String::new();
    for ((from, to), n) in levels(counts, time, time.grain_ns()) {
        if n > 0 {
            let high = (height * f64::from(n) / f64::from(full.max(n))).max(1.0);
            let noun = if class == "clients" { "client" } else { "partition" };
            let title = title(&format!("{what} {}", counted(n.into(), noun)), from, to);
            out += &rect(class, time, (from, to), (y + height - high, high), &title);
        }
        let label = n.to_string();
        if time.x(to) - time.x(from) >= 7.0 * label.len() as f64 + 5.0 {
            let x = time.x(from) + 4.0;
            let y = y + height / 2.0 + 3.5;
            out += &format!(r#"<text class="n" x="{x:.1}" y="{y:.1}">{label}</text>"#);
        }
    }
    out
}

/// Labels `down` and `paused` bars where there is room.
fn state_words(lane: &Lane, time: TimeAxis, y: f64) -> String {
    let mut out = String::new();
    for span in lane.states.iter().filter(|s| s.state != LaneState::Up) {
        let from = time.x(span.from_ns);
        let to = time.x(span.to_ns);
        let word = word(span.state);
        if to - from >= 7.0 * word.len() as f64 + 6.0 {
            let x = (from + to) / 2.0;
            out += &format!(r#"<text class="state" x="{x:.1}" y="{y:.1}">{word}</text>"#);
        }
    }
    out
}

pub(crate) fn rect(
    class: &str,
    time: TimeAxis,
    span: (u64, u64),
    (y, height): (f64, f64),
    title: &str,
) -> String {
    let x = time.x(span.0);
    let width = (time.x(span.1) - x).max(1.0);
    format!(
        r#"<rect class="{class}" x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}">{title}</rect>"#
    )
}

/// Renders a shape's tooltip.
pub(crate) fn title(what: &str, from_ns: u64, to_ns: u64) -> String {
    let what = esc(&unmarked(what)).to_string();
    if from_ns == to_ns {
        format!("<title>{what}, at {}</title>", moment(from_ns))
    } else {
        format!("<title>{what}, {} to {}</title>", moment(from_ns), moment(to_ns))
    }
}

pub(crate) fn host_name(class: &str, name: &str, y: f64, max: usize) -> String {
    let short = shortened(name, max);
    let title = if short == name { String::new() } else { format!("<title>{}</title>", esc(name)) };
    format!(r#"<text class="{class}" x="0" y="{y:.1}">{}{title}</text>"#, esc(&short))
}

/// Returns the state's name, which is also its CSS class.
pub(crate) fn word(state: LaneState) -> &'static str {
    match state {
        LaneState::Up => "up",
        LaneState::Down => "down",
        LaneState::Paused => "paused",
    }
}
