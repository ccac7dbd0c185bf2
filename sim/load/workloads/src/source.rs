//! Wraps a workload's consumer and records its activity in the history.

mod poisoned;

use std::collections::VecDeque;

use trial_client::consumer::{
    CommitId, Consumer, ConsumerConfig, ConsumerEvent, FetchedBatch, GroupMetadata,
};
use trial_client::network::{Holdup, TopicSlot};
use trial_client::{errors, timeout};
use trial_node::{
    ClientEvent, ConnId, Effect, GroupEvent, Input, Io, KafkaFault, Measure, Now, Offset, OpenError,
    PolledRecord, RecordId, RunMark, Span, Time, TopicPartition, TraceEvent,
};
use trial_sorted::SortedSet;
use trial_wire::{ErrorCode, RecordRef, StrBytes, TopicName};

use super::callback::RebalanceCallback;
use super::config::ClientConfig;
use super::node::conn_of;
use super::poison::{Poison, PoisonRecord};
use super::processing::ProcessingTime;
use super::view::{AssignedPartition, BusyReader, ConsumerView};
use super::writer::Writer;

/// The time a supervisor takes to start a consumer again after a fatal error.
const RESTART_DELAY: Span = Span::from_millis(500);
/// The least time for a record in hand, which only a timeout can finish.
const IN_HAND_MIN: Span = Span::from_micros(1);

/// The way an application uses its consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PollLoop {
    /// The application calls `assign` although it has a `group.id`. Only a consume workload does.
    pub assigns: bool,
    /// The application finishes its work in a rebalance listener. Without one, it commits the records of each
    /// poll before the next.
    pub rebalance_listener: bool,
    /// The time spent on each record, during which the application neither polls nor commits.
    pub processing_time: ProcessingTime,
    /// The time for which the listener blocks.
    pub callback: RebalanceCallback,
    /// The records that it cannot process. Only a consume workload handles them.
    pub poison: Option<Box<Poison>>,
}

impl Default for PollLoop {
    fn default() -> PollLoop {
        PollLoop {
            assigns: false,
            rebalance_listener: true,
            processing_time: ProcessingTime::default(),
            callback: RebalanceCallback::default(),
            poison: None,
        }
    }
}

/// A consumer of one topic. Joins a group if `group.id` is set, and can then read several.
#[derive(Clone, Debug)]
pub(super) struct Source {
    number: u32,
    mark: RunMark,
    topic: TopicSlot,
    /// All topics that it reads.
    topics: Vec<TopicName>,
    group: Option<StrBytes>,
    consumer: Consumer,
    /// The consumer before its first step, for restarts.
    fresh: Box<Consumer>,
    poll_loop: PollLoop,
    /// The records left to process, and the time at which the first is done. They are counted off one by one,
    /// so that a paused process makes no progress.
    processing: Option<(usize, Time)>,
    polled_at: Time,
    /// The partition index and offset of each record of the last poll, if they take time.
    last_poll: Vec<(usize, Offset)>,
    /// Set if commits can overtake processing. A record then enters the history only once it is processed.
    in_hand: Option<VecDeque<(usize, PolledRecord)>>,
    /// The first poison record of each partition in the last poll, until it is handled.
    poisoned: Vec<PoisonRecord>,
    /// The application closes its consumer once it has processed the records in hand.
    wants_to_close: bool,
    /// The end of the delay before a restart.
    restart_at: Option<Time>,
    /// The last error of the consumers that this one replaced.
    earlier_error: Option<(&'static str, Time)>,
    /// The partitions, by the consumer's partition index.
    partitions: Vec<TopicPartition>,
    /// The generation or member epoch of the last assignment; `None` if not a member.
    epoch: Option<i32>,
    /// Nothing has been revoked or lost since the last assignment.
    settled: bool,
    /// The partitions being revoked.
    revoking: Vec<usize>,
    /// `Some(decode)` if batches are measured instead of records being logged.
    measured: Option<bool>,
    /// The measured batches of the last poll that are not processed yet, each with its partition's index.
    unprocessed: VecDeque<(usize, FetchedBatch)>,
}

/// An event that the workload must handle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Signal {
    /// Partitions are being revoked. Call [`Source::revoked`] when ready.
    Revoking,
    /// These partitions were lost and may already have a new owner.
    Lost(Vec<usize>),
    /// A commit finished; `true` means success.
    Committed(CommitId, bool),
    /// The consumer hit a fatal error.
    Failed(ErrorCode),
}

