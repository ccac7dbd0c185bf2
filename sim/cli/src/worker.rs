//! `trial worker`: the hidden command behind the processes of `campaign`, `shrink` and `run --seeds`.

use std::fs::File;
use std::io::BufReader;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Parser;
use serde::Deserialize;
use trial_campaign::{Abort, Breakdown, Excerpt, Job, JobEngine, Output, Pool, TopicShape};
use trial_net::engine::Tcp;
use trial_reports::Verdict;
use trial_runner::{Detail, EngineChoice, Finished, Run, RunError, RunOptions, Wire};
use trial_scenarios::Scenario;
use trial_server::session::{Journal, Recorded, Session, replay_excerpt};

use crate::serve::{call_off, outcome};
use crate::session::{Served, SessionHeader, passwords};

/// The parsed form of [`Job::alerts`].
#[derive(Parser)]
#[command(no_binary_name = true)]
struct AlertFlags {
    #[command(flatten)]
    alerts: crate::monitoring::AlertArgs,
}

/// Creates a pool of `jobs` workers, by default one per core.
pub fn pool(jobs: Option<NonZeroUsize>, hang_after: Duration) -> Result<Pool> {
    let mut command = Command::new(std::env::current_exe().context("cannot locate the trial binary")?);
    command.arg("worker");
    let jobs = jobs.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    Ok(Pool::new(command, jobs, hang_after))
}

/// Executes the jobs on standard input.
pub fn work() -> Result<bool> {
    trial_campaign::work(|job, progress| {
        execute(job, progress).map_err(|error| match error.downcast_ref() {
            Some(RunError::TooLarge(_) | RunError::OutOfMemory(_)) => {
                Breakdown::OutOfMemory(format!("{error:#}"))
            }
            other => other
                .and_then(|it| Abort::of(it, format!("{error:#}")))
                .map_or_else(|| Breakdown::Refused(format!("{error:#}")), Breakdown::Aborted),
        })
    })?;
    Ok(true)
}

fn execute(job: &Job, progress: &mut dyn FnMut()) -> Result<Output> {
    let began = Instant::now();
    let mut run = |detail| {
        let (finished, topics) = match &job.session {
            Some(excerpt) => run_session(job, excerpt, detail, progress)?,
            None => (run_scenario(job, detail, progress)?, Vec::new()),
        };
        anyhow::Ok((crate::memory::whole(finished)?, topics))
    };
    let (Finished { mut record, reached, .. }, topics) = run(Detail::Off)?;
    record.wall_ns = u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX);
    record.commit = env!("TRIAL_COMMIT").to_owned();
    if !job.detailed {
        (record.series, record.unavailability, record.timeline.events, record.timeline.lanes) =
            Default::default();
    }
    let mut output =
        Output { json: serde_json::to_string(&record)?, typed: record.typed_facts(), reached, topics };
    if job.explain && record.verdict != Verdict::Pass {
        trial_campaign::send_unexplained(output.clone());
        let again = run(Detail::Full)?.0.record;
        record.why = again.why.filter(|_| again.trace_hash == record.trace_hash);
        output.json = serde_json::to_string(&record)?;
    }
    Ok(output)
}

fn run_scenario(job: &Job, detail: Detail, progress: &mut dyn FnMut()) -> Result<Finished> {
    let mut scenario = Scenario::from_toml("scenario", &job.scenario)?.choose(job.variant)?;
    scenario.legacy = job.legacy;
    let corpus =
        job.corpus.as_ref().map(|(name, file)| std::fs::read(file).map(|text| (name.clone(), text.into())));
    let options = RunOptions {
        seed: job.seed,
        wire: if job.engine == JobEngine::WorldBytes { Wire::Bytes } else { Wire::Typed },
        coverage: job.coverage,
        detail,
        monitoring: AlertFlags::try_parse_from(&job.alerts)?
            .alerts
            .monitoring(&scenario, false)?
            .filter(|_| detail == Detail::Off),
        all_rows: job.all_rows,
        corpus: corpus.transpose().context("--corpus")?,
        ..RunOptions::default()
    };
    let engine = match job.engine {
        JobEngine::World | JobEngine::WorldBytes => EngineChoice::World,
        JobEngine::Turmoil => EngineChoice::Turmoil,
        JobEngine::Tcp => EngineChoice::Tcp(Box::new(Tcp::new().context("cannot set up sockets")?)),
    };
    Ok(trial_runner::run_scenario(engine, scenario, options, &mut |_, _| progress())?)
}

/// Opens a recorded session and reads its header.
pub fn open_session(file: &Path) -> Result<(Session<BufReader<File>>, SessionHeader)> {
    let name = file.display();
    let file = File::open(file).with_context(|| format!("{name}: cannot be read"))?;
    let session = Session::open(BufReader::new(file)).with_context(|| name.to_string())?;
    let header = serde_json::from_str(session.header())
        .with_context(|| format!("{name}: this version of trial cannot read the session header"))?;
    Ok((session, header))
}

fn run_session(
    job: &Job,
    excerpt: &Excerpt,
    detail: Detail,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>)> {
    let (session, header) = open_session(&excerpt.file)?;
    let header = SessionHeader {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        commit: env!("TRIAL_COMMIT").to_owned(),
        scenario: job.scenario.clone(),
        seed: job.seed,
        // The scenario lists only the variant that was served.
        group_protocol: None,
        transaction_version: None,
        ..header
    };
    let options =
        RunOptions { seed: job.seed, outside: Some(header.wall_start_ms), detail, ..RunOptions::default() };
    let mut cluster = Served(Run::new(header.scenario()?, options)?);
    let brokers = cluster.0.bootstrap();
    let Some(file) = &excerpt.record_to else {
        replay_excerpt(session, &excerpt.inputs, &mut cluster, &brokers, progress)?;
        call_off(&mut cluster)?;
        let topics = topics(&cluster.0)?;
        return Ok((cluster.0.finish(&mut |_| progress())?, topics));
    };
    let unwritten = || format!("{}: cannot be written", file.display());
    let journal = Journal::create(file, serde_json::to_string(&header)?).with_context(unwritten)?;
    let users = header.scenario()?.cluster.users;
    let mut recorded = Recorded::new(cluster, journal, brokers.clone(), passwords(&users, &users));
    replay_excerpt(session, &excerpt.inputs, &mut recorded, &brokers, progress)?;
    call_off(&mut recorded)?;
    let (cluster, journal) = recorded.end();
    let finished = cluster.0.finish(&mut |_| progress())?;
    // `close` reports any write error.
    let _written = journal.put(outcome(&finished.record)?);
    journal.close().with_context(unwritten)?;
    Ok((finished, Vec::new()))
}

fn topics(run: &Run) -> Result<Vec<TopicShape>> {
    #[derive(Deserialize)]
    struct Partition {
        topic: String,
        replicas: Vec<i32>,
    }
    let partitions: Vec<Partition> = serde_json::from_value(run.state()["partitions"].take())?;
    let shape = |partitions: &[Partition]| TopicShape {
        name: partitions[0].topic.clone(),
        replicas: partitions.iter().map(|partition| partition.replicas.clone()).collect(),
    };
    Ok(partitions.chunk_by(|a, b| a.topic == b.topic).map(shape).collect())
}
