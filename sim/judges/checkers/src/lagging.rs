//! Checks that a leader gives up on a follower that does not catch up.
//!
//! Until it does, every write with `acks=all` waits for that follower. All faults heal in the end, so a leader that
//! waits forever would still pass `liveness`.

use trial_node::view::BrokerView;
use trial_node::{LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;

use crate::cause::Scope;
use crate::model::ClusterModel;
use crate::violation::Findings;
use crate::{Property, PropertyInfo, settings};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LaggingFollower,
    about: "A leader asks to remove a follower from the ISR once it has lacked a record for 1.5 times \
            replica.lag.time.max.ms.",
    source: "KIP-16; Kafka documentation, Replication",
};

/// The least time between two looks at a broker's partitions.
const LOOK_EVERY: Span = Span::from_millis(250);
/// Room for slow clocks.
const GRACE: Span = Span::from_millis(250);

#[derive(Clone, Default)]
pub(crate) struct Lagging(SortedMap<NodeId, Leader>);

#[derive(Clone, Default)]
struct Leader {
    next_look: Time,
    waits: SortedMap<TopicIdPartition, Wait>,
}

/// Records that a leader had at some time, and has not committed.
#[derive(Clone)]
struct Wait {
    since: Time,
    end: Offset,
    leader_epoch: LeaderEpoch,
    isr_size: usize,
}

impl Lagging {
    /// Looks at a broker that has just run its timers, so that none of them is overdue.
    pub(crate) fn timers_ran(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        model: &ClusterModel,
        out: &mut Findings,
    ) {
        let node = broker.node_id();
        let leader = self.0.entry(node).or_default();
        if at < leader.next_look {
            return;
        }
        leader.next_look = at + LOOK_EVERY;

        let mut earlier = std::mem::take(&mut leader.waits);
        let mut lag_max = None;
        for id in model.awaiting_followers(node) {
            let Some(replica) = broker.replica(id).filter(|_| !broker.awaits_isr_change(id)) else {
                continue;
            };
            let anew = Wait {
                since: at,
                end: replica.log_end_offset,
                leader_epoch: replica.leader_epoch,
                isr_size: replica.isr.len(),
            };
            let wait = earlier.remove(&id).filter(|wait| {
                (wait.leader_epoch, wait.isr_size) == (anew.leader_epoch, anew.isr_size)
                    && replica.high_watermark < wait.end
            });
            let Some(wait) = wait else {
                leader.waits.insert(id, anew);
                continue;
            };

            let lag_max = *lag_max.get_or_insert_with(|| settings::replica_lag_max(broker));
            if lag_max.is_none_or(|max| at.since(wait.since) <= Span(max.0.saturating_add(max.0 / 2)) + GRACE)
            {
                leader.waits.insert(id, wait);
                continue;
            }

            let Some(slot) = model.slot(id) else { continue };
            for (member, end) in replica
                .isr
                .iter()
                .filter_map(|it| Some((it, model.falls_short(slot, *it, wait.end, wait.leader_epoch)?)))
            {
                let tp = TopicPartition { topic: replica.topic.clone(), partition: id.partition };
                let what = format!(
                    "broker {node} keeps broker {member} in the ISR of {tp}; that log ends at {end}, and the \
                     leader's has reached {} since {}",
                    wait.end, wait.since
                );
                out.of(INFO.property);
                out.report_in(Scope::Replicas(&tp), at, vec![what]);
            }
        }
    }

    /// Starts the wait anew, because the controller may refuse the proposal.
    pub(crate) fn proposed(&mut self, node: NodeId, id: TopicIdPartition) {
        self.0.entry(node).or_default().waits.remove(&id);
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}
