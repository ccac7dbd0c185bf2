//! Trial's own brokers in a child process, for `trial bench --serve`.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};
use trial_commands::flags::remote::RemoteArgs;
use trial_scenarios::write::ClusterSpec;

/// A `trial serve` child process, killed on drop.
pub struct Served {
    process: Child,
    /// Held open because the child exits on a broken pipe.
    _out: BufReader<ChildStdout>,
    _folder: tempfile::TempDir,
    /// The bootstrap servers.
    bootstrap: String,
}

impl Served {
    /// The flags that would name these brokers.
    pub fn remote(&self) -> RemoteArgs {
        RemoteArgs { bootstrap: Some(self.bootstrap.clone()), ..RemoteArgs::default() }
    }

    /// Starts the process and waits until it is listening.
    pub fn start(cluster: &ClusterSpec) -> Result<Served> {
        let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
        let file = folder.path().join("serve.toml");
        std::fs::write(&file, serve_scenario(cluster)?)
            .context("cannot write a temporary file; check TMPDIR")?;

        let program = std::env::current_exe().context("cannot locate the trial binary")?;
        let mut command = Command::new(program);
        trial_memory_budget::share(&mut command, 1);
        let mut process = command
            .args(["serve", "--listen", "127.0.0.1:0", "--report"])
            .args([folder.path(), &file])
            .stdout(Stdio::piped())
            .stdin(Stdio::null())
            // Shield the brokers from Ctrl-C: the benchmark needs them to shut down cleanly.
            .process_group(0)
            .spawn()
            .context("cannot start `trial serve`")?;

        tracing::debug!("process {} started: trial serve", process.id());
        let mut out = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let mut first = String::new();
        out.read_line(&mut first).context("trial serve")?;
        let bootstrap = first.trim().strip_prefix("bootstrap.servers=").unwrap_or_default().to_owned();
        let served = Served { process, _out: out, _folder: folder, bootstrap };
        ensure!(!served.bootstrap.is_empty(), "`trial serve` exited during startup");
        Ok(served)
    }
}

/// The default scenario of `trial serve`, with the benchmark's broker count and configs.
fn serve_scenario(cluster: &ClusterSpec) -> Result<String> {
    let mut scenario: toml::Table = trial_scenarios::BARE.parse()?;
    let table = scenario["cluster"].as_table_mut().expect("serve.toml has a cluster");
    table.extend(cluster.servers());
    table.extend(cluster.kafka.map(|kafka| ("kafka".to_owned(), kafka.name().into())));

    let config = scenario["cluster"]["config"].as_table_mut().expect("serve.toml sets broker configs");
    for name in [
        "default.replication.factor",
        "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor",
    ] {
        config.insert(name.to_owned(), cluster.nodes.min(3).into());
    }
    config.extend(cluster.config.iter().map(|(name, value)| (name.clone(), value.clone().into())));
    if !cluster.object_store.is_empty() {
        let store = cluster.object_store.iter().map(|(name, value)| (name.clone(), value.clone().into()));
        scenario.insert("object_store".to_owned(), toml::Value::Table(store.collect()));
    }
    Ok(scenario.to_string())
}

impl Drop for Served {
    fn drop(&mut self) {
        // The child's report is not needed.
        self.process.kill().ok();
        self.process.wait().ok();
    }
}
