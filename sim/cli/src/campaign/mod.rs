//! `trial campaign`: runs, continues or merges a campaign and prints its results.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use indicatif::{ProgressBar, ProgressFinish};
use trial_campaign::Pool;
use trial_campaign::campaign::{Allowed, Area, Campaign, Group, Setup, Shard, Summary, with_random_faults};
use trial_campaign::shrink::Shrinker;
use trial_scenarios::Scenario;
use trial_text::format::counted;

use crate::args::{self, Merge, Results, Seeds};
use crate::out::{complain, say};
use crate::{input, run, worker};

const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), " ", env!("TRIAL_COMMIT"));
const DEFAULT_SEEDS: u64 = 100;
/// The time between two lines of progress in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Runs or merges a campaign. Returns true if every run passed and none is missing.
pub fn campaign(args: &args::Campaign) -> Result<bool> {
    let (results, opened) = match &args.merge {
        Some(Merge::Merge { folders, results }) => (results, merge(folders, results)),
        None => (&args.results, open(args)),
    };
    let mut campaign = opened.inspect_err(|error| report_bad_input(results, error))?;
    let mut pool = worker::pool(results.effort.jobs, results.effort.hang_after)?;
    let mut status = Status::new();
    if args.merge.is_none() {
        search(args, &mut campaign, &mut pool, &mut status)?;
    }
    // Outside a merge, only the memory budget leaves a gap.
    let is_stopped =
        args.merge.is_none() && !campaign.summary().gaps.is_empty() && campaign.summary().failed == 0;
    campaign.compare_results(&mut pool)?;
    if !results.no_shrink {
        let progress = &mut |size| status.show(format!("shrinking: {size}"));
        campaign.shrink(&mut Shrinker { pool: &mut pool, runs_max: results.effort.shrink_runs, progress })?;
    }
    drop(status);
    if results.json {
        say!("{}", serde_json::to_string(campaign.summary())?);
    } else {
        print(&campaign, is_stopped);
    }
    ensure!(!is_stopped, "{}", campaign.summary().gaps.join("; "));
    Ok(campaign.summary().passed())
}

fn merge(folders: &[PathBuf], results: &Results) -> Result<Campaign> {
    let folder = results.report.as_deref().unwrap_or(Path::new("trial-report/merged"));
    Ok(Campaign::merge(folders, BUILD, folder, results.junit.as_deref())?)
}

fn open(args: &args::Campaign) -> Result<Campaign> {
    let (named, variant) = (args.scenario.as_deref().unwrap_or_default(), run::wanted(args.choices.variant));
    let mut scenario = input::scenario(named)?.without_secrets()?.choose(variant)?;
    args.choices.causes.apply(&mut scenario)?;
    if let Some(note) = run::long(&scenario, args::Engine::World) {
        complain!("note: {named}: {note}");
    }
    let folder = args.results.report.clone().unwrap_or_else(|| {
        let shard = args.shard.map_or(String::new(), |shard| format!("-{shard}"));
        format!("trial-report/{}-campaign{shard}", input::report_name(named, &scenario.name)).into()
    });
    let (scenario, dropped) = with_random_faults(scenario, variant);
    if !dropped.is_empty() {
        complain!(
            "note: {named}: random faults replace {}; add a [nemesis] table to keep that",
            dropped.join(", ")
        );
    }
    let random = Scenario::from_toml(named, &scenario)?;
    trial_runner::footprint::Footprint::of(&random, None).admit()?;
    let monitoring = args.choices.alerts.monitoring(&random, false)?;
    let mut digest = DefaultHasher::new();
    format!("{monitoring:?}").hash(&mut digest);
    let setup = Setup {
        build: BUILD.to_owned(),
        scenario,
        first_seed: seeds(args).first,
        shard: Some(args.shard.unwrap_or(Shard::WHOLE)),
        guided: !args.unguided,
        alerts: args.choices.alerts.arguments(),
        alerts_digest: digest.finish(),
    };
    ensure!(setup.runs_up_to(seeds(args).last) > 0, "there are more shards than seeds; raise --seeds");
    Ok(Campaign::open(&folder, setup, args.results.junit.as_deref(), args.fresh)?)
}

fn seeds(args: &args::Campaign) -> Seeds {
    args.seeds.unwrap_or(Seeds { first: 1, last: if args.time.is_some() { u64::MAX } else { DEFAULT_SEEDS } })
}

/// Keeps CI from publishing stale results.
fn report_bad_input(results: &Results, error: &anyhow::Error) {
    if let Some(junit) = &results.junit {
        crate::stale::report_bad_input(junit, "campaign", &format!("{error:#}"));
    }
}

