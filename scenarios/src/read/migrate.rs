//! Brings the scenarios, links and machines of earlier releases into today's form as they are read. No other code
//! knows their keys.

use toml::Value;
use trial_text::{dashed, spelled};

use super::findings::Findings;
use super::tree::{Content, Node};

/// The keys of releases up to 0.4.0, each with today's name.
const RENAMED: [(&str, &str); 6] = [
    ("differences_max", "different_max"),
    ("duplicates_max", "duplicated_max"),
    ("duplicates_min", "duplicated_min"),
    ("mend", "fix_bugs"),
    ("received_again_max", "read_again_max"),
    ("not_obeyed", "unsupported"),
];

/// The tables in which `--set` could name such a key. The keys of other tables can be users' groups or variables.
const TABLES_WITH_RENAMED: [&str; 6] =
    ["", "cluster.", "expect.mirrors.", "expect.queries.", "expect.rest.", "expect.tables."];

/// Chose the model of Kafka 3.9 that release 0.3.0 had. Releases 0.4.0 to 0.6.0 wrote it into what they made of that
/// release's sessions.
const EARLY_3_9: &str = "early_3_9";

/// Migrates the entries of the struct `table`, whose fields are `known`. A second call changes nothing.
pub(super) fn table(table: &str, known: &[&str], entries: &mut Vec<Node>, findings: &mut Findings) {
    if table == "Scenario" {
        entries.retain(|entry| !is_spelling_of(&entry.key, EARLY_3_9));
    }

    for (old, new) in RENAMED.into_iter().filter(|(_, new)| known.contains(new)) {
        let has_new = entries.iter().any(|entry| is_spelling_of(&entry.key, new));
        for entry in entries.iter_mut().filter(|entry| !entry.rejected && is_spelling_of(&entry.key, old)) {
            if has_new {
                findings
                    .reject(entry, format!("{new} is set twice ({old} means the same); remove one of them"));
            } else {
                entry.key = new.to_owned();
            }
        }
    }

    for entry in entries {
        if ["allow", "fix_bugs"]
            .into_iter()
            .any(|key| known.contains(&key) && is_spelling_of(&entry.key, key))
        {
            rename_causes(entry);
        }
    }
}

/// Returns today's form of a value that a link has under `key`.
pub fn migrate_link_option(key: &str, mut value: String) -> String {
    match key {
        "allow" | "mend" => rename_cause(&mut value),
        "set" => return renamed_setting(&value).unwrap_or(value),
        _ => {}
    }
    value
}

/// Returns the pauses of a machine whose row gives none. The calibrations of earlier releases fitted no pauses, and a
/// fitted CPU time says nothing about them.
pub(crate) fn pause_percent(source: &str, cpu_percent: u32) -> Option<u32> {
    source.starts_with("trial calibrate").then_some(cpu_percent.min(100))
}

fn renamed_setting(setting: &str) -> Option<String> {
    let (key, value) = setting.split_once('=')?;
    let (table, field) = key.split_at(key.rfind('.').map_or(0, |dot| dot + 1));
    let (_, new) = RENAMED.into_iter().find(|(old, _)| is_spelling_of(field, old))?;
    TABLES_WITH_RENAMED.contains(&table).then(|| format!("{table}{new}={value}"))
}

fn rename_causes(node: &mut Node) {
    match &mut node.content {
        Content::Scalar(Value::String(name)) => rename_cause(name),
        Content::List(items) => items.iter_mut().for_each(rename_causes),
        Content::Scalar(_) | Content::Table(_) => {}
    }
}

fn rename_cause(name: &mut String) {
    if dashed(name) == "kafka-faults" {
        *name = "kafka-bugs".to_owned();
    }
}

fn is_spelling_of(written: &str, key: &'static str) -> bool {
    spelled(written, &[key], &[]).is_some()
}
