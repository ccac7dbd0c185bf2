//! Leader logic: appends records, advances the high watermark and serves fetches.

use bytes::Bytes;
use trial_node::{KnownBug, LeaderEpoch, NodeId, Now, Offset, Span};
use trial_sorted::Sort;
use trial_wire::messages::{
    BrokerId, DescribeQuorumRequest, DescribeQuorumResponse, FetchRequest, FetchResponse,
    FetchSnapshotRequest, FetchSnapshotResponse, describe_quorum_response, fetch_response,
    fetch_snapshot_response,
};
use trial_wire::{BatchBuilder, Compression, ErrorCode};

use crate::log::{OffsetAndEpoch, RaftError, ReplicatedLog};
use crate::messages;
use crate::output::{RaftAppendError, RaftContext, RaftOutput, RequestToken};
use crate::raft::{Raft, ValidOffset};
use crate::role::{HeldFetch, PendingBatch, QuorumRole, ReplicaProgress};

/// The maximum size of the records in one batch, as in Kafka.
const BATCH_BYTES_MAX: usize = 8 << 20;

/// DescribeQuorum stops listing an observer that has not fetched for this long.
const OBSERVER_SESSION_TIMEOUT: Span = Span::from_secs(300);

impl<L: ReplicatedLog> Raft<L> {
    // ---- Append

    /// Adds records to the pending batch, first writing that batch out if they do not fit.
    pub(crate) fn enqueue(
        &mut self,
        ctx: &mut RaftContext<'_>,
        epoch: LeaderEpoch,
        values: &[Bytes],
    ) -> Result<Offset, RaftAppendError> {
        assert!(!values.is_empty(), "an append has at least one record");
        let (known, current) = self.leader_and_epoch();
        let QuorumRole::Leader(leader) = &self.role else {
            return Err(RaftAppendError::NotLeader { epoch, current, leader: known });
        };
        if epoch != current {
            return Err(RaftAppendError::NotLeader { epoch, current, leader: known });
        }

        let size = values.iter().map(|value| BatchBuilder::record_size_bound(None, Some(value), &[])).sum();
        if size > BATCH_BYTES_MAX {
            return Err(RaftAppendError::TooLarge { size, max: BATCH_BYTES_MAX });
        }
        let full = |pending: &PendingBatch| pending.builder.uncompressed_size() + size > BATCH_BYTES_MAX;
        if leader.pending.as_ref().is_some_and(full) {
            self.write_pending(ctx)?;
        }

        let end = self.log.end_offset();
        let write_at = ctx.now.mono + self.config.append_linger;
        let QuorumRole::Leader(leader) = &mut self.role else {
            panic!("writing a batch does not end a leadership");
        };
        let pending = leader.pending.get_or_insert_with(|| {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.base_offset(end.0).leader_epoch(epoch.0);
            PendingBatch { builder, next_offset: end, write_at }
        });

        for value in values {
            pending.builder.push(ctx.now.wall_ms, None, Some(value), &[]);
            pending.next_offset += 1;
        }
        Ok(pending.next_offset + -1)
    }

    pub(crate) fn write_pending(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let QuorumRole::Leader(leader) = &mut self.role else {
            return Ok(());
        };
        match leader.pending.take() {
            Some(pending) => self.write_as_leader(ctx, pending.builder.build().bytes().clone()),
            None => Ok(()),
        }
    }

