//! The choices that define a campaign.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use toml::Table;
use trial_faults::FaultPlan;
use trial_runner::ReadScenario;
use trial_runner::monitoring::MonitorSettings;
use trial_runner::spec::{AlertSpec, Build};
use trial_scenarios::Allowances;
use trial_scenarios::{Scenario, Variant};

use super::{ImportFacts, RealSetup, stored};
use crate::migrate;
use trial_scenarios::write::{pin_variant, render, section};

/// Everything that decides a campaign's results. A folder can only be continued with the same setup, but
/// for a later build.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CampaignSetup {
    /// The build that began the campaign. It made every run in the journal that names no other.
    #[serde(with = "stored::build")]
    pub build: Build,
    /// The text from [`with_random_faults`].
    pub scenario: String,
    /// The first seed of all shards.
    pub first_seed: u64,
    /// The share of the seeds; `None` for a merged campaign.
    pub shard: Option<Shard>,
    /// True if some seeds vary the plans that reached new states.
    pub guided: bool,
    /// The alert rules to evaluate, by their absolute paths.
    #[serde(default, with = "stored::alert_flags")]
    pub alerts: AlertSpec,
    /// The [`alerts_digest`] of those rules and their settings.
    #[serde(default)]
    pub alerts_digest: u64,
    /// The real brokers, if the runs are not simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub real: Option<RealSetup>,
    /// The facts about the import that gave the scenario. A merge has no files to learn them from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportFacts>,
}

/// One of several equal shares of the seeds, which are dealt out in turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Shard {
    /// The number of shards.
    pub count: u16,
    /// From 1 to `count`.
    pub number: u16,
}

/// Returns the scenario that a campaign runs, limited to what `variant` sets, and the parts that it lacks.
///
/// A scenario with a `[nemesis]` stays as it is. In any other, random faults replace the written ones and the
/// expectations that depend on them.
pub fn with_random_faults(scenario: Scenario, variant: Variant) -> (String, Vec<String>) {
    let mut file = scenario.file();
    let dropped = if scenario.nemesis.is_some() { Vec::new() } else { scenario.replace_faults(&mut file) };
    pin_variant(&mut file, variant);
    (render(&file, &FaultPlan::default()), dropped)
}

/// Returns a digest of the loaded rules and their settings, which changes when a file of rules is edited.
pub fn alerts_digest(monitoring: Option<&dyn MonitorSettings>) -> u64 {
    let mut digest = DefaultHasher::new();
    format!("{monitoring:?}").hash(&mut digest);
    digest.finish()
}

impl CampaignSetup {
    /// Returns the seed of this shard's run number `position`, counted from 0.
    pub(super) fn seed_at(&self, position: u64) -> Option<u64> {
        let Shard { count, number } = self.shard?;
        position.checked_mul(count.into())?.checked_add(u64::from(number) - 1)?.checked_add(self.first_seed)
    }

    /// Returns the number of this shard's seeds up to `last_seed`.
    pub fn runs_up_to(&self, last_seed: u64) -> u64 {
        let rest = self.seed_at(0).and_then(|first| last_seed.checked_sub(first));
        rest.zip(self.shard).map_or(0, |(rest, shard)| (rest / u64::from(shard.count)).saturating_add(1))
    }

    /// Names a difference that keeps two campaigns from being merged.
    pub(super) fn unlike(&self, other: &CampaignSetup) -> Option<&'static str> {
        // Another build may lay out the same scenario in another way, and digest the lack of rules differently.
        let has_same_scenario = self.scenario.parse::<Table>().ok() == other.scenario.parse::<Table>().ok()
            || self.masked().is_some_and(|own| Some(own) == other.masked())
            || migrate::only_lacks_bounds(self, other)
            || migrate::only_lacks_bounds(other, self);
        let has_rules = !self.alerts.rules.is_empty() || !other.alerts.rules.is_empty();

        let jars = |setup: &CampaignSetup| setup.real.as_ref().map(|real| real.checksum);
        let differences = [
            (!has_same_scenario, "another scenario or other flags"),
            (has_rules && self.alerts_digest != other.alerts_digest, "other alert rules"),
            (jars(self) != jars(other), "another build of Kafka, or another choice of --real"),
            (self.guided != other.guided, "another choice of --unguided"),
        ];
        differences.into_iter().find_map(|(differs, what)| differs.then_some(what))
    }

    /// Returns the scenario without the values that change no run.
    pub(crate) fn masked(&self) -> Option<Table> {
        let scenario = Scenario::from_toml("scenario", &self.scenario).ok()?;
        let mut file = scenario.masked_file(&scenario.mask());

        // The allowed kinds of reservation change no run, but only the verdict on them all.
        let damage = Allowances { kinds: Vec::new(), ..scenario.expect.allow };
        section(&mut file, "expect").insert("allow".to_owned(), damage.names().into());
        Some(file)
    }

    /// Names a difference that keeps one campaign from continuing the other.
    pub(super) fn cannot_continue(&self, other: &CampaignSetup) -> Option<&'static str> {
        if self.shard.is_none() {
            return Some("merged parts, which cannot be continued");
        }
        let same_seeds = (self.first_seed, self.shard) == (other.first_seed, other.shard);
        self.unlike(other).or((!same_seeds).then_some("another first seed or shard"))
    }
}

impl Shard {
    /// All the seeds.
    pub const WHOLE: Shard = Shard { count: 1, number: 1 };
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Shard, Self::Err> {
        let parse = |(number, count): (&str, &str)| {
            Some(Shard { number: number.trim().parse().ok()?, count: count.trim().parse().ok()? })
        };
        let shard =
            text.split_once('/').and_then(parse).filter(|shard| (1..=shard.count).contains(&shard.number));
        shard.ok_or("expected K/N with K from 1 to N, as in 3/10; add 1 to an index that starts at 0")
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-of-{}", self.number, self.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_on_work_is_kept_and_one_on_harm_only_with_the_files_own_nemesis() {
        let text = r#"duration = "9s"
cluster.nodes = 3
topic = [{ name = "a", partitions = 1, replication_factor = 3 }, { name = "b", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "pipeline", from = "a", to = "b", group = "g" }]
expect.pipelines = [{ group = "g", outputs_min = 5, duplicated_min = 1, lost_max = 0 }]
"#;
        for (nemesis, is_kept) in [("[nemesis]", true), ("", false)] {
            let scenario = Scenario::from_toml("s", &format!("{text}{nemesis}")).unwrap();
            let (file, _) = with_random_faults(scenario, Variant::default());
            assert_eq!(
                ["duplicated_min", "outputs_min", "lost_max"].map(|key| file.contains(&format!("{key} ="))),
                [is_kept, true, true]
            );
        }
    }
}
