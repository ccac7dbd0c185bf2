//! The figures of single partitions, and of the brokers that lead them.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;

use super::LoadResult;

/// The results of one partition during the measurement.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct PartitionResult {
    /// Its topic.
    pub topic: String,
    /// Its index.
    pub partition: u32,
    /// The id of the broker that the clients last knew as its leader.
    pub leader: Option<i32>,
    /// Its latencies and its lag.
    #[serde(flatten)]
    pub figures: PartitionFigures,
}

/// The latencies and the lag of one or more partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct PartitionFigures {
    /// From the intended send time to the acknowledgement.
    pub produce: LatencySum,
    /// From the sending of the batch to the acknowledgement, which leaves out the wait in the producer.
    pub answer: LatencySum,
    /// From the intended send time to the delivery, over all groups.
    pub end_to_end: LatencySum,
    /// The records that the slowest group had not read at the end.
    pub lag: u64,
}

/// Latencies in brief. A histogram for each partition would take too much memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LatencySum {
    /// Their number.
    pub records: u64,
    /// Their sum, in ns.
    pub total_ns: u64,
    /// The longest, in ns.
    pub max_ns: u64,
}

impl LatencySum {
    /// Adds more latencies. It saturates, because a corrupt file can contain any number.
    #[inline]
    pub fn add(&mut self, more: LatencySum) {
        self.records = self.records.saturating_add(more.records);
        self.total_ns = self.total_ns.saturating_add(more.total_ns);
        self.max_ns = self.max_ns.max(more.max_ns);
    }

    /// The mean, if there is any latency.
    pub fn mean_ns(self) -> Option<u64> {
        self.total_ns.checked_div(self.records)
    }
}

impl PartitionFigures {
    /// Adds the latencies and the lag of `more`.
    pub fn add(&mut self, more: &PartitionFigures) {
        self.produce.add(more.produce);
        self.answer.add(more.answer);
        self.end_to_end.add(more.end_to_end);
        self.lag = self.lag.saturating_add(more.lag);
    }
}

impl LoadResult {
    /// Sums up the partitions of each leader.
    pub fn leaders(&self) -> SortedMap<i32, PartitionFigures> {
        let mut leaders = SortedMap::<i32, PartitionFigures>::new();
        for partition in &self.partitions {
            if let Some(leader) = partition.leader {
                leaders.entry(leader).or_default().add(&partition.figures);
            }
        }
        leaders
    }
}

/// Joins the results that several machines or repetitions have for the same partitions. The highest lag counts.
pub(super) fn joined<'a>(all: impl Iterator<Item = &'a PartitionResult>) -> Vec<PartitionResult> {
    let mut joined = SortedMap::<(&str, u32), PartitionResult>::new();
    for partition in all {
        let join = |known: &mut PartitionResult| {
            let lag = known.figures.lag.max(partition.figures.lag);
            known.figures.add(&partition.figures);
            known.figures.lag = lag;
        };
        joined
            .entry((&partition.topic, partition.partition))
            .and_modify(join)
            .or_insert_with(|| partition.clone());
    }
    joined.into_values().collect()
}
