//! One run of a test: a new cluster and a session, under given conditions.

use std::any::Any;
use std::cell::RefCell;
use std::rc::Rc;

use trial_node::Span;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;
use trial_sql_compiler::Row;
use trial_sql_repl::attach::Simulated;
use trial_sql_repl::{OutputFormat, PromptError, PromptOptions, ReadOffsets, SqlSession, Terminal};

use crate::Test;
use crate::faults::{Cluster, Fault};
use crate::file::StepKind;

const CLUSTER: &str = include_str!("../cluster.toml");
/// 2025-01-01T00:00:00Z. The n-th statement runs n milliseconds later, whatever the faults cost.
const CLOCK_START_MS: i64 = 1_735_689_600_000;
/// A killed instance is replaced as soon as the brokers allow.
const SETTINGS: &str = "SET 'session.timeout.ms' = '6000'; SET 'heartbeat.interval.ms' = '1000';";
/// The queries fetch five times a second, so they find several rows at once.
const IN_BATCHES: &str =
    "SET 'main.consumer.fetch.min.bytes' = '1000000'; SET 'main.consumer.fetch.max.wait.ms' = '200';";
const EXACTLY_ONCE: &str = "SET 'processing.guarantee' = 'exactly_once_v2';";
/// The time that a broker gets to catch up after a fault.
const RECOVERY: Span = Span::from_secs(2);

/// The ways in which the runs of one test differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Conditions {
    pub seed: u64,
    /// The partition count of every topic.
    pub partitions: u32,
    /// Consecutive inserts into one source do not wait for the queries.
    pub in_batches: bool,
    pub has_faults: bool,
    /// Overrides the test's `processing.guarantee`.
    pub exactly_once: bool,
}

impl Conditions {
    pub const REFERENCE: Conditions =
        Conditions { seed: 1, partitions: 1, in_batches: false, has_faults: false, exactly_once: false };
}

/// Keeps a session's warnings, and drops its results.
#[derive(Clone, Default)]
struct Warnings(Rc<RefCell<Vec<String>>>);

impl Terminal for Warnings {
    fn print(&mut self, _line: &str) {}

    fn note(&mut self, line: &str) {
        self.0.borrow_mut().push(line.to_owned());
    }
}

pub(crate) struct Stage<'a> {
    test: &'a Test,
    conditions: Conditions,
    pub session: SqlSession,
    warnings: Warnings,
    /// The faults to come, each with the index of its insert.
    planned: Vec<(usize, Fault)>,
    /// The faults that have struck, likewise.
    pub struck: Vec<(usize, Fault)>,
    /// The progress of [`Stage::new_rows`], by source and topic.
    read: SortedMap<(String, String), ReadOffsets>,
}

impl<'a> Stage<'a> {
    /// Prepares to run the first `step_count` steps.
    pub fn open(test: &'a Test, step_count: usize, conditions: Conditions) -> Result<Stage<'a>, PromptError> {
        let scenario = Scenario::to_serve("cluster.toml", CLUSTER).expect("the cluster is valid");
        let cluster = Cluster::new(Simulated::start(scenario, conditions.seed)?);
        let warnings = Warnings::default();
        let options = PromptOptions {
            terminal: Box::new(warnings.clone()),
            format: OutputFormat::Table,
            read_script: |_| Err("write RUN SCRIPT without comments between its words".to_owned()),
            interrupt: Default::default(),
            is_attended: false,
            idle: None,
            duration: None,
            seed: conditions.seed,
        };

        let mut session = SqlSession::for_test(Box::new(cluster), conditions.partitions, options);
        session.run(SETTINGS, 0)?;
        if conditions.in_batches {
            session.run(IN_BATCHES, 0)?;
        }

        let is_insert = |index: &usize| matches!(test.steps[*index].kind, StepKind::Insert(_));
        let inserts = (0..step_count).filter(is_insert).filter(|_| conditions.has_faults);
        let planned = Fault::draw(conditions.seed, inserts.collect());
        Ok(Stage { test, conditions, session, warnings, planned, struck: Vec::new(), read: SortedMap::new() })
    }

    /// Executes a statement other than `ASSERT`, and lets the queries do all that follows from it.
    pub fn execute(&mut self, index: usize) -> Result<(), PromptError> {
        let step = &self.test.steps[index];
        if self.conditions.exactly_once {
            self.session.run(EXACTLY_ONCE, 0)?;
        }
        self.session.set_test_clock(CLOCK_START_MS + index as i64);
        self.session.run(&step.sql, step.place.line - 1)?;
        self.read.retain(|(_, topic), _| self.session.declared_topic(topic).is_some());

        let next = self.test.steps.get(index + 1).map(|next| &next.kind);
        if self.conditions.in_batches && matches!(step.kind, StepKind::Insert(_)) && next == Some(&step.kind)
        {
            return Ok(());
        }
        match self.planned.iter().find(|(insert, _)| *insert == index) {
            Some(&(_, fault)) => self.rest_despite(index, fault),
            None => self.session.come_to_rest(),
        }
    }

    /// The row has been written by now, so only the queries' requests can fire the fault.
    fn rest_despite(&mut self, index: usize, fault: Fault) -> Result<(), PromptError> {
        self.cluster().arm(fault);
        let rested = self.session.come_to_rest();
        if !self.cluster().disarm() {
            return rested;
        }
        self.struck.push((index, fault));
        rested?;

        while !self.cluster().is_healed() {
            self.session.wait(Span::from_millis(100))?;
        }
        if matches!(fault, Fault::KillBroker { .. } | Fault::PowerOffBroker { .. }) {
            self.session.wait(RECOVERY)?;
        }
        self.session.come_to_rest()
    }

    fn cluster(&mut self) -> &mut Cluster {
        (self.session.backend_mut() as &mut dyn Any).downcast_mut().expect("the stage has made the backend")
    }

    /// Reads the committed rows that a stream or table has got since the last call.
    pub fn new_rows(&mut self, name: &str) -> Result<Vec<Row>, PromptError> {
        let source = self.session.catalog().source(name).expect("an assertion has found it").clone();
        let read = self.read.entry((source.name.clone(), source.topic.clone())).or_default();
        self.session.read_rows(&source, read)
    }

    pub fn take_warnings(&mut self) -> Vec<String> {
        self.warnings.0.take()
    }
}
