//! The local replica of a partition: its log, its role, and the rules for appends and reads.

use trial_log::{AppendError, AppendInfo, AppendOrigin, FetchData, LogReadError, UnifiedLog};
use trial_node::view::{ReplicaView, TieredView};
use trial_node::{
    Disk, DiskError, KafkaFault, KnownBug, LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition,
};
use trial_wire::{Batch, ErrorCode, TopicName};

use super::PendingWork;
use super::fetch_session::{FetchKey, FetchSessions};
use super::isr::{IsrChange, Leadership, Proposal};
use super::metadata::{MetadataCache, PartitionState};
use super::slots::Slot;

/// This broker's role for a partition.
#[derive(Clone, Debug)]
pub(super) enum Role {
    /// Most replicas follow, and should not pay for a leader's state.
    Leader(Box<Leadership>),
    Follower,
}

/// A fetch session subscribed to a partition's changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Watcher {
    pub key: FetchKey,
    /// The partition's slot in the session.
    pub slot: Slot,
    pub bound: ReadBound,
}

/// The offset a client may read up to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadBound {
    /// A follower.
    LogEnd,
    /// A consumer with `isolation.level=read_uncommitted`.
    HighWatermark,
    /// A consumer with `isolation.level=read_committed`.
    LastStableOffset,
}

/// Broker state that partition operations depend on.
#[derive(Clone, Copy)]
pub(super) struct PartitionContext<'a> {
    pub me: NodeId,
    pub now: Time,
    pub replica_lag_time_max: Span,
    pub metadata: &'a dyn MetadataCache,
}

/// The effect of a metadata update on a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct RoleChange {
    /// The leader epoch increased.
    pub new_epoch: bool,
    pub lost_leadership: bool,
    /// The change to the confirmed ISR, if this broker remains leader.
    pub isr: Option<IsrChange>,
    pub high_watermark_moved: bool,
}

/// The arguments of a leader append.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaderAppend<'a> {
    pub batch: &'a Batch,
    pub acks: i16,
    pub origin: AppendOrigin,
    /// The wall clock.
    pub now_ms: i64,
}

/// The reason a leader append failed.
#[derive(Debug)]
pub(super) enum LeaderAppendError {
    NotLeader,
    NotEnoughReplicas,
    Log(AppendError),
}

/// The throttled replica lists that include a replica (KIP-73).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Throttled {
    pub leader: bool,
    pub follower: bool,
}

/// The local replica of a partition.
#[derive(Clone, Debug)]
pub(super) struct Partition {
    pub id: TopicIdPartition,
    pub topic: TopicName,
    /// The index of the replica's log directory.
    pub directory: usize,
    pub log: UnifiedLog,
    /// [`NodeId::NONE`] if there is none.
    pub leader: NodeId,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: i32,
    pub role: Role,
    pub min_insync_replicas: usize,
    pub throttled: Throttled,
    pub paces: super::decisions::Paces,
    pub watchers: Vec<Watcher>,
    /// True if a share partition has read since it was last told of new records.
    pub wakes_shares: bool,
    /// The generation of the last change list that included this replica.
    pub changed_in: u64,
    /// True while the replica is listed as touched.
    pub is_touched: bool,
    /// The log's producer ids when the replica was last taken off that list.
    pub counted_producer_ids: usize,
    /// The last stable offset when watchers were last notified.
    pub noted_last_stable_offset: Offset,
    /// The recovery point at the last periodic checkpoint.
    pub checkpointed_recovery_point: Offset,
    /// The log start offset that a crash made the log forget.
    pub forgotten_start: Option<Offset>,
    /// The last offset known to have been uploaded, or [`Offset::UNKNOWN`].
    pub last_tiered: Offset,
}

