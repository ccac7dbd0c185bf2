//! `trial run --real`, after any runs that a campaign made on the same cluster.

use anyhow::{Context, Result};
use trial_commands::input::{self, Named};
use trial_commands::out::complain;
use trial_commands::run::{Outputs, RunArgs};
use trial_real_broker_run::{Chain, Fitting};
use trial_runner::{Capture, Finished, Preloaded, PreparedRun, RunSpec};

use crate::real;

pub fn execute(args: &RunArgs, prepared: PreparedRun, outputs: &Outputs<'_>) -> Result<Finished> {
    let fitting = Fitting { may_trim: args.chain.skip_unfit, ..args.real.brokers.fitting() };
    let mut earlier = Vec::new();
    for (seed, file) in &args.chain.after {
        let spec = RunSpec::new(input::source(&Named::new(file), None).context("--after")?, *seed);
        let prepared = PreparedRun::new(&spec, Preloaded::default(), Capture::default())?;
        earlier.push(real::experiment(prepared.scenario, prepared.options, fitting)?);
    }
    let experiment = real::experiment(prepared.scenario, prepared.options, fitting)?;
    let launcher = real::chosen_launcher(&args.real.brokers, Some(&experiment.scenario), outputs.folder)?;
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
