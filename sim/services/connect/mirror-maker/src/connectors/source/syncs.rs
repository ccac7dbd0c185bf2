//! Decides which copied records get an offset sync, and writes those.

use std::collections::VecDeque;

use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerRecord, SendError};
use trial_node::{Io, Now, Offset, TopicPartition};
use trial_wire::TopicName;

use crate::OffsetSync;

/// The most syncs that may be unacknowledged. Beyond it, a partition's newer sync replaces its waiting one.
const OUTSTANDING_MAX: usize = 10;

/// The offsets of a record on the source and on the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Offsets {
    pub upstream: Offset,
    pub downstream: Offset,
}

#[derive(Clone, Debug, Default)]
struct PartitionSyncs {
    partition: TopicPartition,
    previous: Option<Offsets>,
    /// The downstream offset of the last record that needed a sync.
    synced: Offset,
    /// The sync of the last record, if it can wait for the task's next commit.
    delayed: Option<Offsets>,
    pending: Option<Offsets>,
}

impl PartitionSyncs {
    /// Notes a copied record. Returns true if it is the first, follows a gap, or is too far from the last sync.
    fn needs_sync(&mut self, copy: Offsets, offset_lag_max: i64) -> bool {
        let is_needed = self.previous.replace(copy).is_none_or(|previous| {
            copy.downstream - self.synced > offset_lag_max
                || copy.upstream - previous.upstream != 1
                || copy.downstream < previous.downstream
        });
        if is_needed {
            self.synced = copy.downstream;
        }
        self.delayed = (!is_needed).then_some(copy);
        is_needed
    }
}

#[derive(Clone, Debug)]
pub(super) struct SyncWriter {
    pub producer: Producer,
    topic: TopicSlot,
    offset_lag_max: i64,
    partitions: Vec<PartitionSyncs>,
    /// The partitions that have a pending sync, the oldest first.
    waiting: VecDeque<usize>,
    /// The syncs for which the producer has no room or metadata yet. They count as outstanding.
    unsent: VecDeque<OffsetSync>,
    outstanding: usize,
}

impl SyncWriter {
    pub fn new(
        mut producer: Producer,
        topic: &TopicName,
        partitions: &[TopicPartition],
        offset_lag_max: i64,
    ) -> SyncWriter {
        let state = |partition: &TopicPartition| PartitionSyncs {
            partition: partition.clone(),
            ..Default::default()
        };
        SyncWriter {
            topic: producer.topic(topic),
            producer,
            offset_lag_max,
            partitions: partitions.iter().map(state).collect(),
            waiting: VecDeque::new(),
            unsent: VecDeque::new(),
            outstanding: 0,
        }
    }

    /// Hears that a record of the partition with this index has been copied.
    pub fn copied(&mut self, index: usize, copy: Offsets) {
        if self.partitions[index].needs_sync(copy, self.offset_lag_max) {
            self.queue(index, copy);
        }
        self.release();
    }

    /// Syncs the last record of each partition, so that a group at its end gets an exact offset.
    pub fn commit(&mut self) {
        for index in 0..self.partitions.len() {
            if let Some(copy) = self.partitions[index].delayed.take() {
                self.queue(index, copy);
            }
        }
        self.release();
    }

    /// Returns true if [`SyncWriter::poll`] has syncs to send.
    pub fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    pub fn has_outstanding(&self) -> bool {
        self.outstanding > 0
    }

    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(sync) = self.unsent.front() {
            let (key, value) = (sync.key(), sync.value());
            let record = ProducerRecord {
                timestamp: now.wall_ms,
                key: Some(&key),
                value: Some(&value),
                partition: Some(0),
                headers: &[],
                token: 0,
            };
            match self.producer.send(now, io, self.topic, &record) {
                Ok(()) => {}
                Err(SendError::Failed(_)) => self.outstanding -= 1,
                Err(SendError::NoMetadata | SendError::BufferFull) => break,
            }
            self.unsent.pop_front();
        }

        // A sync that fails is not written again.
        self.producer.poll(now, io);
        self.outstanding -= self.producer.deliveries().map(|report| report.tokens.len()).sum::<usize>();
    }

    fn queue(&mut self, index: usize, copy: Offsets) {
        if self.partitions[index].pending.replace(copy).is_none() {
            self.waiting.push_back(index);
        }
    }

    fn release(&mut self) {
        while self.outstanding < OUTSTANDING_MAX
            && let Some(index) = self.waiting.pop_front()
            && let Some(Offsets { upstream, downstream }) = self.partitions[index].pending.take()
        {
            self.unsent.push_back(OffsetSync {
                partition: self.partitions[index].partition.clone(),
                upstream,
                downstream,
            });
            self.outstanding += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn synced(copies: impl IntoIterator<Item = (i64, i64)>, offset_lag_max: i64) -> Vec<i64> {
        let mut state = PartitionSyncs::default();
        let copies =
            copies.into_iter().map(|(up, down)| Offsets { upstream: Offset(up), downstream: Offset(down) });
        copies.filter(|copy| state.needs_sync(*copy, offset_lag_max)).map(|copy| copy.upstream.0).collect()
    }

    #[test]
    fn offset_lag_max_records_lie_between_two_syncs() {
        assert_eq!(synced((0..250).map(|offset| (offset, offset)), 100), [0, 101, 202]);
        assert_eq!(synced((0..3).map(|offset| (offset, offset)), 0), [0, 1, 2]);
    }

    #[test]
    fn a_gap_upstream_and_a_truncation_downstream_each_get_a_sync() {
        assert_eq!(synced([(5, 0), (6, 1), (8, 2), (9, 3), (10, 1), (11, 2)], 100), [5, 8, 10]);
    }
}
