//! The outline of a member's log and snapshots, as read from its files.

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, LeaderEpoch, Offset};
use trial_raft::OffsetAndEpoch;
use trial_sorted::Sort;

use super::messages::Content;

#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    pub start: Offset,
    /// The end of each epoch that has records in the log.
    pub epochs: Vec<OffsetAndEpoch>,
    /// The snapshot files with their sizes, oldest first.
    pub snapshots: Vec<(OffsetAndEpoch, i64)>,
    /// The number of snapshot files that are not complete.
    pub partial_snapshots: usize,
    truncations: u64,
}

impl Log {
    /// Reads what has changed in the log.
    pub fn read_batches(&mut self, broker: &Broker, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let view = broker.quorum();
        if view.truncations != self.truncations {
            self.truncations = view.truncations;
            self.epochs.clear();
        }
        self.start = view.log_start_offset;
        self.epochs.retain(|end| end.offset > view.log_start_offset);

        let from = self.end().offset;
        if from == view.log_end_offset {
            return Ok(());
        }
        broker.quorum_batches(disk, from, &mut |batch| {
            self.epochs.pop_if(|end| end.epoch == batch.leader_epoch);
            self.epochs.push(OffsetAndEpoch::new(batch.last_offset + 1, batch.leader_epoch));
        })
    }

    pub fn read_snapshots(&mut self, folder: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let names = disk.list(folder)?;
        self.partial_snapshots = names.iter().filter(|name| name.ends_with(".checkpoint.part")).count();

        self.snapshots.clear();
        for name in names {
            let Some(id) = snapshot_id(&name) else { continue };
            let file = disk.open(&format!("{folder}/{name}"), false)?;
            self.snapshots.push((id, disk.len(file).cast_signed()));
            disk.close(file);
        }
        self.snapshots.stable_sort();
        Ok(())
    }

    pub fn latest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.last().map(|(id, _)| *id)
    }

    /// The log's start, with the epoch of the record before it.
    fn base(&self) -> OffsetAndEpoch {
        OffsetAndEpoch::new(self.start, self.latest_snapshot().unwrap_or_default().epoch)
    }

    pub fn end(&self) -> OffsetAndEpoch {
        self.epochs.last().copied().unwrap_or(self.base())
    }

    /// The end of the latest epoch that is no later than this one.
    pub fn end_of(&self, epoch: LeaderEpoch) -> OffsetAndEpoch {
        self.epochs.iter().rfind(|end| end.epoch <= epoch).copied().unwrap_or(self.base())
    }

    /// Tells a replica whose log ends here what to do first, or returns `None` if that log is a prefix of this one.
    pub fn mismatch(&self, end: OffsetAndEpoch) -> Option<Content> {
        let base = self.base();
        let is_gone = end.offset < base.offset || end.epoch < base.epoch;
        if let Some(snapshot) = self.latest_snapshot()
            && (is_gone || (end.offset == base.offset && end != base))
        {
            return Some(Content::Snapshot(snapshot));
        }

        let own = self.end_of(end.epoch);
        let is_prefix = end.offset == Offset::ZERO || (own.epoch == end.epoch && end.offset <= own.offset);
        (!is_prefix).then_some(Content::Diverging(own))
    }
}

fn snapshot_id(file: &str) -> Option<OffsetAndEpoch> {
    let (offset, epoch) = file.strip_suffix(".checkpoint")?.split_once('-')?;
    Some(OffsetAndEpoch::new(Offset(offset.parse().ok()?), LeaderEpoch(epoch.parse().ok()?)))
}
