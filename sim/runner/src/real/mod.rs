//! Runs a scenario whose servers are real processes.
//!
//! The world still runs the clients, the network and the faults, but only as fast as the servers' clock. A survey tells
//! the state of the cluster, and only [some properties](trial_checkers::Insight) are judged.

mod gates;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_faults::{Fault, ResolvedFault};
use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, Endpoint, Message, NodeId, Time};
use trial_observer::{Member, RunObserver};
use trial_sockets::servers::{Network, REPLICATION_PORT, RealServers, ServerError, Sighting};
use trial_wire::StrBytes;
use trial_world::{Abilities, ClusterId, Engine, HostControl, HostId, Lifecycle, Platform, RunEnd, World};

pub use gates::{Gates, Rehearsal};

use crate::run::{AnyRun, RunError};

/// The real servers of a run.
#[derive(Clone, Debug)]
pub struct RealRun {
    /// The processes.
    pub servers: Arc<Mutex<dyn RealServers>>,
    /// The states that faults and admin steps wait for.
    pub gates: Gates,
    /// True if the seed decides what the servers do, so that the run has a trace hash and the checkers see their steps.
    pub repeats: bool,
}

impl RealRun {
    pub(crate) fn servers(&self) -> MutexGuard<'_, dyn RealServers + 'static> {
        self.servers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Joins the servers to their hosts.
struct Bridge<'a> {
    world: &'a mut World<Member>,
    watch: &'a mut RunObserver,
}

impl AnyRun {
    /// Gives the servers' hosts to real processes, before the run begins.
    pub(crate) fn use_real_servers(&mut self, real: RealRun) {
        for (host, _) in self.watch.hosts.servers(ClusterId::FIRST) {
            self.world.core(host).ports.push(REPLICATION_PORT);
            self.world.as_world().expect("real servers have the world as their network").move_outside(host);
        }
        self.abilities = Abilities { name: trial_run_record::REAL_ENGINE, models_costs: false, aims: true };
        self.watch.first_mut().watch_real_servers(real.repeats);
        // Harm depends on timing, which differs from the simulator's.
        self.demands_violations = false;
        self.real = Some(real);
    }

    /// Runs the engine as [`Engine::run_until`] does.
    pub(crate) fn run_engine(&mut self, until: Time) -> Result<RunEnd, RunError> {
        let seed = self.seed;
        if let Some((mut servers, mut bridge)) = self.bridge() {
            return bridge.run_until(&mut *servers, until).map_err(RunError::Servers);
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
        let Some((mut servers, mut bridge)) = self.bridge() else { return Ok(false) };

        // A power loss or a start of the same instant comes first.
        bridge.hand_over(&mut *servers).map_err(RunError::Servers)?;
        let mut has_struck = false;
        for node in nodes {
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
        self.real_disks(fault).into_iter().any(|node| real.servers().has_acted(node, &fault.untargeted()))
    }

    /// Has the checkers compare the segment files of each partition's replicas. The run cannot go on afterwards.
    pub(crate) fn compare_segments(&mut self) -> Result<(), RunError> {
        let Some(mut servers) = self.real.as_ref().map(RealRun::servers).filter(|it| it.has_segments())
        else {
            return Ok(());
        };
        self.watch.first_mut().compare_segments(self.world.now(), &mut *servers).map_err(RunError::Servers)
    }

    fn real_disks(&self, fault: &ResolvedFault) -> Vec<NodeId> {
        let (Fault::Disk { on, .. } | Fault::FsyncStall(on)) = fault else { return Vec::new() };
        on.names()
            .iter()
            .filter_map(|name| Some(self.watch.hosts[self.world.find(name)?].server()?.node))
            .collect()
    }

    fn bridge(&mut self) -> Option<(MutexGuard<'_, dyn RealServers + 'static>, Bridge<'_>)> {
        Some((
            self.real.as_ref()?.servers(),
            Bridge { world: self.world.as_world()?, watch: &mut self.watch },
        ))
    }
}

impl Bridge<'_> {
    fn run_until(&mut self, servers: &mut dyn RealServers, until: Time) -> Result<RunEnd, ServerError> {
        self.set_clocks(servers)?;
        loop {
            self.hand_over(servers)?;
            let now = servers.wait(self.world.next_event().map_or(until, |at| at.min(until)))?.min(until);
            if self.world.run_until(now, self.watch)? == RunEnd::Stopped {
                return Ok(RunEnd::Stopped);
            }

            self.hand_over(servers)?;
            if let Some(survey) = servers.collect(self)? {
                let RunObserver { clusters, hosts, .. } = &mut *self.watch;
                clusters[0].surveyed(hosts, now, survey);
            }
            if now >= until {
                return Ok(RunEnd::Reached);
            }
        }
    }

    /// Passes on what has happened to the servers' hosts, and what has arrived there.
    fn hand_over(&mut self, servers: &mut dyn RealServers) -> Result<(), ServerError> {
        let RunObserver { clusters, hosts, .. } = &mut *self.watch;
        let changes: Vec<(NodeId, Lifecycle)> = clusters[0].take_real_changes();
        changes.iter().try_for_each(|(node, event)| servers.follow(*node, event))?;

        for arrival in self.world.arrivals_at(&|host| hosts[host].server().is_some()) {
            let Some(server) = hosts[arrival.host].server() else { continue };
            clusters[0].real_input(hosts, &arrival);
            servers.deliver(server.node, arrival.input)?;
        }
        Ok(())
    }

    fn set_clocks(&self, servers: &mut dyn RealServers) -> Result<(), ServerError> {
        let right_ms = servers.wall_start_ms() + self.world.now().since(Time::ZERO).as_millis().cast_signed();
        let mut all = self.watch.hosts.servers(ClusterId::FIRST);
        all.try_for_each(|(host, server)| {
            servers.set_skew(server.node, self.world.clocks(host).wall_ms - right_ms)
        })
    }

    fn host_of(&self, node: NodeId) -> Option<HostId> {
        self.watch.hosts.host_of(ClusterId::FIRST, node)
    }
}

impl Network for Bridge<'_> {
    fn connect(&mut self, from: NodeId, to: NodeId, port: u16) -> Option<ConnId> {
        let name = StrBytes::from_string(self.watch.hosts[self.host_of(to)?].name.clone());
        self.world.outside_connect(self.host_of(from)?, &Endpoint::new(name, port))
    }

    fn observe(&mut self, server: &dyn BrokerView, sighting: Sighting<'_>) -> Result<(), ServerError> {
        let Some(host) = self.host_of(server.node_id()) else { return Ok(()) };
        let RunObserver { clusters, hosts, .. } = &mut *self.watch;
        clusters[0].sighted(hosts, self.world.now(), (server, &mut self.world.core(host).disk), sighting)
    }

    fn carry_out(&mut self, from: NodeId, effect: Effect) -> Result<(), ServerError> {
        let Some(host) = self.host_of(from) else { return Ok(()) };
        self.watch.first_mut().impact.broker_effect(self.world.now(), host, &effect);
        match effect {
            Effect::Send { conn, message } => {
                if let Message::Response(response) = &message {
                    self.watch.first_mut().real_response(self.world.now(), (host, conn), response);
                }
                self.world.outside_send(host, conn, message)?;
            }
            Effect::Close { conn } => self.world.outside_close(host, conn),
            Effect::Halt(reason) => self.world.halted(host, reason, self.watch),
            _ => {}
        }
        Ok(())
    }
}
