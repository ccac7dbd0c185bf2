//! Watches a cluster's nodes and scrapes them.

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{Effect, Input, NodeId, Time, TraceEvent};
use trial_scenarios::{Scenario, log_dirs};
use trial_service_api::JmxExporter;
use trial_sorted::SortedMap;
use trial_world::{StepFacts, StepInput};

use super::kubelet::{Pod, Volume};
use super::lag::OffsetHistory;
use super::node::NodeMetrics;
use super::targets::{Source, node_pod, place_of_cluster, targets, worker_pod};
use super::workers::{WorkerExporter, WorkerProbe};
use super::{Metric, Monitoring, Naming, Probe, SCRAPE_INTERVAL, Samples, Unanswered, exporter};

/// Kafka's number for the state of a broker that serves.
const RUNNING: u8 = 3;

/// The exporters of a cluster, and the Prometheus that scrapes them.
#[derive(Clone, Debug)]
pub struct Monitor {
    pub(crate) settings: Monitoring,
    /// The results of the periodic scrapes.
    pub samples: Samples,
    exporters: Exporters,
}

/// The state that exporters keep between scrapes.
#[derive(Clone, Debug)]
struct Exporters {
    nodes: SortedMap<NodeId, NodeExporter>,
    workers: Vec<WorkerExporter>,
    history: OffsetHistory,
    /// The highest epoch of each KIP-848 group on any node so far.
    group_epochs: SortedMap<String, i32>,
}

#[derive(Clone, Debug)]
struct NodeExporter {
    metrics: NodeMetrics,
    volumes: Vec<Volume>,
}

impl Monitor {
    /// Watches `nodes`, each with its host's name, and the workers of `services`. The first scrape is at the end of
    /// the warm-up, so that counters have a value from before any load.
    pub fn new(
        mut settings: Monitoring,
        scenario: &Scenario,
        nodes: &[(NodeId, &str)],
        services: Vec<JmxExporter>,
        wall_start_ms: i64,
    ) -> Monitor {
        if let Some(name) = scenario.cluster.name.as_ref().filter(|_| scenario.has_several_clusters()) {
            settings.labels.insert("cluster".to_owned(), name.clone());
            settings.kubernetes = settings.kubernetes.map(|kubernetes| place_of_cluster(&kubernetes, name));
        }

        let naming = Naming::new(settings.exporter.clone(), settings.rules.as_deref());
        let read = settings.rules.as_ref().map(|rules| naming.read_by(rules)).unwrap_or_default();
        let wants = |metric| settings.export || read.contains(&metric);

        let first = Time::ZERO + scenario.warmup;
        let interval = settings.interval.unwrap_or(SCRAPE_INTERVAL);
        let workers = WorkerExporter::all(services);
        let targets = targets(&settings, &scenario.cluster, nodes, &workers);
        let mut samples = Samples::new(targets, first, interval, wall_start_ms, &wants);
        samples.naming = naming;

        // Without `log.dirs`, the whole disk is one volume.
        let mut directories = log_dirs(&scenario.cluster.config);
        directories.resize(directories.len().max(1), String::new());
        let volumes = directories.into_iter().map(|directory| Volume {
            directory,
            size: scenario.machine.disk_size,
            used_bytes: 0,
            is_full: false,
        });
        let node = NodeExporter { metrics: NodeMetrics::default(), volumes: volumes.collect() };

        let exporters = Exporters {
            nodes: nodes.iter().map(|(id, _)| (*id, node.clone())).collect(),
            workers,
            history: OffsetHistory::default(),
            group_epochs: SortedMap::new(),
        };
        Monitor { settings, samples, exporters }
    }

    /// Counts an input that `broker` is about to handle, and that has waited since it `arrived`.
    pub(crate) fn count_input(&mut self, arrived: Time, at: Time, input: &Input, broker: &Broker) {
        self.exporters.node_mut(broker).metrics.counters.input(arrived, at, input, broker);
    }

    /// Counts a step of `broker`.
    pub(crate) fn count_step(&mut self, step: &StepFacts<'_>, broker: &Broker) {
        let metrics = &mut self.exporters.node_mut(broker).metrics;
        if matches!(step.input, StepInput::Open) {
            metrics.restart(step.at);
        }
        metrics.counters.step(step, broker);

        for effect in step.effects {
            match effect {
                // Every controller counts it when it replays the record.
                Effect::Trace(TraceEvent::LeaderElected { unclean: true, .. }) => {
                    for node in self.exporters.nodes.values_mut() {
                        node.metrics.counters.unclean_elections += 1;
                    }
                }
                Effect::Trace(TraceEvent::LogDirOffline { directory, is_full: true, .. }) => {
                    for volume in &mut self.exporters.node_mut(broker).volumes {
                        volume.ran_full(directory);
                    }
                }
                _ => {}
            }
        }
    }

