//! The table of a run's hosts: each one's name, cluster and role.
//!
//! Nothing else relates a host to a node id or a role. Node ids repeat between clusters, and hosts of any role may
//! stand anywhere in the table.

use std::ops::Index;

use trial_node::NodeId;
use trial_sorted::SortedMap;

use crate::world::HostId;

/// A cluster's number within its world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterId(pub u32);

impl ClusterId {
    /// The cluster of a run that has only one.
    pub const FIRST: ClusterId = ClusterId(0);
}

/// The job of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A broker, a controller or both.
    Server(ServerRole),
    /// The client that creates the topics and takes the admin steps.
    Operator,
    /// A client of the scenario's workload with this index.
    Workload(usize),
    /// A process of the scenario's service with this index.
    Service(usize),
    /// The client that reads every topic again at the end.
    Auditor,
    /// The stand-in for all real clients.
    Outside,
    /// The instance of the user's application with this number. Its process is outside too.
    App(u32),
}

/// A host's place in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServerRole {
    /// Its `node.id`.
    pub node: NodeId,
    /// False for a dedicated controller.
    pub is_broker: bool,
    /// True if it votes in the metadata quorum.
    pub is_voter: bool,
}

/// One row of a [`HostTable`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostRow {
    /// The name by which faults and endpoints refer to the host.
    pub name: String,
    /// The cluster that it is part of or uses.
    pub cluster: ClusterId,
    /// Its job.
    pub role: Role,
}

impl HostRow {
    /// Returns the host's place in its cluster if it is a broker or controller.
    #[inline]
    pub fn server(&self) -> Option<ServerRole> {
        if let Role::Server(server) = self.role { Some(server) } else { None }
    }
}

/// All hosts of a run, in the order in which the engine got them.
#[derive(Clone, Debug, Default)]
pub struct HostTable {
    rows: Vec<HostRow>,
    servers: SortedMap<(ClusterId, NodeId), HostId>,
}

impl HostTable {
    /// Adds a host, and returns the id that an engine gives to its next one.
    ///
    /// # Panics
    /// If the cluster already has a server with this node id.
    pub fn add(&mut self, row: HostRow) -> HostId {
        let host = HostId(self.rows.len() as u32);
        if let Some(server) = row.server() {
            let taken = self.servers.insert((row.cluster, server.node), host);
            assert!(taken.is_none(), "two servers of one cluster have the id {}", server.node);
        }

        self.rows.push(row);
        host
    }

    /// Lists every host.
    pub fn all(&self) -> impl Iterator<Item = (HostId, &HostRow)> + Clone {
        (0..).map(HostId).zip(&self.rows)
    }

    /// Lists the hosts of a cluster, with its clients and services.
    pub fn of(&self, cluster: ClusterId) -> impl Iterator<Item = (HostId, &HostRow)> + Clone {
        self.all().filter(move |(_, row)| row.cluster == cluster)
    }

    /// Lists the brokers and controllers of a cluster, by node id.
    pub fn servers(&self, cluster: ClusterId) -> impl Iterator<Item = (HostId, ServerRole)> + Clone {
        let hosts = self.servers.range((cluster, NodeId(i32::MIN))..=(cluster, NodeId(i32::MAX)));
        hosts.filter_map(|(_, host)| Some((*host, self[*host].server()?)))
    }

    /// Returns the host of a cluster's node. [`NodeId::NONE`] has none.
    pub fn host_of(&self, cluster: ClusterId, node: NodeId) -> Option<HostId> {
        self.servers.get(&(cluster, node)).copied()
    }
}

impl Index<HostId> for HostTable {
    type Output = HostRow;

    #[inline]
    fn index(&self, host: HostId) -> &HostRow {
        &self.rows[host.0 as usize]
    }
}
