//! The cluster as a monitoring client sees it: partition ends, groups and their lag.

use trial_broker::Broker;
use trial_coordinator::{CONSUMER_OFFSETS, SHARE_GROUP_STATE};
use trial_metadata::{MetadataImage, TopicImage};
use trial_node::view::{BrokerView, CoordinatorEntry, ReplicaView};
use trial_node::{NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};

/// The number of points at which the older half of a partition's history is thinned out.
const POINTS_MAX: usize = 128;

/// The brokers that answer, and the newest metadata among them.
pub(crate) struct Survey<'a> {
    pub image: &'a MetadataImage,
    brokers: SortedMap<NodeId, &'a Broker>,
}

/// A consumer group, as its coordinator describes it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Group {
    pub coordinator: NodeId,
    pub members: usize,
    pub rebalancing: bool,
    /// The committed offsets, by topic and partition.
    pub topics: SortedMap<String, Vec<(i32, Offset)>>,
}

impl<'a> Survey<'a> {
    /// Returns `None` if no broker answers.
    pub fn new(brokers: impl Iterator<Item = &'a Broker>) -> Option<Survey<'a>> {
        let brokers: SortedMap<_, _> = brokers.map(|broker| (broker.node_id(), broker)).collect();
        let newest = brokers.values().copied().max_by_key(|broker| broker.metadata().offset)?;
        Some(Survey { image: newest.image(), brokers })
    }

    pub fn topic(&self, name: &str) -> Option<&'a TopicImage> {
        self.image.topic_named(&TopicName(StrBytes::from_string(name.to_owned())))
    }

    /// Returns the replica of a partition's leader, if that answers and knows that it leads.
    pub fn leader(&self, topic: &TopicImage, partition: i32) -> Option<ReplicaView<'a>> {
        let broker = self.brokers.get(&topic.partitions.get(&partition)?.leader)?;
        broker.replica(TopicIdPartition { topic_id: topic.id, partition }).filter(|replica| replica.leader)
    }

    /// Returns true if some partition of `__consumer_offsets` has no coordinator that answers.
    pub fn lacks_coordinator(&self) -> bool {
        let Some(offsets) = self.topic(CONSUMER_OFFSETS) else { return false };
        offsets.partitions.iter().any(|(&partition, state)| {
            let id = TopicIdPartition { topic_id: offsets.id, partition };
            self.brokers.get(&state.leader).is_none_or(|broker| broker.coordinator(id).is_none())
        })
    }

    /// Returns the groups whose coordinator answers.
    pub fn groups(&self) -> SortedMap<String, Group> {
        let mut groups: SortedMap<String, Group> = SortedMap::new();
        let Some(offsets) = self.topic(CONSUMER_OFFSETS) else { return groups };
        for (&partition, state) in offsets.partitions.iter() {
            let Some(broker) = self.brokers.get(&state.leader) else { continue };
            let new = || Group { coordinator: state.leader, ..Group::default() };
            broker.coordinator_entries(TopicIdPartition { topic_id: offsets.id, partition }, &mut |entry| {
                match entry {
                    CoordinatorEntry::Group { group, members, rebalancing, .. } => {
                        let group = groups.entry(group.to_owned()).or_insert_with(new);
                        (group.members, group.rebalancing) = (members, rebalancing);
                    }
                    CoordinatorEntry::Offset { group, topic, partition, offset, .. } => {
                        let group = groups.entry(group.to_owned()).or_insert_with(new);
                        group.topics.entry(topic.to_owned()).or_default().push((partition, offset));
                    }
                    _ => {}
                }
            });
        }
        groups
    }

    /// Returns the lag of each share group in each topic, by partition, as DescribeShareGroupOffsets gives it
    /// (KIP-1226). A partition has one if its start offset is stored, and its leader and share coordinator answer.
    pub fn share_lags(&self) -> SortedMap<(String, &'a str), SortedMap<i32, i64>> {
        let mut lags: SortedMap<_, SortedMap<_, _>> = SortedMap::new();
        let Some(states) = self.topic(SHARE_GROUP_STATE) else { return lags };
        for (&partition, state) in states.partitions.iter() {
            let Some(broker) = self.brokers.get(&state.leader) else { continue };
            broker.coordinator_entries(TopicIdPartition { topic_id: states.id, partition }, &mut |entry| {
                if let CoordinatorEntry::ShareState {
                    group,
                    topic_id,
                    partition,
                    start_offset: Offset(start @ 0..),
                    delivery_complete_count: finished @ 0..,
                    ..
                } = entry
                    && let Some(topic) = self.image.topic(topic_id)
                    && let Some(leader) = self.leader(topic, partition)
                {
                    let lag = (leader.high_watermark.0 - start).saturating_sub(finished.into());
                    lags.entry((group.to_owned(), topic.name.as_str())).or_default().insert(partition, lag);
                }
            });
        }
        lags
    }
}