    /// Appends and flushes a batch. The leader only counts towards the majority after the flush.
    pub(crate) fn write_as_leader(
        &mut self,
        ctx: &mut RaftContext<'_>,
        batch: Bytes,
    ) -> Result<(), RaftError> {
        self.log.append(ctx.disk, batch)?;
        if !self.config.behavior.has_bug(KnownBug::UnflushedQuorum) {
            self.log.flush(ctx.disk)?;
        }
        self.changed = true;
        let end = self.log.end_offset();
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.flushed = end;
        }
        self.answer_held(ctx, |held| held.offset < end)?;
        self.maybe_commit(ctx)
    }

    fn maybe_commit(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let majority = self.config.majority();
        let QuorumRole::Leader(leader) = &mut self.role else {
            return Ok(());
        };
        let Some(high_watermark) = leader.maybe_advance_high_watermark(majority) else {
            return Ok(());
        };
        self.advance_high_watermark(high_watermark);
        self.answer_held(ctx, |held| held.high_watermark < high_watermark.0)
    }

    /// Responds to the held fetches that match `due`.
    pub(crate) fn answer_held(
        &mut self,
        ctx: &mut RaftContext<'_>,
        due: impl Fn(&HeldFetch) -> bool,
    ) -> Result<(), RaftError> {
        let QuorumRole::Leader(leader) = &mut self.role else {
            return Ok(());
        };
        if !leader.held.iter().any(&due) {
            return Ok(());
        }
        let (due, still_held) = std::mem::take(&mut leader.held).into_iter().partition::<Vec<_>, _>(due);
        leader.held = still_held;
        for held in due {
            let partition = self.read_for_fetch(ctx, &held)?;
            let body = messages::fetch_response(&self.config, held.api_version, self.status(None), partition);
            self.outputs.push_back(RaftOutput::Response { token: held.token, body: body.into() });
        }
        Ok(())
    }

    // ---- Fetch

    /// Validates a request that only the leader of `epoch` can serve.
    fn check_led_epoch(&self, epoch: LeaderEpoch) -> Option<ErrorCode> {
        match epoch.cmp(&self.election.epoch) {
            std::cmp::Ordering::Less => Some(ErrorCode::FencedLeaderEpoch),
            std::cmp::Ordering::Greater => Some(ErrorCode::UnknownLeaderEpoch),
            std::cmp::Ordering::Equal => (!self.is_leader()).then_some(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Returns the response to a fetch, or `None` if the fetch is held.
    pub(crate) fn handle_fetch_request(
        &mut self,
        ctx: &mut RaftContext<'_>,
        token: RequestToken,
        version: i16,
        request: &FetchRequest,
    ) -> Result<Option<FetchResponse>, RaftError> {
        let top_level = |error: ErrorCode| Ok(Some(FetchResponse::default().with_error_code(error.code())));
        if !self.is_own_cluster(request.cluster_id.as_ref()) {
            return top_level(ErrorCode::InconsistentClusterId);
        }
        let Some(partition) = messages::fetch_partition(version, request) else {
            return top_level(ErrorCode::InvalidRequest);
        };

        let replica = messages::fetch_replica(version, request);
        let epoch = LeaderEpoch(partition.current_leader_epoch);
        let malformed = request.max_wait_ms < 0
            || partition.fetch_offset < 0
            || partition.last_fetched_epoch < 0
            || partition.last_fetched_epoch > epoch.0
            || replica == Some(self.config.node_id);
        let error = malformed.then_some(ErrorCode::InvalidRequest).or_else(|| self.check_led_epoch(epoch));
        if error.is_some() {
            return Ok(Some(messages::fetch_error(&self.config, version, self.status(error))));
        }

        let wait = Span::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
        let fetch = HeldFetch {
            token,
            api_version: version,
            offset: Offset(partition.fetch_offset),
            last_fetched_epoch: partition.last_fetched_epoch,
            max_bytes: request.max_bytes.min(partition.partition_max_bytes),
            // Only version 18 tells the leader which high watermark the follower knows (KIP-1166).
            high_watermark: if version >= 18 { partition.high_watermark } else { i64::MAX },
            deadline: ctx.now.mono + wait,
        };
        if let Some(replica) = replica {
            self.record_fetch(ctx, replica, &fetch)?;
        }

        let has_updates = |partition: &fetch_response::PartitionData| {
            partition.records.as_ref().is_some_and(|records| !records.is_empty())
                || partition.diverging_epoch.epoch >= 0
                || partition.snapshot_id.epoch >= 0
                || partition.high_watermark > fetch.high_watermark
        };
        let partition = self.read_for_fetch(ctx, &fetch)?;
        if wait == Span::ZERO || has_updates(&partition) {
            return Ok(Some(messages::fetch_response(&self.config, version, self.status(None), partition)));
        }

        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.held.push(fetch);
        }
        Ok(None)
    }

    /// Updates a replica's progress. A fetch implies that everything before its offset is flushed.
    fn record_fetch(
        &mut self,
        ctx: &mut RaftContext<'_>,
        id: NodeId,
        fetch: &HeldFetch,
    ) -> Result<(), RaftError> {
        let valid = self.validate(fetch.offset, LeaderEpoch(fetch.last_fetched_epoch)) == ValidOffset::Valid;
        let end = self.log.end_offset();
        let QuorumRole::Leader(leader) = &mut self.role else {
            return Ok(());
        };

        leader.check_quorum(&self.config, id, ctx.now.mono);
        // A diverging replica is alive, but its fetch offset says nothing about this log.
        if !valid {
            if let Some(voter) = leader.voter_mut(id) {
                voter.last_contact = Some(ctx.now.mono);
            }
            return Ok(());
        }

        match leader.voter_mut(id) {
            Some(voter) => {
                voter.fetched(ctx.now, fetch.offset, end);
                self.maybe_commit(ctx)
            }
            None => {
                let observer = leader.observers.entry(id).or_insert_with(|| ReplicaProgress::new(id));
                observer.fetched(ctx.now, fetch.offset, end);
                Ok(())
            }
        }
    }

    fn read_for_fetch(
        &self,
        ctx: &mut RaftContext<'_>,
        fetch: &HeldFetch,
    ) -> Result<fetch_response::PartitionData, RaftError> {
        let known = match &self.role {
            QuorumRole::Leader(leader) => leader.high_watermark,
            _ => None,
        };

        let mut partition = fetch_response::PartitionData::default()
            .with_high_watermark(known.unwrap_or(Offset::UNKNOWN).0)
            .with_log_start_offset(self.log.start_offset().0)
            .with_records(Some(Bytes::new()));

        // An empty follower catches up faster from the snapshot than from the log.
        let valid = match self.snapshots.latest().filter(|_| fetch.offset == Offset::ZERO) {
            Some(latest) => ValidOffset::Snapshot(latest),
            None => self.validate(fetch.offset, LeaderEpoch(fetch.last_fetched_epoch)),
        };
        match valid {
            ValidOffset::Valid => {
                let max_bytes = u32::try_from(fetch.max_bytes).unwrap_or(0);
                if fetch.offset < self.log.end_offset() {
                    partition.records = Some(self.log.read(ctx.disk, fetch.offset, max_bytes)?);
                }
            }
            ValidOffset::Diverging(end) => {
                partition.diverging_epoch.epoch = end.epoch.0;
                partition.diverging_epoch.end_offset = end.offset.0;
            }
            ValidOffset::Snapshot(id) => {
                partition.snapshot_id.epoch = id.epoch.0;
                partition.snapshot_id.end_offset = id.offset.0;
            }
        }

        Ok(partition)
    }

    // ---- FetchSnapshot

    pub(crate) fn handle_fetch_snapshot_request(
        &mut self,
        ctx: &mut RaftContext<'_>,
        version: i16,
        request: &FetchSnapshotRequest,
    ) -> Result<FetchSnapshotResponse, RaftError> {
        if !self.is_own_cluster(request.cluster_id.as_ref()) {
            return Ok(
                FetchSnapshotResponse::default().with_error_code(ErrorCode::InconsistentClusterId.code())
            );
        }
        let Some(asked) = messages::fetch_snapshot_partition(request) else {
            return Ok(FetchSnapshotResponse::default().with_error_code(ErrorCode::InvalidRequest.code()));
        };

        let id =
            OffsetAndEpoch::new(Offset(asked.snapshot_id.end_offset), LeaderEpoch(asked.snapshot_id.epoch));
        let mut partition = fetch_snapshot_response::PartitionSnapshot::default().with_snapshot_id(
            fetch_snapshot_response::SnapshotId::default()
                .with_end_offset(id.offset.0)
                .with_epoch(id.epoch.0),
        );

        let mut error = self.check_led_epoch(LeaderEpoch(asked.current_leader_epoch));
        if error.is_none() && !self.snapshots.contains(id) {
            error = Some(ErrorCode::SnapshotNotFound);
        }
        if error.is_none() {
            match self.snapshots.read_chunk(ctx.disk, id, asked.position, request.max_bytes)? {
                Some((size, chunk)) => {
                    partition.size = size;
                    partition.position = asked.position;
                    partition.unaligned_records = chunk;
                }
                None => error = Some(ErrorCode::PositionOutOfRange),
            }
        }

        if error.is_none()
            && let QuorumRole::Leader(leader) = &mut self.role
        {
            let replica = NodeId(request.replica_id.0);
            leader.check_quorum(&self.config, replica, ctx.now.mono);
            if let Some(voter) = leader.voter_mut(replica) {
                voter.last_contact = Some(ctx.now.mono);
            }
        }

        Ok(messages::fetch_snapshot_response(&self.config, version, self.status(error), partition))
    }

    // ---- DescribeQuorum

    pub(crate) fn handle_describe_request(
        &mut self,
        now: Now,
        version: i16,
        request: &DescribeQuorumRequest,
    ) -> DescribeQuorumResponse {
        let mut partition = describe_quorum_response::PartitionData::default();
        if !messages::describes_metadata(request) {
            partition.error_code = ErrorCode::UnknownTopicOrPartition.code();
            return messages::describe_response(&self.config, version, partition);
        }

        let own = self.config.node_id;
        let epoch = self.election.epoch;
        let QuorumRole::Leader(leader) = &mut self.role else {
            partition.error_code = ErrorCode::NotLeaderOrFollower.code();
            return messages::describe_response(&self.config, version, partition);
        };

        leader.observers.retain(|_, observer| {
            observer.last_fetch.is_some_and(|fetch| now.mono.since(fetch.mono) < OBSERVER_SESSION_TIMEOUT)
        });

        let itself = describe_quorum_response::ReplicaState::default()
            .with_replica_id(BrokerId(own.0))
            .with_log_end_offset(leader.flushed.0)
            .with_last_fetch_timestamp(now.wall_ms)
            .with_last_caught_up_timestamp(now.wall_ms);
        let mut voters: Vec<_> = leader.voters.iter().map(describe).collect();
        voters.push(itself);
        voters.stable_sort_by_key(|voter| voter.replica_id);

        partition.leader_id = BrokerId(own.0);
        partition.leader_epoch = epoch.0;
        partition.high_watermark = leader.high_watermark.unwrap_or(Offset::UNKNOWN).0;
        partition.current_voters = voters;
        partition.observers = leader.observers.values().map(describe).collect();
        messages::describe_response(&self.config, version, partition)
    }
}

fn describe(replica: &ReplicaProgress) -> describe_quorum_response::ReplicaState {
    describe_quorum_response::ReplicaState::default()
        .with_replica_id(BrokerId(replica.id.0))
        .with_log_end_offset(replica.end_offset.unwrap_or(Offset::UNKNOWN).0)
        .with_last_fetch_timestamp(replica.last_fetch.map_or(-1, |fetch| fetch.wall_ms))
        .with_last_caught_up_timestamp(replica.last_caught_up_ms.unwrap_or(-1))
}
