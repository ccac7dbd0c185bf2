//! Tracks the idempotent producer's id, epoch and sequence numbers, and recovers from sequence errors
//! (KIP-98, KIP-360).
//!
//! Unlike in the Java client, any abandoned batch with a sequence number marks its partition unresolved, even
//! on its first attempt. Otherwise later batches would be rejected as out of order until they expired too.

use trial_node::{Behavior, KafkaFault, Offset, ProducerEpoch, ProducerId, Time};
use trial_sorted::SortedSet;
use trial_wire::{ErrorCode, Uuid};

use super::accumulator::{Accumulator, BatchId, Slot};
use super::batch::{ProducerBatch, Sequence, add_to_sequence, sequence_precedes};
use super::transaction::is_retriable;

/// The number of a producer's last batches whose retries a broker recognizes.
const BROKER_CACHE: usize = 5;

/// A producer id with its epoch.
pub(super) type Producer = (ProducerId, ProducerEpoch);

/// The sequence state of one partition.
#[derive(Clone, Debug)]
pub(super) struct PartitionSequences {
    /// The producer id and epoch these sequence numbers belong to.
    producer: Producer,
    /// The next sequence number to assign.
    next: i32,
    /// The sequence number of the last acknowledged record.
    last_acked: Option<i32>,
    /// Sequenced batches that are in flight or awaiting retry, in order.
    tracked: Vec<(Sequence, BatchId)>,
    /// The sequence number following a failed batch that may have been appended. New batches wait until we
    /// know whether it left a gap.
    unresolved: Option<i32>,
    first: FirstBatch,
    /// The newest topic of this name that has answered, and the one before it. Nil stands for none.
    topic_ids: [Uuid; 2],
    /// The last batches that were given a sequence, oldest first.
    recent: [Option<Sequence>; BROKER_CACHE],
}

/// Whether a later batch can have overtaken the one with sequence number 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FirstBatch {
    /// Nothing suggests it.
    Ahead,
    /// It may have been rejected while a later one was in flight.
    Exposed,
    /// It has been rejected as out of order, which settled the question.
    Judged,
    /// The topic was created again. Its brokers know no sequence, so any batch may be their first.
    Anew,
    /// The new topic has acknowledged this batch before any other, so it refuses those that precede it.
    Began(Sequence),
    /// The same, once it has refused one.
    Overtook(Sequence),
}

impl Default for PartitionSequences {
    fn default() -> PartitionSequences {
        PartitionSequences {
            producer: (ProducerId::NONE, ProducerEpoch(-1)),
            next: 0,
            last_acked: None,
            tracked: Vec::new(),
            unresolved: None,
            first: FirstBatch::Ahead,
            topic_ids: [Uuid::nil(); 2],
            recent: [None; BROKER_CACHE],
        }
    }
}

impl PartitionSequences {
    /// Returns true if `sequence` directly follows the last acknowledged one.
    fn is_next(&self, sequence: i32) -> bool {
        sequence == self.last_acked.map_or(0, |last| add_to_sequence(last, 1))
    }

    fn track(&mut self, sequence: Sequence, id: BatchId) {
        let at = self.tracked.partition_point(|(other, _)| other.precedes(sequence));
        self.tracked.insert(at, (sequence, id));
    }

    /// Returns true if one more batch could push an unfinished one out of the broker's cache.
    fn fills_cache(&self) -> bool {
        self.tracked.len() >= BROKER_CACHE
            || self
                .tracked
                .first()
                .zip(self.recent[0])
                .is_some_and(|((oldest, _), cached)| !cached.precedes(*oldest))
    }

    /// Returns true if this is the oldest unfinished batch, and enough have followed it to fill the broker's cache.
    pub fn is_evicted(&self, sequence: Sequence) -> bool {
        self.tracked.first().is_some_and(|(oldest, _)| *oldest == sequence)
            && self.recent[0].is_some_and(|cached| sequence.precedes(cached))
    }

    /// Returns true if a topic that was created again refuses this batch, because it began with a later one.
    pub fn is_overtaken_in_new_topic(&self, sequence: Sequence) -> bool {
        matches!(self.first, FirstBatch::Overtook(first) if sequence.precedes(first))
    }

