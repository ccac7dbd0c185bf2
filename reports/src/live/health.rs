//! Judges partitions and the whole cluster, in words for people who are new to Kafka.

use super::{Live, LivePartition};
use trial_text::format::counted;

/// The condition of a partition, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Health {
    Healthy,
    UnderReplicated,
    FollowerGone,
    BelowMinIsr,
    LeaderGone,
    Offline,
}

impl Health {
    /// Returns the CSS class and a short label.
    pub fn label(self) -> (&'static str, &'static str) {
        match self {
            Health::Healthy => ("good", "healthy"),
            Health::UnderReplicated => ("warn", "under-replicated"),
            Health::FollowerGone => ("bad", "waiting for a follower"),
            Health::BelowMinIsr => ("bad", "below min ISR"),
            Health::LeaderGone => ("bad", "without a working leader"),
            Health::Offline => ("bad", "offline"),
        }
    }

    fn meaning(self) -> &'static str {
        match self {
            Health::Healthy => "Cut the power of a broker below, and watch the others take over.",
            Health::UnderReplicated => {
                "Writes and reads go on, with fewer copies. A broker that returns rejoins the ISR once it has caught up."
            }
            Health::FollowerGone => {
                "Writes with acks=all wait for every replica in the ISR, until the missing one is removed from it."
            }
            Health::BelowMinIsr => {
                "Too few replicas are in sync, so Kafka refuses writes with acks=all rather than risk losing them."
            }
            Health::LeaderGone => {
                "Writes wait. The controller picks new leaders from the ISR once it misses the broker's heartbeats, after about 9 s by default."
            }
            Health::Offline => {
                "No replica with all committed records is available. Nothing can be written or read there until one returns."
            }
        }
    }
}

pub(super) fn health(live: &Live, partition: &LivePartition) -> Health {
    match partition.leader {
        None => Health::Offline,
        Some(leader) if live.is_gone(leader) => Health::LeaderGone,
        _ if partition.isr.len() < partition.min_isr => Health::BelowMinIsr,
        _ if partition.isr.iter().any(|node| live.is_gone(*node)) => Health::FollowerGone,
        _ if partition.isr.len() < partition.replicas.len() => Health::UnderReplicated,
        _ => Health::Healthy,
    }
}

/// Returns the CSS class, headline and explanation of the cluster's worst problem.
pub(super) fn status(live: &Live) -> (&'static str, String, &'static str) {
    let headless = live.clusters().find(|nodes| !nodes.iter().any(|node| node.is_controller));
    if headless.is_some() || live.nodes.is_empty() {
        let name = headless.and_then(|nodes| nodes[0].cluster.as_ref());
        let place = name.map_or(String::new(), |name| format!(" in cluster {name}"));
        let meaning = "No leader or ISR can change until a majority of the controllers can talk to each other and elect one.";
        return ("bad", format!("There is no active controller{place}."), meaning);
    }
    let healths = || live.partitions.iter().map(|partition| health(live, partition));
    match healths().max().unwrap_or(Health::Healthy) {
        Health::Healthy if live.lost_records > 0 => (
            "bad",
            format!("The cluster has lost {}.", counted(live.lost_records, "acknowledged record")),
            "All partitions have their leaders and replicas, but those records are gone.",
        ),
        Health::Healthy if !live.violations.is_empty() => (
            "bad",
            "The cluster has broken a guarantee.".to_owned(),
            "All partitions have their leaders and replicas, but that does not undo the damage.",
        ),
        Health::Healthy if live.faults.is_empty() => {
            ("good", "The cluster is healthy.".to_owned(), Health::Healthy.meaning())
        }
        Health::Healthy => (
            "warn",
            "A fault is active.".to_owned(),
            "So far, no partition has lost its leader or a member of its ISR.",
        ),
        worst => {
            let (class, label) = worst.label();
            let affected = healths().filter(|health| *health == worst).count();
            let all = counted(live.partitions.len() as u64, "partition");
            let verb = if affected == 1 { "is" } else { "are" };
            (class, format!("{affected} of {all} {verb} {label}."), worst.meaning())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::{LiveNode, NodeState};

    #[test]
    fn a_partition_gets_its_worst_condition() {
        let node = |state| LiveNode { state, ..LiveNode::default() };
        let live = Live {
            nodes: [NodeState::Running, NodeState::Running, NodeState::Off].map(node).into(),
            ..Live::default()
        };
        for (leader, isr, expected) in [
            (Some(0), vec![0, 1], Health::UnderReplicated),
            (Some(0), vec![0, 1, 2], Health::FollowerGone),
            (Some(0), vec![0], Health::BelowMinIsr),
            (Some(2), vec![2], Health::LeaderGone),
            (None, vec![], Health::Offline),
        ] {
            let partition = LivePartition {
                leader,
                isr,
                replicas: vec![0, 1, 2],
                min_isr: 2,
                ..LivePartition::default()
            };
            assert_eq!(health(&live, &partition), expected);
        }
    }
}
