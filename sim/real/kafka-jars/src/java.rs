//! Finds Java as Kafka's own scripts do, and checks its version.

use std::env::{consts::EXE_SUFFIX, split_paths};
use std::path::{Path, PathBuf, absolute};
use std::process::Command;

use trial_text::version::numbers;

use crate::{Environment, JarsError};

/// Kafka 4 needs this version. So does the library that holds a broker's clock, which an older JVM would get around.
pub const NEEDED: u32 = 17;

const OWN_FILES: [&str; 5] =
    ["-Dlog4j.configuration", "-Dlog4j2.configuration", "-javaagent", "-agent", "-Xlog"];

/// A JDK, as this environment starts it.
#[derive(Clone, Debug, Default)]
pub struct Java {
    /// The program.
    pub path: PathBuf,
    /// A version such as `17.0.15`.
    pub version: String,
    /// The vendor's name for it, such as `17.0.15+6-LTS`.
    pub build: String,
    /// A checksum of the variables that add options. It is too short to give away a password in them.
    pub options: u16,
    /// True if those options set up logging or an agent. Either can open files in the folder where the JVM starts.
    pub opens_own_files: bool,
}

pub fn find(environment: Environment) -> Result<Java, JarsError> {
    let java_in = |folder: PathBuf| {
        absolute(folder.join(format!("java{EXE_SUFFIX}"))).ok().filter(|path| path.is_file())
    };
    let path = match environment("JAVA_HOME").map(PathBuf::from) {
        Some(home) => java_in(home.join("bin")).ok_or(JarsError::JavaHome { home })?,
        None => environment("PATH")
            .and_then(|path| split_paths(&path).find_map(java_in))
            .ok_or(JarsError::NoJava)?,
    };

    let java =
        describe(&path, environment).map_err(|why| JarsError::BrokenJava { path: path.clone(), why })?;
    match major(&java.version) {
        NEEDED.. => Ok(java),
        found => Err(JarsError::OldJava { path, found }),
    }
}

fn major(version: &str) -> u32 {
    match numbers(version)[..] {
        [1, major, ..] | [major, ..] => major,
        [] => 0,
    }
}

fn describe(java: &Path, environment: Environment) -> Result<Java, String> {
    tracing::debug!("running {} -version", java.display());
    let output = Command::new(java).arg("-version").output().map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    // Java repeats JAVA_TOOL_OPTIONS and similar variables, which may hold passwords.
    let mut lines = text.lines().filter(|line| !line.contains("Picked up "));

    let version = lines.clone().find_map(|line| line.split(" version \"").nth(1)?.split('"').next());
    let Some(version) = version.filter(|version| major(version) > 0) else {
        return Err(lines.next().unwrap_or("it printed nothing").to_owned());
    };

    let build = lines.find_map(|line| line.split("(build ").nth(1)?.split([',', ')']).next());
    let options = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"]
        .map(|name| environment(name).unwrap_or_default());
    Ok(Java {
        path: java.to_owned(),
        version: version.to_owned(),
        build: build.unwrap_or(version).to_owned(),
        options: options.iter().fold(0, |crc, it| crc32c::crc32c_append(crc, it.as_encoded_bytes())) as u16,
        opens_own_files: options.iter().any(|it| opens_own_files(&it.to_string_lossy())),
    })
}

fn opens_own_files(options: &str) -> bool {
    OWN_FILES.iter().any(|flag| options.contains(flag))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_logging_and_agents_open_their_own_files() {
        let opening = [
            "-Xmx1g -Dlog4j2.configurationFile=log.xml",
            "-Dlog4j.configuration=file:log.properties",
            "-javaagent:jmx.jar=7071",
            "-agentlib:jdwp",
            "-Xlog:gc:gc.log",
        ];
        for options in opening {
            assert!(opens_own_files(options), "{options}");
        }
        for options in ["", "-Xmx1g -Dhttp.agent=trial", "-Dlog4j2.formatMsgNoLookups=true"] {
            assert!(!opens_own_files(options), "{options}");
        }
    }
}
