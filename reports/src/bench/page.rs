//! Renders a benchmark as a self-contained HTML page without scripts.

use super::charts;
use super::figures::{NONE, OVERLOADED_MARK, OVERLOADED_NOTE, bytes_rate, percent, rate, total};
use super::{BenchRecord, BenchRun, GroupResult, LoadResult, RunState, Setting};
use crate::layout::esc;
pub(crate) use crate::layout::unbroken; // SHIM
use trial_text::format::{bytes, count, counted, seconds, span};

/// Maximum number of workloads with full charts, across all runs. The tables include the rest.
const CHARTED_MAX: usize = 24;
/// Maximum number of workloads with charts that compare runs.
const SWEPT_MAX: usize = 12;
/// Maximum number of rows in the table of runs.
const ROWS_MAX: usize = 500;
/// Maximum number of consumer groups per table.
const GROUPS_MAX: usize = 200;
/// Percentiles that tables show, in millionths.
const PERCENTILES: [(u32, &str); 5] =
    [(500_000, "p50"), (900_000, "p90"), (990_000, "p99"), (999_000, "p99.9"), (999_900, "p99.99")];

/// Renders a benchmark's HTML report.
pub fn bench_html(record: &BenchRecord) -> String {
    let mut out = head(&format!("{}: {}", record.question, record.target.name));
    out += &header(record);
    out += &runs(record);
    let shown = record.best.filter(|best| *best < record.runs.len()).unwrap_or(0);
    if let Some(run) = record.runs.get(shown) {
        let title = if run.name.is_empty() { "The run".to_owned() } else { format!("The run {}", run.name) };
        out +=
            &format!("<section id=\"run\">\n<h2>{}</h2>\n{}</section>\n", esc(&title), details(record, run));
    }
    out += &others(record, shown);
    out += &settings(&record.settings);
    out += &footer(record);
    out + "</main>\n</body>\n</html>\n"
}

/// Renders the start of a page, up to `<main>`.
pub(crate) fn head(title: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<link rel=\"icon\" href=\"data:,\">\n\
         <title>{}</title>\n<style>\n{}{}</style>\n</head>\n<body>\n<main>\n",
        esc(title),
        include_str!("../layout/style.css"),
        include_str!("style.css"),
    )
}

/// Renders the list of caveats.
pub(crate) fn notes(notes: &[String]) -> String {
    if notes.is_empty() {
        return String::new();
    }
    let items: String = notes.iter().map(|note| format!("<li>{}</li>\n", esc(note))).collect();
    format!("<ul class=\"notes\">\n{items}</ul>\n")
}

fn header(record: &BenchRecord) -> String {
    let mut out = format!(
        "<header>\n<p class=\"target\">{}</p>\n<h1 class=\"answer\">{}</h1>\n",
        esc(&record.headline()),
        esc(&unbroken(&record.answer))
    );
    out += &notes(&record.notes);
    if let Some(run) = record.best.and_then(|best| record.runs.get(best)).or(record.runs.first()) {
        out += &tiles(run);
    }
    out += "<dl class=\"strip\">\n";
    let profile = record.target.profile.as_deref();
    for (name, value) in [
        ("question", Some(record.question.as_str())),
        ("brokers", Some(record.target.brokers.to_string().as_str())),
        ("machine profile", profile),
        ("started", record.started.as_deref()),
        ("commit", Some(record.commit.as_str())),
    ] {
        if let Some(value) = value {
            out += &format!("<div><dt>{name}</dt><dd>{}</dd></div>\n", esc(value));
        }
    }
    out + "</dl>\n</header>\n"
}

