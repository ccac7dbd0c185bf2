//! Checks that a new leader has all committed records.

use trial_node::Time;

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, ReplicaChanges, show};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LeaderCompleteness,
    about: "A new leader has every record that was committed in its own or an earlier epoch.",
    source: "KIP-101, KIP-279; Raft (Ongaro 2014) §3.6",
};

#[derive(Clone, Default)]
pub(crate) struct LeaderCompleteness;

impl ClusterProperty for LeaderCompleteness {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::BECAME_LEADER
    }

    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let Change { before, now, committed, .. } = change;
        let began = now.head.leader && !(before.leader && before.leader_epoch == now.head.leader_epoch);
        if !began || change.compacted {
            return;
        }
        let end = committed.end_as_of(now.head.leader_epoch);
        let from = now.head.log_start_offset;
        if let Some((here, there)) = committed.difference(&now.batches, from, end) {
            out.report_in(
                Scope::Replicas(change.name),
                at,
                vec![
                    format!(
                        "broker {} leads {} in epoch {} with log end offset {}; records are committed up to \
                         offset {}",
                        change.broker, change.name, now.head.leader_epoch, now.head.log_end_offset, end
                    ),
                    format!("its log has {}", show(here)),
                    format!("the committed log has {}", show(there)),
                ],
            );
        }
    }
}
