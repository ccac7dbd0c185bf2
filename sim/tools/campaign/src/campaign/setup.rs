//! The choices that define a campaign.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use toml::Table;
use trial_faults::FaultPlan;
use trial_monitoring::prometheus::Monitoring;
use trial_runner::ReadScenario;
use trial_runner::spec::{AlertSpec, Build};
use trial_scenarios::{Scenario, Variant};
use trial_sorted::SortedMap;

use super::stored;
use trial_scenarios::write::{pin_variant, render, section, tables};

/// The expectations that are meant to hold under any faults.
const RECORD_LIMITS: [&str; 4] = ["lost_max", "duplicated_max", "out_of_order_max", "read_again_max"];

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
    let (mut file, dropped) =
        if scenario.nemesis.is_some() { (scenario.file(), Vec::new()) } else { replace_faults(&scenario) };
    pin_variant(&mut file, variant);
    (render(&file, &FaultPlan::default()), dropped)
}

/// Returns a digest of the loaded rules and their settings, which changes when a file of rules is edited.
pub fn alerts_digest(monitoring: Option<&Monitoring>) -> u64 {
    let mut digest = DefaultHasher::new();
    format!("{monitoring:?}").hash(&mut digest);
    digest.finish()
}

fn replace_faults(scenario: &Scenario) -> (Table, Vec<String>) {
    let mut written = scenario.file();
    let mut file = scenario.clone().under_nemesis().file();
    let mut of_services = SortedMap::new();
    for service in &scenario.services {
        let left_out = trial_query::keep_under_random_faults(&*service.deployment, &written, &mut file);
        of_services.extend(left_out.map(|left_out| (service.manifest.plural, left_out)));
    }

    let mut dropped: Vec<_> =
        written.keys().filter(|key| !file.contains_key(*key)).map(|key| format!("`{key}`")).collect();

    let expected = section(&mut written, "expect");
    let kept = section(&mut file, "expect");
    kept.extend(RECORD_LIMITS.iter().filter_map(|key| expected.remove_entry(*key)));
    let limits = tables(expected, "pipelines").filter_map(|pipeline| pipeline_limits(pipeline, kept));
    let pipelines: Vec<Table> = limits.collect();
    kept.extend((!pipelines.is_empty()).then(|| ("pipelines".to_owned(), pipelines.into())));

    let lacking =
        expected.keys().filter(|key| !of_services.contains_key(key.as_str()) && !kept.contains_key(*key));
    dropped.extend(lacking.map(|key| format!("`expect.{key}`")));
    dropped.extend(of_services.into_values().flatten());
    (file, dropped)
}

/// Reduces an entry of `expect.pipelines` to its upper limits and the lower ones in `kept`, if it has any.
fn pipeline_limits(expected: &Table, kept: &Table) -> Option<Table> {
    let mut limits = expected.clone();
    limits.retain(|key, _| key == "group" || RECORD_LIMITS.contains(&key));
    limits.extend(
        tables(kept, "pipelines")
            .filter(|it| it.get("group") == expected.get("group"))
            .flat_map(Table::clone),
    );
    (limits.len() > 1).then_some(limits)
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
            || self.masked().is_some_and(|own| Some(own) == other.masked());
        let has_rules = !self.alerts.rules.is_empty() || !other.alerts.rules.is_empty();

        let differences = [
            (!has_same_scenario, "another scenario or other flags"),
            (has_rules && self.alerts_digest != other.alerts_digest, "other alert rules"),
            (self.guided != other.guided, "another choice of --unguided"),
        ];
        differences.into_iter().find_map(|(differs, what)| differs.then_some(what))
    }

    /// Returns the scenario without the values that an earlier release kept though they have no effect.
    fn masked(&self) -> Option<Table> {
        let scenario = Scenario::from_toml("scenario", &self.scenario).ok()?;
        Some(scenario.masked_file(&scenario.mask()))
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
                ["duplicated_min", "outputs_min", "lost_max"].map(|key| file.contains(key)),
                [is_kept, true, true]
            );
        }
    }
}
