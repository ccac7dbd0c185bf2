//! Lists the jars of an installed Kafka or a built checkout.

use std::path::{Path, PathBuf};

use trial_sorted::{Sort, SortedSet};
use trial_text::version::numbers;

use crate::{Jars, JarsError, Parts};

/// Homebrew keeps Apache's layout below `libexec`.
const FOLDERS: [&str; 6] =
    ["libs", "share/java/kafka", "libexec/libs", ".", "../libs", "../share/java/kafka"];
/// The jars that `kafka-run-class.sh` leaves out.
const UNUSED: [&str; 5] = ["-test.jar", "-sources.jar", "-src.jar", "-scaladoc.jar", "-javadoc.jar"];

/// The folder in which Gradle builds the broker.
const CORE: &str = "core/build";
/// Those with Connect and MirrorMaker. Gradle copies none of Connect's own jars.
const CONNECT: [&str; 8] = [
    "connect/api/build/libs",
    "connect/json/build/libs",
    "connect/transforms/build/libs",
    "connect/runtime/build/libs",
    "connect/mirror/build/libs",
    "connect/mirror-client/build/libs",
    "connect/runtime/build/dependant-libs",
    "connect/mirror/build/dependant-libs",
];

pub fn find(home: &Path, parts: Parts) -> Result<Jars, JarsError> {
    let installed = FOLDERS.iter().map(|folder| (home.join(folder), jars_in(&home.join(folder))));
    for (folder, classpath) in
        [(home.join(CORE).join("libs"), of_checkout(home, parts))].into_iter().chain(installed)
    {
        let releases: SortedSet<String> = classpath.iter().filter_map(|jar| release_of(jar)).collect();
        let mut releases = Vec::from_iter(releases);
        match releases.len() {
            0 => {}
            1 => return Ok(Jars { release: releases.remove(0), classpath }),
            _ => return Err(JarsError::MixedInstallation { folder, releases }),
        }
    }
    let home = home.to_owned();
    Err(if home.join("gradlew").exists() {
        JarsError::UnbuiltCheckout { home }
    } else {
        JarsError::NoInstallation { home }
    })
}

/// Gradle copies the modules that the broker needs beside its other dependencies, but only when it builds the broker. So
/// a module's own jar counts, which may be newer.
fn of_checkout(home: &Path, parts: Parts) -> Vec<PathBuf> {
    let copies =
        entries(&home.join(CORE)).into_iter().filter(|it| it.to_string_lossy().contains("dependant-libs"));
    let Some(copies) = copies.max_by_key(|it| it.metadata().and_then(|it| it.modified()).ok()) else {
        return Vec::new();
    };

    let modules = entries(home).into_iter().flat_map(|module| entries(&module).into_iter().chain([module]));
    let built = Vec::from_iter(modules.flat_map(|module| jars_in(&module.join("build/libs"))));
    let fresh =
        |copy: PathBuf| built.iter().find(|jar| jar.file_name() == copy.file_name()).cloned().unwrap_or(copy);

    let own = [CORE, "clients/build"].into_iter().flat_map(|module| jars_in(&home.join(module).join("libs")));
    let connect =
        CONNECT.into_iter().filter(|_| parts != Parts::Broker).flat_map(|it| jars_in(&home.join(it)));
    own.chain(jars_in(&copies).into_iter().chain(connect).map(fresh)).collect()
}

pub fn jars_in(folder: &Path) -> Vec<PathBuf> {
    entries(folder).into_iter().filter(|file| is_used(&file.to_string_lossy())).collect()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let listed = folder.canonicalize().and_then(std::fs::read_dir);
    let mut paths = Vec::from_iter(listed.into_iter().flatten().flatten().map(|entry| entry.path()));
    paths.stable_sort();
    paths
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
