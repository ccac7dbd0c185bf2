//! Follower logic: fetches the log or a snapshot from the leader.

use bytes::Bytes;
use trial_node::{KnownBug, LeaderEpoch, NodeId, Offset, TopicPartition, TraceEvent};
use trial_wire::messages::{FetchResponse, FetchSnapshotResponse};
use trial_wire::{ApiKey, Batches, ErrorCode, StrBytes, api};

use crate::log::{OffsetAndEpoch, RaftError, ReplicatedLog};
use crate::messages::{self, METADATA_TOPIC};
use crate::output::RaftContext;
use crate::peers::RequestType;
use crate::raft::{Raft, ResponseOutcome};
use crate::role::{Follower, QuorumRole};

impl<L: ReplicatedLog> Raft<L> {
    /// Sends the next fetch unless one is in flight. If the leader is unresponsive, tries a random voter,
    /// which may know of a new leader.
    pub(crate) fn poll_follower(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let now = ctx.now.mono;
        let QuorumRole::Follower(follower) = &mut self.role else {
            return Ok(());
        };
        if self.peers.any_in_flight() {
            return Ok(());
        }

        let leader = self.election.leader.expect("a follower knows its leader");
        let given_up = follower.fetch_deadline <= now;
        if given_up && let Some(partial) = follower.snapshot.take() {
            self.snapshots.abandon(ctx.disk, partial)?;
        }

        let QuorumRole::Follower(Follower { snapshot, .. }) = &self.role else {
            return Ok(());
        };
        if let Some(partial) = snapshot {
            let id = partial.id;
            let position = partial.position(ctx.disk);
            if self.peers.is_ready(leader, now) {
                let body = messages::fetch_snapshot_request(&self.config, self.election.epoch, id, position);
                self.send(ctx, leader, RequestType::FetchSnapshot, ApiKey::FetchSnapshot, body.into());
            }
            return Ok(());
        }

        let to = if !given_up && self.peers.is_ready(leader, now) {
            Some(leader)
        } else {
            self.peers.any_ready(now, ctx.rng)
        };
        if let Some(to) = to {
            self.send_fetch(ctx, to);
        }
        Ok(())
    }

    pub(crate) fn send_fetch(&mut self, ctx: &RaftContext<'_>, to: NodeId) {
        let version = api::latest_in(self.config.behavior.kafka(), ApiKey::Fetch);
        let epoch = self.election.epoch;
        let end = self.log_end();
        let body = messages::fetch_request(&self.config, version, epoch, end, self.high_watermark);
        self.send(ctx, to, RequestType::Fetch, ApiKey::Fetch, body.into());
    }

    pub(crate) fn handle_fetch_response(
        &mut self,
        ctx: &mut RaftContext<'_>,
        from: NodeId,
        response: &FetchResponse,
    ) -> Result<ResponseOutcome, RaftError> {
        let Some((status, partition)) = messages::fetch_result(response).filter(|_| response.error_code == 0)
        else {
            return Ok(ResponseOutcome::Backoff);
        };

        if let Some(handled) = self.handle_common_response(ctx, status)? {
            return Ok(handled);
        }
        let QuorumRole::Follower(_) = &self.role else {
            return Ok(ResponseOutcome::Backoff);
        };
        if self.election.leader != Some(from) {
            return Ok(ResponseOutcome::Backoff);
        }

        let diverging = &partition.diverging_epoch;
        let snapshot = &partition.snapshot_id;
        if diverging.epoch >= 0 {
            let end = OffsetAndEpoch::new(Offset(diverging.end_offset), LeaderEpoch(diverging.epoch));
            self.truncate_to_end_offset(ctx, end)?;
        } else if snapshot.epoch >= 0 && snapshot.end_offset >= 0 {
            let id = OffsetAndEpoch::new(Offset(snapshot.end_offset), LeaderEpoch(snapshot.epoch));
            let possible = id.epoch <= self.election.epoch && self.is_ahead_of_log(id);
            if !possible || self.snapshots.contains(id) {
                return Ok(ResponseOutcome::Backoff);
            }
            let partial = self.snapshots.begin(ctx.disk, id)?;
            if let QuorumRole::Follower(follower) = &mut self.role {
                follower.snapshot = Some(partial);
            }
        } else {
            let records = partition.records.clone().unwrap_or_default();
            if !records.is_empty() && !self.append_as_follower(ctx, records)? {
                return Ok(ResponseOutcome::Backoff);
            }
            if partition.high_watermark >= 0 {
                // The leader's high watermark may lie beyond what this follower has fetched so far.
                self.advance_high_watermark(Offset(partition.high_watermark).min(self.log.end_offset()));
            }
        }

        self.fetched_from_leader(ctx);
        Ok(ResponseOutcome::Accepted)
    }

