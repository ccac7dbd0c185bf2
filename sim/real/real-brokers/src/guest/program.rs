//! Runs a program from Kafka's jars in place of a service's node.
//!
//! - A mirror runs in MirrorMaker's dedicated mode, with one flow in each process. Its copies and checkpoints are
//!   judged from the brokers' files.
//! - Trial compiles Java classes for the generator and the stand-ins, and creates connectors through the REST API.
//!   `--real-clock` does not work here.
//! - At its first start, a worker rests for 0.6 s after it creates each of its three topics, so that all brokers know
//!   them. A mirror starts that much earlier.
//! - Workers get only the settings that the models obey, without authentication, TLS and config providers. They can
//!   reach nothing outside the scenario.
//! - Tasks are followed through the workers' metrics, every 100 ms, so a kill can hide the last records from a count.
//!   The run ends once no task has changed its state for 5 s. The delay of a rebalance and the losses of a coordinator
//!   are not reported.

use std::fs;
use std::path::Path;

use trial_node::{Input, Signal, Span, Time};
use trial_process::{Exit, Keeper, Launch, Patience, Process};
use trial_sorted::SortedMap;
use trial_wire::ResponseKind;
use trial_world::Lifecycle;
use trial_world::servers::{RealProgram, ServerError, TurnReport, Uplink};

use super::Guest;
use crate::clock::BOOT;
use crate::error::{BrokersError, Result};
use crate::kafka::{HOSTS_FLAG, properties, write_jvm_files};
use crate::output::Output;
use crate::server::{Site, run_command};
use crate::{ClusterPlan, Kafka, Launcher};

/// The start of a line that is meant for the program's judge.
const REPORT: &str = "trial\t";
/// The exit of a program that cannot do what the scenario asks. The run then has no verdict.
const UNFIT: Exit = Exit::Code(78);
/// The folder for the further classes, as seen from that of a program.
const CLASSES: &str = "../programs";

/// A new worker reads each of its topics as soon as it has created it, and waits 10 s if a broker does not know it yet.
/// Computing takes no time here, so it would often lose that race. It rests for longer than a fetch of the metadata log.
const PROPAGATION: Span = Span::from_millis(600);
const OWN_TOPICS: u64 = 3;

/// A program beside a cluster.
#[derive(Clone, Debug)]
pub struct ProgramPlan {
    /// The name of its host.
    pub host: String,
    /// Its main class and the arguments.
    pub command: Vec<String>,
    /// The properties files in its working directory, by name.
    pub configs: Vec<(String, SortedMap<String, String>)>,
    /// Further files on its class path, each with its text. Java sources are compiled.
    pub sources: &'static [(&'static str, &'static str)],
    /// The time by which it should have started.
    pub start: Time,
}

pub(crate) struct Program {
    process: Option<Process>,
    guest: Guest,
    pub output: Output,
    keeper: Keeper,
    launch: Launch,
    /// It gets no turn before this time.
    start: Time,
    has_joined: bool,
    is_paused: bool,
    is_terminating: bool,
}

impl Program {
    /// Prepares a folder beside that of a server.
    pub fn new(
        plan: &ProgramPlan,
        cluster: &ClusterPlan,
        (launcher, kafka): (&Launcher, &Kafka),
        beside: &Site,
    ) -> Result<Program> {
        let mut site = Site { home: beside.home.with_file_name(&plan.host), ..beside.clone() };
        site.plan.host.clone_from(&plan.host);
        let guest =
            Guest::new(&plan.host, &site.home, &cluster.endpoints, cluster.seed, Patience::default())?;

        write_jvm_files(&site)?;
        for (name, config) in &plan.configs {
            let text = properties(config);
            fs::write(site.home.join(name), &text)?;
            if let Some(report) = &launcher.report {
                report.put(&format!("brokers/{}-{name}", plan.host), text.as_bytes())?;
            }
        }
        compile(plan.sources, kafka, &launcher.keeper, &site)?;

        // With this property, it can tell the run's time from `System.nanoTime`.
        let mut launch = kafka.command(&site, &[&format!("-Dtrial.zero={BOOT}")]);
        launch.args.retain(|flag| flag != HOSTS_FLAG);
        launch.args.extend(plan.command.iter().map(Into::into));
        for (_, path) in launch.env.iter_mut().filter(|(name, _)| name == "CLASSPATH") {
            path.push(format!(":{CLASSES}"));
        }

        Ok(Program {
            process: None,
            guest,
            output: Output::new(&plan.host, launcher.report.as_ref())?,
            keeper: launcher.keeper.clone(),
            launch,
            start: Time(plan.start.0.saturating_sub(PROPAGATION.times(OWN_TOPICS).0)),
            has_joined: false,
            is_paused: false,
            is_terminating: false,
        })
    }

