//! Checks that a transaction's markers match its coordinator's decision in every partition.

use trial_node::view::BrokerView;
use trial_node::{Time, TopicPartition};
use trial_sorted::SortedMap;

use crate::model::Slot;
use crate::transaction::decisions::{Completed, Decisions};
use crate::transaction::log_transactions::{LogTransactions, Marker, OpenTransaction};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::TransactionMarker,
    about: "In each partition, a transaction ends with one marker that matches the coordinator's decision \
            and partition list. Once the coordinator marks it complete, it is not open in any partition.",
    source: "KIP-98; KIP-890",
};

/// Checks a committed marker that ends a transaction.
pub(crate) fn check_marker(
    at: Time,
    name: &TopicPartition,
    marker: &Marker,
    open: &OpenTransaction,
    decisions: &Decisions,
    out: &mut Findings,
) {
    let kind = |commit: bool| if commit { "commit" } else { "abort" };
    let wrong = match decisions.decided(marker.producer_id, marker.producer_epoch) {
        None => "its coordinator made no decision for that epoch".to_owned(),
        Some(decision) if decision.commit != marker.commit => {
            format!("its coordinator has decided to {}", kind(decision.commit))
        }
        Some(decision) if !decision.partitions.contains(name) => {
            "the partition is not registered with the transaction's coordinator".to_owned()
        }
        Some(_) => return,
    };

    out.about(name, None).report(
        at,
        vec![
            format!(
                "{name} offset {}: the transaction of producer {} (epoch {}, first offset {}) ends with an \
                 unexpected {} marker of epoch {}",
                marker.offset,
                marker.producer_id,
                open.producer_epoch,
                open.first_offset,
                kind(marker.commit),
                marker.producer_epoch
            ),
            wrong,
        ],
    );
}

/// Checks that transactions logged as complete are no longer open in any partition. Those of a topic that
/// `coordinator` knows to be deleted get no marker.
pub(crate) fn check_completed(
    at: Time,
    coordinator: &dyn BrokerView,
    completed: &[Completed],
    committed: &SortedMap<Slot, LogTransactions>,
    out: &mut Findings,
) {
    for Completed { producer_id, partitions } in completed {
        for tp in partitions {
            let mut folds = committed.values().filter(|fold| fold.is(tp));
            if let Some(open) =
                folds.find_map(|fold| fold.open(*producer_id).filter(|_| fold.exists(coordinator)))
            {
                out.about(tp, None).report(
                    at,
                    vec![
                        format!("the coordinator of producer {producer_id} marked its transaction complete"),
                        format!("it is still open in {tp} since offset {}", open.first_offset),
                    ],
                );
            }
        }
    }
}
