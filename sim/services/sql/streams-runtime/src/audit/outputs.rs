//! Compares the records in sinks and repartition topics with those of the fold.

use trial_client::producer::partition_for_key;
use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Route, TopicId, TopicKind};

use super::fold::{Fold, Output};
use super::{Outcome, PartitionRecord, Property, shown};

/// The records with one key in one topic.
#[derive(Default)]
struct KeyHistory<'a> {
    /// The application's committed records, with their partitions.
    written: Vec<(i32, &'a PartitionRecord)>,
    folded: Vec<&'a Output>,
}

/// The number of copies of a record.
#[derive(Clone, Copy, Default)]
struct Copies {
    written: u64,
    folded: u64,
    /// The folded copies that the settings promise.
    promised: u64,
}

pub(super) fn compare(fold: &Fold<'_>, outcome: &mut Outcome) {
    let sinks = fold.account.plan.sub_topologies().iter().flat_map(|part| &part.sinks);
    for topic in SortedSet::from_iter(sinks) {
        compare_topic(fold, *topic, outcome);
    }
}

fn compare_topic(fold: &Fold<'_>, id: TopicId, outcome: &mut Outcome) {
    let topic = fold.account.plan.topic(id);
    let is_final = fold.account.plan.has_final_results(id);
    let is_exact = fold.account.tenures.values().all(|tenure| fold.is_exact(tenure.task, Time::MAX));
    let may_reopen = fold.account.plan.has_inclusive_windows();
    let is_sink = topic.kind == TopicKind::External;

    for (key, history) in histories(fold, id) {
        let mut report = |property, what| {
            outcome.violations.push((property, format!("{}, key {}: {what}", topic.name, shown(key))))
        };
        let written = history.written.len();
        let folded = history.folded.len();
        let differences = outcome.differences;
        outcome.outputs += if is_sink { written as u64 } else { 0 };

        // A sink may have `LogAppendTime`.
        for ((value, _), Copies { written, folded, promised }) in history.copies(!is_sink) {
            outcome.differences.missing += folded.saturating_sub(written);
            outcome.differences.surplus += written.saturating_sub(folded);
            outcome.lost += promised.saturating_sub(written);
            if written < promised || (is_exact && written > folded) {
                let what = format!("the log has {written} of {}, but the input gives {folded}", shown(value));
                report(Property::Result, what);
            }
        }

        if is_final && key.is_some() && written > 1 {
            // Session and sliding windows can reopen, so a second result is no violation if the run without
            // failures has it too.
            if may_reopen && written <= folded {
                outcome.reopened_windows += 1;
            } else if is_exact && (written > folded || fold.ending.partitions_fixed) {
                // New partitions can move a key to a second task, which closes the window too.
                report(Property::FinalWindow, format!("the window has {written} final results"));
            }
        }

        let is_reordered = outcome.differences.missing == differences.missing && history.is_reordered();
        outcome.reordered_keys += u64::from(is_reordered);
        if is_exact && outcome.differences == differences && is_reordered {
            report(Property::Result, "the records are in another order than the input gives".to_owned());
        }

        if fold.ending.partitions_fixed
            && let Some(partition) = history.wrong_partition(fold.logs.0[&topic.name].len())
        {
            report(Property::Result, format!("the key does not belong in partition {partition}"));
        }
    }
}

fn histories<'a>(fold: &'a Fold<'_>, topic: TopicId) -> SortedMap<Option<&'a [u8]>, KeyHistory<'a>> {
    let mut keys: SortedMap<_, KeyHistory<'_>> = SortedMap::new();
    for (partition, written) in fold.logs.committed(&fold.account.plan.topic(topic).name) {
        if fold.account.producers.contains(&written.producer) {
            keys.entry(written.record.key.as_deref()).or_default().written.push((partition, &written.record));
        }
    }
    for output in fold.emitted.iter().filter(|output| output.record.topic == topic) {
        keys.entry(output.record.key.as_deref()).or_default().folded.push(output);
    }
    keys
}

impl KeyHistory<'_> {
    fn copies(&self, by_timestamp: bool) -> SortedMap<(Option<&[u8]>, Option<i64>), Copies> {
        let mut all: SortedMap<_, Copies> = SortedMap::new();
        for (_, record) in &self.written {
            all.entry((record.value.as_deref(), by_timestamp.then_some(record.timestamp)))
                .or_default()
                .written += 1;
        }
        for Output { record, is_promised, .. } in &self.folded {
            let copies =
                all.entry((record.value.as_deref(), by_timestamp.then_some(record.timestamp))).or_default();
            copies.folded += 1;
            copies.promised += u64::from(*is_promised);
        }
        all
    }

    /// Order is only defined from one task to one partition. Repeats may stand anywhere.
    fn is_reordered(&self) -> bool {
        let mut written = self.written.iter();
        self.folded.is_sorted_by(|a, b| a.task == b.task)
            && self.written.is_sorted_by(|a, b| a.0 == b.0)
            && !self.folded.iter().all(|it| written.any(|(_, record)| record.value == it.record.value))
    }

    fn wrong_partition(&self, partitions: usize) -> Option<i32> {
        let Route::Key(key) = self.folded.first()?.record.route() else { return None };
        self.written
            .iter()
            .map(|(partition, _)| *partition)
            .find(|it| *it as usize != partition_for_key(key, partitions))
    }
}
