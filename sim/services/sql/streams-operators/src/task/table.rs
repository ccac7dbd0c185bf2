//! Tables, views of them, and joins that look rows up.

use super::step::Step;
use crate::plan::operator::{Join, NodeId, Operator, Side};
use crate::{Record, Value};

impl Step<'_> {
    pub fn upsert(&mut self, table: NodeId, row: &Record) {
        if self.skips(row.key.is_null()) {
            return;
        }
        let old =
            if self.plan.node(table).sends_old_values { self.look_up(table, row).0 } else { Value::Null };
        self.update(table, row, &old);
    }

    /// Passes an update through a table's `filter` or `map_values`.
    pub fn update_view(&mut self, view: NodeId, row: &Record, old: &Value) {
        let node = self.plan.node(view);
        let new = derive(&node.operator, row);
        let old = match node.store {
            _ if !node.sends_old_values => Value::Null,
            Some(_) => self.look_up(view, row).0,
            None => derive(&node.operator, &row.with_value(old.clone())),
        };
        let stays_absent = node.sends_old_values && old.is_null() && new.is_null();
        if !(stays_absent && matches!(node.operator, Operator::TableFilter(_))) {
            self.update(view, &row.with_value(new), &old);
        }
    }

    /// Returns a table's value and timestamp for the key of `probe`, or null and 0. A table without a store computes them.
    pub fn look_up(&mut self, table: NodeId, probe: &Record) -> (Value, i64) {
        let node = self.plan.node(table);
        let (value, timestamp) = match &node.operator {
            Operator::Suppress { .. } => match self.value_before_suppression(table, probe) {
                Some(value) => (value, 0),
                None => self.look_up(node.parents[0], probe),
            },
            _ if node.store.is_some() => {
                self.key_bytes(table, probe).and_then(|key| self.read(table, &key)).unwrap_or_default()
            }
            Operator::JoinedTable(join) => {
                let (left, left_timestamp) = self.look_up(join.left, probe);
                let (right, right_timestamp) = self.look_up(join.right, probe);
                let timestamp = left_timestamp.max(right_timestamp);
                (join.apply(Side::Left, &probe.with_value(left).at(timestamp), &right), timestamp)
            }
            view => {
                let (value, timestamp) = self.look_up(node.parents[0], probe);
                (derive(view, &probe.with_value(value).at(timestamp)), timestamp)
            }
        };
        if value.is_null() { (value, 0) } else { (value, timestamp) }
    }

    pub fn join_by_lookup(&mut self, node: NodeId, join: &Join, record: &Record) {
        if self.skips(record.value.is_null() || (record.key.is_null() && !join.keeps(Side::Left))) {
            return;
        }
        let (partner, _) = self.look_up(join.right, record);
        if !partner.is_null() || join.keeps(Side::Left) {
            self.forward(node, &record.with_value(join.apply(Side::Left, record, &partner)));
        }
    }

    pub fn join_tables(&mut self, node: NodeId, join: &Join, side: Side, row: &Record, old: &Value) {
        let (partner, timestamp) = self.look_up(join.node(side.other()), row);
        if partner.is_null() && (!join.keeps(side) || (row.value.is_null() && old.is_null())) {
            return;
        }
        let row = row.clone().at(row.timestamp.max(timestamp));
        let old = self
            .plan
            .node(node)
            .sends_old_values
            .then(|| join.apply(side, &row.with_value(old.clone()), &partner));
        self.forward_change(
            node,
            &row.with_value(join.apply(side, &row, &partner)),
            &old.unwrap_or_default(),
        );
    }
}

/// Computes a view's value from its parent's row.
fn derive(view: &Operator, row: &Record) -> Value {
    match view {
        _ if row.value.is_null() => Value::Null,
        Operator::TableMapValues(mapper) => mapper(row),
        Operator::TableFilter(predicate) if predicate(row) => row.value.clone(),
        Operator::TableFilter(_) => Value::Null,
        _ => unreachable!("the builder gives every other table a store before it is read"),
    }
}
