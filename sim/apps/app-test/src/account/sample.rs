//! Follows some inputs to their outputs, in a test case and in the control run.

use trial_promises::{Comparison, Entry, Harm, HarmKind, shown};
use trial_reports::app::{Sample, Traced};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_text::format::{counted, listed};

use crate::TestPlan;
use crate::catch_up::Caught;
use crate::diagnosis::Evidence;
use crate::plan::Drive;

/// The number of records in a sample, and of those before the first that went wrong.
const RECORDS: usize = 24;
const BEFORE: usize = 4;

pub(super) fn of(evidence: &Evidence<'_>) -> Sample {
    let Evidence { plan, findings, baseline, .. } = *evidence;
    let caught = &findings.caught;
    let naming = Naming::of(plan);
    let harms = Vec::from_iter(caught.harms.iter().chain(&findings.tolerated));

    let offers = caught.offers.iter().map(|offer| &offer.entry);
    let inputs = naming.in_order(caught.delivered.inputs.iter().chain(offers));
    let outputs = naming.counts(&caught.delivered.outputs);
    let control = baseline.map(|baseline| naming.counts(&baseline.outputs)).unwrap_or_default();

    let mut harmed = SortedMap::new();
    let mut totals = SortedMap::new();
    for harm in &harms {
        *totals.entry(harm.kind).or_insert(0) += 1;
        if let Some(name) = naming.of_harm(harm) {
            harmed.entry(name).or_insert(harm.kind);
        }
    }
    // A lost output without an id has left nothing but a lower count for its key.
    if naming == Naming::Key && totals.contains_key(&HarmKind::Lost) {
        for (name, expected) in &control {
            if outputs.get(name).unwrap_or(&0) < expected {
                harmed.entry(name.clone()).or_insert(HarmKind::Lost);
            }
        }
    }

    let known = SortedSet::from_iter(&inputs);
    let strays = harmed.keys().filter(|name| !known.contains(name));
    let mut names = Vec::from_iter(inputs.iter().chain(strays));
    if naming == Naming::Key && control.keys().all(|name| !known.contains(name)) {
        names = Vec::from_iter(SortedSet::from_iter(control.keys().chain(outputs.keys())));
    }

    let gravest = harms.first().map(|harm| harm.kind);
    let first_wrong =
        names.iter().position(|name| gravest.is_some() && harmed.get(*name).copied() == gravest);
    let first_missing =
        || names.iter().position(|name| control.contains_key(*name) && !outputs.contains_key(*name));
    let start = first_wrong.or_else(first_missing).unwrap_or(0).saturating_sub(BEFORE);

    let trace = |name: &&String| Traced {
        name: (*name).clone(),
        is_input: known.contains(name),
        control: control.get(*name).copied().unwrap_or(0),
        outputs: outputs.get(*name).copied().unwrap_or(0),
        harm: harmed.get(*name).copied(),
    };
    let mut records = Vec::from_iter(names.iter().skip(start).take(RECORDS).map(trace));
    if plan.drive() == Drive::Requests {
        match_by_position(evidence, &control, &mut records);
    }

    // A producer may have come further than in the control run, which then has nothing to compare.
    let is_comparable = plan.drive() != Drive::Itself || records.iter().all(|record| record.control > 0);
    Sample {
        input: input(plan, caught),
        sink: super::sink(plan),
        matched_by: if naming == Naming::Id { "id" } else { "key" },
        control_outputs: baseline.filter(|_| is_comparable).map(|baseline| baseline.outputs.len() as u64),
        totals: totals.into_iter().collect(),
        records,
    }
}

/// A service may assign other ids in each run, so a request is found in the control run by its position.
fn match_by_position(evidence: &Evidence<'_>, control: &SortedMap<String, usize>, records: &mut [Traced]) {
    let Some(baseline) = evidence.baseline else { return };
    let offers = &evidence.findings.caught.offers;
    for record in records {
        let position = offers.iter().position(|offer| offer.entry.id.as_ref() == Some(&record.name));
        let id = position.and_then(|position| baseline.offers.get(position)?.entry.id.as_ref());
        record.control = id.and_then(|id| control.get(id)).copied().unwrap_or(0);
    }
}

fn input(plan: &TestPlan, caught: &Caught) -> String {
    let accepted = caught.offers.iter().filter(|offer| offer.is_accepted).count() as u64;
    match plan.drive() {
        Drive::Streams => {
            let topics = Vec::from_iter(plan.streams().map(|topic| format!("topic `{topic}`")));
            format!("{} from {}", counted(caught.delivered.inputs.len() as u64, "record"), listed(&topics, 2))
        }
        Drive::Requests => counted(caught.offers.len() as u64, "request"),
        Drive::Itself => format!("{} reported as acknowledged", counted(accepted, "record")),
    }
}

/// What tells records apart.
#[derive(Clone, Copy, PartialEq)]
enum Naming {
    Id,
    Key,
}

impl Naming {
    fn of(plan: &TestPlan) -> Naming {
        match plan.comparison {
            Comparison::Values | Comparison::Ids => Naming::Id,
            Comparison::Outputs | Comparison::Table => Naming::Key,
        }
    }

    fn name(self, entry: &Entry) -> Option<String> {
        match self {
            Naming::Id => entry.id.clone(),
            Naming::Key => Some(entry.key.as_deref().map_or("null".to_owned(), shown)),
        }
    }

    fn of_harm(self, harm: &Harm) -> Option<String> {
        harm.outputs.iter().chain(&harm.input).find_map(|entry| self.name(entry))
    }

    fn counts(self, entries: &[Entry]) -> SortedMap<String, usize> {
        let mut counts = SortedMap::new();
        for name in entries.iter().filter_map(|entry| self.name(entry)) {
            *counts.entry(name).or_insert(0) += 1;
        }
        counts
    }

    /// Lists the names once each. Those from topics are sorted: numbers by value, and others by offset.
    fn in_order<'a>(self, entries: impl Iterator<Item = &'a Entry>) -> Vec<String> {
        let offset = |entry: &Entry| entry.place.as_ref().map(|place| place.offset);
        let mut named = Vec::from_iter(entries.filter_map(|entry| Some((self.name(entry)?, offset(entry)))));
        named.stable_sort_by_key(|(name, offset)| offset.map(|offset| (name.parse::<i64>().ok(), offset)));

        let mut seen = SortedSet::new();
        named.into_iter().map(|(name, _)| name).filter(|name| seen.insert(name.clone())).collect()
    }
}
