//! Finds partitions, coordinators and answers in what a broker shows.

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_coordinator::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE};
use trial_node::view::{BrokerView, CoordinatorKind, ReplicaView};
use trial_node::{ConnId, Effect, LeaderEpoch, Message, Offset, TopicIdPartition};
use trial_wire::{ErrorCode, ResponseKind, StrBytes, TopicName};

/// Identifies a request to one broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RequestId {
    pub conn: ConnId,
    pub correlation_id: i32,
}

/// The fate of a request in one step.
pub(super) enum Fate<'a> {
    Answered(&'a ResponseKind),
    Closed,
    Waits,
}

/// The place of a group or transactional id.
pub(super) enum Home {
    At(TopicIdPartition),
    NoTopic,
    /// The internal topic has grown, so the place depends on when the broker started.
    Unknown,
}

impl RequestId {
    pub fn fate(self, effects: &[Effect]) -> Fate<'_> {
        let decided = effects.iter().find_map(|effect| match effect {
            Effect::Send { conn, message: Message::Response(response) }
                if *conn == self.conn && response.correlation_id == self.correlation_id =>
            {
                Some(Fate::Answered(&response.body))
            }
            Effect::Close { conn } if *conn == self.conn => Some(Fate::Closed),
            _ => None,
        });
        decided.unwrap_or(Fate::Waits)
    }
}

pub(super) fn internal_topic(kind: CoordinatorKind) -> TopicName {
    TopicName(StrBytes::from_static_str(match kind {
        CoordinatorKind::Group => CONSUMER_OFFSETS,
        CoordinatorKind::Transaction => TRANSACTION_STATE,
        CoordinatorKind::Share => SHARE_GROUP_STATE,
    }))
}

pub(super) fn home(broker: &Broker, kind: CoordinatorKind, key: &str) -> Home {
    let config = broker.effective_config();
    let count = match kind {
        CoordinatorKind::Group => config.offsets_topic_num_partitions,
        CoordinatorKind::Transaction => config.transaction_state_log_num_partitions,
        CoordinatorKind::Share => config.share_coordinator_state_topic_num_partitions,
    };
    match TransactionsView(broker).image().topic_named(&internal_topic(kind)) {
        None => Home::NoTopic,
        Some(topic) if topic.partitions.len() != count as usize => Home::Unknown,
        Some(topic) => Home::At(TopicIdPartition { topic_id: topic.id, partition: place(key, count) }),
    }
}

/// Spreads keys over partitions by Java's `String.hashCode`.
pub(super) fn place(key: &str, count: i32) -> i32 {
    let hash = key.encode_utf16().fold(0_i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    hash.checked_abs().unwrap_or(0) % count
}

/// Returns the id of a partition that the broker's metadata has.
pub(super) fn partition_id(broker: &Broker, topic: &TopicName, partition: i32) -> Option<TopicIdPartition> {
    let topic = TransactionsView(broker).image().topic_named(topic)?;
    topic.partitions.contains_key(&partition).then_some(TopicIdPartition { topic_id: topic.id, partition })
}

pub(super) fn led(broker: &Broker, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
    broker.replica(tp).filter(|replica| replica.leader)
}

/// A record that an answer has to wait for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Appended {
    pub tp: TopicIdPartition,
    pub leader_epoch: LeaderEpoch,
    pub offset: Offset,
}

impl Appended {
    /// Returns `None` once the broker has stopped leading in that epoch.
    pub fn is_committed(self, broker: &Broker) -> Option<bool> {
        let replica = led(broker, self.tp).filter(|replica| replica.leader_epoch == self.leader_epoch)?;
        Some(replica.high_watermark > self.offset)
    }
}

/// The error of a response, or `None` for success.
pub(super) type Outcome = Option<ErrorCode>;

pub(super) fn outcome(code: i16) -> Outcome {
    ErrorCode::try_from_code(code)
}

pub(super) fn in_words(outcome: Outcome) -> String {
    outcome.map_or("success".to_owned(), |error| format!("{error:?}"))
}
