//! Writes the report and the history of a run.

use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail};
use trial_reports::{PAGE_FILE, RUN_FILES, RunRecord};
use trial_runner::{Finished, RunSpec};
use trial_scenarios::Scenario;
use trial_user_files::OutputFolder;

use super::repeat;
use crate::input::recipe::{self, RECORD};
use crate::out::file::FlagFile;
use crate::out::say;

/// The logs and configs of real brokers.
pub const BROKERS: &str = "brokers/*";

/// Checks that the folder can be written and that no file is in the way of `names`. It changes nothing.
pub fn check(folder: &Path, names: &[&str]) -> Result<()> {
    let out = OutputFolder::at(folder);
    out.check_writable().map_err(|error| {
        anyhow!(
            "cannot write the report to {}: {error}; choose another folder with --report DIR",
            folder.display()
        )
    })?;
    names.iter().try_for_each(|name| crate::out::file::claim("--report", &folder.join(name)))?;
    Ok(out.check(names)?)
}

/// Like [`check`], for the report of a run. Only a run that can be repeated has a recipe.
pub fn check_run(folder: &Path, scenario: &Scenario, has_recipe: bool) -> Result<()> {
    let optional = [has_recipe.then_some(recipe::FILE), scenario.nemesis.as_ref().map(|_| "scenario.toml")];
    check(folder, &Vec::from_iter(RUN_FILES.into_iter().chain(optional.into_iter().flatten())))
}

/// Removes the report of an earlier run, so that a run that is killed does not leave it as its own. Another command's
/// report stays for now, since it may be all that is left of a long measurement.
pub fn begin(folder: &Path) -> Result<()> {
    let out = OutputFolder::at(folder);
    if folder.join(RECORD).exists() {
        out.clear(&RUN_FILES)?;
    }
    Ok(out.clear(&[recipe::FILE, repeat::SCENARIO_COPIES, BROKERS])?)
}

/// Puts a run's recipe into its report folder. A run that cannot be repeated has no `spec`.
pub fn attach(spec: Option<&RunSpec>, folder: Option<&Path>) -> Result<()> {
    if let Some((spec, folder)) = spec.zip(folder) {
        OutputFolder::at(folder).put(recipe::FILE, recipe::to_json(spec)?.as_bytes())?;
    }
    Ok(())
}

/// Writes a run's report, and returns the path of its page.
pub fn write(record: &RunRecord, folder: &Path) -> Result<PathBuf> {
    OutputFolder::at(folder).seal(&[BROKERS])?;
    replace(folder, &[], &trial_reports::run_files(record))
}

/// Like [`write()`], for a run that repeats on another machine. Its commands name the run as `spec` does.
pub fn write_portable(record: &RunRecord, spec: &RunSpec, folder: &Path) -> Result<PathBuf> {
    let portable = repeat::in_folder(record, spec, folder);
    replace(folder, &[], &trial_reports::portable_run_files(record, &portable))
}

/// Writes any report in place of the `earlier` files, and returns the path of its page.
pub fn replace(folder: &Path, earlier: &[&str], files: &[(String, String)]) -> Result<PathBuf> {
    let out = OutputFolder::at(folder);
    out.clear(earlier)?;
    out.put_all(files)?;
    Ok(folder.join(PAGE_FILE))
}

/// Prints a record as one line of JSON.
pub fn print_json(record: &RunRecord) -> Result<()> {
    say!("{}", trial_runner::json_line(record));
    Ok(())
}

/// The file of `--history`.
pub struct HistoryFile<'a> {
    /// The file.
    pub file: FlagFile<'a>,
    format: fn(&Finished) -> String,
}

impl HistoryFile<'_> {
    /// Picks the format from the file's extension and checks that the file is writable.
    pub fn check(file: &Path) -> Result<HistoryFile<'_>> {
        let extension = file.extension().and_then(|extension| extension.to_str()).map(str::to_lowercase);
        let format: fn(&Finished) -> String = match extension.as_deref() {
            Some("ndjson") => |run| trial_reports::history_ndjson(&run.history),
            Some("edn") => |run| trial_reports::history_edn(&run.history, &run.read_uncommitted),
            _ => bail!(
                "--history {}: the name must end in .ndjson (JSON lines) or .edn (Jepsen's Kafka workload)",
                file.display()
            ),
        };

        Ok(HistoryFile { file: FlagFile::check("--history", file)?, format })
    }

    /// Writes the clients' history.
    pub fn write(&self, finished: &Finished) -> Result<()> {
        self.file.write(&(self.format)(finished))
    }
}
