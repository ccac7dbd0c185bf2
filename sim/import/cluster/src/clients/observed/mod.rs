//! The description of a client that was seen to run, and the file in which a team keeps such descriptions.
//!
//! ```text
//! project: the code that built a client, and whether that is the application's or a test's
//! logs: the clients that dumped their settings in production
//!    -> Observed
//!    -> merge, weigh, digest: in place of what the files and the code only suggest
//! ```
//!
//! Architecture invariant: only the settings in [`SETTINGS`] are ever reported or stored, so no secret is.

mod digest;
pub(super) mod logs;
mod merge;
mod project;
mod weigh;

use std::path::Path;

use serde::{Deserialize, Serialize};
use trial_client::properties::ClientKind;
use trial_import_inputs::files::{self, shown};
use trial_sorted::{SortedMap, SortedSet};

use super::client::{ACKS, is_safety, plain_value};
use super::libraries::without_topic_prefix;
use crate::{ImportError, Place};

pub(super) use self::merge::Evidence;
pub use self::project::{Built, Project};
pub use super::libraries::Library;

/// The name under which an import finds the description in a repository.
pub const FILE_NAME: &str = "trial-clients.toml";
/// The settings that are observed.
pub const SETTINGS: [&str; 23] = [
    "acks",
    "auto.commit.interval.ms",
    "auto.offset.reset",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.auto.offset.store",
    "enable.idempotence",
    "group.id",
    "group.protocol",
    "heartbeat.interval.ms",
    "isolation.level",
    "linger.ms",
    "max.in.flight.requests.per.connection",
    "max.poll.interval.ms",
    "max.poll.records",
    "message.send.max.retries",
    "message.timeout.ms",
    "request.required.acks",
    "request.timeout.ms",
    "retries",
    "session.timeout.ms",
    "transaction.timeout.ms",
    "transactional.id",
];
const FORMAT: u32 = 1;
const HEAD: &str = "# The clients that this project's tests have shown. `trial campaign . -- COMMAND` writes this file.\n\
                    # With it at the top of the repository, `trial campaign .` needs no run of the tests.\n";

/// A producer or consumer of the application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Observed {
    /// Which of the two it is.
    pub kind: Role,
    /// Its library.
    pub library: Library,
    /// The evidence that it is the application's.
    pub owner: Owner,
    /// The application's lines through which it was built, the innermost first. Paths start at the repository.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub built_at: Vec<Place>,
    /// The file with the listener that a framework built it for.
    pub listener: Option<String>,
    /// The folder in which its process ran.
    pub folder: Option<String>,
    /// The topics that it wrote or read.
    pub topics: SortedSet<String>,
    /// A consumer's group.
    pub group: Option<String>,
    /// True for a producer with transactions, and for a consumer whose offsets are committed in one.
    #[serde(skip_serializing_if = "is_false")]
    pub transactional: bool,
    /// True if its settings start from Spring Boot's. Those are left out here, since production's files have them.
    #[serde(skip_serializing_if = "is_false")]
    pub from_spring_boot: bool,
    /// True if a test called the code that built it, and so may have chosen its settings.
    #[serde(skip_serializing_if = "is_false")]
    pub called_by_test: bool,
    /// The settings that it was given, as opposed to defaults. `None` if only its requests were seen.
    pub given: Option<SortedSet<String>>,
    /// The settings to which some test gives the same value.
    #[serde(skip_serializing_if = "SortedSet::is_empty")]
    pub also_in_tests: SortedSet<String>,
    /// A hash of the code and the lines that may decide its settings. Empty until an import has read those.
    pub digest: String,
    /// The values in force.
    pub settings: SortedMap<String, String>,
    /// The dump, if it comes from production's log.
    #[serde(skip)]
    pub log: Option<Place>,
}

/// The two kinds of client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// It writes.
    #[default]
    Producer,
    /// It reads.
    Consumer,
}

/// The evidence that a client is the application's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Owner {
    /// The application or its framework built it.
    #[default]
    Application,
    /// A library built it for a test. It counts only if the application's files or code have such a client.
    Library,
    /// Only its requests were seen, and the tests build such clients too.
    Unknown,
}

#[derive(Serialize, Deserialize)]
struct DescriptionFile {
    format: u32,
    #[serde(default)]
    client: Vec<Observed>,
}

fn is_false(value: &bool) -> bool {
    !value
}

impl Role {
    pub(crate) fn kind(self) -> ClientKind {
        if self == Role::Producer { ClientKind::Producer } else { ClientKind::Consumer }
    }
}

impl Observed {
    /// Takes a setting under any of the names in [`SETTINGS`], and ignores all others.
    pub fn set(&mut self, name: &str, value: &str) {
        let name = own_name(name);
        match name {
            _ if !SETTINGS.contains(&name) || ["", "null"].contains(&value) => {}
            "group.id" => self.group = Some(value.to_owned()),
            "transactional.id" => self.transactional = true,
            _ => {
                _ = self
                    .settings
                    .insert(name.to_owned(), plain_value(name, value).unwrap_or(value).to_owned())
            }
        }
    }

    /// Takes a setting that its requests have in so many words. With Spring Boot, production's files tell it.
    pub fn observe(&mut self, name: &str, value: &str) {
        if self.from_spring_boot {
            return;
        }

        self.set(name, value);
        // KafkaJS takes it with each send, which its adapter does not watch.
        if self.library == Library::Kafkajs && name == ACKS && self.settings[name] != "all" {
            self.given.iter_mut().for_each(|given| _ = given.insert(name.to_owned()));
        }
    }

    /// Takes a setting that its requests show, unless the client or production's files tell it.
    pub fn infer(&mut self, name: &str, value: &str) {
        if !self.settings.contains_key(name) {
            self.observe(name, value);
        }
    }
}

/// Returns one name for a setting that librdkafka knows by two.
fn own_name(name: &str) -> &str {
    match without_topic_prefix(name) {
        "request.required.acks" => "acks",
        "message.send.max.retries" => "retries",
        "message.timeout.ms" => "delivery.timeout.ms",
        name => name,
    }
}

/// Reads a description.
pub(super) fn read(path: &Path) -> Result<Vec<Observed>, ImportError> {
    let again = "write it again with `trial campaign . -- COMMAND`";
    let text = files::read(path)?;
    let mut file: DescriptionFile = toml::from_str(&text).map_err(|error| {
        let line = error.span().map_or(1, |span| text[..span.start].matches('\n').count() + 1);
        ImportError::new(Place::new(&shown(path), line), format!("{}; mend it, or {again}", error.message()))
    })?;
    if file.format != FORMAT {
        return Err(ImportError::new(
            shown(path),
            format!("has format {}, and this Trial reads {FORMAT}; {again}", file.format),
        ));
    }

    let mut settings = file.client.iter_mut().flat_map(|it| it.settings.iter_mut());
    let unknown = settings.find_map(|(name, value)| match plain_value(name, value) {
        Some(plain) => {
            plain.clone_into(value);
            None
        }
        None => (is_safety(name) || !SETTINGS.contains(&name.as_str())).then(|| name.clone()),
    });
    match unknown {
        Some(name) => Err(ImportError::new(
            shown(path),
            format!("Trial does not know {name}, or its value; mend it, or {again}"),
        )),
        None => Ok(file.client),
    }
}

/// Returns the text of a description.
pub(super) fn written(clients: Vec<Observed>) -> String {
    let text = toml::to_string(&DescriptionFile { format: FORMAT, client: clients });
    format!("{HEAD}{}", text.expect("a description has only plain values"))
}
