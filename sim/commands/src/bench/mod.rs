//! `trial bench`: benchmarks a simulated or real cluster and writes the report.

mod args;
mod grid;
mod machine;
mod next;
pub mod parts;
mod perf_test;
mod progress;
pub mod queue;
mod record;
pub mod request;
mod simulation;
pub mod split;
mod sweep;
mod unheeded;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::load::Load;
use trial_bench::plan::{BenchPlan, VALUE_BYTES_MAX, is_in_limits};
use trial_bench::queue::QUEUE_FILE;
use trial_bench::session::Timing;
use trial_bench::steady::LINGERING_PART;
use trial_bench::verdict::{Asked, decide, verdict};
use trial_node::Span;
use trial_reports::layout::Length;
use trial_reports::{BENCH_FILES, BenchRecord, INTERVAL_LOGS, MARKDOWN_FILE, PAGE_FILE, Verdict};

use crate::out::{self, complain, say};
use crate::results::report;
use args::BROKERS;
use parts::{PODS, REAL_TARGETS};

pub use args::{Bench, setting, sweep};
pub use machine::MachineFlags;
pub use perf_test::Tool;
pub use progress::TerminalProgress;
pub use record::{measurement_notes, record};
pub use request::producer_properties;
pub use unheeded::repeated;

/// A long `linger.ms` lengthens a measurement up to this.
const LENGTHENED_MAX: Span = Span::from_secs(300);
/// The files that a new report replaces.
const REPORT_FILES: [&str; 10] = {
    let [record, runs, groups, partitions, series, latency, markdown, page] = BENCH_FILES;
    [record, runs, groups, partitions, series, latency, markdown, page, QUEUE_FILE, INTERVAL_LOGS]
};

/// The sampling interval and default measurement time on a real cluster.
pub const REAL: (Span, Span) = (Span::from_millis(500), Span::from_secs(20));

/// Runs the benchmark.
pub fn bench(bench: &Bench) -> Result<Verdict> {
    bench.jobs.check()?;
    if let Some((first, parts)) = bench.files.split_first()
        && first.as_os_str() == "merge"
    {
        let record = merge(parts)?;
        report_folder(bench).map(|folder| report::check(&folder, &BENCH_FILES)).transpose()?;
        return finish(bench, &record, None);
    }

    let bench = &perf_test::translate(bench)?;
    check_flags(bench)?;

    let uses_sockets = !bench.is_simulated();
    if uses_sockets {
        // The planner reads some pipes by itself, so they would be empty after a later hand-over.
        REAL_TARGETS.get();
    }

    if bench.jobs.queue {
        return if uses_sockets { (REAL_TARGETS.get().compare_queues)(bench) } else { queue::compare(bench) };
    }
    if bench.is_sweep() && !bench.is_on_several_machines() && bench.rabbitmq.is_none() {
        return sweep::run(bench);
    }
    let mut plan = request::plan(bench)?;
    split::check(bench, &plan)?;
    if bench.kubernetes.manifests {
        return (PODS.get().print)(bench).map(Verdict::from);
    }
    preflight(bench, &plan)?;
    if bench.kubernetes.on.is_some() {
        return (PODS.get().run)(bench, &|record| finish(bench, record, Some(&plan)));
    }

    let Some(record) = measure(bench, &mut plan)? else {
        complain!("This part is done; part 1 has the outcome.");
        return Ok(Verdict::Pass);
    };
    finish(bench, &record, Some(&plan))
}

/// Runs the plan. A part that follows a leader gets no record.
fn measure(bench: &Bench, plan: &mut BenchPlan) -> Result<Option<BenchRecord>> {
    if bench.is_simulated() {
        simulation::simulate(bench, plan).map(Some)
    } else {
        (REAL_TARGETS.get().measure)(bench, plan)
    }
}

