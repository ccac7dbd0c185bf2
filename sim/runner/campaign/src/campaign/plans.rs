//! Chooses each seed's plan: an aimed one, a fresh one, or a variation of one that reached a new state.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_faults::FaultPlan;
use trial_impact::coverage::{self, Reached};
use trial_node::{Rng, Span};
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::{Branch, Scenario, Variant};
use trial_text::quantity::format_span;

use trial_scenarios::write::{pin_variant, render, section};

use super::Rehearsal;
use super::aims::{self, Aim};

/// The number of runs before the first variation.
const FRESH_RUNS: u64 = 32;
/// From then on, one run in this many is a variation.
const VARIED_EVERY: u64 = 3;
/// The most runs by which a variation's knowledge lags behind.
const LAG_MAX: u64 = 512;
/// The least load that must be left after a branch.
const BRANCH_ROOM: Span = Span::from_secs(2);

/// The choices that, together with the scenario, determine a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SeedPlan {
    /// The seed of the run. A variation has that of the plan it varies.
    pub(super) seed: u64,
    pub(super) variant: Variant,
    pub(super) branches: Vec<Branch>,
    /// The time for recovery, once the run has turned out to need no more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) settle: Option<Span>,
    /// The faults that take the place of random ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) aim: Option<Aim>,
    /// On real brokers, the runs before it on its cluster, if it has shown something there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) after: Vec<(u64, SeedPlan)>,
}

/// A plan that was the first to reach something.
struct Kept {
    position: u64,
    plan: SeedPlan,
    /// The times at which it did.
    discoveries: Vec<Span>,
}

/// Counts coverage and draws plans from it. It keeps at most one plan per point of coverage.
pub(super) struct Planner {
    pub(super) scenario: Scenario,
    file: Table,
    guided: bool,
    /// The faults of the first seeds.
    pub(super) aims: Vec<Aim>,
    /// The number of runs that reached each point.
    pub(super) counts: Vec<u64>,
    kept: Vec<Kept>,
    learned: u64,
}

impl Planner {
    pub(super) fn new(scenario: Scenario, guided: bool) -> Planner {
        let counts = vec![0; coverage::points().len()];
        // Only a nemesis has other faults to draw.
        let guided = guided && scenario.nemesis.is_some();
        Planner {
            file: scenario.file(),
            aims: aims::of(&scenario),
            scenario,
            guided,
            counts,
            kept: Vec::new(),
            learned: 0,
        }
    }

    /// Takes in the next run's coverage. Returns true if its plan is kept.
    pub(super) fn learn(&mut self, plan: &SeedPlan, reached: &Reached) -> bool {
        let mut discoveries = Vec::new();
        for (point, at) in reached {
            let Some(count) = self.counts.get_mut(*point) else { continue };
            discoveries.extend((*count == 0).then_some(Span(at.0)));
            *count += 1;
        }
        let is_new = !discoveries.is_empty() && plan.aim.is_none();
        self.kept.extend(is_new.then(|| Kept { position: self.learned, plan: plan.clone(), discoveries }));
        self.learned += 1;
        is_new
    }

    /// Draws the plan for run number `position`, or returns `None` while results that it depends on are missing.
    ///
    /// It depends on a fixed number of earlier runs, however many have finished. The runs in between can be
    /// under way on any number of cores.
    pub(super) fn draw(&self, position: u64, seed: u64) -> Option<SeedPlan> {
        let varies = self.guided && position >= FRESH_RUNS && position.is_multiple_of(VARIED_EVERY);
        let horizon = if varies { position - (position / 2).min(LAG_MAX) } else { 0 };
        let rng = &mut Rng::named(seed, "campaign");
        (self.learned >= horizon).then(|| {
            match &self.kept[..self.kept.partition_point(|k| k.position < horizon)] {
                [] => {
                    let variant = *rng.pick(&self.scenario.all_variants());
                    SeedPlan { seed, variant, ..SeedPlan::default() }
                }
                kept => self.vary(rng.pick(kept), rng),
            }
        })
    }

    /// Follows a plan up to one of its discoveries, and draws other faults from there.
    fn vary(&self, kept: &Kept, rng: &mut Rng) -> SeedPlan {
        let Scenario { warmup, duration, .. } = self.scenario;
        let latest = Span(duration.0.saturating_sub(BRANCH_ROOM.0)).max(warmup);
        let at = match *rng.pick(&kept.discoveries) {
            at if (warmup..latest).contains(&at) => at,
            _ => Span(rng.between(warmup.0, latest.0)),
        };
        let mut plan = SeedPlan { settle: None, ..kept.plan.clone() };
        plan.branches.retain(|branch| branch.at < at);
        plan.branches.push(Branch { at, seed: rng.next_u64() as u32 });
        plan
    }

    /// Describes the run of `plan`, without alerts.
    pub(super) fn spec(&self, plan: &SeedPlan) -> RunSpec {
        RunSpec::new(ScenarioSource::generated(self.text(plan)), plan.seed)
    }

    /// Writes the scenario that runs `plan` when given its seed.
    pub(super) fn text(&self, plan: &SeedPlan) -> String {
        let mut file = self.file.clone();
        pin_variant(&mut file, plan.variant);
        if let Some(aim) = &plan.aim {
            return aim.text(&self.scenario, file);
        }

        if let Some(rehearsal) = Rehearsal::of(&self.scenario) {
            if self.scenario.has_promise && plan.seed.is_multiple_of(2) {
                Rehearsal::pause_copiers(&self.scenario, &mut file);
            }
            rehearsal.delay(&mut file, plan.seed);
        }
        if let Some(settle) = plan.settle {
            file.insert("settle".to_owned(), format_span(settle).into());
        }
        if !plan.branches.is_empty() {
            let table = |Branch { at, seed }: &Branch| {
                Table::from_iter([
                    ("at".to_owned(), format_span(*at).into()),
                    ("seed".to_owned(), Value::from(*seed)),
                ])
            };
            let branches: Vec<Table> = plan.branches.iter().map(table).collect();
            section(&mut file, "nemesis").insert("branches".to_owned(), branches.into());
        }
        render(&file, &FaultPlan::default())
    }
}

impl SeedPlan {
    /// The start of the name of its file, if it is the plan of the run `seed`.
    pub(super) fn stem(&self, seed: u64) -> String {
        if self.seed == seed { format!("seed-{seed}") } else { format!("seed-{seed}-from-{}", self.seed) }
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Time;
    use trial_runner::ReadScenario;

    use super::*;

    #[test]
    fn a_variation_branches_at_a_discovery_and_ignores_recent_runs() {
        let text = r#"
            duration = "22s"
            cluster.nodes = 3
            topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
            workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
            nemesis.kinds = ["power_off", "pause"]
        "#;
        let mut planner = Planner::new(Scenario::from_toml("random.toml", text).unwrap(), true);
        let at = Span::from_secs(12);
        let mut drawn = Vec::new();
        for position in 0..30 {
            drawn.push(planner.draw(36, 136));
            let plan = planner.draw(position, 100 + position).unwrap();
            // Run 0 makes a discovery, and so does every run from the horizon on.
            let point = if position < 18 { 0 } else { position as usize };
            assert_eq!(planner.learn(&plan, &vec![(point, Time(at.0))]), point == position as usize);
        }
        drawn.dedup();
        let [None, Some(plan)] = &drawn[..] else { panic!("{drawn:?}") };
        assert_eq!((plan.seed, plan.branches[0].at), (100, at));
    }
}
