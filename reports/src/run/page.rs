//! Renders a run as a self-contained HTML page.

use maud::html;
use trial_text::format::{bytes, count, counted, moment, seconds_fine, span};

use super::overview::{self, command};
use super::{alerts, clusters, findings, guest, impact_lanes, impact_sections, latency, picture, real, why};
use crate::draw::{TimeAxis, for_each_screen, lag, topology};
use crate::layout::{Block, Column, Section, Summary, Table, Text, ToHtml, shortened};
use crate::{
    Answer, ClusterRecord, OffsetCommits, OutsideTraffic, OutsideTransactions, Page, PipelineRecord,
    Placement, RunRecord, Transactions,
};

/// Row limits for tables and lists. The JSON and CSV files hold the full data.
const FAULTS_MAX: usize = 40;
const PLAN_CHARS_MAX: usize = 20_000;
const EVENTS_MAX: usize = 1_000;
const CHECKPOINTS_MAX: usize = 500;

/// Renders a run's HTML report.
pub fn to_html(record: &RunRecord) -> String {
    page(record).to_html()
}

pub(super) fn page(record: &RunRecord) -> Page {
    let time = picture::time_axis(record);
    let mut sections = Vec::new();
    for own in record.with_clusters() {
        for service in own.services.placed(Placement::Lead) {
            sections.extend(with_charts(service.sections(), own, time));
        }
    }
    sections.extend([
        super::reproduction::section(record),
        load(record, time),
        super::observed::section(record),
        why::chains(record),
        why::fixes(record),
        why::faults(record),
        findings::violations(record),
        findings::causes(record),
        super::errors::section(record),
        findings::remarks(record),
        findings::allowed(record),
        findings::expectations(record),
        impact_sections::records(record),
        overview::figures(record),
        clusters::section(record),
    ]);

    if record.clusters.is_empty() {
        sections.extend(work(record, time));
        sections.extend([
            alerts::section(record, time),
            impact_sections::outages(record, time),
            impact_sections::groups(record),
            faults(record),
            latency::distributions(record),
            compression(record),
        ]);
    } else {
        sections.extend([alerts::section(record, time), faults(record)]);
        add_clusters(&mut sections, record, time);
    }
    sections.push(details(record));

    // The sections have the figures.
    let mut answer = Answer { figures: Summary::default(), ..Answer::of(record) };
    if !record.about.trim().is_empty() {
        answer.next.paragraph("scenario", &record.about);
    }

    let mut blocks = sections.iter().flat_map(|section| &section.blocks);
    let has_topology = blocks.any(|block| matches!(block, Block::Topology(_)));
    Page {
        title: format!("{}, seed {}: {}", record.scenario, record.seed, overview::verdict(record)),
        style: if has_topology { topology::STYLE.to_owned() } else { String::new() },
        answer,
        picture: if record.timeline.lanes.is_empty() {
            String::new()
        } else {
            picture::timeline_html(record)
        },
        sections,
        footer: footer(record),
    }
}

/// Renders what the clients and services of one cluster did.
fn work(record: &RunRecord, time: TimeAxis) -> Vec<Section> {
    let mut sections = vec![
        guest::section(record),
        real::section(record),
        outside(record),
        pipelines(record),
        super::share_groups::section(&record.share_groups),
        why::slider(record),
    ];
    for service in record.services.placed(Placement::WithCluster) {
        sections.extend(with_charts(service.sections(), record, time));
    }
    sections
}

/// Draws the charts of a service on the time axis of its run.
fn with_charts(mut sections: Vec<Section>, record: &RunRecord, time: TimeAxis) -> Vec<Section> {
    for block in sections.iter_mut().flat_map(|section| &mut section.blocks) {
        if let Block::Lag(chart) = block {
            *block = lag::over(chart, &record.timeline.faults, time);
        }
    }
    sections
}

/// Adds the sections of each of several clusters, with its name in their titles.
fn add_clusters(sections: &mut Vec<Section>, record: &RunRecord, time: TimeAxis) {
    for ClusterRecord { name, record, .. } in &record.clusters {
        let particulars = [
            load(record, time),
            impact_sections::outages(record, time),
            impact_sections::groups(record),
            latency::distributions(record),
        ];
        for Section { id, title, blocks } in work(record, time).into_iter().chain(particulars) {
            // An anchor leads to the first section of its kind.
            let is_taken = sections.iter().any(|earlier| earlier.id == id && !earlier.blocks.is_empty());
            let title = Text::from(format!("Cluster {name}: ")).and(title);
            sections.push(Section::new(if is_taken { "" } else { &id }, title, blocks));
        }
    }
}

