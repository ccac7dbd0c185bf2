//! State stores. [`Store::apply`] is the only way to change one, for a live task and a restoring one alike.

use trial_sorted::{SortedMap, SortedSet};
use xxhash_rust::xxh3::xxh3_64;

use crate::serdes::{Blob, concat, leading_time};
use crate::{StoreSpec, Value, WindowKind};

/// The structure of a store's keys. Numbers in them are big-endian, so that they sort.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// The record's key.
    Table,
    /// The record's key and its window.
    WindowedTable { kind: WindowKind, retention_ms: Option<i64> },
    /// The record's key, its timestamp, and four bytes that tell duplicates apart.
    JoinWindow { retention_ms: i64 },
    /// The record's timestamp, a byte for its side of the join, and its key.
    Unmatched,
    /// The foreign key's length in four bytes, the foreign key, and the primary key.
    Subscriptions,
    /// The record's key and any window. The value starts with the time from which the wait counts.
    Suppressed,
}

impl Layout {
    pub fn retention_ms(self) -> Option<i64> {
        match self {
            Self::WindowedTable { retention_ms, .. } => retention_ms,
            Self::JoinWindow { retention_ms } => Some(retention_ms),
            _ => None,
        }
    }

    /// Splits a key into the prefix that a range scan holds fixed, and the rest.
    pub fn split(self, key: &[u8]) -> (&[u8], &[u8]) {
        let prefix_bytes = match self {
            Self::Table | Self::Suppressed => key.len(),
            Self::WindowedTable { kind, .. } => key.len().saturating_sub(kind.suffix_bytes()),
            Self::JoinWindow { .. } => key.len().saturating_sub(12),
            Self::Unmatched => 0,
            Self::Subscriptions => {
                key.first_chunk().map_or(0, |length| 4 + u32::from_be_bytes(*length) as usize)
            }
        };
        key.split_at(prefix_bytes.min(key.len()))
    }

    pub fn slot(self, key: &[u8]) -> Slot {
        Slot { prefix_hash: xxh3_64(self.split(key).0), key: Blob::from(key) }
    }

    /// Scans the keys with `prefix` whose rest is at least `from`, in order.
    pub fn scan<'a, T>(
        self,
        map: &'a SortedMap<Slot, T>,
        prefix: &'a [u8],
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a T)> + use<'a, T> {
        let prefix_hash = xxh3_64(prefix);
        map.range(Slot { prefix_hash, key: concat(&[prefix, from]) }..)
            .take_while(move |(slot, _)| slot.prefix_hash == prefix_hash)
            .map(|(slot, entry)| (&*slot.key, entry))
            .filter(move |(key, _)| self.split(key).0 == prefix)
    }

    /// Returns the time that retention counts from, if the store has one.
    fn key_time(self, key: &[u8]) -> Option<i64> {
        self.retention_ms().and_then(|_| leading_time(self.split(key).1))
    }

    fn index_time(self, key: &[u8], value: &[u8]) -> Option<i64> {
        if self == Self::Suppressed { leading_time(value) } else { self.key_time(key) }
    }
}

/// A key in a map. Sorting by a hash first makes most comparisons one instruction, however long the keys are.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot {
    prefix_hash: u64,
    pub key: Blob,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub bytes: Blob,
    pub timestamp: i64,
}

impl Entry {
    /// Decodes the value. Bytes that another program wrote to the changelog count as no value.
    pub fn value(&self) -> Value {
        Value::decode(&mut &*self.bytes).unwrap_or_default()
    }
}

/// One task's part of a store. Stores are equal if their keys, values and timestamps are.
#[derive(Clone, Debug)]
pub struct Store {
    layout: Layout,
    entries: SortedMap<Slot, Entry>,
    /// The keys in the order in which they expire or are released.
    by_time: SortedSet<(i64, Blob)>,
    /// The latest window ever written. Retention counts back from it, so expiry needs no tombstones.
    newest: Option<(i64, Blob)>,
    bytes: usize,
}

impl Store {
    /// Creates an empty store.
    pub fn new(spec: &StoreSpec) -> Self {
        Self {
            layout: spec.layout,
            entries: SortedMap::new(),
            by_time: SortedSet::new(),
            newest: None,
            bytes: 0,
        }
    }

    /// Applies one changelog record.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>, timestamp: i64) {
        if let Some(time) = self.layout.key_time(key) {
            self.advance(time, key);
            if self.has_expired(time) {
                return;
            }
        }
        self.set(key, value.map(|value| Entry { bytes: Blob::from(value), timestamp }));
    }

    /// Counts the entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Tells whether it has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the size of all keys and values.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Lists the writes that rebuild this store: its entries, and a tombstone if the newest window was deleted.
    pub fn entries(&self) -> impl Iterator<Item = (&[u8], Option<&[u8]>, i64)> {
        let deleted = self.newest.iter().filter(|(_, key)| self.get(key).is_none());
        let live =
            self.entries.iter().map(|(slot, entry)| (&*slot.key, Some(&*entry.bytes), entry.timestamp));
        deleted.map(|(time, key)| (&**key, None, *time)).chain(live)
    }

    /// Returns the smallest key for which the two stores differ.
    pub fn first_difference(&self, other: &Self) -> Option<Vec<u8>> {
        if self == other {
            return None;
        }
        let slots = self.entries.keys().chain(other.entries.keys());
        slots
            .filter(|slot| self.entries.get(slot) != other.entries.get(slot))
            .map(|slot| slot.key.to_vec())
            .min()
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&Entry> {
        self.entries.get(&self.layout.slot(key))
    }

    pub(crate) fn scan<'a>(
        &'a self,
        prefix: &'a [u8],
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a Entry)> + use<'a> {
        self.layout.scan(&self.entries, prefix, from)
    }

    /// Returns `key` or the stored key before it, which may have another prefix.
    pub(crate) fn last_up_to(&self, key: &[u8]) -> Option<&[u8]> {
        self.entries.range(..=self.layout.slot(key)).next_back().map(|(slot, _)| &*slot.key)
    }

    pub(crate) fn oldest(&self) -> Option<&(i64, Blob)> {
        self.by_time.first()
    }

    pub(crate) fn has_expired(&self, time: i64) -> bool {
        let limits = self.newest.as_ref().zip(self.layout.retention_ms());
        limits.is_some_and(|((newest, _), retention_ms)| time <= newest.saturating_sub(retention_ms))
    }

    fn advance(&mut self, time: i64, key: &[u8]) {
        if self.newest.as_ref().is_some_and(|(newest, _)| *newest >= time) {
            return;
        }
        self.newest = Some((time, Blob::from(key)));
        while let Some((_, key)) = self.oldest().filter(|(time, _)| self.has_expired(*time)).cloned() {
            self.set(&key, None);
        }
    }

    fn set(&mut self, key: &[u8], entry: Option<Entry>) {
        let layout = self.layout;
        let size_and_time = |entry: &Option<Entry>| match entry {
            Some(entry) => (key.len() + entry.bytes.len(), layout.index_time(key, &entry.bytes)),
            None => (0, None),
        };
        let (size, time) = size_and_time(&entry);
        let (old_size, old_time) = size_and_time(&match entry {
            Some(entry) => self.entries.insert(layout.slot(key), entry),
            None => self.entries.remove(&layout.slot(key)),
        });
        self.bytes = self.bytes + size - old_size;
        if time != old_time {
            if let Some(old_time) = old_time {
                self.by_time.remove(&(old_time, Blob::from(key)));
            }
            self.by_time.extend(time.map(|time| (time, Blob::from(key))));
        }
    }
}

impl PartialEq for Store {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl Eq for Store {}
