//! Reads topics for a push query, a pull query without a store, or PRINT.

use std::task::{Poll, ready};

use trial_node::{ConnId, Span, Time};
use trial_prompt::{Fetched, PushResults, Reader, ResultRow, source_on};
use trial_sql::{KeyColumns, Print, PushQuery, Source};
use trial_streams::{Framing, KnownSchemas, RecordError, Value};

use super::catch_up::CatchUp;
use super::session::{Session, check_properties};
use crate::PATIENCE;
use crate::api::ApiError;
use crate::api::rows::{Ending, RowWriter};
use crate::node::{Calls, Engine, LogEnd, OpenPushQuery};

/// `ksql.max.push.queries`.
const PUSH_QUERIES_MAX: usize = 100;
/// The wait for a transaction that was open when a scan began.
const TRANSACTION_WAIT: Span = Span::from_secs(5);

/// The end of a scan, and the rows that only the end could tell.
type Finish = (Ending, Vec<Vec<Value>>);

#[derive(Clone, Debug)]
pub(super) struct Scan {
    id: String,
    /// Each with its partition count and its start.
    topics: Vec<(String, u32, LogEnd)>,
    /// `None` if the scan waits for records beyond those that exist.
    catch_up: Option<CatchUp>,
    calls: Calls,
    sink: Sink,
    last_progress: Time,
}

#[derive(Clone, Debug)]
enum Sink {
    Query { results: Box<PushResults>, keys: KeyColumns, fails_on_undecodable: bool },
    Print { print: Print, source: Option<Box<Source>>, seen: u64 },
}

impl Scan {
    pub fn select(engine: &Engine, session: &Session, id: &str, query: &PushQuery) -> Result<Scan, ApiError> {
        let settings = check_properties(engine, &session.catalog)?;
        let results = PushResults::new(query, |name| engine.cluster.partition_count(name))?;
        let topics = results.inputs().into_iter().map(|(topic, count)| {
            let start = if query.until_end {
                LogEnd::Earliest
            } else {
                session.start_of(&settings, &query.sources, &topic)
            };
            (topic, count, start)
        });

        let now = engine.now.mono;
        Ok(Scan {
            id: format!("{}_{id}", if query.until_end { "query" } else { "transient" }),
            topics: topics.collect(),
            catch_up: query
                .until_end
                .then(|| CatchUp::new(now, &session.catalog, &query.plan.input_topics(), true)),
            calls: Calls::default(),
            sink: Sink::Query {
                results: Box::new(results),
                keys: query.keys.clone(),
                fails_on_undecodable: settings.fail_on_undecodable,
            },
            last_progress: now,
        })
    }

    pub fn print(engine: &Engine, session: &Session, id: &str, print: Print) -> Scan {
        let count = engine.cluster.partition_count(&print.topic).unwrap_or_default();
        let start = if print.from_beginning { LogEnd::Earliest } else { LogEnd::Latest };
        let source = source_on(&session.catalog, &print.topic).cloned().map(Box::new);
        Scan {
            id: format!("print_{id}"),
            topics: vec![(print.topic.clone(), count, start)],
            catch_up: None,
            calls: Calls::default(),
            sink: Sink::Print { print, source, seen: 0 },
            last_progress: engine.now.mono,
        }
    }

    fn follows(&self) -> bool {
        self.catch_up.is_none()
    }

    /// Takes one of the places for push queries, if the scan has no end of its own.
    pub fn register(&self, engine: &mut Engine, conn: ConnId, sql: &str) -> Result<(), ApiError> {
        if !self.follows() {
            return Ok(());
        }
        if engine.push_queries.len() >= PUSH_QUERIES_MAX {
            return Err(ApiError::TooManyPushQueries { max: PUSH_QUERIES_MAX });
        }
        let topics = self.topics.iter().map(|(topic, ..)| topic.clone()).collect();
        engine.push_queries.insert(conn, OpenPushQuery { id: self.id.clone(), sql: sql.to_owned(), topics });
        Ok(())
    }

    pub fn poll(
        &mut self,
        engine: &mut Engine,
        conn: ConnId,
        writer: &mut RowWriter,
    ) -> Poll<Result<Finish, ApiError>> {
        if !writer.has_begun {
            ready!(self.open(engine, conn))?;
            // A client that has the header gets every later record, because the start is fixed by now.
            match &self.sink {
                Sink::Query { results, .. } => {
                    writer.begin(&self.id, &results.query().columns, self.follows())
                }
                Sink::Print { .. } => writer.begin_text(),
            }
        }

        let now = engine.now;
        let schemas = engine.registry.schemas();
        let is_closed = self.follows() && !engine.push_queries.contains_key(&conn);
        let Some(reader) = engine.readers.get_mut(&conn).filter(|_| !is_closed) else {
            return Poll::Ready(Ok((Ending::Complete, Vec::new())));
        };
        if let Sink::Query { results, .. } = &mut self.sink {
            results.set_schemas(schemas);
        }

        while !self.sink.has_reached_limit() {
            if writer.is_full() {
                return Poll::Pending;
            }
            let Some(record) = reader.take(|record| self.sink.time_of(record)) else {
                return self.wait(now.mono, reader);
            };
            self.last_progress = now.mono;
            self.sink
                .accept(&record, now.wall_ms, schemas, writer)
                .map_err(|error| ApiError::QueryFailed { id: self.id.clone(), why: error.to_string() })?;
        }
        Poll::Ready(Ok((Ending::Limit, Vec::new())))
    }

