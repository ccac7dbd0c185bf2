//! Kafka's `simple` assignor: every partition gets the same number of members, and no member is left out.

use std::collections::VecDeque;

use trial_node::TopicIdPartition;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::Uuid;

use crate::group::consumer::Partitions;

/// The assignor's name in ShareGroupDescribe.
pub(super) const NAME: &str = "simple";

/// The assignor's view of one member.
pub(super) struct Subscriber<'a> {
    /// The subscribed topics that exist.
    pub topics: SortedSet<Uuid>,
    /// The member's last target.
    pub before: Option<&'a Partitions>,
}

/// Returns the members' partitions, in their order. If subscriptions differ, each topic is assigned by itself.
pub(super) fn assign(members: &[Subscriber<'_>], assignable: &Partitions) -> Vec<Partitions> {
    let topics: SortedSet<Uuid> = members.iter().flat_map(|member| &member.topics).copied().collect();
    let rounds = match members.iter().all(|member| member.topics == topics) {
        true => vec![topics],
        false => topics.into_iter().map(|topic| SortedSet::from([topic])).collect(),
    };

    let mut assigned = vec![Partitions::new(); members.len()];
    for topics in rounds {
        let partitions = assignable.iter().filter(|tp| topics.contains(&tp.topic_id)).copied().collect();
        let takes_part = |index: &usize| members[*index].topics.is_superset(&topics);
        let indexes: Vec<usize> = (0..members.len()).filter(takes_part).collect();
        let before: Vec<_> = indexes.iter().map(|index| members[*index].before).collect();
        for (index, share) in indexes.into_iter().zip(spread(&partitions, &before)) {
            assigned[index].extend(share);
        }
    }
    assigned
}

/// Gives each partition up to ceil(members / partitions) members, who keep what they had where they can.
fn spread(partitions: &Partitions, before: &[Option<&Partitions>]) -> Vec<Partitions> {
    let members = before.len();
    let mut shares = vec![Partitions::new(); members];
    if partitions.is_empty() {
        return shares;
    }
    let sharing = members.div_ceil(partitions.len());
    let places = sharing * partitions.len();
    let quota =
        |member: usize| (places * (member + 1)).div_ceil(members) - (places * member).div_ceil(members);

    let mut vacancies: SortedMap<TopicIdPartition, usize> =
        partitions.iter().map(|tp| (*tp, sharing)).collect();
    for (member, had) in before.iter().enumerate() {
        for tp in had.iter().copied().flatten() {
            if let Some(vacant @ 1..) = vacancies.get_mut(tp)
                && shares[member].len() < quota(member)
            {
                *vacant -= 1;
                shares[member].insert(*tp);
            }
        }
    }

    // Members take turns, so each gets one partition before any gets a second.
    let mut unfilled: VecDeque<usize> = (0..members).filter(|it| shares[*it].len() < quota(*it)).collect();
    for (tp, vacant) in vacancies {
        for _ in 0..vacant {
            let next = unfilled.iter().position(|member| !shares[*member].contains(&tp));
            let Some(member) = next.and_then(|position| unfilled.remove(position)) else { break };
            shares[member].insert(tp);
            if shares[member].len() < quota(member) {
                unfilled.push_back(member);
            }
        }
    }
    shares
}
