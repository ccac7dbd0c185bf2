//! Renders a run as a self-contained HTML page.

use super::overview::{self, command};
use super::{alerts, guest, impact_lanes, impact_sections, latency};
use crate::draw::axis::TimeAxis;
use crate::draw::timeline;
use crate::layout::{Block, blocks_to_html, esc, shortened};
use crate::{RunRecord, Verdict};
use trial_text::format::{bytes, count, counted, seconds, seconds_fine, span};

/// Row limits for tables and lists. The JSON and CSV files hold the full data.
const FAULTS_MAX: usize = 40;
const PLAN_CHARS_MAX: usize = 20_000;
const EVENTS_MAX: usize = 1_000;
const CHECKPOINTS_MAX: usize = 500;

/// Renders a run's HTML report.
pub fn to_html(record: &RunRecord) -> String {
    let time = TimeAxis::new(record.simulated_ns);
    let verdict = match record.verdict {
        Verdict::Pass => "pass",
        Verdict::Fail if record.inconclusive().is_some() => "stopped",
        Verdict::Fail => "fail",
    };
    let mut out = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<link rel=\"icon\" href=\"data:,\">\n\
         <title>{}, seed {}: {verdict}</title>\n<style>\n{}</style>\n</head>\n<body>\n<main>\n",
        esc(&record.scenario),
        record.seed,
        include_str!("../layout/style.css"),
    );
    out += &overview::header(record);
    out += &super::why::section(record);
    out += &overview::causes(record);
    out += &overview::violations(record);
    out += &overview::expectations(record);
    out += &impact_sections::records(record);
    out += &guest::section(record);
    out += &outside(record);
    out += &pipelines(record);
    out += &over_time(record, time);
    out += &super::why::slider(record);
    out.extend(record.services.presentations().flat_map(|it| it.sections(record, time)).map(|it| it.to_html()));
    out += &alerts::page::section(record);
    out += &impact_sections::outages(record, time);
    out += &impact_sections::groups(record);
    out += &faults(record);
    out += &latency::distributions(record);
    out += &compression(record);
    out += &details(record);
    out += &footer(record);
    out += "</main>\n</body>\n</html>\n";
    out
}

fn over_time(record: &RunRecord, time: TimeAxis) -> String {
    let mut out = String::from("<section id=\"time\">\n<h2>What happened</h2>\n");
    out += &format!(
        "<p>Everything here shares one axis: {} time since the start of the run. Faults are orange. <span class=\"on-desktop\">Hover over a shape for details.</span><span class=\"on-phone\">Swipe sideways to see the whole run.</span></p>\n",
        record.kind_of_time()
    );
    out += "<div class=\"scroll\">\n<h3>Hosts</h3>\n";
    if record.timeline.lanes.is_empty() {
        out += "<p class=\"none\">No host was recorded.</p>\n";
    } else {
        out += &timeline::legend(&record.timeline, &record.violations);
        out += &timeline::draw(&record.timeline, &record.violations, time);
    }
    out += &alerts::page::lanes(record, time);
    out += &impact_lanes::draw(record, time);
    out += &latency::throughput(record, time);
    out += &impact_lanes::lag(record, time);
    out += &latency::along(record, time);
    out + "</div>\n</section>\n"
}

/// Renders the traffic of external clients.
fn outside(record: &RunRecord) -> String {
    let Some(outside) = &record.outside else { return String::new() };
    let mut out = String::from("<section id=\"outside\">\n<h2>External clients</h2>\n");
    out += &format!(
        "<p>They opened {} ({} closed by the cluster), sent {} and received {}.",
        counted(outside.connections, "connection"),
        count(outside.ended_connections),
        counted(outside.requests, "request"),
        counted(outside.responses, "response"),
    );
    if outside.sent_records > 0 {
        let latency = &outside.produce_latency_ns;
        out += &format!(
            " Of {} that they produced ({}), {} were acknowledged; produce latency was {} at p50 and {} at p99.",
            counted(outside.sent_records, "record"),
            bytes(outside.sent_bytes),
            count(outside.acked_records),
            span(latency.p50),
            span(latency.p99),
        );
    }
    for (error, records) in &outside.failures {
        out += &format!(" {} were refused with {}.", count(*records), esc(error));
    }
    if outside.fetched_records > 0 {
        out += &format!(
            " They fetched {} ({}).",
            counted(outside.fetched_records, "record"),
            bytes(outside.fetched_bytes)
        );
    }
    out + "</p>\n</section>\n"
}

