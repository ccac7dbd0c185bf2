//! `trial verify --real`: checks that a run on Apache Kafka repeats.

use std::path::Path;

use anyhow::{Context, Result};
use clap::Args;
use trial_real_broker_run::Trail;
use trial_reports::RunRecord;
use trial_runner::Wire;

use super::Verified;
use crate::out::say;

#[derive(Debug, Args)]
pub struct RealVerifyArgs {
    /// Run the first variant twice on Apache Kafka instead, and compare the trace hashes, the order of threads and the segment files.
    #[arg(id = "real", long = "real", requires = "scenario")]
    pub is_wanted: bool,
    /// With --real, the version or the exact release of Kafka.
    #[arg(long, value_name = "VERSION", requires = "real")]
    kafka: Option<String>,
    /// With --real, run the Kafka that is installed in this folder.
    #[arg(long, value_name = "DIR", requires = "real")]
    kafka_home: Option<String>,
}

/// Returns true if both runs were the same. Otherwise it keeps their reports.
pub(super) fn compare(run: &Verified<'_>, args: &RealVerifyArgs) -> Result<bool> {
    let folder =
        tempfile::Builder::new().prefix("trial-verify-").tempdir().context("creating a folder in TMPDIR")?;
    let first = trail(run, args, &folder.path().join("first"))?;
    let second = trail(run, args, &folder.path().join("second"))?;

    let Some(parting) = first.parting(&second) else {
        say!("{} {} equal in two runs on real brokers", run.title(), first.trace_hash);
        return Ok(true);
    };
    say!("{} DIFFERS: {parting}; {}", run.title(), second.changes_since(&first));
    say!("both reports, with the brokers' logs, are in {}", folder.keep().display());
    Ok(false)
}

fn trail(run: &Verified<'_>, args: &RealVerifyArgs, report: &Path) -> Result<Trail> {
    let mut words =
        vec!["--real", "--json", "--report", report.to_str().context("TMPDIR is not valid UTF-8")?];
    for (flag, value) in [("--kafka", &args.kafka), ("--kafka-home", &args.kafka_home)] {
        words.extend(value.iter().flat_map(|value| [flag, value]));
    }

    let printed = run.finish(run.start(Wire::Typed, &words, 1)?)?;
    let record: RunRecord =
        serde_json::from_str(&printed).context("reading the record of a child process")?;
    Trail::read(report)
        .with_context(|| format!("{} cannot be verified: {}", run.name, record.remarks.join("; ")))
}
