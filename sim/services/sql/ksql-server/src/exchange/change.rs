//! Carries out a statement that changes definitions.
//!
//! It prepares what the statement needs, writes the command, and succeeds once the server has replayed that. Only
//! then does it delete anything.

use std::collections::VecDeque;
use std::task::{Poll, ready};

use serde_json::json;
use trial_kit::wait::{Calls, Offsets};
use trial_node::{ConnId, Span, Time};
use trial_sql_compiler::{Outline, Query, SourceKind, Statement, StatementTopic};
use trial_sql_executor::{COMMAND_TOPIC, Caller, Command, ExecError, Ticket, TopicEnd, internal_topics};
use trial_streams_operators::TopicKind;
use trial_wire::ErrorCode;

use super::session::{Session, check_properties, check_writable, statement};
use crate::PATIENCE;
use crate::api::{ApiError, about, entities};
use crate::node::{Engine, Event};

const PERSISTENT_QUERIES_MAX: usize = 100;
/// Leaves room in a record of 1 MiB.
const COMMAND_KIB_MAX: usize = 960;
/// The pause before another try to use a group that still has a member.
const GROUP_RETRY: Span = Span::from_millis(500);

#[derive(Clone, Debug)]
pub(super) struct Change {
    id: String,
    /// The first is in progress.
    steps: VecDeque<Step>,
    /// The end of the patience with that step.
    deadline: Time,
    calls: Calls,
    /// Empty until the statement is compiled.
    command: Command,
    warnings: Vec<String>,
}

#[derive(Clone, Debug)]
enum Step {
    AwaitTurn,
    ListTopics,
    Compile,
    CreateTopic(StatementTopic),
    /// Finds the offsets at which a new query starts.
    FindStart {
        group: String,
        inputs: Vec<TopicEnd>,
    },
    CommitStart {
        group: String,
        offsets: Offsets,
        retry_at: Time,
    },
    Write(Option<Ticket>),
    AwaitReplay,
    /// Waits for the queries that the command has ended or replaced.
    AwaitStop,
    DeleteTopics(Vec<String>),
}

/// Returns ksqlDB's `commandId` if the statement changes definitions.
pub(super) fn command_id(outline: &Outline) -> Option<String> {
    let word = |kind: &SourceKind| kind.to_string().to_lowercase();
    Some(match outline {
        Outline::Create { kind, name } => format!("{}/`{name}`/create", word(kind)),
        Outline::Alter { kind, name } => format!("{}/{name}/alter", word(kind)),
        Outline::Drop { kind, name } => format!("{}/{name}/drop", word(kind)),
        Outline::CreateType(name) => format!("type/{name}/create"),
        Outline::DropType(name) => format!("type/{name}/drop"),
        Outline::Terminate(id) => {
            format!("terminate/{}/execute", id.as_deref().unwrap_or("ALL").to_uppercase())
        }
        _ => return None,
    })
}

impl Change {
    pub fn new(engine: &Engine, id: String) -> Change {
        Change {
            id,
            steps: [Step::AwaitTurn, Step::ListTopics, Step::Compile].into(),
            deadline: engine.now().mono + PATIENCE,
            calls: Calls::default(),
            command: Command::default(),
            warnings: Vec::new(),
        }
    }

    /// Returns the statement's entity.
    pub fn poll(
        &mut self,
        engine: &mut Engine,
        conn: ConnId,
        session: &mut Session,
        sql: &str,
    ) -> Poll<Result<String, ApiError>> {
        while let Some(mut step) = self.steps.pop_front() {
            if self.take_step(engine, conn, session, sql, &mut step)?.is_pending() {
                self.steps.push_front(step);
                return Poll::Pending;
            }
            self.deadline = engine.now().mono + PATIENCE;
        }
        engine.end_turn(conn);
        engine.events.push(Event::Defined(Box::new(self.command.clone())));

        let members = json!({
            "commandId": self.id,
            "commandStatus": about::command_status(engine, &engine.commands.history[self.command.sequence as usize]),
            "commandSequenceNumber": self.command.sequence,
            "warnings": Vec::from_iter(self.warnings.iter().map(|message| json!({ "message": message }))),
        });
        Poll::Ready(Ok(entities::entity("currentStatus", &self.command.statement, members)))
    }

