//! `trial serve`: exposes a simulated cluster to real Kafka clients.

mod args;
mod cluster;
mod data_dir;
mod ports;
pub mod sessions;
mod stand_in;
pub mod swap;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Error, Result, ensure};
use trial_commands::input;
use trial_commands::out::file::FlagFile;
use trial_commands::out::{complain, say};
use trial_commands::rerun;
use trial_commands::results::{repeat, report};
use trial_commands::version::BUILD;
use trial_monitoring::LIVE_SAMPLING;
use trial_monitoring::prometheus::Monitoring;
use trial_node::Span;
use trial_reports::{GivenError, RunRecord, Verdict};
use trial_runner::spec::{AlertSpec, ScenarioSource};
use trial_runner::{Capture, Detail, Preloaded, PreparedRun, ReadScenario, Run, RunSpec};
use trial_scenarios::footprint::Footprint;
use trial_scenarios::secret::Mask;
use trial_scenarios::{RemovedFaults, Scenario};
use trial_serve::session::{
    Journal, Password, Recorded, RecordingError, SessionEntry, SessionHeader, SessionOutcome,
};
use trial_serve::{ServedCluster, ServedRun, Server, ServerStats, file_relay};
use trial_sorted::SortedMap;
use trial_user_files::OutputFolder;

pub use self::args::ServeArgs;
use self::ports::Ports;
use crate::served::{self, ServedText};

/// Time a panicking process waits for its recording to be written.
const PANIC_FLUSH_DELAY: Duration = Duration::from_millis(200);
/// The rest of a scenario from which the user is told that it goes on after the session.
const LONG_REST: Span = Span::from_secs(15);

/// Serves the cluster until it is interrupted or ends by itself.
pub fn serve(args: &ServeArgs) -> Result<Verdict> {
    let began = Instant::now();
    crate::huge_pages::disable();
    if args.stand_in {
        return stand_in::serve().map(|()| Verdict::Pass);
    }
    let source = source(args)?;
    let (spec, written) = spec(args, &source)?;
    if source.ports.is_some() {
        note_stored_logins(args, &written);
    }
    let header = SessionHeader::new(&spec, &BUILD, wall_clock_ms()?);
    let mut prepared = prepare(args, &spec)?;
    if args.record.is_none() {
        // Only a recording translates logins. Without one the brokers get the real passwords, and the report's text does not.
        prepared.scenario.cluster.users.clone_from(&written.cluster.users);
    }
    let scenario = prepared.scenario.clone();
    let folder = args.report.clone().unwrap_or_else(|| default_folder(args, &scenario));
    report::check_run(&folder, &scenario, args.record.is_some())?;

    let mut served = ServedRun::new(prepared, header.wall_start_ms)?;
    served.report_hints(print_hint);
    served.watch_resends();
    served.report_errors(print_error);
    // Holds the folder's lock until we return.
    let data = args.data_dir.as_ref().map(|folder| data_dir::keep_in(folder, &scenario, &mut served));
    let data = data.transpose().context("--data-dir")?;
    swap::enable(&mut served, args.data_dir.as_deref());
    let mut ports = Ports::bind(args, &served.run, source.ports.unwrap_or_default())?;

    // Earlier results are replaced only once the cluster can be served.
    OutputFolder::at(&folder).create()?;
    let journal = args.record.as_deref().map(|file| create_journal(file, &header)).transpose()?;
    report::begin(&folder)?;

    // Form the cluster and create its topics at full speed.
    let warm = served.run.warm();
    served.run.run_until(warm)?;
    if data.is_some() {
        served.run.settle()?;
    }

    ports.announce(&served.run, &scenario, &written);
    served.run.leave_memory_to_caller();
    let users = Password::pair(&written.cluster.users, &scenario.cluster.users);
    let (served, stats, journal) = run_server(&mut ports.server, served, journal, users, args)?;

    served.last_hints().iter().for_each(|hint| print_hint(hint));
    let (old_clients, duplicates) = (served.old_clients(), served.duplicates());
    announce_end(&served.run);
    let (events, hash) = served.run.position();
    let mut record = served.run.finish(&mut |_| ())?.record;
    BUILD.stamp(&mut record, began.elapsed());
    let outcome = match record.stopped {
        // A replay would not stop at the same event, so it is compared where the clients left.
        Some(_) => SessionOutcome { events, hash, passed: false },
        None => SessionOutcome::of(&record),
    };

    // A recording that cannot be written does not cost the report.
    let recorded = journal
        .zip(args.record.as_deref())
        .map_or(Ok(()), |(journal, file)| close_journal(journal, file, outcome));
    let session = args.record.as_ref().filter(|file| file.is_file() && recorded.is_ok());
    let replay = session.map(|file| rerun::of_session(file, &spec)).transpose()?;
    let html = report::attach(replay.as_ref(), Some(&folder)).and_then(|()| report::write(&record, &folder));
    recorded?;
    if let Some(stored) = replay.as_ref().filter(|_| html.is_ok()) {
        if rerun::needs_explanation(&record) && !args.proof.no_reruns {
            complain!(
                "The session failed, and its report is in {}. Looking for the cause; --no-reruns skips that.",
                folder.display()
            );
        }
        trial_commands::proof::Proving {
            stored,
            named: stored,
            folder: Some(&folder),
            limit: args.proof,
            announces: true,
        }
        .add_to_report(&mut record)?;
    }

    print_results(&record, html?, &stats, &RunSpec { session: args.record.clone(), ..spec });
    duplicates.iter().for_each(|line| say!("  duplicates    {line}"));
    old_clients.iter().for_each(|client| say!("  Kafka 4       would cut off {client}"));
    Ok(record.verdict)
}

