//! The executor, definitions and queries that all requests share.

use trial_client::timeout;
use trial_node::{ConnId, Input, Io, Node, Now, OpenError, Time};
use trial_sorted::SortedMap;
use trial_sql_executor::{Caller, Command, Executor, ExecutorConfig};
use trial_streams_runtime::InstanceState;

use super::queries::Queries;
use super::{CommandTopic, ServerConfig};
use crate::PATIENCE;

/// Something that the server did, for the watcher.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// It told a client that this command has succeeded.
    Defined(Box<Command>),
    InsertedRow,
    BeganQuery,
    /// It answered with a server error.
    Failed,
}

#[derive(Clone, Debug)]
pub(crate) struct OpenPushQuery {
    pub id: String,
    pub sql: String,
    pub topics: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Engine {
    pub executor: Executor,
    pub commands: CommandTopic,
    pub queries: Queries,
    pub service_id: String,
    pub defaults: SortedMap<String, String>,
    /// A push query ends when it finds its entry gone.
    pub push_queries: SortedMap<ConnId, OpenPushQuery>,
    /// The events of the last step.
    pub events: Vec<Event>,
    pub is_shutting_down: bool,
    /// The request whose turn it is to change definitions.
    changing: Option<ConnId>,
    statements: i64,
    /// True if a request may be able to go on.
    has_news: bool,
}

impl Engine {
    pub fn new(config: ServerConfig) -> Result<Engine, OpenError> {
        let ServerConfig { host, access, behavior, command_replicas, session_timeout, service_id, defaults } =
            config;
        Ok(Engine {
            commands: CommandTopic::new(&access, command_replicas)?,
            executor: Executor::new(ExecutorConfig {
                admin_id: format!("{host}-admin"),
                writer_id: format!("{host}-writer"),
                host,
                access,
                behavior,
                patience: PATIENCE,
            })?,
            queries: Queries::new(session_timeout),
            service_id,
            defaults,
            push_queries: SortedMap::new(),
            events: Vec::new(),
            is_shutting_down: false,
            changing: None,
            statements: 0,
            has_news: false,
        })
    }

    /// Returns the time of the current step.
    pub fn now(&self) -> Now {
        self.executor.now
    }

    /// Returns the reason why a persistent query does not run.
    pub fn failure(&self, id: &str) -> Option<String> {
        match self.executor.instances.get(id).map(|instance| instance.view().state) {
            Some(InstanceState::Failed(why)) => Some(why),
            _ => self.queries.unstartable.get(id).cloned(),
        }
    }

    /// Returns a number that no earlier statement of this process has had.
    pub fn next_statement(&mut self) -> i64 {
        self.statements += 1;
        self.statements
    }

    /// Returns true if the request on `conn` may change definitions, which one does at a time.
    pub fn take_turn(&mut self, conn: ConnId) -> bool {
        *self.changing.get_or_insert(conn) == conn
    }

    pub fn end_turn(&mut self, conn: ConnId) {
        self.has_news |= self.changing.take_if(|holder| *holder == conn).is_some();
    }

    /// Ends the push queries that `is_meant` picks. Returns false if there is none.
    pub fn close_push_queries(&mut self, is_meant: impl Fn(&OpenPushQuery) -> bool) -> bool {
        let closed = Vec::from_iter(self.push_queries.extract_if(.., |_, query| is_meant(query)));
        for (conn, _) in &closed {
            self.executor.release(Caller::Request(*conn));
        }
        self.has_news |= !closed.is_empty();
        !closed.is_empty()
    }

    /// Frees all that the exchange on `conn` has held.
    pub fn release(&mut self, conn: ConnId) {
        self.end_turn(conn);
        self.push_queries.remove(&conn);
        self.executor.release(Caller::Request(conn));
    }

    /// Hands an input to the client that owns its connection, if one does.
    pub fn route(&mut self, input: Input, io: &mut Io<'_>) {
        if let Some(input) = self.executor.offer(input, io) {
            self.commands.handle(self.executor.now, input, io);
        }
    }

    /// Does the work that is due. Returns true if a request may be able to go on.
    pub fn poll(&mut self, io: &mut Io<'_>) -> bool {
        let Engine { executor, commands, queries, .. } = self;
        let mut has_news = std::mem::take(&mut self.has_news);
        has_news |= commands.wake(executor.now, io);
        has_news |= executor.poll(io);

        let has_replayed = commands.poll(executor);
        let has_changed = queries.remove_stopped(executor, commands, io) || has_replayed;
        if has_changed && commands.is_loaded() && !self.is_shutting_down {
            queries.follow(executor, commands);
        }
        has_news || has_changed
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        timeout::first([
            self.executor.poll_timeout(),
            self.commands.poll_timeout(),
            self.queries.poll_timeout(&self.executor),
        ])
    }
}
