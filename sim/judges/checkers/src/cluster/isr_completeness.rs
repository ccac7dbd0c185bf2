//! Checks that every in-sync replica has all committed records.

use trial_node::{NodeId, Time};

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, ReplicaChanges};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::IsrCompleteness,
    about: "When a leader advances its high watermark, every ISR member has all records below it, including \
            members the controller has only just added.",
    source: "KIP-497, KIP-841; Kafka documentation, Replication",
};

#[derive(Clone, Default)]
pub(crate) struct IsrCompleteness;

impl ClusterProperty for IsrCompleteness {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::HIGH_WATERMARK
    }

    fn changed(&mut self, at: Time, model: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let Some(claimed) = change.claimed() else { return };
        let now = change.now;
        let decided = model.decided_isr(change.slot, now.head.leader_epoch);
        let not_confirmed = decided.iter().filter(|member| !now.isr.contains(member));
        for member in now.isr.iter().chain(not_confirmed).filter(|member| **member != change.broker) {
            if let Some(end) = model.falls_short(change.slot, *member, claimed, now.head.leader_epoch) {
                let ids = |members: &[NodeId]| members.iter().map(|id| id.0).collect::<Vec<_>>();
                let held = format!(
                    "broker {member} is in the ISR (confirmed {:?}, decided {:?}) and its log ends at {end}",
                    ids(&now.isr),
                    ids(decided)
                );
                out.report_in(Scope::Replicas(change.name), at, vec![change.claim(), held]);
            }
        }
    }
}
