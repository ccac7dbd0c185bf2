//! Describes a job on Apache Kafka, and the interface to the code that carries it out.

use serde::{Deserialize, Serialize};
use trial_impact::coverage::Reached;
use trial_reports::RunRecord;
use trial_runner::RunSpec;
use trial_runner::real::KafkaChoice;
use trial_runner::spec::Build;
use trial_slot::Slot;

use crate::Breakdown;

/// Creates a [`RealWorker`]. It calls the given function before each plan, so that the pool knows which one
/// is to blame if the process crashes or hangs.
pub type NewRealWorker = fn(fn(RealChoices)) -> Box<dyn RealWorker>;

/// Jobs on real brokers.
pub static REAL_JOBS: Slot<NewRealWorker> = Slot::new("real brokers");

/// Carries out jobs on real brokers, and keeps their cluster from one job of a chain to the next.
pub trait RealWorker {
    /// Returns the real run, and the states that its simulation reached. `own` is the job's own plan.
    ///
    /// # Errors
    /// [`Breakdown`].
    fn run(
        &mut self,
        own: &RunSpec,
        job: &RealJob,
        build: &Build,
        progress: &mut dyn FnMut(),
    ) -> Result<(RunRecord, Reached, RealChoices), Breakdown>;
}

/// The part of a job that puts it on real brokers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RealJob {
    /// The brokers.
    pub kafka: KafkaChoice,
    /// The runs to make on the same cluster first. Their scenarios are files.
    pub after: Vec<RunSpec>,
    /// Jobs with the same number run one after the other, in one worker.
    pub chain: Option<u64>,
    /// Other plans. The simulator tries them and the job's own, and the most promising one is run.
    pub rivals: Vec<RunSpec>,
}

/// The choices that a worker has made for a [`RealJob`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RealChoices {
    /// The plan that was run: 0 for the job's own, and then its rivals.
    pub plan: usize,
    /// The number of runs that its cluster had had before.
    pub earlier_runs: usize,
}

impl RealJob {
    /// Returns the flags that make `trial run` do the same.
    pub(crate) fn words(&self) -> Vec<String> {
        let after = self
            .after
            .iter()
            .flat_map(|it| ["--after".to_owned(), format!("{}:{}", it.seed, it.source.file_name())]);
        ["--real", "--skip-unfit"]
            .map(str::to_owned)
            .into_iter()
            .chain(self.kafka.words())
            .chain(after)
            .collect()
    }
}
