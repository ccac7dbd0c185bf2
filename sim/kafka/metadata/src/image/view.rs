//! Describes the image to observers.

use trial_node::view::PartitionView;
use trial_node::{NodeId, TopicIdPartition};

use super::{MetadataImage, TopicImage};
use crate::record::{ConfigResource, PartitionRegistration};

impl MetadataImage {
    /// A group's own value of a config, if it has one.
    pub fn group_config(&self, group: &str, name: &str) -> Option<String> {
        let overrides = self.config(&ConfigResource::Group(group.to_owned().into()))?;
        overrides.get(name.as_bytes()).map(ToString::to_string)
    }

    /// The registered brokers that are fenced.
    pub fn fenced_brokers(&self) -> Vec<NodeId> {
        self.brokers().values().filter(|broker| broker.fenced).map(|broker| broker.broker_id).collect()
    }
}

impl TopicImage {
    /// Describes one of its partitions.
    #[inline]
    pub fn view<'a>(&'a self, partition: i32, state: &'a PartitionRegistration) -> PartitionView<'a> {
        PartitionView {
            id: TopicIdPartition { topic_id: self.id, partition },
            topic: &self.name,
            leader: state.leader,
            leader_epoch: state.leader_epoch,
            partition_epoch: state.partition_epoch,
            isr: &state.isr,
            elr: &state.elr,
            replicas: &state.replicas,
        }
    }
}
