//! Follows topics that are deleted and created again.
//!
//! Client events name a topic but not its id. When a name is reused, its partitions get new slots. Records
//! sent before that moment may be in either topic, so they count as the old one's. So do those sent while a
//! broker that has not heard the news still appends to the old topic.

use trial_node::{ClientEvent, Offset, RecordId, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::{TopicName, Uuid};

use super::History;

/// The topics that have had one name.
#[derive(Clone, Debug, Default)]
pub(super) struct Lineage {
    /// The current topic, unless it was deleted.
    id: Option<Uuid>,
    /// A client sent a request to delete the current topic while it existed.
    delete_requested: bool,
    /// A topic of this name has been deleted.
    was_deleted: bool,
}

/// The partition of a deleted topic that a slot took over from.
#[derive(Clone, Debug)]
pub(super) struct Predecessor {
    slot: u32,
    /// Each producer's first sequence after the topic was created again.
    first_new: Vec<u64>,
}

impl History {
    /// Records a request to delete a topic, given by name or by id.
    pub(crate) fn topic_deletion_requested(&mut self, name: Option<&TopicName>, id: Uuid) {
        for (known, lineage) in &mut self.lineages {
            lineage.delete_requested |= name == Some(known) || lineage.id == Some(id);
        }
    }

    /// Applies the newest metadata: each topic's id and partition count.
    pub(crate) fn learn_topics(&mut self, topics: &SortedMap<TopicName, (Uuid, i32)>) {
        let mut lineages = std::mem::take(&mut self.lineages);
        for (name, lineage) in &mut lineages {
            if lineage.id.take_if(|id| topics.get(name).is_none_or(|(now, _)| now != id)).is_some() {
                lineage.was_deleted = true;
                self.topic_deleted(name, lineage.delete_requested);
            }
        }
        for (name, &(id, partitions)) in topics {
            let lineage = lineages.entry(name.clone()).or_default();
            if lineage.id.replace(id).is_none() && lineage.was_deleted {
                lineage.delete_requested = false;
                self.topic_recreated(name, id, partitions);
            }
        }
        self.lineages = lineages;
    }

    /// Excuses the topic's records if a client asked for that. Otherwise they count as lost.
    fn topic_deleted(&mut self, name: &TopicName, requested: bool) {
        for (tp, slot) in self.slots.iter().filter(|(tp, _)| tp.topic == *name) {
            // Nothing is left for the audit to find.
            self.audited.insert(tp.clone());
            if requested {
                let removable = &mut self.partitions[*slot as usize].removable;
                (removable.below, removable.setting) =
                    (Offset(i64::MAX), "a DeleteTopics request".to_owned());
            }
        }
    }

    fn topic_recreated(&mut self, name: &TopicName, id: Uuid, partitions: i32) {
        let first_new = self.next_sequences();
        self.has_successors = true;
        let old = self.slots.iter().filter(|(tp, _)| tp.topic == *name);
        for (tp, slot) in old.map(|(tp, slot)| (tp.clone(), *slot)).collect::<Vec<_>>() {
            if tp.partition < partitions {
                self.audited.remove(&tp);
            }
            let old = &mut self.partitions[slot as usize];
            old.succeeded = true;
            let removable = old.removable.successor(id);
            let new_slot = self.new_slot(&tp);
            let new = &mut self.partitions[new_slot as usize];
            new.removable = removable;
            new.predecessor = Some(Predecessor { slot, first_new: first_new.clone() });
            self.positions.start_over(slot, new_slot);
        }
    }

    fn next_sequences(&self) -> Vec<u64> {
        self.sent.iter().map(|records| records.len() as u64).collect()
    }

    /// Notes a leader's append, which may be to a topic that has a successor already.
    #[inline]
    pub(crate) fn appended_to(&mut self, tp: &TopicPartition, topic_id: Uuid) {
        if !self.has_successors || self.lineages.get(&tp.topic).is_none_or(|it| it.id == Some(topic_id)) {
            return;
        }

        let first_new = self.next_sequences();
        if let Some(slot) = self.slot(tp)
            && let Some(predecessor) = &mut self.partitions[slot as usize].predecessor
        {
            predecessor.first_new = first_new;
        }
    }

    /// Returns true if a topic of this name was deleted, even if it was created again.
    pub(crate) fn was_deleted(&self, name: &TopicName) -> bool {
        self.lineages.get(name).is_some_and(|lineage| lineage.was_deleted)
    }

    /// Returns true if the topic was deleted and not created again.
    pub(crate) fn is_deleted(&self, name: &TopicName) -> bool {
        self.lineages.get(name).is_some_and(|lineage| lineage.id.is_none())
    }

    /// Returns the deleted partition's slot if the record was sent before the one in `slot` existed.
    pub(crate) fn earlier_slot(&self, slot: u32, id: RecordId) -> Option<u32> {
        let Predecessor { slot: earlier, first_new } = self.partitions[slot as usize].predecessor.as_ref()?;
        // What has been counted as the new topic's stays so.
        let places = self.sent(id).into_iter().flat_map(|sent| [sent.acked(), sent.read()]);
        let is_placed = places.flatten().any(|(place, _)| place == slot);
        (id.sequence < *first_new.get(id.producer as usize)? && !is_placed).then_some(*earlier)
    }

    /// Returns true for a poll that may have come from the deleted topic.
    pub(crate) fn is_earlier_poll(&self, slot: u32, event: &ClientEvent) -> bool {
        let ClientEvent::Polled { records, .. } = event else { return false };
        records.last().and_then(|last| self.earlier_slot(slot, last.id?)).is_some()
    }
}
