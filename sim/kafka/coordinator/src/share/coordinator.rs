//! [`ShareCoordinator`] keeps the share partitions of one partition of `__share_group_state`.

mod requests;

use std::collections::VecDeque;

use trial_node::view::CoordinatorEntry;
use trial_node::{LeaderEpoch, Offset, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::message::{request_api, response_api};
use trial_wire::{ErrorCode, ResponseKind};

use super::batches::combine;
use super::record::{ShareRecord, ShareSnapshot, ShareUpdate, UNSET};
use super::{ShareCoordinatorConfig, SharePartitionKey, StateBatch, messages};
use crate::group::append_error;
use crate::{
    Coordinator, CoordinatorCall, CoordinatorCallId, CoordinatorContext, CoordinatorOutput,
    CoordinatorRecord, CorruptRecord, LogRecord, Marker, SendId, Ticket,
};

/// The coordinator of one partition of `__share_group_state` (`ShareCoordinatorShard` in Kafka). Each request
/// must name exactly one partition; see [`messages::split`].
#[derive(Clone, Debug)]
pub struct ShareCoordinator {
    config: ShareCoordinatorConfig,
    partitions: SortedMap<SharePartitionKey, SharePartition>,
    /// The offset of the last snapshot or tombstone.
    last_snapshot: Option<Offset>,
    /// The times of the two periodic jobs. They start with the first record, so an unused log costs nothing.
    prune_at: Time,
    cold_snapshots_at: Time,
    outputs: VecDeque<CoordinatorOutput>,
    waiting: SortedMap<Ticket, Waiting>,
    tickets: u64,
}

#[derive(Clone, Debug)]
struct SharePartition {
    /// The last snapshot, with all later updates merged in.
    state: ShareSnapshot,
    /// The highest leader epoch in any record. A new initialization resets only the one in `state`.
    leader_epoch_max: i32,
    /// The number of updates since the snapshot that they last caused.
    updates: u32,
    /// The offset of the last snapshot. Earlier records of this share partition are not needed.
    snapshot_offset: Offset,
}

/// A response that waits for its record to commit.
#[derive(Clone, Debug)]
struct Waiting {
    call: CoordinatorCallId,
    tp: TopicIdPartition,
    body: ResponseKind,
}

impl Coordinator for ShareCoordinator {
    type Config = ShareCoordinatorConfig;

    fn new(config: ShareCoordinatorConfig) -> ShareCoordinator {
        ShareCoordinator {
            config,
            partitions: SortedMap::new(),
            last_snapshot: None,
            prune_at: Time::MAX,
            cold_snapshots_at: Time::MAX,
            outputs: VecDeque::new(),
            waiting: SortedMap::new(),
            tickets: 0,
        }
    }

    fn replay(&mut self, record: LogRecord<'_>) -> Result<(), CorruptRecord> {
        let LogRecord { offset, key, value, .. } = record;
        let decoded = ShareRecord::decode(key, value)
            .map_err(|error| CorruptRecord { offset, what: error.to_string() })?;
        match decoded {
            Some((key, ShareRecord::Snapshot(state))) => self.replay_snapshot(key, state, offset),
            Some((key, ShareRecord::Update(update))) => self.replay_update(&key, update),
            Some((key, ShareRecord::Tombstone)) => {
                self.partitions.remove(&key);
                self.last_snapshot = Some(offset);
            }
            None => {}
        }
        Ok(())
    }

    fn replay_marker(&mut self, _marker: Marker) {}

    fn activate(&mut self, env: &mut CoordinatorContext<'_>, _leader_epoch: LeaderEpoch) {
        if self.last_snapshot.is_some() {
            self.start_jobs(env.now.mono);
        }
    }

    fn handle(&mut self, env: &mut CoordinatorContext<'_>, request: CoordinatorCall<'_>) {
        let CoordinatorCall { call, body, .. } = request;
        let api = request_api(&body);
        let key = messages::keys(&body).pop().expect("a request names one partition");
        let tp = key.tp;

        let (record, body) = self.decide(env, &key, body).unwrap_or_else(|refusal| {
            (None, messages::response(api, tp, Some(refusal.error), refusal.message))
        });
        match record {
            Some(record) => {
                self.start_jobs(env.now.mono);
                let ticket = self.append(vec![record.encode(&key)]);
                self.waiting.insert(ticket, Waiting { call, tp, body });
            }
            None => {
                let instead = messages::response(api, tp, Some(ErrorCode::CoordinatorNotAvailable), None);
                self.outputs.push_back(CoordinatorOutput::RespondOnceCommitted { call, body, instead });
            }
        }
    }

    fn completed(
        &mut self,
        _: &mut CoordinatorContext<'_>,
        ticket: Ticket,
        result: Result<Offset, ErrorCode>,
    ) {
        if let Some(waiting) = self.waiting.remove(&ticket) {
            self.respond(waiting, result.err());
        }
    }

    fn handle_response(&mut self, _: &mut CoordinatorContext<'_>, _: SendId, _: Option<ResponseKind>) {
        unreachable!("a share coordinator sends nothing");
    }

    /// Deletes the state of deleted topics. A topic in the log is older than this broker's leadership, so the
    /// metadata cannot be too old to have it.
    fn metadata_changed(&mut self, env: &mut CoordinatorContext<'_>) {
        let deleted = self.partitions.keys().filter(|key| env.metadata.topic_name(key.tp.topic_id).is_none());
        let tombstones: Vec<_> = deleted.map(|key| ShareRecord::Tombstone.encode(key)).collect();
        if !tombstones.is_empty() {
            self.append(tombstones);
        }
    }

    fn handle_timeout(&mut self, env: &mut CoordinatorContext<'_>) {
        let now = env.now.mono;
        if self.prune_at <= now {
            self.prune_at = now + self.config.prune_interval;
            let needed = self.partitions.values().map(|partition| partition.snapshot_offset).min();
            if let Some(before) = needed.or(self.last_snapshot) {
                self.outputs.push_back(CoordinatorOutput::DeleteRecords { before });
            }
        }
        if self.cold_snapshots_at <= now {
            self.cold_snapshots_at = now + self.config.cold_snapshot_interval;
            self.snapshot_cold_partitions(env.now.wall_ms);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        Some(self.prune_at.min(self.cold_snapshots_at)).filter(|at| *at != Time::MAX)
    }

    fn poll_output(&mut self) -> Option<CoordinatorOutput> {
        self.outputs.pop_front()
    }

    fn resign(&mut self) {
        for waiting in std::mem::take(&mut self.waiting).into_values() {
            self.respond(waiting, Some(ErrorCode::NotCoordinator));
        }
    }

    fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        for (key, SharePartition { state, .. }) in &self.partitions {
            let group: &str = &key.group;
            let TopicIdPartition { topic_id, partition } = key.tp;
            each(CoordinatorEntry::ShareState {
                group,
                topic_id,
                partition,
                state_epoch: state.state_epoch,
                leader_epoch: LeaderEpoch(state.progress.leader_epoch),
                start_offset: Offset(state.progress.start_offset),
                delivery_complete_count: state.progress.delivery_complete_count,
            });
            for &StateBatch { first_offset, last_offset, delivery_state, delivery_count } in
                &state.progress.batches
            {
                each(CoordinatorEntry::ShareBatch {
                    group,
                    topic_id,
                    partition,
                    first_offset: Offset(first_offset),
                    last_offset: Offset(last_offset),
                    delivery_state,
                    delivery_count,
                });
            }
        }
    }
}

impl ShareCoordinator {
    fn replay_snapshot(&mut self, key: SharePartitionKey, state: ShareSnapshot, offset: Offset) {
        let before = self.partitions.get(&key);
        let leader_epoch_max = before.map_or(0, |it| it.leader_epoch_max).max(state.progress.leader_epoch);
        let updates = before.map(|it| it.updates).filter(|count| *count < self.config.updates_per_snapshot);
        let updates = updates.unwrap_or(0);
        self.partitions
            .insert(key, SharePartition { state, leader_epoch_max, updates, snapshot_offset: offset });
        self.last_snapshot = Some(offset);
    }

    fn replay_update(&mut self, key: &SharePartitionKey, update: ShareUpdate) {
        // If the snapshot was pruned, a later snapshot or a tombstone follows.
        let Some(partition) = self.partitions.get_mut(key) else { return };
        partition.leader_epoch_max = partition.leader_epoch_max.max(update.leader_epoch);
        partition.updates = partition.updates.saturating_add(1);

        let progress = &mut partition.state.progress;
        if update.start_offset != i64::from(UNSET) {
            progress.start_offset = update.start_offset;
        }
        if update.leader_epoch != UNSET {
            progress.leader_epoch = update.leader_epoch;
        }
        progress.delivery_complete_count = update.delivery_complete_count;
        progress.batches = combine(progress.batches.drain(..).chain(update.batches), progress.start_offset);
    }

    fn start_jobs(&mut self, now: Time) {
        self.prune_at = self.prune_at.min(now + self.config.prune_interval);
        self.cold_snapshots_at = self.cold_snapshots_at.min(now + self.config.cold_snapshot_interval);
    }

    /// Repeats old snapshots, which would keep the log from being pruned. Stops when all are repetitions.
    fn snapshot_cold_partitions(&mut self, now_ms: i64) {
        let is_repeated = |state: &ShareSnapshot| state.create_timestamp_ms != state.write_timestamp_ms;
        if self.partitions.values().all(|partition| is_repeated(&partition.state)) {
            return;
        }

        let interval_ms = self.config.cold_snapshot_interval.as_millis().cast_signed();
        let mut records = Vec::new();
        for (key, SharePartition { state, .. }) in &self.partitions {
            if now_ms.saturating_sub(state.write_timestamp_ms) >= interval_ms {
                let mut snapshot = ShareSnapshot { write_timestamp_ms: now_ms, ..state.clone() };
                snapshot.progress.snapshot_epoch = snapshot.progress.snapshot_epoch.wrapping_add(1);
                records.push(ShareRecord::Snapshot(snapshot).encode(key));
            }
        }
        // Together they might exceed the size of a batch.
        for record in records {
            self.append(vec![record]);
        }
    }

    fn append(&mut self, records: Vec<CoordinatorRecord>) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.outputs.push_back(CoordinatorOutput::Append { ticket, records, transaction: None });
        ticket
    }

    fn respond(&mut self, Waiting { call, tp, body }: Waiting, failure: Option<ErrorCode>) {
        let body = match failure {
            Some(error) => {
                messages::response(response_api(&body), tp, Some(append_error(&body, error)), None)
            }
            None => body,
        };
        self.outputs.push_back(CoordinatorOutput::Respond { call, body });
    }
}
