//! Filters unknown partitions out of requests.

use trial_wire::TopicName;

use crate::Broker;

/// Removes and returns the partitions that are missing from this broker's metadata.
pub(super) fn take_unknown<P>(
    broker: &Broker,
    topic: &TopicName,
    partitions: &mut Vec<P>,
    index: impl Fn(&P) -> i32,
) -> Vec<P> {
    let Some(known) = broker.published.image.topic_named(topic) else { return std::mem::take(partitions) };
    partitions.extract_if(.., |partition| !known.partitions.contains_key(&index(partition))).collect()
}
