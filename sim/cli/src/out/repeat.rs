//! Builds the command that repeats a run, so that it works when pasted in any folder.

use std::hash::{DefaultHasher, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};

use bytes::Bytes;
pub use trial_campaign::command::{path_word, program};
use trial_reports::words::shell_word;
use trial_scenarios::secret::Mask;
use trial_scenarios::{Scenario, Variant};

use crate::args::{Engine, Run, Wire};
use crate::input;

/// Returns the flags that select `variant`.
pub fn variant_arguments(variant: Variant) -> Vec<String> {
    let protocol =
        variant.group_protocol.map(|protocol| ["--group-protocol".to_owned(), protocol.name().to_owned()]);
    let version =
        variant.transaction_version.map(|version| ["--transaction-version".to_owned(), version.to_string()]);
    [protocol, version].into_iter().flatten().flatten().collect()
}

/// Returns the command that reproduces a run.
pub fn command(run: &Run, mask: &Mask, variant: Variant, seed: u64) -> String {
    let report = run.report.as_deref();
    let mut command = format!("{} run {} --seed {seed}", program(), scenario_word(&run.scenario, report));
    for argument in variant_arguments(variant) {
        command += &format!(" {argument}");
    }
    match run.engine {
        Engine::World => {}
        Engine::Turmoil => command += " --engine turmoil",
        Engine::Tcp => command += " --engine tcp",
    }
    for (flag, names) in [("--mend", &run.causes.mend), ("--allow", &run.causes.allow)] {
        command.extend(names.iter().map(|name| format!(" {flag} {}", shell_word(&trial_text::dashed(name)))));
    }
    command.extend(run.causes.bug.map(|bug| format!(" --bug {}", bug.name())));
    command.extend(run.nemesis.then_some(" --nemesis"));
    command.extend(run.legacy.then_some(" --legacy"));
    command += &run.changes.written(mask);
    command.extend(
        run.alerts.arguments().iter().map(|word| format!(" {}", trial_reports::words::shell_word(word))),
    );
    command += &run.guest.written();
    if run.wire == Wire::Bytes {
        command += " --wire bytes";
    }
    if let Some(corpus) = &run.corpus {
        command += &format!(" --corpus {}", input_word(corpus, input::piped(corpus), report));
    }
    command
}

/// Returns the word for a scenario as it was named on the command line.
pub fn scenario_word(named: &str, report: Option<&Path>) -> String {
    if !input::is_file(named) {
        return shell_word(named);
    }
    let path = Path::new(named);
    input_word(path, input::piped(path).and_then(|_| without_secrets(named)), report)
}

fn without_secrets(named: &str) -> Option<Bytes> {
    let (file, text) = input::text(named).ok()?;
    let scenario = Scenario::from_toml(&file, &text).ok()?;
    Some(scenario.masked_text(&scenario.mask()).into())
}

/// Returns the command that replays a session.
pub fn replay_command(session: &Path) -> String {
    let name = session.to_string_lossy();
    format!("{} replay {}{}", program(), if name.starts_with('-') { "./" } else { "" }, shell_word(&name))
}

/// Returns the word for an input file. A pipe cannot be read again, so it names a copy in the report's folder.
fn input_word(path: &Path, piped: Option<Bytes>, report: Option<&Path>) -> String {
    match piped.map(|bytes| keep(&bytes, report.unwrap_or(Path::new("trial-report")))) {
        None => path_word(path),
        Some(Ok(copy)) => path_word(&copy),
        // In a read-only folder, the user has to pipe the input again.
        Some(Err(_)) => shell_word(&path.to_string_lossy()),
    }
}

/// Saves `bytes` under a name that depends on them, so that later runs leave the copy alone.
fn keep(bytes: &[u8], folder: &Path) -> std::io::Result<PathBuf> {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    let copy = folder.join(format!("piped-{:016x}.txt", hasher.finish()));
    if !copy.exists() {
        std::fs::create_dir_all(folder)?;
        let mut part = tempfile::NamedTempFile::new_in(folder)?;
        part.write_all(bytes)?;
        part.persist(&copy)?;
    }
    Ok(copy)
}
