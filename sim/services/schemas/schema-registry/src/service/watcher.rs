//! Follows a registry and its clients through a run.

use std::sync::Arc;

use trial_node::{Pending, Span, Symptom, Time, TopicPartition};
use trial_run_record::{Account, ServiceRecord};
use trial_schema_formats::SchemaId;
use trial_serdes::{AwaitedSchema, SchemaLog};
use trial_service_api::{Findings, RunView, Service, ServiceNode, ServiceViolation, WatchedStep, Watcher};
use trial_workloads::ClientNode;

use super::logs::ClientLogs;
use super::promises::Promises;
use super::readers::Readers;
use super::record::RegistryRecord;
use super::{Registry, RegistryDeployment};
use crate::TOPIC;
use crate::node::{Event, Instance};
use crate::subject::DEFAULT_CONTEXT;

/// The time for which a real cluster's registry may deny an id before that counts as lost.
const FOLLOWER_LAG_MAX: Span = Span::from_secs(30);

#[derive(Clone)]
pub(super) struct RegistryWatcher {
    deployment: Arc<RegistryDeployment>,
    promises: Promises,
    logs: ClientLogs,
    /// False beside a real cluster, whose registry only the clients see.
    has_instances: bool,
    accounts: Vec<Account>,
    record: RegistryRecord,
}

impl RegistryWatcher {
    pub fn new(deployment: Arc<RegistryDeployment>) -> RegistryWatcher {
        RegistryWatcher {
            deployment,
            promises: Promises::default(),
            logs: ClientLogs::default(),
            has_instances: false,
            accounts: Vec::new(),
            record: RegistryRecord::default(),
        }
    }

    /// Returns true if a consumer that asks again may still get a schema.
    fn may_come(&self, run: &dyn RunView, id: SchemaId, awaited: &AwaitedSchema) -> bool {
        match (awaited.denied_at, id) {
            (None, _) => true,
            (Some(_), SchemaId::Number(id)) if self.has_instances => {
                healthy_instances(run).any(|it| has(it, id))
            }
            (Some(since), _) => run.now() < since + FOLLOWER_LAG_MAX,
        }
    }

    /// Returns true if a registry that has caught up lacks an id.
    fn is_gone(&self, run: &dyn RunView, id: SchemaId) -> bool {
        match id {
            SchemaId::Number(id) if self.has_instances => healthy_instances(run).any(|it| !has(it, id)),
            // A consumer that has stopped awaits nothing, though it never got the schema.
            _ => !self.logs.has_resolved(id) || awaited_schemas(run).any(|(_, awaited, _)| awaited == id),
        }
    }
}

impl Watcher for RegistryWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        let Some(instance) = node.downcast::<Instance>() else { return };
        self.has_instances = true;

        for event in &instance.events {
            match event {
                Event::Acknowledged(registration) => {
                    self.record.registered +=
                        u64::from(self.promises.acknowledged(at, instance, registration));
                }
                Event::Released(registration) => self.promises.released(registration),
                Event::Failed => self.record.failed += 1,
                Event::BecameLeader => {
                    self.promises.elected(at, &instance.host);
                    self.record.elections += 1;
                }
            }
        }
    }

    fn client_stepped(&mut self, step: &WatchedStep<'_>, workload: Option<&ClientNode>) {
        if let Some(log) = workload.and_then(SchemaLog::of) {
            self.logs.follow(step.at, step.host, log);
        }
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let end = run.log_ends().get(&TopicPartition::new(TOPIC, 0)).map(|ends| ends.high_watermark);
        let instances = healthy_instances(run).filter_map(|Instance { host, log, election, .. }| {
            if !log.is_loaded() {
                let summary = format!("{host} is still loading {TOPIC}");
                Some(log.holdup().explain(Pending::new(Symptom::ServiceStarting, summary)))
            } else if !election.member.is_stable() {
                let summary = format!("{host} is still electing a leader");
                Some(election.member.holdup().explain(Pending::new(Symptom::ServiceRebalancing, summary)))
            } else {
                (log.position() < end)
                    .then(|| Pending::new(Symptom::ServiceBehind, format!("{host} is behind in {TOPIC}")))
            }
        });

        let awaited = awaited_schemas(run).filter(|(_, id, awaited)| self.may_come(run, *id, awaited));
        let readers = awaited.map(|(host, id, awaited)| {
            let pending =
                Pending::new(Symptom::ServiceBehind, format!("{host} waits for the schema with the id {id}"));
            awaited.error.iter().fold(pending, Pending::because)
        });
        instances.chain(readers).collect()
    }

    fn violations(&mut self, run: &dyn RunView, is_drained: bool) -> Vec<ServiceViolation> {
        let RegistryWatcher { promises, logs, .. } = &*self;
        let table = &self.deployment.entry;
        let lost = healthy_instances(run).filter(|_| is_drained).find_map(|instance| promises.lost(instance));

        let mut findings = Vec::from_iter(promises.clash().into_iter().chain(lost));
        for finding in &mut findings {
            promises.tell_of_rivals(finding.violation.at, table, finding);
        }
        findings.extend(
            Readers { table, promises, logs, is_gone: &|id| is_drained && self.is_gone(run, id) }.findings(),
        );

        let (violations, accounts) = findings.into_iter().map(|it| (it.violation, it.account)).unzip();
        self.accounts = accounts;
        violations
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        let mut record = self.record.clone();
        self.logs.count(&mut record);
        Findings {
            expectations: self
                .deployment
                .expected
                .iter()
                .flat_map(|expected| record.judge(expected))
                .collect(),
            accounts: std::mem::take(&mut self.accounts),
            record: Some(ServiceRecord::new(Registry::MANIFEST.plural, record)),
            has_written: true,
            ..Findings::default()
        }
    }
}

/// Leaves out the instances that a fault never lets go.
fn healthy_instances(run: &dyn RunView) -> impl Iterator<Item = &Instance> {
    run.processes()
        .into_iter()
        .filter(|process| !process.is_struck)
        .filter_map(|process| process.node.downcast())
}

fn has(instance: &Instance, id: u32) -> bool {
    instance.state.with_id(DEFAULT_CONTEXT, id.cast_signed()).is_some()
}

/// Lists the schemas that consumers are asking for, each with the consumer's host.
fn awaited_schemas(run: &dyn RunView) -> impl Iterator<Item = (&str, SchemaId, &AwaitedSchema)> {
    run.healthy_clients().into_iter().flat_map(|(host, client)| {
        let awaited = SchemaLog::of(client).into_iter().flat_map(|log| &log.awaited);
        awaited.map(move |(id, awaited)| (host, *id, awaited))
    })
}
