//! The range assignor, which gives each subscriber a contiguous range of a topic's partitions.

use trial_node::TopicIdPartition;
use trial_sorted::{Sort, SortedMap};

use super::{PartitionCounts, Partitions, Subscribers};

/// Splits each topic into one range per subscriber, longer ranges first.
///
/// Static members come first, sorted by instance id, so they keep their ranges when they rejoin under a new
/// member id.
pub(super) fn assign<'a>(
    members: &Subscribers<'a>,
    topics: &PartitionCounts,
) -> SortedMap<&'a str, Partitions> {
    let mut ordered: Vec<_> = members.iter().collect();
    ordered.stable_sort_by_key(|(id, member)| (member.instance_id.is_none(), member.instance_id, **id));

    let mut assignment: SortedMap<&str, Partitions> =
        members.keys().map(|id| (*id, Partitions::new())).collect();
    for (&topic_id, &partitions) in topics {
        let subscribers: Vec<&str> = ordered
            .iter()
            .filter(|(_, member)| member.topics.contains(&topic_id))
            .map(|(id, _)| **id)
            .collect();
        let Ok(count) = i32::try_from(subscribers.len()) else { continue };
        if count == 0 {
            continue;
        }
        let each = partitions / count;
        let mut extra = partitions % count;
        let mut next = 0;
        for id in subscribers {
            let end = next + each + i32::from(extra > 0);
            extra = (extra - 1).max(0);
            let range = (next..end).map(|partition| TopicIdPartition { topic_id, partition });
            assignment.get_mut(id).expect("every member has an entry").extend(range);
            next = end;
        }
    }
    assignment
}
