//! Prints the results of a run on the terminal.

use std::collections::BTreeSet;
use std::path::PathBuf;

use trial_reports::{
    Distribution, Fencing, GuestRecord, Latencies, OutsideTraffic, RunRecord, Transactions, Verdict,
};

use crate::out::say;

/// The most entries of one kind that the summary lists. The report has more.
const LISTED_MAX: usize = 5;
/// The most outages that the summary explains.
const OUTAGES_MAX: usize = 4;

/// Returns the verdict as a word.
pub fn verdict(record: &RunRecord) -> &'static str {
    match record.verdict {
        Verdict::Pass => "pass",
        Verdict::Fail if record.inconclusive().is_some() => "STOPPED",
        Verdict::Fail => "FAIL",
    }
}

/// Prints a run's summary.
pub fn print_summary(record: &RunRecord, html: Option<PathBuf>) {
    let chosen = if record.variant.is_empty() { String::new() } else { format!(", {}", record.variant) };
    say!("{}: {} (seed {}{chosen})", record.scenario, verdict(record), record.seed);
    crate::explain::print_chains(record);
    if !record.about.trim().is_empty() {
        say!("  {}\n", record.about);
    }
    print_failures(record);
    say!(
        "  records       {} scheduled, {} sent, {} acknowledged, {} failed, {} read",
        record.scheduled_records,
        record.sent_records,
        record.acked_records,
        record.failed_records,
        record.read_records
    );
    if record.drawn_scenario.is_some() {
        say!(
            "  nemesis       {}; see scenario.toml in the report",
            trial_text::format::counted(record.timeline.faults.len() as u64, "fault")
        );
    }
    let t = record.transactions;
    if t != Transactions::default() {
        say!("  transactions  {} committed, {} aborted, {} in doubt", t.committed, t.aborted, t.unknown);
    }
    for p in &record.pipelines {
        say!(
            "  pipeline      {} ({}): {} of {} records read, {} written, {} lost, {} duplicated",
            p.group,
            p.semantics,
            p.committed,
            p.inputs,
            p.outputs,
            p.lost,
            p.duplicated
        );
    }
    for query in &record.queries {
        say!("  query         {} ({}): {}", query.title(), query.guarantee, query.records_in_words());
        say!("                {}", query.tasks_in_words());
    }
    if let Some(outside) = &record.outside {
        print_outside(outside);
    }
    print_record_counts(record);
    record.remarks.iter().for_each(|remark| say!("  note          {remark}"));
    record.notes.iter().for_each(|note| say!("  allowed       {}", note.what));
    record.failures_in_words().for_each(|failure| say!("  failed        {failure}"));
    print_lines("fenced", record.fenced.iter().map(Fencing::in_words).collect());
    let idle = record.timeline.faults.iter().filter(|fault| fault.had_no_effect());
    print_lines(
        "no effect",
        idle.map(|fault| format!("{} at {}", fault.what, trial_node::Time(fault.from_ns))).collect(),
    );
    for event in &record.timeline.events {
        if let Some((_, why)) = event.what.split_once(trial_client::OperateWorkload::FAILED) {
            say!("  admin failed  at {}: {}", trial_node::Time(event.at_ns), why.trim_end());
        }
    }
    let Latencies { produce, end_to_end } = &record.latency_ns;
    for (name, measured) in [("produce   ", produce), ("end to end", end_to_end)] {
        if measured.count > 0 {
            say!("  {name}    {}", latency(measured));
        }
    }
    print_groups(record);
    if record.compression.is_measured() {
        say!("  compression   {:.2} record bytes per batch byte", record.compression.ratio());
    }
    print_outages(record);
    record.alerts.iter().for_each(crate::monitoring::print_alerts);
    if let Some(guest) = &record.guest {
        print_guest(guest);
    }
    if record.in_real_time() {
        let (events, rpcs) = (record.events, record.rpcs);
        say!("  real time     {}, {events} events, {rpcs} RPCs", seconds(record.simulated_ns));
    } else {
        say!(
            "  simulated     {} in {} of wall time, {} events, {} RPCs",
            seconds(record.simulated_ns),
            seconds(record.wall_ns),
            record.events,
            record.rpcs
        );
        say!("  trace hash    {}", record.trace_hash);
    }
    if let Some(html) = html {
        say!("  report        {}", html.display());
    }
}

/// Prints the first few of `lines`, each under `label`.
fn print_lines(label: &str, lines: Vec<String>) {
    lines.iter().take(LISTED_MAX).for_each(|line| say!("  {label:<14}{line}"));
    print_left_out(lines.len(), LISTED_MAX);
}

fn print_left_out(entries: usize, max: usize) {
    if entries > max {
        say!("                and {} more; see the report", entries - max);
    }
}

/// Prints the counts of lost, duplicated, reordered and reread records, unless all are zero.
fn print_record_counts(record: &RunRecord) {
    let counts = record.record_counts();
    if counts.iter().all(|figure| figure.count == 0) {
        return;
    }
    for figure in counts {
        match figure.count {
            0 => say!("  {:<14}0", figure.name),
            count => say!("  {:<14}{count} {}", figure.name, figure.meaning),
        }
        let anomalies = record.anomalies.iter().filter(|anomaly| Some(anomaly.kind) == figure.kind);
        print_lines("", anomalies.map(|anomaly| record.anomaly_in_words(anomaly)).collect());
    }
}

