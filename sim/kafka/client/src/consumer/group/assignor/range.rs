//! Kafka's RangeAssignor: splits each topic into contiguous ranges of partitions.

use trial_node::TopicPartition;
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::Member;

/// Gives each subscriber an equal, contiguous range of a topic's partitions. If they do not divide evenly,
/// the first subscribers get one extra. Topics with the same partition count and subscribers are assigned
/// alike, so co-partitioned data goes to the same member.
pub(super) fn assign(members: &[&Member], counts: &SortedMap<TopicName, usize>) -> Vec<Vec<TopicPartition>> {
    let mut by_topic: SortedMap<&TopicName, Vec<usize>> = SortedMap::new();
    for (index, member) in members.iter().enumerate() {
        for topic in &member.topics {
            by_topic.entry(topic).or_default().push(index);
        }
    }

    let mut assigned = vec![Vec::new(); members.len()];
    for (topic, subscribers) in by_topic {
        let Some(count) = counts.get(topic) else { continue };
        let mut next = 0;
        for (rank, member) in subscribers.iter().enumerate() {
            let share = count / subscribers.len() + usize::from(rank < count % subscribers.len());
            let partitions = next..next + share;
            next += share;
            assigned[*member].extend(
                partitions
                    .map(|partition| TopicPartition { topic: topic.clone(), partition: partition as i32 }),
            );
        }
    }
    assigned
}
