//! Collects the jars of a release in the cache.
//!
//! A release's index has a checksum of all its jars in the first line, and then their paths. If anything differs,
//! the release is resolved again, which downloads only the damaged files.

use std::fs;
use std::path::{Path, PathBuf, absolute};
use std::sync::mpsc;

use trial_sorted::Sort;
use trial_text::version::numbers;

use crate::pom::{Artifact, closure, is_plain};
use crate::repository::{Repository, in_parallel, write};
use crate::settings::Settings;
use crate::xml::Element;
use crate::{Environment, Jars, JarsError, Parts, is_before_kafka_4};

const KAFKA: &str = "org.apache.kafka:kafka_2.13";
const RELEASES: &str = "org/apache/kafka/kafka_2.13/maven-metadata.xml";
const LOG4J_VERSION: &str = "2.25.3";
const RELOAD4J_VERSION: &str = "1.2.25";

pub fn find(
    release: &str,
    parts: Parts,
    environment: Environment,
    progress: &mut dyn FnMut(&str),
) -> Result<Jars, JarsError> {
    if !is_plain(release) || numbers(release).is_empty() {
        return Err(JarsError::InvalidRelease { release: release.to_owned() });
    }
    let cache = cache_folder(environment).ok_or(JarsError::NoCache)?.join("jars");
    let suffix = further_artifact(parts).map(|name| format!("-{name}")).unwrap_or_default();
    let index = cache.join(format!("kafka-{release}{suffix}.index"));

    tracing::debug!("looking for the jars of Kafka {release} in {}", cache.display());
    let files = match read_index(&index, &cache) {
        Some(files) => files,
        None => {
            let settings = Settings::read(environment)?;
            let (sender, lines) = mpsc::channel();
            let repository = Repository::new(cache.clone(), settings, sender);
            let files = std::thread::scope(|scope| {
                let fetching = scope.spawn(move || fetch(&repository, release, parts));
                lines.iter().for_each(|line| progress(&line));
                fetching.join().expect("a download does not panic")
            })?;

            let checksum = checksum(&cache, &files).unwrap_or_default();
            write(&index, format!("{checksum}\n{}\n", files.join("\n")).as_bytes())?;
            files
        }
    };
    Ok(Jars { release: release.to_owned(), classpath: files.iter().map(|file| cache.join(file)).collect() })
}

pub fn cache_folder(environment: Environment) -> Option<PathBuf> {
    let below = |variable, folder| Some(Path::new(&environment(variable)?).join(folder));
    let usual = below("XDG_CACHE_HOME", "trial").or_else(|| below("HOME", ".cache/trial"));
    absolute(below("TRIAL_CACHE", "").or(usual)?).ok()
}

fn read_index(index: &Path, cache: &Path) -> Option<Vec<String>> {
    let text = fs::read_to_string(index).ok()?;
    let (expected, files) = text.split_once('\n')?;
    let files: Vec<String> = files.lines().map(str::to_owned).collect();
    (expected.parse() == Ok(checksum(cache, &files)?)).then_some(files)
}

/// Uses CRC-32C, which is fast enough for every run.
fn checksum(cache: &Path, files: &[String]) -> Option<u32> {
    files.iter().try_fold(0, |crc, file| Some(crc32c::crc32c_append(crc, &fs::read(cache.join(file)).ok()?)))
}

fn fetch(repository: &Repository, release: &str, parts: Parts) -> Result<Vec<String>, JarsError> {
    let kafka = Artifact::new(KAFKA, release);
    repository.fetch(&kafka.file("pom")?).map_err(|error| match error {
        JarsError::Missing { .. } => unknown_release(repository, release).unwrap_or(error),
        _ => error,
    })?;

    repository.tell(format!("resolving the dependencies of Kafka {release}"));
    let further =
        further_artifact(parts).map(|name| Artifact::new(&format!("org.apache.kafka:{name}"), release));
    let mut artifacts = closure(repository, [kafka].into_iter().chain(further).collect())?;
    for backend in logging(release, &artifacts) {
        if !artifacts.iter().any(|artifact| artifact.name == backend.name) {
            artifacts.push(backend);
        }
    }
    let files = artifacts.iter().map(|artifact| artifact.file("jar")).collect::<Result<Vec<_>, _>>()?;

    repository.tell(format!("collecting {} jars in {}", files.len(), repository.cache.display()));
    in_parallel(&files, |file| repository.fetch(file).map(drop))?;
    Ok(files)
}

fn further_artifact(parts: Parts) -> Option<&'static str> {
    match parts {
        Parts::Broker => None,
        Parts::WithConnect => Some("connect-runtime"),
        Parts::WithMirror => Some("connect-mirror"),
    }
}

/// Lists the logging backend, which Kafka's POMs leave out.
fn logging(release: &str, artifacts: &[Artifact]) -> Vec<Artifact> {
    let version_of =
        |name| artifacts.iter().find(|artifact| artifact.name == name).map(|artifact| &*artifact.version);
    let Some(slf4j) = version_of("org.slf4j:slf4j-api") else { return Vec::new() };
    if is_before_kafka_4(release) {
        let binding = Artifact::new("org.slf4j:slf4j-reload4j", slf4j);
        return vec![binding, Artifact::new("ch.qos.reload4j:reload4j", RELOAD4J_VERSION)];
    }

    let version = version_of("org.apache.logging.log4j:log4j-api").unwrap_or(LOG4J_VERSION);
    let binding = if slf4j.starts_with("1.") { "slf4j-impl" } else { "slf4j2-impl" };
    ["api", "core", binding]
        .map(|part| Artifact::new(&format!("org.apache.logging.log4j:log4j-{part}"), version))
        .into()
}

/// Returns `None` if the repository has no list of releases, or lists this one.
fn unknown_release(repository: &Repository, release: &str) -> Option<JarsError> {
    let found = repository
        .ask_each(RELEASES, |remote| Ok((remote.url.to_string(), repository.download(remote, RELEASES)?)));
    let (url, metadata) = found.ok()?;
    let metadata = Element::parse(&metadata).ok()?;
    let listed = metadata.all("versioning/versions/version").into_iter().map(|version| version.text.trim());
    let mut listed: Vec<&str> = listed.filter(|version| is_plain(version)).collect();
    if listed.is_empty() || listed.contains(&release) {
        return None;
    }

    listed.stable_sort_by_key(|version| numbers(version));
    let place = listed.partition_point(|version| numbers(version) < numbers(release));
    let near = listed.into_iter().take(place + 3).skip(place.saturating_sub(2)).map(str::to_owned).collect();
    Some(JarsError::UnknownRelease { release: release.to_owned(), repository: url, near })
}
