//! `trial upgrade`: runs a scenario under two versions of Kafka, and shows what changes.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use clap::Args;
use trial_campaign::Pool;
use trial_commands::flags::brokers::TypedVersions;
use trial_commands::flags::{self, EffortArgs, Range, UpgradeFlags};
use trial_commands::input;
use trial_commands::out::{self, complain, say};
use trial_commands::results::shrunk::print_paragraph;
use trial_commands::results::summary::{mention_details, print_summary};
use trial_commands::results::{repeat, report};
use trial_node::KafkaVersion;
use trial_real_broker_run::{Chain, Fitting, KafkaChoice, Launcher, Software, insight, rolling};
use trial_reports::Verdict;
use trial_reports::answer::NOT_TESTED;
use trial_reports::layout::Length;
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::secret::Mask;

use crate::real;

/// `trial upgrade`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial upgrade leader-crash --from 3.9 --to 4.4     three seeds under each version
  trial upgrade mine.toml                            from the scenario's version to the newest
  trial upgrade mine.toml --nemesis --seeds 1-100    a campaign: random faults in place of the scenario's
  trial upgrade mine.toml --from 3.9 --real          roll real brokers to the newest release, under load

Both versions get the same faults and settings.
Exit codes: 0 every run under the second version passed, 1 one failed, 2 bad input.")]
#[command(mut_arg("group-protocol", |flag| flag.help(
    "Run the variant with this consumer group protocol. Defaults to the first that both versions have"
)))]
pub struct UpgradeArgs {
    /// The name of a built-in scenario (see `trial list`) or the path to a .toml scenario file.
    scenario: input::Named,
    // It reads the next two flags before they are taken.
    #[command(flatten)]
    typed: TypedVersions,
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
    /// Roll real brokers of Apache Kafka from one release to the other under the scenario's load, in place of its faults.
    /// Needs Java 17. --from and --to then also take exact releases, and --json prints a run (trial.run/1).
    #[arg(long, conflicts_with_all = ["seeds", "nemesis", "jobs"])]
    real: bool,
    /// With --real: the report folder. [default: trial-report/NAME-upgrade]
    #[arg(long, value_name = "DIR", requires = "real")]
    report: Option<PathBuf>,
}

/// Runs the command. It passes if every run under the second version does.
pub fn upgrade(args: &UpgradeArgs) -> Result<Verdict> {
    let source = input::source_to_change(&args.scenario, args.from, &args.options.changes.set)?;
    let mut template = args.options.applied_to(source, args.seeds.first);
    template.changes.kafka = args.from;
    if args.real {
        return roll(args, &template);
    }

    let pool = Pool::of_workers(args.jobs, EffortArgs::HANG_AFTER)?;
    let upgrade =
        trial_upgrade::compare(template, args.to, args.seeds.first..=args.seeds.last, pool, command)?;

    if args.json {
        say!("{}", serde_json::to_string(&upgrade)?);
    } else {
        let summary = match out::length() {
            Length::Brief => format!("{upgrade}"),
            Length::Full => format!("{upgrade:#}"),
        };
        say!("{}", summary.trim_end());
        upgrade.missing().iter().for_each(|gap| print_paragraph(NOT_TESTED, gap));
    }
    Ok(upgrade.verdict())
}

/// Upgrades a real cluster under load. The clients keep the first version, as in most upgrades.
fn roll(args: &UpgradeArgs, spec: &RunSpec) -> Result<Verdict> {
    let PreparedRun { scenario, options, .. } =
        PreparedRun::new(spec, Preloaded::default(), Capture::default())?;
    let from = scenario.behavior().kafka();
    ensure!(from <= args.to, "Kafka {} cannot read the metadata of {from}; swap --from and --to", args.to);
    if !scenario.faults.is_empty() || scenario.nemesis.is_some() {
        complain!("note: the roll takes the place of the scenario's faults");
    }
    let name = args.scenario.report_name(&scenario.name);
    let folder = args.report.clone().unwrap_or_else(|| format!("trial-report/{name}-upgrade").into());

    let experiment = real::experiment(
        rolling(scenario),
        options,
        Fitting { insight: insight(true, false), may_trim: false },
    )?;
    let choice = |release| KafkaChoice { release, ..KafkaChoice::default() };
    let first = real::find(&choice(args.typed.from.clone()), Some(&experiment.scenario))?;
    let upgrade =
        Some(real::find(&choice(args.typed.to.clone().or_else(|| Some(args.to.to_string()))), None)?);
    let launcher = Launcher { upgrade, ..real::launcher(Software::Kafka(first), Some(&folder))? };
    report::check_run(&folder, &experiment.scenario, false)?;
    report::begin(&folder)?;
    let mut record = real::run(&experiment, &launcher, &mut Chain::default())?.record;

    record.repeat = Some(repeat::this_command());
    let page = report::write(&record, &folder)?;
    if args.json {
        report::print_json(&record)?;
    } else {
        print_summary(&record, Some(page));
        mention_details();
    }
    Ok(record.verdict)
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