    fn open(&mut self, engine: &mut Engine, conn: ConnId) -> Poll<Result<(), ApiError>> {
        if let Some(catch_up) = &mut self.catch_up {
            ready!(catch_up.poll(engine));
        }
        let topics = self.topics.iter().map(|(topic, count, _)| (topic.as_str(), *count, LogEnd::Latest));
        let ends = ready!(engine.cluster.offsets(engine.now, &mut self.calls, topics))?;

        let mut reader = Reader::new(&engine.config.access, &ends, true, |topic| self.sink.framing(topic))?;
        for (topic, ..) in self.topics.iter().filter(|(.., start)| *start == LogEnd::Latest) {
            reader.skip_existing(topic);
        }
        if !self.follows() {
            reader.stop_at(&ends);
        }
        engine.readers.insert(conn, reader);
        self.last_progress = engine.now.mono;
        Poll::Ready(Ok(()))
    }

    /// Decides what it means that the reader has no record now.
    fn wait(&mut self, now: Time, reader: &mut Reader) -> Poll<Result<Finish, ApiError>> {
        let action = || {
            let names = Vec::from_iter(self.topics.iter().map(|(topic, ..)| topic.as_str()));
            format!("read `{}`", names.join("`, `"))
        };
        if let Some(code) = reader.refusal {
            return Poll::Ready(Err(ApiError::Refused { action: action(), code, message: None }));
        }

        if !reader.is_drained() {
            if !self.follows() && self.last_progress + PATIENCE < now {
                return Poll::Ready(Err(ApiError::Stuck { action: action() }));
            }
            // A push query gets the skipped records later. A pull query would lack them.
            if self.last_progress + TRANSACTION_WAIT < now
                && let Some(partition) = reader.skip_open_transactions()
                && !self.follows()
            {
                let why = format!(
                    "an open transaction holds back records of {partition}; try again when it has ended"
                );
                return Poll::Ready(Err(ApiError::QueryFailed { id: self.id.clone(), why }));
            }
            return Poll::Pending;
        }
        match &mut self.sink {
            Sink::Query { results, .. } if reader.is_bounded() => {
                Poll::Ready(Ok((Ending::Complete, results.finish().collect())))
            }
            _ => Poll::Pending,
        }
    }
}

impl Sink {
    fn has_reached_limit(&self) -> bool {
        match self {
            Sink::Query { results, .. } => results.has_reached_limit(),
            Sink::Print { print, seen, .. } => print.limit == Some(seen.div_ceil(print.interval)),
        }
    }

    fn framing(&self, topic: &str) -> Framing {
        match self {
            Sink::Query { results, .. } => results.framing(topic),
            Sink::Print { source, .. } => trial_sql::text_framing(source.as_deref()),
        }
    }

    fn time_of(&self, record: &Fetched) -> i64 {
        match self {
            Sink::Query { results, .. } => results.event_time(record),
            Sink::Print { .. } => record.timestamp,
        }
    }

    fn accept(
        &mut self,
        record: &Fetched,
        wall_ms: i64,
        schemas: &KnownSchemas,
        writer: &mut RowWriter,
    ) -> Result<(), RecordError> {
        match self {
            Sink::Query { results, keys, fails_on_undecodable } => {
                match results.process(record, wall_ms) {
                    Err(error @ RecordError::Undecodable { .. }) if *fails_on_undecodable => {
                        return Err(error);
                    }
                    _ => {}
                }
                results.drain(|row| match row {
                    ResultRow::Values(values) => writer.row(values),
                    ResultRow::Tombstone { key, .. } => writer.tombstone(&keys.cells(key)),
                });
                Ok(())
            }
            Sink::Print { print, source, seen } => {
                if seen.is_multiple_of(print.interval) {
                    writer.item(&printed(record, source.as_deref(), schemas));
                }
                *seen += 1;
                Ok(())
            }
        }
    }
}

fn printed(record: &Fetched, source: Option<&Source>, schemas: &KnownSchemas) -> String {
    let time = Value::Timestamp(record.timestamp).to_string().replace('-', "/").replace('T', " ");
    let [of_keys, of_values] = [true, false].map(|is_key| schemas.of(&record.tp.topic, is_key));
    let key = record.key.as_deref().map(|key| trial_sql::key_text(source, key, &record.headers, of_keys));
    let value =
        record.value.as_deref().map(|value| trial_sql::value_text(source, value, &record.headers, of_values));
    let [key, value] =
        [key, value].map(|text| text.map_or("<null>".to_owned(), |text| text.replace('\n', "\\n")));
    format!("rowtime: {time} Z, key: {key}, value: {value}, partition: {}", record.tp.partition)
}
