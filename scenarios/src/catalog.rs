//! The built-in scenarios, embedded in the binary.

use crate::read::ScenarioError;
use crate::{Scenario, Services};

macro_rules! catalog {
    ($($subject:literal: [$($name:literal,)*],)*) => {
        /// The name and TOML source of every built-in scenario.
        pub const FILES: &[(&str, &str)] = &[
            $($(($name, include_str!(concat!("../catalog/", $name, ".toml"))),)*)*
        ];

        /// Each subject, with the names of its scenarios.
        pub const SUBJECTS: &[(&str, &[&str])] = &[$(($subject, &[$($name),*])),*];
    };
}

catalog! {
    "Brokers, power and networks": [
        "leader-crash",
        "follower-crash",
        "controller-crash",
        "zone-outage",
        "isolated-leader",
        "one-way-partition",
        "power-loss-of-all",
        "rolling-restart",
        "hasty-roll",
        "paused-leader",
        "flapping-link",
        "stale-address",
    ],
    "Disks and files": [
        "slow-disk",
        "log-dir-failure",
        "log-dir-replaced",
        "disk-eio",
        "disk-full",
        "torn-write",
        "lost-fsync",
        "bit-rot",
        "misdirected-write",
        "file-lost",
    ],
    "Leaders and replicas": [
        "leadership-transfer",
        "lone-in-sync",
        "reassignment-under-load",
        "reassignment-cancelled",
        "rack-aware-follower-fetch",
        "elr-power-loss",
    ],
    "Quotas, logins and timeouts": [
        "throttled-client",
        "sasl-and-acls",
        "impatient-producer",
    ],
    "Elections and random faults": [
        "contested-elections",
        "churn",
        "random-faults",
        "unclean-election",
    ],
    "Exactly-once pipelines": [
        "exactly-once-pipeline",
        "pipeline-broker-kill",
        "pipeline-group-coordinator-kill",
        "pipeline-transaction-coordinator-kill",
        "pipeline-leader-isolation",
        "pipeline-client-kill",
        "pipeline-zombie",
        "pipeline-rolling-restart",
        "pipeline-power-loss",
        "pipeline-held-end-txn",
        "pipeline-late-produce",
        "pipeline-commit-timeout",
        "pipeline-aimed-faults",
        "kill-before-commit",
    ],
    "Consumer groups": [
        "rebalance-storm",
        "consumer-falls-behind",
        "static-member-bounce",
        "protocol-migration",
    ],
    "Transactions and delivery guarantees": [
        "bank-transfers",
        "append-lists",
        "semantics-table",
    ],
    "Retention and compaction": [
        "retention-under-load",
        "compaction-under-leader-changes",
        "compaction-of-transactions",
    ],
    "Streams and SQL": [
        "streams-top-tags",
        "streams-unusual-orders",
        "streams-three-items",
        "streams-blue-green",
        "streams-group-random-faults",
        "streams-join-replay",
    ],
    "The REST proxy": [
        "rest-lost-response",
    ],
    "Tiered storage": [
        "tiered-store-outage",
        "tiered-broker-replaced",
        "tiered-random-faults",
    ],
    "Share groups": [
        "share-idle-workers",
        "share-slow-worker",
        "share-poison-record",
        "share-random-faults",
        "share-long-random-faults",
    ],
    "Mirrors and regions": [
        "mirror-both-ways",
        "mirror-retention-gap",
        "region-lost",
        "topic-moved",
        "mirrored-or-stretched",
    ],
    "Connect and schemas": [
        "connect-workers-come-and-go",
        "connect-late-commit",
        "schema-change-under-load",
        "registry-leader-cut-off",
        "connect-poison-record",
    ],
    "Known bugs of Apache Kafka": [
        "kafka-empty-replica-elected",
        "kafka-unmounted-disk",
        "kafka-clock-ahead",
        "kafka-min-isr-raised",
        "kafka-late-delete",
        "kafka-recreated-topic",
        "kafka-first-batch-overtaken",
        "kafka-clock-behind",
        "kafka-deleted-records-return",
        "kafka-zombie-rejoins",
        "kafka-background-revocation",
        "kafka-late-marker",
        "kafka-restart-duplicates",
        "kafka-producer-forgotten",
        "kafka-fenced-commit",
        "kafka-late-registration",
        "kafka-last-epoch",
        "kafka-marker-dropped",
        "kafka-elr-cleared",
        "kafka-marker-unanswered",
        "kafka-transaction-log-expanded",
        "kafka-failed-disk-stall",
        "kafka-small-segments",
        "kafka-shutdown-blocked",
        "kafka-unregistered-alive",
        "kafka-silent-coordinator",
        "kafka-late-init",
        "kafka-late-join",
        "kafka-static-self-fence",
        "kafka-migration-pause",
        "kafka-cancelled-move",
        "kafka-moved-replica-stays-eligible",
        "kafka-downgrade-forgets-partitions",
        "kafka-early-upgrade-kills-consumer",
        "kafka-reassignment-drops-kept-replica",
        "kafka-compaction-duplicates",
        "kafka-sixth-batch",
        "kafka-restart-skips-rebalance",
        "kafka-aborted-records-stall",
        "kafka-latest-not-stored",
        "kafka-throttled-records-dropped",
        "kafka-lost-task-assignment",
        "kafka-endpoint-hides-status",
        "kafka-latest-reads-all",
        "kafka-filled-hole-stall",
        "kafka-divergence-deleted",
    ],
}

/// Loads a built-in scenario, or returns `None` if the name is unknown.
///
/// # Errors
/// Only if the embedded file is invalid, which the tests rule out.
pub fn load(name: &str, services: &Services) -> Option<Result<Scenario, ScenarioError>> {
    let (name, text) = FILES.iter().find(|(n, _)| *n == name)?;
    Some(services.read(&format!("catalog/{name}.toml"), text))
}

/// Suggests the closest scenario name for a misspelled one.
pub fn nearest(name: &str) -> Option<&'static str> {
    trial_text::nearest(name, FILES.iter().map(|(n, _)| *n))
}

#[cfg(test)]
mod tests {
    use trial_sorted::Sort;

    use super::*;

    #[test]
    fn every_file_is_in_the_list() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/catalog");
        let mut files: Vec<String> = std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        files.stable_sort();
        let mut listed: Vec<String> = FILES.iter().map(|(name, _)| format!("{name}.toml")).collect();
        listed.stable_sort();
        assert_eq!(files, listed);
    }
}
