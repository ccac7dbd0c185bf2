//! Renders a benchmark as a self-contained HTML page without scripts.

use super::figures::{
    self, NONE, OVERLOADED_MARK, OVERLOADED_NOTE, SPREAD_NOTE, bytes_rate, percent, rate, total,
};
use super::lead::{compared, lead, overview};
use super::{BenchRecord, BenchReport, BenchRun, BenchSetting, BenchSubject, LoadResult, RunState, Windows};
use super::{PartitionFigures, along, charts};
use crate::Page;
use crate::layout::{self, Block, Cell, Column, Row, Section, Table, Text, ToHtml, already_escaped};
use maud::html;
use trial_sorted::Sort;
use trial_text::format::{bytes, count, counted, precise_span, seconds};

/// The style of the pages of benchmarks and comparisons.
pub const BENCH_STYLE: &str = include_str!("style.css");
/// Maximum number of workloads with full charts, across all runs. The tables include the rest.
const CHARTED_MAX: usize = 24;
/// Maximum number of workloads with charts that compare runs.
const SWEPT_MAX: usize = 12;
/// Maximum number of rows in the table of runs.
const ROWS_MAX: usize = 500;
/// Maximum number of consumer groups per table.
const GROUPS_MAX: usize = 200;
/// Maximum number of partitions per table.
const PARTITIONS_MAX: usize = 60;
/// Percentiles that tables show, in millionths.
const PERCENTILES: [(u32, &str); 5] =
    [(500_000, "p50"), (900_000, "p90"), (990_000, "p99"), (999_000, "p99.9"), (999_900, "p99.99")];

/// Renders a benchmark's HTML report.
pub fn bench_html(BenchReport { record, subject, answer }: &BenchReport<'_>) -> String {
    let shown = record.best.filter(|best| *best < record.runs.len()).unwrap_or(0);
    let mut sections = vec![runs(record, *subject)];
    if let Some(run) = record.runs.get(shown) {
        let title = if run.name.is_empty() { "The run".to_owned() } else { format!("The run {}", run.name) };
        let is_in_lead = *subject == BenchSubject::Run && run.loads.len() == 1;
        sections.push(Section::new("run", title, details(record, run, is_in_lead)));
    }
    sections.extend([others(record, shown), settings_section(&record.settings), about(record)]);

    let page = Page {
        title: format!("{}: {}", record.question, record.target.name),
        style: BENCH_STYLE.to_owned(),
        answer: answer.clone(),
        picture: lead(record, *subject),
        sections,
        footer: footer(record).to_html(),
    };
    page.to_html()
}

/// Renders all notes, and the facts that tell one benchmark from another.
fn about(record: &BenchRecord) -> Section {
    let strip = layout::strip(&[
        ("verdict", record.verdict.map_or("", crate::Verdict::word)),
        ("question", &record.question),
        ("brokers", &record.target.brokers.to_string()),
        ("machine profile", record.target.profile.as_deref().unwrap_or_default()),
        ("started", record.started.as_deref().unwrap_or_default()),
        ("commit", &record.commit),
        ("build", record.build.as_deref().unwrap_or_default()),
    ]);

    let mut blocks = vec![Block::paragraph(&record.answer)];
    if !record.notes.is_empty() {
        blocks.push(Block::list_of_class("notes", record.notes.iter().map(super::note_in_words)));
    }
    blocks.push(strip);
    Section::new("about", "About this benchmark", blocks)
}

/// Renders the table of runs, and the charts across them that the page does not open with.
fn runs(record: &BenchRecord, subject: BenchSubject) -> Section {
    if record.runs.is_empty() {
        return Section::new(
            "runs",
            "Runs",
            vec![Block::nothing("The benchmark ended before anything was measured.")],
        );
    }

    let mut blocks = if record.runs.len() > 1 { sweeps(record, subject) } else { Vec::new() };
    let rows = record.rows();
    blocks.push(runs_table(&rows));
    if rows.len() > ROWS_MAX {
        blocks.push(Block::note(format!("Showing the first {ROWS_MAX} rows; see runs.csv for the rest.")));
    }

    let mut note = format!(
        "Produce latency, from the intended send time to the acknowledgement, in {} time; {SPREAD_NOTE}. {NONE}: too few samples for this percentile.",
        record.target.kind.time()
    );
    if rows.iter().any(|row| row.run.state == RunState::Overloaded) {
        note += &format!(" {OVERLOADED_MARK} {OVERLOADED_NOTE}.");
    }
    blocks.push(Block::note(note));
    Section::new("runs", "Runs", blocks)
}

