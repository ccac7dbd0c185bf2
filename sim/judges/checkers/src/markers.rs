//! Counts the records between two offsets, for the live page. A transaction's marker takes an offset, but is no record.

use trial_log::PagedList;
use trial_node::view::BatchView;
use trial_node::{LeaderEpoch, Offset, TopicIdPartition};

use crate::Checkers;

/// The committed markers in the log of one leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct Markers {
    epoch: LeaderEpoch,
    read_to: Offset,
    batches: PagedList<BatchView>,
}

impl Checkers {
    /// Reads the markers that leaders have committed since the last call.
    pub fn read_markers(&mut self) {
        for slot in self.model.slots() {
            let Some(leader) = self.model.leader(slot) else { continue };
            let markers = self.markers.entry(slot).or_default();
            let (epoch, end) = (leader.head.leader_epoch, leader.head.high_watermark);
            if markers.epoch != epoch {
                // The new leader may have other records at the same offsets.
                *markers = Markers { epoch, ..Markers::default() };
            }

            markers.batches.swap_to(leader.batches.swap());
            markers.batches.extend(leader.batches.range(markers.read_to, end).filter(|batch| batch.control));
            markers.read_to = markers.read_to.max(end);
        }
    }

    /// Counts the offsets in `from..to` at which [`Checkers::read_markers`] has found no marker.
    pub fn records_between(&self, tp: TopicIdPartition, from: Offset, to: Offset) -> u64 {
        let markers = self.model.slot(tp).and_then(|slot| self.markers.get(&slot));
        let before =
            |offset| markers.map_or(0, |it| it.batches.partition_point(|batch| batch.base_offset < offset));
        let records = |offset: Offset| offset.0.saturating_sub(before(offset) as i64);
        u64::try_from(records(to).saturating_sub(records(from))).unwrap_or(0)
    }
}
