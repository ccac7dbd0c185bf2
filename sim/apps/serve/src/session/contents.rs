//! Reads the requests in a session, and counts the records and commits in them.

use std::fmt;
use std::ops::AddAssign;

use bytes::Bytes;
use serde_json::Value as Json;
use trial_node::Request;
use trial_sockets::edge;
use trial_text::format::counted;
use trial_wire::http::HttpRequest;
use trial_wire::{Batches, RequestKind};

/// A request that a client sent in a session.
#[derive(Debug)]
pub enum RecordedRequest {
    /// A request to a broker.
    Kafka(Request),
    /// A request to a service.
    Http(Box<HttpRequest>),
}

impl RecordedRequest {
    /// Decodes the frame of a [`SessionEntry::Request`](super::SessionEntry::Request).
    ///
    /// # Errors
    /// The decoder's reason.
    pub fn decode(frame: &Bytes) -> Result<RecordedRequest, String> {
        // A Kafka request starts with the high byte of its API key, which is 0.
        if frame.first().is_some_and(u8::is_ascii_graphic) {
            let request = HttpRequest::decode(frame).map_err(|error| error.to_string())?;
            return Ok(RecordedRequest::Http(Box::new(request)));
        }
        edge::request(frame.clone()).map(RecordedRequest::Kafka).map_err(|error| error.to_string())
    }
}

/// Counts of what clients asked the brokers to store. A retry counts again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Writes {
    /// The records in Produce requests, and in those to a REST proxy.
    pub records: u64,
    /// The requests that commit offsets or a transaction.
    pub commits: u64,
}

impl Writes {
    /// Counts those of one request.
    pub fn of(request: &RequestKind) -> Writes {
        let mut writes = Writes::default();
        match request {
            RequestKind::Produce(produce) => {
                let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
                for records in partitions.filter_map(|partition| partition.records.clone()) {
                    let mut batches = Batches::new(records);
                    while let Some(Ok(batch)) = batches.next_trusted() {
                        writes.records += u64::try_from(batch.header().record_count).unwrap_or(0);
                    }
                }
            }
            RequestKind::OffsetCommit(_) | RequestKind::TxnOffsetCommit(_) => writes.commits += 1,
            RequestKind::EndTxn(end) if end.committed => writes.commits += 1,
            _ => {}
        }
        writes
    }

    /// Counts those of one request to a REST proxy.
    pub(super) fn of_http(request: &HttpRequest) -> Writes {
        let path = request.target.split('?').next().unwrap_or_default();
        if request.method.as_str() != "POST" {
            return Writes::default();
        }
        if path.starts_with("/consumers/") && path.ends_with("/offsets") {
            return Writes { records: 0, commits: 1 };
        }
        if !path.starts_with("/topics/") && !path.ends_with("/records") && !path.ends_with("/records:batch") {
            return Writes::default();
        }

        let count =
            |it: Json| it["records"].as_array().or(it["entries"].as_array()).map_or(1, Vec::len) as u64;
        Writes { records: documents(&request.body).map(count).sum(), commits: 0 }
    }
}

/// Reads the JSON documents of a body. A stream of records has several.
pub(super) fn documents(body: &[u8]) -> impl Iterator<Item = Json> {
    serde_json::Deserializer::from_slice(body).into_iter().map_while(Result::ok)
}

impl AddAssign for Writes {
    fn add_assign(&mut self, more: Writes) {
        self.records += more.records;
        self.commits += more.commits;
    }
}

impl fmt::Display for Writes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} and {}", counted(self.records, "record"), counted(self.commits, "commit"))
    }
}
