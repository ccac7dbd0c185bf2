//! Varies the moment of a scenario's own faults, and keeps the worst case of each figure.

use serde::Serialize;
use toml::Table;
use trial_faults::FaultPlan;
use trial_node::{Rng, Span};
use trial_reports::{Cost, RunRecord};
use trial_runner::built_in;
use trial_scenarios::write::{pin_variant, render, section, tables_mut};
use trial_scenarios::{Scenario, Variant};
use trial_text::quantity::{format_span, parse_span};

/// A scenario whose faults are the point, as the loss of a region is. Each seed has them at another moment.
#[derive(Clone, Copy, Debug)]
pub struct Rehearsal {
    /// The longest delay.
    pub spread: Span,
    /// The table of the steps that answer the faults.
    steps: &'static str,
}

impl Rehearsal {
    /// Returns `None` unless the scenario has faults and an unplanned failover.
    pub fn of(scenario: &Scenario) -> Option<Rehearsal> {
        if scenario.faults.is_empty() {
            return None;
        }
        scenario.each_cluster().flat_map(|cluster| &cluster.services).find_map(|service| {
            Some(Rehearsal { spread: service.deployment.rehearsal_spread()?, steps: service.manifest.table })
        })
    }

    /// Returns the scenario that a campaign runs, limited to what `variant` sets. As under random faults, every
    /// violation fails a run.
    pub fn text(scenario: &Scenario, variant: Variant) -> String {
        let mut file = scenario.file();
        section(&mut file, "expect").remove("violations");
        pin_variant(&mut file, variant);
        render(&file, &FaultPlan::default())
    }

    /// Pauses the parts that copy records just before the first fault. Under a promise they may always pause, and a
    /// mirror that is never behind would hide that it is asynchronous.
    pub(super) fn pause_copiers(scenario: &Scenario, file: &mut Table) {
        const PAUSE: Span = Span::from_secs(2);
        let first = scenario.faults.iter().map(|it| it.get_ref().at).min().unwrap_or_default().max(PAUSE);
        let copiers = scenario.actors().into_iter().filter(|it| it.writes && it.commit.is_some());

        let Some(toml::Value::Array(faults)) = file.get_mut("fault") else { return };
        for host in trial_sorted::SortedSet::from_iter(copiers.flat_map(|it| it.hosts)) {
            let pause = [("at", format_span(first - PAUSE)), ("pause", host), ("for", format_span(PAUSE))];
            faults.push(Table::from_iter(pause.map(|(key, value)| (key.to_owned(), value.into()))).into());
        }
    }

    /// Puts off the faults, the failovers and the end of the load by the same time.
    pub(super) fn delay(self, file: &mut Table, seed: u64) {
        let delay = Span::from_millis(Rng::named(seed, "rehearsal").between(0, self.spread.as_millis()));
        let time_in = |table: &Table, key: &str| parse_span(table.get(key)?.as_str()?).ok();
        let put_off = |table: &mut Table, key: &str| {
            let time = time_in(table, key);
            table.extend(time.map(|time| (key.to_owned(), format_span(time + delay).into())));
        };

        // A workload that outlasts the first fault must still do so.
        let first = tables_mut(file, "fault").filter_map(|fault| time_in(fault, "at")).min();
        let outlasting = tables_mut(file, "workload").filter(|workload| time_in(workload, "stop") > first);
        outlasting.for_each(|workload| put_off(workload, "stop"));

        put_off(file, "duration");
        for list in ["fault", self.steps] {
            tables_mut(file, list).for_each(|entry| put_off(entry, "at"));
        }
    }
}

/// The run in which one figure was worst.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct WorstCase {
    /// The figure in that run. One that was not measured counts as the worst.
    #[serde(flatten)]
    pub cost: Cost,
    /// The number of runs in which it was not measured.
    pub unmeasured_runs: u64,
    /// The command that repeats the run.
    pub repeat: String,
}

/// Lists the figures of a run's failovers.
pub(super) fn costs_of(record: &RunRecord) -> Vec<Cost> {
    let mut costs = Vec::new();
    for service in built_in::services().manifests() {
        costs.extend(record.services.get(service.plural).map(service.costs).unwrap_or_default());
    }
    costs
}

/// Takes in a run's figures. Returns true if any is the worst so far.
pub(super) fn keep_worst(worst: &mut Vec<WorstCase>, costs: &[Cost], repeat: &str) -> bool {
    let severity = |cost: &Cost| cost.size.unwrap_or(u64::MAX);
    let mut is_cited = false;

    for cost in costs {
        let unmeasured = u64::from(cost.size.is_none());
        let case =
            |unmeasured_runs| WorstCase { cost: cost.clone(), unmeasured_runs, repeat: repeat.to_owned() };
        match worst.iter_mut().find(|case| case.cost.name == cost.name) {
            Some(known) if severity(cost) <= severity(&known.cost) => {
                known.unmeasured_runs += unmeasured;
                continue;
            }
            Some(known) => *known = case(unmeasured),
            None => worst.push(case(unmeasured)),
        }
        is_cited = true;
    }
    is_cited
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_of_the_worst_runs_is_kept_and_a_missing_figure_is_worst() {
        let cost = |name: &str, size| Cost { name: name.to_owned(), size, found: String::new() };
        let mut worst = Vec::new();
        let runs = [(5, Some(1)), (9, None), (9, Some(7)), (2, None)];

        let cited = runs.iter().enumerate().map(|(run, (lost, away))| {
            keep_worst(&mut worst, &[cost("lost", Some(*lost)), cost("away", *away)], &run.to_string())
        });
        assert_eq!(Vec::from_iter(cited), [true, true, false, false]);

        let kept = worst.iter().map(|case| (case.cost.size, case.unmeasured_runs, case.repeat.as_str()));
        assert_eq!(Vec::from_iter(kept), [(Some(9), 0, "1"), (None, 2, "1")]);
    }

    #[test]
    fn faults_steps_and_the_end_keep_their_distances() {
        let text = "duration = '30s'\nfault = [{ at = '10s' }]\nfailover = [{ at = '12s' }]\nadmin = [{ at = '9s' }]";
        let delayed = |seed| {
            let mut file: Table = text.parse().unwrap();
            Rehearsal { spread: Span::from_secs(5), steps: "failover" }.delay(&mut file, seed);
            [&file["duration"], &file["fault"][0]["at"], &file["failover"][0]["at"], &file["admin"][0]["at"]]
                .map(|time| parse_span(time.as_str().unwrap()).unwrap().as_millis())
        };

        let [end, fault, step, admin] = delayed(1);
        assert_eq!([end - fault, step - fault, admin], [20_000, 2_000, 9_000]);
        assert!((10_000..=15_000).contains(&fault) && fault != delayed(2)[1]);
    }
}
