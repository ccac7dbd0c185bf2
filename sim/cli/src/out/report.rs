//! Writes the report and the history of a run.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use trial_reports::RunRecord;
use trial_runner::{Finished, RunSpec};

use super::{say, stale};
use crate::input::{self, recipe};

/// The main file of a run's report.
pub const RECORD: &str = "record.json";

/// Creates the folder before the run starts, and removes any earlier report from it. Returns the folders that it
/// created, innermost first.
pub fn prepare(folder: &Path) -> Result<Vec<PathBuf>> {
    let created = input::report_folder(folder)?;
    stale::remove_report(folder, RECORD);
    Ok(created)
}

/// Puts a run's recipe into its report folder. A run that cannot be repeated has no `spec`.
pub fn attach(spec: Option<&RunSpec>, folder: Option<&Path>) -> Result<()> {
    match (spec, folder.map(|folder| folder.join(recipe::FILE))) {
        (Some(spec), Some(file)) => input::write("--report", &file, &recipe::to_json(spec)?),
        (None, Some(stale)) if stale.exists() => Ok(std::fs::remove_file(stale)?),
        _ => Ok(()),
    }
}

/// Writes a report, and returns the path of its page.
pub fn write(record: &RunRecord, folder: &Path) -> Result<PathBuf> {
    trial_reports::write(record, folder)
        .with_context(|| format!("--report {}: cannot be written", folder.display()))
}

/// Prints a record as one line of JSON.
pub fn print_json(record: &RunRecord) -> Result<()> {
    say!("{}", trial_runner::json_line(record));
    Ok(())
}

/// The file of `--history`.
pub struct HistoryFile<'a> {
    file: &'a Path,
    format: fn(&Finished) -> String,
}

impl HistoryFile<'_> {
    /// Picks the format from the file's extension and checks that the file is writable.
    pub fn create(file: &Path) -> Result<HistoryFile<'_>> {
        let extension = file.extension().and_then(|extension| extension.to_str()).map(str::to_lowercase);
        let format: fn(&Finished) -> String = match extension.as_deref() {
            Some("ndjson") => |run| trial_reports::history_ndjson(&run.history),
            Some("edn") => |run| trial_reports::history_edn(&run.history, &run.read_uncommitted),
            _ => bail!(
                "--history {}: the name must end in .ndjson (JSON lines) or .edn (Jepsen's Kafka workload)",
                file.display()
            ),
        };

        input::writable("--history", file)?;
        Ok(HistoryFile { file, format })
    }

    /// Writes the clients' history.
    pub fn write(&self, finished: &Finished) -> Result<()> {
        input::write("--history", self.file, &(self.format)(finished))
    }
}
