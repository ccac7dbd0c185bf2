//! `trial test`: reads what to test, lets `trial_app_test` make the test cases, and reports them.
//!
//! A new test first removes `report.html`, `trial-summary.md`, `test.json` and the recordings, `tries/*.trial`.
//!
//! `--input FILE` takes text in UTF-8, UTF-16 or Latin-1, with any line ends. `-` is standard input.
//!
//! - For lines of JSON or other text: One value per line, without a key. Blank lines are skipped. A line of broken JSON
//!   is sent as it is, with a note.
//! - For lines of `KEY<TAB>VALUE`: The same with a key, which ends at the first tab.
//! - For a JSON array, or JSON values of several lines each: One value per item, on one line. A string stands for its
//!   text.
//!
//! `trial run FILE --allow-apps` tests the scenario's own faults, with `--seed` or each of `--seeds`.
//! `trial campaign FILE --allow-apps` tests its `[nemesis]` with each seed; if it has none, random faults replace the
//! written ones. Both run every seed, and do not shrink failures or continue an earlier campaign. They refuse flags
//! that change the scenario or the engine, and those for histories, metrics, alerts, shards and time limits.

mod amend;
mod args;
mod callers;
mod check;
mod plan;
mod real;
mod repeat;
mod results;

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, anyhow};
use trial_app_test::{Obstacle, Progress, Secrets, Subject, TestPlan};
use trial_commands::exit;
use trial_commands::flags::app::SETTINGS_FILE;
use trial_commands::input::Named;
use trial_commands::out::file::FlagFile;
use trial_commands::out::status::Status;
use trial_commands::out::{complain, say, try_complaint};
use trial_commands::version::BUILD;
use trial_reports::Verdict;
use trial_reports::app::TestRecord;
use trial_reports::layout::Length;
use trial_reports::printed::TryList;
use trial_text::format::count;

pub use self::args::{Caller, TestArgs};
pub use self::callers::{test_for_campaign, test_for_run};
pub use self::check::check_settings;
use self::results::{Folder, Suite};
use crate::keeper::keeper;

static STOP: AtomicBool = AtomicBool::new(false);

/// Tests the application. Listing its test cases counts as a pass.
pub fn test(mut args: TestArgs) -> Result<Verdict> {
    if args.scenario.is_none() && args.command.is_empty() && Path::new(SETTINGS_FILE).exists() {
        args.scenario = Some(Named::new(SETTINGS_FILE));
    }
    protect_files_in(&args.command, None);
    let mut suite = Suite::create(&args)?;
    let subject = prepare(&mut args).inspect_err(|error| suite.abort(error))?;
    if args.list {
        return list(&args, &subject).map(|()| Verdict::Pass);
    }

    // The file may ask for these too.
    args.report.clone_from(&subject.app.report);
    if args.junit != subject.app.junit {
        args.junit.clone_from(&subject.app.junit);
        suite = Suite::create(&args)?;
    }
    let record = judge(&args, &subject, &mut suite).inspect_err(|error| suite.abort(error))?;

    if args.json {
        say!("{}", serde_json::to_string(&record).context("cannot serialize the results")?);
    } else {
        say!("{}", record.summary(trial_commands::out::length()));
    }
    suite.end(&record)?;
    Ok(record.verdict)
}

/// Reads what to test. No earlier JUnit file may outlive a failure of that.
fn prepare(args: &mut TestArgs) -> Result<Subject> {
    args.real.brokers.adopt_version(&mut args.options.0.changes.kafka)?;
    let mut subject = plan::subject(args).inspect_err(|error| results::spoil_written(args, error))?;

    // As a flag, the number is also in the commands that repeat a test case.
    args.records = subject.enlarge_for_search().or(args.records);
    // A command that repeats one test case should not search because its file says so.
    subject.app.search_for.take_if(|_| !args.only.is_empty() && args.search_for.is_none());
    Ok(subject)
}

/// Keeps outputs away from the files that only the application reads, such as its script.
fn protect_files_in(words: &[String], folder: Option<&Path>) {
    for part in words.iter().flat_map(|word| word.split([' ', '=']).chain([word.as_str()])) {
        let file = folder.unwrap_or(Path::new("")).join(part);
        // The command may also mention the JUnit file.
        if !trial_campaign::is_expendable(&file) {
            trial_user_files::input::protect(&file);
        }
    }
}

