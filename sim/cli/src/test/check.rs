//! Checks the settings of a test for `trial check`, without starting the application.

use std::cell::RefCell;
use std::path::Path;

use anyhow::Result;
use trial_app_test::{Secrets, Subject};
use trial_commands::check::{FileError, print_reservations};
use trial_commands::input::{self, Named, Outline};
use trial_runner::ReadScenario;
use trial_scenarios::{AppEntry, Scenario};

use super::{TestArgs, plan};
use crate::keeper::keeper;

/// Lists the errors in the `text` of a file with an `[[app]]`.
pub fn check_settings(named: &Named, text: &str) -> Vec<FileError> {
    let file = &named.file_name();
    let outline = Outline::of(text);

    // The reader hands over the application even if other parts of the file are wrong.
    let written = RefCell::new(AppEntry::default());
    let scenario = Scenario::to_test(None, file, text, &|app| written.borrow_mut().clone_from(app));
    let mut errors = scenario.as_ref().map_or_else(FileError::all_of, |_| Vec::new());

    let mut app = written.into_inner();
    for path in app.paths_mut() {
        *path = plan::folder_of(named).unwrap_or_default().join(&path);
    }
    let read = |file: &Path| input::files::any_text(file).map_err(|error| format!("{error:#}"));
    for mistake in trial_app_test::wrong_values(&app, &read) {
        errors.push(FileError { line: outline.line("app", Some(&mistake.needle)), what: mistake.what });
    }

    let Ok(scenario) = scenario else { return errors };
    print_reservations(file, &scenario);
    let args = TestArgs { scenario: Some(named.clone()), ..TestArgs::default() };
    let refusal = match plan::subject(&args) {
        Ok(subject) if errors.is_empty() => check_plan(&subject, &args).err(),
        subject => subject.err(),
    };
    if let Some(what) = refusal.map(|error| format!("{error:#}"))
        && errors.iter().all(|known| known.what != what)
    {
        errors.push(FileError { line: outline.line("app", None), what });
    }
    errors
}

fn check_plan(subject: &Subject, args: &TestArgs) -> Result<()> {
    let plan = plan::plan(subject, args, keeper()?)?;
    trial_app_test::check_inputs(&plan)
        .map_err(|why| anyhow::anyhow!(Secrets::of(&plan).output(&why.to_string())))
}
