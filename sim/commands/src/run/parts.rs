//! The ways of running a scenario that stand beside the core.

use anyhow::Result;
use trial_reports::Verdict;
use trial_runner::{Finished, PreparedRun};
use trial_slot::Slot;

use super::{Outputs, RunArgs};
use crate::out::file::FlagFile;

/// Carries out `--real`.
pub static REAL_BROKERS: Slot<Execute> = Slot::new("real brokers");
/// Carries out `--bootstrap`.
pub static REMOTE_CLUSTER: Slot<RemoteRun> = Slot::new("a connection to a real cluster");
/// Tests the scenario's application, for `--allow-apps`. Returns true if it kept its promise.
pub static APP_TEST: Slot<fn(&RunArgs) -> Result<Verdict>> = Slot::new("the tests of applications");
/// Writes the file of `--metrics`, and returns a description for the summary.
pub static METRICS_FILE: Slot<Export> = Slot::new("monitoring");

/// Runs a scenario to its end.
pub type Execute = fn(&RunArgs, PreparedRun, &Outputs<'_>) -> Result<Finished>;
/// Takes the samples out of a run, and writes them.
pub type Export = fn(&RunArgs, &mut Finished, FlagFile<'_>) -> Result<Option<String>>;

/// Runs a scenario's clients against someone else's cluster.
pub struct RemoteRun {
    /// Hides the logins in the URLs of a registry.
    pub without_logins: fn(&str) -> String,
    /// Makes the run.
    pub execute: Execute,
}
