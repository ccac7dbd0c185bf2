//! Operators on one table.

use std::cell::RefCell;
use std::sync::Arc;

use super::graph::Graph;
use super::names::Name;
use crate::plan::operator::{NodeId, Operator};
use crate::serdes::KeyFormat;
use crate::store::Layout;
use crate::window::check_duration;
use crate::{KGroupedTable, KStream, PlanError, Record, Serde, Value, Windows};

/// A table with one row per key, or per key and window.
///
/// Its functions never see tombstones. They also run for lookups and replaced rows, so they must be pure.
#[derive(Clone)]
pub struct KTable<'a> {
    pub(super) graph: &'a RefCell<Graph>,
    pub(super) node: NodeId,
}

impl<'a> KTable<'a> {
    /// Keeps the rows for which `predicate` holds. Other updates become tombstones.
    pub fn filter(&self, predicate: impl Fn(&Record) -> bool + Send + Sync + 'static) -> Self {
        let filtered = self.then("KTABLE-FILTER", Operator::TableFilter(Arc::new(predicate)));
        self.graph.borrow_mut().request_old_values(filtered.node);
        filtered
    }

    /// Replaces each value.
    pub fn map_values(&self, mapper: impl Fn(&Record) -> Value + Send + Sync + 'static) -> Self {
        self.then("KTABLE-MAPVALUES", Operator::TableMapValues(Arc::new(mapper)))
    }

    /// Returns the stream of the table's updates.
    pub fn to_stream(&self) -> KStream<'a> {
        KStream {
            graph: self.graph,
            node: self.then("KTABLE-TOSTREAM", Operator::PassThrough).node,
            rekeyed: false,
        }
    }

    /// Groups the rows by the key that `selector` returns with the value to aggregate.
    pub fn group_by(
        &self,
        key: Serde,
        selector: impl Fn(&Record) -> (Value, Value) + Send + Sync + 'static,
    ) -> KGroupedTable<'a> {
        let node = self.then("KTABLE-SELECT", Operator::TableGroupBy(Arc::new(selector))).node;
        let graph = &mut *self.graph.borrow_mut();
        graph.nodes[node].key = KeyFormat::plain(key);
        graph.require_old_values(self.node);
        KGroupedTable { graph: self.graph, node }
    }

    /// Holds back updates, and emits each window's last one when stream time closes the window (KIP-328).
    pub fn suppress(&self) -> Self {
        let graph = &mut *self.graph.borrow_mut();
        let wait_ms = graph.windows_above(self.node).into_iter().map(Windows::close_delay_ms).max();
        graph.require(wait_ms.is_some() && graph.key(self.node).window.is_some(), PlanError::NoWindowToClose);
        let wait_ms = wait_ms.unwrap_or(0);
        graph.check(check_duration("time limit", wait_ms, 0));

        graph.require_old_values(self.node);
        let node = graph.add("KTABLE-SUPPRESS", &[self.node], Operator::Suppress { wait_ms });
        let store = graph.names.store("KTABLE-SUPPRESS");
        graph.add_store(node, store, Layout::Suppressed);
        Self { node, ..*self }
    }

    /// Keeps the table in a store of this name, for queries. Windows stay as long as in their aggregate.
    pub fn materialized(&self, name: impl Into<String>) -> Self {
        let is_taken = self
            .graph
            .borrow()
            .stores
            .get(&self.node)
            .is_some_and(|store| store.layout == Layout::Suppressed || store.name.number.is_none());
        let table = if is_taken { self.map_values(|row| row.value.clone()) } else { self.clone() };
        table.name_store(Name::given(name));
        table
    }

    /// Adds a note to the last operator, for [`Plan::describe`](crate::Plan::describe).
    pub fn described(&self, note: impl Into<String>) -> Self {
        self.graph.borrow_mut().nodes[self.node].notes.push(note.into());
        self.clone()
    }

    fn name_store(&self, name: Name) {
        let graph = &mut *self.graph.borrow_mut();
        let layout = if let Some(store) = graph.stores.remove(&self.node) {
            graph.names.release(&store.name);
            if let Some(topic) =
                graph.topics.iter_mut().find(|topic| topic.name == store.name.repartition_topic())
            {
                topic.name = name.repartition_topic();
            }
            store.layout
        } else {
            let retention_ms = graph.windows_above(self.node).into_iter().map(Windows::retention_ms).max();
            graph.table_layout(self.node, retention_ms)
        };
        graph.add_store(self.node, name, layout);
    }

    fn then(&self, stem: &str, operator: Operator) -> Self {
        Self { node: self.graph.borrow_mut().add(stem, &[self.node], operator), ..*self }
    }
}
