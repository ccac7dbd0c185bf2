//! Traces violations back to known causes: faults of Kafka, unclean elections, power failures and
//! destroyed disks.

use std::ops::Range;

use trial_coordinator::REMOTE_LOG_METADATA;
use trial_node::{CauseKind, KafkaFault, Offset, Property, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;

/// The faults that stop a share group in one partition, and nothing else, until a leader loads its state again.
const SHARE_STALLS: [CauseKind; 2] =
    [CauseKind::Kafka(KafkaFault::AbortedRecordsStall), CauseKind::Kafka(KafkaFault::FilledHoleStall)];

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
    /// The time of the first loss of records since the latest occurrence.
    first_loss: Option<Time>,
}

/// The part of the cluster that a violation concerns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scope<'a> {
    /// The replicas of one partition, which no other partition can affect.
    Replicas(&'a TopicPartition),
    /// A record that is missing at this offset. Only what took it from the partition can explain that.
    Missing(&'a TopicPartition, Offset),
    /// Clients' view of one partition, which also depends on the coordinators' topics.
    Clients(&'a TopicPartition),
    /// Records of one partition that a share group has not finished. Whatever holds up its workers can explain that.
    Backlog(&'a TopicPartition),
    /// Several partitions, or none.
    Cluster,
    /// Processes that are down, or the quorum. Only the loss of metadata affects these.
    Processes,
}

impl<'a> Scope<'a> {
    fn partition(self) -> Option<&'a TopicPartition> {
        match self {
            Scope::Replicas(tp) | Scope::Missing(tp, _) | Scope::Clients(tp) | Scope::Backlog(tp) => Some(tp),
            Scope::Cluster | Scope::Processes => None,
        }
    }

    /// Returns true if a cause in the partition `origin`, or in none, can do harm here.
    fn is_reached_from(self, origin: Option<&TopicPartition>) -> bool {
        match (self, origin) {
            (Scope::Processes, _) => false,
            (Scope::Cluster | Scope::Backlog(_), _) | (_, None) => true,
            (Scope::Replicas(tp) | Scope::Missing(tp, _), Some(origin)) => tp == origin,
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

/// Committed offsets that a new leader lacked.
#[derive(Clone, Debug)]
struct Loss {
    offsets: Range<Offset>,
    cause: Option<CauseKind>,
}

/// The causes seen so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Causes {
    seen: SortedMap<(CauseKind, Option<TopicPartition>), Cause>,
    /// Each partition's losses, oldest first.
    losses: SortedMap<TopicPartition, Vec<Loss>>,
    /// The empty topics that a probe moves about. What it provokes there must excuse nothing elsewhere.
    pub(crate) shuffled: SortedSet<TopicName>,
    /// For each tiered partition, the offset below which some replica has left records to the object store.
    remote_below: SortedMap<TopicPartition, Offset>,
}

impl Causes {
    pub(crate) fn add(&mut self, at: Time, kind: CauseKind, tp: Option<&TopicPartition>, what: String) {
        // A coordinator that has lost the end of its log sends old markers again. The loss is to blame.
        let lost_transactions = |(kind, tp): &(CauseKind, Option<TopicPartition>)| {
            kind.loses_records()
                && tp.as_ref().is_some_and(|tp| tp.topic.as_str() == trial_coordinator::TRANSACTION_STATE)
        };
        if kind == CauseKind::Kafka(KafkaFault::LateMarker) && self.seen.keys().any(lost_transactions) {
            return;
        }
        if kind == CauseKind::UncleanElection && tp.is_some_and(|tp| self.shuffled.contains(&tp.topic)) {
            return;
        }
        let first = Cause { at, what, count: 0, violations: 0, latest: at, cured: false, first_loss: None };
        let cause = self.seen.entry((kind, tp.cloned())).or_insert(first);
        cause.count += 1;
        cause.latest = at;
        cause.cured = false;
        cause.first_loss = None;
    }

    pub(crate) fn is_active(&self, kind: CauseKind, tp: &TopicPartition) -> bool {
        self.seen.get(&(kind, Some(tp.clone()))).is_some_and(|cause| !cause.cured)
    }

    pub(crate) fn cure(&mut self, kind: CauseKind) {
        self.seen.entry((kind, None)).and_modify(|cause| cause.cured = true);
    }

    pub(crate) fn share_state_loaded(&mut self, tp: &TopicPartition) {
        for kind in SHARE_STALLS {
            self.seen.entry((kind, Some(tp.clone()))).and_modify(|cause| cause.cured = true);
        }
    }

    /// Records that a new leader lacks the committed `offsets`, once the causes of that have been added. Those of
    /// the partition's earlier losses have done their harm, and explain nothing that follows.
    pub(crate) fn lost(&mut self, at: Time, tp: &TopicPartition, offsets: Range<Offset>) {
        for ((kind, origin), cause) in &mut self.seen {
            if kind.loses_records() && origin.as_ref() == Some(tp) {
                cause.cured |= *cause.first_loss.get_or_insert(at) < at;
            }
        }

        let cause = self.likeliest(Property::LeaderCompleteness, Scope::Replicas(tp)).map(|(kind, _)| kind);
        self.losses.entry(tp.clone()).or_default().push(Loss { offsets, cause });
    }

    /// Finds the cause of a violation and counts the violation there. A cause in the same partition
    /// is preferred, and then the latest. A failure to recover goes to an outage before a loss of records.
    /// A missing record goes to the cause of the loss that took it.
    pub(crate) fn blame(&mut self, property: Property, scope: Scope<'_>) -> Option<CauseKind> {
        let (kind, cause) = match self.loss_of(scope) {
            Some(loss) => {
                let kind = loss.cause?;
                let of_kind = self.seen.iter_mut().filter(|((other, _), _)| *other == kind);
                let mut of_kind = of_kind.filter(|((_, origin), _)| scope.is_reached_from(origin.as_ref()));
                (kind, of_kind.next_back()?.1)
            }
            None => self.likeliest(property, scope)?,
        };
        cause.violations += 1;
        Some(kind)
    }

    /// Finds the latest loss that took a missing record's offset.
    fn loss_of(&self, scope: Scope<'_>) -> Option<&Loss> {
        let Scope::Missing(tp, offset) = scope else { return None };
        self.losses.get(tp)?.iter().rfind(|loss| loss.offsets.contains(&offset))
    }

    /// Notes the local start of a replica that has remote records.
    pub(crate) fn tiered(&mut self, tp: &TopicPartition, local_start: Offset) {
        let below = self.remote_below.entry(tp.clone()).or_default();
        *below = local_start.max(*below);
    }

    /// Returns true if the loss of remote segments can break `property` there.
    fn relies_on_store(&self, property: Property, scope: Scope<'_>) -> bool {
        let below = scope.partition().and_then(|tp| self.remote_below.get(tp));
        below.is_some_and(|below| match scope {
            Scope::Missing(_, offset) => offset < *below,
            Scope::Replicas(_) => property == Property::Liveness,
            _ => true,
        })
    }

    fn likeliest(&mut self, property: Property, scope: Scope<'_>) -> Option<(CauseKind, &mut Cause)> {
        let relies_on_store = self.relies_on_store(property, scope);
        let candidates = self.seen.iter_mut().filter_map(|((kind, origin), cause)| {
            // Every guarantee rests on the metadata. But a process that stays down may have any other reason.
            let is_down = property == Property::Liveness && matches!(scope, Scope::Processes);
            let took_metadata = *kind == CauseKind::DisksDestroyed && origin.is_none() && !is_down;
            let is_reached = match origin.as_ref().zip(scope.partition()) {
                _ if SHARE_STALLS.contains(kind) => {
                    matches!(scope, Scope::Backlog(tp) if origin.as_ref() == Some(tp))
                }
                // Remote segments whose records are lost there are lost too.
                Some((origin, tp)) if origin != tp && origin.topic.as_str() == REMOTE_LOG_METADATA => {
                    relies_on_store
                }
                _ => scope.is_reached_from(origin.as_ref()),
            };
            let is_candidate = took_metadata || (!cause.cured && kind.can_break(property) && is_reached);
            let is_apart =
                |tp: &TopicPartition| self.shuffled.contains(&tp.topic) && scope.partition() != Some(tp);
            let is_candidate = is_candidate && !origin.as_ref().is_some_and(is_apart);
            let rank = Rank {
                same_partition: origin.is_some() && origin.as_ref() == scope.partition(),
                is_outage: property == Property::Liveness && !kind.can_break(Property::LostWrite),
                latest: cause.latest,
                kind: *kind,
            };
            is_candidate.then_some((rank, cause))
        });

        let (rank, cause) = candidates.max_by_key(|(rank, _)| *rank)?;
        Some((rank.kind, cause))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (CauseKind, &Cause)> {
        self.seen.iter().map(|((kind, _), cause)| (*kind, cause))
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;

    use super::*;

    #[test]
    fn a_fault_in_a_shuffled_topic_excuses_nothing_elsewhere() {
        let tp = TopicPartition::new(StrBytes::from_static_str("moved"), 0);
        let kind = CauseKind::Kafka(KafkaFault::ElrCleared);
        let mut causes = Causes { shuffled: SortedSet::from([tp.topic.clone()]), ..Causes::default() };
        causes.add(Time::ZERO, kind, Some(&tp), String::new());

        assert_eq!(causes.blame(Property::Liveness, Scope::Replicas(&tp)), Some(kind));
        assert_eq!(causes.blame(Property::Liveness, Scope::Cluster), None);
    }

    #[test]
    fn a_share_stall_explains_only_the_backlog_of_its_partition_until_the_next_load() {
        let [stalled, other] =
            [0, 1].map(|index| TopicPartition::new(StrBytes::from_static_str("jobs"), index));
        for kind in SHARE_STALLS {
            let mut causes = Causes::default();
            causes.add(Time::ZERO, kind, Some(&stalled), String::new());
            causes.share_state_loaded(&other);

            assert_eq!(causes.blame(Property::Liveness, Scope::Backlog(&stalled)), Some(kind));
            for scope in [Scope::Backlog(&other), Scope::Replicas(&stalled), Scope::Cluster] {
                assert_eq!(causes.blame(Property::Liveness, scope), None, "{scope:?}");
            }
            causes.share_state_loaded(&stalled);
            assert_eq!(causes.blame(Property::Liveness, Scope::Backlog(&stalled)), None);
        }
    }

    #[test]
    fn lost_remote_metadata_explains_only_remote_records() {
        let named = |topic| TopicPartition::new(StrBytes::from_static_str(topic), 0);
        let (tiered, local, kind) = (named("tiered"), named("local"), CauseKind::PowerLoss);
        let mut causes = Causes::default();
        causes.add(Time::ZERO, kind, Some(&named(REMOTE_LOG_METADATA)), String::new());
        causes.tiered(&tiered, Offset(10));

        assert_eq!(causes.blame(Property::LostWrite, Scope::Missing(&tiered, Offset(9))), Some(kind));
        for scope in [Scope::Missing(&tiered, Offset(10)), Scope::Replicas(&tiered), Scope::Clients(&local)] {
            assert_eq!(causes.blame(Property::LostWrite, scope), None, "{scope:?}");
        }
    }
}
