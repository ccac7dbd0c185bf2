//! Writes commands that work when pasted in any folder.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use trial_reports::words::shell_word;
use trial_runner::RunSpec;
use trial_runner::spec::{AlertSpec, Locate, ScenarioSource};
use trial_scenarios::secret::Mask;

use crate::RealJob;

/// Returns the command that repeats a run. `mask` hides the secrets among its settings. Unless a file needs
/// another way to `locate` it, pass [`absolute`].
pub fn repeat_command(spec: &RunSpec, mask: &Mask, locate: Locate<'_>) -> String {
    format!("{}{}", program(), shell_words(&spec.arguments(mask, locate)))
}

/// Quotes arguments for a shell, each after a space.
pub fn shell_words(arguments: &[OsString]) -> String {
    arguments.iter().flat_map(|word| [" ".to_owned(), shell_word(&word.to_string_lossy())]).collect()
}

/// Returns the word that starts this program: `trial` if a shell finds that, or else its path or its [`launcher`].
pub fn program() -> &'static str {
    static WORD: LazyLock<String> = LazyLock::new(|| {
        let file = format!("trial{}", std::env::consts::EXE_SUFFIX);
        let search = std::env::var_os("PATH").unwrap_or_default();
        let is_installed =
            std::env::split_paths(&search).any(|folder| folder.is_absolute() && folder.join(&file).is_file());
        match launcher().map_or_else(std::env::current_exe, Ok) {
            Ok(path) if !is_installed => path_word(&path),
            _ => "trial".to_owned(),
        }
    });
    &WORD
}

/// Returns the path of `scripts/trial`, if that has started this program. It picks one of two binaries for each command.
pub fn launcher() -> Option<PathBuf> {
    std::env::var_os("TRIAL_LAUNCHER").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// Returns the path that means the same in every folder.
pub fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns a path as one word that means the same in every folder.
pub fn path_word(path: &Path) -> String {
    shell_word(&absolute(path).to_string_lossy())
}

/// Takes this machine's paths of the program and of a report's `folder` out of the commands in `text`. A report may be
/// read on another machine, and the commands then work in the copy of the folder.
pub fn portable(text: &str, folder: &Path) -> String {
    let word = shell_word(&absolute(folder).join("").to_string_lossy());
    // A quoted path keeps its quotes.
    let (path, start) = match word.strip_suffix('\'') {
        Some(quoted) => (format!(" {quoted}"), " '"),
        None => (format!(" {word}"), " "),
    };
    text.replace(&format!("{} ", program()), "trial ").replace(&path, start)
}

/// Returns the command that runs a scenario file.
pub(crate) fn run_command(file: &Path, seed: u64, alerts: &AlertSpec) -> String {
    // A command has only the file's name.
    let source = ScenarioSource::File { path: file.display().to_string(), text: String::new() };
    repeat_command(
        &RunSpec { alerts: alerts.clone(), ..RunSpec::new(source, seed) },
        &Mask::default(),
        &absolute,
    )
}

/// Returns the flags that put a command on real brokers, if any, each after a space.
pub(crate) fn real_words(real: Option<&RealJob>) -> String {
    shell_words(&Vec::from_iter(real.into_iter().flat_map(RealJob::words).map(OsString::from)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_in_a_report_starts_from_its_folder() {
        let command = |folder: &str| {
            let folder = Path::new(folder);
            portable(&run_command(&folder.join("plans/seed-8.toml"), 1, &AlertSpec::default()), folder)
        };
        for folder in ["/ci/out", "out/", "."] {
            assert_eq!(command(folder).replace('\'', ""), "trial run plans/seed-8.toml --seed 1", "{folder}");
        }
        assert_eq!(command("/ci/it's here"), "trial run 'plans/seed-8.toml' --seed 1");
    }
}
