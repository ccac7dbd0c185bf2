//! Builds the commands of a try: the application's, `--send`, `--reset` and `--result`.
//!
//! The application also gets `PYTHONUNBUFFERED`, and `-XX:TieredStopAtLevel=1 -XX:-UsePerfData` before its
//! `JAVA_TOOL_OPTIONS`.
//!
//! `--cleanup` also runs if a try breaks off, or after one Ctrl-C. After a failed `--reset`, it runs only if it
//! mentions `{try}` or `{dir}`, so that it cannot drop a database of the user's.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

use trial_process::{Exit, Launch, run_to_end};
use trial_promises::Entry;
use trial_proxy::Address;
use trial_reports::app::OutputLine;

use super::access::Access;
use super::named_files::NamedFiles;
use super::proxies::ServiceProxy;
use crate::obstacle::Obstacle;
use crate::plan::is_of_one_try;
use crate::{App, TestPlan};

/// The variables in which a user's command gets the brokers' address.
pub const BOOTSTRAP_VARIABLES: [&str; 2] = ["KAFKA_BOOTSTRAP_SERVERS", "SPRING_KAFKA_BOOTSTRAP_SERVERS"];
pub(super) const COMMAND_TIME_MAX: Duration = Duration::from_secs(120);
/// A try is over before the optimizing compiler pays off, and the counters would leave a file after each kill.
const JVM_OPTIONS: &str = "-XX:TieredStopAtLevel=1 -XX:-UsePerfData";

/// The things that differ between tries.
pub(super) struct Surroundings<'a> {
    pub plan: &'a TestPlan,
    pub app: &'a App,
    pub port: u16,
    /// The port of each application's first instance.
    pub ports: Vec<u16>,
    /// The folder that is the application's to use.
    pub dir: &'a Path,
    pub access: &'a Access,
    pub proxies: &'a [ServiceProxy],
    /// A name that no other try has, and that SQL takes without quotes.
    pub name: &'a str,
    /// True for the application. Trial's commands reach the databases directly, so that no fault hits them.
    pub is_proxied: bool,
}

