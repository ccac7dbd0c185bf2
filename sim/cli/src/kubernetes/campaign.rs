//! A campaign on Kubernetes: each pod runs one shard, and this machine merges and shrinks.
//!
//! With `--for`, a pod that starts late ends at most `--part-timeout` after the others, except with `--manifests`. If
//! that costs it time, the verdict has a warning. A campaign in pods takes no `--time-limit`, and cannot be continued.
//! If it ends early, its shards stay in `received-shards`, which `merge` reads.
//!
//! `attach` deletes a Job only once it has every run. With the same `--report`, it keeps the runs that the folder has
//! already received, and it refuses a folder with a finished result. On another machine, the files of `--alerts` or of
//! a machine catalog must have the same paths.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use trial_campaign::campaign::{Campaign, CampaignSetup, CampaignSummary, Inbox, Outbox};
use trial_campaign::{JunitFile, Pool};
use trial_commands::campaign::args::{AttachArgs, CampaignArgs, KeepIn, ResultArgs};
use trial_commands::campaign::parts::Pods;
use trial_commands::campaign::{self, checked, merge_inbox};
use trial_commands::exit;
use trial_commands::out::complain;
use trial_commands::version::BUILD;
use trial_kubernetes::keeper::{self, KeeperSpec};
use trial_kubernetes::log::Event;
use trial_kubernetes::{Files, Job, JobSpec, Kubectl, KubernetesError, Obstacle};
use trial_reports::words::shell_word;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;
use trial_text::format::counted;

use crate::kubernetes::pod::{Pod, Work};
use crate::kubernetes::{self, Follower, Results};

/// The time between two parcels of runs. Larger ones compress better, so it grows in a long campaign.
const PARCEL_INTERVAL: Duration = Duration::from_secs(5);
const PARCEL_INTERVAL_MAX: Duration = Duration::from_secs(30);

const RISK_OF_LOGS: &str = "results are only in the pods' logs. While no trial follows them, a part loses all its runs \
    if its pod is deleted, and the older ones after about 5,000";
const RISK_OF_POD: &str =
    "the keeper has no volume, so the results of parts that have ended are lost with its pod";

pub const PODS: Pods =
    Pods { print, run, attach, read_logs: |paths, inbox| kubernetes::read_logs(paths, inbox) };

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
    kubernetes::spec(&args.kubernetes, parts, Work::Campaign(Box::new(work)), files)
}

/// Prints the Job's manifests. The flags for the results move to the command that collects them.
fn print(args: &CampaignArgs) -> Result<bool> {
    let mut spec = spec(args, campaign::plan(args)?.1)?;
    let flags = result_flags(&args.results, args.results.report.as_deref());
    match args.keep_in {
        Some(KeepIn::Logs) => {
            complain!("note: {RISK_OF_LOGS}");
            return kubernetes::print(
                &args.kubernetes,
                &spec,
                &format!("trial campaign merge parts.log{flags}"),
            );
        }
        // The cluster is unknown, and a claim that it cannot fill would keep nothing at all.
        None => {
            complain!("note: {RISK_OF_POD}; if the cluster has a default StorageClass, add --keep-in volume")
        }
        Some(KeepIn::Volume | KeepIn::Pod) => {}
    }

    spec.keeper = Some(KeeperSpec::new(args.keep_in == Some(KeepIn::Volume), None));
    let namespace = spec.namespace.as_ref().map_or(String::new(), |it| format!(" -n {}", shell_word(it)));
    kubernetes::print(
        &args.kubernetes,
        &spec,
        &format!("trial campaign attach {}{namespace}{flags}", spec.name),
    )
}

/// Writes the flags for the results, each after a space.
fn result_flags(results: &ResultArgs, folder: Option<&Path>) -> String {
    let mut flags = String::new();
    for (flag, path) in [("--report", folder), ("--junit", results.junit.as_deref())] {
        // A relative path also holds on another machine.
        flags.extend(path.map(|path| format!(" {flag}={}", shell_word(&path.to_string_lossy()))));
    }
    let switches = [
        (" --strict", results.options.strict),
        (" --json", results.json),
        (" --beyond", results.beyond),
        (" --no-shrink", results.no_shrink),
        (" --no-reruns", results.no_reruns),
    ];
    flags.extend(switches.iter().filter(|(_, is_given)| *is_given).map(|(flag, _)| *flag));
    flags
}

