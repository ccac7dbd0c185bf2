//! A benchmark on Kubernetes. The first pod leads, so this machine need not reach the brokers.
//!
//! If this process is killed, the Job goes on, and is deleted a day after its end. One that cannot start must be
//! deleted by hand. While the pods exist, `kubectl logs -l job-name=NAME --tail=-1` gives a file for `trial bench
//! merge`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use trial_bench::openmessaging::Openmessaging;
use trial_bench::session::ProgressListener;
use trial_bench_real::BenchClusterError;
use trial_bench_real::split::SplitError;
use trial_campaign::command::path_word;
use trial_commands::args::{Arguments, Command};
use trial_commands::bench::parts::{Finish, Pods};
use trial_commands::bench::{Bench, TerminalProgress, request};
use trial_commands::input::{self, Named};
use trial_commands::memory;
use trial_commands::out::complain;
use trial_kubernetes::log::Event;
use trial_kubernetes::{Files, JobSpec, KubernetesError, Obstacle, dns};
use trial_remote_cluster::{ClientProperties, ClusterError, ConnectFailure};
use trial_reports::{BenchRecord, Verdict};
use trial_scenarios::secret::{Mask, is_secret};

use crate::bench::real;
use crate::kubernetes::pod::{Pod, Work};
use crate::kubernetes::{self, Results};

/// Pods wait this much longer for each other than the terminal waits for them, since it can tell the cause.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(30);
/// The time that a sidecar or a NetworkPolicy may take to let a new pod through.
const NETWORK_TIMEOUT: Duration = Duration::from_secs(20);

pub const PODS: Pods = Pods { print, run, read_logs: |paths, record| kubernetes::read_logs(paths, record) };

/// The work of all pods.
#[derive(Serialize, Deserialize)]
pub struct BenchWork {
    /// The user's command line.
    words: Vec<String>,
    /// The text of its scenario, with the files that it includes and without passwords.
    scenario: Option<String>,
}

