//! The description of a test: the application, its promise, its input and the tries to make.

use std::num::NonZeroUsize;
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;

use bytes::Bytes;
use trial_node::Span;
use trial_process::Keeper;
use trial_promises::{Comparison, IdSource, Promise};
use trial_reports::Tolerance;
use trial_runner::spec::Build;
use trial_scenarios::Scenario;
use trial_scenarios::ports::PortPlan;
use trial_user_files::OutputFolder;
use trial_workloads::UserSchema;

use crate::{HttpTarget, Outside, Schedule};

/// Everything that `trial test` was asked.
#[derive(Clone, Debug)]
pub struct TestPlan {
    /// The applications, which work together; at least one.
    pub apps: Vec<App>,
    /// The listeners and published ports of the scenario, if it comes from a Compose file.
    pub ports: PortPlan,
    /// The working folder of all commands. Defaults to Trial's.
    pub folder: Option<PathBuf>,
    /// Runs the applications in each try's own folder if true. The shell commands stay in `folder`.
    pub has_own_folder: bool,
    /// The shortest time over which the inputs' timestamps are spread. Without it, they are a millisecond apart.
    pub event_time: Span,
    /// A shell command that runs before each try.
    pub reset: Option<String>,
    /// One that runs after each try.
    pub cleanup: Option<String>,
    /// The databases and services that get a proxy.
    pub outside: Vec<Outside>,
    /// The tables, and then either the streams or one input of requests. An application that only produces has neither.
    pub inputs: Vec<Input>,
    /// The topics that lead from one application to another.
    pub links: Vec<String>,
    /// All topics that must exist.
    pub topics: Vec<String>,
    /// True once Trial has added those that the application creates too late by itself.
    pub has_late_topics: bool,
    /// The place of the outputs.
    pub sink: Sink,
    /// The times that the user may set.
    pub timing: Timing,
    /// Its promise.
    pub promise: Promise,
    /// The place of the id in outputs.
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
    /// The reservations that a pass may have.
    pub tolerance: Tolerance,
    /// The tries to make.
    pub selection: Selection,
    /// The number of tries at once. By default it follows from the cores and the application.
    pub jobs: Option<NonZeroUsize>,
    /// The highest speed of the application's clock, from 1 (the real clock) to [`SPEED_MAX`](crate::SPEED_MAX).
    pub speed: u32,
    /// The use of the seeded scheduler.
    pub schedule: Schedule,
    /// The report that gets the recordings. Without it, none is kept.
    pub sessions: Option<OutputFolder>,
    /// The way to start the process that ends the application if Trial dies.
    pub keeper: Keeper,
    /// The real brokers that take the place of the simulated ones.
    pub real: Option<trial_real_broker_run::Launcher>,
    /// This build, for the recordings.
    pub build: Build,
}

/// The thing that sets an application to work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Drive {
    /// Records in topics. It is held to a run without faults.
    Streams,
    /// Requests by HTTP or by a command. It is held to those that it accepts.
    Requests,
    /// Nothing. It is held to the ids that it prints.
    Itself,
}

impl TestPlan {
    /// Returns true if the application runs under the seeded scheduler.
    pub(crate) fn takes_turns(&self) -> bool {
        matches!(self.schedule, Schedule::On(_))
    }

    /// Returns true if Trial would see the application's connections to Kafka. A reader keeps them open.
    pub(crate) fn shows_connections(&self) -> bool {
        cfg!(target_os = "linux") && self.drive() == Drive::Streams && !self.takes_turns()
    }

    pub(crate) fn drive(&self) -> Drive {
        match self.inputs.last().map(|input| &input.route) {
            Some(Route::Stream(_)) => Drive::Streams,
            Some(Route::Http(_) | Route::Command(_)) => Drive::Requests,
            Some(Route::Table(_)) | None => Drive::Itself,
        }
    }

    pub(crate) fn streams(&self) -> impl Iterator<Item = &String> {
        self.inputs.iter().filter(|input| !input.is_table()).filter_map(Input::topic)
    }

    pub(crate) fn is_stream(&self, topic: &str) -> bool {
        self.streams().any(|stream| stream == topic)
    }

    /// Returns the index of the stream or table in this topic.
    pub(crate) fn input_in(&self, topic: &str) -> Option<usize> {
        self.inputs.iter().position(|input| input.topic().is_some_and(|own| own == topic))
    }

    /// Counts the instances of all applications. That is also the index of the spare one.
    pub(crate) fn instances(&self) -> u32 {
        self.apps.iter().map(|app| app.instances).sum()
    }

    pub(crate) fn instances_of(&self, app: usize) -> Range<u32> {
        let first = self.apps[..app].iter().map(|app| app.instances).sum();
        first..first + self.apps[app].instances
    }

    /// Returns the name of an application, if it must be told from others.
    pub(crate) fn name_among_others(&self, app: usize) -> Option<&str> {
        (self.apps.len() > 1).then_some(&self.apps[app].name)
    }

