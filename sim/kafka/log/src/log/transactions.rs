//! Transaction support in the log: producer verification and queries for open and aborted transactions.

use trial_node::view::{AbortedTransactionView, LogRecordView, OpenTransactionView};
use trial_node::{Disk, DiskError, Now, Offset, ProducerEpoch, ProducerId};

use super::{ProducerDescription, UnifiedLog};
use crate::record_views;
use crate::verification::{FirstWrite, VerificationGuard};

impl UnifiedLog {
    /// Starts verifying a producer that wants to begin a transaction with `write` (KIP-890).
    /// Returns a guard to hold while asking the coordinator, or `None` if the transaction is already open.
    /// `now_ms` is wall-clock time.
    pub fn begin_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        write: FirstWrite,
        now_ms: i64,
    ) -> Option<VerificationGuard> {
        self.producers.begin_verification(producer_id, epoch, write, now_ms)
    }

    /// Returns true if the log has seen a later epoch of the producer.
    pub fn is_fenced(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.producers.producers().get(&producer_id).is_some_and(|entry| epoch < entry.epoch)
    }

    /// Records that the coordinator verified the transaction. Has no effect if the producer has started or
    /// ended a transaction in this log since `guard` was issued.
    pub fn confirm_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        guard: VerificationGuard,
    ) {
        self.producers.confirm_verification(producer_id, epoch, guard);
    }

    /// Calls `each` for every open transaction, in producer id order.
    pub fn open_transactions(&self, each: &mut dyn FnMut(OpenTransactionView)) {
        self.producers.open_transactions(each);
    }

    /// Returns true if a transaction that began before the log start holds the last stable offset back.
    pub fn is_unstable_before_start(&self) -> bool {
        self.producers.first_unstable_offset().is_some_and(|first| first < self.log_start_offset)
    }

    /// Calls `each` for every known producer, in id order.
    pub fn producers(&self, each: &mut dyn FnMut(ProducerDescription)) {
        self.producers.describe(each);
    }

    /// Shows an observer all that the log knows about a producer.
    pub fn producer_view(&self, producer_id: ProducerId) -> crate::ProducerView {
        self.producers.view(producer_id)
    }

    /// Counts the known producers.
    pub fn producer_id_count(&self) -> usize {
        self.producers.producers().len()
    }

    /// Removes producers that have been idle for `producer.id.expiration.ms` and have no open transaction.
    /// Returns true if there were any.
    pub fn remove_expired_producers(&mut self, now: Now) -> bool {
        self.producers.remove_expired(now.wall_ms, Some(now.mono), &self.config)
    }

    /// Calls `each` for every aborted transaction that overlaps `from..to`, in marker order.
    pub fn aborted_transactions(
        &self,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) {
        for segment in &self.segments[self.segment_of(from)..] {
            if segment.txn_index().collect(from, to, each) {
                return;
            }
        }
    }

    /// Calls `each` in order for every record at or after `from`, including control records. For observers.
    ///
    /// # Errors
    /// Fails on a disk error, or with [`DiskError::Corrupt`] if a batch cannot be decoded.
    pub fn records(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Result<(), DiskError> {
        if from >= self.log_end_offset {
            return Ok(());
        }
        let walked =
            self.for_each_recent_header(disk, from, |_, batch| Ok(record_views(&batch()?, from, each)?));
        self.up_to_damage(walked)
    }
}
