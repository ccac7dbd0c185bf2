//! Reads and updates tables through the record cache, which keeps only each key's last update until a flush.

use std::ops::RangeInclusive;

use trial_sorted::{Sort, SortedMap};

use super::step::Step;
use crate::plan::operator::NodeId;
use crate::serdes::{KeyFormat, leading_time};
use crate::store::{Entry, Layout, Slot};
use crate::{Context, Record, Store, StoreSpec, Value};

/// Roughly what Kafka charges an entry for its links and record context.
const ENTRY_OVERHEAD_BYTES: usize = 64;

/// A store with the updates that have not reached it yet.
#[derive(Clone, Debug)]
pub(super) struct CachedStore {
    pub store: Store,
    layout: Layout,
    dirty: SortedMap<Slot, Dirty>,
    dirty_bytes: usize,
    updates: u64,
}

#[derive(Clone, Debug)]
struct Dirty {
    row: Record,
    bytes: usize,
    /// Rows are flushed in the order of their last updates.
    sequence: u64,
}

impl CachedStore {
    pub fn new(spec: &StoreSpec) -> Self {
        Self {
            store: Store::new(spec),
            layout: spec.layout,
            dirty: SortedMap::new(),
            dirty_bytes: 0,
            updates: 0,
        }
    }

    /// Lists the rows of `key`, encoded as `prefix`, whose windows start (sessions: end) within `times`, in that order.
    pub fn rows_of(&self, prefix: &[u8], key: &Value, times: RangeInclusive<i64>) -> Vec<Record> {
        let row = |window, (value, timestamp)| Record {
            key: key.clone(),
            window,
            value,
            timestamp,
            context: Context::default(),
        };
        let Layout::WindowedTable { kind, .. } = self.layout else {
            return Vec::from_iter(self.get(prefix).map(|found| row(None, found)));
        };
        let from = times.start().max(&0).to_be_bytes();
        let in_range = |key: &[u8]| leading_time(&key[prefix.len()..]) <= Some(*times.end());
        let mut found = SortedMap::new();
        for (key, entry) in self.store.scan(prefix, &from).take_while(|(key, _)| in_range(key)) {
            found.insert(key, (entry.value(), entry.timestamp));
        }
        for (key, dirty) in self.layout.scan(&self.dirty, prefix, &from).take_while(|(key, _)| in_range(key))
        {
            found.insert(key, (dirty.row.value.clone(), dirty.row.timestamp));
        }
        let live = found.into_iter().filter(|(_, (value, _))| !value.is_null());
        live.filter_map(|(key, found)| Some(row(Some(kind.split(key)?.1), found))).collect()
    }

    pub fn rows(&self, format: &KeyFormat) -> Vec<Record> {
        let stored = self.store.entries().map(|(key, ..)| key);
        let mut keys: Vec<&[u8]> = stored.chain(self.dirty.keys().map(|slot| &*slot.key)).collect();
        keys.stable_sort_by_key(|key| self.layout.split(key));
        keys.dedup();
        let row = |bytes| {
            let (key, window) = format.decode(bytes).ok()?;
            let (value, timestamp) = self.get(bytes)?;
            Some(Record { key, window, value, timestamp, context: Context::default() })
        };
        keys.into_iter().filter_map(row).collect()
    }

    fn get(&self, key: &[u8]) -> Option<(Value, i64)> {
        let dirty = if self.dirty.is_empty() { None } else { self.dirty.get(&self.layout.slot(key)) };
        let found = match dirty {
            Some(dirty) => Some((dirty.row.value.clone(), dirty.row.timestamp)),
            None => self.store.get(key).map(|entry| (entry.value(), entry.timestamp)),
        };
        found.filter(|(value, _)| !value.is_null())
    }

    fn put(&mut self, key: &[u8], row: Record, value_bytes: usize) {
        let bytes = key.len() + value_bytes + ENTRY_OVERHEAD_BYTES;
        self.updates += 1;
        let replaced = self.dirty.insert(self.layout.slot(key), Dirty { row, bytes, sequence: self.updates });
        self.dirty_bytes = self.dirty_bytes + bytes - replaced.map_or(0, |dirty| dirty.bytes);
    }
}

impl Step<'_> {
    /// Returns the value and timestamp that a node's own store has for an encoded key.
    pub fn read(&self, owner: NodeId, key: &[u8]) -> Option<(Value, i64)> {
        self.state.stores[self.store_id(owner).0].get(key)
    }

    /// Updates a table's row: stores it, if the table has a store, and forwards it now or at the next flush.
    pub fn update(&mut self, table: NodeId, row: &Record, old: &Value) {
        if self.plan.node(table).store.is_none() {
            self.publish(table, row, old);
        } else if let Some(key) = self.key_bytes(table, row) {
            self.update_stored(table, &key, row, old);
        }
    }

    /// Like [`update`](Self::update), for a table with a store and a key that is already encoded.
    pub fn update_stored(&mut self, table: NodeId, key: &[u8], row: &Record, old: &Value) {
        let store = self.store_id(table);
        if self.is_caching() {
            let value_bytes = self.state.native_bytes(&row.value).len();
            self.state.stores[store.0].put(key, row.clone(), value_bytes);
        } else {
            self.write(table, key, &row.value, row.timestamp);
            self.publish(table, row, old);
        }
    }

    pub fn is_caching(&self) -> bool {
        self.state.cache_bytes_max > 0
    }

    pub fn flush_if_full(&mut self) {
        let sizes = self.state.stores.iter().map(|store| store.dirty_bytes);
        if self.is_caching() && sizes.sum::<usize>() > self.state.cache_bytes_max {
            self.flush();
        }
    }

    /// Flushes all caches. One pass is enough, because a store's updates only reach later stores.
    pub fn flush(&mut self) {
        for (index, spec) in self.plan.stores().iter().enumerate() {
            if self.state.stores[index].dirty.is_empty() {
                continue;
            }
            // The rows stay cached meanwhile: lookups downstream must see those that are not written yet.
            let mut pending = Vec::from_iter(self.state.stores[index].dirty.clone());
            pending.stable_sort_by_key(|(_, dirty)| dirty.sequence);
            for (Slot { key, .. }, Dirty { row, .. }) in pending {
                let old = self.store(spec.owner).get(&key).map(Entry::value).unwrap_or_default();
                if !(row.value.is_null() && old.is_null()) {
                    self.write(spec.owner, &key, &row.value, row.timestamp);
                    self.publish(spec.owner, &row.within(self.context()), &old);
                }
            }
            self.state.stores[index].dirty.clear();
            self.state.stores[index].dirty_bytes = 0;
        }
    }

    fn publish(&mut self, table: NodeId, row: &Record, old: &Value) {
        self.forward_change(
            table,
            row,
            if self.plan.node(table).sends_old_values { old } else { &Value::Null },
        );
    }
}
