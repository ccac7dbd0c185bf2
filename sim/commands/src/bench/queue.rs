//! `trial bench --queue`: gives the same jobs to a share group, a consumer group and RabbitMQ.

use anyhow::{Context, Result, bail};
use clap::Args;
use trial_bench::queue::{self, ATTEMPTS_MAX, Chance, Contender, QUEUE_SCHEMA, QueuePlan, QueueRecord, Work};
use trial_bench::session::{BenchSession, SessionError, Timing};
use trial_bench::simulated::{self, Setup};
use trial_bench::verdict::RECORDS_MIN;
use trial_bench::{amounts, settings};
use trial_node::Span;
use trial_reports::{
    BENCH_FILES, BenchSetting, BenchTarget, INTERVAL_LOGS, Reservation, ReservationKind, RunState,
    TargetKind, Verdict,
};
use trial_runner::Member;
use trial_scenarios::Machine;
use trial_workloads::Rate;
use trial_world::Engine;

use super::args::Bench;
use super::progress::TerminalProgress;
use super::{measurement_notes, preflight, report_folder, request};
use crate::out::say;
use crate::results::report;
use crate::version::{self, Clients};

/// The default rate keeps the workers busy for this part of the time.
const UTILIZATION: f64 = 0.6;
/// The highest default rate, in jobs per second. Very short jobs would ask for more than a client can send.
const DEFAULT_RATE_MAX: f64 = 10_000.0;
const INTERVAL: Span = Span::from_millis(250);

/// The flags that describe jobs and workers.
#[derive(Clone, Debug, Args)]
pub struct QueueFlags {
    /// Give the same jobs to a share group and a consumer group, and with --rabbitmq to a quorum queue. Other
    /// defaults then: --kafka 4.4, --duration 30s, a --rate of 60% of what the workers can do, and one partition
    /// for the share group and one per worker for the consumer group.
    #[arg(long, help_heading = "Queues", conflicts_with_all = [
        "files", "topic", "miniature", "ramp", "burst", "keys", "topics", "tiered", "local_retention", "producers",
        "consumers", "groups", "transactions", "no_reuse", "max", "p99", "sweep", "codecs", "backlog", "warmup",
        "share", "records", "repeat",
    ])]
    pub queue: bool,
    /// Workers on each queue, each doing one job at a time. [default: 12]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=500), help_heading = "Queues")]
    workers: Option<u32>,
    /// Mean time of a usual job; each takes from half to one and a half times as long. [default: 20ms]
    #[arg(long = "processing-time",  value_name = "TIME", value_parser = amounts::span, help_heading = "Queues")]
    job_time: Option<Span>,
    /// Percentage of jobs that are slow. [default: 0.5]
    #[arg(long, value_name = "PERCENT", help_heading = "Queues")]
    slow_jobs: Option<Chance>,
    /// Time of a slow job. [default: 100 times --processing-time]
    #[arg(long, value_name = "TIME", value_parser = amounts::span, help_heading = "Queues")]
    slow_time: Option<Span>,
    /// Percentage of attempts that fail by chance. [default: 2]
    #[arg(long, value_name = "PERCENT", help_heading = "Queues")]
    failures: Option<Chance>,
    /// Percentage of jobs on which every attempt fails. [default: 0]
    #[arg(long, value_name = "PERCENT", help_heading = "Queues")]
    poison: Option<Chance>,
    /// Attempts after which a job is given up, at most 5. [default: 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=i64::from(ATTEMPTS_MAX)), help_heading = "Queues")]
    attempts: Option<u8>,
    /// Jobs that a worker takes at once: max.poll.records, and RabbitMQ's prefetch. [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..), help_heading = "Queues")]
    prefetch: Option<u16>,
}

impl QueueFlags {
    /// Refuses these flags without `--queue`. clap would let them pass beside a flag that conflicts with it.
    pub fn check(&self) -> Result<()> {
        let flags = [
            ("--workers", self.workers.is_some()),
            ("--processing-time", self.job_time.is_some()),
            ("--slow-jobs", self.slow_jobs.is_some()),
            ("--slow-time", self.slow_time.is_some()),
            ("--failures", self.failures.is_some()),
            ("--poison", self.poison.is_some()),
            ("--attempts", self.attempts.is_some()),
            ("--prefetch", self.prefetch.is_some()),
        ];
        match flags.iter().find(|(_, given)| *given && !self.queue) {
            Some((flag, _)) => {
                bail!("{flag} describes the jobs of --queue; add that flag, or remove this one")
            }
            None => Ok(()),
        }
    }
}

