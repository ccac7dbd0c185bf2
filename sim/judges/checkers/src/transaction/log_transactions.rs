//! Derives the open, ended and aborted transactions from a log's batches.

use trial_log::PagedList;
use trial_node::view::{AbortedTransactionView, BatchView, BrokerView};
use trial_node::{
    Disk, DiskError, Offset, ProducerEpoch, ProducerId, Swap, TopicIdPartition, TopicPartition,
};
use trial_sorted::{Sort, SortedMap};
use trial_wire::ControlType;

/// A transaction marker in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Marker {
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    pub(crate) offset: Offset,
    pub(crate) commit: bool,
}

impl Marker {
    /// Reads the marker in a control batch.
    pub(crate) fn read(
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        batch: &BatchView,
    ) -> Result<Marker, DiskError> {
        let kind = broker.control_type(disk, tp, batch.base_offset)?;
        Ok(Marker {
            producer_id: batch.producer_id,
            producer_epoch: batch.producer_epoch,
            offset: batch.base_offset,
            commit: kind == Some(ControlType::Commit),
        })
    }
}

/// A transaction that is open in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OpenTransaction {
    pub(crate) producer_epoch: ProducerEpoch,
    pub(crate) first_offset: Offset,
}

/// The transaction state derived from one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogTransactions {
    name: Option<(TopicPartition, TopicIdPartition)>,
    open: SortedMap<ProducerId, OpenTransaction>,
    /// First offset and marker of transactions whose markers are not committed, in the order of their markers.
    ended: Vec<(Offset, Offset)>,
    /// Aborted transactions in the order of their markers.
    aborted: PagedList<AbortedTransactionView>,
}

impl LogTransactions {
    pub(crate) fn new(swap: Option<&Swap>) -> LogTransactions {
        LogTransactions { aborted: PagedList::new(swap), ..LogTransactions::default() }
    }

    pub(crate) fn open(&self, producer_id: ProducerId) -> Option<OpenTransaction> {
        self.open.get(&producer_id).copied()
    }

    pub(crate) fn all_open(&self) -> &SortedMap<ProducerId, OpenTransaction> {
        &self.open
    }

    pub(crate) fn aborted(&self) -> &PagedList<AbortedTransactionView> {
        &self.aborted
    }

    /// Replaces the aborted transactions with markers at or after `from` by those that survived compaction.
    pub(crate) fn replace_aborted(&mut self, from: Offset, mut left: Vec<AbortedTransactionView>) {
        left.stable_sort_by_key(|aborted| aborted.last_offset);
        self.aborted.truncate(self.aborted.partition_point(|aborted| aborted.last_offset < from));
        self.aborted.extend(left);
    }

    /// Sets the partition that this log belongs to.
    pub(crate) fn name(&mut self, name: &TopicPartition, id: TopicIdPartition) {
        if self.name.is_none() {
            self.name = Some((name.clone(), id));
        }
    }

    pub(crate) fn is(&self, tp: &TopicPartition) -> bool {
        self.name.as_ref().is_some_and(|(name, _)| name == tp)
    }

    /// Returns true if this log's partition is in the broker's metadata.
    pub(crate) fn exists(&self, broker: &dyn BrokerView) -> bool {
        let mut exists = false;
        self.name.iter().for_each(|(_, id)| broker.partition(*id, &mut |_| exists = true));
        exists
    }

    /// Opens a transaction whose first batch has been deleted.
    pub(crate) fn resume(&mut self, producer_id: ProducerId, open: OpenTransaction) {
        self.open.insert(producer_id, open);
    }

    /// Applies a transactional data batch.
    pub(crate) fn data(&mut self, batch: &BatchView) {
        let open = OpenTransaction { producer_epoch: batch.producer_epoch, first_offset: batch.base_offset };
        self.open.entry(batch.producer_id).or_insert(open);
    }

    /// Applies a marker, ending its producer's open transaction.
    pub(crate) fn marker(&mut self, marker: &Marker, high_watermark: Offset) {
        let Some(OpenTransaction { first_offset, .. }) = self.open.remove(&marker.producer_id) else {
            return;
        };
        self.ended.extend((marker.offset >= high_watermark).then_some((first_offset, marker.offset)));
        if !marker.commit {
            let producer_id = marker.producer_id;
            let last_offset = marker.offset;
            self.aborted.push(AbortedTransactionView { producer_id, first_offset, last_offset });
        }
    }

    /// Returns the high watermark or, if lower, the first offset of any transaction that is open or has an
    /// uncommitted marker.
    ///
    /// A committed marker stays committed until the broker restarts, even if the replica adopts a lower high
    /// watermark from a new leader that has not heard from its followers yet.
    pub(crate) fn last_stable_offset(&mut self, high_watermark: Offset) -> Offset {
        self.ended.retain(|(_, marker)| *marker >= high_watermark);
        let open = self.open.values().map(|open| open.first_offset);
        open.chain(self.ended.iter().map(|(first, _)| *first)).fold(high_watermark, Offset::min)
    }
}
