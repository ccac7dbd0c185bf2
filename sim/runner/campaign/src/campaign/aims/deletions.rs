//! Deletes keys while their readers are away, so that a short `delete.retention.ms` shows.
//!
//! A scenario's own load rarely does that. It may have no tombstones, and it soon writes each key again, which puts a reader
//! right. So its writers stop, and three copies of one of them take over: the first has written some keys before the outage,
//! the second deletes them, and the third writes a few others, since the cleaner runs only after a segment has rolled.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::write::{section, tables_mut};
use trial_text::quantity::{format_span, parse_span};

use super::load::{Lull, workloads};

/// The time in which the keys are written, and that in which they are deleted.
const BURST: Span = Span::from_secs(3);
/// The time that readers have for the first of these.
const READING: Span = Span::from_secs(1);
/// The most keys that go on being written. Each keeps the cleaner at work in one partition.
const LIVE_KEYS_MAX: u32 = 64;
/// The keys that are deleted for each of those, so that some share its partition.
const DELETED_PER_LIVE: u32 = 16;

/// The load around an outage of the readers of some compacted topics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Deletions {
    topics: Vec<String>,
    /// The start of the outage.
    outage: Span,
    /// The time at which the keys are deleted.
    at: Span,
}

impl Deletions {
    /// The load that makes the cleaner visit the tombstones. Its first visit starts their time, and a later one removes them.
    pub const CLEANING: Span = Span::from_secs(10);

    pub fn new(topics: Vec<String>, outage: Span, at: Span) -> Deletions {
        Deletions { topics, outage, at }
    }

    /// Returns the pause between the cleaner's two visits, in an outage that lasts until `end`.
    pub fn lull(&self, end: Span) -> Lull {
        Lull { from: self.at + Deletions::CLEANING, to: end - Deletions::CLEANING }
    }

    /// Writes the load into the scenario's `file`.
    pub fn apply(&self, scenario: &Scenario, file: &mut Table) {
        // A few records must be enough for the cleaner, however large the log is.
        for cluster in tables_mut(file, "cluster") {
            section(cluster, "config").insert("log.cleaner.min.cleanable.ratio".to_owned(), "0".into());
        }

        let topics = scenario.each_cluster().flat_map(|it| &it.topics).map(|it| it.get_ref());
        let partitions = topics.filter(|it| self.topics.contains(&it.name)).map(|it| it.partitions).max();
        let live_keys = partitions.unwrap_or(1).min(LIVE_KEYS_MAX);

        let mut added = Vec::new();
        for topic in self.origins(scenario) {
            let mut writers =
                Vec::from_iter(tables_mut(file, "workload").filter(|it| writes_keys(it, &topic)));
            let Some(model) = writers.iter().find(|it| may_delete(it)) else { continue };

            added.extend(self.copies_of(model, live_keys));
            writers.iter_mut().for_each(|writer| self.stop(writer));
        }
        if let Some(Value::Array(workloads)) = file.get_mut("workload") {
            workloads.extend(added.into_iter().map(Value::Table));
        }
    }

    /// Lists its topics, and those that pipelines copy into them.
    fn origins(&self, scenario: &Scenario) -> Vec<String> {
        let mut topics = self.topics.clone();
        let pipelines = Vec::from_iter(workloads(scenario).filter_map(|it| it.pipeline()));
        while let Some(feeding) = pipelines
            .iter()
            .find(|it| topics.iter().any(|t| t == it.to) && topics.iter().all(|t| t != it.from))
        {
            topics.push(feeding.from.to_owned());
        }
        topics
    }

    fn copies_of(&self, model: &Table, live_keys: u32) -> [Table; 3] {
        let copy = |keys: u32, rate: u32, tombstone_percent: u32, start: Span, lasts: Option<Span>| {
            let mut copy = model.clone();
            for key in ["clients", "rate_changes", "key_skew", "skip_records", "schema_changes", "stop"] {
                copy.remove(key);
            }
            set_keys(&mut copy, keys, tombstone_percent);
            copy.insert("rate".to_owned(), format!("{rate}/s").into());
            copy.insert("start".to_owned(), format_span(start).into());
            copy.extend(lasts.map(|lasts| ("stop".to_owned(), format_span(start + lasts).into())));
            copy
        };

        let keys = live_keys * DELETED_PER_LIVE;
        [
            copy(keys, keys, 0, self.outage - READING - BURST, Some(BURST)),
            copy(keys, keys, 100, self.at, Some(BURST)),
            copy(live_keys, live_keys * 4, 0, self.at, None),
        ]
    }

    fn stop(&self, writer: &mut Table) {
        let own = writer.get("stop").and_then(|it| parse_span(it.as_str()?).ok());
        if own.is_none_or(|own| own > self.at) {
            writer.insert("stop".to_owned(), format_span(self.at).into());
        }
    }
}

/// Returns true for a producer of this topic whose keys are a range of numbers.
fn writes_keys(workload: &Table, topic: &str) -> bool {
    let text = |key: &str| workload.get(key).and_then(Value::as_str);
    text("kind") == Some("produce")
        && text("topic") == Some(topic)
        && workload.get("enabled") != Some(&Value::Boolean(false))
        && (workload.contains_key("keys") || key_range(&mut workload.clone()).is_some())
}

/// Returns false if the user says that it writes no tombstones.
fn may_delete(writer: &Table) -> bool {
    let contents = writer.get("records").and_then(Value::as_table).unwrap_or(writer);
    contents.get("tombstone_percent") != Some(&Value::Integer(0))
}

/// Makes a writer use only its first keys, and delete them in a part of its records.
fn set_keys(writer: &mut Table, keys: u32, tombstone_percent: u32) {
    if let Some([Value::Integer(first), last]) = key_range(writer) {
        *last = first.saturating_add(i64::from(keys) - 1).into();
        let records = section(writer, "records");
        records.remove("count");
        records.insert("tombstone_percent".to_owned(), tombstone_percent.into());
    } else {
        writer.insert("keys".to_owned(), keys.into());
        writer.insert("tombstone_percent".to_owned(), tombstone_percent.into());
    }
}

/// Finds the `range` of the field that is the key of a writer's `records`.
fn key_range(writer: &mut Table) -> Option<&mut [Value]> {
    let records = writer.get_mut("records")?.as_table_mut()?;
    let key = records.get("key")?.clone();
    let mut fields = records.get_mut("fields")?.as_array_mut()?.iter_mut();
    let range = fields.find(|field| field.get("name") == Some(&key))?.get_mut("range")?.as_array_mut()?;
    range.iter().all(Value::is_integer).then_some(&mut range[..])
}
