//! Works out where reassigned partitions must end up.

use trial_faults::parse_partition;
use trial_node::{NodeId, TopicPartition};
use trial_sorted::{Sort, SortedMap};

use super::{AdminEntry, node_ids};
use crate::Scenario;
use crate::plan::broker_names;

/// Returns the acceptable final replica lists of each reassigned partition. A cancelled reassignment allows
/// several, because the cancellation may arrive too late.
pub fn assignments(scenario: &Scenario) -> SortedMap<TopicPartition, Vec<Vec<NodeId>>> {
    let brokers = broker_names(scenario);
    let mut placed: SortedMap<TopicPartition, Placement> = SortedMap::new();
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        for (replicas, partition) in topic.assignments.iter().zip(0..) {
            let now = vec![node_ids(&brokers, replicas)];
            placed.insert(
                TopicPartition::new(topic.name.clone(), partition),
                Placement { now, ..Placement::default() },
            );
        }
    }

    let mut entries: Vec<&AdminEntry> = scenario.admin_steps().collect();
    entries.stable_sort_by_key(|entry| entry.at);
    let tp = |name: &str| parse_partition(name).expect("partition names were validated");
    for entry in entries {
        for name in &entry.delete_topics {
            let partition = |index| TopicPartition::new(name.clone(), index);
            for deleted in Vec::from_iter(
                placed.range(partition(i32::MIN)..=partition(i32::MAX)).map(|(tp, _)| tp.clone()),
            ) {
                placed.remove(&deleted);
            }
        }
        for (name, target) in &entry.reassign {
            let placed = placed.entry(tp(name)).or_default();
            placed.moved = true;
            placed.was_unknown |= placed.now.is_empty();
            placed.before.append(&mut placed.now);
            placed.now.push(node_ids(&brokers, target));
        }
        for name in &entry.cancel_reassignment {
            let tp = tp(name);
            match placed.get_mut(&tp).filter(|placed| !placed.before.is_empty() && !placed.was_unknown) {
                Some(placed) => placed.now.append(&mut placed.before),
                // The original assignment is unknown.
                None => drop(placed.remove(&tp)),
            }
        }
    }

    let moved = placed.into_iter().filter(|(_, placed)| placed.moved);
    moved.map(|(tp, placed)| (tp, placed.now)).collect()
}

/// The possible replica lists of a partition.
#[derive(Default)]
struct Placement {
    now: Vec<Vec<NodeId>>,
    /// The lists to revert to if the reassignment is cancelled.
    before: Vec<Vec<NodeId>>,
    /// True if the operator reassigned the partition.
    moved: bool,
    /// True if the controller chose its first replicas. A cancellation can go back to those, even after two moves.
    was_unknown: bool,
}