/// Charts each workload across the runs.
fn sweeps(record: &BenchRecord, subject: BenchSubject) -> Vec<Block> {
    let mut workloads: Vec<&str> = Vec::new();
    for load in record.runs.iter().flat_map(|run| &run.loads) {
        if !workloads.contains(&load.name.as_str()) {
            workloads.push(&load.name);
        }
    }
    let is_in_lead = matches!(subject, BenchSubject::Rates | BenchSubject::Values);
    if is_in_lead && workloads.len() == 1 {
        return Vec::new();
    }

    let mut blocks = Vec::new();
    for workload in workloads.iter().take(SWEPT_MAX) {
        if workloads.len() > 1 {
            blocks.push(Block::heading(*workload));
        }
        blocks.push(Block::html(compared(record, workload)));
    }
    blocks
}

fn runs_table(rows: &[figures::Row<'_>]) -> Block {
    let mut columns = vec![
        Column { cell_class: "run", ..Column::names("run") },
        Column { name_class: "state", ..Column::figures("state") },
    ];
    columns.extend(["offered", "records", "bytes"].map(Column::figures));
    columns.extend(latency_columns());
    columns.extend(["compression", "backlog"].map(Column::figures));
    // Failures are rare, so only spend a column on them when needed.
    let any_failed = rows.iter().any(|row| !row.load.failed.is_empty());
    if any_failed {
        columns.push(Column::figures("failed"));
    }

    let mut table = Table::numbers(columns);
    for figures::Row { name, run, load, best } in rows.iter().take(ROWS_MAX) {
        let state_class = if run.state == RunState::Sustained { "state" } else { "state doubt" };
        let mut cells = vec![
            name.into(),
            Cell::of_class(state_class, run.state.name()),
            load.offered_per_1000_s.map_or("unlimited".to_owned(), |n| rate(n as f64 / 1e3)).into(),
            rate(run.per_second(load.acked_records)).into(),
            bytes_rate(run.per_second(load.acked_bytes)).into(),
        ];
        cells.extend(latencies(run, &load.produced()));
        cells.push(load.compression().map_or(NONE.to_owned(), |ratio| format!("{ratio:.2}")).into());
        cells.push(count(load.backlog).into());
        if any_failed {
            cells.push(count(total(load.failed.values().copied())).into());
        }
        table.rows.push(Row { class: if *best { "best" } else { "" }, cells });
    }
    Block::Table(table)
}

/// Returns the columns of [`latencies`].
fn latency_columns() -> impl Iterator<Item = Column> {
    PERCENTILES.iter().map(|(_, name)| *name).chain(["max"]).map(Column::figures)
}

/// Renders table cells for a latency's percentiles and maximum.
fn latencies(run: &BenchRun, windows: &Windows) -> Vec<Cell> {
    let is_overloaded = run.state == RunState::Overloaded;
    let class = if is_overloaded { "doubt" } else { "" };
    let mark = if is_overloaded { String::from(OVERLOADED_MARK) } else { String::new() };

    let percentiles = PERCENTILES.iter().map(|(ppm, _)| run.latency(windows, *ppm));
    let max = windows.all().max().map_or(NONE.to_owned(), |ns| precise_span(ns) + &mark);
    percentiles.chain([max]).map(|text| Cell::of_class(class, text)).collect()
}

/// Renders the charts and tables of one run. If it `is_in_lead`, the page has shown its main charts already.
fn details(record: &BenchRecord, run: &BenchRun, is_in_lead: bool) -> Vec<Block> {
    let time = record.target.kind.time();
    let mut blocks = vec![Block::paragraph(format!(
        "Measured for {} s of {time} time after {} s of warm-up. State: {}.",
        seconds(run.measured_ns),
        seconds(run.warmup_ns),
        run.state.name()
    ))];

    for (number, load) in run.loads.iter().enumerate().take(CHARTED_MAX) {
        if run.loads.len() > 1 {
            blocks.push(Block::heading(format!("Workload {}", load.name)));
        }
        let mut drawn = if is_in_lead { Vec::new() } else { overview(load).to_vec() };
        drawn.push(along::backlog(load));
        if number == 0 {
            drawn.push(along::client(run));
        }
        blocks.push(Block::html(
            html! { div.thirds { (already_escaped(charts::figures(&drawn))) } "\n" }.into(),
        ));
        blocks.extend(latency_table(run, load));
        blocks.extend(failures(load));
        blocks.extend(partition_tables(load));
    }
    if run.loads.len() > CHARTED_MAX {
        blocks.push(Block::note(format!(
            "Showing the first {CHARTED_MAX} workloads; see series.csv for the rest."
        )));
    }

    blocks.extend(machines(run));
    blocks.extend(resources(run));
    blocks
}

fn latency_table(run: &BenchRun, load: &LoadResult) -> Vec<Block> {
    let counts = ["records", "read", "lag at the end"].map(Column::figures);
    let mut table =
        Table::numbers([Column::names("latency")].into_iter().chain(latency_columns()).chain(counts));
    let mut add = |name: Text, windows: &Windows, read: String, lag: String| {
        let counts = [count(windows.all().count()), read, lag].map(Cell::from);
        table.push([name.into()].into_iter().chain(latencies(run, windows)).chain(counts));
    };

    for (name, what, windows) in [
        ("produce", "until acknowledged", load.produced()),
        ("waiting", "until sent by the client", Windows::whole(load.waiting.clone())),
    ] {
        add(Text::from(name).aside(what), &windows, String::new(), String::new());
    }
    for group in load.groups.iter().take(GROUPS_MAX) {
        let who = if group.name.is_empty() { "consumers without a group" } else { &group.name };
        let read = rate(run.per_second(group.read_records));
        add(Text::from("end to end").aside(who), &load.read_by(group), read, count(group.lag));
    }

    let mut blocks = vec![Block::Table(table)];
    if load.groups.len() > GROUPS_MAX {
        let all = count(load.groups.len() as u64);
        blocks.push(Block::note(format!(
            "Showing the first {GROUPS_MAX} consumer groups; all {all} are in groups.csv."
        )));
    }
    blocks
}

/// Renders the figures of each leader, and below a fold those of the slowest partitions.
fn partition_tables(load: &LoadResult) -> Vec<Block> {
    if load.partitions.len() < 2 {
        return Vec::new();
    }

    let leaders = load.leaders();
    let leaders = leaders.iter().map(|(id, figures)| (Text::from(format!("broker {id}")), figures));

    let mut partitions = Vec::from_iter(&load.partitions);
    partitions.stable_sort_by_key(|it| std::cmp::Reverse(it.figures.produce.mean_ns()));
    let slowest = partitions.iter().take(PARTITIONS_MAX).map(|it| {
        let leader = it.leader.map(|id| format!("broker {id}")).unwrap_or_default();
        (Text::from(format!("{}-{}", it.topic, it.partition)).aside(leader), &it.figures)
    });
    let shown =
        format!("the slowest {} of {}", partitions.len().min(PARTITIONS_MAX), count(partitions.len() as u64));

    vec![
        Block::heading(Text::from("Leaders").aside("the partitions that each broker leads")),
        partition_table("leader", leaders),
        Block::note(
            "The answer is the time from sending a batch to its acknowledgement, without the wait in the producer.",
        ),
        Block::folded(Text::from("Partitions").aside(shown), vec![partition_table("partition", slowest)]),
    ]
}

fn partition_table<'a>(
    kind: &'static str,
    rows: impl Iterator<Item = (Text, &'a PartitionFigures)>,
) -> Block {
    let columns = [
        "records",
        "produce, mean",
        "max",
        "answer, mean",
        "max",
        "end to end, mean",
        "max",
        "lag at the end",
    ];
    let mut table = Table::numbers([Column::names(kind)].into_iter().chain(columns.map(Column::figures)));
    for (name, figures) in rows {
        let mut cells = vec![Cell::from(name), count(figures.produce.records).into()];
        for sum in [figures.produce, figures.answer, figures.end_to_end] {
            let times = sum.mean_ns().map(|mean| [mean, sum.max_ns].map(precise_span));
            cells.extend(times.unwrap_or([NONE, NONE].map(str::to_owned)).map(Cell::from));
        }
        cells.push(count(figures.lag).into());
        table.push(cells);
    }
    Block::Table(table)
}

fn failures(load: &LoadResult) -> Option<Block> {
    let each: Vec<String> =
        load.failed.iter().map(|(error, records)| format!("{} with {error}", count(*records))).collect();
    let text = format!("Records that producers gave up on: {}.", each.join(", "));
    (!each.is_empty()).then(|| Block::Paragraph { class: "doubt", text: text.into() })
}

/// Renders the utilization of the simulated machines.
fn machines(run: &BenchRun) -> Vec<Block> {
    if run.machines.is_empty() {
        return Vec::new();
    }

    let parts = ["CPU", "disk", "network in", "network out"].map(Column::figures);
    let mut table = Table::numbers([Column::names("broker")].into_iter().chain(parts));
    for machine in &run.machines {
        let used = [
            machine.cpu_permille,
            machine.disk_permille,
            machine.network_in_permille,
            machine.network_out_permille,
        ];
        table.push([Cell::from(&machine.name)].into_iter().chain(used.map(utilization)));
    }
    vec![Block::heading(Text::from("Machines").aside("average utilization per broker")), Block::Table(table)]
}

/// Renders each resource of brokers and clients on the host where it is busiest.
fn resources(run: &BenchRun) -> Vec<Block> {
    let hosts = run.machines.iter().chain(&run.clients);
    let mut uses: Vec<_> =
        hosts.flat_map(|host| host.resources.iter().map(|used| (used, &host.name))).collect();
    if uses.is_empty() {
        return Vec::new();
    }
    uses.stable_sort_by_key(|((resource, permille), _)| (*resource, std::cmp::Reverse(**permille)));
    uses.dedup_by_key(|((resource, _), _)| *resource);

    let mut table = Table::numbers([Column::names("resource"), Column::figures("utilization")]);
    for ((resource, permille), host) in uses {
        table.push([Text::from(resource.replace('_', " ")).aside(host).into(), utilization(*permille)]);
    }
    vec![Block::heading(Text::from("Resources").aside("the busiest of each kind")), Block::Table(table)]
}

fn utilization(permille: u64) -> Cell {
    let share = percent(permille as f64 / 1e3);
    let width = permille.min(1_000) / 10;
    let bar = html! { (share) i style={ "width:" (width) "%" } {} };
    Cell::of_class("use", Text::drawn(bar.into(), &share))
}

/// Renders the remaining runs as collapsed sections.
fn others(record: &BenchRecord, shown: usize) -> Section {
    if record.runs.len() < 2 {
        return Section::default();
    }

    let mut room = CHARTED_MAX;
    let others = record.runs.iter().enumerate().filter(|(run, _)| *run != shown).map(|(_, run)| run);
    let fits = |run: &&BenchRun| {
        let fits = run.loads.len() <= room;
        room = room.saturating_sub(run.loads.len());
        fits
    };
    let charted: Vec<&BenchRun> = others.take_while(fits).collect();

    let mut blocks = Vec::new();
    for run in &charted {
        let records = total(run.loads.iter().map(|load| load.acked_records));
        let outcome = format!("{}, {}", run.state.name(), rate(run.per_second(records)));
        blocks.push(Block::folded(Text::from(&run.name).aside(outcome), details(record, run, false)));
    }

    let left = record.runs.len() - 1 - charted.len();
    if left > 0 {
        blocks.push(Block::note(format!("{} not shown; see series.csv.", counted(left as u64, "run"))));
    }
    Section::new("others", "The other runs", blocks)
}

/// Renders the explicit settings, followed by the defaults in a collapsed section.
pub fn settings_section(settings: &[BenchSetting]) -> Section {
    if settings.is_empty() {
        return Section::default();
    }
    let (given, defaults): (Vec<&BenchSetting>, Vec<&BenchSetting>) =
        settings.iter().partition(|setting| setting.given);

    let mut blocks = match given.len() {
        0 => vec![Block::nothing("All settings are at their defaults.")],
        _ => vec![Block::heading("Set explicitly"), settings_table(&given)],
    };
    if !defaults.is_empty() {
        let summary = Text::from("Defaults").aside(counted(defaults.len() as u64, "setting"));
        blocks.push(Block::folded(summary, vec![settings_table(&defaults)]));
    }
    Section::new("settings", "Settings", blocks)
}

fn settings_table(settings: &[&BenchSetting]) -> Block {
    let mut table = Table::new(["applies to", "setting", "value"].map(Column::words));
    for setting in settings {
        table.push([Text::from(&setting.of), Text::code(&setting.name), Text::code(&setting.value)]);
    }
    Block::Table(table)
}

fn footer(record: &BenchRecord) -> Block {
    let loads = || record.runs.iter().flat_map(|run| &run.loads);
    let records = total(loads().map(|load| load.acked_records));
    let sent = total(loads().map(|load| load.acked_bytes));
    Block::note(format!(
        "{} ({}) were acknowledged during the measurement. This folder also contains bench.json (everything), runs.csv, groups.csv, partitions.csv, series.csv, latency.csv, and hlog/ with interval logs for HdrHistogram's tools.",
        counted(records, "record"),
        bytes(sent)
    ))
}