/// Says so if the report will cover much more than the session.
fn announce_end(run: &Run) {
    let rest = run.planned().since(run.now());
    if rest < LONG_REST {
        say!("\nClients disconnected. Running the checks.");
    } else {
        say!(
            "\nClients disconnected. The scenario has more to do, so Trial simulates its remaining {} and then runs the checks.",
            rest.in_words()
        );
    }
}

/// Reads the scenario's text, or makes it from a Compose file.
fn source(args: &ServeArgs) -> Result<ServedText> {
    let built_in =
        |file: &str, text: &str| ServedText { file: file.to_owned(), text: text.to_owned(), ports: None };
    let options = args.import_options();
    let has_old_ids = options.serve.as_ref().is_some_and(|it| !it.has_ids);
    let source = match &args.scenario {
        Some(named) if named.as_str() == "demo" => built_in("demo.toml", trial_scenarios::DEMO),
        Some(named) => served::served_text(named, options)?,
        None => built_in("serve.toml", trial_scenarios::BARE),
    };

    if source.ports.is_none() {
        ensure!(args.bind.is_none(), "--bind applies only to a Compose file; use --listen");
        return Ok(source);
    }
    args.cluster.check_beside_compose()?;
    if let Some(flag) = args.replacer_of_listeners() {
        complain!("note: {flag} replaces the file's listeners, so there are no logins and no ACLs");
    }
    if has_old_ids {
        complain!(
            "note: the cluster in --data-dir keeps its ids, 1 and up; to get the file's, use a new folder"
        );
    }
    Ok(source)
}

/// Under Docker, scripts would create the users and ACLs at each start. Here they come with a cluster's first records.
fn note_stored_logins(args: &ServeArgs, scenario: &Scenario) {
    let is_used = |folder: &Path| folder.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    if scenario.is_secured() && args.data_dir.as_deref().is_some_and(is_used) {
        complain!(
            "note: SCRAM users and ACLs come from --data-dir, not from the file; if it lacks some, add them with an \
             admin client, use a new folder, or serve without logins with --listen"
        );
    }
}

/// Describes the run, whose scenario has no secrets. Also returns the scenario as it was written.
fn spec(args: &ServeArgs, source: &ServedText) -> Result<(RunSpec, Scenario)> {
    let path = source.file.clone();
    let text = source.text.clone();
    // The scenario's own file connectors are valid only with the relay.
    let text = if args.connect_files.is_some() { text + "\n[[connect_files]]\n" } else { text };
    let read = |text: &str| Ok(Scenario::to_serve_as(args.options.changes.kafka, &path, text)?);
    let written = served::with_registry_version(args.registry_version.as_ref(), &text, &read)?;
    let written = args.cluster.apply(written, args.scenario.is_none(), &read)?;
    let written = with_allowances(written, &args.options.changes.allow)?;
    // In a data folder, transactional ids would move if their topic's configured partitions changed.
    let is_for_tests = args.scenario.is_none() && args.data_dir.is_none();
    let written = cluster::with_defaults(written, is_for_tests)?;
    ensure!(
        args.connect_files.is_some() || file_relay(&written).is_none(),
        "{path}: remove [connect_files], and name the folder with --connect-files DIR"
    );
    ensure!(
        written.app().is_none(),
        "{path}: `trial serve` does not start the application in [[app]]; run the scenario with `trial test`, \
         or remove [[app]] and start the application yourself"
    );

    ensure!(
        written.each_cluster().all(|cluster| logins(cluster) == logins(&written)),
        "{path}: the ports of all clusters take the same logins; give each [[cluster]] the same users, \
         sasl.enabled.mechanisms and authorizer.class.name"
    );

    let hides_users = args.record.is_some() || source.ports.is_some();
    let needs_login = written.has_sasl() && !written.cluster.trust_services;
    let mask = if hides_users { Mask::standing_in(&written.cluster.users) } else { written.mask() };
    let mut text = served::fit_share_state(&path, &written)?.as_ref().unwrap_or(&written).masked_text(&mask);
    for service in written.known_services.with_ports() {
        if args.asks_for(service) && written.ports_of(service.name).is_empty() {
            let name = service.name;
            // Scenarios with a login and without Connect have always worked with --all.
            if service.name == "connect" && needs_login && !args.names(service) {
                complain!(
                    "note: --all leaves out Connect; to have it, add [connect] with a `user` to the scenario"
                );
                continue;
            }
            ensure!(
                !needs_login,
                "{path}: the cluster asks for a login, so --{name} is not enough; add [{name}] with a `user` to the scenario"
            );
            text.push_str(&format!("\n[[{name}]]\n{}", service.one_instance()));
        }
    }
    let source = ScenarioSource::Stored { path, text, removed_faults: RemovedFaults::default() };
    Ok((
        RunSpec {
            variant: args.options.variant,
            strict: args.options.strict,
            ..RunSpec::new(source, args.seed)
        },
        written,
    ))
}

