//! A campaign on Kubernetes: each pod runs one shard, and this machine merges and shrinks.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use trial_campaign::campaign::{Campaign, CampaignSetup, CampaignSummary, Inbox, Outbox};
use trial_campaign::command::path_word;
use trial_campaign::{JunitFile, Pool};
use trial_kubernetes::log::Event;
use trial_kubernetes::{Files, JobSpec};
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_text::format::counted;

use super::args::{CampaignArgs, ResultArgs};
use super::checked;
use crate::kubernetes::{self, Results};
use crate::out::complain;
use crate::pod::{Pod, Work};
use crate::remote;
use crate::version::BUILD;

/// The time between two parcels of runs. Larger ones compress better.
const PARCEL_INTERVAL: Duration = Duration::from_secs(5);

/// The work of all pods.
#[derive(Serialize, Deserialize)]
pub struct CampaignWork {
    setup: CampaignSetup,
    last_seed: u64,
    /// The value of `--for`.
    time: Option<Duration>,
    /// The end of that time for a pod that starts late, or replaces another.
    deadline: Option<SystemTime>,
    pub jobs: NonZeroUsize,
    hang_after: Duration,
}

/// Describes the Job of a campaign.
fn spec(args: &CampaignArgs, mut setup: CampaignSetup) -> Result<JobSpec> {
    ensure!(
        args.results.time_limit.is_none(),
        "--time-limit cannot bound pods; use --for and --part-timeout"
    );
    let parts = args.parts.unwrap_or(1);
    let last_seed = args.seed_range().last;
    ensure!(setup.runs_up_to(last_seed) >= parts.into(), "there are more parts than seeds; raise --seeds");

    if Scenario::from_toml("scenario", &setup.scenario)?.each_cluster().any(|it| !it.cluster.users.is_empty())
    {
        complain!(
            "note: the passwords of the simulated users go into the Job's ConfigMap and logs, so use made-up ones"
        );
    }
    if args.kubernetes.manifests {
        complain!(
            "note: nodes cut long logs, so keep each part below about 5,000 runs; the merge names any that are missing"
        );
    }

    let mut files = Files::default();
    relocate(&mut setup, &mut |path| Ok(files.add(path).map(|()| path.to_owned())?))?;

    // Printed manifests may be applied at any time.
    let longest =
        args.time.filter(|_| !args.kubernetes.manifests).map(|time| time + args.kubernetes.part_timeout);
    let work = CampaignWork {
        setup,
        last_seed,
        time: args.time,
        deadline: longest.map(|longest| SystemTime::now() + longest),
        jobs: args.results.effort.jobs.unwrap_or(NonZeroUsize::MIN),
        hang_after: args.results.effort.hang_after,
    };
    args.kubernetes.spec(parts, Work::Campaign(Box::new(work)), files)
}

/// Prints the Job's manifests. The flags for the results move to the merge.
pub fn print(args: &CampaignArgs) -> Result<bool> {
    let results = &args.results;
    let mut merge = "trial campaign merge parts.log".to_owned();
    for (flag, path) in [("--report", &results.report), ("--junit", &results.junit)] {
        merge.extend(path.iter().map(|path| format!(" {flag} {}", path_word(path))));
    }
    let switches = [
        (" --strict", results.options.strict),
        (" --json", results.json),
        (" --beyond", results.beyond),
        (" --no-shrink", results.no_shrink),
        (" --no-reruns", results.no_reruns),
    ];
    merge.extend(switches.iter().filter(|(_, is_given)| *is_given).map(|(flag, _)| *flag));

    args.kubernetes.print(&spec(args, super::plan(args)?.1)?, &merge)
}

