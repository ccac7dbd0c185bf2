//! `trial run --real`, with the flags that repeat a run of a campaign.

use std::path::Path;

use anyhow::{Context, Result};
use clap::Args;
use trial_campaign::command::absolute;
use trial_real_broker_run::{Chain, Fitting};
use trial_runner::{Capture, Finished, Preloaded, PreparedRun, RunSpec};

use super::RunArgs;
use super::outputs::Outputs;
use crate::out::complain;
use crate::real::{self, HEADING};
use crate::{flags, input};

#[derive(Debug, Default, Args)]
pub struct ChainArgs {
    /// Leave out the faults and settings that real brokers cannot have, with a reservation.
    #[arg(long, requires = "real", help_heading = HEADING)]
    skip_unfit: bool,
    /// Run this scenario on the same cluster first, as a campaign did. Can be repeated.
    #[arg(long, value_name = "SEED:FILE", value_parser = earlier_run, requires = "real", conflicts_with_all = ["broker", "real_clock"], help_heading = HEADING)]
    after: Vec<(u64, String)>,
}

impl ChainArgs {
    pub fn words(&self) -> impl Iterator<Item = String> {
        let after =
            self.after.iter().flat_map(|(seed, file)| ["--after".to_owned(), format!("{seed}:{file}")]);
        self.skip_unfit.then(|| "--skip-unfit".to_owned()).into_iter().chain(after)
    }
}

fn earlier_run(text: &str) -> Result<(u64, String), String> {
    let (seed, file) = text.split_once(':').ok_or("expected a seed and a file, as in 7:plan.toml")?;
    Ok((flags::seed(seed)?, absolute(Path::new(file)).display().to_string()))
}

pub(super) fn execute(args: &RunArgs, prepared: PreparedRun, outputs: &Outputs<'_>) -> Result<Finished> {
    let fitting = Fitting { may_trim: args.chain.skip_unfit, ..args.real.brokers.fitting() };
    let mut earlier = Vec::new();
    for (seed, file) in &args.chain.after {
        let spec = RunSpec::new(input::source(file, None).context("--after")?, *seed);
        let prepared = PreparedRun::new(&spec, Preloaded::default(), Capture::default())?;
        earlier.push(real::experiment(prepared.scenario, prepared.options, fitting)?);
    }
    let experiment = real::experiment(prepared.scenario, prepared.options, fitting)?;
    let launcher = args.real.brokers.launcher(Some(&experiment.scenario), outputs.folder)?;
    outputs.begin()?;

    let mut chain = Chain::default();
    for experiment in &earlier {
        real::run(experiment, &launcher, &mut chain)?;
    }
    let finished = real::run(&experiment, &launcher, &mut chain)?;
    if chain.earlier_runs < earlier.len() {
        complain!(
            "note: the cluster was started anew, because a run of --after failed, changed it or has another one"
        );
    }
    Ok(finished)
}
