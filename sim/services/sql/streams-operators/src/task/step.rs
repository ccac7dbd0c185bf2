//! Passes a record from operator to operator, depth first.

use super::State;
use crate::plan::operator::{NodeId, Operator};
use crate::{Context, Emitted, Plan, Record, RecordError, Store, StoreId, Value};

/// One call into a task. The operators are its methods, in the files next to this one.
pub(super) struct Step<'a> {
    pub plan: &'a Plan,
    pub state: &'a mut State,
    pub out: &'a mut Vec<Emitted>,
    pub error: Option<RecordError>,
}

impl Step<'_> {
    pub fn finish(self) -> Result<(), RecordError> {
        self.error.map_or(Ok(()), Err)
    }

    /// Returns the context for a record that comes from a topic or a store.
    pub fn context(&self) -> Context {
        self.state.context.handle()
    }

    pub fn forward(&mut self, from: NodeId, record: &Record) {
        self.forward_change(from, record, &Value::Null);
    }

    /// Forwards an update to a table, with the value that it replaces.
    pub fn forward_change(&mut self, from: NodeId, record: &Record, old: &Value) {
        for &child in &self.plan.node(from).children {
            self.run(child, record, old);
        }
    }

    /// Counts a record as skipped if `condition` holds, and returns the condition.
    pub fn skips(&mut self, condition: bool) -> bool {
        self.state.counts.skipped += u64::from(condition);
        condition
    }

    pub fn store_id(&self, owner: NodeId) -> StoreId {
        self.plan.node(owner).store.expect("the builder gives this operator a store")
    }

    pub fn store(&self, owner: NodeId) -> &Store {
        &self.state.stores[self.store_id(owner).0].store
    }

    fn run(&mut self, node: NodeId, record: &Record, old: &Value) {
        match &self.plan.node(node).operator {
            Operator::Source { .. } | Operator::PassThrough => self.forward(node, record),
            Operator::Sink { topic, produced, mode } => self.sink(node, *topic, produced, *mode, record),
            Operator::Filter(predicate) if predicate(record) => self.forward(node, record),
            Operator::Filter(_) => {}
            Operator::MapValues(mapper) => self.forward(node, &record.with_value(mapper(record))),
            Operator::FlatMapValues(mapper) => {
                for value in mapper(record) {
                    self.forward(node, &record.with_value(value));
                }
            }
            Operator::Map(mapper) => {
                let (key, value) = mapper(record);
                self.forward(node, &record.rekeyed(key, value));
            }
            Operator::FlatMap(mapper) => {
                let window = self.plan.node(node).key.window.and(record.window);
                for (key, value) in mapper(record) {
                    self.forward(node, &Record { window, ..record.rekeyed(key, value) });
                }
            }
            Operator::Aggregate(aggregation) => self.aggregate(node, aggregation, record),
            Operator::WindowedAggregate(aggregation, windows) => {
                self.aggregate_windows(node, aggregation, *windows, record)
            }
            Operator::StreamJoin(side, join) => self.join_streams(join, *side, record),
            Operator::LookupJoin(join) => self.join_by_lookup(node, join, record),
            Operator::ToTable => self.upsert(node, record),
            Operator::TableFilter(_) | Operator::TableMapValues(_) => self.update_view(node, record, old),
            Operator::TableGroupBy(selector) => self.regroup(node, selector, record, old),
            Operator::TableAggregate(aggregation) => self.aggregate_table(node, aggregation, record),
            Operator::TableJoin(side, join) => self.join_tables(node, join, *side, record, old),
            Operator::JoinedTable(_) => self.update(node, record, old),
            Operator::Suppress { wait_ms } => self.suppress(node, *wait_ms, record, old),
            Operator::ForeignKey(stage) => self.join_by_foreign_key(node, stage, record, old),
        }
    }
}
