//! `trial campaign`: runs, continues or merges a campaign and prints its results.

pub mod args;
mod change;
pub mod files;
pub mod parts;
mod summary;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use trial_campaign::campaign::{
    BEFORE, Campaign, CampaignSetup, CampaignSummary, FailureGroup, Inbox, Rehearsal, Shard, alerts_digest,
    with_random_faults,
};
use trial_campaign::command::absolute;
use trial_campaign::shrink::Shrinker;
use trial_campaign::{CampaignError, Pool};
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::footprint::Footprint;
use trial_text::format::counted;

pub use self::args::CampaignArgs;
use self::args::{Collect, ResultArgs};
use self::parts::{APP_TEST, PODS};
use crate::input;
use crate::out::status::Status;
use crate::out::{complain, say};
use crate::version::BUILD;
use trial_reports::{Tolerance, Verdict};
use trial_scenarios::Allowances;

/// Runs or merges a campaign.
pub fn campaign(args: &CampaignArgs) -> Result<Verdict> {
    if let Some(named) = args.scenario.as_ref().filter(|named| args.allow_apps && named.is_application()) {
        return APP_TEST.get()(args, named);
    }

    for (flag, is_given) in [("--on", args.kubernetes.on.is_some()), ("--beyond", args.results.beyond)] {
        ensure!(
            !(is_given && args.choices.real.is_wanted),
            "{flag} cannot be used with --real; leave one of them out"
        );
    }
    if args.kubernetes.manifests {
        return (PODS.get().print)(args).map(Verdict::from);
    }

    let began = Instant::now();
    let is_local = args.collect.is_none() && args.kubernetes.on.is_none();
    let (results, mut campaign) = match &args.collect {
        Some(Collect::Merge { folders, results, .. }) => {
            (results, checked(results, merge(folders, results))?)
        }
        Some(Collect::Attach(attach)) => (&attach.results, (PODS.get().attach)(attach)?),
        None if is_local => (&args.results, checked(&args.results, open(args))?),
        None => (&args.results, (PODS.get().run)(args)?),
    };
    campaign.amend_tolerance(tolerance(args, results)?);
    let description = files::save_description(&args.files, campaign.folder())?;

    // With --on, --jobs counts the cores of a pod.
    let jobs = results.effort.jobs.filter(|_| args.kubernetes.on.is_none());
    let mut pool = Pool::of_workers(jobs, results.effort.hang_after)?;
    pool.judges_design = true;
    pool.deadline = results.time_limit.and_then(|limit| began.checked_add(limit));
    let mut status = Status::new();

    if is_local {
        let time = args.time.unwrap_or(Duration::MAX);
        match &args.before {
            Some(named) => compare(args, named, &mut campaign, &mut pool, &mut status)?,
            None => search((args.seed_range().last, time), &mut campaign, &mut pool, &mut status)?,
        }
    }

    let followed = follow_up(&mut campaign, results, &mut pool, &mut status);
    if let Some(design) = args.files.imported() {
        campaign.relate_to_files(design.facts.clone(), &*design.origins)?;
    }
    match followed {
        Err(CampaignError::OutOfTime) => campaign.conclude(true)?,
        ended => ended.and_then(|()| campaign.conclude(false))?,
    }
    drop(status);

    print(&campaign, results)?;
    if let Some(path) = description.filter(|_| !results.json) {
        say!("  clients       {}", path.display());
        say!("                commit it at the top of the repository, and later campaigns need no command");
    }
    Ok(campaign.summary().verdict)
}

/// Returns what the flags say beyond the campaign's scenario, which has the `--allow` of the command that ran it.
fn tolerance(args: &CampaignArgs, results: &ResultArgs) -> Result<Tolerance> {
    let mut allow = Allowances::default();
    if let Some(Collect::Merge { allowed, .. }) = &args.collect {
        for name in &allowed.0.changes.allow {
            allow.add(name).map_err(anyhow::Error::msg).context("--allow")?;
        }
    }

    ensure!(
        allow.names().len() == allow.kinds.len(),
        "--allow: a merge can accept only what was not tested; give the other names to the shards"
    );
    Ok(Tolerance { allowed: allow.kinds, strict: results.options.strict })
}