/// Renders a run's key figures.
fn tiles(run: &BenchRun) -> String {
    let mut tiles: Vec<(String, String, String)> = Vec::new();
    if let [load] = &run.loads[..] {
        let throughput = bytes_rate(run.per_second(load.acked_bytes));
        tiles.push(("acknowledged".to_owned(), rate(run.per_second(load.acked_records)), throughput));
        let median = |histogram| format!("median {}", run.latency(histogram, 500_000));
        tiles.push(("produce p99".to_owned(), run.latency(&load.produce, 990_000), median(&load.produce)));
        if let Some(group) = load.slowest_group() {
            let p99 = run.latency(&group.end_to_end, 990_000);
            tiles.push(("end-to-end p99".to_owned(), p99, median(&group.end_to_end)));
        }
        if let Some(ratio) = load.compression() {
            let what = "record bytes per batch byte";
            tiles.push(("compression".to_owned(), format!("{ratio:.2}"), what.to_owned()));
        }
    } else {
        for load in run.loads.iter().take(6) {
            let p99 = format!("produce p99 {}", run.latency(&load.produce, 990_000));
            tiles.push((load.name.clone(), rate(run.per_second(load.acked_records)), p99));
        }
    }
    if let Some(cpu) = run.client_cpu_ns.filter(|_| run.measured_ns > 0) {
        let cores = cpu as f64 / run.measured_ns as f64;
        let per_mb = run.cpu_ns_per_mb().map_or(String::new(), |ns| format!("{} per MB", span(ns)));
        tiles.push(("client's CPU".to_owned(), format!("{cores:.2} cores"), per_mb));
    }
    let mut out = String::from("<div class=\"tiles\">\n");
    for (name, value, note) in tiles {
        out += &format!(
            "<div><span class=\"name\">{}</span><b>{}</b><span class=\"note\">{}</span></div>\n",
            esc(&name),
            esc(&value),
            esc(&note)
        );
    }
    out += "</div>\n";
    if run.state == RunState::Overloaded {
        out += &format!("<p class=\"note\">{OVERLOADED_MARK} {OVERLOADED_NOTE}</p>\n");
    }
    out
}

/// Renders the table of runs, plus comparison charts if there are several.
fn runs(record: &BenchRecord) -> String {
    if record.runs.is_empty() {
        return "<section id=\"runs\">\n<h2>Runs</h2>\n<p class=\"none\">The benchmark ended before anything was measured.</p>\n</section>\n"
            .to_owned();
    }
    let mut out = String::from("<section id=\"runs\">\n<h2>Runs</h2>\n");
    if record.runs.len() > 1 {
        let mut workloads: Vec<&str> = Vec::new();
        for load in record.runs.iter().flat_map(|run| &run.loads) {
            if !workloads.contains(&load.name.as_str()) {
                workloads.push(&load.name);
            }
        }
        for workload in workloads.iter().take(SWEPT_MAX) {
            if workloads.len() > 1 {
                out += &format!("<h3>{}</h3>\n", esc(workload));
            }
            out += &format!("<div class=\"scroll\">\n{}</div>\n", charts::sweep(record, workload));
        }
    }
    out += "<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">run</th><th class=\"state\">state</th><th>offered</th><th>records</th><th>bytes</th>";
    PERCENTILES.iter().for_each(|(_, name)| out += &format!("<th>{name}</th>"));
    out += "<th>max</th><th>compression</th><th>backlog</th>";
    // Failures are rare, so only spend a column on them when needed.
    let any_failed = record.runs.iter().flat_map(|run| &run.loads).any(|load| !load.failed.is_empty());
    out += if any_failed { "<th>failed</th></tr></thead>\n<tbody>\n" } else { "</tr></thead>\n<tbody>\n" };
    let rows = record.rows();
    for row in rows.iter().take(ROWS_MAX) {
        let (run, load) = (row.run, row.load);
        let offered = load.offered_per_1000_s.map_or("unlimited".to_owned(), |n| rate(n as f64 / 1e3));
        out += &format!(
            "<tr{}><th class=\"run\">{}</th><td class=\"state{}\">{}</td><td>{offered}</td><td>{}</td><td>{}</td>",
            if row.best { " class=\"best\"" } else { "" },
            esc(&row.name),
            if run.state == RunState::Sustained { "" } else { " doubt" },
            run.state.name(),
            rate(run.per_second(load.acked_records)),
            bytes_rate(run.per_second(load.acked_bytes)),
        );
        out += &latencies(run, &load.produce);
        out += &format!(
            "<td>{}</td><td>{}</td>",
            load.compression().map_or(NONE.to_owned(), |ratio| format!("{ratio:.2}")),
            count(load.backlog),
        );
        if any_failed {
            out += &format!("<td>{}</td>", count(total(load.failed.values().copied())));
        }
        out += "</tr>\n";
    }
    out += "</tbody>\n</table>\n</div>\n";
    if rows.len() > ROWS_MAX {
        out +=
            &format!("<p class=\"note\">Showing the first {ROWS_MAX} rows; see runs.csv for the rest.</p>\n");
    }
    out += &format!(
        "<p class=\"note\">Produce latency, from the intended send time to the acknowledgement, in {} time. {NONE}: too few samples for this percentile.",
        record.target.kind.time()
    );
    if rows.iter().any(|row| row.run.state == RunState::Overloaded) {
        out += &format!(" {OVERLOADED_MARK} {OVERLOADED_NOTE}.");
    }
    out + "</p>\n</section>\n"
}

