//! Chooses the servers that fail together.
//!
//! The runs that hit each server in turn all use the campaign's first seed. Up to twelve brokers or groups of brokers
//! are hit, and with them every topic. The leaders of the weakest topics come first, so a larger cluster is hit where
//! it hurts.
//!
//! A leader needs the controller to shrink its ISR. So in most of these runs the followers lose only its listener for
//! brokers, as behind a wrong firewall rule.

use trial_faults::Target;
use trial_node::TopicPartition;
use trial_reports::promise::Survive;
use trial_scenarios::{Scenario, Topic};
use trial_sorted::Sort;

use super::VICTIMS_MAX;

/// The most sets of servers that are struck in turn.
const SETS_MAX: usize = 12;

/// Servers that fail together.
pub(super) struct Victims {
    pub name: String,
    pub on: Target,
    /// The servers that they replicate to.
    pub peers: Option<Target>,
    /// Their indexes, unless they go by a role.
    pub servers: Vec<u32>,
    /// True if they are struck only so that no server is left out.
    pub is_routine: bool,
}

impl Victims {
    /// Describes the leader of a topic's first partition.
    pub fn leader_of(topic: &Topic) -> Victims {
        let tp = TopicPartition::new(topic.name.clone(), 0);
        let peers = (topic.replication_factor > 1).then(|| Target::FollowersOf(tp.clone()));
        Victims { peers, ..Victims::in_role(format!("the leader of {tp}"), Target::LeaderOf(tp)) }
    }

    fn in_role(name: String, on: Target) -> Victims {
        Victims { name, on, peers: None, servers: Vec::new(), is_routine: false }
    }

    fn named(cluster: &Scenario, servers: Vec<u32>, survive: Survive, is_routine: bool) -> Victims {
        let others = Vec::from_iter((0..cluster.cluster.servers()).filter(|it| !servers.contains(it)));
        let names = Vec::from_iter(servers.iter().map(|it| cluster.cluster.host_name(*it)));

        // A proof may move servers to other racks, and the fault must then stay with its zone.
        let on = match cluster.cluster.rack(servers[0]) {
            Some(rack) if survive == Survive::Zone => Target::Rack(rack.clone()),
            _ => hosts(cluster, &servers),
        };
        Victims {
            name: names.join(", "),
            on,
            peers: (!others.is_empty()).then(|| hosts(cluster, &others)),
            servers,
            is_routine,
        }
    }
}

/// Names servers as the target of a fault.
pub(super) fn hosts(cluster: &Scenario, servers: &[u32]) -> Target {
    Target::Many(servers.iter().map(|it| Target::Host(cluster.cluster.host_name(*it))).collect())
}

/// Returns a topic's `min.insync.replicas`. It need not be declared.
pub(super) fn min_isr(cluster: &Scenario, topic: &str) -> u32 {
    let values = cluster.topic_values(topic, "min.insync.replicas");
    values.iter().filter_map(|it| it.parse().ok()).min().unwrap_or(1)
}

/// Lists the failures within `survive` that are likeliest to hurt a cluster.
pub(super) fn victims(cluster: &Scenario, survive: Survive) -> Vec<Victims> {
    let sets = sets(cluster, survive);
    // In a small cluster, single brokers can cover every role.
    let (of_topics_max, early_sets) = match survive {
        Survive::BROKER if sets.len() <= 2 * VICTIMS_MAX => (1, sets.len()),
        Survive::BROKER => (VICTIMS_MAX, VICTIMS_MAX),
        _ => (1, VICTIMS_MAX),
    };

    let mut topics = Vec::from_iter(cluster.topics.iter().map(|topic| topic.get_ref()));
    topics.stable_sort_by_key(|it| it.replication_factor.saturating_sub(min_isr(cluster, &it.name)));
    let of_topics = topics.into_iter().filter_map(|topic| of_topic(topic, survive)).take(of_topics_max);

    let sets = sets.into_iter().take(SETS_MAX).enumerate();
    let by_name = sets.map(|(turn, set)| Victims::named(cluster, set, survive, turn >= early_sets));
    of_topics.chain(exposed_coordinators(cluster, survive)).chain(by_name).collect()
}

/// Lists the largest sets of servers that may fail together.
fn sets(cluster: &Scenario, survive: Survive) -> Vec<Vec<u32>> {
    let mut sets = Vec::new();
    for server in 0..cluster.cluster.nodes {
        let mut set = match cluster.unknown_zone_size() {
            // Without racks, Kafka puts the replicas of a partition on neighbours.
            Some(size @ 2..) if survive == Survive::Zone => {
                cluster.failing_with(server * size, Survive::Brokers(size))
            }
            _ => cluster.failing_with(server, survive),
        };
        set.stable_sort();
        if !set.is_empty() && !sets.contains(&set) && cluster.is_within(&set, survive) {
            sets.push(set);
        }
    }
    sets
}

/// Finds the replicas of a topic that can fail together, if that takes a leader or leaves it alone.
fn of_topic(topic: &Topic, survive: Survive) -> Option<Victims> {
    let tp = TopicPartition::new(topic.name.clone(), 0);
    let leader = Victims::leader_of(topic);
    match survive {
        Survive::BROKER => Some(leader),
        Survive::Brokers(count) if count >= topic.replication_factor => {
            let on = Target::Many([leader.on].into_iter().chain(leader.peers).collect());
            Some(Victims::in_role(format!("all replicas of {tp}"), on))
        }
        Survive::Brokers(count) if count + 1 == topic.replication_factor => {
            Some(Victims::in_role(format!("the followers of {tp}"), leader.peers?))
        }
        _ => None,
    }
}

/// Finds a coordinator of each kind whose topic has no replica to spare.
fn exposed_coordinators(cluster: &Scenario, survive: Survive) -> Vec<Victims> {
    let roles = cluster.nemesis_config().map(|it| it.roles).unwrap_or_default();
    let is_exposed = |role: &&Target| {
        let (replicas, least) = match role {
            Target::GroupCoordinatorOf(_) => ("offsets.topic.replication.factor", "min.insync.replicas"),
            Target::TransactionCoordinatorOf(_) => {
                ("transaction.state.log.replication.factor", "transaction.state.log.min.isr")
            }
            Target::ShareCoordinatorOf(..) => {
                ("share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr")
            }
            _ => return false,
        };
        survive != Survive::Brokers(0) && cluster.limit(replicas) <= cluster.limit(least)
    };

    let mut exposed = Vec::from_iter(roles.iter().filter(is_exposed));
    exposed.dedup_by_key(|role| std::mem::discriminant(*role));
    exposed.into_iter().map(|role| Victims::in_role(role.to_string(), role.clone())).collect()
}
