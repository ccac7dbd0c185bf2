//! The results of a campaign so far, as `campaign.json` has them.

use serde::Serialize;
use trial_impact::coverage;
use trial_reports::{Reservation, ReservationKind, RunRecord, Tolerance, Verdict};
use trial_runner::spec::Build;
use trial_sorted::{SortedMap, SortedSet};

use super::RealTotals;
use super::alerts::AlertTotals;
use super::evidence::Evidence;
use super::grid::Grid;
use super::journal::Entry;
use super::margins::Margin;
use super::plans::SeedPlan;
use super::rehearsal::WorstCase;
use super::results::ResultTotals;
use super::scope::Scope;
use super::sources::{FileAdvice, ImportFacts};
use crate::RunFailure;
use crate::shrink::Saved;

const SCHEMA: &str = "trial.campaign/1";
/// The number of seeds listed per group. The journal has them all.
const SEEDS_LISTED: usize = 10;
/// The number of runs per group that are candidates for shrinking.
const EXAMPLES: usize = 3;

/// The totals of a campaign. Their size does not grow with the number of runs.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct CampaignSummary {
    /// `trial.campaign/1`.
    schema: &'static str,
    /// The scenario's name.
    pub scenario: String,
    /// The verdict on the runs so far. It is no pass until they are finished.
    pub verdict: Verdict,
    /// True once the seeds or the time are used up.
    pub finished: bool,
    /// The number of runs.
    pub runs: u64,
    /// The runs that failed, crashed or hung.
    pub failed: u64,
    /// The runs that varied one of the kept fault plans.
    pub varied: u64,
    /// The number of fault plans that were kept because they were the first to reach something.
    pub plans_kept: u64,
    /// The runs that lost acknowledged records and passed, because a setting or the scenario allows it.
    pub passed_with_loss: u64,
    /// The runs that had not recovered 30 s after an allowed loss, and ended there.
    pub passed_with_short_wait: u64,
    /// The runs that passed with harm that a setting allows, such as records that expired unread. Null if
    /// there were none.
    pub allowed: Option<AllowedHarm>,
    /// The number of runs with reservations in which nothing failed.
    pub passed_with_reservations: u64,
    /// The campaign's own reservations, and an example of each kind in the runs in which nothing failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
    /// The reservations that a pass may have; absent unless `allow` or `--strict` changes that.
    #[serde(skip_serializing_if = "Tolerance::is_default")]
    pub tolerance: Tolerance,
    /// The number of runs that passed although a known cause struck, by cause.
    pub tolerated: SortedMap<String, u64>,
    /// The promise, the faults tried and the harm that was allowed.
    #[serde(flatten)]
    pub evidence: Evidence,
    /// The limits of the targeted faults, and what they assume.
    #[serde(flatten)]
    pub scope: Scope,
    /// The results with each safeguard taken away.
    pub weakened: Vec<Margin>,
    /// The results under failures that are worse than `survive` says.
    pub beyond: Vec<Margin>,
    /// True if `--time-limit` cut any step short.
    pub out_of_time: bool,
    /// The worst case of each figure of a failover.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub worst_cases: Vec<WorstCase>,
    /// The failures by cause, in order of discovery.
    pub groups: Vec<FailureGroup>,
    /// The coverage of each state machine, and of the trace events.
    pub coverage: Vec<Area>,
    /// The findings that only real brokers have; absent in the simulator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub real: Option<RealTotals>,
    /// The firings of the alert rules, if any were given.
    pub alerts: Option<AlertTotals>,
    /// The different results of services, under the key that each has in a run's record.
    #[serde(flatten)]
    pub results: SortedMap<&'static str, Vec<ResultTotals>>,
    /// For a merged campaign: the shards that are missing or did not finish.
    pub gaps: Vec<String>,
    /// The runs by the build of Trial that made them; absent if this build made them all.
    #[serde(skip_serializing_if = "BuildRuns::are_current")]
    pub versions: Vec<BuildRuns>,
    /// The assumptions and defects of an import; absent for a scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportFacts>,
    /// The runs by kind of fault and result, for the page.
    #[serde(skip)]
    pub(super) grid: Grid,
}

/// The runs that one build of Trial made. A seed may give another run in another build.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BuildRuns {
    /// The build's version.
    pub version: String,
    /// Its commit.
    pub commit: String,
    /// True for the build that wrote this summary.
    pub current: bool,
    /// The number of runs.
    pub runs: u64,
    /// The runs that failed, crashed or hung.
    pub failed: u64,
    /// The lowest seed. If shards were merged, other builds may have run some of the seeds from here to `last_seed`.
    pub first_seed: u64,
    /// The highest seed.
    pub last_seed: u64,
}

