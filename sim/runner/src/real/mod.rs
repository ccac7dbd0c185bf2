//! Runs a scenario whose servers are real processes.
//!
//! The world still runs the clients, the network and the faults, but only as fast as the servers' clock. A survey tells
//! the state of the cluster, and only [some properties](trial_checkers::Insight) are judged.
//!
//! [`fit`] says beforehand whether a scenario can run there, which needs no process and no download.

mod bridge;
mod choice;
mod fit;
mod gates;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_faults::{Fault, ResolvedFault};
use trial_node::{NodeId, Time};
use trial_world::servers::{REPLICATION_PORT, RealServers};
use trial_world::{Abilities, ClusterId, RunEnd};

use self::bridge::Bridge;
pub use self::choice::{KafkaChoice, simulated_version};
pub use self::fit::{CAN_PRELOAD, CLIENT_FAULTS, Fitting, Unfit, fit, insight, is_passed_on};
pub use self::gates::{Gates, Layout, Rehearsal};
use crate::run::{AnyRun, RunError};

/// The real servers of a run.
#[derive(Clone, Debug)]
pub struct RealRun {
    /// The processes of each cluster.
    pub servers: Vec<Arc<Mutex<dyn RealServers>>>,
    /// The states that faults and admin steps wait for.
    pub gates: Gates,
    /// True if the seed decides what the servers do, so that the run has a trace hash and the checkers see their steps.
    pub repeats: bool,
}

impl RealRun {
    pub(crate) fn servers(&self, cluster: ClusterId) -> MutexGuard<'_, dyn RealServers + 'static> {
        self.servers[cluster.0 as usize].lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AnyRun {
    /// Gives the servers' hosts to real processes, before the run begins.
    pub(crate) fn use_real_servers(&mut self, real: RealRun) {
        for cluster in self.watch.cluster_ids() {
            let servers = Vec::from_iter(self.watch.hosts.servers(cluster).map(|(host, _)| host));
            servers.iter().for_each(|host| self.world.core(*host).ports.push(REPLICATION_PORT));
            let programs = self
                .watch
                .hosts
                .of(cluster)
                .filter(|(_, row)| real.servers(cluster).program(&row.name).is_some());
            let programs = Vec::from_iter(programs.map(|(host, _)| host));

            let world = self.world.as_world().expect("real servers have the world as their network");
            servers.iter().chain(&programs).for_each(|host| world.move_outside(*host));
            self.watch.of_mut(cluster).watch_real_servers(real.repeats, programs);
        }

        self.abilities = Abilities { name: trial_run_record::REAL_ENGINE, models_costs: false, aims: true };

        // Harm depends on timing, which differs from the simulator's.
        self.demands_violations = false;
        self.real = Some(real);
    }

    /// Runs the engine as [`Engine::run_until`](trial_world::Engine::run_until) does.
    pub(crate) fn run_engine(&mut self, until: Time) -> Result<RunEnd, RunError> {
        let seed = self.seed;
        if let Some(mut bridge) = self.bridge() {
            return bridge.run_until(until).map_err(RunError::Servers);
        }
        self.world.run_until(until, &mut self.watch).map_err(|error| RunError::World { seed, error })
    }

    /// Injects or heals a fault on the disks of real servers. Returns true if it found something to strike there.
    pub(crate) fn set_real_disks(
        &mut self,
        fault: &ResolvedFault,
        is_active: bool,
    ) -> Result<bool, RunError> {
        let nodes = self.real_disks(fault);
        let Some(mut bridge) = self.bridge() else { return Ok(false) };

        // A power loss or a start of the same instant comes first.
        bridge.hand_over().map_err(RunError::Servers)?;
        let mut has_struck = false;
        for (cluster, node) in nodes {
            let servers = &mut bridge.servers[cluster.0 as usize];
            if is_active {
                has_struck |= servers.inject(node, &fault.untargeted()).map_err(RunError::Servers)?;
            } else {
                servers.heal(node, &fault.untargeted()).map_err(RunError::Servers)?;
            }
        }
        Ok(has_struck)
    }

    /// Returns true if a fault has met an operation on the disk of a real server.
    pub(crate) fn has_acted_on_real_disk(&self, fault: &ResolvedFault) -> bool {
        let Some(real) = &self.real else { return false };
        self.real_disks(fault)
            .into_iter()
            .any(|(cluster, node)| real.servers(cluster).has_acted(node, &fault.untargeted()))
    }

    /// Has the checkers compare the segment files of each partition's replicas. The run cannot go on afterwards.
    pub(crate) fn compare_segments(&mut self) -> Result<(), RunError> {
        let Some(real) = self.real.as_ref().filter(|it| it.servers(ClusterId::FIRST).has_segments()) else {
            return Ok(());
        };
        let now = self.world.now();
        self.watch
            .clusters
            .iter_mut()
            .try_for_each(|it| it.compare_segments(now, &mut *real.servers(it.id)))
            .map_err(RunError::Servers)
    }

    fn real_disks(&self, fault: &ResolvedFault) -> Vec<(ClusterId, NodeId)> {
        let (Fault::Disk { on, .. } | Fault::FsyncStall(on)) = fault else { return Vec::new() };
        let rows = on.names().iter().filter_map(|name| Some(&self.watch.hosts[self.world.find(name)?]));
        rows.filter_map(|row| Some((row.cluster, row.server()?.node))).collect()
    }

    fn bridge(&mut self) -> Option<Bridge<'_>> {
        let real = self.real.as_ref()?;
        let servers = self.watch.cluster_ids().map(|cluster| real.servers(cluster)).collect();
        Some(Bridge { servers, world: self.world.as_world()?, watch: &mut self.watch })
    }
}
