//! Operators on one stream.

use std::cell::RefCell;
use std::sync::Arc;

use super::graph::Graph;
use super::names::Name;
use crate::plan::operator::{NodeId, Operator, SinkMode};
use crate::serdes::KeyFormat;
use crate::{KGroupedStream, KTable, Produced, Record, Serde, TopicKind, Value};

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

    /// Sends the stream through the internal topic `APPLICATION-NAME-repartition`, with keys in a new encoding.
    pub fn repartition(&self, name: impl Into<String>, serde: Serde) -> Self {
        let graph = &mut *self.graph.borrow_mut();
        let topic = graph.add_topic(Name::given(name).repartition_topic(), TopicKind::Repartition);
        let key = KeyFormat { serde, ..graph.key(self.node) };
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
