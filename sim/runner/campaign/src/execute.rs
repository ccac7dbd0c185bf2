//! Carries out a job inside a worker.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde::Deserialize;
use trial_real_broker_run::RealError;
use trial_reports::{RunRecord, Verdict};
use trial_runner::spec::{Build, SpecError};
use trial_runner::{Capture, Detail, Finished, Preloaded, PreparedRun, Run, RunError, RunSpec, json_line};
use trial_serve::session::{
    Journal, Password, Recorded, RecordingError, SessionEntry, SessionFile, SessionHeader, SessionOpenError,
    SessionOutcome, replay_excerpt,
};
use trial_serve::{ServedCluster, ServedRun};

use crate::Abort;
use crate::job::{Breakdown, Extent, Job, JobOutput, TopicShape};
use crate::real::{RealChoices, RealJob, RealWorker};

/// Runs a job. `progress` is called whenever simulated time advances. `unexplained` gets a red run before it is
/// repeated for its causes.
pub(crate) fn execute(
    job: &Job,
    last: &mut LastSpec,
    build: &Build,
    progress: &mut dyn FnMut(),
    unexplained: &dyn Fn(JobOutput),
) -> Result<JobOutput, JobError> {
    let began = Instant::now();
    let prepared = last.prepare(job)?;
    let repeat = job.explain.then(|| prepared.clone());

    let (Finished { mut record, reached, shortened_settle, .. }, topics) =
        judge(job, prepared, build, progress)?;
    build.stamp(&mut record, began.elapsed());
    cut_down(&mut record, job.extent);
    let mut output = JobOutput {
        json: json_line(&record),
        typed: record.typed_facts(),
        reached,
        shortened_settle,
        topics,
        real: Default::default(),
    };

    if let Some(mut repeat) = repeat.filter(|_| record.verdict != Verdict::Pass) {
        unexplained(output.clone());
        repeat.options.detail = Detail::Full;
        // No chain of causes needs the alerts, and evaluating them is slow.
        repeat.options.monitoring = None;

        let (again, _) = run(job, repeat, build, progress)?;
        record.why = again.record.why.filter(|_| again.record.trace_hash == record.trace_hash);
        output.json = json_line(&record);
        output.typed = record.typed_facts();
    }
    Ok(output)
}