/// Refuses the flags that do not go together, where clap cannot tell.
fn check_flags(bench: &Bench) -> Result<()> {
    if bench.rabbitmq.is_some() && !bench.jobs.queue {
        reject_kafka_flags(bench)?;
    }

    // The planner knows this flag only as --size, and clap does not tell which name was typed.
    let is_alias = || std::env::args_os().any(|word| word.to_string_lossy().starts_with("--record-size"));
    ensure!(
        bench.size.as_ref().is_none_or(is_in_limits) || !is_alias(),
        "--record-size: must be from 1 to {VALUE_BYTES_MAX} bytes"
    );

    ensure!(
        bench.broker_config.is_empty() || bench.serve || !bench.is_real(),
        "--broker-config only applies to Trial's own brokers; use --topic-config, or reconfigure the cluster"
    );
    let changes_machines = bench.hardware.machines.is_some() || !bench.hardware.machine_config.is_empty();
    ensure!(
        !((changes_machines || bench.zones.is_some() || bench.miniature) && (bench.serve || bench.is_real())),
        "--machines, --machine-config, --zones and --miniature only apply to a simulated cluster; remove them"
    );

    if bench.topic.is_some() {
        ensure!(
            bench.remote.is_given(),
            "--topic names a topic of your cluster; add --bootstrap, or leave it out"
        );
        ensure!(
            bench.partitions.is_none() && bench.replication_factor.is_none() && bench.topic_config.is_empty(),
            "--topic cannot be used with --partitions, --replication-factor or a topic's configs; leave it out for a temporary topic"
        );
    }
    let has_own_load = bench.rate.is_some() || bench.ramp.is_some() || bench.records.is_some();
    ensure!(
        bench.p99.is_none() || !has_own_load || bench.is_sweep() || bench.setting.is_some(),
        "--p99 cannot be used with a single --rate, --ramp or --records; leave that out to find the highest rate, or add --sweep"
    );

    let reads_alone = bench.producers == Some(0);
    if reads_alone || bench.records.is_some() {
        let flag = if reads_alone { "--producers 0" } else { "--records" };
        ensure!(bench.files.is_empty(), "{flag} cannot be used with a file; describe the load with flags");
        ensure!(
            bench.parts.is_none() && !bench.is_on_several_machines(),
            "{flag} cannot be split into parts"
        );
    }
    if reads_alone {
        ensure!(bench.consumers != Some(0), "the load has neither producers nor consumers");
        ensure!(
            bench.groups.is_none_or(|groups| groups == 1),
            "--groups: consumers alone read without a group"
        );
        ensure!(
            bench.rate.is_none() && bench.ramp.is_none() && !bench.max && bench.p99.is_none(),
            "consumers alone read as fast as they can; leave out --rate, --ramp, --max and --p99"
        );
    }
    Ok(())
}

/// Refuses the flags that describe a Kafka cluster, for a benchmark that has none.
fn reject_kafka_flags(bench: &Bench) -> Result<()> {
    let flags = [
        ("--bootstrap", bench.remote.bootstrap.is_some()),
        ("--command-config", bench.remote.command_config.is_some()),
        ("--serve", bench.serve),
        ("--machine", bench.hardware.machine.is_some()),
        ("--brokers", bench.brokers != BROKERS),
        ("--broker-config", !bench.broker_config.is_empty()),
        ("--kafka", bench.kafka.is_some()),
    ];
    if let Some((flag, _)) = flags.iter().find(|(_, given)| *given) {
        bail!(
            "--rabbitmq cannot be used with {flag}; measure each by itself, or add --queue to compare them on jobs"
        );
    }
    Ok(())
}

/// Names the flags that have no effect, and checks that the report can be written.
fn preflight(bench: &Bench, plan: &BenchPlan) -> Result<()> {
    for note in unheeded::notes(bench, plan) {
        complain!("note: {note}");
    }
    // A follower writes no report.
    if let Some(folder) = report_folder(bench).filter(|_| split::follower_index(bench).is_none()) {
        report::check(
            &folder,
            if bench.jobs.queue { &[QUEUE_FILE, MARKDOWN_FILE, PAGE_FILE] } else { &BENCH_FILES },
        )?;
    }
    Ok(())
}

