//! Per-partition consumer state: position, leader and fetch state.

use trial_node::{LeaderEpoch, NodeId, Offset, Time};
use trial_wire::{StrBytes, Uuid};

use crate::network::TopicSlot;

use super::config::ResetPolicy;

/// A consumer's read position in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    /// The next record's offset.
    pub offset: Offset,
    /// The leader epoch of the last record read. [`LeaderEpoch::NONE`] if there is none, which disables
    /// validation.
    pub offset_epoch: LeaderEpoch,
}

/// A partition's readiness for fetching.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FetchState {
    /// The consumer does not own the partition.
    Unassigned,
    /// Waiting for the group's committed offset (OffsetFetch).
    AwaitCommitted,
    /// Waiting for a position chosen by this policy (ListOffsets).
    AwaitReset(ResetPolicy),
    /// The leader changed, so the position must be checked for truncation (KIP-320).
    AwaitValidation,
    /// The position is valid.
    Fetching,
    /// There is no valid position; the application must call [`super::Consumer::seek`].
    Failed,
}

#[derive(Clone, Debug)]
pub(super) struct Assigned {
    pub topic: TopicSlot,
    /// The topic id used in the fetch session.
    pub topic_id: Uuid,
    pub partition: i32,
    /// False once the partition is revoked or lost.
    pub owned: bool,
    /// Revocation is in progress, so no records are fetched or returned.
    pub revoking: bool,
    /// The number of times the partition has been assigned back to this consumer.
    pub ownership: u32,
    /// The last known committed offset.
    pub committed: Option<Offset>,
    pub commit_metadata: StrBytes,
    /// The offset for the next commit in the background.
    pub stored: Option<Offset>,
    pub state: FetchState,
    pub position: Option<FetchPosition>,
    /// The position stems from a deleted topic of the same name, and has not been used since.
    pub inherited: bool,
    pub leader: Option<(NodeId, LeaderEpoch)>,
    /// The preferred read replica and its expiry time (KIP-392).
    pub read_replica: Option<(NodeId, Time)>,
    /// The broker whose fetch session includes the partition.
    pub source: Option<NodeId>,
    pub paused: bool,
    /// The end of the current backoff.
    pub retry_at: Time,
    /// The cached leader is stale; requests are suspended until the metadata changes.
    pub awaits_metadata: bool,
    /// ListOffsets or OffsetForLeaderEpoch is in flight.
    pub asking: bool,
    /// The end of the log before a reset by duration, which starts there if it finds no record. Looking it up
    /// afterwards would skip the records written in between.
    pub end_before_reset: Option<Offset>,
    /// High watermark, or last stable offset under `read_committed`.
    pub end_offset: Option<Offset>,
}

impl Assigned {
    pub fn new(topic: TopicSlot, partition: i32, policy: ResetPolicy) -> Assigned {
        Assigned {
            topic,
            topic_id: Uuid::nil(),
            partition,
            owned: true,
            revoking: false,
            ownership: 0,
            committed: None,
            stored: None,
            commit_metadata: StrBytes::default(),
            state: FetchState::AwaitReset(policy),
            position: None,
            inherited: false,
            leader: None,
            read_replica: None,
            source: None,
            paused: false,
            retry_at: Time::ZERO,
            awaits_metadata: false,
            asking: false,
            end_before_reset: None,
            end_offset: None,
        }
    }

    /// Returns the preferred read replica if it has not expired, otherwise the leader.
    pub fn wanted_source(&self, now: Time) -> Option<NodeId> {
        let near = self.read_replica.filter(|(_, until)| now < *until).map(|(node, _)| node);
        near.or(self.leader.map(|(leader, _)| leader))
    }

    /// Returns the leader epoch and position to fetch with, or `None` if the partition cannot be fetched now.
    pub fn fetchable(&self, now: Time) -> Option<(LeaderEpoch, FetchPosition)> {
        if self.state != FetchState::Fetching || self.paused || self.revoking || !self.may_try(now) {
            return None;
        }
        let (_, epoch) = self.leader?;
        Some((epoch, self.position?))
    }

    /// Returns true unless the partition is backing off or waiting for metadata.
    pub fn may_try(&self, now: Time) -> bool {
        self.retry_at <= now && !self.awaits_metadata
    }

    /// Returns true if a reset or validation request needs to be sent.
    pub fn needs_lookup(&self) -> bool {
        !self.asking && matches!(self.state, FetchState::AwaitReset(_) | FetchState::AwaitValidation)
    }

    /// Updates the leader. Returns true if it changed.
    pub fn set_leader(&mut self, leader: NodeId, epoch: LeaderEpoch) -> bool {
        if self.leader == Some((leader, epoch)) {
            return false;
        }
        self.leader = Some((leader, epoch));
        self.read_replica = None;
        self.retry_at = Time::ZERO;
        let position_epoch = self.position.map_or(LeaderEpoch::NONE, |position| position.offset_epoch);
        if self.state == FetchState::Fetching
            && position_epoch != LeaderEpoch::NONE
            && epoch != LeaderEpoch::NONE
        {
            self.state = FetchState::AwaitValidation;
        }
        true
    }
}
