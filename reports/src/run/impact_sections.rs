//! Renders the sections on what clients suffered: records that went wrong, outages and consumer groups.

use super::page::left_out;
use crate::draw::axis::TimeAxis;
use crate::layout::esc;
use crate::{Fencing, Outage, OutageKind, RunRecord};
use trial_text::format::{count, counted, listed, span};

/// Limits for the page. record.json has everything.
const OUTAGES_OPEN_MAX: usize = 8;
const ENTRIES_MAX: usize = 100;
const LINES_MAX: usize = 12;

/// Renders the records that failed or were lost, duplicated, reordered or read again, if there are any.
pub(crate) fn records(record: &RunRecord) -> String {
    let mut out = String::new();
    if record.failed_records > 0 {
        let note = "records on which producers gave up";
        out += &entry(
            &format!("{} failed", count(record.failed_records)),
            note,
            &list(record.failures_in_words().collect()),
        );
    }
    for figure in record.record_counts().iter().filter(|figure| figure.count > 0) {
        let lines = match figure.kind {
            Some(kind) => record
                .anomalies
                .iter()
                .filter(|a| a.kind == kind)
                .map(|a| record.anomaly_in_words(a))
                .collect(),
            None => {
                let groups = record.groups.iter().filter(|group| group.read_again_records > 0);
                groups.map(|group| format!("{} by {}", count(group.read_again_records), group.name)).collect()
            }
        };
        out += &entry(&format!("{} {}", count(figure.count), figure.name), figure.meaning, &list(lines));
    }
    if !record.fenced.is_empty() {
        let note = "each time, the open transaction is aborted";
        out += &entry("Fenced producers", note, &list(record.fenced.iter().map(Fencing::in_words).collect()));
    }
    section("records", "What happened to the records", &out)
}

/// Renders the worst outages, with their reasons and faults.
pub(crate) fn outages(record: &RunRecord, time: TimeAxis) -> String {
    let mut out = match record.outages.len() {
        0 => {
            "<p class=\"none\">No partition, group or quorum was out for long enough to be listed.".to_owned()
        }
        n => format!(
            "<p>{}, the worst of each kind first. Each bar spans the whole run.",
            counted(n as u64, "outage")
        ),
    };
    if let Some(worst) = &record.leaderless {
        let (total, more) = (span(worst.total_ns), if worst.ongoing { " or more" } else { "" });
        out += &format!(" The most time without a leader was {total}{more}, for {}.", esc(&worst.partition));
    }
    out += "</p>\n";
    let mut entries = record.worst_outages(ENTRIES_MAX).into_iter().map(|o| outage(o, record, time));
    out.extend(entries.by_ref().take(OUTAGES_OPEN_MAX));
    if let more @ 1.. = entries.len() {
        let summary = counted(more as u64, "more outage");
        out += &format!("<details><summary>{summary}</summary>\n{}</details>\n", entries.collect::<String>());
    }
    out += &left_out(record.outages.len(), ENTRIES_MAX, "record.json");
    section("unavailability", "Unavailability", &out)
}

/// Renders each group's joins, lag and troubles.
pub(crate) fn groups(record: &RunRecord) -> String {
    let mut out = String::new();
    for group in record.worst_groups(ENTRIES_MAX) {
        let mut lines = group.in_words();
        if group.backlog_records > 0 {
            let records = counted(group.backlog_records, "record");
            lines.push(format!("end-to-end latency leaves out {records} sent before it had its partitions"));
        }
        out += &entry(&group.name, &format!("{} read", counted(group.read_records, "record")), &list(lines));
    }
    out += &left_out(record.groups.len(), ENTRIES_MAX, "record.json");
    section("groups", "Consumers", &out)
}

fn outage(outage: &Outage, record: &RunRecord, time: TimeAxis) -> String {
    let length = outage.length_ns(record.simulated_ns);
    let [start, width] = [outage.from_ns, length].map(|ns| 100.0 * ns as f64 / time.end_ns() as f64);
    let mut body =
        format!("<div class=\"track\"><i style=\"margin-left:{start:.1}%;width:{width:.1}%\"></i></div>\n");
    body += &list(outage.reasons_in_words(record.simulated_ns).collect());
    if !outage.faults.is_empty() {
        body +=
            &format!("<p class=\"blame\">Caused by {}</p>\n", esc(&record.faults_in_words(&outage.faults)));
    }
    let name = match &outage.partitions[..] {
        [] => &outage.name,
        [only] if outage.kind != OutageKind::Group => only,
        partitions => {
            body += &format!("<p class=\"note\">Affected {}</p>\n", esc(&listed(partitions, 6)));
            &outage.name
        }
    };
    let more = if outage.to_ns.is_none() { " or more" } else { "" };
    entry(name, &format!("{}{more}, {}", span(length), outage.when()), &body)
}

/// Renders a heading and a note, both plain text, beside `body`, which is HTML.
fn entry(heading: &str, note: &str, body: &str) -> String {
    let (heading, note) = (esc(heading), esc(note));
    format!(
        "<article class=\"entry\">\n<div><h3>{heading}</h3><p class=\"note\">{note}</p></div>\n<div>{body}</div>\n</article>\n"
    )
}

fn list(lines: Vec<String>) -> String {
    let mut out = String::from("<ul>\n");
    out.extend(lines.iter().take(LINES_MAX).map(|line| format!("<li>{}</li>\n", esc(line))));
    out + "</ul>\n" + &left_out(lines.len(), LINES_MAX, "record.json")
}

/// Renders a section, or nothing if it has no body.
fn section(id: &str, heading: &str, body: &str) -> String {
    if body.is_empty() {
        return String::new();
    }
    format!("<section id=\"{id}\">\n<h2>{heading}</h2>\n{body}</section>\n")
}
