//! The flags that `campaign` and `shrink` share.

#![allow(missing_docs, reason = "clap would print the comments of groups and values as help")]

use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use trial_campaign::Pool;
use trial_campaign::campaign::RealSetup;
use trial_runner::RunSpec;
use trial_runner::real::{Fitting, fit};
use trial_scenarios::Scenario;

use super::brokers::{KAFKA_BUILDS, RealArgs};
use super::{AlertArgs, SearchFlags, jobs, real_time};
use crate::input::{self, Named};

/// Flags that change the scenario, as for `trial run`.
#[derive(Debug, Args)]
#[command(mut_args = |flag| match flag.get_id().as_str() { "broker" | "real_clock" => flag.hide(true), _ => flag })]
pub struct SearchArgs {
    #[command(flatten)]
    pub options: SearchFlags,
    #[command(flatten)]
    pub alerts: AlertArgs,
    #[command(flatten)]
    pub real: RealArgs,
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
    /// The most runs to spend on shrinking one case. [default: 1500, or 24 on real brokers]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub shrink_runs: Option<u32>,
}

impl SearchArgs {
    /// Reads the scenario, and describes its run with these flags.
    pub fn spec(&self, named: &Named, seed: u64) -> anyhow::Result<RunSpec> {
        let mut options = self.options.clone();
        self.real.brokers.adopt_version(&mut options.0.changes.kafka)?;
        let source = input::source(named, options.changes.kafka)?;
        Ok(RunSpec { alerts: self.alerts.spec(), ..options.applied_to(source, seed) })
    }

    /// With `--real`, checks that the scenario can run there, and finds or downloads Kafka.
    pub fn real_setup(&self, scenario: &Scenario) -> anyhow::Result<Option<RealSetup>> {
        let RealArgs { is_wanted: true, brokers } = &self.real else { return Ok(None) };
        ensure!(brokers.are_seeded(), "a search needs runs that repeat; remove --real-clock and --broker");
        ensure!(!self.alerts.is_given(), "--alerts cannot be used with --real; leave one of them out");
        fit(&mut scenario.clone(), Fitting { may_trim: true, ..brokers.fitting() })?;

        let kafka = brokers.kafka();
        Ok(Some(RealSetup { checksum: (KAFKA_BUILDS.get().find)(&kafka, Some(scenario))?.checksum, kafka }))
    }
}

impl EffortArgs {
    /// The default of `--hang-after`.
    pub const HANG_AFTER: Duration = Duration::from_secs(120);
    pub fn shrink_runs(&self, is_real: bool) -> u32 {
        self.shrink_runs.unwrap_or(if is_real { 24 } else { 1500 })
    }

    /// Creates the workers' pool.
    pub fn pool(&self) -> anyhow::Result<Pool> {
        Ok(Pool::of_workers(self.jobs, self.hang_after)?)
    }
}
