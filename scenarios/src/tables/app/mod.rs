//! The `[[app]]` table.
//!
//! To add a setting of `trial test`, extend `AppEntry` and `join.rs`, and then `args.rs`, `amend.rs` and `repeat.rs` in
//! `sim/cli/src/test`.

mod check;
mod join;

use std::fmt;
use std::path::PathBuf;

use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use toml::{Spanned, Table};
use trial_node::{Comparison, Promise, Span};
use trial_run_record::ReservationKind;
use trial_sorted::SortedMap;
use trial_text::{dashed, quantity};

use crate::Scenario;
use crate::check::{Basis, Problems};

/// Your own application, which `trial test` starts.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AppEntry {
    /// The program and its arguments, or one string for `sh`. It runs in the folder of the scenario's file.
    #[serde(deserialize_with = "command")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub command: Vec<String>,
    /// Its name in the results. Defaults to that of its script, jar or program.
    pub name: Option<String>,
    /// The number of processes. Their hosts are `app-0`, `app-1`, and so on, through all `[[app]]`. Defaults to `1`.
    pub instances: Option<u32>,
    /// Marks a stand-in for a service that the others call. No test case targets it.
    #[serde(default)]
    pub mock: bool,
    /// The topics that it reads, each as a name or as a table. Leave it out if it only produces.
    #[serde(rename = "in", default)]
    pub streams: Vec<AppInput>,
    /// Like `in`, for topics that are filled before the application starts.
    #[serde(rename = "table", default)]
    pub tables: Vec<AppInput>,
    /// In place of `in`: the path or URL to which each input is posted. A method may come first.
    pub http: Option<String>,
    /// The headers of the `http` requests.
    #[serde(rename = "header", default)]
    pub headers: SortedMap<String, String>,
    /// In place of `in`: a shell command that gets one input on stdin, and exits with 0 if it was accepted.
    pub send: Option<String>,
    /// More topics that must exist, such as those for retries.
    #[serde(rename = "topic", default)]
    pub other_topics: Vec<String>,
    /// The topics that it writes.
    #[serde(rename = "out", default)]
    pub output_topics: Vec<String>,
    /// Its promise: `exactly-once`, `at-least-once` or `at-most-once`. Defaults to `"exactly-once"`.
    pub promise: Option<Promise>,
    /// The number of partitions for each of its topics that has no `[[topic]]`. Defaults to `3`.
    pub partitions: Option<u32>,
    /// A file with the input, relative to the scenario's file.
    pub input: Option<PathBuf>,
    /// The number of inputs to generate, instead of `input`. Defaults to `120`.
    pub records: Option<usize>,
    /// An Avro, Protobuf or JSON Schema file, relative to the scenario's file. Trial writes the input's values in it.
    pub schema: Option<PathBuf>,
    /// The Protobuf message of `schema`. Defaults to the file's first.
    pub message: Option<String>,
    /// Like `schema`, for the input's keys.
    pub key_schema: Option<PathBuf>,
    /// The JSON field that identifies a record. Defaults to `"id"`.
    pub id: Option<String>,
    /// The field that holds the id in inputs, if it differs from that in outputs.
    pub in_id: Option<String>,
    /// Identifies records by their key, instead of `id`.
    #[serde(default)]
    pub id_key: bool,
    /// Identifies records by this header, instead of `id`.
    pub id_header: Option<String>,
    /// The part of its outputs that must equal a run without faults: `values`, `ids`, `outputs` or `table`.
    /// Defaults to `"values"`.
    pub compare: Option<Comparison>,
    /// Also demands that the records of each key stay in order.
    #[serde(default)]
    pub ordered: bool,
    /// Also tries inputs that are sent twice.
    #[serde(default)]
    pub resend: bool,
    /// A shell command that prints one line for each output that is not in Kafka, with its id first.
    pub result: Option<String>,
    /// A shell command that runs before each test case.
    pub reset: Option<String>,
    /// A shell command that runs after each test case, such as one that drops its database.
    pub cleanup: Option<String>,
    /// The URL of its PostgreSQL, MySQL or MariaDB database. Trial puts a proxy before it, and lets it fail.
    pub database: Option<String>,
    /// The URLs of HTTP services and further databases that should fail, each under the variable that gets its proxy's URL.
    #[serde(default)]
    pub proxy: SortedMap<String, String>,
    /// More environment variables.
    #[serde(default)]
    pub env: SortedMap<String, String>,
    /// Config files with placeholders such as `{bootstrap}`, relative to the scenario's file. Where the command names one, it gets
    /// a filled copy.
    #[serde(rename = "template", default)]
    pub templates: Vec<PathBuf>,
    /// Runs it in a new folder for each test case.
    #[serde(default)]
    pub own_folder: bool,
    /// The real time for which it may wait while it starts. Defaults to `"2m"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub start_timeout: Option<Span>,
    /// The longest time for which it holds a record back, as for a retry. Defaults to 65 min in a topic, and else to 6 min.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub max_delay: Option<Span>,
    /// The short downtime after a kill. Defaults to `"5s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub min_downtime: Option<Span>,
    /// The limit of the long downtime after a kill, and of pauses. By default, they outlast its session and
    /// its transactions.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub max_downtime: Option<Span>,
    /// The longest time for which it may leave work waiting while nothing hinders it. By default, that is the time to recover of the
    /// scenario's `promise`, or else what the fault, its timeouts and a refresh of its metadata explain.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub max_stall: Option<Span>,
    /// The real time that the test should take. What the default test cases leave of it goes to a search with combined faults.
    #[serde(rename = "for", default, with = "quantity::OptionalSpanText")]
    pub search_for: Option<Span>,
    /// The only test cases to run.
    #[serde(default)]
    pub only: Vec<String>,
    /// The test cases to leave out.
    #[serde(default)]
    pub skip: Vec<String>,
    /// The number of test cases at once. By default it follows from the cores and the application.
    pub jobs: Option<usize>,
    /// The most times that its clock may run faster than real time. Defaults to `100`.
    pub speed: Option<u32>,
    /// Stops at the first failure.
    #[serde(default)]
    pub fail_fast: bool,
    /// The kinds of gap that a pass may have, such as `"not-hit"`. An inconclusive verdict names its kind.
    #[serde(default, deserialize_with = "allowed_kinds")]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub allow: Vec<ReservationKind>,
    /// Accepts no pass with a warning that `allow` does not name.
    #[serde(default)]
    pub strict: bool,
    /// The report folder, relative to the scenario's file. By default it is `trial-report/NAME-test`.
    pub report: Option<PathBuf>,
    /// A file for the results as JUnit XML, relative to the scenario's file.
    pub junit: Option<PathBuf>,
    /// Each `[[app]]` as it was written, if this entry joins several.
    #[serde(skip)]
    pub parts: Vec<AppEntry>,
    /// The topics that lead from one `[[app]]` to another. They are neither fed nor judged.
    #[serde(skip)]
    pub links: Vec<String>,
}

