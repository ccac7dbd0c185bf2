//! The metrics of share groups.

use trial_broker::Broker;
use trial_node::view::CoordinatorEntry;

use super::lag::group_entries;
use super::store::Label::{Number, Text};
use super::{Metric, Samples};

/// The acknowledge types that have a meter, with their numbers on the wire.
const ACKNOWLEDGE_TYPES: [(&str, usize); 4] = [("Accept", 1), ("Release", 2), ("Reject", 3), ("Renew", 4)];

/// Scrapes a broker's sessions, share partitions and groups. Without share groups, it has none of these metrics.
pub(super) fn scrape(broker: &Broker, out: &mut Samples) {
    if !broker.image().features().iter().any(|(name, level)| name.as_str() == "share.version" && *level > 0) {
        return;
    }

    let gauges = broker.share_gauges();
    out.put(
        &[],
        &[
            (Metric::ShareSessions, gauges.sessions as f64),
            (Metric::ShareSessionPartitions, gauges.session_partitions as f64),
            (Metric::ShareSessionEvictions, gauges.evictions as f64),
        ],
    );
    for (name, number) in ACKNOWLEDGE_TYPES {
        out.put(
            &[("ackType", Text(name))],
            &[(Metric::ShareAcknowledgements, gauges.acknowledged[number] as f64)],
        );
    }

    for it in broker.share_partition_gauges() {
        out.put(
            &[
                ("group", Text(it.group.as_str())),
                ("topic", Text(it.topic.as_str())),
                ("partition", Number(it.id.partition)),
            ],
            &[
                (Metric::ShareInFlightRecords, it.in_flight_records as f64),
                (Metric::ShareInFlightBatches, it.in_flight_batches as f64),
                (Metric::ShareLockTimeouts, it.expired_locks as f64),
            ],
        );
    }
    for (group, counts) in broker.dead_letter_gauges() {
        out.put(
            &[("group", Text(group.as_str()))],
            &[
                (Metric::ShareDeadLetters, counts.records as f64),
                (Metric::ShareDeadLetterProduces, counts.produces as f64),
                (Metric::ShareDeadLetterFailures, counts.failed_produces as f64),
            ],
        );
    }

    let (mut empty, mut stable) = (0.0, 0.0);
    group_entries(broker, &mut |entry| match entry {
        CoordinatorEntry::ShareGroup { members: 0, .. } => empty += 1.0,
        CoordinatorEntry::ShareGroup { .. } => stable += 1.0,
        _ => {}
    });
    out.put(&[("state", Text("Empty"))], &[(Metric::ShareGroups, empty)]);
    out.put(&[("state", Text("Stable"))], &[(Metric::ShareGroups, stable)]);
}