    /// Returns the value of `--database`. It is the first of [`TestPlan::outside`].
    pub(crate) fn database(&self) -> Option<&Outside> {
        self.outside.first().filter(|it| it.variable.is_none())
    }

    /// Returns true if `--result` needs an application under test to answer it.
    pub(crate) fn asks_application(&self) -> bool {
        let mut ports = Vec::from_iter(
            self.apps.iter().filter(|app| !app.is_mock).map(|app| format!(":{{port:{}}}", app.name)),
        );
        ports.push(":{port}".to_owned());
        if let Some(Route::Http(HttpTarget { port: Some(port), .. })) =
            self.inputs.last().map(|input| &input.route)
        {
            ports.push(format!(":{port}"));
        }
        self.sink.command.as_ref().is_some_and(|command| ports.iter().any(|port| command.contains(port)))
    }

    /// Returns true if the requests of all tries go to one place, so that only one copy of the application can run.
    pub(crate) fn has_fixed_address(&self) -> bool {
        self.inputs.iter().any(|input| match &input.route {
            Route::Http(target) => target.port.is_some(),
            Route::Command(command) => !is_of_one_try(command),
            Route::Stream(_) | Route::Table(_) => false,
        })
    }
}

/// Returns true if a command names a folder, a port or a name that each try has for itself.
pub(crate) fn is_of_one_try(command: &str) -> bool {
    ["{port", "{dir}", "TRIAL_DIR", "{try}", "TRIAL_TRY"].iter().any(|own| command.contains(own))
}

/// A user's application.
#[derive(Clone, Debug)]
pub struct App {
    /// Its name, which no other one has.
    pub name: String,
    /// The program and its arguments; not empty. `{bootstrap}`, `{registry}`, `{instance}`, `{dir}`, `{port}` and
    /// `{port:NAME}` are replaced.
    pub command: Vec<String>,
    /// More environment variables, with the same replacements.
    pub env: Vec<(String, String)>,
    /// The files of which each instance gets a copy, with the same replacements.
    pub templates: Vec<Template>,
    /// The number of processes, at least 1.
    pub instances: u32,
    /// The streams and links that it must read.
    pub reads: Vec<String>,
    /// True if the requests go to it.
    pub takes_requests: bool,
    /// True if it has started once its port is open.
    pub listens: bool,
    /// True if no try is aimed at it.
    pub is_mock: bool,
}

/// A file of `--template`.
#[derive(Clone, Debug)]
pub struct Template {
    /// Its path from Trial's own working folder.
    pub path: PathBuf,
    /// Its text, with the placeholders.
    pub text: String,
}

/// One input of a test.
#[derive(Clone, Debug)]
pub struct Input {
    /// Its way to the application.
    pub route: Route,
    /// Its records.
    pub source: InputSource,
    /// The schema of its keys. Without it, they are sent as they are.
    pub key_schema: Option<UserSchema>,
    /// The same for its values. Either schema needs a registry.
    pub value_schema: Option<UserSchema>,
    /// The place of the id in its records.
    pub id: IdSource,
}

/// The way of an input to the application.
#[derive(Clone, Debug)]
pub enum Route {
    /// This topic, while the application runs.
    Stream(String),
    /// This topic, before it starts.
    Table(String),
    /// One request for each record.
    Http(HttpTarget),
    /// One run of this shell command for each record.
    Command(String),
}

impl Input {
    pub(crate) fn topic(&self) -> Option<&String> {
        if let Route::Stream(topic) | Route::Table(topic) = &self.route { Some(topic) } else { None }
    }

    pub(crate) fn is_table(&self) -> bool {
        matches!(self.route, Route::Table(_))
    }
}

/// The places of the outputs; at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sink {
    /// The topics.
    pub topics: Vec<String>,
    /// A shell command that prints one line for each output that is somewhere else, with its id first.
    pub command: Option<String>,
}

impl Sink {
    /// Lists the topics, and `None` for the command.
    pub(crate) fn each(&self) -> impl Iterator<Item = Option<&str>> {
        self.topics.iter().map(|topic| Some(topic.as_str())).chain(self.command.as_ref().map(|_| None))
    }
}

/// The times of a test that the user may set.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The real time for which an application may wait while it starts.
    pub start_timeout: Span,
    /// The longest time for which it holds a record back, if the user has said so.
    pub max_delay: Option<Span>,
    /// The shortest downtime.
    pub min_downtime: Span,
    /// The longest downtime or pause.
    pub max_downtime: Option<Span>,
    /// The longest stall that passes.
    pub max_stall: Option<Span>,
}

impl Timing {
    /// Keeps a downtime within the bounds.
    pub(crate) fn bounded(&self, downtime: Span) -> Span {
        self.max_downtime.map_or(downtime, |max| max.min(downtime)).max(self.min_downtime)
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
    /// The orders of threads under which each try is made, from 1 on. The later ones follow only if all tries pass the first.
    pub orders: RangeInclusive<u64>,
    /// Ends the test at the first failure if true.
    pub fails_fast: bool,
    /// The real time from the start of the test until which to search.
    pub search_for: Option<Span>,
}
