//! The node that holds a session's Kafka clients.

mod reader;
mod writer;

use trial_client::admin::{Admin, AdminConfig, CallError, CallId};
use trial_node::{ConnId, Endpoint, Input, Io, Node, Now, OpenError, Time};
use trial_query::{Instance, SchemaLink};
use trial_sorted::SortedMap;
use trial_streams::KnownSchemas;
use trial_wire::{ResponseKind, StrBytes};
use trial_workloads::{App, conn_of};

pub use reader::{Fetched, Reader};
use writer::Writer;

/// The `client.id` of a session's clients, and the name of its host.
pub const CLIENT_ID: &str = "trial-sql";

/// The way into a cluster.
#[derive(Clone, Debug)]
pub struct Access {
    /// Its addresses.
    pub bootstrap: Vec<Endpoint>,
    /// The instances of its schema registry, if it has one.
    pub registry: Vec<Endpoint>,
    /// The SASL properties of every client.
    pub login: SortedMap<String, String>,
}

impl Access {
    /// Returns the login with further client properties.
    pub fn properties(&self, more: &[(&str, &str)]) -> SortedMap<String, String> {
        let more = more.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        self.login.clone().into_iter().chain(more).collect()
    }
}

/// A session's clients. The session changes them between steps, and then sets `has_work`.
#[derive(Clone)]
pub struct Console {
    pub(crate) access: Access,
    pub(crate) admin: Admin,
    pub(crate) answers: SortedMap<CallId, Result<ResponseKind, CallError>>,
    pub(crate) writer: Writer,
    pub(crate) registry: SchemaLink,
    /// The consumer of the running SELECT or PRINT.
    pub(crate) reader: Option<Reader>,
    /// A reader to close in the next step.
    retired: Option<Reader>,
    /// The persistent queries, by application id.
    pub(crate) instances: SortedMap<String, Instance>,
    /// Asks for a step at once.
    pub(crate) has_work: bool,
}

impl Node for Console {
    type Config = Console;

    fn open(console: Console, _: &mut Io<'_>, _: Now) -> Result<Console, OpenError> {
        Ok(console)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match conn_of(&input) {
            Some(conn) => self.route(now, conn, input, io),
            None => self.wake(now, io),
        }
        if let Some(reader) = &mut self.reader {
            reader.resolve(&mut self.registry);
        }
        self.answers.extend(self.admin.answers());
    }

    fn poll_timeout(&self) -> Option<Time> {
        let reader = self.reader.as_ref().and_then(Reader::poll_timeout);
        let own = [
            self.has_work.then_some(Time::ZERO),
            self.admin.poll_timeout(),
            self.writer.poll_timeout(),
            self.registry.poll_timeout(),
            reader,
        ];
        self.instances.values().map(App::poll_timeout).chain(own).flatten().min()
    }
}

impl Console {
    /// Returns the instance of one of the session's own persistent queries.
    pub fn instance(&self, application: &str) -> Option<&Instance> {
        self.instances.get(application)
    }

    /// Returns the schemas of the records that its reader has handed out.
    pub fn schemas(&self) -> &KnownSchemas {
        self.registry.schemas()
    }

    /// Creates the clients.
    ///
    /// # Errors
    /// If the login is invalid.
    pub fn new(access: Access) -> Result<Console, OpenError> {
        let config = AdminConfig::from_properties(&access.login)?;
        Ok(Console {
            admin: Admin::new(config, client_id(), access.bootstrap.clone())?,
            answers: SortedMap::new(),
            writer: Writer::new(&access)?,
            registry: SchemaLink::new(access.registry.clone()),
            reader: None,
            retired: None,
            instances: SortedMap::new(),
            has_work: false,
            access,
        })
    }

    /// Replaces the instances with new ones, after a fault has closed their connections.
    pub fn restart_instances(&mut self) {
        self.instances.values_mut().for_each(|instance| *instance = instance.restarted());
    }

    pub(crate) fn retire_reader(&mut self) {
        self.retired = self.reader.take();
    }

    fn route(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) {
        if self.admin.owns(conn) {
            self.admin.handle(now, input, io);
        } else if self.writer.owns(conn) {
            self.writer.step(now, Some(input), io);
        } else if self.registry.owns(conn) {
            self.registry.step(now, Some(input), io);
        } else if let Some(reader) = self.reader.as_mut().filter(|reader| reader.owns(conn)) {
            reader.step(now, Some(input), io);
        } else if let Some(instance) = self.instances.values_mut().find(|instance| instance.owns(conn)) {
            instance.step(now, Some(input), io);
        } else {
            io.close(conn);
        }
    }

    fn wake(&mut self, now: Now, io: &mut Io<'_>) {
        self.has_work = false;
        if let Some(reader) = self.retired.take() {
            reader.close(io);
        }

        self.admin.poll(now, io);
        self.writer.step(now, None, io);
        self.registry.step(now, None, io);
        if let Some(reader) = &mut self.reader {
            reader.step(now, None, io);
        }
        for instance in self.instances.values_mut() {
            instance.step(now, None, io);
        }
    }
}

fn client_id() -> StrBytes {
    StrBytes::from_static_str(CLIENT_ID)
}
