//! The tagged fields of a structure that its schema does not name (KIP-482).

use std::fmt;

use bytes::Bytes;
use trial_sorted::SortedMap;

/// Unknown fields by their tags. Every structure has this and nearly all leave it empty, so then it is one word
/// that needs no work to drop.
#[derive(Clone, Default, PartialEq, Eq)]
#[allow(clippy::box_collection, reason = "a map has three words")]
pub struct UnknownTags(Option<Box<SortedMap<i32, Bytes>>>);

impl UnknownTags {
    /// The number of fields.
    #[inline]
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |fields| fields.len())
    }

    /// Returns true if there is no field.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Looks up a field.
    pub fn get(&self, tag: i32) -> Option<&Bytes> {
        self.0.as_ref()?.get(&tag)
    }

    /// Sets a field.
    pub fn insert(&mut self, tag: i32, value: Bytes) {
        self.0.get_or_insert_default().insert(tag, value);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&i32, &Bytes)> {
        self.0.iter().flat_map(|fields| fields.iter())
    }
}

impl Drop for UnknownTags {
    /// Keeps the map's drop out of line. Otherwise it makes that of each structure too large to inline.
    #[inline]
    fn drop(&mut self) {
        #[cold]
        #[inline(never)]
        fn discard<T>(_fields: T) {}

        if let Some(fields) = self.0.take() {
            discard(fields);
        }
    }
}

impl fmt::Debug for UnknownTags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
