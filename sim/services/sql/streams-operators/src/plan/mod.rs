//! A finished stream program: its operators, topics, stores and sub-topologies.

mod describe;
pub(crate) mod operator;
mod partitions;

use std::fmt;
use std::sync::Arc;

pub use describe::NodeDescription;
pub use partitions::{PartitionCounts, PartitionError};

use crate::serdes::KeyFormat;
use crate::store::Layout;
use crate::window::Shape;
use crate::{Codec, Framing, Serde, Subject, Value};
use operator::{Node, NodeId, Operator};

/// A stream program, made by a [`StreamsBuilder`](crate::StreamsBuilder). Clones share their contents.
#[derive(Clone)]
pub struct Plan(pub(crate) Arc<Topology>);

pub(crate) struct Topology {
    pub application_id: String,
    /// Parents come before their children.
    pub nodes: Vec<Node>,
    pub node_names: Vec<String>,
    pub topics: Vec<PlanTopic>,
    pub stores: Vec<StoreSpec>,
    pub sub_topologies: Vec<SubTopology>,
    pub copartition_groups: Vec<Vec<TopicId>>,
}

/// An index into [`Plan::topics`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicId(pub usize);

/// An index into [`Plan::stores`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoreId(pub usize);

/// A topic that a plan reads or writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanTopic {
    /// The full name. Those of internal topics start with the application id.
    pub name: String,
    /// Its purpose.
    pub kind: TopicKind,
    /// The settings to create an internal topic with.
    pub configs: Vec<(&'static str, String)>,
}

/// The purpose of a [`PlanTopic`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopicKind {
    /// A source or sink, which the user creates.
    External,
    /// Carries records to the task that owns their new key.
    Repartition,
    /// Holds the writes of a store.
    Changelog(StoreId),
}

/// A connected part of a plan. It runs as one task per partition.
#[derive(Clone, Debug, Default)]
pub struct SubTopology {
    /// The topics of which each task reads one partition.
    pub sources: Vec<TopicId>,
    /// The sink and repartition topics that it writes.
    pub sinks: Vec<TopicId>,
    /// Its stores, upstream first.
    pub stores: Vec<StoreId>,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) source_nodes: Vec<NodeId>,
}

/// The description of a store.
#[derive(Clone, Debug)]
pub struct StoreSpec {
    /// The given or generated name.
    pub name: String,
    /// The topic that restores it.
    pub changelog: TopicId,
    /// The sub-topology whose tasks hold it.
    pub sub_topology: usize,
    pub(crate) owner: NodeId,
    pub(crate) key: KeyFormat,
    pub(crate) layout: Layout,
}

impl StoreSpec {
    /// Returns the bytes whose murmur2 hash picks the task that holds `key`.
    pub fn partition_key(&self, key: &Value) -> Result<Vec<u8>, String> {
        if key.is_null() {
            return Err("a table has no null key".into());
        }
        let mut bytes = Vec::new();
        self.key.serde.encode(key, &mut bytes)?;
        Ok(bytes)
    }

    /// Tells whether [`partition_key`](Self::partition_key) picks the task. It does not if the records were
    /// partitioned by bytes that depend on a schema; any task may then hold a key.
    pub fn is_partitioned_by_key(&self) -> bool {
        self.key.serde.with_schema().is_none()
    }

    /// Tells whether it holds a table without windows, whose rows never expire.
    pub fn is_plain_table(&self) -> bool {
        matches!(self.layout, Layout::Table)
    }

    /// Tells whether it holds a table, and not the working state of a join or of `suppress`.
    pub fn is_queryable(&self) -> bool {
        matches!(self.layout, Layout::Table | Layout::WindowedTable { .. })
    }
}

impl Plan {
    /// Returns the group id, which is also the prefix of internal topics.
    pub fn application_id(&self) -> &str {
        &self.0.application_id
    }

    /// Lists all topics, internal ones included.
    pub fn topics(&self) -> &[PlanTopic] {
        &self.0.topics
    }

    /// Returns one topic.
    pub fn topic(&self, id: TopicId) -> &PlanTopic {
        &self.0.topics[id.0]
    }

    /// Finds a topic by its full name.
    pub fn topic_id(&self, name: &str) -> Option<TopicId> {
        self.topics().iter().position(|topic| topic.name == name).map(TopicId)
    }

    /// Names the topics that the plan reads, without internal ones.
    pub fn input_topics(&self) -> Vec<&str> {
        self.external_topics(|part, topic| part.sources.contains(topic))
    }

    /// Returns true if it makes a table of this input, from which a record without a value deletes a row.
    pub fn reads_as_table(&self, topic: &str) -> bool {
        let mut nodes = self.0.nodes.iter().enumerate();
        nodes.any(|(id, node)| matches!(node.operator, Operator::ToTable) && self.origin(id) == Some(topic))
    }

    /// Names the topics that the plan writes, without internal ones.
    pub fn output_topics(&self) -> Vec<&str> {
        self.external_topics(|part, topic| part.sinks.contains(topic))
    }

