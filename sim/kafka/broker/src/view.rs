//! Gives observers read-only access to the broker between events.

use trial_log::UnifiedLog;
use trial_metadata::config::{broker_value, topic_value};
use trial_node::view::{
    AbortedTransactionView, BatchView, BrokerView, CoordinatorEntry, CoordinatorView, LogRecordView,
    MetadataView, OpenTransactionView, PartitionView, QuorumView, ReplicaView,
};
use trial_node::{Disk, DiskError, NodeId, Offset, TopicIdPartition, TopicPartition};
use trial_wire::{ErrorCode, TopicName};

use crate::Broker;

impl Broker {
    /// The broker's configs, with dynamic changes applied.
    pub fn effective_config(&self) -> &trial_metadata::BrokerConfig {
        &self.effective
    }

    /// The logs of all replicas, for observers that reopen them from a copy of the disk.
    pub fn logs(&self) -> impl Iterator<Item = &UnifiedLog> {
        self.replicas.logs()
    }

    /// Kafka's `ProducerIdCount` (KIP-847). A producer counts once for each replica that remembers it.
    pub fn producer_id_count(&self) -> usize {
        self.replicas.producer_id_count()
    }
}

impl BrokerView for Broker {
    fn node_id(&self) -> NodeId {
        self.config.node_id
    }

    fn config(&self, topic: Option<&TopicName>, name: &str) -> Option<String> {
        let properties = &self.published.static_config;
        let image = &self.published.image;
        let node = self.node_id();
        let value = match topic {
            Some(topic) => topic_value(properties, image, node, topic, name),
            None => broker_value(properties, image, node, name),
        };
        value.map(str::to_owned)
    }

    fn group_config(&self, group: &str, name: &str) -> Option<String> {
        self.published.image.group_config(group, name)
    }

    fn offline_log_dirs(&self) -> Vec<String> {
        let offline = self.replicas.directories().filter(|directory| !directory.online);
        offline.map(|directory| format!("/{}", directory.path)).collect()
    }

    fn changed_replicas(&self) -> &[TopicIdPartition] {
        self.replicas.changed()
    }

    fn replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        self.replicas.replica(tp)
    }

    fn lost_replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        self.replicas.lost_replica(tp)
    }

    fn log_folder(&self, tp: TopicIdPartition) -> Option<&str> {
        self.replicas.log_folder(tp)
    }

    fn awaits_isr_change(&self, tp: TopicIdPartition) -> bool {
        self.replicas.awaits_isr_change(tp)
    }

    fn joining_isr(&self, tp: TopicIdPartition) -> Option<NodeId> {
        self.replicas.joining_isr(tp)
    }

    fn batches(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError> {
        self.replicas.readable_log(tp).map_or(Ok(()), |log| log.batches(disk, from, each))
    }

    fn records(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Result<(), DiskError> {
        self.replicas.readable_log(tp).map_or(Ok(()), |log| log.records(disk, from, each))
    }

    fn control_type(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        offset: Offset,
    ) -> Result<Option<trial_wire::ControlType>, DiskError> {
        self.replicas.readable_log(tp).map_or(Ok(None), |log| log.control_type(disk, offset))
    }

    fn open_transactions(&self, tp: TopicIdPartition, each: &mut dyn FnMut(OpenTransactionView)) {
        if let Some(log) = self.replicas.readable_log(tp) {
            log.open_transactions(each);
        }
    }

    fn aborted_transactions(
        &self,
        _disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> Result<(), DiskError> {
        if let Some(log) = self.replicas.readable_log(tp) {
            log.aborted_transactions(from, to, each);
        }
        Ok(())
    }

    fn changed_coordinators(&self) -> &[TopicIdPartition] {
        &self.coordinators.changed
    }

    fn coordinator(&self, tp: TopicIdPartition) -> Option<CoordinatorView> {
        self.coordinators.view(tp)
    }

    fn coordinator_entries(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.coordinators.entries(tp, each);
    }

    fn coordinator_members(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.coordinators.members(tp, each);
    }

    fn quorum_changed(&self) -> bool {
        self.quorum_changed
    }

    fn quorum(&self) -> QuorumView {
        self.quorum.raft.quorum_view()
    }

    fn quorum_recovery_point(&self) -> Offset {
        self.quorum.raft.log().unified().recovery_point()
    }

    fn quorum_batches(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError> {
        self.quorum.raft.log().unified().batches(disk, from, each)
    }

    fn refused_marker(
        &self,
        tp: TopicIdPartition,
        transactional_id: &str,
    ) -> Option<&(TopicPartition, ErrorCode)> {
        self.coordinators.transactions.loaded(tp)?.refused_marker(transactional_id)
    }

    fn metadata(&self) -> MetadataView {
        MetadataView { offset: self.published.next_offset, digest: self.published.image.digest() }
    }

    fn fenced_brokers(&self) -> Vec<NodeId> {
        self.published.image.fenced_brokers()
    }

    fn broker_epoch(&self, broker: NodeId) -> Option<i64> {
        self.published.image.broker(broker).map(|registration| registration.broker_epoch)
    }

    fn partitions(&self, each: &mut dyn FnMut(PartitionView<'_>)) {
        for topic in self.published.image.topics().values() {
            for (&partition, state) in topic.partitions.iter() {
                each(topic.view(partition, state));
            }
        }
    }

    fn partitions_changed_since(&self, digest: u128) -> Option<&[TopicIdPartition]> {
        let (before, changed) = self.published.last_change.as_ref()?;
        (*before == digest).then_some(changed)
    }

    fn partition(&self, id: TopicIdPartition, each: &mut dyn FnMut(PartitionView<'_>)) {
        if let Some(topic) = self.published.image.topic(id.topic_id)
            && let Some(state) = topic.partitions.get(&id.partition)
        {
            each(topic.view(id.partition, state));
        }
    }

    fn led(
        &self,
        topics: &dyn Fn(&TopicName) -> bool,
        each: &mut dyn FnMut(PartitionView<'_>, ReplicaView<'_>),
    ) {
        for topic in self.published.image.topics().values().filter(|topic| topics(&topic.name)) {
            for (id, replica) in self.replicas.leader_views(topic.id) {
                let state = topic.partitions.get(&id.partition);
                if let Some(state) = state.filter(|state| state.leader_epoch == replica.leader_epoch) {
                    each(topic.view(id.partition, state), replica);
                }
            }
        }
    }

    fn hosted(&self, each: &mut dyn FnMut(PartitionView<'_>, ReplicaView<'_>)) {
        for (id, replica) in self.replicas.views() {
            if let Some(topic) = self.published.image.topic(id.topic_id)
                && let Some(state) = topic.partitions.get(&id.partition)
            {
                each(topic.view(id.partition, state), replica);
            }
        }
    }
}
