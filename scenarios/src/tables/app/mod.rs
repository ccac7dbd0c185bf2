//! The `[[app]]` table.

mod check;

use std::fmt;
use std::path::PathBuf;

use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use toml::{Spanned, Table};
use trial_sorted::SortedMap;

use crate::Scenario;
use crate::check::{Basis, Problems};

/// A user's own application, which `trial test` starts.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppEntry {
    /// The program and its arguments, or one string for `sh`. It runs in the folder of the scenario's file.
    #[serde(deserialize_with = "command")]
    pub command: Vec<String>,
    /// The number of processes. Their hosts are `app-0`, `app-1`, and so on. Defaults to 1.
    #[serde(default = "one")]
    pub instances: u32,
    /// The topic that it reads. Leave it out if it only produces.
    #[serde(rename = "in")]
    pub input_topic: Option<String>,
    /// The topics that it writes.
    #[serde(rename = "out", default)]
    pub output_topics: Vec<String>,
    /// Its promise: `exactly-once` (the default), `at-least-once` or `at-most-once`.
    pub promise: Option<AppPromise>,
    /// The number of partitions of those of its topics that have no `[[topic]]`. Defaults to 3.
    pub partitions: Option<u32>,
    /// A file with the input, relative to the scenario's file.
    pub input: Option<PathBuf>,
    /// The number of inputs to generate instead.
    pub records: Option<usize>,
    /// An Avro, Protobuf or JSON Schema file, relative to the scenario's file. Trial writes the input's values in it.
    pub schema: Option<PathBuf>,
    /// The Protobuf message of `schema`. Defaults to the file's first.
    pub message: Option<String>,
    /// Like `schema`, for the input's keys.
    pub key_schema: Option<PathBuf>,
    /// The JSON field that identifies a record. Defaults to `id`.
    pub id: Option<String>,
    /// Identifies records by their key instead.
    #[serde(default)]
    pub id_key: bool,
    /// Identifies records by this header instead.
    pub id_header: Option<String>,
    /// The part of its outputs that must equal a run without faults: `values` (the default), `ids`, `outputs`
    /// or `table`.
    pub compare: Option<AppComparison>,
    /// Also demands that the records of each key stay in order.
    #[serde(default)]
    pub ordered: bool,
    /// Also tries inputs that are sent twice.
    #[serde(default)]
    pub resend: bool,
    /// In place of `out`: a shell command that prints one line for each output, with its id first.
    pub result: Option<String>,
    /// A shell command that runs before each try.
    pub reset: Option<String>,
    /// More environment variables.
    #[serde(default)]
    pub env: SortedMap<String, String>,
}

/// The promise of an application.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AppPromise {
    /// Nothing is lost or written twice.
    #[default]
    ExactlyOnce,
    /// Nothing is lost.
    AtLeastOnce,
    /// Nothing is written twice.
    AtMostOnce,
}

/// The part of an application's outputs that must equal a run without faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AppComparison {
    /// The number of outputs for each input id, and their values.
    #[default]
    Values,
    /// Only the number of outputs for each input id.
    Ids,
    /// All outputs, by key and value, in any order.
    Outputs,
    /// The last value of each output key.
    Table,
}

impl AppPromise {
    /// The name in files and flags.
    pub fn name(self) -> &'static str {
        match self {
            AppPromise::ExactlyOnce => "exactly-once",
            AppPromise::AtLeastOnce => "at-least-once",
            AppPromise::AtMostOnce => "at-most-once",
        }
    }
}

impl AppComparison {
    /// The name in files and flags.
    pub fn name(self) -> &'static str {
        match self {
            AppComparison::Values => "values",
            AppComparison::Ids => "ids",
            AppComparison::Outputs => "outputs",
            AppComparison::Table => "table",
        }
    }
}

impl Default for AppEntry {
    fn default() -> AppEntry {
        AppEntry {
            command: Vec::new(),
            instances: one(),
            input_topic: None,
            output_topics: Vec::new(),
            promise: None,
            partitions: None,
            input: None,
            records: None,
            schema: None,
            message: None,
            key_schema: None,
            id: None,
            id_key: false,
            id_header: None,
            compare: None,
            ordered: false,
            resend: false,
            result: None,
            reset: None,
            env: SortedMap::new(),
        }
    }
}