impl Partition {
    /// Creates a replica with no leader yet.
    pub fn new(
        id: TopicIdPartition,
        topic: TopicName,
        directory: usize,
        log: UnifiedLog,
        min_insync_replicas: usize,
    ) -> Partition {
        Partition {
            id,
            topic,
            directory,
            checkpointed_recovery_point: log.recovery_point(),
            forgotten_start: None,
            last_tiered: Offset::UNKNOWN,
            log,
            leader: NodeId::NONE,
            leader_epoch: LeaderEpoch::NONE,
            partition_epoch: -1,
            role: Role::Follower,
            min_insync_replicas,
            paces: Default::default(),
            throttled: Throttled::default(),
            watchers: Vec::new(),
            wakes_shares: false,
            is_touched: false,
            counted_producer_ids: 0,
            changed_in: u64::MAX,
            noted_last_stable_offset: Offset::UNKNOWN,
        }
    }

    /// Becomes or remains leader. Returns `None` if `state` is not newer than the replica's.
    ///
    /// # Errors
    /// Any disk error.
    pub fn become_leader(
        &mut self,
        disk: &mut dyn Disk,
        state: &PartitionState<'_>,
        ctx: PartitionContext<'_>,
    ) -> Result<Option<RoleChange>, DiskError> {
        // An AlterPartition response can deliver an epoch before the metadata does. Seeing that epoch again
        // must not withdraw a later proposal, which the controller may be about to apply.
        if state.partition_epoch <= self.partition_epoch {
            return Ok(None);
        }

        let mut change =
            RoleChange { new_epoch: state.leader_epoch > self.leader_epoch, ..RoleChange::default() };
        let (mut leadership, new_leader) = match std::mem::replace(&mut self.role, Role::Follower) {
            Role::Leader(leadership) => (leadership, false),
            Role::Follower => (Box::new(Leadership::new(self.id, self.log.config().behavior)), true),
        };
        // Another broker may have led the skipped epochs, and followers may have truncated to its log. Their
        // recorded positions are no longer valid.
        let new_leader = new_leader || state.leader_epoch.0 > self.leader_epoch.0 + 1;
        leadership.assign(ctx.me, state.replicas);
        let isr = leadership.isr.commit(state.isr);
        change.isr = isr.filter(|_| !new_leader);

        if change.new_epoch {
            let end = self.log.log_end_offset();
            self.log.assign_epoch_start(disk, state.leader_epoch)?;
            leadership.begin_epoch(end, state.isr, new_leader, ctx.now);
            self.leader_epoch = state.leader_epoch;
        }

        self.partition_epoch = state.partition_epoch;
        self.leader = ctx.me;
        self.role = Role::Leader(leadership);
        change.high_watermark_moved = self.maybe_increment_high_watermark(ctx);
        Ok(Some(change))
    }

    /// Becomes or remains a follower, possibly without a leader. Returns `None` if `state` is not newer than
    /// the replica's.
    pub fn become_follower(&mut self, state: &PartitionState<'_>) -> Option<RoleChange> {
        if state.partition_epoch <= self.partition_epoch {
            return None;
        }
        let change = RoleChange {
            new_epoch: state.leader_epoch > self.leader_epoch,
            lost_leadership: self.is_leader(),
            ..RoleChange::default()
        };
        self.role = Role::Follower;
        self.leader = state.leader;
        self.leader_epoch = state.leader_epoch;
        self.partition_epoch = state.partition_epoch;
        Some(change)
    }

    /// The replica as an observer sees it.
    pub fn view(&self) -> ReplicaView<'_> {
        ReplicaView {
            recovery_point: self.log.recovery_point(),
            topic: &self.topic,
            tiered: self.log.config().tiering.map(|tiering| TieredView {
                earliest_offset: self.log.earliest_offset(),
                upload_due: if tiering.uploads { self.log.stable_segments_end() } else { Offset::ZERO },
            }),
            leader: self.is_leader(),
            leader_epoch: self.leader_epoch,
            isr: match &self.role {
                Role::Leader(leadership) => &leadership.isr.committed,
                Role::Follower => &[],
            },
            log_start_offset: self.log.log_start_offset(),
            log_end_offset: self.log.log_end_offset(),
            high_watermark: self.log.high_watermark(),
            last_stable_offset: self.log.last_stable_offset(),
            truncations: self.log.truncations(),
            compacted: self.log.config().compact && self.log.segment_count() > 1,
        }
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns true if this broker leads and `replica` is an assigned follower.
    pub fn is_assigned(&self, replica: NodeId) -> bool {
        match &self.role {
            Role::Leader(leadership) => leadership.remotes.iter().any(|remote| remote.id == replica),
            Role::Follower => false,
        }
    }

