//! Checks that the cluster recovers once all faults have healed.

use std::collections::BTreeMap;

use trial_coordinator::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use trial_node::view::{BrokerView, CoordinatorEntry, PartitionView, TransactionState};
use trial_node::{NodeId, Offset, TopicPartition};

use crate::PropertyInfo;
use crate::cause::Scope;

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    name: "liveness",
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
    /// The host names of the nodes that are only controllers.
    pub controllers: BTreeMap<NodeId, &'a str>,
    /// Brokers that should be running but are not, with the reason.
    pub down: Vec<(NodeId, String)>,
    /// Client processes that should be running but are not, with the reason.
    pub clients_down: Vec<(String, String)>,
    /// Brokers that a fault keeps down permanently. Their replicas need not recover.
    pub struck: Vec<NodeId>,
    /// The acceptable replica sets of each partition that an operator reassigned.
    pub assignments: BTreeMap<TopicPartition, Vec<Vec<NodeId>>>,
    /// Records that were handed to a producer and are neither acknowledged nor failed.
    pub outstanding: u64,
    /// The metadata offset every broker should have applied: the committed offset as of one or two polls ago.
    /// Brokers never all catch up fully, because the controller writes a record every
    /// `metadata.max.idle.interval.ms` and a broker learns of its commit one fetch later.
    pub metadata_due: Offset,
    /// Lagging consumers, with the partition and a description of the position and log end.
    pub behind: Vec<(u32, TopicPartition, String)>,
}

impl ClusterState<'_> {
    fn name(&self, node: NodeId) -> String {
        self.controllers.get(&node).map_or_else(|| format!("broker {node}"), |host| (*host).to_owned())
    }
}

/// Something that has not recovered yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pending {
    /// A one-line description.
    pub what: String,
    subject: Subject,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Subject {
    Processes,
    Replicas(TopicPartition),
    Other,
}

impl Pending {
    pub(crate) fn scope(&self) -> Scope<'_> {
        match &self.subject {
            Subject::Processes => Scope::Processes,
            Subject::Replicas(tp) => Scope::Replicas(tp),
            Subject::Other => Scope::Cluster,
        }
    }
}

impl From<String> for Pending {
    fn from(what: String) -> Pending {
        Pending { what, subject: Subject::Other }
    }
}

/// Lists everything that has not recovered yet, one line each.
pub fn pending(state: &ClusterState<'_>) -> Vec<Pending> {
    let mut pending: Vec<String> =
        state.down.iter().map(|(id, why)| format!("{} is not running: {why}", state.name(*id))).collect();
    pending
        .extend(state.clients_down.iter().map(|(name, why)| format!("client {name} is not running: {why}")));
    let of_processes = |what| Pending { what, subject: Subject::Processes };
    let newest = state.brokers.iter().max_by_key(|b| (b.quorum().epoch, b.quorum().is_leader));
    let Some(newest) = newest.filter(|b| b.quorum().is_leader) else {
        pending.push("the metadata quorum has no leader".to_owned());
        return pending.into_iter().map(of_processes).collect();
    };
    let mut all: Vec<Pending> = pending.drain(..).map(of_processes).collect();
    let mut holders: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
    for broker in &state.brokers {
        broker.hosted(&mut |p, _| holders.entry(p.id).or_default().push(broker.node_id()));
    }
    newest.partitions(&mut |p| {
        let tp = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
        let lines = pending_in(state, &tp, p, holders.get(&p.id).map_or(&[], Vec::as_slice)).into_iter();
        all.extend(lines.map(|what| Pending { what, subject: Subject::Replicas(tp.clone()) }));
    });
    for broker in &state.brokers {
        pending_at(*broker, &mut pending);
        if broker.quorum().epoch != newest.quorum().epoch {
            pending.push(format!(
                "{} is not in quorum epoch {}",
                state.name(broker.node_id()),
                newest.quorum().epoch
            ));
        } else if broker.metadata().offset < state.metadata_due {
            pending.push(format!(
                "{} has metadata up to {} but should have reached {}, which was committed a while ago",
                state.name(broker.node_id()),
                broker.metadata().offset,
                state.metadata_due
            ));
        }
    }
    if state.outstanding > 0 {
        pending.push(format!("{} records are neither acknowledged nor failed", state.outstanding));
    }
    pending
        .extend(state.behind.iter().map(|(id, tp, what)| format!("consumer {id} is behind in {tp}: {what}")));
    all.extend(pending.into_iter().map(Pending::from));
    all
}

