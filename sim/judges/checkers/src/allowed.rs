//! Counts the losses and duplicates that a setting allows. They are explained, but they are not violations.

use trial_node::Offset;
use trial_sorted::{SortedMap, SortedSet};

use crate::OutsideLoss;
use crate::client::History;
use crate::forgotten::ForgottenBatches;

/// Record counts by explanation. An explanation continues the sentence "12 records ...".
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Allowed {
    /// The number of records for each explanation.
    pub counts: SortedMap<String, u64>,
    /// The explanations of records that a reader never got.
    pub unread: SortedSet<String>,
}

/// Records that a reader passed without reading them.
#[derive(Clone, Copy, Debug)]
pub struct MissedRecords<'a> {
    /// The reader's group, if it has one.
    pub group: Option<&'a str>,
    /// Their topic.
    pub topic: &'a str,
    /// Their number.
    pub count: u64,
}

impl Allowed {
    pub(crate) fn count(history: &History, forgotten: &ForgottenBatches, outside: &[OutsideLoss]) -> Allowed {
        let mut allowed = Allowed::default();
        history.readers.explain(history, &mut allowed);
        forgotten.explain(&mut allowed);

        let unpromised =
            history.lost().filter(|(id, ..)| history.sent(*id).is_some_and(|sent| !sent.promised));
        let mut by_acks = [0; 2];
        for (.., offset) in unpromised {
            // With `acks=0`, a producer never learns the offset.
            by_acks[usize::from(offset != Offset::UNKNOWN)] += 1;
        }
        for loss in outside.iter().filter(|loss| loss.acks >= 0) {
            by_acks[usize::from(loss.acks > 0)] += loss.count as usize;
        }
        for (acks, lost) in by_acks.into_iter().enumerate() {
            allowed.add(lost, format!("got lost, which Kafka permits with acks={acks}"));
        }

        allowed.add_unread(
            compacted_unread(history),
            "gave way to newer values before any consumer read them (cleanup.policy=compact)".to_owned(),
        );
        allowed.add(
            retried_copies(history),
            "reached the log again on a retry (enable.idempotence=false)".to_owned(),
        );
        allowed
    }

    pub(crate) fn add_unread(&mut self, records: usize, explanation: String) {
        self.unread.insert(explanation.clone());
        self.add(records, explanation);
    }

    pub(crate) fn add(&mut self, records: usize, explanation: String) {
        if records > 0 {
            *self.counts.entry(explanation).or_default() += records as u64;
        }
    }
}

/// Counts the extra copies that the audit found of records sent without idempotence.
fn retried_copies(history: &History) -> usize {
    let found = history
        .partitions()
        .flat_map(|(slot, _, known)| known.audited.iter().map(move |found| (slot, *found)));
    let copies = found.filter(|(slot, (offset, id))| {
        let sent = id.and_then(|id| history.sent(id));
        sent.is_some_and(|sent| !sent.idempotent && sent.audited() != Some((*slot, *offset)))
    });
    copies.count()
}

/// Counts the superseded records that consumers passed without reading them.
fn compacted_unread(history: &History) -> usize {
    let unread = history.partitions().flat_map(|(.., known)| {
        let passed = known.acked.range(known.removable.below..known.read_to);
        passed.filter(|(offset, _)| known.removable.superseded.contains(offset))
    });
    unread.filter(|(_, id)| !history.may_be_hidden(*id)).count()
}
