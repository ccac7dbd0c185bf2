//! The Kafka consumer. Tracks positions, fetches records, follows leader changes and takes part in consumer
//! groups.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - After a leader change, a partition waits for metadata instead of retrying the old leader at once.
//! - A member that is out of its KIP-848 group cannot commit. The commit fails at once with `UNKNOWN_MEMBER_ID` instead
//!   of being sent without a member ID.
//! - A failed `JoinGroup` is retried automatically after the backoff. The Java client waits for the next `poll`.
//! - KIP-848 heartbeats back off after `NOT_COORDINATOR` during coordinator discovery. The Java client contacts the new
//!   coordinator at once.

mod config;
mod decisions;
mod fetch;
mod group;
mod offsets;
mod partition;
mod records;
mod session;

use std::collections::VecDeque;

use trial_node::{
    ConnId, Endpoint, Input, Io, KafkaFault, LeaderEpoch, NodeId, Now, Offset, OpenError, Reason, Time,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{BatchError, ErrorCode, RecordRef, ResponseKind, StrBytes, TopicName};

use crate::network::{Completion, Holdup, Metadata, NetworkClient, TopicSlot};
use crate::properties::check_bootstrap;
use crate::timeout;

use group::{Group, GroupRequest};
use offsets::OffsetLookup;
use partition::{Assigned, FetchState};
use records::Fetched;
use session::FetchSessions;

pub use config::{ConsumerConfig, ResetPolicy};
pub use group::{
    Assignor, CallbackTimes, CommitId, GroupMetadata, GroupProtocol, MembershipConfig, StreamsApplication,
    StreamsMember, StreamsTask, StreamsTasks, decode_assignment,
};
pub use partition::FetchPosition;
pub use records::FetchedBatch;

/// A consumer whose partitions are assigned manually ([`Consumer::assign`]) or by a group
/// ([`Consumer::subscribe`]).
///
/// To drive it:
///
/// 1. Pass connection inputs to [`Consumer::handle`], or call [`Consumer::wake`] when
///    [`Consumer::poll_timeout`] expires.
/// 2. Call [`Consumer::take`] until it returns no records, and drain [`Consumer::events`].
/// 3. Call [`Consumer::poll`] to send the next requests.
///
/// Partitions are identified by index, in order of first assignment. A partition keeps its index if it is
/// revoked and later reassigned.
///
/// [`Consumer::take`] corresponds to `KafkaConsumer.poll`: it signals that the application is alive and has
/// processed the previous records. Rebalances and auto-commits happen only inside it, and a consumer that
/// does not call it for `max.poll.interval.ms` leaves the group. Heartbeats, pending commits and fetches
/// continue regardless, as they do on Java's background thread. So do KIP-848 rebalances without a
/// listener; see [`MembershipConfig::rebalance_listener`].
#[derive(Clone, Debug)]
pub struct Consumer {
    config: ConsumerConfig,
    network: NetworkClient<PendingRequest>,
    partitions: Vec<Assigned>,
    indexes: SortedMap<(TopicSlot, i32), usize>,
    sessions: FetchSessions,
    /// Partitions whose fetch session entry may be out of date. May contain duplicates.
    dirty: Vec<usize>,
    /// Partitions that must be reset or validated.
    pending_lookups: SortedSet<usize>,
    /// Partitions in backoff, ordered by expiry.
    backing_off: SortedSet<(Time, usize)>,
    fetched: VecDeque<Fetched>,
    events: Vec<ConsumerEvent>,
    decisions: decisions::Decisions,
    completions: Vec<Completion<PendingRequest>>,
    metadata_version: u64,
    wake_at: Option<Time>,
    group: Option<Box<Group>>,
    closed: bool,
}

/// A request in flight, with the state needed to handle its response.
#[derive(Clone, Debug)]
enum PendingRequest {
    Fetch,
    Offsets(Vec<OffsetLookup>),
    Group(GroupRequest),
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerEvent {
    /// A position moved: to the committed offset after assignment, by the reset policy, or because the log
    /// was truncated (KIP-320).
    PositionReset {
        /// The partition's index.
        index: usize,
        /// The old position; [`Offset::UNKNOWN`] if there was none.
        from: Offset,
        /// The new position.
        to: Offset,
    },
    /// The consumer starts in the middle of a re-created topic, because of its position in the old one.
    InheritedPosition {
        /// The partition's index.
        index: usize,
        /// The first offset it reads, above 0.
        offset: Offset,
    },
    /// A partition's position is missing or truncated, and there is no reset policy.
    NoPosition {
        /// The partition's index.
        index: usize,
    },
    /// A fetched batch is corrupt and will be fetched again.
    Damaged {
        /// The partition's index.
        index: usize,
        /// The offset at which decoding failed.
        offset: Offset,
    },
    /// A broker returned a non-retriable error.
    Refused {
        /// The partition's index.
        index: usize,
        /// The broker's error.
        error: ErrorCode,
    },
    /// `onPartitionsAssigned`: the group added these partitions to the consumer's assignment. Their positions
    /// follow in [`ConsumerEvent::PositionReset`].
    Assigned {
        /// The generation (classic protocol) or member epoch (KIP-848).
        epoch: i32,
        /// The partition indexes, ascending. May be empty.
        partitions: Vec<usize>,
    },
    /// `onPartitionsRevoked`: the application must finish its work on these partitions (commit, end a
    /// transaction), then call [`Consumer::revoked`].
    ///
    /// Until then no partition returns records, but the consumer remains a member and can commit. Taking
    /// longer than `max.poll.interval.ms` ends the membership: commits fail, other members may take over, and
    /// the remaining partitions are reported as [`ConsumerEvent::Lost`].
    Revoking {
        /// The partition indexes, ascending. Never empty.
        partitions: Vec<usize>,
    },
    /// `onPartitionsLost`: the consumer was removed from the group. Other members may already own these
    /// partitions.
    Lost {
        /// The partition indexes, ascending. Never empty.
        partitions: Vec<usize>,
    },
    /// A commit is being sent for the first time, or resent with a new epoch.
    Committing {
        /// The commit's id.
        commit: CommitId,
        /// The generation or member epoch; −1 if the consumer is not a member, in which case the commit
        /// fails unless it assigns partitions to itself.
        epoch: i32,
        /// Each partition's index and the next offset to read.
        offsets: Vec<(usize, Offset)>,
    },
    /// The coordinator has accepted a commit.
    Committed {
        /// The commit's id.
        commit: CommitId,
    },
    /// A commit has failed.
    CommitFailed {
        /// The commit's id.
        commit: CommitId,
        /// The Kafka error name.
        error: &'static str,
        /// True if the commit may have taken effect anyway.
        ambiguous: bool,
    },
    /// A fatal group error stopped the consumer, for example a fenced static member.
    GroupFailed {
        /// The coordinator's error.
        error: ErrorCode,
    },
}

impl Consumer {
    /// Creates a consumer with no connections or partitions.
    ///
    /// # Errors
    /// [`OpenError::Config`] if the bootstrap list is empty.
    pub fn new(
        config: ConsumerConfig,
        client_id: StrBytes,
        bootstrap: Vec<Endpoint>,
    ) -> Result<Consumer, OpenError> {
        check_bootstrap(&bootstrap)?;
        Ok(Consumer {
            network: NetworkClient::new(config.network.clone(), client_id, bootstrap),
            group: config.group.clone().map(|group| Box::new(Group::new(group))),
            closed: false,
            config,
            partitions: Vec::new(),
            indexes: SortedMap::new(),
            sessions: FetchSessions::default(),
            dirty: Vec::new(),
            pending_lookups: SortedSet::new(),
            decisions: decisions::Decisions::default(),
            backing_off: SortedSet::new(),
            fetched: VecDeque::new(),
            events: Vec::new(),
            completions: Vec::new(),
            metadata_version: 0,
            wake_at: Some(Time::ZERO),
        })
    }

    /// Returns true if `conn` belongs to this consumer.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.network.owns(conn)
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        let no_reset = self.config.reset_policy == ResetPolicy::None
            && self.partitions.iter().any(|assigned| matches!(assigned.state, FetchState::Failed));
        Holdup { no_reset, ..self.network.holdup() }
    }

    /// Returns the cached cluster metadata.
    pub fn metadata(&self) -> &Metadata {
        self.network.metadata()
    }

    /// Registers a topic so that its partitions can be assigned.
    pub fn topic(&mut self, name: &TopicName) -> TopicSlot {
        self.network.metadata_mut().add_topic(name)
    }

    /// Assigns a partition and returns its index. The reset policy sets the initial position. Assigning a
    /// partition twice has no effect.
    pub fn assign(&mut self, topic: TopicSlot, partition: i32) -> usize {
        let next = self.partitions.len();
        let index = *self.indexes.entry((topic, partition)).or_insert(next);
        if index == next {
            let mut assigned = Assigned::new(topic, partition, self.config.reset_policy);
            let metadata = self.network.metadata();
            assigned.topic_id = metadata.topic(topic).id;
            assigned.leader = metadata.leader(topic, partition);
            self.partitions.push(assigned);
            self.pending_lookups.insert(index);
        }
        index
    }

    /// Returns the number of partitions ever assigned. A group member may no longer own them all; see
    /// [`Consumer::is_owned`].
    pub fn assigned(&self) -> usize {
        self.partitions.len()
    }

    /// Returns the topic and partition number for `index`.
    pub fn partition(&self, index: usize) -> (TopicSlot, i32) {
        (self.partitions[index].topic, self.partitions[index].partition)
    }

    /// Returns the offset of the next record to consume, if known.
    pub fn position(&self, index: usize) -> Option<Offset> {
        self.partitions[index].position.map(|position| position.offset)
    }

    /// Returns the partition's last reported high watermark, or its last stable offset under
    /// `read_committed`.
    pub fn end_offset(&self, index: usize) -> Option<Offset> {
        self.partitions[index].end_offset
    }

    /// Moves the position to `offset`. Does nothing if the partition is not owned.
    pub fn seek(&mut self, index: usize, offset: Offset) {
        let assigned = &mut self.partitions[index];
        if !assigned.owned {
            return;
        }
        assigned.position = Some(FetchPosition { offset, offset_epoch: LeaderEpoch::NONE });
        assigned.read_replica = None;
        assigned.state = FetchState::Fetching;
        self.fetched.retain(|fetched| fetched.index != index);
        self.pending_lookups.remove(&index);
        self.dirty.push(index);
    }

    /// Drops the position of an owned partition and looks up the start of its log.
    pub fn seek_to_beginning(&mut self, index: usize) {
        let assigned = &mut self.partitions[index];
        assigned.position = None;
        assigned.state = FetchState::AwaitReset(ResetPolicy::Earliest);
        self.fetched.retain(|fetched| fetched.index != index);
        self.pending_lookups.insert(index);
        self.dirty.push(index);
    }

    /// Stops fetching a partition until [`Consumer::resume`].
    pub fn pause(&mut self, index: usize) {
        self.partitions[index].paused = true;
        self.fetched.retain(|fetched| fetched.index != index);
        self.dirty.push(index);
    }

    /// Resumes fetching a paused partition.
    pub fn resume(&mut self, index: usize) {
        self.partitions[index].paused = false;
        self.dirty.push(index);
    }

    /// Returns true if [`Consumer::events`] is not empty.
    pub fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    /// Drains the pending events.
    pub fn events(&mut self) -> std::vec::Drain<'_, ConsumerEvent> {
        self.events.drain(..)
    }

    /// Passes up to `max.poll.records` fetched records to `each`, with their partition index. Returns the
    /// record count.
    pub fn take(&mut self, now: Now, each: &mut dyn FnMut(usize, &RecordRef<'_>)) -> usize {
        self.hand_out(now, &mut |fetched, left| fetched.take(left, each))
    }

    /// Like [`Consumer::take`], but reports whole batches, so the last one may exceed `max.poll.records`.
    /// With `decode`, the records are still decompressed and decoded. Returns the record count.
    pub fn take_batches(
        &mut self,
        now: Now,
        decode: bool,
        each: &mut dyn FnMut(usize, FetchedBatch),
    ) -> usize {
        self.hand_out(now, &mut |fetched, left| fetched.take_batches(left, decode, each))
    }

    /// Drains buffered fetches through `take` until `max.poll.records` is reached. `take` receives the
    /// remaining budget and returns the number of records taken; less than the budget means that fetch is
    /// exhausted.
    fn hand_out(
        &mut self,
        now: Now,
        take: &mut dyn FnMut(&mut Fetched, usize) -> Result<usize, BatchError>,
    ) -> usize {
        if !self.group_polled(now) {
            return 0;
        }

        let max = self.config.max_poll_records;
        let stores = self.stores_on_poll();
        let mut taken = 0;
        while taken < max
            && let Some(fetched) = self.fetched.front_mut()
        {
            let index = fetched.index;
            let assigned = &mut self.partitions[index];
            let current = assigned.state == FetchState::Fetching && assigned.position == Some(fetched.next);
            if !current || assigned.revoking {
                self.fetched.pop_front();
                continue;
            }

            let outcome = take(fetched, max - taken);
            assigned.position = Some(fetched.next);
            if stores {
                assigned.stored = Some(fetched.next.offset);
            }
            self.dirty.push(index);
            match outcome {
                Ok(more) => {
                    taken += more;
                    if taken < max {
                        self.fetched.pop_front();
                    }
                }
                Err(_) => {
                    let offset = fetched.next.offset;
                    self.fetched.pop_front();
                    self.events.push(ConsumerEvent::Damaged { index, offset });
                    self.back_off(now, index);
                }
            }
        }

        taken
    }

    /// Handles an input on one of the consumer's connections.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.network.handle(now, input, io, &mut self.completions);
        self.wake(now, io);
    }

    /// Processes timeouts and completed requests.
    pub fn wake(&mut self, now: Now, io: &mut Io<'_>) {
        if self.closed {
            return;
        }

        self.end_callback_if_due(now);
        self.network.poll(now, io, &mut self.completions);
        let mut completions = std::mem::take(&mut self.completions);
        for Completion { node, context, outcome, api_version } in completions.drain(..) {
            match (context, outcome.map(|response| *response)) {
                (PendingRequest::Fetch, Ok(ResponseKind::Fetch(response))) => {
                    self.handle_fetch(now, node, api_version, response);
                }
                (PendingRequest::Offsets(asked), Ok(ResponseKind::ListOffsets(response))) => {
                    self.handle_list_offsets(now, asked, response);
                }
                (PendingRequest::Offsets(asked), Ok(ResponseKind::OffsetForLeaderEpoch(response))) => {
                    self.handle_epoch_end_offsets(now, asked, response);
                }
                (PendingRequest::Group(group_request), outcome) => {
                    self.handle_group_response(now, io, group_request, outcome)
                }
                (_, Ok(_)) => unreachable!("the network client rejects mismatched responses"),
                (PendingRequest::Fetch, Err(_)) => {
                    self.sessions.with(node).failed(true);
                    self.leave_read_replica(node);
                }
                (PendingRequest::Offsets(asked), Err(_)) => self.retry_lookups(now, asked),
            }
        }
        self.completions = completions;
    }

    /// Sends any group, offset and fetch requests that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.drive_group(now, io);
        self.send_decisions(now, io);
        if self.closed {
            self.network.close(io);
            self.wake_at = None;
            return;
        }
        self.follow_leaders();
        while let Some((at, index)) = self.backing_off.first().copied()
            && at <= now.mono
        {
            self.backing_off.pop_first();
            self.dirty.push(index);
        }
        if !self.is_closing() {
            self.ask_for_offsets(now, io);
            self.send_fetches(now, io);
        }
        let back_off = self.backing_off.first().map(|(at, _)| *at);
        let group = self.group_deadline(now);
        self.wake_at = timeout::first([self.network.deadline(), back_off, group]);
    }

    /// Returns the time at which [`Consumer::wake`] and [`Consumer::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.wake_at
    }

    /// Suspends requests for a partition for `retry.backoff.ms`.
    fn back_off(&mut self, now: Now, index: usize) {
        let at = now.mono + self.config.network.retry.initial;
        self.partitions[index].retry_at = at;
        self.backing_off.insert((at, index));
        self.dirty.push(index);
    }

    /// Applies leader changes from the latest metadata.
    fn follow_leaders(&mut self) {
        let metadata = self.network.metadata();
        if metadata.version() == self.metadata_version {
            return;
        }

        self.metadata_version = metadata.version();
        for (index, assigned) in self.partitions.iter_mut().enumerate() {
            // A recreated topic has a new id, but may have the same leader and epoch.
            let topic_id = metadata.topic(assigned.topic).id;
            if assigned.topic_id != topic_id && !assigned.topic_id.is_nil() && assigned.position.is_some() {
                if self.config.network.behavior.has(KafkaFault::RecreatedTopic) {
                    assigned.inherited = true;
                } else {
                    assigned.position = None;
                    assigned.state = FetchState::AwaitReset(ResetPolicy::Earliest);
                    self.pending_lookups.insert(index);
                }
            }

            if std::mem::take(&mut assigned.awaits_metadata) || assigned.topic_id != topic_id {
                assigned.topic_id = topic_id;
                self.dirty.push(index);
            }

            let gone = |(node, _): &mut (NodeId, Time)| !metadata.nodes().contains_key(node);
            if assigned.read_replica.take_if(gone).is_some() {
                self.dirty.push(index);
            }

            let Some((leader, epoch)) = metadata.leader(assigned.topic, assigned.partition) else { continue };
            if !assigned.set_leader(leader, epoch) {
                continue;
            }

            if let Some(old) = assigned.source.take_if(|source| *source != leader) {
                self.sessions.with(old).update(index, None);
            }
            self.dirty.push(index);
            if assigned.needs_lookup() {
                self.pending_lookups.insert(index);
            }
        }
    }

    /// Applies the reset policy to a partition with no valid position, or fails the partition if there is no
    /// policy.
    fn reset(&mut self, index: usize) {
        let assigned = &mut self.partitions[index];
        if self.config.reset_policy == ResetPolicy::None {
            assigned.state = FetchState::Failed;
            let position = assigned.position.map(|position| position.offset);
            self.note_own_error(Reason::NoOffset { partition: self.name_of(index), position }, Some(index));
            self.events.push(ConsumerEvent::NoPosition { index });
        } else {
            assigned.state = FetchState::AwaitReset(self.config.reset_policy);
            assigned.end_before_reset = None;
            assigned.inherited &= self.config.reset_policy == ResetPolicy::Latest;
            self.pending_lookups.insert(index);
        }
        self.dirty.push(index);
    }

    /// Moves a position and reports the reset to the application.
    fn jump(&mut self, index: usize, to: FetchPosition) {
        let assigned = &mut self.partitions[index];
        let from = assigned.position.map_or(Offset::UNKNOWN, |position| position.offset);
        assigned.position = Some(to);
        assigned.read_replica = None;
        assigned.state = FetchState::Fetching;
        self.dirty.push(index);
        self.events.push(ConsumerEvent::PositionReset { index, from, to: to.offset });
    }
}

#[cfg(test)]
mod tests;
