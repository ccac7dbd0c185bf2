//! Checks that the cluster recovers once all faults have healed.

use trial_coordinator::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use trial_node::view::{BrokerView, CoordinatorEntry, PartitionView, TransactionState};
use trial_node::{LeaderEpoch, NodeId, Offset, Pending, Symptom, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use crate::cause::Scope;
use crate::links::Part;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::Liveness,
    about: "The cluster recovers after the last fault. All brokers run, and the quorum and every partition \
            have a leader. All replicas are in sync, reassignments are complete and no stray replicas \
            remain. Producers have no pending sends and consumers have caught up. All coordinators are \
            loaded, with no open transactions or rebalances.",
    source: "Kafka documentation, Replication; TigerBeetle, liveness mode",
};

/// The cluster-wide state needed to decide whether recovery is complete.
#[derive(Default)]
pub struct ClusterState<'a> {
    /// Running brokers.
    pub brokers: Vec<&'a dyn BrokerView>,
    /// The partitions, if the brokers are real and so have no views.
    pub surveyed: Option<Vec<PartitionView<'a>>>,
    /// The host names of the nodes that are only controllers.
    pub controllers: SortedMap<NodeId, &'a str>,
    /// Brokers that should be running but are not, with the reason.
    pub down: Vec<(NodeId, String)>,
    /// Client processes that should be running but are not, with the reason.
    pub clients_down: Vec<(String, String)>,
    /// Brokers that a fault keeps down permanently. Their replicas need not recover.
    pub struck: Vec<NodeId>,
    /// The acceptable replica sets of each partition that an operator reassigned.
    pub assignments: SortedMap<TopicPartition, Vec<Vec<NodeId>>>,
    /// Records that were handed to a producer and are neither acknowledged nor failed.
    pub outstanding: u64,
    /// The hosts of those producers.
    pub senders: Vec<Part>,
    /// The metadata offset every broker should have applied: the committed offset as of one or two polls ago.
    /// Brokers never all catch up fully, because the controller writes a record every
    /// `metadata.max.idle.interval.ms` and a broker learns of its commit one fetch later.
    pub metadata_due: Offset,
    /// The partitions in which consumers lag.
    pub behind: Vec<Stall>,
    /// The groups whose members also produce, as those members see them.
    pub writing_groups: SortedMap<String, GroupSize>,
    /// The number of consumers that take themselves for members of each group.
    pub believed_members: SortedMap<String, usize>,
    /// Leaves out leaders, replicas and the transactions in logs, which take a visit to every replica.
    pub skips_replicas: bool,
}

/// The size of a consumer group.
#[derive(Clone, Copy, Default)]
pub struct GroupSize {
    /// The number of members.
    pub members: usize,
    /// The number of partitions that they own.
    pub partitions: usize,
}

impl ClusterState<'_> {
    fn name(&self, node: NodeId) -> String {
        self.controllers.get(&node).map_or_else(|| format!("broker {node}"), |host| (*host).to_owned())
    }
}

/// Something that has not recovered, with the facts that decide which cause can explain it.
#[derive(Clone, Debug)]
pub struct Stall {
    /// The symptom.
    pub pending: Pending,
    /// The parts that it involves. Without any, it concerns only the brokers, or the partition of `pending`.
    pub parts: Vec<Part>,
    /// A time by which it had begun, or `Time::MAX`.
    pub since: Time,
}

impl Stall {
    /// Describes a stall of unknown age.
    pub fn new(pending: Pending, parts: Vec<Part>) -> Stall {
        Stall { pending, parts, since: Time::MAX }
    }

    /// Describes a stall that an open transaction in the partition can cause.
    pub fn in_log(pending: Pending, tp: TopicPartition) -> Stall {
        Stall::new(pending, vec![Part::Partition(tp.clone()), Part::Transactions(tp)])
    }

