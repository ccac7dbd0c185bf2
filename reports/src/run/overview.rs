//! Renders the top of a run report: summary, verdict, violations and expectations.

use std::collections::BTreeSet;

use crate::layout::esc;
use crate::words::shell_word;
use crate::{RunRecord, Verdict};
use trial_text::format::{bytes, count, counted, seconds, span};

/// Maximum number of violations shown.
const VIOLATIONS_MAX: usize = 50;

/// Renders the scenario name, verdict, key figures and run metadata.
pub(crate) fn header(record: &RunRecord) -> String {
    let (class, verdict) = match record.verdict {
        Verdict::Pass => ("pass", "✓ pass"),
        Verdict::Fail if record.inconclusive().is_some() => ("fail", "stopped: out of memory"),
        Verdict::Fail => ("fail", "✗ fail"),
    };
    let mut out = format!(
        "<header>\n<h1>{} <span class=\"badge {class}\">{verdict}</span></h1>\n{}<p class=\"about\">{}</p>\n",
        esc(&record.scenario),
        super::why::lead(record),
        esc(&record.about)
    );
    out += &format!("<p class=\"story\">{}</p>\n", story(record));
    out += &tiles(record);
    out += &record_counts(record);
    out += &headline(record);
    out += "<dl class=\"strip\">\n";
    if !record.variant.is_empty() {
        out += &format!("<div><dt>variant</dt><dd>{}</dd></div>\n", esc(&record.variant));
    }
    let seed = record.seed.to_string();
    let simulated = format!("{} s", seconds(record.simulated_ns));
    let time = format!("{} time", record.kind_of_time());
    for (name, value) in [
        ("engine", &record.engine),
        ("profile", &record.profile),
        ("seed", &seed),
        (&time, &simulated),
        ("commit", &record.commit),
        ("trace hash", &record.trace_hash),
    ]
    .into_iter()
    .filter(|(_, value)| !value.is_empty())
    {
        out += &format!("<div><dt>{name}</dt><dd>{}</dd></div>\n", esc(value));
    }
    out += "</dl>\n</header>\n";
    out
}

/// Summarizes the run in three sentences.
fn story(record: &RunRecord) -> String {
    let lanes = || record.timeline.lanes.iter().filter(|l| !l.is_dedicated_controller());
    let brokers = lanes().filter(|l| l.broker).count() as u64;
    let clients = lanes().count() as u64 - brokers;
    let faults = record.timeline.faults.len() as u64;
    let cluster = match &record.guest {
        Some(guest) => esc(&guest.cluster()).to_string(),
        None if record.in_real_time() => {
            format!("A Kafka cluster of {} on loopback sockets", counted(brokers, "broker"))
        }
        None => format!("A simulated Kafka cluster of {}", counted(brokers, "broker")),
    };
    let mut out = format!(
        "{cluster} served {} for {} s of {} time and went through {}. ",
        counted(clients, "client"),
        seconds(record.simulated_ns),
        record.kind_of_time(),
        if faults == 0 { "no faults".to_owned() } else { counted(faults, "fault") },
    );
    out += &format!(
        "Of {} sent, {} were acknowledged and {} failed. ",
        counted(record.sent_records, "record"),
        count(record.acked_records),
        count(record.failed_records),
    );
    let found = match record.violations.len() as u64 {
        0 => "no violations".to_owned(),
        n => counted(n, "violation"),
    };
    out += &match record.checkers.len() as u64 {
        0 => "No checkers were enabled.".to_owned(),
        n => format!("The {} that watched the run found {found}.", counted(n, "checker")),
    };
    out
}

