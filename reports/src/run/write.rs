//! Writes a run report to disk.

use std::path::{Path, PathBuf};

use super::{latency_csv, series_csv, timeline_csv, to_html};
use crate::RunRecord;
use crate::file::{ReportError, put};

/// Writes a run report to an existing folder and returns the path of the HTML page.
///
/// Each file is written atomically. The page is written last, so if it exists, the other files do too.
///
/// # Errors
/// [`ReportError`] for the first file that cannot be written.
pub fn write(record: &RunRecord, folder: &Path) -> Result<PathBuf, ReportError> {
    put(folder, "record.json", &to_json(record))?;
    put(folder, "series.csv", &series_csv(record))?;
    put(folder, "latency.csv", &latency_csv(record))?;
    put(folder, "timeline.csv", &timeline_csv(record))?;
    put(folder, "fault-plan.toml", &record.fault_plan)?;
    if let Some(scenario) = &record.drawn_scenario {
        put(folder, "scenario.toml", scenario)?;
    }
    put(folder, "report.html", &to_html(record))
}

/// The record as `trial run --json` prints it: one object, indented, ending in a newline.
pub fn to_json(record: &RunRecord) -> String {
    let mut text = serde_json::to_string_pretty(record).expect("a record has string keys only");
    text.push('\n');
    text
}
