//! The report folder and the JUnit file of a test.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};
use trial_campaign::JunitFile;
use trial_reports::JunitCase;
use trial_reports::app::{RECORD_FILE, TestRecord};
use trial_scenarios::write::tables;

use super::TestArgs;
use crate::input;
use crate::out::{masked, stale};

/// The folder within a report that holds the recordings.
const TRIES: &str = "tries";

/// A report folder. If it stays empty, it is removed again.
pub struct Folder {
    path: PathBuf,
    /// The folders that did not exist before, innermost first.
    created: Vec<PathBuf>,
}

impl Folder {
    /// Creates the folder, unless the flags ask for none, and removes any earlier test from it.
    pub fn prepare(args: &TestArgs, name: &str) -> Result<Option<Folder>> {
        let default = || Path::new("trial-report").join(format!("{}-test", input::folder_name(name)));
        let Some(path) = args.report.clone().or_else(|| (!args.json).then(default)) else { return Ok(None) };

        remove_earlier(&path);
        let created = input::report_folder(&path.join(TRIES))?;
        Ok(Some(Folder { path, created }))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The folder for the recordings.
    pub fn sessions(&self) -> PathBuf {
        self.path.join(TRIES)
    }

    /// Writes the report, and notes its page in the record.
    pub fn write(&self, record: &mut TestRecord) -> Result<()> {
        record
            .write(&self.path)
            .with_context(|| format!("--report {}: cannot be written", self.path.display()))
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        for folder in &self.created {
            // This fails for one that holds results.
            fs::remove_dir(folder).ok();
        }
    }
}

/// Removes an earlier test's report and recordings. Links and other files stay.
pub fn remove_earlier(folder: &Path) {
    stale::remove_report(folder, RECORD_FILE);

    let tries = folder.join(TRIES);
    if tries.is_symlink() {
        return;
    }
    for entry in fs::read_dir(tries).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_file())
            && path.extension().is_some_and(|it| it == "trial")
        {
            // A folder that does not allow it gets its error when it is written.
            fs::remove_file(path).ok();
        }
    }
}

/// Replaces the earlier results that a refused scenario names, as far as it is TOML.
pub fn spoil_written(args: &TestArgs, error: &Error) {
    let Some(named) = args.scenario.as_deref().filter(|named| input::is_file(named) && !args.list) else {
        return;
    };
    let file: toml::Table =
        input::text(named).ok().and_then(|(_, text)| text.parse().ok()).unwrap_or_default();

    for app in tables(&file, "app") {
        let path = |key| Some(Path::new(named).parent()?.join(app.get(key)?.as_str()?));
        if let Some(folder) = path("report").filter(|_| args.report.is_none()) {
            remove_earlier(&folder);
        }
        if let Some(junit) = path("junit").filter(|file| args.junit.is_none() && stale::is_xml(file)) {
            stale::report_bad_input(&junit, "trial test", &format!("{error:#}"));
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
    /// Replaces the file with one that has no results.
    pub fn create(args: &TestArgs) -> Result<Suite> {
        let name = "trial test".to_owned();
        let Some(path) = &args.junit else { return Ok(Suite { name, file: None }) };

        let named = args.scenario.iter().chain(&args.command).chain(&args.input).map(String::as_str);
        let of_topics = args.input.iter().filter_map(|value| Some(value.split_once('=')?.1));
        let inputs: Vec<PathBuf> = named.chain(of_topics).map(PathBuf::from).collect();
        input::not_among("--junit", path, inputs.iter())?;

        let file = JunitFile::create(path, &name).with_context(|| unwritten(path))?;
        Ok(Suite { name, file: Some(file) })
    }

    /// Writes one errored case. If that fails too, the first error is the one to show.
    pub fn abort(&mut self, error: &Error) {
        let Some(file) = &mut self.file else { return };
        let case = JunitCase::aborted("input".to_owned(), &self.name, "", &masked(&format!("{error:#}")));
        file.add(&case, None).and_then(|()| file.finish()).ok();
    }

    /// Writes the results.
    pub fn end(self, record: &TestRecord, is_strict: bool) -> Result<()> {
        let Some(mut file) = self.file else { return Ok(()) };
        let added = record.junit_cases(is_strict).iter().try_for_each(|case| file.add(case, None));
        added.and_then(|()| file.finish()).with_context(|| unwritten(file.path()))
    }
}

fn unwritten(path: &Path) -> String {
    format!("--junit {}: cannot be written", path.display())
}
