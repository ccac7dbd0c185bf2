//! `/ksql`: executes statements one after another, up to the first that fails.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use serde_json::json;
use trial_kit::wait::Calls;
use trial_node::{ConnId, Span, Time};
use trial_sql_compiler::{Catalog, Outline, SqlError, Statement};
use trial_sql_executor::{Caller, Ticket};
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode};

use super::change::{Change, command_id};
use super::session::{Session, check_properties, check_writable, outline, statement};
use crate::api::{ApiError, Arguments, entities, json_response};
use crate::node::{Engine, Event};

const STATEMENTS_MAX: usize = 10_000;
const ANSWER_MIB_MAX: usize = 16;
/// `ksql.server.command.response.timeout.ms`: the wait for the command that `commandSequenceNumber` names.
const COMMAND_WAIT: Span = Span::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct Script {
    /// The first is in progress.
    statements: VecDeque<String>,
    session: Session,
    stage: Stage,
    calls: Calls,
    entities: Vec<String>,
    entity_bytes: usize,
}

#[derive(Clone, Debug)]
enum Stage {
    AwaitingCommand { sequence: i64, deadline: Time },
    ListingTopics,
    Between,
    Executing(Outline),
    Inserting { ticket: Ticket, topic: String },
    Changing(Box<Change>),
}

impl Script {
    pub fn new(engine: &Engine, request: &HttpRequest) -> Result<Script, ApiError> {
        let arguments = Arguments::read(&request.body)?;
        let statements = trial_sql_compiler::split(arguments.text("ksql")?);
        if statements.len() > STATEMENTS_MAX {
            return Err(ApiError::TooMany { what: "statements", max: STATEMENTS_MAX });
        }

        Ok(Script {
            statements: statements.iter().map(|statement| statement.text().to_owned()).collect(),
            session: Session::new(engine, &arguments)?,
            stage: Stage::AwaitingCommand {
                sequence: arguments.command_sequence_number.unwrap_or(-1),
                deadline: engine.now().mono + COMMAND_WAIT,
            },
            calls: Calls::default(),
            entities: Vec::new(),
            entity_bytes: 0,
        })
    }

    pub fn poll(&mut self, engine: &mut Engine, conn: ConnId) -> Option<HttpResponse> {
        while !self.statements.is_empty() {
            self.stage = match self.advance(engine, conn) {
                Poll::Pending => return None,
                Poll::Ready(Ok(next)) => next,
                Poll::Ready(Err(error @ ApiError::CommandMissing(_))) => return Some(error.response()),
                Poll::Ready(Err(error)) => {
                    return Some(error.response_to(&self.statements[0], &self.entities));
                }
            };
        }
        Some(json_response(StatusCode::OK, format!("[{}]", self.entities.join(","))))
    }

    /// Returns the next stage.
    fn advance(&mut self, engine: &mut Engine, conn: ConnId) -> Poll<Result<Stage, ApiError>> {
        let sql = &self.statements[0];
        let entity = match &mut self.stage {
            Stage::AwaitingCommand { sequence, deadline } => {
                return if *sequence < engine.commands.next_sequence().cast_signed() {
                    Poll::Ready(Ok(Stage::ListingTopics))
                } else if *deadline <= engine.now().mono {
                    Poll::Ready(Err(ApiError::CommandMissing(*sequence)))
                } else {
                    Poll::Pending
                };
            }
            Stage::ListingTopics => {
                if self.needs_topics() {
                    ready!(engine.executor.cluster.list_topics(engine.executor.now, &mut self.calls))?;
                }
                return Poll::Ready(self.rehearse(engine).map(|()| Stage::Between));
            }
            Stage::Between => return Poll::Ready(self.begin(engine)),
            Stage::Executing(outline) => match ready!(self.session.execute(engine, sql))? {
                Statement::Insert(insert) => {
                    check_writable(&insert.topic)?;
                    let topic = insert.topic.clone();
                    let ticket =
                        engine.executor.writer.send(engine.executor.now, Caller::Request(conn), insert);
                    return Poll::Ready(Ok(Stage::Inserting { ticket, topic }));
                }
                Statement::Set { .. } => check_properties(engine, &self.session.catalog).map(|_| None)?,
                done => entities::shown(engine, &self.session.catalog, sql, outline, &done),
            },
            Stage::Inserting { ticket, topic } => {
                ready!(engine.executor.writer.outcome(*ticket, topic))?;
                engine.events.push(Event::InsertedRow);
                None
            }
            Stage::Changing(change) => Some(ready!(change.poll(engine, conn, &mut self.session, sql))?),
        };
        Poll::Ready(Ok(self.finish(entity)))
    }

    /// Returns false for a lone statement that can be answered while Kafka is down, or that lists the topics itself.
    fn needs_topics(&self) -> bool {
        use Outline::*;
        self.statements.len() > 1
            || matches!(
                outline(&self.session.catalog, &self.statements[0]),
                Ok(InsertValues | ShowTopics | Describe { .. } | DescribeSources { .. } | Explain(_))
            )
    }

    /// Tries all statements on a copy, so that a mistake in a late one leaves nothing half done. On a mistake, that
    /// statement becomes the first. The rehearsal ends where the registry would be needed, since that has effects.
    fn rehearse(&mut self, engine: &mut Engine) -> Result<(), ApiError> {
        if self.statements.len() == 1 {
            return Ok(());
        }
        self.session.prepare(engine);
        let mut catalog = self.session.catalog.clone();

        let mut results = self.statements.iter().map(|sql| try_out(engine, &mut catalog, sql)).enumerate();
        match results.find_map(|(index, result)| Some((index, result.err()?))) {
            None | Some((_, ApiError::Sql(SqlError { request: Some(_), .. }))) => Ok(()),
            Some((index, error)) => {
                self.statements.drain(..index);
                Err(error)
            }
        }
    }

    fn begin(&mut self, engine: &mut Engine) -> Result<Stage, ApiError> {
        if self.entity_bytes > ANSWER_MIB_MAX << 20 {
            return Err(ApiError::AnswerTooLarge { mib: ANSWER_MIB_MAX });
        }
        self.session.prepare(engine);

        let sql = &self.statements[0];
        match outline(&self.session.catalog, sql)? {
            Outline::Query => Err(ApiError::QueryEndpoint),
            Outline::Terminate(Some(id))
                if engine.close_push_queries(|it| it.id.eq_ignore_ascii_case(&id)) =>
            {
                let members = json!({ "queryId": id, "wasTerminated": true });
                Ok(self.finish(Some(entities::entity("terminate_query", sql, members))))
            }
            outline => Ok(match command_id(&outline) {
                Some(id) => Stage::Changing(Box::new(Change::new(engine, id))),
                None => Stage::Executing(outline),
            }),
        }
    }

    fn finish(&mut self, entity: Option<String>) -> Stage {
        self.entity_bytes += entity.as_ref().map_or(0, String::len);
        self.entities.extend(entity);
        self.statements.pop_front();
        Stage::Between
    }
}

fn try_out(engine: &Engine, catalog: &mut Catalog, sql: &str) -> Result<(), ApiError> {
    match outline(catalog, sql)? {
        Outline::Query => Err(ApiError::QueryEndpoint),
        Outline::Terminate(Some(id))
            if engine.push_queries.values().any(|it| it.id.eq_ignore_ascii_case(&id)) =>
        {
            Ok(())
        }
        _ => match catalog.execute(&statement(sql))? {
            Statement::Set { .. } => check_properties(engine, catalog).map(drop),
            _ => Ok(()),
        },
    }
}
