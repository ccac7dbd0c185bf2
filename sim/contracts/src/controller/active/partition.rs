//! The rules for any change to a partition: its leader, ISR, eligible replicas and epochs (KIP-455, KIP-704, KIP-966).

use trial_metadata::{LeaderRecoveryState, PartitionRegistration};
use trial_node::NodeId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Election {
    Preferred,
    Clean,
    Unclean,
}

/// The circumstances of a change.
pub(super) struct Rules {
    pub election: Election,
    /// The brokers that may lead the partition.
    pub available: Vec<NodeId>,
    /// `min.insync.replicas`, if eligible replicas are tracked.
    pub min_isr: Option<usize>,
    /// A broker that may have lost records.
    pub crashed: Option<NodeId>,
    /// The replica count of partition 0, as long as Kafka takes it for that of every partition.
    pub assumed_replicas: Option<usize>,
    /// True if a change of the minimum does not clear the eligible replicas of a partition without a leader.
    pub keeps_eligible: bool,
}

pub(super) fn without(nodes: &[NodeId], gone: &[NodeId]) -> Vec<NodeId> {
    nodes.iter().copied().filter(|node| !gone.contains(node)).collect()
}

impl Rules {
    /// Returns the state that follows if `goal` is asked for, or `None` if nothing changes. Directories are left out.
    pub fn change(
        &self,
        old: &PartitionRegistration,
        goal: PartitionRegistration,
    ) -> Option<PartitionRegistration> {
        let mut new = goal;
        complete_reassignment(&mut new);
        new.elr = self.eligible(old, &new);
        self.elect(old, &mut new);

        if self.min_isr.is_none() && new.isr.is_empty() {
            // Nothing else would remember which replica is complete.
            new.isr.clone_from(&old.isr);
        }
        if self.min_isr.is_some() && new.leader != NodeId::NONE {
            new.last_known_elr.clear();
        } else if new.isr.is_empty() && !old.isr.is_empty() && old.leader != NodeId::NONE {
            new.last_known_elr = vec![old.leader];
        }

        // A replica that is removed must be fenced. One that only leaves the ISR need not be.
        if new.leader != old.leader || !without(&old.replicas, &new.replicas).is_empty() {
            new.leader_epoch.0 += 1;
        }
        (new != *old).then(|| PartitionRegistration { partition_epoch: old.partition_epoch + 1, ..new })
    }

    /// Nothing commits while the ISR is below the minimum, so those who leave it then stay complete.
    fn eligible(&self, old: &PartitionRegistration, new: &PartitionRegistration) -> Vec<NodeId> {
        let replica_count = new.replicas.len().max(self.assumed_replicas.unwrap_or(0));
        if new.isr.len() >= self.min_isr.unwrap_or(0).min(replica_count) {
            return Vec::new();
        }

        let mut eligible = old.replicas.clone();
        eligible.retain(|id| old.isr.contains(id) || old.elr.contains(id));
        if self.assumed_replicas.is_some() {
            // Kafka keeps those that have been moved away. One that is moved back starts empty.
            eligible.extend(without(&without(&old.elr, &old.replicas), &new.replicas));
        } else {
            eligible.retain(|id| new.replicas.contains(id));
        }
        eligible.retain(|id| !new.isr.contains(id) && Some(*id) != self.crashed);
        eligible
    }

    fn elect(&self, old: &PartitionRegistration, new: &mut PartitionRegistration) {
        let complete = if new.isr.is_empty() { &new.elr } else { &new.isr };
        let preferred = new.replicas.first().filter(|_| self.election == Election::Preferred);
        let mut in_order = preferred.into_iter().chain([&old.leader]).chain(&new.replicas);
        if let Some(&leader) = in_order.find(|id| complete.contains(id) && self.available.contains(id)) {
            new.leader = leader;
            if new.isr.is_empty() {
                new.isr = vec![leader];
                let commits_alone = self.keeps_eligible && self.min_isr == Some(1);
                new.elr.retain(|id| *id != leader && !commits_alone);
            }
            return;
        }

        // If no replica is known to be complete, waiting is of no use, and the last leader is the best guess.
        let last = match old.last_known_elr[..] {
            [last] if complete.is_empty() && self.min_isr.is_some() => Some(last),
            _ => None,
        };
        let mut alive = new.replicas.iter().copied().filter(|id| self.available.contains(id));
        let last = alive.clone().find(|id| Some(*id) == last);
        let unclean = last.or(alive.next().filter(|_| self.election == Election::Unclean));

        new.leader = unclean.unwrap_or(NodeId::NONE);
        if let Some(leader) = unclean {
            new.isr = vec![leader];
            new.elr.clear();
            new.leader_recovery_state = LeaderRecoveryState::Recovering;
        }
    }
}

/// Ends a reassignment once all replicas of its target are in sync.
fn complete_reassignment(partition: &mut PartitionRegistration) {
    let target = without(&partition.replicas, &partition.removing_replicas);
    if !target.is_empty() && without(&target, &partition.isr).is_empty() {
        partition.isr = without(&partition.isr, &partition.removing_replicas);
        partition.replicas = target;
        partition.adding_replicas.clear();
        partition.removing_replicas.clear();
    }
}
