//! Shows a pending verification to observers.

use trial_node::ProducerId;

use super::{VerificationGuard, Verifications};

/// A producer's attempt to begin a transaction in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationView {
    /// The guard that a confirmation must carry.
    pub guard: VerificationGuard,
    /// The epoch that the coordinator has confirmed.
    pub verified: Option<i16>,
    /// The highest epoch tried.
    pub epoch: i16,
    /// The lowest sequence tried in that epoch.
    pub lowest_sequence: i32,
    /// True if that epoch was tried under transaction version 2.
    pub bumps_epoch: bool,
}

impl Verifications {
    pub(crate) fn view(&self, producer_id: ProducerId) -> Option<VerificationView> {
        self.by_producer.get(&producer_id).map(|entry| VerificationView {
            guard: entry.guard,
            verified: entry.verified.map(|epoch| epoch.0),
            epoch: entry.epoch.0,
            lowest_sequence: entry.lowest_sequence,
            bumps_epoch: entry.bumps_epoch,
        })
    }
}
