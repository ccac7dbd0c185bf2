//! Holds a registry to what it has told its clients, whether those are the scenario's or real ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use trial_node::{Pending, Property, PropertyInfo, ServiceProperty, Symptom, Time, TopicPartition};
use trial_reports::layout::{Block, Section, Summary};
use trial_reports::{Expectation, Presentation, RunRecord, ServiceRecord, Subject, draw::TimeAxis};
use trial_service::{CauseScope, Findings, RunView, Service, ServiceNode, ServiceViolation, Watcher};
use trial_text::format::counted;

use super::Registry;
use super::table::ExpectedRegistry;
use crate::TOPIC;
use crate::api::Registration;
use crate::node::{Event, Instance};

const SCHEMA_ID: Property = Property::Service(&ServiceProperty {
    name: "schema-id",
    harm: "a registry gave one id to two schemas",
    rank: 0,
    caused_like: Property::LostWrite,
});

const LOST_SCHEMA: Property = Property::Service(&ServiceProperty {
    name: "lost-schema",
    harm: "an acknowledged schema was lost",
    rank: 1,
    caused_like: Property::LostWrite,
});

pub(super) const PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        property: SCHEMA_ID,
        about: "A registry never acknowledges two different schemas with one id in one context, unless a client has \
                deleted the first for good.",
        source: "Confluent Schema Registry documentation, Schema ID Allocation",
    },
    PropertyInfo {
        property: LOST_SCHEMA,
        about: "Once a registry has caught up, each instance has every acknowledged schema under its subject, version \
                and id, unless a client has deleted it for good.",
        source: "Confluent Schema Registry documentation, Kafka Backend",
    },
];

pub(super) struct RegistryWatcher {
    expected: Vec<ExpectedRegistry>,
    /// The acknowledged schemas that nobody has asked to remove, by context and id.
    promised: BTreeMap<(String, i32), Vec<Promise>>,
    /// A follower that is behind may acknowledge these again.
    released: BTreeSet<Registration>,
    /// The first id with two schemas. Later ones mostly have the same cause.
    clash: Option<ServiceViolation>,
    record: RegistryRecord,
}

/// The first acknowledgement of a version.
struct Promise {
    registration: Registration,
    host: String,
    at: Time,
}

/// The figures of a scenario's registry.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RegistryRecord {
    /// The number of versions that it acknowledged.
    pub registered: u64,
    /// The number of requests that it answered with a server error.
    pub failed: u64,
    /// The number of times that an instance became the leader.
    pub elections: u64,
}

impl RegistryWatcher {
    pub fn new(expected: Vec<ExpectedRegistry>) -> RegistryWatcher {
        RegistryWatcher {
            expected,
            promised: BTreeMap::new(),
            released: BTreeSet::new(),
            clash: None,
            record: RegistryRecord::default(),
        }
    }

    fn promises(&mut self, registration: &Registration) -> &mut Vec<Promise> {
        self.promised.entry((registration.key.subject.context.clone(), registration.id)).or_default()
    }

    fn acknowledged(&mut self, new: Promise) {
        let is_released = self.released.contains(&new.registration);
        let promises = self.promises(&new.registration);
        if is_released || promises.iter().any(|old| old.registration == new.registration) {
            return;
        }

        let other = promises.iter().find(|old| old.registration.guid != new.registration.guid);
        let clash = other.map(|old| ServiceViolation {
            property: SCHEMA_ID,
            at: new.at,
            evidence: vec![old.told(), new.told()],
            causes: CauseScope::Partition(TopicPartition::new(TOPIC, 0)),
        });
        promises.push(new);
        self.clash = self.clash.take().or(clash);
        self.record.registered += 1;
    }

