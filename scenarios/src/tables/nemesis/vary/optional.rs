//! The aspects that only vary on request, because they change what a scenario's cluster and clients promise.

use toml::{Table, Value};
use trial_node::Rng;

use super::{ConfigRange, draw_configs, step};
use crate::Scenario;
use crate::plan::broker_names;
use crate::write::{section, tables_mut};

/// Broker configs that make a short run roll, clean and reload its logs; see [`super::SETTINGS`].
const LOGS: &[(u64, &[ConfigRange])] = &[
    (50, &[("log.roll.ms", 300, 3_000)]),
    (70, &[("log.cleaner.backoff.ms", 500, 3_000)]),
    (50, &[("log.cleaner.min.cleanable.ratio", 0, 0)]),
    (50, &[("log.index.interval.bytes", 0, 1_000)]),
    (50, &[("offsets.load.buffer.size", 200, 5_000), ("transaction.state.log.load.buffer.size", 200, 5_000)]),
    (100, &[("log.retention.check.interval.ms", 1_000, 4_000)]),
];
/// Limits that the defaults put out of a short run's reach.
const LOG_LIMITS: &[(u64, &[ConfigRange])] = &[
    (25, &[("log.flush.interval.messages", 2, 20)]),
    (20, &[("log.index.size.max.bytes", 60, 300)]),
    (15, &[("log.roll.jitter.ms", 1, 1_000)]),
    (25, &[("replica.high.watermark.checkpoint.interval.ms", 500, 3_000)]),
];
const PRODUCERS: &[(u64, &[ConfigRange])] = &[
    (50, &[("linger.ms", 0, 400)]),
    (25, &[("max.in.flight.requests.per.connection", 1, 4)]),
    (100, &[("transaction.timeout.ms", 1_500, 6_000)]),
];
const CONSUMERS: &[(u64, &[ConfigRange])] =
    &[(25, &[("max.partition.fetch.bytes", 500, 5_000)]), (25, &[("max.poll.records", 1, 10)])];

/// The default `linger.ms`, which `delivery.timeout.ms` must cover.
const LINGER_MS: i64 = 5;
/// The number of times that preferred leaders change in a run.
const REORDERINGS: usize = 12;

/// Moves the quorum to machines of its own, so that it still decides while most brokers are down.
pub(super) fn vary_quorum(cluster: &mut Table, rng: &mut Rng) {
    if !cluster.contains_key("combined") {
        cluster.entry("controllers").or_insert((*rng.pick(&[0, 0, 0, 1, 1, 3])).into());
    }
}

/// Draws log directories, rolling and cleaning intervals, and compacts or expires some topics.
pub(super) fn vary_logs(file: &mut Table, rng: &mut Rng) {
    let config = section(section(file, "cluster"), "config");
    draw_configs(config, LOGS, rng);
    if rng.chance(1, 2) {
        config.entry("log.dirs").or_insert("/meta,/data".into());
    }
    let topics = keyed_topics(file);
    for topic in
        tables_mut(file, "topic").filter(|topic| topic.get("name").is_some_and(|it| topics.contains(it)))
    {
        let (name, value) = match rng.below(6) {
            0 | 1 => ("cleanup.policy", Value::from("compact")),
            2 => ("retention.ms", rng.between(3_000, 12_000).cast_signed().into()),
            _ => continue,
        };
        let config = section(topic, "config");
        if name == "cleanup.policy" && config.contains_key("remote.storage.enable") {
            continue;
        }
        if name == "cleanup.policy" && !config.contains_key(name) && rng.chance(1, 4) {
            config.insert(name.to_owned(), "compact,delete".into());
            config.entry("retention.ms").or_insert(rng.between(3_000, 12_000).cast_signed().into());
        }
        config.entry(name).or_insert(value);
    }

    let config = section(section(file, "cluster"), "config");
    draw_configs(config, LOG_LIMITS, rng);
    if rng.chance(1, 8) {
        // The cleaner's map then holds 11 keys, so a cleaning stops within a segment.
        config.entry("log.cleaner.io.buffer.load.factor").or_insert("0.000002".into());
    }
}

/// Draws the batching, timeouts and fetch sizes of producers, consumers and pipelines.
pub(super) fn vary_clients(file: &mut Table, rng: &mut Rng) {
    let is_impatient = rng.chance(1, 2);
    for workload in tables_mut(file, "workload") {
        // A probe makes a run several times as dear, and finds most of what it can in a few seeds.
        if workload.get("kind").and_then(Value::as_str) == Some("probe") {
            workload.entry("enabled").or_insert(rng.chance(1, 4).into());
        }

        let kind = workload.get("kind").and_then(Value::as_str);
        // An impatient pipeline would never get through a backlog.
        let may_give_up = matches!(kind, Some("bank" | "lists"));
        let clients: &[_] = match kind {
            Some("produce" | "bank") => &[("config", PRODUCERS)],
            Some("consume") => &[("config", CONSUMERS)],
            Some("pipeline" | "lists") => &[("producer", PRODUCERS), ("consumer", CONSUMERS)],
            _ => &[],
        };
        for (key, configs) in clients {
            let config = section(workload, key);
            draw_configs(config, *configs, rng);
            if may_give_up && *configs == PRODUCERS {
                draw_patience(config, is_impatient, rng);
            }
        }
    }
}

