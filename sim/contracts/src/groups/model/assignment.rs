//! The promises of the server-side assignors (KIP-848).

use trial_coordinator::group::inspect::{ConsumerFacts, ConsumerMemberFacts};
use trial_node::TopicIdPartition;
use trial_sorted::{Sort, SortedMap};
use trial_wire::{StrBytes, TopicName};

use crate::groups::answer::Partitions;

type Targets = SortedMap<StrBytes, Partitions>;

/// Returns the assignor that most members prefer. A tie goes to the one that the broker offers first.
pub(super) fn assignor<'a>(group: &ConsumerFacts, offered: &'a [String]) -> &'a str {
    let against =
        |name: &str| group.members.values().filter(|it| it.assignor.as_deref() != Some(name)).count();
    offered.iter().map(String::as_str).min_by_key(|name| against(name)).unwrap_or("uniform")
}

/// Describes what is wrong with new targets for a group, which still has its old ones.
pub(super) fn flaw(group: &ConsumerFacts, assignor: &str, targets: &Targets) -> Option<String> {
    if !targets.keys().eq(group.members.keys()) {
        return Some("is not for exactly its members".to_owned());
    }
    if let Some(flaw) = gap(group, targets) {
        return Some(flaw);
    }
    if assignor == "range" {
        let due = ranges(group);
        return (*targets != due).then(|| format!("is {targets:?}, but {due:?} was due"));
    }
    imbalance(group, targets).or_else(|| needless_move(group, targets))
}

/// Each partition of a subscribed topic goes to one subscriber.
fn gap(group: &ConsumerFacts, targets: &Targets) -> Option<String> {
    let mut count = 0;
    for (name, &(topic_id, partitions)) in &group.topics {
        for partition in 0..partitions {
            let owners =
                targets.iter().filter(|(_, it)| it.contains(&TopicIdPartition { topic_id, partition }));
            let owners = Vec::from_iter(owners.map(|(id, _)| id));
            if !matches!(owners[..], [owner] if subscribes(group, &group.members[owner], name)) {
                return Some(format!(
                    "gives {}-{partition} to {owners:?}, but one subscriber was due",
                    name.0
                ));
            }
            count += 1;
        }
    }
    (targets.values().map(Partitions::len).sum::<usize>() != count)
        .then(|| "has partitions of no subscribed topic".to_owned())
}

/// Cuts each topic into ranges, the longer ones first. Static members come first, in the order of their instance ids.
fn ranges(group: &ConsumerFacts) -> Targets {
    let mut members = Vec::from_iter(&group.members);
    members.stable_sort_by_key(|(_, member)| (member.instance_id.is_none(), &member.instance_id));

    let mut targets = Targets::from_iter(group.members.keys().map(|id| (id.clone(), Partitions::new())));
    for (name, &(topic_id, partitions)) in &group.topics {
        let subscribers =
            Vec::from_iter(members.iter().filter(|(_, member)| subscribes(group, member, name)));
        let mut left = 0..partitions;
        for (place, (id, _)) in subscribers.iter().enumerate() {
            let length = left.len().div_ceil(subscribers.len() - place);
            let range = left.by_ref().take(length).map(|partition| TopicIdPartition { topic_id, partition });
            targets.entry((*id).clone()).or_default().extend(range);
        }
    }
    targets
}

/// No member has a partition that a subscriber with two fewer could take.
fn imbalance(group: &ConsumerFacts, targets: &Targets) -> Option<String> {
    for (name, (topic_id, _)) in &group.topics {
        let subscribers = group.members.iter().filter(|(_, member)| subscribes(group, member, name));
        let least = subscribers.map(|(id, _)| targets[id].len()).min()?;
        let owners = targets.values().filter(|target| target.iter().any(|it| it.topic_id == *topic_id));
        let most = owners.map(Partitions::len).max()?;
        if most > least + 1 {
            return Some(format!(
                "gives {most} partitions to one subscriber of {}, and {least} to another",
                name.0
            ));
        }
    }
    None
}

/// Old targets stay if they are still right. With one topic, no member both loses and gains.
fn needless_move(group: &ConsumerFacts, targets: &Targets) -> Option<String> {
    let exists = |it: &&TopicIdPartition| {
        group.topics.values().any(|(id, count)| *id == it.topic_id && it.partition < *count)
    };
    let kept = |id: &StrBytes| group.targets.get(id).into_iter().flatten().filter(exists).copied().collect();
    let old = Targets::from_iter(group.members.keys().map(|id| (id.clone(), kept(id))));

    let was_right = gap(group, &old).is_none() && imbalance(group, &old).is_none();
    // An upgrade takes over whatever a leader has assigned, even one partition to two members.
    let is_disjoint = old.values().map(Partitions::len).sum::<usize>()
        == Partitions::from_iter(old.values().flatten().copied()).len();
    let is_simple = is_disjoint && group.topics.len() == 1;
    let moves = |(old, new): (&Partitions, &Partitions)| {
        !old.is_subset(new) && (was_right || (is_simple && !new.is_subset(old)))
    };
    old.values()
        .zip(targets.values())
        .any(moves)
        .then(|| format!("moves partitions without need, from {old:?} to {targets:?}"))
}

pub(super) fn subscribes(group: &ConsumerFacts, member: &ConsumerMemberFacts, topic: &TopicName) -> bool {
    let resolved = member.regex.as_ref().and_then(|regex| group.regexes.get(regex));
    member.topics.contains(topic) || resolved.is_some_and(|(topics, _)| topics.contains(topic))
}
