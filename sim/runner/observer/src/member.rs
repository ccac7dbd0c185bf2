//! The node type of a scenario run: a broker, a client or a process of a service.

use trial_broker::{Broker, BrokerConfig};
use trial_node::{Input, Io, Node, Now, Opaque, OpenError, Time};
use trial_service_api::{ServiceConfig, ServiceNode};
use trial_workloads::{ClientConfig, ClientNode};

/// The node on one host.
#[derive(Clone)]
pub enum Member {
    /// A broker, with its controller.
    Broker(Opaque<Broker>),
    /// A client process.
    Client(Opaque<ClientNode>),
    /// A process of any service.
    Service(ServiceNode),
}

/// The config for opening a [`Member`].
#[derive(Clone)]
pub enum MemberConfig {
    /// A broker config.
    Broker(Box<BrokerConfig>),
    /// A client config.
    Client(ClientConfig),
    /// The config of such a process.
    Service(ServiceConfig),
}

impl Member {
    /// Returns the node if it is a broker or controller.
    pub fn broker(&self) -> Option<&Broker> {
        if let Member::Broker(broker) = self { Some(broker) } else { None }
    }

    /// Returns the node if it is a client.
    pub fn client(&self) -> Option<&ClientNode> {
        if let Member::Client(client) = self { Some(client) } else { None }
    }

    /// Returns the node if it is a service's.
    pub fn service(&self) -> Option<&ServiceNode> {
        if let Member::Service(node) = self { Some(node) } else { None }
    }
}

impl Node for Member {
    type Config = MemberConfig;

    fn open(config: MemberConfig, io: &mut Io<'_>, now: Now) -> Result<Self, OpenError> {
        Ok(match config {
            MemberConfig::Broker(config) => Member::Broker(Opaque::new(Broker::open(*config, io, now)?)),
            MemberConfig::Client(config) => Member::Client(Opaque::new(ClientNode::open(config, io, now)?)),
            MemberConfig::Service(config) => Member::Service(ServiceNode::open(config, io, now)?),
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match self {
            Member::Broker(node) => node.handle(now, input, io),
            Member::Client(node) => node.handle(now, input, io),
            Member::Service(node) => node.handle(now, input, io),
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        match self {
            Member::Broker(node) => node.poll_timeout(),
            Member::Client(node) => node.poll_timeout(),
            Member::Service(node) => node.poll_timeout(),
        }
    }
}
