//! Tracks the transaction coordinators' decisions by reading their committed logs.

use std::borrow::Cow;

use trial_coordinator::transaction::record::{decode_key, decode_value};
use trial_node::view::{BrokerView, TransactionState};
use trial_node::{Disk, DiskError, Offset, ProducerEpoch, ProducerId, TopicIdPartition, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use super::archive::DecisionArchive;

/// The latest logged state of a producer's transaction.
#[derive(Clone, Debug)]
pub(crate) struct LoggedTransaction {
    pub(crate) transactional_id: String,
    pub(crate) producer_epoch: ProducerEpoch,
    pub(crate) state: TransactionState,
    pub(crate) partitions: SortedSet<TopicPartition>,
}

/// A decision to commit or abort a transaction.
#[derive(Clone, Debug)]
pub(crate) struct Decision {
    pub(crate) commit: bool,
    pub(crate) partitions: SortedSet<TopicPartition>,
}

/// A transaction that its coordinator has logged as complete.
#[derive(Clone, Debug)]
pub(crate) struct Completed {
    pub(crate) producer_id: ProducerId,
    pub(crate) partitions: SortedSet<TopicPartition>,
}

/// The decisions of all transaction coordinators.
#[derive(Clone, Debug, Default)]
pub(crate) struct Decisions {
    current: SortedMap<ProducerId, LoggedTransaction>,
    /// Keyed by the producer id and epoch in the markers.
    decided: SortedMap<(ProducerId, ProducerEpoch), Decision>,
    /// With swap space, the decisions that a later one for the same producer id has moved out of `decided`.
    archive: DecisionArchive,
}

impl Decisions {
    pub(crate) fn current(&self, producer_id: ProducerId) -> Option<&LoggedTransaction> {
        self.current.get(&producer_id)
    }

    pub(crate) fn decided(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> Option<Cow<'_, Decision>> {
        let latest = self.decided.get(&(producer_id, epoch)).map(Cow::Borrowed);
        latest.or_else(|| self.archive.find((producer_id, epoch)).map(Cow::Owned))
    }

    /// Records a marker that an administrator requested directly from the partition leader
    /// (`Admin.abortTransaction`, KIP-664). A conflicting coordinator decision takes precedence.
    pub(crate) fn add_admin_marker(
        &mut self,
        (producer_id, epoch): (ProducerId, ProducerEpoch),
        commit: bool,
        tp: TopicPartition,
    ) {
        let none = Decision { commit, partitions: SortedSet::new() };
        let decision = self
            .decided
            .entry((producer_id, epoch))
            .or_insert_with(|| self.archive.find((producer_id, epoch)).unwrap_or(none));
        if decision.commit == commit {
            decision.partitions.insert(tp);
        }
    }

    /// Applies records `from..to` of a `__transaction_state` partition and adds the transactions they
    /// complete to `completed`.
    pub(crate) fn read(
        &mut self,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        (from, to): (Offset, Offset),
        completed: &mut Vec<Completed>,
    ) -> Result<(), DiskError> {
        let swap = disk.swap().cloned();
        broker.records(disk, tp, from, &mut |record| {
            if !(from..to).contains(&record.offset) || record.control {
                return;
            }
            // Unreadable records are left for the coordinator to report when it loads them.
            let Some(Ok(Some(id))) = record.key.map(decode_key) else { return };
            let Some(Ok(Some(value))) = record.value.map(decode_value) else { return };

            let decision = match value.state {
                TransactionState::PrepareCommit => Some(true),
                TransactionState::PrepareAbort => Some(false),
                _ => None,
            };
            if let Some(commit) = decision {
                let decision = Decision { commit, partitions: value.partitions.clone() };
                let earlier = (value.producer_id, ProducerEpoch(0))
                    ..(value.producer_id, value.producer_epoch.max(ProducerEpoch(0)));
                while let Some(swap) = &swap
                    && let Some((&producer, old)) = self.decided.range(earlier.clone()).next()
                {
                    self.archive.add(producer, old, swap);
                    self.decided.remove(&producer);
                }
                self.decided.insert((value.producer_id, value.producer_epoch), decision);
            }

            if matches!(value.state, TransactionState::CompleteCommit | TransactionState::CompleteAbort) {
                // The completion record lists no partitions and may already carry the next producer id.
                let of_id = |current: &&mut LoggedTransaction| current.transactional_id == id;
                for (producer_id, current) in &mut self.current {
                    if of_id(&current) && !current.partitions.is_empty() {
                        let partitions = std::mem::take(&mut current.partitions);
                        completed.push(Completed { producer_id: *producer_id, partitions });
                    }
                }
            }

            let current = LoggedTransaction {
                transactional_id: id.to_owned(),
                producer_epoch: value.producer_epoch,
                state: value.state,
                partitions: value.partitions,
            };
            self.current.insert(value.producer_id, current);
        })
    }
}
