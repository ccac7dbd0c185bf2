//! A map that is sorted by key.

use std::borrow::Borrow;
use std::ops::{Bound, Index, RangeBounds};
use std::{fmt, iter, mem, vec};

use crate::chunks::{Chunks, Found, Place, gap};
use crate::entry::{Entry, OccupiedEntry, VacantEntry};
use crate::iter::{Iter, Keys, Range, RangeMut, Values, ValuesMut};

/// A map that is sorted by key. Its methods do what those of `BTreeMap` do, except that a range which ends before its
/// start is empty and does not panic. Of equal keys, `collect` keeps the first, with the last value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SortedMap<K, V> {
    entries: Chunks<(K, V)>,
}

impl<K, V> SortedMap<K, V> {
    /// An empty map, which allocates nothing.
    pub const fn new() -> SortedMap<K, V> {
        SortedMap { entries: Chunks::new() }
    }

    /// The number of keys.
    pub const fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns true if there is no key.
    pub const fn is_empty(&self) -> bool {
        self.entries.len() == 0
    }

    /// Removes all keys.
    pub fn clear(&mut self) {
        self.entries = Chunks::new();
    }

    /// Every key with its value, in order.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { cursor: self.entries.all(), left: self.len() }
    }

    /// Like [`SortedMap::iter`], for changing the values.
    pub fn iter_mut(&mut self) -> RangeMut<'_, K, V> {
        RangeMut { cursor: self.entries.all_mut() }
    }

    /// Every key, in order.
    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys { cursor: self.entries.all(), left: self.len() }
    }

    /// Every value, in the order of the keys.
    pub fn values(&self) -> Values<'_, K, V> {
        Values { cursor: self.entries.all(), left: self.len() }
    }

    /// Like [`SortedMap::values`], for changing them.
    pub fn values_mut(&mut self) -> ValuesMut<'_, K, V> {
        ValuesMut { cursor: self.entries.all_mut() }
    }

    /// Gives up the map for its keys, in order.
    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> + ExactSizeIterator {
        self.into_iter().map(|(key, _)| key)
    }

    /// Gives up the map for its values, in the order of the keys.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> + ExactSizeIterator {
        self.into_iter().map(|(_, value)| value)
    }

    /// The lowest key with its value.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// The highest key with its value.
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next_back()
    }

    /// The place of the lowest key.
    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        Some(OccupiedEntry { place: self.entries.first()?, chunks: &mut self.entries })
    }

    /// Removes the lowest key, and returns it with its value.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        Some(self.entries.remove(self.entries.first()?))
    }

    /// Removes the highest key, and returns it with its value.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        Some(self.entries.remove(self.entries.last()?))
    }

    /// Removes the entries that `keep` rejects. It sees them in order.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut sieve = self.entries.sieve((Place::START, self.entries.end()));
        while let Some((key, value)) = sieve.visit() {
            if !keep(key, value) {
                sieve.take();
            }
        }
    }

    #[cfg(test)]
    pub(crate) fn capacity(&self) -> usize {
        self.entries.capacity()
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// Looks up a key's value.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.entries.get(self.find(key).ok()?).1)
    }

    /// Like [`SortedMap::get`], for changing the value.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(&mut self.entries.get_mut(self.find(key).ok()?).1)
    }

    /// Like [`SortedMap::get`], with the key as the map has it.
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = self.entries.get(self.find(key).ok()?);
        Some((key, value))
    }

    /// Returns true if the key has a value.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    /// Sets a key's value, and returns the one that it had.
    #[inline(never)]
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        // Offsets, ids and times only rise, and so do the keys of another map.
        let found = match self.entries.last() {
            Some(last) if self.entries.get(last).0 < key => Err(last.after()),
            _ => self.find(&key),
        };
        match found {
            Ok(place) => Some(mem::replace(&mut self.entries.get_mut(place).1, value)),
            Err(gap) => {
                self.entries.insert(gap, (key, value));
                None
            }
        }
    }

    /// Finds the place for a key, to read or fill it.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            Ok(place) => Entry::Occupied(OccupiedEntry { chunks: &mut self.entries, place }),
            Err(gap) => Entry::Vacant(VacantEntry { chunks: &mut self.entries, gap, key }),
        }
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.entries.remove(self.find(key).ok()?).1)
    }

    /// Removes a key, and returns it with its value.
    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        Some(self.entries.remove(self.find(key).ok()?))
    }

    /// Moves all entries of `other` into this map. They replace those with the same keys.
    pub fn append(&mut self, other: &mut SortedMap<K, V>) {
        self.extend(mem::take(other));
    }

    /// Moves the entries from `key` on into a new map.
    pub fn split_off<Q: Ord + ?Sized>(&mut self, key: &Q) -> SortedMap<K, V>
    where
        K: Borrow<Q>,
    {
        SortedMap { entries: self.entries.split_off(gap(self.find(key), false)) }
    }

    /// The entries whose keys are in a range, in order.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Range<'_, K, V>
    where
        K: Borrow<Q>,
    {
        Range { cursor: self.entries.between(self.gaps(range.start_bound(), range.end_bound())) }
    }

    /// Like [`SortedMap::range`], for changing the values.
    pub fn range_mut<Q: Ord + ?Sized, R: RangeBounds<Q>>(&mut self, range: R) -> RangeMut<'_, K, V>
    where
        K: Borrow<Q>,
    {
        RangeMut { cursor: self.entries.between_mut(self.gaps(range.start_bound(), range.end_bound())) }
    }

    /// Removes and yields the entries of a range that `pick` accepts. Those that the iterator has not reached stay.
    pub fn extract_if(
        &mut self,
        range: impl RangeBounds<K>,
        mut pick: impl FnMut(&K, &mut V) -> bool,
    ) -> impl Iterator<Item = (K, V)> {
        let mut sieve = self.entries.sieve(self.gaps(range.start_bound(), range.end_bound()));
        iter::from_fn(move || {
            while let Some((key, value)) = sieve.visit() {
                if pick(key, value) {
                    return Some(sieve.take());
                }
            }
            None
        })
    }

    #[inline(never)]
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Found
    where
        K: Borrow<Q>,
    {
        self.entries.search(|(there, _)| there.borrow().cmp(key))
    }

    fn gaps<Q: Ord + ?Sized>(&self, start: Bound<&Q>, end: Bound<&Q>) -> (Place, Place)
    where
        K: Borrow<Q>,
    {
        self.entries.gaps(start, end, |key| self.find(key))
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> SortedMap<K, V> {
        SortedMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    #[inline(never)]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut map = f.debug_map();
        for (key, value) in self.entries.all() {
            map.entry(key, value);
        }
        map.finish()
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the key is in the map")
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<'a, K: Ord + Copy, V: Copy> Extend<(&'a K, &'a V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (&'a K, &'a V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(*key, *value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> SortedMap<K, V> {
        let mut map = SortedMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> SortedMap<K, V> {
        SortedMap::from_iter(entries)
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(self) -> vec::IntoIter<(K, V)> {
        self.entries.into_vec().into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = RangeMut<'a, K, V>;

    fn into_iter(self) -> RangeMut<'a, K, V> {
        self.iter_mut()
    }
}