    /// The unfinished batches after the oldest.
    pub fn later_batches(&self) -> impl Iterator<Item = BatchId> {
        self.tracked.iter().skip(1).map(|(_, id)| *id)
    }

    /// Notes the topic that an answered batch was sent to.
    pub fn note_topic(&mut self, id: Uuid) {
        if id.is_nil() || self.topic_ids.contains(&id) {
            return;
        }
        self.topic_ids = [id, self.topic_ids[0]];
        if !self.topic_ids[1].is_nil() {
            self.first = FirstBatch::Anew;
        }
    }

    /// Notes an acknowledgement from a topic.
    pub fn note_success(&mut self, sequence: Sequence, topic_id: Uuid) {
        if self.first == FirstBatch::Anew && topic_id == self.topic_ids[0] {
            self.first = FirstBatch::Began(sequence);
        }
    }

    /// Notes a failed attempt, which is `followed` if a later batch is in flight. Returns true, once, if the
    /// first batch is out of order and a later one had a chance to overtake it. Otherwise the broker has
    /// forgotten the batch in a restart, or a coordinator that lost data has handed out the epoch twice.
    pub fn note_failure(&mut self, sequence: Sequence, error: ErrorCode, followed: bool) -> bool {
        if let FirstBatch::Began(first) = self.first {
            let is_overtaken = error == ErrorCode::OutOfOrderSequenceNumber
                && (sequence.id, sequence.epoch) == (first.id, first.epoch)
                && sequence.precedes(first);
            if is_overtaken {
                self.first = FirstBatch::Overtook(first);
            }
            return is_overtaken;
        }

        let is_first = sequence.base == 0 && (sequence.id, sequence.epoch) == self.producer;
        if !is_first || matches!(self.first, FirstBatch::Judged | FirstBatch::Overtook(_)) {
            return false;
        }
        if error == ErrorCode::OutOfOrderSequenceNumber {
            let before = std::mem::replace(&mut self.first, FirstBatch::Judged);
            return before == FirstBatch::Exposed || self.last_acked.is_some();
        }
        if followed && error != ErrorCode::NetworkException {
            self.first = FirstBatch::Exposed;
        }
        false
    }

    pub fn forget(&mut self, id: BatchId) {
        self.tracked.retain(|(_, other)| *other != id);
    }

    /// Marks sequence numbers up to `last` as acknowledged.
    pub fn acked(&mut self, sequence: Sequence, last: i32) {
        let is_newest = self.last_acked.is_none_or(|acked| sequence_precedes(acked, last));
        if (sequence.id, sequence.epoch) == self.producer && is_newest {
            self.last_acked = Some(last);
        }
    }
}

/// The progress of obtaining a producer id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InitProducerId {
    /// No request is needed.
    Settled,
    /// A request is needed, no earlier than `from`.
    Needed {
        from: Time,
    },
    InFlight,
}

/// Producer-wide idempotence state.
#[derive(Clone, Debug)]
pub(super) struct Idempotence {
    pub init: InitProducerId,
    behavior: Behavior,
    producer: Option<Producer>,
    /// Partitions whose tracked batches must be renumbered from 0 under the next epoch.
    to_rewrite: SortedSet<Slot>,
    unresolved: SortedSet<Slot>,
}

impl Idempotence {
    /// With `asks`, the producer requests its own id. Otherwise the transaction code supplies the id, and the
    /// epoch is never bumped here.
    pub fn new(asks: bool, behavior: Behavior) -> Idempotence {
        Idempotence {
            behavior,
            init: if asks { InitProducerId::Needed { from: Time::ZERO } } else { InitProducerId::Settled },
            producer: None,
            to_rewrite: SortedSet::new(),
            unresolved: SortedSet::new(),
        }
    }

    pub fn producer_id_assigned(&mut self, id: ProducerId, epoch: ProducerEpoch) {
        self.producer = Some((id, epoch));
        self.init = InitProducerId::Settled;
    }

    /// The producer's id and epoch.
    pub fn producer(&self) -> Option<Producer> {
        self.producer
    }

