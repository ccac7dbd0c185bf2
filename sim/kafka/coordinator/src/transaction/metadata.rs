//! The state of a transactional id and its transitions.
//!
//! Transitions are pure: each returns the next state to write to the log.

use trial_node::view::TransactionState;
use trial_node::{ProducerEpoch, ProducerId, TopicPartition};
use trial_sorted::SortedSet;

use super::record::TransactionLogValue;

pub(super) const NO_EPOCH: ProducerEpoch = ProducerEpoch(-1);

/// The highest epoch given to a producer. The next one is reserved for fencing.
pub(super) const LAST_EPOCH: ProducerEpoch = ProducerEpoch(i16::MAX - 1);

/// A transactional id's metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TransactionMetadata {
    /// The persisted fields.
    pub log: TransactionLogValue,
    /// The previous epoch, if the producer may retry with it (KIP-360). Not persisted, so after a failover
    /// such a retry is fenced, as in Kafka.
    pub last_producer_epoch: ProducerEpoch,
}

/// A producer id and epoch, as sent in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProducerIdAndEpoch {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
}

/// The result of bumping the epoch for InitProducerId.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextEpoch {
    /// The epoch to return and the one before it.
    Of(ProducerEpoch, ProducerEpoch),
    /// The producer id has no epochs left.
    Exhausted,
    /// The producer has been replaced.
    Fenced,
}

impl TransactionMetadata {
    /// Builds the state from a log record.
    pub fn logged(log: TransactionLogValue) -> TransactionMetadata {
        TransactionMetadata { log, last_producer_epoch: NO_EPOCH }
    }

    /// Creates the state of a new transactional id.
    pub fn new(producer_id: ProducerId, timeout_ms: i32, now_ms: i64) -> TransactionMetadata {
        TransactionMetadata::logged(TransactionLogValue {
            producer_id,
            previous_producer_id: ProducerId::NONE,
            next_producer_id: ProducerId::NONE,
            producer_epoch: ProducerEpoch(0),
            timeout_ms,
            state: TransactionState::Empty,
            partitions: SortedSet::new(),
            last_update_ms: now_ms,
            start_ms: -1,
            client_transaction_version: 0,
        })
    }

    /// Returns true if the client used transaction version 2 for this transaction (KIP-890).
    pub fn bumps_epoch(&self) -> bool {
        self.log.client_transaction_version >= 2
    }

    /// Returns true if this producer id has no epochs left.
    pub fn is_exhausted(&self) -> bool {
        self.log.producer_epoch >= LAST_EPOCH
    }

    /// Returns true if the producer id in `expected` belongs to this transactional id (KIP-360).
    /// [`TransactionMetadata::next_epoch`] checks the epoch.
    pub fn accepts_producer_id(&self, expected: ProducerIdAndEpoch) -> bool {
        // Accept the previous id too, since the response with the new one may have been lost.
        expected.producer_id == self.log.producer_id
            || expected.producer_id == self.log.previous_producer_id && expected.producer_epoch >= LAST_EPOCH
    }

    /// Chooses the epoch for an InitProducerId when no transaction is open.
    pub fn next_epoch(&self, expected: Option<ProducerIdAndEpoch>) -> NextEpoch {
        let current = self.log.producer_epoch;
        let next = ProducerEpoch(current.0.saturating_add(1));
        match expected.map(|expected| expected.producer_epoch) {
            None if self.is_exhausted() => NextEpoch::Exhausted,
            None => NextEpoch::Of(next, NO_EPOCH),
            Some(expected) if expected == current && self.is_exhausted() => NextEpoch::Exhausted,
            Some(expected) if expected == current => NextEpoch::Of(next, current),
            // A retry. Any new producer in between would have cleared the last epoch.
            Some(expected) if expected == self.last_producer_epoch => {
                NextEpoch::Of(current, self.last_producer_epoch)
            }
            Some(_) => NextEpoch::Fenced,
        }
    }

    /// Sets a new epoch for InitProducerId.
    pub fn with_epoch(
        &self,
        (epoch, last): (ProducerEpoch, ProducerEpoch),
        timeout_ms: i32,
        now_ms: i64,
    ) -> TransactionMetadata {
        let log = TransactionLogValue {
            producer_epoch: epoch,
            previous_producer_id: self.log.producer_id,
            ..self.emptied(timeout_ms, now_ms)
        };
        TransactionMetadata { log, last_producer_epoch: last }
    }

