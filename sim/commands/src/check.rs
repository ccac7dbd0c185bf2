//! `trial check`: takes the steps that `run`, `campaign` or `test` take before they start, and lists their errors.
//!
//! It does so for every variant. For a file with an `[[app]]`, it also reads the inputs and schemas. A file without
//! clients that lacks `duration` or a topic is read as settings of `trial test` too, with a note.
//!
//! Some errors appear only after another has been corrected:
//!
//! - An error in a table's header, or a bracket or string that spans lines hides all but other syntax errors.
//! - An error in a workload's `kind` hides the rest of that workload.
//! - An error in SQL hides later errors in queries, unknown names that it might define, and wrong names or bounds in
//!   `[expect]`, `[nemesis]` and `[variants]`.
//! - An error in the shape of a `[[table]]` hides the same for tables, and errors in the settings of connectors and
//!   other services.
//! - An error in the setup of a service, in a file with several clusters hides also unknown names in workloads, faults
//!   and other services.
//! - An error in any key hides what only the setup of a run finds, such as a load that is too large.
//!
//! Like a plain `trial run`, `check` refuses a file that works only with `trial serve` or `--bootstrap`. It does not
//! look for an application's program, which may not be built yet. It cannot check the names in `only` and `skip`,
//! because the test cases depend on what the application does.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use clap::Args;
use trial_campaign::campaign::{Rehearsal, with_random_faults};
use trial_runner::spec::{ScenarioSource, SpecError};
use trial_runner::{Capture, Preloaded, PreparedRun, ReadScenario, Run, RunError, RunSpec};
use trial_scenarios::{OUTSIDE, Scenario, ScenarioError};
use trial_slot::Slot;
use trial_sorted::{Sort, SortedSet};
use trial_text::format::counted;

use crate::input::{self, Named, Outline};
use crate::out::status::Status;
use crate::out::{complain, say};

/// Lists the errors in the text of a file with an `[[app]]`.
pub static APP_CHECK: Slot<fn(&Named, &str) -> Vec<FileError>> = Slot::new("the tests of applications");

/// `trial check`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial check orders.toml    prints each error as FILE:LINE: MESSAGE
  trial check trial.toml     the settings of `trial test`; your application is not started

Exit codes: 0 no file has an error, 2 at least one has.")]
pub struct CheckArgs {
    /// Scenarios or settings of `trial test`; - reads standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<Named>,
    /// The Prometheus rules, for a scenario that expects alerts. Can be repeated.
    #[arg(long, value_name = "FILE")]
    alerts: Vec<PathBuf>,
}

/// An error in a file.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct FileError {
    /// Its line, if it has one.
    pub line: Option<usize>,
    /// The problem and its fix.
    pub what: String,
}

impl FileError {
    /// Lists the errors that the reader of scenarios has found.
    pub fn all_of(error: &ScenarioError) -> Vec<FileError> {
        if error.is_cut_short() {
            complain!("note: {}: there may be more errors than these", error.file);
        }
        error.problems().map(|(line, what)| FileError { line: Some(line), what: what.to_owned() }).collect()
    }
}

/// Checks every file. An error in any of them is an error of the command.
pub fn check(args: &CheckArgs) -> Result<bool> {
    let counts = args.files.iter().map(|named| check_file(named, &args.alerts));
    let counts = Vec::from_iter(counts.filter(|errors| *errors > 0));
    ensure!(
        counts.is_empty(),
        "found {} in {}",
        counted(counts.iter().sum(), "error"),
        counted(counts.len() as u64, "file")
    );
    Ok(true)
}

