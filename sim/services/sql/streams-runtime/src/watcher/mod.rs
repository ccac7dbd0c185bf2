//! Follows the queries of a run: waits for them to catch up, audits them, and reports.

mod differences;
mod expected_rows;
mod figures;
mod mishandled;
mod pending;
mod progress;
mod promise;
mod results;
mod rows;
mod suspects;

use std::sync::Arc;

use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Pending, Time, TopicPartition};
use trial_run_record::ServiceRecord;
use trial_run_record::promise::Stage;
use trial_service_api::{
    CauseScope, Findings, GroupProgress, PassedOver, RunView, RunningProcess, Service, ServiceNode,
    ServiceViolation, WatchOptions, WatchedStep, Watcher,
};

use crate::audit::{Audit, Ending};
use crate::report::QueryRecords;
use crate::service::{Queries, QueryDeployment};
use crate::{Instance, PullStats, QueryNode, TaskRole, TaskView};
use figures::QueryFigures;

#[derive(Clone)]
pub(crate) struct QueryWatcher {
    queries: Arc<QueryDeployment>,
    options: WatchOptions,
    audit: Audit,
    figures: QueryFigures,
}

impl QueryWatcher {
    pub fn new(queries: Arc<QueryDeployment>, options: WatchOptions) -> QueryWatcher {
        let mut audit = Audit::default();
        for application in queries.applications() {
            audit.watch(&application.plan, &application.settings);
        }
        QueryWatcher { queries, options, audit, figures: QueryFigures::default() }
    }
}

impl Watcher for QueryWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        if let Some(node) = node.downcast() {
            self.audit.node_stepped(at, node);
        }
    }

    fn broker_stepped(
        &mut self,
        _: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        self.audit.broker_stepped(broker, disk)
    }

    fn sample(&mut self, run: &dyn RunView) {
        if self.figures.is_due(run.now()) {
            self.figures.sample(run);
        }
    }

    fn progress(&self, run: &dyn RunView) -> Vec<GroupProgress> {
        progress::of_queries(&self.queries, run)
    }

    fn hosts_reading(&self, run: &dyn RunView, partition: &TopicPartition) -> Vec<String> {
        let reads = |task: &TaskView| {
            task.role != TaskRole::Standby && task.inputs.iter().any(|input| input.tp == *partition)
        };
        let views = run.processes().into_iter().flat_map(instances).map(Instance::view);
        views.filter(|view| view.tasks.iter().any(reads)).map(|view| view.name).collect()
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let ends = run.log_ends();
        let instances = healthy_instances(run);
        let under_way =
            self.queries.applications().filter_map(|it| pending::of_application(it, &instances, &ends));
        under_way.chain(self.queries.entries().filter_map(|query| pending::abandoned(query, run))).collect()
    }

    /// Compares the results with their input. Most of that needs a run that has drained.
    fn violations(&mut self, run: &dyn RunView, drained: bool) -> Vec<ServiceViolation> {
        let clients = self.queries.entries().flat_map(|query| query.pull_clients());
        self.audit.finish(&Ending {
            pulls: clients.filter_map(|(host, _)| pull_stats(run, &host)).collect(),
            instances: healthy_instances(run),
            drained,
            partitions_fixed: !run.may_add_partitions(),
            may_be_removed: &|partition, offset| run.may_be_removed(partition, offset),
        });

        let mut violations = Vec::new();
        for outcome in self.audit.outcomes() {
            violations.extend(outcome.violations.iter().map(|(property, what)| ServiceViolation {
                causes: CauseScope::Group(outcome.application.clone()),
                property: (*property).into(),
                at: run.now(),
                evidence: vec![format!("query {}: {what}", outcome.application)],
            }));
        }
        violations
    }

    fn stages(&self, run: &dyn RunView) -> Vec<Stage> {
        let stages = self.queries.entries().flat_map(|query| {
            let results = query.program.applications.iter().zip(self.outcomes(query));
            results.map(|(application, outcome)| promise::stage(query, application, outcome, run))
        });
        stages.collect()
    }

    fn passed_over(&self, _run: &dyn RunView) -> Vec<PassedOver> {
        let mut passed = Vec::new();
        for query in self.queries.entries() {
            for (application, outcome) in query.program.applications.iter().zip(self.outcomes(query)) {
                passed.extend(promise::passed_over(query, application, outcome));
            }
        }
        passed
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        self.figures.sample(run);
        let records = QueryRecords(self.records(run));
        let (expectations, accounts) = self.expectations(run);
        Findings {
            expectations,
            accounts,
            kinder_defaults: self.kinder_defaults(run),
            reservations: [self.reservations(), self.remarks(run)].concat(),
            mishandled: self.mishandled(run.now()),
            record: (!records.0.is_empty()).then(|| ServiceRecord::new(Queries::MANIFEST.plural, records)),
            has_written: true,
            losses: Vec::new(),
        }
    }
}

fn instances(process: RunningProcess<'_>) -> &[Instance] {
    process.node.downcast().map_or(&[], QueryNode::instances)
}

/// Leaves out the instances that a fault never lets go.
fn healthy_instances(run: &dyn RunView) -> Vec<&Instance> {
    run.processes().into_iter().filter(|process| !process.is_struck).flat_map(instances).collect()
}

fn pull_stats<'a>(run: &'a dyn RunView, host: &str) -> Option<&'a PullStats> {
    let process = run.processes().into_iter().find(|process| process.host == host)?;
    process.node.downcast::<QueryNode>()?.pulls()
}
