//! Collects traffic statistics from external clients' requests and responses.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_client::errors;
use trial_node::{ConnId, Input, Request, Time};
use trial_run_record::{OffsetCommits, OutsideTraffic, Series};
use trial_sorted::SortedMap;
use trial_wire::messages::{FetchResponse, ProduceResponse};
use trial_wire::{Batch, ErrorCode, RequestKind, ResponseKind, TopicName, Uuid};

use crate::load::{Latency, distribution};
use crate::seconds::Seconds;

/// Totals for a whole run.
#[derive(Clone)]
pub struct Traffic {
    counts: OutsideTraffic,
    latency: Latency,
    seconds: Seconds,
    /// Produce requests awaiting a response, in send order.
    produces: SortedMap<ConnId, VecDeque<Produced>>,
}

/// The parts of a request needed for statistics.
#[derive(Clone)]
pub struct RequestStats {
    produced: Option<Produced>,
    is_answered: bool,
}

impl RequestStats {
    /// Measures a request that is sent at `at`.
    pub fn new(at: Time, request: &Request) -> RequestStats {
        let RequestKind::Produce(produce) = &*request.body else {
            return RequestStats { produced: None, is_answered: true };
        };
        let mut partitions = Vec::new();
        for topic in &produce.topic_data {
            for partition in &topic.partition_data {
                let (records, bytes) = batches(partition.records.as_ref());
                let topic = (topic.name.clone(), topic.topic_id);
                partitions.push(Sent { topic, partition: partition.index, records, bytes });
            }
        }
        let produced = Produced { correlation_id: request.correlation_id, at, partitions };
        RequestStats { produced: Some(produced), is_answered: produce.acks != 0 }
    }
}

#[derive(Clone)]
struct Produced {
    correlation_id: i32,
    at: Time,
    partitions: Vec<Sent>,
}

impl Produced {
    fn records(&self) -> u64 {
        self.partitions.iter().map(|sent| sent.records).sum()
    }
}

/// One partition's data in a Produce request.
#[derive(Clone)]
struct Sent {
    /// The topic's name or, from version 13 on, its id; the other is empty.
    topic: (TopicName, Uuid),
    partition: i32,
    records: u64,
    bytes: u64,
}

impl Default for Traffic {
    fn default() -> Self {
        Traffic {
            counts: OutsideTraffic::default(),
            latency: Latency::new(),
            seconds: Seconds::default(),
            produces: SortedMap::new(),
        }
    }
}

impl Traffic {
    /// Returns the totals so far.
    pub fn record(&self) -> OutsideTraffic {
        OutsideTraffic {
            produce_latency_ns: distribution(&self.latency),
            not_judged: OutsideTraffic::NOT_JUDGED.to_owned(),
            ..self.counts.clone()
        }
    }

    /// Adds the traffic per second to that of the scenario's own clients.
    pub fn add_to(&mut self, series: &mut Series) {
        self.seconds.add_to(series);
    }

    /// Notes the end of the session.
    pub fn end(&mut self, at: Time) {
        self.counts.ended_ns.get_or_insert(at.0);
    }

    /// Returns true once the session has ended.
    pub fn has_ended(&self) -> bool {
        self.counts.ended_ns.is_some()
    }

    /// Returns true if clients have sent records or committed offsets.
    pub fn has_changed_data(&self) -> bool {
        self.counts.sent_records > 0 || self.counts.offset_commits != OffsetCommits::default()
    }

    /// Counts a new connection.
    pub fn connected(&mut self) {
        self.counts.connections += 1;
    }

    /// Counts the open requests of a connection as unanswered.
    pub fn closed(&mut self, conn: ConnId) {
        let waiting = self.produces.remove(&conn).unwrap_or_default();
        self.counts.unanswered_records += waiting.iter().map(Produced::records).sum::<u64>();
    }

    /// Counts a request that was sent.
    pub fn request(&mut self, conn: ConnId, requested: RequestStats) {
        self.counts.requests += 1;
        let Some(Produced { at, partitions, .. }) = &requested.produced else { return };
        for sent in partitions {
            self.counts.sent_records += sent.records;
            self.seconds.at(*at).sent += sent.records;
            self.counts.sent_bytes += sent.bytes;
        }
        self.counts.first_produce_ns.get_or_insert(at.0);
        self.counts.last_produce_ns = Some(at.0);
        if requested.is_answered {
            self.produces.entry(conn).or_default().extend(requested.produced);
        } else {
            self.counts.acks_0_records += partitions.iter().map(|sent| sent.records).sum::<u64>();
        }
    }