/// Finds the margins of a design that passed, or the causes of its failures.
fn follow_up(
    campaign: &mut Campaign,
    results: &ResultArgs,
    pool: &mut Pool,
    status: &mut Status,
) -> Result<(), CampaignError> {
    let is_real = campaign.setup().real.is_some();
    campaign.compare_results(pool)?;
    if campaign.summary().has_held() && !is_real {
        status.show("trying weaker designs".to_owned());
        campaign.try_weaker_designs(pool)?;
        if results.beyond {
            status.show("trying worse faults".to_owned());
            campaign.try_worse_faults(pool)?;
        }
    }

    if !results.no_shrink {
        let progress = &mut |size| status.show(format!("shrinking: {size}"));
        campaign.shrink(&mut Shrinker { pool, runs_max: results.effort.shrink_runs(is_real), progress })?;
    }
    if !results.no_reruns && !is_real && campaign.summary().groups.iter().any(|group| group.shrunk.is_none())
    {
        status.show("proving causes".to_owned());
        campaign.prove(pool)?;
    }
    if results.no_reruns {
        return Ok(());
    }
    campaign.record_timelines(pool)
}

/// Prints the results.
pub fn print(campaign: &Campaign, results: &ResultArgs) -> Result<()> {
    if results.json {
        say!("{}", serde_json::to_string(campaign.summary())?);
    } else {
        summary::print(campaign);
    }
    files::annotate(campaign.summary(), results.json);
    Ok(())
}

fn merge(paths: &[PathBuf], results: &ResultArgs) -> Result<Campaign> {
    let folder = results.report.as_deref().unwrap_or(Path::new("trial-report/merged"));
    let mut inbox = Inbox::new(folder);
    inbox.sources = paths.to_vec();
    let has_logs = paths.iter().any(|path| path.exists() && !path.is_dir());
    let folders = if has_logs { (PODS.get().read_logs)(paths, &mut inbox)? } else { paths.to_vec() };
    if let Some(file) = folders.iter().find(|path| path.is_file()) {
        bail!(
            "{} has no lines of Trial's pods; pass a shard's folder, or the plain output of `kubectl logs`",
            file.display()
        );
    }
    merge_inbox(inbox, &folders, folder, results)
}

/// Merges the shards in `inbox` and in `others` into `folder`.
pub fn merge_inbox(
    mut inbox: Inbox,
    others: &[PathBuf],
    folder: &Path,
    results: &ResultArgs,
) -> Result<Campaign> {
    let shards = [others, &inbox.finish()?].concat();
    ensure!(!shards.is_empty(), "the logs have no runs; save them with --tail=-1 after the Job has ended");
    if inbox.missed() > 0 {
        complain!(
            "warning: the logs lack {}; a node keeps only the end of a long log",
            counted(inbox.missed(), "run")
        );
    }

    let campaign = Campaign::merge(&shards, &BUILD, folder, results.junit.as_deref())?;
    inbox.close(&campaign)?;
    Ok(campaign)
}

fn open(args: &CampaignArgs) -> Result<Campaign> {
    let (folder, setup) = plan(args)?;
    let junit = args.results.junit.as_deref();
    let open = |fresh| Campaign::open(&folder, setup.clone(), args.seed_range().last, junit, fresh);

    // The same command checks a change to a repository, so its usual folder follows the files.
    let follows_files = args.results.report.is_none()
        && args.scenario.as_ref().is_some_and(|named| *named.kind() == input::Kind::Folder);
    match open(args.fresh) {
        Err(CampaignError::OtherCampaign(_, difference)) if follows_files => {
            complain!("starting over in {}, which held a campaign with {difference}", folder.display());
            Ok(open(true)?)
        }
        opened => Ok(opened?),
    }
}

