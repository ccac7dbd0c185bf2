//! Lists acknowledged records that are missing from the log.

use trial_node::{Offset, RecordId, TopicPartition};

use crate::client::History;

/// A range of lost records from one producer, acknowledged at consecutive offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRange {
    /// The first lost record.
    pub first: RecordId,
    /// The number of records. Their sequence numbers are consecutive.
    pub count: u64,
    /// The partition they were written to.
    pub tp: TopicPartition,
    /// The offset of the first record; unknown with `acks=0`.
    pub offset: Offset,
}

/// Lists the records missing from fully audited partitions, ordered by producer and sequence.
pub(crate) fn lost(history: &History) -> Vec<LostRange> {
    let mut list: Vec<LostRange> = Vec::new();
    for (id, tp, offset) in history.lost() {
        if let Some(last) = list.last_mut()
            && (last.first.producer, &last.tp) == (id.producer, tp)
            && last.first.sequence + last.count == id.sequence
            && (last.offset + last.count as i64 == offset || offset == Offset::UNKNOWN)
        {
            last.count += 1;
        } else {
            list.push(LostRange { first: id, count: 1, tp: tp.clone(), offset });
        }
    }
    list
}
