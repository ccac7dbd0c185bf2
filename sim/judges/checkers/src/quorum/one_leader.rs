//! Checks that each quorum epoch has at most one leader and one vote per node.

use trial_node::{LeaderEpoch, NodeId, Time};
use trial_sorted::SortedMap;

use crate::model::{QuorumChange, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, QuorumProperty};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumOneLeader,
    about: "Each quorum epoch has at most one leader, no node reports a different one, and no node votes \
            for two candidates in an epoch, even across restarts.",
    source: "KIP-595; Raft (Ongaro 2014) §3.4",
};

#[derive(Clone, Default)]
pub(crate) struct OneQuorumLeader {
    leaders: SortedMap<LeaderEpoch, NodeId>,
    votes: SortedMap<(NodeId, LeaderEpoch), NodeId>,
}

impl QuorumProperty for OneQuorumLeader {
    fn changed(&mut self, at: Time, _: &QuorumModel, change: &QuorumChange<'_>, out: &mut Findings) {
        let now = change.now.view;
        if change.starts_over {
            self.votes.retain(|(voter, _), _| *voter != change.node);
        }

        let leader = if now.is_leader { Some(change.node) } else { now.leader };
        if let Some(leader) = leader {
            let known = *self.leaders.entry(now.epoch).or_insert(leader);
            if known != leader {
                out.report(
                    at,
                    vec![format!(
                        "epoch {}: node {} reports leader {leader}, but the leader was {known}",
                        now.epoch, change.node
                    )],
                );
            }
        }
        if let Some(vote) = now.voted_for {
            let known = *self.votes.entry((change.node, now.epoch)).or_insert(vote);
            if known != vote {
                out.report(
                    at,
                    vec![format!(
                        "node {} voted for {known} and for {vote} in epoch {}",
                        change.node, now.epoch
                    )],
                );
            }
        }
    }
}
