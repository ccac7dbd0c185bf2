//! Loads benchmark records from files and report folders.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::error::Category;
use trial_sorted::Sort;

use super::import::{OpenMessagingResult, from_openmessaging, from_run};
use super::{BENCH_SCHEMA, BenchRecord};
use crate::SCHEMA;

/// A folder that contains one of these files is a report.
const RECORDS: [&str; 2] = ["bench.json", "record.json"];

/// An error loading records.
#[derive(Debug, thiserror::Error)]
#[error("{}: {why}", file.display())]
pub struct BenchReadError {
    /// The file or folder.
    pub file: PathBuf,
    /// The problem and how to fix it.
    pub why: String,
}

/// Loads records from a report folder, a folder of report folders, or a file. A file can hold the output of
/// `trial bench --json` or `trial run --json`, or an OpenMessaging Benchmark result.
///
/// # Errors
/// [`BenchReadError`] if the records are missing or invalid.
pub fn read_bench(path: &Path) -> Result<Vec<BenchRecord>, BenchReadError> {
    let wrong = |file: &Path, why: String| BenchReadError { file: file.to_owned(), why };
    if !path.is_dir() {
        let failed = |error: std::io::Error| match error.kind() {
            ErrorKind::NotFound => "no such file or folder; pass a report folder".to_owned(),
            _ => error.to_string(),
        };
        let bytes = trial_user_files::input::read(path).map_err(|error| wrong(path, failed(error)))?;
        return records(&trial_text::decode_text(&bytes)).map_err(|why| wrong(path, why));
    }
    if let Some(record) = RECORDS.iter().map(|name| path.join(name)).find(|file| file.is_file()) {
        return read_bench(&record);
    }
    let entries = fs::read_dir(path).map_err(|error| wrong(path, error.to_string()))?;
    let reports = entries.filter_map(|entry| Some(entry.ok()?.path()));
    let mut reports: Vec<PathBuf> =
        reports.filter(|folder| RECORDS.iter().any(|name| folder.join(name).is_file())).collect();
    reports.stable_sort();
    if reports.is_empty() {
        let why =
            "no bench.json in this folder or its subfolders; pass a folder written by `trial bench --report`";
        return Err(wrong(path, why.to_owned()));
    }
    let records: Result<Vec<Vec<BenchRecord>>, BenchReadError> =
        reports.iter().map(|report| read_bench(report)).collect();
    Ok(records?.into_iter().flatten().collect())
}

/// The fields that identify a file's format.
#[derive(Deserialize)]
struct Probe {
    schema: Option<String>,
    #[serde(rename = "publishRate")]
    publish_rate: Option<IgnoredAny>,
}

fn records(text: &str) -> Result<Vec<BenchRecord>, String> {
    if text.trim().is_empty() {
        return Err("the file is empty; the run that wrote it may have been interrupted".to_owned());
    }
    let probe = serde_json::Deserializer::from_str(text).into_iter::<Probe>().next();
    let probe = probe.expect("the text is not empty").map_err(damage)?;
    match probe.schema.as_deref() {
        Some(BENCH_SCHEMA) => all(text),
        Some(SCHEMA) => Ok(all(text)?.iter().map(from_run).collect()),
        Some(other) => Err(format!(
            "the file has schema {other:?}, but this version of trial reads {BENCH_SCHEMA} and {SCHEMA}; use the version that wrote it"
        )),
        None if probe.publish_rate.is_some() => {
            Ok(all::<OpenMessagingResult>(text)?.iter().map(from_openmessaging).collect())
        }
        None => Err(format!(
            "unknown format; expected a `trial bench` or `trial run` record ({BENCH_SCHEMA}, {SCHEMA}) or an OpenMessaging Benchmark result"
        )),
    }
}

/// Parses a sequence of concatenated JSON objects.
fn all<T: DeserializeOwned>(text: &str) -> Result<Vec<T>, String> {
    let each = serde_json::Deserializer::from_str(text).into_iter::<T>();
    each.collect::<Result<_, _>>().map_err(damage)
}

fn damage(error: serde_json::Error) -> String {
    match error.classify() {
        Category::Eof => format!("the file is truncated: {error}"),
        Category::Data => format!("the file is corrupt or was edited: {error}"),
        Category::Syntax | Category::Io => format!("invalid JSON: {error}"),
    }
}
