//! Prints the command that repeats a run, also if one of its inputs was a pipe.

use std::hash::{DefaultHasher, Hasher};

use std::path::{Path, PathBuf};

use bytes::Bytes;
use trial_campaign::command::{absolute, path_word, portable, program, repeat_command};
use trial_reports::RunRecord;
use trial_reports::words::shell_word;
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_scenarios::secret::Mask;
use trial_user_files::{OutputError, OutputFolder};

use crate::input::files;

/// The copies of scenario files that the commands on a report's page name.
pub const SCENARIO_COPIES: &str = "repeat-*.toml";

/// Returns the command that repeats a run from any folder. A pipe cannot be read again, so the command names a copy
/// in the `report` folder.
pub fn command(spec: &RunSpec, mask: &Mask, report: Option<&Path>) -> String {
    let folder = report.unwrap_or(Path::new("trial-report"));
    repeat_command(spec, mask, &|path| match piped(spec, path).map(|bytes| keep(&bytes, folder)) {
        None => absolute(path),
        Some(Ok(copy)) => absolute(&copy),
        // In a read-only folder, the user has to pipe the input again.
        Some(Err(_)) => path.to_owned(),
    })
}

/// Returns the record of the run of `spec` with commands that work in a copy of its report's `folder`, on any machine.
///
/// Only the scenario is copied there. A file of records may be large or private, so it keeps its path.
pub fn in_folder(record: &RunRecord, spec: &RunSpec, folder: &Path) -> RunRecord {
    let mut record = record.clone();
    if record.confirm.is_some() {
        record.confirm = Some(confirm_command(Path::new(".")));
    }

    let moved =
        copy_scenario(spec, folder).map(|paths| paths.map(|path| format!(" run {} ", path_word(&path))));
    let fixes = record.why.iter_mut().flat_map(|why| why.fixes.iter_mut().flatten());
    let fixes = fixes.filter_map(|fix| fix.command.as_mut());
    for command in fixes.chain(&mut record.repeat).chain(&mut record.confirm) {
        if let Some([file, copy]) = &moved {
            *command = command.replacen(file, copy, 1);
        }
        *command = portable(command, folder);
    }
    record
}

/// Saves a scenario file in `folder`, and returns the paths of the file and its copy. [`command`] saves a piped one.
fn copy_scenario(spec: &RunSpec, folder: &Path) -> Option<[PathBuf; 2]> {
    let ScenarioSource::File { path, .. } = &spec.source else { return None };
    let path = PathBuf::from(path);
    if files::piped(&path).is_some() {
        return None;
    }

    let copy = keep_as(&without_secrets(spec)?, folder, "repeat", "toml").ok()?;
    Some([path, copy])
}

/// Returns the command that replays a session from this folder.
pub fn replay_command(spec: &RunSpec) -> String {
    repeat_command(spec, &Mask::default(), &|session| {
        let looks_like_flag = session.as_os_str().as_encoded_bytes().starts_with(b"-");
        if looks_like_flag { Path::new(".").join(session) } else { session.to_owned() }
    })
}

/// Returns what was piped in at `path`. A scenario loses its secrets.
fn piped(spec: &RunSpec, path: &Path) -> Option<Bytes> {
    let bytes = files::piped(path)?;
    if !matches!(&spec.source, ScenarioSource::File { path: scenario, .. } if path == scenario) {
        return Some(bytes);
    }
    without_secrets(spec)
}

/// Returns the scenario as a file that needs no other, before the changes of flags.
fn without_secrets(spec: &RunSpec) -> Option<Bytes> {
    let scenario = spec.source.parse(spec.changes.kafka).ok()?;
    Some(scenario.masked_text(&scenario.mask()).into())
}

/// Saves `bytes` under a name that depends on them, so that later runs leave the copy alone.
pub fn keep(bytes: &[u8], folder: &Path) -> Result<PathBuf, OutputError> {
    keep_as(bytes, folder, "piped", "txt")
}

/// Like [`keep`], with the start and the extension of the name.
pub fn keep_as(bytes: &[u8], folder: &Path, stem: &str, extension: &str) -> Result<PathBuf, OutputError> {
    let mut hasher = DefaultHasher::new();
    loop {
        // If the user has edited the copy, hashing once more gives another name.
        hasher.write(bytes);
        let name = format!("{stem}-{:016x}.{extension}", hasher.finish());
        match OutputFolder::at(folder).put(&name, bytes) {
            Err(OutputError::Foreign(file) | OutputError::Input(file)) if file.ends_with(&name) => {
                hasher.write_u8(0)
            }
            kept => return kept,
        }
    }
}

/// Returns the command that tries a report's failure on real brokers.
pub fn confirm_command(report: &Path) -> String {
    format!("{} confirm {}", program(), shell_word(&report.to_string_lossy()))
}

/// Returns the command line of this process, without secrets.
pub fn this_command() -> String {
    let words = Vec::from_iter(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    extended("trial".to_owned(), &trial_scenarios::secret::Mask::default().words(&words))
}

/// Appends words to a shell command.
pub fn extended(command: String, words: &[String]) -> String {
    words.iter().fold(command, |command, word| format!("{command} {}", shell_word(word)))
}
