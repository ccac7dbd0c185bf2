//! Benchmark measurements, which clients report per batch rather than per record.

use crate::id::{Offset, TopicPartition};
use crate::time::{Span, Time};

/// The scheduled send times of a run of evenly spaced records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intended {
    /// The number of records, at least 1.
    pub records: u32,
    /// The scheduled send time of the first record.
    pub first: Time,
    /// The scheduled send time of the last record.
    pub last: Time,
}

impl Intended {
    /// Returns the scheduled send time of record `n`, counted from 0.
    #[inline]
    pub fn nth(&self, n: u32) -> Time {
        let steps = u64::from(self.records.saturating_sub(1)).max(1);
        let length = self.last.since(self.first).0;
        // This runs per record, and a division with 128 bits is several times as slow.
        let after = match length.checked_mul(n.into()) {
            Some(product) => product / steps,
            None => (u128::from(length) * u128::from(n) / u128::from(steps)) as u64,
        };
        self.first + Span(after)
    }
}

/// A measurement of one batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Measure {
    /// The cluster acknowledged the batch.
    Acked {
        /// The producer, numbered from 0 over the whole run.
        producer: u32,
        /// The partition written to.
        tp: TopicPartition,
        /// The first record's offset; the rest are consecutive. [`Offset::UNKNOWN`] with `acks=0`.
        base_offset: Offset,
        /// The records' scheduled send times, in order.
        intended: Vec<Intended>,
        /// The time of the first send attempt.
        sent: Time,
        /// The total size of keys and values in bytes.
        payload: u64,
        /// The batch's size on the wire in bytes.
        size: u32,
    },
    /// The producer gave up on the batch.
    Failed {
        /// The producer.
        producer: u32,
        /// The destination partition, if one was chosen.
        tp: Option<TopicPartition>,
        /// The records' scheduled send times, in order.
        intended: Vec<Intended>,
        /// The Kafka error name.
        error: &'static str,
    },
    /// A consumer delivered the batch to its application.
    Read {
        /// The consumer, numbered from 0 over the whole run.
        consumer: u32,
        /// The partition.
        tp: TopicPartition,
        /// The first record's offset.
        base_offset: Offset,
        /// The number of consecutive records, at least 1.
        records: u32,
        /// The batch's size on the wire in bytes.
        size: u32,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn send_times_are_evenly_spaced() {
        let intended = Intended { records: 4, first: Time(10), last: Time(20) };
        assert_eq!([0, 1, 2, 3].map(|n| intended.nth(n).0), [10, 13, 16, 20]);
        let one = Intended { records: 1, first: Time(10), last: Time(10) };
        assert_eq!(one.nth(0), Time(10));
    }
}
