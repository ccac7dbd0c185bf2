//! A fake broker whose state is set directly by tests and need not be consistent.

use std::cell::Cell;

use bytes::Bytes;
use trial_coordinator::Coordinator;
use trial_coordinator::transaction::TransactionCoordinator;
use trial_node::view::{
    AbortedTransactionView, BatchView, BrokerView, CoordinatorEntry, CoordinatorKind, CoordinatorView,
    LogRecordView, MetadataView, OpenTransactionView, PartitionView, QuorumView, ReplicaView,
};
use trial_node::{
    Disk, DiskError, FileId, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Property, Time,
    TopicIdPartition,
};
use trial_sorted::SortedMap;
use trial_wire::{ControlType, TopicName, Uuid};

use crate::{Checkers, Violation};

pub(crate) const TP: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(7), partition: 0 };

/// The epoch of every broker's registration.
pub(crate) const BROKER_EPOCH: i64 = 20;

/// One replica of a [`FakeBroker`] broker.
#[derive(Clone, Default)]
pub(crate) struct FakeReplica {
    pub(crate) leader: bool,
    pub(crate) epoch: i32,
    pub(crate) isr: Vec<NodeId>,
    pub(crate) elr: Vec<NodeId>,
    pub(crate) joining: Option<NodeId>,
    pub(crate) partition_epoch: i32,
    pub(crate) high_watermark: i64,
    pub(crate) batches: Vec<BatchView>,
    pub(crate) truncations: u64,
    pub(crate) log_start_offset: i64,
    pub(crate) recovery_point: i64,
    pub(crate) compacted: bool,
    /// The amount by which the replica overstates its log end offset.
    pub(crate) overstated_by: i64,
    /// The reported last stable offset. Defaults to the high watermark.
    pub(crate) last_stable_offset: Option<i64>,
    /// The offsets of commit markers. All other control batches are abort markers.
    pub(crate) commits: Vec<i64>,
    /// Record keys and values, by offset.
    pub(crate) contents: SortedMap<i64, (Bytes, Bytes)>,
    /// The offsets of the records in `contents` that have no value.
    pub(crate) tombstones: Vec<i64>,
    pub(crate) open: Vec<OpenTransactionView>,
    pub(crate) aborted: Vec<AbortedTransactionView>,
}

pub(crate) struct FakeBroker {
    pub(crate) id: i32,
    /// An empty disk, which may have swap space.
    disk: trial_disk::SimDisk,
    /// The time of its steps.
    pub(crate) now: Time,
    /// The partition that `step` modifies.
    pub(crate) tp: TopicIdPartition,
    pub(crate) topic: TopicName,
    pub(crate) replicas: SortedMap<TopicIdPartition, FakeReplica>,
    /// True if the log directory failed in this step.
    lost: bool,
    changed: Vec<TopicIdPartition>,
    pub(crate) quorum: QuorumView,
    pub(crate) quorum_batches: Vec<BatchView>,
    pub(crate) quorum_recovery_point: Offset,
    pub(crate) fenced: Vec<NodeId>,
    quorum_changed: bool,
    pub(crate) metadata: MetadataView,
    changed_coordinators: Vec<TopicIdPartition>,
    /// The broker's transaction coordinator.
    pub(crate) transactions: Option<TransactionCoordinator>,
    /// The members of streams groups, as group, member and epoch.
    pub(crate) streams_members: Vec<(&'static str, &'static str, i32)>,
    /// Number of times a log was read in full.
    pub(crate) whole_reads: Cell<u32>,
    pub(crate) offline_log_dirs: Vec<String>,
    /// Topic and broker configs. The first entry with a name wins.
    pub(crate) configs: Vec<(&'static str, &'static str)>,
}

/// One record at `offset`, written in `epoch`; `crc` stands for its content.
pub(crate) fn batch(offset: i64, epoch: i32, crc: u32) -> BatchView {
    BatchView {
        base_offset: Offset(offset),
        last_offset: Offset(offset),
        max_timestamp: 1000,
        leader_epoch: LeaderEpoch(epoch),
        crc,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch(-1),
        base_sequence: -1,
        last_sequence: -1,
        control: false,
        transactional: false,
        size: 100,
    }
}

impl FakeBroker {
    pub(crate) fn new(id: i32) -> FakeBroker {
        FakeBroker {
            id,
            disk: Default::default(),
            now: Time(1),
            tp: TP,
            topic: TopicName("orders".into()),
            replicas: SortedMap::new(),
            lost: false,
            changed: Vec::new(),
            quorum: QuorumView::default(),
            quorum_batches: Vec::new(),
            quorum_recovery_point: Offset::ZERO,
            fenced: Vec::new(),
            quorum_changed: false,
            metadata: MetadataView::default(),
            changed_coordinators: Vec::new(),
            transactions: None,
            streams_members: Vec::new(),
            whole_reads: Cell::new(0),
            offline_log_dirs: Vec::new(),
            configs: Vec::new(),
        }
    }

