//! `--on kubernetes`: the Job, its manifests, its pods and their saved logs.

pub mod bench;
pub mod campaign;
mod follow;
pub mod pod;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use trial_commands::flags::kubernetes::KubernetesArgs;
use trial_commands::input;
use trial_commands::out::{complain, say};
use trial_kubernetes::log::{Event, Line};
use trial_kubernetes::{Coupling, Files, Job, JobSpec, Kubectl, KubernetesError};
use trial_reports::words::shell_word;

pub use self::follow::{Follower, place};
use crate::kubernetes::pod::{Task, Work};

/// Each pod's log takes a process of `kubectl` on this machine.
const PARTS_MAX: u32 = 100;
/// Collects the results of pods.
pub trait Results {
    /// Takes the data of one line of a log.
    fn take(&mut self, data: String) -> Result<()>;
    /// Describes the progress, if the first part's own words do not.
    fn progress(&self) -> Option<String>;
    /// Returns true if no result of an independent part is missing.
    fn has_all_of(&self, _part: u32) -> bool {
        false
    }
}

/// Describes the Job in which `parts` pods do `work`.
pub fn spec(flags: &KubernetesArgs, parts: u32, work: Work, files: Files) -> Result<JobSpec> {
    ensure!(
        parts <= PARTS_MAX,
        "--parts: a Job has at most {PARTS_MAX} parts; a campaign's --jobs gives each more cores"
    );
    let image = flags.image.as_deref().or(option_env!("TRIAL_IMAGE")).filter(|image| !image.trim().is_empty()).context(
            "this build of trial has no published image; build sim/plugins/container/Containerfile, push it, and name it with --image",
        )?;

    let (command, coupling, cores) = match &work {
        Work::Campaign(campaign) => ("campaign", Coupling::Independent, campaign.jobs.get()),
        Work::Bench(_) => ("bench", Coupling::Led, 1),
    };
    let name = JobSpec::unique_name(command);
    let task = Task::text(&name, parts, &files, &work)?;
    Ok(JobSpec {
        name,
        namespace: flags.namespace.clone(),
        image: image.trim().to_owned(),
        parts,
        coupling,
        cores,
        task,
        files,
        keeper: None,
    })
}

/// Prints the manifests, and the steps that remain. The command `collect` attaches to a Job that has a keeper,
/// and otherwise reads `parts.log`.
pub fn print(flags: &KubernetesArgs, spec: &JobSpec, collect: &str) -> Result<bool> {
    if let Some(pipe) = spec.files.places.keys().map(Path::new).find(|path| !path.is_file() && !path.is_dir())
    {
        bail!("{}: kubectl will have to read it again, so give a file and not a pipe", pipe.display());
    }

    let mut objects = spec.companions();
    let job = job(flags, spec)?;
    objects.extend(spec.keeper_objects(&job));
    objects.push(job);
    say!("{:#}", JobSpec::list(&objects));

    let name = &spec.name;
    let kubectl =
        spec.namespace.as_ref().map_or("kubectl".to_owned(), |it| format!("kubectl -n {}", shell_word(it)));
    let files = spec
        .files
        .entries()
        .map(|(key, place, _)| shell_word(&format!("--from-file={key}=/{}", place.display())));
    let files = Vec::from_iter(files).join(" ");
    let with_secret = |step: String| (!files.is_empty()).then_some(step);
    let without_keeper = |step: String| spec.keeper.is_none().then_some(step);
    let steps = [
        with_secret(format!("{kubectl} create secret generic {name} {files}")),
        Some(format!("{kubectl} create -f job.json")),
        // `kubectl wait` cannot wait for either of two conditions.
        without_keeper(format!(
            "until {kubectl} get job/{name} -o jsonpath='{{.status.conditions[?(@.status==\"True\")].type}}' | grep -Eqw 'Complete|Failed'; do sleep 5; done"
        )),
        without_keeper(format!(
            "{kubectl} logs -l {} -c trial --tail=-1 --ignore-errors > parts.log",
            JobSpec::selector(name)
        )),
        Some(collect.to_owned()),
    ];
    let cleanup = [
        Some(format!("{kubectl} delete -f job.json")),
        with_secret(format!("{kubectl} delete secret {name}")),
    ];

    for (heading, steps) in [
        ("Save the manifests as job.json, then run:", &steps[..]),
        ("Once you have the result, clean up:", &cleanup),
    ] {
        complain!("{heading}");
        for step in steps.iter().flatten() {
            trial_commands::out::try_complaint(&format!("  {step}"));
        }
    }
    Ok(true)
}

/// Checks the context, the patch and the user's rights. Returns the cluster.
pub fn check(flags: &KubernetesArgs, spec: &JobSpec) -> Result<Kubectl> {
    let kubectl = Kubectl::new(flags.context.clone(), flags.namespace.clone())?;
    job(flags, spec)?;
    Job::check_rights(&kubectl, spec)?;
    Ok(kubectl)
}

/// Runs a Job that nobody can attach to, and deletes it. After an error, `results` may still have got some.
pub fn run(flags: &KubernetesArgs, spec: &JobSpec, results: &mut dyn Results) -> Result<()> {
    let kubectl = check(flags, spec)?;
    let follower = Follower::new(&kubectl, flags.part_timeout, None)?;
    Ok(follower.run(spec, job(flags, spec)?, results)?)
}

/// Writes the Job's manifest, with any patch.
pub fn job(flags: &KubernetesArgs, spec: &JobSpec) -> Result<serde_json::Value, KubernetesError> {
    flags.job_patch.as_ref().map_or_else(|| Ok(spec.job()), |patch| Kubectl::patch(&spec.job(), patch))
}

/// Returns true for the error of a Job that the user has stopped.
pub fn is_interruption(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(KubernetesError::Interrupted))
}

/// Reads the `paths` that are saved logs of one Job's pods, and returns the others.
pub fn read_logs(paths: &[PathBuf], results: &mut dyn Results) -> Result<Vec<PathBuf>> {
    let mut others = Vec::new();
    let mut job = None;
    for path in paths {
        if path.is_dir()
            || !path.exists()
            || !read_log(path, &mut job, results).with_context(|| path.display().to_string())?
        {
            others.push(path.clone());
        }
    }
    Ok(others)
}

fn read_log(path: &Path, job: &mut Option<String>, results: &mut dyn Results) -> Result<bool> {
    let text = input::files::long_text(path)?.replace("\r\n", "\n").replace('\r', "\n");
    let mut is_log = false;
    for (number, line) in
        (1..).zip(text.lines()).filter_map(|(number, line)| Some((number, Line::parse(line)?)))
    {
        is_log = true;
        let Ok(line) = line else {
            complain!("warning: {}:{number}: the line is cut or changed, and was skipped", path.display());
            continue;
        };

        let first = job.get_or_insert_with(|| line.job.clone());
        ensure!(
            *first == line.job,
            "the logs are of two Jobs, {first} and {}; merge one at a time",
            line.job
        );
        match line.event {
            Event::Data(data) => results.take(data)?,
            Event::Failed(why) => complain!("warning: part {} failed: {why}", line.part),
            Event::Progress(_) | Event::Ended => {}
        }
    }
    Ok(is_log)
}
