//! A small cache for partition slot lookups.

const PLACES: usize = 32;

/// Caches the last slot used for each partition index. This works well because few topics are busy at once.
/// Entries can collide, so callers must verify a hit.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlotCache([u32; PLACES]);

impl SlotCache {
    pub(crate) fn of(&mut self, partition: i32) -> &mut u32 {
        &mut self.0[partition as usize % PLACES]
    }
}
