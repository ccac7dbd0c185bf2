//! `trial run --bootstrap`: runs a scenario against a real cluster.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use trial_commands::exit;
use trial_commands::out::status::Status;
use trial_commands::run::parts::RemoteRun;
use trial_commands::run::{Outputs, RunArgs};
use trial_node::{RunMark, Time};
use trial_remote_run::{GuestOptions, GuestProgress, run_on_cluster};
use trial_runner::{Finished, PreparedRun};

use crate::remote;

pub const REMOTE_RUN: RemoteRun = RemoteRun { without_logins: trial_remote_cluster::without_logins, execute };

/// Runs a scenario against the cluster given on the command line.
fn execute(run: &RunArgs, prepared: PreparedRun, _: &Outputs<'_>) -> Result<Finished> {
    let (scenario, corpus) = (prepared.scenario, prepared.options.corpus);
    let began = Instant::now();
    let url = run.guest.registry.url.as_deref();
    let mut cluster = if scenario.registry_ports().is_empty() {
        ensure!(
            url.is_none(),
            "--registry: the scenario uses no schemas; remove the flag, or add [registry]"
        );
        crate::remote::connect(&run.guest.remote)?
    } else {
        crate::remote::connect_with(&run.guest.remote, |file| remote::checked_registry(url, file))?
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
    trial_commands::version::BUILD.stamp(&mut finished.record, began.elapsed());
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
            exit::interrupt().store(true, Ordering::Relaxed);
            if count.fetch_add(1, Ordering::Relaxed) >= 2 {
                exit::exit_interrupted();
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
