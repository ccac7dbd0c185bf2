//! Records requests from their senders' side. This needs only the protocol, so it covers external clients too.

use std::collections::{BTreeMap, VecDeque};

use crate::{Attempt, BatchId, Fact, HostIndex, Offsets, PartitionIndex, RequestOutcome, SentRequest};
use trial_node::{ConnId, Endpoint, Input, Offset, Request, Response, Time, TopicIdPartition};
use trial_scenarios::OUTSIDE;
use trial_wire::message::request_api;
use trial_wire::messages::{FetchResponse, ProduceResponse};
use trial_wire::{Batch, RequestKind, ResponseKind, TopicName, Uuid};
use trial_world::HostId;

use super::{Recorder, slot};

/// The requests that await a response.
#[derive(Default)]
pub(super) struct InFlight {
    /// The connections that each host has opened.
    connections: Vec<BTreeMap<ConnId, Connection>>,
    /// The number of requests so far.
    count: u32,
}

struct Connection {
    to: HostIndex,
    /// The requests, in the order in which Kafka answers them.
    waiting: VecDeque<Waiting>,
}

struct Waiting {
    call: SentRequest,
    batches: Vec<(PartitionIndex, Attempt)>,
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
        let waiting = Waiting { call, batches: self.batches(call, &request.body) };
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
        for waiting in std::mem::take(self.connections(host)).into_values().flat_map(|it| it.waiting) {
            self.end(at, host, waiting, RequestOutcome::SenderStopped);
        }
    }

    fn disconnect(&mut self, at: Time, host: HostId, conn: ConnId, outcome: RequestOutcome) {
        for waiting in self.connections(host).remove(&conn).into_iter().flat_map(|it| it.waiting) {
            self.end(at, host, waiting, outcome);
        }
    }

    fn response(&mut self, at: Time, host: HostId, conn: ConnId, response: &Response) {
        let oldest = self.connections(host).get_mut(&conn).and_then(|it| it.waiting.pop_front());
        let Some(mut waiting) = oldest else { return };
        match &*response.body {
            ResponseKind::Produce(produce) => self.note_results(&mut waiting.batches, produce),
            ResponseKind::Fetch(fetch) if self.recording.roster.hosts[host.0 as usize].name == OUTSIDE => {
                self.fetched(at, host, fetch);
            }
            _ => {}
        }
        self.end(at, host, waiting, RequestOutcome::Answered);
    }

    fn end(&mut self, at: Time, host: HostId, waiting: Waiting, outcome: RequestOutcome) {
        self.push(at, HostIndex(host.0), Fact::Ended(waiting.call, outcome));
        for (partition, mut attempt) in waiting.batches {
            if outcome != RequestOutcome::Answered {
                attempt.outcome = outcome;
            }
            self.push(at, HostIndex(host.0), Fact::Produced(partition, attempt));
        }
    }

    fn batches(&self, call: SentRequest, request: &RequestKind) -> Vec<(PartitionIndex, Attempt)> {
        let RequestKind::Produce(produce) = request else { return Vec::new() };
        let mut batches = Vec::new();
        for topic in &produce.topic_data {
            batches.extend(topic.partition_data.iter().filter_map(|data| {
                let header = Batch::peek(data.records.as_ref()?).ok()?;
                let attempt = Attempt {
                    batch: BatchId { crc: header.crc, timestamp: header.max_timestamp as u32 },
                    records: header.record_count.unsigned_abs(),
                    to: call.to,
                    sent: call.sent,
                    acks: produce.acks,
                    idempotent: header.producer_id >= 0,
                    outcome: RequestOutcome::Answered,
                    offset: Offset::UNKNOWN,
                };
                Some((self.addressed(&topic.name, topic.topic_id, data.index)?, attempt))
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

    /// Records the batches that external clients fetched, since they have no history.
    fn fetched(&mut self, at: Time, host: HostId, response: &FetchResponse) {
        for topic in &response.responses {
            for data in &topic.partitions {
                let mut rest = data.records.as_deref().unwrap_or_default();
                let mut read = None::<Offsets>;
                while let Ok(header) = Batch::peek(rest)
                    && rest.split_off(..header.size.max(1)).is_some()
                {
                    let end =
                        Offset(header.base_offset.saturating_add(i64::from(header.last_offset_delta) + 1));
                    read.get_or_insert(Offsets { first: Offset(header.base_offset), end }).end = end;
                }
                let partition = self.addressed(&topic.topic, topic.topic_id, data.partition_index);
                if let Some((partition, read)) = partition.zip(read) {
                    self.push(at, HostIndex(host.0), Fact::Read(partition, read));
                }
            }
        }
    }

    /// Finds a partition by its topic's id or, in older API versions, its name.
    fn addressed(&self, topic: &TopicName, topic_id: Uuid, partition: i32) -> Option<PartitionIndex> {
        let by_id = self.cluster.ids.get(&TopicIdPartition { topic_id, partition });
        by_id.copied().or_else(|| self.find_partition(topic, partition))
    }

    fn connections(&mut self, host: HostId) -> &mut BTreeMap<ConnId, Connection> {
        slot(&mut self.requests.connections, host.0 as usize)
    }
}
