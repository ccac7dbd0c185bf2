//! Everything that is uploaded with a segment's records, as one object.
//!
//! The object has five sections, each a 32-bit length and the content of a file in Kafka's format: the offset, time
//! and aborted transaction indexes, the producer snapshot at the segment's end, and the leader epochs up to there.

use std::ops::Range;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use trial_node::Offset;
use trial_node::view::AbortedTransactionView;

use crate::index::{Index, OffsetEntry, TimeEntry};
use crate::leader_epoch::LeaderEpochCache;
use crate::producer_snapshot;
use crate::txn_index::AbortedTxn;

/// The indexes, producer state and leader epochs of a remote segment.
#[derive(Clone, Debug)]
pub struct RemoteIndexes {
    base_offset: Offset,
    offsets: Index<OffsetEntry>,
    times: Index<TimeEntry>,
    aborts: Index<AbortedTxn>,
    /// The first offset of the oldest transaction that is open at the segment's end.
    first_open: Option<Offset>,
    pub(crate) snapshot: Bytes,
    pub(crate) epochs: LeaderEpochCache,
}

pub(crate) fn encode(sections: [Bytes; 5]) -> Bytes {
    let mut out = BytesMut::new();
    for section in sections {
        out.put_u32(section.len() as u32);
        out.put(section);
    }
    out.freeze()
}

impl RemoteIndexes {
    /// Decodes the object of the segment at `base_offset`.
    ///
    /// # Errors
    /// The reason why it is unusable.
    pub fn decode(base_offset: Offset, mut object: Bytes) -> Result<RemoteIndexes, String> {
        let mut section = || {
            let len = object.try_get_u32().ok().map(|len| len as usize).filter(|len| *len <= object.len());
            len.map(|len| object.split_to(len)).ok_or("it ends too early")
        };
        let offsets = Index::decode(&section()?, None)?;
        let times = Index::decode(&section()?, None)?;
        let aborts = Index::decode(&section()?, None)?;
        let snapshot = section()?;
        let epochs = LeaderEpochCache::decode(&section()?)?;

        let producers = producer_snapshot::decode(&snapshot)?;
        let first_open = producers.iter().filter_map(|(_, entry)| entry.current_txn_first_offset).min();
        Ok(RemoteIndexes { base_offset, offsets, times, aborts, first_open, snapshot, epochs })
    }

    /// Returns a range of whole batches that includes the one at `offset`. It has at least `bytes`, unless the
    /// segment, which has `size`, ends first.
    pub fn range(&self, offset: Offset, bytes: usize, size: u32) -> Range<u32> {
        let relative = u32::try_from((offset - self.base_offset).max(0)).unwrap_or(u32::MAX);
        let entries = self.offsets.entries();
        let start = self.offsets.lookup(relative);

        let first = entries.partition_point(|entry| entry.relative_offset < relative) + 1;
        let enough = entries.partition_point(|entry| (entry.position.saturating_sub(start) as usize) < bytes);
        let end = entries.get(first.max(enough));
        start..end.map_or(size, |entry| entry.position)
    }

    /// Returns the offset from which to look for `timestamp`. All earlier records of the segment are older.
    pub fn start_for_timestamp(&self, timestamp: i64) -> Offset {
        self.base_offset + i64::from(self.times.lookup(timestamp))
    }

    /// Calls `each` for the aborted transactions that overlap `from..to` and end in this segment. Returns true if
    /// no later segment can have any.
    pub fn aborted_transactions(
        &self,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> bool {
        self.aborts.collect(from, to, each) || self.first_open.is_none_or(|first| first >= to)
    }
}
