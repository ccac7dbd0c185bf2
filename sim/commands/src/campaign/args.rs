//! The arguments of `trial campaign`.

#![allow(missing_docs, reason = "clap would print the comments of groups and values as help")]

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use trial_campaign::campaign::Shard;

use super::files::FileArgs;
use crate::flags::kubernetes::{self, HEADING, KubernetesArgs};
use crate::flags::{self, EffortArgs, MergeFlags, Range, ResultFlags, SearchArgs};
use crate::input::Named;

const DEFAULT_SEEDS: u64 = 100;

/// `trial campaign`.
#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true,
    disable_help_subcommand = true,
    after_help = "\
Examples:
  trial campaign mine.toml                       100 seeds; results in trial-report/mine-campaign
  trial campaign .                               the clients, topics and cluster of this repository
  trial campaign . -- mvn test                   the same, with the clients that its tests show
  trial campaign mine.toml --promise exactly-once --survive broker --time-limit 10m
  trial campaign mine.toml --for 1h              continue it for an hour
  trial campaign mine.toml --real --for 20m      search Apache Kafka itself
  trial campaign mine.toml --for 8h --on kubernetes --parts 50
  trial campaign mine.toml --seeds 5000 --shard 3/10 --report shard-3
  trial campaign merge shard-*                   join the shards' results

To continue a campaign that was stopped or killed, run the same command again; with --on, use `attach`.
Exit codes: 0 pass, 1 a run failed, crashed or hung, 2 inconclusive or bad input."
)]
pub struct CampaignArgs {
    #[command(subcommand)]
    pub collect: Option<Collect>,
    /// A built-in scenario, a scenario file, or a repository or file to import.
    #[arg(required = true)]
    pub scenario: Option<Named>,
    /// The number of seeds, or a range such as 1000-1999. [default: 100, or no limit with --for]
    #[arg(long, value_name = "N|A-B", value_parser = flags::seeds, allow_hyphen_values = true)]
    pub seeds: Option<Range>,
    /// Stop looking after this much real time, such as 10m. Shrinking takes extra time; see --time-limit.
    #[arg(long = "for", aliases = ["time", "duration"], value_name = "TIME", value_parser = flags::real_time)]
    pub time: Option<Duration>,
    /// Discard the campaign in the folder instead of continuing it.
    #[arg(long)]
    pub fresh: bool,
    /// Draw every fault schedule from its seed alone, instead of varying those that reached new states.
    #[arg(long)]
    pub unguided: bool,
    /// Replace the faults with random ones even if a [[failover]] answers them. Without it, a campaign keeps such
    /// faults and varies their moment.
    #[arg(long)]
    pub nemesis: bool,
    /// Start the scenario's [[app]], and judge it with each seed as `trial test` does.
    #[arg(long)]
    pub allow_apps: bool,
    #[command(flatten)]
    pub choices: SearchArgs,
    /// Run the same fault schedules on an earlier build too, and compare: a release, or the folder of an installation or a checkout.
    #[arg(long, value_name = "KAFKA", requires = "real", conflicts_with_all = ["shard", "time_limit"], help_heading = flags::brokers::HEADING)]
    pub before: Option<String>,
    #[command(flatten)]
    pub results: ResultArgs,
    /// Run only the Kth of every N seeds, for K from 1 to N. `auto` takes both from GitLab, Buildkite or Slurm, and
    /// `auto/N` takes K from an Indexed Job.
    #[arg(long, value_name = "K/N", value_parser = flags::shard, conflicts_with = "on", help_heading = HEADING)]
    pub shard: Option<Shard>,
    /// With --on: the number of pods. Each has one core, or as many as --jobs says.
    #[arg(long, value_name = "N", value_parser = parts, requires = "on", help_heading = HEADING)]
    pub parts: Option<u32>,
    #[command(flatten)]
    pub kubernetes: KubernetesArgs,
    /// With --on: where the cluster keeps the results until they are collected. [default: the first that works; with
    /// --manifests, pod]
    #[arg(long, value_name = "PLACE", requires = "on", help_heading = HEADING)]
    pub keep_in: Option<KeepIn>,
    #[command(flatten)]
    pub files: FileArgs,
}

