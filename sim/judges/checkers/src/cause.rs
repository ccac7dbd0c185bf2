//! Traces violations back to known causes: faults of Kafka, unclean elections, power failures,
//! destroyed disks and damaged files.
//!
//! A cause explains a violation only if it can break that property, touched something that the violation depends
//! on, and struck before the harm was done.
//!
//! By the same rule, a cause can explain why a pipeline, query or producer did no work at all.
//!
//! - A cause in a partition can explain damage to its replicas and records, and the clients and services that use it.
//! - A cause in a partition of `__consumer_offsets` can explain damage to the groups that live there.
//! - A cause in a partition of `__transaction_state` can explain damage to the transactional ids that live there, their
//!   topics, and the users of those topics.
//! - A cause in `__share_group_state` can explain damage to all share groups.
//! - A cause in a coordinator, for a bug of Kafka that names no partition can explain damage to all groups, or all
//!   transactions.
//! - A cause in a broker that runs but serves nothing can explain damage to everything but processes that are down,
//!   until it restarts.
//!
//! Some damage is found only at the end of the run, so it has to be dated:
//!
//! - A pipeline's duplicate counts from the commit of its last copy.
//! - A stuck client counts from the moment when it has had work but made no progress for 15 s, at least 75 s after the
//!   last fault healed.
//! - Any other stall, or a wrong result of a query or sink counts from the end of the run.
//!
//! Losses are matched more closely:
//!
//! - Each election that loses committed records needs a cause of its own. An earlier loss in that partition explains
//!   nothing after it.
//! - A missing record is blamed on the election that truncated its offset. Only a transactional record can be blamed on
//!   a loss in an internal topic.
//! - `power-loss` needs a leader that lost only unflushed records and none of its files.
//! - `empty-replica-elected` and `unmounted-disk` explain only records that another replica still had.
//! - Once `disks-destroyed` has taken committed metadata, it explains any violation.
//!
//! `power-loss` can also leave a transaction in `PrepareCommit` or `PrepareAbort` for good. If `__transaction_state`
//! falls back further than a partition of the transaction, that partition knows a later producer epoch and refuses the
//! marker. As in Kafka, the coordinator does not try again, and the transactional id stays unusable. The violation of
//! `liveness` names that partition. `log.flush.interval.messages=1` prevents it.
//!
//! `committed-kept`, `quorum-durable` and `safe-compaction` stop checking once a fault has damaged flushed data.

use std::ops::Range;

use trial_coordinator::{REMOTE_LOG_METADATA, TRANSACTION_STATE};
use trial_node::{CauseKind, KafkaFault, Offset, Property, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;

use crate::links::{Footprint, Links, Part};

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
    /// The times in which it could do harm, oldest first.
    periods: Vec<Period>,
    /// The time of the first loss of records since the latest occurrence.
    first_loss: Option<Time>,
    /// True while only its fault is known, and no broker was seen to suffer from it.
    is_suspected: bool,
}

/// The occurrences of a cause until it was cured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Period {
    first: Time,
    latest: Time,
    cured: Option<Time>,
}

impl Cause {
    fn suspected(at: Time, what: String) -> Cause {
        let periods = vec![Period { first: at, latest: at, cured: None }];
        Cause { at, what, count: 1, violations: 0, periods, first_loss: None, is_suspected: true }
    }

    fn ongoing(&self) -> Option<&Period> {
        self.periods.last().filter(|period| period.cured.is_none())
    }

    fn cure(&mut self, at: Time) {
        if let Some(period) = self.periods.last_mut() {
            period.cured.get_or_insert(at);
        }
    }

    /// Returns the time of an occurrence that was in force at `at`.
    fn struck_before(&self, at: Time) -> Option<Time> {
        let period = self.periods.iter().rfind(|it| it.first <= at && it.cured.is_none_or(|end| at < end))?;
        Some(if period.latest <= at { period.latest } else { period.first })
    }
}

/// A kind of cause and the partition in which it struck, if any.
type Key = (CauseKind, Option<TopicPartition>);

