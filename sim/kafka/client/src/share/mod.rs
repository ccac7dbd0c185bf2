//! The share consumer (KIP-932), after Java's `KafkaShareConsumer`.
//!
//! Pass it every connection input with [`ShareConsumer::handle`]. Take records with [`ShareConsumer::take`], and say
//! what became of each with [`ShareConsumer::acknowledge`]. Call [`ShareConsumer::poll`] last in every step, and
//! whenever [`ShareConsumer::poll_timeout`] expires.

mod acknowledgements;
mod acquired;
mod config;
mod membership;
mod session;

use std::collections::VecDeque;

use trial_node::{ConnId, Endpoint, Input, Io, NodeId, Now, Offset, OpenError, Rng, Time};
use trial_node::{TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, RecordRef, ResponseKind, StrBytes, TopicName};

use crate::network::{Completion, Holdup, NetworkClient};
use crate::properties::check_bootstrap;
use crate::timeout;

pub use acknowledgements::{AcknowledgeType, CommitResult};
use acquired::Acquired;
pub use config::{AcknowledgementMode, AcquireMode, ShareConsumerConfig};
use membership::Membership;
use session::{Session, SessionRequest};

/// A member of a share group.
#[derive(Clone, Debug)]
pub struct ShareConsumer {
    config: ShareConsumerConfig,
    network: NetworkClient<PendingRequest>,
    topics: Vec<TopicName>,
    membership: Membership,
    sessions: SortedMap<NodeId, Session>,
    /// The records that are locked for this member, and that the application has not taken yet.
    buffer: VecDeque<Acquired>,
    /// The records that the application has taken and not acknowledged, with the brokers that locked them.
    taken: SortedMap<(TopicIdPartition, Offset), NodeId>,
    /// The application has asked for records, and no broker has sent any since.
    wants_records: bool,
    /// The time at which the application last got records. `None` while it waits for some.
    busy_since: Option<Time>,
    /// With `record_limit`: the place in the assignment of the partition whose leader is asked next.
    turn: usize,
    results: Vec<CommitResult>,
    completions: Vec<Completion<PendingRequest>>,
    state: State,
    wake: Option<Time>,
}

/// A record as it was handed to this member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The partition.
    pub partition: TopicIdPartition,
    /// The record's offset.
    pub offset: Offset,
    /// The number of this delivery, from 1.
    pub delivery_count: i16,
}

/// With explicit acknowledgement, the application asked for more records before it had acknowledged all it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unacknowledged;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Open,
    /// Closing its sessions and leaving the group, until this time at the latest.
    Closing(Time),
    Closed,
    Failed(ErrorCode),
}

#[derive(Clone, Debug)]
enum PendingRequest {
    Coordinator,
    /// A heartbeat with this member epoch.
    Heartbeat(i32),
    Session(SessionRequest),
}

impl ShareConsumer {
    /// Creates a consumer that subscribes to `topics`, without connecting.
    ///
    /// # Errors
    /// [`OpenError::Config`] if `bootstrap` is empty.
    pub fn new(
        config: ShareConsumerConfig,
        client_id: StrBytes,
        bootstrap: Vec<Endpoint>,
        topics: &[TopicName],
        rng: &mut Rng,
    ) -> Result<ShareConsumer, OpenError> {
        check_bootstrap(&bootstrap)?;
        let mut network = NetworkClient::new(config.network.clone(), client_id, bootstrap);
        for topic in topics {
            network.metadata_mut().add_topic(topic);
        }

        Ok(ShareConsumer {
            config,
            network,
            topics: topics.to_vec(),
            membership: Membership::new(rng),
            sessions: SortedMap::new(),
            buffer: VecDeque::new(),
            taken: SortedMap::new(),
            wants_records: false,
            busy_since: None,
            turn: 0,
            results: Vec::new(),
            completions: Vec::new(),
            state: State::Open,
            wake: Some(Time::ZERO),
        })
    }