/// Lists the problems with one partition's leader and replicas. `holders` are the brokers that have one.
fn pending_in(
    state: &ClusterState<'_>,
    name: &TopicPartition,
    p: PartitionView<'_>,
    holders: &[NodeId],
) -> Vec<String> {
    let mut pending = Vec::new();
    // Ignore order: a cancelled reassignment leaves the replicas reordered.
    let same = |wanted: &Vec<NodeId>| {
        wanted.len() == p.replicas.len() && wanted.iter().all(|id| p.replicas.contains(id))
    };
    if state.assignments.get(name).is_some_and(|wanted| !wanted.iter().any(same)) {
        pending
            .push(format!("{name} has replicas {}, which does not match its reassignment", ids(p.replicas)));
    }
    for broker in holders.iter().filter(|id| !p.replicas.contains(id)) {
        pending.push(format!("broker {broker} still has a replica of {name}, which is not assigned to it"));
    }
    if p.leader == NodeId::NONE {
        pending.push(format!("{name} has no leader"));
    } else if p.replicas.iter().any(|id| !p.isr.contains(id) && !state.struck.contains(id)) {
        let why = offline(state, p.replicas.iter().filter(|id| !p.isr.contains(id)));
        pending.push(format!("{name} has ISR [{}] but replicas [{}]{why}", ids(p.isr), ids(p.replicas)));
    } else if let Some(leader) = state.brokers.iter().find(|b| b.node_id() == p.leader) {
        let leads = leader.replica(p.id).is_some_and(|r| r.leader && r.leader_epoch == p.leader_epoch);
        if !leads {
            pending.push(format!("broker {} does not lead {name} in epoch {}", p.leader, p.leader_epoch));
        }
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

/// Lists one broker's open transactions, rebalances and unloaded coordinators.
fn pending_at(broker: &dyn BrokerView, pending: &mut Vec<String>) {
    broker.hosted(&mut |p, replica| {
        let name = || format!("{}-{}", p.topic.as_str(), p.id.partition);
        broker.open_transactions(p.id, &mut |t| {
            pending.push(format!(
                "broker {} has a transaction of producer {} open in {} since offset {}",
                broker.node_id(),
                t.producer_id,
                name(),
                t.first_offset
            ));
        });
        let internal = matches!(p.topic.as_str(), CONSUMER_OFFSETS | TRANSACTION_STATE);
        if !internal || !replica.leader || replica.leader_epoch != p.leader_epoch {
            return;
        }
        if broker.coordinator(p.id).is_none() {
            pending.push(format!(
                "broker {} leads {} and has not loaded its coordinator",
                broker.node_id(),
                name()
            ));
        }
        broker.coordinator_entries(p.id, &mut |entry| match entry {
            CoordinatorEntry::Transaction { transactional_id, state, .. }
                if !matches!(
                    state,
                    TransactionState::Empty
                        | TransactionState::CompleteCommit
                        | TransactionState::CompleteAbort
                        | TransactionState::Dead
                ) =>
            {
                pending.push(format!("the transaction of {transactional_id} is in state {state:?}"));
            }
            CoordinatorEntry::Group { group, rebalancing: true, epoch, .. } => {
                pending.push(format!("group {group} is rebalancing after epoch {epoch}"));
            }
            _ => {}
        });
    });
}
