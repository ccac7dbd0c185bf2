//! Derives the counters of one process from the messages and trace events that pass through it.

use std::collections::VecDeque;

use trial_broker::{Broker, CONTROLLER_PORT};
use trial_node::{ConnId, Effect, Input, Message, Request, Response, Span, Time, TraceEvent};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::message::{request_api, throttle_time_ms};
use trial_wire::{ApiKey, RequestKind, ResponseKind, Uuid};
use trial_world::{StepFacts, StepInput};

use super::requests::{RequestMetrics, RequestName, Stages};
use super::topics::{self, Append, TopicMetrics};

/// The counters of a broker or controller. They start again with its process.
#[derive(Clone, Debug, Default)]
pub(super) struct Counters {
    pub started: Time,
    pub requests: RequestMetrics,
    pub topics: TopicMetrics,
    pub isr_shrinks: u64,
    pub isr_expands: u64,
    pub unclean_elections: u64,
    pub classic_rebalances: u64,
    /// The time that the node's steps took.
    pub busy: Span,
    /// The end of the last step in `busy`, which can lie ahead.
    pub busy_until: Time,
    /// The start of a step that waits for a stalled fsync.
    pub stalled_since: Option<Time>,
    connections: SortedMap<ConnId, Connection>,
    /// The partitions for which the node has asked for a new ISR.
    proposed: SortedSet<(Uuid, i32)>,
    /// An empty list, reused to avoid allocations.
    spare: Vec<Append>,
}

#[derive(Clone, Debug, Default)]
struct Connection {
    port: u16,
    unanswered: VecDeque<InFlight>,
    /// The time from which the next request counts. Kafka does not read it earlier.
    unmuted: Time,
}

#[derive(Clone, Debug)]
struct InFlight {
    api: ApiKey,
    from_follower: bool,
    arrived: Time,
    handled: Time,
    local: Span,
    appends: Vec<Append>,
}

impl Counters {
    pub fn new(started: Time) -> Counters {
        let mut counters = Counters { started, ..Counters::default() };
        for name in
            [RequestName::Api(ApiKey::Produce), RequestName::FetchConsumer, RequestName::FetchFollower]
        {
            counters.requests.of(name);
        }
        counters
    }

    /// Returns the number of open connections on each port.
    pub fn connections(&self) -> SortedMap<u16, u32> {
        let mut counts = SortedMap::new();
        for connection in self.connections.values() {
            *counts.entry(connection.port).or_default() += 1;
        }
        counts
    }

    /// Notes an input that the node is about to handle at `at`.
    pub fn input(&mut self, arrived: Time, at: Time, input: &Input, broker: &Broker) {
        match input {
            Input::Accepted { conn, port } => {
                self.connections.insert(*conn, Connection { port: *port, ..Connection::default() });
            }
            Input::Closed { conn, .. } => drop(self.connections.remove(conn)),
            Input::Request { conn, request } => self.requested(arrived, at, *conn, request, broker),
            Input::Response { response, .. } => {
                if let ResponseKind::Fetch(fetch) = &*response.body {
                    self.topics.replicated(fetch);
                }
                self.forget_refused_proposals(&response.body);
            }
            Input::Timeout
            | Input::Connected { .. }
            | Input::HttpRequest { .. }
            | Input::HttpResponse { .. }
            | Input::Signal(_) => {}
        }
    }

    pub fn step(&mut self, step: &StepFacts<'_>, broker: &Broker) {
        if let Some(since) = self.stalled_since.take() {
            self.busy += step.at.since(since);
        }
        let done = if step.done == Time::MAX { *self.stalled_since.insert(step.at) } else { step.done };
        if done > step.at {
            self.busy += done.since(step.at);
            self.busy_until = done;
            if let StepInput::Request(conn, _) = step.input
                && let Some(request) = self.connections.get_mut(&conn).and_then(|c| c.unanswered.back_mut())
            {
                request.local = done.since(step.at);
            }
        }
        for effect in step.effects {
            match effect {
                Effect::Send { conn, message: Message::Response(response) } => {
                    self.responded(done, *conn, response, broker)
                }
                Effect::Send { message: Message::Request(request), .. } => self.note_proposals(&request.body),
                Effect::Close { conn } => drop(self.connections.remove(conn)),
                Effect::Trace(event) => self.traced(event, broker),
                _ => {}
            }
        }
    }

