//! Computes changes to a partition's leader, ISR, eligible leader replicas (ELR) and replica set.
//!
//! Corresponds to Kafka's `PartitionChangeBuilder`.

use trial_node::{NodeId, TopicIdPartition};
use trial_wire::Uuid;

use crate::record::{LeaderRecoveryState, PartitionChange, PartitionRegistration};

/// The leader election strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Election {
    /// Pick the preferred replica if it is in the ISR, otherwise fall back to [`Election::Online`].
    Preferred,
    /// Keep the current leader, or pick the first replica in the ISR.
    Online,
    /// Try [`Election::Online`], then pick the first live replica. Committed records may be lost.
    Unclean,
}

/// A topic's election settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ElectionRules {
    pub(super) election: Election,
    /// `min.insync.replicas`, if ELR is enabled (KIP-966); capped at the replica count when used. Nothing
    /// commits while the ISR is smaller, so a replica that leaves it then has every committed record, unless
    /// its disk loses data.
    pub(super) elr_min_isr: Option<usize>,
    /// The replica count of partition 0 before the change, which Kafka takes for that of every partition.
    /// `None` if `moved-replica-stays-eligible` is fixed.
    pub(super) assumed_replicas: Option<usize>,
    /// The ELR may date from a higher minimum, because `elr-cleared` is fixed.
    pub(super) elr_outlasts_minimum: bool,
}

/// The target state of a partition. [`PartitionChangeBuilder::build`] computes the change that reaches it.
pub(super) struct PartitionChangeBuilder<'a> {
    pub(super) id: TopicIdPartition,
    pub(super) partition: &'a PartitionRegistration,
    pub(super) rules: ElectionRules,
    /// If empty and ELR is disabled, the partition loses its leader but keeps its ISR, so that the last
    /// member can lead again later.
    pub(super) target_isr: Vec<NodeId>,
    /// The preferred leader comes first.
    pub(super) target_replicas: Vec<NodeId>,
    /// Replicas to remove when the reassignment completes.
    pub(super) target_removing: Vec<NodeId>,
    /// Replicas being added by the reassignment.
    pub(super) target_adding: Vec<NodeId>,
    /// Overridden by an unclean election.
    pub(super) target_recovery_state: LeaderRecoveryState,
    /// A broker that may have lost the end of its log, and so is not eligible.
    pub(super) unclean_shutdown: Option<NodeId>,
}

/// The result of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Elected {
    /// From the ISR.
    Clean(NodeId),
    /// From the ELR, because the ISR is empty. No committed records are lost.
    Eligible(NodeId),
    /// Committed records may be lost.
    Unclean(NodeId),
    Nobody,
}

