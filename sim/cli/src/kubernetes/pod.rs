//! `trial pod`: runs one part of a Job that `--on kubernetes` has described.
//!
//! The exit code tells Kubernetes what to do: nothing after 0, whatever the verdict; fail the Job after 2; and start
//! a new pod after any other.

use std::net::{IpAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Sender};
use std::thread::JoinHandle;

use anyhow::{Context, Result, ensure};
use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use trial_campaign::campaign::Shard;
use trial_commands::exit;
use trial_commands::input;
use trial_commands::out::complain;
use trial_commands::version::BUILD;
use trial_kubernetes::keeper::{self, Courier, Store};
use trial_kubernetes::log::{self, Event, PodLog};
use trial_kubernetes::{Files, TASK_FILE, dns};
use trial_sorted::SortedMap;

use super::{bench, campaign};

/// The size of a ConfigMap.
const TASK_BYTES_MAX: usize = 1 << 20;
/// Larger work is compressed. `kubectl apply` copies it into an annotation, which holds 256 KiB.
const PLAIN_BYTES_MAX: usize = 100_000;

#[derive(Debug, Args)]
pub struct PodArgs {
    #[command(subcommand)]
    keeper: Option<KeeperCommand>,
    /// The volume of the ConfigMap.
    #[arg(long, default_value = "/trial/task")]
    task: PathBuf,
    /// The volume of the Secret.
    #[arg(long, default_value = "/trial/files")]
    files: PathBuf,
    /// The part, counted from 0.
    #[arg(long, default_value_t)]
    index: u16,
    /// The first pod's name and port.
    #[arg(long)]
    pub leader: Option<String>,
    /// This pod's own address.
    #[arg(long)]
    pub address: Option<IpAddr>,
}

/// Later versions read the keepers of this one, so `read` must stay as it is.
#[derive(Debug, Subcommand)]
enum KeeperCommand {
    /// Keep the parts' results.
    Keep {
        /// The volume for them.
        folder: PathBuf,
        /// This pod's own address.
        address: IpAddr,
    },
    /// Print the results that were kept.
    Read {
        /// Their volume.
        folder: PathBuf,
        /// The number of bytes to skip.
        #[arg(default_value_t)]
        offset: u64,
    },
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
        let mut work = serde_json::to_value(work)?;
        let plain = work.to_string();
        if plain.len() > PLAIN_BYTES_MAX {
            work = log::pack(&plain, serde_json::value::Serializer)?;
        }

        let task = Task {
            version: BUILD.version.clone(),
            job: job.to_owned(),
            parts: parts.try_into()?,
            files: files.places.clone(),
            work,
        };
        let text = serde_json::to_string(&task)?;
        ensure!(
            text.len() <= TASK_BYTES_MAX,
            "even compressed, the scenario has {} KiB, and a ConfigMap holds 1 MiB; make it smaller, or split the work with --shard",
            text.len().div_ceil(1024)
        );
        Ok(text)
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

        let work = if work.is_string() { serde_json::from_str(&log::unpack(work)?)? } else { work };
        match serde_json::from_value(work)
            .context("the image has another build of trial; choose another --image")?
        {
            Work::Campaign(work) => campaign::run_in_pod(*work, self),
            Work::Bench(work) => bench::run_in_pod(work, self),
        }
    }
}

pub fn pod(args: &PodArgs) -> Result<bool> {
    match &args.keeper {
        None => run_part(args)?,
        Some(KeeperCommand::Keep { folder, address }) => keep(folder, *address)?,
        Some(KeeperCommand::Read { folder, offset }) => {
            Store::read(folder, *offset, &mut std::io::stdout())
                .with_context(|| folder.display().to_string())?;
        }
    }
    Ok(true)
}

/// A container's first process ignores SIGTERM unless it has a handler.
pub fn exit_on_signal() -> Result<()> {
    ctrlc::set_handler(|| exit::exit_interrupted()).context("cannot install the signal handler")
}

fn run_part(args: &PodArgs) -> Result<()> {
    let file = args.task.join(TASK_FILE);
    let task = input::files::any_text(&file).and_then(|text| Ok(serde_json::from_str::<Task>(&text)?));
    let Task { version, job, parts, files, work } = task.with_context(|| file.display().to_string())?;

    let shard = Shard { number: args.index.saturating_add(1), count: parts };
    let moved = files.into_iter().map(|(path, place)| (path, args.files.join(place).display().to_string()));
    let (copies, courier) = start_courier()?.unzip();
    let pod = Pod {
        args,
        log: PodLog::start(&job, shard.number.into(), copies)?,
        job,
        shard,
        moved: moved.collect(),
    };
    let outcome = pod.work(&version, work);

    if exit::interrupt().load(Ordering::Relaxed) {
        std::process::exit(exit::INTERRUPTED);
    }
    pod.log.send(match &outcome {
        Ok(()) => Event::Ended,
        Err(error) => Event::Failed(trial_commands::out::masked(&format!("{error:#}"))),
    });
    if let Some(courier) = courier {
        courier.join().ok();
    }
    if outcome.is_err() {
        std::process::exit(exit::BAD_INPUT.into());
    }
    Ok(())
}

/// Starts the thread that takes lines to the keeper, if the Job has one.
#[allow(clippy::disallowed_methods, reason = "the keeper has no part in a run")]
fn start_courier() -> Result<Option<(Sender<String>, JoinHandle<()>)>> {
    let Ok(address) = std::env::var(keeper::ADDRESS_VARIABLE) else { return Ok(None) };
    let spool = tempfile::tempfile().context("cannot create a temporary file")?;
    let courier = Courier::new(dns::in_own_cluster(&address), key()?, spool);

    let warn = |error: &std::io::Error| {
        complain!(
            "warning: results do not reach the keeper, so for now they are only in the pods' logs: {error}; check its pod, and any NetworkPolicy for port {}",
            dns::PORT
        );
    };
    let (sender, lines) = mpsc::channel();
    let deliver = move || courier.run(&lines, &warn).unwrap_or_else(|error| warn(&error));
    Ok(Some((sender, std::thread::Builder::new().spawn(deliver)?)))
}

/// Runs the keeper until the parts have long been silent. Kubernetes then deletes it.
#[allow(clippy::disallowed_methods, reason = "pods run in real time")]
fn keep(folder: &Path, address: IpAddr) -> Result<()> {
    exit_on_signal()?;
    let listener = TcpListener::bind((address, dns::PORT)).context("cannot listen for the parts")?;
    let store = Store::serve(folder, &key()?, listener).with_context(|| folder.display().to_string())?;
    while let Some(left) = keeper::RETENTION.checked_sub(store.idle()) {
        std::thread::sleep(left);
    }
    Ok(())
}

#[allow(clippy::disallowed_methods, reason = "the keeper has no part in a run")]
fn key() -> Result<String> {
    std::env::var(keeper::KEY_VARIABLE).context(keeper::KEY_VARIABLE)
}
