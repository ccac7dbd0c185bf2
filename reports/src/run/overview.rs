//! Renders the top of a run report, and the run's key figures.

use super::{Answer, reproduction};
use crate::layout::{self, Block, Labelled, Section, Tile, ToHtml, esc, prose};
use crate::{RunRecord, Verdict};
use trial_text::format::{bytes, count, counted, moment, span};

/// Returns the verdict for the page's title and its badge.
pub(crate) fn verdict(record: &RunRecord) -> &'static str {
    match (record.verdict, record.caveat()) {
        (Verdict::Pass, _) if reproduction::has_failed(record) => "not reproduced",
        (Verdict::Pass, _) if !record.reservations.is_empty() => "pass, with warnings",
        (Verdict::Pass, None) => "pass",
        (Verdict::Pass, Some(caveat)) if caveat.tolerated.is_empty() => "pass, with the expected failure",
        (Verdict::Pass, Some(_)) => "pass, but with damage",
        (Verdict::Inconclusive, _) => "inconclusive",
        (Verdict::Fail, _) => "fail",
    }
}

/// Renders what a reader needs first: the verdict, what happened, why, and the fix. The timeline must fit below it.
pub(crate) fn header(record: &RunRecord, answer: &Answer) -> String {
    let (class, badge) = match (record.verdict, &answer.qualification) {
        (Verdict::Pass, _) if reproduction::has_failed(record) => ("caveat", "⚠ not reproduced".to_owned()),
        (Verdict::Pass, None) => ("pass", "✓ pass".to_owned()),
        (Verdict::Pass, Some(words)) => ("caveat", format!("⚠ pass, {words}")),
        (Verdict::Inconclusive, _) => ("caveat", "? inconclusive".to_owned()),
        (Verdict::Fail, _) => ("fail", "✗ fail".to_owned()),
    };
    let mut out = format!(
        "<header class=\"run\">\n<h1>{} <span class=\"badge {class}\">{}</span></h1>\n",
        esc(&record.scenario),
        esc(&badge)
    );
    out += &reproduction::opening(record);
    if !answer.happened.is_empty() {
        out += &format!("<p class=\"happened\">{}</p>\n", prose(&answer.happened.join(" ")));
    }

    let mut reasons = Labelled::default();
    reasons.add("NOT TESTED", &answer.missing);
    reasons.add("WHY", &answer.why);
    reasons.add("FIX", &answer.fix);
    out + &reasons.to_html() + "</header>\n"
}

/// Renders the rest of the answer, which follows the picture.
pub(crate) fn caveats(record: &RunRecord, answer: &Answer) -> String {
    let mut lines = Labelled::default();
    lines.add("ALSO", &answer.also);
    lines.add("WARNING", &answer.warnings);
    lines.add("or accept it", answer.acceptance);
    lines.commands("try the fix", &answer.fix_command);
    if record.has_unproved_causes() {
        let how =
            "`trial why FOLDER` tests the causes and looks for a fix. FOLDER is the one with this page.";
        lines.add("find a fix", [how]);
    }
    if !record.about.trim().is_empty() {
        lines.add("scenario", [&record.about]);
    }
    lines.to_html()
}

/// Renders the key figures and the facts that identify the run.
pub(crate) fn figures(record: &RunRecord) -> Section {
    let seed = record.seed.to_string();
    let length = moment(record.simulated_ns);
    let time = format!("{} time", record.kind_of_time());
    let facts: [(&str, &str); 8] = [
        ("Kafka", &record.kafka),
        ("variant", &record.variant),
        ("engine", &record.engine),
        ("profile", &record.profile),
        ("seed", &seed),
        (&time, &length),
        ("commit", &record.commit),
        ("trace hash", &record.trace_hash),
    ];

    let blocks = vec![
        Block::Paragraph { class: "story", text: story(record).into() },
        Block::html(record_counts(record)),
        Block::html(tiles(record)),
        Block::html(layout::strip(facts.into_iter().filter(|(_, value)| !value.is_empty()))),
    ];
    Section::new("figures", "The run in figures", blocks)
}

