//! The `[[app]]` table.

use std::fmt;
use std::path::PathBuf;

use serde::de::value::SeqAccessDeserializer;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use toml::{Spanned, Table};
use trial_sorted::SortedMap;

use crate::check::{Basis, Mistake, Problems};
use crate::{Scenario, is_topic_name};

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

    /// Returns the wrong values and the contradictions. `spell` turns a key into the word that the user typed,
    /// which may be a flag.
    pub fn mistakes(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut mistakes = self.wrong_values(spell);
        mistakes.extend(self.alternatives(spell));
        mistakes.extend(self.contradictions(spell));
        mistakes
    }

    fn wrong_values(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut wrong = Vec::new();
        let mut add =
            |key: &str, what: String| wrong.push(Mistake::from((key, format!("{} {what}", spell(key)))));

        let outputs = self.output_topics.iter().map(|topic| ("out", topic));
        for (key, topic) in self.input_topic.iter().map(|topic| ("in", topic)).chain(outputs) {
            if !is_topic_name(topic) {
                let rule = "up to 249 ASCII letters, digits, dots, dashes or underscores";
                add(key, format!("{topic:?} is not a topic's name; use {rule}, and do not start with __"));
            }
        }

        if !(1..=AppEntry::INSTANCES_MAX + 1).contains(&self.instances) {
            add("instances", format!("must be from 1 to {}", AppEntry::INSTANCES_MAX));
        }
        if !(1..=AppEntry::PARTITIONS_MAX).contains(&self.partitions()) {
            add("partitions", format!("must be from 1 to {}", AppEntry::PARTITIONS_MAX));
        }
        if self.records.is_some_and(|records| !(1..=AppEntry::RECORDS_MAX).contains(&records)) {
            add("records", format!("must be from 1 to {}", AppEntry::RECORDS_MAX));
        }

        let texts = [
            ("id", &self.id),
            ("id_header", &self.id_header),
            ("result", &self.result),
            ("reset", &self.reset),
        ];
        for (key, text) in texts {
            if text.as_ref().is_some_and(|text| text.trim().is_empty()) {
                add(key, "is empty; give it a value or leave it out".to_owned());
            }
        }
        for name in self.env.keys().filter(|name| name.is_empty() || name.contains(['=', '\0'])) {
            add("env", format!("{name:?} is not the name of a variable"));
        }
        wrong
    }

    /// Finds settings of which only one can apply.
    fn alternatives(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let groups: [(&[(&str, bool)], &str); 3] = [
            (
                &[("out", !self.output_topics.is_empty()), ("result", self.result.is_some())],
                "where the outputs are",
            ),
            (&[("input", self.input.is_some()), ("records", self.records.is_some())], "what the input is"),
            (
                &[
                    ("id", self.id.is_some()),
                    ("id_key", self.id_key),
                    ("id_header", self.id_header.is_some()),
                ],
                "where the id is",
            ),
        ];

        let mut wrong = Vec::new();
        for (keys, subject) in groups {
            let mut given = keys.iter().filter(|(_, is_given)| *is_given).map(|(key, _)| *key);
            if let Some((first, second)) = given.next().zip(given.next()) {
                let what =
                    format!("{} and {} both say {subject}; remove one of them", spell(first), spell(second));
                wrong.push((second, what).into());
            }
        }
        wrong
    }

    fn contradictions(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut wrong = Vec::new();
        let mut add = |key: &str, what: String| {
            wrong.push(Mistake::based_on(Basis::OwnEntry, key, format!("{} {what}", spell(key))));
        };

        if let Some(topic) = self.input_topic.as_ref().filter(|topic| self.output_topics.contains(topic)) {
            let input = spell("in");
            add(
                "out",
                format!("and {input} both name {topic:?}, so outputs look like inputs; use two topics"),
            );
        }

        let about_input = [
            ("result", self.result.is_some()),
            ("input", self.input.is_some()),
            ("schema", self.schema.is_some()),
            ("key_schema", self.key_schema.is_some()),
            ("resend", self.resend),
            ("ordered", self.ordered),
            ("compare", self.compare.is_some()),
        ];
        for (key, is_given) in about_input {
            if is_given && self.input_topic.is_none() {
                add(
                    key,
                    format!("needs an input; name the topic that the application reads with {}", spell("in")),
                );
            }
        }

        if self.message.is_some() && self.schema.is_none() {
            add("message", format!("names a message of a .proto file; give that with {}", spell("schema")));
        }

        let promise = self.promise.unwrap_or_default();
        let comparison = self.compare.unwrap_or_default();
        if promise != AppPromise::ExactlyOnce {
            let given = promise.name();
            if comparison == AppComparison::Table {
                add(
                    "compare",
                    format!("table needs the promise exactly-once, since {given} allows other totals"),
                );
            }
            if self.resend {
                add("resend", format!("needs the promise exactly-once, not {given}; remove one of them"));
            }
        }
        if self.ordered && matches!(comparison, AppComparison::Outputs | AppComparison::Table) {
            let other = format!("{} {}", spell("compare"), comparison.name());
            add("ordered", format!("follows ids, which {other} ignores; remove one of them"));
        }
        wrong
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
mod tests {
    use super::*;
    use crate::secret::Mask;
    use crate::{Purpose, Services};

    const FAULTS: &str = "duration = '30s'\n\
        [[fault]]\nat = '10s'\nkill = 'app-1'\n\
        [[fault]]\nat = '12s'\nkill = { leader_of = 'out-3' }\n";

    fn problems(text: &str) -> String {
        Scenario::to_serve("a.toml", text).unwrap_err().to_string()
    }

    #[test]
    fn an_application_alone_is_a_scenario() {
        let scenario = Scenario::from_toml("a.toml", "[[app]]\ncommand = 'a | b'\nout = 'x'").unwrap();
        assert_eq!(scenario.app().unwrap().command, ["sh", "-c", "a | b"]);
        assert_eq!(scenario.cluster.nodes, 3);

        let late = Scenario::to_serve("a.toml", "warmup = '5m'\n[[app]]\ncommand = ['a', 1]\ninstances = 65")
            .unwrap();
        assert!(late.duration > late.warmup);
        assert_eq!(late.app().unwrap().command, ["a", "1"]);
    }

    #[test]
    fn faults_need_a_duration() {
        let text = "[[app]]\ncommand = 'a'\n[[fault]]\nat = '10s'\nkill = 'app-0'";
        assert!(problems(text).contains("missing field `duration`"));
    }

    #[test]
    fn mistakes_have_their_lines() {
        let text = "[[app]]\ncommand = []\ninstances = 66\nin = 'a b'\nout = 'x'\nresult = 'y'\n\
            promise = 'at-most-once'\nresend = true\n[[app]]\ncommand = 'b'";
        expect_test::expect![[r#"
            a.toml:2: app: `command` is empty; write it as in ["python", "app.py"]
                   a.toml:3: app: `instances` must be from 1 to 64
                   a.toml:4: app: `in` "a b" is not a topic's name; use up to 249 ASCII letters, digits, dots, dashes or underscores, and do not start with __
                   a.toml:6: app: `out` and `result` both say where the outputs are; remove one of them
                   a.toml:8: app: `resend` needs the promise exactly-once, not at-most-once; remove one of them
                   a.toml:9: a scenario can have one [[app]]; for more processes of it, set `instances`"#]].assert_eq(&problems(text));
    }

    #[test]
    fn faults_may_name_its_hosts_and_partitions() {
        let with = |fields: &str| format!("{FAULTS}[[app]]\ncommand = 'a'\nout = 'out'\n{fields}");
        Scenario::to_serve("a.toml", &with("instances = 2\npartitions = 4")).unwrap();

        let wrong = problems(&with(""));
        assert!(wrong.contains("no host \"app-1\"") && wrong.contains("no partition out-3"), "{wrong}");
    }

    #[test]
    fn flags_count_before_faults_are_checked_and_outlast_an_edit() {
        let flags = |app: &mut AppEntry| {
            app.command = vec!["a".to_owned()];
            app.instances = 2;
            app.output_topics = vec!["out".to_owned()];
            app.partitions = Some(4);
        };
        let edited = Services::default()
            .read_for(Purpose::Test(&flags), None, "a.toml", FAULTS)
            .unwrap()
            .with_settings(&[])
            .unwrap();
        assert_eq!(Vec::from_iter(edited.app_hosts()), ["app-0", "app-1"]);
    }

    #[test]
    fn its_secrets_are_masked() {
        let text = "[[app]]\ncommand = ['a', '--token', 's3', '--db', 'pg://me:s3@db']\nreset = 'PGPASSWORD=s3 psql'\n\
            env = { API_KEY = 's3 s3', MODE = 'test' }";
        let masked = Scenario::to_serve("a.toml", text).unwrap().masked_text(&Mask::default());
        assert!(!masked.contains("s3") && masked.contains("MODE = \"test\""), "{masked}");
    }
}
