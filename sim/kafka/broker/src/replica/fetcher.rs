//! Replica fetchers, which copy records from leaders.
//!
//! There is one fetcher per leader. It keeps one request in flight, covering all partitions it follows on
//! that broker.

pub(super) mod inspect;
mod restore;

use bytes::Bytes;
use trial_log::{AppendError, UnifiedLog};
use trial_node::{
    Decision, KafkaFault, KnownBug, LeaderEpoch, NodeId, Offset, Time, TopicIdPartition, TopicPartition,
    TraceEvent,
};
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use trial_wire::messages::fetch_response::PartitionData;
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::{
    ApiKey, BrokerId, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
};
use trial_wire::{Batch, ErrorCode, RequestKind, ResponseKind, api};

use super::list_offsets::{EARLIEST, EARLIEST_LOCAL, LATEST};
use super::slots::{PartitionSlots, Slot};
use super::timers::Timer;
use super::{
    ChangeFlags, ReplicaContext, ReplicaManager, ReplicaOutput, RequestFailure, RequestId, RequestPurpose,
};
use restore::{EpochLookup, LocalStart};

/// A partition's state in its fetcher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Included in fetch requests.
    Fetching,
    /// Backing off until the given time.
    Delayed(Time),
    /// The fetch offset is out of range. The leader's log end or start offset is being looked up.
    OutOfRange(i64),
    /// The leader has the fetch offset only in the object store. The epoch before its local start is being looked up.
    Moved(LocalStart),
    /// The state to go on from is being read from the object store.
    Restoring,
    /// The leader has a newer epoch. Waiting for a metadata update.
    Fenced,
    /// An append failed in a way that is not retried before the next leader epoch.
    Failed,
}

/// The log position a follower reports to its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Position {
    offset: Offset,
    /// The epoch of the last record below the offset.
    last_fetched_epoch: Option<LeaderEpoch>,
    log_start_offset: Offset,
}

impl Position {
    fn of(log: &UnifiedLog) -> Position {
        Position {
            offset: log.log_end_offset(),
            last_fetched_epoch: log.latest_epoch(),
            log_start_offset: log.earliest_offset(),
        }
    }
}

/// The fetch state of one partition.
#[derive(Clone, Debug)]
struct Fetching {
    tp: TopicIdPartition,
    /// The leader epoch from the metadata.
    leader_epoch: LeaderEpoch,
    position: Position,
    phase: Phase,
    /// The records by which the replica trailed the high watermark in the last response, if there was one.
    lag: Option<i64>,
    /// The epoch and position stored in the leader's fetch session.
    sent: Option<(LeaderEpoch, Position)>,
    /// True if the next request must include this partition.
    changed: bool,
}

impl Fetching {
    /// Returns true if the leader's fetch session is up to date.
    fn is_sent(&self) -> bool {
        self.sent == Some((self.leader_epoch, self.position))
    }
}

/// Follows one leader.
#[derive(Clone, Debug, Default)]
pub(super) struct Fetcher {
    partitions: PartitionSlots<Fetching>,
    /// The number of partitions in [`Phase::Fetching`].
    active: usize,
    /// Partitions to update in the leader's fetch session.
    changed: Vec<TopicIdPartition>,
    /// Partitions to remove from the leader's fetch session.
    forgotten: Vec<TopicIdPartition>,
    session_id: i32,
    /// The epoch of the next request; 0 makes a new session.
    session_epoch: i32,
    in_flight: Option<(RequestId, InFlight)>,
    /// The end of the backoff after the leader was unreachable.
    backing_off: Option<Time>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InFlight {
    Fetch,
    /// A ListOffsets request for an out-of-range partition, with the leader epoch and timestamp sent.
    Lookup(TopicIdPartition, LeaderEpoch, i64),
    EpochLookup(EpochLookup),
}

impl Fetcher {
    /// The highest lag of any partition, as of its last response.
    pub(super) fn lag_max(&self) -> Option<i64> {
        self.partitions.iter().filter_map(|(_, slot)| self.partitions[slot].lag).max()
    }

