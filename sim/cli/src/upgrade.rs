//! `trial upgrade`: runs a scenario under two versions of Kafka, and shows what changes.
//!
//! A default counts as a cause only if a run with its old value shows a difference.

mod defaults;
mod faults;
mod limits;
mod outcome;
mod seeds;
mod summary;

use std::num::NonZeroUsize;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde::Serialize;
use trial_campaign::Pool;
use trial_node::KafkaVersion;
use trial_runner::RunSpec;
use trial_runner::spec::Changes;
use trial_scenarios::{ProtocolChoice, Setting};

use crate::flags::{self, EffortArgs, Range};
use crate::input;
use crate::out::say;
use defaults::ChangedDefault;
use faults::FaultChange;
use outcome::{Difference, Outcome};
use seeds::SeedRunner;

/// `trial upgrade`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial upgrade leader-crash --from 3.9 --to 4.4     three seeds under each version
  trial upgrade mine.toml                            from the scenario's version to the newest
  trial upgrade mine.toml --nemesis --seeds 1-100    a campaign: random faults in place of the scenario's

Exit codes: 0 every run under the second version passed, 1 one failed, 2 bad input.")]
pub struct UpgradeArgs {
    /// The name of a built-in scenario (see `trial list`) or the path to a .toml scenario file.
    scenario: String,
    /// The version that you have. Defaults to the scenario's, or else 4.1.
    #[arg(long, value_name = "VERSION")]
    from: Option<KafkaVersion>,
    /// The version that you want.
    #[arg(long, value_name = "VERSION", default_value_t = KafkaVersion::NEWEST)]
    to: KafkaVersion,
    /// The seeds to run under each version, and again for each default that changes.
    #[arg(long, value_name = "A-B", value_parser = flags::range, allow_hyphen_values = true, default_value = "1-3")]
    seeds: Range,
    /// Replace the scenario's faults with random ones, drawn from each seed. Both versions get the same.
    #[arg(long)]
    nemesis: bool,
    /// Run the variant with this consumer group protocol. Defaults to the first that both versions have.
    #[arg(long, value_parser = flags::group_protocol(), value_name = "PROTOCOL")]
    group_protocol: Option<ProtocolChoice>,
    /// Change a Kafka config (acks=1) or a field of the scenario (cluster.nodes=5) under both versions. Can be
    /// repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<Setting>,
    /// The number of runs at once. Defaults to the number of cores.
    #[arg(short, long, value_name = "N", value_parser = flags::jobs)]
    jobs: Option<NonZeroUsize>,
    /// Print one JSON object (schema trial.upgrade/1) instead of the summary.
    #[arg(long)]
    json: bool,
}

/// The result of the command.
#[derive(Debug, Serialize)]
struct Upgrade {
    schema: &'static str,
    scenario: String,
    first_seed: u64,
    last_seed: u64,
    /// The version under which a nemesis drew the faults of all runs.
    faults_drawn_under: Option<&'static str>,
    from: Outcome,
    to: Outcome,
    /// The two side by side.
    figures: Vec<Difference>,
    /// The known faults that a new cluster can meet only under the first version.
    faults_that_go: Vec<FaultChange>,
    faults_that_come: Vec<FaultChange>,
    defaults: Vec<TriedDefault>,
    not_modelled: Vec<&'static str>,
}

/// A default, with the effect of its old value under the second version.
#[derive(Debug, Serialize)]
struct TriedDefault {
    name: &'static str,
    from: String,
    to: String,
    /// The values for `--set` that put the old default back.
    set: Vec<String>,
    /// `None` if the second version does not take the old value.
    differences: Option<Vec<Difference>>,
}

