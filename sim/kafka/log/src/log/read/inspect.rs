//! Shows observers what a read could return.

use std::ops::ControlFlow;

use trial_node::view::AbortedTransactionView;
use trial_node::{Disk, LeaderEpoch, Offset};
use trial_wire::Header;

use crate::{LogReadError, UnifiedLog};

impl UnifiedLog {
    /// Calls `each` with the batches that end at or after `from`, and the base offsets of their segments.
    ///
    /// # Errors
    /// Fails if a header cannot be read.
    pub fn scan_headers(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(Header, Offset) -> ControlFlow<()>,
    ) -> Result<(), LogReadError> {
        for segment in self.segments.iter().filter(|segment| segment.next_offset() > from) {
            let Some((mut position, _)) = segment.find(disk, from)? else { continue };
            while position < segment.size() {
                let header = segment.header_at(disk, position)?;
                if each(header, segment.base_offset()).is_break() {
                    return Ok(());
                }
                position += header.size as u32;
            }
        }
        Ok(())
    }

    /// The leader epochs with their first offsets, oldest first.
    pub fn epoch_start_offsets(&self) -> impl Iterator<Item = (LeaderEpoch, Offset)> {
        self.epochs.entries().iter().map(|entry| (entry.epoch, entry.start_offset))
    }

    /// Every entry of the transaction indexes, in marker order.
    pub fn indexed_aborts(&self) -> impl Iterator<Item = AbortedTransactionView> {
        self.segments.iter().flat_map(|segment| segment.txn_index().entries().iter()).map(|txn| {
            AbortedTransactionView {
                producer_id: txn.producer_id,
                first_offset: txn.first_offset,
                last_offset: txn.last_offset,
            }
        })
    }
}