    /// Lists the hosts of the workers, in the order in which scrapes expect their probes.
    pub fn worker_hosts(&self) -> impl Iterator<Item = &str> {
        self.exporters.workers.iter().map(|worker| worker.host.as_str())
    }

    /// Makes the next periodic scrape. `probes` has all servers, by node id.
    pub fn tick(&mut self, now: Time, probes: &[Probe<'_>], workers: &[WorkerProbe<'_>]) {
        let Monitor { settings, samples, exporters } = self;
        for (node, probe) in exporters.nodes.values_mut().zip(probes) {
            node.metrics.tick(now, probe.busy, probe.node, &mut exporters.group_epochs);
            if let Some(broker) = probe.node
                && settings.kubernetes.is_some()
            {
                for volume in &mut node.volumes {
                    volume.measure(broker);
                }
            }
        }
        for (worker, probe) in exporters.workers.iter_mut().zip(workers) {
            worker.tick(now, probe);
        }
        if let Some(survey) = Probe::survey(probes) {
            exporters.history.tick(now, &survey);
        }

        if settings.export || settings.rules.is_some() {
            for target in 0..samples.targets.len() {
                let is_up = exporters.scrape(settings, target, now, probes, workers, samples).is_ok();
                samples.put(&[], &[(Metric::Up, is_up.into())]);
            }
        }
        samples.end_scrape();
    }

    /// Lists the exporter, the nodes, the kubelet if there is one, and the workers.
    pub fn targets(&self) -> &[super::ScrapeTarget] {
        &self.samples.targets
    }

    /// Answers a real Prometheus with the current metrics of one of [`Monitor::targets`], in its text format.
    ///
    /// # Errors
    /// [`Unanswered`] if a fault keeps the target from answering.
    pub fn exposition(
        &self,
        target: usize,
        now: Time,
        probes: &[Probe<'_>],
        workers: &[WorkerProbe<'_>],
    ) -> Result<String, Unanswered> {
        let Monitor { settings, samples, exporters } = self;
        let targets = vec![samples.targets[target].clone()];
        let mut out = Samples::new(targets, now, samples.interval, samples.wall_start_ms, &|_| true);
        out.naming = samples.naming.clone();

        exporters.scrape(settings, 0, now, probes, workers, &mut out)?;
        out.end_scrape();
        Ok(out.exposition())
    }

    pub(crate) fn history(&self) -> &OffsetHistory {
        &self.exporters.history
    }
}

impl Exporters {
    fn node_mut(&mut self, broker: &Broker) -> &mut NodeExporter {
        self.nodes.get_mut(&broker.node_id()).expect("every server of the cluster is watched")
    }

    fn scrape(
        &self,
        settings: &Monitoring,
        target: usize,
        now: Time,
        probes: &[Probe<'_>],
        workers: &[WorkerProbe<'_>],
        out: &mut Samples,
    ) -> Result<(), Unanswered> {
        out.begin_target(target);
        match out.targets[target].source {
            Source::Exporter => match Probe::survey(probes) {
                Some(survey) => exporter::scrape(now, &survey, &self.history, out),
                None => out.put(&[], &[(Metric::Brokers, 0.0)]),
            },

            Source::Node(node) => {
                let probe =
                    probes.iter().find(|probe| probe.server.node == node).ok_or(Unanswered::Refused)?;
                self.nodes[&node].metrics.scrape(
                    now,
                    probe.busy,
                    probe.answer()?,
                    probe.server.is_broker,
                    out,
                );
            }

            Source::Worker(index) => self.workers[index].scrape(now, &workers[index], out)?,

            Source::Kubelet => {
                let kubernetes = settings.kubernetes.as_ref().expect("only Kubernetes has a kubelet");
                for (probe, NodeExporter { metrics, volumes }) in probes.iter().zip(self.nodes.values()) {
                    let serves =
                        |node: &Broker| !probe.server.is_broker || node.gauges().broker_state == RUNNING;
                    let pod = Pod {
                        name: node_pod(kubernetes, probe.server.node),
                        state: probe.state,
                        is_ready: probe.answer().is_ok_and(serves),
                        starts: metrics.starts,
                        cpu: probe.busy.cpu - metrics.inherited.cpu,
                        volumes,
                        faults: &probe.faults,
                    };
                    pod.scrape(now, out);
                }
                for (worker, probe) in self.workers.iter().zip(workers) {
                    worker.scrape_pod(&worker_pod(kubernetes, worker), now, probe, out);
                }
            }
        }
        Ok(())
    }
}
