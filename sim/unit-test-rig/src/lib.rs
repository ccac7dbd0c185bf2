//! Runs a service's nodes beside a simulated broker, for the service's unit tests.
//!
//! ```text
//! let mut rig = Rig::new();
//! rig.start::<Shop>("shop", &[8080], ShopConfig { bootstrap: rig.bootstrap() });
//! assert_eq!(rig.json("shop", "POST /orders", json!("tea")), (200, json!({ "id": 1 })));
//! rig.crash("shop");
//! rig.restart("shop");
//! assert_eq!(rig.values("orders"), ["tea"]);
//! ```
//!
//! Each method runs the world until it has its result, and panics if none comes. The rig has no scenario and no
//! checker. Only `[dev-dependencies]` may name it, since it rests on an engine.

mod http;
mod kafka;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;

use trial_node::{ConnId, Endpoint, HaltReason, Input, Node, Now, Signal, Span, Time};
use trial_service_api::{Process, ServiceNode};
use trial_world::{
    Engine, HostControl, HostId, HostSpec, Lifecycle, MachineProfile, Observer, Step, World, WorldConfig,
};

pub use self::http::{json_of, request};

/// The host of the first cluster's only broker.
pub const BROKER: &str = "broker";

/// The simulated time after which a wait fails its test. It is above the clients' default timeouts.
const PATIENCE: Span = Span::from_secs(180);
/// The time between two checks of a condition.
const TICK: Span = Span::from_millis(5);

/// A world with one or more clusters, each of a single broker. Topics therefore need a replication factor of 1.
pub struct Rig {
    world: World<ServiceNode>,
    /// The host from which the test's requests come.
    client: HostId,
    /// The inputs for that host that the test has not taken yet.
    inbox: Vec<Input>,
    /// The broker of the cluster in use.
    broker: String,
    listeners: Vec<Endpoint>,
    halts: Halts,
}

impl Default for Rig {
    fn default() -> Rig {
        Rig::new()
    }
}

impl Rig {
    /// Starts a cluster on the host [`BROKER`].
    pub fn new() -> Rig {
        Rig::with(&[])
    }

    /// Like [`Rig::new`], with these broker configs.
    pub fn with(configs: &[(&str, &str)]) -> Rig {
        let mut world = World::new(WorldConfig::new(1));
        let mut rig = Rig {
            client: world.add_outside("test"),
            world,
            inbox: Vec::new(),
            broker: String::new(),
            listeners: Vec::new(),
            halts: Halts(Vec::new()),
        };
        rig.add_cluster(BROKER, configs);
        rig
    }

    /// Adds a host, and starts a node on it. HTTP requests go to the first of its ports.
    pub fn start<N>(&mut self, host: &str, ports: &[u16], config: N::Config)
    where
        N: Node + Send + 'static,
        N::Config: Send + Sync,
    {
        self.start_process(Process::new::<N>(host.to_owned(), ports.to_vec(), config));
    }

    /// Like [`Rig::start`], for a process that a deployment has made.
    pub fn start_process(&mut self, Process { host, ports, config }: Process) {
        self.listeners.extend(ports.first().map(|port| Endpoint::new(host.clone(), *port)));
        let id =
            self.world.add_host(HostSpec { name: host, ports, profile: MachineProfile::default(), config });
        self.world.start(id, &mut self.halts);
    }

    /// Returns the node that runs on a host.
    pub fn node<N: Node + 'static>(&self, host: &str) -> &N {
        let node = self.world.node(self.id(host)).and_then(ServiceNode::downcast);
        node.unwrap_or_else(|| panic!("{host} runs no such node; its last halt: {:?}", self.halt(host)))
    }

    /// Returns the reason why a host's node last stopped by itself.
    pub fn halt(&self, host: &str) -> Option<&HaltReason> {
        self.halts.0.iter().rfind(|(id, _)| *id == self.id(host)).map(|(_, reason)| reason)
    }

    /// Sends SIGKILL.
    pub fn crash(&mut self, host: &str) {
        self.world.kill(self.id(host), &mut self.halts);
    }

    /// Cuts the power, so that writes that were not synced may be lost.
    pub fn power_off(&mut self, host: &str) {
        self.world.power_off(self.id(host), &mut self.halts);
    }

    /// Sends SIGTERM, and waits for the process to end.
    pub fn stop(&mut self, host: &str) {
        let id = self.id(host);
        self.world.signal(id, Signal::Terminate, &mut self.halts);
        self.until("the process to end", |rig| rig.world.node(id).is_none());
    }

    /// Starts a host's node again on its old disk. A node that still runs crashes first.
    pub fn restart(&mut self, host: &str) {
        self.crash(host);
        self.world.start(self.id(host), &mut self.halts);
    }

    /// Sends SIGSTOP.
    pub fn pause(&mut self, host: &str) {
        self.world.pause(self.id(host), &mut self.halts);
    }

    /// Sends SIGCONT.
    pub fn resume(&mut self, host: &str) {
        self.world.resume(self.id(host), &mut self.halts);
    }

    /// Reads the simulated clocks.
    pub fn now(&self) -> Now {
        self.world.clocks(self.client)
    }

    /// Lets simulated time pass.
    pub fn advance(&mut self, span: Span) {
        self.world.run_until(self.world.now() + span, &mut self.halts).expect("the nodes obey the engine");
        self.inbox.extend(self.world.arrivals().into_iter().map(|arrival| arrival.input));
    }

    /// Lets time pass until `is_done`. `what` completes "waited for" in the message of a failure.
    #[track_caller]
    pub fn until(&mut self, what: &str, mut is_done: impl FnMut(&mut Rig) -> bool) {
        let deadline = self.world.now() + PATIENCE;
        while !is_done(self) {
            assert!(self.world.now() < deadline, "waited {PATIENCE} for {what}; halts: {:?}", self.halts.0);
            self.advance(TICK);
        }
    }

    /// Opens a connection to a host's first port.
    pub fn connect(&mut self, host: &str) -> ConnId {
        let listener =
            self.listeners.iter().find(|it| it.host.as_str() == host).expect("the host has a port");
        self.world.outside_connect(self.client, listener).expect("the test's host is up")
    }

    /// Closes a connection.
    pub fn hang_up(&mut self, conn: ConnId) {
        self.world.outside_close(self.client, conn);
    }

    /// Waits for the next response on a connection, or for its end.
    fn next_input(&mut self, conn: ConnId) -> Input {
        self.until("a response", |rig| rig.find_input(conn).is_some());
        self.inbox.remove(self.find_input(conn).expect("it has arrived"))
    }

    fn find_input(&self, wanted: ConnId) -> Option<usize> {
        self.inbox.iter().position(|input| match input {
            Input::Response { conn, .. } | Input::HttpResponse { conn, .. } | Input::Closed { conn, .. } => {
                *conn == wanted
            }
            _ => false,
        })
    }

    fn id(&self, host: &str) -> HostId {
        self.world.find(host).unwrap_or_else(|| panic!("there is no host {host}"))
    }
}

/// Notes the nodes that stop by themselves.
struct Halts(Vec<(HostId, HaltReason)>);

impl Observer<ServiceNode> for Halts {
    fn step(&mut self, _: Step<'_, ServiceNode>) -> ControlFlow<()> {
        ControlFlow::Continue(())
    }

    fn lifecycle(&mut self, _: Time, host: HostId, event: &Lifecycle) {
        match event {
            Lifecycle::OpenFailed(error) => panic!("a node did not open: {error}"),
            Lifecycle::Halted(reason) => self.0.push((host, reason.clone())),
            _ => {}
        }
    }
}