impl Source {
    /// Creates a consumer of `topic` with the run-wide number `number`.
    pub fn new(
        process: &ClientConfig,
        mut config: ConsumerConfig,
        poll_loop: PollLoop,
        number: u32,
        topic: &TopicName,
    ) -> Result<Source, OpenError> {
        config.network.behavior = process.behavior;
        if let Some(group) = &mut config.group {
            group.rebalance_listener = poll_loop.rebalance_listener;
            group.callback_times = poll_loop.callback.times();
        }

        let client_id = StrBytes::from_string(format!("{}-consumer-{number}", process.client_id.as_str()));
        let group = config.group.as_ref().map(|group| group.group_id.clone());
        let commits_meanwhile = poll_loop.processing_time.longest() > Span::ZERO
            && config.group.as_ref().is_some_and(|group| group.commits_in_background);
        let mut consumer = Consumer::new(config, client_id, process.bootstrap.clone())?;
        let slot = consumer.topic(topic);
        if group.is_some() && !poll_loop.assigns {
            consumer.subscribe(std::slice::from_ref(topic));
        }

        Ok(Source {
            number,
            mark: process.mark,
            topic: slot,
            topics: vec![topic.clone()],
            group,
            fresh: Box::new(consumer.clone()),
            poll_loop,
            processing: None,
            polled_at: Time::ZERO,
            last_poll: Vec::new(),
            in_hand: commits_meanwhile.then(VecDeque::new),
            poisoned: Vec::new(),
            wants_to_close: false,
            restart_at: None,
            earlier_error: None,
            consumer,
            partitions: Vec::new(),
            epoch: None,
            settled: false,
            revoking: Vec::new(),
            measured: None,
            unprocessed: VecDeque::new(),
        })
    }

    /// Replaces a group member's subscription, before its first step.
    pub fn subscribe(&mut self, topics: &[TopicName]) {
        self.consumer.subscribe(topics);
        self.fresh.subscribe(topics);
        self.topics = topics.to_vec();
    }