/// Charts throughput, latency and lag on the timeline's axis.
fn load(record: &RunRecord, time: TimeAxis) -> Section {
    if !record.clusters.is_empty() {
        // Each cluster has a section of its own.
        return Section::default();
    }
    if record.sent_records == 0
        && record.series.sent.iter().chain(&record.series.read).all(|count| *count == 0)
    {
        return Section::default();
    }

    let mut charts = latency::throughput(record, time, for_each_screen);
    charts.extend(latency::along(record, time, for_each_screen));
    charts.extend(impact_lanes::lag(record, time));
    if let Some((from, to)) = time.compressed() {
        charts.push(Block::note(format!(
            "The run is quiet from {} to {}, so all charts compress that time into the dashed box.",
            moment(from),
            moment(to)
        )));
    }
    Section::new("load", Text::from("Load and latency").aside("faults are orange"), charts)
}

/// Renders the traffic of external clients.
fn outside(record: &RunRecord) -> Section {
    let Some(outside) = &record.outside else { return Section::default() };
    let mut out = format!(
        "They opened {} ({} closed by the cluster), sent {} and received {}.",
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
        out += &format!(" {} were refused with {error}.", count(*records));
    }
    if outside.unanswered_records > 0 {
        out += &format!(" {} got no answer, and may have been written.", count(outside.unanswered_records));
    }

    if outside.fetched_records > 0 {
        out += &format!(
            " They fetched {} ({}).",
            counted(outside.fetched_records, "record"),
            bytes(outside.fetched_bytes)
        );
    }

    let mut blocks = vec![Block::paragraph(out)];
    blocks.extend(outside_commits(outside).into_iter().map(Block::paragraph));
    if outside.requests > 0 {
        let scope =
            format!("Not judged: {}. This verdict is about the cluster; ", OutsideTraffic::NOT_JUDGED);
        blocks.push(Block::paragraph(
            Text::from(scope).and(Text::code("trial test")).and(" judges an application."),
        ));
    }
    Section::new("outside", "External clients", blocks)
}

/// Describes the transactions and offset commits of external clients, if they had any.
fn outside_commits(outside: &OutsideTraffic) -> Vec<String> {
    let mut sentences = Vec::new();
    if outside.transactions != OutsideTransactions::default() {
        let OutsideTransactions { committed, aborted, open } = outside.transactions;
        let [committed, aborted, open] = [committed, aborted, open].map(count);
        sentences.push(format!("Transactions: {committed} committed, {aborted} aborted, {open} left open."));
    }

    if outside.offset_commits != OffsetCommits::default() {
        let OffsetCommits { plain, transactional, refused } = outside.offset_commits;
        let [plain, transactional, refused] = [plain, transactional, refused].map(count);
        sentences.push(format!(
            "Offset commits: {plain} plain, {transactional} transactional, {refused} refused."
        ));
    }
    sentences
}

/// Renders each pipeline's delivery guarantee next to its results.
fn pipelines(record: &RunRecord) -> Section {
    let mut blocks = Vec::new();
    if record.transactions != Transactions::default() {
        blocks.push(Block::paragraph(format!(
            "Transactions as seen by clients: {}.",
            record.transactions.in_words()
        )));
    }

    if !record.pipelines.is_empty() {
        let explanation = Text::from(
            "A pipeline reads a topic as a consumer group and writes one output record per input. An input is read \
             once it is below the group's committed offset. It is lost if it then has no output, duplicated if it has \
             more than one, and uncommitted if it has one before then. The counts are what a ",
        );
        blocks.push(Block::paragraph(
            explanation.and(Text::code("read_committed")).and(" consumer sees at the end."),
        ));
        blocks.push(pipeline_table(&record.pipelines));
    }
    Section::new("pipelines", "Pipelines and transactions", blocks)
}

fn pipeline_table(pipelines: &[PipelineRecord]) -> Block {
    let words = [
        Column { names_rows: true, ..Column::words("group") },
        Column::words("guarantee"),
        Column::words("from → to"),
    ];
    let figures = ["inputs", "read", "lost", "duplicated", "uncommitted", "outputs"].map(Column::figures);
    let mut table = Table::numbers(words.into_iter().chain(figures));
    for p in pipelines {
        let words = [p.group.clone(), p.semantics.clone(), format!("{} → {}", p.from, p.to)];
        table.push(
            words
                .into_iter()
                .chain([p.inputs, p.committed, p.lost, p.duplicated, p.early, p.outputs].map(count)),
        );
    }
    Block::Table(table)
}

fn faults(record: &RunRecord) -> Section {
    let faults = &record.timeline.faults;
    if faults.is_empty() {
        return Section::new("faults", "Faults", vec![Block::nothing("No faults were injected.")]);
    }

    let mut table = Table::numbers([
        Column { names_rows: true, ..Column::figures("") },
        Column::words("what"),
        Column::figures("from"),
        Column::figures("to"),
        Column::figures("length"),
    ]);
    for (i, fault) in faults.iter().take(FAULTS_MAX).enumerate() {
        let (to, length) = if fault.to_ns <= fault.from_ns {
            ("–".to_owned(), "instant".to_owned())
        } else {
            (moment(fault.to_ns), span(fault.to_ns - fault.from_ns))
        };
        table.push([format!("F{}", i + 1), fault.what.clone(), moment(fault.from_ns), to, length]);
    }

    let mut blocks = vec![Block::Table(table)];
    blocks.extend(Block::left_out(faults.len(), FAULTS_MAX, "record.json"));
    if !record.aimed.is_empty() {
        let mut aimed = Table::numbers([Column::words("targeted fault"), Column::figures("requests hit")]);
        for fault in record.aimed.iter().take(FAULTS_MAX) {
            aimed.push([fault.what.clone(), count(fault.fired)]);
        }
        blocks.push(Block::Table(aimed));
        blocks.extend(Block::left_out(record.aimed.len(), FAULTS_MAX, "record.json"));
    }
    Section::new("faults", "Faults", blocks)
}