    /// Returns true if a queue's first batch must wait to preserve ordering.
    pub fn holds_back(&self, accumulator: &Accumulator, slot: Slot, first: &ProducerBatch) -> bool {
        let Some(producer) = self.producer else { return true };
        let sequences = &accumulator.queue(slot).sequences;
        match first.sequence {
            // A new batch must not overtake batches from an earlier epoch.
            None => {
                let another = sequences.producer != producer;
                // Before the first acknowledgement the broker has nothing to check a sequence against
                // (KAFKA-7190), so a second batch could overtake the first.
                let unchecked =
                    sequences.last_acked.is_none() && !self.behavior.has(KafkaFault::FirstBatchOvertaken);
                let too_many = !self.behavior.has(KafkaFault::SixthBatch) && sequences.fills_cache();
                (!sequences.tracked.is_empty() && (another || unchecked || too_many))
                    || sequences.unresolved.is_some()
            }
            // Retries go out one at a time, in order.
            Some(sequence) => sequences.tracked.first().is_some_and(|(head, _)| head.base != sequence.base),
        }
    }

    /// Assigns a sequence to a batch that is about to be sent, unless it already has one.
    pub fn assign(&mut self, accumulator: &mut Accumulator, id: BatchId) {
        let batch = accumulator.batch(id).expect("the batch exists");
        if batch.sequence.is_some() {
            return;
        }
        let slot = batch.slot;
        let count = batch.record_count();
        let producer = self.producer.expect("batches are held back while there is no producer id");
        let sequences = &mut accumulator.queue_mut(slot).sequences;
        if sequences.producer != producer {
            *sequences = PartitionSequences { producer, ..PartitionSequences::default() };
        }
        let (producer_id, epoch) = producer;
        let sequence = Sequence { id: producer_id, epoch, base: sequences.next };
        sequences.next = add_to_sequence(sequences.next, count);
        sequences.track(sequence, id);
        sequences.recent.copy_within(1.., 0);
        sequences.recent[BROKER_CACHE - 1] = Some(sequence);
        accumulator.batch_mut(id).expect("checked earlier").set_sequence(sequence);
    }

    /// Tracks the parts of a split batch in place of the original.
    pub fn split(&mut self, accumulator: &mut Accumulator, whole: BatchId, slot: Slot, parts: &[BatchId]) {
        accumulator.queue_mut(slot).sequences.forget(whole);
        for part in parts {
            if let Some(sequence) = accumulator.batch(*part).and_then(|batch| batch.sequence) {
                accumulator.queue_mut(slot).sequences.track(sequence, *part);
            }
        }
    }

    /// Handles an acknowledged batch.
    pub fn completed(&mut self, accumulator: &mut Accumulator, id: BatchId, batch: &ProducerBatch) {
        let sequences = &mut accumulator.queue_mut(batch.slot).sequences;
        sequences.forget(id);
        if let (Some(sequence), Some(last)) = (batch.sequence, batch.last_sequence()) {
            sequences.acked(sequence, last);
        }
    }

    /// Handles a permanently failed batch. `adjust` means its sequence numbers are known to be unused, so the
    /// gap is closed immediately. Otherwise that is decided once nothing is in flight.
    pub fn failed(
        &mut self,
        accumulator: &mut Accumulator,
        id: BatchId,
        batch: &ProducerBatch,
        error: ErrorCode,
        adjust: bool,
    ) {
        let sequences = &mut accumulator.queue_mut(batch.slot).sequences;
        sequences.forget(id);
        let Some((sequence, last)) = batch.sequence.zip(batch.last_sequence()) else { return };
        if error == ErrorCode::UnknownProducerId {
            *sequences = PartitionSequences::default();
            self.unresolved.remove(&batch.slot);
        } else if error == ErrorCode::OutOfOrderSequenceNumber || adjust {
            self.to_rewrite.insert(batch.slot);
        } else if (sequence.id, sequence.epoch) == sequences.producer {
            sequences.unresolved = sequences.unresolved.max(Some(add_to_sequence(last, 1)));
            self.unresolved.insert(batch.slot);
        }
    }

