//! `/query` and `/query-stream`: one SELECT or PRINT, whose rows are streamed.

use std::task::{Poll, ready};

use trial_node::{ConnId, Time};
use trial_query::Instance;
use trial_service::stream;
use trial_sql::{Outline, PullQuery, Statement};
use trial_streams::{Context, Value};
use trial_wire::http::{HttpRequest, StatusCode};

use super::Answer;
use super::catch_up::CatchUp;
use super::scan::Scan;
use super::session::{Session, outline};
use crate::PATIENCE;
use crate::api::rows::{Ending, Layout, RowWriter};
use crate::api::{self, ApiError, Arguments, DELIMITED, JSON, KSQL_V1, Route};
use crate::node::{Calls, Engine, Event};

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
    Pulling {
        query: Box<PullQuery>,
        catch_up: CatchUp,
        deadline: Time,
    },
    Scanning(Box<Scan>),
    /// All rows are known, and wait for the client.
    Sending(std::vec::IntoIter<Vec<Value>>),
}

impl Select {
    pub fn new(engine: &mut Engine, route: &Route, request: &HttpRequest) -> Result<Select, ApiError> {
        let is_older = *route == Route::Query;
        let offered = if is_older { [KSQL_V1, JSON, DELIMITED] } else { [DELIMITED, JSON, KSQL_V1] };
        let layout = match api::negotiate(request, &offered)? {
            DELIMITED => Layout::Delimited,
            JSON if !is_older => Layout::Array,
            _ => Layout::Objects,
        };

        let arguments = Arguments::read(&request.body)?;
        let [statement] = trial_sql::split(arguments.text(if is_older { "ksql" } else { "sql" })?)[..] else {
            return Err(ApiError::NoQuery);
        };
        let number = engine.next_statement();
        Ok(Select {
            // The time keeps an id from before a restart from closing a new query.
            id: format!("{}_{}", engine.now.wall_ms, number),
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
        let mut response = api::response(StatusCode::OK, self.writer.layout.media_type(), body);
        if progress.is_pending() {
            stream::continue_at(&mut response, api::MORE);
        }
        Some(Answer { response, goes_on: progress.is_pending() })
    }

    fn advance(&mut self, engine: &mut Engine, conn: ConnId) -> Poll<Result<Ending, ApiError>> {
        loop {
            self.stage = match &mut self.stage {
                Stage::ListingTopics(calls) => {
                    ready!(engine.cluster.list_topics(engine.now, calls))?;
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
                Stage::Pulling { query, catch_up, deadline } => {
                    ready!(catch_up.poll(engine));
                    let rows = ready!(look_up(engine, query, *deadline))?;
                    self.writer.begin(&format!("query_{}", self.id), &query.columns, false);
                    Stage::Sending(rows.into_iter())
                }
                Stage::Scanning(scan) => match ready!(scan.poll(engine, conn, &mut self.writer))? {
                    (ending, rows) if rows.is_empty() => return Poll::Ready(Ok(ending)),
                    (_, rows) => Stage::Sending(rows.into_iter()),
                },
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
        let now = engine.now.mono;
        let catalog = &self.session.catalog;
        let scan = match statement {
            Statement::Pull(query) => {
                let topic = catalog.source(&query.table).map(|table| table.topic.as_str());
                let catch_up = CatchUp::new(now, catalog, topic.as_slice(), false);
                return Ok(Stage::Pulling { query: Box::new(query), catch_up, deadline: now + PATIENCE });
            }
            Statement::Push(query) => Scan::select(engine, &self.session, &self.id, &query)?,
            Statement::Print(_) if !self.may_print => return Err(ApiError::NotAcceptable(DELIMITED)),
            Statement::Print(print) => Scan::print(engine, &self.session, &self.id, print),
            _ => return Err(ApiError::NoQuery),
        };
        scan.register(engine, conn, &self.sql)?;
        Ok(Stage::Scanning(Box::new(scan)))
    }
}

/// Reads a table's rows from the stores of its query.
fn look_up(engine: &Engine, pull: &PullQuery, deadline: Time) -> Poll<Result<Vec<Vec<Value>>, ApiError>> {
    let instances = Vec::from_iter(engine.queries.instance(&pull.query));
    if let Some(entries) = Instance::lookup(&instances, &pull.store, pull.keys.as_deref()) {
        return Poll::Ready(Ok(pull.rows(entries, &Context::at(engine.now.wall_ms))));
    }

    let is_terminated = engine.commands.query(&pull.query).is_none();
    match engine.queries.failure(&pull.query).or(is_terminated.then(|| "it was terminated".to_owned())) {
        Some(why) => Poll::Ready(Err(ApiError::QueryFailed { id: pull.query.clone(), why })),
        None if engine.now.mono < deadline => Poll::Pending,
        None => Poll::Ready(Err(ApiError::Stuck { action: format!("read {}", pull.table) })),
    }
}
