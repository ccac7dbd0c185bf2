//! Picks the records that a member has acquired out of the batches of a ShareFetch response.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_node::{NodeId, Offset, TopicIdPartition};
use trial_sorted::Sort;
use trial_wire::batch::RECORDS_MAX;
use trial_wire::messages::share_fetch_response::AcquiredRecords;
use trial_wire::{Batch, BatchError, Batches, RecordRef};

use super::Delivery;
use super::acknowledgements::{AcknowledgeType, Acknowledgements};

/// One partition of a ShareFetch response. Its batches may have records that are locked for other members.
#[derive(Clone, Debug)]
pub(super) struct Acquired {
    /// The broker that holds the locks.
    pub node: NodeId,
    partition: TopicIdPartition,
    batches: Batches,
    /// The acquired offsets that are neither handed over nor acknowledged.
    ranges: VecDeque<AcquiredRecords>,
}

impl Acquired {
    pub fn new(
        node: NodeId,
        partition: TopicIdPartition,
        records: Bytes,
        mut ranges: Vec<AcquiredRecords>,
    ) -> Acquired {
        ranges.retain(|range| range.first_offset <= range.last_offset);
        ranges.stable_sort_by_key(|range| range.first_offset);
        Acquired { node, partition, batches: Batches::new(records), ranges: ranges.into() }
    }

    /// Passes the acquired records of the next batch to `each`, and returns true if more may follow. Offsets without
    /// a record go to `unread` as gaps, and those that cannot be decoded are released.
    pub fn take_batch(
        &mut self,
        check_crcs: bool,
        unread: &mut Acknowledgements,
        each: &mut dyn FnMut(Delivery, &RecordRef<'_>),
    ) -> bool {
        let next = if check_crcs { self.batches.next() } else { self.batches.next_trusted() };
        let rest = match next.map(|batch| self.read(&batch?, unread, each)) {
            Some(Ok(())) => return !self.ranges.is_empty(),
            None => AcknowledgeType::Gap,
            Some(Err(_)) => AcknowledgeType::Release,
        };
        self.pass_over(i64::MAX, rest, unread);
        false
    }

    fn read(
        &mut self,
        batch: &Batch,
        unread: &mut Acknowledgements,
        each: &mut dyn FnMut(Delivery, &RecordRef<'_>),
    ) -> Result<(), BatchError> {
        if batch.header().is_control() {
            return Ok(());
        }

        for record in batch.open(RECORDS_MAX)?.iter() {
            let record = record?;
            self.pass_over(record.offset, AcknowledgeType::Gap, unread);
            if let Some(range) = self.ranges.front().filter(|range| range.first_offset == record.offset) {
                let offset = Offset(record.offset);
                each(
                    Delivery { partition: self.partition, offset, delivery_count: range.delivery_count },
                    &record,
                );
                self.drop_first();
            }
        }
        Ok(())
    }

    /// Acknowledges the remaining offsets below `end`.
    fn pass_over(&mut self, end: i64, kind: AcknowledgeType, unread: &mut Acknowledgements) {
        while let Some(range) = self.ranges.front().filter(|range| range.first_offset < end) {
            unread.add((self.partition, Offset(range.first_offset)), kind);
            self.drop_first();
        }
    }

    fn drop_first(&mut self) {
        match self.ranges.front_mut() {
            Some(range) if range.first_offset < range.last_offset => range.first_offset += 1,
            _ => drop(self.ranges.pop_front()),
        }
    }
}