/// Runs a job on Apache Kafka.
pub(crate) fn execute_real(
    (job, real): (&Job, &RealJob),
    worker: &mut RealWorker,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<JobOutput, JobError> {
    let began = Instant::now();
    let (mut record, reached, real) = worker.run(&job.spec, real, build, progress)?;

    build.stamp(&mut record, began.elapsed());
    cut_down(&mut record, job.extent);
    Ok(JobOutput {
        json: json_line(&record),
        typed: record.typed_facts(),
        reached,
        shortened_settle: None,
        topics: Vec::new(),
        real,
    })
}

/// Makes the run that counts. If one that gave up is red, it may only have lacked the time to recover.
fn judge(
    job: &Job,
    prepared: PreparedRun,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), JobError> {
    if job.gives_up_after_loss {
        let mut hasty = prepared.clone();
        hasty.options.gives_up_after_loss = true;
        let (finished, topics) = run(job, hasty, build, progress)?;
        if finished.shortened_settle.is_none() || finished.record.verdict == Verdict::Pass {
            return Ok((finished, topics));
        }
    }
    run(job, prepared, build, progress)
}

fn cut_down(record: &mut RunRecord, extent: Extent) {
    match extent {
        Extent::Verdict => {
            (record.series, record.unavailability, record.timeline.events, record.timeline.lanes) =
                Default::default();
        }
        Extent::Figures => record.timeline.cut_down(),
        Extent::Whole => {}
    }
}

/// The reason why a worker could not carry out a job.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobError {
    #[error(transparent)]
    Spec(#[from] SpecError),
    #[error(transparent)]
    Run(#[from] RunError),
    #[error("--payload")]
    Corpus(#[source] io::Error),
    #[error(transparent)]
    Session(#[from] SessionOpenError),
    #[error(transparent)]
    Record(#[from] RecordingError<RunError>),
    #[error("{0}: cannot be written")]
    Unwritten(PathBuf, #[source] io::Error),
    #[error("{0}")]
    Uncancelled(String),
    #[error(transparent)]
    Real(#[from] RealError),
    #[error("{0}")]
    Undecided(String, RealChoices),
}

impl From<JobError> for Breakdown {
    fn from(error: JobError) -> Breakdown {
        let chain = std::iter::successors(Some(&error as &dyn Error), |error| (*error).source());
        let message = chain.map(ToString::to_string).collect::<Vec<_>>().join(": ");
        match error {
            JobError::Run(error) if let Some(abort) = Abort::of(&error, message.clone()) => {
                Breakdown::Aborted(abort)
            }
            JobError::Run(RunError::TooLarge(_) | RunError::OutOfMemory(_)) => {
                Breakdown::OutOfMemory(message)
            }
            JobError::Real(RealError::TooLarge(_)) => Breakdown::OutOfMemory(message),
            JobError::Undecided(why, choices) => Breakdown::Undecided(why, choices),
            _ => Breakdown::Refused(message),
        }
    }
}

/// The spec of a worker's last repetition, without its seed. Reading a scenario can take a fifth of a short run, and
/// a proof tries each change in several seeds.
#[derive(Default)]
pub(crate) struct LastSpec(Option<(RunSpec, PreparedRun)>);

impl LastSpec {
    fn prepare(&mut self, job: &Job) -> Result<PreparedRun, JobError> {
        let spec = RunSpec { seed: 0, ..job.spec.clone() };
        let known = self.0.take().filter(|(last, _)| job.rerun.is_some() && *last == spec);
        let mut prepared = known.map_or_else(|| prepare(job), |(_, prepared)| Ok(prepared))?;
        self.0 = job.rerun.is_some().then(|| (spec, prepared.clone()));

        prepared.options.seed = job.spec.seed;
        prepared.options.events_max = job.events_max;
        prepared.options.rerun.clone_from(&job.rerun);
        Ok(prepared)
    }
}

fn prepare(job: &Job) -> Result<PreparedRun, JobError> {
    let corpus = job.corpus_copy.as_ref().or(job.spec.corpus.as_ref()).map(std::fs::read);
    let corpus = corpus.transpose().map_err(JobError::Corpus)?;

    let files = Preloaded { corpus: corpus.map(Into::into), exporter: None };
    let capture = Capture { coverage: job.coverage, all_rows: job.all_rows, ..Capture::default() };
    Ok(PreparedRun::new(&job.spec, files, capture)?)
}

/// Returns the finished run, and the topics if it replayed a session without recording it.
fn run(
    job: &Job,
    prepared: PreparedRun,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), JobError> {
    let (finished, topics) = match (&job.spec.session, &job.excerpt.record_to) {
        (None, _) => (prepared.run(&mut |_, _| progress())?, Vec::new()),
        (Some(session), None) => replay(job, SessionFile::open(session)?, prepared, progress)?,
        (Some(session), Some(file)) => {
            (record(job, SessionFile::open(session)?, prepared, build, file, progress)?, Vec::new())
        }
    };

    // Part of a run is of no use to a pool, which repeats it with more memory.
    match trial_memory_budget::spent().filter(|_| finished.record.stopped.is_some()) {
        Some(reason) => Err(RunError::from(reason).into()),
        None => Ok((finished, topics)),
    }
}

fn replay(
    job: &Job,
    session: SessionFile,
    prepared: PreparedRun,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), JobError> {
    let mut served = ServedRun::new(prepared, session.header.wall_start_ms)?;
    let brokers = served.run.destinations();

    replay_excerpt(session.entries, &job.excerpt.inputs, &mut served, &brokers, progress)?;
    served.cancel_manual_faults().map_err(JobError::Uncancelled)?;

    let topics = topics(&served.run);
    Ok((served.run.finish(&mut |_| progress())?, topics))
}

/// Replays the excerpt, and writes it to `file` as a session of its own.
fn record(
    job: &Job,
    session: SessionFile,
    prepared: PreparedRun,
    build: &Build,
    file: &Path,
    progress: &mut dyn FnMut(),
) -> Result<Finished, JobError> {
    let unwritten = |error| JobError::Unwritten(file.to_owned(), error);
    // The session already has stand-ins for its passwords.
    let users = Password::pair(&prepared.scenario.cluster.users, &prepared.scenario.cluster.users);
    let header = SessionHeader::new(&job.spec, build, session.header.wall_start_ms);
    let served = ServedRun::new(prepared, header.wall_start_ms)?;
    let brokers = served.run.destinations();
    let journal = Journal::create(file, header.to_json()).map_err(unwritten)?;

    let mut recorded = Recorded::new(served, journal, brokers.clone(), users);
    replay_excerpt(session.entries, &job.excerpt.inputs, &mut recorded, &brokers, progress)?;
    recorded.cancel_manual_faults().map_err(JobError::Uncancelled)?;

    let (served, journal) = recorded.end();
    let finished = served.run.finish(&mut |_| progress())?;
    // `close` reports any write error.
    let _written = journal.put(vec![SessionEntry::Outcome(SessionOutcome::of(&finished.record))]);
    journal.close().map_err(unwritten)?;
    Ok(finished)
}

fn topics(run: &Run) -> Vec<TopicShape> {
    #[derive(Deserialize)]
    struct Partition {
        topic: String,
        replicas: Vec<i32>,
    }

    let partitions: Vec<Partition> =
        serde_json::from_value(run.state()["partitions"].take()).expect("a run's state lists its partitions");
    let shape = |partitions: &[Partition]| TopicShape {
        name: partitions[0].topic.clone(),
        replicas: partitions.iter().map(|partition| partition.replicas.clone()).collect(),
    };
    partitions.chunk_by(|a, b| a.topic == b.topic).map(shape).collect()
}
