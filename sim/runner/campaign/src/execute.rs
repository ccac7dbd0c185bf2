//! Carries out a job inside a worker.

use std::error::Error;
use std::path::Path;
use std::time::Instant;

use trial_reports::RunRecord;
use trial_runner::spec::{Build, SpecError};
use trial_runner::{Detail, Finished, PreparedRun, RunCopies, RunError, SharedStart, json_line};
use trial_slot::Slot;

use crate::Abort;
use crate::cache::{WorkerCache, start_key};
use crate::job::{Breakdown, Extent, Job, JobOutput, TopicShape};
use crate::real::{RealJob, RealWorker};

/// Replays a job's excerpt of the session in this file. Returns the finished run, and its topics unless it was recorded.
pub type ReplayJob =
    fn(&Job, &Path, PreparedRun, &Build, &mut dyn FnMut()) -> Result<(Finished, Vec<TopicShape>), Breakdown>;

/// Jobs that replay a session.
pub static SESSION_JOBS: Slot<ReplayJob> = Slot::new("the replay of sessions");

/// Runs a job. `progress` is called whenever simulated time advances. `unexplained` gets a red run before it is
/// repeated for its causes.
pub(crate) fn execute(
    job: &Job,
    cache: &mut WorkerCache,
    build: &Build,
    progress: &mut dyn FnMut(),
    unexplained: &dyn Fn(JobOutput),
) -> Result<JobOutput, Breakdown> {
    let began = Instant::now();
    let prepared = cache.prepare(job)?;
    let repeat = job.explain.then(|| prepared.clone());

    let (Finished { mut record, reached, shortened_settle, .. }, topics) =
        judge(job, prepared, &mut cache.copies, build, progress)?;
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

    if !record.has_held()
        && let Some(mut repeat) = repeat
    {
        unexplained(output.clone());
        repeat.options.detail = Detail::Full;
        // No chain of causes needs the alerts, and evaluating them is slow.
        repeat.options.monitoring = None;

        let (again, _) = run(job, repeat, &mut cache.copies, build, progress)?;
        record.why = again.record.why.filter(|_| again.record.trace_hash == record.trace_hash);
        output.json = json_line(&record);
        output.typed = record.typed_facts();
    }
    Ok(output)
}

/// Runs a job on Apache Kafka.
pub(crate) fn execute_real(
    (job, real): (&Job, &RealJob),
    worker: &mut dyn RealWorker,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<JobOutput, Breakdown> {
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
    copies: &mut RunCopies,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), Breakdown> {
    if job.gives_up_after_loss {
        let mut hasty = prepared.clone();
        hasty.options.gives_up_after_loss = true;
        let (finished, topics) = run(job, hasty, copies, build, progress)?;
        if finished.shortened_settle.is_none() || finished.record.has_held() {
            return Ok((finished, topics));
        }
    }
    run(job, prepared, copies, build, progress)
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

impl From<SpecError> for Breakdown {
    fn from(error: SpecError) -> Breakdown {
        Breakdown::Refused(with_causes(&error))
    }
}

impl From<RunError> for Breakdown {
    fn from(error: RunError) -> Breakdown {
        let message = with_causes(&error);
        match error {
            _ if let Some(abort) = Abort::of(&error, message.clone()) => Breakdown::Aborted(abort),
            RunError::TooLarge(_) | RunError::OutOfMemory(_) => Breakdown::OutOfMemory(message),
            _ => Breakdown::Refused(message),
        }
    }
}

/// Returns an error and its sources as the message of a [`Breakdown`].
pub fn with_causes(error: &dyn Error) -> String {
    let chain = std::iter::successors(Some(error), |error| (*error).source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Returns the finished run, and the topics if it replayed a session without recording it.
fn run(
    job: &Job,
    prepared: PreparedRun,
    copies: &mut RunCopies,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), Breakdown> {
    let (finished, topics) = match (&job.spec.session, &job.forks) {
        (Some(session), _) => SESSION_JOBS.get()(job, session, prepared, build, progress)?,
        (None, Some(forks)) => {
            let start = SharedStart { key: start_key(job), forks };
            (prepared.run_from((copies, start), &mut |_, _| progress())?, Vec::new())
        }
        (None, None) => (prepared.run(&mut |_, _| progress())?, Vec::new()),
    };

    // Part of a run is of no use to a pool, which repeats it with more memory.
    match trial_memory_budget::spent().filter(|_| finished.record.stopped.is_some()) {
        Some(reason) => Err(RunError::from(reason).into()),
        None => Ok((finished, topics)),
    }
}
