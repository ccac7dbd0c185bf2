//! Checks that a partition has at most one leader per leader epoch.

use trial_node::{LeaderEpoch, NodeId, Time};
use trial_sorted::SortedMap;

use crate::model::{Change, ClusterModel, ReplicaChanges, Slot};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::OneLeader,
    about: "A partition has at most one leader per leader epoch.",
    source: "KIP-101; KIP-631",
};

#[derive(Clone, Default)]
pub(crate) struct OneLeader {
    leaders: SortedMap<(Slot, LeaderEpoch), NodeId>,
}

impl ClusterProperty for OneLeader {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::BECAME_LEADER
    }

    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let before = change.before;
        let now = &change.now.head;
        if !now.leader || (before.leader && before.leader_epoch == now.leader_epoch) {
            return;
        }
        let first = *self.leaders.entry((change.slot, now.leader_epoch)).or_insert(change.broker);
        if first != change.broker {
            out.about(change.name, None).report(
                at,
                vec![format!(
                    "brokers {first} and {} both lead {} in epoch {}",
                    change.broker, change.name, now.leader_epoch
                )],
            );
        }
    }
}
