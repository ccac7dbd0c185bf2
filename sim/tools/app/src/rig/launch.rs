//! Builds the commands of a try: the application's, `--reset` and `--result`.

use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use trial_delivery::Entry;
use trial_process::{Exit, Launch, run_to_end};
use trial_reports::app::OutputLine;
use trial_scenarios::HttpService;

use crate::obstacle::Obstacle;
use crate::{Sink, TestPlan};

const COMMAND_TIME_MAX: Duration = Duration::from_secs(120);
/// A try is over before the optimizing compiler pays off, and the counters would leave a file after each kill.
const JVM_OPTIONS: &str = "-XX:TieredStopAtLevel=1 -XX:-UsePerfData";

/// The things that differ between tries.
pub(super) struct Surroundings<'a> {
    pub plan: &'a TestPlan,
    /// The folder that is the application's to use.
    pub dir: &'a Path,
    pub bootstrap: &'a str,
    pub services: &'a [(HttpService, String)],
}

impl Surroundings<'_> {
    /// Describes an instance. `tmp` is its own temporary folder, where Kafka Streams keeps its state by default.
    pub fn instance(&self, number: u32, tmp: &Path) -> Launch {
        let number = number.to_string();
        let registry = self.services.iter().find(|(service, _)| service.name == "registry");
        let fill = |text: &String| {
            let dir = self.dir.to_string_lossy();
            OsString::from(
                text.replace("{bootstrap}", self.bootstrap)
                    .replace("{registry}", registry.map_or("{registry}", |(_, urls)| urls))
                    .replace("{instance}", &number)
                    .replace("{dir}", &dir),
            )
        };
        let given =
            Vec::from_iter(self.plan.app.env.iter().map(|(name, value)| (OsString::from(name), fill(value))));

        // The user's own options come last, so that they win.
        let jvm = "JAVA_TOOL_OPTIONS";
        let own = given.iter().rfind(|(name, _)| name == jvm).map(|(_, value)| value.clone());
        let mut jvm_options =
            OsString::from(format!("{JVM_OPTIONS} -Djava.io.tmpdir=\"{}\" ", tmp.display()));
        jvm_options.extend(own.or_else(|| std::env::var_os(jvm)));

        let mut env = self.common_env();
        env.push(("INSTANCE".into(), number.clone().into()));
        env.push(("TMPDIR".into(), tmp.into()));
        // Into a pipe, Python would hold back its lines until the kill that loses them.
        env.push(("PYTHONUNBUFFERED".into(), "1".into()));
        env.extend(given);
        env.push((jvm.into(), jvm_options));

        let mut words = self.plan.app.command.iter().map(fill);
        let program = words.next().expect("a command has a program");
        Launch { program, args: words.collect(), env, folder: self.plan.app.folder.clone() }
    }

    pub fn reset(&self) -> Result<(), Obstacle> {
        self.plan.app.reset.as_ref().map_or(Ok(()), |command| self.shell("--reset", command).map(drop))
    }

    /// Lists the rows that `--result` prints, if there is such a command.
    pub fn rows(&self) -> Result<Vec<Entry>, Obstacle> {
        let Sink::Command(command) = &self.plan.sink else { return Ok(Vec::new()) };
        Ok(self.shell("--result", command)?.lines().filter_map(Entry::of_row).collect())
    }

    fn shell(&self, flag: &str, command: &str) -> Result<String, Obstacle> {
        let mut env = self.common_env();
        env.extend(
            self.plan.app.env.iter().map(|(name, value)| {
                (name.into(), value.replace("{dir}", &self.dir.to_string_lossy()).into())
            }),
        );
        let script = command.replace("{dir}", &self.dir.to_string_lossy());
        let launch = Launch {
            program: "sh".into(),
            args: vec!["-c".into(), script.into()],
            env,
            folder: self.plan.app.folder.clone(),
        };

        let ran = run_to_end(&self.plan.keeper, &launch, COMMAND_TIME_MAX);
        let ran = ran.map_err(|error| Obstacle::new(format!("{flag}: {error}")))?;
        if ran.exit == Exit::Code(0) {
            return Ok(trial_text::decode_text(&ran.stdout));
        }

        let line = |text: &str| OutputLine { at_ns: 0, host: flag.to_owned(), text: text.to_owned() };
        let lines = Vec::from_iter(ran.stderr.lines().map(line));
        Err(Obstacle::new(format!("the command of {flag} {}", ran.exit)).with_output(&lines))
    }

    fn common_env(&self) -> Vec<(OsString, OsString)> {
        let names = ["KAFKA_BOOTSTRAP_SERVERS", "SPRING_KAFKA_BOOTSTRAP_SERVERS"];
        let mut env = Vec::from(names.map(|name| (name.into(), self.bootstrap.into())));
        env.push(("TRIAL_DIR".into(), self.dir.into()));
        for (service, urls) in self.services {
            env.push((service.port.variable.into(), urls.into()));
        }
        env
    }
}

/// Returns true if the plan's commands show that two tries would use the same database.
pub(crate) fn shares_state(plan: &TestPlan) -> bool {
    let result = if let Sink::Command(command) = &plan.sink { Some(command) } else { None };
    let mut commands = result.into_iter().chain(&plan.app.reset);
    commands.any(|command| !command.contains("TRIAL_DIR") && !command.contains("{dir}"))
}