    /// A hash of the threads that its latest process has run.
    pub fn schedule(&self) -> u64 {
        self.guest.turns.as_ref().map_or(0, |it| it.schedule)
    }
}

impl RealProgram for Program {
    fn follow(&mut self, now: Time, event: &Lifecycle) -> std::result::Result<(), ServerError> {
        self.output.log(now, &format!("TRIAL {event}"))?;
        self.is_paused = *event == Lifecycle::Paused;
        match event {
            Lifecycle::Started => {
                self.process = Some(self.guest.start(&self.keeper, &self.launch)?);
                self.is_terminating = false;
                self.output.restart();
            }
            Lifecycle::Paused | Lifecycle::Resumed => {}
            _ => self.process = None,
        }
        Ok(())
    }

    fn deliver(&mut self, input: Input) -> std::result::Result<(), ServerError> {
        if input == Input::Signal(Signal::Terminate) {
            self.is_terminating = true;
            self.guest.terminate();
        }
        if let Input::Response { response, .. } = &input
            && !self.has_joined
        {
            self.has_joined = matches!(*response.body, ResponseKind::JoinGroup(_));
            if let ResponseKind::CreateTopics(_) = *response.body {
                self.start = self.guest.last_turn + PROPAGATION;
            }
        }
        Ok(self.guest.deliver(input)?)
    }

    fn next_turn(&self) -> Time {
        match self.process.is_some() && !self.is_paused {
            true if self.is_terminating => self.guest.next_turn(),
            true => self.guest.next_turn().max(self.start),
            false => Time::MAX,
        }
    }

    fn take_turn(
        &mut self,
        now: Time,
        wall_ms: i64,
        uplink: &mut dyn Uplink,
    ) -> std::result::Result<TurnReport, ServerError> {
        let mut report = TurnReport::default();
        let Some(process) = &mut self.process else { return Ok(report) };
        self.guest.take_turn(process, now, wall_ms, uplink, &|| false)?;

        for line in self.guest.take_lines()? {
            match line.text.strip_prefix(REPORT) {
                Some(text) => report.lines.push(text.to_owned()),
                None => self.output.read(now, line.text)?,
            }
        }

        let exit = process.exit();
        if exit == Some(UNFIT) {
            let what = format!("cannot run this scenario{}", self.output.last_lines());
            return Err(BrokersError::Guest { host: self.guest.host.clone(), what }.into());
        }
        report.halt = exit.map(|exit| self.output.halt_reason(exit, self.is_terminating)).transpose()?;
        Ok(report)
    }
}

/// Adds the files that no earlier program of the cluster has brought.
fn compile(sources: &[(&str, &str)], kafka: &Kafka, keeper: &Keeper, site: &Site) -> Result<()> {
    let mut new = Vec::new();
    for (name, text) in sources {
        let path = site.home.join(CLASSES).join(name);
        if !path.exists() {
            fs::create_dir_all(path.parent().unwrap_or(Path::new(".")))?;
            fs::write(&path, text)?;
            new.extend(name.ends_with(".java").then(|| path.into_os_string()));
        }
    }
    if new.is_empty() {
        return Ok(());
    }

    let mut javac =
        kafka.command(site, &["com.sun.tools.javac.Main", "-proc:none", "-nowarn", "-d", CLASSES]);
    javac.args.extend(new);
    run_command(keeper, &javac, "compile, with the compiler of a whole JDK, the classes of", site)
}
