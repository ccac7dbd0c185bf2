//! `trial run --bootstrap`: runs a scenario against a real cluster.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use clap::Args;
use trial_node::{RunMark, Time};
use trial_remote_run::{GuestOptions, GuestProgress, run_on_cluster};
use trial_runner::Finished;
use trial_scenarios::Scenario;

use crate::out::status::Status;
use crate::remote::{self, RegistryArgs, RemoteArgs};
use crate::run::RunArgs;

/// The flags that only a simulated cluster obeys.
const SIMULATED_ONLY: [&str; 6] =
    ["seeds", "engine", "wire", "events", "every_variant", "transaction-version"];

/// Flags for running against a real cluster.
#[derive(Debug, Args)]
#[command(mut_args = RemoteArgs::adapt(
    |bootstrap| bootstrap.help_heading("A real cluster").conflicts_with_all(SIMULATED_ONLY).help(
        "Run the scenario's clients in real time against the Kafka cluster at these addresses, using \
         client-side checkers only. Topics and groups get unique names and are deleted afterwards. Inject \
         faults with shell commands: exec = \"...\""
    ),
    |config| config.help_heading("A real cluster").conflicts_with_all(SIMULATED_ONLY),
))]
#[command(mut_arg("registry", |registry| registry.help_heading("A real cluster")))]
pub struct GuestArgs {
    #[command(flatten)]
    pub remote: RemoteArgs,
    #[command(flatten)]
    pub registry: RegistryArgs,
    /// Use the cluster's existing topic instead of creating this scenario topic. The records written to it
    /// are not deleted. Can be repeated.
    #[arg(long, value_name = "TOPIC", value_delimiter = ',', help_heading = "A real cluster")]
    pub topic: Vec<String>,
}

impl GuestArgs {
    /// Returns true if the flags name a real cluster.
    pub fn is_real(&self) -> bool {
        self.remote.is_given()
    }
}

/// Runs a scenario against the cluster given on the command line.
pub fn execute(
    run: &RunArgs,
    scenario: Scenario,
    corpus: Option<(String, bytes::Bytes)>,
) -> Result<Finished> {
    let began = Instant::now();
    let url = run.guest.registry.url.as_deref();
    let mut cluster = if scenario.registry_ports().is_empty() {
        ensure!(
            url.is_none(),
            "--registry: the scenario uses no schemas; remove the flag, or add [registry]"
        );
        run.guest.remote.connect()?
    } else {
        run.guest.remote.connect_with(|file| remote::checked_registry(url, file))?
    };
    let options = GuestOptions {
        existing: run.guest.topic.iter().cloned().collect(),
        // Zero means unmarked.
        mark: RunMark(RandomState::new().build_hasher().finish().max(1)),
        seed: run.seed(),
        corpus,
        history: run.history.is_some(),
    };

    let mut progress = TerminalProgress::new(run.json)?;
    let mut finished = run_on_cluster(scenario, &mut cluster, &options, &mut progress)?;
    crate::version::BUILD.stamp(&mut finished.record, began.elapsed());
    Ok(finished)
}

/// The progress bar and Ctrl-C count of a run.
struct TerminalProgress {
    status: Status,
    interrupts: Arc<AtomicU32>,
}

impl TerminalProgress {
    /// Shows progress if stderr is a terminal. The first Ctrl-C ends the run early and the second aborts it.
    /// The third exits without the clean-up.
    fn new(quiet: bool) -> Result<TerminalProgress> {
        let interrupts = Arc::new(AtomicU32::new(0));
        let count = interrupts.clone();
        ctrlc::set_handler(move || {
            remote::interrupt().store(true, Ordering::Relaxed);
            if count.fetch_add(1, Ordering::Relaxed) >= 2 {
                remote::exit_interrupted();
            }
        })
        .context("cannot install the signal handler")?;

        Ok(TerminalProgress { status: Status::unless(quiet), interrupts })
    }
}

impl GuestProgress for TerminalProgress {
    fn say(&mut self, what: &str) {
        self.status.say(what);
    }

    fn progress(&mut self, now: Time, planned: Time) {
        self.status.advance(now, planned);
    }

    fn interrupts(&self) -> u32 {
        self.interrupts.load(Ordering::Relaxed)
    }

    fn on_sudden_exit(&mut self, heal: Box<dyn FnOnce() + Send>) {
        remote::heal_on_exit(heal);
    }
}
