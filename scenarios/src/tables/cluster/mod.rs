//! Lays out a cluster's servers: the brokers, then the dedicated controllers. Server `i` has node id `i + 1`.

use crate::model::Cluster;

impl Cluster {
    /// The most dedicated controllers that a cluster may have.
    pub const CONTROLLERS_MAX: u32 = 9;

    /// The number of brokers and dedicated controllers.
    pub fn servers(&self) -> u32 {
        self.nodes + self.controllers
    }

    /// A server's host name.
    pub fn host_name(&self, server: u32) -> String {
        match server.checked_sub(self.nodes) {
            None => format!("broker-{}", server + 1),
            Some(controller) => format!("controller-{}", controller + 1),
        }
    }

    /// The servers that vote in the metadata quorum.
    pub fn voters(&self) -> impl Iterator<Item = u32> + use<> {
        let combined = self.combined.unwrap_or(if self.controllers == 0 { self.nodes } else { 0 });
        (0..combined).chain(self.nodes..self.servers())
    }

    /// A server's rack, if it has one.
    pub fn rack(&self, server: u32) -> Option<&String> {
        match server.checked_sub(self.nodes) {
            None => self.racks.get(server as usize),
            Some(controller) if self.controller_racks.is_empty() => {
                let distinct =
                    self.racks.iter().enumerate().filter(|(i, rack)| !self.racks[..*i].contains(rack));
                distinct.map(|(_, rack)| rack).cycle().nth(controller as usize)
            }
            Some(controller) => self.controller_racks.get(controller as usize),
        }
    }

    /// The racks of all servers, with repetitions.
    pub fn all_racks(&self) -> Vec<String> {
        [&self.racks[..], &self.controller_racks].concat()
    }

    /// Returns the key that makes the quorum impossible, with an error message.
    pub(crate) fn wrong_quorum(&self) -> Option<(&'static str, String)> {
        let Cluster { nodes, controllers, .. } = *self;
        if controllers > Cluster::CONTROLLERS_MAX {
            let most = Cluster::CONTROLLERS_MAX;
            return Some(("controllers", format!("controllers = {controllers}: must be from 0 to {most}")));
        }
        let least = u32::from(controllers == 0);
        if let Some(combined) = self.combined.filter(|combined| !(least..=nodes).contains(combined)) {
            return Some(("combined", format!("combined = {combined}: must be from {least} to {nodes}")));
        }
        let racks = self.controller_racks.len();
        let what = format!("controller_racks: got {racks} for {controllers} controllers; list one for each");
        (racks != 0 && racks != controllers as usize).then_some(("controller_racks", what))
    }
}
