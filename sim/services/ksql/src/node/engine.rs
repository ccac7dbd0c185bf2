//! The clients, definitions and queries that all requests share. Requests give it work, and it does the I/O.

use trial_client::admin::AdminConfig;
use trial_client::producer::{Producer, ProducerConfig};
use trial_node::{ConnId, Input, Io, Now, OpenError, Time};
use trial_prompt::{Command, Reader};
use trial_query::SchemaLink;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_workloads::App;

use super::queries::Queries;
use super::{Cluster, CommandTopic, ServerConfig, Writer};

/// Settings under which a row is sent at once, and fails within the server's patience.
const PRODUCER: [(&str, &str); 3] =
    [("linger.ms", "0"), ("request.timeout.ms", "15000"), ("delivery.timeout.ms", "30000")];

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
    pub host: String,
    pub config: ServerConfig,
    /// The time of the current step.
    pub now: Now,
    pub cluster: Cluster,
    pub writer: Writer,
    pub registry: SchemaLink,
    pub commands: CommandTopic,
    pub queries: Queries,
    /// The consumers of SELECT and PRINT, by the connection of the request.
    pub readers: SortedMap<ConnId, Reader>,
    /// A push query ends when it finds its entry gone.
    pub push_queries: SortedMap<ConnId, OpenPushQuery>,
    /// The events of the last step.
    pub events: Vec<Event>,
    pub is_shutting_down: bool,
    /// The request whose turn it is to change definitions.
    changing: Option<ConnId>,
    retired_readers: Vec<Reader>,
    statements: i64,
    /// True if a request may be able to go on.
    has_news: bool,
}

impl Engine {
    pub fn new(config: ServerConfig, now: Now) -> Result<Engine, OpenError> {
        let ServerConfig { host, access, behavior, .. } = &config;
        let client_id = |client: &str| StrBytes::from_string(format!("{host}-{client}"));

        let mut admin = AdminConfig::from_properties(&access.login)?;
        admin.network.set_behavior(*behavior);
        let mut producer = ProducerConfig::from_properties(&access.properties(&PRODUCER))?;
        producer.network.set_behavior(*behavior);

        Ok(Engine {
            host: host.clone(),
            now,
            cluster: Cluster::new(admin, client_id("admin"), access)?,
            writer: Writer::new(Producer::new(producer, client_id("writer"), access.bootstrap.clone())?),
            registry: SchemaLink::new(access.registry.clone()),
            commands: CommandTopic::new(config.command_replicas),
            queries: Queries::default(),
            readers: SortedMap::new(),
            push_queries: SortedMap::new(),
            events: Vec::new(),
            is_shutting_down: false,
            changing: None,
            retired_readers: Vec::new(),
            statements: 0,
            has_news: false,
            config,
        })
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
        self.retired_readers.extend(closed.iter().filter_map(|(conn, _)| self.readers.remove(conn)));
        self.has_news |= !closed.is_empty();
        !closed.is_empty()
    }

    /// Frees all that the exchange on `conn` has held.
    pub fn release(&mut self, conn: ConnId) {
        self.end_turn(conn);
        self.writer.forget(conn);
        self.push_queries.remove(&conn);
        self.retired_readers.extend(self.readers.remove(&conn));
    }

    /// Hands an input to the client that owns its connection.
    pub fn route(&mut self, conn: ConnId, input: Input, io: &mut Io<'_>) {
        let now = self.now;
        let mut readers = self.commands.reader.iter_mut().chain(self.readers.values_mut());
        if let Some(instance) = self.queries.owner(conn) {
            instance.step(now, Some(input), io);
        } else if let Some(reader) = readers.find(|reader| reader.owns(conn)) {
            reader.step(now, Some(input), io);
        } else if self.cluster.admin.owns(conn) {
            self.cluster.admin.handle(now, input, io);
        } else if self.writer.owns(conn) {
            self.writer.handle(now, conn, input, io);
        } else if self.registry.owns(conn) {
            self.registry.step(now, Some(input), io);
        }
    }

    /// Does the work that is due. Returns true if a request may be able to go on.
    pub fn poll(&mut self, io: &mut Io<'_>) -> bool {
        let now = self.now;
        let is_due = |at: Option<Time>| at.is_some_and(|at| at <= now.mono);
        let mut has_news = std::mem::take(&mut self.has_news);

        self.retired_readers.drain(..).for_each(|reader| reader.close(io));
        for reader in self.commands.reader.iter_mut().chain(self.readers.values_mut()) {
            if is_due(reader.poll_timeout()) {
                reader.step(now, None, io);
                has_news = true;
            }
        }
        if is_due(self.registry.poll_timeout()) {
            self.registry.step(now, None, io);
            has_news = true;
        }
        self.readers.values_mut().for_each(|reader| reader.resolve(&mut self.registry));
        has_news |= self.writer.poll(now, io);
        has_news |= self.cluster.poll(now, io);

        let has_replayed = self.commands.poll(now, &mut self.cluster, &self.config.access);
        let has_changed = self.queries.poll(now, &self.commands, io) || has_replayed;
        if has_changed && self.commands.is_loaded() && !self.is_shutting_down {
            self.queries.follow(now, &self.commands, &self.config);
        }
        has_news || has_changed
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let own = [
            self.cluster.admin.poll_timeout(),
            self.writer.poll_timeout(),
            self.registry.poll_timeout(),
            self.commands.poll_timeout(),
            self.queries.poll_timeout(),
        ];
        self.readers.values().map(Reader::poll_timeout).chain(own).flatten().min()
    }
}
