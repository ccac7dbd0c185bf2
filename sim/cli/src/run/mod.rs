//! `trial run`: runs a scenario with one or more seeds and reports the results.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use trial_net::engine::Tcp;
use trial_reports::RunRecord;
use trial_runner::footprint::Footprint;
use trial_runner::{Detail, EngineChoice, Finished, RunOptions};
use trial_scenarios::{Scenario, Variant};

use crate::args::{Engine, GroupProtocol, Run, VariantArgs, Wire};
use crate::explain::recipe::{self, Recipe};
use crate::guest;
use crate::input::{self, HistoryFormat};
use crate::junit::Suites;
use crate::out::{complain, say};
use crate::repeat::command;
use crate::summary::print_summary;

/// Runs the scenario. Returns true if every run passed.
pub fn run(run: &Run) -> Result<bool> {
    run.report.iter().for_each(|folder| crate::stale::remove_report(folder, "record.json"));
    let mut suites = Suites::create(run)?;
    let error = match run_scenario(run, &mut suites) {
        Ok(passed) => return suites.finish().map(|()| passed),
        Err(error) => error,
    };
    let repeat = suites.repeat().filter(|_| run.seeds.is_some());
    // If this fails too, the first error is the one to show.
    suites.abort(&format!("{error:#}")).and_then(|()| suites.finish()).ok();
    Err(match repeat {
        Some(repeat) => error.context(format!("repeat: {repeat}")),
        None => error,
    })
}