/// The measured contenders, and what the record says about their clusters.
#[derive(Default)]
pub struct Results {
    /// The contenders, in the order in which they ran.
    pub contenders: Vec<Contender>,
    /// The notes on their clusters.
    pub notes: Vec<String>,
    /// The reasons why their figures show less than was asked.
    pub reservations: Vec<Reservation>,
    /// The settings of those clusters.
    pub settings: Vec<BenchSetting>,
}

/// Runs the comparison on a simulated cluster. Returns what [`conclude`] does.
pub(super) fn compare(bench: &Bench) -> Result<Verdict> {
    let plan = plan(bench)?;
    let mut progress = TerminalProgress::new(bench.json, false)?;
    let results = on_simulated(bench, &plan, &mut progress)?;
    progress.done();
    conclude(bench, &plan, results, None)
}

/// Plans the comparison, and checks that its report can be written.
pub fn plan(bench: &Bench) -> Result<QueuePlan> {
    let plan = QueuePlan::new(work(bench), &request::request(bench), request::overrides(bench)?)?;
    preflight(bench, &plan.bench)?;
    Ok(plan)
}

/// Reports the comparison, which has `started` at a real time unless it was simulated. It fails if all contenders
/// fell behind.
pub fn conclude(
    bench: &Bench,
    plan: &QueuePlan,
    mut results: Results,
    started: Option<String>,
) -> Result<Verdict> {
    let is_complete =
        results.contenders.len() == QueuePlan::CONTENDERS.len() + usize::from(bench.rabbitmq.is_some());
    if !is_complete {
        let what = match trial_memory_budget::spent() {
            Some(reason) => format!("A contender is missing: {reason}"),
            None => "The benchmark was interrupted, so a contender is missing. Run it again, to its end"
                .to_owned(),
        };
        results.reservations.push(ReservationKind::Interrupted.because(what));
    }
    for contender in
        results.contenders.iter().filter(|contender| contender.figures.state == RunState::Unsteady)
    {
        let what = format!("Nothing shows whether {} keeps up", contender.kind.in_words());
        results.reservations.push(ReservationKind::TooShort.because(what));
    }
    if is_complete && results.contenders.iter().all(|contender| contender.figures.finished == 0) {
        let what = "No job was finished, so there is nothing to compare; lower --failures or --poison";
        results.reservations.push(ReservationKind::NotJudged.because(what.to_owned()));
    }
    if plan.work.jobs() < RECORDS_MIN {
        results
            .reservations
            .push(ReservationKind::TooShort.because(format!("Fewer than {RECORDS_MIN} jobs were sent")));
    }

    let has_failed =
        is_complete && results.contenders.iter().all(|contender| contender.figures.fell_behind());
    let verdict = bench.tolerance().verdict(has_failed, &results.reservations);
    finish(bench, &record(plan, results, started, verdict))?;
    Ok(verdict)
}

fn work(bench: &Bench) -> Work {
    let flags = &bench.jobs;
    let job_time = flags.job_time.unwrap_or(Span::from_millis(20));
    let work = Work {
        workers: flags.workers.unwrap_or(12),
        prefetch: flags.prefetch.unwrap_or(1),
        rate: Rate::per_second(1),
        duration: bench.duration.unwrap_or(Span::from_secs(30)),
        job_time,
        slow_jobs: flags.slow_jobs.unwrap_or(Chance(5_000)),
        slow_time: flags.slow_time.unwrap_or(job_time.times(100)),
        failures: flags.failures.unwrap_or(Chance(20_000)),
        poison: flags.poison.unwrap_or_default(),
        attempts: flags.attempts.unwrap_or(3),
        seed: bench.seed,
    };

    let per_s = (work.capacity_per_s() * UTILIZATION).min(DEFAULT_RATE_MAX);
    let per_s = if per_s >= 10.0 { per_s.round() } else { per_s };
    Work { rate: bench.rate.unwrap_or(Rate::per_1000_s(((per_s * 1e3) as u64).max(1))), ..work }
}