    /// Returns true if a batch rejected with `error` should be retried. May schedule an epoch bump.
    pub fn can_retry(
        &mut self,
        accumulator: &Accumulator,
        batch: &ProducerBatch,
        error: ErrorCode,
        log_start_offset: Offset,
    ) -> bool {
        let sequences = &accumulator.queue(batch.slot).sequences;
        match error {
            // The broker lost the producer's state. Restart the sequence, unless the log start offset is
            // unknown or the batch was already renumbered.
            ErrorCode::UnknownProducerId => {
                if log_start_offset != Offset::UNKNOWN && !batch.sequence_reset {
                    self.to_rewrite.insert(batch.slot);
                }
                true
            }
            ErrorCode::OutOfOrderSequenceNumber => {
                let base = batch.sequence.map(|sequence| sequence.base);
                let successor = base.is_some_and(|base| !sequences.is_next(base));
                let certain_gap = match sequences.unresolved {
                    // This is not a gap if an earlier batch is still being retried.
                    None => !batch.sequence_reset && !successor,
                    Some(unresolved) => base == Some(unresolved),
                };

                if certain_gap {
                    self.to_rewrite.insert(batch.slot);
                }
                true
            }
            _ => error.is_retriable(),
        }
    }

    /// Returns true if a transactional batch rejected with `error` should be retried. `doomed` means the
    /// transaction must abort.
    pub fn can_retry_in_transaction(
        &self,
        accumulator: &Accumulator,
        batch: &ProducerBatch,
        error: ErrorCode,
        doomed: bool,
    ) -> bool {
        match error {
            // Retry if an earlier batch is still pending. In a doomed transaction that batch may have been
            // dropped, so this one could never succeed.
            ErrorCode::OutOfOrderSequenceNumber => {
                let sequences = &accumulator.queue(batch.slot).sequences;
                !doomed && batch.sequence.is_some_and(|sequence| !sequences.is_next(sequence.base))
            }
            error => is_retriable(error),
        }
    }

    /// Resolves possible sequence gaps and bumps the epoch if needed. The bump is local, since brokers accept
    /// sequence 0 under any newer epoch (KIP-360).
    pub fn settle(&mut self, accumulator: &mut Accumulator, now: Time) {
        if self.unresolved.is_empty() && self.to_rewrite.is_empty() {
            return;
        }
        let to_rewrite = &mut self.to_rewrite;
        let unresolved = &mut self.unresolved;
        unresolved.retain(|slot| {
            let sequences = &mut accumulator.queue_mut(*slot).sequences;
            if !sequences.tracked.is_empty() {
                return true;
            }
            if sequences.is_next(sequences.next) {
                sequences.unresolved = None;
            } else {
                to_rewrite.insert(*slot);
            }
            false
        });
        if !self.to_rewrite.is_empty() {
            self.bump_epoch(accumulator, now);
        }
    }

    fn bump_epoch(&mut self, accumulator: &mut Accumulator, now: Time) {
        let Some((id, epoch)) = self.producer else { return };
        if epoch.0 == i16::MAX {
            // The epoch is exhausted. Sequences restart once we have a new producer id.
            self.producer = None;
            self.init = InitProducerId::Needed { from: now };
            return;
        }
        let producer = (id, ProducerEpoch(epoch.0 + 1));
        self.producer = Some(producer);
        for slot in std::mem::take(&mut self.to_rewrite) {
            let old = std::mem::take(&mut accumulator.queue_mut(slot).sequences);
            let mut sequences = PartitionSequences { producer, ..PartitionSequences::default() };
            for (_, batch_id) in old.tracked {
                let (producer_id, epoch) = producer;
                let sequence = Sequence { id: producer_id, epoch, base: sequences.next };
                let batch = accumulator.batch_mut(batch_id).expect("tracked batches exist");
                batch.set_sequence(sequence);
                batch.sequence_reset = true;
                sequences.next = add_to_sequence(sequences.next, batch.record_count());
                sequences.tracked.push((sequence, batch_id));
            }
            accumulator.queue_mut(slot).sequences = sequences;
            self.unresolved.remove(&slot);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequence_numbers_go_on_after_they_wrap() {
        let mut sequences = PartitionSequences::default();
        let (id, epoch) = sequences.producer;
        let last = Sequence { id, epoch, base: i32::MAX - 4 };
        let wrapped = Sequence { id, epoch, base: 0 };
        assert!(last.precedes(wrapped) && !wrapped.precedes(last) && !last.precedes(last));

        sequences.acked(last, i32::MAX);
        sequences.acked(wrapped, 9);
        sequences.acked(last, i32::MAX);
        assert!(sequences.is_next(10));
    }
}
