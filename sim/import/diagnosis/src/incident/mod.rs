//! Reads what someone with an incident has: a pasted error, logs, and whatever configs there are.
//!
//! ```text
//! inputs: texts and config files
//!    -> texts: errors, facts, and pasted settings (pairs, settings)
//!    -> configs: what the importer's readers find in the config files
//!    -> merge: one incident
//! ```
//!
//! Architecture invariant: no line of the input comes out. Only the names of topics and groups, and the settings that
//! Trial acts on, do.

mod configs;
mod facts;
mod inputs;
mod merge;
mod pairs;
mod settings;
mod texts;

use std::path::PathBuf;

use trial_import::{ImportError, ImportOptions};
use trial_node::KafkaVersion;
use trial_sorted::{SortedMap, SortedSet};

pub use trial_import_logs::family::ClientFamily;
pub use trial_import_logs::table::{KnownError, known_errors};

/// The inputs of a search for causes.
#[derive(Clone, Debug, Default)]
pub struct IncidentSources {
    /// Files and folders. `-` stands for standard input.
    pub paths: Vec<PathBuf>,
    /// Texts from the command line.
    pub texts: Vec<String>,
}

/// The facts that the inputs give.
#[derive(Clone, Debug, Default)]
pub struct Incident {
    /// The errors, in the order in which each first comes.
    pub errors: Vec<SeenError>,
    /// Those of the phrases that were asked for which occur in a log or a message, in any letter case.
    pub phrases: SortedSet<String>,
    /// The library of the client that logged the errors.
    pub family: Option<ClientFamily>,
    /// The brokers' release.
    pub kafka: Option<KafkaVersion>,
    /// The number of brokers, if the inputs fix it.
    pub brokers: Option<u32>,
    /// The brokers' settings.
    pub broker: KnownSettings,
    /// The settings of the topic that the errors are about, with `partitions` and `replication.factor`.
    pub topic: KnownSettings,
    /// The settings of the producer that the errors are about.
    pub producer: KnownSettings,
    /// The settings of the consumer that the errors are about.
    pub consumer: KnownSettings,
    /// Those of the notes that name an input which could not be read.
    pub unread: Vec<String>,
    /// Inputs that could not be read, and settings that were left out, with reasons.
    pub notes: Vec<String>,
}

/// An error that the inputs have.
#[derive(Clone, Debug)]
pub struct SeenError {
    /// Its kind.
    pub known: &'static KnownError,
    /// The number of entries that have it.
    pub times: u64,
    /// The first group that they name.
    pub group: Option<String>,
    /// The first topic that they name. It can be an internal one.
    pub topic: Option<String>,
}

/// The settings of one part, under Java's names.
#[derive(Clone, Debug, Default)]
pub struct KnownSettings {
    /// The values that the inputs state.
    pub given: SortedMap<String, String>,
    /// The defaults of the client's library, where they differ from Java's.
    pub defaults: SortedMap<String, String>,
    /// True if the inputs have the part's whole config, so that every other setting has its default.
    pub is_whole: bool,
}

impl Incident {
    /// Reads the inputs, and looks for `phrases` in those that are no config files.
    ///
    /// # Errors
    /// [`ImportError`] if a path cannot be read. Inputs without any error are no error.
    pub fn read(
        sources: &IncidentSources,
        phrases: &[&str],
        options: &ImportOptions,
    ) -> Result<Incident, ImportError> {
        let mut inputs = inputs::Inputs::read(sources, phrases)?;
        let files = configs::ConfigFiles::read(&mut inputs, options);
        Ok(merge::incident(inputs, files))
    }
}
