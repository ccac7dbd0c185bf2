//! Follows one partition's committed batches from the brokers' files into the store's objects.
//!
//! It reads neither `__remote_log_metadata` nor any broker's idea of what is uploaded. Whether a log may start later
//! is for `unwarranted-deletion` to judge; all from its earliest offset on must be local or in the store.

use trial_node::{LeaderEpoch, NodeId, Offset, Property, PropertyInfo, ServiceProperty};
use trial_sorted::SortedMap;

pub(crate) const LOCAL_DELETION: Property = Property::Service(&ServiceProperty {
    name: "local-deletion",
    harm: "a broker dropped records that the object store did not have",
    rank: 0,
    caused_like: Property::LostWrite,
});
pub(crate) const REMOTE_DELETION: Property = Property::Service(&ServiceProperty {
    name: "remote-deletion",
    harm: "records within retention were deleted from the object store",
    rank: 0,
    caused_like: Property::LostWrite,
});
pub(crate) const REMOTE_COPY: Property = Property::Service(&ServiceProperty {
    name: "remote-copy",
    harm: "a broker uploaded something other than its committed records",
    rank: 0,
    caused_like: Property::TwoValuesAtOneOffset,
});

pub(crate) const PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        property: LOCAL_DELETION,
        about: "A replica of a tiered topic starts its local log after a committed batch only if the object store has \
                that batch, or the batch is below the partition's earliest offset.",
        source: "KIP-405",
    },
    PropertyInfo {
        property: REMOTE_DELETION,
        about: "The object store keeps a copy of every batch from the partition's earliest offset on that a replica \
                no longer has.",
        source: "KIP-405; KAFKA-17062",
    },
    PropertyInfo {
        property: REMOTE_COPY,
        about: "An uploaded segment consists of whole batches with valid checksums. They are committed, and equal to \
                those in the leader's log.",
        source: "KIP-405",
    },
];

/// Identifies a batch and its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Print {
    pub last_offset: Offset,
    pub epoch: LeaderEpoch,
    pub crc: u32,
}

/// The number of objects that have each batch of a partition.
pub(crate) type Copies = SortedMap<Print, u32>;

/// A tiered partition, according to the brokers' logs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    /// The newest leader's epoch.
    pub epoch: LeaderEpoch,
    /// Its committed batches from `earliest` on, by their last offsets.
    committed: SortedMap<Offset, Print>,
    /// The end of those.
    pub read_to: Offset,
    /// The highest earliest offset of any replica.
    earliest: Offset,
    local_starts: SortedMap<NodeId, Offset>,
    /// The end of the segments that the leader has to upload.
    pub upload_due: Offset,
}

impl Ledger {
    /// Turns to the leader of a newer epoch, whose log is to be read from `local_start`.
    pub fn follow(&mut self, epoch: LeaderEpoch, local_start: Offset) {
        self.epoch = epoch;
        self.committed.split_off(&local_start);
        self.read_to = local_start;
    }

    /// Goes back to the `earliest` offset of a new leader whose log ends before the known one. It will use those
    /// offsets again.
    pub fn rewind(&mut self, earliest: Offset, log_end: Offset) {
        if log_end < self.earliest {
            self.earliest = earliest;
        }
    }

    /// Notes the leader's next batch. A new leader may still have some that an earlier one has deleted.
    pub fn commit(&mut self, batch: Print) {
        if batch.last_offset >= self.earliest {
            self.committed.insert(batch.last_offset, batch);
        }
        self.read_to = batch.last_offset + 1;
    }

    /// Notes a replica's starts. Returns a batch that it has just dropped although the store lacks it.
    pub fn starts(
        &mut self,
        node: NodeId,
        (earliest, local): (Offset, Offset),
        copies: &Copies,
    ) -> Option<Print> {
        if earliest > self.earliest {
            self.earliest = earliest;
            self.committed = self.committed.split_off(&earliest);
        }
        let before = self.local_starts.insert(node, local).unwrap_or_default().min(local);
        self.committed.range(before..local).map(|(_, batch)| *batch).find(|batch| !copies.contains_key(batch))
    }

    pub fn forget_replica(&mut self, node: NodeId) {
        self.local_starts.remove(&node);
    }

    /// Returns true if an uploaded batch contradicts the leader's log. A former leader may still upload its own.
    pub fn contradicts(&self, batch: Print) -> bool {
        match self.committed.get(&batch.last_offset) {
            Some(known) => known.epoch == batch.epoch && known.crc != batch.crc,
            None => batch.epoch == self.epoch && batch.last_offset >= self.earliest,
        }
    }

    /// Returns a broker that relies on the store for a batch.
    pub fn relying_on(&self, batch: Print) -> Option<NodeId> {
        let is_kept = self.committed.get(&batch.last_offset) == Some(&batch);
        self.local_starts
            .iter()
            .find(|(_, start)| is_kept && batch.last_offset < **start)
            .map(|(node, _)| *node)
    }

    /// Returns true if the store lacks the last batch that is due.
    pub fn is_behind(&self, copies: &Copies) -> bool {
        self.committed
            .range(..self.upload_due)
            .next_back()
            .is_some_and(|(_, batch)| !copies.contains_key(batch))
    }
}
