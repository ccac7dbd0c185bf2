//! Aggregates of streams and tables.

use std::cell::RefCell;

use super::graph::Graph;
use crate::plan::operator::{NodeId, Operator, SinkMode};
use crate::store::Layout;
use crate::{Aggregation, KStream, KTable, PlanError, TopicKind, WindowKind, Windows};

/// A stream that is ready to be aggregated by key.
#[derive(Clone)]
pub struct KGroupedStream<'a> {
    pub(super) stream: KStream<'a>,
    pub(super) windows: Option<Windows>,
}

impl<'a> KGroupedStream<'a> {
    /// Aggregates by key and window. The window replaces any that the key already has.
    pub fn windowed_by(&self, windows: Windows) -> Self {
        Self { stream: self.stream.clone(), windows: Some(windows) }
    }

    /// Counts each group's records.
    pub fn count(&self) -> KTable<'a> {
        self.aggregate(Aggregation::count())
    }

    /// Folds each group's records.
    pub fn aggregate(&self, aggregation: Aggregation) -> KTable<'a> {
        let stream = &self.stream;
        let graph = &mut *stream.graph.borrow_mut();
        let store = graph.names.store("KSTREAM-AGGREGATE");
        let name = graph.names.generate("KSTREAM-AGGREGATE");
        let parent = if stream.rekeyed { graph.repartition(stream.node, &store) } else { stream.node };
        let node = match self.windows {
            None => graph.add_named(name, &[parent], Operator::Aggregate(aggregation)),
            Some(windows) => {
                graph.check(windows.check());
                graph.require(
                    windows.kind() != WindowKind::Session || aggregation.merger.is_some(),
                    PlanError::NoMerger,
                );
                let node =
                    graph.add_named(name, &[parent], Operator::WindowedAggregate(aggregation, windows));
                graph.nodes[node].key.window = Some(windows.kind());
                graph.nodes[node].notes.push(windows.to_string());
                node
            }
        };
        graph.add_store(node, store, graph.table_layout(node, self.windows.map(Windows::retention_ms)));
        KTable { graph: stream.graph, node }
    }
}

/// A table that is ready to be aggregated by a new key.
#[derive(Clone)]
pub struct KGroupedTable<'a> {
    pub(super) graph: &'a RefCell<Graph>,
    pub(super) node: NodeId,
}

impl<'a> KGroupedTable<'a> {
    /// Counts each group's rows.
    pub fn count(&self) -> KTable<'a> {
        self.aggregate(Aggregation::count())
    }

    /// Folds each group's rows. An update subtracts the old row, then adds the new one.
    pub fn aggregate(&self, aggregation: Aggregation) -> KTable<'a> {
        let graph = &mut *self.graph.borrow_mut();
        graph.require(aggregation.subtractor.is_some(), PlanError::NoSubtractor);
        let store = graph.names.store("KTABLE-AGGREGATE");
        let topic = graph.add_topic(store.repartition_topic(), TopicKind::Repartition);
        let source = graph.through(&[self.node], topic, graph.key(self.node), SinkMode::All);
        let node = graph.add("KTABLE-AGGREGATE", &[source], Operator::TableAggregate(aggregation));
        graph.add_store(node, store, Layout::Table);
        KTable { graph: self.graph, node }
    }
}
