//! Checks that a voter stands by a leader that it hears from. Otherwise one cut-off node could force an election.

use trial_node::view::BrokerView;
use trial_node::{LeaderEpoch, NodeId, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::messages::VoteResponse;

use crate::model::QuorumChange;
use crate::violation::Findings;
use crate::{Property, PropertyInfo, settings};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumPreVote,
    about: "A voter that has just fetched records from its leader grants no vote or pre-vote in that epoch, unless \
            the leader has resigned.",
    source: "KIP-996; Raft (Ongaro 2014) §9.6",
};

/// The epoch and time in which each follower's log last grew.
#[derive(Clone, Default)]
pub(crate) struct PreVote(SortedMap<NodeId, (LeaderEpoch, Time)>);

impl PreVote {
    pub(crate) fn changed(&mut self, at: Time, change: &QuorumChange<'_>) {
        let now = change.now.view;
        if change.was_up
            && !now.is_leader
            && !change.before.is_leader
            && now.log_end_offset > change.before.log_end_offset
        {
            self.0.insert(change.node, (change.before.epoch, at));
        }
    }

    /// Notes that a node has stopped, or has been told of its leader's resignation.
    pub(crate) fn released(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    pub(crate) fn answered(
        &self,
        at: Time,
        broker: &dyn BrokerView,
        response: &VoteResponse,
        out: &mut Findings,
    ) {
        let node = broker.node_id();
        let Some(&(epoch, fetched)) = self.0.get(&node) else { return };
        let mut answers = response.topics.iter().flat_map(|topic| &topic.partitions);

        // Half of the timeout leaves room for any clock.
        if answers.any(|answer| answer.vote_granted && answer.leader_epoch == epoch.0)
            && settings::quorum_fetch_timeout(broker)
                .is_some_and(|timeout| at.since(fetched) < Span(timeout.0 / 2))
        {
            out.of(INFO.property);
            let what = format!(
                "node {node} granted a vote in epoch {epoch}, whose leader it fetched from at {fetched}"
            );
            out.report(at, vec![what]);
        }
    }
}
