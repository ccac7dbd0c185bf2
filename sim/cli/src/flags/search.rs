//! The flags that `campaign` and `shrink` share.

use std::num::NonZeroUsize;
use std::time::Duration;

use clap::Args;
use trial_campaign::Pool;
use trial_runner::RunSpec;

use super::{AlertArgs, SearchFlags, jobs, real_time};

/// Flags that change the scenario, as for `trial run`.
#[derive(Debug, Args)]
pub struct SearchArgs {
    #[command(flatten)]
    pub options: SearchFlags,
    #[command(flatten)]
    pub alerts: AlertArgs,
}

/// Flags that limit the work.
#[derive(Debug, Args)]
pub struct EffortArgs {
    /// The number of runs at once, which does not change the results. Defaults to the number of cores.
    #[arg(short, long, value_name = "N", value_parser = jobs)]
    pub jobs: Option<NonZeroUsize>,
    /// Count a run as hung if one simulated second takes this much real time.
    #[arg(long, default_value = "2m", value_name = "TIME", value_parser = real_time)]
    pub hang_after: Duration,
    /// The most runs to spend on shrinking one case.
    #[arg(long, default_value_t = EffortArgs::SHRINK_RUNS, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub shrink_runs: u32,
}

impl SearchArgs {
    /// Reads the scenario, and describes its run with these flags.
    pub fn spec(&self, named: &str, seed: u64) -> anyhow::Result<RunSpec> {
        let source = crate::input::source(named, self.options.changes.kafka)?;
        Ok(RunSpec { alerts: self.alerts.spec(), ..self.options.applied_to(source, seed) })
    }
}

impl EffortArgs {
    /// The default of `--hang-after`.
    pub const HANG_AFTER: Duration = Duration::from_secs(120);
    /// The default of `--shrink-runs`.
    pub const SHRINK_RUNS: u32 = 1500;

    /// Creates the workers' pool.
    pub fn pool(&self) -> anyhow::Result<Pool> {
        Ok(Pool::of_workers(self.jobs, self.hang_after)?)
    }
}
