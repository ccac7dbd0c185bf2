//! Shows a run to the watchers of its services.

use trial_checkers::{Part, Stall};
use trial_node::{Offset, Pending, Time, TopicPartition};
use trial_observer::Member;
use trial_service_api::{
    CauseScope, LogEnds, RunView, RunningProcess, ServiceNode, ServiceViolation, Watcher,
};
use trial_sorted::SortedMap;
use trial_workloads::ClientNode;
use trial_world::{ClusterId, Role};

use crate::run::AnyRun;
use crate::view::ClusterView;

/// A run as one service sees it.
pub(crate) struct ServiceView<'a> {
    cluster: ClusterView<'a>,
    /// The service's index in the cluster's scenario, if the cluster has it.
    index: Option<usize>,
    /// The service's table.
    table: &'static str,
    /// The cluster of the watcher that asks.
    home: ClusterId,
}

impl<'a> ClusterView<'a> {
    /// Lists the watcher of each service, with its view.
    pub(crate) fn services(&self) -> impl Iterator<Item = (&'a dyn Watcher, ServiceView<'a>)> + use<'a> {
        let ClusterView { run, watch } = *self;
        let watchers = watch.services.iter().enumerate();
        watchers.map(move |(index, watcher)| (&**watcher, ClusterView { run, watch }.of_service(index)))
    }

    fn of_service(self, index: usize) -> ServiceView<'a> {
        let table = self.watch.scenario.services[index].manifest.table;
        ServiceView { index: Some(index), table, home: self.watch.id, cluster: self }
    }

    /// Names each group of a service's hosts that is wholly out of service.
    pub(crate) fn absent_services(&self) -> Vec<String> {
        // Beside a real cluster, the registry is real too, and has no host here.
        let services =
            self.services().zip(&self.watch.scenario.services).filter(|_| self.run.guest.is_none());
        let mut absences = Vec::new();
        for ((_, view), service) in services {
            absences.extend(service.deployment.peers().iter().filter_map(|hosts| view.absence(hosts)));
        }
        absences
    }

    /// Lists what its services are still waiting for.
    pub(crate) fn pending_of_services(&self) -> Vec<Stall> {
        let is_lost = self.lost_at().is_some();
        let mut stalls = Vec::new();
        for (index, (watcher, view)) in self.services().enumerate() {
            if !is_lost || watcher.follows_all_clusters() {
                stalls.extend(watcher.pending(&view).into_iter().map(|pending| {
                    let parts = self.parts_of_service(index, pending.partition.as_ref());
                    Stall::new(pending, parts)
                }));
            }
        }
        stalls
    }

    /// Lists the hosts that do a service's work in this cluster, or only its work on one partition.
    fn parts_of_service(&self, index: usize, partition: Option<&TopicPartition>) -> Vec<Part> {
        let links = self.watch.checkers.links();
        let own = self.hosts().filter(|(_, row)| row.role == Role::Service(index));
        let hosts = own.flat_map(|(host, _)| links.agents(host.0));
        let involved = hosts.filter(|host| partition.is_none_or(|tp| links.uses(*host, &tp.topic)));
        involved.map(Part::Host).chain(partition.cloned().map(Part::Partition)).collect()
    }
}

impl AnyRun {
    /// Lists the nodes of all services whose processes exist.
    pub fn service_nodes(&self) -> impl Iterator<Item = &ServiceNode> {
        self.watch.hosts.all().filter_map(|(host, _)| self.world.node(host)?.service())
    }

    /// Calls the watcher of each of a cluster's services, and returns the results.
    pub(crate) fn ask_services<T>(
        &mut self,
        cluster: ClusterId,
        ask: impl Fn(&mut dyn Watcher, &dyn RunView) -> T,
    ) -> Vec<T> {
        // A watcher cannot change while it is part of the run that it looks at.
        let mut watchers = std::mem::take(&mut self.watch.of_mut(cluster).services);
        let answers = watchers
            .iter_mut()
            .enumerate()
            .map(|(index, watcher)| ask(&mut **watcher, &self.cluster(cluster).of_service(index)));
        let answers = answers.collect();

        self.watch.of_mut(cluster).services = watchers;
        answers
    }

    /// Lists what a cluster's services are still waiting for.
    pub fn pending_of_services(&self, cluster: ClusterId) -> Vec<Pending> {
        self.cluster(cluster).pending_of_services().into_iter().map(|stall| stall.pending).collect()
    }

