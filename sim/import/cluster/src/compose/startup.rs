//! Tells when a broker's real container would stop at once, although Trial can run it.
//!
//! That is so with Kafka 4 and ZooKeeper, or without a variable that `cp-kafka` 8 needs.

use trial_scenarios::server_properties::Configs;

use super::broker::Container;
use crate::images::Maker;

/// The variables at which the script `configure` of Confluent Platform 8 stops.
const REFUSED: [&str; 4] = ["KAFKA_ADVERTISED_HOST", "KAFKA_ADVERTISED_PORT", "KAFKA_HOST", "KAFKA_PORT"];

/// Returns a note if the container would not start with these properties.
pub(super) fn note(container: &Container, config: &Configs) -> Option<String> {
    let why = obstacle(container, config)?;
    let (image, tag) = container.image().name_and_tag();
    let tag = if tag.is_empty() { "latest" } else { tag };
    Some(format!("the real {} would not start: {image}:{tag} {why}", container.service.name))
}

fn obstacle(container: &Container, config: &Configs) -> Option<String> {
    let image = container.image();
    let (name, tag) = image.name_and_tag();
    let has_peers = config.get("controller.quorum.voters").is_some_and(|voters| voters.contains(','));
    if image.maker() == Maker::Moeenz && has_peers && container.service.entrypoint.is_empty() {
        return Some("gives each container a cluster id of its own, so its nodes form no quorum".to_owned());
    }

    let is_confluents = ["cp-kafka", "cp-server"].contains(&name);
    let is_newest = matches!(tag, "" | "latest")
        && !image.0.contains('@')
        && (is_confluents || matches!(image.maker(), Maker::Apache | Maker::Bitnami));
    if !image.release().map_or(is_newest, |(major, _)| major >= 4) {
        return None;
    }

    let roles = config.get("process.roles").filter(|roles| !roles.is_empty());
    if roles.is_none() && config.contains_key("zookeeper.connect") {
        let why = "has Kafka 4 or later, which cannot use ZooKeeper; set process.roles, or take an image with Kafka 3.9";
        return Some(why.to_owned());
    }
    // A command of the file's own may set variables, or edit the image's script.
    if !is_confluents || !container.words.is_empty() {
        return None;
    }

    let has = |variable: &&str| container.environment.get(*variable).is_some_and(|value| !value.is_empty());
    let mut needed = vec!["KAFKA_PROCESS_ROLES", "CLUSTER_ID"];
    let mut refused = REFUSED.to_vec();
    let list = if roles.is_some_and(|roles| roles == "controller") { &mut refused } else { &mut needed };
    list.push("KAFKA_ADVERTISED_LISTENERS");

    needed.retain(|variable| !has(variable));
    if !needed.is_empty() {
        return Some(format!("needs {}", needed.join(", ")));
    }
    refused.into_iter().find(has).map(|variable| format!("refuses {variable}"))
}
