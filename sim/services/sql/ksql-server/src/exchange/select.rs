//! `/query` and `/query-stream`: one SELECT or PRINT, whose rows are streamed.

use std::task::{Poll, ready};

use trial_kit::http;
use trial_kit::wait::Calls;
use trial_node::{ConnId, Span, Time};
use trial_service_api::stream;
use trial_sql_compiler::{Outline, PullQuery, PushQuery, Statement};
use trial_sql_executor::{Caller, CatchUp, Ending, ExecError, Scan, ScanItem, ScanStep};
use trial_streams_operators::{Context, Value};
use trial_streams_runtime::Instance;
use trial_wire::http::{HttpRequest, StatusCode};

use super::Answer;
use super::session::{Session, check_properties, outline};
use crate::PATIENCE;
use crate::api::rows::{Layout, RowWriter};
use crate::api::{self, ApiError, Arguments, DELIMITED, JSON, KSQL_V1, Route};
use crate::node::{Engine, Event, OpenPushQuery};

/// `ksql.max.push.queries`.
const PUSH_QUERIES_MAX: usize = 100;
/// After this time, a pull query gets the rows as they are.
const CATCH_UP_MAX: Span = Span::from_secs(10);

#[derive(Clone, Debug)]
pub(crate) struct Select {
    id: String,
    sql: String,
    session: Session,
    stage: Stage,
    /// False if the client has asked for a layout that PRINT does not have.
    may_print: bool,
    writer: RowWriter,
    /// True once the client has the status.
    has_answered: bool,
}

#[derive(Clone, Debug)]
enum Stage {
    ListingTopics(Calls),
    Compiling,
    /// Waits for the queries that feed the next stage.
    CatchingUp {
        queries: CatchUp,
        deadline: Time,
        next: Box<Stage>,
    },
    Pulling {
        query: Box<PullQuery>,
        deadline: Time,
    },
    /// PRINT has no query.
    Scanning {
        scan: Box<Scan>,
        query: Option<Box<PushQuery>>,
    },
    /// All rows are known, and wait for the client.
    Sending(std::vec::IntoIter<Vec<Value>>),
}

impl Select {
    pub fn new(engine: &mut Engine, route: Route, request: &HttpRequest) -> Result<Select, ApiError> {
        let is_older = route == Route::Query;
        let offered = if is_older { [KSQL_V1, JSON, DELIMITED] } else { [DELIMITED, JSON, KSQL_V1] };
        let layout = match api::negotiate(request, &offered)? {
            DELIMITED => Layout::Delimited,
            JSON if !is_older => Layout::Array,
            _ => Layout::Objects,
        };

        let arguments = Arguments::read(&request.body)?;
        let [statement] =
            trial_sql_compiler::split(arguments.text(if is_older { "ksql" } else { "sql" })?)[..]
        else {
            return Err(ApiError::NoQuery);
        };
        let number = engine.next_statement();
        Ok(Select {
            // The time keeps an id from before a restart from closing a new query.
            id: format!("{}_{}", engine.now().wall_ms, number),
            sql: statement.text().to_owned(),
            session: Session::new(engine, &arguments)?,
            stage: Stage::ListingTopics(Calls::default()),
            may_print: is_older || layout == Layout::Delimited,
            writer: RowWriter::new(layout),
            has_answered: false,
        })
    }

    pub fn poll(&mut self, engine: &mut Engine, conn: ConnId) -> Option<Answer> {
        let progress = self.advance(engine, conn);
        match &progress {
            Poll::Ready(Err(error)) if !self.writer.has_begun => {
                return Some(Answer::last(error.response_to(&self.sql, &[])));
            }
            Poll::Ready(Err(error)) => self.writer.fail(error),
            Poll::Ready(Ok(ending)) => self.writer.end(*ending),
            Poll::Pending if !self.writer.has_begun => return None,
            Poll::Pending if self.has_answered && self.writer.unsent.is_empty() => return None,
            Poll::Pending => {}
        }
        if !std::mem::replace(&mut self.has_answered, true) {
            engine.events.push(Event::BeganQuery);
        }

        let body = std::mem::take(&mut self.writer.unsent);
        let mut response = http::response(StatusCode::OK, self.writer.layout.media_type(), body);
        if progress.is_pending() {
            stream::continue_at(&mut response, api::MORE);
        }
        Some(Answer { response, goes_on: progress.is_pending() })
    }

    fn advance(&mut self, engine: &mut Engine, conn: ConnId) -> Poll<Result<Ending, ApiError>> {
        loop {
            self.stage = match &mut self.stage {
                Stage::ListingTopics(calls) => {
                    ready!(engine.executor.cluster.list_topics(engine.executor.now, calls))?;
                    self.session.prepare(engine);
                    if outline(&self.session.catalog, &self.sql)? != Outline::Query {
                        return Poll::Ready(Err(ApiError::NoQuery));
                    }
                    Stage::Compiling
                }
                Stage::Compiling => {
                    let statement = ready!(self.session.execute(engine, &self.sql))?;
                    self.begin(engine, conn, statement)?
                }
                Stage::CatchingUp { queries, deadline, next } => {
                    // As in ksqlDB, a query upstream that has failed or lags does not fail the SELECT.
                    while engine.now().mono < *deadline
                        && ready!(queries.poll(&mut engine.executor, &[])).is_err()
                    {}
                    Stage::clone(next)
                }
                Stage::Pulling { query, deadline } => {
                    let rows = ready!(look_up(engine, query, *deadline))?;
                    self.writer.begin(&format!("query_{}", self.id), &query.columns, false);
                    Stage::Sending(rows.into_iter())
                }
                Stage::Scanning { scan, query } => {
                    match ready!(read(engine, conn, scan, query.as_deref(), &mut self.writer))? {
                        Ending::Complete => Stage::Sending(scan.final_rows().into_iter()),
                        Ending::Limit => return Poll::Ready(Ok(Ending::Limit)),
                    }
                }
                Stage::Sending(rows) => {
                    while !self.writer.is_full() {
                        let Some(row) = rows.next() else { return Poll::Ready(Ok(Ending::Complete)) };
                        self.writer.row(&row);
                    }
                    return Poll::Pending;
                }
            };
        }
    }

