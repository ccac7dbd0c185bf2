//! Gives observers read-only access to the replicas' logs, ISRs and gauges.

use trial_log::UnifiedLog;
use trial_node::{NodeId, TopicIdPartition};

use super::ReplicaManager;
use super::isr::Isr;
use super::partition::Role;
use crate::{ReplicaGauges, ReplicationGauges};

impl ReplicaManager {
    pub(crate) fn gauges(&self) -> ReplicationGauges {
        ReplicationGauges {
            offline_replicas: self.offline.len(),
            delayed_produces: self.produces.size(),
            delayed_fetches: self.fetch_waits.iter().count(),
            follower_lag_max: self
                .fetchers
                .values()
                .filter_map(|fetcher| fetcher.lag_max())
                .max()
                .unwrap_or(0),
        }
    }

    pub(crate) fn replica_gauges(&self) -> impl Iterator<Item = ReplicaGauges<'_>> {
        self.partitions.values().map(|partition| {
            let isr = match &partition.role {
                Role::Leader(led) => {
                    Some((led.isr.committed.len(), led.effective_min_isr(partition.min_insync_replicas)))
                }
                Role::Follower => None,
            };
            ReplicaGauges { id: partition.id, topic: &partition.topic, log: &partition.log, isr }
        })
    }

    /// The logs of all replicas.
    pub fn logs(&self) -> impl Iterator<Item = &UnifiedLog> {
        self.partitions.values().map(|partition| &partition.log)
    }

    /// The log of a hosted or just-lost replica.
    pub(crate) fn readable_log(&self, tp: TopicIdPartition) -> Option<&UnifiedLog> {
        let hosted = self.partitions.get(&tp).map(Box::as_ref);
        hosted
            .or_else(|| self.lost.iter().find(|partition| partition.id == tp))
            .map(|partition| &partition.log)
    }

    pub(crate) fn log_folder(&self, tp: TopicIdPartition) -> Option<&str> {
        self.partitions.get(&tp).map(|partition| partition.log.folder())
    }

    pub(crate) fn awaits_isr_change(&self, tp: TopicIdPartition) -> bool {
        self.alter_partition.has(tp) || self.led_isr(tp).is_some_and(Isr::is_in_flight)
    }

    pub(crate) fn joining_isr(&self, tp: TopicIdPartition) -> Option<NodeId> {
        self.led_isr(tp)?.joining()
    }

    fn led_isr(&self, tp: TopicIdPartition) -> Option<&Isr> {
        match &self.partitions.get(&tp)?.role {
            Role::Leader(leadership) => Some(&leadership.isr),
            Role::Follower => None,
        }
    }
}
