//! `trial campaign . -- COMMAND`: runs a project's own tests with Trial in place of their Kafka, and learns its clients.
//!
//! ```text
//! adapters: join the tests through their environment, replace their brokers, and report each client that is built
//! trial serve --stand-in: reports what the requests show, and the duplicates
//!    -> a temporary folder with lines of JSON
//!    -> clients: one description for each of the application's clients
//! ```
//!
//! Tests that start no broker of their own get one through the variables of `trial test`, and on port 9092 if that is free.

mod adapters;
mod clients;

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::{Context, Result, bail, ensure};
use trial_app_test::{BOOTSTRAP_VARIABLES, with_brokers};
use trial_commands::out::complain;
use trial_commands::out::status::Status;
use trial_import::observed::{Observed, Project};
use trial_serve::Duplicate;

use self::clients::Reports;

/// Names the folder for the reports of adapters and brokers.
pub const FOLDER_VARIABLE: &str = "TRIAL_OBSERVE";
const DUPLICATES_VARIABLE: &str = "TRIAL_DUPLICATES";
/// The port that tests expect if they name none.
const USUAL_PORT: u16 = 9092;

/// All that a run of the tests has shown.
pub struct Observation {
    pub clients: Vec<Observed>,
    pub duplicates: Vec<Duplicate>,
    /// True if the user has asked for duplicates to fail.
    pub fails_on_duplicates: bool,
}

/// A cluster for tests that start none. It ends when its input closes.
struct SharedBroker {
    process: Child,
    address: String,
}

/// Runs the tests in the folder `root`.
pub fn observe(root: &Path, command: &[String]) -> Result<Observation> {
    let project = Project::read(root);
    let own_mode = std::env::var_os(DUPLICATES_VARIABLE).filter(|it| !it.is_empty());
    let fails_on_duplicates = own_mode.as_ref().is_some_and(|it| it.eq_ignore_ascii_case("fail"));

    let (mut status, mut reports) = run(&project, root, command, own_mode.unwrap_or("report".into()))?;
    let duplicates = std::mem::take(&mut reports.duplicates);
    if !status.success() && !duplicates.is_empty() && !fails_on_duplicates {
        complain!("the tests failed after Trial had repeated records; running them again without that");
        (status, reports) = run(&project, root, command, "off".into())?;
    }

    let typed = command.join(" ");
    if !status.success() && (duplicates.is_empty() || !fails_on_duplicates) {
        bail!(
            "`{typed}` failed ({status}), so the verdict is inconclusive; see its output above. \
             Name only the tests that pass, or leave out the command to check the files alone"
        );
    }
    ensure!(
        !reports.is_empty(),
        "`{typed}` used no client of Kafka, so the verdict is inconclusive. If its tests did not run, force them, as \
         Gradle's --rerun does. If they need an address, pass it: env BROKERS={{bootstrap}} {typed}"
    );
    Ok(Observation { clients: project.complete(reports.clients(&project)), duplicates, fails_on_duplicates })
}

fn run(
    project: &Project,
    root: &Path,
    words: &[String],
    duplicates: OsString,
) -> Result<(ExitStatus, Reports)> {
    let folder = tempfile::tempdir().context("cannot make a temporary folder; check TMPDIR")?;
    let binary = std::env::current_exe().context("cannot find Trial's own binary")?;
    let mut variables =
        adapters::unpack(folder.path()).context("cannot unpack the adapters; check TMPDIR")?;
    variables.extend([
        ("TRIAL", binary.clone().into()),
        ("TRIAL_SWAP", "on".into()),
        (DUPLICATES_VARIABLE, duplicates),
        (FOLDER_VARIABLE, folder.path().into()),
    ]);

    // The variables would lead an application away from the broker that its test has started.
    let needs_address = !project.has_test_broker() || words.iter().any(|word| word.contains("{bootstrap"));
    let broker =
        if needs_address { Some(SharedBroker::start(project, &binary, folder.path())?) } else { None };
    let mut words = words.to_vec();
    if let Some(SharedBroker { address, .. }) = &broker {
        variables.extend(BOOTSTRAP_VARIABLES.map(|name| (name, address.into())));
        words.iter_mut().for_each(|word| *word = with_brokers(word, address));
    }

    // Standard output is the answer's.
    let _progress = Status::logged("running the tests");
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).current_dir(root).envs(variables).stdout(std::io::stderr());
    let status =
        command.status().with_context(|| format!("cannot start `{}` in {}", words[0], root.display()))?;

    drop(broker);
    Ok((status, Reports::read(folder.path())?))
}

impl SharedBroker {
    fn start(project: &Project, binary: &Path, folder: &Path) -> Result<SharedBroker> {
        let is_free = TcpListener::bind((Ipv4Addr::LOCALHOST, USUAL_PORT)).is_ok();
        let port = if is_free { USUAL_PORT } else { 0 };
        // Kafka 4 refuses the requests of some old clients.
        let kafka = if project.needs_kafka_4() { None } else { Some("3.9") };
        // Most tests are written for one broker, and expect a new topic to be known everywhere at once.
        let brokers = if project.needs_three_brokers() { 3 } else { 1 };
        let description = serde_json::json!({ "original": "the tests' Kafka", "kafka": kafka, "brokers": brokers, "ports": [port] });

        let mut command = Command::new(binary);
        command
            .args(["serve", "--stand-in"])
            .env(FOLDER_VARIABLE, folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut process = command.spawn().context("cannot start a broker for the tests")?;
        writeln!(process.stdin.as_mut().expect("it is piped"), "{description}")?;

        let mut line = String::new();
        BufReader::new(process.stdout.as_mut().expect("it is piped")).read_line(&mut line)?;
        // Many tests take the variable for a single address.
        let addresses = line
            .trim()
            .strip_prefix("bootstrap.servers=")
            .context("the broker for the tests did not start")?;
        let address = addresses.split(',').next().unwrap_or_default().to_owned();

        let busy =
            if is_free { String::new() } else { format!(", since another program has port {USUAL_PORT}") };
        complain!(
            "serving Kafka for the tests on {address}{busy}; they get that as {}",
            BOOTSTRAP_VARIABLES[0]
        );
        Ok(SharedBroker { process, address })
    }
}

impl Drop for SharedBroker {
    fn drop(&mut self) {
        // Waiting closes its input.
        self.process.wait().ok();
    }
}
