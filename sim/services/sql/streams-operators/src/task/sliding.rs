//! Sliding windows (KIP-450).
//!
//! Each record defines two windows: one that ends at it and, if not empty, one that starts just after it. Records are
//! not kept, so a new window starts from a neighbor's aggregate. A window's timestamp is that of its latest record.

use super::step::Step;
use crate::plan::operator::NodeId;
use crate::{Aggregation, Record, Value, Window};

/// One record's effect on its key's windows. The updates go out in the same order as in Kafka.
pub(super) struct SlidingUpdate<'a> {
    pub node: NodeId,
    pub aggregation: &'a Aggregation,
    pub record: &'a Record,
    pub size_ms: i64,
    pub close_time: i64,
}

impl SlidingUpdate<'_> {
    pub fn apply(&self, step: &mut Step<'_>) {
        let time = self.record.timestamp;
        if time + self.size_ms < self.close_time {
            return;
        }
        let nearby = step.windows_of(self.node, self.record, time - 2 * self.size_ms..=time + 1);
        let own_start = (time - self.size_ms).max(0);
        let up_to = |limit| nearby.partition_point(|row| start(row) <= limit);
        let neighbors = Neighbors {
            earlier: nearby[..up_to(own_start - 1)].last(),
            own: nearby.iter().find(|row| start(row) == own_start),
            covering: &nearby[up_to(own_start)..up_to(time)],
            all: &nearby,
        };
        if time < self.size_ms {
            self.apply_near_epoch(step, &neighbors)
        } else {
            self.apply_regular(step, &neighbors)
        }
    }

    fn apply_regular(&self, step: &mut Step<'_>, neighbors: &Neighbors<'_>) {
        let time = self.record.timestamp;
        for row in neighbors.covering.iter().rev().chain(neighbors.own) {
            self.add(step, start(row), Some(row));
        }
        if neighbors.own.is_some_and(|own| own.timestamp >= time) {
            // A record with the same timestamp has already created both windows.
            return;
        }
        self.open_after_previous(step, neighbors, neighbors.earlier.or(neighbors.own));
        if neighbors.own.is_none() {
            let start = time - self.size_ms;
            self.add(step, start, neighbors.earlier.filter(|earlier| earlier.timestamp >= start));
        }
        self.open_after_record(step, neighbors, neighbors.covering.last());
    }

    /// Handles a record whose own window would start before 1970. All such records share the window at 0.
    fn apply_near_epoch(&self, step: &mut Step<'_>, neighbors: &Neighbors<'_>) {
        for row in neighbors.covering {
            self.add(step, start(row), Some(row));
        }
        self.open_after_record(step, neighbors, neighbors.covering.last().or(neighbors.own));
        self.open_after_previous(
            step,
            neighbors,
            neighbors.own.filter(|own| own.timestamp < self.record.timestamp),
        );
        self.add(step, 0, neighbors.own);
    }

    /// Creates the window after the latest record of `previous`, if the new record is the first in it.
    fn open_after_previous(&self, step: &mut Step<'_>, neighbors: &Neighbors<'_>, previous: Option<&Record>) {
        let Some(start) = previous.map(|row| row.timestamp + 1) else { return };
        if !neighbors.has(start) && start + self.size_ms >= self.record.timestamp {
            self.add(step, start, None);
        }
    }

    /// Creates the window after the new record, if `latest` shows that later records have already arrived.
    fn open_after_record(&self, step: &mut Step<'_>, neighbors: &Neighbors<'_>, latest: Option<&Record>) {
        let start = self.record.timestamp + 1;
        if let Some(row) = latest.filter(|row| row.timestamp >= start && !neighbors.has(start)) {
            step.update(self.node, &row.clone().in_window(self.window(start)), &Value::Null);
        }
    }

    fn add(&self, step: &mut Step<'_>, start: i64, base: Option<&Record>) {
        let record = self.record.clone().in_window(self.window(start));
        if start + self.size_ms >= self.close_time
            && let Some(key) = step.key_bytes(self.node, &record)
        {
            step.add(
                self.node,
                self.aggregation,
                &key,
                &record,
                base.map(|row| (row.value.clone(), row.timestamp)),
            );
        }
    }

    fn window(&self, start: i64) -> Window {
        Window { start, end: start + self.size_ms }
    }
}

/// The windows around a record, as they were before it arrived.
struct Neighbors<'a> {
    /// The last window that ends before the record.
    earlier: Option<&'a Record>,
    /// The window that ends at the record.
    own: Option<&'a Record>,
    /// The later windows that contain it.
    covering: &'a [Record],
    all: &'a [Record],
}

impl Neighbors<'_> {
    fn has(&self, window_start: i64) -> bool {
        self.all.iter().any(|row| start(row) == window_start)
    }
}

fn start(row: &Record) -> i64 {
    row.window.expect("rows of a windowed store have windows").start
}
