//! Lets Prometheus scrape a run's clusters, in simulated time and for real.

use std::any::Any;
use std::error::Error;

use trial_broker::Broker;
use trial_node::{Input, Time};
use trial_observer::{ClusterWatch, Member, Scene};
use trial_run_record::RunRecord;
use trial_run_record::live::Live;
use trial_runner::Run;
use trial_scenarios::Expect;
use trial_world::{ClusterId, StepFacts};

use crate::prometheus::{Monitor, Probe, Samples, ScrapeTarget, Unanswered, WorkerProbe};
use crate::{alerts, live};

/// The interface of a served run for its live page and for a real Prometheus.
///
/// The targets, and the page's groups and story, require [`RunOptions::monitoring`](trial_runner::RunOptions::monitoring).
pub trait Monitored {
    /// Describes the run as it is now, without changing its course.
    fn live(&mut self) -> Live;

    /// Lists for each cluster the exporter, the nodes, the kubelet if there is one, and the workers.
    fn scrape_targets(&self) -> Vec<&ScrapeTarget>;

    /// Returns the current metrics of one of [`Monitored::scrape_targets`] in Prometheus's text format.
    ///
    /// # Errors
    /// [`Unanswered`] if a fault keeps the target from answering.
    fn scrape(&self, target: usize) -> Result<String, Unanswered>;
}

impl Monitored for Run {
    fn live(&mut self) -> Live {
        live::describe(self)
    }

    fn scrape_targets(&self) -> Vec<&ScrapeTarget> {
        monitors(self).flat_map(|(_, monitor)| monitor.targets()).collect()
    }

    fn scrape(&self, target: usize) -> Result<String, Unanswered> {
        let mut targets = monitors(self).flat_map(|(cluster, monitor)| {
            (0..monitor.targets().len()).map(move |own| (cluster, monitor, own))
        });
        let (cluster, monitor, target) = targets.nth(target).ok_or(Unanswered::Refused)?;

        let scene = scene(self, cluster);
        monitor.exposition(target, self.now(), &probes(&scene), &worker_probes(monitor, &scene))
    }
}

impl trial_observer::Monitor for Monitor {
    fn input(&mut self, arrived: Time, at: Time, input: &Input, broker: &Broker) {
        self.count_input(arrived, at, input, broker);
    }

    fn step(&mut self, step: &StepFacts<'_>, broker: &Broker) {
        self.count_step(step, broker);
    }

    fn next_scrape(&self) -> Time {
        self.samples.time_of(self.samples.scrapes)
    }

    fn scrape(&mut self, scene: &Scene<'_>) {
        let workers = worker_probes(self, scene);
        self.tick(scene.engine.now(), &probes(scene), &workers);
    }

    fn absorb(&mut self, other: Box<dyn trial_observer::Monitor>) {
        self.samples.absorb(Samples::of_run(other.into_samples()));
    }

    fn judge(&self, expect: &Expect, record: &mut RunRecord) -> Result<(), Box<dyn Error + Send + Sync>> {
        Ok(alerts::judge(self, expect, record)?)
    }

    fn into_samples(self: Box<Self>) -> Box<dyn Any + Send> {
        Box::new(self.samples)
    }
}

impl Samples {
    /// Unpacks [`Finished::samples`](trial_runner::Finished::samples).
    ///
    /// # Panics
    /// If the value is anything else.
    pub fn of_run(samples: Box<dyn Any + Send>) -> Samples {
        *samples.downcast().expect("all samples come from this crate")
    }
}

pub(crate) fn monitor_of(watch: &ClusterWatch) -> Option<&Monitor> {
    let monitor: &dyn Any = watch.monitor.as_deref()?;
    Some(monitor.downcast_ref().expect("all monitors come from this crate"))
}

fn monitors(run: &Run) -> impl Iterator<Item = (ClusterId, &Monitor)> {
    run.watch.clusters.iter().filter_map(|watch| Some((watch.id, monitor_of(watch)?)))
}

pub(crate) fn scene(run: &Run, cluster: ClusterId) -> Scene<'_> {
    run.scene(cluster, run.watch.hosts.all().map(|(host, _)| run.world.state(host)).collect())
}

/// Looks at each server of a cluster, in the order of their node ids.
pub(crate) fn probes<'a>(scene: &Scene<'a>) -> Vec<Probe<'a>> {
    let probes = scene.hosts.servers(scene.cluster).map(|(host, server)| {
        let node = scene.engine.node(host).and_then(Member::broker);
        let state = scene.states[host.0 as usize];
        Probe::new(scene.engine, (host, server), node, state, scene.faults.iter().copied())
    });
    probes.collect()
}

/// Looks at the workers that a monitor knows.
fn worker_probes<'a>(monitor: &Monitor, scene: &Scene<'a>) -> Vec<WorkerProbe<'a>> {
    let probes = monitor.worker_hosts().map(|name| {
        let mut hosts = scene.hosts.all();
        let (host, _) = hosts.find(|(_, row)| row.name == name).expect("a service names its own hosts");
        let node = scene.engine.node(host).and_then(Member::service);
        WorkerProbe::new(name, node, scene.states[host.0 as usize], scene.faults.iter().copied())
    });
    probes.collect()
}
