//! The processes of a scenario's queries.

use trial_node::{DiskError, HaltReason, Input, Io, Node, Now, OpenError, Signal, Time};
use trial_workloads::{App, conn_of};

use crate::pull::{self, PullClient};
use crate::{Instance, InstanceConfig, PullConfig, PullStats, state_directory};

/// The port on which servers answer pull queries.
pub const QUERY_PORT: u16 = 8088;

/// The configuration of a [`QueryNode`].
#[derive(Clone, Debug)]
pub enum QueryNodeConfig {
    /// A process that runs instances.
    Server(ServerConfig),
    /// A process that sends a pull query.
    Pull(PullConfig),
}

/// A process with one instance of each of several applications, like a ksqlDB server.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The instances.
    pub instances: Vec<InstanceConfig>,
    /// The time at which they start.
    pub start_at: Time,
    /// The time at which they shut down cleanly.
    pub stop_at: Option<Time>,
    /// False if each start finds an empty disk.
    pub keep_state: bool,
}

/// A server or a client of queries.
#[derive(Clone)]
pub struct QueryNode(Process);

#[derive(Clone)]
enum Process {
    Server(Server),
    Pull(Box<PullClient>),
}

#[derive(Clone)]
struct Server {
    instances: Vec<Instance>,
    start_at: Time,
    stop_at: Option<Time>,
    terminating: bool,
}

impl QueryNode {
    /// Returns a server's instances.
    pub fn instances(&self) -> &[Instance] {
        match &self.0 {
            Process::Server(server) => &server.instances,
            Process::Pull(_) => &[],
        }
    }

    /// Returns a client's results.
    pub fn pulls(&self) -> Option<&PullStats> {
        match &self.0 {
            Process::Server(_) => None,
            Process::Pull(client) => Some(&client.stats),
        }
    }
}

impl Node for QueryNode {
    type Config = QueryNodeConfig;

    fn open(config: QueryNodeConfig, io: &mut Io<'_>, _now: Now) -> Result<QueryNode, OpenError> {
        Ok(QueryNode(match config {
            QueryNodeConfig::Server(config) => Process::Server(Server::open(config, io)?),
            QueryNodeConfig::Pull(config) => Process::Pull(Box::new(PullClient::new(config))),
        }))
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match &mut self.0 {
            Process::Server(server) => server.handle(now, input, io),
            Process::Pull(_) if matches!(input, Input::Signal(Signal::Terminate)) => {
                io.halt(HaltReason::Shutdown)
            }
            Process::Pull(client) => client.handle(now, &input, io),
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        match &self.0 {
            Process::Server(Server { instances, start_at, stop_at, .. }) => instances
                .iter()
                .filter_map(App::poll_timeout)
                .chain(*stop_at)
                .min()
                .map(|at| at.max(*start_at)),
            Process::Pull(client) => client.poll_timeout(),
        }
    }
}

impl Server {
    fn open(config: ServerConfig, io: &mut Io<'_>) -> Result<Server, OpenError> {
        let ServerConfig { instances, start_at, stop_at, keep_state } = config;
        if !keep_state {
            match io.disk.remove(state_directory::ROOT) {
                Ok(()) | Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let instances = instances.into_iter().map(Instance::new).collect::<Result<_, _>>()?;
        Ok(Server { instances, start_at, stop_at, terminating: false })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.instances.iter_mut().for_each(|instance| instance.journal.clear());
        match input {
            Input::Signal(Signal::Terminate) => {
                (self.terminating, self.start_at, self.stop_at) = (true, Time::ZERO, Some(now.mono));
            }
            Input::Timeout => self.wake(now, io),
            Input::HttpRequest { conn, request } => {
                io.http_respond(conn, pull::respond(&self.instances, &request))
            }
            // A Kafka client has the wrong port.
            Input::Request { conn, .. } => io.close(conn),
            input => {
                let owner =
                    conn_of(&input).and_then(|conn| self.instances.iter_mut().find(|it| it.owns(conn)));
                if let Some(instance) = owner {
                    instance.step(now, Some(input), io);
                }
            }
        }
        if self.terminating && self.instances.iter().all(App::is_stopped) {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn wake(&mut self, now: Now, io: &mut Io<'_>) {
        let stops = self.stop_at.take_if(|at| *at <= now.mono).is_some();
        for instance in &mut self.instances {
            if stops {
                instance.stop(now);
            }
            if instance.poll_timeout().is_some_and(|at| at.max(self.start_at) <= now.mono) {
                instance.step(now, None, io);
            }
        }
    }
}