/// Runs the Job, and merges its runs. If it ends early, the runs so far are printed before the error.
pub fn run(args: &CampaignArgs) -> Result<Campaign> {
    let results = &args.results;
    let (folder, setup) = checked(results, super::plan(args))?;
    let spec = checked(results, spec(args, setup.clone()))?;
    if let Some(junit) = &results.junit {
        // A wrong path must not show only after a night's work. It may lie in the campaign's folder.
        if junit.starts_with(&folder) {
            trial_files::OutputFolder::at(&folder).create()?;
        }
        JunitFile::create(junit, "campaign").with_context(|| format!("--junit {}", junit.display()))?;
    }
    if args.fresh {
        // An expired login must not cost the earlier results.
        checked(results, args.kubernetes.check(&spec))?;
    }
    let mut inbox = checked(
        results,
        Inbox::reserve(&folder, &setup, results.junit.as_deref(), args.fresh).map_err(Into::into),
    )?;

    let outcome = match args.kubernetes.run(&spec, &mut inbox) {
        Err(error) if inbox.runs > 0 => {
            let partial = checked(results, merge(inbox, &[], &folder, results))?;
            super::print(&partial, results, partial.summary().failed == 0).and(Err(error))
        }
        ended => checked(results, ended.and_then(|()| merge(inbox, &[], &folder, results))),
    };
    if outcome.as_ref().is_err_and(kubernetes::is_interruption) {
        complain!("interrupted");
        remote::exit_interrupted();
    }
    outcome
}

/// Merges the shards in `inbox` and in `others` into `folder`.
pub fn merge(mut inbox: Inbox, others: &[PathBuf], folder: &Path, results: &ResultArgs) -> Result<Campaign> {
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

/// Runs a pod's shard, and writes its runs to the log.
pub fn run_in_pod(work: CampaignWork, pod: &Pod<'_>) -> Result<()> {
    // A container's first process ignores SIGTERM unless it has a handler.
    ctrlc::set_handler(|| remote::exit_interrupted()).context("cannot install the signal handler")?;

    let setup = CampaignSetup { build: BUILD.clone(), shard: Some(pod.shard), ..work.setup };
    let mut own = setup.clone();
    relocate(&mut own, &mut |path| Ok(pod.locate(path)))?;
    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let mut campaign = Campaign::open(folder.path(), own, work.last_seed, None, true)?;

    let mut outbox = Outbox::new(&campaign, setup)?;
    let mut sent_at = Instant::now();
    let progress = &mut |summary: &CampaignSummary| {
        pod.log.show(&counted(summary.runs, "run"));
        // An error here comes again with the last parcel, or shows as a gap.
        if (summary.runs == 1 || sent_at.elapsed() >= PARCEL_INTERVAL)
            && let Ok(parcel) = outbox.pack(false)
        {
            pod.log.send(Event::Data(parcel));
            sent_at = Instant::now();
        }
    };

    let left = work.deadline.map(|deadline| deadline.duration_since(SystemTime::now()).unwrap_or_default());
    let time = work.time.into_iter().chain(left).min().unwrap_or(Duration::MAX);
    if work.time.is_some_and(|asked| time < asked) {
        complain!(
            "note: part {} started late, so it has only {} s of --for",
            pod.shard.number,
            time.as_secs()
        );
    }
    campaign.run(&mut Pool::of_workers(Some(work.jobs), work.hang_after)?, work.last_seed, time, progress)?;

    if !campaign.summary().finished {
        complain!("warning: part {} ran out of memory; raise its limit with --job-patch", pod.shard.number);
    }
    pod.log.send(Event::Data(outbox.pack(campaign.summary().finished)?));
    Ok(())
}

/// Replaces the path of each file that the runs read.
fn relocate(setup: &mut CampaignSetup, locate: &mut dyn FnMut(&Path) -> Result<PathBuf>) -> Result<()> {
    for rules in &mut setup.alerts.rules {
        *rules = locate(rules)?;
    }
    if let Some(exporter) = setup.alerts.exporter.as_mut().filter(|exporter| exporter.starts_with('/')) {
        let (file, options) = exporter.split_at(exporter.find(',').unwrap_or(exporter.len()));
        *exporter = format!("{}{options}", locate(Path::new(file))?.display());
    }

    let mut scenario: toml::Table = setup.scenario.parse()?;
    if let Some(toml::Value::String(catalog)) =
        scenario.get_mut("machine").and_then(|table| table.get_mut("machines"))
    {
        *catalog = locate(Path::new(catalog))?.display().to_string();
        setup.scenario = scenario.to_string();
    }
    Ok(())
}

impl Results for Inbox {
    fn take(&mut self, data: String) -> Result<()> {
        Ok(self.receive(&data)?)
    }

    fn progress(&self) -> Option<String> {
        Some(format!("{}, {} failed", counted(self.runs, "run"), self.failed))
    }
}