/// The runs that passed in spite of one kind of harm.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct AllowedHarm {
    /// The number of runs.
    pub runs: u64,
    /// The harm and the setting in the first run.
    pub example: String,
    /// The command that repeats the first run.
    pub repeat: String,
}

/// The runs that fail for one reason.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct FailureGroup {
    /// The cause or the property, and the name of the group's folder.
    pub name: String,
    /// The failure of the first run.
    pub failure: RunFailure,
    /// The settings that are suspected in all of its runs, as `key=value`.
    pub settings: SortedSet<String>,
    /// A line of evidence from the first run.
    pub evidence: String,
    /// The number of runs.
    pub runs: u64,
    /// The first ten seeds.
    pub seeds: Vec<u64>,
    /// The command that repeats the first run.
    pub repeat: String,
    /// The build that made the first run, if it is not this one. `repeat` may then give another run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found_by: Option<String>,
    /// The shrunk case; null until there is one.
    pub shrunk: Option<Saved>,
    /// The causes and fixes of one of its runs, if it has no shrunk case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub example: Option<ProvedRun>,
    /// The best fix, as changes of the imported files.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FileAdvice>,
    /// The lines of the imported files with the suspected settings that the fix leaves alone.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings_in_files: Vec<FileAdvice>,
    /// The plans that failed after the fewest faults, with that number.
    #[serde(skip)]
    pub(super) examples: Vec<(usize, SeedPlan)>,
    /// The plan of the first run.
    #[serde(skip)]
    pub(super) first_plan: SeedPlan,
    /// The record of the run that the page cites, if the group has no shrunk case.
    #[serde(skip)]
    pub(super) run: Option<Box<RunRecord>>,
}

/// A failing run with its causes and fixes.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ProvedRun {
    /// The command that repeats it.
    pub repeat: String,
    /// Its causes and fixes.
    #[serde(flatten, deserialize_with = "crate::migrate::finding")]
    pub finding: crate::Finding,
}

/// The coverage of one part of the protocol.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Area {
    /// The state machine, or `event`.
    pub name: &'static str,
    /// The number of runs that reached each state or transition.
    pub reached: SortedMap<String, u64>,
    /// The states and transitions that no run reached.
    pub never_reached: Vec<String>,
}

impl CampaignSummary {
    /// Returns true if no run failed and none is missing. The runs may still have tested too little for a pass.
    pub fn has_held(&self) -> bool {
        self.finished && !self.has_failed()
    }

    fn has_failed(&self) -> bool {
        self.failed > 0 || !self.defects().is_empty()
    }

    /// Sets the verdict from the present findings.
    pub(super) fn decide(&mut self) {
        let of_runs = self.tolerance.verdict(self.has_failed(), &self.reservations);
        self.verdict = if self.finished { of_runs } else { of_runs.and(Verdict::Inconclusive) };
    }

    /// Returns true if this reservation is a reason why the campaign is inconclusive.
    pub(super) fn is_obstacle(&self, reservation: &Reservation) -> bool {
        self.verdict == Verdict::Inconclusive && self.tolerance.refuses(reservation)
    }

    /// Says in whole sentences which reservations make the campaign inconclusive, and what to do about them.
    pub fn missing(&self) -> Vec<String> {
        Reservation::explain_all(self.reservations.iter().filter(|it| self.is_obstacle(it)))
    }

    /// Returns the mistakes in the imported files that no run can show.
    pub fn defects(&self) -> &[super::Defect] {
        self.import.as_ref().map_or(&[], |it| &it.defects)
    }

    /// Splits those mistakes into the ones to tell before the failures of the runs, and the ones to tell after them.
    pub fn defects_in_order(&self) -> (Vec<&super::Defect>, Vec<&super::Defect>) {
        let has_others = !self.groups.is_empty() || self.defects().iter().any(|it| !it.comes_last);
        self.defects().iter().partition(|it| !(it.comes_last && has_others))
    }

    pub(super) fn new(scenario: String, tolerance: Tolerance) -> CampaignSummary {
        CampaignSummary { schema: SCHEMA, scenario, tolerance, ..CampaignSummary::default() }
    }