/// A topic that Trial fills for an application. The keys have the same meaning as in `[[app]]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AppInput {
    /// The topic.
    pub topic: String,
    /// A file with its records.
    pub input: Option<PathBuf>,
    /// The number of records to generate, instead of `input`. By default a table gets one for each key of the
    /// generated inputs, and another topic gets the application's `records`.
    pub records: Option<usize>,
    /// The schema of its values.
    pub schema: Option<PathBuf>,
    /// The Protobuf message of `schema`.
    pub message: Option<String>,
    /// The schema of its keys.
    pub key_schema: Option<PathBuf>,
    /// The JSON field that identifies its records. By default they are identified as in `[[app]]`.
    pub id: Option<String>,
}

impl AppInput {
    /// Describes a topic with generated records.
    pub fn named(topic: &str) -> AppInput {
        AppInput { topic: topic.to_owned(), ..AppInput::default() }
    }
}

fn allowed_kinds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<ReservationKind>, D::Error> {
    crate::causes::names(deserializer, |name| AppEntry::allowed_kind(name).map(|kind| vec![kind]))
}

impl AppEntry {
    /// Parses an entry of `allow`.
    ///
    /// # Errors
    /// A message on what may be allowed. An application's own damage is accepted only by a weaker guarantee.
    pub fn allowed_kind(name: &str) -> Result<ReservationKind, String> {
        let standard = dashed(name);
        ReservationKind::allowable().find(|kind| kind.name() == standard).ok_or_else(|| {
            format!(
                "{name:?} is no kind of gap; a test takes the one that its verdict names, such as not-hit or unasked-exit. \
                 To accept losses or duplicates, choose a weaker promise"
            )
        })
    }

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
        let inputs = self.streams.iter().chain(&self.tables).map(|input| &input.topic);
        inputs.chain(&self.output_topics).chain(&self.links).chain(&self.other_topics)
    }

    /// Lists its parts, or else itself.
    pub fn members(&self) -> impl Iterator<Item = &AppEntry> {
        self.parts.iter().chain(self.parts.is_empty().then_some(self))
    }

    /// Counts the processes of all members.
    pub fn hosts(&self) -> u32 {
        self.members().map(|it| it.instances.unwrap_or(1)).fold(0, u32::saturating_add)
    }

    /// Returns true if its input comes by HTTP or by a command.
    pub fn takes_requests(&self) -> bool {
        self.http.is_some() || self.send.is_some()
    }

    /// Applies the keys of `[[app]]` that describe an input to one of its streams.
    pub fn completed(&self, stream: &AppInput) -> AppInput {
        let own = stream.clone();
        let is_replaced = self.streams.len() == 1 && self.records.is_some();
        let input = self.input.clone().or(own.input.filter(|_| !is_replaced));
        AppInput {
            topic: own.topic,
            records: own.records.filter(|_| !is_replaced).or(self.records).filter(|_| input.is_none()),
            input,
            message: self.message.clone().or(own.message.filter(|_| self.schema.is_none())),
            schema: self.schema.clone().or(own.schema),
            key_schema: self.key_schema.clone().or(own.key_schema),
            id: own.id.or(self.in_id.clone()),
        }
    }

    /// Lists all paths, so that they can be made relative to another folder.
    pub fn paths_mut(&mut self) -> Vec<&mut PathBuf> {
        let mut paths =
            vec![&mut self.input, &mut self.schema, &mut self.key_schema, &mut self.report, &mut self.junit];
        for it in self.streams.iter_mut().chain(&mut self.tables) {
            paths.extend([&mut it.input, &mut it.schema, &mut it.key_schema]);
        }
        let of_parts = self.parts.iter_mut().flat_map(|part| &mut part.templates);
        paths.into_iter().flatten().chain(&mut self.templates).chain(of_parts).collect()
    }

    /// Returns the fields that the rest of a scenario may refer to.
    pub(crate) fn outline(&self) -> Table {
        let mut table = Table::new();
        table.insert("command".to_owned(), self.command.clone().into());
        table.insert("instances".to_owned(), self.hosts().into());
        table.insert("topic".to_owned(), Vec::from_iter(self.topics().cloned()).into());
        table.insert("partitions".to_owned(), self.partitions().into());
        table
    }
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
    /// The user's first application, if the scenario has any.
    pub fn app(&self) -> Option<&AppEntry> {
        self.apps.first().map(Spanned::get_ref)
    }

    /// Lists the hosts of all applications.
    pub fn app_hosts(&self) -> impl Iterator<Item = String> + use<> {
        // The checks ask for hosts even if the number is wrong.
        let hosts = self.apps.iter().map(|app| app.get_ref().hosts()).fold(0, u32::saturating_add);
        (0..hosts.min(AppEntry::INSTANCES_MAX + 1)).map(app_host)
    }

    /// Lists their topics with their numbers of partitions. A `[[topic]]` of the same name takes precedence.
    pub(crate) fn app_topics(&self) -> impl Iterator<Item = (String, u32)> {
        self.apps
            .iter()
            .map(Spanned::get_ref)
            .flat_map(|app| app.topics().map(|topic| (topic.clone(), app.partitions())))
    }

    pub(crate) fn check_apps(&self, problems: &mut Problems) {
        let spell = |key: &str| format!("`{key}`");
        let (joined, conflicts) = join::joined(&self.apps);
        problems.of_each(&self.apps, |index, app, problems| {
            if app.command.first().is_none_or(|program| program.trim().is_empty()) {
                let what = "app: `command` is empty; write it as in [\"python\", \"app.py\"]";
                problems.add_based_on(Basis::OwnEntry, "command", what.to_owned());
            }
            problems.extend_about("app: ", app.wrong_values(spell));
            if index == 0 {
                problems.extend_about("app: ", joined.misfits(spell));
            }
            for (_, key) in conflicts.iter().filter(|(of, _)| *of == index) {
                let what = format!(
                    "app: `{key}` holds for the whole test, and an earlier [[app]] has another; keep one"
                );
                problems.add(key, what);
            }
        });
    }

    /// Joins the applications, and lets flags change the result or describe one that the file lacks.
    pub(crate) fn amend_app(&mut self, amend: &dyn Fn(&mut AppEntry)) {
        let (mut joined, _) = join::joined(&self.apps);
        amend(&mut joined);
        self.apps = vec![Spanned::new(self.apps.first().map_or(0..0, Spanned::span), joined)];
    }
}

#[cfg(test)]
mod tests;
