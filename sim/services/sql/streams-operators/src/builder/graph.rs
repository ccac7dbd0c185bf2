//! A plan under construction.

use trial_sorted::{SortedMap, SortedSet};

use super::names::{Name, Names};
use crate::plan::operator::{Node, NodeId, Operator, SinkMode};
use crate::serdes::{self, KeyFormat};
use crate::store::Layout;
use crate::{Consumed, PlanError, Produced, TopicId, TopicKind, Windows};

#[derive(Default)]
pub(super) struct Graph {
    pub names: Names,
    pub nodes: Vec<Node>,
    pub node_names: Vec<Name>,
    pub topics: Vec<DraftTopic>,
    pub stores: SortedMap<NodeId, DraftStore>,
    pub copartition_groups: Vec<SortedSet<TopicId>>,
    /// The repartitioned copy of each rekeyed stream that was joined. Further joins share it.
    pub join_inputs: SortedMap<NodeId, NodeId>,
    pub error: Option<PlanError>,
}

pub(super) struct DraftTopic {
    pub name: Name,
    pub kind: TopicKind,
}

pub(super) struct DraftStore {
    pub name: Name,
    pub layout: Layout,
    /// A source table gets its store only if something reads it.
    pub needed: bool,
}

impl Graph {
    /// Remembers the first mistake.
    pub fn check(&mut self, result: Result<(), PlanError>) {
        self.error = self.error.take().or(result.err());
    }

    pub fn require(&mut self, condition: bool, error: PlanError) {
        self.check(if condition { Ok(()) } else { Err(error) });
    }

    pub fn require_same_windows(&mut self, left: NodeId, right: NodeId) {
        let same = self.nodes[left].key.window_bytes() == self.nodes[right].key.window_bytes();
        self.require(same, PlanError::WindowMismatch);
    }

    pub fn key(&self, node: NodeId) -> KeyFormat {
        self.nodes[node].key.clone()
    }

    /// Adds a node with a generated name and the key format of its first parent.
    pub fn add(&mut self, stem: &str, parents: &[NodeId], operator: Operator) -> NodeId {
        let name = self.names.generate(stem);
        self.add_named(name, parents, operator)
    }

    pub fn add_named(&mut self, name: Name, parents: &[NodeId], operator: Operator) -> NodeId {
        let id = self.nodes.len();
        let key = if let Operator::Source { consumed, .. } = &operator {
            consumed.key.clone()
        } else {
            for &parent in parents {
                self.nodes[parent].children.push(id);
            }
            self.key(parents[0])
        };
        self.node_names.push(name);
        self.nodes.push(Node {
            operator,
            parents: parents.to_vec(),
            children: Vec::new(),
            key,
            store: None,
            sends_old_values: false,
            notes: Vec::new(),
        });
        id
    }

    pub fn add_source(&mut self, topic: &str, consumed: Consumed) -> NodeId {
        let topic = self.external_topic(topic);
        self.add("KSTREAM-SOURCE", &[], Operator::Source { topic, consumed })
    }

    pub fn add_table(&mut self, name: Name, parent: NodeId, store: Name) -> NodeId {
        let node = self.add_named(name, &[parent], Operator::ToTable);
        self.stores
            .insert(node, DraftStore { name: store, layout: self.table_layout(node, None), needed: false });
        node
    }

    pub fn add_store(&mut self, owner: NodeId, name: Name, layout: Layout) {
        self.stores.insert(owner, DraftStore { name, layout, needed: true });
    }

    pub fn table_layout(&self, node: NodeId, retention_ms: Option<i64>) -> Layout {
        self.nodes[node].key.window.map_or(Layout::Table, |kind| Layout::WindowedTable { kind, retention_ms })
    }

    pub fn external_topic(&mut self, name: &str) -> TopicId {
        let name = Name::given(name);
        let known =
            self.topics.iter().position(|topic| topic.kind == TopicKind::External && topic.name == name);
        known.map(TopicId).unwrap_or_else(|| self.add_topic(name, TopicKind::External))
    }

