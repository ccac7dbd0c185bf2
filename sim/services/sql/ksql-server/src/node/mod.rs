//! The server's process.
//!
//! Each step hands its input to a client or a connection, lets the engine work, lets every request go as far as it
//! can, and lets the engine send what they have asked for.

mod commands;
mod connection;
mod engine;
mod queries;

use trial_client::timeout;
use trial_node::{Behavior, ConnId, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time};
use trial_sorted::SortedMap;
use trial_sql_executor::Access;

pub(crate) use self::commands::{Applied, CommandTopic};
use self::connection::Connection;
pub(crate) use self::engine::{Engine, Event, OpenPushQuery};

/// The longest time between two looks at the deadlines of waiting requests.
const TICK: Span = Span::from_millis(100);
/// The time that queries get to commit when the process is told to end.
const SHUTDOWN_MAX: Span = Span::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct ServerConfig {
    pub host: String,
    pub access: Access,
    pub behavior: Behavior,
    /// The replication factor of the command topic.
    pub command_replicas: u16,
    /// The time after which the group of a terminated query is free.
    pub session_timeout: Span,
    pub service_id: String,
    /// The properties that every request starts with.
    pub defaults: SortedMap<String, String>,
}

#[derive(Clone)]
pub(crate) struct Server {
    pub engine: Engine,
    /// Those with a request or an open stream.
    connections: SortedMap<ConnId, Connection>,
    wake_at: Option<Time>,
    halt_at: Option<Time>,
}

impl Node for Server {
    type Config = ServerConfig;

    fn open(config: ServerConfig, _: &mut Io<'_>, _: Now) -> Result<Server, OpenError> {
        Ok(Server {
            engine: Engine::new(config)?,
            connections: SortedMap::new(),
            wake_at: None,
            halt_at: None,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.engine.executor.now = now;
        self.engine.events.clear();
        self.take(input, io);

        self.engine.poll(io);
        let mut open = self.connections.values().filter(|connection| connection.has_exchange()).count();
        self.connections.retain(|_, connection| connection.advance(&mut self.engine, &mut open, io));
        let has_news = self.engine.poll(io);

        let is_waited_for = self.connections.values().any(Connection::is_waiting);
        self.wake_at = is_waited_for.then(|| if has_news { now.mono } else { now.mono + TICK });
        if self.halt_at.is_some_and(|at| at <= now.mono || !self.engine.queries.is_any_stopping()) {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.engine.poll_timeout(), self.wake_at, self.halt_at])
    }
}

impl Server {
    fn take(&mut self, input: Input, io: &mut Io<'_>) {
        let now = self.engine.now();
        match input {
            Input::HttpRequest { conn, request } => {
                self.connections
                    .entry(conn)
                    .or_insert_with(|| Connection::new(conn))
                    .push(now.mono, *request);
            }
            Input::Closed { conn, .. } if self.connections.contains_key(&conn) => {
                self.connections.entry(conn).and_modify(|connection| connection.close(&mut self.engine));
            }
            // A Kafka client has the wrong port.
            Input::Request { conn, .. } => io.close(conn),
            Input::Signal(Signal::Terminate) => {
                self.halt_at.get_or_insert(now.mono + SHUTDOWN_MAX);
                self.engine.is_shutting_down = true;
                self.engine.queries.stop(&mut self.engine.executor);
            }
            _ => self.engine.route(input, io),
        }
    }
}
