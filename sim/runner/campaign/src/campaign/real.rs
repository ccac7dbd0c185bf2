//! The part of a campaign that only real brokers have: chains, scouting, and findings that are no failures.
//!
//! Real brokers are slow, so the simulator picks the faults. It tries 20 random schedules for each real one, and takes
//! the one that reaches the rarest states. The coverage in the summary is that of these simulations. `--unguided` turns
//! this off.
//!
//! A guarantee adds a dozen or more targeted schedules before the random ones: one without a fault, then those against
//! brokers, then those against clients. Shrinking starts a cluster for each attempt, so if the simulator has the same
//! failure, it shrinks there first.

use serde::{Deserialize, Serialize};
use trial_node::Rng;
use trial_reports::{RealRecord, Verdict};
use trial_runner::RunSpec;
use trial_runner::real::KafkaChoice;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::Branch;
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::counted;

use super::aims::races;
use super::plans::SeedPlan;
use super::words::{Total, total};
use super::{AllowedHarm, Campaign, CampaignSummary};
use crate::command::absolute;
use crate::real::RealChoices;
use crate::{Breakdown, JobResult, RealJob};

/// The most plans on one cluster. A failure that needs its chain takes as many runs to repeat.
const CHAIN: u64 = 8;
/// The plans at the end of each chain that are races.
const RACES: u64 = 2;
/// The plans that the simulator tries for each that real brokers get.
const SCOUTED: usize = 20;

/// The brokers of a campaign.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RealSetup {
    /// Their build, with absolute paths.
    pub kafka: KafkaChoice,
    /// The checksum of its jars. A campaign is not continued after they were built again.
    pub checksum: u32,
}

/// The part of a real run that the journal keeps.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RealFacts {
    software: String,
    /// The outcome, if no simulated seed has it.
    unlike: Option<String>,
    /// An example of each unexpected exception, by its place in Kafka's code.
    exceptions: SortedMap<String, String>,
}

/// The findings on real brokers, besides the failures.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RealTotals {
    /// The brokers' name and release.
    pub software: String,
    /// The runs whose outcome no simulated seed has, by the difference.
    pub unlike: SortedMap<String, AllowedHarm>,
    /// The runs in which a broker logged an unexpected exception, by its place in Kafka's code.
    pub exceptions: SortedMap<String, AllowedHarm>,
    /// With `--before`, the results of the earlier build on the same plans.
    pub before: Option<EarlierBuild>,
}

/// The results of the build that another is compared with.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct EarlierBuild {
    /// Its name and release.
    pub software: String,
    /// The number of runs that have a verdict.
    pub runs: u64,
    /// The failed runs, by the name of their group.
    pub failures: SortedMap<String, AllowedHarm>,
}

impl RealFacts {
    pub fn of(real: &RealRecord) -> RealFacts {
        let exceptions = real.exceptions.iter().map(|it| (it.place.clone(), it.in_words())).collect();
        RealFacts {
            software: real.software.clone(),
            unlike: (real.alike == 0).then(|| difference(real)),
            exceptions,
        }
    }

    pub fn has_findings(&self) -> bool {
        self.unlike.is_some() || !self.exceptions.is_empty()
    }
}

fn difference(real: &RealRecord) -> String {
    let simulated = SortedSet::from_iter(real.simulated.iter().flat_map(|it| it.failures.iter().cloned()));
    let own = &real.outcome.failures;
    match (own.iter().find(|it| !simulated.contains(*it)), simulated.iter().find(|it| !own.contains(*it))) {
        (Some(check), _) => format!("only Kafka failed the check \"{check}\""),
        (None, Some(check)) => format!("only the simulator failed the check \"{check}\""),
        (None, None) => "the verdict, a loss or a duplicate differs".to_owned(),
    }
}