impl Surroundings<'_> {
    /// Describes an instance. `tmp` is its own temporary folder, where Kafka Streams keeps its state by default.
    pub fn instance(&self, number: u32, tmp: &Path) -> Result<Launch, Obstacle> {
        let number = number.to_string();
        let files =
            NamedFiles::prepare(self.plan, self.app, self.dir, tmp, &|text| self.fill_for(&number, text))?;
        let fill = |text: &String| Ok(OsString::from(self.fill_for(&number, &files.redirect(text))?));

        let mut given = Vec::new();
        for (name, value) in &self.app.env {
            given.push((OsString::from(name), fill(value)?));
        }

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
        env.extend(self.app.listens.then(|| ("PORT".into(), self.port.to_string().into())));
        env.extend(given);
        env.push((jvm.into(), jvm_options));

        let mut args = self.app.command.iter().map(fill).collect::<Result<Vec<_>, Obstacle>>()?;
        let mut launch = self.launch(args.remove(0), args, env);
        files.enter_own_folder(&mut launch);
        Ok(launch)
    }

    pub fn reset(&self) -> Result<(), Obstacle> {
        self.plan.reset.as_ref().map_or(Ok(()), |command| self.shell("--reset", command).map(drop))
    }

    pub fn clean_up(&self) -> Result<(), Obstacle> {
        self.plan.cleanup.as_ref().map_or(Ok(()), |command| self.shell("--cleanup", command).map(drop))
    }

    /// Lists the rows that `--result` prints, if there is such a command.
    pub fn rows(&self) -> Result<Vec<Entry>, Obstacle> {
        let Some(command) = &self.plan.sink.command else { return Ok(Vec::new()) };
        Ok(self.shell("--result", command)?.lines().filter_map(Entry::of_row).collect())
    }

    /// Describes the command that sends one input. The record stays data, since it travels in variables.
    pub fn sender(&self, command: &str, input: &Entry) -> Launch {
        let mut launch = self.script(&format!("printf '%s\\n' \"$TRIAL_VALUE\" | {{ {command}\n}}"));
        let parts = [
            ("TRIAL_ID", input.id.as_deref().map(str::as_bytes)),
            ("TRIAL_KEY", input.key.as_deref()),
            ("TRIAL_VALUE", input.value.as_deref()),
        ];
        launch.env.extend(
            parts.map(|(name, bytes)| (name.into(), OsStr::from_bytes(bytes.unwrap_or_default()).into())),
        );
        launch
    }

    fn script(&self, command: &str) -> Launch {
        // The variables of this instance's application come last, so that they win.
        let given = self.plan.apps.iter().chain([self.app]).flat_map(|app| &app.env);
        let mut env = self.common_env();
        env.extend(given.map(|(name, value)| (name.into(), self.fill(value).into())));
        let args = vec!["-c".into(), self.fill_places(command).into()];
        self.launch("sh".into(), args, env)
    }

    fn launch(&self, program: OsString, args: Vec<OsString>, env: Vec<(OsString, OsString)>) -> Launch {
        let mut launch = Launch { program, args, env, folder: self.plan.folder.clone() };
        if let Some(routes) = &self.access.routes {
            routes.attach(&mut launch);
        }
        launch
    }

    /// Fills in a text for an instance. A placeholder for brokers that is left would only make the application fail obscurely.
    fn fill_for(&self, number: &str, text: &str) -> Result<String, Obstacle> {
        let filled = self.fill(text).replace("{instance}", number);
        let is_word = |form: &&str| !form.is_empty() && form.chars().all(char::is_alphanumeric);
        let unowned = filled.replace("${bootstrap:", "");
        let mut forms = unowned.split("{bootstrap:").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        let Some(form) = forms.find(is_word) else { return Ok(filled) };

        let last = self.access.bootstrap.matches(',').count();
        Err(Obstacle::new(format!(
            "there is no placeholder {{bootstrap:{form}}}; the forms are list, host, port, and a broker's number from 0 to {last}"
        )))
    }

    fn fill(&self, text: &str) -> String {
        let registry = self.access.services.iter().find(|(service, _)| service.name == "registry");
        let mut text = with_brokers(text, &self.access.bootstrap);
        if let Some(address) = self.plan.database().and(self.addresses().next()) {
            for part in ["host", "port", "name", "user", "password"] {
                text = text.replace(&format!("{{database:{part}}}"), &address.part(part).unwrap_or_default());
            }
            text = text.replace("{database}", &address.url());
        }

        self.fill_places(&text.replace("{registry}", registry.map_or("{registry}", |(_, urls)| urls)))
    }

    fn addresses(&self) -> impl Iterator<Item = Address> {
        self.proxies
            .iter()
            .map(|it| if self.is_proxied { it.address.through(it.proxy.port()) } else { it.address.clone() })
    }

    pub fn fill_places(&self, text: &str) -> String {
        let mut text = text.to_owned();
        // A test that needs no ports may have a script with a variable of that name.
        if self.app.listens || self.app.takes_requests || self.plan.apps.len() > 1 {
            text = text.replace("{port}", &self.port.to_string());
            for (app, port) in self.plan.apps.iter().zip(&self.ports) {
                text = text.replace(&format!("{{port:{}}}", app.name), &port.to_string());
            }
        }
        text.replace("{try}", self.name).replace("{dir}", &self.dir.to_string_lossy())
    }

    fn shell(&self, flag: &str, command: &str) -> Result<String, Obstacle> {
        let ran = run_to_end(&self.plan.keeper, &self.script(command), COMMAND_TIME_MAX);
        let ran = ran.map_err(|error| Obstacle::new(format!("{flag}: {error}")))?;
        if ran.exit == Exit::Code(0) {
            return Ok(trial_text::decode_text(&ran.stdout));
        }

        let line = |text: &str| OutputLine { at_ns: 0, host: flag.to_owned(), text: text.to_owned() };
        let lines = Vec::from_iter(ran.stderr.lines().map(line));
        Err(Obstacle::new(format!("the command of {flag} {}", ran.exit)).with_output(&lines))
    }

    fn common_env(&self) -> Vec<(OsString, OsString)> {
        let mut env =
            Vec::from(BOOTSTRAP_VARIABLES.map(|name| (name.into(), (&self.access.bootstrap).into())));
        env.push(("TRIAL_DIR".into(), self.dir.into()));
        env.push(("TRIAL_TRY".into(), self.name.into()));
        for (outside, address) in self.plan.outside.iter().zip(self.addresses()) {
            env.extend(
                outside.variables(&address).into_iter().map(|(name, value)| (name.into(), value.into())),
            );
        }
        for (service, urls) in &self.access.services {
            env.push((service.port.variable.into(), urls.into()));
        }
        env
    }
}

/// Fills in `{bootstrap}` in all its forms. The list is valid in JSON, TOML and YAML.
pub fn with_brokers(text: &str, bootstrap: &str) -> String {
    let brokers = Vec::from_iter(bootstrap.split(','));
    let (host, port) = brokers[0].rsplit_once(':').unwrap_or_default();

    let mut text = text.replace("{bootstrap}", bootstrap);
    for (number, broker) in brokers.iter().enumerate() {
        text = text.replace(&format!("{{bootstrap:{number}}}"), broker);
    }
    let list = serde_json::json!(brokers).to_string();
    text.replace("{bootstrap:list}", &list)
        .replace("{bootstrap:host}", host)
        .replace("{bootstrap:port}", port)
}

/// Returns true if the plan's commands show that two tries would use the same database.
pub(crate) fn shares_state(plan: &TestPlan) -> bool {
    match plan.database() {
        // The commands may find their database by its variables.
        Some(_) => plan.outside.iter().any(|it| !is_of_one_try(&it.url)),
        None => plan.sink.command.iter().chain(&plan.reset).any(|command| !is_of_one_try(command)),
    }
}
