//! Finds the signs that a file creates topics, in any format. They count only if Trial has to assume a topic.
//!
//! A sign is `kafka-topics --create`, or a topic's own replication factor. The factors of brokers and tools have a
//! prefix, such as `offsets.topic.`. A sign that asks for enough replicas and has no risky config agrees with the
//! assumption, and so decides nothing.

use std::path::Path;

use trial_import_inputs::files::{extension, shown};
use trial_text::folded;

use super::commands::{self, commands};
use super::tree::is_code;
use super::unread::{is_comment, letters};
use super::{DeclaredTopic, Setting};
use crate::Place;

/// The endings of the files that are searched for these signs alone. Makefiles and justfiles have none.
const ENDINGS: [&str; 9] = ["", "csv", "cue", "j2", "jsonnet", "just", "make", "mk", "tsv"];
/// The words that may stand before a topic's own factor.
const PREFIXES: [&str; 4] = ["", "kafka", "kafkatopic", "topic"];
/// The parts of the names with which code creates topics.
const OF_CODE: [&str; 4] = ["createtopic", "kafkatopics", "newtopic", "topicspecification"];
/// The parts of the names of the other configs with which a topic can lose records.
const RISKY: [&str; 6] =
    ["cleanuppolicy", "retentionbytes", "retentionhours", "retentionminutes", "retentionms", "uncleanleader"];
/// The most lines between a topic's `partitions` and a key such as `replicas`.
const NEARBY: usize = 3;

/// A place that may create a topic which no reader names.
#[derive(Clone, Debug)]
pub(crate) struct Creation {
    pub place: Place,
    pub durability: Durability,
}

/// How well such a topic keeps its records.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Durability {
    BrokersDefault,
    Replicas(u32),
    /// The factor is out of sight, or a config may weaken the topic.
    Unknown,
}

impl Creation {
    /// Takes a declaration in code whose name only a run can tell.
    pub(super) fn of_nameless(topic: DeclaredTopic) -> Creation {
        let config = topic.config.iter().map(|it| format!("{}={}\n", it.name, it.setting.value));
        let is_open = topic.config.iter().any(|it| !it.setting.is_known());
        let durability = match topic.replicas.as_ref().map(Setting::number) {
            _ if is_open || has_risky_config(&String::from_iter(config)) => Durability::Unknown,
            None => Durability::BrokersDefault,
            Some(count) => count.map_or(Durability::Unknown, Durability::Replicas),
        };
        Creation { place: topic.place, durability }
    }
}

/// Returns true for a kind of file that has no client, but may create topics.
pub(super) fn is_searched(path: &Path) -> bool {
    // Documents such as `README` have no ending either.
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    ENDINGS.contains(&&*extension(path)) && stem.contains(char::is_lowercase)
}

/// Lists the signs in a file. `inner` is its path within the repository.
pub(super) fn find(path: &Path, inner: &Path, text: &str) -> Vec<Creation> {
    let bare = folded(text);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // These have their own readers, only hold values for code, or are Trial's scenarios.
    let is_read = matches!(&*extension(path), "env" | "tf" | "tfvars")
        || (!is_code(path) && [".env", "application", "appsettings"].iter().any(|it| name.starts_with(it)))
        || commands::is_compose(path, text)
        || text.contains("[[topic]]");
    let concerns_topics = if is_code(path) {
        OF_CODE.iter().any(|it| bare.contains(it))
    } else {
        bare.contains("topic") || letters(&shown(inner)).contains("topic")
    };
    if is_read || !concerns_topics {
        return Vec::new();
    }

    let mut lines = commands(text);
    lines.retain(|(_, line)| !is_message(line));
    let is_data = !is_code(path) && !text.contains("apiVersion");
    let mut found = Vec::new();
    for (index, (number, line)) in lines.iter().enumerate() {
        let mut nearby = lines.iter().take(index + NEARBY + 1).skip(index.saturating_sub(NEARBY));
        let is_of_topic = is_data && nearby.any(|(_, it)| it.contains("artitions"));
        found.extend(factors(line, is_of_topic).into_iter().map(|it| (*number, it)));
    }

    if found.is_empty() && text.contains("--create") {
        let command =
            lines.iter().find(|(_, line)| line.contains("kafka-topics") && line.contains("--create"));
        found.extend(command.map(|(number, _)| (*number, Durability::BrokersDefault)));
    }

    let is_risky = text.contains("--replica-assignment") || has_risky_config(text);
    let creation = |(line, durability)| Creation {
        place: Place::new(&shown(path), line),
        durability: if is_risky { Durability::Unknown } else { durability },
    };
    found.into_iter().map(creation).collect()
}

fn is_message(line: &str) -> bool {
    let line = line.trim_start_matches('@');
    ["echo ", "printf "].iter().any(|it| line.starts_with(it)) && !line.contains(['|', '&', ';'])
}

/// Lists the replication factors on a line. Shorter keys count only if the line `is_of_topic`.
fn factors(line: &str, is_of_topic: bool) -> Vec<Durability> {
    let is_letter = |it: char| it.is_alphanumeric() || "._-".contains(it);
    let words = Vec::from_iter(line.split(|it| !is_letter(it)).filter(|it| !it.is_empty()));

    let mut factors = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let key = folded(word);
        let is_factor = match key.strip_suffix("replicationfactor") {
            Some(prefix) => PREFIXES.contains(&prefix) || prefix.starts_with("topics"),
            None => is_of_topic && ["replicas", "replication", "rf"].contains(&&*key),
        };
        if is_factor {
            let count = words.get(index + 1).and_then(|it| it.parse().ok());
            factors.push(count.map_or(Durability::Unknown, Durability::Replicas));
        }
    }
    factors
}

fn has_risky_config(text: &str) -> bool {
    text.lines().filter(|line| !is_comment(line)).map(letters).any(|line| {
        let mut minimums = line.split("mininsyncreplicas").skip(1);
        RISKY.iter().any(|it| line.contains(it)) || minimums.any(|it| !it.starts_with('2'))
    })
}
