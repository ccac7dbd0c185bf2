//! Read-only views of a broker's state between events. Checkers rely on these views, never on the broker's
//! messages or traces.

use crate::disk::{Disk, DiskError};
use crate::history::RecordId;
use crate::id::{LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, TopicIdPartition, TopicPartition};
use trial_wire::{ErrorCode, TopicName};

/// A read-only view of a broker and its controller, if it has one.
pub trait BrokerView {
    /// The node's id.
    fn node_id(&self) -> NodeId;

    /// The replicas that the last `Node::open` or `Node::handle` call created, changed (log, high watermark,
    /// role, epoch, ISR) or removed. Each appears once, in a deterministic order.
    fn changed_replicas(&self) -> &[TopicIdPartition];

    /// This broker's replica of a partition, if it has one.
    fn replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>>;

    /// The final state of a leader replica that changed and then lost its log directory within the last
    /// `Node::open` or `Node::handle` call. Other nodes may already have seen that change. The replica is
    /// listed as changed, and its log stays readable until the next call.
    fn lost_replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>>;

    /// The folder of the replica's log.
    fn log_folder(&self, tp: TopicIdPartition) -> Option<&str>;

    /// Returns true while the leader waits for the controller to decide on a change of the ISR.
    fn awaits_isr_change(&self, tp: TopicIdPartition) -> bool;

    /// The follower that the leader has asked to add to the ISR.
    fn joining_isr(&self, tp: TopicIdPartition) -> Option<NodeId>;

