//! `[[failover]]` as a service of scenarios.

use std::any::Any;
use std::sync::Arc;

use trial_node::{Property, Span};
use trial_run_record::SettingEdit;
use trial_service_api::{
    Deployment, Inventory, Manifest, Original, PlacedWorkload, Problem, Process, Remedy, ScenarioView,
    Service, ServiceSuspect, Spanned, WatchOptions, Watcher,
};
use trial_text::quantity::format_span;

use crate::client::Residence;
use crate::directory::{self, DirectoryAddress};
use crate::plan::Plan;
use crate::record::FailoverRecord;
use crate::table::{ExpectedFailover, FailoverStep, Offsets};
use crate::watch::{FailoverWatcher, ORDER, PROPERTIES, SKIP};

/// Moves a scenario's clients between its clusters. It is deployed in the first, after the mirrors and the directory.
#[derive(Clone, Copy, Debug)]
pub struct Failovers;

impl Service for Failovers {
    type Entry = FailoverStep;
    type Expected = ExpectedFailover;

    const MANIFEST: Manifest = Manifest {
        properties: PROPERTIES,
        is_between_clusters: true,
        costs: |record| record.figures().as_ref().map(FailoverRecord::costs).unwrap_or_default(),
        ..Manifest::new("failover", "failovers")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<FailoverStep>>,
        expected: Vec<ExpectedFailover>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        let Some(first) = entries.first() else {
            return Err(Problem::new(
                0,
                "failovers",
                "there is no failover to expect anything of; add [[failover]]",
            ));
        };
        let is_elsewhere = scenario.clusters().first().is_some_and(|it| scenario.cluster_name() != Some(it));
        if is_elsewhere {
            let what = "failover: `from` and `to` name its clusters; remove `cluster`";
            return Err(Problem::new(first.span().start, "cluster", what));
        }

        let directory = directory::address(scenario);
        let plan = Arc::new(Plan::new(entries, scenario, directory.is_some())?);
        Ok(Box::new(FailoverDeployment { plan, expected, directory }))
    }
}

/// Finds the scenario's plan.
pub(crate) fn plan_of(scenario: &dyn ScenarioView) -> Option<Arc<Plan>> {
    let (_, deployment) = scenario.deployments(Failovers::MANIFEST.table).pop()?;
    Some(Arc::clone(&(&*deployment as &dyn Any).downcast_ref::<FailoverDeployment>()?.plan))
}

#[derive(Debug)]
pub(crate) struct FailoverDeployment {
    pub plan: Arc<Plan>,
    pub expected: Vec<ExpectedFailover>,
    pub directory: Option<DirectoryAddress>,
}

impl FailoverDeployment {
    fn placed_workloads(&self) -> Vec<PlacedWorkload> {
        let clusters = &self.plan.topology.clusters;
        let mut placed = Vec::new();
        for (index, route) in self.plan.routes.iter().enumerate().filter(|(_, route)| route.stays.len() > 1) {
            for &cluster in route.hosts.keys() {
                let directory = self.directory.clone();
                let residence = Residence { plan: Arc::clone(&self.plan), route: index, cluster, directory };
                placed.push(PlacedWorkload {
                    home: clusters[route.stays[0].cluster].clone(),
                    index: route.index,
                    cluster: clusters[cluster].clone(),
                    workload: residence.workload(),
                });
            }
        }
        placed
    }

    /// Lists the settings of one step that can cause a violation.
    pub fn suspects_of(&self, index: usize) -> Vec<ServiceSuspect> {
        let step = &self.plan.steps[index];
        let entry = &step.entry;
        let to = self.plan.topology.name(step.to);
        let number = if self.plan.steps.len() == 1 { String::new() } else { format!("{}.", index + 1) };
        let key = |field: &str| format!("failover.{number}{field}");
        let suspect = |field: &str, value: &str, effect: String, property: Property, remedy: &str, price| {
            ServiceSuspect {
                setting: format!("{}={value}", key(field)),
                effect,
                properties: vec![property],
                remedies: vec![Remedy { setting: SettingEdit::new(key(field), remedy), price }],
            }
        };

        let mut suspects = Vec::new();
        if entry.planned && !entry.catch_up {
            let effect = format!("let writes begin on {to} before the mirror and the groups had caught up");
            suspects.push(suspect("catch_up", "false", effect, ORDER, "true", "writes stop for longer"));
        }
        if !step.moves() || entry.catches_up() {
            return suspects;
        }

        let price = "the groups read more records again";
        let has_checkpoints = self.plan.topology.checkpoints(step.from, step.to).is_some();
        match entry.offsets {
            Offsets::Synced => {
                let effect = format!("left a partition without an offset on {to} to auto.offset.reset");
                let remedy = if has_checkpoints { "checkpoints" } else { "timestamp" };
                suspects.push(suspect("offsets", "synced", effect, SKIP, remedy, price));
            }
            Offsets::Timestamp if entry.rewind < entry.at => {
                let [given, whole] = [entry.rewind, entry.at].map(format_span);
                let effect =
                    "did not reach back to the oldest record that a group had yet to read".to_owned();
                suspects.push(suspect("rewind", &given, effect, SKIP, &whole, price));
            }
            Offsets::Timestamp | Offsets::Checkpoints => {}
        }
        suspects
    }

    fn wrong_expectation(&self, expected: &ExpectedFailover) -> Option<String> {
        let steps = &self.plan.steps;
        if let Some(step) = expected.step.filter(|step| !(1..=steps.len()).contains(step)) {
            return Some(format!("step = {step}: must be from 1 to {}", steps.len()));
        }

        let covered =
            || steps.iter().zip(1..).filter(|(_, it)| expected.covers_step(*it)).map(|(step, _)| step);
        let is_unknown = |topic: &&String| !covered().any(|step| step.topics().contains(topic.as_str()));
        if let Some(topic) = expected.topic.as_ref().filter(is_unknown) {
            return Some(format!("no such step concerns the topic {topic:?}"));
        }
        let group =
            expected.group.as_ref().filter(|it| !covered().any(|step| step.groups.contains_key(*it)))?;
        Some(format!("no such step concerns the group {group:?}"))
    }
}

impl Deployment for FailoverDeployment {
    fn inventory(&self) -> Inventory {
        Inventory { workloads: self.placed_workloads(), ..Inventory::default() }
    }

    fn fails_over(&self, cluster: &str, topic: &str) -> bool {
        // A step does not count what its clients write after they have come back.
        let own = self.plan.topology.find(cluster);
        let moves = self.plan.steps.iter().filter(|step| step.moves() && step.topics().contains(topic));
        let last = moves
            .filter(|step| [Some(step.from), Some(step.to)].contains(&own))
            .max_by_key(|step| step.entry.at);
        last.is_some_and(|step| Some(step.from) == own)
    }

    /// Only an unplanned step is rehearsed.
    fn rehearsal_spread(&self) -> Option<Span> {
        let steps = &self.plan.steps;
        steps.iter().any(|step| !step.entry.planned).then(|| steps[0].entry.spread)
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let from = scenario.source().find("[expect").unwrap_or(0);
        let mistakes = self.expected.iter().filter_map(|expected| self.wrong_expectation(expected));
        mistakes.map(|what| Problem::new(from, "failovers", format!("expect.failovers: {what}"))).collect()
    }

    fn originals(&self, _: &dyn ScenarioView) -> Result<Vec<Original>, String> {
        Ok(Vec::new())
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        Vec::new()
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(FailoverWatcher::new(self))
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        (0..self.plan.steps.len()).flat_map(|step| self.suspects_of(step)).collect()
    }
}