    fn set_phase(&mut self, tp: TopicIdPartition, phase: Phase) {
        let Some(slot) = self.partitions.find(tp) else { return };
        let fetching = &mut self.partitions[slot];
        let was_active = fetching.phase == Phase::Fetching;
        fetching.phase = phase;
        match (was_active, phase == Phase::Fetching) {
            (true, false) => {
                self.active -= 1;
                if fetching.sent.take().is_some() {
                    self.forgotten.push(tp);
                }
            }
            (false, true) => self.active += 1,
            _ => {}
        }
        if phase == Phase::Fetching && !fetching.changed {
            fetching.changed = true;
            self.changed.push(tp);
        }
    }

    fn remove(&mut self, tp: TopicIdPartition) {
        if let Some(slot) = self.partitions.remove(tp) {
            let fetching = &self.partitions[slot];
            self.active -= usize::from(fetching.phase == Phase::Fetching);
            if fetching.sent.is_some() {
                self.forgotten.push(tp);
            }
        }
    }

    /// Updates a partition's fetch position.
    fn reposition(&mut self, slot: Slot, position: Position) -> &mut Fetching {
        let fetching = &mut self.partitions[slot];
        fetching.position = position;
        if !fetching.changed && fetching.phase == Phase::Fetching {
            fetching.changed = true;
            self.changed.push(fetching.tp);
        }
        fetching
    }

    fn reset_session(&mut self, keep_id: bool) {
        if !keep_id {
            self.session_id = 0;
        }
        self.session_epoch = 0;
    }

    /// The topics and the forgotten topics of the next request.
    fn next_request(&mut self, max_bytes: i32) -> (Vec<FetchTopic>, Vec<ForgottenTopic>) {
        let mut topics: Vec<FetchTopic> = Vec::new();
        let mut add = |fetching: &mut Fetching| {
            let Fetching { tp, leader_epoch, position, .. } = *fetching;
            fetching.sent = Some((leader_epoch, position));

            let mut wanted = FetchPartition::default();
            wanted.partition = tp.partition;
            wanted.current_leader_epoch = leader_epoch.0;
            wanted.fetch_offset = position.offset.0;
            wanted.last_fetched_epoch = position.last_fetched_epoch.unwrap_or(LeaderEpoch::NONE).0;
            wanted.log_start_offset = position.log_start_offset.0;
            wanted.partition_max_bytes = max_bytes;

            match topics.last_mut().filter(|topic| topic.topic_id == tp.topic_id) {
                Some(topic) => topic.partitions.push(wanted),
                None => {
                    if topics.is_empty() {
                        // Most requests have a single topic.
                        topics = Vec::with_capacity(1);
                    }
                    let mut topic = FetchTopic::default();
                    topic.topic_id = tp.topic_id;
                    topic.partitions = vec![wanted];
                    topics.push(topic);
                }
            }
        };

        let mut changed = std::mem::take(&mut self.changed);
        if self.session_epoch == 0 {
            self.forgotten.clear();
            self.partitions.for_each_mut(|fetching| {
                fetching.changed = false;
                fetching.sent = None;
                if fetching.phase == Phase::Fetching {
                    add(fetching);
                }
            });
        } else {
            for tp in &changed {
                let Some(slot) = self.partitions.find(*tp) else { continue };
                let fetching = &mut self.partitions[slot];
                fetching.changed = false;
                if fetching.phase == Phase::Fetching && !fetching.is_sent() {
                    add(fetching);
                }
            }
        }
        changed.clear();
        self.changed = changed;

        let mut forgotten: Vec<ForgottenTopic> = Vec::new();
        for tp in self.forgotten.drain(..) {
            // The partition may have been added back since.
            if self.partitions.find(tp).is_some_and(|slot| self.partitions[slot].sent.is_some()) {
                continue;
            }
            match forgotten.last_mut().filter(|topic| topic.topic_id == tp.topic_id) {
                Some(topic) => topic.partitions.push(tp.partition),
                None => forgotten.push(
                    ForgottenTopic::default().with_topic_id(tp.topic_id).with_partitions(vec![tp.partition]),
                ),
            }
        }

        (topics, forgotten)
    }

