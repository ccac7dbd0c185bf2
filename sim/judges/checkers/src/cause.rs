//! Traces violations back to known causes: faults of Kafka, unclean elections and power failures.

use std::collections::BTreeMap;

use trial_node::{CauseKind, KafkaFault, Property, Time, TopicPartition};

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

impl<'a> Scope<'a> {
    fn partition(self) -> Option<&'a TopicPartition> {
        match self {
            Scope::Replicas(tp) | Scope::Clients(tp) => Some(tp),
            Scope::Cluster | Scope::Processes => None,
        }
    }

    /// Returns true if a cause in the partition `origin`, or in none, can do harm here.
    fn is_reached_from(self, origin: Option<&TopicPartition>) -> bool {
        match (self, origin) {
            (Scope::Processes, _) => false,
            (Scope::Cluster, _) | (_, None) => true,
            (Scope::Replicas(tp), Some(origin)) => tp == origin,
            (Scope::Clients(tp), Some(origin)) => {
                tp == origin || trial_coordinator::is_internal(origin.topic.as_str())
            }
        }
    }
}

/// Orders the causes that could explain a violation. The greatest is blamed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    same_partition: bool,
    is_outage: bool,
    latest: Time,
    kind: CauseKind,
}

/// The causes seen so far, by kind and partition.
#[derive(Clone, Debug, Default)]
pub(crate) struct Causes(BTreeMap<(CauseKind, Option<TopicPartition>), Cause>);

impl Causes {
    pub(crate) fn add(&mut self, at: Time, kind: CauseKind, tp: Option<&TopicPartition>, what: String) {
        // A coordinator that has lost the end of its log sends old markers again. The loss is to blame.
        let lost_transactions = |(kind, tp): &(CauseKind, Option<TopicPartition>)| {
            kind.loses_records()
                && tp.as_ref().is_some_and(|tp| tp.topic.as_str() == trial_coordinator::TRANSACTION_STATE)
        };
        if kind == CauseKind::Kafka(KafkaFault::LateMarker) && self.0.keys().any(lost_transactions) {
            return;
        }
        let first = Cause { at, what, count: 0, violations: 0, latest: at, cured: false };
        let cause = self.0.entry((kind, tp.cloned())).or_insert(first);
        cause.count += 1;
        cause.latest = at;
        cause.cured = false;
    }

    pub(crate) fn cure(&mut self, kind: CauseKind) {
        self.0.entry((kind, None)).and_modify(|cause| cause.cured = true);
    }

    /// Finds the cause of a violation and counts the violation there. A cause in the same partition
    /// is preferred, and then the latest. A failure to recover goes to an outage before a loss of records.
    pub(crate) fn blame(&mut self, property: Property, scope: Scope<'_>) -> Option<CauseKind> {
        let candidates = self.0.iter_mut().filter_map(|((kind, origin), cause)| {
            let is_candidate =
                !cause.cured && kind.can_break(property) && scope.is_reached_from(origin.as_ref());
            let rank = Rank {
                same_partition: origin.is_some() && origin.as_ref() == scope.partition(),
                is_outage: property == Property::Liveness && !kind.can_break(Property::LostWrite),
                latest: cause.latest,
                kind: *kind,
            };
            is_candidate.then_some((rank, cause))
        });

        let (rank, cause) = candidates.max_by_key(|(rank, _)| *rank)?;
        cause.violations += 1;
        Some(rank.kind)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (CauseKind, &Cause)> {
        self.0.iter().map(|((kind, _), cause)| (*kind, cause))
    }
}
