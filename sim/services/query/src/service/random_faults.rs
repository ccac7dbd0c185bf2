//! Picks the parts of `expect.queries` that must hold under random faults.

use toml::{Table, Value};
use trial_sorted::Sort;

use super::{QueryDeployment, QueryEntry};

/// The upper limits. `outputs_min` cannot stay, because a long outage keeps producers from sending.
const LIMITS: [&str; 2] = ["differences_max", "outputs_max"];

/// Copies those parts from the file as `written` to the one that a campaign `runs`. Returns what that still lacks.
pub(super) fn keep_expectations(queries: &QueryDeployment, written: &Table, runs: &mut Table) -> Vec<String> {
    let entries = written.get("expect").and_then(|expect| expect.get("queries")?.as_array());
    let entries = entries.into_iter().flatten().filter_map(Value::as_table);

    let mut kept = Vec::new();
    let mut dropped = Vec::new();
    let mut compared = Vec::new();
    for (entry, expected) in entries.zip(&queries.expected) {
        let pair = expected.same_as.as_ref().map(|other| [&expected.name, other]);
        let pair = pair.filter(|pair| {
            queries.entries().filter(|query| pair.contains(&&query.name)).all(reads_in_one_order)
        });
        compared.extend(pair.into_iter().flatten());

        let stays =
            |key: &str| key == "name" || LIMITS.contains(&key) || (key == "same_as" && pair.is_some());
        dropped.extend(entry.keys().filter(|key| !stays(key)).map(|key| format!("`expect.queries.{key}`")));
        let mut entry = entry.clone();
        entry.retain(|key, _| stays(key));
        kept.extend(entry.keys().any(|key| key != "name").then_some(entry));
    }

    // Faults could keep a query from catching up before it stops.
    let tables = runs.get_mut("query").and_then(Value::as_array_mut).into_iter().flatten();
    for (table, query) in tables.filter_map(Value::as_table_mut).zip(queries.entries()) {
        if compared.contains(&&query.name) && table.remove("stop").is_some() {
            dropped.push(format!("the `stop` of query {}", query.name));
        }
    }

    if let Value::Table(expect) = runs.entry("expect").or_insert(Table::new().into())
        && !kept.is_empty()
    {
        expect.insert("queries".to_owned(), kept.into());
    }
    dropped.stable_sort();
    dropped.dedup();
    dropped
}

/// Returns true if each task has one input, which no query writes. Otherwise timing decides how records interleave.
fn reads_in_one_order(query: &QueryEntry) -> bool {
    let [only] = &query.program.applications[..] else { return false };
    matches!(only.plan.sub_topologies(), [part] if part.sources.len() + part.global_sources.len() == 1)
}
