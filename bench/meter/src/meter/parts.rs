//! Meters a load that several parts share. Each part writes to all partitions, but reads only some.

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_reports::LoadResult;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::ConsumerView;

use super::Meter;

/// Most batches that a part reads come from other parts, so it cannot wait long for their acknowledgements.
const UNMATCHED_READ_TTL: Span = Span::from_secs(2);

/// The number and epoch of the consumer in this part that was last given a partition, by the indexes of its load,
/// group, topic and partition.
pub(super) type Owners = SortedMap<[usize; 4], (u32, Option<i32>)>;

/// The offsets of a partition that one part has seen.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PartitionOffsets {
    load: usize,
    topic: usize,
    index: usize,
    start: Option<i64>,
    end: i64,
    read: Vec<i64>,
}

impl Meter {
    /// Prepares for other parts that write to the same partitions.
    pub fn expect_other_parts(&mut self) {
        self.unmatched_read_ttl = UNMATCHED_READ_TTL;
    }

    /// Stops waiting for reads of the partitions that none of this part's `consumers` owns.
    pub fn leave_to_other_parts(&mut self, consumers: &[ConsumerView]) {
        // An eager rebalance takes all partitions away first. Only the next assignment tells which have moved.
        let current =
            SortedSet::from_iter(consumers.iter().map(|consumer| (consumer.number, consumer.epoch)));
        self.owners.retain(|_, owner| current.contains(owner));

        // A consumer that has not joined may yet get any partition, so those still count as lag.
        let mut joining = SortedSet::new();
        for consumer in consumers {
            let Some(&Some((load, group))) = self.consumers.get(consumer.number as usize) else { continue };
            if consumer.group.is_some() && consumer.epoch.is_none() {
                joining.insert((load, group));
            }
            for tp in consumer.partitions.iter().map(|assigned| &assigned.tp) {
                let Some(&(_, topic)) = self.topics.get(&tp.topic) else { continue };
                self.owners
                    .insert([load, group, topic, tp.partition as usize], (consumer.number, consumer.epoch));
            }
        }

        for (load, metered) in self.loads.iter_mut().enumerate() {
            for (topic, partitions) in metered.partitions.iter_mut().enumerate() {
                for (index, partition) in partitions.iter_mut().enumerate() {
                    for (group, position) in partition.positions.iter_mut().enumerate() {
                        if !joining.contains(&(load, group))
                            && !self.owners.contains_key(&[load, group, topic, index])
                        {
                            *position = partition.end;
                        }
                    }
                    partition.forget_read_batches(0);
                }
            }
        }
    }

    /// Lists the offsets that this part has seen.
    pub fn offsets(&self) -> Vec<PartitionOffsets> {
        let mut all = Vec::new();
        for (load, metered) in self.loads.iter().enumerate() {
            for (topic, partitions) in metered.partitions.iter().enumerate() {
                for (index, seen) in partitions.iter().enumerate() {
                    all.push(PartitionOffsets {
                        load,
                        topic,
                        index,
                        start: seen.start,
                        end: seen.end,
                        read: seen.read.clone(),
                    });
                }
            }
        }
        all
    }

    /// Takes in a part's [`Meter::offsets`], so that [`Meter::lags`] covers all parts.
    pub fn absorb_offsets(&mut self, offsets: &[PartitionOffsets]) {
        for seen in offsets {
            let Some(load) = self.loads.get_mut(seen.load).filter(|load| seen.topic < load.partitions.len())
            else {
                continue;
            };
            let partition = load.partition(seen.topic, seen.index);
            partition.start = partition.start.into_iter().chain(seen.start).min();
            partition.end = partition.end.max(seen.end);

            for ((position, read), seen) in
                partition.positions.iter_mut().zip(&mut partition.read).zip(&seen.read)
            {
                *read = (*read).max(*seen);
                *position = (*read).max(partition.start.unwrap_or(0));
            }
        }
    }

    /// Counts what a part has measured in the current interval.
    pub fn absorb(&mut self, results: &[LoadResult]) {
        results.iter().for_each(|part| self.absorb_partitions(&part.partitions));
        for (load, part) in self.loads.iter_mut().zip(results) {
            let latest = &mut load.latest;
            latest.acked_records += part.acked_records;
            latest.acked_bytes += part.acked_bytes;
            latest.batch_bytes += part.batch_bytes;
            latest.produce.get_or_insert_default().merge(&part.produce);

            let total = &mut load.total;
            total.acked_records += part.acked_records;
            total.acked_bytes += part.acked_bytes;
            total.batches += part.batches;
            total.batch_bytes += part.batch_bytes;
            total.produce.merge(&part.produce);
            total.waiting.merge(&part.waiting);
            for (error, records) in &part.failed {
                *total.failed.entry(error.clone()).or_default() += records;
            }

            for (group, of_part) in total.groups.iter_mut().zip(&part.groups) {
                latest.read_records += of_part.read_records;
                latest.end_to_end.get_or_insert_default().merge(&of_part.end_to_end);
                group.read_records += of_part.read_records;
                group.batch_bytes += of_part.batch_bytes;
                group.end_to_end.merge(&of_part.end_to_end);
            }
        }
    }
}
