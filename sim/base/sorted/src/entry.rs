//! A map's place for one key, so that it can be read and filled with one search.

use crate::chunks::{Chunks, Place};

/// The result of [`SortedMap::entry`](crate::SortedMap::entry).
pub enum Entry<'a, K, V> {
    /// The key has no value.
    Vacant(VacantEntry<'a, K, V>),
    /// The key has a value.
    Occupied(OccupiedEntry<'a, K, V>),
}

/// The place for a key that has no value.
pub struct VacantEntry<'a, K, V> {
    pub(crate) chunks: &'a mut Chunks<(K, V)>,
    pub(crate) gap: Place,
    pub(crate) key: K,
}

/// The place of a key that has a value.
pub struct OccupiedEntry<'a, K, V> {
    pub(crate) chunks: &'a mut Chunks<(K, V)>,
    pub(crate) place: Place,
}

impl<'a, K, V> Entry<'a, K, V> {
    /// Returns the value, which is `default` if there was none.
    pub fn or_insert(self, default: V) -> &'a mut V {
        match self {
            Entry::Vacant(entry) => entry.insert(default),
            Entry::Occupied(entry) => entry.into_mut(),
        }
    }

    /// Returns the value, and makes one if there was none.
    pub fn or_insert_with(self, default: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Entry::Vacant(entry) => entry.insert(default()),
            Entry::Occupied(entry) => entry.into_mut(),
        }
    }

    /// Returns the value, and makes one from the key if there was none.
    pub fn or_insert_with_key(self, default: impl FnOnce(&K) -> V) -> &'a mut V {
        match self {
            Entry::Vacant(entry) => {
                let value = default(&entry.key);
                entry.insert(value)
            }
            Entry::Occupied(entry) => entry.into_mut(),
        }
    }

    /// Returns the value, which is its type's default if there was none.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    /// Changes the value if there is one.
    pub fn and_modify(mut self, change: impl FnOnce(&mut V)) -> Entry<'a, K, V> {
        if let Entry::Occupied(entry) = &mut self {
            change(entry.get_mut());
        }
        self
    }
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    /// Gives the key a value.
    pub fn insert(self, value: V) -> &'a mut V {
        let place = self.chunks.insert(self.gap, (self.key, value));
        &mut self.chunks.get_mut(place).1
    }
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    /// The key, as the map has it.
    pub fn key(&self) -> &K {
        &self.chunks.get(self.place).0
    }

    /// The value.
    pub fn get(&self) -> &V {
        &self.chunks.get(self.place).1
    }

    /// The value, for changing it.
    pub fn get_mut(&mut self) -> &mut V {
        &mut self.chunks.get_mut(self.place).1
    }

    /// Like [`OccupiedEntry::get_mut`], for as long as the map is borrowed.
    pub fn into_mut(self) -> &'a mut V {
        &mut self.chunks.get_mut(self.place).1
    }

    /// Removes the key, and returns its value.
    pub fn remove(self) -> V {
        self.remove_entry().1
    }

    /// Removes the key, and returns it with its value.
    pub fn remove_entry(self) -> (K, V) {
        self.chunks.remove(self.place)
    }
}
