//! Restores the dots in topics' names.
//!
//! Strimzi's metrics reporter up to 0.3.0 writes them as underscores. Kafka refuses two topics that differ only in that
//! way, so the match is safe.

use trial_bench::topics::TopicLoad;
use trial_import_inputs::first_few;
use trial_sorted::{SortedMap, SortedSet};

use super::history::{Day, History, Logs};

/// Takes the true names from the `cluster`, or else from other metrics.
pub(super) fn restore(history: &mut History, cluster: &[TopicLoad]) {
    let labels = SortedSet::from_iter(history.topics.keys().chain(history.last_logs.keys()).cloned());
    let mut names = SortedMap::new();
    for name in labels.iter().filter(|name| name.contains('.')).chain(cluster.iter().map(|topic| &topic.name))
    {
        names.insert(flattened(name), name);
    }
    names.retain(|label, name| label != *name && labels.contains(label));

    for (label, name) in &names {
        if let Some(days) = history.topics.remove(label) {
            let limits = Vec::from_iter(history.cluster.iter().map(|day| day.seconds + 2.0 * history.window));
            for ((own, other), limit) in history.days(name).iter_mut().zip(days).zip(limits) {
                *own = join_days(*own, other, limit);
            }
        }
        for all in [&mut history.first_logs, &mut history.last_logs] {
            if let Some(logs) = all.remove(label) {
                let own = all.remove(*name).unwrap_or_default();
                all.insert((*name).clone(), join_logs(own, logs));
            }
        }
    }

    let names = Vec::from_iter(names.values().map(|name| (*name).clone()));
    if !names.is_empty() {
        history
            .notes
            .push(format!("matched with metrics that write dots as underscores: {}", first_few(&names)));
    }
}

/// Returns the spelling that all names of a topic share.
pub(super) fn flattened(topic: &str) -> String {
    topic.replace('.', "_")
}

/// Two spellings follow each other after an upgrade. If they cover more than `seconds_max`, they are copies.
fn join_days(a: Day, b: Day, seconds_max: f64) -> Day {
    if a.seconds + b.seconds > seconds_max {
        return if a.seconds >= b.seconds { a } else { b };
    }
    Day {
        seconds: a.seconds + b.seconds,
        records: a.records + b.records,
        bytes_in: a.bytes_in + b.bytes_in,
        bytes_out: a.bytes_out + b.bytes_out,
        peak: a.peak.max(b.peak),
        peak_batches: a.peak_batches.max(b.peak_batches),
        ..a
    }
}

fn join_logs(a: Logs, b: Logs) -> Logs {
    Logs {
        partitions: a.partitions.max(b.partitions),
        replicas: a.replicas.or(b.replicas),
        bytes: a.bytes.or(b.bytes),
        sizes: if a.sizes.is_empty() { b.sizes } else { a.sizes },
        has_deleted: a.has_deleted || b.has_deleted,
        groups: a.groups.or(b.groups),
        ends: a.ends.into_iter().chain(b.ends).collect(),
    }
}
