//! Tracks a source's records until they are acknowledged, and finds the offsets that are safe to commit.

use std::collections::VecDeque;

use trial_connect_api::{Acknowledged, SourceOffset, SourceOffsets, SourcePartition};
use trial_node::{Offset, TopicPartition};
use trial_sorted::SortedMap;

/// A token has the index of its record's lane above these bits, and the record's number in the lane below.
const NUMBER_BITS: u32 = 40;

/// The records that the producer has taken.
#[derive(Clone, Debug, Default)]
pub(super) struct Submitted {
    lanes: Vec<Lane>,
    indexes: SortedMap<SourcePartition, usize>,
    /// The lane of the last record. The next one mostly has the same.
    last: usize,
    unacknowledged: usize,
    has_committable: bool,
}

/// The records of one source partition, from the first that is not acknowledged.
#[derive(Clone, Debug)]
struct Lane {
    partition: SourcePartition,
    /// The number of the first entry.
    first: u64,
    entries: VecDeque<Entry>,
    /// The offset of the record before the first entry, unless it has been taken.
    committable: Option<SourceOffset>,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub offset: SourceOffset,
    pub timestamp: Option<i64>,
    pub bytes: usize,
    pub is_acknowledged: bool,
}

impl Submitted {
    /// Returns the token that the next record of `partition` will have.
    pub fn next_token(&mut self, partition: &SourcePartition) -> u64 {
        if self.lanes.get(self.last).is_none_or(|lane| lane.partition != *partition) {
            self.last = *self.indexes.entry(partition.clone()).or_insert(self.lanes.len());
        }
        if self.last == self.lanes.len() {
            let entries = VecDeque::new();
            self.lanes.push(Lane { partition: partition.clone(), first: 0, entries, committable: None });
        }

        let lane = &self.lanes[self.last];
        ((self.last as u64) << NUMBER_BITS) | (lane.first + lane.entries.len() as u64)
    }

    /// Adds the record that got `token`.
    pub fn submit(&mut self, token: u64, entry: Entry) {
        self.lanes[(token >> NUMBER_BITS) as usize].entries.push_back(entry);
        self.unacknowledged += 1;
    }

    /// Marks a record as written, or as given up.
    pub fn acknowledge(&mut self, token: u64, written: Option<(TopicPartition, Offset)>) -> Acknowledged {
        let lane = &mut self.lanes[(token >> NUMBER_BITS) as usize];
        let entry = &mut lane.entries[(token % (1 << NUMBER_BITS) - lane.first) as usize];
        entry.is_acknowledged = true;
        let acknowledged = Acknowledged {
            source_partition: lane.partition.clone(),
            source_offset: entry.offset.clone(),
            timestamp: entry.timestamp,
            bytes: entry.bytes,
            written,
        };

        while let Some(entry) = lane.entries.pop_front_if(|entry| entry.is_acknowledged) {
            lane.first += 1;
            lane.committable = Some(entry.offset);
            self.has_committable = true;
        }
        self.unacknowledged -= 1;
        acknowledged
    }

    pub fn unacknowledged(&self) -> usize {
        self.unacknowledged
    }

    pub fn has_committable(&self) -> bool {
        self.has_committable
    }

    /// Takes the offsets that have become safe since the last call.
    pub fn take_committable(&mut self) -> SourceOffsets {
        self.has_committable = false;
        self.lanes
            .iter_mut()
            .filter_map(|lane| lane.committable.take().map(|offset| (lane.partition.clone(), offset)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_partition_commits_up_to_its_first_unacknowledged_record() {
        let [a, b] = ["a", "b"].map(|table| SourcePartition::new(&json!({ "table": table })));
        let at = |row| SourceOffset::Number("row", row);
        let mut submitted = Submitted::default();
        let tokens = [(&a, 1), (&b, 1), (&a, 2), (&a, 3), (&b, 2)].map(|(partition, row)| {
            let token = submitted.next_token(partition);
            submitted
                .submit(token, Entry { offset: at(row), timestamp: None, bytes: 0, is_acknowledged: false });
            token
        });

        for index in [0, 1, 3, 4] {
            submitted.acknowledge(tokens[index], None);
        }
        assert_eq!(submitted.take_committable(), [(a.clone(), at(1)), (b, at(2))].into());

        submitted.acknowledge(tokens[2], None);
        assert_eq!(submitted.take_committable(), [(a, at(3))].into());
    }
}