    pub(crate) fn scope(&self) -> Scope<'_> {
        match (self.pending.symptom, &self.pending.partition) {
            (Symptom::BrokerDown | Symptom::ClientDown | Symptom::NoQuorumLeader, _) => Scope::Processes,
            _ if !self.parts.is_empty() => Scope::Work(&self.parts),
            (Symptom::ShareGroupBehind, Some(tp)) => Scope::Backlog(tp),
            (_, Some(tp)) => Scope::Replicas(tp),
            (_, None) => Scope::Brokers,
        }
    }
}

impl From<Pending> for Stall {
    fn from(pending: Pending) -> Stall {
        Stall::new(pending, Vec::new())
    }
}

/// Reports something that had not recovered when the run ended.
pub(crate) fn report(at: Time, stall: &Stall, last_heal: Option<Time>, out: &mut Findings) {
    let mut evidence = vec![stall.pending.to_string()];
    evidence.extend(last_heal.map(|healed| format!("the last fault ended at {}", healed.in_words())));
    out.done_by(stall.since).add(stall.scope(), at, evidence, Some(&stall.pending));
}

/// Lists everything that has not recovered yet.
pub fn pending(state: &ClusterState<'_>) -> Vec<Stall> {
    let mut pending = Vec::new();
    for (id, why) in &state.down {
        let summary = format!("{} is not running", state.name(*id));
        pending.push(Pending::new(Symptom::BrokerDown, summary).because(why).into());
    }
    for (name, why) in &state.clients_down {
        pending.push(
            Pending::new(Symptom::ClientDown, format!("client {name} is not running")).because(why).into(),
        );
    }

    // The rest is measured against the quorum leader's metadata.
    let newest = state.brokers.iter().max_by_key(|b| (b.quorum().epoch, b.quorum().is_leader));
    let newest = newest.filter(|b| b.quorum().is_leader);
    if newest.is_none() && state.surveyed.is_none() {
        pending.push(Pending::new(Symptom::NoQuorumLeader, "the metadata quorum has no leader").into());
        return pending;
    }

    let mut holders: SortedMap<_, Vec<NodeId>> = SortedMap::new();
    let mut at_brokers = Vec::new();
    for broker in &state.brokers {
        if state.skips_replicas {
            broker.led(&has_coordinators, &mut |p, _| {
                pending_at_coordinator(state, *broker, p, &mut at_brokers)
            });
        } else {
            let id = broker.node_id();
            broker.hosted(&mut |p, replica| {
                let mut is_assigned = false;
                if let Some(newest) = newest {
                    newest.partition(p.id, &mut |decided| is_assigned = decided.replicas.contains(&id));
                }
                if !is_assigned {
                    holders.entry(p.id).or_default().push(id);
                }

                pending_in_log(*broker, p, &mut at_brokers);
                if replica.leader && replica.leader_epoch == p.leader_epoch && has_coordinators(p.topic) {
                    pending_at_coordinator(state, *broker, p, &mut at_brokers);
                }
            });
        }
        at_brokers.extend(
            newest.and_then(|newest| stale_metadata(state, *broker, newest.quorum().epoch)).map(Stall::from),
        );
    }

    let mut check = |p: PartitionView<'_>| {
        let tp = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
        let found = pending_in(state, &tp, p, holders.get(&p.id).map_or(&[], Vec::as_slice));
        pending
            .extend(found.into_iter().map(|it| Stall::from(Pending { partition: Some(tp.clone()), ..it })));
    };
    match newest {
        _ if state.skips_replicas => {}
        Some(newest) => newest.partitions(&mut check),
        None => state.surveyed.iter().flatten().copied().for_each(check),
    }
    pending.append(&mut at_brokers);

    if state.outstanding > 0 {
        let summary = format!("{} records are neither acknowledged nor failed", state.outstanding);
        pending.push(Stall::new(Pending::new(Symptom::RecordsOutstanding, summary), state.senders.clone()));
    }
    pending.extend_from_slice(&state.behind);
    pending
}