    /// Has the services check their properties, and hands the violations to the checkers, which find their causes.
    pub fn check_services(&mut self, cluster: ClusterId, is_drained: bool) {
        let found = self.ask_services(cluster, |watcher, run| {
            let is_asked = !run.is_lost() || watcher.follows_all_clusters();
            if is_asked { watcher.violations(run, is_drained) } else { Vec::new() }
        });
        for (index, violations) in found.into_iter().enumerate() {
            for ServiceViolation { property, at, evidence, causes } in violations {
                let parts = match causes {
                    CauseScope::Service => self.cluster(cluster).parts_of_service(index, None),
                    CauseScope::Group(group) => vec![Part::Group(group)],
                    CauseScope::Partition(tp) => vec![Part::Partition(tp.clone()), Part::Readers(tp)],
                    CauseScope::Nowhere => Vec::new(),
                };
                self.watch.of_mut(cluster).checkers.service_violated(at, property, &parts, evidence);
            }
        }
    }
}

impl RunView for ServiceView<'_> {
    fn now(&self) -> Time {
        self.cluster.run.world.now()
    }

    fn processes(&self) -> Vec<RunningProcess<'_>> {
        let run = self.cluster.run;
        let disabled = self.cluster.disabled();
        let hosts = self.cluster.hosts().filter(|(_, row)| Some(row.role) == self.index.map(Role::Service));
        let processes = hosts.filter_map(|(host, row)| {
            let node = run.world.node(host)?.service()?;
            Some(RunningProcess { host: &row.name, node, is_struck: disabled.contains(&host) })
        });
        processes.collect()
    }

    fn healthy_hosts(&self) -> Vec<&str> {
        let disabled = self.cluster.disabled();
        let hosts = self.cluster.hosts().filter(|(_, row)| Some(row.role) == self.index.map(Role::Service));
        hosts
            .filter(|(host, _)| self.cluster.has_process(*host) && !disabled.contains(host))
            .map(|(_, row)| row.name.as_str())
            .collect()
    }

    fn healthy_clients(&self) -> Vec<(&str, &ClientNode)> {
        let run = self.cluster.run;
        let disabled = self.cluster.disabled();
        let clients = self.cluster.hosts().filter_map(|(host, row)| match run.world.node(host)? {
            Member::Client(client) if !disabled.contains(&host) => Some((row.name.as_str(), &**client)),
            _ => None,
        });
        clients.collect()
    }

    fn log_ends(&self) -> SortedMap<TopicPartition, LogEnds> {
        self.cluster.log_ends()
    }

    fn record_ends(&self) -> SortedMap<TopicPartition, Offset> {
        self.cluster.record_ends()
    }

    fn committed_offsets(&self) -> SortedMap<(String, TopicPartition), Offset> {
        self.cluster.committed_offsets()
    }

    fn cluster(&self, name: &str) -> Option<Box<dyn RunView + '_>> {
        let cluster = self.cluster.run.cluster_called(name)?;
        let index = cluster.watch.scenario.services.iter().position(|it| it.manifest.table == self.table);
        Some(Box::new(ServiceView { cluster, index, table: self.table, home: self.home }))
    }

    fn is_lost(&self) -> bool {
        self.is_stopped() || self.cluster.is_cut_off_from(&self.cluster.run.cluster(self.home))
    }

    fn is_stopped(&self) -> bool {
        self.cluster.lost_at().is_some()
    }

    fn is_failed_over(&self, topic: &str) -> bool {
        let name = self.cluster.watch.scenario.cluster.name.as_deref().unwrap_or_default();
        let mut services = self.cluster.run.scenario.each_cluster().flat_map(|it| &it.services);
        services.any(|it| it.deployment.fails_over(name, topic))
    }

    fn may_be_removed(&self, partition: &TopicPartition, offset: Offset) -> bool {
        self.cluster.watch.checkers.may_be_removed(partition, offset)
    }

    fn has_expired(&self, partition: &TopicPartition, offset: Offset) -> bool {
        self.cluster.watch.checkers.has_expired(partition, offset)
    }

    fn has_compacted(&self) -> bool {
        self.cluster.watch.reached.contains("log-compacted")
    }

    fn may_add_partitions(&self) -> bool {
        let mut steps = self.cluster.watch.scenario.admin.iter();
        self.has_outside_clients() || steps.any(|step| !step.get_ref().add_partitions.is_empty())
    }

    fn has_outside_clients(&self) -> bool {
        self.cluster.has_outside_clients()
    }

    fn has_faults(&self) -> bool {
        !self.cluster.run.plan.entries.is_empty()
    }

    fn is_held_up(&self, hosts: &[String]) -> bool {
        let named = self.cluster.hosts().filter(|(_, row)| hosts.contains(&row.name));
        self.cluster.is_held_up(named.map(|(host, _)| Part::Host(host.0)).collect())
    }
}
