//! `trial run`: runs a scenario with one or more seeds and reports the results.

mod args;
mod junit;
mod link;
mod one;
mod outputs;
pub mod parts;
mod real;
mod seeds;

use anyhow::{Result, ensure};
use trial_reports::Verdict;
use trial_runner::{Capture, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::footprint::Footprint;

pub use self::args::RunArgs;
use self::junit::Suites;
pub use self::outputs::Outputs;
use crate::input;
use crate::out::complain;
use crate::out::file::FlagFile;

/// Runs the scenario, and returns the verdict on all its runs.
pub fn run(mut args: RunArgs) -> Result<Verdict> {
    let opened = link::open(&mut args)
        .and_then(|()| args.real.brokers.adopt_version(&mut args.options.0.changes.kafka));
    let args = &args;
    if opened.is_ok() && args.allow_apps && args.scenario.is_application() {
        return parts::APP_TEST.get()(args);
    }

    // Ask for a missing part before any work is done.
    if args.real.is_wanted {
        parts::REAL_BROKERS.get();
    }

    let mut suites = Suites::create(args)?;
    let error = match opened.and_then(|()| run_scenario(args, &mut suites)) {
        Ok(verdict) => return suites.finish().map(|()| verdict),
        Err(error) => error,
    };

    // Among many seeds, the error must say which one it belongs to.
    let repeat = suites.repeat().filter(|_| args.seeds.is_some());
    suites.fail(&format!("{error:#}"));
    Err(match repeat {
        Some(repeat) => error.context(format!("repeat: {repeat}")),
        None => error,
    })
}

fn run_scenario(args: &RunArgs, suites: &mut Suites<'_>) -> Result<Verdict> {
    let spec = args.spec()?;
    let prepared = prepare(args, &spec)?;
    // Printed commands name the variant even if it is the default.
    let spec = RunSpec { variant: prepared.scenario.variant(), ..spec };

    // Only now are all inputs known.
    args.junit.as_deref().map(|file| FlagFile::check("--junit", file)).transpose()?;

    if spec.engine.is_real() {
        // The cluster holds the partitions and their logs.
        let whole = Footprint::of(&prepared.scenario, prepared.options.corpus.as_ref());
        Footprint { partitions: 0.0, logs: 0.0, ..whole }.admit()?;
    } else if let Some(note) = input::duration::note_if_long(&prepared.scenario, &spec.engine) {
        complain!("note: {}: {note}", args.scenario);
    }

    match args.seeds {
        Some(seeds) => seeds::run(args, &spec, &prepared, seeds, suites),
        None => one::run(args, &spec, prepared, suites),
    }
}

fn prepare(args: &RunArgs, spec: &RunSpec) -> Result<PreparedRun> {
    let files =
        Preloaded { corpus: input::files::corpus(spec)?, exporter: args.alerts.labels.exporter.clone() };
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
