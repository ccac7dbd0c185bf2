//! Keeps the requests of a test case, as facts and in words, for the timeline of a failure.

use bytes::Bytes;
use trial_client::errors;
use trial_node::{ConnId, Request, Response, Time};
use trial_promises::Place;
use trial_reports::app::RequestRecord;
use trial_sorted::SortedMap;
use trial_text::format::{counted, listed};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, Batches, ErrorCode, RequestKind, ResponseKind};
use trial_world::pushback::for_each_error;

use crate::conduct::Conduct;

/// The most requests that are kept. A fault strikes early, and a producer may go on at full speed.
const KEPT_MAX: usize = 50_000;
/// The most partitions that are named for one request.
const NAMED_MAX: usize = 4;

/// A request with its response.
#[derive(Clone, Debug, Default)]
pub(crate) struct Exchange {
    /// Its line in the report.
    pub line: RequestRecord,
    /// The instance that sent it to Kafka, and its API; `None` for a request of Trial to the application.
    pub sent: Option<(u32, ApiKey)>,
    /// The number of records that it wrote or fetched.
    pub records: u64,
    /// The first record that it fetched, or the offsets that it committed.
    pub places: Vec<Place>,
    /// True if it aborts a transaction.
    pub is_abort: bool,
    /// True if Kafka's response reached the instance, and had no error.
    pub has_succeeded: bool,
}

impl Exchange {
    pub fn api(&self) -> Option<ApiKey> {
        self.sent.map(|(_, api)| api)
    }

    pub fn instance(&self) -> Option<u32> {
        self.sent.map(|(instance, _)| instance)
    }
}

/// The requests that change something, and the fetches that brought records.
pub(super) struct Traffic {
    pub requests: Vec<Exchange>,
    /// The name of each instance.
    hosts: Vec<String>,
    /// The index of each request that has no response yet, by its connection and correlation id.
    open: SortedMap<(ConnId, i32), usize>,
}

impl Traffic {
    pub fn new(hosts: Vec<String>) -> Traffic {
        Traffic { requests: Vec::new(), hosts, open: SortedMap::new() }
    }

    /// Returns the index of the new request, unless there is no room.
    pub fn add(&mut self, exchange: Exchange) -> Option<usize> {
        (self.requests.len() < KEPT_MAX).then(|| {
            self.requests.push(exchange);
            self.requests.len() - 1
        })
    }

    pub fn request(&mut self, now: Time, instance: u32, conn: ConnId, request: &Request, conduct: &Conduct) {
        let api = request_api(&request.body);
        let mut exchange = Exchange { sent: Some((instance, api)), ..Exchange::default() };
        let Some(details) = note_details(&request.body, conduct, &mut exchange) else { return };

        let what = format!("{api:?} {}", listed(&details, NAMED_MAX)).trim_end().to_owned();
        exchange.line =
            RequestRecord { at_ns: now.0, host: self.hosts[instance as usize].clone(), what, response: None };
        if let Some(index) = self.add(exchange) {
            self.open.insert((conn, request.correlation_id), index);
        }
    }

    pub fn response(
        &mut self,
        now: Time,
        instance: u32,
        conn: ConnId,
        response: &Response,
        conduct: &Conduct,
    ) {
        if let Some(index) = self.open.remove(&(conn, response.correlation_id)) {
            let mut error = None;
            for_each_error(&response.body, &mut |code| error = error.or(ErrorCode::try_from_code(code)));
            self.requests[index].has_succeeded = error.is_none();
            self.requests[index].line.response =
                Some(error.map_or("ok".to_owned(), |it| errors::name(it).to_string()));
        }

        let mut fetched = |name: &str, partition: i32, first: i64, count: u64| {
            let api = conduct.fetch_api();
            let place = Place { topic: name.to_owned(), partition, offset: first };
            let line = RequestRecord {
                at_ns: now.0,
                host: self.hosts[instance as usize].clone(),
                what: format!("{api:?} {place}"),
                response: Some(counted(count, "record")),
            };
            let sent = Some((instance, api));
            self.add(Exchange {
                line,
                sent,
                records: count,
                places: vec![place],
                is_abort: false,
                has_succeeded: true,
            });
        };
        match &*response.body {
            ResponseKind::Fetch(fetch) => {
                for (topic, data) in
                    fetch.responses.iter().flat_map(|it| it.partitions.iter().map(move |data| (it, data)))
                {
                    if let Some((first, count)) = extent(data.records.as_ref()) {
                        fetched(
                            conduct.name(&topic.topic, topic.topic_id),
                            data.partition_index,
                            first,
                            count,
                        );
                    }
                }
            }
            ResponseKind::ShareFetch(fetch) => {
                for (topic, data) in
                    fetch.responses.iter().flat_map(|it| it.partitions.iter().map(move |data| (it, data)))
                {
                    for range in &data.acquired_records {
                        let count = range.last_offset.abs_diff(range.first_offset) + 1;
                        fetched(
                            conduct.name(&Default::default(), topic.topic_id),
                            data.partition_index,
                            range.first_offset,
                            count,
                        );
                    }
                }
            }
            _ => {}
        }
    }
}

/// Notes what a request is about, and returns that in words. Returns `None` for one that is not worth a line.
fn note_details(request: &RequestKind, conduct: &Conduct, exchange: &mut Exchange) -> Option<Vec<String>> {
    macro_rules! offsets {
        ($commit:expr) => {{
            for topic in &$commit.topics {
                let name = conduct.name(&topic.name, topic.topic_id);
                exchange.places.extend(topic.partitions.iter().map(|committed| Place {
                    topic: name.to_owned(),
                    partition: committed.partition_index,
                    offset: committed.committed_offset,
                }));
            }
            exchange.places.iter().map(Place::to_string).collect()
        }};
    }

    Some(match request {
        RequestKind::Produce(produce) => {
            let mut writes = Vec::new();
            for topic in &produce.topic_data {
                let name = conduct.name(&topic.name, topic.topic_id);
                for data in &topic.partition_data {
                    let count = extent(data.records.as_ref()).map_or(0, |(_, count)| count);
                    exchange.records += count;
                    writes.push(format!("{} to {name}-{}", counted(count, "record"), data.index));
                }
            }
            writes
        }
        RequestKind::OffsetCommit(commit) => offsets!(commit),
        RequestKind::TxnOffsetCommit(commit) => offsets!(commit),
        RequestKind::EndTxn(end) => {
            exchange.is_abort = !end.committed;
            vec![if end.committed { "to commit" } else { "to abort" }.to_owned()]
        }
        RequestKind::InitProducerId(_)
        | RequestKind::AddPartitionsToTxn(_)
        | RequestKind::AddOffsetsToTxn(_)
        | RequestKind::JoinGroup(_)
        | RequestKind::ShareAcknowledge(_) => Vec::new(),
        _ => return None,
    })
}

/// Returns the first offset and the number of some records, unless there are only markers.
fn extent(records: Option<&Bytes>) -> Option<(i64, u64)> {
    let batches = Batches::new(records?.clone()).map_while(Result::ok).filter(|it| !it.header().is_control());
    let extents =
        batches.map(|it| (it.header().base_offset, u64::from(it.header().record_count.unsigned_abs())));
    extents.reduce(|(first, sum), (_, count)| (first, sum + count))
}