    /// Lets the checkers swap out what they know of this broker. Returns the file, which is empty until they do.
    pub(crate) fn swap(&mut self) -> std::fs::File {
        let file = tempfile::tempfile().expect("a file for the test");
        self.disk.swap_to(trial_disk::SwapFile::new(file.try_clone().expect("a free descriptor")));
        file
    }

    fn shown(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        let replica = self.replicas.get(&tp)?;
        Some(ReplicaView {
            recovery_point: Offset(replica.recovery_point),
            topic: &self.topic,
            leader: replica.leader,
            leader_epoch: LeaderEpoch(replica.epoch),
            isr: &replica.isr,
            log_start_offset: Offset(replica.log_start_offset),
            tiered: None,
            log_end_offset: replica.batches.last().map_or(Offset(0), |b| b.last_offset + 1)
                + replica.overstated_by,
            high_watermark: Offset(replica.high_watermark),
            last_stable_offset: Offset(replica.last_stable_offset.unwrap_or(replica.high_watermark)),
            truncations: replica.truncations,
            compacted: replica.compacted,
        })
    }

    /// Modifies the replica and runs the checkers.
    pub(crate) fn step(&mut self, checkers: &mut Checkers, change: impl FnOnce(&mut FakeReplica)) {
        change(self.replicas.entry(self.tp).or_default());
        self.changed = vec![self.tp];
        self.changed_coordinators = self.changed.clone();
        checkers.broker_stepped(self.now, self, &mut self.disk.clone()).expect("a fake has no disk to fail");
        self.changed.clear();
        self.changed_coordinators.clear();
    }

    /// Removes the replica of [`TP`], as when the topic is deleted.
    pub(crate) fn remove(&mut self, checkers: &mut Checkers) {
        self.replicas.remove(&TP);
        self.changed = vec![TP];
        checkers.broker_stepped(self.now, self, &mut self.disk.clone()).expect("a fake has no disk to fail");
        self.changed.clear();
    }

    /// Modifies the replica and fails its log directory in the same step.
    pub(crate) fn lose(&mut self, checkers: &mut Checkers, change: impl FnOnce(&mut FakeReplica)) {
        self.lost = true;
        self.step(checkers, change);
        self.replicas.clear();
        self.lost = false;
    }

    /// Modifies the quorum state and runs the checkers.
    pub(crate) fn quorum_step(&mut self, checkers: &mut Checkers, change: impl FnOnce(&mut FakeBroker)) {
        change(self);
        self.quorum.log_end_offset = self.quorum_batches.last().map_or(Offset(0), |b| b.last_offset + 1);
        self.quorum_changed = true;
        checkers.broker_stepped(self.now, self, &mut self.disk.clone()).expect("a fake has no disk to fail");
        self.quorum_changed = false;
    }
}

/// Creates checkers with only this property enabled.
pub(crate) fn only(property: Property) -> Checkers {
    Checkers::new(&[property])
}

/// The first line of evidence of every violation.
pub(crate) fn evidence(checkers: &Checkers) -> Vec<&str> {
    checkers.violations().iter().map(|v: &Violation| v.evidence[0].as_str()).collect()
}

impl BrokerView for FakeBroker {
    fn node_id(&self) -> NodeId {
        NodeId(self.id)
    }
    fn group_config(&self, _: &str, name: &str) -> Option<String> {
        self.config(None, name)
    }

    fn config(&self, _: Option<&TopicName>, name: &str) -> Option<String> {
        let mut configs = self.configs.iter().chain(&[("cleanup.policy", "delete")]);
        configs.find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
    }