fn stale_metadata(state: &ClusterState<'_>, broker: &dyn BrokerView, epoch: LeaderEpoch) -> Option<Pending> {
    let name = || state.name(broker.node_id());
    if broker.quorum().epoch != epoch {
        return Some(Pending::new(
            Symptom::OldQuorumEpoch,
            format!("{} is not in quorum epoch {epoch}", name()),
        ));
    }

    let applied = broker.metadata().offset;
    let due = state.metadata_due;
    (applied < due).then(|| {
        let summary = format!(
            "{} has metadata up to {applied} but should have reached {due}, which was committed a while ago",
            name()
        );
        Pending::new(Symptom::MetadataBehind, summary)
    })
}

/// Lists the problems with one partition's leader and replicas. `holders` are the brokers that have one, except
/// those to which it is known to be assigned.
fn pending_in(
    state: &ClusterState<'_>,
    name: &TopicPartition,
    p: PartitionView<'_>,
    holders: &[NodeId],
) -> Vec<Pending> {
    let mut pending = Vec::new();

    // Ignore order: a cancelled reassignment leaves the replicas reordered.
    let same = |wanted: &Vec<NodeId>| {
        wanted.len() == p.replicas.len() && wanted.iter().all(|id| p.replicas.contains(id))
    };
    if state.assignments.get(name).is_some_and(|wanted| !wanted.iter().any(same)) {
        let summary =
            format!("{name} has replicas {}, which does not match its reassignment", ids(p.replicas));
        pending.push(Pending::new(Symptom::WrongReplicas, summary));
    }
    for broker in holders.iter().filter(|id| !p.replicas.contains(id)) {
        let summary = format!("broker {broker} still has a replica of {name}, which is not assigned to it");
        pending.push(Pending::new(Symptom::StrayReplica, summary));
    }

    if p.leader == NodeId::NONE {
        pending.push(Pending::new(Symptom::NoLeader, format!("{name} has no leader")));
    } else if p.replicas.iter().any(|id| !p.isr.contains(id) && !state.struck.contains(id)) {
        let offline = offline(state, p.replicas.iter().filter(|id| !p.isr.contains(id)));
        let symptom = if offline.is_empty() { Symptom::UnderReplicated } else { Symptom::LogDirOffline };
        let summary = format!("{name} has ISR [{}] but replicas [{}]", ids(p.isr), ids(p.replicas));
        pending.push(Pending::new(symptom, summary).remarking(offline));
    } else if let Some(leader) = state.brokers.iter().find(|b| b.node_id() == p.leader)
        && !leader.replica(p.id).is_some_and(|r| r.leader && r.leader_epoch == p.leader_epoch)
    {
        let summary = format!("broker {} does not lead {name} in epoch {}", p.leader, p.leader_epoch);
        pending.push(Pending::new(Symptom::LeaderUnaware, summary));
    }
    pending
}

/// Describes these brokers' offline log directories as a message suffix. This explains why a replica stays
/// out of sync after its disk has healed.
fn offline<'a>(state: &ClusterState<'_>, ids: impl Iterator<Item = &'a NodeId>) -> String {
    let brokers = ids.filter_map(|id| state.brokers.iter().find(|broker| broker.node_id() == *id));
    let offline = brokers.map(|broker| (broker.node_id(), broker.offline_log_dirs()));
    let offline = offline.filter(|(_, dirs)| !dirs.is_empty()).map(|(id, dirs)| {
        let dirs = dirs.join(" and ");
        format!("; broker {id} took its log directory {dirs} offline after an I/O error; restart the broker to bring it back")
    });
    offline.collect()
}

fn ids(ids: &[NodeId]) -> String {
    ids.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(",")
}

/// Lists the transactions that are open in a broker's replica.
fn pending_in_log(broker: &dyn BrokerView, p: PartitionView<'_>, pending: &mut Vec<Stall>) {
    broker.open_transactions(p.id, &mut |open| {
        let name = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
        let summary = format!(
            "broker {} has a transaction of producer {} open in {name} since offset {}",
            broker.node_id(),
            open.producer_id,
            open.first_offset
        );
        pending.push(Stall::in_log(Pending::new(Symptom::TransactionOpenInLog, summary), name));
    });
}

