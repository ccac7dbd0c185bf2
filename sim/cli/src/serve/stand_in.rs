//! `trial serve --stand-in`: takes the place of a test's broker, for the adapters in `sim/plugins/swap`.
//!
//! The adapter writes a [`TestBroker`] as one line of JSON, and keeps standard input open for as long as it needs the cluster. It
//! reads the lines `bootstrap.servers=` and `control=`, and shows all others to the user. The session leaves no file, and ends
//! at once. If the broker has failed by then, it says so, but only the tests' own assertions decide.
//!
//! Under `trial campaign . -- COMMAND`, it also reports what its clients show.

use std::fs::File;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use trial_commands::out::{complain, say};
use trial_import::{StandIn, TestBroker};
use trial_reports::Verdict;
use trial_runner::spec::ScenarioSource;
use trial_runner::{Capture, OutsideHost, Preloaded, PreparedRun, Run, RunSpec};
use trial_scenarios::RemovedFaults;
use trial_serve::{BrokerListeners, ServedRun, Server, Strictness, TimeScale};
use trial_sorted::SortedSet;
use trial_text::format::counted;

const WHAT_IS_SEEN: &str = "Trial looks for duplicates, so clients will log offsets out of range and requests that timed out. \
    It cannot see or undo a second row in a database or a second call; `trial test` checks those.";

pub(super) fn serve() -> Result<()> {
    let mut line = String::new();
    std::io::stdin().read_line(&mut line).context("--stand-in: cannot read the broker's description")?;
    let broker: TestBroker =
        serde_json::from_str(&line).context("--stand-in: the broker's description is invalid")?;
    let strictness = strictness(broker.duplicates.as_deref().unwrap_or_default())?;
    let StandIn { toml, ports, warnings } = broker.stand_in()?;

    let source = ScenarioSource::Stored {
        path: broker.original.clone(),
        text: toml,
        removed_faults: RemovedFaults::default(),
    };
    let prepared = PreparedRun::new(&RunSpec::new(source, 1), Preloaded::default(), Capture::default())?;
    let mut served = ServedRun::new(prepared, super::wall_clock_ms()?)?;
    served.report_hints(super::print_hint);
    // On a new broker, every Spring application asks for its topics before it creates them.
    served.report_errors(|given| {
        if given.error != "UNKNOWN_TOPIC_OR_PARTITION" {
            super::print_error(given);
        }
    });
    if let Some(folder) = std::env::var_os(crate::observe::FOLDER_VARIABLE) {
        report_clients(&mut served, Path::new(&folder))?;
    }
    super::swap::enable(&mut served, None);
    served.run.run_until(served.run.warm())?;
    served.run.leave_memory_to_caller();

    let mut server =
        Server::without_ports(Ipv4Addr::LOCALHOST.to_string(), BrokerListeners::of(&served.run))?;
    let bound = server.bind_plan(OutsideHost::Shared, &ports, &served.run.scenario);
    let bound = bound
        .map_err(|error| anyhow!("{}: {error}; free that port, or let the test take any", broker.original))?;
    let control = server.control(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
    super::ports::stop_with_stdin(server.stop()).context("cannot watch standard input")?;

    for warning in warnings {
        complain!("warning: {}: {warning}", broker.original);
    }
    if let Some(strictness) = strictness {
        served.watch_tests(strictness);
        complain!("{WHAT_IS_SEEN}");
    }
    say!("bootstrap.servers={}\ncontrol=http://{control}", bound.listeners[0].bootstrap_servers);

    server.run(&mut served, TimeScale::default())?;
    served.tests_summary().inspect(|summary| complain!("{summary}"));
    print_failures(&mut served.run);
    Ok(())
}

fn report_clients(served: &mut ServedRun, folder: &Path) -> Result<()> {
    let path = folder.join(format!("served-{}.ndjson", std::process::id()));
    let mut file =
        File::options().create(true).append(true).open(&path).with_context(|| path.display().to_string())?;
    served.observe(Box::new(move |sighting| {
        let line = serde_json::to_string(sighting).expect("a sighting has only plain values") + "\n";
        file.write_all(line.as_bytes()).expect("a lost report could hide a client");
    }));
    Ok(())
}

fn print_failures(run: &mut Run) {
    let lost = run.lost_so_far();
    let mut failures = SortedSet::new();
    if lost > 0 {
        failures.insert(format!("the broker lost {}", counted(lost, "acknowledged record")));
    }
    let violations = run.watch.clusters.iter().flat_map(|cluster| cluster.checkers.violations());
    failures.extend(violations.map(|violation| violation.property.harm().to_owned()));

    if !failures.is_empty() {
        complain!(
            "{}: {}. That fails no test by itself.",
            Verdict::Fail.word(),
            Vec::from_iter(failures).join("; ")
        );
    }
}

fn strictness(setting: &str) -> Result<Option<Strictness>> {
    Ok(match setting.trim().to_lowercase().as_str() {
        "" | "off" | "false" | "no" | "0" => None,
        "report" | "on" | "true" | "yes" | "1" => Some(Strictness::Report),
        "fail" => Some(Strictness::Fail),
        _ => bail!("TRIAL_DUPLICATES is {setting:?}; set it to off, report or fail"),
    })
}
