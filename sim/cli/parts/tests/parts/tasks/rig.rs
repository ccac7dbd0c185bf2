//! A stand-in for a worker, which starts and stops tasks by a script beside a simulated cluster.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, mpsc};

use serde::Deserialize;
use trial_connect_api::{
    Cluster, ConnectorType, Environment, Plugins, Properties, SinkRecord, SourceOffset, SourceOffsets, TaskId,
};
use trial_connect_worker::task::{Task, TaskEvent, TaskSettings, TaskState};
use trial_node::{Input, Io, Node, Now, OpenError, Pending, Span, Time};
use trial_runner::{Run, RunOptions, built_in};
use trial_schema_formats::Datum;
use trial_service_api::{
    Deployment, Findings, Inventory, Manifest, Problem, Process, RunView, ScenarioView, Service, ServiceHost,
    ServiceNode, ServiceViolation, Spanned, WatchOptions, Watcher,
};
use trial_workloads::conn_of;

use super::plugins::{Collector, Counter, Scripted, partition};

const FILE: &str = r#"
warmup = "3s"
duration = "25s"
settle = "20s"
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }, { name = "offsets", partitions = 1, replication_factor = 1 }]
rig = [{}]

[cluster]
nodes = 1
[cluster.config]
offsets.topic = { num.partitions = 1, replication.factor = 1 }
transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
group.initial.rebalance.delay.ms = 0
"#;

const WORKER: &str = "offset.storage.topic=offsets offset.flush.interval.ms=1000 value.converter=Json \
    value.converter.schemas.enable=false consumer.isolation.level=read_committed";

/// A step of a script. Tasks are numbered in the order in which they start.
#[derive(Clone, Copy, Debug)]
pub enum Action {
    /// Starts the task of a connector, with settings as `NAME=VALUE` between spaces.
    Source(&'static str, &'static str),
    Sink(&'static str, &'static str),
    Pause(usize, bool),
    Stop(usize),
    /// Cuts it off, as a crash does.
    Abandon(usize),
}