    /// Returns true if this broker leads and `replica` is in the confirmed ISR.
    pub fn is_in_sync(&self, replica: NodeId) -> bool {
        match &self.role {
            Role::Leader(leadership) => leadership.isr.committed.contains(&replica),
            Role::Follower => false,
        }
    }

    pub fn leadership(&mut self) -> Option<&mut Leadership> {
        match &mut self.role {
            Role::Leader(leadership) => Some(leadership),
            Role::Follower => None,
        }
    }

    /// Validates a request's leader epoch (KIP-320; −1 skips the check) and, if `leader_only`, this replica's
    /// role.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH or NOT_LEADER_OR_FOLLOWER.
    pub fn check(&self, current: i32, leader_only: bool) -> Result<(), ErrorCode> {
        if current >= 0 && current < self.leader_epoch.0 {
            Err(ErrorCode::FencedLeaderEpoch)
        } else if current >= 0 && current > self.leader_epoch.0 {
            Err(ErrorCode::UnknownLeaderEpoch)
        } else if leader_only && !self.is_leader() {
            Err(ErrorCode::NotLeaderOrFollower)
        } else {
            Ok(())
        }
    }

    /// Appends a batch. The flag is true if the high watermark moved.
    ///
    /// # Errors
    /// [`LeaderAppendError`].
    pub fn append_as_leader(
        &mut self,
        disk: &mut dyn Disk,
        append: LeaderAppend<'_>,
        sessions: &FetchSessions,
        ctx: PartitionContext<'_>,
    ) -> Result<(AppendInfo, bool), LeaderAppendError> {
        let Role::Leader(leadership) = &mut self.role else { return Err(LeaderAppendError::NotLeader) };
        let LeaderAppend { batch, acks, origin, now_ms } = append;
        if acks == -1 && leadership.is_under_min_isr(self.min_insync_replicas) {
            return Err(LeaderAppendError::NotEnoughReplicas);
        }
        let end = self.log.log_end_offset();
        let info = self
            .log
            .append_as_leader(disk, batch, self.leader_epoch, origin, now_ms)
            .map_err(LeaderAppendError::Log)?;
        for remote in &mut leadership.remotes {
            if !info.duplicate && remote.log_end_offset == end {
                let last_used = remote.session.and_then(|key| sessions.last_used(key));
                remote.leader_appended(end, last_used);
            }
        }
        Ok((info, self.maybe_increment_high_watermark(ctx)))
    }

    /// Returns true if this replica leads and has enough in-sync replicas for an `acks=all` append.
    pub fn is_writable(&self) -> bool {
        matches!(&self.role, Role::Leader(leadership) if !leadership.is_under_min_isr(self.min_insync_replicas))
    }

    /// Advances the leader's high watermark as far as the followers allow. Returns true if it moved.
    pub fn maybe_increment_high_watermark(&mut self, ctx: PartitionContext<'_>) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        let end = self.log.log_end_offset();
        leadership
            .high_watermark(end, self.min_insync_replicas, ctx.now, ctx.replica_lag_time_max, ctx.metadata)
            .and_then(|high_watermark| self.log.maybe_increment_high_watermark(high_watermark))
            .is_some()
    }

    /// Reports it if the high watermark waits for a follower whose disk has failed.
    #[inline]
    pub fn report_stall(&self, ctx: PartitionContext<'_>, after: &mut PendingWork) {
        let Role::Leader(leadership) = &self.role else { return };
        let end = self.log.log_end_offset();
        if let Some(follower) =
            leadership.awaited_in_vain(end, ctx.now, ctx.replica_lag_time_max, ctx.metadata)
        {
            after.met(KafkaFault::FailedDiskStall, self, || {
                format!("writes wait for broker {follower}, which left the ISR when its log directory failed")
            });
        }
    }

