//! A partition map with stable slots, so that repeated access needs no lookup.

use std::ops::{Index, IndexMut};

use trial_node::{PartitionMap, TopicIdPartition};

/// An index into [`PartitionSlots`], valid until the partition is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slot(usize);

/// Per-partition state. A request touches each partition several times, so callers look it up once and keep
/// the slot.
#[derive(Clone, Debug)]
pub(super) struct PartitionSlots<T> {
    slots: PartitionMap<Slot>,
    entries: Vec<T>,
    /// Unused slots.
    free: Vec<Slot>,
}

impl<T> Default for PartitionSlots<T> {
    fn default() -> PartitionSlots<T> {
        PartitionSlots { slots: PartitionMap::default(), entries: Vec::new(), free: Vec::new() }
    }
}

impl<T> PartitionSlots<T> {
    pub fn len(&self) -> usize {
        self.slots.len()
    }

    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    /// Looks up a partition's slot.
    pub fn find(&self, tp: TopicIdPartition) -> Option<Slot> {
        self.slots.get(&tp).copied()
    }

    /// Adds a partition, which must not already be present.
    pub fn insert(&mut self, tp: TopicIdPartition, entry: T) -> Slot {
        let slot = match self.free.pop() {
            Some(slot) => {
                self[slot] = entry;
                slot
            }
            None => {
                self.entries.push(entry);
                Slot(self.entries.len() - 1)
            }
        };
        let there = self.slots.insert(tp, slot);
        assert_eq!(there, None, "{tp:?} was inserted twice");
        slot
    }

    /// Removes a partition. Its slot stays readable until the next insert, and must not be used after that.
    pub fn remove(&mut self, tp: TopicIdPartition) -> Option<Slot> {
        let slot = self.slots.remove(&tp)?;
        self.free.push(slot);
        Some(slot)
    }

    /// Every partition, in order.
    pub fn iter(&self) -> impl Iterator<Item = (TopicIdPartition, Slot)> {
        self.slots.iter().map(|(tp, slot)| (*tp, *slot))
    }

    /// Calls `each` with every partition, in order.
    pub fn for_each_mut(&mut self, mut each: impl FnMut(&mut T)) {
        for slot in self.slots.values() {
            each(&mut self.entries[slot.0]);
        }
    }
}

impl<T> Index<Slot> for PartitionSlots<T> {
    type Output = T;

    fn index(&self, slot: Slot) -> &T {
        &self.entries[slot.0]
    }
}

impl<T> IndexMut<Slot> for PartitionSlots<T> {
    fn index_mut(&mut self, slot: Slot) -> &mut T {
        &mut self.entries[slot.0]
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::Uuid;

    use super::*;

    #[test]
    fn a_partition_keeps_its_slot_until_removed() {
        let tp = |partition| TopicIdPartition { topic_id: Uuid::nil(), partition };
        let mut slots = PartitionSlots::default();
        let (b, a) = (slots.insert(tp(2), 'b'), slots.insert(tp(1), 'a'));
        assert_eq!((slots.find(tp(1)), slots.find(tp(2))), (Some(a), Some(b)));
        assert_eq!(slots.remove(tp(2)), Some(b));
        assert_eq!((slots[a], slots[b], slots.find(tp(2))), ('a', 'b', None));
        assert_eq!(slots.insert(tp(0), 'c'), b, "the slot is reused");
        assert_eq!(slots.iter().collect::<Vec<_>>(), [(tp(0), b), (tp(1), a)]);
        let mut all = Vec::new();
        slots.for_each_mut(|entry| all.push(*entry));
        assert_eq!((all, slots.len()), (vec!['c', 'a'], 2));
    }
}