fn print_groups(record: &RunRecord) {
    for group in record.worst_groups(LISTED_MAX) {
        say!("  consumers     {}: {}", group.name, group.in_words().join("\n                "));
    }
    print_left_out(record.groups.len(), LISTED_MAX);
}

fn print_outages(record: &RunRecord) {
    let bound = if record.has_ongoing_outage() { "or more" } else { "at most" };
    let end = record.simulated_ns;
    if let Some(longest) = record.longest_outage() {
        let length = seconds(longest.length_ns(end));
        say!("  unavailable   {length} {bound} ({})", longest.subject(1));
    }
    if let Some(worst) = &record.leaderless {
        let total = if worst.ongoing { "or more" } else { "in total" };
        say!("  no leader     {} {total} ({})", seconds(worst.total_ns), worst.partition);
    }
    for outage in record.worst_outages(OUTAGES_MAX) {
        say!("  outage        {}, {}", outage.subject(2), outage.when());
        print_lines("", outage.reasons_in_words(end).collect());
        if !outage.faults.is_empty() {
            say!("                caused by {}", record.faults_in_words(&outage.faults));
        }
    }
    if record.outages.len() > OUTAGES_MAX {
        say!("  outages       {} in all; see the report", record.outages.len());
    }
}

fn seconds(ns: u64) -> String {
    format!("{}.{:03} s", ns / 1_000_000_000, ns / 1_000_000 % 1_000)
}

/// Prints the real cluster's details and anything skipped or left behind.
fn print_guest(guest: &GuestRecord) {
    say!("  cluster       {}", guest.cluster());
    if !guest.not_judged.is_empty() {
        say!("  not judged    {} checkers need broker internals; see the report", guest.not_judged.len());
    }
    guest.skipped.iter().for_each(|what| say!("  skipped       {what}"));
    guest.left_behind.iter().for_each(|what| say!("  LEFT BEHIND   {what}"));
}

/// Prints external client traffic.
fn print_outside(outside: &OutsideTraffic) {
    let OutsideTraffic { connections, ended_connections, requests, responses, .. } = outside;
    say!(
        "  outside       {connections} connections ({ended_connections} closed by the cluster), {requests} requests, {responses} responses"
    );
    if outside.sent_records > 0 {
        say!(
            "                {} records produced, {} acknowledged{}",
            outside.sent_records,
            outside.acked_records,
            throughput(outside).map_or(String::new(), |bytes| format!(", {bytes} kB/s of batches"))
        );
        say!("                {}", latency(&outside.produce_latency_ns));
    }
    for (error, count) in &outside.failures {
        say!("                {count} refused with {error}");
    }
    if outside.fetched_records > 0 {
        say!("                {} records fetched", outside.fetched_records);
    }
}

/// Acknowledged kB/s between the first and last Produce request.
fn throughput(outside: &OutsideTraffic) -> Option<u64> {
    let span = outside.last_produce_ns?.checked_sub(outside.first_produce_ns?).filter(|ns| *ns > 0)?;
    u64::try_from(u128::from(outside.acked_bytes) * 1_000_000 / u128::from(span)).ok()
}

/// Prints causes, unmet expectations and violations.
pub fn print_failures(record: &RunRecord) {
    for cause in &record.causes {
        say!("  {:<14}{}", if cause.violations > 0 { "CAUSE" } else { "met" }, cause.headline());
        cause.evidence.iter().for_each(|line| say!("                {line}"));
        say!("                {}", cause.advice());
    }
    if record.verdict == Verdict::Fail {
        let slow =
            record.groups.iter().filter_map(|group| Some(format!("{}: {}", group.name, group.slow_polls()?)));
        print_lines("too slow", slow.collect());
    }
    for expectation in record.expectations.iter().filter(|e| !e.met) {
        say!("  EXPECTED      {}; found: {}", expectation.what, expectation.found);
    }
    let mut traced = BTreeSet::new();
    let mut explained = BTreeSet::new();
    for violation in &record.violations {
        // Once the cause is known, one example per property is enough.
        if violation.cause.is_some() && !explained.insert((&violation.property, &violation.cause)) {
            continue;
        }
        let at = trial_node::Time(violation.at_ns);
        let note = if violation.expected { " (expected by the scenario)" } else { "" };
        let cause = violation.cause.as_ref().map_or(String::new(), |name| format!(", caused by {name}"));
        say!("  VIOLATION     {} at {at}{cause}{note}", violation.property);
        violation.evidence.iter().for_each(|line| say!("                {line}"));
        // Print one trace per property; the report has them all.
        if !violation.expected && !violation.trace.is_empty() && traced.insert(&violation.property) {
            say!("                last trace lines before it:");
            violation.trace.iter().for_each(|line| say!("                  {line}"));
        }
    }
    if record.expectations.iter().any(|e| !e.met)
        || !record.violations.is_empty()
        || !record.causes.is_empty()
    {
        say!("");
    }
}

fn latency(d: &Distribution) -> String {
    let ms = |ns: u64| format!("{}.{:03}", ns / 1_000_000, ns / 1_000 % 1_000);
    format!(
        "p50 {} ms, p99 {} ms, p99.9 {} ms, p99.99 {} ms, max {} ms",
        ms(d.p50),
        ms(d.p99),
        ms(d.p99_9),
        ms(d.p99_99),
        ms(d.max)
    )
}