/// Summarizes the run in three sentences.
fn story(record: &RunRecord) -> String {
    let lanes = || record.timeline.lanes.iter().filter(|l| !l.is_dedicated_controller);
    let brokers = lanes().filter(|l| l.broker).count() as u64;
    let clients = lanes().count() as u64 - brokers;
    let faults = record.timeline.faults.len() as u64;

    let cluster = match &record.guest {
        Some(guest) => guest.cluster(),
        None if let Some(real) = &record.real => {
            format!("{} with {}", real.software, counted(brokers, "broker"))
        }
        None if !record.clusters.is_empty() => {
            format!("{} Kafka clusters with {} in all", record.clusters.len(), counted(brokers, "broker"))
        }
        None if record.in_real_time() => {
            format!("A Kafka cluster of {} on loopback sockets", counted(brokers, "broker"))
        }
        None => format!("A simulated Kafka cluster of {}", counted(brokers, "broker")),
    };
    let mut out = format!(
        "{cluster} served {} for {} of {} time and went through {}. ",
        counted(clients, "client"),
        moment(record.simulated_ns),
        record.kind_of_time(),
        if faults == 0 { "no faults".to_owned() } else { counted(faults, "fault") },
    );

    if record.sent_records > 0 {
        let whose = if record.outside.is_some() { "Records of Trial's own clients" } else { "Records" };
        out += &format!("{whose}: {}. ", record.sends_in_words());
    }

    let found = match record.violation_total() {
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
    let mut tiles = Vec::new();
    if record.outside.is_none() || record.sent_records > 0 {
        tiles.push(Tile::new("acknowledged", count(record.acked_records), "records"));
    }
    if let Some(outside) = &record.outside {
        tiles.push(Tile::new("acknowledged", count(outside.acked_records), "records of external clients"));
    }
    if record.has_readers() {
        tiles.push(Tile::new("read", count(record.read_records), "records, by all consumers"));
    }

    for (name, latency) in
        [("produce p99", &record.latency_ns.produce), ("end-to-end p99", &record.latency_ns.end_to_end)]
    {
        if latency.count > 0 {
            tiles.push(Tile::new(name, span(latency.p99), format!("median {}", span(latency.p50))));
        }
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

/// Renders the counts of records that went wrong, and of a red run's violations.
fn record_counts(record: &RunRecord) -> String {
    let failed = format!("{} that producers gave up on", counted(record.failed_records, "record"));
    let mut counts = vec![(record.failed_records, "failed".to_owned(), failed)];
    counts.extend(record.record_counts().into_iter().map(|it| (it.count, it.title(), it.in_words)));

    for (fate, records) in record.service_record_counts() {
        // The zeros are only about Kafka's logs. Beside a service's losses they would read as a denial.
        counts.retain(|(records, ..)| *records > 0);
        counts.push((records, fate.to_owned(), format!("{} {fate}", counted(records, "record"))));
    }
    let unread = record.unread_records();
    if unread > 0 {
        counts.push((
            unread,
            "unread".to_owned(),
            "records that expired or that a reader jumped past".to_owned(),
        ));
    }
    let violations = record.violation_total();
    if violations > 0 && record.verdict == Verdict::Fail {
        let name = if violations == 1 { "violation" } else { "violations" };
        counts.insert(0, (violations, name.to_owned(), "found by the checkers".to_owned()));
    }

    let mut out = String::from("<ul class=\"counts\">\n");
    for (records, name, meaning) in counts {
        let class = match records {
            0 => "zero",
            _ if record.has_held() => "some allowed",
            _ => "some",
        };
        out += &format!(
            "<li class=\"{class}\" title=\"{}\"><b>{}</b> {}</li>\n",
            esc(&meaning),
            count(records),
            esc(&name)
        );
    }
    out + "</ul>\n"
}

/// Renders the command that reproduces the run.
pub(crate) fn command(record: &RunRecord) -> String {
    if record.outside.is_some() {
        // External client traffic can only be reproduced from a session recording.
        return "<pre class=\"command\">trial replay SESSION</pre>\n<p>SESSION is the recording that <code>trial serve --record</code> wrote.</p>\n"
            .to_owned();
    }

    // A record does not hold the scenario's path or the run's options, so no command can be made from it.
    let Some(repeat) = &record.repeat else {
        return "<p>The command of this run was not recorded.</p>\n".to_owned();
    };
    let command = |text: &str| format!("<pre class=\"command\">{}</pre>\n", esc(text));
    let confirm =
        record.confirm.as_ref().map(|it| format!("<p>To try it on real Apache Kafka:</p>\n{}", command(it)));
    command(repeat) + &confirm.unwrap_or_default()
}
