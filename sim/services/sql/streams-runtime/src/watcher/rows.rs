//! Reduces a query's input and output to hashes that can be compared between runs.

use trial_run_record::{ResultRow, ResultSet};
use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_sql_compiler::{SourceKind, key_text, value_text};
use trial_streams_operators::{Plan, Subject};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::audit::{Audit, PartitionRecord};
use crate::service::{Application, QueryDeployment};

/// The rows that a record keeps by default.
const ROWS_KEPT: usize = 10;

/// A key and a value.
pub(super) type Content<'a> = (Option<&'a [u8]>, Option<&'a [u8]>);

/// Returns the committed output with its partitions, or only each key's last record if it is a table.
pub(super) fn final_rows<'a>(application: &Application, audit: &'a Audit) -> Vec<(i32, &'a PartitionRecord)> {
    let rows = application.plan.output_topics().into_iter().flat_map(|topic| audit.committed(topic));
    if !is_table(application) {
        return rows.collect();
    }
    let last: SortedMap<_, _> = rows.map(|row| (&row.1.key, row)).collect();
    last.into_values().filter(|(_, record)| record.value.is_some()).collect()
}

/// Returns an output record's key and value without the ids of their schemas, which depend on the order of registration.
pub(super) fn content<'a>(application: &Application, record: &'a PartitionRecord) -> Content<'a> {
    let framing = application.sink.framing();
    let part = |bytes: Option<&'a [u8]>, has_id: bool| {
        bytes.map(|it| if has_id { Subject::after_id(it) } else { it })
    };
    (part(record.key.as_deref(), framing.key), part(record.value.as_deref(), framing.value))
}

fn is_table(application: &Application) -> bool {
    application.sink.kind == SourceKind::Table
}

pub(super) fn result(
    application: &Application,
    queries: &QueryDeployment,
    audit: &Audit,
    all_rows: bool,
) -> ResultSet {
    let sink = Some(&application.sink);
    let schemas = audit.schemas();
    let mut rows = final_rows(application, audit);
    rows.stable_sort_by_key(|&(_, record)| (record.timestamp, &record.key, &record.value));
    let kept = rows.iter().take(if all_rows { usize::MAX } else { ROWS_KEPT }).map(|(partition, record)| {
        ResultRow {
            timestamp_ms: record.timestamp,
            key: record.key.as_ref().map(|key| key_text(sink, key, &[], &schemas)),
            value: record.value.as_ref().map(|value| value_text(sink, value, &[], &schemas)),
            partition: *partition,
            offset: record.offset.0,
        }
    });

    let (plans, origins) = upstream(&application.plan, queries);
    let inputs = || origins.iter().flat_map(|topic| audit.committed(topic));
    let with_time = |record: &PartitionRecord| {
        hash((record.key.as_deref(), record.value.as_deref()), record.timestamp.cast_unsigned())
    };
    ResultSet {
        topic: application.plan.output_topics().join(", "),
        is_table: is_table(application),
        row_count: rows.len() as u64,
        digest: digest(rows.iter().map(|(_, record)| hash(content(application, record), 0))),
        input_digest: digest(inputs().map(|(_, record)| with_time(record))),
        placement_digest: digest(
            inputs()
                .map(|(partition, record)| xxh3_64_with_seed(&partition.to_be_bytes(), with_time(record))),
        ),
        is_partial: audit.outcomes().iter().any(|it| it.is_behind && plans.contains(it.application.as_str())),
        rows: kept.collect(),
    }
}

/// Returns the ids of a plan and of those that feed it, and the topics upstream that no query writes.
fn upstream<'a>(plan: &'a Plan, queries: &'a QueryDeployment) -> (SortedSet<&'a str>, Vec<&'a str>) {
    let mut plans = SortedSet::from([plan.application_id()]);
    let mut origins = Vec::new();

    let mut unvisited = plan.input_topics();
    let mut seen = SortedSet::new();
    while let Some(topic) = unvisited.pop() {
        if seen.insert(topic) {
            let writers =
                Vec::from_iter(queries.applications().filter(|it| it.plan.output_topics().contains(&topic)));
            unvisited.extend(writers.iter().flat_map(|it| it.plan.input_topics()));
            plans.extend(writers.iter().map(|it| it.plan.application_id()));
            origins.extend(writers.is_empty().then_some(topic));
        }
    }
    (plans, origins)
}

fn hash((key, value): Content<'_>, seed: u64) -> u64 {
    [key, value].iter().fold(seed, |hash, bytes| match bytes {
        Some(bytes) => xxh3_64_with_seed(bytes, hash),
        None => xxh3_64_with_seed(&[], !hash),
    })
}

/// Adds hashes up, so that their order does not count and their copies do.
fn digest(hashes: impl Iterator<Item = u64>) -> String {
    format!("{:016x}", hashes.fold(0, u64::wrapping_add))
}
