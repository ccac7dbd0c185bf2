//! Finds the wrong values and the contradictions in the description of an application.

use super::{AppComparison, AppEntry, AppPromise};
use crate::check::{Basis, Mistake};
use crate::is_topic_name;

impl AppEntry {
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
}
