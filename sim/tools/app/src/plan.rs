//! The description of a test: the application, its promise, its input and the tries to make.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use bytes::Bytes;
use trial_delivery::{Comparison, IdSource, Promise};
use trial_process::Keeper;
use trial_runner::spec::Build;
use trial_scenarios::Scenario;
use trial_workloads::UserSchema;

/// Everything that `trial test` was asked.
#[derive(Clone, Debug)]
pub struct TestPlan {
    /// The application.
    pub app: App,
    /// The topic that it reads; `None` if it only produces.
    pub input_topic: Option<String>,
    /// The place of its outputs.
    pub sink: Sink,
    /// The input.
    pub input: InputSource,
    /// The schema of the input's keys. Without it, they are sent as they are.
    pub key_schema: Option<UserSchema>,
    /// The same for its values. Either schema needs a registry.
    pub value_schema: Option<UserSchema>,
    /// Its promise.
    pub promise: Promise,
    /// The place of the id in inputs and outputs.
    pub id: IdSource,
    /// The way to compare with a run without faults.
    pub comparison: Comparison,
    /// Also demands the order of each key if true.
    pub ordered: bool,
    /// Also tries inputs that are sent twice if true.
    pub resend: bool,
    /// The user's scenario, with its secrets and with the chosen variant. Without one, there are three brokers.
    pub scenario: Option<Scenario>,
    /// The tables of the services to add, unless the scenario has them.
    pub services: Vec<&'static str>,
    /// The number of partitions of the topics that the scenario lacks.
    pub partitions: u32,
    /// The tries to make.
    pub selection: Selection,
    /// The number of tries at once. By default it follows from the cores and the application.
    pub jobs: Option<NonZeroUsize>,
    /// The highest speed of the application's clock, from 1 (the real clock) to [`SPEED_MAX`](crate::SPEED_MAX).
    pub speed: u32,
    /// An existing folder for the recordings. Without it, none is kept.
    pub sessions: Option<PathBuf>,
    /// The way to start the process that ends the application if Trial dies.
    pub keeper: Keeper,
    /// The real brokers that take the place of the simulated ones.
    pub real: Option<trial_confirm::Launcher>,
    /// This build, for the recordings.
    pub build: Build,
}

/// A user's application.
#[derive(Clone, Debug)]
pub struct App {
    /// The program and its arguments; not empty. `{bootstrap}`, `{registry}`, `{instance}` and `{dir}` are replaced.
    pub command: Vec<String>,
    /// More environment variables, with the same replacements.
    pub env: Vec<(String, String)>,
    /// The working folder of all commands. Defaults to Trial's.
    pub folder: Option<PathBuf>,
    /// The number of processes, at least 1.
    pub instances: u32,
    /// A shell command that runs before each try.
    pub reset: Option<String>,
}

/// The place of an application's outputs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sink {
    /// These topics; at least one.
    Topics(Vec<String>),
    /// Somewhere else. This shell command prints one line for each output, with its id first.
    Command(String),
}

impl Sink {
    pub(crate) fn topics(&self) -> &[String] {
        if let Sink::Topics(topics) = self { topics } else { &[] }
    }
}

/// The origin of the input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputSource {
    /// This many records: those of the scenario's `[workload.records]` for the topic, random values of the schema,
    /// or else keyed JSON such as `{"id": 7, "amount": 5}`.
    Generated(usize),
    /// The records of a file; not empty.
    Given(Vec<InputRecord>),
}

/// One record of the input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InputRecord {
    /// The key.
    pub key: Option<Bytes>,
    /// The value; `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers.
    pub headers: Vec<(Bytes, Bytes)>,
}

/// The choice among the tries. A name also selects those that continue it with `:` or `-`, as `kill` does
/// `kill-after:EndTxn`. The runs without faults are always made.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The tries to make; all if empty. The scenario's own faults and nemesis are the try `scenario`.
    pub only: Vec<String>,
    /// The tries to leave out.
    pub skip: Vec<String>,
    /// The first seed, which all tries use.
    pub seed: u64,
    /// The number of consecutive seeds for the try `scenario`, at least 1.
    pub seeds: u64,
}