    fn take_step(
        &mut self,
        engine: &mut Engine,
        conn: ConnId,
        session: &mut Session,
        sql: &str,
        step: &mut Step,
    ) -> Poll<Result<(), ApiError>> {
        let now = engine.now();
        match step {
            Step::AwaitTurn if engine.commands.is_outdated() => return Poll::Ready(Err(ApiError::Outdated)),
            Step::AwaitTurn if !engine.take_turn(conn) => {
                return self.wait(now.mono, "wait for earlier statements");
            }
            Step::AwaitTurn => {}

            Step::ListTopics => {
                ready!(engine.executor.cluster.list_topics(now, &mut self.calls))?;
                session.prepare(engine);
            }
            Step::Compile => {
                let compiled = ready!(session.execute(engine, sql))?;
                self.plan(engine, session, sql, &compiled)?;
            }
            Step::CreateTopic(topic) => {
                ready!(engine.executor.cluster.create_topic(now, &mut self.calls, topic))?
            }

            Step::FindStart { group, inputs } => {
                let offsets = ready!(engine.executor.cluster.offsets(now, &mut self.calls, inputs))?;
                self.steps.push_front(Step::CommitStart {
                    group: group.clone(),
                    offsets,
                    retry_at: now.mono,
                });
            }
            Step::CommitStart { retry_at, .. } if now.mono < *retry_at => return Poll::Pending,
            Step::CommitStart { group, offsets, retry_at } => {
                match ready!(engine.executor.cluster.commit(now, &mut self.calls, group, offsets)) {
                    _ if engine.commands.next_sequence() != self.command.sequence => self.start_over(),
                    // A terminated query had this id, and its session has not ended.
                    Err(ExecError::Refused { code: ErrorCode::UnknownMemberId, .. })
                        if now.mono < self.deadline =>
                    {
                        *retry_at = now.mono + GROUP_RETRY;
                        return Poll::Pending;
                    }
                    result => result?,
                }
            }

            Step::Write(ticket) => {
                let ticket = *ticket.get_or_insert_with(|| {
                    engine.executor.writer.send(now, Caller::Request(conn), self.command.to_record())
                });
                ready!(engine.executor.writer.outcome(ticket, COMMAND_TOPIC))?;
            }
            Step::AwaitReplay => match engine.commands.history.get(self.command.sequence as usize) {
                None => return self.wait(now.mono, "read the command back, so it may still take effect"),
                Some(applied) if applied.command != self.command => self.start_over(),
                Some(_) => {}
            },

            Step::AwaitStop if engine.queries.is_any_stopping() && now.mono < self.deadline => {
                return Poll::Pending;
            }
            Step::AwaitStop => {}
            Step::DeleteTopics(names) => {
                engine.close_push_queries(|query| query.topics.iter().any(|topic| names.contains(topic)));
                engine.executor.writer.renew();
                // The command stands, so the statement has succeeded.
                let deleted = ready!(engine.executor.cluster.delete_topics(now, &mut self.calls, names));
                self.warnings.extend(deleted.err().map(|error| error.to_string()));
            }
        }
        Poll::Ready(Ok(()))
    }

    fn wait(&self, now: Time, action: &str) -> Poll<Result<(), ApiError>> {
        if now < self.deadline { Poll::Pending } else { Poll::Ready(Err(ApiError::stuck(action))) }
    }

    /// Compiles the statement again, because a command that had timed out has arrived ahead of it.
    fn start_over(&mut self) {
        self.steps = [Step::ListTopics, Step::Compile].into();
        self.warnings.clear();
    }

    /// Checks a compiled statement, and lists the remaining steps.
    fn plan(
        &mut self,
        engine: &Engine,
        session: &Session,
        sql: &str,
        compiled: &Statement,
    ) -> Result<(), ApiError> {
        self.command = Command {
            id: self.id.clone(),
            schemas: session.schemas.clone(),
            ..Command::new(session.sequence, &session.catalog, &statement(sql), compiled)
        };
        if self.command.to_record().value.is_some_and(|value| value.len() > COMMAND_KIB_MAX << 10) {
            return Err(ApiError::CommandTooLarge { kib: COMMAND_KIB_MAX });
        }

        if let Statement::CreateSource { create_topic: Some(topic), .. }
        | Statement::Persistent { create_topic: Some(topic), .. } = compiled
        {
            check_writable(&topic.name)?;
            self.steps.push_back(Step::CreateTopic(topic.clone()));
        }
        let unused = match compiled {
            Statement::Persistent { query, replaces, .. } => {
                self.plan_query(engine, session, query, replaces.is_none())?;
                Vec::new()
            }
            Statement::Drop { delete_topic, terminate, .. } => {
                delete_topic.as_deref().map_or(Ok(()), check_writable)?;
                topics_of(engine, terminate).chain(delete_topic.clone()).collect()
            }
            Statement::Terminate(ids) => topics_of(engine, ids).collect(),
            _ => Vec::new(),
        };

        self.steps.extend([Step::Write(None), Step::AwaitReplay, Step::AwaitStop]);
        self.steps.extend((!unused.is_empty()).then_some(Step::DeleteTopics(unused)));
        Ok(())
    }

    fn plan_query(
        &mut self,
        engine: &Engine,
        session: &Session,
        query: &Query,
        is_new: bool,
    ) -> Result<(), ApiError> {
        check_writable(&query.sink.topic)?;
        if session.catalog.queries().count() > PERSISTENT_QUERIES_MAX {
            return Err(ApiError::TooManyPersistentQueries { max: PERSISTENT_QUERIES_MAX });
        }
        let plan = &query.plan;
        let counts = plan.partition_counts(|name| self.command.partitions.get(name).copied())?;
        let settings = check_properties(engine, &session.catalog)?;
        self.warnings.extend(query.caveat.as_ref().map(ToString::to_string));

        // A replacement goes on where the old query stops.
        if is_new {
            let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources);
            let inputs = sources.filter(|id| plan.topic(**id).kind == TopicKind::External).map(|id| {
                let topic = &plan.topic(*id).name;
                let end = session.start_of(&settings, &query.sources, topic);
                TopicEnd { topic: topic.clone(), partitions: counts.topics[id.0], end }
            });
            self.steps.push_back(Step::FindStart {
                group: plan.application_id().to_owned(),
                inputs: inputs.collect(),
            });
        }
        Ok(())
    }
}

fn topics_of(engine: &Engine, query_ids: &[String]) -> impl Iterator<Item = String> {
    query_ids.iter().filter_map(|id| engine.commands.query(id)).flat_map(|query| internal_topics(&query.plan))
}
