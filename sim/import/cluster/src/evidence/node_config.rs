//! Writes the configs in which single nodes differ from the others.

use toml::Table;
use trial_metadata::config::ConfigScope;
use trial_node::KafkaVersion;
use trial_scenarios::server_properties::LeftOut;
use trial_scenarios::write::{DraftSection, Entry};

use super::facts::Evidence;
use crate::description::Node;
use crate::layout::{Layout, decides};
use crate::write::typed;

/// Returns `[cluster.node_config]`, if any node needs it.
pub(super) fn table(
    evidence: &Evidence,
    layout: &mut Layout,
    kafka: KafkaVersion,
    notes: &mut Vec<String>,
) -> Option<DraftSection> {
    let default = |name: &str| ConfigScope::Broker.kafka_default(name, kafka);
    // A node cannot take back a shared config that has no default.
    layout.config.retain(|name, _| !layout.differing.contains(name) || default(name).is_some());

    let mut entries = Vec::new();
    for (role, nodes) in [("broker", &layout.brokers), ("controller", &layout.controllers)] {
        for (node, number) in nodes.iter().zip(1..).filter(|(node, _)| !node.name.is_empty()) {
            let host = format!("{role}-{number}");
            let config = LeftOut::new(kafka).sort(ConfigScope::Broker, node.config.clone()).ok()?;
            let mut own = Table::new();
            for name in layout.differing.iter().filter(|name| decides(node, name)) {
                let unset = default(name).filter(|_| !is_cut_off(evidence, node, name));
                let shared = layout.config.get(name).map(String::as_str).or(default(name));
                let value = config.get(name).map(String::as_str).or(unset);
                if let Some(value) = value.filter(|value| Some(*value) != shared) {
                    own.insert(name.clone(), typed(value));
                    notes.push(format!("{name} differs between the nodes; see cluster.node_config"));
                }
            }
            entries.extend((!own.is_empty()).then(|| Entry::value(&host, own)));
        }
    }
    (!entries.is_empty()).then(|| DraftSection::single("cluster.node_config", entries))
}

/// A whole block lists every config that has a default.
fn is_cut_off(evidence: &Evidence, node: &Node, name: &str) -> bool {
    let blocks = node.id.and_then(|id| evidence.nodes.get(&id)).map_or(&[][..], |it| &it.configs);
    !blocks.is_empty() && blocks.iter().all(|(_, config)| !config.contains_key(name))
}
