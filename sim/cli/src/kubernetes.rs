//! `--on kubernetes`: its flags, and the terminal's side of a Job.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, ValueEnum};
use trial_kubernetes::log::{Event, Line};
use trial_kubernetes::{Coupling, Files, Job, JobListener, JobSpec, Kubectl, KubernetesError};
use trial_reports::words::shell_word;

use crate::out::status::Status;
use crate::out::{complain, say};
use crate::pod::{Task, Work};
use crate::remote::Hangup;
use crate::{flags, input, remote};

/// The heading of the flags that split the work.
pub const HEADING: &str = "Many machines";
/// Each pod's log takes a process of `kubectl` on this machine.
const PARTS_MAX: u32 = 100;
/// A few heartbeats of a pod.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Platform {
    #[value(alias = "k8s")]
    Kubernetes,
}

// A command that takes these has its own `--parts`.
#[derive(Debug, Args)]
pub struct KubernetesArgs {
    /// Run the --parts as the pods of an Indexed Job, with your own kubectl.
    #[arg(long, value_name = "PLATFORM", requires = "parts", help_heading = HEADING)]
    pub on: Option<Platform>,
    /// The pods' image, with this version of trial. A released binary knows its own.
    #[arg(long, value_name = "IMAGE", requires = "on", help_heading = HEADING)]
    image: Option<String>,
    /// The context of kubectl. [default: the current one]
    #[arg(long, value_name = "NAME", requires = "on", conflicts_with = "manifests", help_heading = HEADING)]
    context: Option<String>,
    /// The Job's namespace. [default: that of the context]
    #[arg(short, long, value_name = "NAME", requires = "on", help_heading = HEADING)]
    namespace: Option<String>,
    /// Change the Job as `kubectl patch` does: resources, nodes, a service account. Its container is named trial.
    #[arg(long, value_name = "FILE", requires = "on", help_heading = HEADING)]
    job_patch: Option<PathBuf>,
    /// Only print the manifests, and the commands that apply them and merge the results.
    #[arg(long, alias = "dry-run", requires = "on", help_heading = HEADING)]
    pub manifests: bool,
    /// Give up on a part that has not started, or has been silent, for this long.
    #[arg(long, default_value = "5m", value_name = "TIME", value_parser = timeout, help_heading = HEADING)]
    pub part_timeout: Duration,
}

/// Collects the results of pods.
pub trait Results {
    /// Takes the data of one line of a log.
    fn take(&mut self, data: String) -> Result<()>;
    /// Describes the progress, if the first part's own words do not.
    fn progress(&self) -> Option<String>;
}

