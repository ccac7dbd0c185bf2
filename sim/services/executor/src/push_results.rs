//! Turns the records that a SELECT reads into its rows.

use trial_sorted::SortedMap;
use trial_sql::{PushQuery, Ranking, SourceKind};
use trial_streams::{Codec, Framing, KnownSchemas, PartitionError, RecordError, TopicKind, Value};

use crate::console::Fetched;
use crate::local_tasks::LocalTasks;

/// A running SELECT that reads topics.
#[derive(Clone, Debug)]
pub struct PushResults {
    query: PushQuery,
    inputs: Vec<(String, u32)>,
    pub(crate) tasks: LocalTasks,
    /// The rows of a table that is shown at the end, by key and encoded window.
    table: SortedMap<(Value, Vec<u8>), Value>,
    ranking: Ranking,
    /// The number of rows that it has handed out.
    shown: u64,
}

/// A row that can be shown at once.
#[derive(Clone, Copy, Debug)]
pub enum ResultRow<'a> {
    /// An event or an update.
    Values(&'a [Value]),
    /// The deletion of a table's row.
    Tombstone {
        /// Its key.
        key: &'a Value,
        /// Its encoded window, or nothing.
        window: &'a [u8],
    },
}

impl PushResults {
    /// Prepares a query, given the partition counts of the topics that exist.
    ///
    /// # Errors
    /// If a topic is missing, or joined ones have different counts.
    pub fn new(
        query: &PushQuery,
        count_of: impl Fn(&str) -> Option<u32>,
    ) -> Result<PushResults, PartitionError> {
        let plan = &query.plan;
        let counts =
            plan.partition_counts(|name| count_of(name).or((name == PushQuery::TOPIC).then_some(1)))?;
        let sources =
            plan.sub_topologies().iter().flat_map(|part| part.sources.iter().chain(&part.global_sources));
        let external = sources.filter(|topic| plan.topic(**topic).kind == TopicKind::External);

        Ok(PushResults {
            query: query.clone(),
            inputs: external.map(|topic| (plan.topic(*topic).name.clone(), counts.topics[topic.0])).collect(),
            tasks: LocalTasks::new(plan, counts),
            table: SortedMap::new(),
            ranking: query.ranking.clone(),
            shown: 0,
        })
    }

    /// Returns the query.
    pub fn query(&self) -> &PushQuery {
        &self.query
    }

    /// Lists the topics to read, with their partition counts.
    pub fn inputs(&self) -> Vec<(String, u32)> {
        self.inputs.clone()
    }

    /// Returns what it needs to read a topic's records.
    pub fn framing(&self, topic: &str) -> Framing {
        let plan = &self.query.plan;
        plan.topic_id(topic).map(|topic| plan.framing(topic)).unwrap_or_default()
    }

    /// Takes the schemas of the records that follow.
    pub fn set_schemas(&mut self, schemas: &KnownSchemas) {
        self.tasks.set_schemas(schemas);
    }

    /// Returns the time by which partitions are merged.
    pub fn event_time(&self, record: &Fetched) -> i64 {
        self.tasks.event_time(record)
    }

    /// Returns true once it has handed out as many rows as its LIMIT allows.
    pub fn has_reached_limit(&self) -> bool {
        self.query.limit == Some(self.shown)
    }

    /// Processes a record. [`PushResults::drain`] has the rows that follow from it.
    ///
    /// # Errors
    /// The first thing that was skipped.
    pub fn process(&mut self, record: &Fetched, wall_ms: i64) -> Result<(), RecordError> {
        self.tasks.process(record, wall_ms)
    }

    /// Hands out the new rows that need not wait for the end.
    pub fn drain(&mut self, mut show: impl FnMut(ResultRow<'_>)) {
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
                    let deletion = ResultRow::Tombstone { key: &key, window };
                    show(if row.is_null() { deletion } else { ResultRow::Values(row.items()) });
                    self.shown += 1;
                }
            }
        }
    }

    /// Returns the rows that had to wait for the end.
    pub fn finish(&mut self) -> impl Iterator<Item = Vec<Value>> + use<> {
        let mut ranking = std::mem::replace(&mut self.ranking, self.query.ranking.clone());
        for row in std::mem::take(&mut self.table).into_values() {
            ranking.push(row);
        }
        ranking.finish()
    }
}