/// Prints a file's notes and errors, and returns the number of errors.
fn check_file(named: &Named, alerts: &[PathBuf]) -> u64 {
    let file = named.file_name();
    let _status = Status::logged(&format!("checking {file}"));
    let text = match named.text() {
        Ok(text) => text,
        Err(error) => {
            complain!("{error:#}");
            return 1;
        }
    };

    let outline = Outline::of(&text);
    let mut errors = if outline.has_app() {
        APP_CHECK.get()(named, &text)
    } else {
        match set_up_runs(named, alerts) {
            Ok(()) => Vec::new(),
            Err(_) if outline.awaits_app() && alerts.is_empty() => check_without_app(&file, &text),
            Err(error) => located(&error, &outline),
        }
    };
    errors.stable_sort();
    errors.dedup();

    for FileError { line, what } in &errors {
        match line {
            Some(line) => complain!("{file}:{line}: {what}"),
            None => complain!("{file}: {what}"),
        }
    }
    if errors.is_empty() {
        say!("{file}: ok");
        if outline.has_app() {
            complain!("note: {file}: the application's command was not run");
        }
    }
    errors.len() as u64
}

/// Checks the settings of a test whose application will come from the command line.
fn check_without_app(file: &str, text: &str) -> Vec<FileError> {
    complain!(
        "note: {file}: checked for `trial test`, since it has no workload; `trial run` needs a `duration` and a [[topic]]"
    );
    let read = Scenario::to_test(None, file, text, &|_| ());
    read.iter().for_each(|scenario| print_reservations(file, scenario));
    read.as_ref().map_or_else(FileError::all_of, |_| Vec::new())
}

/// Sets up each variant and a campaign's first run in the simulator, without starting them.
fn set_up_runs(named: &Named, alerts: &[PathBuf]) -> Result<()> {
    let set_up = |spec: RunSpec| -> Result<()> {
        let prepared = PreparedRun::new(&spec, Preloaded::default(), Capture::default())?;
        Ok(Run::new(prepared.scenario, prepared.options).map(drop)?)
    };
    let mut spec = RunSpec::new(input::source(named, None)?, 1);
    spec.alerts.rules = alerts.to_vec();
    let file = spec.source.file_name();

    let scenario = spec.scenario()?;
    for variant in scenario.all_variants() {
        set_up(RunSpec { variant, ..spec.clone() })?;
    }
    if let Some(note) = input::duration::note_if_long(&scenario, &spec.engine) {
        complain!("note: {file}: {note}");
    }
    print_reservations(&file, &scenario);

    let text = match Rehearsal::of(&scenario) {
        Some(_) => Rehearsal::text(&scenario, spec.variant),
        None => with_random_faults(scenario, spec.variant).0,
    };
    // The lines of that text are not the user's, so its error is only quoted.
    set_up(spec.applied_to(ScenarioSource::File { path: named.to_string(), text }, 1))
        .map_err(|error| anyhow::anyhow!("in a campaign: {error:#}"))
}

/// Warns of the reservations that any verdict on this scenario will have.
pub fn print_reservations(file: &str, scenario: &Scenario) {
    let all = scenario.split().into_iter().flat_map(|cluster| cluster.reservations());
    for what in SortedSet::from_iter(all.map(|reservation| reservation.what)) {
        complain!("warning: {file}: {what}");
    }
}

fn located(error: &anyhow::Error, outline: &Outline<'_>) -> Vec<FileError> {
    let line = match (error.downcast_ref(), error.downcast_ref()) {
        (Some(SpecError::Scenario(read)), _) => return FileError::all_of(read),
        (Some(SpecError::ExpectedAlert(_)), _) => outline.line("expect", Some("alerts")),
        (Some(SpecError::Setting { .. }), _) => outline.line("expect", Some("exporter")),
        (Some(SpecError::TooManyScrapes { .. }), _) | (_, Some(RunError::TooLarge(_))) => {
            outline.line("duration", None)
        }
        (_, Some(RunError::NeedsOutside { .. })) => outline.line("fault", Some(OUTSIDE)),
        (_, Some(RunError::Refused { .. })) => outline.line("fault", Some("exec")),
        _ => None,
    };
    vec![FileError { line, what: format!("{error:#}") }]
}
