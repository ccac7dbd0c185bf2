//! Transaction properties, checked against the replicas' logs and the coordinators' logs.

mod archive;
mod decisions;
mod log_transactions;
pub(crate) mod one_marker;
pub(crate) mod registered;
pub(crate) mod stable_offset;
#[cfg(test)]
mod tests;

use trial_coordinator::TRANSACTION_STATE;
use trial_log::PagedList;
use trial_node::view::{AbortedTransactionView, BrokerView};
use trial_node::{
    Disk, DiskError, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Property, Time,
    TopicIdPartition, TopicPartition,
};
use trial_sorted::SortedMap;

use crate::model::{Change, PerSlot, Slot};
use crate::violation::Findings;

use decisions::Decisions;
use log_transactions::{LogTransactions, Marker};

/// The broker-side transaction checkers.
#[derive(Clone)]
pub(crate) struct TransactionChecks {
    stable_offset: bool,
    registered: bool,
    one_marker: bool,
    /// Transaction state of each replica's log.
    replicas: PerSlot<SortedMap<NodeId, LogTransactions>>,
    /// True once any log has had a transaction.
    has_transactions: bool,
    /// Transaction state of each partition's committed prefix.
    committed: SortedMap<Slot, LogTransactions>,
    /// The coordinators' committed decisions.
    decisions: Decisions,
    /// For real brokers, each coordinator's newest epoch and the end of the decisions that have been read.
    pub(crate) acted_on: Option<PerSlot<(LeaderEpoch, Offset)>>,
}

impl TransactionChecks {
    pub(crate) fn new(wanted: &dyn Fn(Property) -> bool) -> TransactionChecks {
        TransactionChecks {
            stable_offset: wanted(stable_offset::INFO.property),
            registered: wanted(registered::INFO.property),
            one_marker: wanted(one_marker::INFO.property),
            replicas: PerSlot::default(),
            has_transactions: false,
            committed: SortedMap::new(),
            decisions: Decisions::default(),
            acted_on: None,
        }
    }

    /// See [`Checkers::marker_requested`](crate::Checkers::marker_requested).
    pub(crate) fn marker_requested(
        &mut self,
        producer: (ProducerId, ProducerEpoch),
        commit: bool,
        tp: TopicPartition,
    ) {
        self.decisions.add_admin_marker(producer, commit, tp);
    }

    /// Returns the aborted transactions in a partition's committed prefix, if they are followed.
    pub(crate) fn aborted(&self, slot: Slot) -> Option<&PagedList<AbortedTransactionView>> {
        self.committed.get(&slot).map(LogTransactions::aborted)
    }

    /// Returns true if the change needs checking. Most partitions have no transactions.
    #[inline]
    pub(crate) fn concerns(&self, change: &Change<'_>) -> bool {
        change.inherited.end > change.inherited_before
            || self.has_transactions
            || self.acted_on.is_some()
            || change.appended.iter().any(|batch| batch.transactional)
    }

    /// Checks a change to a replica.
    pub(crate) fn changed(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        change: &Change<'_>,
        out: &mut Findings,
    ) -> Result<(), DiskError> {
        if change.inherited.end > change.inherited_before && change.name.topic.as_str() == TRANSACTION_STATE {
            // A coordinator acts on its whole log once it is loaded, regardless of the high watermark.
            let inherited = (change.inherited_before, change.inherited.end);
            self.decisions.read(broker, disk, tp, inherited, &mut Vec::new())?;
        }

        if self.acted_on.is_some() {
            self.follow_real_coordinator(at, (broker, disk), tp, change.slot, out)?;
        }
        if !self.stable_offset {
            return Ok(());
        }
        let folds = self.replicas.of(change.slot);
        let transactional = change.appended.iter().any(|batch| batch.transactional);
        let is_new = !folds.contains_key(&change.broker);
        if !transactional && is_new {
            return Ok(());
        }

        self.has_transactions = true;
        let fold = folds.entry(change.broker).or_default();
        let emptied = change.now.head.log_start_offset > change.before.log_end_offset;
        // A restarted broker falls back to its checkpointed high watermark, so transactions that ended above
        // it are unstable again.
        let again = change.truncated_to.is_some() || !change.before.up || emptied || is_new;
        if again {
            *fold = stable_offset::at_log_start(broker, tp, change);
        }

        let head = &change.now.head;
        let unread =
            if again { change.now.batches.from(head.log_start_offset) } else { change.appended.iter() };
        for batch in unread.filter(|batch| batch.transactional) {
            match batch.control {
                false => fold.data(&batch),
                true => fold.marker(&Marker::read(broker, disk, tp, &batch)?, head.high_watermark),
            }
        }
        if again && change.compacted {
            stable_offset::resume_compacted(broker, tp, change, fold);
        }

        out.of(stable_offset::INFO.property);
        stable_offset::check(at, broker, disk, tp, change, fold, out)
    }