    /// Returns true if the leader learns of a raised `min.insync.replicas` before any ISR that the controller
    /// decided under it. Kafka's does not, and can commit records that the eligible leader replicas lack.
    pub fn applies_min_isr_first(&self) -> bool {
        !self.log.config().behavior.has(KafkaFault::MinIsrRaised)
    }

    /// Returns the producer's result once all records below `required` are committed, or `None` to keep
    /// waiting. A former leader cannot know the outcome and returns an error.
    pub fn acknowledgement(&self, required: Offset) -> Option<Result<(), ErrorCode>> {
        let Role::Leader(leadership) = &self.role else { return Some(Err(ErrorCode::NotLeaderOrFollower)) };
        if self.log.high_watermark() < required {
            return None;
        }
        let enough = leadership.isr.maximal_len() >= leadership.effective_min_isr(self.min_insync_replicas);
        Some(if enough { Ok(()) } else { Err(ErrorCode::NotEnoughReplicasAfterAppend) })
    }

    /// Reads for a fetch. `last_fetched_epoch` (−1: unknown) lets the leader see where the fetcher's log
    /// diverges from its own (KIP-595).
    ///
    /// # Errors
    /// [`LogReadError`].
    pub fn read(
        &self,
        disk: &mut dyn Disk,
        offset: Offset,
        last_fetched_epoch: i32,
        (enough, max_bytes): (usize, usize),
        bound: Offset,
        min_one: bool,
    ) -> Result<LogRead, LogReadError> {
        let out_of_range = || LogReadError::OffsetOutOfRange {
            offset,
            log_start_offset: self.log.log_start_offset(),
            log_end_offset: self.log.log_end_offset(),
        };

        if last_fetched_epoch >= 0 {
            let (epoch, end_offset) =
                self.log.end_offset_for_epoch(LeaderEpoch(last_fetched_epoch)).ok_or_else(out_of_range)?;
            if offset < self.log.earliest_offset() {
                return Err(out_of_range());
            }
            let compares_epochs = !self.log.config().behavior.has_bug(KnownBug::UnknownEpochKept);
            if (compares_epochs && epoch.0 < last_fetched_epoch) || end_offset < offset {
                return Ok(LogRead::Diverging(epoch, end_offset));
            }
        }

        if self.log.is_remote(offset) {
            return Ok(LogRead::Remote);
        }
        if offset == self.log.log_end_offset() {
            return Ok(LogRead::Data(FetchData { next_offset: offset, ..FetchData::default() }));
        }
        self.log.read_enough(disk, offset, enough, max_bytes, bound, min_one).map(LogRead::Data)
    }

