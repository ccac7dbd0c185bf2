//! The arguments of `trial run`, and the spec that they describe.

#![allow(missing_docs, reason = "clap would print the comments of groups and values as help")]

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use clap::Args;
use trial_runner::spec::{Changes, EngineKind, RealCluster};
use trial_runner::{RunSpec, Wire};

use super::parts::REMOTE_CLUSTER;
use crate::flags::{self, AlertArgs, Range, RunFlags};
use crate::input::{self, Named};
use crate::rerun;

/// `trial run`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial run leader-crash                         seed 1, report in trial-report/leader-crash-1
  trial run leader-crash --seed 7 --json         one JSON object on standard output
  trial run leader-crash --seeds 1-50            run fifty seeds; stop at the first failure
  trial run leader-crash --seeds 1-50 --junit out.xml   the same, for a CI server
  trial run mine.toml --link                     also print a link; run it with: trial run 'LINK'
  trial list leader-crash > mine.toml            copy a scenario to edit, then: trial run mine.toml
  trial run mine.toml --real                     the same faults on real Apache Kafka, started here
  trial run mine.toml --bootstrap broker:9092    run its clients against a real cluster

Exit codes: 0 pass, 1 a check failed, 2 inconclusive or bad input.")]
pub struct RunArgs {
    /// The name of a built-in scenario (see `trial list`), the path to a .toml scenario file, or a link.
    pub scenario: Named,
    /// Seed for all randomness in the run. [default: 1, or the link's]
    #[arg(long, value_name = "N", value_parser = flags::seed, allow_negative_numbers = true)]
    pub seed: Option<u64>,
    /// Run seeds 1 to N, or A to B, and stop at the first failure. Prints one line per seed and writes no reports.
    #[arg(long, value_name = "N|A-B", value_parser = flags::seeds, allow_hyphen_values = true, conflicts_with_all = ["seed", "report"])]
    pub seeds: Option<Range>,
    /// Report folder, created if needed. [default: trial-report/NAME-SEED, where NAME is the scenario or file
    /// name; a non-default variant or engine is appended]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
    #[command(flatten)]
    pub options: RunFlags,
    #[command(flatten)]
    pub proof: flags::ProofArgs,
    /// With --seeds: continue after a failure.
    #[arg(long, requires = "seeds")]
    pub keep_going: bool,
    /// With --seeds: run every variant of the scenario with every seed.
    #[arg(long, requires = "seeds", conflicts_with_all = ["group-protocol", "transaction-version", "history"])]
    pub every_variant: bool,
    /// Also write the results as JUnit XML, with one suite per scenario variant and one test case per seed.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Also write the client history, as JSON lines (.ndjson) or in the format of Jepsen's Kafka workload
    /// (.edn).
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    pub history: Option<PathBuf>,
    /// Also write the cluster's metrics as OpenMetrics, for `promtool tsdb create-blocks-from openmetrics`.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    pub metrics: Option<PathBuf>,
    /// Shift those metrics so that they end at this UTC time, or `now`. By default, they have the simulated
    /// clock, which starts on 2025-01-01.
    #[arg(long, value_name = "TIME", requires = "metrics", value_parser = metrics_end)]
    pub metrics_end: Option<i64>,
    #[command(flatten)]
    pub alerts: AlertArgs,
    /// Print one JSON object (schema trial.run/1) instead of the summary. Writes a report only with --report.
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub link: super::link::LinkArgs,
    /// Take record values from this text file instead of the built-in text.
    #[arg(long = "payload", visible_alias = "corpus", value_name = "FILE")]
    pub corpus: Option<PathBuf>,
    /// Start the scenario's [[app]], and judge it under the scenario's faults as `trial test` does.
    #[arg(long)]
    pub allow_apps: bool,
    #[command(flatten)]
    pub guest: super::real::GuestArgs,
    #[command(flatten)]
    pub real: flags::brokers::RealArgs,
    #[command(flatten)]
    pub chain: super::real::ChainArgs,
    /// Print hashed events A to B (numbered from 1) instead of the summary, to compare two runs.
    #[arg(long, value_name = "A-B", value_parser = flags::range, hide = true)]
    pub events: Option<Range>,
}

impl RunArgs {
    /// The seed of a single run.
    pub fn seed(&self) -> u64 {
        self.seed.unwrap_or(1)
    }

    /// Reads the scenario and describes the run. With `--seeds`, the runs differ from it in seed and variant.
    pub(super) fn spec(&self) -> Result<RunSpec> {
        self.refuse_contradictions()?;

        let Changes { kafka, set, .. } = &self.options.changes;
        let source = if self.link.opened.is_some() {
            // A link's scenario must run as it was checked: neither decoded again nor taken for a file to import.
            input::parse_with_notes(&self.options.source, *kafka, set)?;
            self.options.source.clone()
        } else {
            input::source_to_change(&self.scenario, *kafka, set)?
        };
        let mut spec = RunSpec {
            engine: self.real_cluster().map_or_else(|| self.options.engine.clone(), EngineKind::Real),
            alerts: self.alerts.spec(),
            corpus: self.corpus.clone(),
            ..self.options.applied_to(source, self.seed())
        };

        if self.seeds.is_some() && !spec.changes.without_faults.is_empty() {
            ensure!(
                spec.unedited_scenario()?.nemesis.is_none(),
                "--without-fault: each seed draws its own faults; use --seed instead of --seeds"
            );
        }
        rerun::prepare_edits(&mut spec)?;
        Ok(spec)
    }

    fn refuse_contradictions(&self) -> Result<()> {
        let simulated_only = [
            ("--seeds", self.seeds.is_some()),
            ("--bootstrap", self.guest.is_real()),
            ("--engine", self.options.engine != EngineKind::World),
            ("--metrics", self.metrics.is_some()),
            ("--alerts", self.alerts.is_given()),
            ("--link", self.link.is_wanted()),
            ("--events", self.events.is_some()),
        ];
        for (flag, is_given) in simulated_only {
            ensure!(
                !(is_given && self.real.is_wanted),
                "{flag} cannot be used with --real; leave one of them out"
            );
        }
        ensure!(
            self.options.engine == EngineKind::World || self.options.wire == Wire::Typed,
            "--wire bytes requires --engine world; socket engines always send bytes"
        );
        ensure!(
            self.guest.is_real() || self.guest.topic.is_empty(),
            "--topic requires a real cluster; add --bootstrap HOST:PORT"
        );
        ensure!(
            self.options.changes.fix_bugs.is_empty() || !self.guest.is_real(),
            "--fix-bugs cannot change a real cluster; remove it"
        );
        Ok(())
    }

    fn real_cluster(&self) -> Option<RealCluster> {
        self.guest.is_real().then(|| RealCluster {
            bootstrap: self.guest.remote.bootstrap.clone(),
            command_config: self.guest.remote.command_config.clone(),
            registry: self.guest.registry.url.as_deref().map(REMOTE_CLUSTER.get().without_logins),
            existing_topics: self.guest.topic.clone(),
        })
    }
}

/// Parses `--metrics-end` into ms since the Unix epoch.
fn metrics_end(text: &str) -> Result<i64, &'static str> {
    let time = if text.eq_ignore_ascii_case("now") {
        Some(SystemTime::now())
    } else {
        humantime::parse_rfc3339_weak(text).ok()
    };
    let since_epoch = time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    since_epoch
        .map(|time| time.as_secs() as i64 * 1000)
        .ok_or("expected `now` or a UTC time such as 2026-03-01T12:00:00Z")
}
