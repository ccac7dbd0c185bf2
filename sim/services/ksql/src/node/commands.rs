//! Creates the command topic and replays it.

use std::task::{Poll, ready};

use trial_node::{Now, Span, Time};
use trial_prompt::{Access, COMMAND_TOPIC, Command, Definitions, Reader, Replayed};
use trial_sorted::SortedMap;
use trial_sql::{Catalog, Query, SourceKind, SqlError, Statement, StatementTopic};
use trial_streams::Framing;
use trial_wire::ErrorCode;

use super::cluster::{Calls, Cluster, LogEnd};
use crate::api::ApiError;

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
    pub reader: Option<Reader>,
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
    Loading,
    Loaded,
}

impl CommandTopic {
    pub fn new(replicas: u16) -> CommandTopic {
        CommandTopic {
            history: Vec::new(),
            holdup: None,
            reader: None,
            definitions: Definitions::default(),
            origins: SortedMap::new(),
            phase: Phase::Listing,
            calls: Calls::default(),
            retry_at: Some(Time::ZERO),
            replicas,
        }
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

    /// Goes on with the start, and replays what has been read. Returns true if anything has changed.
    pub fn poll(&mut self, now: Now, cluster: &mut Cluster, access: &Access) -> bool {
        let before = (self.phase, self.history.len());
        self.retry_at.take_if(|at| *at <= now.mono);
        if self.retry_at.is_none()
            && let Poll::Ready(Err(error)) = self.start(now, cluster, access)
        {
            self.holdup = Some(error.to_string());
            self.retry_at = Some(now.mono + RETRY);
        }

        while let Some(record) = self.reader.as_mut().and_then(|reader| reader.take(|_| 0)) {
            if let Replayed::Applied { command, result } = self.definitions.replay(record.value.as_deref()) {
                self.note(*command, *result);
            }
        }
        if self.phase == Phase::Loading && self.reader.as_ref().is_some_and(Reader::is_drained) {
            self.phase = Phase::Loaded;
        }
        before != (self.phase, self.history.len())
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.retry_at.or(self.reader.as_ref().and_then(Reader::poll_timeout))
    }

    fn start(&mut self, now: Now, cluster: &mut Cluster, access: &Access) -> Poll<Result<(), ApiError>> {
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
                        Err(ApiError::Refused { code: ErrorCode::TopicAuthorizationFailed, .. }) => {}
                        other => other?,
                    }
                    Phase::FindingEnd
                }
                Phase::FindingEnd => {
                    let ends =
                        ready!(cluster.offsets(now, &mut self.calls, [(COMMAND_TOPIC, 1, LogEnd::Latest)]))?;
                    self.reader = Some(Reader::new(access, &ends, true, |_| Framing::default())?);
                    Phase::Loading
                }
                Phase::Loading | Phase::Loaded => return Poll::Ready(Ok(())),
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
