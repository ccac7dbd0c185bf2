//! `trial upgrade`: runs a scenario under two versions of Kafka, and shows what changes.

use std::num::NonZeroUsize;
use std::path::Path;

use anyhow::Result;
use clap::Args;
use trial_campaign::Pool;
use trial_node::KafkaVersion;
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::secret::Mask;

use crate::flags::{self, EffortArgs, Range, UpgradeFlags};
use crate::input;
use crate::out::{repeat, say};

/// `trial upgrade`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial upgrade leader-crash --from 3.9 --to 4.4     three seeds under each version
  trial upgrade mine.toml                            from the scenario's version to the newest
  trial upgrade mine.toml --nemesis --seeds 1-100    a campaign: random faults in place of the scenario's

Both versions get the same faults and settings.
Exit codes: 0 every run under the second version passed, 1 one failed, 2 bad input.")]
#[command(mut_arg("group-protocol", |flag| flag.help(
    "Run the variant with this consumer group protocol. Defaults to the first that both versions have"
)))]
pub struct UpgradeArgs {
    /// The name of a built-in scenario (see `trial list`) or the path to a .toml scenario file.
    scenario: String,
    /// The version that you have. Defaults to the scenario's, or else 4.1.
    #[arg(long, value_name = "VERSION")]
    from: Option<KafkaVersion>,
    /// The version that you want.
    #[arg(long, value_name = "VERSION", default_value_t = KafkaVersion::NEWEST)]
    to: KafkaVersion,
    /// The seeds to run under each version, and again for each default that changes.
    #[arg(long, value_name = "N|A-B", value_parser = flags::seeds, allow_hyphen_values = true, default_value = "1-3")]
    seeds: Range,
    #[command(flatten)]
    options: UpgradeFlags,
    /// The number of runs at once. Defaults to the number of cores.
    #[arg(short, long, value_name = "N", value_parser = flags::jobs)]
    jobs: Option<NonZeroUsize>,
    /// Print one JSON object (schema trial.upgrade/1) instead of the summary.
    #[arg(long)]
    json: bool,
}

/// Runs the command. Returns true if every run under the second version passed.
pub fn upgrade(args: &UpgradeArgs) -> Result<bool> {
    let source = input::source_to_change(&args.scenario, args.from, &args.options.changes.set)?;
    let mut template = args.options.applied_to(source, args.seeds.first);
    template.changes.kafka = args.from;

    let pool = Pool::of_workers(args.jobs, EffortArgs::HANG_AFTER)?;
    let upgrade =
        trial_upgrade::compare(template, args.to, args.seeds.first..=args.seeds.last, pool, command)?;

    if args.json {
        say!("{}", serde_json::to_string(&upgrade)?);
    } else {
        say!("{}", upgrade.to_string().trim_end());
    }
    Ok(upgrade.has_passed())
}

/// Returns the command that repeats a run. No seed would draw its faults again, so they go into a file.
fn command(mut spec: RunSpec, mask: &Mask) -> String {
    if let ScenarioSource::Stored { path, text, .. } = &mut spec.source {
        match repeat::keep_as(text.as_bytes(), Path::new("trial-report"), "drawn", "toml") {
            Ok(file) => *path = file.display().to_string(),
            Err(error) => return format!("none, since trial-report cannot take its faults: {error}"),
        }
    }
    repeat::command(&spec, mask, None)
}
