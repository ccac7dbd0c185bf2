//! Reads the requests in a session, and counts the records and commits in them.

use std::fmt;

use bytes::Bytes;
use trial_node::Request;
use trial_reports::RunRecord;
use trial_sockets::edge;
use trial_text::format::{count, counted};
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
    /// The records in Produce requests.
    pub records: u64,
    /// The OffsetCommit and TxnOffsetCommit requests.
    pub commits: u64,
}

impl Writes {
    /// Counts one more request.
    pub fn add(&mut self, request: &RequestKind) {
        match request {
            RequestKind::Produce(produce) => {
                let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
                for records in partitions.filter_map(|partition| partition.records.clone()) {
                    let mut batches = Batches::new(records);
                    while let Some(Ok(batch)) = batches.next_trusted() {
                        self.records += u64::try_from(batch.header().record_count).unwrap_or(0);
                    }
                }
            }
            RequestKind::OffsetCommit(_) | RequestKind::TxnOffsetCommit(_) => self.commits += 1,
            _ => {}
        }
    }

    /// Counts the writes of external clients that the brokers accepted in a run.
    pub fn accepted_in(record: &RunRecord) -> Writes {
        let Some(outside) = &record.outside else { return Writes::default() };
        let commits = &outside.offset_commits;
        Writes {
            records: outside.acked_records + outside.acks_0_records,
            commits: commits.plain + commits.transactional,
        }
    }

    /// Compares these writes with those that the brokers accepted in a run. Returns `None` if they accepted all.
    pub fn refused_in(self, record: &RunRecord) -> Option<Refusals> {
        let accepted = Writes::accepted_in(record);
        let refused = Writes {
            records: self.records.saturating_sub(accepted.records),
            commits: self.commits.saturating_sub(accepted.commits),
        };
        (refused != Writes::default()).then_some(Refusals { sent: self, refused })
    }
}

impl fmt::Display for Writes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} and {}", counted(self.records, "record"), counted(self.commits, "commit"))
    }
}

/// The writes of a session that a replay's brokers did not accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusals {
    /// All writes in the session.
    pub sent: Writes,
    /// The writes that got an error or no answer.
    pub refused: Writes,
}

impl fmt::Display for Refusals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Refusals { sent, refused } = self;
        write!(
            f,
            "refused or did not answer {} of {} and {} of {}",
            count(refused.records),
            counted(sent.records, "record"),
            count(refused.commits),
            counted(sent.commits, "commit")
        )
    }
}