/// The value of `--keep-in`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum KeepIn {
    Volume,
    Pod,
    Logs,
}

/// The commands that collect runs from elsewhere.
#[derive(Debug, Subcommand)]
pub enum Collect {
    /// Join the results of a campaign's shards.
    #[command(
        after_help = "Exit codes: 0 pass, 1 a run failed, 2 inconclusive (as when a shard is missing or unfinished) or bad input."
    )]
    Merge {
        /// The shards' folders, or files with the logs of a Job's pods.
        #[arg(required = true, value_name = "DIR")]
        folders: Vec<PathBuf>,
        #[command(flatten)]
        allowed: MergeFlags,
        #[command(flatten)]
        results: ResultArgs,
    },
    /// Follow a campaign on Kubernetes again, from any machine, and collect its results.
    #[command(after_help = "\
The results go to trial-report/JOB unless --report is given. Ctrl-C reports the runs so far, and leaves the Job running.
Once all runs are here, the Job is deleted, unless it was made from --manifests.
Exit codes: 0 pass, 1 a run failed, 2 inconclusive, bad input or a part that cannot be collected.")]
    Attach(AttachArgs),
}

/// `trial campaign attach`.
#[derive(Debug, Args)]
pub struct AttachArgs {
    /// The Job's name. [default: the only campaign in the namespace]
    pub job: Option<String>,
    /// The context of kubectl. [default: the current one]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,
    /// The Job's namespace. [default: that of the context]
    #[arg(short, long, value_name = "NAME")]
    pub namespace: Option<String>,
    /// Give up on a part that has not started, or has been silent, for this long.
    #[arg(long, default_value = "5m", value_name = "TIME", value_parser = kubernetes::timeout)]
    pub part_timeout: Duration,
    #[command(flatten)]
    pub results: ResultArgs,
}

/// Flags for the results of a campaign or a merge.
#[derive(Debug, Args)]
pub struct ResultArgs {
    /// The folder for the results. [default: trial-report/NAME-campaign with any shard appended, or
    /// trial-report/merged]
    #[arg(long, alias = "out", value_name = "DIR")]
    pub report: Option<PathBuf>,
    /// Also write the folder's junit.xml to this file.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    #[command(flatten)]
    pub options: ResultFlags,
    /// Print one JSON object (schema trial.campaign/1) instead of the summary.
    #[arg(long)]
    pub json: bool,
    /// Group the failures, but do not shrink them.
    #[arg(long)]
    pub no_shrink: bool,
    /// With --no-shrink: do not prove the causes of the groups either.
    #[arg(long, requires = "no_shrink")]
    pub no_reruns: bool,
    /// End the whole command after this much real time, shrinking included. The runs get two thirds of it.
    #[arg(long, value_name = "TIME", value_parser = flags::real_time)]
    pub time_limit: Option<Duration>,
    /// Also try worse failures than the guarantee must survive, and say where it breaks. Those runs never fail the campaign.
    #[arg(long)]
    pub beyond: bool,
    #[command(flatten)]
    pub effort: EffortArgs,
}

impl CampaignArgs {
    /// Returns the seeds of all shards. With only a time limit, they never end.
    pub fn seed_range(&self) -> Range {
        let last = if self.time.is_some() { u64::MAX } else { DEFAULT_SEEDS };
        self.seeds.unwrap_or(Range { first: 1, last })
    }
}

fn parts(text: &str) -> Result<u32, &'static str> {
    let parts = text.trim().parse().ok().filter(|parts| *parts > 0);
    parts.ok_or("expected the number of pods; on one machine, a campaign already uses all cores")
}