    /// A real coordinator acts before any message shows its high watermark, and on all of the log that it has loaded.
    fn follow_real_coordinator(
        &mut self,
        at: Time,
        (broker, disk): (&dyn BrokerView, &mut dyn Disk),
        tp: TopicIdPartition,
        slot: Slot,
        out: &mut Findings,
    ) -> Result<(), DiskError> {
        let Some((acted_on, now)) = self.acted_on.as_mut().zip(broker.coordinator(tp)) else { return Ok(()) };
        let (epoch, read) = *acted_on.of(slot);
        if (now.leader_epoch, now.applied) <= (epoch, read) {
            return Ok(());
        }
        *acted_on.of(slot) = (now.leader_epoch, now.applied);

        // A successor's log may differ, and what it shows as complete is old.
        let mut completed = Vec::new();
        if now.leader_epoch > epoch {
            return self.decisions.read(broker, disk, tp, (Offset::ZERO, now.applied), &mut completed);
        }

        self.decisions.read(broker, disk, tp, (read, now.applied), &mut completed)?;
        out.of(one_marker::INFO.property);
        one_marker::check_completed(at, broker, &completed, &self.committed, out);
        Ok(())
    }

    /// Checks the batches that this replica's high watermark has just committed, up to `to`.
    pub(crate) fn committed(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        (change, to): (&Change<'_>, Offset),
        out: &mut Findings,
    ) -> Result<(), DiskError> {
        if !self.registered && !self.one_marker {
            return Ok(());
        }

        let from = change.committed.end;
        if change.name.topic.as_str() == TRANSACTION_STATE && self.acted_on.is_none() {
            out.of(one_marker::INFO.property);
            let committed = &self.committed;
            let one_marker = self.one_marker;
            let mut completed = Vec::new();
            // Records that predate the run are already applied. Replaying them would roll the state back.
            let new = change.now.batches.range(from, to).find(|batch| !change.inherited.has(batch));
            let from = new.map_or(to, |batch| batch.base_offset.max(from));
            self.decisions.read(broker, disk, tp, (from, to), &mut completed)?;
            if one_marker {
                one_marker::check_completed(at, broker, &completed, committed, out);
            }
            return Ok(());
        }

        for batch in change.now.batches.range(from, to).filter(|batch| batch.transactional) {
            let fold = self.committed.entry(change.slot).or_insert_with(|| LogTransactions::new(disk.swap()));
            if !batch.control {
                let opens = fold.open(batch.producer_id).is_none();
                fold.data(&batch);
                if opens && self.registered && !change.inherited.has(&batch) {
                    out.of(registered::INFO.property);
                    registered::check(at, change.name, &batch, &self.decisions, out);
                }
                continue;
            }

            let marker = Marker::read(broker, disk, tp, &batch)?;
            let closes = fold.open(marker.producer_id);
            fold.name(change.name, tp);
            fold.marker(&marker, to);
            if let Some(open) = closes.filter(|_| self.one_marker && !change.inherited.has(&batch)) {
                out.of(one_marker::INFO.property);
                one_marker::check_marker(at, change.name, &marker, &open, &self.decisions, out);
            }
        }

        if let Some(fold) = self.committed.get_mut(&change.slot) {
            fold.name(change.name, tp);
        }
        Ok(())
    }
}
