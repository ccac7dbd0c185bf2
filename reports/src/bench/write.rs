//! Writes a benchmark report to disk.

use std::fs;
use std::path::{Path, PathBuf};

use super::{
    BenchRecord, bench_html, bench_latency_csv, bench_series_csv, groups_csv, interval_logs, runs_csv,
};
use crate::ReportError;
use crate::file::put;

/// The report's subfolder for interval logs.
const LOGS: &str = "hlog";

/// Writes a benchmark report to an existing folder and returns the path of the HTML page.
///
/// Each file is written atomically. The page is written last, so if it exists, the other files do too.
///
/// # Errors
/// [`ReportError`] for the first file that cannot be written.
pub fn write_bench(record: &BenchRecord, folder: &Path) -> Result<PathBuf, ReportError> {
    put(folder, "bench.json", &bench_json(record))?;
    put(folder, "runs.csv", &runs_csv(record))?;
    put(folder, "groups.csv", &groups_csv(record))?;
    put(folder, "series.csv", &bench_series_csv(record))?;
    put(folder, "latency.csv", &bench_latency_csv(record))?;
    let logs = folder.join(LOGS);
    let failed = |error| ReportError { file: logs.clone(), error };
    // Remove logs left by an earlier report, which could be mistaken for this one's.
    if logs.is_dir() {
        for entry in fs::read_dir(&logs).map_err(failed)? {
            let file = entry.map_err(failed)?.path();
            if file.extension().is_some_and(|ending| ending == "hlog") {
                fs::remove_file(&file).map_err(|error| ReportError { file, error })?;
            }
        }
    }
    fs::create_dir_all(&logs).map_err(failed)?;
    for (name, log) in interval_logs(record) {
        put(&logs, &name, &log)?;
    }
    put(folder, "report.html", &bench_html(record))
}

/// The record as `trial bench --json` prints it: one object, indented, ending in a newline.
pub fn bench_json(record: &BenchRecord) -> String {
    let mut text = serde_json::to_string_pretty(record).expect("a record has string keys only");
    text.push('\n');
    text
}
