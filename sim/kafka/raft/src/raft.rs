//! The [`Raft`] type and its public API.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_node::view::QuorumView;
use trial_node::{Disk, KnownBug, LeaderEpoch, NodeId, Offset, OpenError, Time, TraceEvent};
use trial_wire::{ApiKey, Batch, ErrorCode, RequestKind, ResponseKind, StrBytes, api};

use crate::config::RaftConfig;
use crate::log::{OffsetAndEpoch, RaftError, ReplicatedLog};
use crate::messages::Status;
use crate::output::{
    CommittedRead, RaftAppendError, RaftContext, RaftOutput, RaftRequestId, RequestToken, SnapshotError,
};
use crate::peers::{Peers, RequestType};
use crate::quorum_state::{self, ElectionState};
use crate::role::{QuorumRole, VoteTally};
use crate::snapshots::Snapshots;

/// One member of the quorum. See the crate's docs for how to drive it.
#[derive(Clone, Debug)]
pub struct Raft<L> {
    pub(crate) config: RaftConfig,
    pub(crate) log: L,
    pub(crate) snapshots: Snapshots,
    /// Mirrors the `quorum-state` file.
    pub(crate) election: ElectionState,
    pub(crate) role: QuorumRole,
    pub(crate) peers: Peers,
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) outputs: VecDeque<RaftOutput>,
    pub(crate) deadline: Option<Time>,
    pub(crate) truncations: u64,
    pub(crate) changed: bool,
    /// True once the node is about to stop. It then starts no more elections.
    pub(crate) shutting_down: bool,
}

/// The result of handling a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResponseOutcome {
    /// The response was useful, so the next request can follow immediately.
    Accepted,
    /// The response was an error or unusable, so back off from its sender.
    Backoff,
}

/// The result of comparing a follower's fetch position with this log (KIP-595, KIP-630).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValidOffset {
    Valid,
    /// The follower's log diverges at or before this point.
    Diverging(OffsetAndEpoch),
    /// The follower must fetch this snapshot first.
    Snapshot(OffsetAndEpoch),
}

impl<L: ReplicatedLog> Raft<L> {
    /// Rebuilds the member from its `quorum-state`, snapshots and log.
    ///
    /// # Errors
    /// [`OpenError`] if the configuration is invalid, the disk fails, or a file has damage that a crash
    /// cannot explain.
    pub fn open(config: RaftConfig, log: L, ctx: &mut RaftContext<'_>) -> Result<Raft<L>, OpenError> {
        config.check()?;
        let election = quorum_state::read(&config, ctx.disk)?;
        let snapshots = Snapshots::open(&config.folder, config.behavior, ctx.disk)?;
        let folder = config.folder.clone();
        let mut raft = Raft {
            peers: Peers::new(&config),
            config,
            log,
            snapshots,
            election,
            role: QuorumRole::Unattached { election_deadline: None },
            high_watermark: None,
            outputs: VecDeque::new(),
            deadline: None,
            truncations: 0,
            changed: true,
            shutting_down: false,
        };
        raft.start(ctx).map_err(|error| match error {
            RaftError::Disk(error) => OpenError::Disk(error),
            RaftError::Log { what } => OpenError::Corrupt { path: folder, what },
        })?;
        Ok(raft)
    }

