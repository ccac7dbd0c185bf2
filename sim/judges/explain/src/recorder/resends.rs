//! Recognizes the retries of KafkaJS, which builds the batch anew.
//!
//! Such a retry has new timestamps, and so another checksum. It gets the id of the failed batch that had the same records.
//! Other clients keep the bytes, so their new checksum means that the application has sent the records again.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_sorted::SortedMap;
use trial_wire::batch::RECORDS_MAX;
use trial_wire::{Batch, Header};

use crate::{BatchId, HostIndex, PartitionIndex};

/// The batches that are remembered for each sender and partition. A client has only a few under way.
const RECENT_MAX: usize = 16;

#[derive(Clone, Default)]
pub(super) struct Resends {
    recent: SortedMap<(HostIndex, PartitionIndex), VecDeque<SentBatch>>,
    /// The id of the first attempt, for each batch that was built anew.
    originals: SortedMap<BatchId, BatchId>,
}

#[derive(Clone)]
struct SentBatch {
    id: BatchId,
    bytes: Bytes,
    has_failed: bool,
}

impl Resends {
    /// Notes a batch, and returns the id under which it is known.
    pub fn sent(&mut self, way: (HostIndex, PartitionIndex), id: BatchId, bytes: &Bytes) -> BatchId {
        let recent = self.recent.entry(way).or_default();
        if recent.iter().any(|earlier| earlier.has_failed) {
            // A client that sends the same records again and again may just as well have gone on.
            let mut alike =
                Vec::from_iter(recent.iter_mut().filter(|earlier| have_same_records(&earlier.bytes, bytes)));
            if let [earlier] = &mut alike[..]
                && earlier.has_failed
            {
                earlier.has_failed = false;
                self.originals.insert(id, earlier.id);
                return earlier.id;
            }
        }

        if recent.len() == RECENT_MAX {
            recent.pop_front();
        }
        recent.push_back(SentBatch { id, bytes: bytes.clone(), has_failed: false });
        id
    }

    pub fn failed(&mut self, way: (HostIndex, PartitionIndex), id: BatchId) {
        for batch in self.recent.get_mut(&way).into_iter().flatten() {
            batch.has_failed |= batch.id == id;
        }
    }

    /// Notes that a host's process has ended.
    pub fn forget(&mut self, host: HostIndex) {
        self.recent.retain(|(sender, _), _| *sender != host);
    }

    /// Returns the id under which a batch in a log is known.
    pub fn known_as(&self, id: BatchId) -> BatchId {
        self.originals.get(&id).copied().unwrap_or(id)
    }
}

/// KafkaJS does not name itself. But without idempotence, it writes an epoch of 0 where other clients have -1.
pub(super) fn is_of_kafkajs(header: &Header) -> bool {
    header.producer_id < 0 && header.producer_epoch == 0
}

fn have_same_records(one: &Bytes, other: &Bytes) -> bool {
    let contents = |bytes: &Bytes| {
        let records = Batch::parse(bytes.clone()).ok()?.records(RECORDS_MAX).ok()?;
        Some(Vec::from_iter(records.into_iter().map(|record| (record.key, record.value, record.headers))))
    };
    contents(one).is_some_and(|ours| Some(ours) == contents(other))
}

#[cfg(test)]
mod tests {
    use trial_wire::{BatchBuilder, Compression};

    use super::*;

    /// Sends a batch for each letter, of which the capital ones fail. Returns the number of the batch that each counts as.
    fn ids(letters: &str) -> Vec<u32> {
        let mut resends = Resends::default();
        let way = (HostIndex(0), PartitionIndex(0));
        let send = |(number, letter): (u32, char)| {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.push(number.into(), None, Some(&[letter.to_ascii_lowercase() as u8]), &[]);
            let own = BatchId { crc: number, timestamp: number };

            let id = resends.sent(way, own, builder.build().bytes());
            if letter.is_uppercase() {
                resends.failed(way, id);
            }
            assert_eq!(resends.known_as(own), id);
            id.crc
        };
        (0..).zip(letters.chars()).map(send).collect()
    }

    #[test]
    fn only_the_records_of_a_failed_batch_make_a_retry() {
        assert_eq!(ids("Aa"), [0, 0]);
        assert_eq!(ids("ABAba"), [0, 1, 0, 1, 0]);
        assert_eq!(ids("aa"), [0, 1], "nothing failed");
        assert_eq!(ids("Ab"), [0, 1], "the client gave up");
        assert_eq!(ids("aAa"), [0, 1, 2], "the client always sends this");
    }
}
