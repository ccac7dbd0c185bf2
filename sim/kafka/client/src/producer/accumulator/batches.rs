//! Holds a producer's queued and in-flight batches.

use trial_sorted::Sort;

use crate::producer::batch::ProducerBatch;

/// Identifies a batch within a producer. Ids increase in creation order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::producer) struct BatchId {
    /// Never reused, so a late response cannot reach the batch that has taken over the place.
    serial: u64,
    place: usize,
}

/// Batches by id. A full buffer has thousands, which complete in any order, so each stays in its place.
#[derive(Clone, Debug, Default)]
pub(super) struct Batches {
    places: Vec<Option<(BatchId, ProducerBatch)>>,
    vacant: Vec<usize>,
    last_serial: u64,
}

impl Batches {
    pub fn is_empty(&self) -> bool {
        self.vacant.len() == self.places.len()
    }

    /// Lists the ids in creation order.
    pub fn ids(&self) -> Vec<BatchId> {
        let mut ids: Vec<BatchId> = self.places.iter().flatten().map(|(id, _)| *id).collect();
        ids.stable_sort();
        ids
    }

    pub fn get(&self, id: BatchId) -> Option<&ProducerBatch> {
        let (there, batch) = self.places[id.place].as_ref()?;
        (*there == id).then_some(batch)
    }

    pub fn get_mut(&mut self, id: BatchId) -> Option<&mut ProducerBatch> {
        let (there, batch) = self.places[id.place].as_mut()?;
        (*there == id).then_some(batch)
    }

    pub fn insert(&mut self, batch: ProducerBatch) -> BatchId {
        let place = self.vacant.pop().unwrap_or_else(|| {
            self.places.push(None);
            self.places.len() - 1
        });
        self.last_serial += 1;

        let id = BatchId { serial: self.last_serial, place };
        self.places[place] = Some((id, batch));
        id
    }

    pub fn remove(&mut self, id: BatchId) -> Option<ProducerBatch> {
        let (_, batch) = self.places[id.place].take_if(|(there, _)| *there == id)?;
        self.vacant.push(id.place);
        Some(batch)
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Time;
    use trial_wire::Compression;

    use super::*;
    use crate::network::TopicSlot;
    use crate::producer::accumulator::Slot;

    fn batch(created: u64) -> ProducerBatch {
        let slot = Slot { topic: TopicSlot(0), partition: 0 };
        ProducerBatch::new(slot, Time(created), Compression::None.into(), 100)
    }

    #[test]
    fn a_batch_in_a_reused_place_is_the_newest_and_out_of_reach_of_the_old_id() {
        let mut batches = Batches::default();
        let [first, second] = [1, 2].map(|created| batches.insert(batch(created)));
        batches.remove(first);
        let third = batches.insert(batch(3));

        assert_eq!(third.place, first.place);
        assert!(batches.get(first).is_none());
        assert!(batches.get_mut(first).is_none());
        assert!(batches.remove(first).is_none());
        assert_eq!(batches.ids(), [second, third]);

        assert_eq!(batches.remove(third).unwrap().created, Time(3));
        assert!(!batches.is_empty());
        batches.remove(second);
        assert!(batches.is_empty());
    }
}
