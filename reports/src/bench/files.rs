//! The files of a benchmark's report.

use super::{
    BenchRecord, BenchReport, bench_html, bench_latency_csv, bench_series_csv, groups_csv, interval_logs,
    partitions_csv, runs_csv,
};
use crate::{MARKDOWN_FILE, PAGE_FILE, ReportFiles};

/// The files that every report of a benchmark has.
pub const BENCH_FILES: [&str; 8] = [
    "bench.json",
    "runs.csv",
    "groups.csv",
    "partitions.csv",
    "series.csv",
    "latency.csv",
    MARKDOWN_FILE,
    PAGE_FILE,
];

/// The pattern for the names of its interval logs.
pub const INTERVAL_LOGS: &str = "hlog/*";

/// Renders [`BENCH_FILES`] and [`INTERVAL_LOGS`].
pub fn bench_files(report: &BenchReport<'_>) -> ReportFiles {
    let record = report.record;
    let data = [bench_json, runs_csv, groups_csv, partitions_csv, bench_series_csv, bench_latency_csv];
    let texts =
        data.iter().map(|render| render(record)).chain([report.answer.to_markdown(), bench_html(report)]);
    let mut files = Vec::from_iter(BENCH_FILES.map(String::from).into_iter().zip(texts));
    let logs = interval_logs(record).into_iter().map(|(name, log)| (INTERVAL_LOGS.replace('*', &name), log));
    files.splice(1..1, logs);
    files
}

/// The record as `trial bench --json` prints it: one object, indented, ending in a newline.
pub fn bench_json(record: &BenchRecord) -> String {
    let mut text = serde_json::to_string_pretty(record).expect("a record has string keys only");
    text.push('\n');
    text
}