    fn start(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        self.reconcile_log_with_snapshots(ctx.disk)?;
        if self.config.behavior.has_bug(KnownBug::VoteForgotten)
            && self.election.leader == Some(self.config.node_id)
        {
            self.election = ElectionState::unknown_leader(self.election.epoch);
        }

        let found = self.election;
        let own = self.config.node_id;
        let log_epoch = self.log_end().epoch;
        let role = if !self.is_voter() {
            QuorumRole::Unattached { election_deadline: None }
        } else if found.epoch >= log_epoch && found.leader == Some(own) {
            // A restarted leader must not lead the same epoch again, or it could replace unflushed records
            // with different ones at the same offset and epoch. It must not vote for another node in this
            // epoch either.
            QuorumRole::Resigned {
                election_deadline: self.random_election_deadline(ctx),
                unacknowledged: Vec::new(),
                preferred: Vec::new(),
            }
        } else if found.epoch >= log_epoch && found.leader.is_none() && found.voted == Some(own) {
            QuorumRole::Candidate(VoteTally::new(own, self.random_election_deadline(ctx)))
        } else {
            QuorumRole::Unattached { election_deadline: Some(self.random_election_deadline(ctx)) }
        };
        self.role = role;

        if found.epoch < log_epoch {
            self.set_role(ctx, ElectionState::unknown_leader(log_epoch), self.role.clone())?;
        }
        if let Some(leader) = self.election.leader.filter(|leader| *leader != own)
            && self.config.is_voter(leader)
        {
            self.become_follower(ctx, leader, self.election.epoch)?;
        }

        // Always report the initial leader and epoch, even if they did not change.
        let (leader, epoch) = self.leader_and_epoch();
        self.outputs.retain(|output| !matches!(output, RaftOutput::LeaderChanged { .. }));
        self.outputs.push_front(RaftOutput::LeaderChanged { leader, epoch });

        if self.is_only_voter() {
            self.become_prospective(ctx)?;
        }
        self.poll(ctx)
    }

    /// Aligns the log start with the end of the latest snapshot, or with 0. This finishes any snapshot
    /// installation or log cleanup that a crash interrupted, even if the log lost its start offset or its
    /// epochs from before the snapshot.
    fn reconcile_log_with_snapshots(&mut self, disk: &mut dyn Disk) -> Result<(), RaftError> {
        self.truncate_to_latest_snapshot(disk)?;
        if let Some(latest) = self.snapshots.latest().filter(|id| id.offset <= self.log.end_offset()) {
            self.log.update_high_watermark(latest.offset);
            self.clean_up_to_latest_snapshot(disk)?;
        }
        let start = self.log.start_offset();
        if start == Offset::ZERO || self.snapshots.at(start).is_some() {
            return Ok(());
        }
        Err(RaftError::Log { what: format!("the log begins at offset {start} but no snapshot ends there") })
    }

    /// Handles a Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot or DescribeQuorum request. A
    /// fetch is held until there is new data, so its response may come from a later call.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    ///
    /// # Panics
    /// Panics on any other API.
    pub fn handle_request(
        &mut self,
        ctx: &mut RaftContext<'_>,
        token: RequestToken,
        api_version: i16,
        body: &RequestKind,
    ) -> Result<(), RaftError> {
        let response: ResponseKind = match body {
            RequestKind::Vote(request) => self.handle_vote_request(ctx, api_version, request)?.into(),
            RequestKind::BeginQuorumEpoch(request) => {
                self.handle_begin_request(ctx, api_version, request)?.into()
            }
            RequestKind::EndQuorumEpoch(request) => {
                self.handle_end_request(ctx, api_version, request)?.into()
            }
            RequestKind::Fetch(request) => {
                match self.handle_fetch_request(ctx, token, api_version, request)? {
                    Some(response) => response.into(),
                    None => return self.poll(ctx),
                }
            }
            RequestKind::FetchSnapshot(request) => {
                self.handle_fetch_snapshot_request(ctx, api_version, request)?.into()
            }
            RequestKind::DescribeQuorum(request) => {
                self.handle_describe_request(ctx.now, api_version, request).into()
            }
            _ => panic!("not a quorum request"),
        };

        self.outputs.push_back(RaftOutput::Response { token, body: response });
        self.poll(ctx)
    }

    /// Drops a held request whose connection has closed.
    pub fn cancel_request(&mut self, token: RequestToken) {
        if let QuorumRole::Leader(leader) = &mut self.role {
            leader.held.retain(|held| held.token != token);
        }
    }

