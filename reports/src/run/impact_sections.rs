//! Renders the sections on what clients suffered: records that went wrong, outages and consumer groups.

use maud::html;
use trial_sorted::Sort;
use trial_text::format::{count, counted, listed, span};

use crate::draw::TimeAxis;
use crate::draw::markup::{Printable, sentence};
use crate::layout::{Block, Section, ToHtml, already_escaped};
use crate::{Fencing, Outage, OutageKind, RecordCount, RunRecord};

/// Limits for the page. record.json has everything.
const OUTAGES_OPEN_MAX: usize = 8;
const ENTRIES_MAX: usize = 100;
const LINES_MAX: usize = 12;

/// Renders the records that failed or were lost, duplicated, reordered or read again, if there are any.
pub(crate) fn records(record: &RunRecord) -> Section {
    let mut blocks = Vec::new();
    if record.failed_records > 0 {
        let heading = format!("{} failed", count(record.failed_records));
        let note = "records on which producers gave up";
        blocks.push(entry(&heading, note, &list(record.failures_in_words().collect())));
    }

    for figure in record.record_counts().iter().filter(|figure| figure.count > 0) {
        let heading = format!("{} {}", count(figure.count), figure.name);
        let mut body = vec![Block::paragraph(&figure.in_words)];
        body.extend(list(breakdown(record, figure)));
        blocks.push(entry(&heading, "", &body));
    }

    if !record.fenced.is_empty() {
        let note = "each time, the open transaction is aborted";
        blocks.push(entry(
            "Fenced producers",
            note,
            &list(record.fenced.iter().map(Fencing::in_words).collect()),
        ));
    }
    Section::new("records", "What happened to the records", blocks)
}

/// Lists the anomalies behind a count, or the groups that read records again.
fn breakdown(record: &RunRecord, figure: &RecordCount) -> Vec<String> {
    match figure.kind {
        Some(kind) => {
            let anomalies = record.anomalies.iter().filter(|anomaly| anomaly.kind == kind);
            anomalies.map(|anomaly| record.anomaly_in_words(anomaly)).collect()
        }
        None if figure.pipeline.is_some() => Vec::new(),
        None => {
            let groups = record.groups.iter().filter(|group| group.read_again_records > 0);
            groups.map(|group| format!("{} by {}", count(group.read_again_records), group.name)).collect()
        }
    }
}

/// Renders the worst outages, with their reasons and faults.
pub(crate) fn outages(record: &RunRecord, time: TimeAxis) -> Section {
    let noticed = record.noticed_outages().count();
    let mut text = match noticed {
        0 if !record.outages.is_empty() => "No client had an outage.".to_owned(),
        0 => "No partition, group or quorum was out for long enough to be listed.".to_owned(),
        n => format!("{}, in time order.", counted(n as u64, "outage")),
    };
    if let Some(worst) = &record.leaderless {
        let total = span(worst.total_ns);
        let more = if worst.ongoing { " or more" } else { "" };
        text += &format!(" The most time without a leader was {total}{more}, for {}.", worst.partition);
    }
    let mut blocks =
        vec![if record.outages.is_empty() { Block::nothing(text) } else { Block::paragraph(text) }];

    blocks.extend(super::impact_lanes::draw(record, time));

    let mut worst = record.worst_outages(ENTRIES_MAX);
    let lesser = worst.split_off(worst.len().min(OUTAGES_OPEN_MAX));
    let entries = |mut outages: Vec<&Outage>| {
        outages.stable_sort_by_key(|outage| outage.from_ns);
        Vec::from_iter(outages.into_iter().map(|outage| outage_entry(outage, record)))
    };
    blocks.extend(entries(worst));
    if !lesser.is_empty() {
        blocks.push(Block::folded(counted(lesser.len() as u64, "lesser outage"), entries(lesser)));
    }
    blocks.extend(Block::left_out(noticed, ENTRIES_MAX, "record.json"));

    if let unnoticed @ 1.. = record.outages.len() - noticed {
        let entries = record.outages.iter().filter(|outage| outage.unnoticed).take(ENTRIES_MAX);
        let entries = entries.map(|outage| outage_entry(outage, record));
        let entries = entries.chain(Block::left_out(unnoticed, ENTRIES_MAX, "record.json"));
        let heading = format!("{} that no client noticed", counted(unnoticed as u64, "outage"));
        blocks.push(Block::folded(heading, entries.collect()));
    }
    Section::new("unavailability", "Unavailability", blocks)
}

/// Renders each group's joins, lag and troubles.
pub(crate) fn groups(record: &RunRecord) -> Section {
    let mut blocks = Vec::new();
    for group in record.worst_groups(ENTRIES_MAX) {
        let mut lines = group.in_words();
        if group.backlog_records > 0 {
            let records = counted(group.backlog_records, "record");
            lines.push(format!("end-to-end latency leaves out {records} sent before it had its partitions"));
        }
        blocks.push(entry(
            &group.name,
            &format!("{} read", counted(group.read_records, "record")),
            &list(lines),
        ));
    }
    blocks.extend(Block::left_out(record.groups.len(), ENTRIES_MAX, "record.json"));
    Section::new("groups", "Consumers", blocks)
}

fn outage_entry(outage: &Outage, record: &RunRecord) -> Block {
    let length = outage.length_ns(record.simulated_ns);
    let mut body = list(outage.reasons_in_words(record.simulated_ns).collect());
    body.extend(
        record.faults_of(outage).map(|faults| Block::Paragraph { class: "blame", text: faults.into() }),
    );

    let name = match &outage.partitions[..] {
        [] => &outage.name,
        [only] if outage.kind != OutageKind::Group => only,
        partitions => {
            body.push(Block::note(format!("Affected {}", listed(partitions, 6))));
            &outage.name
        }
    };
    let more = if outage.to_ns.is_none() { " or more" } else { "" };
    entry(name, &format!("{}{more}, {}", span(length), outage.when()), &body)
}

/// Renders a heading and a note beside `body`.
fn entry(heading: &str, note: &str, body: &[Block]) -> Block {
    let entry = html! {
        article.entry {
            div { h3 { (Printable(heading)) } p.note { (sentence(note)) } }
            div { @for block in body { (already_escaped(block.to_html())) } }
        }
        "\n"
    };
    Block::html(entry.into_string())
}

fn list(lines: Vec<String>) -> Vec<Block> {
    if lines.is_empty() {
        return Vec::new();
    }
    let mut blocks = vec![Block::list(lines.iter().take(LINES_MAX))];
    blocks.extend(Block::left_out(lines.len(), LINES_MAX, "record.json"));
    blocks
}
