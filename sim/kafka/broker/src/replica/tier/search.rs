//! Finds records, timestamps and aborted transactions in remote segments.
//!
//! A search that lacks an object stops with a [`Stop`], and runs again once the object has arrived.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use trial_log::{FetchData, RemoteIndexes, TimestampAndOffset, UnifiedLog};
use trial_node::view::AbortedTransactionView;
use trial_node::{LeaderEpoch, Offset};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{Batches, ErrorCode, Uuid};

use super::read::IndexCache;
use super::record::RemoteSegment;
use super::segments::RemoteSegments;

/// The bytes that a lookup by timestamp reads at once.
const LOOKUP_BYTES: usize = 1 << 20;
/// The most that one batch may decompress to, in bytes.
const BATCH_MAX: usize = 256 << 20;

/// The reason why a search has no result yet.
#[derive(Clone, Debug)]
pub(super) enum Stop {
    NeedsIndexes(Box<RemoteSegment>),
    NeedsRecords(Box<RemoteSegment>, Range<u32>),
    Failed(ErrorCode),
}

/// All that a search keeps between its runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Gathered {
    /// The offset below which there is nothing to find.
    pub cursor: Offset,
    /// The indexes that it has used, which a full cache must not take from it.
    pub indexes: SortedMap<Uuid, Arc<RemoteIndexes>>,
    /// The records at the cursor, with the id of their segment.
    pub records: Option<(Uuid, Bytes)>,
}

/// One run of a search.
pub(super) struct Search<'a> {
    pub log: &'a UnifiedLog,
    pub segments: &'a RemoteSegments,
    pub cache: &'a IndexCache,
    pub gathered: &'a mut Gathered,
}

impl<'a> Search<'a> {
    /// Returns up to `max_bytes` of batches from the cursor on, and at least one. Returns `None` if the next is local.
    pub fn records(&mut self, max_bytes: usize) -> Result<Option<FetchData>, Stop> {
        while self.gathered.cursor < self.log.log_start_offset() {
            let (segment, end) = self.segment_at(self.gathered.cursor)?;
            let data = self.batches(segment, end, max_bytes)?;
            if !data.records.is_empty() {
                return Ok(Some(data));
            }
            // A topic that used to be compacted has gaps.
            self.skip_to(end);
        }
        Ok(None)
    }

    /// Lists the aborted transactions that overlap `from..to`. Their markers may be in later segments, or local.
    pub fn aborted(&mut self, from: Offset, to: Offset) -> Result<SortedSet<AbortedTransactionView>, Stop> {
        let mut aborted = SortedSet::new();
        let mut offset = self.gathered.cursor;
        while offset < self.log.log_start_offset() {
            let (segment, end) = self.segment_at(offset)?;
            let mut add =
                |txn: AbortedTransactionView| aborted.extend((txn.last_offset < end).then_some(txn));
            if self.indexes(segment)?.aborted_transactions(from, to, &mut add) && end == segment.end {
                return Ok(aborted);
            }
            offset = end;
        }
        self.log.aborted_transactions(from, to, &mut |txn| aborted.extend([txn]));
        Ok(aborted)
    }

    /// Finds the first record whose timestamp is at least `timestamp`. Returns `None` if no remote one is.
    pub fn first_at(&mut self, timestamp: i64) -> Result<Option<TimestampAndOffset>, Stop> {
        loop {
            let cursor = self.gathered.cursor;
            if cursor < self.log.earliest_offset() {
                self.skip_to(self.log.earliest_offset());
                continue;
            }
            if cursor >= self.log.log_start_offset() {
                return Ok(None);
            }

            let (segment, end) = self.segment_at(cursor)?;
            let start = match segment.max_timestamp < timestamp {
                true => end,
                false => self.indexes(segment)?.start_for_timestamp(timestamp).min(end),
            };
            if start > cursor {
                self.skip_to(start);
                continue;
            }

            let data = self.batches(segment, end, LOOKUP_BYTES)?;
            if let Some(found) = first_in(&data.records, cursor, timestamp)? {
                return Ok(Some(found));
            }
            self.skip_to(if data.records.is_empty() { end } else { data.next_offset });
        }
    }

    pub fn indexes(&mut self, segment: &RemoteSegment) -> Result<Arc<RemoteIndexes>, Stop> {
        let known = self
            .gathered
            .indexes
            .get(&segment.id)
            .or_else(|| self.cache.get((segment.tp, segment.id)))
            .cloned();
        let indexes = known.ok_or_else(|| Stop::NeedsIndexes(Box::new(segment.clone())))?;
        self.gathered.indexes.insert(segment.id, indexes.clone());
        Ok(indexes)
    }

    fn segment_at(&self, offset: Offset) -> Result<(&'a RemoteSegment, Offset), Stop> {
        self.segments.holding(self.log, offset).ok_or(Stop::Failed(ErrorCode::OffsetOutOfRange))
    }

    fn skip_to(&mut self, offset: Offset) {
        self.gathered.cursor = offset;
        self.gathered.records = None;
    }

    /// Returns the batches of one segment from the cursor up to `end`.
    fn batches(&mut self, segment: &RemoteSegment, end: Offset, max_bytes: usize) -> Result<FetchData, Stop> {
        let cursor = self.gathered.cursor;
        let bytes = match &self.gathered.records {
            Some((id, bytes)) if *id == segment.id => bytes.clone(),
            _ => match self.indexes(segment)?.range(cursor, max_bytes, segment.size) {
                range if range.is_empty() => Bytes::new(),
                range => return Err(Stop::NeedsRecords(Box::new(segment.clone()), range)),
            },
        };

        let mut taken = 0..0;
        let mut next_offset = cursor;
        let mut batches = Batches::new(bytes.clone());
        while let Some(batch) = batches.next_trusted() {
            let header = *batch.map_err(|_| Stop::Failed(ErrorCode::CorruptMessage))?.header();
            if header.last_offset() < cursor.0 {
                taken = batches.position()..batches.position();
            } else if header.next_offset() <= end.0
                && (taken.is_empty() || taken.len() + header.size <= max_bytes)
            {
                taken.end = batches.position();
                next_offset = Offset(header.next_offset());
            } else {
                break;
            }
        }
        Ok(FetchData { records: bytes.slice(taken), next_offset })
    }
}

fn first_in(records: &Bytes, from: Offset, timestamp: i64) -> Result<Option<TimestampAndOffset>, Stop> {
    let corrupt = |_| Stop::Failed(ErrorCode::CorruptMessage);
    for batch in Batches::new(records.clone()) {
        let batch = batch.map_err(corrupt)?;
        let header = batch.header();
        if header.max_timestamp < timestamp {
            continue;
        }

        let mut first = None;
        let walked = batch.for_each_record(BATCH_MAX, |record| {
            let at = if header.is_log_append_time() { header.max_timestamp } else { record.timestamp };
            if first.is_none() && at >= timestamp && record.offset >= from.0 {
                let leader_epoch = LeaderEpoch(header.partition_leader_epoch);
                first =
                    Some(TimestampAndOffset { timestamp: at, offset: Offset(record.offset), leader_epoch });
            }
        });
        walked.map_err(corrupt)?;
        if first.is_some() {
            return Ok(first);
        }
    }
    Ok(None)
}