    /// Records a follower's fetch position.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if the fetch has a stale broker epoch (KIP-903).
    pub fn update_follower(
        &mut self,
        fetch: FollowerFetch,
        ctx: PartitionContext<'_>,
    ) -> Result<FollowerUpdate, ErrorCode> {
        let Role::Leader(leadership) = &mut self.role else { return Err(ErrorCode::NotLeaderOrFollower) };
        if fetch.broker_epoch != -1
            && ctx.metadata.broker(fetch.replica).is_some_and(|broker| broker.epoch > fetch.broker_epoch)
        {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let end = self.log.log_end_offset();
        let remote = leadership.remote(fetch.replica).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let moved = remote.log_end_offset != fetch.offset;
        let log_start_moved = remote.log_start_offset != fetch.log_start_offset;
        remote.fetched(fetch.offset, fetch.log_start_offset, end, fetch.broker_epoch, ctx.now);
        remote.session = fetch.session;
        let proposal = leadership.maybe_expand(
            fetch.replica,
            self.log.high_watermark(),
            self.leader_epoch,
            self.partition_epoch,
            ctx.metadata,
        );
        let high_watermark_moved = moved && self.maybe_increment_high_watermark(ctx);
        Ok(FollowerUpdate { proposal, high_watermark_moved, log_start_moved })
    }

    /// Marks the partition as lagging if an ISR member is behind. Returns true if it was not already marked.
    pub fn begins_to_lag(&mut self) -> bool {
        let end = self.log.log_end_offset();
        let Some(leadership) = self.leadership() else { return false };
        let begins = !leadership.listed_as_lagging && leadership.is_lagging(end);
        leadership.listed_as_lagging |= begins;
        begins
    }

    /// Proposes a smaller ISR if some member has been behind for too long.
    pub fn maybe_shrink_isr(&mut self, ctx: PartitionContext<'_>) -> Option<Proposal> {
        let end = self.log.log_end_offset();
        let leader_epoch = self.leader_epoch;
        let partition_epoch = self.partition_epoch;
        self.leadership()?.maybe_shrink(
            ctx.me,
            end,
            leader_epoch,
            partition_epoch,
            ctx.now,
            ctx.replica_lag_time_max,
        )
    }

    /// Handles the controller's response to `proposal`.
    pub fn handle_alter_partition(
        &mut self,
        proposal: &Proposal,
        answer: Result<AlteredPartition<'_>, ErrorCode>,
        ctx: PartitionContext<'_>,
    ) -> AlterOutcome {
        let leader_epoch = self.leader_epoch;
        let partition_epoch = self.partition_epoch;
        if answer.is_ok() && self.applies_min_isr_first() {
            // The metadata log will bring the new ISR, in order with config changes.
            return AlterOutcome::Ignored;
        }
        let Some(leadership) = self.leadership().filter(|l| l.isr.is_pending(proposal)) else {
            return AlterOutcome::Ignored;
        };

        match answer {
            Ok(altered)
                if altered.leader_epoch == leader_epoch && altered.partition_epoch >= partition_epoch =>
            {
                let change = leadership.isr.commit(altered.isr);
                self.partition_epoch = altered.partition_epoch;
                // Removing a lagging member can let the high watermark advance.
                let high_watermark_moved = self.maybe_increment_high_watermark(ctx);
                AlterOutcome::Committed { change, high_watermark_moved }
            }
            Ok(_) => AlterOutcome::Ignored,
            // Our partition epoch is current and the proposal was not applied.
            Err(ErrorCode::OperationNotAttempted | ErrorCode::IneligibleReplica) => {
                leadership.isr.withdraw();
                AlterOutcome::Ignored
            }
            // Our state is stale. The proposal may have been applied, so it stays pending until newer
            // metadata arrives.
            Err(
                ErrorCode::UnknownTopicOrPartition
                | ErrorCode::UnknownTopicId
                | ErrorCode::FencedLeaderEpoch
                | ErrorCode::InvalidUpdateVersion
                | ErrorCode::InvalidRequest
                | ErrorCode::NewLeaderElected,
            ) => AlterOutcome::Ignored,
            Err(_) => AlterOutcome::Retry,
        }
    }
}

/// The result of a log read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LogRead {
    Data(FetchData),
    /// Only the object store has the offset.
    Remote,
    /// The fetcher's log diverges at this epoch and end offset.
    Diverging(LeaderEpoch, Offset),
}

/// The state a follower reports in its fetch.
#[derive(Clone, Copy, Debug)]
pub(super) struct FollowerFetch {
    pub replica: NodeId,
    pub broker_epoch: i64,
    pub offset: Offset,
    pub log_start_offset: Offset,
    pub session: Option<FetchKey>,
}

/// The effects of a follower's fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FollowerUpdate {
    pub proposal: Option<Proposal>,
    pub high_watermark_moved: bool,
    pub log_start_moved: bool,
}

/// The partition state in an AlterPartition response.
#[derive(Clone, Copy, Debug)]
pub(super) struct AlteredPartition<'a> {
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: i32,
    pub isr: &'a [NodeId],
}

/// The effect of an AlterPartition response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AlterOutcome {
    Ignored,
    Retry,
    Committed { change: Option<IsrChange>, high_watermark_moved: bool },
}