    /// The next out-of-range partition that needs a ListOffsets lookup.
    fn next_lookup(&self) -> Option<(TopicIdPartition, LeaderEpoch, i64)> {
        if self.active == self.partitions.len() {
            return None;
        }
        self.partitions.iter().find_map(|(tp, slot)| {
            let fetching = &self.partitions[slot];
            match fetching.phase {
                Phase::OutOfRange(timestamp) => Some((tp, fetching.leader_epoch, timestamp)),
                _ => None,
            }
        })
    }
}

impl ReplicaManager {
    /// Starts fetching from `leader` at the local log end offset. The first response reports any divergence
    /// (KIP-595).
    pub(super) fn start_fetching(&mut self, leader: NodeId, tp: TopicIdPartition) {
        let Some(partition) = self.partitions.get(&tp) else { return };
        let fetching = Fetching {
            tp,
            leader_epoch: partition.leader_epoch,
            position: Position::of(&partition.log),
            phase: Phase::Fetching,
            lag: None,
            sent: None,
            changed: true,
        };
        let fetcher = self.fetchers.entry(leader).or_default();
        fetcher.remove(tp);
        fetcher.partitions.insert(tp, fetching);
        fetcher.active += 1;
        fetcher.changed.push(tp);
        // Try a newly elected leader immediately.
        fetcher.backing_off = None;
        self.after.fetchers.push(leader);
    }

    pub(super) fn stop_fetching(&mut self, leader: NodeId, tp: TopicIdPartition) {
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.remove(tp);
            self.after.fetchers.push(leader);
        }
    }

    /// Sends a fetcher's next request, unless one is in flight or there is nothing to fetch.
    pub(super) fn drive_fetcher(&mut self, ctx: &mut ReplicaContext<'_>, leader: NodeId) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        if fetcher.partitions.is_empty() {
            // Abandon the in-flight request. A crashed leader could be back long before it times out.
            if let Some((id, _)) = fetcher.in_flight {
                self.take_request(id);
            }
            self.fetchers.remove(&leader);
            return;
        }

        if fetcher.in_flight.is_some() || fetcher.backing_off.is_some() {
            return;
        }
        if self.follower_throttle.is_exceeded(ctx.now.mono) {
            self.hold_back(ctx.now.mono, leader);
        }

        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        let kafka = self.config.behavior.kafka();
        let (in_flight, version, body) = if let Some((tp, epoch, timestamp)) = fetcher.next_lookup() {
            let Some(name) = ctx.metadata.topic_name(tp.topic_id) else { return };
            let wanted = ListOffsetsPartition::default()
                .with_partition_index(tp.partition)
                .with_current_leader_epoch(epoch.0)
                .with_timestamp(timestamp);
            let topic = ListOffsetsTopic::default().with_name(name.clone()).with_partitions(vec![wanted]);
            let request = ListOffsetsRequest::default()
                .with_replica_id(BrokerId(self.node_id.0))
                .with_topics(vec![topic]);
            let in_flight = InFlight::Lookup(tp, epoch, timestamp);
            (
                in_flight,
                api::latest_in(kafka, ApiKey::ListOffsets),
                Box::new(RequestKind::ListOffsets(request)),
            )
        } else if let Some(lookup) = fetcher.next_epoch_lookup() {
            let Some(name) = ctx.metadata.topic_name(lookup.tp.topic_id) else { return };
            let body = Box::new(lookup.request(self.node_id, name));
            (InFlight::EpochLookup(lookup), api::latest(ApiKey::OffsetForLeaderEpoch), body)
        } else if fetcher.active > 0 {
            let (topics, forgotten) = fetcher.next_request(self.config.replica_fetch_max_bytes);
            let max_wait = self.config.replica_fetch_wait_max.as_millis();
            // Assign fields directly; each `with_` call would move the whole struct.
            let mut request = FetchRequest::default();
            request.replica_state.replica_id = BrokerId(self.node_id.0);
            request.replica_state.replica_epoch = self.broker_epoch;
            request.max_wait_ms = i32::try_from(max_wait).unwrap_or(i32::MAX);
            request.min_bytes = self.config.replica_fetch_min_bytes;
            request.max_bytes = self.config.replica_fetch_response_max_bytes;
            request.session_id = fetcher.session_id;
            request.session_epoch = fetcher.session_epoch;
            request.topics = topics;
            request.forgotten_topics_data = forgotten;
            (InFlight::Fetch, api::latest_in(kafka, ApiKey::Fetch), Box::new(RequestKind::Fetch(request)))
        } else {
            return;
        };

