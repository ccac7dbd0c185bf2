//! Remembers the work that a converter has done for its last schemas.

use std::sync::Arc;

use trial_schema_formats::Shape;

/// The most entries. The oldest makes room for the next.
const CAPACITY: usize = 64;

/// A short list of results.
#[derive(Clone, Debug)]
pub(super) struct Cache<K, V>(Vec<(K, V)>);

impl<K, V> Default for Cache<K, V> {
    fn default() -> Cache<K, V> {
        Cache(Vec::new())
    }
}

impl<K, V> Cache<K, V> {
    pub fn find(&self, is_wanted: impl Fn(&K) -> bool) -> Option<&V> {
        self.0.iter().rfind(|(key, _)| is_wanted(key)).map(|(_, value)| value)
    }

    pub fn insert(&mut self, key: K, value: V) -> &V {
        if self.0.len() == CAPACITY {
            self.0.remove(0);
        }
        self.0.push((key, value));
        &self.0[self.0.len() - 1].1
    }
}

/// Compares two schemas, quickly if they are one.
pub(super) fn is_same(one: &Arc<Shape>, other: &Arc<Shape>) -> bool {
    Arc::ptr_eq(one, other) || one == other
}