    /// Finds the schemas that an instance lacks, and names the earliest.
    fn lost(&self, instance: &Instance) -> Option<ServiceViolation> {
        let is_lost = |promise: &&Promise| {
            let Registration { key, id, guid } = &promise.registration;
            instance.store.state.version(key).is_none_or(|found| found.id != *id || found.guid != *guid)
        };
        let lost = Vec::from_iter(self.promised.values().flatten().filter(is_lost));
        let first = lost.iter().min_by_key(|promise| promise.at)?;

        let total = format!(
            "{} lacks {}, of which this is the first",
            instance.host,
            counted(lost.len() as u64, "acknowledged schema")
        );
        Some(ServiceViolation {
            property: LOST_SCHEMA,
            at: first.at,
            evidence: vec![first.told(), total],
            causes: CauseScope::Partition(TopicPartition::new(TOPIC, 0)),
        })
    }
}

impl Promise {
    fn told(&self) -> String {
        let Promise { registration: Registration { key, id, .. }, host, at } = self;
        format!("at {}, {host} gave the id {id} to {key}", at.in_words())
    }
}

impl Watcher for RegistryWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        let Some(Instance { host, events, .. }) = node.downcast() else { return };
        for event in events {
            match event {
                Event::Acknowledged(registration) => {
                    self.acknowledged(Promise { registration: registration.clone(), host: host.clone(), at });
                }
                Event::Released(registration) => {
                    self.promises(registration).retain(|promise| promise.registration != *registration);
                    self.released.insert(registration.clone());
                }
                Event::Failed => self.record.failed += 1,
                Event::BecameLeader => self.record.elections += 1,
            }
        }
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let end = run.log_ends().get(&TopicPartition::new(TOPIC, 0)).map(|ends| ends.high_watermark);
        let pending = healthy_instances(run).filter_map(|Instance { host, store, election, .. }| {
            if !store.is_loaded() {
                let summary = format!("{host} is still loading {TOPIC}");
                Some(Pending::new(Symptom::ServiceStarting, summary).remarking(store.holdup()))
            } else if !election.is_stable() {
                let summary = format!("{host} is still electing a leader");
                Some(Pending::new(Symptom::ServiceRebalancing, summary).remarking(election.holdup()))
            } else {
                (store.position() < end)
                    .then(|| Pending::new(Symptom::ServiceBehind, format!("{host} is behind in {TOPIC}")))
            }
        });
        pending.collect()
    }

    fn violations(&mut self, run: &dyn RunView, is_drained: bool) -> Vec<ServiceViolation> {
        let lost = healthy_instances(run).filter(|_| is_drained).find_map(|instance| self.lost(instance));
        self.clash.iter().cloned().chain(lost).collect()
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        Findings {
            expectations: self.expected.iter().flat_map(|expected| self.record.judge(expected)).collect(),
            record: Some(ServiceRecord::new(Registry::MANIFEST.plural, self.record.clone())),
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

impl RegistryRecord {
    fn judge(&self, expected: &ExpectedRegistry) -> impl Iterator<Item = Expectation> + use<> {
        let judge = |bound: Option<u64>, found: u64, holds: fn(&u64, &u64) -> bool, claim: &str, noun| {
            bound.map(|bound| Expectation {
                what: format!("the registry {claim} {}", counted(bound, noun)),
                met: holds(&found, &bound),
                found: counted(found, noun),
                subject: Subject::Other,
            })
        };
        let all = [
            judge(expected.registered_min, self.registered, u64::ge, "acknowledges at least", "version"),
            judge(expected.failed_max, self.failed, u64::le, "fails at most", "request"),
            judge(expected.elections_min, self.elections, u64::ge, "elects a leader at least", "time"),
        ];
        all.into_iter().flatten()
    }

    fn in_words(&self) -> String {
        let RegistryRecord { registered, failed, elections } = *self;
        format!(
            "{} acknowledged, {} failed, {}",
            counted(registered, "version"),
            counted(failed, "request"),
            counted(elections, "election")
        )
    }
}

impl Presentation for RegistryRecord {
    fn summarize(&self, summary: &mut Summary) {
        summary.line("registry", self.in_words());
    }

    fn sections(&self, _: &RunRecord, _: TimeAxis) -> Vec<Section> {
        vec![Section::new(
            "registry",
            "Schema registry",
            vec![Block::paragraph(format!("{}.", self.in_words()))],
        )]
    }
}