    fn begin(&self, engine: &mut Engine, conn: ConnId, statement: Statement) -> Result<Stage, ApiError> {
        let now = engine.now().mono;
        let catalog = &self.session.catalog;
        let cluster = &engine.executor.cluster;
        let all = Vec::from_iter(catalog.queries().map(|query| (query.id.as_str(), &*query.plan)));
        let after =
            |queries, next| Stage::CatchingUp { queries, deadline: now + CATCH_UP_MAX, next: Box::new(next) };

        let (scan, query) = match statement {
            Statement::Pull(query) => {
                let topic = catalog.source(&query.table).map(|table| table.topic.as_str());
                let writers = CatchUp::of_writers(&all, topic.as_slice()).for_store();
                return Ok(after(
                    writers,
                    Stage::Pulling { query: Box::new(query), deadline: now + PATIENCE },
                ));
            }
            Statement::Push(query) => {
                let id = format!("{}_{}", if query.until_end { "query" } else { "transient" }, self.id);
                let settings = check_properties(engine, catalog)?;
                let start_of = |topic: &str| self.session.start_of(&settings, &query.sources, topic);
                (Scan::select(id, cluster, &query, &settings, &start_of)?, Some(Box::new(query)))
            }
            Statement::Print(_) if !self.may_print => return Err(ApiError::NotAcceptable(DELIMITED)),
            Statement::Print(print) => {
                (Scan::print(format!("print_{}", self.id), cluster, catalog, print, true), None)
            }
            _ => return Err(ApiError::NoQuery),
        };

        let scan = Box::new(scan);
        if !scan.follows {
            return Ok(after(CatchUp::of_writers(&all, &scan.topics()), Stage::Scanning { scan, query }));
        }
        if engine.push_queries.len() >= PUSH_QUERIES_MAX {
            return Err(ApiError::TooManyPushQueries { max: PUSH_QUERIES_MAX });
        }
        let topics = scan.topics().into_iter().map(str::to_owned).collect();
        engine
            .push_queries
            .insert(conn, OpenPushQuery { id: scan.id.clone(), sql: self.sql.clone(), topics });
        Ok(Stage::Scanning { scan, query })
    }
}

/// Writes a scan's rows for as long as the client takes them.
fn read(
    engine: &mut Engine,
    conn: ConnId,
    scan: &mut Scan,
    query: Option<&PushQuery>,
    writer: &mut RowWriter,
) -> Poll<Result<Ending, ExecError>> {
    let caller = Caller::Request(conn);
    if !writer.has_begun {
        ready!(scan.open(&mut engine.executor, caller))?;
        // A client that has the header gets every later record, because the start is fixed by now.
        match query {
            Some(query) => writer.begin(&scan.id, &query.columns, scan.follows),
            None => writer.begin_text(),
        }
    }
    if scan.follows && !engine.push_queries.contains_key(&conn) {
        return Poll::Ready(Ok(Ending::Complete));
    }

    while !writer.is_full() {
        let step = scan.step(&mut engine.executor, caller, &mut |item| match (item, query) {
            (ScanItem::Row(values), _) => writer.row(values),
            (ScanItem::Tombstone { key, .. }, Some(query)) => writer.tombstone(&query.keys.cells(key)),
            (ScanItem::Printed { record, key, value }, _) => writer.record(record, key, value),
            // The API has no place for warnings.
            _ => {}
        })?;

        match step {
            ScanStep::Advanced => {}
            ScanStep::Ended(ending) => return Poll::Ready(Ok(ending)),
            // A push query gets the missing records later. A pull query would lack them.
            ScanStep::Stalled(error) if !scan.follows => return Poll::Ready(Err(error)),
            ScanStep::HeldBack(partition) if !scan.follows => {
                let why = format!(
                    "an open transaction holds back records of {partition}; try again when it has ended"
                );
                return Poll::Ready(Err(ExecError::QueryFailed { id: scan.id.clone(), why }));
            }
            _ => break,
        }
    }
    Poll::Pending
}

/// Reads a table's rows from the stores of its query.
fn look_up(engine: &Engine, pull: &PullQuery, deadline: Time) -> Poll<Result<Vec<Vec<Value>>, ApiError>> {
    let instances = Vec::from_iter(engine.executor.instances.get(&pull.query));
    if let Some(entries) = Instance::lookup(&instances, &pull.store, pull.keys.as_deref()) {
        return Poll::Ready(Ok(pull.rows(entries, &Context::at(engine.now().wall_ms))));
    }

    let is_terminated = engine.commands.query(&pull.query).is_none();
    match engine.failure(&pull.query).or(is_terminated.then(|| "it was terminated".to_owned())) {
        Some(why) => Poll::Ready(Err(ExecError::QueryFailed { id: pull.query.clone(), why }.into())),
        None if engine.now().mono < deadline => Poll::Pending,
        None => Poll::Ready(Err(ApiError::stuck(&format!("read {}", pull.table)))),
    }
}
