//! A partition map with stable slots, so that repeated access needs no lookup.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};

use trial_node::TopicIdPartition;

/// An index into [`Places`], valid until the partition is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place(usize);

/// Per-partition state. A request touches each partition several times, and the lookup by id is the main
/// cost, so callers look it up once and keep the slot.
#[derive(Clone, Debug)]
pub(super) struct Places<T> {
    places: BTreeMap<TopicIdPartition, Place>,
    entries: Vec<T>,
    /// Unused slots.
    free: Vec<Place>,
}

impl<T> Default for Places<T> {
    fn default() -> Places<T> {
        Places { places: BTreeMap::new(), entries: Vec::new(), free: Vec::new() }
    }
}

impl<T> Places<T> {
    pub fn len(&self) -> usize {
        self.places.len()
    }

    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Looks up a partition's slot.
    pub fn find(&self, tp: TopicIdPartition) -> Option<Place> {
        self.places.get(&tp).copied()
    }

    /// Adds a partition, which must not already be present.
    pub fn insert(&mut self, tp: TopicIdPartition, entry: T) -> Place {
        let place = match self.free.pop() {
            Some(place) => {
                self[place] = entry;
                place
            }
            None => {
                self.entries.push(entry);
                Place(self.entries.len() - 1)
            }
        };
        let there = self.places.insert(tp, place);
        assert_eq!(there, None, "{tp:?} has a place");
        place
    }

    /// Removes a partition. Its slot stays readable until the next insert, and must not be used after that.
    pub fn remove(&mut self, tp: TopicIdPartition) -> Option<Place> {
        let place = self.places.remove(&tp)?;
        self.free.push(place);
        Some(place)
    }

    /// Every partition, in order.
    pub fn iter(&self) -> impl Iterator<Item = (TopicIdPartition, Place)> {
        self.places.iter().map(|(tp, place)| (*tp, *place))
    }

    /// Calls `each` with every partition, in order.
    pub fn for_each_mut(&mut self, mut each: impl FnMut(&mut T)) {
        self.places.values().for_each(|place| each(&mut self.entries[place.0]));
    }
}

impl<T> Index<Place> for Places<T> {
    type Output = T;

    fn index(&self, place: Place) -> &T {
        &self.entries[place.0]
    }
}

impl<T> IndexMut<Place> for Places<T> {
    fn index_mut(&mut self, place: Place) -> &mut T {
        &mut self.entries[place.0]
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::Uuid;

    use super::*;

    #[test]
    fn a_partition_keeps_its_place_until_it_goes() {
        let tp = |partition| TopicIdPartition { topic_id: Uuid::nil(), partition };
        let mut places = Places::default();
        let (b, a) = (places.insert(tp(2), 'b'), places.insert(tp(1), 'a'));
        assert_eq!((places.find(tp(1)), places.find(tp(2))), (Some(a), Some(b)));
        assert_eq!(places.remove(tp(2)), Some(b));
        assert_eq!((places[a], places[b], places.find(tp(2))), ('a', 'b', None));
        assert_eq!(places.insert(tp(0), 'c'), b, "it is free");
        assert_eq!(places.iter().collect::<Vec<_>>(), [(tp(0), b), (tp(1), a)]);
        let mut all = Vec::new();
        places.for_each_mut(|entry| all.push(*entry));
        assert_eq!((all, places.len()), (vec!['c', 'a'], 2));
    }
}