    /// Handles the response to an outgoing request. Late responses are ignored.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn handle_response(
        &mut self,
        ctx: &mut RaftContext<'_>,
        id: RaftRequestId,
        body: ResponseKind,
    ) -> Result<(), RaftError> {
        let Some((from, request_type)) = self.peers.answered(id) else {
            return Ok(());
        };

        let handled = match (request_type, body) {
            (RequestType::Vote, ResponseKind::Vote(response)) => {
                self.handle_vote_response(ctx, from, &response)?
            }
            (RequestType::BeginQuorumEpoch, ResponseKind::BeginQuorumEpoch(response)) => {
                self.handle_begin_response(ctx, from, &response)?
            }
            (RequestType::EndQuorumEpoch, ResponseKind::EndQuorumEpoch(response)) => {
                self.handle_end_response(ctx, from, &response)?
            }
            (RequestType::Fetch, ResponseKind::Fetch(response)) => {
                self.handle_fetch_response(ctx, from, &response)?
            }
            (RequestType::FetchSnapshot, ResponseKind::FetchSnapshot(response)) => {
                self.handle_fetch_snapshot_response(ctx, &response)?
            }
            _ => ResponseOutcome::Backoff,
        };

        if handled == ResponseOutcome::Backoff {
            self.peers.pause(from, ctx.now.mono + self.config.retry_backoff);
        }
        self.poll(ctx)
    }

    /// Fails an outgoing request because its connection was refused, reset, closed or not established in
    /// time.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn handle_failure(&mut self, ctx: &mut RaftContext<'_>, id: RaftRequestId) -> Result<(), RaftError> {
        let Some((from, _)) = self.peers.answered(id) else {
            return Ok(());
        };
        self.peers.pause(from, ctx.now.mono + self.config.retry_backoff);
        self.poll(ctx)
    }

    /// Runs the work due at [`Raft::poll_timeout`]. Safe to call early.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn handle_timeout(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        self.poll(ctx)
    }

    /// The next instant at which [`Raft::handle_timeout`] has something to do.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.deadline
    }

    /// Returns the next action for the caller.
    pub fn poll_output(&mut self) -> Option<RaftOutput> {
        self.outputs.pop_front()
    }

    /// Returns true if [`Raft::poll_output`] has an action to return.
    pub fn has_outputs(&self) -> bool {
        !self.outputs.is_empty()
    }

    /// Appends `values`, which must not be empty, in one batch without keys or headers. This node must lead
    /// `epoch`.
    ///
    /// Returns the last record's offset immediately. The batch is written within
    /// `controller.quorum.append.linger.ms` and is committed once the high watermark passes that offset.
    ///
    /// # Errors
    /// [`RaftAppendError`]; nothing was appended.
    pub fn append(
        &mut self,
        ctx: &mut RaftContext<'_>,
        epoch: LeaderEpoch,
        values: &[Bytes],
    ) -> Result<Offset, RaftAppendError> {
        let last = self.enqueue(ctx, epoch, values)?;
        self.poll(ctx)?;
        Ok(last)
    }

    /// Resigns if this node leads `epoch`, and notifies the other voters, preferring the most caught-up as
    /// successor. A sole voter never resigns.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn resign(&mut self, ctx: &mut RaftContext<'_>, epoch: LeaderEpoch) -> Result<(), RaftError> {
        if !self.is_leader() || self.election.epoch != epoch || self.is_only_voter() {
            return Ok(());
        }
        self.become_resigned(ctx)?;
        self.poll(ctx)
    }

    /// Prepares to stop: resigns like [`Raft::resign`] and starts no more elections. The caller can halt once
    /// there is a new leader, or after a timeout of its choice.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn shut_down(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        self.shutting_down = true;
        self.resign(ctx, self.election.epoch)
    }

    /// Returns the known leader, which may be this node, and the current epoch.
    pub fn leader_and_epoch(&self) -> (Option<NodeId>, LeaderEpoch) {
        let leader = self.election.leader.filter(|leader| *leader != self.config.node_id || self.is_leader());
        (leader, self.election.epoch)
    }

    /// Returns true if this node is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, QuorumRole::Leader(_))
    }

    /// As a leader: the offset of the epoch's first record, the LeaderChange control record.
    pub fn epoch_start_offset(&self) -> Option<Offset> {
        match &self.role {
            QuorumRole::Leader(leader) => Some(leader.epoch_start),
            _ => None,
        }
    }

    /// The high watermark, or `None` if the node has not learned it since starting. Never decreases.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// Reads about `max_bytes` of committed batches starting at `from`, and at least one if available.
    /// Reading from offset 0 first returns the latest snapshot, if any.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn read_committed(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        max_bytes: u32,
    ) -> Result<CommittedRead, RaftError> {
        let Some(high_watermark) = self.high_watermark.filter(|high_watermark| from < *high_watermark) else {
            return Ok(CommittedRead::Nothing);
        };
        if from == Offset::ZERO || from < self.log.start_offset() {
            let committed = |id: &OffsetAndEpoch| id.offset > from && id.offset <= high_watermark;
            if let Some(id) = self.snapshots.latest().filter(committed) {
                return Ok(CommittedRead::Snapshot(id));
            }
        }
        let mut batches = self.log.read(disk, from, max_bytes)?;
        let mut whole = 0;
        while whole < batches.len() {
            let header = Batch::peek(&batches[whole..])
                .map_err(|error| RaftError::Log { what: format!("read from offset {from}: {error}") })?;
            if header.next_offset() > high_watermark.0 {
                break;
            }
            whole += header.size;
        }
        batches.truncate(whole);
        Ok(if batches.is_empty() { CommittedRead::Nothing } else { CommittedRead::Batches(batches) })
    }

    /// Reads a whole snapshot.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn read_snapshot(&self, disk: &mut dyn Disk, id: OffsetAndEpoch) -> Result<Bytes, RaftError> {
        Ok(self.snapshots.read(disk, id)?)
    }

    /// Durably stores the caller's snapshot of everything below `id.offset`. `id.epoch` is the epoch of the
    /// last batch it covers. `content` must not be empty; in Kafka it starts and ends with a control batch
    /// (KIP-630).
    ///
    /// # Errors
    /// [`SnapshotError`].
    pub fn create_snapshot(
        &mut self,
        disk: &mut dyn Disk,
        id: OffsetAndEpoch,
        content: Bytes,
    ) -> Result<(), SnapshotError> {
        assert!(!content.is_empty(), "a snapshot has at least its header");
        let latest = self.snapshots.latest().unwrap_or_default();
        if id <= latest || id.offset < self.log.start_offset() {
            return Err(SnapshotError::Stale { id, latest });
        }
        let committed = self.high_watermark.is_some_and(|high_watermark| id.offset <= high_watermark);
        if !committed || !self.is_end_of_batch(disk, id)? {
            return Err(SnapshotError::NotInLog { id });
        }
        self.snapshots.create(disk, id, content).map_err(RaftError::from)?;
        Ok(())
    }

    fn is_end_of_batch(&self, disk: &mut dyn Disk, id: OffsetAndEpoch) -> Result<bool, RaftError> {
        if self.validate(id.offset, id.epoch) != ValidOffset::Valid {
            return Ok(false);
        }
        if id.offset == self.log.end_offset() {
            return Ok(true);
        }
        let next = self.log.read(disk, id.offset, 1)?;
        Ok(Batch::peek(&next).is_ok_and(|header| header.base_offset == id.offset.0))
    }

    /// Deletes older snapshots and the log before the latest snapshot. Followers that are further behind will
    /// fetch the snapshot.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    pub fn clean_up_to_latest_snapshot(&mut self, disk: &mut dyn Disk) -> Result<(), RaftError> {
        let Some(latest) = self.snapshots.latest().filter(|id| id.offset > self.log.start_offset()) else {
            return Ok(());
        };
        self.log.raise_start_offset(disk, latest.offset)?;
        self.snapshots.remove_old(disk)?;
        self.changed = true;
        Ok(())
    }

    /// This node's quorum state, for checkers.
    pub fn quorum_view(&self) -> QuorumView {
        let (leader, epoch) = self.leader_and_epoch();
        QuorumView {
            epoch,
            leader,
            voted_for: self.election.voted,
            is_leader: self.is_leader(),
            log_start_offset: self.log.start_offset(),
            log_end_offset: self.log.end_offset(),
            high_watermark: self.high_watermark,
            truncations: self.truncations,
        }
    }

    /// Returns true if [`Raft::quorum_view`] may have changed since the last call.
    pub fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    /// The log.
    pub fn log(&self) -> &L {
        &self.log
    }

    /// The configuration.
    pub fn config(&self) -> &RaftConfig {
        &self.config
    }

    // ---- Shared within the crate

    pub(crate) fn is_voter(&self) -> bool {
        self.config.is_voter(self.config.node_id)
    }

    fn is_only_voter(&self) -> bool {
        self.is_voter() && self.config.voters.len() == 1
    }

    pub(crate) fn trace(&mut self, event: TraceEvent) {
        self.outputs.push_back(RaftOutput::Trace(event));
    }

    /// Combines an error code with the current leader and epoch.
    pub(crate) fn status(&self, error: Option<ErrorCode>) -> Status {
        let (leader, epoch) = self.leader_and_epoch();
        Status { error, leader, epoch }
    }

    pub(crate) fn is_own_cluster(&self, id: Option<&StrBytes>) -> bool {
        id.is_none_or(|id| *id == self.config.cluster_id)
    }

    /// Returns true if a request is addressed to this member. Old versions omit the voter id.
    pub(crate) fn is_addressed_to_self(&self, voter_id: i32) -> bool {
        voter_id == NodeId::NONE.0 || voter_id == self.config.node_id.0
    }

    pub(crate) fn send(
        &mut self,
        ctx: &RaftContext<'_>,
        to: NodeId,
        request_type: RequestType,
        api: ApiKey,
        body: RequestKind,
    ) {
        let id = self.peers.sent(to, request_type, ctx.now.mono + self.config.request_timeout);
        let api_version = api::latest_in(self.config.behavior.kafka(), api);
        self.outputs.push_back(RaftOutput::Request { to, id, api_version, body });
    }

    /// Returns the log's end offset and epoch. An empty log takes its epoch from the preceding snapshot.
    pub(crate) fn log_end(&self) -> OffsetAndEpoch {
        let epoch = self
            .log
            .last_epoch()
            .or_else(|| self.snapshots.at(self.log.start_offset()).map(|id| id.epoch))
            .unwrap_or_default();
        OffsetAndEpoch::new(self.log.end_offset(), epoch)
    }

    /// Returns the largest epoch up to `epoch` in the log or snapshot, with its end offset.
    pub(crate) fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> OffsetAndEpoch {
        let end = self.log_end();
        if epoch >= end.epoch {
            return end;
        }
        let start = self.log.start_offset();
        self.log
            .end_offset_for_epoch(epoch)
            .or_else(|| self.snapshots.at(start))
            .unwrap_or(OffsetAndEpoch::new(start, LeaderEpoch(0)))
    }

    /// Checks whether a log that ends at `offset` in `epoch` is a prefix of this one.
    pub(crate) fn validate(&self, offset: Offset, epoch: LeaderEpoch) -> ValidOffset {
        let start = self.log.start_offset();
        if start == Offset::ZERO && offset == Offset::ZERO {
            return ValidOffset::Valid;
        }
        if let Some(earliest) = self.snapshots.at(start) {
            let before = offset < start || epoch < earliest.epoch;
            if before || (offset == start && epoch != earliest.epoch) {
                return ValidOffset::Snapshot(self.snapshots.latest().unwrap_or(earliest));
            }
        }
        let end = self.end_offset_for_epoch(epoch);
        if end.epoch != epoch || end.offset < offset {
            return ValidOffset::Diverging(end);
        }
        ValidOffset::Valid
    }

    /// Returns true if a snapshot has records that the log lacks. This includes a snapshot that reaches the
    /// log end with an older epoch: snapshots are committed, so the log's tail cannot be.
    pub(crate) fn is_ahead_of_log(&self, id: OffsetAndEpoch) -> bool {
        let end = self.log_end();
        id > end || (id != end && id.offset >= end.offset)
    }

    /// Replaces the log with the latest snapshot if that snapshot is ahead.
    pub(crate) fn truncate_to_latest_snapshot(&mut self, disk: &mut dyn Disk) -> Result<(), RaftError> {
        let Some(latest) = self.snapshots.latest().filter(|id| self.is_ahead_of_log(*id)) else {
            return Ok(());
        };
        self.log.truncate_fully_and_start_at(disk, latest.offset)?;
        self.snapshots.remove_old(disk)?;
        self.truncations += 1;
        self.changed = true;
        Ok(())
    }

    /// Raises the high watermark, if `offset` is above it.
    pub(crate) fn advance_high_watermark(&mut self, offset: Offset) {
        if self.high_watermark.is_some_and(|known| known >= offset) {
            return;
        }
        self.high_watermark = Some(offset);
        self.log.update_high_watermark(offset);
        self.changed = true;
        self.outputs.push_back(RaftOutput::HighWatermarkAdvanced(offset));
    }
}
