//! Renders the top of a run report: summary, verdict, violations and expectations.

use std::collections::BTreeSet;

use crate::layout::{self, Block, Section, Text, Tile, blocks_to_html, esc};
use crate::words::shell_word;
use crate::{RunRecord, Verdict, ViolationRecord};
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

    out += &Block::Paragraph { class: "story", text: story(record).into() }.to_html();
    out += &tiles(record);
    out += &record_counts(record);
    out += &headline(record);

    let seed = record.seed.to_string();
    let simulated = format!("{} s", seconds(record.simulated_ns));
    let time = format!("{} time", record.kind_of_time());
    let facts: [(&str, &str); 7] = [
        ("variant", &record.variant),
        ("engine", &record.engine),
        ("profile", &record.profile),
        ("seed", &seed),
        (&time, &simulated),
        ("commit", &record.commit),
        ("trace hash", &record.trace_hash),
    ];
    out + &layout::strip(facts.into_iter().filter(|(_, value)| !value.is_empty())) + "</header>\n"
}

/// Summarizes the run in three sentences.
fn story(record: &RunRecord) -> String {
    let lanes = || record.timeline.lanes.iter().filter(|l| !l.is_dedicated_controller);
    let brokers = lanes().filter(|l| l.broker).count() as u64;
    let clients = lanes().count() as u64 - brokers;
    let faults = record.timeline.faults.len() as u64;

    let cluster = match &record.guest {
        Some(guest) => guest.cluster(),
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
    let mut tiles = vec![
        Tile::new("acknowledged", count(record.acked_records), "records"),
        Tile::new("read", count(record.read_records), "records, by all consumers"),
    ];
    for (name, latency) in
        [("produce p99", &record.latency_ns.produce), ("end-to-end p99", &record.latency_ns.end_to_end)]
    {
        let time = |ns: u64| if latency.count == 0 { "–".to_owned() } else { span(ns) };
        tiles.push(Tile::new(name, time(latency.p99), format!("median {}", time(latency.p50))));
    }

    if let Some(outage) = record.longest_outage() {
        let open = if record.has_ongoing_outage() { "≥ " } else { "" };
        let length = span(outage.length_ns(record.simulated_ns));
        tiles.push(Tile::new("longest outage", format!("{open}{length}"), outage.subject(1)));
    }
    if record.compression.is_measured() {
        let sizes = format!("{} of records", bytes(record.compression.record_bytes));
        tiles.push(Tile::new("compression", format!("{:.2}", record.compression.ratio()), sizes));
    }
    layout::tiles(&tiles)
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

/// Renders the known causes.
pub(crate) fn causes(record: &RunRecord) -> Section {
    let cards = record.causes.iter().map(|cause| {
        let blocks = [
            Block::heading(cause.headline()),
            Block::list_of_class("evidence", &cause.evidence),
            Block::paragraph(cause.advice()),
        ];
        card(cause.allowed || cause.violations == 0, &blocks)
    });
    Section::new("causes", "Known causes", cards.collect())
}

pub(crate) fn remarks(record: &RunRecord) -> Section {
    let list = (!record.remarks.is_empty()).then(|| Block::list(&record.remarks));
    Section::new("remarks", "Notes", Vec::from_iter(list))
}

/// Renders the losses and duplicates that settings allow.
pub(crate) fn allowed(record: &RunRecord) -> Section {
    let list = (!record.notes.is_empty()).then(|| Block::list(record.notes.iter().map(|note| &note.what)));
    Section::new("allowed", "What the settings allow", Vec::from_iter(list))
}

/// Sets a finding off by a bar, which is amber if it was expected and red if not.
fn card(is_expected: bool, blocks: &[Block]) -> Block {
    let class = if is_expected { "expected" } else { "unexpected" };
    Block::html(format!("<article class=\"violation {class}\">\n{}</article>\n", blocks_to_html(blocks)))
}

/// Renders the violations with their evidence.
pub(crate) fn violations(record: &RunRecord) -> Section {
    if record.violations.is_empty() {
        return Section::default();
    }

    let mut blocks = Vec::new();
    let mut traced = BTreeSet::new();
    for violation in record.violations.iter().take(VIOLATIONS_MAX) {
        let mut parts = finding(record, violation);
        // Violations found at the same instant share a trace. Expand only the first unexpected one.
        if !violation.trace.is_empty() && traced.insert((violation.expected, &violation.trace)) {
            let shown = traced.iter().filter(|(expected, _)| !expected).count();
            parts.push(Block::Details {
                summary: "Trace leading up to the violation".into(),
                is_open: !violation.expected && shown == 1,
                blocks: vec![Block::Code(violation.trace.join("\n") + "\n")],
            });
        }
        blocks.push(card(violation.expected, &parts));
    }

    if record.violations.len() > VIOLATIONS_MAX {
        let more = (record.violations.len() - VIOLATIONS_MAX) as u64;
        blocks.push(Block::note(format!("{} more are in record.json.", count(more))));
    }
    blocks.push(Block::paragraph("To reproduce the violation, run:"));
    blocks.push(Block::html(command(record)));
    Section::new("violations", "Violations", blocks)
}

/// Renders a violation's property, time, cause and evidence.
fn finding(record: &RunRecord, violation: &ViolationRecord) -> Vec<Block> {
    let note = if violation.expected { "the scenario expects this" } else { "not expected" };
    let badge = Text::drawn(format!(" <span class=\"badge small\">{note}</span>"), &format!(" ({note})"));

    let mut blocks = vec![
        Block::heading(Text::from(&violation.property).and(badge)),
        Block::paragraph(format!(
            "Found at {} s of {} time.",
            seconds(violation.at_ns),
            record.kind_of_time()
        )),
    ];
    blocks.extend(violation.cause.iter().map(|cause| Block::paragraph(format!("Caused by {cause}."))));
    if !violation.evidence.is_empty() {
        blocks.push(Block::list_of_class("evidence", &violation.evidence));
    }
    blocks
}

/// Renders the scenario's expectations and whether they were met.
pub(crate) fn expectations(record: &RunRecord) -> Section {
    if record.expectations.is_empty() {
        return Section::default();
    }

    let violated = record.violations.iter().filter(|v| !v.expected).count() as u64;
    let held = match violated {
        0 => "none found".to_owned(),
        n => format!("{} found", count(n)),
    };
    let own = [("no unexpected violations", violated == 0, held.as_str())];
    let listed = record.expectations.iter().map(|e| (e.what.as_str(), e.met, e.found.as_str()));

    let mut out = String::from("<ul class=\"expect\">\n");
    for (what, met, found) in own.into_iter().chain(listed) {
        let (class, mark, word) = if met { ("met", "✓", "") } else { ("unmet", "✗", "not met: ") };
        out += &format!(
            "<li class=\"{class}\"><span class=\"mark\">{mark}</span><span class=\"what\">{}</span><span class=\"found\">{word}{}</span></li>\n",
            esc(what),
            esc(found)
        );
    }
    Section::new("expectations", "What the scenario expects", vec![Block::html(out + "</ul>\n")])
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
