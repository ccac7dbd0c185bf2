//! Follows the workers of one group through a run, for the watcher of any service that runs them.

mod downtime;
mod failures;
mod pending;
mod placement;
mod real;
mod record;

use trial_connect_api::{Properties, Settings};
use trial_node::{Offset, Span, Time, TopicPartition};
use trial_service_api::{RunView, ServiceNode};
use trial_sorted::{SortedMap, SortedSet};

use self::failures::LastFailure;
pub(crate) use self::failures::PROPERTIES;
pub use self::failures::{FAILED_TASK, LastingFailure};
use self::placement::Placement;
use self::real::RealWorkers;
pub use self::record::{ConnectRecord, ConnectorRecord};
use crate::store::{Job, State, TargetState};
use crate::task::topics_of;
use crate::{Counts, DeclaredConnector, Herder, HerderEvent, Worker, WorkerSettings};

/// The part of a watcher that knows workers. Its methods have the names of those that have to call them.
#[derive(Clone, Debug)]
pub struct WorkersWatch {
    hosts: Vec<String>,
    connectors: SortedMap<String, ConnectorRecord>,
    /// The time at which the scenario starts each of its connectors.
    starts: SortedMap<String, Time>,
    tasks: SortedMap<Job, Placement>,
    /// The workers whose processes are paused, by their numbers.
    frozen: SortedSet<usize>,
    failures: SortedMap<Job, LastFailure>,
    record: ConnectRecord,
    real: RealWorkers,
}

impl WorkersWatch {
    /// Follows the workers on these hosts, and ignores all other nodes.
    pub fn new(
        hosts: Vec<String>,
        settings: &WorkerSettings,
        declared: &[DeclaredConnector],
    ) -> WorkersWatch {
        let started =
            declared.iter().filter(|it| it.initial_state.is_none_or(|it| it == TargetState::Started));
        WorkersWatch {
            starts: started.map(|it| (it.name.clone(), it.at)).collect(),
            real: RealWorkers::new(settings, declared),
            record: ConnectRecord { workers: hosts.len() as u64, ..ConnectRecord::default() },
            hosts,
            connectors: SortedMap::new(),
            tasks: SortedMap::new(),
            frozen: SortedSet::new(),
            failures: SortedMap::new(),
        }
    }

    /// Sees a node after its step.
    pub fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        let Some(Worker { herder, .. }) = node.downcast() else { return };
        if herder.events().is_empty() && herder.is_ready() && self.frozen.is_empty() {
            return;
        }
        let Some(host) = self.hosts.iter().position(|host| *host == herder.config().host) else { return };

