//! `trial verify --real`: checks that a run on Apache Kafka repeats.

use std::path::Path;

use anyhow::{Context, Result};
use clap::Args;
use trial_reports::RunRecord;
use trial_runner::Wire;
use trial_slot::Slot;

use super::Verified;
use crate::out::say;

/// The reader of the trails that runs on real brokers leave in their reports.
pub static TRAILS: Slot<Trails> = Slot::new("real brokers");

/// Reads and compares the trails in report folders.
pub struct Trails {
    /// Returns the trace hash, unless the run has left no trail.
    pub trace_hash: fn(&Path) -> Option<String>,
    /// Says where the second run parts from the first, and what else has changed, unless they are the same.
    pub parting: fn(&Path, &Path) -> Result<Option<String>>,
}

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
    let trails = TRAILS.get();
    let folder =
        tempfile::Builder::new().prefix("trial-verify-").tempdir().context("creating a folder in TMPDIR")?;
    let [first, second] = ["first", "second"].map(|name| folder.path().join(name));
    let trace_hash = run_once(run, args, &first)?;
    run_once(run, args, &second)?;

    let Some(parting) = (trails.parting)(&first, &second)? else {
        say!("{} {trace_hash} equal in two runs on real brokers", run.title());
        return Ok(true);
    };
    say!("{} DIFFERS: {parting}", run.title());
    say!("both reports, with the brokers' logs, are in {}", folder.keep().display());
    Ok(false)
}

/// Returns the trace hash.
fn run_once(run: &Verified<'_>, args: &RealVerifyArgs, report: &Path) -> Result<String> {
    let mut words =
        vec!["--real", "--json", "--report", report.to_str().context("TMPDIR is not valid UTF-8")?];
    for (flag, value) in [("--kafka", &args.kafka), ("--kafka-home", &args.kafka_home)] {
        words.extend(value.iter().flat_map(|value| [flag, value]));
    }

    let printed = run.finish(run.start(Wire::Typed, &words, 1)?)?;
    let record: RunRecord =
        serde_json::from_str(&printed).context("reading the record of a child process")?;
    (TRAILS.get().trace_hash)(report)
        .with_context(|| format!("{} cannot be verified: {}", run.name, record.remarks.join("; ")))
}
