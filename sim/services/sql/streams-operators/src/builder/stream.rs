//! Operators on one stream.

use std::cell::RefCell;
use std::sync::Arc;

use super::assert_same_builder;
use super::graph::Graph;
use super::names::Name;
use crate::plan::operator::{NodeId, Operator, SinkMode};
use crate::serdes::KeyFormat;
use crate::{KGroupedStream, KTable, PlanError, Produced, Record, Repartitioned, Serde, TopicKind, Value};

/// A stream of independent events. Its functions also see null keys and null values.
#[derive(Clone)]
pub struct KStream<'a> {
    pub(super) graph: &'a RefCell<Graph>,
    pub(super) node: NodeId,
    /// The key may have changed since the last topic, so stateful operators must repartition first.
    pub(super) rekeyed: bool,
}

impl<'a> KStream<'a> {
    /// Keeps the records for which `predicate` holds.
    pub fn filter(&self, predicate: impl Fn(&Record) -> bool + Send + Sync + 'static) -> Self {
        self.then("KSTREAM-FILTER", Operator::Filter(Arc::new(predicate)))
    }

    /// Replaces each value.
    pub fn map_values(&self, mapper: impl Fn(&Record) -> Value + Send + Sync + 'static) -> Self {
        self.then("KSTREAM-MAPVALUES", Operator::MapValues(Arc::new(mapper)))
    }

    /// Replaces each value with any number of values.
    pub fn flat_map_values(&self, mapper: impl Fn(&Record) -> Vec<Value> + Send + Sync + 'static) -> Self {
        self.then("KSTREAM-FLATMAPVALUES", Operator::FlatMapValues(Arc::new(mapper)))
    }

    /// Replaces each key, and its window, with a key that `key` can encode.
    pub fn select_key(
        &self,
        key: Serde,
        selector: impl Fn(&Record) -> Value + Send + Sync + 'static,
    ) -> Self {
        let mapper = move |record: &Record| (selector(record), record.value.clone());
        self.rekey("KSTREAM-KEY-SELECT", key, Operator::Map(Arc::new(mapper)))
    }

    /// Replaces each key and value.
    pub fn map(
        &self,
        key: Serde,
        mapper: impl Fn(&Record) -> (Value, Value) + Send + Sync + 'static,
    ) -> Self {
        self.rekey("KSTREAM-MAP", key, Operator::Map(Arc::new(mapper)))
    }

    /// Replaces each record with any number of keys and values.
    pub fn flat_map(
        &self,
        key: Serde,
        mapper: impl Fn(&Record) -> Vec<(Value, Value)> + Send + Sync + 'static,
    ) -> Self {
        self.rekey("KSTREAM-FLATMAP", key, Operator::FlatMap(Arc::new(mapper)))
    }

    /// Like [`flat_map`](Self::flat_map), but the new keys keep the record's window.
    pub fn flat_map_in_window(
        &self,
        key: Serde,
        mapper: impl Fn(&Record) -> Vec<(Value, Value)> + Send + Sync + 'static,
    ) -> Self {
        let next = self.flat_map(key, mapper);
        let nodes = &mut self.graph.borrow_mut().nodes;
        nodes[next.node].key.window = nodes[self.node].key.window;
        next
    }

    /// Interleaves two streams. Merging a stream with itself does not double it, as in Kafka.
    pub fn merge(&self, other: &Self) -> Self {
        assert_same_builder(self.graph, other.graph);
        let graph = &mut *self.graph.borrow_mut();
        graph.require_same_windows(self.node, other.node);
        let mut parents = vec![self.node, other.node];
        parents.dedup();
        let node = graph.add("KSTREAM-MERGE", &parents, Operator::PassThrough);
        Self { node, rekeyed: self.rekeyed || other.rekeyed, ..*self }
    }

    /// Sends the stream through an internal topic.
    pub fn repartition(&self, settings: Repartitioned) -> Self {
        let graph = &mut *self.graph.borrow_mut();
        graph.require(settings.partitions != Some(0), PlanError::NoPartitions);
        let name = settings.name.map_or_else(|| graph.names.generate("KSTREAM-REPARTITION"), Name::given);
        let topic = graph.add_topic(name.repartition_topic(), TopicKind::Repartition);
        graph.topics[topic.0].partitions = settings.partitions;
        let mut key = graph.key(self.node);
        key.serde = settings.key.unwrap_or(key.serde);
        Self { node: graph.through(&[self.node], topic, key, SinkMode::OnlyWithKey), rekeyed: false, ..*self }
    }

    /// Treats each record as an update to its key's row.
    pub fn to_table(&self) -> KTable<'a> {
        let graph = &mut *self.graph.borrow_mut();
        let name = graph.names.generate("KSTREAM-TOTABLE");
        let store = graph.names.store("KSTREAM-TOTABLE");
        let parent = if self.rekeyed { graph.repartition(self.node, &name) } else { self.node };
        KTable { graph: self.graph, node: graph.add_table(name, parent, store) }
    }

    /// Writes the stream to a topic.
    pub fn to(&self, topic: &str, produced: Produced) {
        let graph = &mut *self.graph.borrow_mut();
        let topic = graph.external_topic(topic);
        let key = produced.key.clone();
        let sink =
            graph.add("KSTREAM-SINK", &[self.node], Operator::Sink { topic, produced, mode: SinkMode::All });
        graph.nodes[sink].key.serde = key;
    }

    /// Groups the records by their current key.
    pub fn group_by_key(&self) -> KGroupedStream<'a> {
        KGroupedStream { stream: self.clone(), windows: None }
    }

    /// Groups the records by a new key.
    pub fn group_by(
        &self,
        key: Serde,
        selector: impl Fn(&Record) -> Value + Send + Sync + 'static,
    ) -> KGroupedStream<'a> {
        self.select_key(key, selector).group_by_key()
    }

    /// Adds a note to the last operator, for [`Plan::describe`](crate::Plan::describe).
    pub fn described(&self, note: impl Into<String>) -> Self {
        self.graph.borrow_mut().nodes[self.node].notes.push(note.into());
        self.clone()
    }

    pub(super) fn then(&self, stem: &str, operator: Operator) -> Self {
        Self { node: self.graph.borrow_mut().add(stem, &[self.node], operator), ..*self }
    }

    fn rekey(&self, stem: &str, key: Serde, operator: Operator) -> Self {
        let next = self.then(stem, operator);
        self.graph.borrow_mut().nodes[next.node].key = KeyFormat::plain(key);
        Self { rekeyed: true, ..next }
    }
}
