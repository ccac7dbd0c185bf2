//! Lets Prometheus scrape a run's clusters, in simulated time and for real.

use trial_monitoring::prometheus::{Monitor, Probe, ScrapeTarget, Unanswered, WorkerProbe};
use trial_node::Time;
use trial_observer::Member;
use trial_world::{ClusterId, HostId, HostState};

use crate::run::{AnyRun, Run};

impl AnyRun {
    /// Returns the time of the next periodic scrape, or [`Time::MAX`] if nobody watches.
    pub(crate) fn next_scrape(&self) -> Time {
        self.watch.first().monitor.as_deref().map_or(Time::MAX, Monitor::next_scrape)
    }

    pub(crate) fn scrape_if_due(&mut self) {
        while self.next_scrape() <= self.world.now() {
            for cluster in self.watch.cluster_ids() {
                self.watch.of_mut(cluster).monitor = self.take_and_scrape(cluster);
            }
        }
    }

    /// Takes the monitors out of the run, after one more scrape that shows the current state. The one that it
    /// returns has the samples of all.
    pub(crate) fn last_scrape(&mut self) -> Option<Box<Monitor>> {
        self.watch.cluster_ids().filter_map(|cluster| self.take_and_scrape(cluster)).reduce(
            |mut all, next| {
                all.samples.absorb(next.samples);
                all
            },
        )
    }

    fn take_and_scrape(&mut self, cluster: ClusterId) -> Option<Box<Monitor>> {
        let mut monitor = self.watch.of_mut(cluster).monitor.take()?;
        let states = Vec::from_iter(self.watch.hosts.all().map(|(host, _)| self.world.core(host).state));
        let state = |host: HostId| states[host.0 as usize];
        let workers = self.worker_probes(&monitor, &state);
        monitor.tick(self.world.now(), &self.probes(cluster, &state), &workers);
        Some(monitor)
    }

    /// Looks at each server of a cluster, in the order of their node ids.
    pub(crate) fn probes(&self, cluster: ClusterId, state: &dyn Fn(HostId) -> HostState) -> Vec<Probe<'_>> {
        let probes = self.cluster(cluster).servers().map(|(host, server)| {
            let node = self.world.node(host).and_then(Member::broker);
            let faults = self.active.iter().map(|active| &active.fault);
            Probe::new(&self.world, (host, server), node, state(host), faults)
        });
        probes.collect()
    }

    /// Looks at the workers that a monitor knows.
    fn worker_probes(&self, monitor: &Monitor, state: &dyn Fn(HostId) -> HostState) -> Vec<WorkerProbe<'_>> {
        let probes = monitor.worker_hosts().map(|name| {
            let mut hosts = self.watch.hosts.all();
            let (host, _) = hosts.find(|(_, row)| row.name == name).expect("a service names its own hosts");
            let node = self.world.node(host).and_then(Member::service);
            WorkerProbe::new(name, node, state(host), self.active.iter().map(|active| &active.fault))
        });
        probes.collect()
    }
}

/// The interface for a real Prometheus. Requires [`RunOptions::monitoring`](crate::RunOptions::monitoring).
impl Run {
    /// Lists for each cluster the exporter, the nodes, the kubelet if there is one, and the workers.
    pub fn scrape_targets(&self) -> Vec<&ScrapeTarget> {
        self.monitors().flat_map(|(_, monitor)| monitor.targets()).collect()
    }

    fn monitors(&self) -> impl Iterator<Item = (ClusterId, &Monitor)> {
        self.watch.clusters.iter().filter_map(|cluster| Some((cluster.id, cluster.monitor.as_deref()?)))
    }

    /// Returns the current metrics of one of [`Run::scrape_targets`] in Prometheus's text format.
    ///
    /// # Errors
    /// [`Unanswered`] if a fault keeps the target from answering.
    pub fn scrape(&self, target: usize) -> Result<String, Unanswered> {
        let mut targets = self.monitors().flat_map(|it| (0..it.1.targets().len()).map(move |own| (it, own)));
        let ((cluster, monitor), target) = targets.nth(target).ok_or(Unanswered::Refused)?;
        let state = |host| self.world.state(host);
        monitor.exposition(
            target,
            self.now(),
            &self.probes(cluster, &state),
            &self.worker_probes(monitor, &state),
        )
    }
}
