//! Decodes fetched batches for the application, skipping control batches and, under `read_committed`, aborted
//! transactions.

use std::collections::VecDeque;

use trial_node::{LeaderEpoch, Offset};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::batch::Header;
use trial_wire::messages::fetch_response::AbortedTransaction;
use trial_wire::{Batch, BatchError, Batches, ControlType, RecordRef, Records};

use super::partition::FetchPosition;

/// A summary of a consumed batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchedBatch {
    /// The first record's offset.
    pub base_offset: Offset,
    /// The number of records consumed, at least 1.
    pub records: u32,
    /// The batch size on the wire, in bytes.
    pub size: u32,
}

/// One partition's records from a Fetch response.
#[derive(Clone, Debug)]
pub(super) struct Fetched {
    /// The partition's index in the assignment.
    pub index: usize,
    /// The position of the next record to return.
    pub next: FetchPosition,
    batches: Batches,
    current: Option<(Records, FetchPosition)>,
    check_crcs: bool,
    aborted: Option<AbortedTransactions>,
}

/// Tracks the aborted transactions in a fetch, for `read_committed`.
#[derive(Clone, Debug)]
struct AbortedTransactions {
    /// Sorted `(first offset, producer id)` pairs.
    upcoming: VecDeque<(i64, i64)>,
    /// Producers whose records are skipped until their abort marker.
    open: SortedSet<i64>,
}

impl Fetched {
    pub fn new(index: usize, from: FetchPosition, records: bytes::Bytes, check_crcs: bool) -> Fetched {
        let batches = Batches::new(records);
        Fetched { index, next: from, batches, current: None, check_crcs, aborted: None }
    }

    /// Filters out the records of aborted transactions.
    pub fn without_aborted(mut self, aborted: Vec<AbortedTransaction>) -> Fetched {
        let by_offset: SortedMap<(i64, i64), ()> =
            aborted.into_iter().map(|a| ((a.first_offset, a.producer_id.0), ())).collect();
        self.aborted =
            Some(AbortedTransactions { upcoming: by_offset.into_keys().collect(), open: SortedSet::new() });
        self
    }

    /// Passes up to `max` records to `each` and returns the count. A count below `max` means none are left.
    ///
    /// # Errors
    /// [`BatchError`] at the first corrupt batch.
    pub fn take(
        &mut self,
        max: usize,
        each: &mut dyn FnMut(usize, &RecordRef<'_>),
    ) -> Result<usize, BatchError> {
        let mut taken = 0;
        while taken < max {
            if self.current.is_none() {
                let Some(batch) = self.next_batch()? else { break };
                self.open(&batch)?;
            }

            let Some((records, after)) = &self.current else { continue };
            let mut complete = true;
            for record in records.iter() {
                let record = record?;
                if record.offset < self.next.offset.0 {
                    continue;
                }
                if taken == max {
                    complete = false;
                    break;
                }

                each(self.index, &record);
                taken += 1;
                self.next =
                    FetchPosition { offset: Offset(record.offset + 1), offset_epoch: after.offset_epoch };
            }

            if complete {
                self.next = *after;
                self.current = None;
            }
        }
        Ok(taken)
    }

    /// Like [`Fetched::take`], but takes whole batches until it reaches `max` records.
    ///
    /// # Errors
    /// See [`Fetched::take`]. Malformed records are detected only with `decode`.
    pub fn take_batches(
        &mut self,
        max: usize,
        decode: bool,
        each: &mut dyn FnMut(usize, FetchedBatch),
    ) -> Result<usize, BatchError> {
        let mut taken = 0;
        while taken < max {
            let Some(batch) = self.next_batch()? else { break };
            let header = *batch.header();
            if header.next_offset() <= self.next.offset.0 {
                continue;
            }

            if !self.skips(&batch)? {
                let base_offset = self.next.offset.0.max(header.base_offset);
                let mut records = if base_offset == header.base_offset {
                    header.record_count as u32
                } else {
                    (header.next_offset() - base_offset) as u32
                };
                if decode {
                    records = 0;
                    for record in batch.open(trial_wire::batch::RECORDS_MAX)?.iter() {
                        records += u32::from(record?.offset >= base_offset);
                    }
                }
                if records > 0 {
                    let base_offset = Offset(base_offset);
                    each(self.index, FetchedBatch { base_offset, records, size: header.size as u32 });
                    taken += records as usize;
                }
            }

            self.next = after(&header);
        }
        Ok(taken)
    }

    fn next_batch(&mut self) -> Result<Option<Batch>, BatchError> {
        let next = if self.check_crcs { self.batches.next() } else { self.batches.next_trusted() };
        match next {
            // The broker may truncate the last batch at the fetch size limit.
            None | Some(Err(BatchError::Truncated { .. })) => Ok(None),
            Some(Err(error)) => Err(error),
            Some(Ok(batch)) => Ok(Some(batch)),
        }
    }

    /// Makes `batch` the current batch, unless it must be skipped.
    fn open(&mut self, batch: &Batch) -> Result<(), BatchError> {
        let after = after(batch.header());
        if after.offset <= self.next.offset {
            return Ok(());
        }
        let records = batch.open(trial_wire::batch::RECORDS_MAX)?;
        if self.skips(batch)? {
            self.next = after;
        } else {
            self.current = Some((records, after));
        }
        Ok(())
    }

    /// Returns true for control batches and aborted batches.
    fn skips(&mut self, batch: &Batch) -> Result<bool, BatchError> {
        let header = batch.header();
        let mut skip = header.is_control();
        if let Some(aborted) = &mut self.aborted {
            while aborted.upcoming.front().is_some_and(|(first, _)| *first <= header.last_offset()) {
                let (_, producer) = aborted.upcoming.pop_front().expect("the queue is not empty");
                aborted.open.insert(producer);
            }
            if header.is_control() {
                let records = batch.open(trial_wire::batch::RECORDS_MAX)?;
                let key = records.iter().next().transpose()?.and_then(|record| record.key);
                if key.is_some_and(|key| ControlType::of_key(key) == Ok(ControlType::Abort)) {
                    aborted.open.remove(&header.producer_id);
                }
            } else {
                skip = header.is_transactional() && aborted.open.contains(&header.producer_id);
            }
        }
        Ok(skip)
    }
}

/// Returns the position just past a batch.
fn after(header: &Header) -> FetchPosition {
    FetchPosition {
        offset: Offset(header.next_offset()),
        offset_epoch: LeaderEpoch(header.partition_leader_epoch),
    }
}