/// Merges the reports of a load that was split with `--shard`, or takes the result from the logs of a Job.
fn merge(parts: &[PathBuf]) -> Result<BenchRecord> {
    let mut of_job = None;
    let has_files = parts.iter().any(|path| path.exists() && !path.is_dir());
    let reports = if has_files { (PODS.get().read_logs)(parts, &mut of_job)? } else { parts.to_vec() };
    if reports.len() < parts.len() {
        ensure!(
            reports.is_empty(),
            "{} is not a pod's log; the logs of a Job need no other parts",
            reports[0].display()
        );
        return of_job.context(
            "the logs have no result; save that of the first pod with --tail=-1 after the Job has ended",
        );
    }

    let mut records = Vec::new();
    for part in parts {
        records.extend(trial_reports::read_bench(part)?);
    }
    trial_reports::merge(&records).map_err(|error| match error.part.and_then(|part| parts.get(part)) {
        Some(part) => anyhow::anyhow!("{}: {}", part.display(), error.reason),
        None => anyhow::anyhow!("{}", error.reason),
    })
}

/// Returns the times of a run, given the defaults of its kind of target.
pub fn timing(bench: &Bench, plan: &BenchPlan, (interval, measured): (Span, Span)) -> Timing {
    let mut measured = plan.measured.unwrap_or(measured);

    // Batches are acknowledged whole, so a measurement of only a few could show any rate, and any verdict.
    let batching = plan.loads.iter().map(Load::batching_time).max().unwrap_or(Span::ZERO);
    let least = batching.times(LINGERING_PART).min(LENGTHENED_MAX);
    if least > measured && bench.records.is_none() && !bench.codecs {
        let [batching, time] = [batching, least].map(Span::in_words);
        complain!("note: a batch can stay open for {batching} (linger.ms), so the measurement takes {time}");
        measured = least;
    }
    Timing { interval, warmup_max: bench.warmup.unwrap_or(Span::from_secs(60)), measured }
}

/// Writes the report and prints the summary. A merged record has no plan.
fn finish(bench: &Bench, record: &BenchRecord, plan: Option<&BenchPlan>) -> Result<Verdict> {
    let asked = plan.map(Asked::of);
    let tolerance = bench.tolerance();
    let mut record = record.clone();
    decide(&mut record, asked.as_ref(), &tolerance);
    let record = &record;

    let (answered, next) = verdict(record, asked.as_ref(), &tolerance);
    let driver = plan.and_then(|plan| plan.driver.as_deref());
    let write = |folder: PathBuf| {
        // The OpenMessaging scripts expect a folder that holds only result files.
        let results = trial_bench::openmessaging::results(record, driver.unwrap_or("Kafka")).into_iter();
        let mut files = trial_reports::bench_files(&answered);
        files.extend(results.map(|(name, text)| (format!("openmessaging/{name}"), text)));
        report::replace(&folder, &REPORT_FILES, &files)
    };
    let page = report_folder(bench).map(write).transpose()?;
    if bench.json {
        say!("{}", serde_json::to_string(record).context("cannot serialize the results")?);
    } else {
        let text = match out::length() {
            Length::Brief => trial_reports::brief_bench_text(&answered),
            Length::Full => trial_reports::bench_text(&answered),
        };
        say!("{text}");
        next.iter().for_each(|next| next::print(bench, next));
        page.iter().for_each(|page| say!("  report        {}", page.display()));
        out::mention_details("every run and note");
    }
    Ok(record.verdict.expect("the verdict was decided above"))
}

/// Returns the first unused report folder.
pub fn free_folder(command: &str) -> PathBuf {
    usual_folders(command).find(|folder| !folder.exists()).expect("some folder name is unused")
}

/// Lists the folders that a command's reports get in turn.
fn usual_folders(command: &str) -> impl Iterator<Item = PathBuf> {
    let name = move |n: u32| if n == 1 { command.to_owned() } else { format!("{command}-{n}") };
    (1..).map(move |n| Path::new("trial-report").join(name(n)))
}

/// The folder for the report; `None` if only JSON is wanted.
fn report_folder(bench: &Bench) -> Option<PathBuf> {
    bench.report.clone().or_else(|| (!bench.json).then(|| free_folder("bench")))
}
