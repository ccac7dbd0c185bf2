//! Aggregates of streams, windows and tables.

use std::ops::RangeInclusive;

use super::sliding::SlidingUpdate;
use super::step::Step;
use crate::plan::operator::{Function, NodeId};
use crate::window::Shape;
use crate::{Aggregation, Record, Value, Window, Windows};

impl Step<'_> {
    pub fn aggregate(&mut self, node: NodeId, aggregation: &Aggregation, record: &Record) {
        if !self.skips(record.key.is_null() || record.value.is_null()) {
            self.add_to_stored(node, aggregation, record);
        }
    }

    pub fn aggregate_windows(
        &mut self,
        node: NodeId,
        aggregation: &Aggregation,
        windows: Windows,
        record: &Record,
    ) {
        // Of Kafka's windows, only sliding ones skip null values.
        let needs_value = matches!(windows.shape, Shape::Sliding { .. });
        if self.skips(record.key.is_null() || (needs_value && record.value.is_null())) {
            return;
        }

        let close_time = self.state.progress.observe(node, record.timestamp) - windows.close_delay_ms();
        let is_late = match windows.shape {
            Shape::Hopping { size_ms, advance_ms } => {
                let first = (record.timestamp - size_ms + advance_ms).max(0) / advance_ms;
                let starts = (first..=record.timestamp / advance_ms).map(|index| index * advance_ms);
                for start in starts.filter(|start| start + size_ms > close_time) {
                    self.add_to_stored(
                        node,
                        aggregation,
                        &record.clone().in_window(Window { start, end: start + size_ms }),
                    );
                }
                first * advance_ms + size_ms <= close_time
            }
            Shape::Sliding { size_ms } => {
                SlidingUpdate { node, aggregation, record, size_ms, close_time }.apply(self);
                record.timestamp.max(size_ms) < close_time
            }
            Shape::Session { gap_ms } => {
                let (merged, sessions) = self.adjacent_sessions(node, record, gap_ms);
                if merged.end >= close_time {
                    self.merge_sessions(node, aggregation, record.clone().in_window(merged), sessions);
                }
                merged.end < close_time
            }
        };

        self.state.counts.late += u64::from(is_late);
    }

    /// Lists the stored windows of a record's key that start (sessions: end) within `times`.
    pub fn windows_of(&mut self, node: NodeId, record: &Record, times: RangeInclusive<i64>) -> Vec<Record> {
        let store = self.store_id(node);
        self.state.scratch.clear();
        match self.plan.node(node).key.serde.encode(&record.key, &mut self.state.scratch) {
            Ok(()) => {
                let rows = self.state.stores[store.0].rows_of(&self.state.scratch, &record.key, times);
                rows.into_iter().map(|row| row.within(self.context())).collect()
            }
            // The write that follows reports this.
            Err(_) => Vec::new(),
        }
    }

    /// Adds a record to `base`, an aggregate with its timestamp, and makes the result the row of `key`.
    pub fn add(
        &mut self,
        node: NodeId,
        aggregation: &Aggregation,
        key: &[u8],
        record: &Record,
        base: Option<(Value, i64)>,
    ) {
        let (mut total, timestamp) = base.unwrap_or_else(|| (aggregation.initial.clone(), record.timestamp));
        // As in Kafka, a new group's old value is the initial one. Without a copy, the adder can work in place.
        let old = if self.plan.node(node).sends_old_values { total.clone() } else { Value::Null };
        (aggregation.adder)(record, &mut total);
        self.update_stored(node, key, &self.result(record, total, timestamp), &old);
    }

    fn add_to_stored(&mut self, node: NodeId, aggregation: &Aggregation, record: &Record) {
        if let Some(key) = self.key_bytes(node, record) {
            self.add(node, aggregation, &key, record, self.read(node, &key));
        }
    }

    /// Stamps an aggregate with the latest timestamp in it. Kafka's cache gives a tombstone that of its cause.
    fn result(&self, cause: &Record, total: Value, previous_timestamp: i64) -> Record {
        let row = cause.with_value(total);
        if row.value.is_null() && self.is_caching() {
            row
        } else {
            row.at(cause.timestamp.max(previous_timestamp))
        }
    }

    /// Finds the sessions that a record connects, and the window that spans them all.
    fn adjacent_sessions(&mut self, node: NodeId, record: &Record, gap_ms: i64) -> (Window, Vec<Record>) {
        let time = record.timestamp;
        let mut sessions = self.windows_of(node, record, time - gap_ms..=i64::MAX);
        sessions.retain(|session| session.window.is_some_and(|window| window.start <= time + gap_ms));
        let mut merged = Window { start: time, end: time };
        for window in sessions.iter().filter_map(|session| session.window) {
            merged = Window { start: merged.start.min(window.start), end: merged.end.max(window.end) };
        }
        (merged, sessions)
    }

    fn merge_sessions(
        &mut self,
        node: NodeId,
        aggregation: &Aggregation,
        record: Record,
        sessions: Vec<Record>,
    ) {
        let merger = aggregation.merger.as_ref().expect("the builder requires a merger");
        let merged = record.window.expect("the caller sets the merged window");
        let mut total = aggregation.initial.clone();
        for session in sessions {
            // Kafka retracts even a session that keeps its bounds, unless it is a single instant.
            if merged.start != merged.end {
                self.update(node, &session.with_value(Value::Null), &session.value);
            }
            merger(&mut total, session.value);
        }
        (aggregation.adder)(&record, &mut total);
        self.update(node, &Record { value: total, ..record }.at(merged.end), &Value::Null);
    }

    /// Sends a table's update to the groups that the row leaves and enters; as one record if they are the same (KIP-904).
    pub fn regroup(&mut self, node: NodeId, selector: &Function<(Value, Value)>, row: &Record, old: &Value) {
        let select = |row: &Record| {
            (!row.value.is_null())
                .then(|| selector(row))
                .filter(|(key, value)| !key.is_null() && !value.is_null())
        };
        let mut send =
            |key, added, removed| self.forward(node, &row.rekeyed(key, Value::row([added, removed])));
        match (select(row), select(&row.with_value(old.clone()))) {
            (Some((key, added)), Some((old_key, removed))) if key == old_key => send(key, added, removed),
            (entered, left) => {
                if let Some((key, removed)) = left {
                    send(key, Value::Null, removed);
                }
                if let Some((key, added)) = entered {
                    send(key, added, Value::Null);
                }
            }
        }
    }

    pub fn aggregate_table(&mut self, node: NodeId, aggregation: &Aggregation, change: &Record) {
        let Some(key) = self.key_bytes(node, change) else { return };
        let subtractor = aggregation.subtractor.as_ref().expect("the builder requires a subtractor");
        let [added, removed] = [0, 1].map(|index| change.with_value(change.value.field(index).clone()));
        let (old, timestamp) = self.read(node, &key).unwrap_or_default();
        let mut total = old.clone();
        if !removed.value.is_null() && !total.is_null() {
            subtractor(&removed, &mut total);
        }
        if !added.value.is_null() {
            if total.is_null() {
                total = aggregation.initial.clone();
            }
            (aggregation.adder)(&added, &mut total);
        }
        self.update_stored(node, &key, &self.result(change, total, timestamp), &old);
    }
}
