//! Finds the wrong values and the contradictions in the description of an application.

use trial_node::{Comparison, Promise, Span};

use super::{AppEntry, AppInput};
use crate::check::{Basis, Mistake};
use crate::is_topic_name;

/// The limit of the times of a test. A longer one would take hours to simulate.
const TIME_MAX: Span = Span::from_secs(24 * 3600);

impl AppEntry {
    /// Returns the wrong values and the contradictions. `spell` turns a key into the word that the user typed,
    /// which may be a flag.
    pub fn mistakes(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut mistakes = self.wrong_values(spell);
        mistakes.extend(self.misfits(spell));
        mistakes
    }

    /// Finds the settings that do not fit together.
    pub(super) fn misfits(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut mistakes = self.alternatives(spell);
        mistakes.extend(self.misplaced_inputs(spell));
        mistakes.extend(self.contradictions(spell));
        mistakes
    }

    pub(super) fn wrong_values(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut wrong = Vec::new();
        let mut add =
            |key: &str, what: String| wrong.push(Mistake::from((key, format!("{} {what}", spell(key)))));

        let outputs = self.output_topics.iter().map(|topic| ("out", topic));
        let others = self.other_topics.iter().map(|topic| ("topic", topic));
        for (key, topic) in self.keyed_inputs().map(|(key, it)| (key, &it.topic)).chain(outputs).chain(others)
        {
            if !is_topic_name(topic) {
                let rule = "up to 249 ASCII letters, digits, dots, dashes or underscores";
                add(key, format!("{topic:?} is not a topic's name; use {rule}, and do not start with __"));
            }
        }

        if !(1..=AppEntry::INSTANCES_MAX + 1).contains(&self.instances.unwrap_or(1)) {
            add("instances", format!("must be from 1 to {}", AppEntry::INSTANCES_MAX));
        }
        if !(1..=AppEntry::PARTITIONS_MAX).contains(&self.partitions()) {
            add("partitions", format!("must be from 1 to {}", AppEntry::PARTITIONS_MAX));
        }
        let mut counts = self.keyed_inputs().filter_map(|(_, it)| it.records).chain(self.records);
        if counts.any(|records| !(1..=AppEntry::RECORDS_MAX).contains(&records)) {
            add("records", format!("must be from 1 to {}", AppEntry::RECORDS_MAX));
        }

        let times = [
            ("start_timeout", self.start_timeout),
            ("max_delay", self.max_delay),
            ("min_downtime", self.min_downtime),
            ("max_downtime", self.max_downtime),
            ("max_stall", self.max_stall),
            ("for", self.search_for),
        ];
        for (key, time) in times {
            if time.is_some_and(|time| !(Span::from_secs(1)..=TIME_MAX).contains(&time)) {
                add(key, "must be from 1s to 24h".to_owned());
            }
        }

        // It becomes part of the names of tries and files.
        if let Some(name) = self.name.as_ref().filter(|name| !is_topic_name(name) || name.len() > 64) {
            add(
                "name",
                format!("{name:?} may have only up to 64 ASCII letters, digits, dots, dashes or underscores"),
            );
        }
        let texts = [
            ("http", &self.http),
            ("send", &self.send),
            ("in_id", &self.in_id),
            ("id", &self.id),
            ("id_header", &self.id_header),
            ("result", &self.result),
            ("reset", &self.reset),
            ("cleanup", &self.cleanup),
            ("database", &self.database),
        ];
        for (key, text) in texts {
            if text.as_ref().is_some_and(|text| text.trim().is_empty()) {
                add(key, "is empty; give it a value or leave it out".to_owned());
            }
        }
        for name in self.env.keys().filter(|name| name.is_empty() || name.contains(['=', '\0'])) {
            add("env", format!("{name:?} is not the name of a variable"));
        }

        // A URL in the place of the name may have a password.
        if self
            .proxy
            .keys()
            .any(|name| name.is_empty() || !name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_'))
        {
            add(
                "proxy",
                "needs the name of a variable before each URL, as in PAYMENTS_URL=http://localhost:8080"
                    .to_owned(),
            );
        }
        wrong
    }

    /// Finds settings of which only one can apply.
    fn alternatives(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let groups: [(&[(&str, bool)], &str); 3] = [
            (&[("http", self.http.is_some()), ("send", self.send.is_some())], "how the input arrives"),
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

    /// Lists its streams and tables, each with its key.
    fn keyed_inputs(&self) -> impl Iterator<Item = (&'static str, &AppInput)> {
        self.streams.iter().map(|it| ("in", it)).chain(self.tables.iter().map(|it| ("table", it)))
    }

    fn misplaced_inputs(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut wrong = Vec::new();
        let mut add = |key: &str, what: String| {
            wrong.push(Mistake::based_on(Basis::OwnEntry, key, format!("{} {what}", spell(key))));
        };

        for (index, (key, input)) in self.keyed_inputs().enumerate() {
            let topic = &input.topic;
            if self.output_topics.contains(topic) {
                add(
                    "out",
                    format!(
                        "and {} both name {topic:?}, so outputs look like inputs; use two topics",
                        spell(key)
                    ),
                );
            }
            if self.keyed_inputs().take(index).any(|(_, earlier)| earlier.topic == *topic) {
                add(key, format!("names {topic:?}, which is an input already; remove one of them"));
            }
            if input.input.is_some() && input.records.is_some() {
                add(key, format!("{topic:?} has both `input` and `records`; remove one of them"));
            }
        }

        let of_one_stream = [
            ("input", self.input.is_some() && !self.takes_requests()),
            ("schema", self.schema.is_some()),
            ("key_schema", self.key_schema.is_some()),
        ];
        let of_all_streams =
            [("resend", self.resend), ("ordered", self.ordered), ("compare", self.compare.is_some())];
        for (key, is_given) in of_one_stream.into_iter().chain(of_all_streams) {
            if is_given && self.takes_requests() {
                add(key, "works only with input from a topic; leave it out".to_owned());
            } else if is_given && self.streams.is_empty() {
                add(
                    key,
                    format!("needs an input; name the topic that the application reads with {}", spell("in")),
                );
            }
        }
        for (key, _) in of_one_stream.into_iter().filter(|(_, is_given)| *is_given && self.streams.len() > 1)
        {
            let forms = format!(
                "TOPIC=FILE after the flag, or in = [{{ topic = \"...\", {key} = \"...\" }}] in a file"
            );
            add(key, format!("must name its topic, since there are several; write {forms}"));
        }

        let has_schema = self.schema.is_some() || self.streams.iter().any(|it| it.schema.is_some());
        if (self.message.is_some() && !has_schema)
            || self.keyed_inputs().any(|(_, it)| it.message.is_some() && it.schema.is_none())
        {
            add("message", format!("names a message of a .proto file; give that with {}", spell("schema")));
        }
        wrong
    }

    fn contradictions(&self, spell: fn(&str) -> String) -> Vec<Mistake> {
        let mut wrong = Vec::new();
        let mut add = |key: &str, what: String| {
            wrong.push(Mistake::based_on(Basis::OwnEntry, key, format!("{} {what}", spell(key))));
        };

        if self.result.is_some() && self.topics().next().is_none() && !self.takes_requests() {
            add(
                "result",
                format!("needs an input; name the topic that the application reads with {}", spell("in")),
            );
        }
        if !self.headers.is_empty() && self.http.is_none() {
            add("header", format!("needs {}", spell("http")));
        }
        if self.min_downtime.zip(self.max_downtime).is_some_and(|(min, max)| min > max) {
            add("min_downtime", format!("is longer than {}; swap them", spell("max_downtime")));
        }
        if self.streams.is_empty()
            && !self.takes_requests()
            && self.members().all(|it| it.mock || !it.streams.is_empty())
            && !self.links.is_empty()
        {
            let what = "names only topics that an [[app]] writes, so Trial has none to feed; take the first one out of `out`";
            add("in", what.to_owned());
        }
        if self.takes_requests() && !self.streams.is_empty() {
            let (key, [input, topic]) =
                (if self.http.is_some() { "http" } else { "send" }, ["in", "topic"].map(spell));
            add(
                key,
                format!(
                    "and {input} need a test each; in this one, name the topic with {topic}, or add the [[app]] that writes it"
                ),
            );
        }
        if self.members().all(|it| it.mock) {
            add("mock", "is set in every [[app]], so nothing is left to test".to_owned());
        }

        let promise = self.promise.unwrap_or_default();
        let comparison = self.compare.unwrap_or_default();
        if promise != Promise::ExactlyOnce {
            let given = promise.name();
            if comparison == Comparison::Table {
                add(
                    "compare",
                    format!("table needs the guarantee exactly-once, since {given} allows other totals"),
                );
            }
            if self.resend {
                add("resend", format!("needs the guarantee exactly-once, not {given}; remove one of them"));
            }
        }
        if self.ordered && matches!(comparison, Comparison::Outputs | Comparison::Table) {
            let other = format!("{} {}", spell("compare"), comparison.name());
            add("ordered", format!("follows ids, which {other} ignores; remove one of them"));
        }
        wrong
    }
}
