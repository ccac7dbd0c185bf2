//! Sessions for the tests of `trial sql --test`, which follow ksqlDB's test tool where that differs from a prompt.
//!
//! - A declaration creates its topic, also without `PARTITIONS`.
//! - The catalog sees each topic as it was declared, while all topics really have the same number of partitions.
//! - A query does not read the rows from before its start.

use trial_node::{Offset, Span, TopicPartition};
use trial_sorted::{Sort, SortedMap};
use trial_sql_compiler::{
    Catalog, Insert, Row, SchemaAnswer, SchemaRequest, Source, StatementTopic, StoredSchema,
};
use trial_sql_executor::{Scan, ScanItem, positions, sets_offset_reset};
use trial_streams_operators::Plan;
use trial_streams_runtime::InstanceState;

use super::{PromptOptions, SqlSession};
use crate::{Backend, PromptError};

/// The most times that [`SqlSession::come_to_rest`] finds new work.
const ROUNDS_MAX: usize = 100;

/// The state of a test's session.
#[derive(Default)]
pub(super) struct TestMode {
    partitions: u32,
    /// The numbers of partitions and replicas that statements have asked for, by topic.
    declared: SortedMap<String, [u32; 2]>,
    clock_ms: i64,
    has_run_at_least_once: bool,
}

/// The next offset that [`SqlSession::read_rows`] returns, by partition.
#[derive(Debug, Default)]
pub struct ReadOffsets(SortedMap<i32, i64>);

impl SqlSession {
    /// Opens a session in which every new topic gets this many partitions.
    pub fn for_test(cluster: Box<dyn Backend>, partitions: u32, options: PromptOptions) -> SqlSession {
        let mut catalog = Catalog::default();
        catalog.set_default_partitions(1);
        let test = Some(TestMode { partitions, ..TestMode::default() });
        SqlSession { test, ..SqlSession::new(cluster, catalog, options) }
    }

    /// Returns the streams, tables and queries.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Returns the cluster that the session was opened with.
    pub fn backend_mut(&mut self) -> &mut dyn Backend {
        &mut *self.link.backend
    }

    /// Gives up the session without closing it, and returns its cluster.
    pub fn into_backend(self) -> Box<dyn Backend> {
        self.link.backend
    }

    /// Sets the time of a test's next statements, which is also the default for `ROWTIME`.
    pub fn set_test_clock(&mut self, epoch_ms: i64) {
        self.test.iter_mut().for_each(|test| test.clock_ms = epoch_ms);
    }

    /// Returns a topic's numbers of partitions and replicas, as a test has declared them.
    pub fn declared_topic(&self, name: &str) -> Option<[u32; 2]> {
        let partitions = self.link.cluster().partition_count(name)?;
        Some(self.test.as_ref().and_then(|test| test.declared.get(name).copied()).unwrap_or([partitions, 1]))
    }

    /// Returns true if a test has started a query without exactly-once.
    pub fn has_run_at_least_once(&self) -> bool {
        self.test.as_ref().is_some_and(|test| test.has_run_at_least_once)
    }

    /// Waits until the queries have committed all that follows from the records so far, also if faults set them back.
    ///
    /// # Errors
    /// If one of them has failed or is stuck, or if they keep feeding each other.
    pub fn come_to_rest(&mut self) -> Result<(), PromptError> {
        let mut inputs = Vec::new();
        for plan in self.plans.values() {
            inputs.extend(self.link.cluster().inputs(plan)?);
        }

        for _ in 0..ROUNDS_MAX {
            self.catch_up()?;
            // The ends count only if nothing was written while they were looked up.
            let before = self.resting_positions();
            let ends = self.link.offsets(&inputs)?;
            let after = self.resting_positions().filter(|after| before.as_ref() == Some(after));
            if after.is_some_and(|after| after.iter().all(|(tp, position)| Some(position) >= ends.get(tp))) {
                return Ok(());
            }
            self.wait(Span::from_millis(100))?;
        }
        Err(PromptError::Restless)
    }

    /// Reads the committed rows of a source that come after `read`, and moves that past them.
    ///
    /// # Errors
    /// If the cluster does not answer, or a record cannot be decoded.
    pub fn read_rows(&mut self, source: &Source, read: &mut ReadOffsets) -> Result<Vec<Row>, PromptError> {
        let mut unread = Vec::new();
        let mut scan = Scan::records(self.link.cluster(), &source.topic, source.framing());
        self.scan(&mut scan, &mut |item, _| {
            let ScanItem::Record(record) = item else { return Ok(()) };
            let next = read.0.entry(record.tp.partition).or_default();
            if record.offset >= *next {
                *next = record.offset + 1;
                unread.push(record.clone());
            }
            Ok(())
        })?;

        // A merge by time would restore an order between partitions that no consumer is promised.
        unread.stable_sort_by_key(|record| record.tp.partition);
        let schemas = self.link.backend.executor().registry.schemas();
        let rows = unread.iter().map(|record| {
            let row = source.row(
                record.key.as_deref(),
                record.value.as_deref(),
                record.timestamp,
                &record.headers,
                schemas,
            );
            row.map_err(|why| PromptError::failed(format!("read a record of {}", source.name), why))
        });
        rows.collect()
    }