    /// Counts a run that `made_by` made. `current` is this build.
    pub(super) fn add(&mut self, entry: &Entry, repeat: &str, made_by: &Build, current: &Build) {
        self.runs += 1;
        self.add_to_build(entry, made_by, made_by == current);
        self.varied += u64::from(!entry.plan.branches.is_empty());
        if let Some(alerts) = &entry.facts.alerts {
            self.alerts.get_or_insert_default().add(alerts, repeat);
        }
        if let Some(facts) = &entry.facts.real {
            self.real.get_or_insert_default().add(facts, repeat);
        }
        self.gaps.extend(
            entry
                .facts
                .undecided
                .iter()
                .map(|why| format!("seed {} has no verdict: {why}; repeat: {repeat}", entry.seed)),
        );
        ResultTotals::add_run(&mut self.results, entry);

        let Some((failure, evidence)) = &entry.failure else {
            // In a red run, a cause without a violation of its own may still be what broke a bound.
            for cause in &entry.facts.tolerated {
                *self.tolerated.entry(cause.clone()).or_default() += 1;
            }
            self.grid.add(entry, None);
            self.passed_with_loss += u64::from(entry.facts.lost_records > 0);
            self.passed_with_short_wait += u64::from(entry.plan.settle.is_some());
            self.passed_with_reservations += u64::from(!entry.facts.reservations.is_empty());

            let mut reservations = entry.facts.reservations.clone();
            if made_by.version != current.version
                && entry.facts.lost_records > 0
                && entry.facts.tolerated.is_empty()
            {
                reservations.push(ReservationKind::NotJudged.because(format!(
                    "runs of trial {} lost records, which that version did not judge as this one does; start over with --fresh",
                    made_by.version
                )));
            }
            let is_new = |it: &Reservation| self.reservations.iter().all(|known| known.kind != it.kind);
            let new = Vec::from_iter(reservations.into_iter().filter(is_new));
            self.reservations.extend(new);

            if let Some(example) = &entry.facts.allowed {
                let first = || AllowedHarm { runs: 0, example: example.clone(), repeat: repeat.to_owned() };
                self.allowed.get_or_insert_with(first).runs += 1;
            }
            return;
        };

        self.failed += 1;
        let name = failure.group_with(&entry.settings);
        let index = self.groups.iter().position(|group| group.name == name).unwrap_or_else(|| {
            self.groups.push(FailureGroup {
                name,
                failure: failure.clone(),
                settings: entry.settings.clone(),
                evidence: evidence.clone(),
                runs: 0,
                seeds: Vec::new(),
                repeat: repeat.to_owned(),
                found_by: (made_by != current).then(|| made_by.to_string()),
                shrunk: None,
                example: None,
                changes: Vec::new(),
                settings_in_files: Vec::new(),
                examples: Vec::new(),
                first_plan: entry.plan.clone(),
                run: None,
            });
            self.groups.len() - 1
        });
        self.groups[index].add(entry);
        self.grid.add(entry, Some(index));
    }

    /// Entries come in order of seed.
    fn add_to_build(&mut self, entry: &Entry, build: &Build, current: bool) {
        let is_of_build = |runs: &BuildRuns| runs.version == build.version && runs.commit == build.commit;
        let index = self.versions.iter().position(is_of_build).unwrap_or_else(|| {
            self.versions.push(BuildRuns {
                version: build.version.clone(),
                commit: build.commit.clone(),
                current,
                runs: 0,
                failed: 0,
                first_seed: entry.seed,
                last_seed: entry.seed,
            });
            self.versions.len() - 1
        });

        let runs = &mut self.versions[index];
        runs.runs += 1;
        runs.failed += u64::from(entry.failure.is_some());
        runs.last_seed = entry.seed;
    }

    /// Sets the coverage from the number of runs that reached each point.
    pub(super) fn set_coverage(&mut self, counts: &[u64]) {
        let points: Vec<_> = coverage::points().into_iter().zip(counts.iter().copied()).collect();
        let areas = points.chunk_by(|(a, _), (b, _)| a.area == b.area).map(|points| {
            let named = points.iter().map(|(point, runs)| (point.to_string(), *runs));
            Area {
                name: points[0].0.area,
                reached: named.clone().filter(|(_, runs)| *runs > 0).collect(),
                never_reached: named.filter(|(_, runs)| *runs == 0).map(|(name, _)| name).collect(),
            }
        });
        self.coverage = areas.collect();
    }
}

impl BuildRuns {
    /// Returns true if this build made all runs.
    pub fn are_current(builds: &[BuildRuns]) -> bool {
        builds.iter().all(|build| build.current)
    }
}

impl FailureGroup {
    fn add(&mut self, entry: &Entry) {
        self.runs += 1;
        self.seeds.extend((self.seeds.len() < SEEDS_LISTED).then_some(entry.seed));
        // Variations of one plan tend to shrink to the same case.
        if self.examples.iter().all(|(_, plan)| plan.seed != entry.plan.seed) {
            // The earliest aim makes the plainest story, however many hosts it strikes.
            let own = if entry.plan.aim.is_some() { 0 } else { entry.facts.faults };
            let place = self.examples.partition_point(|(faults, _)| *faults <= own);
            self.examples.insert(place, (own, entry.plan.clone()));
            self.examples.truncate(EXAMPLES);
        }
    }
}
