//! The report folder and the JUnit file of a test.

use std::cell::Cell;
use std::path::Path;

use anyhow::{Context, Error, Result};
use trial_campaign::JunitFile;
use trial_commands::input;
use trial_commands::out::junit::{input_error, report_bad_input, unwritten};
use trial_commands::results::report::{self, BROKERS};
use trial_reports::app::{RECORD_FILE, TestRecord};
use trial_reports::{MARKDOWN_FILE, PAGE_FILE};
use trial_scenarios::write::tables;
use trial_user_files::OutputFolder;

use super::TestArgs;

/// The recordings in a report.
const TRIES: &str = "tries/*";

/// The folder for a test's report.
pub struct Folder {
    out: OutputFolder,
    has_begun: Cell<bool>,
}

impl Folder {
    /// Checks the folder, unless the flags ask for none. It changes nothing.
    pub fn check(args: &TestArgs, name: &str) -> Result<Option<Folder>> {
        let default = || Path::new("trial-report").join(format!("{}-test", input::folder_name(name)));
        let Some(path) = args.report.clone().or_else(|| (!args.json).then(default)) else { return Ok(None) };
        report::check(&path, &[RECORD_FILE, MARKDOWN_FILE, PAGE_FILE])?;
        Ok(Some(Folder { out: OutputFolder::at(&path), has_begun: Cell::new(false) }))
    }

    /// Removes an earlier test's report and recordings, unless that has been done.
    pub fn begin(&self) -> Result<()> {
        if self.has_begun.replace(true) {
            return Ok(());
        }
        if self.path().join(RECORD_FILE).exists() {
            self.out.clear(&[PAGE_FILE, MARKDOWN_FILE, RECORD_FILE])?;
        }
        Ok(self.out.clear(&[TRIES, BROKERS])?)
    }

    pub fn path(&self) -> &Path {
        self.out.path()
    }

    /// The folder for the recordings.
    pub fn sessions(&self) -> OutputFolder {
        self.out.clone()
    }

    /// Writes the report, and notes its page in the record.
    pub fn write(&self, record: &mut TestRecord) -> Result<()> {
        record.report = Some(self.path().join(PAGE_FILE));
        self.out.seal(&[TRIES, BROKERS])?;
        Ok(self.out.put_all(&record.files().context("cannot serialize the results")?)?)
    }
}

/// Replaces the earlier JUnit file that a refused scenario names, as far as it is TOML.
pub fn spoil_written(args: &TestArgs, error: &Error) {
    let Some(named) = args.scenario.as_ref().filter(|named| named.is_file() && !args.list) else {
        return;
    };
    let file: toml::Table = named.text().ok().and_then(|text| text.parse().ok()).unwrap_or_default();

    for app in tables(&file, "app") {
        let path = |key| Some(named.path().parent()?.join(app.get(key)?.as_str()?));

        if let Some(junit) = path("junit").filter(|file| args.junit.is_none() && file.is_file()) {
            report_bad_input(&junit, "trial test", &format!("{error:#}"));
        }
    }
}

/// The `--junit` file, if there is one. Until the test has ended, it holds an errored case.
pub struct Suite {
    /// The application's name, once it is known.
    pub name: String,
    file: Option<JunitFile>,
}

impl Suite {
    /// Takes any earlier results out of the file.
    pub fn create(args: &TestArgs) -> Result<Suite> {
        let name = "trial test".to_owned();
        let Some(path) = &args.junit else { return Ok(Suite { name, file: None }) };

        let file = JunitFile::create(path, &name).with_context(|| unwritten(path))?;
        Ok(Suite { name, file: Some(file) })
    }

    /// Writes one errored case.
    pub fn abort(&mut self, error: &Error) {
        if let Some(file) = self.file.take() {
            file.abort(&input_error(&self.name, &format!("{error:#}")), None);
        }
    }

    /// Writes the results.
    pub fn end(self, record: &TestRecord) -> Result<()> {
        let Some(mut file) = self.file else { return Ok(()) };
        let added = record.junit_cases().iter().try_for_each(|case| file.add(case, None));
        added.and_then(|()| file.finish()).with_context(|| unwritten(file.path()))
    }
}