        let id = self.send(RequestPurpose::Fetcher(leader));
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.in_flight = Some((id, in_flight));
        }
        self.after.outputs.push_back(ReplicaOutput::ToBroker { node: leader, id, version, body });
    }

    /// Delays throttled replicas that are not caught up by one backoff period (KIP-73).
    fn hold_back(&mut self, now: Time, leader: NodeId) {
        let Some(fetcher) = self.fetchers.get(&leader) else { return };
        let throttled = |tp: &TopicIdPartition| {
            self.partitions.get(tp).is_some_and(|partition| partition.throttled.follower)
        };
        let held: Vec<TopicIdPartition> = fetcher
            .partitions
            .iter()
            .filter(|(tp, slot)| {
                let fetching = &fetcher.partitions[*slot];
                fetching.phase == Phase::Fetching && fetching.lag != Some(0) && throttled(tp)
            })
            .map(|(tp, _)| tp)
            .collect();
        if !held.is_empty() {
            let rate = self.config.follower_replication_throttled_rate;
            self.after.decisions.push(Decision::refused("follower.replication.throttled.rate", rate, now));
        }
        for tp in held {
            self.delay(now, leader, tp);
        }
    }

    pub(super) fn handle_leader_response(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        leader: NodeId,
        mut result: Result<Box<ResponseKind>, RequestFailure>,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        let in_flight = fetcher.in_flight.take().map(|(_, in_flight)| in_flight);
        match (result.as_deref_mut(), in_flight) {
            (Ok(ResponseKind::Fetch(response)), Some(InFlight::Fetch)) => {
                self.handle_fetch_response(ctx, leader, response);
            }
            (Ok(ResponseKind::ListOffsets(response)), Some(InFlight::Lookup(tp, epoch, timestamp))) => {
                self.handle_lookup(ctx, leader, tp, epoch, timestamp, response);
            }
            (Ok(ResponseKind::OffsetForLeaderEpoch(response)), Some(InFlight::EpochLookup(lookup))) => {
                self.handle_epoch_lookup(ctx.now.mono, leader, lookup, response);
            }
            _ => {
                // The session state is unknown: the leader may have restarted, or its response may have been
                // lost.
                fetcher.reset_session(true);
                let until = ctx.now.mono + self.config.replica_fetch_backoff;
                fetcher.backing_off = Some(until);
                self.timers.set(until, Timer::Fetcher(leader));
                self.note_backoff(ctx.now.mono);
            }
        }
        self.after.fetchers.push(leader);
    }

    fn handle_fetch_response(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        leader: NodeId,
        response: &mut FetchResponse,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        if response.error_code != 0 {
            let gone = response.error_code == ErrorCode::FetchSessionIdNotFound.code();
            fetcher.reset_session(!gone);
            return;
        }
        if response.session_id == 0 {
            fetcher.reset_session(false);
        } else {
            fetcher.session_id = response.session_id;
            fetcher.session_epoch = fetcher.session_epoch.checked_add(1).unwrap_or(1);
        }
        for topic in &mut response.responses {
            for data in &mut topic.partitions {
                let tp = TopicIdPartition { topic_id: topic.topic_id, partition: data.partition_index };
                self.handle_partition_data(ctx, leader, tp, data);
            }
        }
    }

    fn handle_partition_data(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        leader: NodeId,
        tp: TopicIdPartition,
        data: &mut PartitionData,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        // The partition may have changed its epoch, position or leader since the request.
        let Some(slot) = fetcher.partitions.find(tp) else { return };
        let fetching = &fetcher.partitions[slot];
        if fetching.phase != Phase::Fetching || !fetching.is_sent() {
            return;
        }

        match ErrorCode::try_from_code(data.error_code) {
            // Invalid end offset. Truncating to it would wipe the local log.
            None if data.diverging_epoch.epoch >= 0 && data.diverging_epoch.end_offset < 0 => {
                self.delay(ctx.now.mono, leader, tp);
            }
            None if data.diverging_epoch.epoch >= 0 => {
                let epoch = LeaderEpoch(data.diverging_epoch.epoch);
                self.truncate_diverged(ctx, tp, epoch, Offset(data.diverging_epoch.end_offset));
                let leader_start = Offset(data.log_start_offset);
                if self.partitions.get(&tp).is_some_and(|it| has_unverifiable_tail(it, leader_start)) {
                    self.settle_unverifiable_tail(ctx, tp);
                }
                self.reposition(leader, tp);
                if self.fetchers.get(&leader).is_some_and(|fetcher| fetcher.partitions[slot].is_sent()) {
                    // Truncation changed nothing, so an immediate retry would loop.
                    self.delay(ctx.now.mono, leader, tp);
                }
            }
            None => {
                let high_watermark = Offset(data.high_watermark);
                match self.append_from_leader(ctx, tp, data) {
                    Ok(Some(position)) => {
                        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
                            let fetching = fetcher.reposition(slot, position);
                            fetching.lag = Some((high_watermark - position.offset).max(0));
                        }
                    }
                    Ok(None) => {}
                    Err(AppendError::LargerThanSegment { size, max }) => self.give_up(leader, tp, size, max),
                    Err(_) => self.delay(ctx.now.mono, leader, tp),
                }
            }
            Some(ErrorCode::OffsetOutOfRange) => fetcher.set_phase(tp, Phase::OutOfRange(LATEST)),
            Some(ErrorCode::OffsetMovedToTieredStorage) => {
                fetcher.set_phase(tp, Phase::OutOfRange(EARLIEST_LOCAL))
            }
            Some(ErrorCode::FencedLeaderEpoch) => fetcher.set_phase(tp, Phase::Fenced),
            Some(_) => self.delay(ctx.now.mono, leader, tp),
        }
    }

    /// Stops fetching a partition after a response of `size` bytes did not fit a segment of `max` bytes.
    fn give_up(&mut self, leader: NodeId, tp: TopicIdPartition, size: usize, max: usize) {
        if let (Some(fetcher), Some(partition)) = (self.fetchers.get_mut(&leader), self.partitions.get(&tp)) {
            fetcher.set_phase(tp, Phase::Failed);
            let me = self.node_id;
            self.after.met(KafkaFault::SmallSegments, partition, || {
                format!("broker {me} stopped replicating after it fetched {size} bytes for segments of {max}")
            });
        }
    }

    fn reposition(&mut self, leader: NodeId, tp: TopicIdPartition) {
        if let (Some(fetcher), Some(partition)) = (self.fetchers.get_mut(&leader), self.partitions.get(&tp))
            && let Some(slot) = fetcher.partitions.find(tp)
        {
            fetcher.reposition(slot, Position::of(&partition.log));
        }
    }

    /// Appends the fetched records and adopts the leader's high watermark and log start offset. Returns the
    /// new position, or `None` if the replica is gone.
    fn append_from_leader(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        data: &mut PartitionData,
    ) -> Result<Option<Position>, AppendError> {
        let records = data.records.take().unwrap_or_default();
        let Some(mut partition) = self.partitions.get_mut(&tp) else { return Ok(None) };
        // It must start over, or the leader's remote records would be gone once it leads.
        if partition.log.has_lost_its_epochs() && data.log_start_offset < partition.log.log_start_offset().0 {
            self.truncate(ctx, tp, Offset(data.log_start_offset));
            return Ok(self.partitions.get(&tp).map(|partition| Position::of(&partition.log)));
        }
        if has_unverifiable_tail(partition, Offset(data.log_start_offset)) {
            let is_usable = self.settle_unverifiable_tail(ctx, tp);
            let Some(settled) = self.partitions.get_mut(&tp).filter(|_| is_usable) else { return Ok(None) };
            partition = settled;
        }
        if let Some(base_offset) = batch_around_start(&partition.log, &records) {
            self.truncate(ctx, tp, base_offset);
            let Some(truncated) = self.partitions.get_mut(&tp) else { return Ok(None) };
            partition = truncated;
        }

        if partition.throttled.follower {
            self.follower_throttle.record(ctx.now.mono, records.len());
        }
        let grew = match append_as_follower(ctx, partition, records) {
            Ok(grew) => grew,
            Err(error) => {
                if let AppendError::Disk(error) = &error {
                    self.after.directory_failed(partition.directory, error.clone());
                }
                return Err(error);
            }
        };

        let old_high_watermark = partition.log.high_watermark();
        let old_start = partition.log.earliest_offset();
        let high_watermark = partition.log.update_high_watermark(Offset(data.high_watermark));
        if data.log_start_offset > old_start.0 {
            // The next retention check deletes the segments.
            let start = Offset(data.log_start_offset);
            if let Err(error) = partition.log.advance_log_start_offset(ctx.disk, start) {
                self.after.directory_failed(partition.directory, error);
            }
        }

        let moved = high_watermark != old_high_watermark;
        let start_moved = partition.log.earliest_offset() != old_start;
        if grew || moved || start_moved {
            let flags =
                ChangeFlags { log_end: grew, high_watermark: moved || start_moved, ..ChangeFlags::default() };
            self.after.note(partition, &mut self.sessions, flags);
        }

        let position = Position::of(&partition.log);
        let directory = partition.directory;
        if start_moved && partition.log.starts_at_a_segment() {
            self.directories[directory].checkpoints.log_start_moved();
        } else if start_moved {
            self.records_deleted(ctx.now.mono, directory);
        }

        if grew {
            self.appended(ctx.now.mono);
        }
        if moved {
            self.high_watermark_moved(ctx.now.mono);
        }

        Ok(Some(position))
    }

    /// Kafka keeps records that the leader can no longer compare with its own, and the producer state that follows
    /// from them. Returns false if the log is no longer usable.
    fn settle_unverifiable_tail(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) -> bool {
        let Some(partition) = self.partitions.get(&tp) else { return false };
        let end = partition.log.log_end_offset();
        if !self.config.behavior.has(KafkaFault::DivergenceDeleted) {
            return self.start_over(ctx, tp, end);
        }

        let name = TopicPartition { topic: partition.topic.clone(), partition: tp.partition };
        let what = format!(
            "broker {} keeps records of {name} that its leader never had, because the leader has deleted all before offset {end}",
            self.node_id
        );
        self.after.trace(KafkaFault::DivergenceDeleted.met(Some(name), what));
        true
    }

    /// Empties a log, so that it starts at `offset`. Returns false if its disk has failed.
    fn start_over(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition, offset: Offset) -> bool {
        let Some(partition) = self.partitions.get_mut(&tp) else { return false };
        let end = partition.log.log_end_offset();
        let high_watermark = partition.log.high_watermark();
        let directory = partition.directory;
        let recovery_point = partition.log.recovery_point();
        if let Err(error) = partition.log.truncate_fully_and_start_at(ctx.disk, offset) {
            self.after.directory_failed(directory, error);
            return false;
        }

        let now = partition.log.recovery_point();
        self.directories[directory].checkpoints.recovery_point_moved(recovery_point, now);
        self.truncated(ctx.now.mono, tp, end, high_watermark);
        true
    }

    /// Truncates a diverged log (KIP-279). `epoch` is the latest epoch the two logs may share, and ends at
    /// `end_offset` on the leader. Removes later epochs and everything from that offset on.
    fn truncate_diverged(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        epoch: LeaderEpoch,
        end_offset: Offset,
    ) {
        let Some(partition) = self.partitions.get(&tp) else { return };
        let to = match partition.log.end_offset_for_epoch(epoch) {
            _ if self.config.behavior.has_bug(KnownBug::UnknownEpochKept) => end_offset,
            // The local match may be an older epoch; the next fetch then checks for divergence again.
            Some((_, our_end)) => our_end.min(end_offset),
            None => end_offset,
        };
        self.truncate(ctx, tp, to);
    }

    pub(super) fn truncate(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition, to: Offset) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        let from = partition.log.log_end_offset();
        let high_watermark = partition.log.high_watermark();
        // Truncate even if no records are removed, to drop any epoch this broker led without appending.
        let directory = partition.directory;
        let recovery_point = partition.log.recovery_point();
        match partition.log.truncate_to(ctx.disk, to) {
            Ok(true) => {
                let now = partition.log.recovery_point();
                self.directories[directory].checkpoints.recovery_point_moved(recovery_point, now);
                if partition.log.config().tiering.is_some() {
                    self.directories[directory].checkpoints.log_start_moved();
                }
                self.truncated(ctx.now.mono, tp, from, high_watermark);
            }
            Ok(false) => {}
            Err(error) => self.after.directory_failed(directory, error),
        }
    }

    fn truncated(&mut self, now: Time, tp: TopicIdPartition, from: Offset, high_watermark: Offset) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        self.after.trace(TraceEvent::LogTruncated {
            tp: TopicPartition { topic: partition.topic.clone(), partition: tp.partition },
            from,
            to: partition.log.log_end_offset(),
        });
        self.log_replaced(now, tp, high_watermark);
    }

    /// Tells observers and fetch sessions of a log's new end. `high_watermark` is the old one.
    fn log_replaced(&mut self, now: Time, tp: TopicIdPartition, high_watermark: Offset) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        let moved = partition.log.high_watermark() != high_watermark;
        let flags = ChangeFlags { log_end: true, high_watermark: moved, ..ChangeFlags::default() };
        self.after.note(partition, &mut self.sessions, flags);
        if moved {
            self.high_watermark_moved(now);
        }
    }

    fn delay(&mut self, now: Time, leader: NodeId, tp: TopicIdPartition) {
        let until = now + self.config.replica_fetch_backoff;
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.set_phase(tp, Phase::Delayed(until));
            self.timers.set(until, Timer::FetchedPartition(leader, tp));
        }
        self.note_backoff(now);
    }

    fn note_backoff(&mut self, now: Time) {
        let backoff = self.config.replica_fetch_backoff;
        if backoff >= Decision::LONG_WAIT {
            self.after.decisions.push(Decision::waited("replica.fetch.backoff.ms", backoff, now).since(now));
        }
    }

    /// Handles the ListOffsets response for an out-of-range partition.
    fn handle_lookup(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        leader: NodeId,
        tp: TopicIdPartition,
        epoch: LeaderEpoch,
        timestamp: i64,
        response: &ListOffsetsResponse,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        let current = fetcher.partitions.find(tp).is_some_and(|slot| {
            let fetching = &fetcher.partitions[slot];
            fetching.leader_epoch == epoch && fetching.phase == Phase::OutOfRange(timestamp)
        });
        let Some(partition) = self.partitions.get_mut(&tp).filter(|_| current) else { return };

        let answer = response.topics.first().and_then(|topic| topic.partitions.first());
        let Some(answer) = answer.filter(|answer| answer.error_code == 0 && answer.offset >= 0) else {
            return self.delay(ctx.now.mono, leader, tp);
        };

        let offset = Offset(answer.offset);
        let end = partition.log.log_end_offset();
        if timestamp == EARLIEST_LOCAL && offset > end {
            let start = LocalStart { offset, epoch: LeaderEpoch(answer.leader_epoch) };
            return self.local_start_found(ctx.now.mono, (leader, epoch), tp, start);
        }
        if timestamp == LATEST && offset >= end {
            // We are not ahead of the leader, so we must be behind its log's start.
            return fetcher.set_phase(tp, Phase::OutOfRange(EARLIEST));
        }
        if timestamp == LATEST {
            // An unclean election left the leader with a shorter log than ours.
            self.truncate(ctx, tp, offset);
        } else if offset > end && !self.start_over(ctx, tp, offset) {
            return;
        }

        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.set_phase(tp, Phase::Fetching);
        }
        self.reposition(leader, tp);
    }

    pub(super) fn fetcher_backed_off(&mut self, leader: NodeId) {
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.backing_off = None;
            self.after.fetchers.push(leader);
        }
    }

    pub(super) fn fetched_partition_backed_off(&mut self, leader: NodeId, tp: TopicIdPartition, now: Time) {
        if let Some(fetcher) = self.fetchers.get_mut(&leader)
            && let Some(slot) = fetcher.partitions.find(tp)
            && matches!(fetcher.partitions[slot].phase, Phase::Delayed(until) if until <= now)
        {
            fetcher.set_phase(tp, Phase::Fetching);
            self.after.fetchers.push(leader);
        }
    }
}

