//! Proposes the reasons why a disk filled up, and the changes that keep it from filling.

use trial_disk::DiskFault;
use trial_faults::Fault;
use trial_node::Span;
use trial_run_record::{Reservation, RunRecord};
use trial_scenarios::{Scenario, Topic};
use trial_sorted::SortedSet;
use trial_text::format::{bytes, counted};
use trial_text::quantity::format_bytes;

use super::harm::Harm;
use super::suspect::{Change, Standing, Suspect};

/// The factors by which a disk is made larger.
const FACTORS: [u64; 3] = [2, 8, 64];
const SEGMENT_BYTES_MIN: u64 = 1 << 20;
const CHECK_INTERVAL: &str = "log.retention.check.interval.ms";
/// The longest that a segment waits for a check, and then for its deletion, with the change.
const PROMPT_MS: u64 = 1_000;

pub(super) fn suspects(scenario: &Scenario, record: &RunRecord, harm: &Harm<'_>) -> Vec<Suspect> {
    let of_faults = capacities(scenario).map(|(_, bytes)| bytes);
    let of_machine = scenario.machine.disk_size.filter(|_| !record.full_disks.is_empty());

    // Deleting records would hide their loss.
    let smallest = of_faults.chain(of_machine).min().filter(|_| !harm.is_loss());
    smallest.map(|bytes| retention(scenario, bytes)).into_iter().chain(of_machine.map(larger_disks)).collect()
}

/// Lists the reservations of a run, apart from those on a disk's capacity that was never reached. A change that stays
/// below such a limit has not dodged the fault.
pub(super) fn other_reservations(scenario: &Scenario, run: &RunRecord) -> Vec<Reservation> {
    let is_of_capacity = |reservation: &Reservation| {
        let fault = reservation.missed_fault().and_then(|span| run.timeline.faults.get(span));
        fault.is_some_and(|fault| capacities(scenario).any(|(at, _)| at.0 == fault.from_ns))
    };
    run.reservations.iter().filter(|reservation| !is_of_capacity(reservation)).cloned().collect()
}

/// Lists the times and sizes of the faults that give a disk a capacity.
fn capacities(scenario: &Scenario) -> impl Iterator<Item = (Span, u64)> {
    scenario.faults.iter().map(|it| it.get_ref()).filter_map(|entry| match entry.fault {
        Fault::Disk { what: DiskFault::Full(capacity), .. } => Some((entry.at, capacity?)),
        _ => None,
    })
}

/// Limits all logs together to a part of the disk. Retention works in whole segments, and only now and then.
fn retention(scenario: &Scenario, disk_bytes: u64) -> Suspect {
    let partitions: u64 = scenario.topics.iter().map(|topic| u64::from(topic.get_ref().partitions)).sum();
    let keeping = |divisor: u64| {
        let kept = disk_bytes / divisor / partitions.max(1);
        let lowered = |key: &str, value: u64, was: u64| (value < was).then(|| Change::setting(key, value));
        let of_topics = |key: &str, value: u64| lowered(key, value, highest(scenario, key));
        let segments = of_topics("segment.bytes", kept / 2);
        let has_tiny_segments = segments.is_some() && kept / 2 < SEGMENT_BYTES_MIN;
        let changes = [
            of_topics("retention.bytes", kept),
            segments,
            lowered(CHECK_INTERVAL, PROMPT_MS, scenario.limit(CHECK_INTERVAL)),
            of_topics("file.delete.delay.ms", PROMPT_MS),
        ];

        let mut change = Change::all(changes.iter().flatten()).costing("records are deleted sooner");
        if has_tiny_segments {
            change = change
                .costing("Kafka 4 refuses segments below 1 MiB, so scale these sizes up to your real disks");
        }
        Change { is_repair: true, ..change }
    };

    let mut changes = Vec::from([4, 16].map(keeping));
    changes.retain(|change| !change.edit.set.is_empty());
    let clause = excess(scenario, disk_bytes);
    Suspect::setting("retention.bytes", clause, Standing::Noted, changes)
}

/// Says why retention lets the logs outgrow a disk.
fn excess(scenario: &Scenario, disk_bytes: u64) -> String {
    let mut limits = SortedSet::new();
    let mut replicas = 0;
    let mut allowed: u64 = 0;
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let limit = value_in(scenario, topic, "retention.bytes");
        let own = u64::from(topic.partitions) * u64::from(topic.replication_factor);
        limits.insert(limit);
        replicas += own;
        allowed = allowed.saturating_add(limit.saturating_mul(own));
    }

    let brokers = u64::from(scenario.cluster.nodes).max(1);
    let allowed = allowed / brokers;
    if limits.contains(&u64::MAX) || allowed < disk_bytes {
        return "retention (retention.bytes, segment.bytes) kept more than the disk holds".to_owned();
    }
    let setting = match Vec::from_iter(limits)[..] {
        [limit] => format!("retention.bytes={limit}"),
        _ => "retention.bytes".to_owned(),
    };
    format!(
        "{setting} is a limit for each partition, so a broker with {} may keep {} on a disk of {}",
        counted(replicas.div_ceil(brokers), "partition"),
        bytes(allowed),
        bytes(disk_bytes)
    )
}

fn highest(scenario: &Scenario, key: &str) -> u64 {
    let values = scenario.topics.iter().map(|topic| value_in(scenario, topic.get_ref(), key));
    values.max().unwrap_or(u64::MAX)
}

/// Returns the limit with which a topic starts. Kafka writes -1 for none.
fn value_in(scenario: &Scenario, topic: &Topic, key: &str) -> u64 {
    let values = scenario.topic_values(&topic.name, key);
    values.first().and_then(|value| value.parse().ok()).unwrap_or(u64::MAX)
}

fn larger_disks(bytes: u64) -> Suspect {
    let changes = FACTORS.map(|factor| {
        let change = Change::setting("machine.disk_size", format_bytes(bytes.saturating_mul(factor)));
        Change {
            is_palliative: true,
            ..change.costing("a log that keeps growing fills that too, only later")
        }
    });

    let name = format!("machine.disk_size={}", format_bytes(bytes));
    let clause = format!("the disks filled up at {name}");
    Suspect::setting(name, clause, Standing::Noted, changes.into())
}