    /// Sets a new producer id for InitProducerId. `is_known` means the producer sent its epoch and may retry.
    pub fn with_producer_id(
        &self,
        producer_id: ProducerId,
        is_known: bool,
        timeout_ms: i32,
        now_ms: i64,
    ) -> TransactionMetadata {
        let log = TransactionLogValue {
            producer_id,
            previous_producer_id: self.log.producer_id,
            producer_epoch: ProducerEpoch(0),
            ..self.emptied(timeout_ms, now_ms)
        };
        let last_producer_epoch = if is_known { self.log.producer_epoch } else { NO_EPOCH };
        TransactionMetadata { log, last_producer_epoch }
    }

    fn emptied(&self, timeout_ms: i32, now_ms: i64) -> TransactionLogValue {
        TransactionLogValue {
            producer_id: self.log.producer_id,
            previous_producer_id: self.log.previous_producer_id,
            next_producer_id: ProducerId::NONE,
            producer_epoch: self.log.producer_epoch,
            timeout_ms,
            state: TransactionState::Empty,
            partitions: SortedSet::new(),
            last_update_ms: now_ms,
            start_ms: -1,
            client_transaction_version: self.log.client_transaction_version,
        }
    }

    /// Adds partitions, starting a transaction if none is open.
    pub fn with_partitions(
        &self,
        added: impl IntoIterator<Item = TopicPartition>,
        client_transaction_version: i16,
        now_ms: i64,
    ) -> TransactionMetadata {
        let mut next = self.clone();
        if self.log.state != TransactionState::Ongoing {
            next.log.start_ms = now_ms;
        }
        next.log.state = TransactionState::Ongoing;
        next.log.partitions.extend(added);
        next.log.last_update_ms = now_ms;
        next.log.client_transaction_version = client_transaction_version;
        next
    }

    /// Prepares to commit or abort.
    ///
    /// Transaction version 2 bumps the epoch so that delayed writes cannot join a later transaction
    /// (KIP-890). If the epochs are exhausted, `next_producer_id` takes over on completion.
    pub fn decided(
        &self,
        commit: bool,
        client_transaction_version: i16,
        next_producer_id: ProducerId,
        now_ms: i64,
    ) -> TransactionMetadata {
        let mut next = self.clone();
        next.log.state =
            if commit { TransactionState::PrepareCommit } else { TransactionState::PrepareAbort };
        if client_transaction_version >= 2 {
            next.log.producer_epoch = ProducerEpoch(self.log.producer_epoch.0.saturating_add(1));
            next.last_producer_epoch = self.log.producer_epoch;
        }
        next.log.next_producer_id = next_producer_id;
        if self.log.state != TransactionState::Ongoing {
            // An aborted transaction with no partitions starts and ends here.
            next.log.start_ms = now_ms;
        }
        next.log.last_update_ms = now_ms;
        next.log.client_transaction_version = client_transaction_version;
        next
    }

    /// Prepares to abort the transaction of a replaced or timed-out producer, using a new epoch to fence it.
    /// The epoch is bumped only once, even in transaction version 2 (KAFKA-19367).
    pub fn fenced(
        &self,
        transaction_version: i16,
        next_producer_id: ProducerId,
        now_ms: i64,
    ) -> TransactionMetadata {
        let mut next = self.decided(false, transaction_version, next_producer_id, now_ms);
        if transaction_version < 2 {
            next.log.producer_epoch = ProducerEpoch(self.log.producer_epoch.0.saturating_add(1));
            next.last_producer_epoch = NO_EPOCH;
        }
        next
    }

    /// Completes the transaction after all markers are written.
    pub fn completed(&self, now_ms: i64) -> TransactionMetadata {
        let mut next = self.clone();
        next.log.state = match self.log.state {
            TransactionState::PrepareCommit => TransactionState::CompleteCommit,
            TransactionState::PrepareAbort => TransactionState::CompleteAbort,
            other => panic!("a transaction in state {other:?} has no markers"),
        };
        next.log.partitions = SortedSet::new();
        next.log.last_update_ms = now_ms;
        let after = self.after_completion();
        next.log.producer_id = after.producer_id;
        next.log.producer_epoch = after.producer_epoch;
        next.log.previous_producer_id = self.log.producer_id;
        next.log.next_producer_id = ProducerId::NONE;
        // Keep `last_producer_epoch`: a producer that missed the response may reinitialize with it.
        next
    }

    /// The producer id and epoch for the next transaction.
    pub fn after_completion(&self) -> ProducerIdAndEpoch {
        if self.log.next_producer_id == ProducerId::NONE {
            let TransactionLogValue { producer_id, producer_epoch, .. } = self.log;
            return ProducerIdAndEpoch { producer_id, producer_epoch };
        }
        ProducerIdAndEpoch { producer_id: self.log.next_producer_id, producer_epoch: ProducerEpoch(0) }
    }
}