impl RealTotals {
    pub(super) fn add(&mut self, facts: &RealFacts, repeat: &str) {
        self.software.clone_from(&facts.software);
        let count = |all: &mut SortedMap<String, AllowedHarm>, key: &str, example: &str| {
            let first = || AllowedHarm { runs: 0, example: example.to_owned(), repeat: repeat.to_owned() };
            all.entry(key.to_owned()).or_insert_with(first).runs += 1;
        };
        facts.unlike.iter().for_each(|it| count(&mut self.unlike, it, it));
        facts.exceptions.iter().for_each(|(place, example)| count(&mut self.exceptions, place, example));
    }

    pub(super) fn totals(&self, summary: &CampaignSummary) -> Vec<Total<'_>> {
        let mut totals = Vec::from_iter(self.before.iter().flat_map(|before| before.totals(summary)));
        for (label, all) in [("unlike", &self.unlike), ("exception", &self.exceptions)] {
            for AllowedHarm { runs, example, repeat } in all.values() {
                totals.push(total(label, format!("in {}: {example}", counted(*runs, "run")), Some(repeat)));
            }
        }
        totals
    }
}

fn decided(summary: &CampaignSummary) -> u64 {
    summary.runs.saturating_sub(summary.gaps.len() as u64)
}

impl EarlierBuild {
    fn totals(&self, after: &CampaignSummary) -> Vec<Total<'_>> {
        let some = |runs: u64| if runs == 0 { "none".to_owned() } else { runs.to_string() };
        let of_after =
            if decided(after) == self.runs { String::new() } else { format!(" of {}", decided(after)) };
        let both = |before, after| {
            format!(
                "in {} of {} before, and in {}{of_after} after",
                some(before),
                counted(self.runs, "plan"),
                some(after)
            )
        };
        let failed = self.failures.values().map(|it| it.runs).sum();
        let mut totals = vec![
            total("before", self.software.clone(), None),
            total("compared", format!("fails {}", both(failed, after.failed)), None),
        ];

        for name in SortedSet::from_iter(self.failures.keys().chain(after.groups.iter().map(|it| &it.name))) {
            let before = self.failures.get(name);
            let runs = after.groups.iter().find(|it| it.name == *name).map_or(0, |it| it.runs);
            totals.push(total(
                "",
                format!("{name} {}", both(before.map_or(0, |it| it.runs), runs)),
                before.map(|it| &it.repeat),
            ));
        }
        totals
    }
}

impl Campaign {
    /// Adds the results of the same plans on an earlier build. They do not change the verdict.
    pub fn compare_with(&mut self, before: &CampaignSummary) {
        let failures = before.groups.iter().map(|it| {
            (
                it.name.clone(),
                AllowedHarm { runs: it.runs, example: it.evidence.clone(), repeat: it.repeat.clone() },
            )
        });
        let software = before.real.as_ref().map(|it| it.software.clone()).unwrap_or_default();
        let runs = decided(before);
        self.summary.real.get_or_insert_default().before =
            Some(EarlierBuild { software, runs, failures: failures.collect() });
    }

    /// They are what is on trial, and a campaign on them may be short. The run without a fault stays the first.
    pub(super) fn aim_at_real_brokers_first(&mut self) {
        // On real brokers, every second of a long fault costs time.
        if self.setup.real.is_some() {
            self.planner.aims.retain(|aim| !aim.is_routine);
        }
        if let (Some(_), [_, aims @ ..]) = (&self.setup.real, &mut self.planner.aims[..]) {
            aims.stable_sort_by_key(|aim| !aim.at.takes_servers());
        }
    }

    /// Lists the plans among which run number `position` is chosen.
    ///
    /// A seed also draws the cluster. So the plans of a chain have one seed, and branch off before their first fault.
    pub(super) fn candidates(&self, position: u64, plan: SeedPlan) -> Vec<SeedPlan> {
        let first = self
            .setup
            .seed_at(position - position % CHAIN)
            .filter(|_| self.setup.real.is_some() && plan.aim.is_none());
        let Some(base) = first.and_then(|seed| self.planner.draw(0, seed)) else { return vec![plan] };

        let mut rng = Rng::named(plan.seed, "scout");
        if self.setup.guided
            && position % CHAIN >= CHAIN - RACES
            && let Some(race) = races::draw(&self.planner.scenario, &mut Rng::named(plan.seed, "race"))
        {
            return vec![SeedPlan { aim: Some(race), ..plan }];
        }

        let at = self.planner.scenario.warmup;
        let branch =
            |_| SeedPlan { branches: vec![Branch { at, seed: rng.next_u64() as u32 }], ..base.clone() };
        (0..if self.setup.guided { SCOUTED } else { 1 }).map(branch).collect()
    }