/// Runs the Job, and merges its runs.
fn run(args: &CampaignArgs) -> Result<Campaign> {
    let results = &args.results;
    let (folder, setup) = checked(results, campaign::plan(args))?;
    let mut spec = checked(results, spec(args, setup.clone()))?;
    try_junit(results, &folder)?;

    let prepared = kubernetes::check(&args.kubernetes, &spec).and_then(|kubectl| {
        spec.keeper = choose_keeper(args.keep_in, &spec, &kubectl)?;
        Ok(kubectl)
    });
    // An expired login must not cost the earlier results.
    let prepared = if args.fresh { Ok(checked(results, prepared)?) } else { prepared };
    let mut inbox = checked(
        results,
        Inbox::reserve(&folder, &setup, results.junit.as_deref(), args.fresh).map_err(Into::into),
    )?;

    let ended = prepared.and_then(|kubectl| {
        let flags = result_flags(results, Some(&folder));
        let follower = Follower::new(&kubectl, args.kubernetes.part_timeout, Some(flags))?;
        run_job(args, &spec, setup, &follower, &mut inbox)
    });
    conclude(ended, inbox, &folder, results)
}

/// Follows a Job that exists, and merges its runs.
fn attach(args: &AttachArgs) -> Result<Campaign> {
    let results = &args.results;
    let (kubectl, job) = checked(results, find_job(args))?;
    let folder = results.report.clone().unwrap_or_else(|| Path::new("trial-report").join(&job));
    let mut inbox =
        checked(results, Inbox::resume(&folder, results.junit.as_deref(), &job).map_err(Into::into))?;
    try_junit(results, &folder)?;

    let ended = Follower::new(&kubectl, args.part_timeout, Some(result_flags(results, Some(&folder))))
        .and_then(|follower| Ok(follower.attach(&job, &mut inbox)?));
    conclude(ended, inbox, &folder, results)
}

fn find_job(args: &AttachArgs) -> Result<(Kubectl, String)> {
    ensure!(
        args.results.time_limit.is_none(),
        "--time-limit cannot bound pods; Ctrl-C gives the runs so far"
    );
    let kubectl = Kubectl::new(args.context.clone(), args.namespace.clone())?;
    let names = Vec::from_iter(Job::names(&kubectl, "campaign")?);

    // kubectl prints names as in job.batch/NAME, and lists the keeper too.
    let wanted =
        args.job.as_deref().and_then(|job| job.trim().trim_end_matches("-keeper").rsplit('/').next());
    match (wanted, &names[..]) {
        (_, []) => bail!(
            "found no campaign with {}; check --context and --namespace. A Job is deleted once it is collected, or a week after its end",
            kubernetes::place(&kubectl)
        ),
        (None, [only]) => Ok((kubectl, only.clone())),
        (None, _) => bail!("the namespace has several campaigns; name one of {}", names.join(", ")),
        (Some(job), _) if names.iter().any(|name| name == job) => Ok((kubectl, job.to_owned())),
        (Some(job), _) => bail!("the namespace has no campaign {job}; it has {}", names.join(", ")),
    }
}

/// A wrong path must not show only after a night's work. It may lie in the campaign's folder.
fn try_junit(results: &ResultArgs, folder: &Path) -> Result<()> {
    if let Some(junit) = &results.junit {
        if junit.starts_with(folder) {
            trial_user_files::OutputFolder::at(folder).create()?;
        }
        JunitFile::create(junit, "campaign").with_context(|| format!("--junit {}", junit.display()))?;
    }
    Ok(())
}

/// Takes the place that was asked for, or else the safest that the user's rights and the cluster allow.
fn choose_keeper(asked: Option<KeepIn>, spec: &JobSpec, kubectl: &Kubectl) -> Result<Option<KeeperSpec>> {
    if asked == Some(KeepIn::Logs) {
        return Ok(None);
    }
    let lacking = kubectl.lacking(&keeper::RIGHTS)?.join(" or ");
    if !lacking.is_empty() {
        ensure!(asked.is_none(), "--keep-in: you may not {lacking}; ask for that, or use --keep-in logs");
        complain!("warning: you may not {lacking}, so {RISK_OF_LOGS}");
        return Ok(None);
    }

    let has_volume = match asked {
        Some(KeepIn::Volume) => spec.check_volume(kubectl).map(|()| true).context("--keep-in volume")?,
        Some(_) => false,
        None => spec.check_volume(kubectl).inspect_err(|why| complain!("note: {RISK_OF_POD}; {why}")).is_ok(),
    };
    Ok(Some(KeeperSpec::new(has_volume, Some(kubectl))))
}

