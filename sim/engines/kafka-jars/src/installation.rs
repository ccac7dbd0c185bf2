//! Lists the jars of an installed Kafka.

use std::path::{Path, PathBuf};

use trial_sorted::{Sort, SortedSet};

use crate::{Jars, JarsError, numbers};

/// Homebrew keeps Apache's layout below `libexec`.
const FOLDERS: [&str; 6] =
    ["libs", "share/java/kafka", "libexec/libs", ".", "../libs", "../share/java/kafka"];
/// The jars that `kafka-run-class.sh` leaves out.
const UNUSED: [&str; 5] = ["-test.jar", "-sources.jar", "-src.jar", "-scaladoc.jar", "-javadoc.jar"];

pub fn find(home: &Path) -> Result<Jars, JarsError> {
    for folder in FOLDERS.iter().filter_map(|folder| home.join(folder).canonicalize().ok()) {
        let files = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
        let mut classpath: Vec<PathBuf> = files.filter(|file| is_used(&file.to_string_lossy())).collect();
        classpath.stable_sort();

        let releases: SortedSet<String> = classpath.iter().filter_map(|jar| release_of(jar)).collect();
        let mut releases = Vec::from_iter(releases);
        match releases.len() {
            0 => {}
            1 => return Ok(Jars { release: releases.remove(0), classpath }),
            _ => return Err(JarsError::MixedInstallation { folder, releases }),
        }
    }
    Err(JarsError::NoInstallation { home: home.to_owned() })
}

fn is_used(file: &str) -> bool {
    file.ends_with(".jar") && !UNUSED.iter().any(|end| file.ends_with(end))
}

fn release_of(jar: &Path) -> Option<String> {
    let (_scala, version) = jar.file_stem()?.to_str()?.strip_prefix("kafka_")?.split_once('-')?;
    let is_confluent = version.ends_with("-ccs") || version.ends_with("-ce");
    match numbers(version)[..] {
        // Confluent's patch numbers are unrelated to Apache's.
        [major @ (7..), minor, ..] if is_confluent => Some(format!("{}.{minor}.0", major - 4)),
        [6, minor @ 0..3, ..] if is_confluent => Some(format!("2.{}.0", minor + 6)),
        [5, minor, ..] if is_confluent => Some(format!("2.{minor}.0")),
        [major, minor, patch, ..] => Some(format!("{major}.{minor}.{patch}")),
        _ => None,
    }
}