    /// Names the topics of the stream and of the table for each join in which a stream looks up a table.
    pub fn lookups(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.nodes.iter().filter_map(|node| match &node.operator {
            Operator::LookupJoin(join) => self.origin(join.left).zip(self.origin(join.right)),
            _ => None,
        })
    }

    /// Names the topic at the start of a node's first line of parents.
    fn origin(&self, node: NodeId) -> Option<&str> {
        let node = &self.0.nodes[node];
        match (node.parents.first(), &node.operator) {
            (Some(parent), _) => self.origin(*parent),
            (None, Operator::Source { topic, .. }) => Some(&self.topic(*topic).name),
            (None, _) => None,
        }
    }

    fn external_topics(&self, uses: fn(&SubTopology, &TopicId) -> bool) -> Vec<&str> {
        let used = (0..self.topics().len())
            .map(TopicId)
            .filter(|id| self.sub_topologies().iter().any(|part| uses(part, id)));
        used.map(|id| self.topic(id))
            .filter(|it| it.kind == TopicKind::External)
            .map(|it| it.name.as_str())
            .collect()
    }

    /// Returns what the plan needs to read a topic, besides its keys and values.
    pub fn framing(&self, topic: TopicId) -> Framing {
        let mut framing = Framing { headers: self.reads_headers(), ..Framing::default() };
        for node in &self.0.nodes {
            if let Operator::Source { topic: read, consumed, .. } = &node.operator
                && *read == topic
                && self.topic(topic).kind == TopicKind::External
            {
                framing.key |= registry_codec(&consumed.key.serde).is_some();
                framing.value |= registry_codec(&consumed.value).is_some();
            }
        }
        framing
    }

    /// Tells whether a source looks at headers. The plan then passes each record's headers on to its results.
    pub(crate) fn reads_headers(&self) -> bool {
        self.0.nodes.iter().any(
            |node| matches!(&node.operator, Operator::Source { consumed, .. } if consumed.headers.is_some()),
        )
    }

    /// Lists the schemas that its sinks write with.
    pub fn subjects(&self) -> Vec<&Subject> {
        let sinks = self.0.nodes.iter().filter_map(|node| match &node.operator {
            Operator::Sink { topic, produced, .. } if self.topic(*topic).kind == TopicKind::External => {
                Some([&produced.key, &produced.value])
            }
            _ => None,
        });
        sinks.flatten().filter_map(|serde| registry_codec(serde)?.subject()).collect()
    }

    /// Lists all stores.
    pub fn stores(&self) -> &[StoreSpec] {
        &self.0.stores
    }

    /// Returns one store.
    pub fn store(&self, id: StoreId) -> &StoreSpec {
        &self.0.stores[id.0]
    }

    /// Finds a store by name.
    pub fn store_id(&self, name: &str) -> Option<StoreId> {
        self.stores().iter().position(|store| store.name == name).map(StoreId)
    }

    /// Lists the sub-topologies. An index is the first half of a task id such as `1_0`.
    pub fn sub_topologies(&self) -> &[SubTopology] {
        &self.0.sub_topologies
    }

    /// Lists the sets of topics that are joined and so need equal partition counts.
    pub fn copartition_groups(&self) -> &[Vec<TopicId>] {
        &self.0.copartition_groups
    }

    /// Tells whether a topic has one writer, which sends it only the final result of each window.
    pub fn has_final_results(&self, topic: TopicId) -> bool {
        let writes =
            |node: &&Node| matches!(node.operator, Operator::Sink { topic: written, .. } if written == topic);
        let mut sinks = self.0.nodes.iter().filter(writes);
        let (Some(mut node), None) = (sinks.next(), sinks.next()) else { return false };
        while let [parent] = node.parents[..] {
            node = self.node(parent);
            match node.operator {
                Operator::Suppress { .. } => return true,
                Operator::PassThrough
                | Operator::Filter(_)
                | Operator::MapValues(_)
                | Operator::TableFilter(_)
                | Operator::TableMapValues(_) => {}
                _ => break,
            }
        }
        false
    }

    /// Tells whether it has session or sliding windows. They accept a record at the instant at which they close.
    pub fn has_inclusive_windows(&self) -> bool {
        self.0.nodes.iter().any(|node| {
            matches!(node.operator, Operator::WindowedAggregate(_, windows) if !matches!(windows.shape, Shape::Hopping { .. }))
        })
    }

    /// Returns the shortest grace period of a sub-topology's windows and joins, if any has one.
    pub fn grace_ms(&self, sub_topology: usize) -> Option<i64> {
        let nodes = self.sub_topologies()[sub_topology].nodes.iter();
        let periods = nodes.filter_map(|node| match &self.node(*node).operator {
            Operator::WindowedAggregate(_, windows) => Some(windows.grace_ms),
            Operator::StreamJoin(_, join) => join.windows.grace_ms,
            _ => None,
        });
        periods.min()
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.0.nodes[id]
    }
}

fn registry_codec(serde: &Serde) -> Option<&Codec> {
    serde.with_schema().filter(|codec| codec.format().uses_registry())
}

impl fmt::Debug for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Plan").field(&self.application_id()).finish()
    }
}