/// Renders each pipeline's delivery guarantee next to its results.
fn pipelines(record: &RunRecord) -> String {
    let t = record.transactions;
    if record.pipelines.is_empty() && t == crate::Transactions::default() {
        return String::new();
    }
    let mut out = String::from("<section id=\"pipelines\">\n<h2>Pipelines and transactions</h2>\n");
    if t != crate::Transactions::default() {
        out += &format!(
            "<p>Transactions as seen by clients: {} committed, {} aborted, {} with unknown outcome.</p>\n",
            count(t.committed),
            count(t.aborted),
            count(t.unknown)
        );
    }
    if record.pipelines.is_empty() {
        return out + "</section>\n";
    }
    out += "<p>A pipeline reads a topic as a consumer group and writes one output record per input. An input is lost if it is below the group's committed offset and has no output, and duplicated if it has more than one. The counts are what a <code>read_committed</code> consumer sees at the end.</p>\n";
    out += "<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">group</th><th class=\"text\">guarantee</th><th class=\"text\">from → to</th><th>inputs</th><th>committed</th><th>outputs</th><th>lost</th><th>duplicated</th></tr></thead>\n<tbody>\n";
    for p in &record.pipelines {
        out += &format!(
            "<tr><th class=\"text\">{}</th><td class=\"text\">{}</td><td class=\"text\">{} → {}</td><td>{}</td><td>{}</td><td>{}</td><td>{}</td><td>{}</td></tr>\n",
            esc(&p.group),
            esc(&p.semantics),
            esc(&p.from),
            esc(&p.to),
            count(p.inputs),
            count(p.committed),
            count(p.outputs),
            count(p.lost),
            count(p.duplicated)
        );
    }
    out + "</tbody>\n</table>\n</div>\n</section>\n"
}

fn faults(record: &RunRecord) -> String {
    let faults = &record.timeline.faults;
    if faults.is_empty() {
        return "<section id=\"faults\">\n<h2>Faults</h2>\n<p class=\"none\">No faults were injected.</p>\n</section>\n".to_owned();
    }
    let mut out = String::from(
        "<section id=\"faults\">\n<h2>Faults</h2>\n<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th></th><th class=\"text\">what</th><th>from (s)</th><th>to (s)</th><th>length</th></tr></thead>\n<tbody>\n",
    );
    for (i, fault) in faults.iter().take(FAULTS_MAX).enumerate() {
        let (to, length) = if fault.to_ns <= fault.from_ns {
            ("–".to_owned(), "instant".to_owned())
        } else {
            (seconds(fault.to_ns), span(fault.to_ns - fault.from_ns))
        };
        out += &format!(
            "<tr><th>F{}</th><td class=\"text\">{}</td><td>{}</td><td>{to}</td><td>{length}</td></tr>\n",
            i + 1,
            esc(&fault.what),
            seconds(fault.from_ns),
        );
    }
    out += "</tbody>\n</table>\n</div>\n";
    out += &left_out(faults.len(), FAULTS_MAX, "record.json");
    out + "</section>\n"
}

fn compression(record: &RunRecord) -> String {
    if record.guest.is_some() {
        // An external cluster's logs are not inspected.
        return String::new();
    }
    let c = record.compression;
    let mut out = String::from("<section id=\"compression\">\n<h2>Compression</h2>\n");
    if c.partial {
        return out
            + "<p class=\"none\">Not measured: some batches were deleted, compacted or offline at the end, or written by a service.</p>\n</section>\n";
    }
    if c.batch_bytes == 0 {
        return out + "<p class=\"none\">No batch was committed.</p>\n</section>\n";
    }
    out += &format!(
        "<p><b class=\"figure\">{:.2}</b> bytes of records per byte of log: {} ({} bytes) of acknowledged keys and values take up {} ({} bytes) of committed batches in one replica's log, including headers. A ratio below 1 means that headers outweigh what the codec saved.</p>\n",
        c.ratio(),
        bytes(c.record_bytes),
        count(c.record_bytes),
        bytes(c.batch_bytes),
        count(c.batch_bytes),
    );
    out + "</section>\n"
}