fn tiles(record: &RunRecord) -> String {
    let latency = |ns: u64, count: u64| if count == 0 { "–".to_owned() } else { span(ns) };
    let (produce, end_to_end) = (&record.latency_ns.produce, &record.latency_ns.end_to_end);
    let mut tiles = vec![
        ("acknowledged", count(record.acked_records), "records".to_owned()),
        ("read", count(record.read_records), "records, by all consumers".to_owned()),
        (
            "produce p99",
            latency(produce.p99, produce.count),
            format!("median {}", latency(produce.p50, produce.count)),
        ),
        (
            "end-to-end p99",
            latency(end_to_end.p99, end_to_end.count),
            format!("median {}", latency(end_to_end.p50, end_to_end.count)),
        ),
    ];
    if let Some(outage) = record.longest_outage() {
        let open = if record.has_ongoing_outage() { "≥ " } else { "" };
        let length = span(outage.length_ns(record.simulated_ns));
        tiles.push(("longest outage", format!("{open}{length}"), outage.subject(1)));
    }
    if record.compression.is_measured() {
        let sizes = format!("{} of records", bytes(record.compression.record_bytes));
        tiles.push(("compression", format!("{:.2}", record.compression.ratio()), sizes));
    }
    let mut out = String::from("<div class=\"tiles\">\n");
    for (name, value, note) in tiles {
        out += &format!(
            "<div><span class=\"name\">{name}</span><b>{}</b><span class=\"note\">{}</span></div>\n",
            esc(&value),
            esc(&note)
        );
    }
    out + "</div>\n"
}

/// Renders the longest outage in a sentence, with a link to all of them.
fn headline(record: &RunRecord) -> String {
    let Some(outage) = record.longest_outage() else { return String::new() };
    let mut why = format!("{}: {}.", outage.when(), outage.main_reason());
    if !outage.faults.is_empty() {
        why += &format!(" Caused by {}.", record.faults_in_words(&outage.faults));
    }
    format!(
        "<p class=\"headline\"><b>Outage of {}</b> {} <a href=\"#unavailability\">All outages</a></p>\n",
        esc(&outage.subject(2)),
        esc(&why)
    )
}

/// Renders the counts of records that went wrong, including those that are zero.
fn record_counts(record: &RunRecord) -> String {
    let counts = record.record_counts().map(|figure| (figure.name, figure.count, figure.meaning));
    let mut out = String::from("<ul class=\"counts\">\n");
    for (name, records, meaning) in
        [("failed", record.failed_records, "given up by producers")].into_iter().chain(counts)
    {
        let class = if records == 0 { "zero" } else { "some" };
        out += &format!(
            "<li class=\"{class}\" title=\"{records} {meaning}\"><b>{}</b> {name}</li>\n",
            count(records)
        );
    }
    out + "</ul>\n"
}

/// Renders the known causes, and the losses and duplicates that settings allow.
pub(crate) fn causes(record: &RunRecord) -> String {
    let mut out = String::new();
    for cause in &record.causes {
        let class = if cause.allowed || cause.violations == 0 { "expected" } else { "unexpected" };
        out += &format!(
            "<article class=\"violation {class}\">\n<h3>{}</h3>\n<ul class=\"evidence\">\n",
            esc(&cause.headline())
        );
        out.extend(cause.evidence.iter().map(|line| format!("<li>{}</li>\n", esc(line))));
        out += &format!("</ul>\n<p>{}</p>\n</article>\n", esc(&cause.advice()));
    }
    if !out.is_empty() {
        out = format!("<section id=\"causes\">\n<h2>Known causes</h2>\n{out}</section>\n");
    }
    if !record.remarks.is_empty() {
        out += "<section id=\"remarks\">\n<h2>Notes</h2>\n<ul>\n";
        out.extend(record.remarks.iter().map(|remark| format!("<li>{}</li>\n", esc(remark))));
        out += "</ul>\n</section>\n";
    }
    if !record.notes.is_empty() {
        out += "<section id=\"allowed\">\n<h2>What the settings allow</h2>\n<ul>\n";
        out.extend(record.notes.iter().map(|note| format!("<li>{}</li>\n", esc(&note.what))));
        out += "</ul>\n</section>\n";
    }
    out
}

