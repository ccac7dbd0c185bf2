//! The image `moeenz/docker-kafka-kraft`, which runs a single node from a file of its own.

use trial_scenarios::server_properties::Configs;

use super::broker::Container;
use crate::description::Topic;

/// The file that the broker starts from.
pub(super) const PROPERTIES: &str = "/opt/kafka/config/kraft/server.properties";
/// The node's place in its cluster, by that file.
const NODE: [(&str, &str); 4] = [
    ("controller.listener.names", "CONTROLLER"),
    ("controller.quorum.voters", "1@localhost:19092"),
    ("node.id", "1"),
    ("process.roles", "broker,controller"),
];

/// Adds the properties of the image's file, unless another `is_mounted`, and the listeners that its script appends.
pub(super) fn complete(container: &Container, is_mounted: bool, config: &mut Configs) {
    if !is_mounted {
        config.extend(NODE.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    let mut listeners = "CONTROLLER://:19092,EXTERNAL://:9093".to_owned();
    let mut advertised = "EXTERNAL://localhost:9093".to_owned();
    if let Some(host) = container.variable("KRAFT_CONTAINER_HOST_NAME") {
        listeners += ",INTERNAL://:9092";
        advertised += &format!(",INTERNAL://{host}:9092");
    }
    let protocols = "CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,INTERNAL:PLAINTEXT".to_owned();
    config.insert("listeners".to_owned(), listeners);
    config.insert("advertised.listeners".to_owned(), advertised);
    config.insert("listener.security.protocol.map".to_owned(), protocols);
}

/// Lists the topics that the script creates.
pub(super) fn topics(container: &Container) -> Vec<Topic> {
    let partitions = container.variable("KRAFT_PARTITIONS_PER_TOPIC").and_then(|count| count.parse().ok());
    let names = container.variable("KRAFT_CREATE_TOPICS").unwrap_or_default().split([',', ' ']);
    let topic = |name: &str| Topic {
        name: name.to_owned(),
        partitions: partitions.or(Some(1)),
        replicas: Some(1),
        ..Topic::default()
    };
    names.filter(|name| !name.is_empty()).map(topic).collect()
}
