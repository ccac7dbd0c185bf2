//! Converts transaction states to and from their Kafka names and ids.

use trial_node::view::TransactionState;

/// All states, ordered by id.
const ALL: [TransactionState; 8] = [
    TransactionState::Empty,
    TransactionState::Ongoing,
    TransactionState::PrepareCommit,
    TransactionState::PrepareAbort,
    TransactionState::CompleteCommit,
    TransactionState::CompleteAbort,
    TransactionState::Dead,
    TransactionState::PrepareEpochFence,
];

/// Looks up a state by its id in the log (KIP-98).
pub(super) fn from_id(id: i8) -> Option<TransactionState> {
    ALL.into_iter().find(|state| *state as i8 == id)
}

/// Looks up a state by the name used in ListTransactions filters (KIP-664).
pub(super) fn from_name(name: &str) -> Option<TransactionState> {
    ALL.into_iter().find(|state| self::name(*state) == name)
}

/// The state's name in DescribeTransactions (KIP-664).
pub(super) fn name(state: TransactionState) -> &'static str {
    match state {
        TransactionState::Empty => "Empty",
        TransactionState::Ongoing => "Ongoing",
        TransactionState::PrepareCommit => "PrepareCommit",
        TransactionState::PrepareAbort => "PrepareAbort",
        TransactionState::CompleteCommit => "CompleteCommit",
        TransactionState::CompleteAbort => "CompleteAbort",
        TransactionState::Dead => "Dead",
        TransactionState::PrepareEpochFence => "PrepareEpochFence",
    }
}

/// Returns true if the outcome is decided and only the markers remain to be written.
pub(super) fn is_prepared(state: TransactionState) -> bool {
    matches!(state, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
}
