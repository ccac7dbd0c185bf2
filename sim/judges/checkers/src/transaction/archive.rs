//! Keeps the decisions of earlier epochs in swap space. Under transaction version 2, each transaction has an epoch.
//!
//! A search is slow, but only a stray marker needs one.

use bytes::{Buf, BufMut, BytesMut};
use trial_log::{FixedSize, PagedList};
use trial_node::{ProducerEpoch, ProducerId, Swap, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use super::decisions::Decision;

#[derive(Clone, Debug, Default)]
pub(super) struct DecisionArchive {
    /// For each decision, a row per partition and then one without a partition.
    rows: PagedList<Row>,
    numbers: SortedMap<TopicPartition, u32>,
}

#[derive(Clone, Copy, Debug)]
struct Row {
    id: ProducerId,
    epoch: ProducerEpoch,
    commit: bool,
    partition: Option<u32>,
}

impl DecisionArchive {
    pub(super) fn add(&mut self, (id, epoch): (ProducerId, ProducerEpoch), decision: &Decision, swap: &Swap) {
        self.rows.swap_to(Some(swap));
        let row = |partition| Row { id, epoch, commit: decision.commit, partition };

        for tp in &decision.partitions {
            let next = self.numbers.len() as u32;
            self.rows.push(row(Some(*self.numbers.entry(tp.clone()).or_insert(next))));
        }
        self.rows.push(row(None));
    }

    /// Returns the decision that was last added for a producer id and epoch.
    pub(super) fn find(&self, producer: (ProducerId, ProducerEpoch)) -> Option<Decision> {
        let mut rows = self.rows.iter().rev();
        let commit = rows.find(|row| (row.id, row.epoch) == producer)?.commit;

        let numbers = SortedSet::from_iter(rows.map_while(|row| row.partition));
        let partitions = self.numbers.iter().filter(|(_, number)| numbers.contains(*number));
        Some(Decision { commit, partitions: partitions.map(|(tp, _)| tp.clone()).collect() })
    }
}

impl FixedSize for Row {
    const SIZE: usize = 15;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.id.0);
        out.put_i16(self.epoch.0);
        out.put_u8(self.commit.into());
        out.put_u32(self.partition.map_or(0, |number| number + 1));
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Some(Row {
            id: ProducerId(bytes.get_i64()),
            epoch: ProducerEpoch(bytes.get_i16()),
            commit: bytes.get_u8() != 0,
            partition: bytes.get_u32().checked_sub(1),
        })
    }
}
