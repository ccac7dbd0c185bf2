//! Keeps the requests of a try in words, for the timeline of a failure.

use bytes::Bytes;
use trial_client::errors;
use trial_node::{ConnId, Request, Response, Time};
use trial_reports::app::RequestRecord;
use trial_sorted::SortedMap;
use trial_text::format::{counted, listed};
use trial_wire::message::request_api;
use trial_wire::{Batches, ErrorCode, RequestKind, ResponseKind};
use trial_world::pushback::for_each_error;

use crate::conduct::Conduct;

/// The most requests that are kept. A fault strikes early, and a producer may go on at full speed.
const KEPT_MAX: usize = 50_000;
/// The most partitions that are named for one request.
const NAMED_MAX: usize = 4;

/// The requests that change something, and the fetches that brought records.
pub(super) struct Traffic {
    pub requests: Vec<RequestRecord>,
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
    pub fn add(&mut self, at: Time, host: String, what: String, response: Option<String>) -> Option<usize> {
        (self.requests.len() < KEPT_MAX).then(|| {
            self.requests.push(RequestRecord { at_ns: at.0, host, what, response });
            self.requests.len() - 1
        })
    }

    pub fn request(&mut self, now: Time, instance: u32, conn: ConnId, request: &Request, conduct: &Conduct) {
        let Some(details) = details(&request.body, conduct) else { return };
        let what = format!("{:?} {}", request_api(&request.body), listed(&details, NAMED_MAX));
        if let Some(index) =
            self.add(now, self.hosts[instance as usize].clone(), what.trim_end().to_owned(), None)
        {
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
            self.requests[index].response =
                Some(error.map_or("ok".to_owned(), |it| errors::name(it).to_string()));
        }

        let mut fetched = |name: &str, partition: i32, first: i64, count: u64| {
            let what = format!("{:?} {name}-{partition}@{first}", conduct.fetch_api());
            self.add(now, self.hosts[instance as usize].clone(), what, Some(counted(count, "record")));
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

/// Returns `None` for a request that is not worth a line.
fn details(request: &RequestKind, conduct: &Conduct) -> Option<Vec<String>> {
    macro_rules! offsets {
        ($commit:expr) => {
            Vec::from_iter($commit.topics.iter().flat_map(|topic| {
                let name = conduct.name(&topic.name, topic.topic_id);
                topic
                    .partitions
                    .iter()
                    .map(move |it| format!("{name}-{}@{}", it.partition_index, it.committed_offset))
            }))
        };
    }

    Some(match request {
        RequestKind::Produce(produce) => Vec::from_iter(produce.topic_data.iter().flat_map(|topic| {
            let name = conduct.name(&topic.name, topic.topic_id);
            topic.partition_data.iter().map(move |data| {
                let count = extent(data.records.as_ref()).map_or(0, |(_, count)| count);
                format!("{} to {name}-{}", counted(count, "record"), data.index)
            })
        })),
        RequestKind::OffsetCommit(commit) => offsets!(commit),
        RequestKind::TxnOffsetCommit(commit) => offsets!(commit),
        RequestKind::EndTxn(end) => vec![if end.committed { "to commit" } else { "to abort" }.to_owned()],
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
