//! Shows a producer's state to observers.

use trial_node::{Offset, ProducerId};

use super::{BatchMetadata, ProducerStateManager};
use crate::verification::VerificationView;

/// All that a log knows about a producer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProducerView {
    /// The result of its appends.
    pub written: Option<WrittenView>,
    /// Its attempt to begin a transaction.
    pub verification: Option<VerificationView>,
}

/// The state that a producer's batches and markers have left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenView {
    /// The latest epoch.
    pub epoch: i16,
    /// The latest batches of that epoch, oldest first.
    pub batches: Vec<CachedBatch>,
    /// The coordinator epoch of the last marker, or −1.
    pub coordinator_epoch: i32,
    /// The first offset of the open transaction.
    pub open_since: Option<Offset>,
}

/// A batch whose retry the log would recognize.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CachedBatch {
    /// The sequence numbers of its first and last record.
    pub sequences: (i32, i32),
    /// The offset of its first record.
    pub first_offset: Offset,
}

impl ProducerStateManager {
    pub(crate) fn view(&self, producer_id: ProducerId) -> ProducerView {
        let cached = |batch: &BatchMetadata| CachedBatch {
            sequences: (batch.first_sequence(), batch.last_sequence),
            first_offset: batch.first_offset(),
        };
        let written = self.producers.get(&producer_id).map(|entry| WrittenView {
            epoch: entry.epoch.0,
            batches: entry.batches().iter().map(cached).collect(),
            coordinator_epoch: entry.coordinator_epoch,
            open_since: entry.current_txn_first_offset,
        });
        ProducerView { written, verification: self.verifications.view(producer_id) }
    }
}
