//! The state behind Kafka's metrics of share groups on a partition leader.

use trial_node::{Offset, TopicIdPartition};
use trial_wire::{StrBytes, TopicName};

use crate::Broker;

/// The share gauges that a broker has once.
#[derive(Clone, Copy, Debug)]
pub struct ShareGauges {
    /// Share sessions.
    pub sessions: usize,
    /// The partitions of all sessions together.
    pub session_partitions: usize,
    /// Sessions that ended with their connection, since the broker started.
    pub evictions: u64,
    /// Records that members have acknowledged since then, by acknowledge type.
    pub acknowledged: [u64; 5],
}

/// The gauges of one group on one partition.
#[derive(Clone, Copy, Debug)]
pub struct SharePartitionGauges<'a> {
    /// The share group.
    pub group: &'a StrBytes,
    /// The partition.
    pub id: TopicIdPartition,
    /// The topic's name.
    pub topic: &'a TopicName,
    /// All records below this offset are finished.
    pub start_offset: Offset,
    /// The records from there to the last that was acquired. They count against the limit on locks.
    pub in_flight_records: i64,
    /// The batches that those records form.
    pub in_flight_batches: usize,
    /// Those of the records that a member holds.
    pub locked_records: i64,
    /// Those of the records that are finished.
    pub delivery_complete_count: i64,
    /// Records whose lock has expired since the partition was loaded.
    pub expired_locks: u64,
}

/// A broker's writes to one group's dead letter queue.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeadLetterCounts {
    /// Dead letters that were written.
    pub records: u64,
    /// Attempts to write a range of them.
    pub produces: u64,
    /// Ranges whose write failed for good.
    pub failed_produces: u64,
}

impl Broker {
    /// Reads the share gauges that the broker has once.
    pub fn share_gauges(&self) -> ShareGauges {
        let shares = &self.shares;
        ShareGauges {
            sessions: shares.sessions.len(),
            session_partitions: shares.sessions.partition_count(),
            evictions: shares.evictions,
            acknowledged: shares.acknowledged,
        }
    }

    /// Reads the gauges of every share partition that is loaded and not fenced.
    pub fn share_partition_gauges(&self) -> impl Iterator<Item = SharePartitionGauges<'_>> {
        self.shares.current.values().filter_map(|id| {
            let hosted = &self.shares.hosted[id];
            let partition = hosted.partition.as_ref()?;
            Some(SharePartitionGauges {
                group: &hosted.group,
                id: hosted.tp,
                topic: &hosted.topic,
                start_offset: Offset(partition.start_offset()),
                in_flight_records: partition.in_flight_records(),
                in_flight_batches: partition.in_flight_batches(),
                locked_records: partition.locked_records(),
                delivery_complete_count: partition.delivery_complete_count(),
                expired_locks: hosted.expired_locks,
            })
        })
    }

    /// Reads the counts of every group for which the broker has tried to write dead letters.
    pub fn dead_letter_gauges(&self) -> impl Iterator<Item = (&StrBytes, DeadLetterCounts)> {
        self.shares.dead_letters.counts.iter().map(|(group, counts)| (group, *counts))
    }
}