/// The part of the cluster that a violation concerns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scope<'a> {
    /// The replicas of one partition, which no other partition can affect.
    Replicas(&'a TopicPartition),
    /// A record that is missing at this offset. Only what took it from the partition can explain that.
    Missing(&'a TopicPartition, Offset),
    /// Clients' view of one partition, which also depends on the coordinators of its readers and writers.
    Clients(&'a TopicPartition),
    /// Records of one partition that a share group has not finished.
    Backlog(&'a TopicPartition),
    /// Work that involves these parts.
    Work(&'a [Part]),
    /// The brokers' own state, which no partition affects.
    Brokers,
    /// Processes that are down, or the quorum. Only the loss of metadata affects these.
    Processes,
}

impl<'a> Scope<'a> {
    pub(crate) fn partition(self) -> Option<&'a TopicPartition> {
        match self {
            Scope::Replicas(tp) | Scope::Missing(tp, _) | Scope::Clients(tp) | Scope::Backlog(tp) => Some(tp),
            Scope::Work(_) | Scope::Brokers | Scope::Processes => None,
        }
    }

    fn parts(self) -> Vec<Part> {
        match self {
            Scope::Clients(tp) | Scope::Backlog(tp) => {
                vec![Part::Partition(tp.clone()), Part::Readers(tp.clone())]
            }
            Scope::Work(parts) => parts.to_vec(),
            Scope::Replicas(_) | Scope::Missing(..) | Scope::Brokers | Scope::Processes => Vec::new(),
        }
    }
}

/// Orders the causes that could explain a violation. The greatest is blamed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    was_seen: bool,
    same_partition: bool,
    is_outage: bool,
    latest: Time,
    kind: CauseKind,
}

/// Committed offsets that a new leader lacked.
#[derive(Clone, Debug)]
pub(crate) struct Loss {
    pub(crate) at: Time,
    offsets: Range<Offset>,
    cause: Option<Key>,
    /// The time at which its cause struck.
    struck: Time,
}

/// The causes seen so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Causes {
    seen: SortedMap<Key, Cause>,
    pub(crate) links: Links,
    /// The transactional ids whose EndTxn came late.
    pub(crate) ended_late: SortedSet<String>,
    /// The topics that a client has asked to delete by name.
    pub(crate) deleted: SortedSet<TopicName>,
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
        if kind == CauseKind::Kafka(KafkaFault::LateMarker)
            && tp.is_some_and(|tp| self.has_lost_transactions(tp))
        {
            return;
        }
        if kind == CauseKind::UncleanElection && tp.is_some_and(|tp| self.shuffled.contains(&tp.topic)) {
            return;
        }
        let cause =
            self.seen.entry((kind, tp.cloned())).or_insert_with(|| Cause::suspected(at, String::new()));
        if std::mem::take(&mut cause.is_suspected) {
            (cause.at, cause.what, cause.count) = (at, what, 0);
        }
        cause.count += 1;
        cause.first_loss = None;
        match cause.periods.last_mut().filter(|period| period.cured.is_none()) {
            Some(period) => period.latest = at,
            None => cause.periods.push(Period { first: at, latest: at, cured: None }),
        }
    }

    /// Records that files of a partition are damaged, or any files if there is none. Until [`Causes::add`] confirms
    /// that a broker has met the damage, it explains only what no other cause does.
    pub(crate) fn suspect_damage(&mut self, at: Time, tp: Option<&TopicPartition>, what: String) {
        self.seen.entry((CauseKind::DamagedFile, tp.cloned())).or_insert(Cause::suspected(at, what));
    }

    /// Returns true if a fault may have damaged the files of this partition, or else of the metadata log.
    pub(crate) fn may_be_damaged(&self, tp: Option<&TopicPartition>) -> bool {
        [tp.cloned(), None]
            .into_iter()
            .any(|origin| self.seen.contains_key(&(CauseKind::DamagedFile, origin)))
    }

    fn has_lost_transactions(&self, tp: &TopicPartition) -> bool {
        let parts = [Part::Partition(tp.clone())];
        let footprint = self.links.footprint(&parts);
        self.damaged().any(|it| it.topic.as_str() == TRANSACTION_STATE && self.links.reaches(it, &footprint))
    }

    /// Lists the partitions from which a cause may have taken records.
    fn damaged(&self) -> impl Iterator<Item = &TopicPartition> {
        self.seen.keys().filter(|(kind, _)| kind.loses_records()).filter_map(|(_, origin)| origin.as_ref())
    }

    pub(crate) fn has_lost(&self, tp: &TopicPartition) -> bool {
        self.damaged().any(|it| {
            it == tp || (it.topic.as_str() == REMOTE_LOG_METADATA && self.remote_below.contains_key(tp))
        })
    }

    pub(crate) fn is_active(&self, kind: CauseKind, tp: &TopicPartition) -> bool {
        self.seen.get(&(kind, Some(tp.clone()))).is_some_and(|cause| cause.ongoing().is_some())
    }

    /// Ends an outage. Unlike a loss it leaves nothing behind, so it no longer explains anything.
    pub(crate) fn cure(&mut self, kind: CauseKind) {
        self.seen.entry((kind, None)).and_modify(|cause| cause.periods.clear());
    }

    pub(crate) fn share_state_loaded(&mut self, tp: &TopicPartition) {
        for kind in SHARE_STALLS {
            self.seen.entry((kind, Some(tp.clone()))).and_modify(|cause| cause.periods.clear());
        }
    }

    /// Records that a new leader lacks the committed `offsets`, once the causes of that have been added. Those of
    /// the partition's earlier losses have done their harm, and explain nothing that follows.
    pub(crate) fn lost(&mut self, at: Time, tp: &TopicPartition, offsets: Range<Offset>) {
        for ((kind, origin), cause) in &mut self.seen {
            if kind.loses_records() && origin.as_ref() == Some(tp) && *cause.first_loss.get_or_insert(at) < at
            {
                cause.cure(at);
            }
        }

        let cause = self.likeliest(Property::LeaderCompleteness, Scope::Replicas(tp), at).cloned();
        let struck = cause.as_ref().and_then(|key| self.seen[key].struck_before(at)).unwrap_or(at);
        self.losses.entry(tp.clone()).or_default().push(Loss { at, offsets, cause, struck });
    }

    /// Returns the time of the last loss that cut the log back to `offset` or further, or zero.
    pub(crate) fn rewritten_at(&self, tp: &TopicPartition, offset: Offset) -> Time {
        let mut losses = self.losses.get(tp).into_iter().flatten();
        losses.rfind(|loss| loss.offsets.start <= offset).map_or(Time::ZERO, |loss| loss.at)
    }

    /// Returns a time by which the record at `offset` was written: just before the first loss that it has survived.
    pub(crate) fn written_by(&self, tp: &TopicPartition, offset: Offset) -> Time {
        let rewritten = self.rewritten_at(tp, offset);
        let survived = self.losses.get(tp).into_iter().flatten().find(|loss| loss.struck > rewritten);
        survived.map_or(Time::MAX, |loss| Time(loss.struck.0 - 1))
    }

    /// Finds the cause of harm that was `done_by` some time, and counts the violation there. A missing record goes
    /// to the cause of the loss that took it.
    pub(crate) fn blame(&mut self, property: Property, scope: Scope<'_>, done_by: Time) -> Option<CauseKind> {
        let key = match self.loss_of(scope) {
            Some(loss) => loss.cause.clone()?,
            None => self.likeliest(property, scope, done_by)?.clone(),
        };
        self.seen.get_mut(&key)?.violations += 1;
        Some(key.0)
    }

    /// Finds the latest loss that took a missing record's offset.
    pub(crate) fn loss_of(&self, scope: Scope<'_>) -> Option<&Loss> {
        let Scope::Missing(tp, offset) = scope else { return None };
        self.losses.get(tp)?.iter().rfind(|loss| loss.offsets.contains(&offset))
    }

    /// Notes the local start of a replica that has remote records.
    pub(crate) fn tiered(&mut self, tp: &TopicPartition, local_start: Offset) {
        let below = self.remote_below.entry(tp.clone()).or_default();
        *below = local_start.max(*below);
    }

    /// Returns true if the loss of remote segments can break `property` there.
    fn relies_on_store(&self, property: Property, scope: Scope<'_>, footprint: &Footprint<'_>) -> bool {
        match scope {
            Scope::Missing(tp, offset) => self.remote_below.get(tp).is_some_and(|below| offset < *below),
            Scope::Replicas(tp) => property == Property::Liveness && self.remote_below.contains_key(tp),
            _ => self.remote_below.keys().any(|tp| footprint.has(tp)),
        }
    }

    /// Returns true if a cause touched something that a violation depends on.
    fn touches(
        &self,
        (kind, origin): &Key,
        property: Property,
        scope: Scope<'_>,
        footprint: &Footprint<'_>,
    ) -> bool {
        let Some(origin) = origin else { return self.touches_without_partition(*kind, scope, footprint) };
        let is_here = scope.partition() == Some(origin);
        let only_repeats =
            kind.can_break(Property::Duplicate) && !kind.loses_records() && *kind != CauseKind::DamagedFile;
        match scope {
            _ if SHARE_STALLS.contains(kind) => is_here && matches!(scope, Scope::Backlog(_)),
            _ if is_here || self.shuffled.contains(&origin.topic) => is_here,
            Scope::Brokers if *kind == CauseKind::DamagedFile => true,
            Scope::Work(parts) if only_repeats && parts.contains(&Part::Input(origin.clone())) => false,
            // Remote segments whose records are lost there are lost too.
            _ if origin.topic.as_str() == REMOTE_LOG_METADATA
                && self.relies_on_store(property, scope, footprint) =>
            {
                true
            }
            _ => self.links.reaches(origin, footprint),
        }
    }

    fn touches_without_partition(
        &self,
        kind: CauseKind,
        scope: Scope<'_>,
        footprint: &Footprint<'_>,
    ) -> bool {
        use CauseKind::{DamagedFile, Kafka, LateEndTxn};
        use KafkaFault::*;

        let topic = scope.partition().map(|tp| &tp.topic);
        match kind {
            DamagedFile => true,
            LateEndTxn => footprint.transactional_ids.iter().any(|id| self.ended_late.contains(*id)),
            // These hold up other transactions than the one that meets them.
            Kafka(LastEpoch | MarkerDropped | TransactionLogExpanded) => {
                let log = TopicName(TRANSACTION_STATE.into());
                !footprint.transactional_ids.is_empty() || footprint.has_some_of(&log)
            }
            Kafka(ClockAhead | EarlyUpgradeKillsConsumer | LostTaskAssignment | ThrottledRecordsDropped) => {
                !footprint.groups.is_empty()
            }
            Kafka(LateDelete) => self.deleted.iter().any(|it| topic == Some(it) || footprint.has_some_of(it)),
            // Any client may ask a broker that serves nothing, and any new topic may need it.
            Kafka(LateRegistration | UnregisteredAlive) => !matches!(scope, Scope::Processes),
            _ => false,
        }
    }

    /// Prefers a cause in the same partition, and then the latest. A failure to recover goes to an outage before a
    /// loss of records.
    pub(crate) fn likeliest(&self, property: Property, scope: Scope<'_>, done_by: Time) -> Option<&Key> {
        if self.seen.is_empty() {
            return None;
        }
        let parts = scope.parts();
        let footprint = self.links.footprint(&parts);

        let candidates = self.seen.iter().filter_map(|(key @ (kind, origin), cause)| {
            // Every guarantee rests on the metadata. But a process that stays down may have any other reason.
            let is_down = property == Property::Liveness && matches!(scope, Scope::Processes);
            let took_metadata = *kind == CauseKind::DisksDestroyed && origin.is_none() && !is_down;
            let is_candidate =
                took_metadata || (kind.can_break(property) && self.touches(key, property, scope, &footprint));

            // A node may notice an outage long after it began, so the time of its report says nothing.
            let is_outage = property == Property::Liveness && !kind.can_break(Property::LostWrite);
            let latest = cause.struck_before(if is_outage { Time::MAX } else { done_by })?;
            let same_partition = origin.as_ref().is_some_and(|tp| {
                scope.partition() == Some(tp) || (property != Property::Liveness && footprint.has(tp))
            });
            is_candidate.then_some((
                Rank { was_seen: !cause.is_suspected, is_outage, same_partition, latest, kind: *kind },
                key,
            ))
        });
        candidates.max_by_key(|(rank, _)| *rank).map(|(_, key)| key)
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

        assert_eq!(causes.blame(Property::Liveness, Scope::Replicas(&tp), Time::MAX), Some(kind));
        assert_eq!(causes.blame(Property::Liveness, Scope::Brokers, Time::MAX), None);
    }

    #[test]
    fn a_share_stall_explains_only_the_backlog_of_its_partition_until_the_next_load() {
        let [stalled, other] =
            [0, 1].map(|index| TopicPartition::new(StrBytes::from_static_str("jobs"), index));
        for kind in SHARE_STALLS {
            let mut causes = Causes::default();
            causes.add(Time::ZERO, kind, Some(&stalled), String::new());
            causes.share_state_loaded(&other);

            assert_eq!(causes.blame(Property::Liveness, Scope::Backlog(&stalled), Time::MAX), Some(kind));
            for scope in [Scope::Backlog(&other), Scope::Replicas(&stalled), Scope::Brokers] {
                assert_eq!(causes.blame(Property::Liveness, scope, Time::MAX), None, "{scope:?}");
            }
            causes.share_state_loaded(&stalled);
            assert_eq!(causes.blame(Property::Liveness, Scope::Backlog(&stalled), Time::MAX), None);
        }
    }

    #[test]
    fn a_fault_in_an_input_excuses_its_readers_unless_it_only_repeats_records() {
        let input = TopicPartition::new(StrBytes::from_static_str("orders"), 0);
        let blame = |fault, property| {
            let mut causes = Causes::default();
            causes.add(Time::ZERO, CauseKind::Kafka(fault), Some(&input), String::new());
            causes.blame(property, Scope::Work(&[Part::Input(input.clone())]), Time::MAX).is_some()
        };

        assert!(blame(KafkaFault::RecreatedTopic, Property::ConsumerSkip));
        assert!(!blame(KafkaFault::FirstBatchOvertaken, Property::Duplicate));
    }

    #[test]
    fn damage_that_no_broker_has_met_is_blamed_last() {
        let [tp, other] = [0, 1].map(|index| TopicPartition::new(StrBytes::from_static_str("orders"), index));
        let mut causes = Causes::default();
        let blame =
            |causes: &mut Causes, tp| causes.blame(Property::LogMatching, Scope::Replicas(tp), Time::MAX);

        causes.suspect_damage(Time(2), Some(&tp), String::new());
        assert_eq!(
            (blame(&mut causes, &tp), blame(&mut causes, &other)),
            (Some(CauseKind::DamagedFile), None)
        );
        causes.add(Time(1), CauseKind::PowerLoss, Some(&tp), String::new());
        assert_eq!(blame(&mut causes, &tp), Some(CauseKind::PowerLoss));
        causes.add(Time(3), CauseKind::DamagedFile, Some(&tp), String::new());
        assert_eq!(blame(&mut causes, &tp), Some(CauseKind::DamagedFile));
    }

    #[test]
    fn lost_remote_metadata_explains_only_remote_records() {
        let named = |topic| TopicPartition::new(StrBytes::from_static_str(topic), 0);
        let (tiered, local, kind) = (named("tiered"), named("local"), CauseKind::PowerLoss);
        let mut causes = Causes::default();
        causes.add(Time::ZERO, kind, Some(&named(REMOTE_LOG_METADATA)), String::new());
        causes.tiered(&tiered, Offset(10));

        assert_eq!(
            causes.blame(Property::LostWrite, Scope::Missing(&tiered, Offset(9)), Time::MAX),
            Some(kind)
        );
        for scope in [Scope::Missing(&tiered, Offset(10)), Scope::Replicas(&tiered), Scope::Clients(&local)] {
            assert_eq!(causes.blame(Property::LostWrite, scope, Time::MAX), None, "{scope:?}");
        }
    }

    #[test]
    fn a_loss_of_offsets_explains_only_later_harm_to_the_groups_that_live_there() {
        let log = |index| TopicPartition::new(trial_coordinator::CONSUMER_OFFSETS, index);
        let mut causes = Causes::default();
        causes.links.led(&log(49));
        let home = log(trial_coordinator::partition_for("billing", 50));
        causes.add(Time(5), CauseKind::PowerLoss, Some(&home), String::new());
        let mut blame = |group: &str, done_by| {
            causes.blame(Property::ExactlyOnce, Scope::Work(&[Part::Commits(group.to_owned())]), done_by)
        };

        assert_eq!(blame("billing", Time(6)), Some(CauseKind::PowerLoss));
        assert_eq!(blame("billing", Time(4)), None);
        assert_eq!(blame("mailer", Time(6)), None);
    }
}