fn search(
    args: &args::Campaign,
    campaign: &mut Campaign,
    pool: &mut Pool,
    status: &mut Status,
) -> Result<()> {
    if campaign.summary().runs > 0 {
        let runs = counted(campaign.summary().runs, "run");
        complain!("continuing after {runs} in {}; --fresh starts over", campaign.folder().display());
    }
    let last = seeds(args).last;
    let total =
        if last == u64::MAX { String::new() } else { format!(" of {}", campaign.setup().runs_up_to(last)) };
    let mut announced = 0;
    let progress = &mut |summary: &Summary| {
        for Group { seeds, failure, repeat, .. } in &summary.groups[announced..] {
            status.bar.suspend(|| complain!("seed {}: {failure}; repeat: {repeat}", seeds[0]));
        }
        announced = summary.groups.len();
        status.show(format!("{}{total} runs, {} failed", summary.runs, summary.failed));
    };
    Ok(campaign.run(pool, last, args.time.unwrap_or(Duration::MAX), progress)?)
}

fn print(campaign: &Campaign, is_stopped: bool) {
    let summary = campaign.summary();
    let verdict = if summary.passed() {
        "pass"
    } else if is_stopped {
        "STOPPED"
    } else {
        "FAIL"
    };
    say!("{}: {verdict} ({}, {} failed)", summary.scenario, counted(summary.runs, "run"), summary.failed);
    summary.gaps.iter().for_each(|gap| say!("  INCOMPLETE    {gap}"));
    for (cause, runs) in &summary.tolerated {
        say!("  met           {cause} in {}, harmless or allowed", counted(*runs, "run"));
    }
    if summary.passed_with_loss > 0 {
        let runs = counted(summary.passed_with_loss, "run");
        say!("  allowed       {runs} lost acknowledged records; set [expect] lost_max = 0 to fail on that");
    }
    if let Some(Allowed { runs, example, repeat }) = &summary.allowed {
        say!("  allowed       in {}, such as: {example}", counted(*runs, "run"));
        say!("                {repeat}");
    }
    say!(
        "  plans         {} reached something new; {} varied them",
        summary.plans_kept,
        counted(summary.varied, "run")
    );
    say!("  results       {}", campaign.folder().display());
    summary.groups.iter().for_each(|group| print_group(group, &campaign.folder_of(group)));
    summary.results.values().flatten().for_each(|totals| say!("\n{totals}"));
    if let Some(alerts) = &summary.alerts {
        say!(
            "\nalerts: clients suffered in {}, and in {} of them no alert fired",
            counted(alerts.harmed, "run"),
            alerts.missed
        );
        alerts.rules.iter().for_each(|rule| say!("  {rule}"));
        alerts.first_missed.iter().for_each(|repeat| say!("  first missed: {repeat}"));
    }
    say!("\nstates and transitions reached");
    for Area { name, reached, never_reached } in &summary.coverage {
        let is_partial = !reached.is_empty() && !never_reached.is_empty();
        let never = if is_partial { format!("; never: {}", never_reached.join(", ")) } else { String::new() };
        say!("  {name:<16}{} of {}{never}", reached.len(), reached.len() + never_reached.len());
    }
}

fn print_group(group: &Group, folder: &Path) {
    let failure = group.shrunk.as_ref().map_or(&group.failure, |saved| &saved.failure);
    let settings = trial_explain::list(group.settings.iter().cloned());
    let with = if settings.is_empty() { "" } else { ", with " };
    say!("\n{failure}{with}{settings}: {}, first seed {}", counted(group.runs, "run"), group.seeds[0]);
    if group.shrunk.as_ref().is_none_or(|saved| saved.why.is_empty()) {
        say!("  found         {}", group.evidence);
    }
    match &group.shrunk {
        Some(saved) => crate::shrink::print(saved, folder),
        None => say!("  repeat        {}", group.repeat),
    }
}

/// Shows progress on standard error: in place on a terminal, and otherwise as a line now and then.
pub struct Status {
    bar: ProgressBar,
    logged: Instant,
}

impl Status {
    pub fn new() -> Status {
        Status {
            bar: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear),
            logged: Instant::now(),
        }
    }

    pub fn show(&mut self, line: String) {
        if self.bar.is_hidden() && self.logged.elapsed() >= LOG_INTERVAL {
            complain!("{line}");
            self.logged = Instant::now();
        }
        self.bar.set_message(line);
    }
}