    pub fn add_topic(&mut self, name: Name, kind: TopicKind) -> TopicId {
        self.topics.push(DraftTopic { name, kind });
        TopicId(self.topics.len() - 1)
    }

    /// Sends a stream through a repartition topic named after `name`. Returns the node that reads it back.
    pub fn repartition(&mut self, parent: NodeId, name: &Name) -> NodeId {
        let topic = self.add_topic(name.repartition_topic(), TopicKind::Repartition);
        self.through(&[parent], topic, self.key(parent), SinkMode::OnlyWithKey)
    }

    /// Adds the sink and the source of an internal topic, and returns the source.
    pub fn through(&mut self, parents: &[NodeId], topic: TopicId, key: KeyFormat, mode: SinkMode) -> NodeId {
        let produced = Produced::with(key.serde.clone(), serdes::native());
        let sink = self.add("KSTREAM-SINK", parents, Operator::Sink { topic, produced, mode });
        self.nodes[sink].key = key.clone();
        // Kafka drops null keys in a processor of its own.
        self.names.skip(usize::from(mode == SinkMode::OnlyWithKey));
        let consumed = Consumed { key, value: serdes::native(), headers: None, prepare: None };
        self.add("KSTREAM-SOURCE", &[sink], Operator::Source { topic, consumed })
    }

    /// Requires equal partition counts of all topics that feed the two nodes.
    pub fn copartition(&mut self, left: NodeId, right: NodeId) {
        self.require_same_windows(left, right);
        let sources = self.nearest(&[left, right], |operator| match operator {
            Operator::Source { topic, .. } => Some(*topic),
            _ => None,
        });
        let mut group = SortedSet::from_iter(sources);
        let overlapping: Vec<_> =
            self.copartition_groups.extract_if(.., |other| !other.is_disjoint(&group)).collect();
        group.extend(overlapping.into_iter().flatten());
        self.copartition_groups.push(group);
    }

    /// Lists the windows of the aggregates that a node's rows come from.
    pub fn windows_above(&self, node: NodeId) -> Vec<Windows> {
        self.nearest(&[node], |operator| match operator {
            Operator::WindowedAggregate(_, windows) => Some(*windows),
            _ => None,
        })
    }

    /// Follows every path upstream until `select` finds something.
    fn nearest<T>(&self, from: &[NodeId], select: impl Fn(&Operator) -> Option<T>) -> Vec<T> {
        let mut pending: SortedSet<NodeId> = from.iter().copied().collect();
        let mut found = Vec::new();
        while let Some(node) = pending.pop_last() {
            match select(&self.nodes[node].operator) {
                Some(item) => found.push(item),
                None => pending.extend(&self.nodes[node].parents),
            }
        }
        found
    }

    /// Makes sure that a table's rows can be looked up, in its own store or by computing them from one upstream.
    pub fn enable_lookups(&mut self, mut table: NodeId) {
        loop {
            match (self.stores.get_mut(&table), &self.nodes[table].operator) {
                (None, Operator::TableFilter(_) | Operator::TableMapValues(_)) => {
                    table = self.nodes[table].parents[0]
                }
                (Some(store), _) => {
                    store.needed = true;
                    return;
                }
                // A join has already done this for both sides.
                (None, _) => return,
            }
        }
    }

    /// Makes a table send old values, adding a store upstream if necessary.
    pub fn require_old_values(&mut self, table: NodeId) {
        self.enable_lookups(table);
        self.request_old_values(table);
    }

    /// Makes a table send old values if that takes no further store. Returns whether it does.
    pub fn request_old_values(&mut self, table: NodeId) -> bool {
        let node = &self.nodes[table];
        let sends = match (&node.operator, self.stores.get(&table)) {
            _ if node.sends_old_values => true,
            (Operator::JoinedTable(_), _) => {
                node.parents.clone().into_iter().all(|side| self.request_old_values(side))
            }
            (_, Some(store)) => store.needed,
            (_, None) => self.request_old_values(node.parents[0]),
        };
        self.nodes[table].sends_old_values = sends;
        sends
    }
}
