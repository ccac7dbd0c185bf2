//! The arguments of `trial compare`.

use std::path::PathBuf;

use clap::Args;
use trial_reports::Condition;

use crate::flags::{self, EditFlags};
use crate::input::Named;

/// `trial compare`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial compare before after                     compare two `trial bench` reports
  trial compare before after --html compared.html
  trial compare before after --fail-if 'p99 > +10%' --fail-if 'throughput < -5%'
  trial compare after --fail-if 'p99 > 20ms' --fail-if 'throughput < 100MB/s'
  trial compare leader-crash --set acks=1        where a run and its changed twin part
  trial compare a.trial b.trial                  the same for two sessions, scenarios or `trial run` reports

A folder of reports is treated as repetitions of one benchmark. Prefer repetitions to a longer run, because only
they reveal run-to-run variation. Between single runs, differences under 10% count as noise (20% for p95 and
above). Three repetitions can detect smaller differences.

A condition is a metric (throughput, p50, p99, p99.9, max, end to end p99, CPU, compression),
> or <, and a bound.
A relative bound such as +10% ignores differences that are within the noise.

Exit codes: 0 no condition was met, 1 a condition was met, 2 bad input or an inconclusive condition.")]
pub struct CompareArgs {
    /// Report folders or bench.json files from `trial bench`; the first is the baseline. Also accepts `trial
    /// run --json` output and OpenMessaging Benchmark results.
    #[arg(required = true, value_name = "REPORT", value_hint = clap::ValueHint::AnyPath)]
    pub reports: Vec<Named>,
    /// Exit with 1 if a report other than the baseline meets this condition. Can be repeated.
    #[arg(long, value_name = "CONDITION")]
    pub fail_if: Vec<Condition>,
    /// Print one JSON object (schema trial.compare/1) instead of the table.
    #[arg(long)]
    pub json: bool,
    /// Also write the comparison as an HTML page.
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// With scenarios: the seed of both runs or, given twice, of each.
    #[arg(long, value_name = "N", value_parser = flags::seed)]
    pub seed: Vec<u64>,
    #[command(flatten)]
    pub options: EditFlags,
}
