//! The broker's startup configuration.

use trial_metadata::{BootstrapFeatures, ConfigError, StaticConfig};
use trial_node::{Behavior, Endpoint, NodeId, OpenError};
use trial_security::acl::Acl;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use crate::connections::{BROKER_PORT, CONTROLLER_PORT};

/// A node's `process.roles`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ProcessRoles {
    /// Broker and controller in one process.
    #[default]
    Combined,
    /// A broker that follows the metadata log without voting.
    Broker {
        /// The advertised host, which the list of voters lacks.
        host: StrBytes,
    },
    /// A voter that holds no replicas and serves no clients.
    Controller,
}

/// The configuration of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerConfig {
    /// The cluster's behavior, which is not a Kafka config.
    pub behavior: Behavior,
    /// `node.id`.
    pub node_id: NodeId,
    /// `process.roles`.
    pub roles: ProcessRoles,
    /// The cluster id. Nodes from other clusters are rejected.
    pub cluster_id: StrBytes,
    /// `controller.quorum.voters`: every voter's host. Nodes listen on port 9092 for clients and
    /// brokers and on port 9093 for the quorum.
    pub voters: SortedMap<NodeId, StrBytes>,
    /// `broker.rack`.
    pub rack: Option<StrBytes>,
    /// Kafka broker configs by name. Unset configs use Kafka's defaults.
    pub properties: SortedMap<String, String>,
    /// User names and passwords. This broker accepts them for PLAIN. If it bootstraps the cluster, they also
    /// become SCRAM credentials (`kafka-storage format --add-scram`).
    pub users: SortedMap<String, String>,
    /// The initial ACLs, used if this node bootstraps the cluster.
    pub acls: Vec<Acl>,
    /// The initial feature levels of a new cluster, by name (`kafka-storage format --feature`). Unset
    /// features use the latest level.
    pub features: SortedMap<String, i16>,
    /// The time that its logs take to load and close. By default they take none.
    pub log_times: Option<crate::replica::LogTimes>,
    /// Saves time and memory if the servers of a cluster run in one process, and all get clones of one pool.
    pub metadata_pool: crate::MetadataPool,
}

impl BrokerConfig {
    /// Returns the endpoint of this node's broker listener.
    ///
    /// # Errors
    /// [`OpenError::Config`] if a controller is not a voter.
    pub(crate) fn broker_endpoint(&self) -> Result<Endpoint, OpenError> {
        let host = match &self.roles {
            ProcessRoles::Broker { host } => Some(host),
            ProcessRoles::Combined | ProcessRoles::Controller => self.voters.get(&self.node_id),
        };
        match host {
            Some(host) => Ok(Endpoint::new(host.clone(), BROKER_PORT)),
            None => Err(OpenError::Config {
                key: "controller.quorum.voters".to_owned(),
                what: format!("node {} is missing; every controller must be a voter", self.node_id),
            }),
        }
    }

    /// Returns the controller endpoint of each voter.
    pub(crate) fn controller_endpoints(&self) -> SortedMap<NodeId, Endpoint> {
        let endpoint = |host: &StrBytes| Endpoint::new(host.clone(), CONTROLLER_PORT);
        self.voters.iter().map(|(&node, host)| (node, endpoint(host))).collect()
    }

    /// Parses and validates `properties`.
    ///
    /// # Errors
    /// [`OpenError::Config`] for the first unknown or invalid property.
    pub fn static_config(&self) -> Result<StaticConfig, OpenError> {
        let properties = self.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let parsed = StaticConfig::parse_for(self.behavior, properties);
        parsed.map_err(|error| OpenError::Config {
            key: match &error {
                ConfigError::Unknown { name, .. } => name.clone(),
                ConfigError::Invalid { name, .. }
                | ConfigError::TooLarge { name, .. }
                | ConfigError::Refused { name, .. }
                | ConfigError::Unsupported { name } => (*name).to_owned(),
            },
            what: error.to_string(),
        })
    }

    /// Validates `features`.
    ///
    /// # Errors
    /// [`OpenError::Config`] for the first unknown feature or out-of-range level.
    pub fn bootstrap_features(&self) -> Result<BootstrapFeatures, OpenError> {
        let chosen = self.features.iter().map(|(name, level)| (name.as_str(), *level));
        BootstrapFeatures::new_for(self.behavior, chosen)
            .map_err(|error| OpenError::Config { key: "feature".to_owned(), what: error.to_string() })
    }
}
