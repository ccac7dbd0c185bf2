//! The kinds of campaign that stand beside the core.

use std::path::PathBuf;

use anyhow::Result;
use trial_campaign::campaign::{Campaign, Inbox};
use trial_reports::Verdict;
use trial_slot::Slot;

use super::args::{AttachArgs, CampaignArgs};
use crate::input::Named;

/// Tests the scenario's application with each seed, for `--allow-apps`. Returns true if it kept its promise.
pub static APP_TEST: Slot<fn(&CampaignArgs, &Named) -> Result<Verdict>> =
    Slot::new("the tests of applications");
/// Carries out `--on kubernetes`.
pub static PODS: Slot<Pods> = Slot::new("Kubernetes");

/// Runs a campaign's shards in the pods of a Job.
pub struct Pods {
    /// Prints the Job's manifests.
    pub print: fn(&CampaignArgs) -> Result<bool>,
    /// Runs the Job, and merges its runs.
    pub run: fn(&CampaignArgs) -> Result<Campaign>,
    /// Follows a Job that runs already, and merges its runs.
    pub attach: fn(&AttachArgs) -> Result<Campaign>,
    /// Reads the paths that are saved logs of a Job's pods, and returns the others.
    pub read_logs: fn(&[PathBuf], &mut Inbox) -> Result<Vec<PathBuf>>,
}