    fn fetched_from_leader(&mut self, ctx: &RaftContext<'_>) {
        let deadline = ctx.now.mono + self.config.fetch_timeout;
        if let QuorumRole::Follower(follower) = &mut self.role {
            follower.fetch_deadline = deadline;
            follower.has_fetched = true;
        }
    }

    /// Appends batches up to the first corrupt or out-of-order one (KAFKA-18723), and returns true if there
    /// were any. Voters flush, because the leader treats the next fetch offset as durable.
    fn append_as_follower(&mut self, ctx: &mut RaftContext<'_>, records: Bytes) -> Result<bool, RaftError> {
        let end = self.log_end();
        let mut next = end.offset.0;
        let mut epoch = end.epoch.0;
        let mut valid_bytes = 0;
        for batch in Batches::new(records.clone()) {
            let Ok(batch) = batch else {
                break;
            };
            let header = batch.header();
            let continues = header.base_offset == next
                && (epoch..=self.election.epoch.0).contains(&header.partition_leader_epoch);
            if !continues {
                break;
            }
            next = header.next_offset();
            epoch = header.partition_leader_epoch;
            valid_bytes += header.size;
        }
        if valid_bytes == 0 {
            return Ok(false);
        }
        self.log.append(ctx.disk, records.slice(..valid_bytes))?;
        if self.is_voter() && !self.config.behavior.has_bug(KnownBug::UnflushedQuorum) {
            self.log.flush(ctx.disk)?;
        }
        self.changed = true;
        Ok(true)
    }

    /// Truncates the part of the log that diverges from the leader's. If the leader also lacks the new last
    /// epoch, the next fetch truncates further.
    fn truncate_to_end_offset(
        &mut self,
        ctx: &mut RaftContext<'_>,
        end: OffsetAndEpoch,
    ) -> Result<(), RaftError> {
        let local = self.end_offset_for_epoch(end.epoch);
        let offset = if end.epoch == LeaderEpoch(0) || local.epoch == end.epoch {
            local.offset.min(end.offset)
        } else {
            local.offset
        };

        let from = self.log.end_offset();
        let low = self.high_watermark.unwrap_or(Offset::ZERO).max(self.log.start_offset());
        if offset < low {
            return Err(RaftError::Log {
                what: format!(
                    "the leader of epoch {} wants it cut to offset {offset}, below {low}, which is committed",
                    self.election.epoch
                ),
            });
        }
        if offset >= from {
            return Ok(());
        }

        self.log.truncate_to(ctx.disk, offset)?;
        self.truncations += 1;
        self.changed = true;
        let tp = TopicPartition::new(StrBytes::from_static_str(METADATA_TOPIC), 0);
        self.trace(TraceEvent::LogTruncated { tp, from, to: offset });
        Ok(())
    }

    pub(crate) fn handle_fetch_snapshot_response(
        &mut self,
        ctx: &mut RaftContext<'_>,
        response: &FetchSnapshotResponse,
    ) -> Result<ResponseOutcome, RaftError> {
        let Some((status, partition)) =
            messages::fetch_snapshot_result(response).filter(|_| response.error_code == 0)
        else {
            return Ok(ResponseOutcome::Backoff);
        };

        let gone = matches!(status.error, Some(ErrorCode::SnapshotNotFound | ErrorCode::PositionOutOfRange));
        let epoch = self.election.epoch;
        if let Some(handled) = self.handle_common_response(ctx, status)? {
            if gone
                && status.epoch == epoch
                && let QuorumRole::Follower(follower) = &mut self.role
                && let Some(partial) = follower.snapshot.take()
            {
                // The leader has a newer snapshot by now. The next fetch returns its id.
                self.snapshots.abandon(ctx.disk, partial)?;
                return Ok(ResponseOutcome::Accepted);
            }
            return Ok(handled);
        }

        let QuorumRole::Follower(Follower { snapshot: Some(partial), .. }) = &mut self.role else {
            return Ok(ResponseOutcome::Backoff);
        };
        let id = OffsetAndEpoch::new(
            Offset(partition.snapshot_id.end_offset),
            LeaderEpoch(partition.snapshot_id.epoch),
        );
        let fits = id == partial.id && partition.position == partial.position(ctx.disk);
        if !fits || partition.unaligned_records.is_empty() {
            return Ok(ResponseOutcome::Backoff);
        }

        partial.append(ctx.disk, partition.unaligned_records.clone())?;
        if partial.position(ctx.disk) >= partition.size {
            self.complete_snapshot(ctx)?;
        }

        self.fetched_from_leader(ctx);
        Ok(ResponseOutcome::Accepted)
    }

    fn complete_snapshot(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let QuorumRole::Follower(Follower { snapshot, .. }) = &mut self.role else {
            return Ok(());
        };
        let Some(partial) = snapshot.take() else {
            return Ok(());
        };
        let id = partial.id;
        self.snapshots.freeze(ctx.disk, partial)?;
        self.truncate_to_latest_snapshot(ctx.disk)?;
        self.advance_high_watermark(id.offset);
        Ok(())
    }
}