/// Draws a producer's timeouts. An impatient one gives up on a request while that may still be under way.
fn draw_patience(config: &mut Table, is_impatient: bool, rng: &mut Rng) {
    const TIMEOUTS: [&str; 2] = ["request.timeout.ms", "delivery.timeout.ms"];
    if TIMEOUTS.iter().any(|name| config.contains_key(*name)) {
        return;
    }
    let Some(linger) = config.get("linger.ms").map_or(Some(LINGER_MS), Value::as_integer) else { return };
    let request = rng.between(200, if is_impatient { 600 } else { 2_000 }).cast_signed();
    let retries = if is_impatient { 0 } else { *rng.pick(&[2_000, 120_000]) };
    config.extend(
        TIMEOUTS.map(str::to_owned).into_iter().zip([request, linger + request + retries].map(Value::from)),
    );
}

/// Adds admin steps that delete records and move leaders.
pub(super) fn vary_operations(scenario: &Scenario, file: &mut Table, rng: &mut Rng) {
    let mut steps = Vec::new();
    let topics = keyed_topics(file);
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let may_shrink =
            topics.contains(&topic.name.as_str().into()) && !topic.config.contains_key("cleanup.policy");
        if may_shrink && rng.chance(1, 2) {
            // -1 stands for the high watermark.
            let before = if rng.chance(1, 3) { -1 } else { rng.below(50).cast_signed() };
            steps.push(step(scenario, "delete_records", [(topic.name.clone(), before.into())], rng));
        }
    }
    if scenario.admin.is_empty() && !scenario.topics.is_empty() && rng.chance(2, 3) {
        section(section(file, "cluster"), "config")
            .entry("leader.imbalance.check.interval.seconds")
            .or_insert(1.into());
        steps.extend((0..REORDERINGS).map(|_| reordering(scenario, rng)));
    }
    if let Value::Array(admin) = file.entry("admin").or_insert(Value::Array(Vec::new())) {
        admin.extend(steps.into_iter().map(Value::from));
    }
}

/// Draws an admin step that puts each topic's first partition on the first brokers, with a new preferred leader.
fn reordering(scenario: &Scenario, rng: &mut Rng) -> Table {
    let mut targets = Table::new();
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let mut replicas = broker_names(scenario);
        replicas.truncate(topic.replication_factor as usize);
        let preferred = rng.below(replicas.len() as u64) as usize;
        replicas.rotate_left(preferred);
        targets.insert(format!("{}-0", topic.name), replicas.into());
    }
    step(scenario, "reassign", targets, rng)
}

/// Names the topics that producers fill with keyed records, directly or through pipelines. The other workloads
/// need all of their records for a verdict.
pub(super) fn keyed_topics(file: &mut Table) -> Vec<Value> {
    let mut topics = Vec::new();
    for workload in tables_mut(file, "workload") {
        if workload.contains_key("keys") {
            topics.extend(workload.get("topic").cloned());
        } else if workload.get("from").is_some_and(|from| topics.contains(from)) {
            topics.extend(workload.get("to").cloned());
        }
    }
    topics
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(scenario: &Scenario) -> String {
        (1..=24).map(|seed| scenario.clone().varied(seed, true).file().to_string()).collect()
    }

    #[test]
    fn optional_aspects_vary_only_on_request() {
        let load = |name| crate::catalog::load(name, &Default::default()).unwrap().unwrap();
        let all = drawn(&load("random-faults"));
        let usual = drawn(&load("exactly-once-pipeline").under_nemesis());
        // An aspect whose result is invalid is dropped without a word, so each of its parts is listed.
        let keys = "controllers = 1,cleanup.policy,max.poll.records,delivery.timeout.ms,delete_records,\
                    tombstone_percent,compression.type,group.instance.id,cooperative-sticky,client.rack,by_duration,\
                    producer_byte_rate,replication.throttled.rate,delete_topics,cancel_reassignment,add_partitions,\
                    producer.id.expiration.ms,transactional.id.expiration.ms,retention.bytes,offsets.retention.minutes";
        for key in keys.split(',') {
            assert!(all.contains(key) && !usual.contains(key), "{key}");
        }
    }
}
