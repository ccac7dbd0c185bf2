//! Tells how far the applications have read their topics.

use trial_node::TopicPartition;
use trial_sorted::SortedSet;

use crate::conduct::{Conduct, Offsets};
use crate::rig::{self, Rig};

/// Returns true if all requests are answered, and the readers of each stream have asked for what comes after its end.
pub(crate) fn has_fetched_all(rig: &Rig<'_>) -> bool {
    rig.is_fed() && has_fetched(rig, &rig.clients.feeder.last_offsets)
}

/// Returns true if each of these partitions has readers, and all of them are past its last offset.
pub(crate) fn has_fetched(rig: &Rig<'_>, last_offsets: &Offsets) -> bool {
    last_offsets.iter().all(|(partition, last)| {
        rig.conducts().iter().filter_map(|conduct| conduct.positions.get(partition)).min() > Some(last)
    })
}

/// Returns true if all streams are committed. Outside a share group, the last record of each partition may be left.
pub(crate) fn has_committed_all(rig: &Rig<'_>) -> bool {
    let committed = committed(rig);
    let beyond = i64::from(rig.conducts().iter().any(Conduct::is_in_share_group));
    let mut ends = rig.clients.feeder.last_offsets.iter();
    rig.is_fed() && ends.all(|(partition, last)| committed.get(partition) >= Some(&(last + beyond)))
}

/// Returns the committed offsets in the streams. Where several applications read one, the slowest counts.
pub(crate) fn committed(rig: &Rig<'_>) -> Offsets {
    let all = rig.conducts().iter().flat_map(|conduct| committed_by(rig, conduct));
    let mut slowest = Offsets::new();
    for (partition, offset) in all.filter(|((topic, _), _)| rig.plan.is_stream(topic)) {
        let known = slowest.entry(partition).or_insert(offset);
        *known = offset.min(*known);
    }
    slowest
}

/// Returns true for a topic whose end no try waits for, since the application never gets there.
pub(crate) fn is_given_up(rig: &Rig<'_>, topic: &String) -> bool {
    rig.seen.endless.contains(topic)
        || rig.baseline.is_some_and(|it| it.endless.contains(topic) || it.unfinished.contains(topic))
}

/// A share group has an offset from the moment at which it starts in a partition.
pub(crate) fn committed_by(rig: &Rig<'_>, conduct: &Conduct) -> Offsets {
    if let Some(group) = conduct.group.as_ref().filter(|_| conduct.is_in_share_group()) {
        let topics = rig.plan.topics.iter();
        let partitions =
            topics.flat_map(|topic| (0..rig::partitions(rig.plan, topic) as i32).map(move |it| (topic, it)));
        let position = |(topic, index): (&String, i32)| {
            let offset = rig.run().share_group_position(group, &TopicPartition::new(topic.clone(), index))?;
            Some(((topic.clone(), index), offset.0))
        };
        return partitions.filter_map(position).collect();
    }

    let all = rig.run().committed_offsets().into_iter();
    let own = all.filter(|((group, tp), _)| conduct.groups.get(tp.topic.as_str()) == Some(group));
    own.map(|((_, tp), offset)| ((tp.topic.to_string(), tp.partition), offset.0)).collect()
}

/// Lists the topics that bring an application work which Trial has not written: links, and its own topics for retries.
pub(crate) fn inner_sources<'a>(rig: &'a Rig<'_>, conduct: &'a Conduct) -> impl Iterator<Item = &'a String> {
    let in_groups = conduct.groups.keys().filter(|topic| conduct.fetches(topic));
    conduct
        .sources
        .iter()
        .chain(in_groups)
        .filter(move |topic| !rig.plan.is_stream(topic) && !is_given_up(rig, topic))
}

/// Lists those of the inner sources in which records wait, as far as Trial has read them itself. A consumer fetches a
/// record long before it is due, so only a commit shows that it is done.
pub(crate) fn backlog(rig: &Rig<'_>) -> SortedSet<String> {
    let mut topics = SortedSet::new();
    for conduct in rig.conducts() {
        let sources = SortedSet::from_iter(inner_sources(rig, conduct));
        if sources.is_empty() {
            continue;
        }

        let done =
            if conduct.commit().is_some() { committed_by(rig, conduct) } else { conduct.positions.clone() };
        let ends = rig.clients.reader.last_offsets.iter().filter(|((topic, _), _)| sources.contains(&topic));
        topics.extend(
            ends.filter(|(partition, last)| done.get(*partition) <= Some(last))
                .map(|((topic, _), _)| topic.clone()),
        );
    }
    topics
}

/// Lists the topics that an application reads and that have no record, and those that it asks for in vain.
pub(crate) fn unfed(rig: &Rig<'_>) -> SortedSet<String> {
    let ends = rig.run().log_ends();
    let is_unfed = |conduct: &Conduct, topic: &str| {
        let own = ends.iter().filter(|(tp, _)| tp.topic.as_str() == topic);
        own.map(|(_, ends)| ends.log_end_offset.0).max().is_none_or(|end| end == 0 && conduct.fetches(topic))
    };
    let all =
        rig.conducts().iter().flat_map(|it| it.named_topics.iter().filter(move |topic| is_unfed(it, topic)));
    all.filter(|topic| !topic.is_empty()).cloned().collect()
}
