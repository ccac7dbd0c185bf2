//! Learns from runs without faults what an application should write, and compares other runs with that.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::contents::{ById, Contents};
use crate::entry::excerpt;
use crate::{Delivered, Entry, Harm, HarmKind};

/// The way in which two runs are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Comparison {
    /// The number of outputs for each input id, and those of their fields that runs without faults agree on.
    #[default]
    Values,
    /// Only the number of outputs for each input id.
    Ids,
    /// All outputs, by key and value, in any order.
    Outputs,
    /// The last value of each output key.
    Table,
}

/// The results that a run must have.
#[derive(Clone, Debug)]
pub struct Expected(Results);

#[derive(Clone, Debug)]
enum Results {
    PerId { counts: BTreeMap<String, usize>, contents: Contents },
    Outputs(Vec<Entry>),
    Table(Vec<Entry>),
}

/// The relation of outputs to inputs without faults, which says what a verdict covers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shape {
    /// The number of input ids without an output.
    pub filtered: usize,
    /// The number of input ids with several outputs.
    pub multiplied: usize,
    /// The fields that are compared.
    pub fields: Vec<String>,
}

/// The reason why runs without faults give nothing to compare with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unlearnable {
    /// There are no outputs.
    NoOutputs,
    /// No output has an id. This is the first.
    NoIds(Box<Entry>),
    /// This output's id is no input's.
    ForeignId(Box<Entry>),
    /// No output has a key, so there is no table.
    NoKeys,
    /// The two runs differ in this.
    Differ(String),
}

impl Expected {
    /// Learns from two runs with the same input and no faults.
    ///
    /// # Errors
    /// [`Unlearnable`].
    pub fn learn(
        comparison: Comparison,
        first: &Delivered,
        second: &Delivered,
    ) -> Result<Expected, Unlearnable> {
        let mut expected = Expected::of_run(comparison, first)?;
        if let Some(difference) = expected.differences(second, 0).into_iter().next() {
            return Err(Unlearnable::Differ(difference.what));
        }

        // A database may number its rows with gaps, so only records are compared by value.
        let are_records = first.outputs.iter().all(|output| output.place.is_some());
        if let Results::PerId { contents, .. } = &mut expected.0
            && comparison == Comparison::Values
            && are_records
        {
            *contents = Contents::learn(&by_id(&first.outputs), &by_id(&second.outputs));
        }
        Ok(expected)
    }

    /// Takes one run's results as they are.
    ///
    /// # Errors
    /// [`Unlearnable`].
    pub fn of_run(comparison: Comparison, run: &Delivered) -> Result<Expected, Unlearnable> {
        let first = run.outputs.first().ok_or(Unlearnable::NoOutputs)?;
        Ok(Expected(match comparison {
            Comparison::Outputs => Results::Outputs(run.outputs.clone()),
            Comparison::Table if table(&run.outputs).is_empty() => return Err(Unlearnable::NoKeys),
            Comparison::Table => Results::Table(run.outputs.clone()),
            Comparison::Values | Comparison::Ids => {
                let inputs = by_id(&run.inputs);
                let outputs = by_id(&run.outputs);
                if outputs.is_empty() {
                    return Err(Unlearnable::NoIds(first.clone().into()));
                }
                if let Some((_, foreign)) = outputs.iter().find(|(id, _)| !inputs.contains_key(*id)) {
                    return Err(Unlearnable::ForeignId(foreign[0].clone().into()));
                }

                let count = |id: &&str| ((*id).to_owned(), outputs.get(id).map_or(0, Vec::len));
                Results::PerId { counts: inputs.keys().map(count).collect(), contents: Contents::default() }
            }
        }))
    }

    /// Describes the expected outputs, if they are matched by id.
    pub fn shape(&self) -> Option<Shape> {
        let Results::PerId { counts, contents } = &self.0 else { return None };
        Some(Shape {
            filtered: counts.values().filter(|count| **count == 0).count(),
            multiplied: counts.values().filter(|count| **count > 1).count(),
            fields: contents.names(),
        })
    }

    /// Lists all harm in a run, whatever the promise.
    pub fn judge(&self, run: &Delivered) -> Vec<Harm> {
        // An input that seemed filtered may only have waited for a batch to fill, so one output for it is no harm.
        self.differences(run, 1)
    }

    fn differences(&self, run: &Delivered, allowed_min: usize) -> Vec<Harm> {
        match &self.0 {
            Results::PerId { counts, contents } => per_id(counts, contents, run, allowed_min),
            Results::Outputs(expected) => as_bags(expected, &run.outputs),
            Results::Table(expected) => as_tables(expected, &run.outputs),
        }
    }
}

/// Lists all harm to an application that only produces. Each of its `starts` processes may begin with the same ids.
pub fn judge_acknowledged(acknowledged: &BTreeSet<String>, outputs: &[Entry], starts: usize) -> Vec<Harm> {
    let found = by_id(outputs);
    let missing = acknowledged.iter().filter(|id| !found.contains_key(id.as_str()));
    let lost =
        missing.map(|id| harm(HarmKind::Lost, format!("id {id} was acknowledged and is not there"), None));

    let repeated = found.iter().filter(|(_, copies)| copies.len() > starts);
    lost.chain(repeated.map(|(id, copies)| twice(&format!("id {id}"), copies))).collect()
}