impl<'a> PartitionChangeBuilder<'a> {
    /// Starts with the partition's current state as the target.
    pub(super) fn new(
        id: TopicIdPartition,
        partition: &'a PartitionRegistration,
        rules: ElectionRules,
    ) -> PartitionChangeBuilder<'a> {
        PartitionChangeBuilder {
            id,
            partition,
            rules,
            target_isr: partition.isr.clone(),
            target_replicas: partition.replicas.clone(),
            target_removing: partition.removing_replicas.clone(),
            target_adding: partition.adding_replicas.clone(),
            target_recovery_state: partition.leader_recovery_state,
            unclean_shutdown: None,
        }
    }

    /// Returns the change, if any. `can_lead` selects the replicas able to lead, and `directory_of` picks the
    /// log directory of a new replica (KIP-858).
    ///
    /// The leader epoch is bumped when the leader changes, and when a replica is removed, in order to fence
    /// it. Shrinking the ISR alone does not bump it (KAFKA-15021).
    pub(super) fn build(
        mut self,
        can_lead: impl Fn(NodeId) -> bool,
        directory_of: impl Fn(NodeId) -> Uuid,
    ) -> Option<PartitionChange> {
        let partition = self.partition;
        self.maybe_complete_reassignment();
        let mut elr = self.eligible();
        let elected = self.elect(&elr, can_lead);
        let mut recovery_state = self.target_recovery_state;
        let leader = match elected {
            Elected::Clean(leader) => leader,
            Elected::Eligible(leader) => {
                self.target_isr = vec![leader];
                // If the minimum was lowered to 1, the new leader commits without the others.
                let outdated = self.rules.elr_outlasts_minimum && self.rules.elr_min_isr == Some(1);
                elr.retain(|id| *id != leader && !outdated);
                leader
            }
            Elected::Unclean(leader) => {
                self.target_isr = vec![leader];
                elr.clear();
                recovery_state = LeaderRecoveryState::Recovering;
                leader
            }
            Elected::Nobody => NodeId::NONE,
        };

        let mut change = PartitionChange { id: self.id, ..PartitionChange::default() };
        let replica_goes = partition.replicas.iter().any(|id| !self.target_replicas.contains(id));
        if leader != partition.leader || replica_goes {
            change.leader = Some(leader);
        }

        let may_be_empty = self.rules.elr_min_isr.is_some();
        if (may_be_empty || !self.target_isr.is_empty()) && self.target_isr != partition.isr {
            change.isr = Some(self.target_isr);
        }
        change.last_known_elr = self.rules.elr_min_isr.and_then(|_| last_known_leader(partition, &change));
        change.elr = (elr != partition.elr).then_some(elr);

        if recovery_state != partition.leader_recovery_state {
            change.leader_recovery_state = Some(recovery_state);
        }

        if self.target_replicas != partition.replicas {
            let directory = |id: &NodeId| match partition.replicas.iter().position(|other| other == id) {
                Some(index) => partition.directories.get(index).copied().unwrap_or_default(),
                None => directory_of(*id),
            };
            change.directories = Some(self.target_replicas.iter().map(directory).collect());
            change.replicas = Some(self.target_replicas);
        }
        if self.target_removing != partition.removing_replicas {
            change.removing_replicas = Some(self.target_removing);
        }
        if self.target_adding != partition.adding_replicas {
            change.adding_replicas = Some(self.target_adding);
        }

        (change != PartitionChange { id: self.id, ..PartitionChange::default() }).then_some(change)
    }

    /// A reassignment is complete when every replica that stays is in sync.
    fn maybe_complete_reassignment(&mut self) {
        if self.target_removing.is_empty() && self.target_adding.is_empty() {
            return;
        }
        let stays = |id: &&NodeId| !self.target_removing.contains(id);
        let replicas: Vec<NodeId> = self.target_replicas.iter().filter(stays).copied().collect();
        let isr: Vec<NodeId> = self.target_isr.iter().filter(stays).copied().collect();
        if isr.is_empty() || !replicas.iter().all(|id| isr.contains(id)) {
            return;
        }
        self.target_isr = isr;
        self.target_replicas = replicas;
        self.target_removing.clear();
        self.target_adding.clear();
    }

    /// Computes the ELR.
    ///
    /// The ELR is empty while the ISR meets `min.insync.replicas`, because new records can commit without the
    /// other replicas. Below that size nothing commits, so former ISR and ELR members stay eligible.
    fn eligible(&self) -> Vec<NodeId> {
        let assumed = self.rules.assumed_replicas;
        let effective = |min_isr: usize| min_isr.min(self.target_replicas.len().max(assumed.unwrap_or(0)));
        if self.rules.elr_min_isr.is_none_or(|min_isr| self.target_isr.len() >= effective(min_isr)) {
            return Vec::new();
        }
        let PartitionRegistration { replicas, isr, elr, .. } = self.partition;
        let had = replicas.iter().filter(|id| isr.contains(id) || elr.contains(id));
        // A former replica that is added again starts empty, so it must not be elected.
        let former = elr.iter().filter(|id| !replicas.contains(id) && !self.target_replicas.contains(id));
        let keeps = |id: &&NodeId| {
            !self.target_isr.contains(id)
                && (assumed.is_some() || self.target_replicas.contains(id))
                && self.unclean_shutdown != Some(**id)
        };
        had.chain(former).filter(keeps).copied().collect()
    }

    fn elect(&self, elr: &[NodeId], can_lead: impl Fn(NodeId) -> bool) -> Elected {
        let replicas = &self.target_replicas;
        let valid = |id: &NodeId| {
            let candidates = if self.target_isr.is_empty() { elr } else { &self.target_isr };
            candidates.contains(id) && can_lead(*id)
        };

        let preferred = (self.rules.election == Election::Preferred)
            .then(|| replicas.first().copied())
            .flatten()
            .filter(valid);
        let clean = preferred
            .or_else(|| Some(self.partition.leader).filter(valid))
            .or_else(|| replicas.iter().copied().find(valid));
        match clean {
            Some(leader) if self.target_isr.is_empty() => return Elected::Eligible(leader),
            Some(leader) => return Elected::Clean(leader),
            None => {}
        }

        // No replica is known to be complete, so waiting would not help. Elect the last leader, with whatever
        // survived on its disk (KIP-966, "balanced" recovery).
        if let (true, [last]) =
            (self.target_isr.is_empty() && elr.is_empty(), &self.partition.last_known_elr[..])
            && self.rules.elr_min_isr.is_some()
            && replicas.contains(last)
            && can_lead(*last)
        {
            return Elected::Unclean(*last);
        }

        let unclean = (self.rules.election == Election::Unclean)
            .then(|| replicas.iter().copied().find(|id| can_lead(*id)))
            .flatten();
        unclean.map_or(Elected::Nobody, Elected::Unclean)
    }
}

/// Returns the update to `last_known_elr`, which holds the last leader while the partition has none.
fn last_known_leader(partition: &PartitionRegistration, change: &PartitionChange) -> Option<Vec<NodeId>> {
    let known = &partition.last_known_elr;
    let leader = change.leader.unwrap_or(partition.leader);
    if leader != NodeId::NONE {
        return (!known.is_empty()).then(Vec::new);
    }
    let becomes_empty = change.isr.as_ref().is_some_and(Vec::is_empty);
    let last = partition.leader;
    (becomes_empty && last != NodeId::NONE && known[..] != [last]).then(|| vec![last])
}

