//! Tracks the batches that a setting lets brokers forget while their producer may still retry them.
//!
//! Idempotence rests on the broker remembering a producer's last five batches. If one of them is deleted, or
//! the producer expires, a retry is not recognized and all five may be written again. So may those that the leader
//! takes next: if it refuses an earlier one, the producer sends all that are in flight again, with new sequences.

use trial_node::view::BatchView;
use trial_node::{Offset, ProducerEpoch, ProducerId, RecordId, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use crate::allowed::Allowed;
use crate::deletion::REQUEST;
use crate::model::{Change, PerSlot, Slot};

/// The most batches that an idempotent producer has in flight per partition.
const IN_FLIGHT_MAX: usize = 5;

/// The default `delivery.timeout.ms`. If a producer that is still retrying expires after longer than this, the
/// cause is a clock (`producer-forgotten`) and not the setting.
const DELIVERY_TIMEOUT_MS: i64 = 120_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct ForgottenBatches {
    /// The forgotten batches of the newest partition with each name.
    batches: SortedMap<TopicPartition, (Slot, Marks)>,
    /// The time at which a leader last appended a batch of each producer.
    last_append: PerSlot<SortedMap<ProducerId, Time>>,
    /// The producers that a leader may just have forgotten.
    unknown: PerSlot<SortedMap<ProducerId, InFlight>>,
    /// The shortest `producer.id.expiration.ms` seen.
    expiration: Option<Span>,
    /// The reason for each extra copy of a record, by record and offset.
    duplicated: SortedMap<(RecordId, Offset), String>,
}

/// Each batch's last offset and the reason, by base offset.
type Marks = SortedMap<Offset, (Offset, String)>;

/// The batches that may have been on their way when their producer was forgotten.
#[derive(Clone, Debug)]
struct InFlight {
    epoch: ProducerEpoch,
    /// Those that have been appended since.
    batches: Vec<BatchView>,
    reason: String,
}

impl ForgottenBatches {
    pub(crate) fn expire_after(&mut self, expiration: Option<Span>) {
        self.expiration = self.expiration.into_iter().chain(expiration).min();
    }

    /// Returns true if `producer.id.expiration.ms` has been shorter than `ms`.
    pub(crate) fn expired_sooner_than(&self, ms: i64) -> bool {
        self.expiration.is_some_and(|shortest| shortest.as_millis() < ms.unsigned_abs())
    }

    /// Notes that `setting` removed the records from `from` up to the replica's new log start.
    pub(crate) fn deleted(&mut self, change: &Change<'_>, from: Offset, setting: &str) {
        let start = change.now.head.earliest_offset;
        let deleted = change.committed.batches.range(from, start);
        let producers: SortedSet<_> = deleted.clone().filter_map(|batch| producer_of(&batch)).collect();
        for producer in producers {
            let own = |batch: &BatchView| producer_of(batch) == Some(producer);
            let kept = change.now.batches.from(start).filter(own);
            if kept.clone().nth(IN_FLIGHT_MAX - 1).is_none() {
                let reason = match setting {
                    REQUEST => format!("{REQUEST} removed batches that their producer was still retrying"),
                    _ => format!("retention ({setting}) was shorter than delivery.timeout.ms"),
                };
                let gone =
                    change.committed.batches.back_from(start).take_while(|batch| batch.last_offset >= from);
                self.forget(change, kept.rev().chain(gone.filter(own)), &reason);
            }
        }
    }

    /// Notes a leader's appends, and finds the producers that may have expired before them. `wall_start_ms` is
    /// the wall-clock time at the start of the run, or `None` once a clock has been wrong.
    pub(crate) fn appended(&mut self, at: Time, wall_start_ms: Option<i64>, change: &Change<'_>) {
        if !change.now.head.leader || !change.before.up {
            return;
        }
        if self.batches.get(change.name).is_some_and(|(slot, _)| *slot < change.slot) {
            self.batches.remove(change.name);
        }

        // A batch of a new epoch settles what was in flight, before its producer can be forgotten again.
        for batch in change.appended.iter() {
            self.settle_in_flight(change, &batch);
        }
        self.find_expired(at, wall_start_ms, change);
        for batch in change.appended.iter() {
            let in_flight = producer_of(&batch).and_then(|id| self.unknown.of(change.slot).get_mut(&id));
            if let Some(in_flight) = in_flight.filter(|it| it.epoch == batch.producer_epoch) {
                in_flight.batches.push(batch);
            }
        }
    }

    /// Marks the batches in flight if their producer has started over. If it has got past them instead, they are safe.
    fn settle_in_flight(&mut self, change: &Change<'_>, batch: &BatchView) {
        let unknown = self.unknown.of(change.slot);
        let is_settled = |it: &InFlight| batch.producer_epoch > it.epoch || it.batches.len() >= IN_FLIGHT_MAX;
        if !unknown.get(&batch.producer_id).is_some_and(is_settled) {
            return;
        }

        let InFlight { epoch, batches, reason } =
            unknown.remove(&batch.producer_id).expect("it was just found");
        if batch.producer_epoch > epoch {
            self.mark(change, batches.into_iter(), &reason);
        }
    }

    fn find_expired(&mut self, at: Time, wall_start_ms: Option<i64>, change: &Change<'_>) {
        let Some(expiration) = self.expiration else { return };
        for batch in change.appended.iter() {
            let Some(producer) = producer_of(&batch) else { continue };
            let last = self.last_append.of(change.slot).insert(producer, at);
            let was_silent = last.is_some_and(|last| at.since(last) >= expiration);
            if !was_silent && !self.expired_sooner_than(DELIVERY_TIMEOUT_MS) {
                continue;
            }
            let earlier =
                change.now.batches.back_from(batch.base_offset).filter(|b| b.producer_id == producer);
            let Some(previous) = earlier.clone().next() else { continue };
            // Brokers go by the timestamp, which a batch gets when it is created, not when it is appended.
            let due_ms = previous.max_timestamp.saturating_add_unsigned(expiration.as_millis());
            let elapsed_ms = at.since(Time::ZERO).as_millis();
            let looks_old =
                wall_start_ms.is_none_or(|start| start.saturating_add_unsigned(elapsed_ms) >= due_ms);
            let in_transaction = previous.transactional && !previous.control;
            if (was_silent || looks_old) && !in_transaction {
                let reason = format!(
                    "producer.id.expiration.ms={} was shorter than delivery.timeout.ms",
                    expiration.as_millis()
                );
                self.forget(change, earlier.filter(|batch| !batch.control), &reason);
            }
        }
    }

    /// Returns true if brokers may have forgotten the batch that holds `offset`.
    pub(crate) fn has(&self, tp: &TopicPartition, offset: Offset) -> bool {
        self.reason(tp, offset).is_some()
    }

    /// Returns true if a record may be at both offsets, and counts the later copy if so.
    pub(crate) fn excuse(&mut self, id: RecordId, tp: &TopicPartition, one: Offset, other: Offset) -> bool {
        let Some(reason) = self.reason(tp, one.min(other)).cloned() else { return false };
        self.duplicated.insert((id, one.max(other)), reason);
        true
    }

    pub(crate) fn explain(&self, allowed: &mut Allowed) {
        for reason in self.duplicated.values() {
            allowed.add(1, format!("became duplicates on a retry, since {reason}"));
        }
    }

    fn reason(&self, tp: &TopicPartition, offset: Offset) -> Option<&String> {
        let (_, (last, reason)) = self.batches.get(tp)?.1.range(..=offset).next_back()?;
        (offset <= *last).then_some(reason)
    }

    /// Marks the last few of one producer's batches, which come newest first.
    fn forget(&mut self, change: &Change<'_>, batches: impl Iterator<Item = BatchView>, reason: &str) {
        let mut last_few = batches.take(IN_FLIGHT_MAX).peekable();
        if let Some(last) = last_few.peek() {
            let in_flight =
                InFlight { epoch: last.producer_epoch, batches: Vec::new(), reason: reason.to_owned() };
            self.unknown.of(change.slot).insert(last.producer_id, in_flight);
        }

        self.mark(change, last_few, reason);
    }

    fn mark(&mut self, change: &Change<'_>, batches: impl Iterator<Item = BatchView>, reason: &str) {
        let (slot, marks) = self.batches.entry(change.name.clone()).or_insert((change.slot, Marks::new()));
        if *slot == change.slot {
            marks.extend(batches.map(|batch| (batch.base_offset, (batch.last_offset, reason.to_owned()))));
        }
    }
}

fn producer_of(batch: &BatchView) -> Option<ProducerId> {
    (batch.producer_id != ProducerId::NONE && !batch.control).then_some(batch.producer_id)
}
