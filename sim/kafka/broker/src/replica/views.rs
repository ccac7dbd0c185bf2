//! Gives observers read-only access to the replicas' records and transactions.

use trial_node::view::{AbortedTransactionView, LogRecordView, OpenTransactionView};
use trial_node::{Disk, DiskError, NodeId, Offset, TopicIdPartition};
use trial_storage::UnifiedLog;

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

    /// Calls `each` for every record starting at `from`, in order, including control records.
    ///
    /// # Errors
    /// Any disk error, or [`DiskError::Failed`] if a batch cannot be decoded.
    pub fn records(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> Result<(), DiskError> {
        match self.readable(tp) {
            Some(partition) => partition.log.records(disk, from, each),
            None => Ok(()),
        }
    }

    pub(crate) fn control_type(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        offset: Offset,
    ) -> Result<Option<trial_wire::ControlType>, DiskError> {
        self.readable(tp).map_or(Ok(None), |partition| partition.log.control_type(disk, offset))
    }

    /// Calls `each` with every transaction that is open in the replica's log, by producer id.
    pub fn open_transactions(&self, tp: TopicIdPartition, each: &mut dyn FnMut(OpenTransactionView)) {
        if let Some(partition) = self.readable(tp) {
            partition.log.open_transactions(each);
        }
    }

    /// Calls `each` for every aborted transaction that overlaps `from..to`, in marker order.
    ///
    /// # Errors
    /// Any disk error.
    pub fn aborted_transactions(
        &self,
        _: &mut dyn Disk,
        tp: TopicIdPartition,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(AbortedTransactionView),
    ) -> Result<(), DiskError> {
        if let Some(partition) = self.readable(tp) {
            partition.log.aborted_transactions(from, to, each);
        }
        Ok(())
    }
}
