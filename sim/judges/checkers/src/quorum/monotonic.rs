//! Checks that a node's quorum epoch and high watermark never decrease.

use trial_node::{LeaderEpoch, NodeId, Time};
use trial_sorted::SortedMap;

use crate::model::{QuorumChange, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, QuorumProperty};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumMonotonic,
    about: "A node's quorum epoch and high watermark never decrease while it runs. A voter keeps its epoch across \
            restarts too.",
    source: "KIP-595",
};

#[derive(Clone, Default)]
pub(crate) struct QuorumMonotonic {
    epochs: SortedMap<NodeId, LeaderEpoch>,
}

impl QuorumProperty for QuorumMonotonic {
    fn changed(&mut self, at: Time, model: &QuorumModel, change: &QuorumChange<'_>, out: &mut Findings) {
        let now = change.now.view;
        let epoch = self.epochs.entry(change.node).or_insert(now.epoch);
        // Only voters flush, so an observer may restart without the folder that has its epoch.
        if change.starts_over || (!change.was_up && model.observers.contains(&change.node)) {
            *epoch = now.epoch;
        }
        if now.epoch < *epoch {
            out.report(
                at,
                vec![format!("node {} went from epoch {epoch} back to {}", change.node, now.epoch)],
            );
        }
        *epoch = (*epoch).max(now.epoch);
        if change.was_up && now.high_watermark.is_some() && now.high_watermark < change.before.high_watermark
        {
            out.report(
                at,
                vec![format!(
                    "node {}'s high watermark went from {:?} back to {:?} in epoch {}",
                    change.node,
                    change.before.high_watermark.map(|o| o.0),
                    now.high_watermark.map(|o| o.0),
                    now.epoch
                )],
            );
        }
    }
}