/// Renders table cells for a latency's percentiles and maximum.
fn latencies(run: &BenchRun, histogram: &super::Histogram) -> String {
    let class = if run.state == RunState::Overloaded { " class=\"doubt\"" } else { "" };
    let percentiles = PERCENTILES.iter().map(|(ppm, _)| run.latency(histogram, *ppm));
    let mark = if run.state == RunState::Overloaded { String::from(OVERLOADED_MARK) } else { String::new() };
    let max = histogram.max().map_or(NONE.to_owned(), |ns| span(ns) + &mark);
    percentiles.chain([max]).map(|text| format!("<td{class}>{text}</td>")).collect()
}

/// Renders all charts and tables of one run.
fn details(record: &BenchRecord, run: &BenchRun) -> String {
    let time = record.target.kind.time();
    let mut out = format!(
        "<p>Measured for {} s of {time} time after {} s of warm-up. State: {}.</p>\n",
        seconds(run.measured_ns),
        seconds(run.warmup_ns),
        run.state.name()
    );
    for load in run.loads.iter().take(CHARTED_MAX) {
        if run.loads.len() > 1 {
            out += &format!("<h3>Workload {}</h3>\n", esc(&load.name));
        }
        out += &charts::along(run, load, time);
        out += &charts::percentiles(load);
        out += &latency_table(run, load);
        out += &failures(load);
    }
    if run.loads.len() > CHARTED_MAX {
        out += &format!(
            "<p class=\"note\">Showing the first {CHARTED_MAX} workloads; see series.csv for the rest.</p>\n"
        );
    }
    out += &charts::client(run);
    out += &machines(run);
    out += &resources(run);
    out
}

fn latency_table(run: &BenchRun, load: &LoadResult) -> String {
    let mut out = String::from(
        "<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">latency</th>",
    );
    PERCENTILES.iter().for_each(|(_, name)| out += &format!("<th>{name}</th>"));
    out += "<th>max</th><th>records</th><th>read</th><th>lag at the end</th></tr></thead>\n<tbody>\n";
    for (name, what, histogram) in [
        ("produce", "until acknowledged", &load.produce),
        ("waiting", "until sent by the client", &load.waiting),
    ] {
        out += &format!(
            "<tr><th>{name} <small>{what}</small></th>{}<td>{}</td><td></td><td></td></tr>\n",
            latencies(run, histogram),
            count(histogram.count())
        );
    }
    for group in load.groups.iter().take(GROUPS_MAX) {
        out += &group_row(run, group);
    }
    out += "</tbody>\n</table>\n</div>\n";
    if load.groups.len() > GROUPS_MAX {
        out += &format!(
            "<p class=\"note\">Showing the first {GROUPS_MAX} consumer groups; all {} are in groups.csv.</p>\n",
            count(load.groups.len() as u64)
        );
    }
    out
}

fn group_row(run: &BenchRun, group: &GroupResult) -> String {
    let who = if group.name.is_empty() { "consumers without a group" } else { &group.name };
    format!(
        "<tr><th>end to end <small>{}</small></th>{}<td>{}</td><td>{}</td><td>{}</td></tr>\n",
        esc(who),
        latencies(run, &group.end_to_end),
        count(group.end_to_end.count()),
        rate(run.per_second(group.read_records)),
        count(group.lag)
    )
}

fn failures(load: &LoadResult) -> String {
    if load.failed.is_empty() {
        return String::new();
    }
    let each = load.failed.iter().map(|(error, records)| format!("{} with {}", count(*records), esc(error)));
    let each: Vec<String> = each.collect();
    format!("<p class=\"doubt\">Records that producers gave up on: {}.</p>\n", each.join(", "))
}

/// Renders the utilization of the simulated machines.
fn machines(run: &BenchRun) -> String {
    if run.machines.is_empty() {
        return String::new();
    }
    let mut out = String::from(
        "<h3>Machines <small>average utilization per broker</small></h3>\n<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">broker</th><th>CPU</th><th>disk</th><th>network in</th><th>network out</th></tr></thead>\n<tbody>\n",
    );
    for machine in &run.machines {
        out += &format!("<tr><th>{}</th>", esc(&machine.name));
        for permille in [
            machine.cpu_permille,
            machine.disk_permille,
            machine.network_in_permille,
            machine.network_out_permille,
        ] {
            out += &utilization(permille);
        }
        out += "</tr>\n";
    }
    out + "</tbody>\n</table>\n</div>\n"
}

