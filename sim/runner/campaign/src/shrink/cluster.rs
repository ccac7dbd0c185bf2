//! Passes that reduce what takes part: clients, topics, partitions, brokers and settings.

use toml::{Table, Value};
use trial_faults::Target;
use trial_node::{Span, TopicPartition};
use trial_runner::built_in;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::Rate;

use super::case::Case;
use super::search::{Edit, chunks, edit};
use trial_scenarios::write::{section, tables, tables_mut};

/// Parts of the names of settings that say what the cluster promises. They always stay: without one, the same
/// violation could occur for a reason that the original did not have.
const PROMISES: [&str; 13] = [
    "acks",
    "idempotence",
    "in.flight",
    "isolation",
    "min.insync",
    "min.isr",
    "replication.factor",
    "unclean",
    "flush.m",
    "flush.interval",
    "offset.reset",
    "auto.commit",
    "cleanup.policy",
];
/// The end of the names of the settings that size Kafka's own topics. Without one, each run has 50 partitions more.
const OWN_PARTITIONS: &str = ".num.partitions";
/// The tables of Kafka configs, by section and key.
const CONFIGS: [(&str, &str); 5] = [
    ("cluster", "config"),
    ("topic", "config"),
    ("workload", "config"),
    ("workload", "producer"),
    ("workload", "consumer"),
];
/// The keys of a workload that are not just details of its load.
const WORKLOAD_CORE: [&str; 11] =
    ["kind", "promise", "cluster", "topic", "from", "to", "rate", "clients", "semantics", "user", "start"];
/// The smallest cluster whose quorum survives a fault.
const BROKERS_MIN: i64 = 3;

/// Lowers the rates, which also makes every later run cheaper.
pub(super) fn lower_rates(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (index, workload) in tables(&case.file, "workload").enumerate() {
        let rate = workload.get("rate").and_then(|rate| match rate {
            Value::String(text) => text.parse().ok(),
            number => format!("{number}/s").parse().ok(),
        });
        let Some(Rate { records, per }) = rate else { continue };
        for lower in
            [10, 100, 1_000, 10_000].into_iter().filter(|n| per.times(*n) < Span::from_secs(1).times(records))
        {
            edits.push(edit_table("workload", index, move |table| {
                table["rate"] = format!("{lower}/s").into()
            }));
        }
    }
    edits
}

/// Drops workloads, services, admin steps, ACLs, topics, links, regions and clusters.
pub(super) fn drop_entries(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    let services = Vec::from_iter(built_in::services().manifests().map(|service| service.table));
    for list in
        [&["workload"], &services[..], &["admin", "acl", "share_group", "topic", "link", "region"]].concat()
    {
        edits.extend(chunks(tables(&case.file, list).count()).map(|range| {
            edit(move |case| {
                if let Some(Value::Array(entries)) = case.file.get_mut(list) {
                    entries.drain(range.clone());
                }
            })
        }));
    }

    // Entries without a cluster belong to the first, and would move to the next.
    edits.extend((1..tables(&case.file, "cluster").count()).map(|index| {
        edit(move |case| {
            if let Some(Value::Array(clusters)) =
                case.file.get_mut("cluster").filter(|it| it.get(index).is_some())
            {
                clusters.remove(index);
            }
        })
    }));
    edits
}

pub(super) fn fewer_clients(case: &Case) -> Vec<Edit> {
    let fewer = |(index, count): (usize, i64)| {
        edit(move |case| {
            let Some(workload) = tables_mut(&mut case.file, "workload").nth(index) else { return };
            let before = workload.remove("clients").and_then(|clients| clients.as_integer()).unwrap_or(1);
            workload.extend((count > 1).then(|| ("clients".to_owned(), count.into())));
            let kind = workload.get("kind").and_then(Value::as_str).unwrap_or_default().to_owned();
            case.rename_hosts(&|host| {
                Some(format!("{kind}-{}", (number(host, &kind)? - (before - count)).max(0)))
            });
        })
    };
    smaller_counts(case, "workload", "clients").map(fewer).collect()
}

pub(super) fn fewer_partitions(case: &Case) -> Vec<Edit> {
    let fewer = |(index, count): (usize, i64)| edit(move |case| set_partitions(case, index, count));
    smaller_counts(case, "topic", "partitions").map(fewer).collect()
}

pub(super) fn one_partition_each(case: &mut Case) {
    for index in 0..tables(&case.file, "topic").count() {
        set_partitions(case, index, 1);
    }
}

fn set_partitions(case: &mut Case, index: usize, count: i64) {
    let Some(topic) = tables_mut(&mut case.file, "topic").nth(index) else { return };
    topic["partitions"] = count.into();
    truncate(topic, "assignments", count);
    let name = topic.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
    let kept = |tp: &TopicPartition| {
        (tp.topic.as_str() == name).then(|| TopicPartition::new(name.clone(), tp.partition % count as i32))
    };
    case.retarget(&|target| match target {
        Target::LeaderOf(tp) => kept(tp).map(Target::LeaderOf),
        Target::FollowersOf(tp) => kept(tp).map(Target::FollowersOf),
        _ => None,
    });
    fold_reassignments(case, &name, count);
}

