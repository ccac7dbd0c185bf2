//! The hosts of a user's application. The caller runs its processes, and keeps them in step with their hosts.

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

    fn host_of_instance(&self, instance: u32) -> Result<HostId, String> {
        let host = self.outside_host(OutsideHost::App(instance));
        host.ok_or_else(|| format!("there is no host {}", app_host(instance)))
    }
}
