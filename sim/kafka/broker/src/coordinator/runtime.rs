//! Runs all coordinators of one kind, one for each partition this broker leads (`CoordinatorRuntime` in
//! Kafka).

pub(super) mod inspect;

use std::collections::VecDeque;

use trial_coordinator::{
    Coordinator, CoordinatorCall, CoordinatorCallId, CoordinatorContext, CoordinatorOutput, Marker, SendId,
    Ticket,
};
use trial_node::view::{CoordinatorEntry, CoordinatorKind, CoordinatorView};
use trial_node::{
    ErrorNote, Io, KafkaFault, KnownBug, LeaderEpoch, NodeId, Now, Offset, Reason, Span, Time,
    TopicIdPartition, TopicPartition, TraceEvent,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::create_topics_request::CreatableTopic;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, TopicName};

use self::inspect::CoordinatorEvent as Event;
use super::load::{Progress, load_chunk};
use super::shard::Shard;
use crate::published::PublishedMetadata;
use crate::replica::{ReplicaContext, ReplicaManager, TransactionMarker, Waiter};

/// The delay between chunks while loading, on top of disk time. Kafka loads on a separate thread, so requests
/// can arrive mid-load and get COORDINATOR_LOAD_IN_PROGRESS.
const LOAD_CHUNK_DELAY: Span = Span::from_millis(1);

/// Runtime settings that differ between the kinds of coordinator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub kind: CoordinatorKind,
    /// The internal topic that holds the coordinators' state.
    pub topic: &'static str,
    /// Bytes to read per chunk while loading.
    pub load_buffer_size: usize,
    /// The time allowed for an append to commit.
    pub append_timeout: Span,
    /// The time for which non-transactional writes are collected into one batch.
    pub append_linger: Span,
}

/// Broker state that the runtime borrows for one call.
pub(crate) struct RuntimeContext<'a, 'io> {
    pub now: Now,
    /// The node's disk and random stream.
    pub io: &'a mut Io<'io>,
    pub replicas: &'a mut ReplicaManager,
    pub published: &'a PublishedMetadata,
    /// The last id assigned to an internal request or waiter.
    pub last_id: &'a mut u64,
}

impl RuntimeContext<'_, '_> {
    /// Allocates an id for an internal request or waiter.
    pub fn next_id(&mut self) -> u64 {
        *self.last_id += 1;
        *self.last_id
    }

