//! The hosts of a user's application. The caller runs its processes, and keeps them in step with their hosts.

use trial_faults::{Fault, Links, ResolvedFault};
use trial_node::ConnId;
use trial_observer::AppOrder;
use trial_scenarios::{OUTSIDE, app_host};
use trial_world::{ClusterId, HostId, HostRow, Platform, Role};

use crate::run::Run;

/// The bits of a connection id below those that name its host.
const CONN_BITS: u32 = 40;

/// A host whose clients are outside the simulation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum OutsideHost {
    /// The host `outside`, which all clients of `trial serve` share.
    #[default]
    Shared,
    /// The application's instance with this number.
    App(u32),
}

impl OutsideHost {
    /// Returns the host that opened a connection. Each numbers its connections in a range of its own, so a
    /// session needs no field for the host.
    pub fn of(conn: ConnId) -> OutsideHost {
        ((conn.0 >> CONN_BITS) as u32).checked_sub(1).map_or(OutsideHost::Shared, OutsideHost::App)
    }

    fn index(self) -> usize {
        match self {
            OutsideHost::Shared => 0,
            OutsideHost::App(instance) => instance as usize + 1,
        }
    }
}

impl Run {
    /// Adds the shared host, and one for each instance of the scenario's application.
    pub(crate) fn add_outside_hosts(&mut self) {
        let apps = self.scenario.app_hosts().zip((0..).map(Role::App));

        for (name, role) in [(OUTSIDE.to_owned(), Role::Outside)].into_iter().chain(apps) {
            let host = self.world.add_outside(&name);
            self.world.core(host).last_conn = (self.outside.len() as u64) << CONN_BITS;
            if self.scenario.app().is_some() {
                self.watch.first_mut().timeline.add_running(&name);
            }
            self.watch.add_host(HostRow { name, cluster: ClusterId::FIRST, role });
            self.outside.push(host);
        }

        for watch in self.watch.clusters.iter_mut() {
            let produces = watch.scenario.enabled_workloads().any(|workload| workload.producer().is_some());
            watch.checkers.admit_outside_clients(produces);
        }
    }

    /// Returns `None` if the run has no such host.
    pub(crate) fn outside_host(&self, host: OutsideHost) -> Option<HostId> {
        self.outside.get(host.index()).copied()
    }

    /// Drains the changes that faults have made to the application's hosts, oldest first.
    pub fn take_app_orders(&mut self) -> Vec<AppOrder> {
        std::mem::take(&mut self.watch.app_orders)
    }

    /// Notes that an instance's process has ended by itself.
    ///
    /// # Errors
    /// If there is no such instance.
    pub fn app_exited(&mut self, instance: u32) -> Result<(), String> {
        let host = self.host_of_instance(instance)?;
        self.world.outside_exited(host, &mut self.watch);
        Ok(())
    }

    /// Starts an instance that has exited, unless a fault keeps it down.
    ///
    /// # Errors
    /// If there is no such instance.
    pub fn restart_app(&mut self, instance: u32) -> Result<(), String> {
        let host = self.host_of_instance(instance)?;
        self.world.outside_restart(host, &mut self.watch);
        Ok(())
    }

    /// Returns true if an active fault may keep even a right application from its work.
    pub fn hinders_applications(&self) -> bool {
        self.active.iter().any(|active| self.hinders(&active.fault))
    }

    /// Lists the ids of the triggers that still wait, and those of the hindering faults that have no end, with their words.
    pub fn faults_in_the_way(&self) -> Vec<(u64, Option<String>)> {
        let waiting =
            self.aimed.iter().filter(|(_, aimed)| aimed.is_waiting).map(|(id, _)| (*id as u64, None));
        let endless = self.active.iter().filter(|it| self.plan.entries[it.moment.entry].lasts.is_none());
        let hindering = endless.filter(|it| self.hinders(&it.fault));
        waiting.chain(hindering.map(|it| (it.moment.entry as u64, Some(it.fault.in_words())))).collect()
    }

    /// An application must cope with slowness, and with the loss of servers that the cluster can spare.
    fn hinders(&self, fault: &ResolvedFault) -> bool {
        let cluster = self.first_cluster();
        let servers = Vec::from_iter(cluster.servers().map(|(host, _)| &self.watch.hosts[host].name));
        let is_gone = |name: &&String| self.active.iter().any(|it| taken_out(&it.fault).contains(name));

        match (fault, taken_out(fault)) {
            (
                Fault::LinkDelay { .. }
                | Fault::LinkBandwidth { .. }
                | Fault::SlowDisk { .. }
                | Fault::ClockSkew { .. },
                _,
            ) => false,
            (_, hosts) if hosts.is_empty() || hosts.iter().any(|host| !servers.contains(&host)) => true,
            _ => !cluster.can_spare(&Vec::from_iter(servers.into_iter().filter(is_gone).cloned())),
        }
    }

    fn host_of_instance(&self, instance: u32) -> Result<HostId, String> {
        let host = self.outside_host(OutsideHost::App(instance));
        host.ok_or_else(|| format!("there is no host {}", app_host(instance)))
    }
}

/// Returns the hosts that a fault makes unreachable for all others.
fn taken_out(fault: &ResolvedFault) -> &[String] {
    match fault {
        Fault::Kill(on)
        | Fault::PowerOff(on)
        | Fault::Restart(on)
        | Fault::Pause(on)
        | Fault::Partition(Links::Around(on)) => on.names(),
        _ => &[],
    }
}
