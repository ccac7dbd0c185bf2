//! Writes commands that work when pasted in any folder.

use std::path::Path;
use std::sync::LazyLock;

use trial_reports::words::shell_word;

/// Returns the word that starts this program: `trial` if a shell finds that, or else its path.
pub fn program() -> &'static str {
    static WORD: LazyLock<String> = LazyLock::new(|| {
        let file = format!("trial{}", std::env::consts::EXE_SUFFIX);
        let search = std::env::var_os("PATH").unwrap_or_default();
        let is_installed =
            std::env::split_paths(&search).any(|folder| folder.is_absolute() && folder.join(&file).is_file());
        match std::env::current_exe() {
            Ok(path) if !is_installed => path_word(&path),
            _ => "trial".to_owned(),
        }
    });
    &WORD
}

/// Returns a path as one word that means the same in every folder.
pub fn path_word(path: &Path) -> String {
    shell_word(&std::path::absolute(path).as_deref().unwrap_or(path).to_string_lossy())
}

/// Returns the command that runs a scenario file.
pub(crate) fn run_command(file: &Path, seed: u64, flags: &[String]) -> String {
    let flags: String = flags.iter().flat_map(|flag| [" ".to_owned(), shell_word(flag)]).collect();
    format!("{} run {} --seed {seed}{flags}", program(), path_word(file))
}