    /// Returns true if the registry has a schema of this subject, this id, or both.
    ///
    /// # Errors
    /// If the registry does not answer.
    pub fn has_schema(&mut self, subject: Option<&str>, id: Option<u32>) -> Result<bool, PromptError> {
        let subject = subject.map(str::to_owned);
        let Some(id) = id else {
            let latest = SchemaRequest::Latest { subject: subject.unwrap_or_default() };
            return Ok(self.find_schema(&latest)?.is_some());
        };
        let by_id = SchemaRequest::ById { id, subject: subject.clone().unwrap_or_default() };
        match (self.find_schema(&by_id)?, subject) {
            (Some(schema), Some(subject)) => {
                Ok(self.find_schema(&SchemaRequest::LookUp { subject, schema })?.is_some())
            }
            (found, _) => Ok(found.is_some()),
        }
    }

    fn find_schema(&mut self, request: &SchemaRequest) -> Result<Option<StoredSchema>, PromptError> {
        match self.link.ask_registry(request)? {
            SchemaAnswer::Found { schema, .. } => Ok(Some(schema)),
            SchemaAnswer::Refused(why) | SchemaAnswer::NoRegistry(why) => {
                Err(PromptError::failed("look for a schema".to_owned(), why))
            }
            _ => Ok(None),
        }
    }

    /// Lists each query's position in each of its inputs, unless one of them is busy.
    fn resting_positions(&self) -> Option<Vec<(TopicPartition, Offset)>> {
        let mut all = Vec::new();
        for instance in self.link.backend.executor().instances.values() {
            let view = instance.view();
            let mut inputs = view.tasks.iter().flat_map(|task| &task.inputs);
            if view.state != InstanceState::Running
                || view.uncommitted
                || inputs.any(|it| it.position.is_none())
            {
                return None;
            }
            all.extend(positions(&[view]));
        }
        Some(all)
    }

    /// Shows a test's catalog the declared topics and the test's clock.
    pub(super) fn prepare_test_catalog(&mut self) {
        let Some(test) = &self.test else { return };
        let declared = self.link.cluster().partition_counts().map(|(name, real)| {
            let partitions = test.declared.get(&name).map_or(real, |[partitions, _]| *partitions);
            (name, partitions)
        });
        self.catalog.set_clock(test.clock_ms);
        self.catalog.set_topics(declared);
    }

    /// Returns the topic to create in place of a declared one.
    pub(super) fn topic_under_test(&mut self, topic: StatementTopic) -> StatementTopic {
        let Some(test) = &mut self.test else { return topic };
        test.declared.insert(topic.name.clone(), [topic.partitions, topic.replicas.map_or(1, u32::from)]);
        StatementTopic { partitions: test.partitions, replicas: None, ..topic }
    }

    pub(super) fn insert_under_test(&mut self, insert: Insert) -> Insert {
        let Some(test) = &self.test else { return insert };
        // Records without a key would stick to the first producer's partition.
        if insert.key.is_none() && test.partitions > 1 {
            self.link.work().writer.renew();
        }
        Insert { timestamp: insert.timestamp.or(Some(test.clock_ms)), ..insert }
    }

    /// Lets a test's new query start at the end of its input. `latest` would do so again after a crash.
    pub(super) fn start_under_test(&mut self, plan: &Plan, is_new: bool) -> Result<(), PromptError> {
        let exactly_once = self.settings()?.exactly_once;
        let Some(test) = &mut self.test else { return Ok(()) };
        test.has_run_at_least_once |= !exactly_once;

        if !is_new || sets_offset_reset(&self.catalog) {
            return Ok(());
        }
        let mut inputs = self.link.cluster().inputs(plan)?;
        inputs.retain(|input| self.link.cluster().partition_count(&input.topic).is_some());
        let mut ends = self.link.offsets(&inputs)?;
        ends.retain(|_, end| end.0 > 0);
        if ends.is_empty() {
            return Ok(());
        }
        self.link.block_on(|executor, calls| {
            executor.cluster.commit(executor.now, calls, plan.application_id(), &ends)
        })
    }
}