    /// Runs `call` with the replica manager and its context.
    pub fn replicate<T>(
        &mut self,
        call: impl FnOnce(&mut ReplicaManager, &mut ReplicaContext<'_>) -> T,
    ) -> T {
        let mut ctx = ReplicaContext {
            now: self.now,
            disk: &mut *self.io.disk,
            rng: &mut *self.io.rng,
            metadata: self.published,
        };
        call(self.replicas, &mut ctx)
    }

    /// Registers a waiter that completes when all records below `offset` are committed.
    pub fn await_committed(&mut self, tp: TopicIdPartition, offset: Offset, timeout: Span) -> Waiter {
        let waiter = Waiter(self.next_id());
        self.replicate(|replicas, ctx| replicas.await_committed(ctx, tp, offset, waiter, timeout));
        waiter
    }

    /// Notes that a coordinator's append to `topic` has just failed with `error`, and returns the reason.
    fn note_refused_append(&mut self, topic: &'static str, error: ErrorCode) -> Reason {
        let Some(reason) = self.replicas.take_own_reason() else { return Reason::CoordinatorMoved {} };
        self.io.refused(ErrorNote {
            error: Some(error),
            ..ErrorNote::new(reason.clone()).in_topic(&topic.into())
        });
        reason
    }

    /// Runs `call` with a coordinator context.
    fn env<T>(&mut self, call: impl FnOnce(&mut CoordinatorContext<'_>) -> T) -> T {
        call(&mut CoordinatorContext {
            now: self.now,
            clock_ahead_ms: self.replicas.clock_ahead_ms(self.now),
            rng: &mut *self.io.rng,
            metadata: self.published,
        })
    }
}

/// An action for the broker to execute.
#[derive(Clone, Debug, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "boxing would cost an allocation per message")]
pub(crate) enum RuntimeOutput {
    /// See [`CoordinatorOutput::CreateTopics`].
    CreateTopics { call: CoordinatorCallId, topics: Vec<CreatableTopic>, backoff: Span },
    /// Keep the reason for errors in the answer to a call, if that is still to come.
    Explain { call: CoordinatorCallId, reason: Reason },
    /// Answer a call.
    Respond { call: CoordinatorCallId, body: ResponseKind },
    /// Send a request and pass the outcome to [`Runtime::handle_response`].
    Send { tag: u64, to: NodeId, version: i16, body: RequestKind },
    /// Call a share coordinator and pass the outcome to [`Runtime::share_state`].
    ShareState { tag: u64, body: RequestKind },
}

/// An operation waiting for a commit.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "boxing would cost an allocation per message")]
enum Wait {
    Append { ticket: Ticket, end: Offset },
    Respond { call: CoordinatorCallId, body: ResponseKind, instead: ResponseKind, end: Offset },
}

/// All coordinators of one kind on this broker.
#[derive(Clone, Debug)]
pub(crate) struct Runtime<C: Coordinator> {
    settings: Settings,
    config: C::Config,
    /// The topic's partition count at startup, if the broker relies on it never changing.
    pub pinned_partitions: Option<i32>,
    shards: SortedMap<i32, Shard<C>>,
    /// Partitions queued for loading, one at a time. The next chunk is read at `load_at`.
    loading: VecDeque<i32>,
    load_at: Time,
    deadlines: SortedSet<(Time, i32)>,
    waits: SortedMap<Waiter, (i32, Wait)>,
    sends: SortedMap<u64, (i32, SendId)>,
    outputs: VecDeque<RuntimeOutput>,
    /// The reasons for errors in the responses that the coordinator at work is about to give.
    reasons: Vec<Reason>,
    changed: SortedSet<TopicIdPartition>,
    /// The events of this step with their partitions, for observers.
    pub events: Vec<(i32, Event)>,
}

impl<C: Coordinator> Runtime<C> {
    pub fn new(settings: Settings, config: C::Config) -> Runtime<C> {
        Runtime {
            settings,
            config,
            pinned_partitions: None,
            shards: SortedMap::new(),
            loading: VecDeque::new(),
            load_at: Time::MAX,
            deadlines: SortedSet::new(),
            waits: SortedMap::new(),
            sends: SortedMap::new(),
            outputs: VecDeque::new(),
            reasons: Vec::new(),
            changed: SortedSet::new(),
            events: Vec::new(),
        }
    }

    /// Handles a leadership change. `leader_epoch` is the new epoch, or `None` if this broker no longer
    /// leads. Ignores partitions of other topics.
    pub fn leadership(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        tp: TopicIdPartition,
        leader_epoch: Option<LeaderEpoch>,
    ) {
        if self.shards.get(&tp.partition).is_some_and(|shard| shard.tp == tp) {
            self.resign(tp.partition);
        }

        let own = || context.published.image.topic(tp.topic_id).is_some_and(|topic| self.is_own(&topic.name));
        let Some(leader_epoch) = leader_epoch.filter(|_| own()) else { return };
        let start = context.replicas.log_bounds(tp).map_or(Offset::ZERO, |bounds| bounds.log_start_offset);
        let mut coordinator = C::new(self.config.clone());
        if let Some(count) = self.pinned_partitions {
            coordinator.pin(tp.partition, count);
        }
        self.shards.insert(tp.partition, Shard::new(coordinator, tp, leader_epoch, start));

        let count = context.published.image.topic(tp.topic_id).map_or(0, |topic| topic.partitions.len());
        if let Some(pinned) = self.pinned_partitions.filter(|pinned| usize::try_from(*pinned) != Ok(count)) {
            let what = format!(
                "{}-{} is never loaded: the topic has {count} partitions, but its leader started with {pinned}",
                self.settings.topic, tp.partition
            );
            return context.io.trace(KafkaFault::TransactionLogExpanded.met(None, what));
        }

        if self.loading.is_empty() {
            self.load_at = context.now.mono + LOAD_CHUNK_DELAY;
        }
        self.loading.push_back(tp.partition);
    }

    /// Checks that this broker has a loaded coordinator for `partition`.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn check(&self, partition: i32) -> Result<(), ErrorCode> {
        match self.shards.get(&partition) {
            None => Err(ErrorCode::NotCoordinator),
            Some(shard) if shard.loading => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(_) => Ok(()),
        }
    }

    /// The partition of an active or loading coordinator.
    pub fn log(&self, partition: i32) -> Option<TopicIdPartition> {
        self.shards.get(&partition).map(|shard| shard.tp)
    }

    /// The partitions whose coordinators run here, loaded or not.
    pub fn partitions(&self) -> impl Iterator<Item = i32> {
        self.shards.keys().copied()
    }

    /// Passes a request to the coordinator of `partition`. [`Runtime::check`] must have succeeded.
    pub fn handle(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        partition: i32,
        request: CoordinatorCall<'_>,
    ) {
        let Some(shard) = self.shards.get_mut(&partition) else { return };
        let call = request.call;
        context.env(|env| shard.coordinator.handle(env, request));
        self.execute(context, partition);

        // The response may wait for an append, and still refuse a part of the request.
        explain(&mut self.outputs, &self.reasons, call);
        self.reasons.clear();
    }

    /// Appends a transaction marker to `partition`. Returns the high watermark at which it is committed.
    ///
    /// # Errors
    /// See [`Runtime::check`] and [`ReplicaManager::append_marker`].
    pub fn append_marker(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        partition: i32,
        marker: TransactionMarker,
    ) -> Result<Offset, ErrorCode> {
        self.check(partition)?;
        let shard = self.shards.get_mut(&partition).expect("the coordinator is loaded");
        let appended = shard.flush(context).and_then(|()| {
            let info = context.replicate(|replicas, ctx| replicas.append_marker(ctx, shard.tp, marker))?;
            let TransactionMarker { producer_id, producer_epoch, commit, .. } = marker;
            let marker = Marker { producer_id, producer_epoch, commit };
            self.events.push((partition, Event::Marker(marker)));
            shard.coordinator.replay_marker(marker);
            shard.applied = info.last_offset + 1;
            self.changed.insert(shard.tp);
            Ok(shard.applied)
        });
        if appended.is_err() {
            self.events.push((partition, Event::MarkerRefused));
        }
        self.settle(context, partition);
        appended
    }

    /// Completes a commit wait. Returns false if `waiter` does not belong to this runtime.
    pub fn committed(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        waiter: Waiter,
        result: Result<(), ErrorCode>,
    ) -> bool {
        let Some((partition, wait)) = self.waits.remove(&waiter) else { return false };
        if let Err(error) = result {
            let (Wait::Append { end, .. } | Wait::Respond { end, .. }) = wait;
            let reason =
                self.log(partition).and_then(|tp| context.replicas.why_not_committed(tp, end, error));
            self.reasons.push(reason.unwrap_or(Reason::CoordinatorMoved {}));
        }

        match wait {
            Wait::Append { ticket, end } => {
                let shard = self.shards.get_mut(&partition).expect("waits are removed with their shard");
                self.events.push((partition, Event::Completed(ticket, result.err())));
                context.env(|env| shard.coordinator.completed(env, ticket, result.map(|()| end)));
                self.settle(context, partition);
            }
            Wait::Respond { call, body, instead, .. } => {
                explain(&mut self.outputs, &std::mem::take(&mut self.reasons), call);
                self.events.push((partition, Event::Released(call, result.err())));
                let body = if result.is_ok() { body } else { instead };
                self.outputs.push_back(RuntimeOutput::Respond { call, body });
            }
        }
        true
    }

    /// Returns true if the [`RuntimeOutput::Send`] with this tag is still awaiting a response.
    pub fn is_awaited(&self, tag: u64) -> bool {
        self.sends.contains_key(&tag)
    }

    /// Handles the outcome of a [`RuntimeOutput::Send`]. Stale responses are ignored.
    pub fn handle_response(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        tag: u64,
        response: Option<ResponseKind>,
    ) {
        let Some((partition, id)) = self.sends.remove(&tag) else { return };
        let shard = self.shards.get_mut(&partition).expect("requests are removed with their shard");
        context.env(|env| shard.coordinator.handle_response(env, id, response));
        self.settle(context, partition);
    }

    /// Handles the outcome of a [`RuntimeOutput::ShareState`]. Stale ones are ignored.
    pub fn share_state(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        tag: u64,
        result: Result<ResponseKind, ErrorCode>,
    ) {
        let Some((partition, id)) = self.sends.remove(&tag) else { return };
        let shard = self.shards.get_mut(&partition).expect("requests are removed with their shard");
        context.env(|env| shard.coordinator.share_state(env, id, result));
        self.settle(context, partition);
    }

    /// Notifies loaded coordinators that topics or leaders have changed.
    pub fn metadata_changed(&mut self, context: &mut RuntimeContext<'_, '_>) {
        let active: Vec<i32> =
            self.shards.iter().filter(|(_, shard)| !shard.loading).map(|(partition, _)| *partition).collect();
        for partition in active {
            let Some(shard) = self.shards.get_mut(&partition) else { continue };
            self.events.push((partition, Event::MetadataChanged));
            context.env(|env| shard.coordinator.metadata_changed(env));
            self.settle(context, partition);
        }
    }

    /// The next timer deadline, or [`Time::MAX`] if there is none.
    pub fn deadline(&self) -> Time {
        self.deadlines.first().map_or(self.load_at, |(at, _)| self.load_at.min(*at))
    }

    /// Fires expired coordinator timers and loads the next chunk if it is due.
    pub fn timeout(&mut self, context: &mut RuntimeContext<'_, '_>) {
        let due = self.deadlines.iter().take_while(|(at, _)| *at <= context.now.mono);
        let due: Vec<i32> = due.map(|(_, partition)| *partition).collect();
        for partition in due {
            let shard = self.shards.get_mut(&partition).expect("deadlines are removed with their shard");
            self.events.push((partition, Event::Timeout));
            context.env(|env| shard.coordinator.handle_timeout(env));
            self.settle(context, partition);
        }
        if self.load_at <= context.now.mono {
            self.load(context);
        }
    }

    pub fn poll_output(&mut self) -> Option<RuntimeOutput> {
        self.outputs.pop_front()
    }

    pub fn has_outputs(&self) -> bool {
        !self.outputs.is_empty()
    }

    /// Drops all coordinators at shutdown. Clients are already disconnected, so no responses are sent.
    pub fn stop(&mut self) {
        self.changed.extend(self.shards.values().map(|shard| shard.tp));
        let changed = std::mem::take(&mut self.changed);
        *self = Runtime { changed, ..Runtime::new(self.settings, self.config.clone()) };
    }

    /// Moves the partitions whose coordinators were loaded, changed or removed since the last call into
    /// `all`. A coordinator with lingering records is ahead of its log, and is held back until they are
    /// appended.
    pub fn take_changed(&mut self, all: &mut Vec<TopicIdPartition>) {
        // This runs after every step, and few steps touch a coordinator.
        if !self.changed.is_empty() {
            self.changed.retain(|tp| {
                let lingers = self.shards.get(&tp.partition).is_some_and(|shard| shard.flush_at().is_some());
                all.extend((!lingers).then_some(*tp));
                lingers
            });
        }
    }

    /// Returns the observer view of a loaded coordinator.
    pub fn view(&self, tp: TopicIdPartition) -> Option<CoordinatorView> {
        let shard = self.active(tp)?;
        Some(CoordinatorView {
            kind: self.settings.kind,
            leader_epoch: shard.leader_epoch,
            applied: shard.applied,
        })
    }

    /// Shows a loaded coordinator to an observer.
    pub fn loaded(&self, tp: TopicIdPartition) -> Option<&C> {
        self.active(tp).map(|shard| &shard.coordinator)
    }

    /// Calls `each` for every durable entry of a loaded coordinator.
    pub fn entries(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        if let Some(shard) = self.active(tp) {
            shard.coordinator.entries(each);
        }
    }

    fn active(&self, tp: TopicIdPartition) -> Option<&Shard<C>> {
        self.shards.get(&tp.partition).filter(|shard| shard.tp == tp && !shard.loading)
    }

    fn is_own(&self, topic: &TopicName) -> bool {
        topic.as_str() == self.settings.topic
    }

    /// Loads the next chunk of the first queued partition, and activates its coordinator after the last
    /// chunk.
    fn load(&mut self, context: &mut RuntimeContext<'_, '_>) {
        self.load_at = Time::MAX;
        let Some(&partition) = self.loading.front() else { return };
        let shard = self.shards.get_mut(&partition).expect("resigned shards leave the load queue");
        let max_bytes = self.settings.load_buffer_size;
        let stops_early = context.published.static_config.behavior.has_bug(KnownBug::PartialLoad)
            && self.settings.topic == trial_coordinator::CONSUMER_OFFSETS;

        match load_chunk(context, &mut shard.coordinator, shard.tp, &mut shard.applied, max_bytes) {
            Ok(Progress::More) if !stops_early => {}
            Ok(Progress::More | Progress::Done) => {
                self.loading.pop_front();
                shard.loading = false;
                self.changed.insert(shard.tp);
                let topic = self.settings.topic;
                // Don't trace empty logs: a new cluster has a hundred of them.
                if shard.applied > Offset::ZERO {
                    context.io.trace(TraceEvent::CoordinatorLoaded {
                        tp: TopicPartition::new(topic.to_owned(), partition),
                        leader_epoch: shard.leader_epoch,
                        applied: shard.applied,
                    });
                }
                self.events.push((partition, Event::Activated));
                context.env(|env| shard.coordinator.activate(env, shard.leader_epoch));
                self.settle(context, partition);
            }
            // Either leadership was lost, and the notification will follow, or the log is damaged. As in Kafka,
            // the broker then goes on without this coordinator.
            Err(_) => {
                self.loading.pop_front();
            }
        }

        if !self.loading.is_empty() {
            self.load_at = context.now.mono + LOAD_CHUNK_DELAY;
        }
    }

    /// Removes a coordinator and fails its pending requests.
    fn resign(&mut self, partition: i32) {
        let Some(mut shard) = self.shards.remove(&partition) else { return };
        self.events.push((partition, Event::Resigned));
        if let Some(at) = shard.due {
            self.deadlines.remove(&(at, partition));
        }
        self.loading.retain(|loading| *loading != partition);
        self.sends.retain(|_, (of, _)| *of != partition);
        if shard.loading {
            return;
        }
        self.changed.insert(shard.tp);
        let of_shard = |(_, (of, _)): &(&Waiter, &(i32, Wait))| *of == partition;
        let waiting: Vec<Waiter> = self.waits.iter().filter(of_shard).map(|(waiter, _)| *waiter).collect();
        for waiter in waiting {
            if let Some((_, Wait::Respond { call, instead, .. })) = self.waits.remove(&waiter) {
                explain(&mut self.outputs, &[Reason::CoordinatorMoved {}], call);
                self.outputs.push_back(RuntimeOutput::Respond { call, body: instead });
            }
        }
        shard.coordinator.resign();
        while let Some(output) = shard.coordinator.poll_output() {
            match output {
                CoordinatorOutput::Respond { call, body } => {
                    self.outputs.push_back(RuntimeOutput::Respond { call, body });
                }
                _ => panic!("a resigning coordinator may only respond"),
            }
        }
    }

    /// Executes a coordinator's outputs and reschedules its timer.
    fn settle(&mut self, context: &mut RuntimeContext<'_, '_>, partition: i32) {
        self.execute(context, partition);
        self.reasons.clear();
    }

    /// Like [`Runtime::settle`], but keeps the reasons that the coordinator gave.
    fn execute(&mut self, context: &mut RuntimeContext<'_, '_>, partition: i32) {
        let Some(shard) = self.shards.get_mut(&partition) else { return };
        while let Some(output) = shard.coordinator.poll_output() {
            match output {
                CoordinatorOutput::Append { ticket, records, transaction } => {
                    let written = shard.write(context, &records, transaction, self.settings.append_linger);
                    self.events.push((partition, Event::Wrote(ticket, written.ok())));
                    match written {
                        Ok(end) => {
                            self.changed.insert(shard.tp);
                            let waiter = context.await_committed(shard.tp, end, self.settings.append_timeout);
                            self.waits.insert(waiter, (partition, Wait::Append { ticket, end }));
                        }
                        Err(error) => {
                            keep_latest(
                                &mut self.reasons,
                                context.note_refused_append(self.settings.topic, error),
                            );
                            self.events.push((partition, Event::Completed(ticket, Some(error))));
                            context.env(|env| shard.coordinator.completed(env, ticket, Err(error)));
                        }
                    }
                }
                CoordinatorOutput::Respond { call, body } => {
                    explain(&mut self.outputs, &self.reasons, call);
                    self.outputs.push_back(RuntimeOutput::Respond { call, body });
                }
                CoordinatorOutput::RespondOnceCommitted { call, body, instead } => {
                    explain(&mut self.outputs, &self.reasons, call);
                    let bounds = context.replicas.log_bounds(shard.tp);
                    if bounds.is_some_and(|bounds| bounds.high_watermark >= shard.applied) {
                        self.outputs.push_back(RuntimeOutput::Respond { call, body });
                    } else {
                        let timeout = self.settings.append_timeout;
                        let waiter = context.await_committed(shard.tp, shard.applied, timeout);
                        self.waits.insert(
                            waiter,
                            (partition, Wait::Respond { call, body, instead, end: shard.applied }),
                        );
                    }
                }
                CoordinatorOutput::Send { id, to, version, body } => {
                    let tag = context.next_id();
                    self.sends.insert(tag, (partition, id));
                    self.outputs.push_back(RuntimeOutput::Send { tag, to, version, body });
                }
                CoordinatorOutput::ShareState { id, body } => {
                    let tag = context.next_id();
                    self.sends.insert(tag, (partition, id));
                    self.outputs.push_back(RuntimeOutput::ShareState { tag, body });
                }
                CoordinatorOutput::DeleteRecords { before } => {
                    // After a refusal, the coordinator's next round tries again.
                    context
                        .replicate(|replicas, ctx| replicas.delete_own_records(ctx, shard.tp, before))
                        .ok();
                }
                CoordinatorOutput::ProducerId { id } => {
                    let result = context.replicas.take_producer_id();
                    let result = result.ok_or(ErrorCode::CoordinatorLoadInProgress);
                    context.env(|env| shard.coordinator.producer_id(env, id, result));
                }
                CoordinatorOutput::CreateTopics { call, topics, backoff } => {
                    self.outputs.push_back(RuntimeOutput::CreateTopics { call, topics, backoff });
                }
                CoordinatorOutput::Decided(decision) => context.io.decided([decision]),
                CoordinatorOutput::Because(reason) => keep_latest(&mut self.reasons, reason),
                CoordinatorOutput::Noted(note) => context.io.refused(*note),
                CoordinatorOutput::Trace(event) => context.io.trace(event),
            }
        }

        // The coordinator has already replayed lingering records. If they cannot be written, load it again.
        let is_due = shard.flush_at().is_some_and(|at| at <= context.now.mono);
        if shard.diverged || (is_due && shard.flush(context).is_err()) {
            let tp = shard.tp;
            let leader_epoch = shard.leader_epoch;
            return self.leadership(context, tp, Some(leader_epoch));
        }

        let due = shard.coordinator.poll_timeout().into_iter().chain(shard.flush_at()).min();
        if due != shard.due {
            if let Some(at) = shard.due {
                self.deadlines.remove(&(at, partition));
            }
            if let Some(at) = due {
                self.deadlines.insert((at, partition));
            }
            shard.due = due;
        }
    }
}

/// Adds a reason in place of an earlier one of its kind, so that a round of many refusals keeps only a few.
fn keep_latest(reasons: &mut Vec<Reason>, reason: Reason) {
    reasons.retain(|earlier| earlier.id() != reason.id());
    reasons.push(reason);
}

fn explain(outputs: &mut VecDeque<RuntimeOutput>, reasons: &[Reason], call: CoordinatorCallId) {
    for reason in reasons {
        outputs.push_back(RuntimeOutput::Explain { call, reason: reason.clone() });
    }
}
