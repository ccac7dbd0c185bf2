//! Checks that transactions are atomic: either all of their records are visible or none are.

use trial_node::Time;

use crate::cause::Scope;
use crate::client::transactions::State;
use crate::client::{EventKinds, History, harm};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::TornTransaction,
    about: "At the end of the run, either all or none of a transaction's records are visible with \
            read_committed, whether or not the client learned the outcome.",
    source: "KIP-98, atomic writes to several partitions",
};

#[derive(Clone, Default)]
pub(crate) struct TornTransaction;

impl ClientProperty for TornTransaction {
    fn concerns(&self) -> EventKinds {
        EventKinds::NONE
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        for transaction in history.transactions().all() {
            // Aborted transactions are left to the `aborted-read` checker.
            if !matches!(transaction.state, State::Committed | State::Unknown | State::Committing) {
                continue;
            }

            let mut there = Vec::new();
            let mut missing = Vec::new();
            for id in &transaction.sent {
                let Some(sent) = history.sent(*id).filter(|sent| !sent.refused) else { continue };
                let audited = |slot| history.is_audited(history.partition(slot).0);
                match (sent.audited(), sent.acked()) {
                    (Some(_), _) => there.push(id),
                    // A record only counts as missing if the audit read its partition to the end.
                    (None, Some((slot, offset))) if audited(slot) => {
                        // Compaction may have legitimately removed the record.
                        if !history.partition(slot).1.removable.has(offset) {
                            missing.push(*id);
                        }
                    }
                    (None, _) => {}
                }
            }

            if let (Some(first), Some(absent)) = (there.first(), missing.first()) {
                // Without a known outcome, the visible records may be the wrong ones.
                let wrong = if transaction.is_committed() { &missing } else { &transaction.sent };
                let (parts, done_by) = harm::of_records(wrong, history, &out.causes);
                out.done_by(done_by).report_in(
                    Scope::Work(&parts),
                    at,
                    vec![
                        format!(
                            "transaction {} of producer {}: {} of its records can be read, {} cannot",
                            transaction.id.number,
                            transaction.id.producer,
                            there.len(),
                            missing.len()
                        ),
                        format!("record {} can be read, record {} cannot", first.sequence, absent.sequence),
                    ],
                );
            }
        }
    }
}
