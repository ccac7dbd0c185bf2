//! Kafka's RoundRobinAssignor: deals partitions out to the members in turn.

use trial_node::TopicPartition;
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::Member;

/// Cycles through the members, giving each partition to the next one subscribed to its topic.
pub(super) fn assign(members: &[&Member], counts: &SortedMap<TopicName, usize>) -> Vec<Vec<TopicPartition>> {
    let mut assigned = vec![Vec::new(); members.len()];
    let mut next = 0;
    for tp in super::partitions(counts) {
        let round = (0..members.len()).map(|n| (next + n) % members.len());
        let Some(member) = round.into_iter().find(|member| members[*member].topics.contains(&tp.topic))
        else {
            continue;
        };
        assigned[member].push(tp);
        next = (member + 1) % members.len();
    }
    assigned
}
