//! Finds the rows of an aggregate over `EMIT FINAL` results that some partition has yet to add to.
//!
//! Each task closes windows by its own stream time, as in Kafka Streams. A window can therefore be closed in one
//! partition and open in another, and an aggregate by window then holds only a part of its results.

use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Record, Value, Window, Windows};

use super::QueryAnalysis;
use crate::Query;
use crate::expr::Slot;

/// The link from a table that is grouped by window to the `EMIT FINAL` query that feeds it.
#[derive(Clone, Debug)]
pub struct FinalResults {
    /// The table with `EMIT FINAL`.
    pub table: String,
    /// The id of its query.
    pub query: String,
    /// That query's store, which has open windows too.
    pub store: String,
    windows: Windows,
    /// The place of the window's bound in the aggregate's key.
    key_part: Slot,
    /// [`Slot::WindowStart`] or [`Slot::WindowEnd`].
    bound: Slot,
}

impl FinalResults {
    /// Returns `None` unless `aggregate` reads the topic of `feeder` and groups it by `WINDOWSTART` or `WINDOWEND`.
    pub(crate) fn new(aggregate: &QueryAnalysis, feeder: &Query) -> Option<FinalResults> {
        let has_own_window = aggregate.grouping()?.windows.is_some();
        if has_own_window
            || !aggregate.joins.is_empty()
            || aggregate.inputs[0].source.topic != feeder.sink.topic
        {
            return None;
        }

        let (index, bound) = aggregate.keys.iter().enumerate().find_map(|(index, (key, _))| {
            key.slot().filter(|slot| slot.is_window_bound()).map(|bound| (index, bound))
        })?;
        let view = feeder.view.as_ref()?;
        Some(FinalResults {
            table: feeder.sink.name.clone(),
            query: feeder.id.clone(),
            store: view.store.into(),
            windows: view.windows?,
            key_part: Slot::of_key(index, aggregate.keys.len()),
            bound,
        })
    }

    /// Removes those of the aggregate's `entries` whose window is still open for one of `fed`, the entries of
    /// [`store`](Self::store). `partition_of` tells the task that holds such a key. Returns the number removed.
    pub fn remove_incomplete(
        &self,
        entries: &mut Vec<Record>,
        fed: &[Record],
        partition_of: impl Fn(&Value) -> usize,
    ) -> usize {
        // An entry has the timestamp of its latest record, so the latest entry of a task has its stream time.
        let mut stream_times = SortedMap::new();
        for entry in fed {
            let time = stream_times.entry(partition_of(&entry.key)).or_insert(entry.timestamp);
            *time = entry.timestamp.max(*time);
        }

        let open_bound = |entry: &Record| {
            let closed_until =
                stream_times[&partition_of(&entry.key)].saturating_sub(self.windows.close_delay_ms());
            entry.window.filter(|window| window.end > closed_until).map(|window| self.bound_of(window))
        };
        let open: SortedSet<Value> = fed.iter().filter_map(open_bound).collect();

        let before = entries.len();
        entries.retain(|entry| match self.key_part {
            Slot::KeyField(index) => !open.contains(entry.key.field(index)),
            _ => !open.contains(&entry.key),
        });
        before - entries.len()
    }

    fn bound_of(&self, window: Window) -> Value {
        if self.bound == Slot::WindowStart { window.start } else { window.end }.into()
    }
}
