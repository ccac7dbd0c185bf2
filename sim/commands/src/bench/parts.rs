//! The kinds of benchmark that stand beside the core.

use std::path::PathBuf;

use anyhow::Result;
use trial_bench::plan::BenchPlan;
use trial_reports::{BenchRecord, Verdict};
use trial_slot::Slot;

use super::Bench;

/// Carries out `--bootstrap`, `--serve` and `--rabbitmq`.
pub static REAL_TARGETS: Slot<RealTargets> = Slot::new("a connection to a real cluster");
/// Carries out `--on kubernetes`.
pub static PODS: Slot<Pods> = Slot::new("Kubernetes");

/// Measures over real sockets.
pub struct RealTargets {
    /// Runs the plan. A part that follows a leader gets no record.
    pub measure: fn(&Bench, &mut BenchPlan) -> Result<Option<BenchRecord>>,
    /// Does all the work of `--queue`.
    pub compare_queues: fn(&Bench) -> Result<Verdict>,
}

/// Runs a benchmark's parts in the pods of a Job.
pub struct Pods {
    /// Prints the Job's manifests.
    pub print: fn(&Bench) -> Result<bool>,
    /// Runs the Job, and reports on the record of its leader.
    pub run: fn(&Bench, Finish<'_>) -> Result<Verdict>,
    /// Takes the record from the paths that are saved logs of a Job's pods, and returns the others.
    pub read_logs: fn(&[PathBuf], &mut Option<BenchRecord>) -> Result<Vec<PathBuf>>,
}

/// Writes the report and prints the summary.
pub type Finish<'a> = &'a dyn Fn(&BenchRecord) -> Result<Verdict>;
