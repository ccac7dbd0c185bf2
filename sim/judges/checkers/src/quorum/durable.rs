//! Checks that commits and votes would survive a power failure, without waiting for one at the wrong moment.

use trial_node::{NodeId, Offset, Time};
use trial_sorted::SortedMap;

use crate::model::{QuorumChange, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, QuorumProperty};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumDurable,
    about: "Metadata is committed only once a majority of the voters has flushed it, and a voter remembers its \
            vote for the whole epoch, even across restarts.",
    source: "KIP-595; Raft (Ongaro 2014) §3.8",
};

#[derive(Clone, Default)]
pub(crate) struct QuorumDurable {
    /// The end of each voter's flushed log.
    flushed: SortedMap<NodeId, Offset>,
}

impl QuorumProperty for QuorumDurable {
    fn changed(&mut self, at: Time, model: &QuorumModel, change: &QuorumChange<'_>, out: &mut Findings) {
        let node = change.node;
        let before = change.before;
        let now = change.now.view;
        if model.observers.contains(&node) {
            return;
        }
        if let Some(vote) = before.voted_for.filter(|_| now.epoch == before.epoch && now.voted_for.is_none())
        {
            out.report(at, vec![format!("node {node} forgot its vote for {vote} in epoch {}", now.epoch)]);
        }
        // The metadata log has no checkpoint of its recovery point, so all that a restart finds counts.
        let flushed = self.flushed.entry(node).or_default();
        *flushed = match change.was_up {
            true => change.now.recovery_point.max(*flushed).min(now.log_end_offset),
            false => now.log_end_offset,
        };
        let Some(end) = now.high_watermark.filter(|end| now.is_leader && *end > change.committed.end) else {
            return;
        };
        let holders = self.flushed.values().filter(|to| **to >= end).count();
        let voters = self.flushed.len();
        if holders <= voters / 2 {
            let what = format!(
                "node {node} committed metadata up to offset {end}, which {holders} of {voters} voters have flushed"
            );
            out.report(at, vec![what]);
        }
    }
}
