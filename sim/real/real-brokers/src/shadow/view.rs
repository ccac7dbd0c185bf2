//! Shows a shadow to the checkers as they see a simulated broker.
//!
//! State that is only in the JVM's memory is empty here. `Insight` in the checkers lists the properties that do without it.

use trial_coordinator::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use trial_metadata::config::{broker_value, topic_value};
use trial_node::view::{
    AbortedTransactionView, BatchView, BrokerView, CoordinatorEntry, CoordinatorKind, CoordinatorView,
    LogRecordView, MetadataView, OpenTransactionView, PartitionView, QuorumView, ReplicaView,
};
use trial_node::{Disk, DiskError, LeaderEpoch, NodeId, Offset, TopicIdPartition};
use trial_wire::{ControlType, TopicName};

use super::{Shadow, Stage};

type Read<T = ()> = Result<T, DiskError>;

impl Shadow {
    fn is_of_topic(&self, tp: TopicIdPartition, name: &str) -> bool {
        self.image.topic(tp.topic_id).is_some_and(|topic| topic.name.as_str() == name)
    }

    fn read(
        &self,
        tp: TopicIdPartition,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Read {
        let read = self.replicas.get(&tp).map_or(Ok(()), |replica| replica.log.records(from, to, each));
        read.map_err(|error| DiskError::Failed {
            path: self.folders.links.display().to_string(),
            what: error.to_string(),
        })
    }
}

impl BrokerView for Shadow {
    fn node_id(&self) -> NodeId {
        self.node
    }

    fn changed_replicas(&self) -> &[TopicIdPartition] {
        if self.stage >= Stage::HasAllLogs { &self.changed } else { &[] }
    }

    fn replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        let replica = self.replicas.get(&tp).filter(|_| self.stage >= Stage::HasAllLogs)?;
        let state = self.image.partition(tp).filter(|state| state.replicas.contains(&self.node))?;
        // Until it registers, the controller cannot know what the restart has cost it.
        let is_mistaken =
            self.stage < Stage::Registered && state.isr.iter().chain(&state.elr).any(|it| *it == self.node);

        Some(ReplicaView {
            topic: &self.image.topic(tp.topic_id)?.name,
            leader: replica.term.is_some(),
            leader_epoch: if is_mistaken { LeaderEpoch::NONE } else { state.leader_epoch },
            isr: if replica.term.is_some() { &replica.isr } else { &[] },
            log_start_offset: replica.log_start,
            tiered: None,
            log_end_offset: replica.log.end(),
            high_watermark: replica.high_watermark,
            last_stable_offset: replica.log_start,
            recovery_point: replica.log.flushed,
            truncations: replica.log.truncations,
            compacted: replica.may_be_compacted,
        })
    }

    fn batches(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Read {
        // Kafka's group coordinator gives each transactional batch the sequence 0, which nobody checks.
        let has_sequences = !self.is_of_topic(tp, CONSUMER_OFFSETS);
        for batch in self.replicas.get(&tp).into_iter().flat_map(|replica| replica.log.batches(from)) {
            each(if has_sequences {
                batch
            } else {
                BatchView { base_sequence: -1, last_sequence: -1, ..batch }
            });
        }
        Ok(())
    }

    fn records(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Read {
        self.read(tp, from, Offset(i64::MAX), each)
    }

    fn control_type(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        offset: Offset,
    ) -> Read<Option<ControlType>> {
        let mut kind = None;
        self.read(tp, offset, offset + 1, &mut |record| {
            kind = record.key.and_then(|key| ControlType::of_key(key).ok())
        })?;
        Ok(kind)
    }

    fn coordinator(&self, tp: TopicIdPartition) -> Option<CoordinatorView> {
        let replica = self.replicas.get(&tp).filter(|_| self.is_of_topic(tp, TRANSACTION_STATE))?;
        let (leader_epoch, applied) = match self.stage {
            // A restarted leader sends the markers of all decisions in its log, even while its registration is refused.
            Stage::HasAllLogs => {
                let state = self.image.partition(tp).filter(|state| state.leader == self.node)?;
                (state.leader_epoch, replica.log.end())
            }
            _ => replica.applied(self.node)?,
        };
        Some(CoordinatorView { kind: CoordinatorKind::Transaction, leader_epoch, applied })
    }

    fn quorum_changed(&self) -> bool {
        self.has_quorum_changed
    }

    fn quorum(&self) -> QuorumView {
        self.quorum.view
    }

    fn quorum_recovery_point(&self) -> Offset {
        self.quorum.log.flushed
    }

    fn quorum_batches(&self, _: &mut dyn Disk, from: Offset, each: &mut dyn FnMut(BatchView)) -> Read {
        self.quorum.log.batches(from).for_each(each);
        Ok(())
    }

    fn metadata(&self) -> MetadataView {
        MetadataView { offset: self.applied, digest: self.image.digest() }
    }

    fn config(&self, topic: Option<&TopicName>, name: &str) -> Option<String> {
        let value = match topic {
            Some(topic) => topic_value(&self.config, &self.image, self.node, topic, name),
            None => broker_value(&self.config, &self.image, self.node, name),
        };
        value.map(str::to_owned)
    }

    fn group_config(&self, group: &str, name: &str) -> Option<String> {
        self.image.group_config(group, name)
    }

    fn fenced_brokers(&self) -> Vec<NodeId> {
        self.image.fenced_brokers()
    }

    fn broker_epoch(&self, broker: NodeId) -> Option<i64> {
        self.image.broker(broker).map(|it| it.broker_epoch)
    }

    fn partitions(&self, each: &mut dyn FnMut(PartitionView<'_>)) {
        for topic in self.image.topics().values() {
            topic.partitions.iter().for_each(|(partition, state)| each(topic.view(*partition, state)));
        }
    }

    fn partition(&self, id: TopicIdPartition, each: &mut dyn FnMut(PartitionView<'_>)) {
        if let Some((topic, state)) = self.image.topic(id.topic_id).zip(self.image.partition(id)) {
            each(topic.view(id.partition, state));
        }
    }

    fn lost_replica(&self, _: TopicIdPartition) -> Option<ReplicaView<'_>> {
        None
    }

    fn log_folder(&self, _: TopicIdPartition) -> Option<&str> {
        None
    }

    fn awaits_isr_change(&self, _: TopicIdPartition) -> bool {
        false
    }

    fn joining_isr(&self, _: TopicIdPartition) -> Option<NodeId> {
        None
    }

    fn open_transactions(&self, _: TopicIdPartition, _: &mut dyn FnMut(OpenTransactionView)) {}

    fn aborted_transactions(
        &self,
        _: &mut dyn Disk,
        _: TopicIdPartition,
        _: Offset,
        _: Offset,
        _: &mut dyn FnMut(AbortedTransactionView),
    ) -> Read {
        Ok(())
    }

    fn changed_coordinators(&self) -> &[TopicIdPartition] {
        &[]
    }

    fn coordinator_entries(&self, _: TopicIdPartition, _: &mut dyn FnMut(CoordinatorEntry<'_>)) {}

    fn offline_log_dirs(&self) -> Vec<String> {
        Vec::new()
    }
}