/// Returns the times of one contender's run.
pub fn timing(plan: &QueuePlan) -> Timing {
    Timing { interval: INTERVAL, warmup_max: Span::ZERO, measured: plan.work.duration }
}

/// Measures Kafka's contenders on a simulated cluster.
pub fn on_simulated(bench: &Bench, plan: &QueuePlan, progress: &mut TerminalProgress) -> Result<Results> {
    let mut table = Machine::default();
    let fleet = bench.hardware.apply(&mut table)?;
    let reservations = Vec::from_iter(super::machine::failed_check(&table, &fleet)?);
    let zones = bench.zones.unwrap_or(1);
    let cluster = &plan.bench.cluster;
    let setup = Setup { zones, ..Setup::on(cluster.clone(), &fleet) };
    simulated::admit(&setup, &plan.bench.loads, &plan.bench.question, timing(plan))?;

    progress.say("starting the cluster");
    let mut session = simulated::form(&setup, &plan.bench.loads, timing(plan), bench.seed)?;
    let kafka = cluster.kafka.unwrap_or_default().name();
    let target = BenchTarget {
        kind: TargetKind::Simulated,
        name: format!("a simulated Kafka {kafka} on {} x {}", cluster.nodes, fleet.name),
        brokers: cluster.nodes,
        profile: Some(fleet.name),
        bands: None,
    };

    let contenders = contend(&mut session, plan, &target, progress)?;
    Ok(Results {
        contenders,
        notes: Vec::new(),
        reservations,
        settings: settings::of_machines(&table, zones),
    })
}

/// Measures Kafka's contenders one after the other, until one is interrupted.
pub fn contend<E: Engine<Member>>(
    session: &mut BenchSession<E>,
    plan: &QueuePlan,
    target: &BenchTarget,
    progress: &mut TerminalProgress,
) -> Result<Vec<Contender>, SessionError> {
    let each = QueuePlan::CONTENDERS.into_iter();
    each.map_while(|kind| session.contend(plan, kind, target, progress).transpose()).collect()
}

fn record(plan: &QueuePlan, results: Results, started: Option<String>, verdict: Verdict) -> QueueRecord {
    let Results { contenders, notes, reservations, settings } = results;
    let work = &plan.work;
    let mut notes = measurement_notes(notes);
    notes.extend(queue::notes(work, &contenders));
    if started.is_some() {
        notes.push(ReservationKind::Build.because(version::note(version::PROFILE, Clients::Queues)));
    }

    QueueRecord {
        schema: QUEUE_SCHEMA.to_owned(),
        commit: version::COMMIT.to_owned(),
        build: Some(version::PROFILE.to_owned()),
        started,
        work: work.in_words(),
        jobs: work.jobs(),
        workers: work.workers,
        offered_per_1000_s: work.rate.records_per_1000_s(),
        measured_ns: work.duration.0,
        verdict: Some(verdict),
        reservations,
        answer: queue::answer(work, &contenders),
        notes,
        settings: [plan.settings(), settings].concat(),
        contenders,
    }
}

/// Writes the report and prints the summary.
fn finish(bench: &Bench, record: &QueueRecord) -> Result<()> {
    let tolerance = bench.tolerance();
    let mut page = None;
    if let Some(folder) = report_folder(bench) {
        // `trial compare` would take an earlier benchmark for this one.
        let has_earlier = folder.join(BENCH_FILES[0]).exists();
        let earlier = if has_earlier { [&BENCH_FILES[..], &[INTERVAL_LOGS]].concat() } else { Vec::new() };
        page = Some(report::replace(&folder, &earlier, &record.files(&tolerance))?);
    }

    if bench.json {
        say!("{}", serde_json::to_string(record).context("cannot serialize the results")?);
    } else {
        say!("{}", record.to_text(&tolerance));
        page.iter().for_each(|page| say!("\n  report  {}", page.display()));
    }
    Ok(())
}
