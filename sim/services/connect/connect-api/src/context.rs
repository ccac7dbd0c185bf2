//! The surroundings of a connector or task, and the Kafka clients that it can make.

use std::fmt;
use std::sync::Arc;

use trial_client::admin::{Admin, AdminConfig};
use trial_client::consumer::{Consumer, ConsumerConfig};
use trial_client::producer::{Producer, ProducerConfig};
use trial_client::properties::{ClientKind, Translation, is_foreign_to_java};
use trial_node::{Behavior, Endpoint};
use trial_wire::StrBytes;

use crate::{ConnectError, Properties};

/// A task of a connector.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaskId {
    /// The connector's name.
    pub connector: String,
    /// Starts at 0.
    pub task: u32,
}

/// Prints `CONNECTOR-TASK`.
impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.connector, self.task)
    }
}

/// A Kafka cluster that a worker can reach.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cluster {
    /// Its name in the scenario; empty if it has none.
    pub name: String,
    /// Its brokers.
    pub bootstrap: Vec<Endpoint>,
    /// The client properties with which the worker logs in.
    pub login: Properties,
}

/// The world around a worker.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    /// The faults of Kafka that clients have.
    pub behavior: Behavior,
    /// The worker's own cluster.
    pub cluster: Cluster,
    /// The other clusters.
    pub others: Vec<Cluster>,
    /// The instances of the schema registry, if there is one.
    pub registry: Vec<Endpoint>,
}

impl Environment {
    /// Finds the cluster that has one of the hosts in `bootstrap.servers`, or else the one named `alias`.
    pub fn resolve(&self, alias: &str, servers: &str) -> Option<&Cluster> {
        let clusters = || std::iter::once(&self.cluster).chain(&self.others);
        let hosts = || servers.split(',').filter_map(|server| server.rsplit("://").next()?.split(':').next());
        let is_listed = |broker: &Endpoint| hosts().any(|host| host.trim() == &*broker.host);

        let by_host = clusters().find(|cluster| cluster.bootstrap.iter().any(is_listed));
        by_host.or_else(|| {
            clusters().find(|cluster| !alias.is_empty() && cluster.name.eq_ignore_ascii_case(alias))
        })
    }

    /// Makes a producer. `given` has client properties by Java's names; others are ignored, as in Java.
    pub fn producer(
        &self,
        cluster: &Cluster,
        id: &str,
        given: &Properties,
    ) -> Result<Producer, ConnectError> {
        let config = self.producer_config(cluster, given)?;
        Ok(Producer::new(config, StrBytes::from_string(id.to_owned()), cluster.bootstrap.clone())?)
    }

    /// Reads a producer's config, like [`Environment::producer`].
    pub fn producer_config(
        &self,
        cluster: &Cluster,
        given: &Properties,
    ) -> Result<ProducerConfig, ConnectError> {
        let mut config = ProducerConfig::from_properties(&translated(ClientKind::Producer, cluster, given)?)?;
        config.network.behavior = self.behavior;
        Ok(config)
    }

    /// Reads a consumer's config, like [`Environment::producer`].
    pub fn consumer_config(
        &self,
        cluster: &Cluster,
        given: &Properties,
    ) -> Result<ConsumerConfig, ConnectError> {
        let mut config = ConsumerConfig::from_properties(&translated(ClientKind::Consumer, cluster, given)?)?;
        config.network.behavior = self.behavior;
        Ok(config)
    }

    /// Makes a consumer, like [`Environment::producer`].
    pub fn consumer(
        &self,
        cluster: &Cluster,
        id: &str,
        given: &Properties,
    ) -> Result<Consumer, ConnectError> {
        let config = self.consumer_config(cluster, given)?;
        Ok(Consumer::new(config, StrBytes::from_string(id.to_owned()), cluster.bootstrap.clone())?)
    }

    /// Makes an admin client, like [`Environment::producer`].
    pub fn admin(&self, cluster: &Cluster, id: &str, given: &Properties) -> Result<Admin, ConnectError> {
        let read = self.consumer_config(cluster, given)?;
        let config = AdminConfig { network: read.network, api_timeout: read.default_api_timeout, via: None };
        Ok(Admin::new(config, StrBytes::from_string(id.to_owned()), cluster.bootstrap.clone())?)
    }
}

/// Returns the properties that take effect. Credentials in `given` replace the cluster's login, if it needs one.
fn translated(kind: ClientKind, cluster: &Cluster, given: &Properties) -> Result<Properties, ConnectError> {
    let has_credentials = !cluster.login.is_empty() && given.contains_key("sasl.jaas.config");
    let applies = |name: &str| match name {
        "sasl.jaas.config" | "sasl.mechanism" => has_credentials,
        _ => name != "security.protocol" && !name.starts_with("sasl."),
    };
    let mut all = cluster.login.clone();
    all.extend(given.clone().into_iter().filter(|(name, _)| applies(name)));

    let known: Vec<_> = all.into_iter().filter(|(name, _)| !is_foreign_to_java(kind, name)).collect();

    let translation = Translation::new(kind, &known);
    if let Some((index, why)) = translation.refused.first() {
        return Err(ConnectError::config(format!("config {}: {why}", known[*index].0)));
    }
    Ok(translation.properties.into_iter().map(|(name, (_, value))| (name, value)).collect())
}

/// The identity and surroundings of a connector or task.
#[derive(Clone, Debug, Default)]
pub struct Context {
    /// The connector's name.
    pub connector: String,
    /// The task's number; `None` for the connector itself.
    pub task: Option<u32>,
    /// The world around the worker.
    pub environment: Arc<Environment>,
    /// True if a sink has a dead letter queue or logs errors, so that it may return [`crate::Errant`] records.
    pub reports_errant_records: bool,
}
