//! Checks that every eligible leader replica (ELR) has all committed records.

use trial_node::Time;

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, ReplicaChanges};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ElrCompleteness,
    about: "When a leader advances its high watermark, every eligible leader replica (ELR) has all records \
            below it.",
    source: "KIP-966",
};

#[derive(Clone, Default)]
pub(crate) struct ElrCompleteness;

impl ClusterProperty for ElrCompleteness {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::HIGH_WATERMARK
    }

    fn changed(&mut self, at: Time, model: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let Some(claimed) = change.claimed() else { return };
        for member in model.decided_elr(change.slot, change.now.head.leader_epoch) {
            if let Some(end) = model.falls_short(change.slot, *member, claimed, change.now.head.leader_epoch)
            {
                let held = format!("broker {member} is eligible to lead and its log ends at {end}");
                out.report_in(Scope::Replicas(change.name), at, vec![change.claim(), held]);
            }
        }
    }
}