fn has_coordinators(topic: &TopicName) -> bool {
    matches!(topic.as_str(), CONSUMER_OFFSETS | TRANSACTION_STATE)
}

/// Lists the open transactions and rebalances of a coordinator whose partition the broker leads, or that it is not loaded.
fn pending_at_coordinator(
    state: &ClusterState<'_>,
    broker: &dyn BrokerView,
    p: PartitionView<'_>,
    pending: &mut Vec<Stall>,
) {
    if broker.coordinator(p.id).is_none() {
        let name = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
        let summary = format!("broker {} leads {name} and has not loaded its coordinator", broker.node_id());
        pending.push(Stall::new(
            Pending::new(Symptom::CoordinatorNotLoaded, summary),
            vec![Part::Partition(name)],
        ));
    }
    broker.coordinator_entries(p.id, &mut |entry| {
        pending.extend(unfinished(broker, p.id, &entry).or_else(|| unnoticed_removal(state, &entry)));
    });
    pending.extend(assignments_under_way(state, broker, p.id));
}

/// A member that has been removed finds out with its next request, and only then loses its partitions and its commits.
fn unnoticed_removal(state: &ClusterState<'_>, entry: &CoordinatorEntry<'_>) -> Option<Stall> {
    let CoordinatorEntry::Group { group, members, .. } = entry else { return None };
    (state.believed_members.get(*group)? > members).then(|| {
        let summary = format!("a consumer has yet to learn that it is no longer a member of group {group}");
        Stall::new(
            Pending::new(Symptom::ConsumerOutsideGroup, summary),
            vec![Part::Group((*group).to_owned())],
        )
    })
}

/// Under KIP-848, a group is stable once its coordinator has sent the last assignment. A member that has yet to receive
/// it is behind in no partition, but may still have records to write.
fn assignments_under_way(
    state: &ClusterState<'_>,
    broker: &dyn BrokerView,
    tp: TopicIdPartition,
) -> Vec<Stall> {
    let mut pending = Vec::new();
    for (name, held) in &state.writing_groups {
        let mut assigned = GroupSize::default();
        broker.coordinator_members(tp, &mut |entry| match entry {
            CoordinatorEntry::Group { group, members, rebalancing: false, .. } if group == name => {
                assigned.members = members;
            }
            CoordinatorEntry::Owned { group, .. } if group == name => assigned.partitions += 1,
            _ => {}
        });

        if assigned.members == held.members && assigned.partitions > held.partitions {
            let summary = format!("group {name} has a member that has not taken up its partitions");
            pending.push(Stall::new(
                Pending::new(Symptom::GroupRebalancing, summary),
                vec![Part::Group(name.clone())],
            ));
        }
    }
    pending
}

fn unfinished(broker: &dyn BrokerView, tp: TopicIdPartition, entry: &CoordinatorEntry<'_>) -> Option<Stall> {
    use TransactionState::{CompleteAbort, CompleteCommit, Dead, Empty};

    match entry {
        CoordinatorEntry::Transaction { state: Empty | CompleteCommit | CompleteAbort | Dead, .. } => None,
        CoordinatorEntry::Transaction { transactional_id, state, .. } => {
            let summary = format!("the transaction of {transactional_id} is in state {state:?}");
            let reason = broker.refused_marker(tp, transactional_id).map(|(partition, error)| {
                format!(
                    "{partition} refused its marker with {error:?}, and the coordinator does not try again"
                )
            });
            let pending = Pending { reason, ..Pending::new(Symptom::TransactionOpenAtCoordinator, summary) };
            Some(Stall::new(pending, vec![Part::TransactionalId((*transactional_id).to_owned())]))
        }
        CoordinatorEntry::Group { group, rebalancing: true, epoch, .. } => {
            let summary = format!("group {group} is rebalancing after epoch {epoch}");
            Some(Stall::new(
                Pending::new(Symptom::GroupRebalancing, summary),
                vec![Part::Group((*group).to_owned())],
            ))
        }
        _ => None,
    }
}
