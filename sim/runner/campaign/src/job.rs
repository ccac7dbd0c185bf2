//! The messages between a pool and its workers.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use trial_impact::coverage::Reached;
use trial_node::{Span, Time};
use trial_reports::{RunRecord, TypedFacts};
use trial_runner::RunSpec;
use trial_runner::session::InputRef;

use crate::real::{RealChoices, RealJob};

/// The exit code of a worker that ran out of memory and could not reply (`EX_TEMPFAIL`).
pub const OUT_OF_MEMORY: i32 = 75;

/// One run for a worker, and the results that are wanted of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The run.
    pub spec: RunSpec,
    /// A copy of the spec's corpus, to read in its place.
    pub corpus_copy: Option<PathBuf>,
    /// The part of the spec's session to apply, if it has one.
    pub excerpt: Excerpt,
    /// True to track the protocol states reached.
    pub coverage: bool,
    /// True to repeat a red run with recording on, for its chains of causes.
    pub explain: bool,
    /// True for every row of the services' results.
    pub all_rows: bool,
    /// The part of the record that is wanted.
    pub extent: Extent,
    /// True if a pass may come from a run that [gave up](trial_runner::RunOptions::gives_up_after_loss).
    pub gives_up_after_loss: bool,
    /// The number of events after which the run is given up.
    pub events_max: Option<u64>,
    /// Set for a repetition in a proof.
    pub rerun: Option<trial_explain::RerunNeeds>,
    /// Set if other jobs may differ from this one only in their faults. It has the times at which they are likely to.
    pub forks: Option<Vec<Time>>,
    /// Set for a run on Apache Kafka.
    pub real: Option<RealJob>,
}

impl Job {
    pub(crate) fn chain(&self) -> Option<u64> {
        self.real.as_ref()?.chain
    }

    /// Asks only for the verdict of a run.
    pub fn new(spec: RunSpec) -> Job {
        Job {
            spec,
            corpus_copy: None,
            excerpt: Excerpt::default(),
            coverage: false,
            explain: false,
            all_rows: false,
            extent: Extent::Verdict,
            gives_up_after_loss: false,
            events_max: None,
            rerun: None,
            forks: None,
            real: None,
        }
    }
}

/// The part of a record that a worker sends. Writing and reading all of it can take as long as a short run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Extent {
    /// The findings and the faults.
    Verdict,
    /// All figures. Of the timeline, only the faults and the lanes of active controllers.
    Figures,
    /// The whole record, as `trial run` prints it.
    Whole,
}

/// A part of a recorded session.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Excerpt {
    /// The inputs to apply.
    pub inputs: Vec<InputRef>,
    /// A file in which to record the run as a session of its own.
    pub record_to: Option<PathBuf>,
}

/// A topic as it was at the end of a session.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TopicShape {
    /// The topic's name.
    pub name: String,
    /// The ids of each partition's replicas.
    pub replicas: Vec<Vec<i32>>,
}

/// A worker's account of a completed run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JobOutput {
    /// The run's record as one line of JSON.
    pub json: String,
    /// The facts that the JSON leaves out.
    pub typed: TypedFacts,
    /// The protocol states reached, if the job asked for them.
    pub reached: Reached,
    /// The `settle` with which the run was made, if it gave up.
    pub shortened_settle: Option<Span>,
    /// The topics of a session.
    pub topics: Vec<TopicShape>,
    /// For a run on Apache Kafka, which one it was.
    pub real: RealChoices,
}

/// A run that came to a verdict.
#[derive(Debug)]
pub struct Completed {
    /// The parsed form of [`JobOutput::json`].
    pub record: RunRecord,
    /// The worker's account.
    pub output: JobOutput,
}

/// The reason why a run came to no verdict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Breakdown {
    /// The input is unusable with any seed.
    #[error("{0}")]
    Refused(String),
    /// The simulator gave up on the run.
    #[error("{0}")]
    Aborted(crate::Abort),
    /// The run does not fit into the memory budget, even with no other run beside it.
    #[error("{0}")]
    OutOfMemory(String),
    /// Real brokers gave no verdict, through no fault of theirs that Trial can name.
    #[error("{0}")]
    Undecided(String, RealChoices),
    /// Trial has a bug.
    #[error("Trial panicked at {location}: {message}")]
    Panicked {
        /// The source file and line.
        location: String,
        /// The panic's message.
        message: String,
    },
    /// The worker ended twice with this status, without saying why.
    #[error("the worker process died ({0}); if memory ran out, try fewer with --jobs")]
    Died(String),
    /// The run made no progress for this long.
    #[error("one simulated second took more than {0:?}; if the run is only slow, raise --hang-after")]
    Hung(Duration),
}

/// The result of a job.
pub type JobResult = Result<Box<Completed>, Breakdown>;

/// A line of a worker's output.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    Progress,
    /// The plan that a worker turns to, in case it cannot say so afterwards.
    Trying(RealChoices),
    /// A red run's result, before the run is repeated for its causes. It is the job's answer if that repetition
    /// breaks down.
    Unexplained(JobOutput),
    /// The job needs this part, which the program lacks.
    Missing(String),
    Done(JobOutput),
    Broke(Breakdown),
}