/// Renders the violations with their evidence.
pub(crate) fn violations(record: &RunRecord) -> String {
    if record.violations.is_empty() {
        return String::new();
    }
    let mut out = String::from("<section id=\"violations\">\n<h2>Violations</h2>\n");
    let mut traced = BTreeSet::new();
    for violation in record.violations.iter().take(VIOLATIONS_MAX) {
        let (class, note) = if violation.expected {
            ("expected", "the scenario expects this")
        } else {
            ("unexpected", "not expected")
        };
        out += &format!(
            "<article class=\"violation {class}\">\n<h3>{} <span class=\"badge small\">{note}</span></h3>\n",
            esc(&violation.property)
        );
        out +=
            &format!("<p>Found at {} s of {} time.</p>\n", seconds(violation.at_ns), record.kind_of_time());
        out.extend(violation.cause.iter().map(|cause| format!("<p>Caused by {}.</p>\n", esc(cause))));
        if !violation.evidence.is_empty() {
            out += "<ul class=\"evidence\">\n";
            for line in &violation.evidence {
                out += &format!("<li>{}</li>\n", esc(line));
            }
            out += "</ul>\n";
        }
        // Violations found at the same instant share a trace. Expand only the first unexpected one.
        if !violation.trace.is_empty() && traced.insert((violation.expected, &violation.trace)) {
            let shown = traced.iter().filter(|(expected, _)| !expected).count();
            let open = if !violation.expected && shown == 1 { " open" } else { "" };
            out += &format!("<details{open}><summary>Trace leading up to the violation</summary>\n<pre>");
            for line in &violation.trace {
                out += &format!("{}\n", esc(line));
            }
            out += "</pre></details>\n";
        }
        out += "</article>\n";
    }
    if record.violations.len() > VIOLATIONS_MAX {
        let more = (record.violations.len() - VIOLATIONS_MAX) as u64;
        out += &format!("<p class=\"note\">{} more are in record.json.</p>\n", count(more));
    }
    out += &format!("<p>To reproduce the violation, run:</p>\n{}</section>\n", command(record));
    out
}

/// Renders the scenario's expectations and whether they were met.
pub(crate) fn expectations(record: &RunRecord) -> String {
    if record.expectations.is_empty() {
        return String::new();
    }
    let mut out = String::from(
        "<section id=\"expectations\">\n<h2>What the scenario expects</h2>\n<ul class=\"expect\">\n",
    );
    let violated = record.violations.iter().filter(|v| !v.expected).count() as u64;
    let held = match violated {
        0 => "none found".to_owned(),
        n => format!("{} found", count(n)),
    };
    let own = [("no unexpected violations", violated == 0, held.as_str())];
    let listed = record.expectations.iter().map(|e| (e.what.as_str(), e.met, e.found.as_str()));
    for (what, met, found) in own.into_iter().chain(listed) {
        let (class, mark, word) = if met { ("met", "✓", "") } else { ("unmet", "✗", "not met: ") };
        out += &format!(
            "<li class=\"{class}\"><span class=\"mark\">{mark}</span><span class=\"what\">{}</span><span class=\"found\">{word}{}</span></li>\n",
            esc(what),
            esc(found)
        );
    }
    out + "</ul>\n</section>\n"
}

/// Renders the command that reproduces the run.
pub(crate) fn command(record: &RunRecord) -> String {
    if record.outside.is_some() {
        // External client traffic can only be reproduced from a session recording.
        return "<pre class=\"command\">trial replay SESSION</pre>\n<p>SESSION is the recording that <code>trial serve --record</code> wrote.</p>\n"
            .to_owned();
    }
    if let Some(repeat) = &record.repeat {
        return format!("<pre class=\"command\">{}</pre>\n", esc(repeat));
    }
    let scenario =
        shell_word(if record.drawn_scenario.is_some() { "scenario.toml" } else { &record.scenario });
    // `transaction.version=1` is chosen with `--transaction-version 1`.
    let chosen: String = record
        .variant
        .split(", ")
        .filter_map(|choice| choice.split_once('='))
        .map(|(key, value)| format!(" --{} {value}", key.replace('.', "-")))
        .chain(record.mended.iter().map(|name| format!(" --mend {name}")))
        .collect();
    let engine = match (record.engine.as_str(), &record.guest) {
        ("world", _) => String::new(),
        (_, Some(guest)) => format!(" --bootstrap {}", guest.bootstrap),
        (other, None) => format!(" --engine {other}"),
    };
    format!(
        "<pre class=\"command\">trial run {} --seed {}{}{}</pre>\n",
        esc(&scenario),
        record.seed,
        esc(&chosen),
        esc(&engine)
    )
}