/// Runs the Job. A keeper that nobody asked for must not keep it from starting, as under a quota of one pod.
fn run_job(
    args: &CampaignArgs,
    first: &JobSpec,
    setup: CampaignSetup,
    follower: &Follower<'_>,
    inbox: &mut Inbox,
) -> Result<()> {
    inbox.job.clone_from(&first.name);
    let Err(error) = follower.run(first, kubernetes::job(&args.kubernetes, first)?, inbox) else {
        return Ok(());
    };

    let may_be_keeper = match &error {
        KubernetesError::NoKeeper(obstacle) => !matches!(obstacle, Obstacle::Image(_)),
        KubernetesError::Blocked(_, obstacle) => {
            matches!(obstacle, Obstacle::Refused(_) | Obstacle::Unschedulable(_))
        }
        other => matches!(other, KubernetesError::Kubectl(..)),
    };
    let is_optional = first.keeper.is_some() && args.keep_in.is_none();
    if !may_be_keeper || !is_optional || inbox.runs > 0 || follower.has_left_job() {
        return Err(error.into());
    }

    complain!("warning: {error}");
    let mut next = spec(args, setup.clone())?;
    if matches!(error, KubernetesError::NoKeeper(_)) && first.keeper.as_ref().is_some_and(|it| it.has_volume)
    {
        complain!("warning: trying again; now {RISK_OF_POD}");
        next.keeper = Some(KeeperSpec::new(false, None));
    } else {
        complain!("warning: trying again without a keeper, so {RISK_OF_LOGS}");
    }
    run_job(args, &next, setup, follower, inbox)
}

/// Merges the runs of a Job. If it has `ended` early, the runs so far are printed before the error.
fn conclude(ended: Result<()>, inbox: Inbox, folder: &Path, results: &ResultArgs) -> Result<Campaign> {
    let outcome = match ended {
        Err(error) if inbox.runs > 0 => {
            let partial = checked(results, merge_inbox(inbox, &[], folder, results))?;
            campaign::print(&partial, results).and(Err(error))
        }
        ended => checked(results, ended.and_then(|()| merge_inbox(inbox, &[], folder, results))),
    };
    if outcome.as_ref().is_err_and(kubernetes::is_interruption) {
        complain!("interrupted");
        exit::exit_interrupted();
    }
    outcome
}

/// Runs a pod's shard, and writes its runs to the log.
pub fn run_in_pod(work: CampaignWork, pod: &Pod<'_>) -> Result<()> {
    crate::kubernetes::pod::exit_on_signal()?;

    let setup = CampaignSetup { build: BUILD.clone(), shard: Some(pod.shard), ..work.setup };
    let mut own = setup.clone();
    relocate(&mut own, &mut |path| Ok(pod.locate(path)))?;
    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let mut campaign = Campaign::open(folder.path(), own, work.last_seed, None, true)?;

    let mut outbox = Outbox::new(&campaign, setup)?;
    let began = Instant::now();
    let mut sent_at = began;
    let progress = &mut |summary: &CampaignSummary| {
        pod.log.show(&counted(summary.runs, "run"));
        let interval = (began.elapsed() / 50).clamp(PARCEL_INTERVAL, PARCEL_INTERVAL_MAX);
        // An error here comes again with the last parcel, or shows as a gap.
        if (summary.runs == 1 || sent_at.elapsed() >= interval)
            && let Ok(parcel) = outbox.pack(false)
        {
            pod.log.send(Event::Data(parcel));
            sent_at = Instant::now();
        }
    };

    let left = work.deadline.map(|deadline| deadline.duration_since(SystemTime::now()).unwrap_or_default());
    let time = work.time.into_iter().chain(left).min().unwrap_or(Duration::MAX);
    let is_late = work.time.is_some_and(|asked| time < asked);
    if is_late {
        complain!(
            "note: part {} started late, so it has only {} s of --for",
            pod.shard.number,
            time.as_secs()
        );
    }
    campaign.run(&mut Pool::of_workers(Some(work.jobs), work.hang_after)?, work.last_seed, time, progress)?;

    let has_seeds_left = campaign.summary().runs < campaign.setup().runs_up_to(work.last_seed);
    outbox.shortened_to = (is_late && has_seeds_left).then_some(time);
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

    fn has_all_of(&self, part: u32) -> bool {
        Inbox::has_all_of(self, part)
    }

    fn progress(&self) -> Option<String> {
        Some(format!("{}, {} failed", counted(self.runs, "run"), self.failed))
    }
}
