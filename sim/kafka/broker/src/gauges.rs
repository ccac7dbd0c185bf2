//! The state behind Kafka's JMX gauges. Observers derive the counters from messages, apart from those of tiered storage.

use trial_log::UnifiedLog;
use trial_metadata::MetadataImage;
use trial_node::TopicIdPartition;
use trial_wire::TopicName;

use crate::Broker;
use crate::lifecycle::BrokerState;

/// The gauges that a node has once.
#[derive(Clone, Copy, Debug)]
pub struct Gauges {
    /// The lifecycle state, by Kafka's number for it.
    pub broker_state: u8,
    /// True if the node votes in the metadata quorum.
    pub is_voter: bool,
    /// True if the node is the active controller.
    pub is_active_controller: bool,
    /// The replica manager's gauges.
    pub replication: ReplicationGauges,
}

/// The replica manager's gauges.
#[derive(Clone, Copy, Debug)]
pub struct ReplicationGauges {
    /// Replicas in offline log directories.
    pub offline_replicas: usize,
    /// Produce requests that wait for the ISR.
    pub delayed_produces: usize,
    /// Fetch requests that wait for records.
    pub delayed_fetches: usize,
    /// The most records by which a follower trailed the high watermark in its leader's last response.
    pub follower_lag_max: i64,
}

/// The gauges of one replica.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaGauges<'a> {
    /// The partition.
    pub id: TopicIdPartition,
    /// The topic's name.
    pub topic: &'a TopicName,
    /// The replica's log.
    pub log: &'a UnifiedLog,
    /// For a leader: the size of the ISR, and the effective `min.insync.replicas`.
    pub isr: Option<(usize, usize)>,
}

impl Broker {
    /// The cluster metadata that this node has applied.
    pub fn image(&self) -> &MetadataImage {
        &self.published.image
    }

    /// Reads the gauges that the node has once.
    pub fn gauges(&self) -> Gauges {
        Gauges {
            broker_state: match self.lifecycle.state() {
                BrokerState::Starting => 1,
                BrokerState::Recovery => 2,
                BrokerState::Running => 3,
                BrokerState::PendingControlledShutdown => 6,
                BrokerState::ShuttingDown => 7,
            },
            is_voter: self.config.voters.contains_key(&self.config.node_id),
            is_active_controller: self.controller.is_some(),
            replication: self.replicas.gauges(),
        }
    }

    /// Reads the gauges of every online replica.
    pub fn replica_gauges(&self) -> impl Iterator<Item = ReplicaGauges<'_>> {
        self.replicas.replica_gauges()
    }
}
