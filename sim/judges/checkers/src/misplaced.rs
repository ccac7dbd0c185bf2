//! Finds the records that the log holds twice or out of order, whether or not the settings allow it.

use trial_node::{RecordId, TopicPartition};
use trial_sorted::SortedMap;

use crate::Checkers;

/// The misplaced records that the audit found in one partition, in log order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Misplaced {
    /// One entry for each copy after the first.
    pub duplicated: Vec<RecordId>,
    /// The records at which the log steps back in their producer's send order.
    pub out_of_order: Vec<RecordId>,
}

impl Checkers {
    /// Lists the misplaced records of each partition.
    pub fn misplaced(&self) -> impl Iterator<Item = (&TopicPartition, Misplaced)> {
        self.history.partitions().map(|(slot, tp, known)| {
            let mut found = Misplaced::default();
            let mut previous = SortedMap::new();
            for (offset, id) in known.audited.iter().filter_map(|(offset, id)| Some((*offset, (*id)?))) {
                if self.history.sent(id).is_some_and(|sent| sent.audited() != Some((slot, offset))) {
                    found.duplicated.push(id);
                }
                if previous.insert(id.producer, id.sequence).is_some_and(|before| before > id.sequence) {
                    found.out_of_order.push(id);
                }
            }
            (tp, found)
        })
    }
}
