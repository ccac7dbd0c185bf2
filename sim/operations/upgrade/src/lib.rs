//! Runs a scenario under two versions of Kafka, and finds what changes.
//!
//! A default counts as a cause only if a run with its old value shows a difference.

mod defaults;
mod faults;
mod limits;
mod outcome;
mod seeds;
mod summary;

use std::ops::RangeInclusive;

use serde::Serialize;
use trial_campaign::{Breakdown, CampaignError, Pool};
use trial_node::KafkaVersion;
use trial_reports::{Reservation, Verdict};
use trial_runner::RunSpec;
use trial_runner::spec::SpecError;
use trial_scenarios::secret::Mask;
use trial_scenarios::{Scenario, Setting};

use defaults::ChangedDefault;
use faults::FaultChange;
use outcome::{Difference, Outcome};
use seeds::SeedRunner;

type Result<T> = std::result::Result<T, UpgradeError>;

/// Writes the command that repeats a run. If the run's scenario is a stored one, it has no file yet.
pub type RepeatCommand = fn(RunSpec, &Mask) -> String;

/// The differences between two versions of Kafka.
///
/// It displays as a summary for a terminal.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Upgrade {
    /// `trial.upgrade/1`.
    schema: &'static str,
    /// The scenario's name.
    scenario: String,
    /// The first seed that was run under each version.
    first_seed: u64,
    /// The last seed that was run under each version.
    last_seed: u64,
    /// The version under which a nemesis drew the faults of all runs; null if none did.
    faults_drawn_under: Option<&'static str>,
    /// The results under the first version.
    from: Outcome,
    /// The results under the second version.
    to: Outcome,
    /// The figures of the two versions side by side: the rows of the table.
    figures: Vec<Difference>,
    /// The known bugs that a new cluster can meet only under the first version.
    faults_that_go: Vec<FaultChange>,
    /// The known bugs that a new cluster can meet only under the second version.
    faults_that_come: Vec<FaultChange>,
    /// The defaults that change.
    defaults: Vec<TriedDefault>,
    /// Sentences on what the comparison cannot show.
    not_modelled: Vec<&'static str>,
}

/// A default, with the effect of its old value under the second version.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
struct TriedDefault {
    /// The setting's name.
    name: &'static str,
    /// Its default in the first version.
    from: String,
    /// Its default in the second version.
    to: String,
    /// The values for `--set` that put the old default back.
    set: Vec<String>,
    /// The figures that the old value changes; null if the second version does not take that value.
    differences: Option<Vec<Difference>>,
}

/// An error that prevents the comparison. Print it with its sources.
#[derive(Debug, thiserror::Error)]
pub enum UpgradeError {
    /// There is nothing to compare.
    #[error("both versions are {0}; name another with --from or --to")]
    SameVersion(KafkaVersion),
    /// The scenario is invalid under its own version.
    #[error(transparent)]
    Spec(SpecError),
    /// The scenario is invalid under this version.
    #[error("under Kafka {0}")]
    SpecUnder(KafkaVersion, #[source] SpecError),
    /// The workers cannot be used.
    #[error(transparent)]
    Pool(#[from] CampaignError),
    /// The run that this command repeats gave no verdict.
    #[error("{0}\nrepeat: {1}")]
    Run(Box<Breakdown>, String),
}

impl Upgrade {
    /// Returns the verdict on the runs under the second version.
    pub fn verdict(&self) -> Verdict {
        let of_gaps = if self.to.reservations.is_empty() { Verdict::Pass } else { Verdict::Inconclusive };
        of_gaps.and((self.to.failed_runs == 0).into())
    }

    /// Says in whole sentences what those runs did not test, and what to do about it.
    pub fn missing(&self) -> Vec<String> {
        Reservation::explain_all(self.to.reservations.iter())
    }
}

/// Runs each seed of `template` under its own version and under `to`, and again for each default that changes.
///
/// # Errors
/// [`UpgradeError`].
pub fn compare(
    template: RunSpec,
    to: KafkaVersion,
    seeds: RangeInclusive<u64>,
    pool: Pool,
    repeat: RepeatCommand,
) -> Result<Upgrade> {
    let [old, new] = specs(template, to)?;
    let before = scenario_of(&old)?;
    let after = scenario_of(&new)?;
    let [from, to] = [&before, &after].map(|scenario| scenario.behavior().kafka());
    if from == to {
        return Err(UpgradeError::SameVersion(to));
    }

    let mut runner = SeedRunner::new(pool, seeds.clone(), repeat, [&before, &after]);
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

    Ok(Upgrade {
        schema: "trial.upgrade/1",
        scenario: after.name.clone(),
        first_seed: *seeds.start(),
        last_seed: *seeds.end(),
        faults_drawn_under: is_random.then(|| from.min(to).name()),
        figures: under_old.beside(&under_new, is_random, &unshared),
        faults_that_go,
        faults_that_come,
        from: under_old,
        to: under_new,
        defaults,
        not_modelled: limits::between(from, to),
    })
}

/// Describes the first run under each version.
fn specs(mut old: RunSpec, to: KafkaVersion) -> Result<[RunSpec; 2]> {
    let mut new = old.clone();
    new.changes.kafka = Some(to);

    // An upgrade of the software leaves the consumers' protocol as it is.
    let [before, after] = [scenario_of(&old)?, scenario_of(&new)?].map(|it| it.variants.group_protocol);
    let shared = before.into_iter().find(|protocol| after.contains(protocol));
    old.variant.group_protocol = old.variant.group_protocol.or(shared);
    new.variant = old.variant;
    Ok([old, new])
}

fn scenario_of(spec: &RunSpec) -> Result<Scenario> {
    spec.scenario().map_err(|error| match spec.changes.kafka {
        Some(kafka) => UpgradeError::SpecUnder(kafka, error),
        None => UpgradeError::Spec(error),
    })
}
