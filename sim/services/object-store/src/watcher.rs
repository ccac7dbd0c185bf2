//! Counts the store's work, and holds its objects against the brokers' logs.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use trial_node::view::{BrokerView, ReplicaView};
use trial_node::{
    Disk, DiskError, NodeId, Offset, Pending, Property, Symptom, Time, TopicIdPartition, TopicPartition,
};
use trial_run_record::ServiceRecord;
use trial_service_api::{
    CauseScope, Findings, RunView, Service, ServiceNode, ServiceViolation, WatchedStep, Watcher,
};
use trial_sorted::SortedMap;
use trial_wire::Uuid;

use crate::ledger::{Copies, LOCAL_DELETION, Ledger, Print, REMOTE_COPY, REMOTE_DELETION};
use crate::node::{Event, Store};
use crate::outline::Outline;
use crate::{ObjectStore, StoreDeployment, StoreRecord};

#[derive(Clone)]
pub(crate) struct StoreWatcher {
    deployment: Arc<StoreDeployment>,
    judge: Judge,
}

#[derive(Clone, Default)]
struct Judge {
    now: Time,
    /// The partitions that are tiered now, with their names.
    ledgers: SortedMap<TopicIdPartition, (TopicPartition, Ledger)>,
    copies: SortedMap<TopicIdPartition, Copies>,
    /// Each object's size and batches.
    objects: SortedMap<String, (u64, Vec<Print>)>,
    /// The first violation of each property in each partition.
    violations: Vec<ServiceViolation>,
    record: StoreRecord,
}

/// Returns the partition of an object with records.
fn partition_of(key: &str) -> Option<TopicIdPartition> {
    let (topic_id, partition) = key.strip_suffix(".log")?.split('/').nth(1)?.split_once('-')?;
    Some(TopicIdPartition { topic_id: Uuid::try_parse(topic_id).ok()?, partition: partition.parse().ok()? })
}

impl Judge {
    fn store_stepped(&mut self, event: &Event) {
        match event {
            Event::Opened(objects) => {
                let before = Vec::from_iter(self.objects.keys().cloned());
                let found = SortedMap::from_iter(objects.iter().map(|(key, content)| (key, content)));
                for key in before.iter().filter(|key| !found.contains_key(key)) {
                    self.removed(key);
                }
                for (key, content) in found {
                    if !self.objects.contains_key(key) {
                        self.stored(key, content);
                    }
                }
            }
            Event::Put { key, part } => {
                self.record.puts += 1;
                self.record.bytes_in += part.len() as u64;
                self.record.uploaded += u64::from(partition_of(key).is_none());
                self.stored(key, &Outline::of(part));
            }
            Event::Got { bytes } => {
                self.record.gets += 1;
                self.record.bytes_out += *bytes as u64;
            }
            Event::Deleted { key } => {
                self.record.deletes += 1;
                self.removed(key);
            }
        }
    }

    fn stored(&mut self, key: &str, part: &Outline) {
        self.record.bytes += part.size;
        let (size, prints) = self.objects.entry(key.to_owned()).or_default();
        *size += part.size;
        let Some(tp) = partition_of(key) else { return };

        let mut wrong = part.is_damaged.then(|| format!("{key} has a damaged batch"));
        for &print in &part.prints {
            if self.ledgers.get(&tp).is_some_and(|(_, ledger)| ledger.contradicts(print)) {
                wrong.get_or_insert(format!(
                    "{key} has a batch at offset {} that was not committed",
                    print.last_offset
                ));
            }
            prints.push(print);
            *self.copies.entry(tp).or_default().entry(print).or_default() += 1;
        }
        self.report(REMOTE_COPY, tp, wrong);
    }

    fn removed(&mut self, key: &str) {
        let Some((size, prints)) = self.objects.remove(key) else { return };
        self.record.bytes -= size;
        let Some(tp) = partition_of(key) else { return };

        let copies = self.copies.entry(tp).or_default();
        let mut wrong = None;
        for print in prints {
            if let Some(count @ 2..) = copies.remove(&print) {
                copies.insert(print, count - 1);
            } else if let Some(node) = self.ledgers.get(&tp).and_then(|(_, ledger)| ledger.relying_on(print))
            {
                let offset = print.last_offset;
                wrong.get_or_insert(format!(
                    "{key} was deleted with offset {offset}, which broker {node} no longer has"
                ));
            }
        }
        self.report(REMOTE_DELETION, tp, wrong);
    }

    fn replica_changed(&mut self, broker: &dyn BrokerView, disk: &mut dyn Disk, tp: TopicIdPartition) {
        let Some(replica) = broker.replica(tp) else { return self.replica_gone(broker, tp) };
        if replica.leader
            && self.ledgers.get(&tp).is_none_or(|(_, ledger)| ledger.epoch <= replica.leader_epoch)
        {
            self.leader_changed(broker, disk, tp, replica);
        }
        if let Some(tiered) = replica.tiered {
            self.starts(broker.node_id(), tp, (tiered.earliest_offset, replica.log_start_offset));
        }
    }

