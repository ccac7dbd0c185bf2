//! The arguments of `trial compare`.

use std::path::PathBuf;

use clap::Args;
use trial_reports::Condition;

/// `trial compare`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial compare before after                     two reports of `trial bench`
  trial compare before after --html compared.html
  trial compare before after --fail-if 'p99 > +10%' --fail-if 'throughput < -5%'
  trial compare after --fail-if 'p99 > 20ms' --fail-if 'throughput < 100MB/s'

A folder of reports counts as repetitions of one benchmark. They say more than a longer run:
what changes from run to run shows only there. Of single runs, less than 10 % counts as noise,
and less than 20 % from p95 on; with three repetitions, smaller differences can be told.

A condition is a figure (throughput, p50, p99, p99.9, max, end to end p99, CPU, compression),
> or <, and a bound. With a change such as +10%, only a difference that is not noise counts.

Exit codes: 0 no condition holds, 1 one holds, 2 bad input, or a condition cannot be judged.")]
pub struct Compare {
    /// Report folders or bench.json files from `trial bench`; the first is the baseline. Also accepts `trial
    /// run --json` output and OpenMessaging Benchmark results.
    #[arg(required = true, value_name = "REPORT")]
    pub reports: Vec<PathBuf>,
    /// Exit with 1 if a report other than the baseline meets this condition. Can be repeated.
    #[arg(long, value_name = "CONDITION")]
    pub fail_if: Vec<Condition>,
    /// Print one JSON object (schema trial.compare/1) instead of the table.
    #[arg(long)]
    pub json: bool,
    /// Also write the comparison as an HTML page.
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
}
