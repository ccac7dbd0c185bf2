//! Checks that every transaction in a log is registered with its coordinator.

use trial_node::view::{BatchView, TransactionState};
use trial_node::{Time, TopicPartition};

use crate::transaction::decisions::{Decisions, LoggedTransaction};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::TransactionRegistered,
    about: "When a transaction's first record in a partition is committed, the coordinator has an open \
            transaction with the same producer epoch that includes that partition. Otherwise the \
            transaction would hang without a marker, or take another transaction's outcome.",
    source: "KIP-890",
};

/// Checks a committed batch that opens a transaction in its partition.
pub(crate) fn check(
    at: Time,
    name: &TopicPartition,
    batch: &BatchView,
    decisions: &Decisions,
    out: &mut Findings,
) {
    let current = decisions.current(batch.producer_id);
    let is_over = |state| {
        matches!(
            state,
            TransactionState::Empty
                | TransactionState::CompleteCommit
                | TransactionState::CompleteAbort
                | TransactionState::Dead
        )
    };
    // Ending a transaction may already have bumped the epoch (KIP-360).
    let of_epoch = |t: &LoggedTransaction| {
        t.state != TransactionState::Ongoing || t.producer_epoch == batch.producer_epoch
    };
    if current.is_some_and(|t| !is_over(t.state) && of_epoch(t) && t.partitions.contains(name)) {
        return;
    }

    let known = current.map_or("its coordinator does not know the producer".to_owned(), |t| {
        format!(
            "its coordinator has {} in state {:?}, epoch {}, with {} partitions",
            t.transactional_id,
            t.state,
            t.producer_epoch,
            t.partitions.len()
        )
    });
    out.about(name, None).report(
        at,
        vec![
            format!(
                "producer {} epoch {} began a transaction in {name} at offset {}, but it is not registered \
                 with the coordinator",
                batch.producer_id, batch.producer_epoch, batch.base_offset
            ),
            known,
        ],
    );
}
