//! Client history events. They record what clients did and saw, so that checkers can verify it.
//!
//! To add a history event, declare it here, write it in both formats in `reports/src/run/history`, and renew the JSON
//! Schemas.

mod content;
mod group;
mod transaction;

use std::ops::Deref;

use trial_wire::TopicName;

use crate::id::{Offset, TopicPartition};
use crate::time::Time;

pub use content::Content;
pub use group::GroupEvent;
pub use transaction::{TransactionEvent, TransactionId, TransactionOutcome};

/// A unique id that workloads put in each record's [`RecordId::HEADER`] header. Checkers use it to detect
/// duplicate and missing records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordId {
    /// The workload's producer, numbered from 0 over the whole run.
    pub producer: u32,
    /// The record's number within its producer, counted from 0 in send order.
    pub sequence: u64,
}

impl RecordId {
    /// The key of the record header that carries the id.
    pub const HEADER: &'static str = "trial-id";

    /// Encodes the producer and sequence as big-endian bytes.
    #[inline]
    pub fn to_bytes(self) -> [u8; 12] {
        let mut bytes = [0; 12];
        bytes[..4].copy_from_slice(&self.producer.to_be_bytes());
        bytes[4..].copy_from_slice(&self.sequence.to_be_bytes());
        bytes
    }

    /// Encodes the header value for a run with the given mark.
    pub fn to_header(self, mark: RunMark) -> RecordHeader {
        let mut bytes = [0; 20];
        bytes[..12].copy_from_slice(&self.to_bytes());
        bytes[12..].copy_from_slice(&mark.0.to_be_bytes());
        RecordHeader { bytes, len: if mark == RunMark::default() { 12 } else { 20 } }
    }

    /// Decodes a header value. Returns `None` if it is malformed or from another run.
    pub fn from_header(bytes: &[u8], mark: RunMark) -> Option<RecordId> {
        let (bytes, of_run) = bytes.split_at_checked(12)?;
        let is_ours = match mark {
            RunMark(0) => of_run.is_empty(),
            RunMark(mark) => of_run == mark.to_be_bytes(),
        };
        if !is_ours {
            return None;
        }
        let (producer, sequence) = bytes.split_at_checked(4)?;
        Some(RecordId {
            producer: u32::from_be_bytes(producer.try_into().ok()?),
            sequence: u64::from_be_bytes(sequence.try_into().ok()?),
        })
    }
}

/// Distinguishes runs that write to the same topics. A run with its own cluster uses mark 0, which is omitted
/// from records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RunMark(pub u64);

/// The encoded value of the [`RecordId::HEADER`] header.
#[derive(Clone, Copy, Debug)]
pub struct RecordHeader {
    bytes: [u8; 20],
    len: usize,
}

impl Deref for RecordHeader {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

/// A record that a consumer handed to its application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PolledRecord {
    /// The record's offset.
    pub offset: Offset,
    /// The record's id, if it has one.
    pub id: Option<RecordId>,
}

/// An action or observation of a client, timestamped by the step that emitted it.
///
/// A batch's records share one event, because every event is hashed, stored and checked, and that cost limits
/// how many records a run can handle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientEvent {
    /// A record was handed to a producer.
    SendInvoked {
        /// The record.
        id: RecordId,
        /// The destination topic.
        topic: TopicName,
        /// The scheduled send time. Latency is measured from here, so it includes producer stalls.
        intended: Time,
        /// The size of the key and value in bytes.
        bytes: u32,
        /// True if the producer guarantees ordering and no duplicates (`enable.idempotence`).
        idempotent: bool,
        /// The `acks` setting: 0 guarantees nothing, 1 only the leader's copy, and -1 means `all`.
        acks: i16,
        /// The record's meaning within its workload.
        content: Content,
    },
    /// The cluster acknowledged the records of a batch.
    SendAcked {
        /// The producer.
        producer: u32,
        /// The records' sequence numbers, in log order.
        sequences: Vec<u64>,
        /// The partition written to.
        tp: TopicPartition,
        /// The first record's offset; the rest are consecutive. [`Offset::UNKNOWN`] with `acks=0`.
        base_offset: Offset,
    },
    /// The producer gave up on records, all with the same error.
    SendFailed {
        /// The producer.
        producer: u32,
        /// The records' sequence numbers.
        sequences: Vec<u64>,
        /// The destination partition, if one was chosen.
        tp: Option<TopicPartition>,
        /// The Kafka error name.
        error: &'static str,
        /// True if the records may still have been written, as after a timeout or disconnect. If false, they
        /// must never be read.
        ambiguous: bool,
    },
    /// A consumer handed records of one partition to its application.
    Polled {
        /// The consumer, numbered from 0 over the whole run.
        consumer: u32,
        /// The partition.
        tp: TopicPartition,
        /// The records, in delivery order.
        records: Vec<PolledRecord>,
    },
    /// A consumer's position was set at startup, by `auto.offset.reset`, or after it detected a truncation
    /// (KIP-320). The next record may be at any offset from `to` on.
    PositionReset {
        /// The consumer.
        consumer: u32,
        /// The partition.
        tp: TopicPartition,
        /// The old position, or [`Offset::UNKNOWN`] at startup.
        from: Offset,
        /// The new position.
        to: Offset,
    },
    /// A client process started or restarted, resetting its consumers or producers.
    ClientStarted {
        /// True if `first` and `count` refer to consumers, false for producers.
        consumers: bool,
        /// The number of the first consumer or producer.
        first: u32,
        /// The number of consumers or producers in the process.
        count: u32,
    },
    /// A transaction began, is about to end, or has ended.
    Transaction(TransactionEvent),
    /// A group member gained or lost partitions, or committed offsets.
    Group(GroupEvent),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_other_runs_are_told_apart() {
        let id = RecordId { producer: 7, sequence: 1 << 40 };
        let none = RunMark::default();
        let one = RunMark(1);
        let other = RunMark(2);
        assert_eq!(*id.to_header(none), id.to_bytes(), "simulated runs have always had this value");
        for mark in [none, one, other] {
            for by in [none, one, other] {
                let read = RecordId::from_header(&id.to_header(mark), by);
                assert_eq!(read, (mark == by).then_some(id), "{mark:?} {by:?}");
            }
        }
        assert_eq!(RecordId::from_header(b"short", none), None);
    }
}
