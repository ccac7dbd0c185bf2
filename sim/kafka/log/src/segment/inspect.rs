//! Shows observers a log's segments and their indexes.

use trial_node::{FileId, Offset, ProducerId};

use super::LogSegment;
use crate::UnifiedLog;

/// A segment as the running log knows it.
#[derive(Clone, Copy, Debug)]
pub struct SegmentView<'a>(&'a LogSegment);

/// An entry of an aborted transaction index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexedAbort {
    /// The producer.
    pub producer_id: ProducerId,
    /// The offset of the transaction's first record.
    pub first_offset: Offset,
    /// The offset of its marker.
    pub last_offset: Offset,
    /// The last stable offset after the marker.
    pub last_stable_offset: Offset,
}

impl UnifiedLog {
    /// The segments, oldest first. There is at least one.
    pub fn segment_views(&self) -> impl DoubleEndedIterator<Item = SegmentView<'_>> {
        self.segments.iter().map(SegmentView)
    }
}

impl<'a> SegmentView<'a> {
    /// The offset that the segment is named after.
    pub fn base_offset(self) -> Offset {
        self.0.base_offset
    }

    /// The size in bytes.
    pub fn size(self) -> u32 {
        self.0.size
    }

    /// The open `.log` file.
    pub fn file(self) -> FileId {
        self.0.file
    }

    /// The timestamp from which `segment.ms` counts.
    pub fn first_timestamp(self) -> Option<i64> {
        self.0.first_timestamp
    }

    /// The largest timestamp, and the last offset of the first batch that has it.
    pub fn max_timestamp(self) -> Option<(i64, Offset)> {
        self.0.max_timestamp
    }

    /// The offset index: the last offset of a batch, and its position.
    pub fn offset_index(self) -> impl DoubleEndedIterator<Item = (Offset, u32)> + ExactSizeIterator + 'a {
        let entries = self.0.offset_index.entries().iter();
        entries.map(move |entry| (self.base_offset() + i64::from(entry.relative_offset), entry.position))
    }

    /// The time index: the largest timestamp up to an offset, and that offset.
    pub fn time_index(self) -> impl DoubleEndedIterator<Item = (i64, Offset)> + ExactSizeIterator + 'a {
        let entries = self.0.time_index.entries().iter();
        entries.map(move |entry| (entry.timestamp, self.base_offset() + i64::from(entry.relative_offset)))
    }

    /// The aborted transaction index.
    pub fn txn_index(self) -> impl Iterator<Item = IndexedAbort> + 'a {
        self.0.txn_index.entries().iter().map(|txn| IndexedAbort {
            producer_id: txn.producer_id,
            first_offset: txn.first_offset,
            last_offset: txn.last_offset,
            last_stable_offset: txn.last_stable_offset,
        })
    }
}
