//! Watches a run's nodes and scrapes them.

use std::collections::BTreeMap;

use trial_broker::Broker;
use trial_faults::{Fault, Links, ResolvedFault};
use trial_node::{Effect, Time, TraceEvent};
use trial_scenarios::{Scenario, log_dirs};
use trial_world::{Delivery, Engine, HostId, HostState, Step, StepInput};

use super::kubelet::{Pod, Volume};
use super::lag::{OffsetHistory, Survey};
use super::node::{Busy, NodeMetrics};
use super::targets::{Source, targets};
use super::{Metric, Monitoring, Naming, SCRAPE_INTERVAL, Samples, ScrapeTarget, exporter};
use crate::{Member, Run};

/// Kafka's number for the state of a broker that serves.
const RUNNING: u8 = 3;

/// The reason a target does not answer a scrape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unanswered {
    /// The machine is up, but the process is not.
    Refused,
    /// The process is paused, or its machine has no power or no network.
    Silent,
}

/// The exporters of a cluster, and the Prometheus that scrapes them.
#[derive(Clone, Debug)]
pub(crate) struct Monitor {
    pub settings: Monitoring,
    pub samples: Samples,
    pub exporters: Exporters,
}

/// The state that exporters keep between scrapes.
#[derive(Clone, Debug)]
pub(crate) struct Exporters {
    nodes: Vec<NodeMetrics>,
    volumes: Vec<Vec<Volume>>,
    pub history: OffsetHistory,
    /// The highest epoch of each KIP-848 group on any node so far.
    group_epochs: BTreeMap<String, i32>,
}

/// A broker's or controller's host at one moment, whatever the engine.
pub(crate) struct Probe<'a> {
    pub node: Option<&'a Broker>,
    pub state: HostState,
    pub is_broker: bool,
    /// The active faults that name the host.
    faults: Vec<&'a ResolvedFault>,
    busy: Busy,
}

