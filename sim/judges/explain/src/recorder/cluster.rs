//! Records the changes in what brokers show: metadata and logs.

use crate::{
    Append, Assignment, BatchId, BatchKind, ConfigSetting, Cut, Fact, HostIndex, Log, Offsets, PartitionIndex,
};
use trial_node::view::{BrokerView, MetadataView};
use trial_node::{Disk, DiskError, LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::TopicName;
use trial_world::HostId;

use super::{Recorder, slot};

/// The configs that explanations cite.
const TOPIC_CONFIGS: [&str; 7] = [
    "min.insync.replicas",
    "unclean.leader.election.enable",
    "flush.messages",
    "max.message.bytes",
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
];
const BROKER_CONFIGS: [&str; 2] = ["broker.session.timeout.ms", "replica.lag.time.max.ms"];
/// The most partitions of workload topics in a sample. The slider shows fewer.
const SAMPLED_PARTITIONS_MAX: usize = 100;
/// Samples are at least this fraction of the run apart.
const SAMPLES_PER_RUN: u64 = 60;

/// The state as last recorded, so that only changes become events.
#[derive(Clone, Default)]
pub(super) struct Known {
    pub(super) ids: SortedMap<TopicIdPartition, PartitionIndex>,
    metadata: MetadataView,
    assignments: SortedMap<TopicIdPartition, Assignment>,
    settings: SortedMap<(Option<TopicName>, &'static str), String>,
    brokers: Vec<KnownBroker>,
}

#[derive(Clone, Default)]
struct KnownBroker {
    controls: Option<LeaderEpoch>,
    replicas: SortedMap<TopicIdPartition, KnownReplica>,
}

#[derive(Clone, Copy, Default)]
struct KnownReplica {
    partition: Option<PartitionIndex>,
    log: Log,
    leads: Option<LeaderEpoch>,
    /// False until the running process has shown the replica.
    is_open: bool,
}

impl Recorder {
    pub(super) fn broker_stepped(
        &mut self,
        at: Time,
        host: HostIndex,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if broker.quorum_changed() {
            self.quorum(at, host, broker);
        }

        for &id in broker.changed_replicas() {
            let Some((partition, from)) = self.replica(at, host, broker, id) else { continue };
            broker.batches(disk, id, from, &mut |view| {
                let batch = self
                    .requests
                    .resends
                    .known_as(BatchId { crc: view.crc, timestamp: view.max_timestamp as u32 });
                let offsets = Offsets { first: view.base_offset, end: view.last_offset + 1 };
                let kind = match (view.control, view.transactional) {
                    (true, _) => BatchKind::Marker,
                    (false, true) => BatchKind::Transactional,
                    (false, false) => BatchKind::Plain,
                };

                let append =
                    Append { batch, offsets, epoch: view.leader_epoch, producer: view.producer_id, kind };
                self.push(at, host, Fact::Appended(partition, append));
            })?;
        }

        for &id in broker.changed_coordinators() {
            self.coordinator(at, host, broker, id);
        }
        Ok(())
    }

    /// Returns true if it is time for a sample in a run that lasts at least `duration`.
    pub fn wants_sample(&self, at: Time, duration: Span) -> bool {
        let since = at.since(self.samples.last().copied().unwrap_or_default());
        // A session can go on for days after its scenario, so its samples get ever rarer.
        let length = duration.max(at.since(Time::ZERO + duration).times(4));
        !self.is_full() && since >= Span::from_secs(1).max(Span(length.0 / SAMPLES_PER_RUN))
    }

    /// Records the current state of the running brokers.
    pub fn sample(&mut self, at: Time, brokers: &[(HostId, &dyn BrokerView)]) {
        self.samples.push(at);
        for &(host, broker) in brokers {
            self.quorum(at, HostIndex(host.0), broker);
        }
        for (id, assignment) in self.cluster.assignments.clone() {
            for &(host, broker) in
                brokers.iter().filter(|it| assignment.replicas.contains(&HostIndex(it.0.0)))
            {
                self.replica(at, HostIndex(host.0), broker, id);
                self.coordinator(at, HostIndex(host.0), broker, id);
            }
        }
    }

    pub(super) fn broker_down(&mut self, at: Time, host: HostIndex) {
        self.controls(at, host, None);
        for replica in self.broker(host).replicas.values_mut() {
            (replica.is_open, replica.leads) = (false, None);
        }
    }

    fn broker(&mut self, host: HostIndex) -> &mut KnownBroker {
        slot(&mut self.cluster.brokers, host.0 as usize)
    }

    fn controls(&mut self, at: Time, host: HostIndex, epoch: Option<LeaderEpoch>) {
        if std::mem::replace(&mut self.broker(host).controls, epoch) != epoch {
            self.push(at, host, Fact::Controls(epoch));
        }
    }

    fn quorum(&mut self, at: Time, host: HostIndex, broker: &dyn BrokerView) {
        let quorum = broker.quorum();
        let metadata = broker.metadata();
        self.controls(at, host, quorum.is_leader.then_some(quorum.epoch));
        if metadata.offset > self.cluster.metadata.offset
            && std::mem::replace(&mut self.cluster.metadata, metadata).digest != metadata.digest
        {
            self.metadata(at, broker);
        }
    }

    /// Records the newest committed metadata.
    fn metadata(&mut self, at: Time, broker: &dyn BrokerView) {
        self.settings(at, broker, None, &BROKER_CONFIGS);

        let mut before = std::mem::take(&mut self.cluster.assignments);
        let mut changes = Vec::new();
        let mut count = 0;
        broker.partitions(&mut |view| {
            if !self.is_full() && !trial_coordinator::is_of_brokers(view.topic) {
                count += 1;
                if count > SAMPLED_PARTITIONS_MAX {
                    return;
                }
            }
            if view.id.partition == 0 {
                self.settings(at, broker, Some(view.topic), &TOPIC_CONFIGS);
            }

            let hosts = |nodes: &[NodeId]| nodes.iter().map(|node| self.node(*node)).collect();
            let [replicas, isr, elr] = [view.replicas, view.isr, view.elr].map(hosts);
            let leader = self.nodes.get(&view.leader).copied();
            let assignment = Assignment { leader, epoch: view.leader_epoch, replicas, isr, elr };
            if before.remove(&view.id).as_ref() != Some(&assignment) {
                changes
                    .push(Fact::Assigned(self.identified(view.id, view.topic), Box::new(assignment.clone())));
            }
            self.cluster.assignments.insert(view.id, assignment);
        });

        let deletions: Vec<Fact> = before.keys().map(|id| Fact::Deleted(self.cluster.ids[id])).collect();
        for fact in deletions.into_iter().chain(changes) {
            self.push(at, HostIndex::NONE, fact);
        }
    }

    fn settings(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        topic: Option<&TopicName>,
        names: &[&'static str],
    ) {
        for &name in if self.is_full() { names } else { &[] } {
            let Some(value) = broker.config(topic, name) else { continue };
            if self.cluster.settings.insert((topic.cloned(), name), value.clone()).as_ref() != Some(&value) {
                let setting =
                    ConfigSetting { topic: topic.map(|it| it.to_string()), name: name.to_owned(), value };
                self.push(at, HostIndex::NONE, Fact::Configured(Box::new(setting)));
            }
        }
    }

    fn identified(&mut self, id: TopicIdPartition, topic: &TopicName) -> PartitionIndex {
        if let Some(index) = self.cluster.ids.get(&id) {
            return *index;
        }
        let index = self.partition_of(topic, id.partition);
        *self.cluster.ids.entry(id).or_insert(index)
    }

    /// Records a replica's changes. If it is a leader that has appended, returns the first new offset.
    fn replica(
        &mut self,
        at: Time,
        host: HostIndex,
        broker: &dyn BrokerView,
        id: TopicIdPartition,
    ) -> Option<(PartitionIndex, Offset)> {
        let view = broker.replica(id)?;
        let log = Log {
            start: view.log_start_offset,
            end: view.log_end_offset,
            high_watermark: view.high_watermark,
            last_stable: view.last_stable_offset,
            flushed: view.recovery_point,
        };

        let known = self.broker(host).replicas.entry(id).or_default();
        let now =
            KnownReplica { log, leads: view.leader.then_some(view.leader_epoch), is_open: true, ..*known };
        let before = std::mem::replace(known, now);
        let partition = before.partition.unwrap_or_else(|| {
            let partition = self.identified(id, view.topic);
            self.broker(host).replicas.insert(id, KnownReplica { partition: Some(partition), ..now });
            partition
        });

        if log.end < before.log.end {
            let removed = Offsets { first: log.end, end: before.log.end };
            let cut = Cut { removed, flushed: before.log.flushed, at_restart: !before.is_open };
            self.push(at, host, Fact::Cut(partition, cut));
        }
        if view.leader && now.leads != before.leads {
            self.push(at, host, Fact::Leads(partition, view.leader_epoch, log.end.min(before.log.end)));
        }
        if log != before.log || !before.is_open {
            self.push(at, host, Fact::Log(partition, log));
        }

        (view.leader && log.end > before.log.end).then_some((partition, before.log.end))
    }
}