impl KubernetesArgs {
    /// Describes the Job in which `parts` pods do `work`.
    pub fn spec(&self, parts: u32, work: Work, files: Files) -> Result<JobSpec> {
        ensure!(
            parts <= PARTS_MAX,
            "--parts: a Job has at most {PARTS_MAX} parts; a campaign's --jobs gives each more cores"
        );
        let image = self.image.as_deref().or(option_env!("TRIAL_IMAGE")).filter(|image| !image.trim().is_empty()).context(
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
            namespace: self.namespace.clone(),
            image: image.trim().to_owned(),
            parts,
            coupling,
            cores,
            task,
            files,
        })
    }

    /// Prints the manifests, and the steps that remain. `merge` is the command that reads `parts.log`.
    pub fn print(&self, spec: &JobSpec, merge: &str) -> Result<bool> {
        if let Some(pipe) =
            spec.files.places.keys().map(Path::new).find(|path| !path.is_file() && !path.is_dir())
        {
            bail!("{}: kubectl will have to read it again, so give a file and not a pipe", pipe.display());
        }

        let mut objects = spec.companions();
        objects.push(self.job(spec)?);
        say!("{:#}", JobSpec::list(&objects));

        let name = &spec.name;
        let kubectl = spec
            .namespace
            .as_ref()
            .map_or("kubectl".to_owned(), |it| format!("kubectl -n {}", shell_word(it)));
        let files = spec
            .files
            .entries()
            .map(|(key, place, _)| shell_word(&format!("--from-file={key}=/{}", place.display())));
        let files = Vec::from_iter(files).join(" ");
        let with_secret = |step: String| (!files.is_empty()).then_some(step);
        let steps = [
            with_secret(format!("{kubectl} create secret generic {name} {files}")),
            Some(format!("{kubectl} create -f job.json")),
            Some(format!(
                "{kubectl} wait job/{name} --for=jsonpath='{{.status.conditions[0].status}}'=True --timeout=8760h"
            )),
            Some(format!(
                "{kubectl} logs -l {} -c trial --tail=-1 --ignore-errors > parts.log",
                spec.selector()
            )),
            Some(merge.to_owned()),
            Some(format!("{kubectl} delete -f job.json")),
            with_secret(format!("{kubectl} delete secret {name}")),
        ];

        complain!("Save the manifests as job.json, then run:");
        for step in steps.iter().flatten() {
            crate::out::try_complaint(&format!("  {step}"));
        }
        Ok(true)
    }

    /// Checks the context, the patch and the user's rights. Returns the cluster, and the Job's manifest.
    pub fn check(&self, spec: &JobSpec) -> Result<(Kubectl, serde_json::Value)> {
        let kubectl = Kubectl::new(self.context.clone(), self.namespace.clone())?;
        let manifest = self.job(spec)?;
        Job::check_rights(&kubectl, spec)?;
        Ok((kubectl, manifest))
    }

    /// Runs the Job, and deletes it. After an error, `results` may still have got some.
    pub fn run(&self, spec: &JobSpec, results: &mut dyn Results) -> Result<()> {
        let (kubectl, manifest) = self.check(spec)?;
        crate::open_files::raise_limit("parts");

        // Under nohup, a night's work must outlive the user's session.
        let has_terminal = std::io::stdout().is_terminal() || std::io::stderr().is_terminal();
        let interrupted =
            remote::catch_interrupt(if has_terminal { Hangup::Interrupts } else { Hangup::Ignored })?;
        let mut terminal = Terminal { status: Status::new(), interrupted, results };

        let (owner, name) = (kubectl.clone(), spec.name.clone());
        remote::heal_on_exit(Box::new(move || drop(Job::abandon(&owner, &name))));
        let mut job = Job::create(&kubectl, spec, manifest, self.part_timeout)?;
        let place = Vec::from_iter(kubectl.flags().iter().map(|flag| shell_word(flag))).join(" ");
        terminal.tell(&format!("created job/{} with {place}", spec.name));

        let followed = job.follow(&mut terminal);
        if let Err(error) = job.delete(&mut terminal) {
            let selector = spec.selector();
            terminal.tell(&format!(
                "warning: {error}. To save what the pods still have for `merge`, and to clean up, run:"
            ));
            terminal.tell(&format!("  kubectl {place} logs -l {selector} -c trial --tail=-1 > parts.log"));
            terminal.tell(&format!("  kubectl {place} delete jobs,pods -l {selector}"));
        }

        // Nothing is owed to the cluster any more, so the next Ctrl-C may exit at once.
        remote::heal_on_exit(Box::new(|| ()));
        terminal.interrupted.store(true, Ordering::Relaxed);
        Ok(followed?)
    }

    fn job(&self, spec: &JobSpec) -> Result<serde_json::Value, KubernetesError> {
        self.job_patch.as_ref().map_or_else(|| Ok(spec.job()), |patch| Kubectl::patch(&spec.job(), patch))
    }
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
    let text = input::long_text(path)?.replace("\r\n", "\n").replace('\r', "\n");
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

fn timeout(text: &str) -> Result<Duration, String> {
    Some(flags::real_time(text)?)
        .filter(|time| *time >= TIMEOUT_MIN)
        .ok_or_else(|| format!("expected at least {TIMEOUT_MIN:?}"))
}

struct Terminal<'a> {
    status: Status,
    interrupted: Arc<AtomicBool>,
    results: &'a mut dyn Results,
}

impl JobListener for Terminal<'_> {
    fn data(&mut self, data: String) -> Result<(), String> {
        self.results.take(data).map_err(|error| format!("{error:#}"))
    }

    fn progress(&mut self, parts: &str, of_first: &str) {
        let work = self.results.progress().unwrap_or_else(|| of_first.replace(char::is_control, " "));
        self.status.show(if work.is_empty() { parts.to_owned() } else { format!("{parts}; {work}") });
    }

    fn tell(&mut self, line: &str) {
        self.status.announce(line);
    }

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }
}
