//! Errors that each print as one line with the cause and a fix.

use std::io;
use std::path::PathBuf;

use crate::java::NEEDED;

const OR_INSTALLATION: &str = "or name a Kafka installation with --kafka-home";
const SETTINGS: &str = "~/.m2/settings.xml";

/// The reason that Java or Kafka's jars are unavailable. It never holds a secret.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message describes its variant")]
pub enum JarsError {
    #[error(
        "real brokers need Java {NEEDED} or later, and there is no java in PATH; install it (a JRE is enough), or set JAVA_HOME"
    )]
    NoJava,
    #[error(
        "JAVA_HOME is {home}, which has no bin/java; set it to the folder of Java {NEEDED} or later, or unset it"
    )]
    JavaHome { home: PathBuf },
    #[error("`{path} -version` failed ({why}); install Java {NEEDED} or later, and set JAVA_HOME to it")]
    BrokenJava { path: PathBuf, why: String },
    #[error(
        "real brokers need Java {NEEDED} or later, but {path} is Java {found}; install a newer one, and set JAVA_HOME to it"
    )]
    OldJava { path: PathBuf, found: u32 },
    #[error(
        "found no kafka_2.13-VERSION.jar in {home}; name the folder of an unpacked binary release of Kafka, or of a built checkout"
    )]
    NoInstallation { home: PathBuf },
    #[error("{home} is a checkout that has not been built; run `./gradlew jar` there")]
    UnbuiltCheckout { home: PathBuf },
    #[error("the patch {path} {why}")]
    Patch { path: PathBuf, why: &'static str },
    #[error("{folder} has the jars of several Kafka releases ({}); unpack one release into an empty folder", releases.join(", "))]
    MixedInstallation { folder: PathBuf, releases: Vec<String> },
    #[error("{release:?} is not a Kafka release; write it like 4.1.1")]
    InvalidRelease { release: String },
    #[error("there is no Kafka {release} at {repository}; choose another release, such as {}", near.join(", "))]
    UnknownRelease { release: String, repository: String, near: Vec<String> },
    #[error("{url} does not exist; check the release and any mirror in {SETTINGS}, {OR_INSTALLATION}")]
    Missing { url: String },
    #[error(
        "Kafka's jars are not in the cache, and Trial cannot download {why}. Check the network and any mirror or proxy in {SETTINGS}, {OR_INSTALLATION}"
    )]
    Download { why: String },
    #[error(
        "the cache has no intact {file}, and {SETTINGS} forbids downloads; remove <offline> there, {OR_INSTALLATION}"
    )]
    Offline { file: String },
    #[error(
        "{url} denied access (status {status}); check the login of the <server> with the id {server:?} in {SETTINGS}"
    )]
    Denied { url: String, status: u16, server: String },
    #[error(
        "{url} stays busy (status {status}); try again later, set a mirror in {SETTINGS}, {OR_INSTALLATION}"
    )]
    Busy { url: String, status: u16 },
    #[error("{url} does not match its checksum; try again, and check any mirror or proxy in {SETTINGS}")]
    Checksum { url: String },
    #[error("{path}: {why}")]
    Settings { path: PathBuf, why: String },
    #[error("cannot resolve {artifact:?}: {why}; choose another release, {OR_INSTALLATION}")]
    Pom { artifact: String, why: String },
    #[error("there is no home folder for the cache of Kafka's jars; set TRIAL_CACHE to a folder")]
    NoCache,
    #[error("cannot write {path}: {error}; set TRIAL_CACHE to a writable folder with free space")]
    Cache { path: PathBuf, error: io::Error },
}
