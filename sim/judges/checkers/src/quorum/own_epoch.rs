//! Checks the quorum leader's decision to commit, before it can do harm.

use trial_node::Time;

use crate::model::{QuorumChange, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, QuorumProperty};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumOwnEpoch,
    about: "A quorum leader commits records of older epochs only together with one of its own epoch.",
    source: "KIP-595; Raft (Ongaro 2014) §3.6.2",
};

#[derive(Clone, Default)]
pub(crate) struct OwnEpoch;

impl QuorumProperty for OwnEpoch {
    fn changed(&mut self, at: Time, _: &QuorumModel, change: &QuorumChange<'_>, out: &mut Findings) {
        let view = change.now.view;
        let Some(end) = view.high_watermark.filter(|end| view.is_leader && *end > change.committed.end)
        else {
            return;
        };
        if let Some(last) =
            change.now.batches.range(end + -1, end).find(|batch| batch.leader_epoch != view.epoch)
        {
            let what = format!(
                "node {} leads epoch {} and committed up to offset {end}, but the last of those records is from epoch {}",
                change.node, view.epoch, last.leader_epoch
            );
            out.report(at, vec![what]);
        }
    }
}