    /// Counts a request that was sent to a service.
    pub fn http_request(&mut self) {
        self.counts.requests += 1;
    }

    /// Counts a response or disconnect delivered to an outside client.
    pub fn arrived(&mut self, at: Time, input: &Input) {
        match input {
            Input::HttpResponse { .. } => self.counts.responses += 1,
            Input::Response { conn, response } => {
                self.counts.responses += 1;
                match &*response.body {
                    ResponseKind::Produce(produce) => {
                        self.answered(at, *conn, response.correlation_id, produce);
                    }
                    ResponseKind::Fetch(fetch) => self.fetched(at, fetch),
                    ResponseKind::OffsetCommit(commit) => {
                        let mut partitions = commit.topics.iter().flat_map(|topic| &topic.partitions);
                        let OffsetCommits { plain, refused, .. } = &mut self.counts.offset_commits;
                        *if partitions.all(|it| it.error_code == 0) { plain } else { refused } += 1;
                    }
                    ResponseKind::TxnOffsetCommit(commit) => {
                        let mut partitions = commit.topics.iter().flat_map(|topic| &topic.partitions);
                        let OffsetCommits { transactional, refused, .. } = &mut self.counts.offset_commits;
                        *if partitions.all(|it| it.error_code == 0) { transactional } else { refused } += 1;
                    }
                    _ => {}
                }
            }
            Input::Closed { conn, .. } => {
                self.counts.ended_connections += 1;
                self.closed(*conn);
            }
            _ => {}
        }
    }

    fn answered(&mut self, at: Time, conn: ConnId, correlation_id: i32, response: &ProduceResponse) {
        // Earlier requests stay behind if a fault dropped them or their responses.
        let Some(waiting) = self.produces.get_mut(&conn) else { return };
        let place = waiting.iter().position(|produced| produced.correlation_id == correlation_id);
        let Some(produced) = place.and_then(|place| waiting.remove(place)) else { return };

        self.latency.record(at.since(produced.at).0);
        let second = self.seconds.at(at);
        second.latencies_ns.push(at.since(produced.at).0);

        let mut partitions = produced.partitions;
        for topic in &response.responses {
            for answer in &topic.partition_responses {
                let same = |sent: &Sent| {
                    let (name, id) = &sent.topic;
                    sent.partition == answer.index && *name == topic.name && *id == topic.topic_id
                };
                let Some(place) = partitions.iter().position(same) else { continue };
                let Sent { records, bytes, .. } = partitions.swap_remove(place);

                if answer.error_code == 0 {
                    self.counts.acked_records += records;
                    self.counts.acked_bytes += bytes;
                    second.acked += records;
                    second.acked_bytes += bytes;
                } else {
                    let error = ErrorCode::try_from_code(answer.error_code);
                    let name = errors::name(error.unwrap_or(ErrorCode::UnknownServerError)).to_owned();
                    *self.counts.failures.entry(name).or_default() += records;
                }
            }
        }
    }

    fn fetched(&mut self, at: Time, response: &FetchResponse) {
        for partition in response.responses.iter().flat_map(|topic| &topic.partitions) {
            let (records, bytes) = batches(partition.records.as_ref());
            self.counts.fetched_records += records;
            self.counts.fetched_bytes += bytes;
            self.seconds.at(at).read += records;
        }
    }
}

/// Returns the record count without transaction markers, taken from the batch headers, and the total size in bytes.
pub fn batches(records: Option<&Bytes>) -> (u64, u64) {
    let Some(records) = records else { return (0, 0) };
    let mut rest = &records[..];
    let mut count = 0;
    while let Ok(header) = Batch::peek(rest) {
        if !header.is_control() {
            count += u64::try_from(header.record_count).unwrap_or(0);
        }
        match rest.get(header.size..) {
            Some(behind) if header.size > 0 => rest = behind,
            _ => break,
        }
    }
    (count, records.len() as u64)
}