/// Renders each resource of brokers and clients on the host where it is busiest.
fn resources(run: &BenchRun) -> String {
    let hosts = run.machines.iter().chain(&run.clients);
    let mut uses: Vec<_> =
        hosts.flat_map(|host| host.resources.iter().map(|used| (used, &host.name))).collect();
    if uses.is_empty() {
        return String::new();
    }
    uses.sort_by_key(|((resource, permille), _)| (*resource, std::cmp::Reverse(**permille)));
    uses.dedup_by_key(|((resource, _), _)| *resource);
    let mut out = String::from(
        "<h3>Resources <small>the busiest of each kind</small></h3>\n<div class=\"scroll\">\n<table class=\"numbers\">\n<thead><tr><th class=\"text\">resource</th><th>utilization</th></tr></thead>\n<tbody>\n",
    );
    for ((resource, permille), host) in uses {
        let (resource, cell) = (resource.replace('_', " "), utilization(*permille));
        out += &format!("<tr><th>{} <small>{}</small></th>{cell}</tr>\n", esc(&resource), esc(host));
    }
    out + "</tbody>\n</table>\n</div>\n"
}

fn utilization(permille: u64) -> String {
    let width = permille.min(1_000) / 10;
    format!("<td class=\"use\">{}<i style=\"width:{width}%\"></i></td>", percent(permille as f64 / 1e3))
}

/// Renders the remaining runs as collapsed sections.
fn others(record: &BenchRecord, shown: usize) -> String {
    if record.runs.len() < 2 {
        return String::new();
    }
    let mut out = String::from("<section id=\"others\">\n<h2>The other runs</h2>\n");
    let mut room = CHARTED_MAX;
    let others = record.runs.iter().enumerate().filter(|(run, _)| *run != shown).map(|(_, run)| run);
    let fits = |run: &&BenchRun| {
        let fits = run.loads.len() <= room;
        room = room.saturating_sub(run.loads.len());
        fits
    };
    let charted: Vec<&BenchRun> = others.take_while(fits).collect();
    for run in &charted {
        let records = total(run.loads.iter().map(|load| load.acked_records));
        out += &format!(
            "<details><summary>{} <small>{}, {}</small></summary>\n{}</details>\n",
            esc(&run.name),
            run.state.name(),
            rate(run.per_second(records)),
            details(record, run)
        );
    }
    let left = record.runs.len() - 1 - charted.len();
    if left > 0 {
        out += &format!("<p class=\"note\">{} not shown; see series.csv.</p>\n", counted(left as u64, "run"));
    }
    out + "</section>\n"
}

/// Renders the explicit settings, followed by the defaults in a collapsed section.
fn settings(settings: &[Setting]) -> String {
    if settings.is_empty() {
        return String::new();
    }
    let (given, defaults): (Vec<&Setting>, Vec<&Setting>) =
        settings.iter().partition(|setting| setting.given);
    let table = |settings: &[&Setting]| {
        let row = |setting: &&Setting| {
            format!(
                "<tr><td class=\"text\">{}</td><td class=\"text\"><code>{}</code></td><td class=\"text\"><code>{}</code></td></tr>\n",
                esc(&setting.of),
                esc(&setting.name),
                esc(&setting.value)
            )
        };
        let rows: String = settings.iter().map(row).collect();
        format!(
            "<div class=\"scroll\">\n<table>\n<thead><tr><th class=\"text\">applies to</th><th class=\"text\">setting</th><th class=\"text\">value</th></tr></thead>\n<tbody>\n{rows}</tbody>\n</table>\n</div>\n"
        )
    };
    let mut out = String::from("<section id=\"settings\">\n<h2>Settings</h2>\n");
    out += &match given.len() {
        0 => "<p class=\"none\">All settings are at their defaults.</p>\n".to_owned(),
        _ => format!("<h3>Set explicitly</h3>\n{}", table(&given)),
    };
    if !defaults.is_empty() {
        out += &format!(
            "<details><summary>Defaults <small>{}</small></summary>\n{}</details>\n",
            counted(defaults.len() as u64, "setting"),
            table(&defaults)
        );
    }
    out + "</section>\n"
}

fn footer(record: &BenchRecord) -> String {
    let loads = || record.runs.iter().flat_map(|run| &run.loads);
    let records = total(loads().map(|load| load.acked_records));
    let sent = total(loads().map(|load| load.acked_bytes));
    format!(
        "<footer>\n<p class=\"note\">{} ({}) were acknowledged during the measurement. This folder also contains bench.json (everything), runs.csv, groups.csv, series.csv, latency.csv, and hlog/ with interval logs for HdrHistogram's tools.</p>\n</footer>\n",
        counted(records, "record"),
        bytes(sent)
    )
}