fn per_id(
    counts: &BTreeMap<String, usize>,
    contents: &Contents,
    run: &Delivered,
    allowed_min: usize,
) -> Vec<Harm> {
    let mut outputs = by_id(&run.outputs);
    let mut seen = BTreeSet::new();
    let mut harms = Vec::new();

    for input in &run.inputs {
        let Some((id, &expected)) = input.id.as_ref().and_then(|id| counts.get_key_value(id)) else {
            continue;
        };
        if !seen.insert(id) {
            continue;
        }

        let found = outputs.remove(id.as_str()).unwrap_or_default();
        if found.len() < expected {
            let what = format!("id {id}{} has {} of {expected} outputs", places(&[input]), found.len());
            harms.push(harm(HarmKind::Lost, what, Some(input)));
        } else if found.len() > expected.max(allowed_min) {
            harms.push(twice(&format!("id {id}"), &found));
        } else if let Some(what) = contents.difference(id, &found) {
            harms.push(harm(HarmKind::Changed, what, found.first().copied()));
        }
    }

    // An input that the cluster lost after the application had read it is not the application's invention.
    for (id, found) in outputs.into_iter().filter(|(id, _)| !counts.contains_key(*id)) {
        let what = format!("id {id}{} belongs to no committed input", places(&found));
        harms.push(harm(HarmKind::Invented, what, Some(found[0])));
    }
    harms
}

fn as_bags(expected: &[Entry], outputs: &[Entry]) -> Vec<Harm> {
    let mut bags: BTreeMap<_, [Vec<&Entry>; 2]> = BTreeMap::new();
    for (side, entries) in [expected, outputs].into_iter().enumerate() {
        for entry in entries {
            bags.entry((topic(entry), &entry.key, &entry.value)).or_default()[side].push(entry);
        }
    }

    let differ = |[expected, found]: [Vec<&Entry>; 2]| match (expected.first(), found.len()) {
        (None, _) => {
            let what = format!("{}{} is no output of a run without faults", found[0], places(&found));
            Some(harm(HarmKind::Invented, what, Some(found[0])))
        }
        (Some(entry), count) if count < expected.len() => {
            Some(harm(HarmKind::Lost, format!("{entry} is there {count} of {} times", expected.len()), None))
        }
        (Some(entry), count) => (count > expected.len()).then(|| twice(&entry.to_string(), &found)),
    };
    bags.into_values().filter_map(differ).collect()
}

fn as_tables(expected: &[Entry], outputs: &[Entry]) -> Vec<Harm> {
    let expected = table(expected);
    let found = table(outputs);
    let keys: BTreeSet<_> = expected.keys().chain(found.keys()).collect();

    let differ = |key| {
        let [wanted, last] = [&expected, &found].map(|table| table.get(key).copied());
        let [wanted_value, value] =
            [wanted, last].map(|entry| entry.and_then(|entry| entry.value.as_deref()));
        let (_, key): &(_, &Bytes) = key;
        let what = || {
            let [key, value, wanted_value] = [Some(&key[..]), value, wanted_value].map(excerpt);
            format!("key {key} ends at {value}, and at {wanted_value} without faults")
        };
        (value != wanted_value).then(|| harm(HarmKind::Changed, what(), last))
    };
    keys.into_iter().filter_map(differ).collect()
}

/// Finds the last entry of each key in each topic.
fn table(outputs: &[Entry]) -> BTreeMap<(Option<&str>, &Bytes), &Entry> {
    outputs.iter().filter_map(|output| Some(((topic(output), output.key.as_ref()?), output))).collect()
}

fn topic(entry: &Entry) -> Option<&str> {
    entry.place.as_ref().map(|place| place.topic.as_str())
}

fn by_id(entries: &[Entry]) -> ById<'_> {
    let mut by_id = ById::new();
    for entry in entries {
        if let Some(id) = &entry.id {
            by_id.entry(id).or_default().push(entry);
        }
    }
    by_id
}

fn twice(subject: &str, copies: &[&Entry]) -> Harm {
    let what = format!("{subject} has {} outputs{}", copies.len(), places(copies));
    harm(HarmKind::Twice, what, copies.last().copied())
}

fn harm(kind: HarmKind, what: String, entry: Option<&Entry>) -> Harm {
    Harm { kind, what, place: entry.and_then(|entry| entry.place.clone()) }
}

/// Lists the first few places in brackets. Rows have none.
fn places(entries: &[&Entry]) -> String {
    let places = entries.iter().filter_map(|entry| entry.place.as_ref());
    let places = Vec::from_iter(places.take(4).map(ToString::to_string));
    if places.is_empty() { String::new() } else { format!(" ({})", places.join(", ")) }
}
