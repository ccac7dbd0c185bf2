//! Tracks the batches that a setting lets brokers forget while their producer may still retry them.
//!
//! Idempotence rests on the broker remembering a producer's last five batches. If one of them is deleted, or
//! the producer expires, a retry is not recognized and all five may be written again.

use std::collections::{BTreeMap, BTreeSet};

use trial_node::view::BatchView;
use trial_node::{Offset, ProducerId, RecordId, Span, Time, TopicPartition};

use crate::allowed::Allowed;
use crate::model::{Change, PerSlot};

/// The most batches that an idempotent producer has in flight per partition.
const IN_FLIGHT_MAX: usize = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct ForgottenBatches {
    /// Each forgotten batch's last offset and the reason, by base offset.
    batches: BTreeMap<TopicPartition, BTreeMap<Offset, (Offset, String)>>,
    /// The time at which a leader last appended a batch of each producer.
    last_append: PerSlot<BTreeMap<ProducerId, Time>>,
    /// The shortest `producer.id.expiration.ms` seen.
    expiration: Option<Span>,
    /// The records that were written twice, by reason.
    duplicated: BTreeMap<String, BTreeSet<RecordId>>,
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
        let start = change.now.head.log_start_offset;
        let deleted = change.committed.batches.range(from, start);
        let producers: BTreeSet<_> = deleted.clone().filter_map(producer_of).collect();
        for producer in producers {
            let own = |batch: &&BatchView| producer_of(batch) == Some(producer);
            let kept = change.now.batches.from(start).filter(own);
            if kept.clone().nth(IN_FLIGHT_MAX - 1).is_none() {
                let reason = format!("retention ({setting}) was shorter than delivery.timeout.ms");
                self.forget(change.name, deleted.clone().filter(own).chain(kept), &reason);
            }
        }
    }

    /// Notes a leader's appends, and finds the producers that had been silent for long enough to expire.
    pub(crate) fn appended(&mut self, at: Time, change: &Change<'_>) {
        let Some(expiration) = self.expiration.filter(|_| change.now.head.leader && change.before.up) else {
            return;
        };
        for batch in change.appended {
            let Some(producer) = producer_of(batch) else { continue };
            let last = self.last_append.of(change.slot).insert(producer, at);
            if last.is_some_and(|last| at.since(last) >= expiration) {
                let earlier = change.now.batches.range(Offset::ZERO, batch.base_offset);
                let reason = format!(
                    "producer.id.expiration.ms={} was shorter than delivery.timeout.ms",
                    expiration.as_millis()
                );
                self.forget(
                    change.name,
                    earlier.filter(|batch| producer_of(batch) == Some(producer)),
                    &reason,
                );
            }
        }
    }

    /// Returns true if brokers may have forgotten the batch that holds `offset`.
    pub(crate) fn has(&self, tp: &TopicPartition, offset: Offset) -> bool {
        self.reason(tp, offset).is_some()
    }

    /// Returns true if a record whose first copy is at `first` may be written again, and counts it if so.
    pub(crate) fn excuse(&mut self, id: RecordId, tp: &TopicPartition, first: Offset) -> bool {
        let Some(reason) = self.reason(tp, first).cloned() else { return false };
        self.duplicated.entry(reason).or_default().insert(id);
        true
    }

    pub(crate) fn explain(&self, allowed: &mut Allowed) {
        for (reason, records) in &self.duplicated {
            allowed.add(records.len(), format!("became duplicates on a retry, since {reason}"));
        }
    }

    fn reason(&self, tp: &TopicPartition, offset: Offset) -> Option<&String> {
        let (_, (last, reason)) = self.batches.get(tp)?.range(..=offset).next_back()?;
        (offset <= *last).then_some(reason)
    }

    /// Marks the last few of one producer's batches.
    fn forget<'a>(
        &mut self,
        tp: &TopicPartition,
        batches: impl Iterator<Item = &'a BatchView> + Clone,
        reason: &str,
    ) {
        let last_few = batches.clone().skip(batches.count().saturating_sub(IN_FLIGHT_MAX));
        let entries = last_few.map(|batch| (batch.base_offset, (batch.last_offset, reason.to_owned())));
        self.batches.entry(tp.clone()).or_default().extend(entries);
    }
}

fn producer_of(batch: &BatchView) -> Option<ProducerId> {
    (batch.producer_id != ProducerId::NONE && !batch.control).then_some(batch.producer_id)
}
