//! Loads the scenarios and files named on the command line, and checks output paths.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use trial_runner::Finished;
use trial_scenarios::{Scenario, catalog};

/// Loads a scenario from a file if `named` looks like a path, otherwise from the catalog.
pub fn scenario(named: &str) -> Result<Scenario> {
    if is_file(named) {
        let text = std::fs::read_to_string(named).with_context(|| format!("{named}: cannot be read"))?;
        return Ok(Scenario::from_toml(named, &text)?);
    }
    match catalog::load(named) {
        Some(scenario) => Ok(scenario?),
        None => unknown(named),
    }
}

/// Returns a scenario's file name and source text, for `trial serve`.
pub fn text(named: &str) -> Result<(String, String)> {
    if is_file(named) {
        let text = std::fs::read_to_string(named).with_context(|| format!("{named}: cannot be read"))?;
        return Ok((named.to_owned(), text));
    }
    match catalog::FILES.iter().find(|(name, _)| *name == named) {
        Some((name, text)) => Ok((format!("catalog/{name}.toml"), (*text).to_owned())),
        None => unknown(named),
    }
}

fn is_file(named: &str) -> bool {
    named.ends_with(".toml") || named.contains(std::path::MAIN_SEPARATOR)
}

/// Returns the base name for a scenario's reports. Files use their stem, since several may declare the same
/// scenario name.
pub fn report_name<'a>(named: &'a str, scenario: &'a str) -> &'a str {
    let stem = is_file(named).then(|| Path::new(named).file_stem()?.to_str()).flatten();
    stem.unwrap_or(scenario)
}

fn unknown<T>(named: &str) -> Result<T> {
    let file = format!("{named}.toml");
    if !named.is_empty() && Path::new(&file).is_file() {
        bail!("there is no built-in scenario {named:?}; did you mean the file {file}?");
    }
    match catalog::nearest(named) {
        Some(near) => {
            bail!("there is no scenario {named:?}; did you mean {near:?}? `trial list` shows all of them")
        }
        None => bail!("there is no scenario {named:?}; pick one from `trial list` or pass a .toml file"),
    }
}

/// Returns a corpus file's name and contents.
pub fn corpus(file: &Path) -> Result<(String, Bytes)> {
    let name = file.display().to_string();
    let text = std::fs::read(file).with_context(|| format!("--corpus {name}: cannot be read"))?;
    Ok((name, Bytes::from(text)))
}

/// Creates the report folder and checks that it is writable before the run starts. Returns the folders it
/// created, innermost first.
pub fn report_folder(folder: &Path) -> Result<Vec<PathBuf>> {
    let unwritable = |error| {
        anyhow!(
            "cannot write the report to {}: {error}; choose another folder with --report DIR",
            folder.display()
        )
    };
    let is_missing = |folder: &&Path| !folder.as_os_str().is_empty() && !folder.exists();
    let missing = folder.ancestors().take_while(is_missing).map(Path::to_owned).collect();
    std::fs::create_dir_all(folder).map_err(unwritable)?;
    tempfile::tempfile_in(folder).map_err(unwritable)?;
    Ok(missing)
}

/// Serializes a run's client history.
pub type HistoryFormat = fn(&Finished) -> String;

/// Picks the history format from the file extension and checks that the file is writable.
pub fn history_format(file: &Path) -> Result<HistoryFormat> {
    let form: HistoryFormat = match file.extension().and_then(|e| e.to_str()) {
        Some("ndjson") => |run| trial_reports::history_ndjson(&run.history),
        Some("edn") => |run| trial_reports::history_edn(&run.history, &run.read_uncommitted),
        _ => bail!(
            "--history {}: the name must end in .ndjson (JSON lines) or .edn (Jepsen's Kafka workload)",
            file.display()
        ),
    };
    writable("--history", file)?;
    Ok(form)
}

/// Checks that a file is writable before the run starts.
pub fn writable(flag: &str, file: &Path) -> Result<()> {
    let probe = std::fs::OpenOptions::new().create(true).append(true).open(file);
    probe.map(drop).with_context(|| format!("{flag} {}: cannot be written", file.display()))
}

/// Writes an output file, naming `flag` in any error.
pub fn write(flag: &str, file: &Path, text: &str) -> Result<()> {
    std::fs::write(file, text).with_context(|| format!("{flag} {}: cannot be written", file.display()))
}
