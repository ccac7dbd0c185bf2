//! Kafka's RangeAssignor: splits each topic into contiguous ranges of partitions.

use trial_node::TopicPartition;
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::Member;

/// Gives each subscriber an equal, contiguous range of a topic's partitions. If they do not divide evenly,
/// the first subscribers get one extra. Topics with the same partition count and subscribers are assigned
/// alike, so co-partitioned data goes to the same member.
pub(super) fn assign(members: &[&Member], counts: &SortedMap<TopicName, usize>) -> Vec<Vec<TopicPartition>> {
    let mut assigned = vec![Vec::new(); members.len()];
    for (topic, count) in counts {
        let subscribers: Vec<usize> =
            (0..members.len()).filter(|member| members[*member].topics.contains(topic)).collect();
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
