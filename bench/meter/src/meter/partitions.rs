//! Keeps the latencies, the lag and the leader of each partition.

use trial_node::{Input, Intended, Time};
use trial_reports::{LatencySum, PartitionFigures, PartitionResult};
use trial_wire::ResponseKind;

use super::{LoadStatus, Meter, MeteredLoad};

/// The results of more partitions would make a report too large.
const PARTITIONS_MAX: usize = 10_000;

impl Meter {
    /// Learns the leaders from the metadata that a client gets.
    pub(super) fn note_leaders(&mut self, input: &Input) {
        let Input::Response { response, .. } = input else { return };
        let ResponseKind::Metadata(metadata) = &*response.body else { return };

        for described in &metadata.topics {
            let Some(&(load, topic)) = described.name.as_ref().and_then(|name| self.topics.get(name)) else {
                continue;
            };
            // An index past the list is no partition, and must not be allocated.
            let indexes = described
                .partitions
                .iter()
                .map(|it| (usize::try_from(it.partition_index).ok(), it.leader_id.0));
            for (index, leader) in indexes {
                if let Some(index) = index.filter(|index| *index < described.partitions.len() && leader >= 0)
                {
                    self.loads[load].partition(topic, index).leader = Some(leader);
                }
            }
        }
    }

    /// Adds what a part has measured of its partitions.
    pub(super) fn absorb_partitions(&mut self, results: &[PartitionResult]) {
        for result in results {
            let Some(&(load, topic)) = self.topics.get(&trial_workloads::topic_name(&result.topic)) else {
                continue;
            };
            let partition = self.loads[load].partition(topic, result.partition as usize);
            partition.figures.add(&result.figures);
            partition.leader = result.leader.or(partition.leader);
        }
    }
}

impl MeteredLoad {
    pub(super) fn clear_partition_figures(&mut self) {
        for partition in self.partitions.iter_mut().flatten() {
            partition.figures = PartitionFigures::default();
        }
    }

    pub(super) fn partition_results(&self, status: &LoadStatus) -> Vec<PartitionResult> {
        if !self.times_intervals || self.partitions.iter().map(Vec::len).sum::<usize>() > PARTITIONS_MAX {
            return Vec::new();
        }

        let mut results = Vec::new();
        for (topic, partitions) in self.topics.iter().zip(&self.partitions) {
            for (index, partition) in (0..).zip(partitions) {
                // A group without any lag may not run in this stage.
                let lagging = partition.positions.iter().zip(&status.lags).filter(|(_, lag)| **lag > 0);
                let lag =
                    lagging.map(|(position, _)| u64::try_from(partition.end - position).unwrap_or(0)).max();
                results.push(PartitionResult {
                    topic: topic.as_str().to_owned(),
                    partition: index,
                    leader: partition.leader,
                    figures: PartitionFigures { lag: lag.unwrap_or(0), ..partition.figures },
                });
            }
        }
        results
    }
}

/// Adds each record's latency from its intended time to `at`.
pub(super) fn add_latencies(sum: &mut LatencySum, at: Time, intended: &[Intended]) {
    for run in intended {
        let (records, max_ns) = (u64::from(run.records), at.since(run.first).0);
        let total_ns = max_ns.midpoint(at.since(run.last).0).saturating_mul(records);
        sum.add(LatencySum { records, total_ns, max_ns });
    }
}
