//! Derives a cluster's nodes from their properties, including the controllers that they only mention.

use trial_metadata::config::ConfigScope;
use trial_scenarios::server_properties::{self, Configs};
use trial_sorted::SortedMap;

use crate::ImportError;
use crate::description::{Description, Node};

/// The configs that list a cluster's controllers or ZooKeeper servers.
pub(crate) const QUORUM_LISTS: [&str; 3] =
    ["controller.quorum.voters", "controller.quorum.bootstrap.servers", "zookeeper.connect"];

/// Tells a server's properties from those of a client or a tool.
pub(crate) fn is_of_server(config: &Configs) -> bool {
    let has = |name: &&str| config.contains_key(*name);
    let is_client = ["bootstrap.servers", "group.id", "acks"].iter().any(has);
    ["process.roles", "node.id", "broker.id", "zookeeper.connect"].iter().any(has)
        || (!is_client && config.keys().any(|name| ConfigScope::Broker.def(name).is_some()))
}

/// Returns true if a server's setting shapes the cluster or its behavior.
pub(crate) fn is_understood(name: &str) -> bool {
    ["process.roles", "node.id", "broker.id", "broker.rack"].contains(&name)
        || QUORUM_LISTS.contains(&name)
        || ConfigScope::Broker.has_effect(name, trial_node::KafkaVersion::default())
}

/// Moves a node's id, roles and rack out of its properties.
pub(crate) fn node(name: String, mut config: Configs) -> Node {
    let roles = config.remove("process.roles").unwrap_or_default().to_ascii_lowercase();
    let ids = ["node.id", "broker.id"].map(|key| config.remove(key)?.parse().ok().filter(|id| *id >= 0));
    let is_controller = roles.contains("controller");
    Node {
        name,
        id: ids[0].or(ids[1]),
        is_broker: roles.contains("broker") || !is_controller,
        is_controller,
        rack: config.remove("broker.rack").filter(|rack| !rack.is_empty() && !rack.contains(['$', '{'])),
        config,
    }
}

/// Parses properties that stand inside another file, at `place`.
pub(crate) fn embedded(place: &str, text: &str) -> Result<Configs, ImportError> {
    server_properties::parse(text.as_bytes()).map_err(|error| {
        ImportError::new(place, format!("line {} of the properties: {}", error.line, error.what))
    })
}

/// Refuses nodes that share an id.
pub(crate) fn check_ids(nodes: &[Node]) -> Result<(), ImportError> {
    let mut names = SortedMap::new();
    for node in nodes {
        if let Some((id, other)) = node.id.zip(names.insert(node.id, &node.name)) {
            let what = format!("node id {id} is also that of {other}; import each node of one cluster once");
            return Err(ImportError::new(&node.name, what));
        }
    }
    Ok(())
}

/// Adds the nodes, and the rest of the quorum that their properties list.
pub(crate) fn add_nodes(mut nodes: Vec<Node>, cluster: &mut Description) {
    let [voters, bootstrap, zookeepers] = QUORUM_LISTS.map(|key| {
        let lists = nodes.iter_mut().filter_map(|node| node.config.remove(key));
        lists
            .map(|list| list.split(',').filter(|server| !server.trim().is_empty()).count())
            .max()
            .unwrap_or(0)
    });
    let known = nodes.iter().filter(|node| node.is_controller).count();
    let is_broker = nodes.iter().any(|node| node.is_controller && node.is_broker);
    let missing = if voters > 0 { voters } else { bootstrap }.saturating_sub(known);
    cluster.nodes = nodes;
    if missing > 0 {
        cluster.nodes.extend(vec![Node { is_broker, is_controller: true, ..Node::default() }; missing]);
        let kind = if is_broker { "also brokers" } else { "on machines of their own" };
        cluster
            .notes
            .harmless()
            .push(format!("assumed that the controllers known only by address ({missing}) are {kind}"));
    } else if known == 0 && zookeepers > 0 {
        cluster.replace_zookeeper(zookeepers);
    }
}