fn details(record: &RunRecord) -> String {
    let mut out = String::from("<section id=\"details\">\n<h2>Details</h2>\n");
    let plan = if record.fault_plan.trim().is_empty() { "# no fault\n" } else { &record.fault_plan };
    out += &format!(
        "<details><summary>Fault plan <small>as executed, in scenario file syntax; also in fault-plan.toml</small></summary>\n<pre>{}</pre></details>\n",
        esc(&shortened(plan, PLAN_CHARS_MAX))
    );
    let events = &record.timeline.events;
    out += &format!(
        "<details><summary>Trace events <small>{}</small></summary>\n",
        counted(events.len() as u64, "event")
    );
    if events.is_empty() {
        out += "<p class=\"none\">None.</p>\n";
    } else {
        out += "<div class=\"scroll\">\n<table class=\"numbers events\">\n<thead><tr><th>at (s)</th><th class=\"text\">host</th><th class=\"text\">event</th></tr></thead>\n<tbody>\n";
        for event in events.iter().take(EVENTS_MAX) {
            out += &format!(
                "<tr><td>{}</td><td class=\"text\">{}</td><td class=\"text\">{}</td></tr>\n",
                seconds_fine(event.at_ns),
                esc(&event.host),
                esc(&event.what)
            );
        }
        out += "</tbody>\n</table>\n</div>\n";
        out += &left_out(events.len(), EVENTS_MAX, "timeline.csv");
    }
    out += "</details>\n";
    out += &format!(
        "<details><summary>Enabled checkers <small>{}</small></summary>\n<ul class=\"names\">\n",
        count(record.checkers.len() as u64)
    );
    for checker in &record.checkers {
        out += &format!("<li>{}</li>\n", esc(checker));
    }
    out += "</ul></details>\n";
    out += &format!(
        "<details><summary>Hash checkpoints <small>to find where two runs diverge</small></summary>\n<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th>events</th><th>{} time (s)</th><th class=\"text\">trace hash</th></tr></thead>\n<tbody>\n",
        record.kind_of_time()
    );
    for (events, at, hash) in record.checkpoints.iter().take(CHECKPOINTS_MAX) {
        out += &format!(
            "<tr><td>{}</td><td>{}</td><td class=\"text\"><code>{}</code></td></tr>\n",
            count(*events),
            seconds_fine(*at),
            esc(hash)
        );
    }
    out += "</tbody>\n</table>\n</div>\n";
    out += &left_out(record.checkpoints.len(), CHECKPOINTS_MAX, "record.json");
    out += "</details>\n";
    out += &format!(
        "<p class=\"note\">The nodes executed {} and sent {}. This folder also contains record.json (everything), series.csv, latency.csv, timeline.csv and fault-plan.toml.</p>\n",
        counted(record.events, "step"),
        counted(record.rpcs, "RPC")
    );
    out + "</section>\n"
}

fn footer(record: &RunRecord) -> String {
    let wall = if record.wall_ns == 0 { "not measured".to_owned() } else { span(record.wall_ns) };
    if record.in_real_time() {
        return format!(
            "<footer>\n<h2>Run it again</h2>\n{}<p>Real-time runs cannot be reproduced exactly.</p>\n</footer>\n",
            command(record)
        );
    }
    format!(
        "<footer>\n<h2>Repeat it</h2>\n{}<p>The same binary, scenario and seed give the same trace hash, on every machine.</p>\n\
         <aside><b>Wall clock</b> The run took {wall} of real time. This depends on the machine that ran the simulation and affects none of the numbers above.</aside>\n</footer>\n",
        command(record)
    )
}

/// Renders a note under a truncated table, pointing to the file with all rows.
pub(crate) fn left_out(rows: usize, max: usize, file: &str) -> String {
    blocks_to_html(&Block::left_out(rows, max, file))
}
