//! Reads topics for a push query, a pull query without a store, or PRINT.

use std::task::{Poll, ready};

use trial_kit::wait::Calls;
use trial_node::{Span, Time, TopicPartition};
use trial_sql_compiler::{Catalog, Print, PushQuery, Source};
use trial_streams_operators::{Framing, KnownSchemas, PartitionError, RecordError, Value};
use trial_streams_runtime::Settings;

use crate::cluster::reading;
use crate::push_results::PushResults;
use crate::reader::Reader;
use crate::{Caller, Cluster, ExecError, Executor, Fetched, LogEnd, TopicEnd};

/// The wait for a transaction that was open when a scan began.
const TRANSACTION_WAIT: Span = Span::from_secs(5);

/// A read of committed records. Poll [`Scan::open`], repeat [`Scan::step`], and end with [`Executor::release`].
#[derive(Clone, Debug)]
pub struct Scan {
    /// The query's name in errors.
    pub id: String,
    /// The topics, each with the end at which the scan starts.
    pub starts: Vec<TopicEnd>,
    /// True if it waits for records beyond those that exist.
    pub follows: bool,
    sink: Sink,
    calls: Calls,
    last_progress: Time,
}

#[derive(Clone, Debug)]
enum Sink {
    Query(Box<PushResults>),
    Print {
        print: Print,
        /// A stream or table on the topic, which knows the types of binary keys and values.
        source: Option<Box<Source>>,
        framing: Framing,
        seen: u64,
    },
    Records(Framing),
}

