//! Knows the names of topics, since newer requests have only their ids.

use trial_node::TopicPartition;
use trial_sorted::SortedMap;
use trial_wire::{ResponseKind, TopicName, Uuid};

/// The topics that clients have learned of.
#[derive(Default)]
pub(crate) struct TopicNames(SortedMap<Uuid, TopicName>);

impl TopicNames {
    pub fn learn(&mut self, response: &ResponseKind) {
        let ResponseKind::Metadata(metadata) = response else { return };
        self.0.extend(metadata.topics.iter().filter_map(|topic| Some((topic.topic_id, topic.name.clone()?))));
    }

    pub fn topic(&self, name: &TopicName, id: Uuid) -> TopicName {
        if name.is_empty() { self.0.get(&id).cloned().unwrap_or_default() } else { name.clone() }
    }

    pub fn partition(&self, name: &TopicName, id: Uuid, partition: i32) -> TopicPartition {
        TopicPartition { topic: self.topic(name, id), partition }
    }
}
