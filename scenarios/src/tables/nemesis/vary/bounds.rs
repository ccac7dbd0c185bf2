//! Decides which of a scenario's bounds hold under random faults.
//!
//! A producer that is killed drops its buffer, and skips the records that fall due while it is down. So lower bounds
//! only hold in runs that spare the producers. The other runs attack them, and go without the bounds.

use toml::{Table, Value};
use trial_node::Promise;
use trial_sorted::SortedSet;
use trial_workloads::Workload;

use crate::Scenario;
use crate::write::{section, tables_mut};

const SPARE_PRODUCERS: &str = "spare_producers";

/// The keys that say what is judged, but expect nothing.
const SELECTORS: [&str; 9] =
    ["name", "group", "connector", "from", "to", "cluster", "step", "topic", "rows_of"];

/// The keys of `[expect]` and its lists that are about time, load or the story of the written faults, besides lower
/// bounds. All others are about correctness, so that a new one is kept unless somebody decides otherwise.
const OF_WRITTEN_FAULTS: [&str; 26] = [
    "alerts",
    "alerts_silent",
    "alerts_within",
    "consumers_away_max",
    "down_max",
    "exporter",
    "failed_max",
    "failures_max",
    "falls_behind",
    "idle_workers_max",
    "lag_max",
    "lag_records_max",
    "leaderless_max",
    "outage_max",
    "p99_ms_max",
    "producer_ids_max",
    "producers_away_max",
    "reached",
    "rebalances_max",
    "rto_max",
    "segments_max",
    "shows",
    "twice_max",
    "unanswered_max",
    "violations",
    "write_outage_max",
];

/// Takes the expectations out of `file` that depend on its own faults, and returns their keys.
pub(super) fn fit_to_random_faults(scenario: &Scenario, file: &mut Table) -> SortedSet<String> {
    let mut dropped = SortedSet::from_iter(file.remove("settle").map(|_| "settle".to_owned()));
    dropped.extend(
        tables_mut(file, "symptom").filter_map(|it| it.remove("max")).map(|_| "symptom.max".to_owned()),
    );
    let mut has_lower_bound = false;
    let mut sift = |table: &mut Table, path: &str, lasting: Option<&str>| {
        has_lower_bound |= lasting.is_some_and(|key| table.contains_key(key));
        table.retain(|key, _| {
            // A promise says nothing about sends that fail, so this bound completes it.
            let completes_promise = scenario.has_promise && (path, key) == ("expect", "failed_max");
            let stays = Some(key) == lasting
                || completes_promise
                || !(key.ends_with("_min") || OF_WRITTEN_FAULTS.contains(&key));
            dropped.extend((!stays).then(|| format!("{path}.{key}")));
            stays
        });
    };

    let skippers = Skippers::of(scenario);
    let expect = section(file, "expect");
    sift(expect, "expect", skippers.spare(None).then_some("acked_min"));
    expect.retain(|list, entries| {
        let mut expects_more = |entry: &mut Value| {
            let Some(entry) = entry.as_table_mut() else { return true };
            let is_steady = list == "pipelines" && skippers.spare(entry.get("group").and_then(Value::as_str));
            sift(entry, &format!("expect.{list}"), is_steady.then_some("outputs_min"));
            entry.keys().any(|key| !SELECTORS.contains(&key.as_str()))
        };
        match entries {
            Value::Array(entries) if !entries.is_empty() => {
                entries.retain_mut(expects_more);
                !entries.is_empty()
            }
            only => expects_more(only),
        }
    });

    section(file, "nemesis").extend(has_lower_bound.then(|| (SPARE_PRODUCERS.to_owned(), true.into())));
    let is_bound = |key: &&String| ["max", "_min", "alerts", "settle"].iter().any(|word| key.contains(word));
    dropped.iter().filter(is_bound).for_each(|key| note_dropped(file, key));
    dropped
}

/// The workloads that may leave work undone on a sound cluster, under faults that heal.
#[derive(Default)]
struct Skippers<'a> {
    /// Such a workload skips the transactions that fall due while one is stuck.
    has_transactions: bool,
    /// The groups of the pipelines that are at-most-once.
    groups: SortedSet<&'a str>,
}

impl Skippers<'_> {
    fn of(scenario: &Scenario) -> Skippers<'_> {
        let mut skippers = Skippers::default();
        for workload in scenario.each_cluster().flat_map(|it| &it.workloads) {
            match workload.get_ref() {
                Workload::Pipeline(it) if it.semantics == Promise::AtMostOnce => {
                    skippers.groups.insert(&it.group);
                }
                Workload::Pipeline(_) => {}
                other => skippers.has_transactions |= other.transacts(),
            }
        }
        skippers
    }

    /// Returns true if all the work gets done. A `group` leaves out other pipelines.
    fn spare(&self, group: Option<&str>) -> bool {
        !self.has_transactions && group.map_or(self.groups.is_empty(), |group| !self.groups.contains(group))
    }
}

pub(super) fn drop_and_attack_producers(file: &mut Table) {
    section(file, "nemesis").remove(SPARE_PRODUCERS);
    if section(file, "expect").remove("acked_min").is_some() {
        note_dropped(file, "expect.acked_min");
    }
    if tables_mut(section(file, "expect"), "pipelines").filter_map(|it| it.remove("outputs_min")).count() > 0
    {
        note_dropped(file, "expect.pipelines.outputs_min");
    }
}

fn note_dropped(file: &mut Table, bound: &str) {
    if let Value::Array(dropped) =
        section(file, "nemesis").entry("dropped").or_insert(Value::Array(Vec::new()))
        && !dropped.contains(&bound.into())
    {
        dropped.push(bound.into());
    }
}

#[cfg(test)]
mod tests {

    use trial_sorted::SortedSet;

    use super::*;

    fn under_nemesis(workload: &str) -> Scenario {
        let text = format!(
            "duration = '9s'\ncluster.nodes = 3\nexpect.acked_min = 40\n\
             topic = [{{ name = 'a', partitions = 2, replication_factor = 3 }}]\n\
             workload = [{{ kind = '{workload}', topic = 'a', rate = '10/s' }}]"
        );
        Scenario::from_toml("s", &text).unwrap().under_nemesis()
    }

    #[test]
    fn a_seed_either_keeps_the_bound_or_attacks_the_producers() {
        let drawn = (1..=10).map(|seed| under_nemesis("produce").varied(seed, true));
        let kinds: SortedSet<_> =
            drawn.map(|it| (it.expect.acked_min, it.nemesis_config().unwrap().clients.len())).collect();

        assert_eq!(kinds, [(Some(40), 0), (None, 1)].into());
    }

    #[test]
    fn a_load_that_an_outage_slows_down_has_no_bound() {
        assert_eq!(under_nemesis("bank").expect.acked_min, None);
    }
}