fn compression(record: &RunRecord) -> Section {
    if record.guest.is_some() || record.real.is_some() {
        // An external cluster's logs are not inspected.
        return Section::default();
    }

    let sizes = record.compression;
    let block = if sizes.partial {
        Block::nothing(
            "Not measured: some batches were deleted, compacted or offline at the end, or written by a service.",
        )
    } else if sizes.batch_bytes == 0 {
        Block::nothing("No batch was committed.")
    } else {
        let ratio = format!("{:.2}", sizes.ratio());
        let exact = |size: u64| format!("{} ({} bytes)", bytes(size), count(size));
        let text = Text::drawn(html! { b.figure { (ratio) } }.into(), &ratio)
            .and(format!(
                " bytes of records per byte of log: {} of acknowledged keys and values take up {} of committed batches",
                exact(sizes.record_bytes),
                exact(sizes.batch_bytes)
            ))
            .and(" in one replica's log, including headers. A ratio below 1 means that headers outweigh what the codec saved.");
        Block::paragraph(text)
    };
    Section::new("compression", "Compression", vec![block])
}

fn details(record: &RunRecord) -> Section {
    let plan = if record.fault_plan.trim().is_empty() { "# no fault\n" } else { &record.fault_plan };
    let plan = Block::folded(
        Text::from("Fault schedule").aside("as executed, in scenario file syntax; also in fault-plan.toml"),
        vec![Block::Code(shortened(plan, PLAN_CHARS_MAX))],
    );

    let checkers = Block::folded(
        Text::from("Enabled checkers").aside(count(record.checkers.len() as u64)),
        vec![Block::list_of_class("names", &record.checkers)],
    );

    let files = Block::note(format!(
        "The nodes handled {} and sent {}. This folder also contains record.json (everything), series.csv, \
         latency.csv, timeline.csv and fault-plan.toml.",
        counted(record.events, "event"),
        counted(record.rpcs, "RPC")
    ));
    Section::new("details", "Details", vec![plan, trace_events(record), checkers, checkpoints(record), files])
}

fn trace_events(record: &RunRecord) -> Block {
    let events = &record.timeline.events;
    let columns = [Column::figures("at (s)"), Column::words("host"), Column::words("event")];
    let mut table = Table { class: "numbers events", ..Table::new(columns) };
    for event in events.iter().take(EVENTS_MAX) {
        table.push([&seconds_fine(event.at_ns), &event.host, &event.what]);
    }

    let mut blocks = vec![if events.is_empty() { Block::nothing("None.") } else { Block::Table(table) }];
    blocks.extend(Block::left_out(events.len(), EVENTS_MAX, "timeline.csv"));
    Block::folded(Text::from("Trace events").aside(counted(events.len() as u64, "event")), blocks)
}

fn checkpoints(record: &RunRecord) -> Block {
    let time = format!("{} time (s)", record.kind_of_time());
    let mut table =
        Table::numbers([Column::figures("events"), Column::figures(time), Column::words("trace hash")]);
    for (events, at, hash) in record.checkpoints.iter().take(CHECKPOINTS_MAX) {
        table.push([count(*events).into(), seconds_fine(*at).into(), Text::code(hash)]);
    }

    let mut blocks = vec![Block::Table(table)];
    blocks.extend(Block::left_out(record.checkpoints.len(), CHECKPOINTS_MAX, "record.json"));
    Block::folded(Text::from("Hash checkpoints").aside("to find where two runs diverge"), blocks)
}

fn footer(record: &RunRecord) -> String {
    let wall = if record.wall_ns == 0 { "not measured".to_owned() } else { span(record.wall_ns) };
    let is_simulated = record.real.is_none() && !record.in_real_time();
    let footer = html! {
        h2 { @if is_simulated { "Repeat it" } @else { "Run it again" } }
        (command(record).markup())
        @if is_simulated {
            p { "The same binary, scenario and seed give the same trace hash, on every machine." }
            aside {
                b { "Wall clock" } " The run took " (wall) " of real time. This depends on the machine that ran "
                "the simulation and affects none of the numbers above."
            }
        } @else if record.in_real_time() {
            p { "Real-time runs cannot be reproduced exactly." }
        } @else if record.trace_hash.is_empty() {
            p { "This run cannot be reproduced exactly." }
        } @else {
            p { "The run has repeated exactly if it has the same trace hash." }
        }
    };
    footer.into()
}