/// A result of a scan.
#[derive(Debug)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum ScanItem<'a> {
    /// An event, an update or a table's row.
    Row(&'a [Value]),
    /// The deletion of a table's row, with its encoded window if it has one.
    Tombstone { key: &'a Value, window: &'a [u8] },
    /// The reason why the query has skipped a record.
    Skipped(RecordError),
    /// The first result that a function could not compute.
    Uncomputable(&'a str),
    /// A record for PRINT, with its key and value as text.
    Printed { record: &'a Fetched, key: Option<String>, value: Option<String> },
    /// A record of [`Scan::records`].
    Record(&'a Fetched),
}

/// The state of a scan after a step.
#[derive(Debug)]
pub enum ScanStep {
    /// It has processed a record, and may have more at once.
    Advanced,
    /// Records are on their way.
    Fetching,
    /// Records have been on their way for longer than the executor's patience.
    Stalled(ExecError),
    /// It has stopped waiting for the records behind an open transaction. A scan that follows gets them later.
    HeldBack(TopicPartition),
    /// It has read all that exists, and waits for more.
    Idle,
    /// Only [`Scan::final_rows`] are left.
    Ended(Ending),
}

/// The reason why a query has no more rows.
#[derive(Clone, Copy, Debug)]
pub enum Ending {
    /// It has read its input, or was closed.
    Complete,
    /// It has reached its LIMIT.
    Limit,
}

impl Scan {
    /// Prepares a SELECT. With `EMIT CHANGES`, `start_of` says where it starts to read each topic.
    ///
    /// # Errors
    /// If a topic is missing, or joined ones have different numbers of partitions.
    pub fn select(
        id: String,
        cluster: &Cluster,
        query: &PushQuery,
        settings: &Settings,
        start_of: &dyn Fn(&str) -> LogEnd,
    ) -> Result<Scan, PartitionError> {
        let count_of = |name: &str| cluster.partition_count(name);
        let counts =
            query.plan.partition_counts(|name| count_of(name).or((name == PushQuery::TOPIC).then_some(1)))?;
        let starts = query.plan.input_topics().into_iter().map(|topic| {
            cluster.end_of(topic, if query.until_end { LogEnd::Earliest } else { start_of(topic) })
        });

        let results = PushResults::new(query, counts, settings.fail_on_undecodable);
        Ok(Scan::new(id, starts.collect(), !query.until_end, Sink::Query(Box::new(results))))
    }

    /// Prepares a PRINT. Unless records can have schemas, it asks the registry for none.
    pub fn print(id: String, cluster: &Cluster, catalog: &Catalog, print: Print, has_schemas: bool) -> Scan {
        let start = cluster
            .end_of(&print.topic, if print.from_beginning { LogEnd::Earliest } else { LogEnd::Latest });

        // Of several sources on the topic, this one knows most about its keys.
        let sources = catalog.sources().filter(|source| source.topic == print.topic);
        let source = sources.max_by_key(|source| (source.window.is_some(), source.schema.key.len()));
        let framing = if has_schemas { trial_sql_compiler::text_framing(source) } else { Framing::default() };

        let source = source.cloned().map(Box::new);
        Scan::new(id, vec![start], true, Sink::Print { print, source, framing, seen: 0 })
    }

    /// Prepares to read the records that a topic has.
    pub fn records(cluster: &Cluster, topic: &str, framing: Framing) -> Scan {
        Scan::new(String::new(), vec![cluster.end_of(topic, LogEnd::Earliest)], false, Sink::Records(framing))
    }

    fn new(id: String, starts: Vec<TopicEnd>, follows: bool, sink: Sink) -> Scan {
        Scan { id, starts, follows, sink, calls: Calls::default(), last_progress: Time::ZERO }
    }

    /// Lists the topics that it reads.
    pub fn topics(&self) -> Vec<&str> {
        self.starts.iter().map(|start| start.topic.as_str()).collect()
    }

    /// Returns its LIMIT.
    pub fn limit(&self) -> Option<u64> {
        match &self.sink {
            Sink::Query(results) => results.query.limit,
            Sink::Print { print, .. } => print.limit,
            Sink::Records(_) => None,
        }
    }

    /// Fixes the scan's start, and its end unless it follows. To give an open scan an end, clear `follows` and
    /// call this again.
    pub fn open(&mut self, executor: &mut Executor, caller: Caller) -> Poll<Result<(), ExecError>> {
        let latest =
            Vec::from_iter(self.starts.iter().map(|it| TopicEnd { end: LogEnd::Latest, ..it.clone() }));
        let ends = ready!(executor.cluster.offsets(executor.now, &mut self.calls, &latest))?;

        let reader = executor.readers.entry(caller).or_insert_with(|| {
            Reader::new(&executor.config.access, &self.starts, &ends, &|topic| self.sink.framing(topic))
        });
        if !self.follows {
            reader.stop_at(&ends);
        }
        self.last_progress = executor.now.mono;
        Poll::Ready(Ok(()))
    }

    /// Processes at most one record, so that the caller can stop after any, and shows what follows from it.
    ///
    /// # Errors
    /// If Kafka refuses the read, or the query may not skip a record that it cannot decode.
    pub fn step(
        &mut self,
        executor: &mut Executor,
        caller: Caller,
        show: &mut dyn FnMut(ScanItem<'_>),
    ) -> Result<ScanStep, ExecError> {
        let Executor { now, readers, registry, config, .. } = executor;
        let Some(reader) = readers.get_mut(&caller) else { return Ok(ScanStep::Ended(Ending::Complete)) };
        if self.sink.has_reached_limit() {
            return Ok(ScanStep::Ended(Ending::Limit));
        }

        if let Some(record) = self.sink.take(reader, registry.schemas()) {
            self.last_progress = now.mono;
            return match self.sink.accept(&record, now.wall_ms, registry.schemas(), show) {
                Ok(()) if self.sink.has_reached_limit() => Ok(ScanStep::Ended(Ending::Limit)),
                Ok(()) => Ok(ScanStep::Advanced),
                Err(error) => Err(ExecError::QueryFailed { id: self.id.clone(), why: error.to_string() }),
            };
        }
        if let Some(code) = reader.refusal {
            return Err(ExecError::Refused { action: reading(&self.starts), code, message: None });
        }
        if reader.is_drained() {
            self.last_progress = now.mono;
            return Ok(if self.follows { ScanStep::Idle } else { ScanStep::Ended(Ending::Complete) });
        }

        let waited = now.mono.since(self.last_progress);
        if waited > TRANSACTION_WAIT
            && let Some(partition) = reader.skip_open_transactions()
        {
            Ok(ScanStep::HeldBack(partition))
        } else if waited > config.patience {
            Ok(ScanStep::Stalled(ExecError::stuck(
                reading(&self.starts),
                config.patience,
                registry.trouble(),
            )))
        } else {
            Ok(ScanStep::Fetching)
        }
    }

    /// Takes the rows that only the end could tell: those of a table or a ranking.
    pub fn final_rows(&mut self) -> Vec<Vec<Value>> {
        if let Sink::Query(results) = &mut self.sink { results.finish() } else { Vec::new() }
    }

    /// Counts the records that came after their window had closed.
    pub fn late_records(&self) -> u64 {
        if let Sink::Query(results) = &self.sink { results.tasks.late() } else { 0 }
    }
}

impl Sink {
    fn has_reached_limit(&self) -> bool {
        match self {
            Sink::Query(results) => results.has_reached_limit(),
            Sink::Print { print, seen, .. } => print.limit == Some(seen.div_ceil(print.interval)),
            Sink::Records(_) => false,
        }
    }

    fn framing(&self, topic: &str) -> Framing {
        match self {
            Sink::Query(results) => results.framing(topic),
            Sink::Print { framing, .. } | Sink::Records(framing) => *framing,
        }
    }

    /// Takes the earliest record. A query may have to decode it to know its time.
    fn take(&mut self, reader: &mut Reader, schemas: &KnownSchemas) -> Option<Fetched> {
        let Sink::Query(results) = self else { return reader.take(&|record| record.timestamp) };
        results.tasks.set_schemas(schemas);
        reader.take(&|record| results.tasks.event_time(record))
    }

    fn accept(
        &mut self,
        record: &Fetched,
        wall_ms: i64,
        schemas: &KnownSchemas,
        show: &mut dyn FnMut(ScanItem<'_>),
    ) -> Result<(), RecordError> {
        match self {
            Sink::Query(results) => results.process(record, wall_ms, show)?,
            Sink::Print { print, source, seen, .. } => {
                if seen.is_multiple_of(print.interval) {
                    show(printed(record, source.as_deref(), schemas));
                }
                *seen += 1;
            }
            Sink::Records(_) => show(ScanItem::Record(record)),
        }
        Ok(())
    }
}

fn printed<'a>(record: &'a Fetched, source: Option<&Source>, schemas: &KnownSchemas) -> ScanItem<'a> {
    let Fetched { tp, key, value, headers, .. } = record;
    let [of_keys, of_values] = [true, false].map(|is_key| schemas.of(&tp.topic, is_key));
    ScanItem::Printed {
        record,
        key: key.as_deref().map(|key| trial_sql_compiler::key_text(source, key, headers, of_keys)),
        value: value
            .as_deref()
            .map(|value| trial_sql_compiler::value_text(source, value, headers, of_values)),
    }
}
