//! An ordered map of partitions in which a lookup seldom has to search.

use std::ops::Index;

use trial_sorted::SortedMap;
use trial_wire::Uuid;

use crate::TopicIdPartition;

/// With this many hints per entry, about one partition in ten loses its hint to another.
const HINTS_PER_ENTRY: usize = 4;
/// The hint of a hash that no partition has had. Every server asks for every new partition, and hosts few of them.
const ABSENT: u32 = u32::MAX;

/// A value per partition, iterated in the order of their ids.
///
/// A request looks up each of its partitions several times, and a tree compares a dozen ids for that. Here a hash
/// of the id gives a hint of its place. The tree is asked only if the hint is wrong, so ids that collide, by chance
/// or by design, cost little more than they would in the tree alone.
#[derive(Clone, Debug)]
pub struct PartitionMap<T> {
    /// In no particular order.
    entries: Vec<(TopicIdPartition, T)>,
    places: SortedMap<TopicIdPartition, u32>,
    /// Places by hash, which may be outdated.
    hints: Vec<u32>,
}

impl<T> Default for PartitionMap<T> {
    fn default() -> PartitionMap<T> {
        PartitionMap { entries: Vec::new(), places: SortedMap::new(), hints: Vec::new() }
    }
}

impl<T> PartitionMap<T> {
    /// The number of partitions.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns true if there is no partition.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns true if the partition has a value.
    pub fn contains_key(&self, tp: &TopicIdPartition) -> bool {
        self.place(tp).is_some()
    }

    /// Looks up a partition's value.
    #[inline]
    pub fn get(&self, tp: &TopicIdPartition) -> Option<&T> {
        Some(&self.entries[self.place(tp)?].1)
    }

    /// Like [`PartitionMap::get`], for changing the value.
    #[inline]
    pub fn get_mut(&mut self, tp: &TopicIdPartition) -> Option<&mut T> {
        let place = self.place(tp)?;
        Some(&mut self.entries[place].1)
    }

    /// Sets a partition's value, and returns the one that it had.
    pub fn insert(&mut self, tp: TopicIdPartition, value: T) -> Option<T> {
        let end = self.len();
        let place = *self.places.entry(tp).or_insert(end as u32) as usize;
        if place < end {
            return Some(std::mem::replace(&mut self.entries[place].1, value));
        }

        self.entries.push((tp, value));
        if self.hints.len() < self.len() * HINTS_PER_ENTRY {
            self.hints = vec![ABSENT; (self.len() * HINTS_PER_ENTRY).next_power_of_two()];
            for earlier in 0..place {
                self.hint_at(earlier);
            }
        }
        self.hint_at(place);
        None
    }

    /// Removes a partition, and returns its value.
    pub fn remove(&mut self, tp: &TopicIdPartition) -> Option<T> {
        let place = self.places.remove(tp)?;
        let (_, value) = self.entries.swap_remove(place as usize);
        if let Some((moved, _)) = self.entries.get(place as usize) {
            self.places.insert(*moved, place);
            self.hint_at(place as usize);
        }
        Some(value)
    }

    /// Every partition with its value, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&TopicIdPartition, &T)> + Clone {
        self.places.iter().map(|(tp, place)| (tp, &self.entries[*place as usize].1))
    }

    /// Every partition, in order.
    pub fn keys(&self) -> impl Iterator<Item = &TopicIdPartition> {
        self.places.keys()
    }

    /// Lists the partitions of one topic, in order.
    pub fn keys_of(&self, topic_id: Uuid) -> Vec<TopicIdPartition> {
        self.of_topic(topic_id).map(|(tp, _)| *tp).collect()
    }

    /// The partitions of one topic with their values, in order.
    pub fn of_topic(&self, topic_id: Uuid) -> impl Iterator<Item = (&TopicIdPartition, &T)> {
        let id = |partition| TopicIdPartition { topic_id, partition };
        let places = self.places.range(id(i32::MIN)..=id(i32::MAX));
        places.map(|(tp, place)| (tp, &self.entries[*place as usize].1))
    }

    /// Every value, in order.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &T> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Like [`PartitionMap::values`], for changing them. It allocates a list of all.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let mut values = Vec::from_iter(self.entries.iter_mut().map(|(_, value)| Some(value)));
        self.places.values().filter_map(move |place| values[*place as usize].take())
    }

    #[inline]
    fn place(&self, tp: &TopicIdPartition) -> Option<usize> {
        let hinted = *self.hints.get(self.hash(tp))? as usize;
        match self.entries.get(hinted) {
            Some((there, _)) if there == tp => Some(hinted),
            _ if hinted == ABSENT as usize => None,
            _ => self.search(tp),
        }
    }

    #[inline(never)]
    fn search(&self, tp: &TopicIdPartition) -> Option<usize> {
        self.places.get(tp).map(|place| *place as usize)
    }

    fn hint_at(&mut self, place: usize) {
        let hash = self.hash(&self.entries[place].0);
        self.hints[hash] = place as u32;
    }

    /// Topic ids are random already. Multiplying spreads the partitions of one topic, but only in the top bits.
    #[inline]
    fn hash(&self, tp: &TopicIdPartition) -> usize {
        let topic = u128::from_le_bytes(*tp.topic_id.as_bytes()) as u64;
        let mixed = (topic ^ tp.partition as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (((mixed >> 32) * self.hints.len() as u64) >> 32) as usize
    }
}

impl<T> Index<&TopicIdPartition> for PartitionMap<T> {
    type Output = T;

    fn index(&self, tp: &TopicIdPartition) -> &T {
        self.get(tp).expect("the partition is in the map")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn it_agrees_with_a_tree_although_hints_collide() {
        // The first two topics differ only in bytes that are not hashed.
        let topics = [1, 2, 3 << 100].map(Uuid::from_u128);
        let mut rng = Rng::named(1, "partition map");
        let mut map = PartitionMap::default();
        let mut tree = SortedMap::new();

        for value in 0..2_000 {
            let topic_id = topics[rng.below(3) as usize];
            let tp = TopicIdPartition { topic_id, partition: rng.below(30) as i32 - 1 };
            assert_eq!(map.get(&tp), tree.get(&tp));
            assert_eq!(map.get_mut(&tp), tree.get_mut(&tp));
            match rng.chance(3, 5) {
                true => assert_eq!(map.insert(tp, value), tree.insert(tp, value)),
                false => assert_eq!(map.remove(&tp), tree.remove(&tp)),
            }

            assert!(map.iter().eq(&tree));
            assert!(map.values_mut().eq(tree.values_mut()));
            assert!(map.keys_of(topic_id).iter().eq(tree.keys().filter(|tp| tp.topic_id == topic_id)));
        }
    }

    #[test]
    fn most_partitions_keep_their_hints() {
        for (topics, partitions) in [(1, 16_384), (64, 64), (1_024, 1)] {
            let mut rng = Rng::named(1, "topic ids");
            let mut map = PartitionMap::default();
            for _ in 0..topics {
                let topic_id = Uuid::from_u64_pair(rng.next_u64(), rng.next_u64());
                for partition in 0..partitions {
                    map.insert(TopicIdPartition { topic_id, partition }, ());
                }
            }

            let hinted = map.places.iter().filter(|(tp, place)| map.hints[map.hash(tp)] == **place).count();
            assert!(hinted * 5 >= map.len() * 4, "{hinted} of {topics} x {partitions}");
        }
    }
}
