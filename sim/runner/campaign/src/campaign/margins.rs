//! Finds the margins of a design that passed: whether a weaker one would fail, and which worse faults break it.
//!
//! Neither changes the verdict.

use serde::Serialize;
use trial_reports::SettingEdit;
use trial_reports::promise::{HarmKind, Survive};
use trial_scenarios::Setting;
use trial_service_api::{Safeguard, SafeguardKind};
use trial_sorted::SortedMap;

use super::Campaign;
use super::aims::AimedAt;
use super::plans::{Planner, SeedPlan};
use crate::command::run_command;

use crate::{Breakdown, CampaignError, Job, Pool};

/// The result of the aimed faults on a changed scenario.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Margin {
    /// The change, such as `acks=1` or `2 brokers`.
    pub name: String,
    /// The number of runs made; zero if the scenario refuses the change.
    pub runs: u64,
    /// The harm in the first red run, if there was one.
    pub found: Option<String>,
    /// That harm without the settings that are to blame. The JSON form leaves it out.
    #[serde(skip)]
    pub damage: Option<String>,
    /// The command that repeats that run.
    pub repeat: Option<String>,
}

impl Campaign {
    /// Takes away each kind of safeguard that the promise relies on, to see if the campaign would notice.
    ///
    /// # Errors
    /// [`CampaignError`] if the pool or the folder fails.
    pub fn try_weaker_designs(&mut self, pool: &mut Pool) -> Result<(), CampaignError> {
        let scenario = &self.planner.scenario;
        let mut removals: SortedMap<SafeguardKind, Vec<SettingEdit>> = SortedMap::new();
        for Safeguard { kind, removal } in scenario.actors().into_iter().flat_map(|actor| actor.safeguards) {
            removals.entry(kind).or_default().extend(removal);
        }
        let has_topics = scenario.file().contains_key("topic");
        let one_replica = ["default.replication.factor", "min.insync.replicas"]
            .into_iter()
            .chain(has_topics.then_some("topic.replication_factor"));
        removals.insert(SafeguardKind::Replicas, one_replica.map(|key| SettingEdit::new(key, 1)).collect());

        let promises = scenario.promises();
        let is_forbidden = |harm| promises.iter().any(|terms| terms.forbid(harm));
        removals.retain(|kind, _| {
            // A retry without idempotence may also land behind a later batch.
            is_forbidden(kind.prevents())
                || (*kind == SafeguardKind::Idempotence && is_forbidden(HarmKind::OutOfOrder))
        });
        for (kind, settings) in removals {
            let at = match kind {
                SafeguardKind::Acks | SafeguardKind::Replicas => AimedAt::Servers,
                SafeguardKind::Idempotence => AimedAt::Retries,
                SafeguardKind::Transaction => AimedAt::Processes,
            };
            let margin = self.margin(kind.absence().to_owned(), &settings, at, pool)?;
            self.summary.weakened.extend(margin);
        }
        Ok(())
    }

    /// Tries one broker more than must be survived, a zone, and all brokers.
    ///
    /// # Errors
    /// [`CampaignError`] if the pool or the folder fails.
    pub fn try_worse_faults(&mut self, pool: &mut Pool) -> Result<(), CampaignError> {
        let scenario = &self.planner.scenario;
        let Some(survive) = scenario.must_survive() else { return Ok(()) };
        let brokers = scenario.each_cluster().map(|it| it.cluster.nodes).max().unwrap_or(0);
        let survived =
            scenario.failing_with(0, survive).into_iter().filter(|it| *it < scenario.cluster.nodes).count()
                as u32;

        let mut failures =
            vec![Survive::Zone, Survive::Brokers(brokers.min(survived + 1)), Survive::Brokers(brokers)];
        failures.dedup();
        failures.retain(|failure| {
            scenario.each_cluster().any(|it| !it.is_within(&it.failing_with(0, *failure), survive))
        });
        for failure in failures {
            let margin = self.margin(
                failure.in_words(),
                &[SettingEdit::new("survive", failure)],
                AimedAt::Servers,
                pool,
            )?;
            self.summary.beyond.extend(margin);
        }
        Ok(())
    }

    /// Runs aims of one kind until one is red. Returns `None` if there is no such aim.
    fn margin(
        &self,
        name: String,
        settings: &[SettingEdit],
        at: AimedAt,
        pool: &mut Pool,
    ) -> Result<Option<Margin>, CampaignError> {
        let mut margin = Margin { name, runs: 0, found: None, damage: None, repeat: None };
        let settings: Result<Vec<Setting>, _> = settings.iter().map(Setting::try_from).collect();
        let Ok(changed) = settings.and_then(|it| self.planner.scenario.with_settings(&it)) else {
            return Ok(Some(margin));
        };
        let planner = Planner::new(changed, false);

        for aim in planner.aims.iter().filter(|aim| aim.at == at) {
            let plan =
                SeedPlan { seed: self.setup.first_seed, aim: Some(aim.clone()), ..SeedPlan::default() };
            let record = match pool.run(Job::new(planner.spec(&plan)))? {
                Ok(run) => run.record,
                Err(Breakdown::Refused(_) | Breakdown::OutOfMemory(_)) => break,
                Err(_) => continue,
            };
            margin.runs += 1;

            let first_unmet = record.expectations.iter().find(|expectation| !expectation.met);
            let breach = first_unmet.and_then(|unmet| record.breaches.iter().find(|(id, _)| *id == unmet.id));
            let damage = breach.map(|(_, deed)| deed.clone());

            let violated = record.violations.into_iter().filter(|it| !it.expected).map(|it| it.facts.harm);
            let unmet = record.expectations.into_iter().filter(|it| !it.met).map(|it| it.found);
            if let Some(found) = unmet.chain(violated).next() {
                let text = format!("# Run with --seed {}\n{}", plan.seed, planner.text(&plan));
                let file = self.folder.put_plan(&margin.name.replace([' ', '=', '/'], "-"), &text)?;
                margin.damage = damage.or_else(|| Some(found.clone()));
                margin.found = Some(found);
                margin.repeat = Some(run_command(&file, plan.seed, &Default::default()));
                break;
            }
        }
        Ok((margin.runs > 0).then_some(margin))
    }
}
