//! A plan as text, laid out like Kafka's `TopologyDescription`.

use super::operator::{NodeId, Operator};
use super::{Plan, SubTopology};

/// A node of a plan, with everything that it refers to by name.
#[derive(Clone, Debug)]
pub struct NodeDescription<'a> {
    /// `Source`, `Processor` or `Sink`.
    pub role: &'static str,
    /// Its name.
    pub name: &'a str,
    /// The topic of a source or sink.
    pub topic: Option<&'a str>,
    /// The store that it owns.
    pub store: Option<&'a str>,
    /// The node whose store it reads.
    pub reads: Option<&'a str>,
    /// Text on what it does.
    pub notes: &'a [String],
    /// The nodes that get its records.
    pub children: Vec<&'a str>,
}

impl Plan {
    /// Lists each sub-topology's nodes with their topics, stores and edges.
    pub fn describe(&self) -> String {
        let mut text = String::new();
        for (index, sub_topology) in self.sub_topologies().iter().enumerate() {
            text += &format!("Sub-topology: {index}\n");
            text.extend(self.nodes_of(sub_topology).iter().map(NodeDescription::text));
        }
        text
    }

    /// Describes the nodes of a sub-topology, parents first.
    pub fn nodes_of(&self, sub_topology: &SubTopology) -> Vec<NodeDescription<'_>> {
        sub_topology.nodes.iter().map(|&node| self.describe_node(node)).collect()
    }

    fn describe_node(&self, id: NodeId) -> NodeDescription<'_> {
        let node = self.node(id);
        let name = |id: NodeId| self.0.node_names[id].as_str();
        let (role, topic) = match node.operator {
            Operator::Source { topic, .. } => ("Source", Some(topic)),
            Operator::Sink { topic, .. } => ("Sink", Some(topic)),
            _ => ("Processor", None),
        };
        NodeDescription {
            role,
            name: name(id),
            topic: topic.map(|topic| self.topic(topic).name.as_str()),
            store: node.store.map(|store| self.store(store).name.as_str()),
            reads: node.operator.looks_up().map(name),
            notes: &node.notes,
            children: node.children.iter().copied().map(name).collect(),
        }
    }
}

impl NodeDescription<'_> {
    fn text(&self) -> String {
        let mut text = format!("  {}: {}", self.role, self.name);
        text.extend(self.topic.map(|topic| format!(" (topic: {topic})")));
        text.extend(self.store.map(|store| format!(" (store: {store})")));
        text.extend(self.reads.map(|table| format!(" (reads: {table})")));
        text.extend(self.notes.iter().map(|note| format!("\n    {note}")));
        text.extend(self.children.iter().map(|child| format!("\n    --> {child}")));
        text + "\n"
    }
}
