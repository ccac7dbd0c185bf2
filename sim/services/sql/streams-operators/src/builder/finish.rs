//! Turns the graph into a plan: final names, changelog topics and sub-topologies.

use std::sync::Arc;

use trial_sorted::{Sort, SortedMap, SortedSet};

use super::graph::{DraftTopic, Graph};
use super::names::Name;
use crate::plan::Topology;
use crate::plan::operator::{NodeId, Operator, SinkMode};
use crate::value::DAY_MS;
use crate::{Plan, PlanError, PlanTopic, StoreId, StoreSpec, SubTopology, TopicKind};

/// Bounds the stack, because a record passes through operators by recursion.
const NODES_MAX: usize = 500;

impl Graph {
    pub fn finish(mut self, application_id: String) -> Result<Plan, PlanError> {
        self.require(!self.nodes.is_empty(), PlanError::NoSource);
        self.require(self.nodes.len() <= NODES_MAX, PlanError::TooLarge { limit: NODES_MAX });
        if let Some(error) = self.error {
            return Err(error);
        }
        self.keep_null_keys_for_joins();
        let parts = self.connected_parts();
        let stores = self.finish_stores(&parts);
        let topics: Vec<PlanTopic> =
            self.topics.iter().map(|topic| self.finish_topic(topic, &application_id, &stores)).collect();
        check_names(&topics)?;
        Ok(Plan(Arc::new(Topology {
            application_id,
            topics,
            stores,
            sub_topologies: parts.into_iter().map(|nodes| self.sub_topology(nodes)).collect(),
            node_names: self.node_names.iter().map(|name| self.names.resolve(name)).collect(),
            copartition_groups: self.copartition_groups.into_iter().map(Vec::from_iter).collect(),
            nodes: self.nodes,
        })))
    }

    /// Lets null keys through each repartition topic that has a left or outer join anywhere downstream.
    fn keep_null_keys_for_joins(&mut self) {
        let mut feeds_join = SortedSet::<NodeId>::new();
        for (id, node) in self.nodes.iter_mut().enumerate().rev() {
            if feeds_join.contains(&id) || node.operator.accepts_null_keys() {
                feeds_join.extend(&node.parents);
                if let Operator::Sink { mode: mode @ SinkMode::OnlyWithKey, .. } = &mut node.operator {
                    *mode = SinkMode::All;
                }
            }
        }
    }

    /// Groups the nodes that share an edge, a store or a source topic.
    fn connected_parts(&self) -> Vec<SortedSet<NodeId>> {
        let mut parts: Vec<SortedSet<NodeId>> = Vec::new();
        let mut first_readers = SortedMap::new();
        for (id, node) in self.nodes.iter().enumerate() {
            let mut part = SortedSet::from([id]);
            let mut neighbors = match node.operator {
                Operator::Source { topic, .. } => vec![*first_readers.entry(topic).or_insert(id)],
                _ => node.parents.clone(),
            };
            neighbors.extend(node.operator.looks_up());
            part.extend(
                parts.extract_if(.., |other| neighbors.iter().any(|node| other.contains(node))).flatten(),
            );
            parts.push(part);
        }
        parts.stable_sort_by_key(|part| part.first().copied());
        parts
    }

    fn finish_stores(&mut self, parts: &[SortedSet<NodeId>]) -> Vec<StoreSpec> {
        let mut stores = Vec::new();
        for (owner, draft) in std::mem::take(&mut self.stores).into_iter().filter(|(_, draft)| draft.needed) {
            let id = StoreId(stores.len());
            let name = self.names.resolve(&draft.name);
            let topic = Name::given(&name).with_suffix("-changelog");
            let changelog = self.add_topic(topic, TopicKind::Changelog(id));
            let sub_topology =
                parts.iter().position(|part| part.contains(&owner)).expect("a needed store has a reader");
            self.nodes[owner].store = Some(id);
            stores.push(StoreSpec {
                name,
                changelog,
                sub_topology,
                owner,
                key: self.key(owner),
                layout: draft.layout,
            });
        }
        stores
    }

    fn finish_topic(&self, draft: &DraftTopic, application_id: &str, stores: &[StoreSpec]) -> PlanTopic {
        let kind = draft.kind;
        let name = self.names.resolve(&draft.name);
        let policy = |policy: &str| ("cleanup.policy", policy.to_owned());
        let retention = |ms: i64| ("retention.ms", ms.to_string());
        let mut configs = match kind {
            TopicKind::External => return PlanTopic { name, kind, configs: Vec::new() },
            TopicKind::Repartition => {
                vec![policy("delete"), retention(-1), ("segment.bytes", "52428800".into())]
            }
            TopicKind::Changelog(store) => match stores[store.0].layout.retention_ms() {
                // The day is the default of windowstore.changelog.additional.retention.ms.
                Some(ms) if stores[store.0].is_queryable() => {
                    vec![policy("compact,delete"), retention(ms + DAY_MS)]
                }
                // The keys of a join's store are unique, which leaves nothing to compact.
                Some(ms) => vec![policy("delete"), retention(ms + DAY_MS)],
                None => vec![policy("compact")],
            },
        };
        configs.push(("message.timestamp.type", "CreateTime".into()));
        PlanTopic { name: format!("{application_id}-{name}"), kind, configs }
    }

    fn sub_topology(&self, nodes: SortedSet<NodeId>) -> SubTopology {
        let mut part = SubTopology::default();
        for id in nodes {
            part.nodes.push(id);
            part.stores.extend(self.nodes[id].store);
            let (list, topic) = match self.nodes[id].operator {
                Operator::Source { topic, .. } => {
                    part.source_nodes.push(id);
                    (&mut part.sources, topic)
                }
                Operator::Sink { topic, .. } => (&mut part.sinks, topic),
                _ => continue,
            };
            if !list.contains(&topic) {
                list.push(topic);
            }
        }
        part
    }
}

/// Checks the names of internal topics. The cluster judges those of the others.
fn check_names(topics: &[PlanTopic]) -> Result<(), PlanError> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let mut seen = SortedSet::new();
    for PlanTopic { name, kind, .. } in topics {
        if *kind != TopicKind::External && (name.len() > 249 || !name.bytes().all(is_legal)) {
            return Err(PlanError::InvalidTopicName { name: name.clone() });
        }
        if !seen.insert(name) {
            return Err(PlanError::DuplicateTopic { name: name.clone() });
        }
    }
    Ok(())
}
