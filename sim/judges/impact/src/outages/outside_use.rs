//! Notes when external clients needed which part of the cluster, so that an outage of another part is not theirs.

use trial_coordinator::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE};
use trial_node::{ConnId, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{RequestKind, StrBytes, TopicName, Uuid};

use super::partitions::Partitions;
use super::period::Period;

/// A client that waits for something asks again within this time after it is back.
const RETRY: Span = Span::from_secs(5);
/// A request that was sent this long before an outage may have been caught by it.
const IN_FLIGHT: Span = Span::from_secs(1);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    Partition(TopicPartition),
    /// The leaders of a topic.
    Metadata(TopicName),
    /// The coordinator of a key, in an internal topic.
    Coordinator(&'static str, StrBytes),
    ShareState,
    Controller,
}

/// The needs of external clients over time.
#[derive(Clone, Debug, Default)]
pub(super) struct OutsideUse {
    periods: SortedMap<Need, Vec<Period>>,
    /// The partitions that each connection reads, and since when. In a fetch session, requests do not name them again.
    reading: SortedMap<ConnId, SortedMap<TopicPartition, Time>>,
}

impl OutsideUse {
    pub fn requested(&mut self, at: Time, conn: ConnId, request: &RequestKind, partitions: &Partitions) {
        let named = |name: &TopicName, id: Uuid, partition| {
            partitions.name_of(name, id).map(|topic| TopicPartition { topic, partition })
        };
        let group = |id: &StrBytes| Need::Coordinator(CONSUMER_OFFSETS, id.clone());
        let transaction = |id: &StrBytes| Need::Coordinator(TRANSACTION_STATE, id.clone());

        match request {
            RequestKind::Produce(produce) => {
                for topic in &produce.topic_data {
                    for tp in topic
                        .partition_data
                        .iter()
                        .filter_map(|it| named(&topic.name, topic.topic_id, it.index))
                    {
                        self.need(Need::Partition(tp), at, at);
                    }
                }
            }
            RequestKind::Fetch(fetch) => {
                for topic in &fetch.topics {
                    let read = topic
                        .partitions
                        .iter()
                        .filter_map(|it| named(&topic.topic, topic.topic_id, it.partition));
                    self.read(at, conn, read);
                }
            }
            RequestKind::ShareFetch(fetch) => {
                let unnamed = TopicName::default();
                for topic in &fetch.topics {
                    let read = topic
                        .partitions
                        .iter()
                        .filter_map(|it| named(&unnamed, topic.topic_id, it.partition_index));
                    self.read(at, conn, read);
                }
                self.need(Need::ShareState, at, at);
            }
            RequestKind::Metadata(metadata) => {
                for topic in metadata.topics.iter().flatten() {
                    if let Some(name) =
                        partitions.name_of(&topic.name.clone().unwrap_or_default(), topic.topic_id)
                    {
                        self.need(Need::Metadata(name), at, at);
                    }
                }
            }
            RequestKind::FindCoordinator(find) => {
                for key in find.coordinator_keys.iter().chain([&find.key]).filter(|key| !key.is_empty()) {
                    self.need(if find.key_type == 1 { transaction(key) } else { group(key) }, at, at);
                }
            }
            RequestKind::JoinGroup(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::Heartbeat(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::ConsumerGroupHeartbeat(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::ShareGroupHeartbeat(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::OffsetCommit(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::TxnOffsetCommit(it) => self.need(group(&it.group_id.0), at, at),
            RequestKind::EndTxn(it) => self.need(transaction(&it.transactional_id.0), at, at),
            RequestKind::CreateTopics(_)
            | RequestKind::DeleteTopics(_)
            | RequestKind::CreatePartitions(_)
            | RequestKind::IncrementalAlterConfigs(_)
            | RequestKind::AlterPartitionReassignments(_)
            | RequestKind::ElectLeaders(_) => self.need(Need::Controller, at, at),
            _ => {}
        }
    }

    pub fn closed(&mut self, at: Time, conn: ConnId) {
        for (tp, since) in self.reading.remove(&conn).unwrap_or_default() {
            self.need(Need::Partition(tp), since, at);
        }
    }

    pub fn close_all(&mut self, at: Time) {
        for conn in SortedSet::from_iter(self.reading.keys().copied()) {
            self.closed(at, conn);
        }
    }

    /// Returns true if a client needed a partition during its `outage`.
    pub fn needed(&self, tp: &TopicPartition, outage: Period, partitions: &Partitions) -> bool {
        let mut is_topic_asked = false;
        let mut is_sibling_used = false;

        for need in self.during(outage) {
            match need {
                Need::Partition(used) if used == tp => return true,
                Need::Partition(used) => is_sibling_used |= used.topic == tp.topic,
                Need::Metadata(topic) => is_topic_asked |= *topic == tp.topic,
                Need::Coordinator(topic, key) if partitions.coordinating(topic, key).as_ref() == Some(tp) => {
                    return true;
                }
                Need::ShareState if tp.topic.as_str() == SHARE_GROUP_STATE => return true,
                Need::Coordinator(..) | Need::ShareState | Need::Controller => {}
            }
        }
        // A client that finds no leader can only ask for the topic again and again.
        is_topic_asked && !is_sibling_used
    }

    /// Returns true if a client had a request for the controller during its `outage`.
    pub fn needed_controller(&self, outage: Period) -> bool {
        self.during(outage).any(|need| *need == Need::Controller)
    }

    fn during(&self, outage: Period) -> impl Iterator<Item = &Need> {
        let from = outage.with_lead(IN_FLIGHT).from;
        let touches = move |used: &Period| from <= used.to && used.with_lead(RETRY).from <= outage.to;
        self.periods.iter().filter(move |(_, periods)| periods.iter().any(touches)).map(|(need, _)| need)
    }

    fn read(&mut self, at: Time, conn: ConnId, partitions: impl Iterator<Item = TopicPartition>) {
        let reading = self.reading.entry(conn).or_default();
        for tp in partitions {
            reading.entry(tp).or_insert(at);
        }
    }

    fn need(&mut self, need: Need, from: Time, to: Time) {
        let period = Period::new(from, to);
        let periods = self.periods.entry(need).or_default();
        match periods.last_mut() {
            Some(last) if from <= last.to + RETRY => *last = last.hull(period),
            _ => periods.push(period),
        }
    }
}