/// Describes the Job of this process's command line.
fn spec(bench: &Bench) -> Result<JobSpec> {
    let words = Vec::from_iter(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    ensure!(
        bench.headers.is_empty(),
        "--header: its value would stand in a manifest; use --shard with --leader in place of --on"
    );
    let configs = [&bench.producer_config, &bench.consumer_config, &bench.topic_config].into_iter().flatten();
    let mut names = configs.map(|(name, _)| name).chain(bench.sweep.iter().map(|(name, _)| name));
    ensure!(
        !names.any(|name| is_secret(name))
            && words.iter().all(|word| trial_commands::out::masked(word) == *word),
        "the command line has a secret, which would stand in a manifest; move it to the file of --command-config"
    );

    let mut files = Files::default();
    let mut paths = Vec::from_iter(bench.payload.clone());
    if let Some(login) = &bench.remote.command_config {
        files.add(login)?;
        let text = files.get(login).context("--command-config: expected a file, found a folder")?;
        paths.extend(ClientProperties::named_files(login, text)?.into_iter().map(PathBuf::from));
    }

    let mut scenario = None;
    match &bench.files[..] {
        [] => {}
        [table] if trial_bench::topics::is_table(table) => paths.push(table.clone()),
        [workload, driver @ ..] if request::is_yaml(workload) => {
            paths.extend(Openmessaging::read(workload, driver.first().map(PathBuf::as_path))?.payload_file);
            paths.extend(bench.files.iter().cloned());
        }
        [named, ..] => {
            let mut file =
                input::scenario(&Named::new(&named.to_string_lossy()), None)?.masked_file(&Mask::default());
            // It only matters to a simulation, and may name a file.
            file.remove("machine");
            scenario = Some(file.to_string());
        }
    }

    paths.iter().try_for_each(|path| files.add(path))?;
    kubernetes::spec(
        &bench.kubernetes,
        bench.led_parts().unwrap_or(1),
        Work::Bench(BenchWork { words, scenario }),
        files,
    )
}

/// Prints the Job's manifests. The flags for the results move to the merge.
fn print(bench: &Bench) -> Result<bool> {
    let mut merge = "trial bench merge parts.log".to_owned();
    merge.extend(bench.report.iter().map(|folder| format!(" --report {}", path_word(folder))));
    merge.extend(bench.allow.iter().map(|kind| format!(" --allow {}", kind.name())));
    merge.extend(bench.json.then_some(" --json"));
    kubernetes::print(&bench.kubernetes, &spec(bench)?, &merge)
}

/// Runs the Job, and has `finish` report on the record of its leader.
fn run(bench: &Bench, finish: Finish<'_>) -> Result<Verdict> {
    let spec = spec(bench)?;
    let mut record = None;
    let Err(error) = kubernetes::run(&bench.kubernetes, &spec, &mut record) else {
        return finish(
            &record.context(
                "the log of part 1 has no result, or its node has cut it; use a shorter --duration",
            )?,
        );
    };

    if kubernetes::is_interruption(&error) {
        return finish(&record.context("interrupted before anything was measured")?);
    }
    if let Some(partial) = record.filter(|record| record.runs.iter().any(|run| run.measured_ns > 0)) {
        finish(&partial)?;
    }
    if let Some(KubernetesError::Blocked(1, Obstacle::Silent(_) | Obstacle::Ended(_))) = error.downcast_ref()
    {
        complain!(
            "warning: part 1 may have left topics and groups behind, whose names begin with {}",
            spec.name
        );
    }
    Err(error)
}

/// Runs a pod's part. The leader writes the record to the log.
#[allow(clippy::disallowed_methods, reason = "the network is real")]
pub fn run_in_pod(work: BenchWork, pod: &Pod<'_>) -> Result<()> {
    let bench = flags_in_pod(work, pod)?;
    let mut progress = TerminalProgress::new(true, true)?;
    let log = pod.log.clone();
    progress.log = Some(Box::new(move |line| log.show(line)));

    let began = Instant::now();
    let record = loop {
        match real::measure(&bench, &mut request::plan(&bench)?, &bench.remote, Some(&pod.job), &mut progress)
        {
            // Kubernetes replaces the leader, or else ends this pod too.
            Err(error)
                if matches!(error.downcast_ref(), Some(BenchClusterError::Split(SplitError::LeaderLost))) => {
            }
            Err(error)
                if is_unreachable(&error)
                    && began.elapsed() < NETWORK_TIMEOUT
                    && !progress.is_interrupted() =>
            {
                std::thread::sleep(Duration::from_secs(1));
            }
            outcome => break outcome?,
        }
    };
    if let Some(record) = record {
        pod.log.send(Event::Data(serde_json::to_string(&record)?));
    }
    memory::lasted()
}

fn is_unreachable(error: &anyhow::Error) -> bool {
    use ConnectFailure::{Io, Refused, TimedOut, UnknownHost};

    let Some(ClusterError::Unreachable(tries)) = error.downcast_ref() else { return false };
    tries.iter().all(|it| matches!(it.cause, UnknownHost(_) | Refused | TimedOut(_) | Io(_)))
}

/// Turns the user's flags into those of one part with `--shard` and `--leader`.
fn flags_in_pod(work: BenchWork, pod: &Pod<'_>) -> Result<Bench> {
    let Command::Bench(mut bench) = Arguments::from_words(&work.words)?.command else {
        bail!("the task is no benchmark")
    };
    bench.share = Some(pod.shard);
    bench.kubernetes.part_timeout += EXTRA_TIMEOUT;

    // A leader listens before its name is known, and on its own address only.
    let (leader, own) =
        pod.args.leader.as_ref().zip(pod.args.address).context("a benchmark needs --leader and --address")?;
    let port = leader.rsplit(':').next().unwrap_or_default().parse().context("--leader has no port")?;
    bench.leader = Some(if pod.shard.number == 1 {
        SocketAddr::new(own, port).to_string()
    } else {
        dns::in_own_cluster(leader)
    });

    bench.remote.moved = pod.moved.clone();
    for path in bench.files.iter_mut().chain(&mut bench.payload) {
        *path = pod.locate(path);
    }
    if let Some((text, named)) = work.scenario.zip(bench.files.first_mut()) {
        *named = Path::new(named.file_name().unwrap_or_default()).with_extension("toml");
        input::files::hold(named, text.into());
    }
    Ok(*bench)
}

impl Results for Option<BenchRecord> {
    /// Keeps the record of the last leader. An evicted one has sent its partial results.
    fn take(&mut self, data: String) -> Result<()> {
        let record: BenchRecord = serde_json::from_str(&data).ok().context(
            "these are not the results of a benchmark; for those of a campaign, use `trial campaign merge`",
        )?;
        if self.as_ref().is_none_or(|earlier| earlier.started <= record.started) {
            *self = Some(record);
        }
        Ok(())
    }

    fn progress(&self) -> Option<String> {
        None
    }
}
