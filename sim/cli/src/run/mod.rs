//! `trial run`: runs a scenario with one or more seeds and reports the results.

mod args;
mod junit;
mod link;
mod metrics;
mod one;
mod seeds;

use anyhow::{Result, ensure};
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::footprint::Footprint;

pub use self::args::RunArgs;
use self::junit::Suites;
use crate::input;
use crate::out::report::{self, HistoryFile};
use crate::out::{complain, stale};

/// Runs the scenario. Returns true if every run passed.
pub fn run(mut args: RunArgs) -> Result<bool> {
    let opened = link::open(&mut args)
        .and_then(|()| args.real.brokers.adopt_version(&mut args.options.0.changes.kafka));
    let args = &args;
    if opened.is_ok() && args.allow_apps && input::has_app(&args.scenario, args.options.changes.kafka) {
        return crate::test::test_for(args.as_test(), args.junit.as_deref());
    }

    if let Some(folder) = &args.report {
        stale::remove_report(folder, report::RECORD);
    }
    let mut suites = Suites::create(args)?;
    let error = match opened.and_then(|()| run_scenario(args, &mut suites)) {
        Ok(passed) => return suites.finish().map(|()| passed),
        Err(error) => error,
    };

    // Among many seeds, the error must say which one it belongs to.
    let repeat = suites.repeat().filter(|_| args.seeds.is_some());
    // If this fails too, the first error is the one to show.
    suites.abort(&format!("{error:#}")).and_then(|()| suites.finish()).ok();
    Err(match repeat {
        Some(repeat) => error.context(format!("repeat: {repeat}")),
        None => error,
    })
}

fn run_scenario(args: &RunArgs, suites: &mut Suites<'_>) -> Result<bool> {
    let spec = args.spec()?;
    let prepared = prepare(args, &spec)?;
    // Printed commands name the variant even if it is the default.
    let spec = RunSpec { variant: prepared.scenario.variant(), ..spec };

    // An output that cannot be written should not cost a whole run.
    check_metrics_file(args, &prepared)?;
    let history = args.history.as_deref().map(HistoryFile::create).transpose()?;

    if spec.engine.is_real() {
        // The cluster holds the partitions and their logs.
        let whole = Footprint::of(&prepared.scenario, prepared.options.corpus.as_ref());
        Footprint { partitions: 0.0, logs: 0.0, ..whole }.admit()?;
    } else if let Some(note) = input::duration::note_if_long(&prepared.scenario, &spec.engine) {
        complain!("note: {}: {note}", args.scenario);
    }

    match args.seeds {
        Some(seeds) => seeds::run(args, &spec, &prepared, seeds, suites),
        None => one::run(args, &spec, prepared, history, suites),
    }
}

fn prepare(args: &RunArgs, spec: &RunSpec) -> Result<PreparedRun> {
    let files = Preloaded { corpus: input::corpus(spec)?, exporter: args.alerts.labels.exporter.clone() };
    let capture = Capture {
        history: args.history.is_some(),
        metrics: args.metrics.is_some(),
        events: args.events.map(|range| (range.first, range.last)),
        ..Capture::default()
    };
    let prepared = PreparedRun::new(spec, files, capture)?;

    ensure!(
        prepared.options.monitoring.is_none() || !spec.engine.is_real(),
        "--metrics and --alerts need a simulated cluster; remove them or --bootstrap"
    );
    Ok(prepared)
}

/// Checks that the `--metrics` file is writable and none of the run's inputs.
fn check_metrics_file(args: &RunArgs, prepared: &PreparedRun) -> Result<()> {
    let (Some(file), Some(monitoring)) = (&args.metrics, &prepared.options.monitoring) else { return Ok(()) };
    let rules = monitoring.rules.iter().flat_map(|rules| rules.files());
    let exporter = monitoring.exporter.iter().filter_map(|exporter| exporter.file());
    let scenario = input::is_file(&args.scenario).then(|| args.scenario.as_str().into());

    input::not_among("--metrics", file, rules.chain(exporter).chain(&scenario).chain(&args.corpus))?;
    input::writable("--metrics", file)
}
