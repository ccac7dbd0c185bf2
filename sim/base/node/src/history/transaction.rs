//! History events for client transactions.

/// Identifies a transaction within a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionId {
    /// The workload's producer, numbered from 0 over the whole run.
    pub producer: u32,
    /// The transaction's number within its producer, from 0. Never reused, even after a restart.
    pub number: u64,
}

/// A step in a transaction's lifecycle. The transaction includes all records sent (`SendInvoked`) between
/// [`TransactionEvent::Begun`] and [`TransactionEvent::Ending`], and any offsets committed with it
/// ([`crate::history::GroupEvent::CommitInvoked`]). A producer has at most one open transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionEvent {
    /// `beginTransaction`.
    Begun {
        /// The transaction.
        id: TransactionId,
        /// The consumer, if any, whose polls between begin and end are part of the transaction.
        consumer: Option<u32>,
    },
    /// `commitTransaction` or `abortTransaction` was called.
    Ending {
        /// The transaction.
        id: TransactionId,
        /// True for commit, false for abort.
        commit: bool,
    },
    /// The transaction is over as far as the client is concerned.
    Ended {
        /// The transaction.
        id: TransactionId,
        /// The outcome.
        outcome: TransactionOutcome,
    },
}

/// A transaction's outcome as known to its client. A crashed client reports none. Its transaction counts as
/// [`TransactionOutcome::Unknown`] if it had requested a commit, and otherwise must never commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// The coordinator confirmed the commit.
    Committed,
    /// The transaction will never commit: the coordinator confirmed the abort, or the client was fenced
    /// before requesting a commit.
    Aborted,
    /// The client requested a commit but never learned the outcome.
    Unknown {
        /// The name of the last Kafka error.
        error: &'static str,
    },
}
