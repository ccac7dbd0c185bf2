//! The arguments of `trial campaign` and `trial shrink`.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use trial_campaign::campaign::Shard;

use super::{CauseArgs, Seeds, VariantArgs, seed};

/// The most worker processes.
const JOBS_MAX: usize = 1024;

/// `trial campaign`.
#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true,
    disable_help_subcommand = true,
    after_help = "\
Examples:
  trial campaign mine.toml                       100 seeds; results in trial-report/mine-campaign
  trial campaign mine.toml --for 1h              continue it for an hour
  trial campaign mine.toml --seeds 5000 --shard 3/10 --report shard-3
  trial campaign merge shard-*                   join the shards' results

To continue a campaign that was stopped or killed, run the same command again.
Exit codes: 0 every run passed, 1 a run failed, crashed or hung, 2 bad input."
)]
pub struct Campaign {
    #[command(subcommand)]
    pub merge: Option<Merge>,
    /// The name of a built-in scenario or the path to a scenario file.
    #[arg(required = true)]
    pub scenario: Option<String>,
    /// The number of seeds, or a range such as 1000-1999. [default: 100, or no limit with --for]
    #[arg(long, value_name = "N|A-B", value_parser = seeds, allow_hyphen_values = true)]
    pub seeds: Option<Seeds>,
    /// Stop looking after this much real time, such as 10m. Shrinking comes on top.
    #[arg(long = "for", aliases = ["time", "duration"], value_name = "TIME", value_parser = time)]
    pub time: Option<Duration>,
    /// Run only the Kth of every N seeds, for K from 1 to N.
    #[arg(long, value_name = "K/N")]
    pub shard: Option<Shard>,
    /// Discard the campaign in the folder instead of continuing it.
    #[arg(long)]
    pub fresh: bool,
    /// Draw every plan from its seed alone, instead of varying those that reached new states.
    #[arg(long)]
    pub unguided: bool,
    #[command(flatten)]
    pub choices: Choices,
    #[command(flatten)]
    pub results: Results,
}

/// `trial campaign merge`.
#[derive(Debug, Subcommand)]
pub enum Merge {
    /// Join the results of a campaign's shards.
    #[command(
        after_help = "Exit codes: 0 every run passed, 1 a run failed or a shard is missing or unfinished, 2 bad input."
    )]
    Merge {
        /// The shards' folders.
        #[arg(required = true, value_name = "DIR")]
        folders: Vec<PathBuf>,
        #[command(flatten)]
        results: Results,
    },
}

/// Flags for the results of a campaign or a merge.
#[derive(Debug, Args)]
pub struct Results {
    /// The folder for the results. [default: trial-report/NAME-campaign with any shard appended, or
    /// trial-report/merged]
    #[arg(long, alias = "out", value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Also write the folder's junit.xml to this file.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Print one JSON object (schema trial.campaign/1) instead of the summary.
    #[arg(long)]
    pub json: bool,
    /// Group the failures, but do not shrink them.
    #[arg(long)]
    pub no_shrink: bool,
    #[command(flatten)]
    pub effort: Effort,
}

/// `trial shrink`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial shrink mine.toml --seed 7                results in trial-report/mine-shrunk-7
  trial shrink mine.toml --seed 7 --nemesis      a failure of `trial run --nemesis`
  trial shrink session.trial                     a session from `trial serve --record`

Exit codes: 0 the small case was written, 2 bad input or a run that does not fail.")]
pub struct Shrink {
    /// A built-in scenario, a scenario file or a recorded session.
    pub scenario: String,
    /// The seed of the failing run. [default: 1]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub seed: Option<u64>,
    /// Replace the scenario's faults with random ones, as `trial run --nemesis` does.
    #[arg(long)]
    pub nemesis: bool,
    /// The property or cause to keep, if the run has several. Defaults to the first.
    #[arg(long, value_name = "NAME")]
    pub violation: Option<String>,
    /// The folder for the results. [default: trial-report/NAME-shrunk-SEED]
    #[arg(long, alias = "out", value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Print one JSON object instead of the summary.
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub choices: Choices,
    #[command(flatten)]
    pub effort: Effort,
}

/// Flags that change the scenario, as for `trial run`.
#[derive(Debug, Args)]
pub struct Choices {
    #[command(flatten)]
    pub variant: VariantArgs,
    #[command(flatten)]
    pub causes: CauseArgs,
    #[command(flatten)]
    pub alerts: crate::monitoring::AlertArgs,
}

/// Flags that limit the work.
#[derive(Debug, Args)]
pub struct Effort {
    /// The number of runs at once, which does not change the results. Defaults to the number of cores.
    #[arg(short, long, value_name = "N", value_parser = jobs)]
    pub jobs: Option<NonZeroUsize>,
    /// Count a run as hung if one simulated second takes this much real time.
    #[arg(long, default_value = "2m", value_name = "TIME", value_parser = time)]
    pub hang_after: Duration,
    /// The most runs to spend on shrinking one case.
    #[arg(long, default_value_t = 1500, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub shrink_runs: u32,
}

pub fn jobs(text: &str) -> Result<NonZeroUsize, String> {
    let jobs = text.parse().ok().filter(|jobs: &NonZeroUsize| jobs.get() <= JOBS_MAX);
    jobs.ok_or_else(|| format!("expected a whole number from 1 to {JOBS_MAX}"))
}

fn seeds(text: &str) -> Result<Seeds, &'static str> {
    match text.parse() {
        Ok(last @ 1..) => Ok(Seeds { first: 1, last }),
        _ => super::seeds(text)
            .map_err(|_| "expected a count, as in 500, or an ascending range, as in 1000-1999"),
    }
}

fn time(text: &str) -> Result<Duration, String> {
    match trial_text::quantity::parse_span(text).map_err(|error| error.to_string())?.0 {
        0 => Err("expected a time longer than zero, as in 10m".to_owned()),
        nanos => Ok(Duration::from_nanos(nanos)),
    }
}
