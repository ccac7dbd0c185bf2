//! Draws what clients saw over time: a lane per topic and consumer group, and consumer lag.

use maud::{Html, html};
use trial_sorted::SortedMap;
use trial_text::format::counted;

use crate::draw::markup::{joined, legend, swatch, text};
use crate::draw::{TimeAxis, fault_bands, for_each_screen, lag_chart, lanes, timeline};
use crate::layout::{Block, LagChart, Text, shortened, unmarked};
use crate::{Outage, OutageKind, RunRecord};

/// The most lanes for groups, and the most for everything else.
const LANES_MAX: usize = 100;
const BAR_HEIGHT: f64 = 16.0;
const NAME_HEIGHT: f64 = 18.0;
/// The most outages in a bar's tooltip.
const TITLE_OUTAGES_MAX: usize = 3;

/// Draws a lane for each topic with an outage, for the quorum if it had one, and for each group.
pub(crate) fn draw(record: &RunRecord, time: TimeAxis) -> Vec<Block> {
    if record.outages.is_empty() {
        return Vec::new();
    }

    let mut outages: SortedMap<(OutageKind, &str), Vec<&Outage>> = SortedMap::new();
    for outage in &record.outages {
        outages.entry((outage.kind, &outage.name)).or_default().push(outage);
    }

    let is_share_group = |name: &str| {
        record.share_groups.iter().any(|share| crate::ShareGroupRecord::name_of(&share.group) == name)
    };
    let others =
        outages.iter().filter(|((kind, name), _)| *kind != OutageKind::Group || is_share_group(name));
    let others = Vec::from_iter(others);

    let draw = |time| {
        let time = lanes::without_margin(time);
        let mut shapes = Vec::new();
        let mut y = NAME_HEIGHT;
        for group in record.worst_groups(LANES_MAX) {
            let own = outages.get(&(OutageKind::Group, &group.name)).map_or(&[][..], Vec::as_slice);
            shapes.push(lane(&group.name, own, time, y));
            shapes.push(lanes::periods(
                "rebalance",
                "joining or rebalancing",
                &group.rebalances,
                time,
                (y + 17.0, 4.0),
            ));
            shapes.push(lanes::periods("stall", "read nothing", &group.stalls, time, (y + 22.0, 4.0)));
            y += BAR_HEIGHT + 10.0 + NAME_HEIGHT;
        }
        for ((_, name), own) in others.iter().take(LANES_MAX) {
            shapes.push(lane(name, own, time, y));
            y += BAR_HEIGHT + NAME_HEIGHT;
        }

        let height = (0.0, y - NAME_HEIGHT + 6.0);
        let bands = fault_bands::bands(&record.timeline.faults, time, height, &SortedMap::new());
        timeline::framed("Outages of groups and topics", time, height, &html! { (bands) (joined(&shapes)) })
    };

    let picture = html! { (legend(&keys(record))) (for_each_screen(time, &draw)) };
    let mut blocks = vec![Block::html(picture.into_string())];
    blocks.extend(Block::left_out(others.len().max(record.groups.len()), LANES_MAX, "record.json"));
    blocks
}

fn keys(record: &RunRecord) -> Vec<(Html, &'static str)> {
    let mut keys = vec![(swatch("outage"), "outage, in part or whole")];
    if record.groups.iter().any(|group| !group.rebalances.is_empty()) {
        keys.push((swatch("rebalance"), "joining or rebalancing"));
    }
    if record.groups.iter().any(|group| !group.stalls.is_empty()) {
        keys.push((swatch("stall"), "records waited, and the group read nothing"));
    }
    keys
}

fn lane(name: &str, outages: &[&Outage], time: TimeAxis, y: f64) -> Html {
    let end = time.end_ns();
    let mut shapes =
        vec![lanes::caption(name, time, y - 4.0), lanes::rect("up", time, (0, end), (y, BAR_HEIGHT), "")];

    for (span, run) in lanes::runs(outages, time, |outage| (outage.from_ns, outage.to_ns.unwrap_or(end))) {
        let line =
            |outage: &&Outage| format!("{}, {}: {}", outage.subject(2), outage.when(), outage.main_reason());
        let mut lines: Vec<String> = run.iter().take(TITLE_OUTAGES_MAX).map(line).collect();
        if run.len() > lines.len() {
            lines.push(format!("{} in all", counted(run.len() as u64, "outage")));
        }
        shapes.push(lanes::rect("outage", time, span, (y, BAR_HEIGHT), &lines.join("\n")));

        let longest = run.iter().max_by_key(|outage| outage.length_ns(end));
        // A bar of many short outages must not pass for one long one.
        match longest.filter(|outage| outage.length_ns(end) >= span.1.saturating_sub(span.0) / 2) {
            Some(outage) => shapes.push(reason_labels(outage, time, y + 12.0)),
            None => {
                let words = counted(run.len() as u64, "shorter outage");
                shapes.extend(label(&words, &mut (time.x(span.0) + 5.0), time.x(span.1), y + 12.0));
            }
        }
    }
    joined(&shapes)
}

/// Writes each reason where it applied, if there is room.
fn reason_labels(outage: &Outage, time: TimeAxis, y: f64) -> Html {
    let mut labels = Vec::new();
    let mut x = 0.0;
    for reason in &outage.reasons {
        x = (time.x(reason.from_ns) + 5.0).max(x);
        labels.extend(label(&reason.what, &mut x, time.x(reason.to_ns), y));
    }
    joined(&labels)
}

/// Writes as much of `words` as fits between `x` and `right`, and moves `x` past it.
fn label(words: &str, x: &mut f64, right: f64, y: f64) -> Option<Html> {
    let room @ 9.. = ((right - *x) / lanes::LETTER) as usize else { return None };
    let words = shortened(&unmarked(words), room);
    let label = text("reason", *x, y, &words);
    *x += lanes::LETTER * (words.chars().count() + 3) as f64;
    Some(label)
}

/// Charts the lag of the groups that fell furthest behind.
pub(crate) fn lag(record: &RunRecord, time: TimeAxis) -> Vec<Block> {
    let groups = record.worst_groups(LagChart::CURVES_MAX);
    if groups.is_empty() {
        return Vec::new();
    }

    let series: Vec<_> = groups.iter().map(|group| (group.name.as_str(), group.lag.as_slice())).collect();
    let mut blocks = vec![
        Block::heading(Text::from("Consumer lag").aside("records acknowledged and not yet read")),
        Block::html(
            lag_chart("Consumer lag", &series, groups[0].lag_max, &record.timeline.faults, time)
                .into_string(),
        ),
    ];
    blocks.extend(Block::left_out(record.groups.len(), groups.len(), "record.json"));
    blocks
}
