//! Finds Java and the jars that real Apache Kafka brokers need.
//!
//! `settings` reads the user's Maven settings, `repository` downloads and checks files, `pom` resolves
//! dependencies, and `release` remembers the result, so that the next run needs none of the three.
//!
//! Architecture invariant: files are only written below the cache folder, and each appears by a rename. Two
//! processes therefore need no lock.

mod archive;
mod busy;
mod error;
mod installation;
mod java;
mod patch;
mod pom;
mod release;
mod repository;
mod settings;
#[cfg(test)]
mod tests;
mod xml;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use trial_text::version::numbers;

pub use archive::CachedArchive;
pub use error::JarsError;
pub use java::Java;

/// The jars that `kafka.Kafka` and `kafka.tools.StorageTool` need.
#[derive(Clone, Debug)]
pub struct Jars {
    /// The Apache Kafka release, such as `4.1.1`.
    pub release: String,
    /// Absolute paths of jar files, in a stable order.
    pub classpath: Vec<PathBuf>,
}

/// The programs whose jars are wanted. An installation always has all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parts {
    /// The broker.
    Broker,
    /// Also Connect.
    WithConnect,
    /// Also Connect and MirrorMaker.
    WithMirror,
}

impl Jars {
    /// Takes a release from the cache, or downloads it. `progress` gets a line before each slow step.
    ///
    /// As in Apache's packages, 3.x logs with reload4j (Log4j 1), and 4.x with Log4j 2.
    pub fn of_release(
        release: &str,
        parts: Parts,
        progress: &mut dyn FnMut(&str),
    ) -> Result<Jars, JarsError> {
        release::find(release, parts, &variable, progress)
    }

    /// Lists the jars of an unpacked Apache Kafka or Confluent Platform. `home` may also be its `bin` folder, or
    /// the folder with the jars, or a built checkout.
    pub fn of_installation(home: &Path, parts: Parts) -> Result<Jars, JarsError> {
        installation::find(home, parts)
    }

    /// Puts a jar, or those in a folder, before all others.
    pub fn put_first(&mut self, path: &Path) -> Result<(), JarsError> {
        self.classpath.splice(..0, patch::find(path, &self.classpath)?);
        Ok(())
    }

    /// Reads all jars, and returns a checksum of their content.
    pub fn checksum(&self) -> u32 {
        self.classpath.iter().flat_map(std::fs::read).fold(0, |crc, jar| crc32c::crc32c_append(crc, &jar))
    }
}

/// Finds Java in `JAVA_HOME`, or else in `PATH`, and checks its version.
pub fn java() -> Result<Java, JarsError> {
    java::find(&variable)
}

/// Looks up an environment variable.
type Environment<'a> = &'a dyn Fn(&str) -> Option<OsString>;

fn variable(name: &str) -> Option<OsString> {
    let value = if name == "HOME" { std::env::home_dir().map(Into::into) } else { std::env::var_os(name) };
    value.filter(|value| !value.is_empty())
}

fn is_before_kafka_4(release: &str) -> bool {
    matches!(numbers(release)[..], [0..4, ..])
}