    /// Returns true if `conn` belongs to this consumer.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.network.owns(conn)
    }

    /// Returns the time at which [`ShareConsumer::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.wake
    }

    /// Handles a connection input.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.network.handle(now, input, io, &mut self.completions);
        self.complete(now, io);
    }

    /// Sends the heartbeats, acknowledgements and fetches that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        if self.is_running() {
            self.network.poll(now, io, &mut self.completions);
            self.complete(now, io);
        }
        if let State::Closing(deadline) = self.state
            && (deadline <= now.mono || (self.sessions.is_empty() && self.membership.has_left()))
        {
            self.state = State::Closed;
        }
        if !self.is_running() {
            self.network.close(io);
            self.wake = None;
            return;
        }

        let of_sessions = self.send_session_requests(now, io);
        let of_membership = self.keep_membership(now, io);
        let of_closing = match self.state {
            State::Failed(_) => Some(now.mono),
            State::Closing(_) if self.sessions.is_empty() && self.membership.has_left() => Some(now.mono),
            State::Closing(deadline) => Some(deadline),
            _ => None,
        };
        self.wake = timeout::first([self.network.deadline(), of_sessions, of_membership, of_closing]);
    }

    /// Hands over records, as Java's `poll` does, and returns their number. If there are none, it asks the brokers.
    /// With implicit acknowledgement, it first accepts those of the last call.
    ///
    /// It stops after the batch in which it reaches `max.poll.records`.
    ///
    /// # Errors
    /// [`Unacknowledged`] if a record of the last call still needs its acknowledgement. Renewing is not enough.
    pub fn take(
        &mut self,
        now: Now,
        each: &mut dyn FnMut(Delivery, &RecordRef<'_>),
    ) -> Result<usize, Unacknowledged> {
        self.accept_if_implicit();
        if !self.taken.is_empty() {
            return Err(Unacknowledged);
        }

        let mut count = 0;
        while count < self.config.max_poll_records
            && let Some(acquired) = self.buffer.front_mut()
        {
            let node = acquired.node;
            let unread = self.sessions.entry(node).or_default().unsent_mut();
            let has_more = acquired.take_batch(self.config.check_crcs, unread, &mut |delivery, record| {
                self.taken.insert((delivery.partition, delivery.offset), node);
                count += 1;
                each(delivery, record);
            });
            if !has_more {
                self.buffer.pop_front();
            }
        }

        // Acknowledgements travel with the next fetch. Without one, they go by themselves.
        if count == 0 {
            self.wants_records = true;
        } else {
            self.sessions.values_mut().for_each(Session::commit);
        }
        self.busy_since = (count > 0).then_some(now.mono);
        Ok(count)
    }

    /// Says what became of a record that was taken. It is sent by the next [`ShareConsumer::take`] or
    /// [`ShareConsumer::commit`]. A record that is already acknowledged is left alone.
    pub fn acknowledge(&mut self, delivery: &Delivery, kind: AcknowledgeType) {
        let key = (delivery.partition, delivery.offset);
        let node = match kind {
            AcknowledgeType::Renew => self.taken.get(&key).copied(),
            _ => self.taken.remove(&key),
        };
        if let Some(node) = node {
            self.sessions.entry(node).or_default().unsent_mut().add(key, kind);
        }
    }

    /// Sends the acknowledgements now, as `commitAsync` does. See [`ShareConsumer::commit_results`].
    pub fn commit(&mut self) {
        self.accept_if_implicit();
        self.sessions.values_mut().for_each(Session::commit);
    }

    /// Takes the outcomes of acknowledgements, which Java reports to its commit callback.
    pub fn commit_results(&mut self) -> std::vec::Drain<'_, CommitResult> {
        self.results.drain(..)
    }

    /// Sends the last acknowledgements, releases all other records and leaves the group.
    pub fn close(&mut self, now: Now) {
        if self.state == State::Open {
            self.state = State::Closing(now.mono + self.config.network.request_timeout);
            self.buffer.clear();
            self.taken.clear();
        }
    }

    /// Returns true once it has closed or failed.
    pub fn is_closed(&self) -> bool {
        !self.is_running()
    }

    /// Returns the error that Java would throw from `poll`. The consumer does nothing after it.
    pub fn failure(&self) -> Option<ErrorCode> {
        match self.state {
            State::Failed(error) => Some(error),
            _ => None,
        }
    }

    /// Returns true while it considers itself a member of the group.
    pub fn is_member(&self) -> bool {
        self.membership.is_member()
    }

    /// Returns the partitions that the coordinator has assigned.
    pub fn assignment(&self) -> &[TopicIdPartition] {
        &self.membership.assignment
    }

    /// Returns a partition's name, if the metadata has its topic.
    pub fn name_of(&self, id: TopicIdPartition) -> Option<TopicPartition> {
        let metadata = self.network.metadata();
        let topic = metadata.topic(metadata.slot_by_id(id.topic_id)?).name.clone();
        Some(TopicPartition { topic, partition: id.partition })
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        self.network.holdup()
    }

    fn is_running(&self) -> bool {
        matches!(self.state, State::Open | State::Closing(_))
    }

    fn accept_if_implicit(&mut self) {
        if self.config.acknowledgement_mode == AcknowledgementMode::Implicit {
            for (key, node) in std::mem::take(&mut self.taken) {
                self.sessions.entry(node).or_default().unsent_mut().add(key, AcknowledgeType::Accept);
            }
        }
    }

    fn complete(&mut self, now: Now, io: &mut Io<'_>) {
        let mut completions = std::mem::take(&mut self.completions);
        for Completion { node, context, outcome, .. } in completions.drain(..) {
            match (context, outcome.ok().map(|response| *response)) {
                (PendingRequest::Coordinator, Some(ResponseKind::FindCoordinator(response))) => {
                    self.handle_coordinator(now, io, response);
                }
                (PendingRequest::Coordinator, _) => self.back_off(now, io),
                (PendingRequest::Heartbeat(epoch), Some(ResponseKind::ShareGroupHeartbeat(response))) => {
                    self.handle_heartbeat(now, io, epoch, response);
                }
                (PendingRequest::Heartbeat(_), _) => self.lose_coordinator(now, io),
                (PendingRequest::Session(request), response) => {
                    self.handle_session_response(now, io, node, request, response);
                }
            }
        }
        self.completions = completions;
    }
}

#[cfg(test)]
mod tests;
