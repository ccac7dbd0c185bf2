//! Runs one sub-topology on one partition.

mod aggregate;
mod cache;
mod foreign_key;
mod output;
mod progress;
mod sliding;
mod step;
mod stream_join;
mod suppress;
mod table;

use std::sync::Arc;

use bytes::BytesMut;
use trial_schema_formats::{KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};

pub use progress::{InvalidProgress, Progress};

use crate::context::TaskContext;
use crate::plan::operator::{NodeId, Operator};
use crate::window::TIMESTAMP_MAX;
use crate::{
    Consumed, Emitted, Header, KnownSchemas, Plan, Record, RecordError, Serde, SourceRecord, Store, StoreId,
    TopicId, TopicKind, Value,
};
use cache::CachedStore;
use step::Step;

/// The state of one sub-topology on one partition.
///
/// To start it, [`restore`](Self::restore) its changelogs and [`resume`](Self::resume) from the last commit. Then
/// [`process`](Self::process) records and produce what it emits. To commit, [`flush`](Self::flush) it and save its
/// [`progress`](Self::progress) with the offsets. The same calls always give the same output.
#[derive(Clone, Debug)]
pub struct Task {
    plan: Plan,
    sub_topology: usize,
    state: State,
}

#[derive(Clone, Debug, Default)]
struct State {
    /// Indexed by [`StoreId`]. The stores of other sub-topologies stay empty.
    stores: Vec<CachedStore>,
    cache_bytes_max: usize,
    progress: Progress,
    counts: Counts,
    context: TaskContext,
    schemas: KnownSchemas,
    /// The headers to pass on while a record is processed.
    headers: Option<Arc<[Header]>>,
    partition: i32,
    scratch: Vec<u8>,
    /// Emitted records are cut from this buffer, so that many share an allocation.
    arena: BytesMut,
}

/// Totals since a task was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Records passed to [`Task::process`].
    pub processed: u64,
    /// Records that missed at least one window because it had closed, counted once per operator.
    pub late: u64,
    /// Source records that could not be read.
    pub undecodable: u64,
    /// Keys, values and timestamps that could not be written.
    pub unencodable: u64,
    /// Records that an operator dropped for a null key or value.
    pub skipped: u64,
    /// Results that a function could not compute.
    pub failed: u64,
}

impl Task {
    /// Creates a task with empty stores. With `cache_bytes` of 0, every update to a table is forwarded at once.
    pub fn new(plan: &Plan, sub_topology: usize, cache_bytes: usize) -> Self {
        let stores = plan.stores().iter().map(CachedStore::new).collect();
        Self {
            plan: plan.clone(),
            sub_topology,
            state: State { stores, cache_bytes_max: cache_bytes, ..State::default() },
        }
    }

    /// Returns a record's event time, by which the caller chooses between partitions.
    pub fn timestamp_of(&self, record: &SourceRecord<'_>) -> i64 {
        sources(&self.plan, self.sub_topology, record.topic)
            .find(|(_, consumed)| consumed.prepare.is_some())
            .and_then(|(_, consumed)| decode(&self.plan, consumed, record, &self.state.schemas).ok())
            .map_or(record.timestamp, |decoded| decoded.timestamp)
    }

    /// Sets the schemas for formats that use a registry. A record whose schema is not among them is skipped.
    pub fn set_schemas(&mut self, schemas: &KnownSchemas) {
        if !self.state.schemas.is_same(schemas) {
            self.state.schemas = schemas.clone();
        }
    }

    /// Sets the time that functions see from now on, in milliseconds since the epoch.
    pub fn set_clock(&mut self, wall_ms: i64) {
        self.state.context.set_clock(wall_ms);
    }

    /// Tells whether a function has read the clock, so that repeating the work takes the same times.
    pub fn has_read_clock(&self) -> bool {
        self.state.context.was_clock_read()
    }

    /// Describes the first result that a function could not compute.
    pub fn first_failure(&self) -> Option<&str> {
        self.state.context.first_failure()
    }

    /// Runs a record through the operators and appends the results and changelog writes to `out`.
    ///
    /// An error reports the first thing that was skipped. The task and `out` remain valid.
    pub fn process(&mut self, record: &SourceRecord<'_>, out: &mut Vec<Emitted>) -> Result<(), RecordError> {
        if !record.headers.is_empty() && self.plan.reads_headers() {
            self.state.headers =
                Some(record.headers.iter().filter(|header| !header.names_schema()).cloned().collect());
        }
        let mut step = Step { plan: &self.plan, state: &mut self.state, out, error: None };
        let mut undecodable = None;
        for (node, consumed) in sources(&self.plan, self.sub_topology, record.topic) {
            match decode(&self.plan, consumed, record, &step.state.schemas) {
                Ok(decoded) => {
                    step.state.partition = record.position.partition;
                    step.state.progress.advance_stream_time(decoded.timestamp);
                    step.forward(node, &decoded.within(step.context()));
                }
                Err(cause) => undecodable = Some(cause),
            }
        }
        step.state.headers = None;
        step.flush_if_full();
        step.state.counts.processed += 1;
        let Some(cause) = undecodable else { return step.finish() };
        step.state.counts.undecodable += 1;
        Err(RecordError::Undecodable {
            topic: self.plan.topic(record.topic).name.clone(),
            position: record.position,
            cause,
        })
    }