fn run_scenario(run: &Run, suites: &mut Suites<'_>) -> Result<bool> {
    ensure!(
        run.engine == Engine::World || run.wire == Wire::Typed,
        "--wire bytes requires --engine world; socket engines always send bytes"
    );
    ensure!(
        run.guest.is_real() || run.guest.topic.is_empty(),
        "--topic requires a real cluster; add --bootstrap HOST:PORT"
    );
    ensure!(
        run.causes.mend.is_empty() || !run.guest.is_real(),
        "--mend cannot change a real cluster; remove it"
    );
    let mut scenario = input::scenario(&run.scenario)?;
    if run.nemesis {
        scenario = scenario.under_nemesis();
    }
    scenario.legacy = run.legacy;
    run.causes.apply(&mut scenario)?;
    ensure!(
        scenario.cluster.bug.is_none() || !run.guest.is_real(),
        "a bug cannot be put back into a real cluster; remove --bug or cluster.bug"
    );
    if run.guest.is_real() {
        // A real cluster sets its own transaction version.
        scenario.variants.transaction_version.clear();
    }
    let scenario = recipe::changed(run, scenario.choose(wanted(run.variant))?)?;
    // Only a real cluster has a use for the secrets.
    let scenario = if run.guest.is_real() { scenario } else { scenario.without_secrets()? };
    if scenario.expect.p99_ms_max.is_some() && run.engine != Engine::World {
        complain!("note: {}: p99_ms_max is not checked, because this engine has no costs", run.scenario);
    }
    let mut options = RunOptions {
        all_rows: false,
        seed: run.seed,
        coverage: false,
        wire: match run.wire {
            Wire::Typed => trial_runner::Wire::Typed,
            Wire::Bytes => trial_runner::Wire::Bytes,
        },
        corpus: run.corpus.as_deref().map(input::corpus).transpose()?,
        events: run.events.map(|range| (range.first, range.last)),
        history: run.history.is_some(),
        detail: Detail::Off,
        outside: None,
        monitoring: run.alerts.monitoring(&scenario, run.metrics.is_some())?,
    };
    ensure!(
        options.monitoring.is_none() || !run.guest.is_real(),
        "--metrics and --alerts need a simulated cluster; remove them or --bootstrap"
    );
    if let Some((file, monitoring)) = run.metrics.as_ref().zip(options.monitoring.as_ref()) {
        let rules = monitoring.rules.iter().flat_map(|rules| rules.files());
        let rules = rules.chain(monitoring.exporter.iter().filter_map(|exporter| exporter.file()));
        let scenario = input::is_file(&run.scenario).then(|| run.scenario.as_str().into());
        input::not_among("--metrics", file, rules.chain(&scenario).chain(&run.corpus))?;
        input::writable("--metrics", file)?;
    }
    let history = run.history.as_deref().map(input::history_format).transpose()?;
    if run.guest.is_real() {
        Footprint { partitions: 0.0, logs: 0.0, ..Footprint::of(&scenario, options.corpus.as_ref()) }
            .admit()?;
    }
    if let Some(note) = long(&scenario, run.engine).filter(|_| !run.guest.is_real()) {
        complain!("note: {}: {note}", run.scenario);
    }
    if let Some(seeds) = run.seeds {
        return crate::seeds::run(run, &scenario, &options, seeds, suites);
    }
    let folder = match (&run.report, run.json || run.events.is_some()) {
        (Some(folder), _) => Some(folder.clone()),
        (None, true) => None,
        (None, false) => Some(default_folder(run, &scenario)),
    };
    let made = folder.as_deref().map(input::report_folder).transpose()?.unwrap_or_default();
    folder.iter().for_each(|folder| crate::stale::remove_report(folder, "record.json"));
    suites.begin(&scenario, scenario.variant(), run.seed);
    options.detail = if folder.is_some() { Detail::Samples } else { Detail::Off };
    let finished = if run.guest.is_real() {
        guest::execute(run, scenario.clone(), options.corpus)
    } else {
        one(run.engine, &scenario, options, !run.json)
    };
    if finished.is_err() {
        // Remove the folders we created, unless another run has written to them.
        let remove = |folder: &PathBuf| std::fs::remove_dir(folder).is_ok();
        made.iter().take_while(|folder| remove(folder)).for_each(drop);
    }
    let mut finished = finished?;
    if scenario.plan().entries.iter().any(|entry| matches!(entry.fault, trial_faults::Fault::Exec(_))) {
        finished.record = without_secrets(&finished.record)?;
    }
    recipe::attach(Recipe::of_run(run, &scenario).as_ref(), &mut finished.record, folder.as_deref())?;
    let repeat = || command(run, &scenario.mask(), scenario.variant(), run.seed);
    finished.record.repeat = folder.is_some().then(repeat);
    let exported = finished
        .samples
        .take()
        .zip(run.metrics.as_deref())
        .map(|(samples, file)| {
            crate::monitoring::export(samples, file, run.metrics_end, run.alerts.scrape_interval.is_none())
        })
        .transpose()?;
    let events = std::mem::take(&mut finished.recorded);
    let history = run.history.as_deref().zip(history);
    let (record, html) = written(finished, history, folder.as_deref())?;
    // A run that stopped at the memory budget is an error in the JUnit file, not a failed check.
    let passed = crate::memory::passed(&record);
    if passed.is_ok() {
        suites.end(&record)?;
        suites.finish()?;
    }

    if run.events.is_some() {
        events.iter().for_each(|line| say!("{line}"));
    }
    if run.json {
        say!("{}", serde_json::to_string(&record).context("cannot serialize the results")?);
    } else if run.events.is_none() {
        print_summary(&record, html);
        exported.iter().for_each(|exported| say!("  metrics       {exported}"));
        say!("  repeat        {}", repeat());
    }
    passed
}

/// Masks every text of a record. Shell commands and their output show up in many of its parts.
fn without_secrets(record: &RunRecord) -> Result<RunRecord> {
    fn mask(value: &mut serde_json::Value) {
        match value {
            serde_json::Value::String(text) => *text = crate::out::masked(text),
            serde_json::Value::Array(items) => items.iter_mut().for_each(mask),
            serde_json::Value::Object(fields) => fields.values_mut().for_each(mask),
            _ => {}
        }
    }

    let mut value = serde_json::to_value(record)?;
    mask(&mut value);
    Ok(serde_json::from_value(value)?)
}

/// Writes the history and report, if requested. Returns the run record and the path of the HTML report.
pub fn written(
    finished: Finished,
    history: Option<(&Path, HistoryFormat)>,
    folder: Option<&Path>,
) -> Result<(RunRecord, Option<PathBuf>)> {
    if let Some((file, form)) = history {
        input::write("--history", file, &form(&finished))?;
    }
    let record = finished.record;
    let html = folder.map(|folder| write_report(&record, folder)).transpose()?;
    Ok((record, html))
}

/// Writes a report, and returns the path of its page.
pub fn write_report(record: &RunRecord, folder: &Path) -> Result<PathBuf> {
    trial_reports::write(record, folder)
        .with_context(|| format!("--report {}: cannot be written", folder.display()))
}

