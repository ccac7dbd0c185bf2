//! Read-only snapshots of a client process, taken by observers between events.

use trial_client::network::Holdup;
use trial_node::{Offset, Time, TopicPartition, TransactionId};
use trial_wire::{StrBytes, TopicName};

/// A snapshot of a client process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientView {
    /// The producers, by number.
    pub producers: Vec<ProducerView>,
    /// The consumers, by number.
    pub consumers: Vec<ConsumerView>,
    /// The members of share groups that are not shutting down.
    pub workers: Vec<WorkerView>,
    /// The consumers and workers whose application is at work between two polls.
    pub busy: Vec<BusyReader>,
    /// The scheduled times of the operator's calls that are under way or still to come, in order.
    pub unfinished_calls: Vec<Time>,
    /// Each consumer's last failure at a poison record.
    pub poison: Vec<crate::PoisonFailure>,
}

/// An application that is processing records or is in its rebalance listener. It learns what has become of its membership, its
/// locks and its transaction only afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BusyReader {
    /// The run-wide consumer number.
    pub number: u32,
    /// The time of its last poll, on the client's clock.
    pub since: Time,
    /// The time at which it will be done.
    pub until: Time,
}

/// A snapshot of a producer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProducerView {
    /// The run-wide producer number.
    pub number: u32,
    /// Records submitted (`SendInvoked`) but neither acknowledged nor failed.
    pub outstanding: u64,
    /// A stream's backlog: records that were due at its last step but not yet accepted by the producer. Other
    /// workloads count these as outstanding.
    pub behind: u64,
    /// The scheduled time of the oldest record in the backlog.
    pub behind_since: Option<Time>,
    /// True once the producer has generated its last record (`stop_at` or SIGTERM). A pipeline continues as
    /// long as it has input.
    pub stopped: bool,
    /// The open transaction, if any.
    pub transaction: Option<TransactionView>,
    /// The oldest unanswered request and the last error.
    pub holdup: Holdup,
}

/// A transaction as its client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionView {
    /// The transaction's id in the history.
    pub id: TransactionId,
    /// The start time, on the client's clock.
    pub since: Time,
    /// `Some(true)` while committing, `Some(false)` while aborting.
    pub ending: Option<bool>,
}

/// A snapshot of a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerView {
    /// The run-wide consumer number.
    pub number: u32,
    /// The owned partitions. Empty until the topic's partitions are known or the group assigns some.
    pub partitions: Vec<AssignedPartition>,
    /// The first partition that it waits for, while it has no metadata for the topic.
    pub awaited: Option<TopicPartition>,
    /// The first record of each partition that the application has polled and not yet processed.
    pub unprocessed: Vec<(TopicPartition, Offset)>,
    /// `group.id`.
    pub group: Option<StrBytes>,
    /// The generation or member epoch of the last assignment, even an empty one. `None` if the consumer has
    /// no group or does not consider itself a member, and −1 if it assigns partitions to itself in a group.
    pub epoch: Option<i32>,
    /// True while a revocation is pending.
    pub revoking: bool,
    /// True if the application has consumed records but not committed their offsets. Always false with
    /// auto-commit.
    pub uncommitted: bool,
    /// The oldest unanswered request and the last error.
    pub holdup: Holdup,
}

impl ConsumerView {
    /// Returns the total lag in offsets, or `None` if any position or end offset is unknown.
    pub fn backlog(&self) -> Option<u64> {
        let left = |partition: &AssignedPartition| {
            Some((partition.end_offset?.0 - partition.position?.0).max(0).cast_unsigned())
        };
        self.partitions.iter().map(left).sum()
    }
}

/// A partition that a consumer reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AssignedPartition {
    /// The partition.
    pub tp: TopicPartition,
    /// The next offset to consume, if known.
    pub position: Option<Offset>,
    /// The high watermark, or the last stable offset under `read_committed`, from the latest Fetch response.
    /// `None` before the first.
    pub end_offset: Option<Offset>,
}

/// A snapshot of a worker in a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkerView {
    /// The run-wide consumer number.
    pub number: u32,
    /// `group.id`.
    pub group: StrBytes,
    /// The topic that it subscribes to.
    pub topic: TopicName,
    /// True while it considers itself a member.
    pub is_member: bool,
    /// The number of assigned partitions.
    pub partitions: usize,
    /// The number of records that it is working on.
    pub held: usize,
    /// The oldest unanswered request and the last error.
    pub holdup: Holdup,
}
