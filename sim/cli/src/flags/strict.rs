//! `--strict`, and the exit code of a run.

use anyhow::{Result, bail};
use clap::Args;
use trial_reports::{RunRecord, Verdict};

/// The flag that refuses a pass with reservations.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct StrictArgs {
    /// Exit with 2 if a pass has reservations, such as a fault that never struck. Use it in CI.
    #[arg(long)]
    pub strict: bool,
}

impl StrictArgs {
    /// Returns true if the run passed. One that the memory budget cut short before it found anything is an error,
    /// because it says nothing about the cluster.
    pub fn passed(self, record: &RunRecord) -> Result<bool> {
        if let Some(why) = record.inconclusive() {
            bail!("no verdict: {why}");
        }
        self.judge(record.verdict == Verdict::Pass, record.reservations.iter().map(|it| it.what.as_str()))
    }

    /// Returns `has_passed`, or an error for a pass whose `reservations` the flag refuses.
    pub fn judge<'a>(self, has_passed: bool, reservations: impl Iterator<Item = &'a str>) -> Result<bool> {
        let reservations = Vec::from_iter(reservations);
        if self.strict && has_passed && !reservations.is_empty() {
            bail!("--strict: the pass has reservations: {}", reservations.join("; "));
        }
        Ok(has_passed)
    }
}
