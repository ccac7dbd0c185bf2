//! The server's process.
//!
//! Each step hands its input to a client or a connection, lets the engine work, lets every request go as far as it
//! can, and lets the engine send what they have asked for.

mod cluster;
mod commands;
mod connection;
mod engine;
mod queries;
mod writer;

use trial_client::timeout;
use trial_node::{Behavior, ConnId, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time};
use trial_prompt::{Access, query_settings};
use trial_query::Settings;
use trial_sorted::SortedMap;

pub(crate) use self::cluster::{Calls, Cluster, LogEnd, Offsets};
pub(crate) use self::commands::{Applied, CommandTopic};
use self::connection::Connection;
pub(crate) use self::engine::{Engine, Event, OpenPushQuery};
pub(crate) use self::writer::{Ticket, Writer};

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
}

impl ServerConfig {
    /// Returns the settings of a query whose statement has these properties.
    pub fn settings(&self, properties: &SortedMap<String, String>) -> Result<Settings, OpenError> {
        let session_ms = self.session_timeout.as_millis();
        let own = [
            // A static member takes its own place after a crash, instead of waiting for its old session to end.
            ("main.consumer.group.instance.id", "query".to_owned()),
            ("session.timeout.ms", session_ms.to_string()),
            ("heartbeat.interval.ms", (session_ms / 3).min(3_000).to_string()),
        ];
        let own = own.map(|(name, value)| (name.to_owned(), value));
        query_settings(&self.access, own.into_iter().chain(properties.clone()))
    }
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

    fn open(config: ServerConfig, _: &mut Io<'_>, now: Now) -> Result<Server, OpenError> {
        Ok(Server {
            engine: Engine::new(config, now)?,
            connections: SortedMap::new(),
            wake_at: None,
            halt_at: None,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.engine.now = now;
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
        let now = self.engine.now;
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
            Input::Connected { conn }
            | Input::Closed { conn, .. }
            | Input::Response { conn, .. }
            | Input::HttpResponse { conn, .. } => self.engine.route(conn, input, io),
            // A Kafka client has the wrong port.
            Input::Request { conn, .. } => io.close(conn),
            Input::Signal(Signal::Terminate) => {
                self.halt_at.get_or_insert(now.mono + SHUTDOWN_MAX);
                self.engine.is_shutting_down = true;
                self.engine.queries.stop(now);
            }
            _ => {}
        }
    }
}
