//! Tracks producers whose transactions are being verified with the coordinator (KIP-890).

mod inspect;

use trial_node::{ProducerEpoch, ProducerId};
use trial_sorted::SortedMap;

pub use inspect::VerificationView;

/// Identifies one verification of a producer in one log. Guards are never reused while the log is open, so a
/// late response for one transaction cannot verify the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerificationGuard(u64);

/// A producer's first write of a transaction to one log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstWrite {
    /// The batch's first sequence number, or −1 if it has none.
    pub sequence: i32,
    /// True if each of the producer's transactions has its own epoch (transaction version 2).
    pub bumps_epoch: bool,
}

impl FirstWrite {
    /// Describes a write under transaction version 1.
    pub fn at(sequence: i32) -> FirstWrite {
        FirstWrite { sequence, bumps_epoch: false }
    }
}

/// A producer that wants to begin a transaction in the log.
#[derive(Clone, Debug)]
struct Verification {
    guard: VerificationGuard,
    /// The epoch in which the coordinator has confirmed the transaction.
    verified: Option<ProducerEpoch>,
    /// The lowest sequence the producer has tried to start with in `epoch`. Appending a higher one first
    /// would leave this batch permanently out of order.
    lowest_sequence: i32,
    epoch: ProducerEpoch,
    bumps_epoch: bool,
    /// The time verification started, in ms since the Unix epoch.
    since_ms: i64,
}

/// The pending verifications of one log. They are not persisted, so producers are verified again after a
/// restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Verifications {
    by_producer: SortedMap<ProducerId, Verification>,
    last_guard: u64,
}

impl Verifications {
    /// Starts verifying a transaction that begins at `sequence`. A producer that is already being verified
    /// keeps its guard.
    pub(crate) fn begin(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        FirstWrite { sequence, bumps_epoch }: FirstWrite,
        now_ms: i64,
    ) -> VerificationGuard {
        let last_guard = &mut self.last_guard;
        let entry = self.by_producer.entry(producer_id).or_insert_with(|| {
            *last_guard += 1;
            Verification {
                guard: VerificationGuard(*last_guard),
                verified: None,
                lowest_sequence: sequence,
                epoch,
                bumps_epoch,
                since_ms: now_ms,
            }
        });

        if epoch > entry.epoch {
            entry.epoch = epoch;
            entry.bumps_epoch = bumps_epoch;
            entry.lowest_sequence = sequence;
            // Any confirmation applied to the previous epoch.
            entry.verified = None;
        } else if epoch == entry.epoch {
            entry.lowest_sequence = entry.lowest_sequence.min(sequence);
        }
        entry.guard
    }

    /// Marks the transaction as verified, unless the guard is stale. An attempt with a higher epoch does not
    /// stand in the way, because the coordinator may never have issued that epoch.
    pub(crate) fn confirm(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        guard: VerificationGuard,
    ) {
        if let Some(entry) = self.by_producer.get_mut(&producer_id)
            && entry.guard == guard
        {
            entry.verified = entry.verified.max(Some(epoch));
        }
    }

    pub(crate) fn is_verified(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.by_producer.get(&producer_id).is_some_and(|entry| entry.verified == Some(epoch))
    }

    /// Returns the lowest sequence the producer has tried to start with, or `None` if it is not being
    /// verified.
    pub(crate) fn lowest_sequence(&self, producer_id: ProducerId) -> Option<i32> {
        self.by_producer.get(&producer_id).map(|entry| entry.lowest_sequence)
    }

    /// Returns true if the producer is being verified in `epoch` under transaction version 2.
    pub(crate) fn begins_epoch(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.by_producer.get(&producer_id).is_some_and(|entry| entry.bumps_epoch && entry.epoch == epoch)
    }

    /// Clears the producer's verification when a transaction starts or ends.
    pub(crate) fn end(&mut self, producer_id: ProducerId) {
        self.by_producer.remove(&producer_id);
    }

    /// Drops verifications started at or before `since_ms`.
    pub(crate) fn expire(&mut self, since_ms: i64) {
        self.by_producer.retain(|_, entry| entry.since_ms > since_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const P: ProducerId = ProducerId(7);
    const OLD: ProducerEpoch = ProducerEpoch(1);
    const NEW: ProducerEpoch = ProducerEpoch(2);

    #[test]
    fn an_attempt_with_an_epoch_that_was_never_issued_does_not_block_the_producer() {
        let mut verifications = Verifications::default();
        verifications.begin(P, NEW, FirstWrite::at(0), 0);
        let guard = verifications.begin(P, OLD, FirstWrite::at(0), 0);
        verifications.confirm(P, OLD, guard);
        assert!(verifications.is_verified(P, OLD) && !verifications.is_verified(P, NEW));
    }

    #[test]
    fn a_confirmation_for_an_ended_transaction_is_ignored() {
        let mut verifications = Verifications::default();
        let first = verifications.begin(P, OLD, FirstWrite::at(0), 0);
        assert_eq!(verifications.begin(P, OLD, FirstWrite::at(0), 0), first, "a retry");
        verifications.end(P);
        let second = verifications.begin(P, OLD, FirstWrite::at(0), 0);
        verifications.confirm(P, OLD, first);
        assert!(!verifications.is_verified(P, OLD));
        verifications.confirm(P, OLD, second);
        assert!(verifications.is_verified(P, OLD));
        assert!(!verifications.is_verified(P, NEW));
        verifications.begin(P, NEW, FirstWrite::at(0), 0);
        assert!(!verifications.is_verified(P, NEW), "confirmed for the epoch before");
    }

    #[test]
    fn the_lowest_sequence_counts_within_an_epoch() {
        let mut verifications = Verifications::default();
        verifications.begin(P, OLD, FirstWrite::at(5), 0);
        verifications.begin(P, OLD, FirstWrite::at(3), 0);
        verifications.begin(P, OLD, FirstWrite::at(8), 0);
        assert_eq!(verifications.lowest_sequence(P), Some(3));
        verifications.begin(P, NEW, FirstWrite::at(4), 0);
        verifications.begin(P, OLD, FirstWrite::at(0), 0);
        assert_eq!(verifications.lowest_sequence(P), Some(4));
        verifications.expire(0);
        assert_eq!(verifications.lowest_sequence(P), None);
    }
}