    fn requested(&mut self, arrived: Time, handled: Time, conn: ConnId, request: &Request, broker: &Broker) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };

        let api = request_api(&request.body);
        let mut appends = Vec::new();
        let mut from_follower = false;
        match &*request.body {
            RequestKind::Fetch(fetch) => {
                // The replica id moved into `replica_state` in version 15 (KIP-903).
                from_follower = fetch.replica_id.0.max(fetch.replica_state.replica_id.0) >= 0
            }
            RequestKind::Produce(produce) => {
                topics::appends(produce, broker.image(), &mut self.spare);
                // No response will follow, so the request is counted now.
                if produce.acks == 0 {
                    for append in self.spare.drain(..) {
                        self.topics.appended(&append, None);
                    }
                    let stages = Stages { queue: handled.since(arrived), ..Stages::default() };
                    let of_api = self.requests.of(RequestName::Api(api));
                    return of_api.completed(handled, request.api_version, stages);
                }
                appends = std::mem::take(&mut self.spare);
            }
            _ => {}
        }

        connection.unanswered.push_back(InFlight {
            api,
            from_follower,
            arrived,
            handled,
            local: Span::ZERO,
            appends,
        });
    }

    fn responded(&mut self, at: Time, conn: ConnId, response: &Response, broker: &Broker) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        let Some(request) = connection.unanswered.pop_front() else { return };

        // Kafka mutes a connection until its previous request is answered and any throttle time has passed.
        let began = request.arrived.max(connection.unmuted);
        let stages = Stages {
            queue: request.handled.since(began),
            local: request.local,
            remote: at.since(request.handled.max(began)) - request.local,
            throttle: Span::from_millis(throttle_time_ms(&response.body).max(0) as u64),
        };
        connection.unmuted = at + stages.throttle;

        let of_api = self.requests.of(match request.api {
            ApiKey::Fetch if request.from_follower => RequestName::FetchFollower,
            ApiKey::Fetch => RequestName::FetchConsumer,
            api => RequestName::Api(api),
        });
        of_api.completed(at, response.api_version, stages);
        of_api.count_errors(&response.body);

        match &*response.body {
            ResponseKind::Produce(produce) => {
                self.topics.produced(&request.appends, produce, broker.image());
                self.spare = request.appends;
                self.spare.clear();
            }
            ResponseKind::Fetch(fetch) if connection.port != CONTROLLER_PORT => {
                self.topics.served(fetch, request.from_follower, broker.image());
            }
            _ => {}
        }
    }

    fn note_proposals(&mut self, request: &RequestKind) {
        let RequestKind::AlterPartition(request) = request else { return };
        for topic in &request.topics {
            self.proposed
                .extend(topic.partitions.iter().map(|partition| (topic.topic_id, partition.partition_index)));
        }
    }

    fn forget_refused_proposals(&mut self, response: &ResponseKind) {
        let ResponseKind::AlterPartition(response) = response else { return };
        if response.error_code != 0 {
            self.proposed.clear();
        }
        for topic in &response.topics {
            for refused in topic.partitions.iter().filter(|partition| partition.error_code != 0) {
                self.proposed.remove(&(topic.topic_id, refused.partition_index));
            }
        }
    }

    fn traced(&mut self, event: &TraceEvent, broker: &Broker) {
        let (tp, count) = match event {
            TraceEvent::IsrShrunk { tp, .. } => (tp, &mut self.isr_shrinks),
            TraceEvent::IsrExpanded { tp, .. } => (tp, &mut self.isr_expands),
            TraceEvent::GroupRebalanced { .. } => return self.classic_rebalances += 1,
            _ => return,
        };
        // Kafka counts only the leader's own changes, not the controller's removal of a fenced broker.
        let id = broker.image().topic_ids().get(&tp.topic);
        *count += u64::from(id.is_some_and(|id| self.proposed.remove(&(*id, tp.partition))));
    }
}
