//! Turns the records that a SELECT reads into its rows.

use trial_sorted::SortedMap;
use trial_sql_compiler::{PushQuery, Ranking, SourceKind};
use trial_streams_operators::{Codec, Framing, PartitionCounts, RecordError, Value};

use crate::local_tasks::LocalTasks;
use crate::{Fetched, ScanItem};

/// A running SELECT that reads topics.
#[derive(Clone, Debug)]
pub(crate) struct PushResults {
    pub query: PushQuery,
    pub tasks: LocalTasks,
    fails_on_undecodable: bool,
    /// The rows of a table that is shown at the end, by key and encoded window.
    table: SortedMap<(Value, Vec<u8>), Value>,
    ranking: Ranking,
    /// The number of rows that it has handed out.
    shown: u64,
}

impl PushResults {
    pub fn new(query: &PushQuery, counts: PartitionCounts, fails_on_undecodable: bool) -> PushResults {
        PushResults {
            query: query.clone(),
            tasks: LocalTasks::new(&query.plan, counts),
            fails_on_undecodable,
            table: SortedMap::new(),
            ranking: query.ranking.clone(),
            shown: 0,
        }
    }

    /// Returns what it needs to read a topic's records.
    pub fn framing(&self, topic: &str) -> Framing {
        let plan = &self.query.plan;
        plan.topic_id(topic).map(|topic| plan.framing(topic)).unwrap_or_default()
    }

    /// Returns true once it has handed out as many rows as its LIMIT allows.
    pub fn has_reached_limit(&self) -> bool {
        self.query.limit == Some(self.shown)
    }

    /// Processes a record, and shows the rows that need not wait for the end.
    pub fn process(
        &mut self,
        record: &Fetched,
        wall_ms: i64,
        show: &mut dyn FnMut(ScanItem<'_>),
    ) -> Result<(), RecordError> {
        let had_failed = self.tasks.first_failure.is_some();
        match self.tasks.process(record, wall_ms) {
            Ok(()) => {}
            Err(error @ RecordError::Undecodable { .. }) if self.fails_on_undecodable => return Err(error),
            Err(error) => show(ScanItem::Skipped(error)),
        }
        if let Some(failure) = self.tasks.first_failure.as_ref().filter(|_| !had_failed) {
            show(ScanItem::Uncomputable(failure));
        }

        self.drain(show);
        Ok(())
    }

    fn drain(&mut self, show: &mut dyn FnMut(ScanItem<'_>)) {
        let PushQuery { kind, until_end, limit, .. } = self.query;
        for result in self.tasks.results.drain(..) {
            let mut window = result.key.as_deref().unwrap_or_default();
            let key = Value::decode(&mut window).unwrap_or_default();
            match (kind, Codec::INTERNAL.decode(result.value.as_deref()).unwrap_or_default()) {
                (SourceKind::Table, Value::Null) if until_end => _ = self.table.remove(&(key, window.into())),
                (SourceKind::Table, row) if until_end => _ = self.table.insert((key, window.into()), row),
                _ if limit == Some(self.shown) => {}
                (SourceKind::Stream, Value::Null) => {}
                (_, row) if self.ranking.is_sorted() && !row.is_null() => self.ranking.push(row),
                (_, row) => {
                    let deletion = ScanItem::Tombstone { key: &key, window };
                    show(if row.is_null() { deletion } else { ScanItem::Row(row.items()) });
                    self.shown += 1;
                }
            }
        }
    }

    /// Returns the rows that had to wait for the end.
    pub fn finish(&mut self) -> Vec<Vec<Value>> {
        let mut ranking = std::mem::replace(&mut self.ranking, self.query.ranking.clone());
        for row in std::mem::take(&mut self.table).into_values() {
            ranking.push(row);
        }
        ranking.finish().collect()
    }
}