/// Writes the names in `--allow` into the scenario, so that a recording has them.
fn with_allowances(scenario: Scenario, names: &[String]) -> Result<Scenario> {
    if names.is_empty() {
        return Ok(scenario);
    }

    let mut allowed = scenario.expect.allow.clone();
    for name in names {
        allowed.add(name).map_err(Error::msg).context("--allow")?;
    }
    let setting = format!("expect.allow={}", toml::Value::from(allowed.names()));
    Ok(scenario.with_settings(&[setting.parse()?])?)
}

/// Returns the parts of a cluster that decide how real clients log in.
fn logins(scenario: &Scenario) -> impl PartialEq + '_ {
    let configs =
        ["sasl.enabled.mechanisms", "authorizer.class.name"].map(|name| scenario.cluster.config.get(name));
    (&scenario.cluster.users, configs.map(|value| value.map(|it| it.text())))
}

fn prepare(args: &ServeArgs, spec: &RunSpec) -> Result<PreparedRun> {
    let capture = Capture { detail: Detail::Samples, ..Capture::default() };
    let mut prepared = PreparedRun::new(spec, Preloaded::default(), capture)?;

    let labels = args.labels.spec();
    ensure!(
        args.metrics.is_some() || labels == AlertSpec::default(),
        "--exporter, --kubernetes and --metrics-label need --metrics ADDRESS:PORT"
    );
    let monitoring = Monitoring::without_rules(&labels, &prepared.scenario, args.labels.exporter.clone())?;
    // The live page reads the metrics too.
    if args.metrics.is_some() || args.control().is_some() {
        prepared.options.monitoring =
            Some(Arc::new(Monitoring { interval: Some(LIVE_SAMPLING), ..monitoring }));
    }

    Footprint::of(&prepared.scenario, None).admit()?;
    Ok(prepared)
}

fn wall_clock_ms() -> Result<i64> {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).context("the system clock is set before 1970")?;
    i64::try_from(wall.as_millis()).context("the system clock is out of range")
}

fn default_folder(args: &ServeArgs, scenario: &Scenario) -> PathBuf {
    let name = match &args.scenario {
        Some(named) => named.report_name(&scenario.name),
        None => input::folder_name(&scenario.name),
    };
    format!("trial-report/{name}-served-{}", args.seed).into()
}

/// Serves clients until the server is stopped.
fn run_server(
    server: &mut Server,
    mut cluster: ServedRun,
    journal: Option<Journal>,
    users: SortedMap<String, Password>,
    args: &ServeArgs,
) -> Result<(ServedRun, ServerStats, Option<Journal>)> {
    let Some(journal) = journal else {
        let stats = server.run(&mut cluster, args.time_scale)?;
        cluster.end_session().map_err(Error::msg)?;
        return Ok((cluster, stats, None));
    };

    let brokers = cluster.run.destinations();
    let mut recorded = Recorded::new(cluster, journal, brokers, users);
    let stats = match server.run(&mut recorded, args.time_scale) {
        Ok(stats) => stats,
        Err(RecordingError::Cluster(error)) => return Err(error.into()),
        // The session ends here, and closing the journal gives the reason.
        Err(RecordingError::Journal) => ServerStats::default(),
    };
    recorded.end_session().map_err(Error::msg)?;
    let (cluster, journal) = recorded.end();
    Ok((cluster, stats, Some(journal)))
}

fn create_journal(file: &Path, header: &SessionHeader) -> Result<Journal> {
    let journal = Journal::create(FlagFile::check("--record", file)?.path, header.to_json());
    let journal = journal.with_context(|| format!("--record {}: cannot be written", file.display()))?;
    flush_journal_on_panic();
    Ok(journal)
}

fn close_journal(journal: Journal, file: &Path, outcome: SessionOutcome) -> Result<()> {
    // `close` reports any write error.
    let _written = journal.put(vec![SessionEntry::Outcome(outcome)]);
    journal.close().with_context(|| {
        format!("--record {}: write failed; the part already recorded can be replayed", file.display())
    })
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

fn print_error(error: &GivenError) {
    complain!("client error: {}", error.in_words());
}

fn print_hint(hint: &str) {
    complain!("hint: {hint}");
}

fn print_results(record: &RunRecord, html: PathBuf, stats: &ServerStats, spec: &RunSpec) {
    // Nobody can run the session again with --details.
    say!("{}", trial_reports::run_summary(record, Some(&html)));
    for (why, count) in &stats.refused {
        say!("  refused       {count} connections: {why}");
    }
    for (why, count) in &stats.unsent {
        say!("  not sent      {count} responses, their connections closed: {why}");
    }
    if spec.session.is_some() {
        say!("  repeat        {}", repeat::replay_command(spec));
    }
}
