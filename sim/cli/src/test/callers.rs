//! The tests that `trial run` and `trial campaign` make of a scenario's application, with `--allow-apps`.

use std::path::Path;

use anyhow::Result;
use trial_commands::campaign::CampaignArgs;
use trial_commands::flags::app::refuse_flags;
use trial_commands::flags::{EffortArgs, SessionFlags};
use trial_commands::input::Named;
use trial_commands::run::RunArgs;
use trial_reports::Verdict;

use super::{Caller, TestArgs, test};

pub fn test_for_run(args: &RunArgs) -> Result<Verdict> {
    test_for(of_run(args), args.junit.as_deref())
}

pub fn test_for_campaign(args: &CampaignArgs, named: &Named) -> Result<Verdict> {
    test_for(of_campaign(args, named), args.results.junit.as_deref())
}

/// Makes the test that `run` or `campaign` has described, or reports in `junit` why it could not.
fn test_for(args: Result<TestArgs>, junit: Option<&Path>) -> Result<Verdict> {
    if let (Err(error), Some(junit)) = (&args, junit) {
        trial_commands::out::junit::report_bad_input(junit, "trial test", &format!("{error:#}"));
    }
    test(args?)
}

/// Describes the test of the scenario's application.
fn of_run(args: &RunArgs) -> Result<TestArgs> {
    refuse_flags(&[
        ("--every-variant", args.every_variant),
        ("--history", args.history.is_some()),
        ("--metrics", args.metrics.is_some()),
        ("--alerts and its options", args.alerts.is_given()),
        ("--payload", args.corpus.is_some()),
        ("--after or --skip-unfit", args.chain.words().next().is_some()),
        ("a real cluster", args.guest.is_real() || !args.guest.topic.is_empty()),
        ("--link", args.link.is_wanted()),
        ("--events", args.events.is_some()),
    ])?;

    Ok(TestArgs {
        seed: Some(args.seed()),
        seeds: args.seeds,
        jobs: args.proof.jobs,
        options: SessionFlags::for_app(&args.options)?,
        report: args.report.clone(),
        junit: args.junit.clone(),
        json: args.json,
        real: args.real.clone(),
        ..TestArgs::of_scenario(&args.scenario, Caller::Run)
    })
}

/// Describes the test of the application in the scenario `named`. It is always fresh, unguided and not shrunk,
/// so the flags that ask for that are accepted.
fn of_campaign(args: &CampaignArgs, named: &Named) -> Result<TestArgs> {
    let mut options = SessionFlags::for_app(&args.choices.options)?;
    options.0.strict = args.results.options.strict;
    refuse_flags(&[
        ("--for", args.time.is_some()),
        ("--time-limit", args.results.time_limit.is_some()),
        ("--beyond", args.results.beyond),
        ("--on", args.kubernetes.on.is_some()),
        ("--shard", args.shard.is_some()),
        ("--alerts and its options", args.choices.alerts.is_given()),
        ("--hang-after", args.results.effort.hang_after != EffortArgs::HANG_AFTER),
        ("--shrink-runs", args.results.effort.shrink_runs.is_some()),
        ("--before", args.before.is_some()),
    ])?;

    Ok(TestArgs {
        seeds: Some(args.seed_range()),
        jobs: args.results.effort.jobs,
        options,
        report: args.results.report.clone(),
        junit: args.results.junit.clone(),
        json: args.results.json,
        real: args.choices.real.clone(),
        ..TestArgs::of_scenario(named, Caller::Campaign)
    })
}