/// Runs the command. Returns true if every run under the second version passed.
pub fn upgrade(args: &UpgradeArgs) -> Result<bool> {
    let [old, new] = args.specs()?;
    let [before, after] = [&old, &new].map(scenario_of);
    let (before, after) = (before?, after?);
    let [from, to] = [&before, &after].map(|scenario| scenario.behavior().kafka());
    ensure!(from != to, "both versions are {to}; name another with --from or --to");

    let pool = Pool::of_workers(args.jobs, EffortArgs::HANG_AFTER)?;
    let mut runner = SeedRunner::new(pool, args.seeds, after.mask(), [&before, &after]);
    let mut run = |spec, kafka| runner.run(spec, kafka, |_, _| Ok(()));
    // The older version draws the faults, since the newer could draw settings that it lacks.
    let (under_old, under_new) = if from < to {
        (run(&old, from)?, run(&new, to)?)
    } else {
        let under_new = run(&new, to)?;
        (run(&old, from)?, under_new)
    };
    let is_random = runner.has_random_faults();

    let mut defaults = Vec::new();
    for ChangedDefault { name, from: old_value, to: new_value, set } in defaults::changed(&before, &after) {
        let put_back = |runner: &SeedRunner, spec: &mut RunSpec| {
            // A nemesis may have drawn a value of its own, and then this seed does not rely on the default.
            let before = scenario_of(&runner.spec(&old, from, spec.seed))?;
            let own =
                defaults::changed(&before, &scenario_of(spec)?).into_iter().filter(|it| it.name == name);
            spec.changes.set.extend(own.flat_map(|it| it.set));
            Ok(())
        };
        let is_taken = after.with_settings(&set).is_ok();
        let outcome = is_taken.then(|| runner.run(&new, to, put_back)).transpose()?;
        defaults.push(TriedDefault {
            name,
            from: old_value,
            to: new_value,
            set: set.iter().map(Setting::to_string).collect(),
            differences: outcome.map(|outcome| under_new.differences(&outcome, is_random)),
        });
    }

    let faults_that_go = faults::only_in(&before, to, &under_old);
    let faults_that_come = faults::only_in(&after, from, &under_new);
    let unshared = Vec::from_iter(faults_that_go.iter().chain(&faults_that_come).map(|fault| fault.name));

    let upgrade = Upgrade {
        schema: "trial.upgrade/1",
        scenario: after.name.clone(),
        first_seed: args.seeds.first,
        last_seed: args.seeds.last,
        faults_drawn_under: is_random.then(|| from.min(to).name()),
        figures: under_old.beside(&under_new, is_random, &unshared),
        faults_that_go,
        faults_that_come,
        from: under_old,
        to: under_new,
        defaults,
        not_modelled: limits::between(from, to),
    };
    if args.json {
        say!("{}", serde_json::to_string(&upgrade)?);
    } else {
        summary::print(&upgrade);
    }
    Ok(upgrade.to.failed_runs == 0)
}

impl UpgradeArgs {
    /// Describes the first run under each version.
    fn specs(&self) -> Result<[RunSpec; 2]> {
        let source = input::source_to_change(&self.scenario, self.from, &self.set)?;
        let mut template = RunSpec::new(source, self.seeds.first);
        template.changes = Changes { nemesis: self.nemesis, set: self.set.clone(), ..Changes::default() };
        template.variant.group_protocol = self.group_protocol;
        let mut specs = [self.from, Some(self.to)].map(|kafka| RunSpec {
            changes: Changes { kafka, ..template.changes.clone() },
            ..template.clone()
        });

        // An upgrade of the software leaves the consumers' protocol as it is.
        let [old, new] =
            [scenario_of(&specs[0])?, scenario_of(&specs[1])?].map(|it| it.variants.group_protocol);
        let shared = old.into_iter().find(|protocol| new.contains(protocol));
        for spec in &mut specs {
            spec.variant.group_protocol = self.group_protocol.or(shared);
        }
        Ok(specs)
    }
}

fn scenario_of(spec: &RunSpec) -> Result<trial_scenarios::Scenario> {
    match spec.changes.kafka {
        Some(kafka) => spec.scenario().with_context(|| format!("under Kafka {kafka}")),
        None => Ok(spec.scenario()?),
    }
}
