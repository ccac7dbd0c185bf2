//! A blocking admin client for inspecting an external cluster and managing a run's topics and groups.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use crate::connections::Connections;
use crate::error::ClusterError;
use crate::security::Security;
use crate::software::Software;
use trial_node::Endpoint;
use trial_sockets::engine::outbound::Reactor;
use trial_sorted::SortedMap;

/// A snapshot of cluster metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterInfo {
    /// The cluster id; empty if there is none.
    pub cluster_id: String,
    /// The inferred Kafka release.
    pub software: Software,
    /// The brokers, sorted by id. All are reachable.
    pub brokers: Vec<BrokerInfo>,
    /// The topics visible to this client, sorted by name.
    pub topics: Vec<TopicInfo>,
}

/// Metadata for one broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerInfo {
    /// The broker id.
    pub id: i32,
    /// The advertised address.
    pub endpoint: Endpoint,
    /// `broker.rack`.
    pub rack: Option<String>,
}

/// Metadata for one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicInfo {
    /// The topic name.
    pub name: String,
    /// Number of partitions.
    pub partitions: u32,
    /// Replication factor of the first partition.
    pub replicas: u32,
    /// Number of partitions without a leader.
    pub leaderless: u32,
    /// True for internal topics such as `__consumer_offsets`.
    pub internal: bool,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSpec {
    /// The topic name.
    pub name: String,
    /// Number of partitions; −1 uses the cluster's `num.partitions`.
    pub partitions: i32,
    /// Replicas per partition; −1 uses the cluster's `default.replication.factor`.
    pub replication_factor: i16,
    /// Topic configs, by Kafka name.
    pub configs: SortedMap<String, String>,
}

/// A log directory of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDir {
    /// The broker's id.
    pub broker: i32,
    /// The path on the broker.
    pub path: String,
    /// Volume size in bytes; `None` before Kafka 3.3 (KIP-827).
    pub total: Option<u64>,
    /// Free bytes on the volume; `None` before Kafka 3.3.
    pub usable: Option<u64>,
    /// Bytes used by replicas of the topics visible to this client.
    pub used: u64,
}

/// An admin client for setup and cleanup around a run. All methods block.
pub struct ClusterAdmin {
    info: ClusterInfo,
    pub(super) connections: Connections,
    pub(super) runtime: Reactor,
}

impl ClusterAdmin {
    /// Connects to a cluster and fetches its metadata.
    ///
    /// # Errors
    /// [`ClusterError`] if no bootstrap broker is usable, or an advertised broker is unreachable.
    pub fn connect(bootstrap: &[Endpoint], security: &Security) -> Result<ClusterAdmin, ClusterError> {
        let runtime = Reactor::new().map_err(|error| ClusterError::Io(error.to_string()))?;
        let (info, connections) = runtime.block_on(Connections::open(bootstrap, security))?;
        Ok(ClusterAdmin { info, connections, runtime })
    }

    /// Limits the waits for `controller_mutation_rate` while `interrupt` is set: a creation ends at once, and a
    /// deletion within seconds. The topics that were still waiting then fail with the quota's error.
    pub fn stop_waiting_on(&mut self, interrupt: Arc<AtomicBool>) {
        self.connections.interrupt = interrupt;
    }

    /// The metadata fetched on connect.
    pub fn info(&self) -> &ClusterInfo {
        &self.info
    }

    /// Sends a broker the request that costs it least, and waits for the answer.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn ping(&mut self, broker: i32) -> Result<(), ClusterError> {
        let request = trial_wire::messages::MetadataRequest::default().with_topics(Some(Vec::new()));
        self.runtime.block_on(self.connections.ask(broker, "ask for the brokers", &request.into())).map(drop)
    }

    /// Creates topics and waits until every partition has a leader. If one topic fails, the others are
    /// deleted.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn create_topics(&mut self, topics: &[TopicSpec]) -> Result<(), ClusterError> {
        self.runtime.block_on(self.connections.create_topics(topics))
    }

    /// Like [`ClusterAdmin::create_topics`], but leaves to the cluster the settings that it refuses, as managed
    /// services do. `topics` then describes what was created. Returns a note on each change.
    ///
    /// # Errors
    /// [`ClusterError`], if the cluster's own defaults do not help either.
    pub fn create_topics_as_allowed(
        &mut self,
        topics: &mut [TopicSpec],
    ) -> Result<Vec<String>, ClusterError> {
        self.runtime.block_on(self.connections.create_topics_as_allowed(topics))
    }

    /// The topics that this client may have created and has not deleted, even if their creation failed.
    pub fn created_topics(&self) -> &[String] {
        &self.connections.created
    }

    /// Deletes topics, ignoring any that do not exist.
    ///
    /// # Errors
    /// The first [`ClusterError`]. The other topics are still deleted.
    pub fn delete_topics(&mut self, names: &[String]) -> Result<(), ClusterError> {
        self.runtime.block_on(self.connections.delete_topics(names))
    }

    /// Lists the groups visible to this client, sorted by name.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn groups(&mut self) -> Result<Vec<String>, ClusterError> {
        self.runtime.block_on(self.connections.groups())
    }

    /// Deletes groups and their offsets, removing any remaining members. Ignores unknown groups.
    ///
    /// # Errors
    /// The first [`ClusterError`]. The other groups are still deleted.
    pub fn delete_groups(&mut self, names: &[String]) -> Result<(), ClusterError> {
        self.runtime.block_on(self.connections.delete_groups(names))
    }

    /// Lists the online log directories of all brokers.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn log_dirs(&mut self) -> Result<Vec<LogDir>, ClusterError> {
        self.runtime.block_on(self.connections.log_dirs())
    }
}
