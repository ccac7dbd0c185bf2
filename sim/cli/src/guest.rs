//! `trial run --bootstrap`: runs a scenario against a real cluster.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow};
use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use trial_guest::{GuestOptions, GuestProgress, prefix, run_on_cluster};
use trial_node::{Endpoint, RunMark, Time};
use trial_remote::{ClientProperties, Security, bootstrap};
use trial_reports::words::shell_word;
use trial_runner::Finished;
use trial_scenarios::Scenario;

use crate::args::Run;
use crate::out::complain;
use crate::repeat::path_word;

/// Flags for running against a real cluster.
#[derive(Debug, Args)]
pub struct GuestArgs {
    /// Run the scenario's clients in real time against the Kafka cluster at these addresses, using
    /// client-side checkers only. Topics and groups get unique names and are deleted afterwards. Inject
    /// faults with shell commands: exec = "...".
    #[arg(
        long,
        visible_alias = "bootstrap-server",
        value_name = "HOST:PORT,...",
        help_heading = "A real cluster",
        conflicts_with_all = ["seeds", "engine", "wire", "events", "every_variant", "transaction_version"]
    )]
    pub bootstrap: Option<String>,
    /// A properties file with connection settings (TLS, SASL). --bootstrap overrides its bootstrap.servers.
    #[arg(
        long,
        value_name = "FILE",
        help_heading = "A real cluster",
        conflicts_with_all = ["seeds", "engine", "wire", "events", "every_variant", "transaction_version"]
    )]
    pub command_config: Option<PathBuf>,
    /// Use the cluster's existing topic instead of creating this scenario topic. The records written to it
    /// are not deleted. Can be repeated.
    #[arg(long, value_name = "TOPIC", value_delimiter = ',', help_heading = "A real cluster")]
    pub topic: Vec<String>,
}

impl GuestArgs {
    /// Returns true if the flags name a real cluster.
    pub fn is_real(&self) -> bool {
        self.bootstrap.is_some() || self.command_config.is_some()
    }

    /// Formats the flags for a command line, each with a leading space.
    pub fn written(&self) -> String {
        let bootstrap = self.bootstrap.iter().map(|at| format!(" --bootstrap {}", shell_word(at)));
        let config = self.command_config.iter().map(|file| format!(" --command-config {}", path_word(file)));
        let topics = self.topic.iter().map(|topic| format!(" --topic {}", shell_word(topic)));
        bootstrap.chain(config).chain(topics).collect()
    }
}

/// Reads `--bootstrap` and `--command-config`.
pub fn address(list: Option<&str>, config: Option<&Path>) -> Result<(Vec<Endpoint>, Security)> {
    let file = config.map(ClientProperties::read).transpose()?.unwrap_or_default();
    let bootstrap = match list {
        Some(list) => bootstrap(list).map_err(|what| anyhow!("--bootstrap: {what}"))?,
        None => file
            .bootstrap
            .context("--command-config: the file has no bootstrap.servers; add --bootstrap HOST:PORT")?,
    };
    Ok((bootstrap, file.security))
}

/// Runs a scenario against the cluster given on the command line.
pub fn execute(run: &Run, scenario: Scenario, corpus: Option<(String, bytes::Bytes)>) -> Result<Finished> {
    let guest = &run.guest;
    let (bootstrap, security) = address(guest.bootstrap.as_deref(), guest.command_config.as_deref())?;
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    let options = GuestOptions {
        bootstrap,
        security,
        existing: guest.topic.iter().cloned().collect(),
        // Zero means unmarked.
        mark: RunMark(RandomState::new().build_hasher().finish().max(1)),
        wall_ms: i64::try_from(wall.as_millis()).context("the system clock is out of range")?,
        seed: run.seed,
        corpus,
        history: run.history.is_some(),
    };
    let mut progress = TerminalProgress::new(run.json, &prefix(options.mark))?;
    let began = Instant::now();
    let finished = run_on_cluster(scenario, options, &mut progress);
    progress.bar.finish_and_clear();
    let mut finished = finished?;
    finished.record.wall_ns = u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX);
    finished.record.commit = env!("TRIAL_COMMIT").to_owned();
    Ok(finished)
}

/// The progress bar and Ctrl-C count of a run.
struct TerminalProgress {
    bar: ProgressBar,
    interrupts: Arc<AtomicU32>,
}

impl TerminalProgress {
    /// Shows progress if stderr is a terminal. The first Ctrl-C ends the run early and the second aborts it.
    /// The third exits without deleting the topics and groups that start with `prefix`.
    fn new(quiet: bool, prefix: &str) -> Result<TerminalProgress> {
        let interrupts = Arc::new(AtomicU32::new(0));
        let (count, prefix) = (interrupts.clone(), prefix.to_owned());
        ctrlc::set_handler(move || {
            if count.fetch_add(1, Ordering::Relaxed) >= 2 {
                complain!("left behind on the cluster: topics and groups whose names begin with {prefix}");
                std::process::exit(130);
            }
        })
        .context("cannot install the signal handler")?;
        let bar = if quiet || !std::io::stderr().is_terminal() {
            ProgressBar::hidden()
        } else {
            let style = ProgressStyle::with_template("{wide_bar} {pos}/{len} s  {msg}")?;
            ProgressBar::new(0).with_style(style)
        };
        Ok(TerminalProgress { bar, interrupts })
    }
}

impl GuestProgress for TerminalProgress {
    fn say(&mut self, what: &str) {
        self.bar.set_message(what.to_owned());
    }

    fn progress(&mut self, now: Time, planned: Time) {
        self.bar.set_length(planned.max(now).0 / 1_000_000_000);
        self.bar.set_position(now.0 / 1_000_000_000);
    }

    fn interrupts(&self) -> u32 {
        self.interrupts.load(Ordering::Relaxed)
    }
}
