//! The uniform assignor, which spreads partitions evenly and keeps assignments sticky.

use std::cmp::Reverse;

use trial_node::TopicIdPartition;
use trial_sorted::{Sort, SortedMap};
use trial_wire::Uuid;

use super::{PartitionCounts, Partitions, Subscribers};

/// Balances the partitions with as few moves as possible.
///
/// 1. Members keep their previous partitions if they still subscribe to the topic.
/// 2. Unowned partitions go to the least loaded subscriber, most constrained topics first.
/// 3. Partitions move one at a time to a member that has at least two fewer than their owner. Each move
///    reduces the sum of squared loads, so this terminates.
///
/// If all members have the same subscription, their loads end up differing by at most one, and no partition
/// moves unnecessarily.
pub(super) fn assign<'a>(
    members: &Subscribers<'a>,
    topics: &PartitionCounts,
) -> SortedMap<&'a str, Partitions> {
    let mut plan = DraftAssignment::new(members, topics);
    for topic in 0..plan.topics.len() {
        plan.keep_and_fill(topic);
    }
    loop {
        let moves: usize = (0..plan.topics.len()).map(|topic| plan.balance(topic)).sum();
        // Balancing one topic may open up a move in another.
        if moves == 0 || plan.topics.len() == 1 {
            break;
        }
    }
    plan.finish()
}

/// A topic being assigned. Members are identified by their index in member id order.
struct Topic {
    id: Uuid,
    subscribers: Vec<usize>,
    /// The owner of each partition.
    owners: Vec<Option<usize>>,
}

struct DraftAssignment<'a> {
    ids: Vec<&'a str>,
    /// The partition count of each member.
    loads: Vec<usize>,
    topics: Vec<Topic>,
}

impl<'a> DraftAssignment<'a> {
    fn new(members: &Subscribers<'a>, counts: &PartitionCounts) -> DraftAssignment<'a> {
        let mut loads = vec![0; members.len()];
        let mut topics: Vec<Topic> = counts
            .iter()
            .map(|(&id, &partitions)| {
                let mut owners = vec![None; usize::try_from(partitions).unwrap_or(0)];
                let mut subscribers = Vec::new();
                for (index, member) in members.values().enumerate() {
                    if !member.topics.contains(&id) {
                        continue;
                    }

                    subscribers.push(index);
                    let first = TopicIdPartition { topic_id: id, partition: 0 };
                    let last = TopicIdPartition { topic_id: id, partition: i32::MAX };
                    for kept in member.target.range(first..=last) {
                        let owner = usize::try_from(kept.partition).ok().and_then(|i| owners.get_mut(i));
                        if let Some(owner @ None) = owner {
                            *owner = Some(index);
                            loads[index] += 1;
                        }
                    }
                }
                Topic { id, subscribers, owners }
            })
            .filter(|topic| !topic.subscribers.is_empty())
            .collect();

        // Topics with the most partitions per subscriber go first; they are the hardest to balance later.
        topics.stable_sort_by(|a, b| {
            let per_subscriber = |x: &Topic, y: &Topic| x.owners.len() * y.subscribers.len();
            per_subscriber(b, a)
                .cmp(&per_subscriber(a, b))
                .then(a.subscribers.len().cmp(&b.subscribers.len()))
                .then(a.id.cmp(&b.id))
        });

        DraftAssignment { ids: members.keys().copied().collect(), loads, topics }
    }

    /// Assigns unowned partitions to the least loaded subscribers.
    fn keep_and_fill(&mut self, topic: usize) {
        let Topic { subscribers, owners, .. } = &mut self.topics[topic];
        for owner in owners.iter_mut().filter(|owner| owner.is_none()) {
            let least = least_loaded(subscribers, &self.loads);
            *owner = Some(least);
            self.loads[least] += 1;
        }
    }

    /// Moves a topic's partitions to less loaded members and returns the number of moves.
    fn balance(&mut self, topic: usize) -> usize {
        let Topic { subscribers, owners, .. } = &mut self.topics[topic];
        let mut owned: SortedMap<usize, Vec<usize>> = SortedMap::new();
        for (partition, owner) in owners.iter().enumerate() {
            owned.entry(owner.expect("every partition has an owner")).or_default().push(partition);
        }
        let mut moves = 0;
        loop {
            let most = owned.keys().copied().max_by_key(|&i| (self.loads[i], Reverse(i)));
            let Some(most) = most else { break };
            let least = least_loaded(subscribers, &self.loads);
            if self.loads[most] < self.loads[least] + 2 {
                break;
            }
            let given = owned.get_mut(&most).expect("donor came from `owned`");
            let partition = given.pop().expect("`owned` has no empty entries");
            if given.is_empty() {
                owned.remove(&most);
            }
            // The least loaded member never becomes a donor, so it need not be added to `owned`.
            owners[partition] = Some(least);
            self.loads[most] -= 1;
            self.loads[least] += 1;
            moves += 1;
        }
        moves
    }

    fn finish(self) -> SortedMap<&'a str, Partitions> {
        let mut assignment = vec![Partitions::new(); self.ids.len()];
        for topic in self.topics {
            for (partition, owner) in (0..).zip(topic.owners) {
                let owner = owner.expect("every partition has an owner");
                assignment[owner].insert(TopicIdPartition { topic_id: topic.id, partition });
            }
        }
        self.ids.into_iter().zip(assignment).collect()
    }
}

fn least_loaded(subscribers: &[usize], loads: &[usize]) -> usize {
    subscribers
        .iter()
        .copied()
        .min_by_key(|&i| (loads[i], i))
        .expect("a topic without subscribers is left out")
}