/// Rough wall time for one record from end to end, in ns.
const RECORD_COST: u128 = 10_000;
/// Rough wall time per idle simulated second, in ns.
const IDLE_COST: u128 = 100_000;
/// Warn about runs estimated to take at least this many ns.
const LONG: u128 = 2 * MINUTE;
const MINUTE: u128 = 60_000_000_000;

/// Returns a time and memory estimate if the run will be long.
pub fn long(scenario: &Scenario, engine: Engine) -> Option<String> {
    let (end, load) = (scenario.planned_end(), scenario.planned_load());
    let ns = load * RECORD_COST + u128::from(end.0) / 1_000_000_000 * IDLE_COST;
    let ns = if engine == Engine::Tcp { ns.max(u128::from(end.0)) } else { ns };
    // A run that is about to be refused needs no note.
    let footprint = (ns >= LONG).then(|| Footprint::of(scenario, None)).filter(|it| it.admit().is_ok());
    footprint.map(|footprint| {
        let (end, takes) = (hours_or_minutes(u128::from(end.0)), hours_or_minutes(ns));
        let gigabytes = footprint.bytes().div_ceil(1_000_000_000);
        format!(
            "{load} records or transactions in {end} of simulated time: expect at least {takes} per run \
             and {gigabytes} GB of memory; press Ctrl-C to cancel"
        )
    })
}

/// Formats a duration given in ns, rounding up.
fn hours_or_minutes(ns: u128) -> String {
    match ns.div_ceil(MINUTE) {
        minutes if minutes < 100 => format!("{minutes} min"),
        minutes => format!("{} h", minutes.div_ceil(60)),
    }
}

/// Returns the default report folder, which is unique per scenario or file, seed, variant and engine.
fn default_folder(run: &Run, scenario: &Scenario) -> PathBuf {
    let mut name = format!("{}-{}", input::report_name(&run.scenario, &scenario.name), run.seed);
    let variant = scenario.variant();
    if variant != scenario.all_variants()[0] {
        let protocol = variant.group_protocol.map(|protocol| format!("-{}", protocol.name()));
        let version = variant.transaction_version.map(|version| format!("-tv{version}"));
        name.extend([protocol, version].into_iter().flatten());
    }
    name += match run.engine {
        _ if run.guest.is_real() => "-real",
        Engine::World => "",
        Engine::Turmoil => "-turmoil",
        Engine::Tcp => "-tcp",
    };
    name.extend((!run.changes.is_empty()).then_some("-changed"));
    PathBuf::from("trial-report").join(name)
}

/// Returns the variant selected on the command line.
pub fn wanted(variant: VariantArgs) -> Variant {
    Variant {
        group_protocol: variant.group_protocol.map(|protocol| match protocol {
            GroupProtocol::Classic => trial_scenarios::GroupProtocol::Classic,
            GroupProtocol::Consumer => trial_scenarios::GroupProtocol::Consumer,
            GroupProtocol::Mixed => trial_scenarios::GroupProtocol::Mixed,
        }),
        transaction_version: variant.transaction_version,
    }
}

/// Runs one seed, optionally with a progress bar.
fn one(engine: Engine, scenario: &Scenario, options: RunOptions, bar: bool) -> Result<Finished> {
    let began = Instant::now();
    let engine = match engine {
        Engine::World => EngineChoice::World,
        Engine::Turmoil => EngineChoice::Turmoil,
        Engine::Tcp => EngineChoice::Tcp(Box::new(Tcp::new().context("cannot set up sockets")?)),
    };
    let bar = if bar && std::io::stderr().is_terminal() {
        let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} seconds")?;
        ProgressBar::no_length().with_style(style).with_message(scenario.name.clone())
    } else {
        ProgressBar::hidden()
    };
    let mut finished = trial_runner::run_scenario(engine, scenario.clone(), options, &mut |now, planned| {
        bar.set_length(planned.0 / 1_000_000_000);
        bar.set_position(now.0 / 1_000_000_000);
    })?;
    bar.finish_and_clear();
    finished.record.wall_ns = u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX);
    finished.record.commit = env!("TRIAL_COMMIT").to_owned();
    Ok(finished)
}
