//! Creates the command topic and replays it.
//!
//! Only the reader is the topic's own. The executor's clients create and write it, so this is no `TopicLog`.

use std::task::{Poll, ready};

use trial_kit::log::{LogReader, Partitions};
use trial_kit::wait::Calls;
use trial_node::{Input, Io, Now, Offset, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Query, SourceKind, SqlError, Statement, StatementTopic};
use trial_sql_executor::{
    Access, COMMAND_TOPIC, Command, Definitions, ExecError, Executor, LogEnd, Replayed, TopicEnd,
};
use trial_wire::ErrorCode;
use trial_workloads::{conn_of, topic_name};

/// The pause after a failed step of the start.
const RETRY: Span = Span::from_millis(200);

/// A command that counts, and what came of it.
#[derive(Clone, Debug)]
pub(crate) struct Applied {
    pub command: Command,
    pub message: String,
    /// The id of the query that it started.
    pub query: Option<String>,
    pub has_failed: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct CommandTopic {
    /// By sequence number.
    pub history: Vec<Applied>,
    /// The last failure of the start.
    pub holdup: Option<String>,
    reader: LogReader,
    /// True if `history` has grown since the last poll.
    has_replayed: bool,
    definitions: Definitions,
    /// The place in `history` of the command that last started each query.
    origins: SortedMap<String, usize>,
    phase: Phase,
    calls: Calls,
    retry_at: Option<Time>,
    replicas: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Listing,
    Creating,
    FindingEnd,
    Loading { end: Offset },
    Loaded,
}

impl CommandTopic {
    pub fn new(access: &Access, replicas: u16) -> Result<CommandTopic, OpenError> {
        Ok(CommandTopic {
            history: Vec::new(),
            holdup: None,
            reader: LogReader::new(access.consumer()?, &[topic_name(COMMAND_TOPIC)], Partitions::First),
            has_replayed: false,
            definitions: Definitions::default(),
            origins: SortedMap::new(),
            phase: Phase::Listing,
            calls: Calls::default(),
            retry_at: Some(Time::ZERO),
            replicas,
        })
    }

    /// Returns true once it has replayed everything that was written before it started.
    pub fn is_loaded(&self) -> bool {
        self.phase == Phase::Loaded
    }

    /// Returns true if a command is of a later format, so that the catalog is incomplete.
    pub fn is_outdated(&self) -> bool {
        self.definitions.is_outdated()
    }

    pub fn catalog(&self) -> &Catalog {
        self.definitions.catalog()
    }

    /// Returns the sequence number of the next command.
    pub fn next_sequence(&self) -> u64 {
        self.history.len() as u64
    }

    pub fn query(&self, id: &str) -> Option<&Query> {
        self.catalog().queries().find(|query| query.id == id)
    }

    /// Finds the command that last started a query.
    pub fn origin(&self, id: &str) -> Option<&Command> {
        Some(&self.history[*self.origins.get(id)?].command)
    }

    /// Takes an input of the reader's connections, and ignores any other.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        if conn_of(&input).is_some_and(|conn| self.reader.owns(conn)) {
            self.read(now, input, io);
        }
    }

    /// Steps the reader if it is due, and returns true if so.
    pub fn wake(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let is_due = self.reader_timeout().is_some_and(|at| at <= now.mono);
        if is_due {
            self.read(now, Input::Timeout, io);
        }
        is_due
    }

    /// Goes on with the start. Returns true if anything has changed since the last call.
    pub fn poll(&mut self, executor: &mut Executor) -> bool {
        let now = executor.now.mono;
        let before = self.phase;
        self.retry_at.take_if(|at| *at <= now);
        if self.retry_at.is_none()
            && let Poll::Ready(Err(error)) = self.start(executor)
        {
            self.holdup = Some(error.to_string());
            self.retry_at = Some(now + RETRY);
        }
        std::mem::take(&mut self.has_replayed) || self.phase != before
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.retry_at.or(self.reader_timeout())
    }

    /// The reader rests until the topic exists, or a broker might create it with the wrong configs.
    fn reader_timeout(&self) -> Option<Time> {
        self.reader.poll_timeout().filter(|_| matches!(self.phase, Phase::Loading { .. } | Phase::Loaded))
    }

    fn read(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let mut replayed = Vec::new();
        self.reader.handle(now, input, io);
        self.reader.replay(now, &mut |_, record| replayed.push(self.definitions.replay(record.value)));
        self.reader.poll(now, io);

        for effect in replayed {
            if let Replayed::Applied { command, result } = effect {
                self.note(*command, *result);
                self.has_replayed = true;
            }
        }
    }

    fn start(&mut self, executor: &mut Executor) -> Poll<Result<(), ExecError>> {
        let now = executor.now;
        let cluster = &mut executor.cluster;
        loop {
            self.phase = match self.phase {
                Phase::Listing => {
                    ready!(cluster.list_topics(now, &mut self.calls))?;
                    cluster.partition_count(COMMAND_TOPIC).map_or(Phase::Creating, |_| Phase::FindingEnd)
                }
                Phase::Creating => {
                    let topic = self.topic();
                    match ready!(cluster.create_topic(now, &mut self.calls, &topic)) {
                        // Somebody else may yet create it for a user who may only use it.
                        Err(ExecError::Refused { code: ErrorCode::TopicAuthorizationFailed, .. }) => {}
                        other => other?,
                    }
                    Phase::FindingEnd
                }
                Phase::FindingEnd => {
                    let latest =
                        TopicEnd { topic: COMMAND_TOPIC.to_owned(), partitions: 1, end: LogEnd::Latest };
                    let ends = ready!(cluster.offsets(now, &mut self.calls, &[latest]))?;
                    Phase::Loading { end: ends.into_values().next().unwrap_or_default() }
                }
                Phase::Loading { end } if self.reader.position(0) >= Some(end) => Phase::Loaded,
                Phase::Loading { .. } | Phase::Loaded => return Poll::Ready(Ok(())),
            };
        }
    }

    fn topic(&self) -> StatementTopic {
        let configs = [
            ("cleanup.policy", "delete"),
            ("retention.ms", "-1"),
            ("retention.bytes", "-1"),
            ("unclean.leader.election.enable", "false"),
        ];
        StatementTopic {
            name: COMMAND_TOPIC.to_owned(),
            partitions: 1,
            replicas: Some(self.replicas),
            configs: configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        }
    }

    fn note(&mut self, command: Command, result: Result<Statement, SqlError>) {
        let query = match &result {
            Ok(Statement::Persistent { query, .. }) => Some(query.id.clone()),
            _ => None,
        };
        self.origins.extend(query.clone().map(|id| (id, self.history.len())));

        let has_failed = result.is_err();
        let message = result.map_or_else(|error| error.message, in_words);
        self.history.push(Applied { command, message, query, has_failed });
    }
}

/// Says what a command has done. Scripts look for ksqlDB's words.
fn in_words(statement: Statement) -> String {
    match statement {
        Statement::CreateSource { source, .. } if source.kind == SourceKind::Stream => {
            "Stream created".to_owned()
        }
        Statement::CreateSource { .. } => "Table created".to_owned(),
        Statement::Persistent { query, .. } => format!("Created query with ID {}", query.id),
        Statement::Drop { name, .. } => format!("Source `{name}` was dropped."),
        Statement::Terminate(_) => "Query terminated.".to_owned(),
        Statement::Done(message) => message,
        _ => String::new(),
    }
}
