//! `trial serve`: exposes a simulated cluster to real Kafka clients.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Error, Result, ensure};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use trial_node::Span;
use trial_reports::{RunRecord, Verdict};
use trial_runner::DataDir;
use trial_runner::prometheus::Monitoring;
use trial_scenarios::Scenario;
use trial_scenarios::secret::Mask;
use trial_server::session::{Entry, Journal, Outcome, Password, RecordError, Recorded};
use trial_server::{
    BrokerListeners, CertificateLogin, Cluster, ControlCommand, Server, ServerStats, TimeScale, Tls,
};
use trial_storage::log_dir::{CheckpointFile, decode_checkpoint};

use crate::args::Serve;
use crate::explain::recipe::{self, Recipe};
use crate::out::{complain, say};
use crate::session::{Served, SessionHeader, passwords};
use crate::{input, run};

/// Disables transparent huge pages. A served cluster keeps everything clients send, so it constantly touches
/// new memory, and the kernel zeroes a whole cold huge page on each fault. In a VM, that took most of the
/// Produce time, against a fifth with small pages. If the call fails, the server is only slower.
#[cfg(target_os = "linux")]
fn without_huge_pages() {
    rustix::thread::disable_transparent_huge_pages(true).ok();
}

#[cfg(not(target_os = "linux"))]
fn without_huge_pages() {}

/// The time between the readings behind lag in seconds and other metrics that compare two moments.
const SAMPLING: Span = Span::from_secs(5);
/// Time a panicking process waits for its recording to be written.
const PANIC_FLUSH_DELAY: Duration = Duration::from_millis(200);

/// Serves the cluster until interrupted. Returns true if the run passed.
pub fn serve(serve: &Serve) -> Result<bool> {
    let began = Instant::now();
    without_huge_pages();
    let (setting, written) = setting(serve)?;
    let scenario = setting.scenario()?;
    let folder = match &serve.report {
        Some(folder) => folder.clone(),
        None => {
            let named = serve.scenario.as_deref().unwrap_or_default();
            let name = input::report_name(named, &scenario.name);
            PathBuf::from(format!("trial-report/{name}-served-{}", serve.seed))
        }
    };
    let mut cluster = setting.open(false, monitoring(serve, &scenario)?)?;
    // Holds the folder's lock until we return.
    let data = serve.data_dir.as_ref().map(|folder| keep_in(folder, &scenario, &mut cluster));
    let data = data.transpose().context("--data-dir")?;
    let mut server = Server::bind(serve.listen, broker_listeners(&cluster)).context("--listen")?;
    if let (Some(cert), Some(key)) = (&serve.tls_cert, &serve.tls_key) {
        server.enable_tls(Tls::open(cert, key, serve.tls_client_ca.as_deref()).context("TLS")?);
    }
    server.stop_on_signals().context("cannot install the signal handler")?;
    let control = serve.control.map(|address| server.control(address).context("--control")).transpose()?;
    let targets = cluster.0.scrape_targets().iter().map(|target| target.labels.clone()).collect();
    let metrics =
        serve.metrics.map(|first| server.metrics(first, targets).context("--metrics")).transpose()?;
    input::report_folder(&folder)?;
    crate::stale::remove_report(&folder, "record.json");
    let journal = serve.record.as_ref().map(|file| {
        let header = serde_json::to_string(&setting).context("cannot serialize the session header")?;
        let journal = Journal::create(file, header);
        journal.with_context(|| format!("--record {}: cannot be written", file.display()))
    });
    let journal = journal.transpose()?;
    if journal.is_some() {
        flush_journal_on_panic();
    }
    // Form the cluster and create its topics at full speed.
    let warm = cluster.0.warm();
    cluster.0.run_until(warm)?;
    if data.is_some() {
        cluster.0.settle()?;
    }

    let addresses = server.addresses().iter().map(SocketAddr::to_string).collect::<Vec<_>>();
    say!("bootstrap.servers={}", addresses.join(","));
    if let Some(control) = control {
        say!("control=http://{control}");
    }
    input::print_notes(&scenario.name, &written);
    if !scenario.expect.alerts.is_empty() || !scenario.expect.alerts_silent.is_empty() {
        complain!("note: the alerts in [expect] are not checked here; use `trial run --alerts FILE`");
    }
    for (target, address) in cluster.0.scrape_targets().iter().zip(metrics.iter().flatten()) {
        say!("metrics.{}=http://{address}/metrics", target.name);
    }
    say!("{}: {}", scenario.name, scenario.about);
    if let Some(control) = control {
        say!("Open http://{control} in a browser to watch the cluster and break it.");
    }
    say!("Ctrl-C stops the cluster and writes the report.");
    cluster.0.leave_memory_to_caller();
    let users = passwords(&written.cluster.users, &scenario.cluster.users);
    let (cluster, tally, journal) = run_server(&mut server, cluster, journal, users, serve)?;

    say!("\nClients disconnected. Finishing the scenario and running the checks.");
    let (events, hash) = cluster.0.position();
    let mut record = cluster.0.finish(&mut |_| ())?.record;
    record.wall_ns = u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX);
    record.commit = env!("TRIAL_COMMIT").to_owned();
    let outcome = match record.stopped {
        // A replay would not stop at the same event, so it is compared where the clients left.
        Some(_) => vec![Entry::Outcome(Outcome { events, hash, passed: false })],
        None => outcome(&record)?,
    };
    // A recording that cannot be written does not cost the report.
    let recorded = journal.map_or(Ok(()), |journal| {
        // `close` reports any write error.
        let _written = journal.put(outcome);
        journal.close().with_context(|| unwritten(serve))
    });
    let session = serve.record.as_ref().filter(|file| file.is_file() && recorded.is_ok());
    let recipe = session.map(|file| Recipe::of_session(file, &setting)).transpose()?;
    let html = recipe::attach(recipe.as_ref(), &mut record, Some(&folder))
        .and_then(|()| run::write_report(&record, &folder));
    recorded?;

    crate::summary::print_summary(&record, Some(html?));
    for (why, count) in &tally.refused {
        say!("  refused       {count} connections: {why}");
    }
    for (why, count) in &tally.unsent {
        say!("  not sent      {count} responses, their connections closed: {why}");
    }
    if let Some(file) = &serve.record {
        say!("  repeat        {}", crate::repeat::replay_command(file));
    }
    crate::memory::passed(&record)
}

