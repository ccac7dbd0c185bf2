//! Carries the requests of one lane of a walk to their brokers.

use trial_client::network::{Completion, NetworkClient, Outgoing, TopicSlot};
use trial_client::timeout;
use trial_node::{ConnId, Input, Io, NodeId, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::messages::FindCoordinatorRequest;
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes, TopicName, api, message};

use super::walk::{Address, Ask, Move, Turn, Walk};

/// The time to find and reach a request's receiver.
const REACH_WITHIN: Span = Span::from_millis(600);
/// The time for which a coordinator is remembered. Answers are not read here, so none tells that it has moved.
const COORDINATOR_AGE_MAX: Span = Span::from_millis(1500);
/// The pause after a request that failed at once.
const BACKOFF: Span = Span::from_millis(50);

/// FindCoordinator's key type, and the key.
type Key = (i8, StrBytes);

#[derive(Clone, Debug)]
pub(super) struct Lane {
    number: usize,
    /// The context of a request is the key whose coordinator it looks for.
    network: NetworkClient<Option<Key>>,
    topic: TopicSlot,
    coordinators: SortedMap<Key, (NodeId, Time)>,
    state: State,
}

#[derive(Clone, Debug)]
enum State {
    IdleUntil(Time),
    Reaching { ask: Ask, until: Time, is_looking_up: bool },
    Asked,
    Done,
}

impl Lane {
    pub fn new(
        number: usize,
        mut network: NetworkClient<Option<Key>>,
        topic: &TopicName,
        from: Time,
    ) -> Lane {
        let topic = network.metadata_mut().add_topic(topic);
        Lane { number, network, topic, coordinators: SortedMap::new(), state: State::IdleUntil(from) }
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.network.owns(conn)
    }

    pub fn is_done(&self) -> bool {
        matches!(self.state, State::Done)
    }

    /// Returns the time of the next step that needs no input.
    pub fn deadline(&mut self) -> Option<Time> {
        let own = match self.state {
            State::IdleUntil(until) | State::Reaching { until, .. } => Some(until),
            State::Asked => None,
            State::Done => return None,
        };
        timeout::first([own, self.network.deadline()])
    }

    pub fn step(
        &mut self,
        (now, ending): (Now, bool),
        input: Option<Input>,
        walk: &mut dyn Walk,
        io: &mut Io<'_>,
    ) {
        if self.is_done() {
            return;
        }

        let mut completions = Vec::new();
        if let Some(input) = input {
            self.network.handle(now, input, io, &mut completions);
        }
        self.network.poll(now, io, &mut completions);
        for Completion { context, outcome, .. } in completions {
            if let Some(key) = context {
                self.found(now, key, outcome.ok().as_deref());
            } else {
                self.state = State::IdleUntil(if outcome.is_ok() { now.mono } else { now.mono + BACKOFF });
                walk.answered(&mut self.turn((now, ending), io), outcome.ok().as_deref());
            }
        }

        if matches!(self.state, State::Reaching { until, .. } if until <= now.mono) {
            self.state = State::IdleUntil(now.mono + BACKOFF);
            self.coordinators.clear();
            self.network.metadata_mut().request_update();
            walk.answered(&mut self.turn((now, ending), io), None);
        }
        if matches!(self.state, State::IdleUntil(until) if until <= now.mono) {
            self.choose((now, ending), walk, io);
        }
        self.send(now, io);
    }

    fn turn<'a>(&'a self, (now, ending): (Now, bool), io: &'a mut Io<'_>) -> Turn<'a> {
        let metadata = self.network.metadata();
        let transaction_version = self.network.transaction_version();
        let topic = metadata.topic(self.topic);
        Turn { lane: self.number, now, rng: io.rng, topic, metadata, transaction_version, ending }
    }

    fn choose(&mut self, (now, ending): (Now, bool), walk: &mut dyn Walk, io: &mut Io<'_>) {
        let next = if self.network.metadata().topic(self.topic).partitions.is_empty() {
            self.network.metadata_mut().request_update();
            if ending { Move::Done } else { Move::Wait(BACKOFF) }
        } else {
            walk.next(&mut self.turn((now, ending), io))
        };

        self.state = match next {
            Move::Ask(ask) => State::Reaching { ask, until: now.mono + REACH_WITHIN, is_looking_up: false },
            Move::Wait(span) => State::IdleUntil(now.mono + span.max(Span::from_nanos(1))),
            Move::Done => {
                self.network.close(io);
                State::Done
            }
        };
    }

    /// Sends the waiting request if its receiver is known and connected.
    fn send(&mut self, now: Now, io: &mut Io<'_>) {
        let State::Reaching { ask, is_looking_up: false, .. } = &self.state else { return };
        let node = match ask.to.clone() {
            Address::Any => self.network.least_loaded(now, io),
            Address::Broker(node) => Some(node),
            Address::Controller(node, endpoint) => Some(self.network.connect_dedicated(node, endpoint)),
            Address::Leader(index) => self.network.metadata().leader(self.topic, index).map(|(node, _)| node),
            Address::GroupCoordinator(group) => self.coordinator(now, (0, group), io),
            Address::TransactionCoordinator(id) => self.coordinator(now, (1, id), io),
        };
        let Some(node) = node.filter(|node| self.network.ready(now, io, *node)) else { return };

        let State::Reaching { ask, .. } = std::mem::replace(&mut self.state, State::Asked) else { return };
        let Ask { version: api_version, body, timeout, .. } = ask;
        if matches!(&*body, RequestKind::Produce(produce) if produce.acks == 0) {
            self.network.send_unanswered(now, io, node, api_version, body);
            self.state = State::IdleUntil(now.mono + BACKOFF);
        } else {
            let api = message::request_api(&body);
            self.network.send(now, io, node, Outgoing { api, api_version, body, context: None, timeout });
        }
    }

    /// Returns a key's coordinator, or asks for it.
    fn coordinator(&mut self, now: Now, key: Key, io: &mut Io<'_>) -> Option<NodeId> {
        let known = self.coordinators.get(&key).filter(|(_, at)| now.mono.since(*at) < COORDINATOR_AGE_MAX);
        if let Some((node, _)) = known {
            return Some(*node);
        }

        let node = self.network.least_loaded(now, io).filter(|node| self.network.ready(now, io, *node))?;
        let find =
            FindCoordinatorRequest::default().with_key_type(key.0).with_coordinator_keys(vec![key.1.clone()]);
        let request = Outgoing {
            api: ApiKey::FindCoordinator,
            api_version: api::latest(ApiKey::FindCoordinator),
            body: Box::new(RequestKind::FindCoordinator(find)),
            context: Some(key),
            timeout: REACH_WITHIN,
        };
        self.network.send(now, io, node, request);
        if let State::Reaching { is_looking_up, .. } = &mut self.state {
            *is_looking_up = true;
        }
        None
    }

    /// Takes the answer to a search. After a failure the request runs out of time, which spaces the searches.
    fn found(&mut self, now: Now, key: Key, answer: Option<&ResponseKind>) {
        let Some(ResponseKind::FindCoordinator(answer)) = answer else { return };
        let Some(found) = answer.coordinators.first().filter(|found| found.error_code == 0) else { return };
        self.coordinators.insert(key, (NodeId(*found.node_id), now.mono));
        if let State::Reaching { is_looking_up, .. } = &mut self.state {
            *is_looking_up = false;
        }
    }
}