impl AppEntry {
    /// The most instances that a user may ask for. A try may add one, so a file may have one more.
    pub const INSTANCES_MAX: u32 = 64;
    /// The default of `partitions`.
    pub const PARTITIONS: u32 = 3;
    /// The limit of `partitions`.
    pub const PARTITIONS_MAX: u32 = 10_000;
    /// The most inputs, since every try sends and records all of them.
    pub const RECORDS_MAX: usize = 20_000;

    /// The number of partitions of the topics that Trial creates for it.
    pub fn partitions(&self) -> u32 {
        self.partitions.unwrap_or(AppEntry::PARTITIONS)
    }

    /// Lists the topics that it reads and writes.
    pub fn topics(&self) -> impl Iterator<Item = &String> {
        self.input_topic.iter().chain(&self.output_topics)
    }

    /// Returns the fields that the rest of a scenario may refer to.
    pub(crate) fn outline(&self) -> Table {
        let mut table = Table::new();
        table.insert("command".to_owned(), self.command.clone().into());
        table.insert("instances".to_owned(), self.instances.into());
        table.extend(self.input_topic.clone().map(|topic| ("in".to_owned(), topic.into())));
        table.insert("out".to_owned(), self.output_topics.clone().into());
        table.insert("partitions".to_owned(), self.partitions().into());
        table
    }
}

fn one() -> u32 {
    1
}

fn command<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    struct Words;

    impl<'de> Visitor<'de> for Words {
        type Value = Vec<String>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list such as [\"python\", \"app.py\"], or a string")
        }

        fn visit_str<E>(self, script: &str) -> Result<Vec<String>, E> {
            let words = if script.trim().is_empty() { &[][..] } else { &["sh", "-c", script] };
            Ok(words.iter().map(|word| (*word).to_owned()).collect())
        }

        fn visit_seq<A: SeqAccess<'de>>(self, words: A) -> Result<Vec<String>, A::Error> {
            Vec::deserialize(SeqAccessDeserializer::new(words))
        }
    }

    deserializer.deserialize_any(Words)
}

/// Returns the name of the host of an application's instance.
pub fn app_host(instance: u32) -> String {
    format!("app-{instance}")
}

impl Scenario {
    /// The user's application, if the scenario has one.
    pub fn app(&self) -> Option<&AppEntry> {
        self.apps.first().map(Spanned::get_ref)
    }

    /// Lists the hosts of that application.
    pub fn app_hosts(&self) -> impl Iterator<Item = String> + use<> {
        // The checks ask for hosts even if the number is wrong.
        (0..self.app().map_or(0, |app| app.instances.min(AppEntry::INSTANCES_MAX + 1))).map(app_host)
    }

    /// Lists its topics with their numbers of partitions. A `[[topic]]` of the same name takes precedence.
    pub(crate) fn app_topics(&self) -> impl Iterator<Item = (String, u32)> {
        self.app().into_iter().flat_map(|app| app.topics().map(|topic| (topic.clone(), app.partitions())))
    }

    pub(crate) fn check_apps(&self, problems: &mut Problems) {
        problems.of_each(&self.apps, |index, app, problems| {
            if index > 0 {
                let what = "a scenario can have one [[app]]; for more processes of it, set `instances`";
                return problems.add("app", what.to_owned());
            }
            if app.command.first().is_none_or(|program| program.trim().is_empty()) {
                let what = "app: `command` is empty; write it as in [\"python\", \"app.py\"]";
                problems.add_based_on(Basis::OwnEntry, "command", what.to_owned());
            }
            problems.extend_about("app: ", app.mistakes(|key| format!("`{key}`")));
        });
    }

    /// Lets flags change the application, or describe one that the file lacks.
    pub(crate) fn amend_app(&mut self, amend: &dyn Fn(&mut AppEntry)) {
        if self.apps.is_empty() {
            self.apps.push(Spanned::new(0..0, AppEntry::default()));
        }
        amend(self.apps[0].get_mut());
    }
}

#[cfg(test)]
mod tests;