/// Returns the settings for metrics, if Prometheus or the live page may ask for them.
fn monitoring(serve: &Serve, scenario: &trial_scenarios::Scenario) -> Result<Option<Monitoring>> {
    ensure!(
        serve.metrics.is_some() || !serve.labels.is_given(),
        "--exporter, --kubernetes and --metrics-label need --metrics ADDRESS:PORT"
    );
    let settings = Monitoring { interval: Some(SAMPLING), ..serve.labels.monitoring(scenario)? };
    Ok(serve.metrics.or(serve.control).map(|_| settings))
}

/// Gives the journal thread time to write before a panic aborts the process. The input that caused the panic
/// is already queued, and a replay needs it.
#[allow(clippy::disallowed_methods, reason = "the process aborts after this sleep")]
fn flush_journal_on_panic() {
    let tell = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |about| {
        tell(about);
        std::thread::sleep(PANIC_FLUSH_DELAY);
    }));
}

/// Backs the brokers' disks with `folder`.
fn keep_in(folder: &Path, scenario: &Scenario, cluster: &mut Served) -> Result<DataDir> {
    let data = DataDir::open(folder, scenario)?;
    // Brokers keep every file of every partition open.
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })
        .context("cannot raise the open file limit")?;
    cluster.0.keep_in(&data)?;
    cluster.0.collect_failures();
    warn_of_checkpoints(folder, scenario);
    Ok(data)
}

/// Warns of the checkpoints that brokers will read as empty, as Kafka does in its log.
fn warn_of_checkpoints(folder: &Path, scenario: &Scenario) {
    let consequences = [
        (
            CheckpointFile::LogStartOffset,
            "logs start at their first segment, so deleted records may come back",
        ),
        (CheckpointFile::RecoveryPoint, "the recovery points go back to 0"),
    ];
    let mut log_dirs = trial_scenarios::log_dirs(&scenario.cluster.config);
    log_dirs.push(String::new());

    for broker in trial_scenarios::plan::broker_names(scenario) {
        for (log_dir, (file, consequence)) in log_dirs.iter().flat_map(|dir| consequences.map(|it| (dir, it)))
        {
            let path = folder.join(&broker).join(log_dir).join(file.name());
            if std::fs::read(&path)
                .is_ok_and(|bytes| !bytes.is_empty() && decode_checkpoint(&bytes).is_none())
            {
                complain!("warning: {}: the file is malformed; {consequence}", path.display());
            }
        }
    }
}

