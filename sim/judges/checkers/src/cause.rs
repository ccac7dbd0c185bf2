//! Traces violations back to known causes: faults of Kafka, unclean elections and power failures.

use std::collections::BTreeMap;

use trial_node::kafka_fault::LOSS;
use trial_node::{KafkaFault, Time, TopicPartition};

/// A known way in which Kafka breaks its guarantees. Later variants are more specific.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CauseKind {
    /// A replica that was out of sync became the leader.
    UncleanElection,
    /// A known fault of Apache Kafka.
    Kafka(KafkaFault),
    /// A flaw of transaction version 1, which only version 2 mends (KAFKA-17754).
    LateEndTxn,
    /// A replica lost unflushed records in a power failure and then became the leader.
    PowerLoss,
}

impl CauseKind {
    /// The name used in `expect.allow` and in reports.
    pub fn name(self) -> &'static str {
        match self {
            CauseKind::UncleanElection => "unclean-election",
            CauseKind::Kafka(fault) => fault.name(),
            CauseKind::LateEndTxn => "late-end-txn",
            CauseKind::PowerLoss => "power-loss",
        }
    }

    /// A one-sentence description.
    pub fn title(self) -> &'static str {
        match self {
            CauseKind::UncleanElection => "An unclean leader election lost committed records.",
            CauseKind::Kafka(fault) => fault.title(),
            CauseKind::LateEndTxn => "A delayed EndTxn request ended the next transaction (KAFKA-17754).",
            CauseKind::PowerLoss => "A power failure lost committed records that had not been flushed.",
        }
    }

    fn breaks(self) -> &'static [&'static str] {
        match self {
            CauseKind::Kafka(fault) => fault.breaks(),
            CauseKind::LateEndTxn => KafkaFault::LateMarker.breaks(),
            CauseKind::UncleanElection | CauseKind::PowerLoss => LOSS,
        }
    }
}

/// The occurrences of one kind of cause in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The time of the first occurrence.
    pub at: Time,
    /// The facts of the first occurrence.
    pub what: String,
    /// The number of occurrences.
    pub count: u64,
    /// The number of violations traced back to it.
    pub violations: u64,
    latest: Time,
    /// True once the fault has ended, so that it explains nothing more.
    cured: bool,
}

/// The part of the cluster that a violation concerns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scope<'a> {
    /// The replicas of one partition, which no other partition can affect.
    Replicas(&'a TopicPartition),
    /// Clients' view of one partition, which also depends on the coordinators' topics.
    Clients(&'a TopicPartition),
    /// Several partitions, or none.
    Cluster,
    /// Processes that are down, or the quorum. No known cause affects these.
    Processes,
}

/// The causes seen so far, by kind and partition.
#[derive(Clone, Debug, Default)]
pub(crate) struct Causes(BTreeMap<(CauseKind, Option<TopicPartition>), Cause>);

impl Causes {
    pub(crate) fn add(&mut self, at: Time, kind: CauseKind, tp: Option<&TopicPartition>, what: String) {
        // A coordinator that has lost the end of its log sends old markers again. The loss is to blame.
        let lost_transactions = |(kind, tp): &(CauseKind, Option<TopicPartition>)| {
            kind.breaks().contains(&"leader-completeness")
                && tp.as_ref().is_some_and(|tp| tp.topic.as_str() == trial_coordinator::TRANSACTION_STATE)
        };
        if kind == CauseKind::Kafka(KafkaFault::LateMarker) && self.0.keys().any(lost_transactions) {
            return;
        }
        let first = Cause { at, what, count: 0, violations: 0, latest: at, cured: false };
        let cause = self.0.entry((kind, tp.cloned())).or_insert(first);
        cause.count += 1;
        (cause.latest, cause.cured) = (at, false);
    }

    pub(crate) fn cure(&mut self, kind: CauseKind) {
        self.0.entry((kind, None)).and_modify(|cause| cause.cured = true);
    }

    /// Finds the cause of a violation and counts the violation there. A cause in the same partition
    /// is preferred, and then the latest. A failure to recover goes to an outage before a loss of records.
    pub(crate) fn blame(&mut self, property: &str, scope: Scope<'_>) -> Option<CauseKind> {
        let candidates =
            self.0.iter_mut().filter(|(_, cause)| !cause.cured).filter_map(|((kind, origin), cause)| {
                let same_partition = match (scope, origin) {
                    (Scope::Processes, _) => return None,
                    (Scope::Replicas(tp) | Scope::Clients(tp), Some(origin)) if tp == origin => true,
                    (Scope::Clients(_), Some(origin))
                        if trial_coordinator::is_internal(origin.topic.as_str()) =>
                    {
                        false
                    }
                    (Scope::Cluster, _) | (_, None) => false,
                    _ => return None,
                };
                let outage = property == "liveness" && !kind.breaks().contains(&"lost-write");
                kind.breaks()
                    .contains(&property)
                    .then_some(((same_partition, outage, cause.latest, *kind), cause))
            });
        let ((.., kind), cause) = candidates.max_by_key(|(rank, _)| *rank)?;
        cause.violations += 1;
        Some(kind)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (CauseKind, &Cause)> {
        self.0.iter().map(|((kind, _), cause)| (*kind, cause))
    }
}