    /// Calls `each`, in order, for every batch in the replica's log files that ends at or after `from`.
    ///
    /// # Errors
    /// Fails if the log cannot be read.
    fn batches(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError>;

    /// Calls `each`, in order, for every record in the replica's log starting at `from`, including control
    /// records.
    ///
    /// # Errors
    /// Fails if the log cannot be read, or with [`DiskError::Failed`] if a batch cannot be decoded.
    fn records(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Result<(), DiskError>;

    /// Reads the type of the control record at `offset`, if the log has one there.
    ///
    /// # Errors
    /// Same as [`BrokerView::records`].
    fn control_type(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        offset: Offset,
    ) -> Result<Option<trial_wire::ControlType>, DiskError>;

    /// Calls `each` for every transaction the replica considers open, ordered by producer id.
    fn open_transactions(&self, tp: TopicIdPartition, each: &mut dyn FnMut(OpenTransactionView));

    /// Calls `each` for every aborted transaction that the replica's `.txnindex` (KIP-98) returns for offsets
    /// `from..to`.
    ///
    /// # Errors
    /// Fails if the index cannot be read.
    fn aborted_transactions(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> Result<(), DiskError>;

    /// The `__consumer_offsets` and `__transaction_state` partitions whose coordinator the last `Node::open`
    /// or `Node::handle` call loaded, changed or unloaded. Each appears once, in a deterministic order.
    fn changed_coordinators(&self) -> &[TopicIdPartition];

    /// This broker's coordinator for a partition. `None` unless the broker leads the partition and has loaded
    /// it.
    fn coordinator(&self, tp: TopicIdPartition) -> Option<CoordinatorView>;

    /// Calls `each` for every entry of a coordinator's durable state, in a deterministic order.
    fn coordinator_entries(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>));

    /// Like [`BrokerView::coordinator_entries`], but may leave out the offsets, of which there is one per partition.
    fn coordinator_members(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.coordinator_entries(tp, each);
    }

    /// The partition and the error that made the coordinator of `tp` give up a prepared transaction's markers.
    fn refused_marker(
        &self,
        _tp: TopicIdPartition,
        _transactional_id: &str,
    ) -> Option<&(TopicPartition, ErrorCode)> {
        None
    }

    /// Returns true if the last `Node::open` or `Node::handle` call changed [`BrokerView::quorum`].
    fn quorum_changed(&self) -> bool;

    /// This node's KRaft quorum state.
    fn quorum(&self) -> QuorumView;

    /// The offset below which the metadata log has been flushed.
    fn quorum_recovery_point(&self) -> Offset;

    /// Like [`BrokerView::batches`], for the metadata log.
    ///
    /// # Errors
    /// Fails if the log cannot be read.
    fn quorum_batches(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError>;

    /// The cluster metadata that this broker has applied: the offset after the last applied record, and a digest of the
    /// image at that offset. Two brokers at one offset must agree on the digest.
    fn metadata(&self) -> MetadataView;

    /// The effective value of a config according to this broker's metadata: a topic config if `topic` is
    /// given, otherwise a broker config. This is slow, so avoid calling it on every event.
    fn config(&self, topic: Option<&TopicName>, name: &str) -> Option<String>;

    /// A group's own value of a config according to this broker's metadata, if it has one.
    fn group_config(&self, group: &str, name: &str) -> Option<String>;

    /// Log directories that are offline until restart because of a disk failure (KIP-112). `/` means the
    /// whole disk.
    fn offline_log_dirs(&self) -> Vec<String>;

    /// The brokers that are fenced according to this broker's metadata.
    fn fenced_brokers(&self) -> Vec<NodeId>;

    /// The epoch of a broker's registration according to this broker's metadata.
    fn broker_epoch(&self, broker: NodeId) -> Option<i64>;

    /// Calls `each` for every partition in this broker's metadata.
    fn partitions(&self, each: &mut dyn FnMut(PartitionView<'_>));

    /// Lists, in order, the partitions that were added or changed since the metadata had this digest. Returns `None` if
    /// that is not known, or if a broker, a topic or a config has changed too.
    fn partitions_changed_since(&self, _digest: u128) -> Option<&[TopicIdPartition]> {
        None
    }

    /// Calls `each` for the `chosen` partitions, or else for all.
    fn partitions_among(&self, chosen: Option<&[TopicIdPartition]>, each: &mut dyn FnMut(PartitionView<'_>)) {
        match chosen {
            Some(chosen) => chosen.iter().for_each(|id| self.partition(*id, each)),
            None => self.partitions(each),
        }
    }

    /// Calls `each` for this partition, if it is in this broker's metadata.
    fn partition(&self, id: TopicIdPartition, each: &mut dyn FnMut(PartitionView<'_>)) {
        self.partitions(&mut |partition| {
            if partition.id == id {
                each(partition);
            }
        });
    }

    /// Like [`BrokerView::hosted`], but only for the partitions that this broker leads in their current epoch. `topics`
    /// chooses among their topics.
    fn led(
        &self,
        topics: &dyn Fn(&TopicName) -> bool,
        each: &mut dyn FnMut(PartitionView<'_>, ReplicaView<'_>),
    ) {
        self.hosted(&mut |partition, replica| {
            if replica.leader && replica.leader_epoch == partition.leader_epoch && topics(partition.topic) {
                each(partition, replica);
            }
        });
    }

    /// Like [`BrokerView::partitions`], but only for those of which this broker has a replica.
    fn hosted(&self, each: &mut dyn FnMut(PartitionView<'_>, ReplicaView<'_>)) {
        self.partitions(&mut |partition| {
            if let Some(replica) = self.replica(partition.id) {
                each(partition, replica);
            }
        });
    }
}

/// A read-only view of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaView<'a> {
    /// The topic's name.
    pub topic: &'a TopicName,
    /// True if this broker considers itself the leader.
    pub leader: bool,
    /// The latest leader epoch known to the replica.
    pub leader_epoch: LeaderEpoch,
    /// As a leader: the ISR that the controller last confirmed. As a follower: empty.
    pub isr: &'a [NodeId],
    /// The first offset in the log's files. With tiered storage, Kafka calls it the local log start offset.
    pub log_start_offset: Offset,
    /// Set if the topic has `remote.storage.enable`.
    pub tiered: Option<TieredView>,
    /// The offset that the next record will get.
    pub log_end_offset: Offset,
    /// The offset below which the replica considers all records committed.
    pub high_watermark: Offset,
    /// The offset below which all records are committed and outside any open transaction (KIP-98).
    pub last_stable_offset: Offset,
    /// The offset below which all records have been flushed.
    pub recovery_point: Offset,
    /// Counts truncations, including data lost in recovery. Observers must reread the log when it changes.
    pub truncations: u64,
    /// True if compaction may have left this replica with fewer records than others: the topic is compacted,
    /// and the log has more than its active segment, which is never cleaned.
    pub compacted: bool,
}

impl ReplicaView<'_> {
    /// The first offset that consumers can read, whether it is local or remote.
    #[inline]
    pub fn earliest_offset(&self) -> Offset {
        self.tiered.map_or(self.log_start_offset, |tiered| tiered.earliest_offset)
    }
}

/// The offsets that only a replica of a tiered topic has (KIP-405).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieredView {
    /// The first offset that consumers can read. From here to the local start, records are only remote.
    pub earliest_offset: Offset,
    /// The end of the closed segments that a leader has to upload.
    pub upload_due: Offset,
}

/// A record batch as stored in a log file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchView {
    /// The first record's offset.
    pub base_offset: Offset,
    /// The last record's offset.
    pub last_offset: Offset,
    /// The largest timestamp of its records, ms since the epoch.
    pub max_timestamp: i64,
    /// The epoch of the leader that appended it.
    pub leader_epoch: LeaderEpoch,
    /// The batch's CRC-32C, which covers everything but offset, length and leader epoch.
    pub crc: u32,
    /// The producer, if it is idempotent.
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: ProducerEpoch,
    /// The first record's sequence number; −1 if the producer is not idempotent or the batch is a control batch.
    pub base_sequence: i32,
    /// The last record's sequence number, likewise. Sequence numbers wrap from 2³¹ − 1 to 0.
    pub last_sequence: i32,
    /// True for a control batch.
    pub control: bool,
    /// True for transactional batches, including markers.
    pub transactional: bool,
    /// The batch's size in bytes.
    pub size: u32,
}

/// A node's KRaft quorum state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumView {
    /// The current epoch.
    pub epoch: LeaderEpoch,
    /// The leader of this epoch, if known.
    pub leader: Option<NodeId>,
    /// The candidate this node voted for in this epoch.
    pub voted_for: Option<NodeId>,
    /// True if this node is the leader.
    pub is_leader: bool,
    /// The first offset in the log.
    pub log_start_offset: Offset,
    /// The log end offset.
    pub log_end_offset: Offset,
    /// The high watermark, or `None` if the node has not learned it since starting.
    pub high_watermark: Option<Offset>,
    /// Counts log truncations.
    pub truncations: u64,
}

/// A broker's progress in applying the metadata log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetadataView {
    /// The offset after the last applied record.
    pub offset: Offset,
    /// A digest of the image at that offset.
    pub digest: u128,
}

/// A partition's state in a broker's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionView<'a> {
    /// The partition.
    pub id: TopicIdPartition,
    /// The topic's name.
    pub topic: &'a TopicName,
    /// The leader, or [`NodeId::NONE`].
    pub leader: NodeId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// Counts all changes to the partition, including those of its ISR.
    pub partition_epoch: i32,
    /// The in-sync replicas.
    pub isr: &'a [NodeId],
    /// The eligible leader replicas, which may lead without being in sync (KIP-966).
    pub elr: &'a [NodeId],
    /// All replicas, with the preferred leader first.
    pub replicas: &'a [NodeId],
}

