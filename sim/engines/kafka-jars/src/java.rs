//! Finds Java as Kafka's own scripts do, and checks its version.

use std::env::{consts::EXE_SUFFIX, split_paths};
use std::path::{Path, PathBuf, absolute};
use std::process::Command;

use crate::{Environment, JarsError, numbers};

/// Kafka 4 needs this version. So does the library that holds a broker's clock, which an older JVM would get around.
pub const NEEDED: u32 = 17;

pub fn find(environment: Environment) -> Result<PathBuf, JarsError> {
    let java_in = |folder: PathBuf| {
        absolute(folder.join(format!("java{EXE_SUFFIX}"))).ok().filter(|path| path.is_file())
    };
    let path = match environment("JAVA_HOME").map(PathBuf::from) {
        Some(home) => java_in(home.join("bin")).ok_or(JarsError::JavaHome { home })?,
        None => environment("PATH")
            .and_then(|path| split_paths(&path).find_map(java_in))
            .ok_or(JarsError::NoJava)?,
    };

    match version(&path).map(|version| major(&version)) {
        Ok(found) if found >= NEEDED => Ok(path),
        Ok(found) => Err(JarsError::OldJava { path, found }),
        Err(why) => Err(JarsError::BrokenJava { path, why }),
    }
}

fn major(version: &str) -> u32 {
    match numbers(version)[..] {
        [1, major, ..] | [major, ..] => major,
        [] => 0,
    }
}

/// Returns a version such as `17.0.15`.
pub fn version(java: &Path) -> Result<String, String> {
    tracing::debug!("running {} -version", java.display());
    let output = Command::new(java).arg("-version").output().map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    // Java repeats JAVA_TOOL_OPTIONS and similar variables, which may hold passwords.
    let mut lines = text.lines().filter(|line| !line.contains("Picked up "));

    let version = lines.clone().find_map(|line| line.split(" version \"").nth(1)?.split('"').next());
    match version.filter(|version| major(version) > 0) {
        Some(version) => Ok(version.to_owned()),
        None => Err(lines.next().unwrap_or("it printed nothing").to_owned()),
    }
}