pub fn properties(text: &str) -> Properties {
    let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

pub fn settings(worker: &str) -> TaskSettings {
    let [source, sink] = [ConnectorType::Source, ConnectorType::Sink].map(|kind| Arc::new(Scripted(kind)));
    let plugins = Plugins::default().with(source).with(sink);
    TaskSettings { worker: properties(&format!("{WORKER} {worker}")), plugins, ..TaskSettings::default() }
}

/// Runs a script, whose times are in milliseconds, with more worker settings and more of the scenario file.
pub fn run(worker: &str, file: &str, script: &[(u64, Action)]) -> Rig {
    trial_parts::install();
    let script =
        script.iter().rev().map(|(ms, action)| (Time::ZERO + Span::from_millis(*ms), *action)).collect();
    let (report, reports) = mpsc::channel();
    let service = RigService { rig: Rig { settings: settings(worker), script, ..Rig::default() }, report };

    let services = built_in::services().with(service);
    let scenario = services.read("rig.toml", &format!("{FILE}{file}")).unwrap();
    let record = Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record;
    assert!(record.violations.is_empty(), "{:?}", record.violations);
    reports.try_iter().last().unwrap()
}

#[derive(Clone, Default)]
pub struct Rig {
    settings: TaskSettings,
    /// The next step is last.
    script: Vec<(Time, Action)>,
    /// The tasks that wait for their offsets, and until when.
    reads: Vec<(Time, usize)>,
    pub tasks: Vec<Task>,
    /// The inputs that each task has had.
    pub steps: Vec<u64>,
    pub offsets: SourceOffsets,
    pub used_topics: Vec<String>,
}

impl Rig {
    pub fn counter(&self, task: usize) -> &Counter {
        (self.tasks[task].source().unwrap() as &dyn Any).downcast_ref().unwrap()
    }

    pub fn records(&self, task: usize) -> &[SinkRecord] {
        let sink = self.tasks[task].sink().and_then(|sink| (sink as &dyn Any).downcast_ref::<Collector>());
        sink.map_or(&[], |sink| &sink.records)
    }

    /// Lists the numbers that a sink was given.
    pub fn numbers(&self, task: usize) -> Vec<i64> {
        self.records(task).iter().filter_map(number).collect()
    }

    pub fn trace(&self, task: usize) -> &str {
        let TaskState::Failed { trace } = self.tasks[task].state() else {
            panic!("{:?}", self.tasks[task].state())
        };
        trace
    }

    fn act(&mut self, now: Now, action: Action, io: &mut Io<'_>) {
        let (connector, config) = match action {
            Action::Source(name, config) => (name, format!("connector.class=source {config}")),
            Action::Sink(name, config) => (name, format!("connector.class=sink topics=orders {config}")),
            Action::Pause(task, paused) => return self.tasks[task].set_paused(paused),
            Action::Stop(task) => return self.tasks[task].stop(now),
            Action::Abandon(task) => return self.tasks[task].abandon(now, io),
        };
        let id = TaskId { connector: connector.to_owned(), task: 0 };
        self.tasks.push(Task::start(
            id,
            &properties(&config),
            &Properties::new(),
            &self.settings,
            false,
            now,
        ));
        self.steps.push(0);
    }

    /// Returns the offsets that were written through the rig, or else the last that a sink has read from their topic.
    fn stored_offsets(&self) -> SourceOffsets {
        let read = (0..self.tasks.len()).flat_map(|task| self.records(task));
        let last = read.filter(|record| &*record.origin.topic.0 == "offsets").filter_map(number).max();
        last.map_or(self.offsets.clone(), |last| [(partition(), SourceOffset::Number("n", last))].into())
    }
}

fn number(record: &SinkRecord) -> Option<i64> {
    if let Datum::Int(number) = record.record.value.datum()?.field("n")? { Some(*number) } else { None }
}

impl Node for Rig {
    type Config = Rig;

    fn open(rig: Rig, _: &mut Io<'_>, _: Now) -> Result<Rig, OpenError> {
        Ok(rig)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        while let Some((_, action)) = self.script.pop_if(|(at, _)| *at <= now.mono) {
            self.act(now, action, io);
        }
        for (_, task) in self.reads.extract_if(.., |(at, _)| *at <= now.mono).collect::<Vec<_>>() {
            let offsets = self.stored_offsets();
            self.tasks[task].offsets_read(offsets);
        }

        for (index, task) in self.tasks.iter_mut().enumerate() {
            let is_due = task.poll_timeout().is_some_and(|at| at <= now.mono);
            if conn_of(&input).map_or(is_due, |conn| task.owns(conn)) {
                task.handle(now, input.clone(), io);
                self.steps[index] += 1;
                assert!(self.steps[index] < 5_000, "task {index} spins at {}", now.mono);
            }

            while let Some(event) = task.take_event() {
                match event {
                    TaskEvent::ReadOffsets => self.reads.push((now.mono + Span::from_millis(200), index)),
                    TaskEvent::WriteOffsets(offsets) => {
                        self.offsets.extend(offsets);
                        task.offsets_written(true);
                    }
                    TaskEvent::TopicUsed(topic) => self.used_topics.push(topic.to_string()),
                }
            }
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let own = self.script.iter().map(|(at, _)| *at).chain(self.reads.iter().map(|(at, _)| *at));
        own.chain(self.tasks.iter().filter_map(Task::poll_timeout)).min()
    }
}

/// The table, its deployment and its watcher, which hands the node to the test at the end.
#[derive(Clone)]
struct RigService {
    rig: Rig,
    report: mpsc::Sender<Rig>,
}

impl fmt::Debug for RigService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RigService")
    }
}

#[derive(Debug, Deserialize)]
struct RigEntry {}

impl Service for RigService {
    type Entry = RigEntry;
    type Expected = ();

    const MANIFEST: Manifest = Manifest::new("rig", "rigs");

    fn deploy(
        &self,
        _: Vec<Spanned<RigEntry>>,
        _: Vec<()>,
        _: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        Ok(Box::new(self.clone()))
    }
}

impl Deployment for RigService {
    fn inventory(&self) -> Inventory {
        Inventory {
            hosts: vec![ServiceHost { name: "rig".to_owned(), has_disk: false }],
            ..Inventory::default()
        }
    }

    fn check(&self, _: &dyn ScenarioView) -> Vec<Problem> {
        Vec::new()
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let cluster = Cluster { bootstrap: scenario.bootstrap(), ..Cluster::default() };
        let mut rig = self.rig.clone();
        rig.settings.environment =
            Arc::new(Environment { cluster, registry: scenario.schema_registry(), ..Environment::default() });
        vec![Process::new::<Rig>("rig".to_owned(), Vec::new(), rig)]
    }

    fn writes_for_outside_clients(&self) -> bool {
        true
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(Arc::unwrap_or_clone(self))
    }
}

impl Watcher for RigService {
    fn node_stepped(&mut self, _: Time, _: &ServiceNode) {}

    fn pending(&self, _: &dyn RunView) -> Vec<Pending> {
        Vec::new()
    }

    fn violations(&mut self, _: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        Vec::new()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        self.report.send(run.processes()[0].node.downcast::<Rig>().unwrap().clone()).unwrap();
        Findings::default()
    }
}