/// Calls `each` for every entry of a broker's group coordinators.
pub(super) fn group_entries(broker: &Broker, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
    let name = TopicName(StrBytes::from_static_str(CONSUMER_OFFSETS));
    let Some(topic) = broker.image().topic_named(&name) else { return };
    for &partition in topic.partitions.keys() {
        broker.coordinator_entries(TopicIdPartition { topic_id: topic.id, partition }, each);
    }
}

/// Past high watermarks, from which the age of an offset is interpolated.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetHistory(SortedMap<TopicIdPartition, Vec<(Time, Offset)>>);

impl OffsetHistory {
    pub(super) fn tick(&mut self, now: Time, survey: &Survey<'_>) {
        for topic in survey.image.topics().values() {
            for &partition in topic.partitions.keys() {
                let Some(leader) = survey.leader(topic, partition) else { continue };
                let points = self.0.entry(TopicIdPartition { topic_id: topic.id, partition }).or_default();
                add_point(points, now, leader.high_watermark);
            }
        }
    }

    /// Returns the lag of a committed offset in records and in time, if the partition's leader answers.
    pub fn lag(
        &self,
        now: Time,
        survey: &Survey<'_>,
        topic: &TopicImage,
        (partition, committed): (i32, Offset),
    ) -> Option<(i64, Span)> {
        let end = survey.leader(topic, partition)?.high_watermark;
        let points = self.0.get(&TopicIdPartition { topic_id: topic.id, partition });
        Some((
            end.0.saturating_sub(committed.0),
            age(points.map_or(&[], Vec::as_slice), (now, end), committed),
        ))
    }
}

fn add_point(points: &mut Vec<(Time, Offset)>, now: Time, end: Offset) {
    // An unclean election takes offsets back.
    while points.pop_if(|(_, offset)| *offset > end).is_some() {}
    // An idle period needs only its two ends.
    if matches!(points[..], [.., (_, first), _] if first == end) {
        points.pop();
    }
    if points.len() == POINTS_MAX {
        let mut places = 0..;
        points.retain(|_| places.next().is_some_and(|place| place % 2 == 0 || place >= POINTS_MAX / 2));
    }
    points.push((now, end));
}

fn age(points: &[(Time, Offset)], (now, end): (Time, Offset), offset: Offset) -> Span {
    if offset >= end {
        return Span::ZERO;
    }
    let (earlier, later) = points.split_at(points.partition_point(|(_, known)| *known <= offset));
    let (to, high) = later.first().copied().unwrap_or((now, end));
    let Some(&(from, low)) = earlier.last() else { return now.since(to) };
    let passed = u128::from(to.since(from).0) * (offset - low) as u128 / (high - low) as u128;
    now.since(from + Span(passed as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn idle_time_does_not_age_later_records() {
        let mut points = Vec::new();
        for (seconds, end) in [(0, 0), (10, 100), (20, 100), (30, 100), (40, 100)] {
            add_point(&mut points, at(seconds), Offset(end));
        }
        let ages = [50, 100, 150, 200].map(|offset| age(&points, (at(50), Offset(200)), Offset(offset)));
        assert_eq!(ages, [45, 10, 5, 0].map(Span::from_secs));
    }

    #[test]
    fn a_long_history_stays_small_and_keeps_its_start() {
        let mut points = Vec::new();
        (0..1000).for_each(|second| add_point(&mut points, at(second), Offset(second as i64)));
        assert!(points.len() <= POINTS_MAX);
        assert_eq!(age(&points, (at(1000), Offset(1000)), Offset(1)), Span::from_secs(999));
    }
}