    pub fn number(&self) -> u32 {
        self.number
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.consumer.poll_timeout(), self.processing.map(|(_, at)| at), self.restart_at])
    }

    pub fn has_listener(&self) -> bool {
        self.poll_loop.rebalance_listener
    }

    /// Returns true while the application is busy with the records of the last poll, or in its listener.
    pub fn is_processing(&self) -> bool {
        self.processing.is_some() || !self.poisoned.is_empty() || self.consumer.is_in_callback()
    }

    /// Describes the work that keeps the application from polling, if it has any.
    pub fn busy(&self) -> Option<BusyReader> {
        let records = self.processing.map(|(left, at)| self.poll_loop.processing_time.end_of(at, left - 1));
        let until = records.max(self.consumer.callback_ends_at())?;
        Some(BusyReader { number: self.number, since: self.polled_at, until })
    }

    /// Returns true if the consumer has failed and its restart is not due yet.
    pub fn awaits_restart(&self) -> bool {
        self.restart_at.is_some()
    }

    /// Replaces a closed consumer once any restart delay has passed. Returns true if it did, in which case
    /// partition indexes and commit ids start over.
    pub fn restart_if_closed(&mut self, io: &mut Io<'_>) -> bool {
        if !self.is_closed() || self.awaits_restart() {
            return false;
        }
        self.earlier_error = self.holdup().error;
        self.consumer = (*self.fresh).clone();
        self.partitions.clear();
        self.revoking.clear();
        self.epoch = None;
        self.settled = false;
        self.processing = None;
        self.unprocessed.clear();
        io.history(ClientEvent::ClientStarted { consumers: true, first: self.number, count: 1 });
        true
    }

    fn holdup(&self) -> Holdup {
        let holdup = self.consumer.holdup();
        Holdup { error: holdup.error.or(self.earlier_error), ..holdup }
    }

    /// Notes that a transaction is about to commit an offset for this partition.
    pub fn committing_in_transaction(&self, io: &mut Io<'_>, index: usize) {
        self.consumer.report_stale_commit(io, index, true);
    }

    /// Manually assigns newly discovered partitions that match `chosen`. Not for group members.
    pub fn assign(&mut self, now: Now, chosen: impl Fn(usize) -> bool, seen: &mut usize) {
        let count = self.consumer.metadata().partition_count(self.topic).unwrap_or(0);
        if count <= *seen {
            return;
        }

        let topic = self.topic;
        let new =
            (*seen..count).filter(|partition| chosen(*partition)).map(|partition| (topic, partition as i32));
        if self.group.is_some() {
            self.consumer.assign_in_group(now, &SortedSet::from_iter(new));
        } else {
            for (topic, partition) in new {
                self.consumer.assign(topic, partition);
            }
        }
        *seen = count;
    }

    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        self.consumer.group_metadata()
    }

    /// Returns the known positions of all owned partitions.
    pub fn positions(&self) -> Vec<(usize, Offset)> {
        let position = |index| Some((index, self.consumer.position(index)?));
        self.consumer.owned().filter_map(position).collect()
    }

    /// Returns true if the assignment is stable and every owned partition is consumed up to its last known
    /// end.
    pub fn has_caught_up(&self) -> bool {
        let settled = self.group.is_none() || self.settled;
        let mut owned = self.consumer.owned();
        settled
            && owned.all(|index| {
                let end = self.consumer.end_offset(index);
                end.is_some() && self.consumer.position(index) == end
            })
    }

    /// Returns a snapshot. `uncommitted` means the application still has offsets to commit.
    pub fn view(&self, uncommitted: bool) -> ConsumerView {
        let partitions = self.consumer.owned().map(|index| AssignedPartition {
            tp: self.tp(index),
            position: self.consumer.position(index),
            end_offset: self.consumer.end_offset(index),
        });

        // A group that may not see its topic assigns nothing, and would seem to have no work left.
        let metadata = self.consumer.metadata();
        let is_denied = |slot: TopicSlot| {
            metadata.topic(slot).error == Some(ErrorCode::TopicAuthorizationFailed)
                && self.consumer.owned().all(|index| self.consumer.partition(index).0 != slot)
        };
        let denied = self.topics.iter().find(|name| metadata.slot_by_name(name).is_some_and(is_denied));
        ConsumerView {
            number: self.number,
            partitions: partitions.collect(),
            awaited: denied.map(|topic| TopicPartition { topic: topic.clone(), partition: 0 }),
            unprocessed: self.first_unprocessed(),
            group: self.group.clone(),
            epoch: self.epoch,
            revoking: !self.revoking.is_empty(),
            uncommitted: uncommitted || self.has_records_in_hand(),
            holdup: self.holdup(),
        }
    }

    fn first_unprocessed(&self) -> Vec<(TopicPartition, Offset)> {
        let left = self.processing.map_or(0, |(left, _)| left);
        let records = &self.last_poll[self.last_poll.len().saturating_sub(left)..];
        let firsts = records.chunk_by(|(one, _), (other, _)| one == other).map(|run| run[0]);
        firsts.map(|(index, offset)| (self.tp(index), offset)).collect()
    }

    /// Names a partition of its topic, which need not exist.
    pub fn partition(&self, partition: i32) -> TopicPartition {
        TopicPartition { topic: self.consumer.metadata().topic(self.topic).name.clone(), partition }
    }

    pub fn tp(&self, index: usize) -> TopicPartition {
        let (topic, partition) = self.consumer.partition(index);
        TopicPartition { topic: self.consumer.metadata().topic(topic).name.clone(), partition }
    }

    fn tps(&self, indexes: &[usize]) -> Vec<TopicPartition> {
        indexes.iter().map(|index| self.tp(*index)).collect()
    }

    /// Handles a connection input, or a timeout if `input` is `None`.
    pub fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        self.restart_at.take_if(|at| *at <= now.mono);
        if let Some((left, _)) = self.processing.take_if(|(_, at)| *at <= now.mono) {
            self.process(now, left - 1);
            self.finish_record(now, io);
        }
        match input {
            Some(input) => self.consumer.handle(now, input, io),
            None => self.consumer.wake(now, io),
        }
    }

    /// Like [`Source::step`], unless the input belongs to the client's `writer`, which then handles it instead.
    pub fn step_with(&mut self, writer: &mut Writer, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        match input {
            Some(input) if conn_of(&input).is_some_and(|conn| writer.owns(conn)) => {
                writer.handle(now, input, io)
            }
            input => self.step(now, input, io),
        }
    }

    /// Starts on the first of `records` unprocessed records.
    fn process(&mut self, now: Now, records: usize) {
        let least = if self.in_hand.is_some() { IN_HAND_MIN } else { Span::ZERO };
        let each = self.poll_loop.processing_time.at(now.mono).max(least);
        self.processing = (records > 0 && each > Span::ZERO).then(|| (records, now.mono + each));
    }

    fn has_records_in_hand(&self) -> bool {
        self.in_hand.as_ref().is_some_and(|records| !records.is_empty())
    }

    /// Logs the first record in hand as read.
    fn finish_record(&mut self, now: Now, io: &mut Io<'_>) {
        let Some((index, record)) = self.in_hand.as_mut().and_then(VecDeque::pop_front) else { return };
        self.store(index, record.offset + 1);
        io.history(ClientEvent::Polled { consumer: self.number, tp: self.tp(index), records: vec![record] });
        if self.wants_to_close {
            self.close(now);
        }
    }

    /// Cuts the processing short if an event ends a position, since the history must have the reads before that end.
    fn finish_records_before(&mut self, event: &ConsumerEvent, now: Now, io: &mut Io<'_>) {
        let ended = match event {
            ConsumerEvent::PositionReset { index, .. } => std::slice::from_ref(index),
            ConsumerEvent::Revoking { partitions } | ConsumerEvent::Lost { partitions } => partitions,
            _ => return,
        };
        while self.in_hand.iter().flatten().any(|(index, _)| ended.contains(index)) {
            self.finish_record(now, io);
        }
    }

    /// Stores the offset after processed records, unless the poll has.
    fn store(&mut self, index: usize, next: Offset) {
        if !self.consumer.stores_on_poll() {
            self.consumer.store_offset(index, next);
        }
    }

    /// Sends any requests that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.consumer.poll(now, io);
    }

    /// Polls once, passing each record and its partition to `each`. Returns the record count.
    pub fn read(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        each: &mut dyn FnMut(&mut Io<'_>, usize, &TopicPartition, &RecordRef<'_>),
    ) -> usize {
        if self.is_processing() {
            return 0;
        }

        self.learn_partitions();
        self.polled_at = now.mono;
        self.last_poll.clear();
        let takes_time = self.poll_loop.processing_time.at(now.mono) > Span::ZERO;
        let number = self.number;
        let mark = self.mark;
        let partitions = &self.partitions;
        // Records arrive grouped by partition. Log one event per group, ahead of any events that `each`
        // causes.
        let mut current: Option<OpenEvent> = None;
        let mut held_back = 0;
        let mut hand = |index: usize, record: &RecordRef<'_>| {
            let id = record.headers.find(RecordId::HEADER.as_bytes()).flatten();
            let id = id.and_then(|id| RecordId::from_header(id, mark));
            let polled = PolledRecord { offset: Offset(record.offset), id };
            if let Some(poison) = &self.poll_loop.poison {
                let is_behind = self.poisoned.iter().any(|it| it.index == index);
                if is_behind || poison.has(polled) {
                    self.poisoned.extend((!is_behind).then(|| PoisonRecord {
                        index,
                        polled,
                        key: record.key.map(<[u8]>::to_vec),
                        value: record.value.map(<[u8]>::to_vec),
                    }));
                    held_back += 1;
                    return;
                }
            }

            if takes_time {
                self.last_poll.push((index, polled.offset));
            }
            if let Some(in_hand) = &mut self.in_hand {
                in_hand.push_back((index, polled));
                return each(io, index, &partitions[index], record);
            }

            if current.as_ref().is_none_or(|open| open.partition != index) {
                let tp = partitions[index].clone();
                current = Some(OpenEvent { partition: index, at: io.effects.len(), tp: tp.clone() });
                io.history(ClientEvent::Polled { consumer: number, tp, records: Vec::new() });
            }

            let OpenEvent { at, tp, .. } = current.as_ref().expect("set above");
            let Effect::History(ClientEvent::Polled { records, .. }) = &mut io.effects[*at] else {
                unreachable!("the Polled event was pushed at this index")
            };
            records.push(polled);
            each(io, index, tp, record);
        };

        let records = self.consumer.take(now, &mut hand) - held_back;
        self.rewind_to_poison();
        self.process(now, records);
        records
    }

    /// Switches from logging records to measuring batches ([`Measure::Read`]). With `decode`, records are
    /// still decompressed and decoded.
    pub fn measure(&mut self, decode: bool) {
        self.measured = Some(decode);
    }

    /// Polls once and discards the records. Returns the record count.
    pub fn read_all(&mut self, now: Now, io: &mut Io<'_>) -> usize {
        let Some(decode) = self.measured else { return self.read(now, io, &mut |_, _, _, _| {}) };
        if self.poll_loop.processing_time.longest() > Span::ZERO {
            return self.process_batches(now, decode, io);
        }

        self.learn_partitions();
        let consumer = self.number;
        let partitions = &self.partitions;
        self.consumer.take_batches(now, decode, &mut |index, batch| {
            let tp = partitions[index].clone();
            let FetchedBatch { base_offset, records, size } = batch;
            io.measure(Measure::Read { consumer, tp, base_offset, records, size });
        })
    }

    /// Works through measured batches one at a time, and reports each when its last record is processed.
    fn process_batches(&mut self, now: Now, decode: bool, io: &mut Io<'_>) -> usize {
        if self.is_processing() {
            return 0;
        }
        if let Some((index, FetchedBatch { base_offset, records, size })) = self.unprocessed.pop_front() {
            self.store(index, base_offset + i64::from(records));
            io.measure(Measure::Read {
                consumer: self.number,
                tp: self.tp(index),
                base_offset,
                records,
                size,
            });
        }

        let mut polled = 0;
        if self.unprocessed.is_empty() {
            self.polled_at = now.mono;
            let queue = &mut self.unprocessed;
            polled =
                self.consumer.take_batches(now, decode, &mut |index, batch| queue.push_back((index, batch)));
        }
        let each = self.poll_loop.processing_time.at(now.mono);
        self.processing =
            self.unprocessed.front().map(|(_, next)| (1, now.mono + each.times(next.records.into())));
        polled
    }

    fn learn_partitions(&mut self) {
        while self.partitions.len() < self.consumer.assigned() {
            self.partitions.push(self.tp(self.partitions.len()));
        }
    }

    /// Seeks to `offset` if the partition has been owned since the last poll.
    pub fn seek(&mut self, io: &mut Io<'_>, index: usize, offset: Offset) {
        if !self.consumer.is_owned(index)
            || self.consumer.was_released(index)
            || self.consumer.position(index) == Some(offset)
        {
            return;
        }
        let from = self.consumer.position(index).unwrap_or(Offset::UNKNOWN);
        self.consumer.seek(index, offset);
        let consumer = self.number;
        let tp = self.tp(index);
        io.history(ClientEvent::PositionReset { consumer, tp, from, to: offset });
    }

    /// Commits `offsets` as the next offsets to read. The result arrives as [`Signal::Committed`].
    pub fn commit(&mut self, now: Now, offsets: &[(usize, Offset)]) -> CommitId {
        self.consumer.commit(now, offsets)
    }

    /// Completes the pending revocation.
    pub fn revoked(&mut self, now: Now, io: &mut Io<'_>) {
        let revoking = std::mem::take(&mut self.revoking);
        let partitions = self.tps(&revoking);
        io.history(ClientEvent::Group(GroupEvent::Revoked { consumer: self.number, partitions }));
        self.consumer.revoked(now);
    }

    /// Starts closing the consumer.
    pub fn close(&mut self, now: Now) {
        self.poisoned.clear();
        self.wants_to_close = self.has_records_in_hand();
        if !self.wants_to_close {
            self.consumer.close(now);
        }
    }

    pub fn is_closed(&self) -> bool {
        self.consumer.is_closed()
    }

    /// Logs the consumer's events in the history, and returns those the workload must handle.
    pub fn report(&mut self, now: Now, io: &mut Io<'_>) -> Vec<Signal> {
        if !self.consumer.has_events() {
            return Vec::new();
        }

        let events: Vec<ConsumerEvent> = self.consumer.events().collect();
        let mut signals = Vec::new();
        let consumer = self.number;
        for event in events {
            self.finish_records_before(&event, now, io);
            match event {
                ConsumerEvent::PositionReset { index, from, to } => {
                    let tp = self.tp(index);
                    io.history(ClientEvent::PositionReset { consumer, tp, from, to });
                }
                ConsumerEvent::InheritedPosition { index, offset } => {
                    let tp = self.tp(index);
                    let what =
                        format!("consumer {consumer} began to read the re-created {tp} at offset {offset}");
                    io.trace(KafkaFault::RecreatedTopic.met(Some(tp), what));
                }
                ConsumerEvent::NoPosition { index } => {
                    self.trace_error(io, index, "no position and no reset policy");
                }
                ConsumerEvent::Damaged { index, offset } => {
                    self.trace_error(io, index, &format!("damaged batch at offset {offset}"));
                }
                ConsumerEvent::Refused { index, error } => self.trace_error(io, index, errors::name(error)),
                ConsumerEvent::Assigned { epoch, partitions } => {
                    self.epoch = Some(epoch);
                    self.settled = true;
                    let group = self.group_id();
                    let partitions = self.tps(&partitions);
                    io.history(ClientEvent::Group(GroupEvent::Assigned {
                        consumer,
                        group,
                        epoch,
                        partitions,
                    }));
                }
                ConsumerEvent::Revoking { partitions } => {
                    self.settled = false;
                    self.revoking = partitions;
                    if self.has_listener() {
                        signals.push(Signal::Revoking);
                    } else {
                        self.revoked(now, io);
                    }
                }
                ConsumerEvent::Lost { partitions } => {
                    self.epoch = None;
                    self.settled = false;
                    let tps = self.tps(&partitions);
                    io.history(ClientEvent::Group(GroupEvent::Lost { consumer, partitions: tps }));
                    if self.has_listener() {
                        signals.push(Signal::Lost(partitions));
                    }
                }
                ConsumerEvent::Committing { commit: CommitId(commit), epoch, offsets } => {
                    let offsets = offsets.iter().map(|(index, offset)| (self.tp(*index), *offset)).collect();
                    io.history(ClientEvent::Group(GroupEvent::CommitInvoked {
                        consumer,
                        group: self.group_id(),
                        epoch,
                        commit,
                        transaction: None,
                        offsets,
                    }));
                }
                ConsumerEvent::Committed { commit } => {
                    io.history(ClientEvent::Group(GroupEvent::CommitAcked { consumer, commit: commit.0 }));
                    signals.push(Signal::Committed(commit, true));
                }
                ConsumerEvent::CommitFailed { commit: id, error, ambiguous } => {
                    // A member's failure shows in its rebalances, and this one would show nowhere.
                    if self.poll_loop.assigns {
                        let what = format!("consumer {consumer}: an offset commit failed with {error}");
                        io.trace(TraceEvent::ClientError { what });
                    }
                    let commit = id.0;
                    io.history(ClientEvent::Group(GroupEvent::CommitFailed {
                        consumer,
                        commit,
                        error,
                        ambiguous,
                    }));
                    signals.push(Signal::Committed(id, false));
                }
                ConsumerEvent::GroupFailed { error } => {
                    let what = format!("consumer {consumer}: {}", errors::name(error));
                    io.trace(TraceEvent::ClientError { what });
                    // A supervisor restarts the consumer after a fatal error.
                    self.crash(now, RESTART_DELAY);
                    signals.push(Signal::Failed(error));
                }
            }
        }
        signals
    }

    fn group_id(&self) -> StrBytes {
        self.group.clone().expect("group events require a group")
    }

    pub fn trace_error(&self, io: &mut Io<'_>, index: usize, what: &str) {
        let what = format!("consumer {}: {}: {what}", self.number, self.tp(index));
        io.trace(TraceEvent::ClientError { what });
    }
}

/// The `Polled` event that the records of one partition are being added to.
struct OpenEvent {
    /// The consumer's index of the partition.
    partition: usize,
    /// The event's index among the effects.
    at: usize,
    tp: TopicPartition,
}
