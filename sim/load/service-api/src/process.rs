//! Hides the type of a service's node, so that an engine runs all services as one kind of node.

use std::any::Any;
use std::sync::Arc;

use dyn_clone::DynClone;
use trial_node::{Input, Io, Node, Now, OpenError, Time};

/// The program on one of a service's hosts.
#[derive(Clone)]
pub struct Process {
    /// The host's name.
    pub host: String,
    /// The ports on which it listens.
    pub ports: Vec<u16>,
    /// The config with which each start opens its node.
    pub config: ServiceConfig,
}

impl Process {
    /// Runs a node of type `N` on `host`.
    pub fn new<N>(host: String, ports: Vec<u16>, config: N::Config) -> Process
    where
        N: Node + Send + 'static,
        N::Config: Send + Sync,
    {
        Process { host, ports, config: ServiceConfig(Arc::new(ConfigOf::<N>(config))) }
    }
}

/// The config of a [`ServiceNode`].
#[derive(Clone)]
pub struct ServiceConfig(Arc<dyn AnyConfig>);

/// The node of any service.
#[derive(Clone)]
pub struct ServiceNode(Box<dyn AnyNode>);

impl ServiceNode {
    /// Returns the node if it is an `N`.
    pub fn downcast<N: Node + 'static>(&self) -> Option<&N> {
        (&*self.0 as &dyn Any).downcast_ref()
    }
}

impl Node for ServiceNode {
    type Config = ServiceConfig;

    fn open(config: ServiceConfig, io: &mut Io<'_>, now: Now) -> Result<ServiceNode, OpenError> {
        config.0.open(io, now)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.0.step(now, input, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.0.deadline()
    }
}

trait AnyConfig: Send + Sync {
    fn open(&self, io: &mut Io<'_>, now: Now) -> Result<ServiceNode, OpenError>;
}

struct ConfigOf<N: Node>(N::Config);

impl<N> AnyConfig for ConfigOf<N>
where
    N: Node + Send + 'static,
    N::Config: Send + Sync,
{
    fn open(&self, io: &mut Io<'_>, now: Now) -> Result<ServiceNode, OpenError> {
        Ok(ServiceNode(Box::new(N::open(self.0.clone(), io, now)?)))
    }
}

/// The part of [`Node`] that a trait object can have.
trait AnyNode: Any + DynClone + Send {
    fn step(&mut self, now: Now, input: Input, io: &mut Io<'_>);
    fn deadline(&self) -> Option<Time>;
}

dyn_clone::clone_trait_object!(AnyNode);

impl<N: Node + Send + 'static> AnyNode for N {
    fn step(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.handle(now, input, io);
    }

    fn deadline(&self) -> Option<Time> {
        self.poll_timeout()
    }
}
