//! Tells the records of external clients from those of the workloads.
//!
//! An application may copy a record with its headers, so an id says nothing about who wrote a record. The
//! batch does: a leader's append is matched with the Produce requests of external clients.

use std::hash::{DefaultHasher, Hash, Hasher};

use trial_node::view::{BatchView, BrokerView};
use trial_node::{
    ClientEvent, Disk, Effect, LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordId, TopicIdPartition,
    TopicPartition,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::ProduceRequest;
use trial_wire::{Batch, Batches};

use crate::Checkers;
use crate::model::{Change, ClusterModel, Slot};

/// The largest decompressed batch that a broker accepts, in bytes.
const BATCH_MAX: usize = 100 << 20;

/// The batches that external clients have written.
#[derive(Clone, Debug, Default)]
pub(crate) struct OutsideWrites {
    /// False if no workload produces. Every id is then a foreign one, and nothing needs tracking.
    has_workloads: bool,
    producers: SortedSet<(ProducerId, ProducerEpoch)>,
    /// The batches without a producer id that carry ids and are not appended yet, each with its number of sends.
    /// Checksums would not do, because a broker may recompress or stamp a batch.
    awaited: SortedMap<Digest, u32>,
    /// The end of each run of appended batches, by its start. A leader writes each offset once per epoch.
    written: SortedMap<(Slot, LeaderEpoch, Offset), Offset>,
}

/// A hash of the keys and values of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Digest(u64);

impl OutsideWrites {
    fn sent(&mut self, batch: &Batch) {
        let header = batch.header();
        if header.producer_id >= 0 {
            self.producers.insert((ProducerId(header.producer_id), ProducerEpoch(header.producer_epoch)));
        } else if let Some(digest) = digest_if_it_has_ids(batch) {
            *self.awaited.entry(digest).or_default() += 1;
        }
    }

    /// Notes the batches of external clients among those that a leader has just appended.
    pub(crate) fn appended(
        &mut self,
        (broker, disk): (&dyn BrokerView, &mut dyn Disk),
        tp: TopicIdPartition,
        change: &Change<'_>,
    ) {
        let head = &change.now.head;
        let is_new = |batch: &BatchView| head.leader && batch.leader_epoch == head.leader_epoch;

        for batch in change.appended.iter().filter(is_new) {
            let is_outside = match batch.producer_id {
                ProducerId(0..) => self.producers.contains(&(batch.producer_id, batch.producer_epoch)),
                _ if self.awaited.is_empty() => false,
                _ => digest_in_log(broker, disk, tp, &batch).is_some_and(|digest| self.take_awaited(digest)),
            };
            if is_outside {
                self.add(change.slot, &batch);
            }
        }
    }

    fn take_awaited(&mut self, digest: Digest) -> bool {
        let Some(sends) = self.awaited.remove(&digest) else { return false };
        self.awaited.extend((sends > 1).then_some((digest, sends - 1)));
        true
    }

    fn add(&mut self, slot: Slot, batch: &BatchView) {
        let adjoining = self.run_at(slot, batch).filter(|(_, end)| *end == batch.base_offset);
        let start = adjoining.map_or(batch.base_offset, |(start, _)| start);
        self.written.insert((slot, batch.leader_epoch, start), batch.last_offset + 1);
    }

    /// Returns the start and end of the last run in the batch's epoch that starts no later than the batch.
    fn run_at(&self, slot: Slot, batch: &BatchView) -> Option<(Offset, Offset)> {
        let place = |offset| (slot, batch.leader_epoch, offset);
        let runs = self.written.range(place(Offset::UNKNOWN)..=place(batch.base_offset));
        runs.map(|((.., start), end)| (*start, *end)).next_back()
    }

    fn wrote(&self, model: &ClusterModel, tp: &TopicPartition, offset: Offset) -> bool {
        if !self.has_workloads {
            return true;
        }
        let found = (!self.written.is_empty()).then(|| model.readable_batch(tp, offset)).flatten();
        found.and_then(|(slot, batch)| self.run_at(slot, &batch)).is_some_and(|(_, end)| offset < end)
    }
}

fn digest_if_it_has_ids(batch: &Batch) -> Option<Digest> {
    let mut hasher = DefaultHasher::new();
    let mut has_ids = false;

    for record in batch.open(BATCH_MAX).ok()?.iter() {
        let record = record.ok()?;
        has_ids |= record.headers.find(RecordId::HEADER.as_bytes()).is_some();
        (record.key, record.value).hash(&mut hasher);
    }
    has_ids.then(|| Digest(hasher.finish()))
}

fn digest_in_log(
    broker: &dyn BrokerView,
    disk: &mut dyn Disk,
    tp: TopicIdPartition,
    batch: &BatchView,
) -> Option<Digest> {
    let mut hasher = DefaultHasher::new();
    let read = broker.records(disk, tp, batch.base_offset, &mut |record| {
        if record.offset <= batch.last_offset {
            (record.key, record.value).hash(&mut hasher);
        }
    });
    read.ok().map(|()| Digest(hasher.finish()))
}

impl Checkers {
    /// Declares that external clients may write too. `has_workloads` is true if any of Trial's clients produces.
    pub fn admit_outside_clients(&mut self, has_workloads: bool) {
        self.outside = Some(Box::new(OutsideWrites { has_workloads, ..OutsideWrites::default() }));
    }

    /// Takes note of the batches that an external client sends.
    pub fn outside_produce(&mut self, request: &ProduceRequest) {
        let Some(outside) = self.outside.as_mut().filter(|outside| outside.has_workloads) else { return };

        for partition in request.topic_data.iter().flat_map(|topic| &topic.partition_data) {
            // A broker takes one batch per partition, and refuses a damaged one.
            if let Some(Ok(batch)) = Batches::new(partition.records.clone().unwrap_or_default()).next() {
                outside.sent(&batch);
            }
        }
    }

    /// Returns a client's effects without the ids on records that external clients wrote, if it polled any such.
    #[inline]
    pub fn without_outside_ids(&self, effects: &[Effect]) -> Option<Vec<Effect>> {
        let outside = self.outside.as_ref()?;
        let mut cleaned: Option<Vec<Effect>> = None;

        for (index, effect) in effects.iter().enumerate() {
            let Effect::History(ClientEvent::Polled { tp, records, .. }) = effect else { continue };
            for (nth, record) in records.iter().enumerate() {
                if record.id.is_some()
                    && outside.wrote(&self.model, tp, record.offset)
                    && let Effect::History(ClientEvent::Polled { records, .. }) =
                        &mut cleaned.get_or_insert_with(|| effects.to_vec())[index]
                {
                    records[nth].id = None;
                }
            }
        }
        cleaned
    }
}