    pub(super) fn chained_job(&self, position: u64, candidates: &[SeedPlan]) -> Option<RealJob> {
        let alone = self.real_job(&candidates[0])?;
        let rivals = candidates[1..].iter().map(|plan| self.planner.spec(plan)).collect();
        Some(RealJob { chain: Some(position / CHAIN), rivals, ..alone })
    }

    /// Describes the brokers on which a plan repeats.
    pub(super) fn real_job(&self, plan: &SeedPlan) -> Option<RealJob> {
        let after = plan.after.iter().map(|(seed, plan)| {
            let path = absolute(&self.plan_file(*seed, plan)).display().to_string();
            RunSpec::new(ScenarioSource::File { path, text: self.planner.text(plan) }, plan.seed)
        });
        Some(RealJob {
            kafka: self.setup.real.as_ref()?.kafka.clone(),
            after: after.collect(),
            ..RealJob::default()
        })
    }
}

/// The last plans that were run, oldest first.
#[derive(Default)]
pub(super) struct Recent(Vec<(u64, SeedPlan)>);

impl Recent {
    /// Returns the candidate that a worker has run, with its chain if anybody will want to repeat it exactly.
    pub fn plan_of(
        &mut self,
        seed: u64,
        mut candidates: Vec<SeedPlan>,
        answer: &JobResult,
        last_tried: RealChoices,
    ) -> SeedPlan {
        let choices = match answer {
            Ok(run) => run.output.real,
            Err(Breakdown::Undecided(_, choices)) => *choices,
            Err(_) => last_tried,
        };
        let plan = candidates.swap_remove(choices.plan);
        self.0.drain(..self.0.len().saturating_sub(choices.earlier_runs));

        let has_shown =
            |it: &RealRecord| it.outcome.verdict == Verdict::Fail || RealFacts::of(it).has_findings();
        let is_plain = answer.as_ref().is_ok_and(|run| !run.record.real.as_ref().is_some_and(has_shown));
        let after = if is_plain { Vec::new() } else { self.0.clone() };
        self.0.push((seed, plan.clone()));
        SeedPlan { after, ..plan }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_names_the_plans_since_its_cluster_was_started() {
        let mut recent = Recent::default();
        let chains = [(1, 0), (2, 1), (3, 0), (4, 1), (5, 2)].map(|(seed, earlier_runs)| {
            let tried = RealChoices { plan: 1, earlier_runs };
            let answer = Err(if seed < 3 {
                Breakdown::Undecided(String::new(), tried)
            } else {
                Breakdown::Died(String::new())
            });
            let candidates = vec![SeedPlan::default(), SeedPlan { seed, ..SeedPlan::default() }];
            Vec::from_iter(
                recent.plan_of(seed, candidates, &answer, tried).after.iter().map(|(_, plan)| plan.seed),
            )
        });
        assert_eq!(chains, [&[][..], &[1], &[], &[3], &[3, 4]]);
    }

    #[test]
    fn a_plan_without_a_verdict_does_not_count_as_fixed() {
        let failure = AllowedHarm { runs: 9, example: String::new(), repeat: String::new() };
        let before =
            EarlierBuild { software: String::new(), runs: 200, failures: [("a".to_owned(), failure)].into() };
        let mut after = CampaignSummary::default();
        after.runs = 200;
        assert_eq!(before.totals(&after)[1].text, "fails in 9 of 200 plans before, and in none after");

        after.gaps.push(String::new());
        assert!(before.totals(&after)[1].text.ends_with("in none of 199 after"));
    }
}