impl<'a> Probe<'a> {
    /// Returns the node if a monitoring host, which no fault names, gets answers from it.
    pub fn answer(&self) -> Result<&'a Broker, Unanswered> {
        let isolates = |fault: &&ResolvedFault| {
            matches!(fault, Fault::Partition(Links::Around(_) | Links::Into(_) | Links::OutOf(_)))
        };
        if matches!(self.state, HostState::Paused | HostState::Off) || self.faults.iter().any(isolates) {
            return Err(Unanswered::Silent);
        }
        self.node.ok_or(Unanswered::Refused)
    }

    /// Asks the brokers among `probes` about the cluster.
    pub fn survey(probes: &[Probe<'a>]) -> Option<Survey<'a>> {
        Survey::new(probes.iter().filter(|probe| probe.is_broker).filter_map(|probe| probe.answer().ok()))
    }
}

impl Monitor {
    /// Plans the first scrape for the end of the warm-up, so that counters have a value from before any load.
    pub fn new(
        settings: Monitoring,
        scenario: &Scenario,
        nodes: &[String],
        wall_start_ms: i64,
    ) -> Box<Monitor> {
        let naming = Naming::new(settings.exporter.clone(), settings.rules.as_deref());
        let read = settings.rules.as_ref().map(|rules| naming.read_by(rules)).unwrap_or_default();
        let wants = |metric| settings.export || read.contains(&metric);
        let (first, interval) = (Time::ZERO + scenario.warmup, settings.interval.unwrap_or(SCRAPE_INTERVAL));
        let mut samples = Samples::new(targets(&settings, nodes), first, interval, wall_start_ms, &wants);
        samples.naming = naming;

        let mut directories = log_dirs(&scenario.cluster.config);
        directories.resize(directories.len().max(1), String::new());
        let volumes = directories
            .into_iter()
            .map(|directory| Volume { directory, used_bytes: 0, is_full: false })
            .collect();
        let exporters = Exporters {
            nodes: vec![NodeMetrics::default(); nodes.len()],
            volumes: vec![volumes; nodes.len()],
            history: OffsetHistory::default(),
            group_epochs: BTreeMap::new(),
        };
        Box::new(Monitor { settings, samples, exporters })
    }

    pub fn input(&mut self, delivery: &Delivery<'_, Member>) {
        if let Some(Member::Broker(broker)) = delivery.node {
            let node = &mut self.exporters.nodes[delivery.host.0 as usize];
            node.counters.input(delivery.arrived, delivery.at, delivery.input, broker);
        }
    }

    pub fn step(&mut self, step: &Step<'_, Member>, broker: &Broker) {
        let Exporters { nodes, volumes, .. } = &mut self.exporters;
        let host = step.host.0 as usize;
        if matches!(step.input, StepInput::Open) {
            nodes[host].restart(step.at);
        }
        nodes[host].counters.step(step, broker);
        for effect in step.effects {
            match effect {
                // Every controller counts it when it replays the record.
                Effect::Trace(TraceEvent::LeaderElected { unclean: true, .. }) => {
                    nodes.iter_mut().for_each(|node| node.counters.unclean_elections += 1);
                }
                Effect::Trace(TraceEvent::LogDirOffline { directory, what }) if what.contains("ENOSPC") => {
                    volumes[host].iter_mut().for_each(|volume| volume.ran_full(directory));
                }
                _ => {}
            }
        }
    }

    /// Makes the next periodic scrape.
    fn tick(&mut self, now: Time, probes: &[Probe<'_>]) {
        let Monitor { settings, samples, exporters } = self;
        for ((node, volumes), probe) in exporters.nodes.iter_mut().zip(&mut exporters.volumes).zip(probes) {
            node.tick(now, probe.busy, probe.node, &mut exporters.group_epochs);
            if let (Some(broker), Some(_)) = (probe.node, &settings.kubernetes) {
                volumes.iter_mut().for_each(|volume| volume.measure(broker));
            }
        }
        if let Some(survey) = Probe::survey(probes) {
            exporters.history.tick(now, &survey);
        }
        if settings.export || settings.rules.is_some() {
            for target in 0..samples.targets.len() {
                let is_up = exporters.scrape(settings, target, now, probes, samples).is_ok();
                samples.put(&[], &[(Metric::Up, is_up.into())]);
            }
        }
        samples.end_scrape();
    }
}

impl Exporters {
    fn scrape(
        &self,
        settings: &Monitoring,
        target: usize,
        now: Time,
        probes: &[Probe<'_>],
        out: &mut Samples,
    ) -> Result<(), Unanswered> {
        out.begin_target(target);
        match out.targets[target].source {
            Source::Exporter => match Probe::survey(probes) {
                Some(survey) => exporter::scrape(now, &survey, &self.history, out),
                None => out.put(&[], &[(Metric::Brokers, 0.0)]),
            },
            Source::Node(HostId(host)) => {
                let probe = &probes[host as usize];
                self.nodes[host as usize].scrape(now, probe.busy, probe.answer()?, probe.is_broker, out);
            }
            Source::Kubelet => {
                let kubernetes = settings.kubernetes.as_ref().expect("only Kubernetes has a kubelet");
                for (host, (probe, node)) in probes.iter().zip(&self.nodes).enumerate() {
                    let pod = Pod {
                        name: kubernetes.pod(HostId(host as u32)),
                        state: probe.state,
                        is_ready: probe
                            .answer()
                            .is_ok_and(|node| !probe.is_broker || node.gauges().broker_state == RUNNING),
                        starts: node.starts,
                        cpu: probe.busy.cpu - node.inherited.cpu,
                        volumes: &self.volumes[host],
                        faults: &probe.faults,
                    };
                    pod.scrape(now, out);
                }
            }
        }
        Ok(())
    }
}

impl<E: Engine<Member>> Run<E> {
    /// Returns the time of the next periodic scrape, or [`Time::MAX`] if nobody watches.
    pub(crate) fn next_scrape(&self) -> Time {
        self.watch
            .monitor
            .as_ref()
            .map_or(Time::MAX, |monitor| monitor.samples.time_of(monitor.samples.scrapes))
    }

    pub(crate) fn scrape_if_due(&mut self) {
        while self.next_scrape() <= self.world.now() {
            self.watch.monitor = self.last_scrape();
        }
    }

    /// Takes the monitor out of the run, after one more scrape that shows the current state.
    pub(crate) fn last_scrape(&mut self) -> Option<Box<Monitor>> {
        let mut monitor = self.watch.monitor.take()?;
        let states: Vec<_> =
            (0..self.watch.brokers).map(|host| self.world.core(HostId(host)).state).collect();
        monitor.tick(self.world.now(), &self.probes(&|host| states[host.0 as usize]));
        Some(monitor)
    }

    pub(crate) fn probes(&self, state: &dyn Fn(HostId) -> HostState) -> Vec<Probe<'_>> {
        let probe = |host| {
            let strikes = |fault: &&ResolvedFault| {
                fault.hosts().names().iter().any(|name| name == self.world.name(host))
            };
            Probe {
                node: match self.world.node(host) {
                    Some(Member::Broker(broker)) => Some(broker),
                    _ => None,
                },
                state: state(host),
                is_broker: host.0 < self.scenario.cluster.nodes,
                faults: self.active.iter().map(|active| &active.fault).filter(strikes).collect(),
                busy: self
                    .world
                    .work(host)
                    .map(|(work, profile)| Busy::new(work, profile.model.zip(self.world.usage(host))))
                    .unwrap_or_default(),
            }
        };
        (0..self.watch.brokers).map(HostId).map(probe).collect()
    }
}

/// The interface for a real Prometheus. Requires [`RunOptions::monitoring`](crate::RunOptions::monitoring).
impl Run {
    /// Lists the exporter, the nodes, and the kubelet if there is one.
    pub fn scrape_targets(&self) -> &[ScrapeTarget] {
        self.watch.monitor.as_ref().map_or(&[], |monitor| &monitor.samples.targets)
    }

    /// Returns the current metrics of one of [`Run::scrape_targets`] in Prometheus's text format.
    ///
    /// # Errors
    /// [`Unanswered`] if a fault keeps the target from answering.
    pub fn scrape(&self, target: usize) -> Result<String, Unanswered> {
        let Monitor { settings, samples, exporters } =
            self.watch.monitor.as_deref().ok_or(Unanswered::Refused)?;
        let targets = vec![samples.targets[target].clone()];
        let mut out = Samples::new(targets, self.now(), samples.interval, samples.wall_start_ms, &|_| true);
        out.naming = samples.naming.clone();
        exporters.scrape(settings, 0, self.now(), &self.probes(&|host| self.world.state(host)), &mut out)?;
        out.end_scrape();
        Ok(out.exposition())
    }
}