/// A record as stored in a log file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRecordView<'a> {
    /// The record's offset.
    pub offset: Offset,
    /// The record's timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The epoch of the leader that appended it.
    pub leader_epoch: LeaderEpoch,
    /// The batch's producer id, or [`ProducerId::NONE`].
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: ProducerEpoch,
    /// True if the batch is transactional.
    pub transactional: bool,
    /// True for a control record.
    pub control: bool,
    /// The record's key.
    pub key: Option<&'a [u8]>,
    /// The record's value.
    pub value: Option<&'a [u8]>,
    /// The id in the record's header. A copy of a workload's record has it too.
    pub id: Option<RecordId>,
}

/// A transaction that is open in a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenTransactionView {
    /// The producer.
    pub producer_id: ProducerId,
    /// The producer's epoch.
    pub producer_epoch: ProducerEpoch,
    /// The transaction's first record in this partition.
    pub first_offset: Offset,
}

/// An entry of the index of aborted transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AbortedTransactionView {
    /// The producer.
    pub producer_id: ProducerId,
    /// The transaction's first record in this partition.
    pub first_offset: Offset,
    /// The offset of the abort marker.
    pub last_offset: Offset,
}

/// A read-only view of a coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoordinatorView {
    /// The kind of coordinator.
    pub kind: CoordinatorKind,
    /// The partition's leader epoch when the coordinator was loaded.
    pub leader_epoch: LeaderEpoch,
    /// The offset after the last applied record.
    pub applied: Offset,
}

/// The kinds of coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CoordinatorKind {
    /// A group coordinator, backed by a partition of `__consumer_offsets`.
    Group,
    /// A transaction coordinator, backed by a partition of `__transaction_state`.
    Transaction,
    /// A share coordinator, backed by a partition of `__share_group_state` (KIP-932).
    Share,
}

