//! Client-side partition assignors for the classic group protocol.
//!
//! An assignor is a pure function run by the group leader. It gives each partition of each subscribed topic
//! to exactly one subscriber. The exception is [`Assignor::CooperativeSticky`], which leaves a moving
//! partition unassigned for one generation (KIP-429).

mod range;
mod round_robin;
mod sticky;

use trial_node::TopicPartition;
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName};

use super::embedded::{self, Subscription};

/// `partition.assignment.strategy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Gives each member a contiguous range of each topic's partitions.
    Range,
    /// Deals partitions out to the members in turn.
    RoundRobin,
    /// Balances partitions while moving as few as possible (KIP-54). Members revoke everything before each
    /// rebalance.
    Sticky,
    /// Like [`Assignor::Sticky`], but members revoke only the partitions that move (KIP-429).
    CooperativeSticky,
    /// The application assigns, cooperatively; see [`crate::consumer::Consumer::assign_members`].
    Stream,
}

impl Assignor {
    /// The valid names, for error messages.
    pub(super) const NAMES: &str = "range, roundrobin, sticky, cooperative-sticky";

    /// Returns the name used in configs and on the wire.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::RoundRobin => "roundrobin",
            Assignor::Sticky => "sticky",
            Assignor::CooperativeSticky => "cooperative-sticky",
            Assignor::Stream => "stream",
        }
    }

    /// Looks up an assignor by name.
    pub fn by_name(name: &str) -> Option<Assignor> {
        let all = [Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky];
        all.into_iter().find(|assignor| assignor.name() == name)
    }
}

/// A group member as seen by an assignor.
#[derive(Clone, Debug)]
pub(super) struct Member {
    id: StrBytes,
    instance_id: Option<StrBytes>,
    /// The subscribed topics.
    pub topics: SortedSet<TopicName>,
    /// The partitions the member owned in `generation`.
    owned: Vec<TopicPartition>,
    generation: i32,
}

impl Member {
    pub fn new(
        assignor: Assignor,
        id: StrBytes,
        instance_id: Option<StrBytes>,
        subscription: Subscription,
    ) -> Member {
        let Subscription { topics, user_data, mut owned, mut generation } = subscription;
        if assignor == Assignor::Sticky {
            // An eager member revokes everything before it joins, so its previous assignment is in the user
            // data.
            let memory = user_data.and_then(|data| embedded::decode_sticky_user_data(&data).ok());
            (owned, generation) = memory.unwrap_or((Vec::new(), -1));
        }
        Member { id, instance_id, topics: topics.into_iter().collect(), owned, generation }
    }

    /// Sorts static members first, by instance id, so that restarts do not change the order.
    fn rank(&self) -> (bool, &StrBytes) {
        (self.instance_id.is_none(), self.instance_id.as_ref().unwrap_or(&self.id))
    }
}

/// Returns each member's assignment, in the order of `members`. `counts` holds the partition count of each
/// topic.
pub(super) fn assign(
    assignor: Assignor,
    members: &[Member],
    counts: &SortedMap<TopicName, usize>,
) -> Vec<Vec<TopicPartition>> {
    let mut order: Vec<usize> = (0..members.len()).collect();
    order.stable_sort_by_key(|member| members[*member].rank());
    let ranked: Vec<&Member> = order.iter().map(|member| &members[*member]).collect();
    let assigned = match assignor {
        Assignor::Range => range::assign(&ranked, counts),
        Assignor::RoundRobin => round_robin::assign(&ranked, counts),
        Assignor::Stream => unreachable!("the application assigns"),
        Assignor::Sticky => sticky::assign(&ranked, counts),
        Assignor::CooperativeSticky => {
            let mut assigned = sticky::assign(&ranked, counts);
            sticky::withhold_moving_partitions(&ranked, &mut assigned);
            assigned
        }
    };
    let mut by_member = vec![Vec::new(); members.len()];
    for (member, mut partitions) in order.into_iter().zip(assigned) {
        partitions.stable_sort();
        by_member[member] = partitions;
    }
    by_member
}

/// Iterates over all partitions in order.
fn partitions(counts: &SortedMap<TopicName, usize>) -> impl Iterator<Item = TopicPartition> + '_ {
    counts.iter().flat_map(|(topic, count)| {
        (0..*count as i32).map(move |partition| TopicPartition { topic: topic.clone(), partition })
    })
}

#[cfg(test)]
mod tests;
