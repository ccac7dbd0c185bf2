//! Kafka's StickyAssignor: balances partitions while moving as few as possible (KIP-54).

use trial_node::TopicPartition;
use trial_sorted::{Sort, SortedMap};
use trial_wire::TopicName;

use super::Member;

/// Leaves partitions with their owners and gives unowned ones to the least loaded subscriber. Then moves
/// partitions one at a time while an owner has at least two more than another eligible member.
pub(super) fn assign(members: &[&Member], counts: &SortedMap<TopicName, usize>) -> Vec<Vec<TopicPartition>> {
    let mut assigned: Vec<Vec<TopicPartition>> = vec![Vec::new(); members.len()];
    let owners = owners(members);
    let mut free = Vec::new();
    for tp in super::partitions(counts) {
        let owner = owners.get(&tp).copied().flatten();
        match owner.filter(|owner| members[*owner].topics.contains(&tp.topic)) {
            Some(owner) => assigned[owner].push(tp),
            None => free.push(tp),
        }
    }
    // Assign partitions with the fewest subscribers first; the rest can even out the result.
    free.stable_sort_by_cached_key(|tp| {
        members.iter().filter(|member| member.topics.contains(&tp.topic)).count()
    });
    for tp in free {
        let subscribers = (0..members.len()).filter(|member| members[*member].topics.contains(&tp.topic));
        if let Some(member) = subscribers.min_by_key(|member| assigned[*member].len()) {
            assigned[member].push(tp);
        }
    }
    while move_one(members, &mut assigned) {}
    assigned
}

/// Maps each partition to its previous owner. If two members claim it, the later generation wins (KIP-792); a
/// tie yields `None`.
fn owners(members: &[&Member]) -> SortedMap<TopicPartition, Option<usize>> {
    #[derive(Clone, Copy)]
    struct Claim {
        generation: i32,
        owner: Option<usize>,
    }

    let mut claims: SortedMap<TopicPartition, Claim> = SortedMap::new();
    for (index, member) in members.iter().enumerate() {
        for tp in &member.owned {
            let claim = Claim { generation: member.generation, owner: Some(index) };
            let best = claims.entry(tp.clone()).or_insert(claim);
            if best.generation < claim.generation {
                *best = claim;
            } else if best.generation == claim.generation && best.owner != claim.owner {
                best.owner = None;
            }
        }
    }
    claims.into_iter().map(|(tp, claim)| (tp, claim.owner)).collect()
}

/// Moves one partition to a less loaded member. Returns false if no move improves the balance.
fn move_one(members: &[&Member], assigned: &mut [Vec<TopicPartition>]) -> bool {
    let mut takers: Vec<usize> = (0..members.len()).collect();
    takers.stable_sort_by_key(|member| assigned[*member].len());
    for taker in &takers {
        for giver in takers.iter().rev() {
            if assigned[*giver].len() < assigned[*taker].len() + 2 {
                break;
            }
            let movable = |tp: &TopicPartition| members[*taker].topics.contains(&tp.topic);
            if let Some(at) = assigned[*giver].iter().rposition(movable) {
                let tp = assigned[*giver].remove(at);
                assigned[*taker].push(tp);
                return true;
            }
        }
    }
    false
}

/// Withholds partitions that another member still owns, as CooperativeStickyAssignor does. They are assigned
/// once the owner has revoked them and rejoined.
pub(super) fn withhold_moving_partitions(members: &[&Member], assigned: &mut [Vec<TopicPartition>]) {
    for (index, partitions) in assigned.iter_mut().enumerate() {
        let others_have = |tp: &TopicPartition| {
            members.iter().enumerate().any(|(other, member)| other != index && member.owned.contains(tp))
        };
        partitions.retain(|tp| members[index].owned.contains(tp) || !others_have(tp));
    }
}