    /// Writes cached updates to their stores and forwards them. Errors are as for [`process`](Self::process).
    pub fn flush(&mut self, out: &mut Vec<Emitted>) -> Result<(), RecordError> {
        let mut step = Step { plan: &self.plan, state: &mut self.state, out, error: None };
        step.flush();
        step.finish()
    }

    /// Applies one record of a store's changelog.
    pub fn restore(&mut self, store: StoreId, key: &[u8], value: Option<&[u8]>, timestamp: i64) {
        self.state.stores[store.0].store.apply(key, value, timestamp);
    }

    /// Returns the state that is not in any store.
    pub fn progress(&self) -> Progress {
        self.state.progress.clone()
    }

    /// Continues from a committed [`progress`](Self::progress).
    pub fn resume(&mut self, progress: &Progress) {
        self.state.progress.clone_from(progress);
    }

    /// Returns the latest event time seen.
    pub fn stream_time(&self) -> Option<i64> {
        self.state.progress.stream_time()
    }

    /// Looks up a key's row, or its rows in all windows, in a queryable store. Cached updates are visible.
    pub fn get(&self, store: StoreId, key: &Value) -> Vec<Record> {
        let spec = self.plan.store(store);
        match spec.partition_key(key) {
            Ok(prefix) if spec.is_queryable() => {
                self.state.stores[store.0].rows_of(&prefix, key, 0..=i64::MAX)
            }
            _ => Vec::new(),
        }
    }

    /// Lists the rows of a queryable store by encoded key, then window. Cached updates are visible.
    pub fn scan(&self, store: StoreId) -> Vec<Record> {
        let spec = self.plan.store(store);
        if spec.is_queryable() { self.state.stores[store.0].rows(&spec.key) } else { Vec::new() }
    }

    /// Returns a store as its changelog describes it, without cached updates.
    pub fn store(&self, store: StoreId) -> &Store {
        &self.state.stores[store.0].store
    }

    /// Returns the totals of processed and dropped records.
    pub fn counts(&self) -> Counts {
        Counts { failed: self.state.context.failures(), ..self.state.counts }
    }
}

fn sources(plan: &Plan, sub_topology: usize, wanted: TopicId) -> impl Iterator<Item = (NodeId, &Consumed)> {
    plan.sub_topologies()[sub_topology].source_nodes.iter().filter_map(move |&node| {
        match &plan.node(node).operator {
            Operator::Source { topic, consumed, .. } if *topic == wanted => Some((node, consumed)),
            _ => None,
        }
    })
}

fn decode(
    plan: &Plan,
    consumed: &Consumed,
    source: &SourceRecord<'_>,
    schemas: &KnownSchemas,
) -> Result<Record, String> {
    let topic = plan.topic(source.topic);
    let read = |serde: &Serde, bytes: &[u8], id_header: &str| match serde.with_schema() {
        Some(codec) if topic.kind == TopicKind::External => codec
            .read(
                Some(bytes),
                Header::last(source.headers, id_header),
                schemas.of(&topic.name, id_header == KEY_SCHEMA_HEADER),
            )
            .map_err(|error| error.to_string()),
        _ => serde.decode(bytes),
    };

    let mut record = Record::default().at(source.timestamp);
    if let Some(key) = source.key {
        let in_key = |cause| format!("in its key, {cause}");
        let (key, window) = consumed.key.split(key).map_err(in_key)?;
        record.key = read(&consumed.key.serde, key, KEY_SCHEMA_HEADER).map_err(in_key)?;
        record.window = window;
    }
    if let Some(value) = source.value {
        record.value = read(&consumed.value, value, VALUE_SCHEMA_HEADER)?;
    }
    if let Some(read_headers) = &consumed.headers {
        read_headers(&mut record, source.headers);
    }
    if let Some(prepare) = &consumed.prepare {
        prepare(&mut record, source.position)?;
    }
    check_timestamp(record.timestamp)?;
    Ok(record)
}

fn check_timestamp(timestamp: i64) -> Result<(), String> {
    match timestamp {
        0..=TIMESTAMP_MAX => Ok(()),
        _ => Err(format!("the timestamp {timestamp} is out of range; use milliseconds since 1970")),
    }
}
