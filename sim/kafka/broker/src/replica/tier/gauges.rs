//! The figures behind Kafka's metrics of tiered storage.

use trial_sorted::SortedMap;
use trial_wire::Uuid;

use super::record::SegmentState;
use crate::Broker;

/// The work on one topic since the broker started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteCounts {
    /// Attempts to upload a segment.
    pub copies: u64,
    /// Those that the store failed.
    pub failed_copies: u64,
    /// The size of the uploaded segments.
    pub copied_bytes: u64,
    /// Remote reads for consumers.
    pub fetches: u64,
    /// Those that failed.
    pub failed_fetches: u64,
    /// The size of the records that they found.
    pub fetched_bytes: u64,
    /// Attempts to delete a segment.
    pub deletes: u64,
    /// Those that the store failed.
    pub failed_deletes: u64,
    /// Attempts of followers to start from the store.
    pub restores: u64,
    /// Those that failed.
    pub failed_restores: u64,
}

/// The state of one tiered topic on a broker. Only the partitions that it leads count towards the sizes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteGauges {
    /// The work so far.
    pub counts: RemoteCounts,
    /// Closed segments that are not uploaded.
    pub copy_lag_segments: u64,
    /// Their size.
    pub copy_lag_bytes: u64,
    /// Remote segments that are due to be deleted.
    pub delete_lag_segments: u64,
    /// Their size.
    pub delete_lag_bytes: u64,
    /// Remote segments in any state.
    pub segments: u64,
    /// Their size.
    pub bytes: u64,
}

impl Broker {
    /// Reads the gauges of each tiered topic that has a replica here, by its id.
    pub fn remote_gauges(&self) -> SortedMap<Uuid, RemoteGauges> {
        let tier = &self.replicas.tier;
        let mut topics: SortedMap<Uuid, RemoteGauges> = SortedMap::new();
        for partition in self.replicas.partitions.values().filter(|it| it.log.config().tiering.is_some()) {
            let gauges = topics.entry(partition.id.topic_id).or_default();
            gauges.counts = tier.counts.get(&partition.id.topic_id).copied().unwrap_or_default();
            let Some(segments) = tier.segments(partition.id).filter(|_| partition.is_leader()) else {
                continue;
            };

            let log = &partition.log;
            for segment in log.closed_segments(segments.uploaded_to(log)).filter(|_| log.config().uploads()) {
                gauges.copy_lag_segments += 1;
                gauges.copy_lag_bytes += u64::from(segment.size);
            }
            for segment in segments.all() {
                gauges.segments += 1;
                gauges.bytes += u64::from(segment.size);
                if segment.state == SegmentState::DeleteStarted || segment.end <= log.earliest_offset() {
                    gauges.delete_lag_segments += 1;
                    gauges.delete_lag_bytes += u64::from(segment.size);
                }
            }
        }
        topics
    }

    /// The number of remote reads that wait for a thread.
    pub fn queued_remote_reads(&self) -> usize {
        self.replicas.tier.reads.queue.len()
    }
}