fn plan_with_warnings(subject: &Subject, args: &TestArgs) -> Result<TestPlan> {
    let plan = plan::plan(subject, args, keeper()?)?;
    for warning in trial_app_test::skip_warnings(&plan) {
        complain!("warning: {warning}");
    }
    Ok(plan)
}

/// Prints the test cases that a test would make.
fn list(args: &TestArgs, subject: &Subject) -> Result<()> {
    let plan = plan_with_warnings(subject, args)?;
    ctrlc::set_handler(interrupt).context("cannot install the signal handler")?;
    let tries =
        with_progress(&subject.name(), &Secrets::of(&plan), |show| trial_app_test::list(&plan, &STOP, show))?;

    if args.json {
        say!("{}", serde_json::json!(TryList { schema: "trial.tries/1", tries: &tries }));
    } else {
        let width = tries.iter().map(|it| it.name.len()).max().unwrap_or(0);
        for it in tries {
            say!("{:width$}  {}", it.name, it.about);
        }
    }
    Ok(())
}

/// Makes the test cases and writes the report.
fn judge(args: &TestArgs, subject: &Subject, suite: &mut Suite) -> Result<TestRecord> {
    let name = subject.name();
    suite.name.clone_from(&name);

    let mut plan = plan_with_warnings(subject, args)?;
    plan.apps.iter().for_each(|app| protect_files_in(&app.command, plan.folder.as_deref()));
    args.junit.as_deref().map(|file| FlagFile::check("--junit", file)).transpose()?;
    let folder = Folder::check(args, &name)?;
    plan.sessions = folder.as_ref().map(Folder::sessions);

    let secrets = Secrets::of(&plan);
    ctrlc::set_handler(interrupt).context("cannot install the signal handler")?;
    let sweep = |plan: &TestPlan| {
        folder.as_ref().map(Folder::begin).transpose()?;
        with_progress(&name, &secrets, |show| trial_app_test::test(plan, &STOP, show))
    };
    let mut record = match args.real.is_wanted {
        false => sweep(&plan)?,
        true => real::repeat(&args.real.brokers, plan.clone(), folder.as_ref().map(Folder::path), &sweep)?,
    };
    secrets.hide_in(&mut record);
    record.app = name;
    record.commit.clone_from(&BUILD.commit);
    repeat::fill_in(&mut record, args, folder.as_ref().map(Folder::path));

    if let Some(folder) = &folder {
        folder.write(&mut record)?;
    }
    Ok(record)
}

/// Shows the progress of some test cases.
fn with_progress<T>(
    name: &str,
    secrets: &Secrets,
    make: impl FnOnce(&mut dyn FnMut(Progress<'_>)) -> Result<T, Obstacle>,
) -> Result<T> {
    let mut status = Status::new();
    let mut failed = 0;
    let show = &mut |progress: Progress<'_>| match progress {
        Progress::Note(note) => status.announce(&format!("note: {}", secrets.output(note))),
        Progress::Tried(case) if case.outcome.is_failure() => {
            failed += 1;
            // Without --details, the summary alone tells the failures.
            if trial_commands::out::length() == Length::Full {
                status.announce(&secrets.text(&format!("{}: {}", case.name, case.in_words())));
            }
        }
        Progress::Tried(_) => {}
        Progress::Searching { tries, left } => status.show(format!(
            "{name}: searching; {} further test cases, {} s left",
            count(tries),
            left.as_secs()
        )),
        Progress::Repeating => status.show(format!("{name}: repeating the failure")),
        Progress::ShrinkingInput { records } => {
            status.show(format!("{name}: looking for the fewest inputs that fail it, now {records}"))
        }
        Progress::Shrinking { steps } => {
            status.show(format!("{name}: looking for the fewest faults that fail it, now {steps}"))
        }
        Progress::Counts { total: None, .. } => status.show(format!("{name}: control run, without faults")),
        Progress::Counts { done, total: Some(total) } => {
            status.show(format!(
                "{name}: {} of {} test cases, {failed} failed",
                count(done as u64),
                count(total as u64)
            ));
        }
    };
    make(show).map_err(|obstacle| anyhow!(secrets.output(&obstacle.to_string())))
}

/// The keepers end the application however Trial ends, so a second signal need not wait for anything.
fn interrupt() {
    if STOP.swap(true, Ordering::Relaxed) {
        exit::exit_interrupted();
    }
    try_complaint("Stopping. Press Ctrl-C again to leave without results.");
}
