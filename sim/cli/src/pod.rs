//! `trial pod`: runs one part of a Job that `--on kubernetes` has described.
//!
//! The exit code tells Kubernetes what to do: nothing after 0, whatever the verdict; fail the Job after 2; and start
//! a new pod after any other.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde::{Deserialize, Serialize};
use trial_campaign::campaign::Shard;
use trial_kubernetes::log::{Event, PodLog};
use trial_kubernetes::{Files, TASK_FILE};
use trial_sorted::SortedMap;

use crate::version::BUILD;
use crate::{bench, campaign, input, remote};

#[derive(Debug, Args)]
pub struct PodArgs {
    /// The volume of the ConfigMap.
    #[arg(long)]
    task: PathBuf,
    /// The volume of the Secret.
    #[arg(long)]
    files: PathBuf,
    /// The part, counted from 0.
    #[arg(long)]
    index: u16,
    /// The first pod's name and port.
    #[arg(long)]
    pub leader: Option<String>,
    /// This pod's own address.
    #[arg(long)]
    pub address: Option<IpAddr>,
}

/// The contents of the ConfigMap. Every version must be able to read it, except for its work.
#[derive(Serialize, Deserialize)]
pub struct Task {
    version: String,
    job: String,
    parts: u16,
    /// The user's paths, with their places in the volume of the Secret.
    files: SortedMap<String, PathBuf>,
    work: serde_json::Value,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Work {
    Campaign(Box<campaign::CampaignWork>),
    Bench(bench::BenchWork),
}

/// A running part.
pub struct Pod<'a> {
    pub args: &'a PodArgs,
    pub job: String,
    pub shard: Shard,
    pub log: PodLog,
    /// The user's paths, with those of their copies.
    pub moved: SortedMap<String, String>,
}

impl Task {
    pub fn text(job: &str, parts: u32, files: &Files, work: &Work) -> Result<String> {
        let work = serde_json::to_value(work)?;
        let task = Task {
            version: BUILD.version.clone(),
            job: job.to_owned(),
            parts: parts.try_into()?,
            files: files.places.clone(),
            work,
        };
        Ok(serde_json::to_string(&task)?)
    }
}

impl Pod<'_> {
    /// Returns the path of a file's copy, or else `path` itself.
    pub fn locate(&self, path: &Path) -> PathBuf {
        self.moved.get(&*path.to_string_lossy()).map_or_else(|| path.to_owned(), PathBuf::from)
    }

    fn work(&self, version: &str, work: serde_json::Value) -> Result<()> {
        ensure!(
            version == BUILD.version,
            "the image has trial {}, not {version}; choose another --image",
            BUILD.version
        );
        ensure!(
            self.shard.number <= self.shard.count,
            "the Job has more pods than --parts; do not change its completions"
        );

        match serde_json::from_value(work)
            .context("the image has another build of trial; choose another --image")?
        {
            Work::Campaign(work) => campaign::run_in_pod(*work, self),
            Work::Bench(work) => bench::run_in_pod(work, self),
        }
    }
}

pub fn pod(args: &PodArgs) -> Result<bool> {
    let file = args.task.join(TASK_FILE);
    let task = input::any_text(&file).and_then(|text| Ok(serde_json::from_str::<Task>(&text)?));
    let Task { version, job, parts, files, work } = task.with_context(|| file.display().to_string())?;

    let shard = Shard { number: args.index.saturating_add(1), count: parts };
    let moved = files.into_iter().map(|(path, place)| (path, args.files.join(place).display().to_string()));
    let pod =
        Pod { args, log: PodLog::start(&job, shard.number.into())?, job, shard, moved: moved.collect() };
    let outcome = pod.work(&version, work);

    if remote::interrupt().load(Ordering::Relaxed) {
        std::process::exit(remote::INTERRUPTED);
    }
    if let Err(error) = outcome {
        pod.log.send(Event::Failed(crate::out::masked(&format!("{error:#}"))));
        std::process::exit(crate::BAD_INPUT.into());
    }
    pod.log.send(Event::Ended);
    Ok(true)
}