/// Checks the input, and returns the campaign's folder and setup.
pub fn plan(args: &CampaignArgs) -> Result<(PathBuf, CampaignSetup)> {
    let named = args.scenario.as_ref().expect("a campaign that collects no runs has a scenario");
    let named = &files::scenario(args, named)?;
    let seeds = args.seed_range();
    let spec = args.choices.spec(named, seeds.first)?;
    let scenario = change::count_known_bugs(args, spec.scenario()?.without_secrets()?)?;
    ensure!(
        scenario.has_promise || !args.results.beyond,
        "--beyond needs a guarantee; add one, as in --promise at-least-once"
    );
    if spec.changes.has_edits() {
        spec.unedited_scenario()?
            .notes_on(&spec.changes.set)
            .iter()
            .for_each(|note| complain!("note: {note}"));
    }
    if let Some(note) = input::duration::note_if_long(&scenario, &spec.engine) {
        complain!("note: {named}: {note}");
    }

    let folder = args.results.report.clone().unwrap_or_else(|| {
        let shard = args.shard.map_or(String::new(), |shard| format!("-{shard}"));
        let kafka = spec.changes.kafka.map_or(String::new(), |kafka| format!("-kafka{kafka}"));
        format!(
            "trial-report/{}{kafka}{}-campaign{shard}",
            named.report_name(&scenario.name),
            args.choices.real.suffix()
        )
        .into()
    });

    // Under a guarantee, choosing the faults is what the user has come for.
    let expects_new_faults = scenario.has_promise;
    let rehearsal = if args.nemesis { None } else { Rehearsal::of(&scenario) };
    let (scenario, mut dropped) = match rehearsal {
        Some(Rehearsal { spread, .. }) => {
            let spread = spread.in_words();
            complain!(
                "note: {named}: each seed delays the faults by up to {spread}; --nemesis draws random ones"
            );
            (Rehearsal::text(&scenario, spec.variant), Vec::new())
        }
        None => with_random_faults(scenario, spec.variant),
    };
    dropped.retain(|key| !(expects_new_faults && key == "`fault`"));
    if !dropped.is_empty() {
        complain!(
            "note: {named}: random faults replace {}; add a [nemesis] table to keep that",
            dropped.join(", ")
        );
    }

    // Whatever would refuse every seed should do so before the folder is touched.
    let source = ScenarioSource::File { path: named.to_string(), text: scenario.clone() };
    let random = RunSpec { alerts: spec.alerts.clone(), ..RunSpec::new(source, seeds.first) };
    let files = Preloaded { corpus: None, exporter: args.choices.alerts.labels.exporter.clone() };
    let prepared = PreparedRun::new(&random, files, Capture::default())?;
    Footprint::of(&prepared.scenario, None).admit()?;

    let setup = CampaignSetup {
        build: BUILD.clone(),
        scenario,
        first_seed: seeds.first,
        shard: Some(args.shard.unwrap_or(Shard::WHOLE)),
        guided: !args.unguided,
        real: args.choices.real_setup(&prepared.scenario)?,
        import: args.files.imported().map(|design| design.facts.clone()),
        alerts: spec.alerts.located(&absolute),
        alerts_digest: alerts_digest(prepared.options.monitoring.as_deref()),
    };
    ensure!(setup.runs_up_to(seeds.last) > 0, "there are more shards than seeds; raise --seeds");
    args.before.iter().try_for_each(|named| change::before(named, &setup).map(drop))?;
    Ok((folder, setup))
}

/// Keeps CI from publishing stale results if a step before the first run has failed.
pub fn checked<T>(results: &ResultArgs, step: Result<T>) -> Result<T> {
    if let (Some(junit), Err(error)) = (&results.junit, &step) {
        crate::out::junit::report_bad_input(junit, "campaign", &format!("{error:#}"));
    }
    step
}

/// Gives the build on trial half of the time, and the earlier build as many plans.
fn compare(
    args: &CampaignArgs,
    named: &str,
    campaign: &mut Campaign,
    pool: &mut Pool,
    status: &mut Status,
) -> Result<()> {
    let setup = change::before(named, campaign.setup())?;
    let seeds = args.seed_range();
    let mut before = Campaign::open(&campaign.folder().join(BEFORE), setup, seeds.last, None, args.fresh)?;
    search((seeds.last, args.time.map_or(Duration::MAX, |time| time / 2)), campaign, pool, status)?;

    status.announce(&format!("now the same fault schedules on {named}"));
    let last = seeds.first + campaign.summary().runs.saturating_sub(1);
    search((last, Duration::MAX), &mut before, pool, status)?;
    before.conclude(false)?;
    campaign.compare_with(before.summary());
    Ok(())
}

fn search(
    (last, time): (u64, Duration),
    campaign: &mut Campaign,
    pool: &mut Pool,
    status: &mut Status,
) -> Result<()> {
    if campaign.summary().runs > 0 {
        let runs = counted(campaign.summary().runs, "run");
        complain!("continuing after {runs} in {}; --fresh starts over", campaign.folder().display());
    }

    let total =
        if last == u64::MAX { String::new() } else { format!(" of {}", campaign.setup().runs_up_to(last)) };
    let mut announced = 0;
    let progress = &mut |summary: &CampaignSummary| {
        for FailureGroup { seeds, failure, repeat, .. } in &summary.groups[announced..] {
            status.announce(&format!("seed {} failed ({}); repeat: {repeat}", seeds[0], failure.in_words()));
        }
        announced = summary.groups.len();
        status.show(format!("{}{total} runs, {} failed", summary.runs, summary.failed));
    };
    campaign.run(pool, last, time, progress)?;

    // Idle workers still have their brokers.
    if campaign.setup().real.is_some() {
        pool.suspend();
    }
    Ok(())
}