/// A piece of coordinator state that must be recoverable from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CoordinatorEntry<'a> {
    /// A group's committed offset.
    Offset {
        /// The group.
        group: &'a str,
        /// The topic's name.
        topic: &'a str,
        /// The partition's index.
        partition: i32,
        /// The offset to be read next.
        offset: Offset,
        /// The leader epoch of the last record read, or [`LeaderEpoch::NONE`] if the commit omitted it.
        leader_epoch: LeaderEpoch,
    },
    /// An offset committed in a transaction that is still open.
    PendingOffset {
        /// The group.
        group: &'a str,
        /// The transaction's producer.
        producer_id: ProducerId,
        /// The topic's name.
        topic: &'a str,
        /// The partition's index.
        partition: i32,
        /// The offset to be read next.
        offset: Offset,
    },
    /// A group, which may be empty.
    Group {
        /// The group.
        group: &'a str,
        /// True for the classic protocol, false for KIP-848.
        classic: bool,
        /// The generation as last written to the log, or the group epoch.
        epoch: i32,
        /// The number of members, as last written to the log.
        members: usize,
        /// True during a rebalance or a KIP-848 reconciliation.
        rebalancing: bool,
    },
    /// A partition owned by a member of a KIP-848 group, including one that is pending revocation.
    Owned {
        /// The group.
        group: &'a str,
        /// The member.
        member: &'a str,
        /// The member's epoch.
        member_epoch: i32,
        /// The oldest epoch in which the member may commit for the partition (KIP-1251).
        assignment_epoch: i32,
        /// The topic.
        topic_id: trial_wire::Uuid,
        /// The partition's index.
        partition: i32,
    },
    /// A member of a streams group.
    StreamsMember {
        /// The group.
        group: &'a str,
        /// The member.
        member: &'a str,
        /// The member's epoch.
        member_epoch: i32,
    },
    /// A task that a member of a streams group runs, including one that is pending revocation.
    ActiveTask {
        /// The group.
        group: &'a str,
        /// The member.
        member: &'a str,
        /// The subtopology's id.
        subtopology: &'a str,
        /// The partition of the task's inputs.
        partition: i32,
        /// The epoch since which the member has the task.
        assignment_epoch: i32,
    },
    /// A transactional id.
    Transaction {
        /// The id.
        transactional_id: &'a str,
        /// The producer id.
        producer_id: ProducerId,
        /// The producer's epoch.
        producer_epoch: ProducerEpoch,
        /// The transaction's state.
        state: TransactionState,
        /// The number of partitions in the transaction, as last written to the log.
        partitions: usize,
        /// The time of the last state change, in milliseconds since the Unix epoch.
        last_update_ms: i64,
        /// `transaction.timeout.ms`.
        timeout_ms: i32,
    },
    /// A partition in an unfinished transaction. Ordered by transactional id, topic and partition.
    TransactionPartition {
        /// The transactional id.
        transactional_id: &'a str,
        /// The topic.
        topic: &'a str,
        /// The partition's index.
        partition: i32,
    },
    /// A share group, which may be empty.
    ShareGroup {
        /// The group.
        group: &'a str,
        /// The group epoch, or 0 if none was written.
        epoch: i32,
        /// The group epoch of the target assignment.
        assignment_epoch: i32,
        /// The number of members.
        members: usize,
    },
    /// A partition assigned to a member of a share group.
    ShareAssigned {
        /// The group.
        group: &'a str,
        /// The member.
        member: &'a str,
        /// The member's epoch.
        member_epoch: i32,
        /// The topic.
        topic_id: trial_wire::Uuid,
        /// The partition's index.
        partition: i32,
    },
    /// A partition whose state a share group has asked a share coordinator to initialize.
    ShareInitialization {
        /// The group.
        group: &'a str,
        /// The topic.
        topic_id: trial_wire::Uuid,
        /// The partition's index.
        partition: i32,
        /// True once the share coordinator has confirmed it.
        done: bool,
    },
    /// A share group's progress in a partition, as its share coordinator has stored it.
    ShareState {
        /// The group.
        group: &'a str,
        /// The topic.
        topic_id: trial_wire::Uuid,
        /// The partition's index.
        partition: i32,
        /// The group epoch at which it was initialized.
        state_epoch: i32,
        /// The epoch of the last leader that read it.
        leader_epoch: LeaderEpoch,
        /// All records below this offset are done. -1 until a leader has written it.
        start_offset: Offset,
        /// The number of records from the start offset on that are done, or -1.
        delivery_complete_count: i32,
    },
    /// Delivered records of the preceding [`CoordinatorEntry::ShareState`], from its start offset on.
    ShareBatch {
        /// The group.
        group: &'a str,
        /// The topic.
        topic_id: trial_wire::Uuid,
        /// The partition's index.
        partition: i32,
        /// The first record's offset.
        first_offset: Offset,
        /// The last record's offset.
        last_offset: Offset,
        /// 0 available, 2 acknowledged, 3 archiving, 4 archived.
        delivery_state: i8,
        /// The number of deliveries so far.
        delivery_count: i16,
    },
}

/// The state of a transactional id. Discriminants match the log format (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum TransactionState {
    /// No transaction yet.
    Empty = 0,
    /// A transaction is open.
    Ongoing = 1,
    /// The transaction will commit; markers are being written.
    PrepareCommit = 2,
    /// The transaction will abort; markers are being written.
    PrepareAbort = 3,
    /// All markers of a commit are written.
    CompleteCommit = 4,
    /// All markers of an abort are written.
    CompleteAbort = 5,
    /// The id has expired and is being removed.
    Dead = 6,
    /// The producer is being fenced by an epoch bump (KIP-360).
    PrepareEpochFence = 7,
}