/// Makes the reassignments of a topic move partitions below `count`.
fn fold_reassignments(case: &mut Case, topic: &str, count: i64) {
    let kept = |partition: String| {
        number(&partition, topic).map_or(partition, |index| format!("{topic}-{}", index % count))
    };
    for moves in tables_mut(&mut case.file, "admin").flat_map(|step| tables_mut(step, "reassign")) {
        *moves = std::mem::take(moves).into_iter().map(|(partition, to)| (kept(partition), to)).collect();
    }
}

pub(super) fn fewer_brokers(case: &Case) -> Vec<Edit> {
    if tables(&case.file, "cluster")
        .any(|cluster| cluster.contains_key("name") || cluster.contains_key("node_ids"))
    {
        return fewer_named_brokers(case);
    }
    let fewer = |count: i64| {
        edit(move |case| {
            let cluster = section(&mut case.file, "cluster");
            cluster.insert("nodes".to_owned(), count.into());
            truncate(cluster, "racks", count);
            move_to_spared_brokers(case);
        })
    };
    let counts = [BROKERS_MIN, case.brokers() / 2, case.brokers() - 1];
    counts.into_iter().filter(|count| (BROKERS_MIN..case.brokers()).contains(count)).map(fewer).collect()
}

/// Proposes fewer brokers for each cluster that has a name or its own ids. An edit that removes a fault's victim is invalid.
fn fewer_named_brokers(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (index, cluster) in tables(&case.file, "cluster").enumerate() {
        for count in BROKERS_MIN..cluster.get("nodes").and_then(Value::as_integer).unwrap_or(0) {
            edits.push(edit_table("cluster", index, move |cluster| {
                cluster.insert("nodes".to_owned(), count.into());
                truncate(cluster, "racks", count);
            }));
        }
    }
    edits
}

/// Aims the faults on removed brokers at those that no fault names, so that different victims stay different.
fn move_to_spared_brokers(case: &mut Case) {
    let mut victims = SortedSet::new();
    for entry in &case.faults {
        entry.fault.for_each_target(&mut |target| {
            if let Target::Host(host) = target {
                victims.extend(number(host, "broker"));
            }
        });
    }
    let spared = (1..=case.brokers()).filter(|broker| !victims.contains(broker));
    let heirs: SortedMap<_, _> = victims.range(case.brokers() + 1..).zip(spared).collect();
    case.rename_hosts(&|host| Some(format!("broker-{}", heirs.get(&number(host, "broker")?)?)));
    rotate_brokers(case, 0);
}

/// Aims each fault `steps` brokers further, counting in a circle.
pub(super) fn rotate_brokers(case: &mut Case, steps: i64) {
    let brokers = case.brokers();
    case.rename_hosts(&|host| {
        Some(format!("broker-{}", (number(host, "broker")? - 1 + steps) % brokers + 1))
    });
}

/// Drops optional keys and Kafka configs.
pub(super) fn drop_settings(case: &Case) -> Vec<Edit> {
    let removals = std::rc::Rc::new(setting_removals(&case.file));
    let remove = |range: std::ops::Range<usize>| {
        let removals = removals.clone();
        edit(move |case| {
            for remove in &removals[range.clone()] {
                remove(case);
            }
        })
    };
    chunks(removals.len()).map(remove).collect()
}

fn must_stay(config: &str) -> bool {
    config.ends_with(OWN_PARTITIONS) || PROMISES.iter().any(|part| config.contains(part))
}

fn setting_removals(file: &Table) -> Vec<Edit> {
    let mut removals = Vec::new();
    for list in ["expect", "variants", "network", "machine", "cluster", "topic", "workload"] {
        for (index, table) in tables(file, list).enumerate() {
            for (key, value) in table.clone() {
                if CONFIGS.contains(&(list, &key)) {
                    let names = value.as_table().into_iter().flat_map(Table::keys).cloned();
                    for name in names.filter(|name| !must_stay(name)) {
                        let key = key.clone();
                        removals.push(edit_table(list, index, move |t| drop(section(t, &key).remove(&name))));
                    }
                } else if is_detail(list, &key) && !(key == "racks" && file.contains_key("survive")) {
                    removals.push(edit_table(list, index, move |table| drop(table.remove(&key))));
                }
            }
        }
    }
    removals
}

fn is_detail(section: &str, key: &str) -> bool {
    match section {
        "cluster" => ["racks", "features", "users"].contains(&key),
        "topic" => key == "assignments",
        "workload" => !WORKLOAD_CORE.contains(&key),
        _ => true,
    }
}

/// Proposes lower values for a count in each entry of a list, with the entry's index.
fn smaller_counts(case: &Case, list: &str, key: &str) -> impl Iterator<Item = (usize, i64)> {
    tables(&case.file, list).enumerate().flat_map(move |(index, table)| {
        let count = table.get(key).and_then(Value::as_integer).unwrap_or(1);
        [1, 2, count / 2].into_iter().filter(move |n| (1..count).contains(n)).map(move |n| (index, n))
    })
}

fn edit_table(list: &'static str, index: usize, change: impl Fn(&mut Table) + 'static) -> Edit {
    edit(move |case| {
        if let Some(table) = tables_mut(&mut case.file, list).nth(index) {
            change(table);
        }
    })
}

fn truncate(table: &mut Table, key: &str, length: i64) {
    if let Some(Value::Array(values)) = table.get_mut(key) {
        values.truncate(length as usize);
    }
}

/// Returns the number in the name of a host of this kind, or of a partition of this topic.
fn number(host: &str, kind: &str) -> Option<i64> {
    host.strip_prefix(kind)?.strip_prefix('-')?.parse().ok()
}
