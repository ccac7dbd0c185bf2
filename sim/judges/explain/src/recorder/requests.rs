//! Records requests from their senders' side. This needs only the protocol, so it covers external clients too.

use std::collections::VecDeque;

use crate::{Attempt, BatchId, Fact, HostIndex, PartitionIndex, RequestOutcome, SentRequest};
use trial_node::{ConnId, Endpoint, Input, Offset, Request, Response, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::message::request_api;
use trial_wire::messages::ProduceResponse;
use trial_wire::{Batch, RequestKind, ResponseKind, TopicName, Uuid};
use trial_world::HostId;

use super::outside::OutsideRequest;
use super::resends::{Resends, is_of_kafkajs};
use super::share::ShareRequest;
use super::{Recorder, slot};

/// The requests that await a response.
#[derive(Clone, Default)]
pub(super) struct InFlight {
    /// The connections that each host has opened.
    connections: Vec<SortedMap<ConnId, Connection>>,
    /// The number of requests so far.
    count: u32,
    pub resends: Resends,
}

#[derive(Clone)]
struct Connection {
    to: HostIndex,
    /// The requests, in the order in which Kafka answers them.
    waiting: VecDeque<Waiting>,
}

#[derive(Clone)]
struct Waiting {
    call: SentRequest,
    correlation_id: i32,
    batches: Vec<(PartitionIndex, Attempt)>,
    /// Set for those requests of external clients that tell of their records.
    outside: Option<Box<OutsideRequest>>,
    /// Set for ShareFetch and ShareAcknowledge.
    share: Option<Box<ShareRequest>>,
}

impl Recorder {
    /// Notes the host that a new connection leads to.
    pub fn connect(&mut self, host: HostId, conn: ConnId, to: &Endpoint) {
        let to = self.find_host(&to.host).map_or(HostIndex::NONE, HostIndex);
        self.connections(host).insert(conn, Connection { to, waiting: VecDeque::new() });
    }

    /// Records that a host sent a request.
    pub fn request(&mut self, at: Time, host: HostId, conn: ConnId, request: &Request) {
        let Some(to) = self.connections(host).get(&conn).map(|connection| connection.to) else { return };
        self.requests.count = self.requests.count.wrapping_add(1);
        let call =
            SentRequest { number: self.requests.count, to, api: request_api(&request.body) as i16, sent: at };
        self.push(at, HostIndex(host.0), Fact::Sent(call));

        let is_outside = self.recording.roster.is_outside(HostIndex(host.0));
        let waiting = Waiting {
            call,
            correlation_id: request.correlation_id,
            batches: self.batches(HostIndex(host.0), call, &request.body),
            outside: is_outside.then(|| self.outside_request(conn, call, request)).flatten(),
            share: self.share_request(&request.body),
        };

        if matches!(&*request.body, RequestKind::Produce(produce) if produce.acks == 0) {
            self.end(at, host, waiting, RequestOutcome::OneWay);
        } else if let Some(connection) = self.connections(host).get_mut(&conn) {
            connection.waiting.push_back(waiting);
        }
    }

    /// Records an input that may end requests.
    pub fn deliver(&mut self, at: Time, host: HostId, input: &Input) {
        match input {
            Input::Response { conn, response } => self.response(at, host, *conn, response),
            Input::Closed { conn, .. } => self.disconnect(at, host, *conn, RequestOutcome::Disconnected),
            _ => {}
        }
    }

    /// Records that a host closed a connection.
    pub fn close(&mut self, at: Time, host: HostId, conn: ConnId) {
        self.disconnect(at, host, conn, RequestOutcome::Abandoned);
    }

    pub(super) fn close_all(&mut self, at: Time, host: HostId) {
        self.requests.resends.forget(HostIndex(host.0));
        for waiting in std::mem::take(self.connections(host)).into_values().flat_map(|it| it.waiting) {
            self.end(at, host, waiting, RequestOutcome::SenderStopped);
        }
    }

    fn disconnect(&mut self, at: Time, host: HostId, conn: ConnId, outcome: RequestOutcome) {
        if self.recording.roster.is_outside(HostIndex(host.0)) {
            self.fetch_offsets.remove(&conn);
        }
        for waiting in self.connections(host).remove(&conn).into_iter().flat_map(|it| it.waiting) {
            self.end(at, host, waiting, outcome);
        }
    }

    fn response(&mut self, at: Time, host: HostId, conn: ConnId, response: &Response) {
        // Earlier requests go on waiting if a fault dropped them or their responses.
        let Some(Connection { waiting, .. }) = self.connections(host).get_mut(&conn) else { return };
        let place = waiting.iter().position(|it| it.correlation_id == response.correlation_id);
        let Some(mut waiting) = place.and_then(|place| waiting.remove(place)) else { return };

        if let ResponseKind::Produce(produce) = &*response.body {
            self.note_results(&mut waiting.batches, produce);
        }
        if let Some(request) = &mut waiting.outside {
            self.outside_response(at, HostIndex(host.0), request, &response.body);
        }
        if let Some(request) = &mut waiting.share {
            self.share_response(request, &response.body);
        }
        self.end(at, host, waiting, RequestOutcome::Answered);
    }

    fn end(&mut self, at: Time, host: HostId, mut waiting: Waiting, outcome: RequestOutcome) {
        self.push(at, HostIndex(host.0), Fact::Ended(waiting.call, outcome));
        for (partition, attempt) in &mut waiting.batches {
            if outcome != RequestOutcome::Answered {
                attempt.outcome = outcome;
            }
            // A client that has hung up itself may have ended, and its successor's records are no retry.
            if matches!(attempt.outcome, RequestOutcome::Disconnected | RequestOutcome::Refused(_)) {
                self.requests.resends.failed((HostIndex(host.0), *partition), attempt.batch);
            }
            self.push(at, HostIndex(host.0), Fact::Produced(*partition, *attempt));
        }

        if let Some(request) = waiting.share {
            self.share_ended(at, HostIndex(host.0), *request, waiting.call.sent, outcome);
        }
        if let Some(request) = waiting.outside {
            self.outside_ended(at, HostIndex(host.0), *request, &waiting.batches, outcome);
        }
    }

    fn batches(
        &mut self,
        host: HostIndex,
        call: SentRequest,
        request: &RequestKind,
    ) -> Vec<(PartitionIndex, Attempt)> {
        let RequestKind::Produce(produce) = request else { return Vec::new() };
        let mut batches = Vec::new();
        for topic in &produce.topic_data {
            batches.extend(topic.partition_data.iter().filter_map(|data| {
                let partition = self.addressed(&topic.name, topic.topic_id, data.index)?;
                let bytes = data.records.as_ref()?;
                let header = Batch::peek(bytes).ok()?;

                let mut batch = BatchId { crc: header.crc, timestamp: header.max_timestamp as u32 };
                if is_of_kafkajs(&header) && self.recording.roster.is_outside(host) {
                    batch = self.requests.resends.sent((host, partition), batch, bytes);
                }
                let attempt = Attempt {
                    batch,
                    records: header.record_count.unsigned_abs(),
                    to: call.to,
                    sent: call.sent,
                    acks: produce.acks,
                    idempotent: header.producer_id >= 0,
                    outcome: RequestOutcome::Answered,
                    offset: Offset::UNKNOWN,
                };
                Some((partition, attempt))
            }));
        }
        batches
    }

    fn note_results(&self, batches: &mut [(PartitionIndex, Attempt)], response: &ProduceResponse) {
        for topic in &response.responses {
            for result in &topic.partition_responses {
                let partition = self.addressed(&topic.name, topic.topic_id, result.index);
                let Some((_, attempt)) = batches.iter_mut().find(|it| Some(it.0) == partition) else {
                    continue;
                };
                match result.error_code {
                    0 => attempt.offset = Offset(result.base_offset),
                    code => attempt.outcome = RequestOutcome::Refused(code),
                }
            }
        }
    }

    /// Finds a partition by its topic's id or, in older API versions, its name.
    pub(super) fn addressed(
        &self,
        topic: &TopicName,
        topic_id: Uuid,
        partition: i32,
    ) -> Option<PartitionIndex> {
        let by_id = self.cluster.ids.get(&TopicIdPartition { topic_id, partition });
        by_id.copied().or_else(|| self.find_partition(topic, partition))
    }

    fn connections(&mut self, host: HostId) -> &mut SortedMap<ConnId, Connection> {
        slot(&mut self.requests.connections, host.0 as usize)
    }
}
