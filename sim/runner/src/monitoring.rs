//! Lets Prometheus scrape a run's first cluster, in simulated time and for real.

use trial_monitoring::prometheus::{Monitor, Probe, ScrapeTarget, Unanswered};
use trial_node::Time;
use trial_world::{Engine, HostId, HostState};

use crate::member::Member;
use crate::run::Run;

impl<E: Engine<Member>> Run<E> {
    /// Returns the time of the next periodic scrape, or [`Time::MAX`] if nobody watches.
    pub(crate) fn next_scrape(&self) -> Time {
        self.watch.first().monitor.as_deref().map_or(Time::MAX, Monitor::next_scrape)
    }

    pub(crate) fn scrape_if_due(&mut self) {
        while self.next_scrape() <= self.world.now() {
            self.watch.first_mut().monitor = self.last_scrape();
        }
    }

    /// Takes the monitor out of the run, after one more scrape that shows the current state.
    pub(crate) fn last_scrape(&mut self) -> Option<Box<Monitor>> {
        let mut monitor = self.watch.first_mut().monitor.take()?;
        let states = Vec::from_iter(self.watch.hosts.all().map(|(host, _)| self.world.core(host).state));
        monitor.tick(self.world.now(), &self.probes(&|host| states[host.0 as usize]));
        Some(monitor)
    }

    /// Looks at each server, in the order of their node ids.
    pub(crate) fn probes(&self, state: &dyn Fn(HostId) -> HostState) -> Vec<Probe<'_>> {
        let probes = self.first_cluster().servers().map(|(host, server)| {
            let node = self.world.node(host).and_then(Member::broker);
            let faults = self.active.iter().map(|active| &active.fault);
            Probe::new(&self.world, (host, server), node, state(host), faults)
        });
        probes.collect()
    }
}

/// The interface for a real Prometheus. Requires [`RunOptions::monitoring`](crate::RunOptions::monitoring).
impl Run {
    /// Lists the exporter, the nodes, and the kubelet if there is one.
    pub fn scrape_targets(&self) -> &[ScrapeTarget] {
        self.watch.first().monitor.as_deref().map_or(&[], Monitor::targets)
    }

    /// Returns the current metrics of one of [`Run::scrape_targets`] in Prometheus's text format.
    ///
    /// # Errors
    /// [`Unanswered`] if a fault keeps the target from answering.
    pub fn scrape(&self, target: usize) -> Result<String, Unanswered> {
        let monitor = self.watch.first().monitor.as_deref().ok_or(Unanswered::Refused)?;
        monitor.exposition(target, self.now(), &self.probes(&|host| self.world.state(host)))
    }
}