#[cfg(test)]
mod tests {
    use trial_node::LeaderEpoch;
    use trial_wire::Uuid;

    use super::*;

    const ID: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(1), partition: 0 };

    fn nodes(ids: &[i32]) -> Vec<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    fn partition(isr: &[i32], leader: i32) -> PartitionRegistration {
        PartitionRegistration {
            replicas: nodes(&[1, 2, 3]),
            isr: nodes(isr),
            leader: NodeId(leader),
            leader_epoch: LeaderEpoch(5),
            partition_epoch: 9,
            ..PartitionRegistration::default()
        }
    }

    fn rules(election: Election) -> ElectionRules {
        ElectionRules { election, elr_min_isr: None, assumed_replicas: None, elr_outlasts_minimum: false }
    }

    fn no_directory(_: NodeId) -> Uuid {
        unreachable!("there is no new replica")
    }

    fn change() -> PartitionChange {
        PartitionChange { id: ID, ..PartitionChange::default() }
    }

    #[test]
    fn other_replicas_stay_eligible_unless_the_minimum_may_have_dropped_to_one() {
        let partition = PartitionRegistration { elr: nodes(&[1, 2]), ..partition(&[], -1) };
        for (elr_outlasts_minimum, min_isr, left) in [(false, 1, &[2][..]), (true, 2, &[2]), (true, 1, &[])] {
            let rules =
                ElectionRules { elr_min_isr: Some(min_isr), elr_outlasts_minimum, ..rules(Election::Online) };
            let built = PartitionChangeBuilder::new(ID, &partition, rules).build(|_| true, no_directory);
            assert_eq!(built.unwrap().elr, Some(nodes(left)));
        }
    }

    #[test]
    fn unchanged_partition_produces_no_record() {
        let partition = partition(&[1, 2, 3], 1);
        assert_eq!(
            PartitionChangeBuilder::new(ID, &partition, rules(Election::Online))
                .build(|_| true, no_directory),
            None
        );
    }

    #[test]
    fn isr_shrink_does_not_bump_the_leader_epoch() {
        let partition = partition(&[1, 2, 3], 1);
        let builder = PartitionChangeBuilder {
            target_isr: nodes(&[1, 2]),
            ..PartitionChangeBuilder::new(ID, &partition, rules(Election::Online))
        };
        let built = builder.build(|id| id != NodeId(3), no_directory).unwrap();
        assert_eq!(built, PartitionChange { isr: Some(nodes(&[1, 2])), ..change() });
        let merged = partition.merge(&built);
        assert_eq!((merged.leader_epoch, merged.partition_epoch), (LeaderEpoch(5), 10));
    }

    #[test]
    fn the_first_replica_in_sync_takes_over() {
        let partition = partition(&[3, 2, 1], 1);
        let builder = PartitionChangeBuilder {
            target_isr: nodes(&[3, 2]),
            ..PartitionChangeBuilder::new(ID, &partition, rules(Election::Online))
        };
        let built = builder.build(|id| id != NodeId(1), no_directory).unwrap();
        assert_eq!(built, PartitionChange { isr: Some(nodes(&[3, 2])), leader: Some(NodeId(2)), ..change() });
        let merged = partition.merge(&built);
        assert_eq!((merged.leader_epoch, merged.partition_epoch), (LeaderEpoch(6), 10));
    }

    #[test]
    fn the_last_member_stays_in_the_isr_without_leading() {
        let partition = partition(&[1], 1);
        let builder = PartitionChangeBuilder {
            target_isr: Vec::new(),
            ..PartitionChangeBuilder::new(ID, &partition, rules(Election::Online))
        };
        let built = builder.build(|id| id != NodeId(1), no_directory).unwrap();
        assert_eq!(built, PartitionChange { leader: Some(NodeId::NONE), ..change() });
    }

    #[test]
    fn unclean_election_resets_the_isr_and_starts_recovery() {
        let partition = partition(&[1], NodeId::NONE.0);
        let build = |election| {
            PartitionChangeBuilder::new(ID, &partition, rules(election))
                .build(|id| id != NodeId(1), no_directory)
        };
        assert_eq!(build(Election::Online), None);
        let expected = PartitionChange {
            isr: Some(nodes(&[2])),
            leader: Some(NodeId(2)),
            leader_recovery_state: Some(LeaderRecoveryState::Recovering),
            ..change()
        };
        assert_eq!(build(Election::Unclean), Some(expected));
    }

    #[test]
    fn only_preferred_election_replaces_a_healthy_leader() {
        let partition = partition(&[1, 2, 3], 2);
        let build = |election| {
            PartitionChangeBuilder::new(ID, &partition, rules(election)).build(|_| true, no_directory)
        };
        assert_eq!(build(Election::Online), None);
        assert_eq!(build(Election::Unclean), None);
        assert_eq!(build(Election::Preferred), Some(PartitionChange { leader: Some(NodeId(1)), ..change() }));
    }
}
