//! Varies what clients write, how they form groups and where they read.

use toml::{Table, Value, toml};
use trial_node::Rng;

use super::{ConfigRange, append, draw_configs, moments};
use crate::write::{section, tables_mut};
use crate::{ProtocolChoice, Scenario};

const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];
const ASSIGNORS: [&str; 3] = ["range", "roundrobin", "cooperative-sticky"];
const COORDINATORS: &[(u64, &[ConfigRange])] = &[
    (30, &[("group.initial.rebalance.delay.ms", 100, 1_500)]),
    (100, &[("group.initial.rebalance.delay.ms", 0, 0)]),
    (30, &[("group.coordinator.append.linger.ms", 0, 100)]),
    (30, &[("offsets.commit.timeout.ms", 500, 2_000)]),
];
/// Only a probe has groups that are larger.
const GROUP_SIZES: &[(u64, &[ConfigRange])] =
    &[(30, &[("group.max.size", 5, 7)]), (30, &[("group.consumer.max.size", 5, 7)])];
const MIGRATION_POLICIES: [&str; 3] = ["disabled", "upgrade", "downgrade"];
const FETCHES: &[(u64, &[ConfigRange])] = &[
    (30, &[("fetch.min.bytes", 100, 5_000)]),
    (30, &[("fetch.max.bytes", 200, 3_000)]),
    (100, &[("metadata.max.age.ms", 1_000, 5_000)]),
];

fn kind(workload: &Table) -> &str {
    workload.get("kind").and_then(Value::as_str).unwrap_or_default()
}

/// Draws tombstones, sizes and codecs for producers, and codecs and timestamps for topics.
pub(super) fn vary_records(file: &mut Table, rng: &mut Rng) {
    for workload in
        tables_mut(file, "workload").filter(|it| kind(it) == "produce" && !it.contains_key("records"))
    {
        if workload.contains_key("keys") && rng.chance(1, 2) {
            workload.entry("tombstone_percent").or_insert(rng.between(5, 40).cast_signed().into());
        }
        if rng.chance(1, 4) && !workload.contains_key("schema") {
            workload.entry("value_bytes").or_insert("1B..500B".into());
        }
        if rng.chance(1, 6) {
            section(workload, "config").entry("compression.type").or_insert((*rng.pick(&CODECS)).into());
        }
    }

    for topic in tables_mut(file, "topic") {
        if rng.chance(1, 10) {
            section(topic, "config").entry("compression.type").or_insert((*rng.pick(&CODECS)).into());
        }
        if rng.chance(1, 8) {
            section(topic, "config").entry("message.timestamp.type").or_insert("LogAppendTime".into());
        }
    }
}

/// Draws static membership and assignors, and adds members that join and leave during the load.
pub(super) fn vary_groups(scenario: &Scenario, file: &mut Table, rng: &mut Rng) {
    draw_configs(section(section(file, "cluster"), "config"), COORDINATORS, rng);
    // All members of a group need an assignor in common.
    let assignor = *rng.pick(&ASSIGNORS);
    let remote_assignor = *rng.pick(&["uniform", "range"]);

    let mut visitors = Vec::new();
    for (index, workload) in tables_mut(file, "workload").filter(|it| it.contains_key("group")).enumerate() {
        let is_pipeline = kind(workload) == "pipeline";
        let config = section(workload, if is_pipeline { "consumer" } else { "config" });
        config.entry("partition.assignment.strategy").or_insert(assignor.into());
        config.entry("group.remote.assignor").or_insert(remote_assignor.into());

        if !is_pipeline && rng.chance(1, 2) {
            visitors.push(visitor(scenario, workload, rng));
        }
        if rng.chance(1, 3) {
            let config = section(workload, if is_pipeline { "consumer" } else { "config" });
            config.entry("group.instance.id").or_insert(format!("member-{index}").into());
        }
    }

    for visitor in visitors {
        append(file, "workload", visitor);
    }
    if scenario.has_probe() {
        vary_limits(scenario, section(section(file, "cluster"), "config"), rng);
    }
}

/// Draws limits that a probe's groups run into, and those of the other workloads do not.
fn vary_limits(scenario: &Scenario, config: &mut Table, rng: &mut Rng) {
    draw_configs(config, GROUP_SIZES, rng);
    let has_one_protocol = scenario.variant.group_protocol.is_some_and(|it| it != ProtocolChoice::Mixed);
    if has_one_protocol && rng.chance(1, 3) {
        config.entry("group.consumer.migration.policy").or_insert((*rng.pick(&MIGRATION_POLICIES)).into());
    }
    if rng.chance(1, 4) {
        config.entry("group.consumer.assignors").or_insert("range,uniform".into());
    }
}

/// Draws a consumer like those of `workload` that is there for a part of the load.
fn visitor(scenario: &Scenario, workload: &Table, rng: &mut Rng) -> Table {
    let [start, stop] = moments(scenario, rng);
    let mut visitor = workload.clone();
    visitor.extend(toml! { clients = 1 start = start stop = stop });

    let config = section(&mut visitor, "config");
    config.remove("group.instance.id");
    if let Some(group) = workload.get("group").and_then(Value::as_str).filter(|_| rng.chance(1, 3)) {
        config.insert("group.instance.id".to_owned(), format!("{group}-visitor").into());
    }
    visitor
}

/// Adds a consumer without a group that starts late, and lets consumers fetch from the replica in their rack.
pub(super) fn vary_readers(scenario: &Scenario, file: &mut Table, rng: &mut Rng) {
    let names = scenario.topics.iter().map(|topic| topic.get_ref().name.as_str());
    let topics = Vec::from_iter(names.filter(|name| !scenario.is_probed(name)));
    if !topics.is_empty() && rng.chance(1, 2) {
        let topic = *rng.pick(&topics);
        let [start] = moments(scenario, rng);
        let reset = *rng.pick(&["earliest", "latest", "by_duration:PT3S"]);
        let isolation = *rng.pick(&["read_committed", "read_uncommitted"]);

        let mut config = toml! { "auto.offset.reset" = reset "isolation.level" = isolation };
        draw_configs(&mut config, FETCHES, rng);
        append(file, "workload", toml! { kind = "consume" topic = topic start = start config = config });
    }

    if scenario.cluster.racks.is_empty() && rng.chance(1, 4) {
        let racks = ["a", "b", "c"];
        let cluster = section(file, "cluster");
        let in_turn = racks.into_iter().cycle().take(scenario.cluster.nodes as usize);
        cluster.insert("racks".to_owned(), Vec::from_iter(in_turn).into());
        section(cluster, "config")
            .entry("replica.selector.class")
            .or_insert("org.apache.kafka.common.replica.RackAwareReplicaSelector".into());

        for workload in tables_mut(file, "workload").filter(|it| kind(it) == "consume") {
            section(workload, "config").entry("client.rack").or_insert((*rng.pick(&racks)).into());
        }
    }
}