        if self.frozen.remove(&host) {
            self.tasks.values_mut().for_each(|task| task.set_frozen(at, host, false));
        }
        // The process is new, so any tasks on its host have died with the last one.
        if !herder.is_ready() {
            self.tasks.values_mut().for_each(|task| task.remove(at, host));
        }
        for event in herder.events() {
            self.take_event(at, host, herder, event);
        }
    }

    /// Notices the workers that have died or are paused.
    pub fn sample(&mut self, run: &dyn RunView) {
        if self.are_real() {
            return;
        }

        let processes = run.processes();
        for (host, name) in self.hosts.iter().enumerate() {
            let Some(process) = processes.iter().find(|process| process.host == name) else {
                self.tasks.values_mut().for_each(|task| task.remove(run.now(), host));
                continue;
            };

            // A paused process misses its timer.
            let due_at = process.node.downcast::<Worker>().and_then(|worker| worker.herder.poll_timeout());
            if process.is_struck && due_at.is_some_and(|at| at < run.now()) && self.frozen.insert(host) {
                self.tasks.values_mut().for_each(|task| task.set_frozen(run.now(), host, true));
            }
        }
    }

    /// Names the workers whose sink tasks read a partition.
    pub fn hosts_reading(&self, run: &dyn RunView, partition: &TopicPartition) -> Vec<String> {
        let reads = |herder: &&Herder| {
            herder.tasks().flat_map(|task| task.sink_positions()).any(|(tp, _)| tp == *partition)
        };
        let real = self
            .real
            .positions()
            .filter(|(.., (tp, _))| tp == partition)
            .map(|(host, ..)| self.hosts[host].clone());
        self.herders(run, true)
            .into_iter()
            .filter(reads)
            .map(|herder| herder.config().host.clone())
            .chain(real)
            .collect()
    }

    /// Lists the next offset that each task of a sink has to put, in each of its partitions.
    pub fn sink_positions(&self, run: &dyn RunView, connector: &str) -> Vec<(TopicPartition, Offset)> {
        let tasks = self.herders(run, true).into_iter().flat_map(|herder| herder.tasks());
        let real = self
            .real
            .positions()
            .filter(|(_, job, _)| job.connector() == connector)
            .map(|(.., position)| position.clone());
        tasks
            .filter(|task| task.id().connector == connector)
            .flat_map(|task| task.sink_positions())
            .chain(real)
            .collect()
    }

    /// Returns the figures so far.
    pub fn record(&self, run: &dyn RunView) -> ConnectRecord {
        let mut connectors = self.connectors.clone();
        for (job, down, exists) in self.downtimes(run) {
            let Some(connector) = connectors.get_mut(job.connector()) else { continue };
            let down = down.map_or(Span::ZERO, |down| down.length());
            let twice = self.tasks[job].longest_twice(run.now());

            connector.tasks += u64::from(exists);
            connector.longest_down_ns = connector.longest_down_ns.max(down.0);
            connector.longest_twice_ns = connector.longest_twice_ns.max(twice.0);
        }
        for connector in connectors.values_mut() {
            connector.longest_down_ns =
                connector.longest_down_ns.max(self.unstarted_for(run, &connector.name).0);
        }
        ConnectRecord { connectors: connectors.into_values().collect(), ..self.record.clone() }
    }

    /// Lists the workers that exist. Those that a fault never lets go need not recover.
    fn herders<'a>(&self, run: &'a dyn RunView, with_struck: bool) -> Vec<&'a Herder> {
        let own =
            run.processes().into_iter().filter(|process| self.hosts.iter().any(|host| host == process.host));
        let workers = own.filter(|process| with_struck || !process.is_struck);
        workers.filter_map(|process| Some(&process.node.downcast::<Worker>()?.herder)).collect()
    }

    fn connector(&mut self, name: &str) -> &mut ConnectorRecord {
        if !self.connectors.contains_key(name) {
            self.connectors.insert(
                name.to_owned(),
                ConnectorRecord { name: name.to_owned(), ..ConnectorRecord::default() },
            );
        }
        self.connectors.get_mut(name).expect("it was just added")
    }

    fn take_event(&mut self, at: Time, host: usize, herder: &Herder, event: &HerderEvent) {
        match event {
            HerderEvent::Assigned { is_leader, delay } => {
                self.record.rebalances += u64::from(*is_leader);
                self.record.longest_delay_ns = Span(self.record.longest_delay_ns).max(*delay).0;
                if *delay > Span::ZERO {
                    self.tasks.values_mut().for_each(|task| task.delay(at, *delay));
                }
            }
            HerderEvent::LostCoordinator => self.record.coordinator_losses += 1,
            HerderEvent::Moved(name, counts) => self.count(at, name, *counts),
            HerderEvent::Reported { job, state, trace } => {
                self.note_state(
                    job,
                    *state,
                    trace.as_ref().map(|trace| LastFailure::new(at, herder, job, trace)),
                );
                if let Job::Task(_) = job {
                    self.place(at, host, herder, job, *state);
                }
            }
        }
    }

    fn count(&mut self, at: Time, connector: &str, counts: Counts) {
        let connector = self.connector(connector);
        connector.records += counts.records;
        connector.skipped += counts.skipped;
        connector.first_skipped_ns = connector.first_skipped_ns.or((counts.skipped > 0).then_some(at.0));
    }

    fn note_state(&mut self, job: &Job, state: State, failure: Option<LastFailure>) {
        let connector = self.connector(job.connector());
        if let Some(failure) = failure {
            connector.failures += 1;
            connector.last_error = Some(failure.error.clone());
            self.failures.insert(job.clone(), failure);
        } else if let (State::Running | State::Paused, Some(failure)) = (state, self.failures.get_mut(job)) {
            failure.stands = false;
        }
    }

    fn place(&mut self, at: Time, host: usize, herder: &Herder, job: &Job, state: State) {
        let task = self.tasks.entry(job.clone()).or_default();
        if matches!(state, State::Running | State::Paused) {
            return task.add(at, host);
        }
        task.remove(at, host);
        if !herder.configs().has(job) {
            task.retire();
        }
    }
}

/// Lists the topics that a sink names, and those that its pattern matches now.
pub(crate) fn topics_read(config: &Properties, run: &dyn RunView) -> Vec<String> {
    let mut topics = topics_of(config);
    if let Some(pattern) = Settings::new(config).pattern("topics.regex") {
        let all = run.log_ends().into_iter().map(|(tp, _)| tp.topic.to_string());
        topics.extend(all.filter(|topic| !topic.starts_with("__") && pattern.matches(topic)));
    }
    topics
}