    fn offline_log_dirs(&self) -> Vec<String> {
        self.offline_log_dirs.clone()
    }
    fn changed_replicas(&self) -> &[TopicIdPartition] {
        &self.changed
    }
    fn replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        (!self.lost).then(|| self.shown(tp)).flatten()
    }
    fn lost_replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        self.lost.then(|| self.shown(tp)).flatten()
    }
    fn log_folder(&self, _: TopicIdPartition) -> Option<&str> {
        Some("orders-0")
    }
    fn awaits_isr_change(&self, tp: TopicIdPartition) -> bool {
        self.joining_isr(tp).is_some()
    }
    fn joining_isr(&self, tp: TopicIdPartition) -> Option<NodeId> {
        self.replicas.get(&tp)?.joining
    }
    fn broker_epoch(&self, _: NodeId) -> Option<i64> {
        Some(BROKER_EPOCH)
    }
    fn batches(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError> {
        self.whole_reads.update(|reads| reads + u32::from(from == Offset::ZERO));
        self.replicas[&tp].batches.iter().filter(|b| b.last_offset >= from).copied().for_each(each);
        Ok(())
    }
    fn records(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Result<(), DiskError> {
        let replica = &self.replicas[&tp];
        for batch in replica.batches.iter().filter(|b| b.base_offset >= from) {
            let offset = batch.base_offset;
            let kind =
                if replica.commits.contains(&offset.0) { ControlType::Commit } else { ControlType::Abort };
            let marker = kind.key();
            let content = replica.contents.get(&offset.0);
            each(LogRecordView {
                offset,
                timestamp: batch.max_timestamp,
                leader_epoch: batch.leader_epoch,
                producer_id: batch.producer_id,
                producer_epoch: batch.producer_epoch,
                transactional: batch.transactional,
                control: batch.control,
                key: if batch.control { Some(&marker) } else { content.map(|(key, _)| &key[..]) },
                value: content
                    .filter(|_| !replica.tombstones.contains(&offset.0))
                    .map(|(_, value)| &value[..]),
                id: None,
            });
        }
        Ok(())
    }
    fn control_type(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        offset: Offset,
    ) -> Result<Option<trial_wire::ControlType>, DiskError> {
        let mut kind = None;
        self.records(disk, tp, offset, &mut |record| {
            if record.offset == offset {
                kind = record.key.and_then(|key| trial_wire::ControlType::of_key(key).ok());
            }
        })?;
        Ok(kind)
    }

    fn open_transactions(&self, tp: TopicIdPartition, each: &mut dyn FnMut(OpenTransactionView)) {
        self.replicas[&tp].open.iter().copied().for_each(each);
    }
    fn aborted_transactions(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        _: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> Result<(), DiskError> {
        self.replicas[&tp].aborted.iter().filter(|a| a.last_offset >= from).copied().for_each(each);
        Ok(())
    }
    fn changed_coordinators(&self) -> &[TopicIdPartition] {
        &self.changed_coordinators
    }
    fn coordinator(&self, tp: TopicIdPartition) -> Option<CoordinatorView> {
        let applied = self.replica(tp)?.log_end_offset;
        let view =
            CoordinatorView { kind: CoordinatorKind::Transaction, leader_epoch: LeaderEpoch(0), applied };
        self.transactions.is_some().then_some(view)
    }
    fn coordinator_entries(&self, _: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        if let Some(coordinator) = &self.transactions {
            coordinator.entries(each);
        }
        for &(group, member, member_epoch) in &self.streams_members {
            each(CoordinatorEntry::StreamsMember { group, member, member_epoch });
        }
    }
    fn quorum_changed(&self) -> bool {
        self.quorum_changed
    }
    fn quorum(&self) -> QuorumView {
        self.quorum
    }
    fn quorum_recovery_point(&self) -> Offset {
        self.quorum_recovery_point
    }

    fn quorum_batches(
        &self,
        _: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError> {
        self.quorum_batches.iter().filter(|b| b.last_offset >= from).copied().for_each(each);
        Ok(())
    }
    fn metadata(&self) -> MetadataView {
        self.metadata
    }
    fn fenced_brokers(&self) -> Vec<NodeId> {
        self.fenced.clone()
    }

    fn partitions(&self, each: &mut dyn FnMut(PartitionView<'_>)) {
        let replicas = [NodeId(1), NodeId(2)];
        for (tp, replica) in self.replicas.iter().filter(|(_, r)| r.leader) {
            each(PartitionView {
                id: *tp,
                topic: &self.topic,
                leader: NodeId(self.id),
                leader_epoch: LeaderEpoch(replica.epoch),
                isr: &replica.isr,
                elr: &replica.elr,
                partition_epoch: replica.partition_epoch,
                replicas: &replicas,
            });
        }
    }
}

/// Fakes keep everything in memory.
pub(crate) struct NoDisk;

fn refused<T>() -> Result<T, DiskError> {
    Err(DiskError::Failed { path: String::new(), what: "a fake broker has no disk".to_owned() })
}

impl Disk for NoDisk {
    fn open(&mut self, _: &str, _: bool) -> Result<FileId, DiskError> {
        refused()
    }
    fn close(&mut self, _: FileId) {}
    fn len(&self, _: FileId) -> u64 {
        0
    }
    fn append(&mut self, _: FileId, _: &[Bytes]) -> Result<(), DiskError> {
        refused()
    }
    fn read(&mut self, _: FileId, _: u64, _: u64) -> Result<Bytes, DiskError> {
        refused()
    }
    fn truncate(&mut self, _: FileId, _: u64) -> Result<(), DiskError> {
        refused()
    }
    fn sync(&mut self, _: FileId) -> Result<(), DiskError> {
        refused()
    }
    fn rename(&mut self, _: &str, _: &str) -> Result<(), DiskError> {
        refused()
    }
    fn remove(&mut self, _: &str) -> Result<(), DiskError> {
        refused()
    }
    fn list(&mut self, _: &str) -> Result<Vec<String>, DiskError> {
        refused()
    }
    fn sync_folder(&mut self, _: &str) -> Result<(), DiskError> {
        refused()
    }
}