/// Returns true if a follower's last records are from an earlier leader and not known to be committed, and the leader has
/// deleted their offsets. Its epochs then start with its log, and no longer show where the two logs part.
fn has_unverifiable_tail(partition: &super::Partition, leader_start: Offset) -> bool {
    let log = &partition.log;
    leader_start == log.log_end_offset()
        && log.high_watermark() < leader_start
        && log.latest_epoch().is_some_and(|epoch| epoch < partition.leader_epoch)
}

/// Returns the base offset of the first fetched batch, if the log is empty and starts in the middle of it.
///
/// DeleteRecords can move the leader's log start into a batch. A follower that starts over from there must go
/// back to take the whole batch (KAFKA-6975).
fn batch_around_start(log: &UnifiedLog, records: &[u8]) -> Option<Offset> {
    let start = log.log_start_offset();
    let behavior = log.config().behavior;
    if start != log.log_end_offset() || behavior.has_bug(KnownBug::StartWithinBatch) {
        return None;
    }
    let first = Batch::check(records, 0).ok()?;
    (first.base_offset < start.0 && start.0 <= first.last_offset()).then_some(Offset(first.base_offset))
}

/// Returns true if any records were appended.
fn append_as_follower(
    ctx: &mut ReplicaContext<'_>,
    partition: &mut super::Partition,
    records: Bytes,
) -> Result<bool, AppendError> {
    if records.is_empty() {
        return Ok(false);
    }
    if let Some(max) = partition.log.config().follower_append_max()
        && records.len() > max
    {
        return Err(AppendError::LargerThanSegment { size: records.len(), max });
    }
    Ok(partition.log.append_as_follower(ctx.disk, records, ctx.now.wall_ms)?.is_some())
}
