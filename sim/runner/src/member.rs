//! The node type of a scenario run: either a broker or a client.

use trial_broker::{Broker, BrokerConfig};
use trial_node::{Input, Io, Node, Now, OpenError, Time};
use trial_query::{QueryNode, QueryNodeConfig};
use trial_workloads::{ClientConfig, ClientNode};

/// A broker or a client.
#[derive(Clone, Debug)]
pub enum Member {
    /// A broker, with its controller.
    Broker(Box<Broker>),
    /// A client process.
    Client(Box<ClientNode>),
    /// A process that runs or asks queries.
    Query(Box<QueryNode>),
}

/// The config for opening a [`Member`].
#[derive(Clone, Debug)]
pub enum MemberConfig {
    /// A broker config.
    Broker(BrokerConfig),
    /// A client config.
    Client(ClientConfig),
    /// The config of a process that runs or asks queries.
    Query(QueryNodeConfig),
}

impl MemberConfig {
    /// Returns the ports on which the node listens.
    pub(crate) fn ports(&self) -> Vec<u16> {
        match self {
            MemberConfig::Broker(config) => BrokerConfig::ports(&config.properties),
            MemberConfig::Client(_) => Vec::new(),
            MemberConfig::Query(_) => vec![trial_query::QUERY_PORT],
        }
    }
}

impl Node for Member {
    type Config = MemberConfig;

    fn open(config: MemberConfig, io: &mut Io<'_>, now: Now) -> Result<Self, OpenError> {
        Ok(match config {
            MemberConfig::Broker(config) => Member::Broker(Box::new(Broker::open(config, io, now)?)),
            MemberConfig::Client(config) => Member::Client(Box::new(ClientNode::open(config, io, now)?)),
            MemberConfig::Query(config) => Member::Query(Box::new(QueryNode::open(config, io, now)?)),
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match self {
            Member::Broker(node) => node.handle(now, input, io),
            Member::Client(node) => node.handle(now, input, io),
            Member::Query(node) => node.handle(now, input, io),
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        match self {
            Member::Broker(node) => node.poll_timeout(),
            Member::Client(node) => node.poll_timeout(),
            Member::Query(node) => node.poll_timeout(),
        }
    }
}