    fn starts(&mut self, node: NodeId, tp: TopicIdPartition, (earliest, local): (Offset, Offset)) {
        let Some((name, ledger)) = self.ledgers.get_mut(&tp) else { return };
        let dropped = ledger.starts(node, (earliest, local), self.copies.entry(tp).or_default());
        let wrong = dropped.map(|Print { last_offset, .. }| {
            format!("broker {node} moved the local start of {name} to {local}, but the store lacks offset {last_offset}")
        });
        self.report(LOCAL_DELETION, tp, wrong);
    }

    fn leader_changed(
        &mut self,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        leader: ReplicaView<'_>,
    ) {
        let Some(tiered) = leader.tiered else { return drop(self.ledgers.remove(&tp)) };
        let (_, ledger) = self.ledgers.entry(tp).or_insert_with(|| {
            let name = TopicPartition { topic: leader.topic.clone(), partition: tp.partition };
            let mut ledger = Ledger::default();
            ledger.follow(leader.leader_epoch, leader.log_start_offset);
            (name, ledger)
        });
        if ledger.epoch < leader.leader_epoch {
            ledger.rewind(tiered.earliest_offset, leader.log_end_offset);
            ledger.follow(leader.leader_epoch, leader.log_start_offset);
        }
        ledger.upload_due = tiered.upload_due;

        if ledger.read_to < leader.high_watermark {
            let read = broker.batches(disk, tp, ledger.read_to, &mut |batch| {
                if batch.last_offset < leader.high_watermark {
                    ledger.commit(Print {
                        last_offset: batch.last_offset,
                        epoch: batch.leader_epoch,
                        crc: batch.crc,
                    });
                }
            });
            // The broker gives up a log that it cannot read, and the next leader's is read anew.
            if read.is_err() {
                self.ledgers.remove(&tp);
            }
        }
    }

    fn replica_gone(&mut self, broker: &dyn BrokerView, tp: TopicIdPartition) {
        let Some((_, ledger)) = self.ledgers.get_mut(&tp) else { return };
        ledger.forget_replica(broker.node_id());

        let mut exists = false;
        broker.partition(tp, &mut |_| exists = true);
        if !exists {
            self.ledgers.remove(&tp);
        }
    }

    fn report(&mut self, property: Property, tp: TopicIdPartition, evidence: Option<String>) {
        let Some(evidence) = evidence else { return };
        let causes = self
            .ledgers
            .get(&tp)
            .map_or(CauseScope::Nowhere, |(name, _)| CauseScope::Partition(name.clone()));
        if !self.violations.iter().any(|known| known.property == property && known.causes == causes) {
            self.violations.push(ServiceViolation {
                property,
                at: self.now,
                evidence: vec![evidence],
                causes,
            });
        }
    }
}

impl StoreWatcher {
    pub fn new(deployment: Arc<StoreDeployment>) -> StoreWatcher {
        StoreWatcher { deployment, judge: Judge::default() }
    }
}

impl Watcher for StoreWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        self.judge.now = at;
        if let Some(Store { event: Some(event), .. }) = node.downcast() {
            self.judge.store_stepped(event);
        }
    }

    fn broker_stepped(
        &mut self,
        step: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if step.other_cluster.is_some() {
            return Ok(());
        }

        self.judge.now = step.at;
        for tp in broker.changed_replicas() {
            self.judge.replica_changed(broker, disk, *tp);
        }
        Ok(())
    }

    /// The violations that it found along the way must count even if its cluster is lost later.
    fn follows_all_clusters(&self) -> bool {
        true
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let ledgers =
            self.judge.ledgers.iter().filter(|_| !run.is_lost() && self.deployment.catch_up.is_some());
        let none = Copies::new();
        let behind =
            ledgers.filter(|(tp, (_, ledger))| ledger.is_behind(self.judge.copies.get(tp).unwrap_or(&none)));
        let pending =
            |name| format!("the object store is behind in {name}, which has closed segments to upload");
        behind
            .map(|(_, (name, _))| Pending {
                partition: Some(name.clone()),
                ..Pending::new(Symptom::ServiceBehind, pending(name))
            })
            .collect()
    }

    fn violations(&mut self, _: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        std::mem::take(&mut self.judge.violations)
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        let Judge { record, objects, .. } = &mut self.judge;
        record.segments = objects.keys().filter_map(|key| partition_of(key)).count() as u64;
        record.request_dollars = self.deployment.table.price(record.puts, record.gets);
        Findings {
            expectations: self
                .deployment
                .expected
                .iter()
                .flat_map(|expected| record.judge(expected))
                .collect(),
            record: Some(ServiceRecord::new(ObjectStore::MANIFEST.plural, record.clone())),
            ..Findings::default()
        }
    }
}
