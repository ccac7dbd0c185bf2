//! The interface through which the replica manager reads cluster metadata.

use trial_metadata::config::TopicConfig;
use trial_node::{Endpoint, LeaderEpoch, NodeId, TopicIdPartition};
use trial_wire::{StrBytes, TopicName, Uuid};

/// A partition's state in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionState<'a> {
    /// The assigned replicas, preferred leader first.
    pub replicas: &'a [NodeId],
    /// The log directory of each replica, in the order of `replicas`; the nil id is "not assigned" (KIP-858).
    pub directories: &'a [Uuid],
    /// The in-sync replicas.
    pub isr: &'a [NodeId],
    /// The leader, or [`NodeId::NONE`] if there is none.
    pub leader: NodeId,
    /// Incremented on each leader change.
    pub leader_epoch: LeaderEpoch,
    /// Incremented on each change to the partition.
    pub partition_epoch: i32,
    /// True if the leader was elected uncleanly and has not recovered yet (KIP-704).
    pub recovering: bool,
}

/// A registered broker's state in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RegisteredBroker<'a> {
    /// The broker epoch.
    pub epoch: i64,
    /// True if the controller has fenced the broker.
    pub fenced: bool,
    /// True if the broker is in controlled shutdown.
    pub in_controlled_shutdown: bool,
    /// The advertised endpoint.
    pub endpoint: &'a Endpoint,
}

/// Read access to cluster metadata, backed by the broker's metadata image.
pub trait MetadataCache {
    /// The id of the topic called `name`.
    fn topic_id(&self, name: &TopicName) -> Option<Uuid>;

    /// The name of a topic.
    fn topic_name(&self, id: Uuid) -> Option<&TopicName>;

    /// The state of a partition.
    fn partition(&self, tp: TopicIdPartition) -> Option<PartitionState<'_>>;

    /// The state of a registered broker.
    fn broker(&self, id: NodeId) -> Option<RegisteredBroker<'_>>;

    /// Returns true unless the replica's log directory is known to be offline (KIP-858).
    fn has_log(&self, _: TopicIdPartition, _: NodeId) -> bool {
        true
    }

    /// Returns true if replicas outside the ISR are eligible to lead (KIP-966).
    fn has_eligible_leaders(&self, _: TopicIdPartition) -> bool {
        false
    }

    /// `broker.rack` of a broker that clients can reach.
    fn rack(&self, _: NodeId) -> Option<&StrBytes> {
        None
    }

    /// The effective configs of a topic, or the defaults if it is unknown. Too slow to call per request.
    fn topic_config(&self, id: Uuid) -> TopicConfig;
}
