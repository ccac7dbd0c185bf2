//! The broker's startup configuration.

use std::collections::BTreeMap;

use trial_metadata::{BootstrapFeatures, ConfigError, StaticConfig};
use trial_node::{Behavior, Endpoint, NodeId, OpenError};
use trial_security::acl::Acl;
use trial_wire::StrBytes;

use crate::connections::{BROKER_PORT, CONTROLLER_PORT};

/// The configuration of one combined node, broker and controller (`process.roles=broker,controller`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerConfig {
    /// The cluster's behavior, which is not a Kafka config.
    pub behavior: Behavior,
    /// `node.id`.
    pub node_id: NodeId,
    /// The cluster id. Nodes from other clusters are rejected.
    pub cluster_id: StrBytes,
    /// `controller.quorum.voters`: every voter's host, this node's included. All listen on port 9092 for
    /// clients and brokers and on port 9093 for the quorum.
    pub voters: BTreeMap<NodeId, StrBytes>,
    /// `broker.rack`.
    pub rack: Option<StrBytes>,
    /// Kafka broker configs by name. Unset configs use Kafka's defaults.
    pub properties: BTreeMap<String, String>,
    /// User names and passwords. This broker accepts them for PLAIN. If it bootstraps the cluster, they also
    /// become SCRAM credentials (`kafka-storage format --add-scram`).
    pub users: BTreeMap<String, String>,
    /// The initial ACLs, used if this node bootstraps the cluster.
    pub acls: Vec<Acl>,
    /// The initial feature levels of a new cluster, by name (`kafka-storage format --feature`). Unset
    /// features use the latest level.
    pub features: BTreeMap<String, i16>,
}

impl BrokerConfig {
    /// Returns the endpoint of this node's broker listener.
    ///
    /// # Errors
    /// [`OpenError::Config`] if the node is not a voter.
    pub(crate) fn broker_endpoint(&self) -> Result<Endpoint, OpenError> {
        match self.voters.get(&self.node_id) {
            Some(host) => Ok(Endpoint::new(host.clone(), BROKER_PORT)),
            None => Err(OpenError::Config {
                key: "controller.quorum.voters".to_owned(),
                what: format!("node {} is missing; every combined node must be a voter", self.node_id),
            }),
        }
    }

    /// Returns the controller endpoint of each voter.
    pub(crate) fn controller_endpoints(&self) -> BTreeMap<NodeId, Endpoint> {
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
                | ConfigError::Fixed { name, .. }
                | ConfigError::TooLarge { name, .. }
                | ConfigError::Refused { name, .. }
                | ConfigError::Unsupported { name }
                | ConfigError::ReadOnly { name } => (*name).to_owned(),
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
        BootstrapFeatures::new(chosen)
            .map(|features| features.with_behavior(self.behavior))
            .map_err(|error| OpenError::Config { key: "feature".to_owned(), what: error.to_string() })
    }
}