/// Builds the listener configuration.
fn broker_listeners(cluster: &Served) -> BrokerListeners {
    let mut broker_listeners = BrokerListeners::open(cluster.0.bootstrap());
    let config = cluster.0.broker_config();
    broker_listeners.before_login =
        (!config.sasl_enabled_mechanisms.is_empty()).then_some(config.sasl_server_max_receive_size);
    if cluster.0.is_secured() {
        broker_listeners.other_ports = vec![trial_broker::BROKER_PORT, trial_broker::TLS_PORT];
        broker_listeners.certified =
            Some(CertificateLogin { port: trial_broker::TLS_PORT, login: trial_broker::tls_login });
    }
    broker_listeners
}

/// Builds the session header from the flags and the wall clock. Also returns the scenario as it was written.
fn setting(serve: &Serve) -> Result<(SessionHeader, Scenario)> {
    let (file, text) = match &serve.scenario {
        Some(named) if named == "demo" => ("demo.toml".to_owned(), trial_scenarios::DEMO.to_owned()),
        Some(named) => input::served_text(named)?,
        None => ("serve.toml".to_owned(), trial_scenarios::BARE.to_owned()),
    };
    let written = Scenario::to_serve(&file, &text)?;
    let mask =
        if serve.record.is_some() { Mask::standing_in(&written.cluster.users) } else { written.mask() };

    let wall = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    let variant = run::wanted(serve.variant);
    let header = SessionHeader {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        commit: env!("TRIAL_COMMIT").to_owned(),
        file,
        scenario: written.masked_text(&mask),
        group_protocol: variant.group_protocol.map(|protocol| protocol.name().to_owned()),
        transaction_version: variant.transaction_version,
        revision: Some(crate::session::REVISION),
        seed: serve.seed,
        wall_start_ms: i64::try_from(wall.as_millis()).context("the system clock is out of range")?,
    };
    Ok((header, written))
}

/// Serves clients until the server is stopped.
fn run_server(
    server: &mut Server,
    mut cluster: Served,
    journal: Option<Journal>,
    users: BTreeMap<String, Password>,
    serve: &Serve,
) -> Result<(Served, ServerStats, Option<Journal>)> {
    let Some(journal) = journal else {
        let tally = server.run(&mut cluster, serve.time_scale)?;
        call_off(&mut cluster)?;
        return Ok((cluster, tally, None));
    };
    let brokers = cluster.0.bootstrap();
    let mut recorded = Recorded::new(cluster, journal, brokers, users);
    let tally = match server.run(&mut recorded, serve.time_scale) {
        Ok(tally) => tally,
        Err(RecordError::Cluster(error)) => return Err(error.into()),
        // The session ends here, and closing the journal gives the reason.
        Err(RecordError::Journal) => ServerStats::default(),
    };
    call_off(&mut recorded)?;
    let (cluster, journal) = recorded.end();
    Ok((cluster, tally, Some(journal)))
}

/// Cancels manual faults, which would otherwise keep the run going until they heal.
pub fn call_off(cluster: &mut impl Cluster) -> Result<()> {
    cluster.execute(&ControlCommand::CancelManualFaults).map(drop).map_err(Error::msg)
}

fn unwritten(serve: &Serve) -> String {
    let file = serve.record.as_ref().map_or(String::new(), |file| file.display().to_string());
    format!("--record {file}: write failed; the part already recorded can be replayed")
}

/// Builds the recording's final entry. Checkpoints after the clients disconnect are omitted because the run
/// is deterministic from there.
pub fn outcome(record: &RunRecord) -> Result<Vec<Entry>> {
    let hash = u128::from_str_radix(&record.trace_hash, 16).context("invalid trace hash")?;
    let passed = record.verdict == Verdict::Pass;
    Ok(vec![Entry::Outcome(Outcome { events: record.events, hash, passed })])
}

/// Parses `--time-scale`: virtual seconds per real second, from 0.001 to 1000.
pub fn time_scale(text: &str) -> Result<TimeScale, String> {
    let wrong = || "expected virtual seconds per real second, from 0.001 to 1000".to_owned();
    let scale: f64 = text.parse().map_err(|_| wrong())?;
    let thousandths = (scale * 1000.0).round();
    if (1.0..=1_000_000.0).contains(&thousandths) { Ok(TimeScale(thousandths as u32)) } else { Err(wrong()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_scales_have_three_decimals_and_limits() {
        assert_eq!(time_scale("1"), Ok(TimeScale(1000)));
        assert_eq!(time_scale("0.05"), Ok(TimeScale(50)));
        for wrong in ["0", "-1", "fast", "NaN", "1e9"] {
            assert!(time_scale(wrong).is_err(), "{wrong}");
        }
    }
}
