//! Translates offsets with a bounded number of offset syncs.
//!
//! Each partition has 64 slots, with the newest sync in the first. Slot `n` is at most about `2^n` records behind
//! the newest, so the further a group lags, the coarser its translation, and the more it reads again (KAFKA-14666).

use trial_node::{Offset, TopicPartition};
use trial_sorted::SortedMap;

use crate::OffsetSync;

const SLOTS: usize = 64;

#[derive(Clone, Debug, Default)]
pub(super) struct SyncStore {
    partitions: SortedMap<TopicPartition, Slots>,
    added: u64,
}

#[derive(Clone, Debug)]
struct Slots(Box<[Kept; SLOTS]>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Kept {
    /// Tells two syncs of the same record apart.
    serial: u64,
    upstream: i64,
    downstream: i64,
}

impl SyncStore {
    /// Adds the newest sync. With `forgets`, or if the mirror has gone back, it replaces all of its partition.
    pub fn add(&mut self, OffsetSync { partition, upstream, downstream }: OffsetSync, forgets: bool) {
        self.added += 1;
        let sync = Kept { serial: self.added, upstream: upstream.0, downstream: downstream.0 };
        match self.partitions.get_mut(&partition) {
            Some(slots) if !forgets && slots.0[0].upstream <= sync.upstream => slots.push(sync),
            _ => _ = self.partitions.insert(partition, Slots(Box::new([sync; SLOTS]))),
        }
    }

    /// Returns an offset on the target that skips no record at or after `upstream`, unless no sync is that old.
    pub fn translate(&self, partition: &TopicPartition, upstream: Offset) -> Option<Offset> {
        let sync = self.partitions.get(partition)?.0.iter().find(|sync| sync.upstream <= upstream.0)?;
        // The distance is not added, since the offsets between may be markers or compacted away.
        Some(Offset(sync.downstream.saturating_add(i64::from(sync.upstream < upstream.0))))
    }
}

impl Slots {
    /// Puts `newest` first. Each later slot that falls too far behind takes the oldest displaced sync that fits it.
    fn push(&mut self, newest: Kept) {
        let before = *self.0;
        let slots = &mut *self.0;
        slots[0] = newest;

        let mut filler = newest;
        let mut displaced = 0;
        for slot in 1..SLOTS {
            let newer = slots[slot - 1];
            loop {
                let candidate = before[displaced];
                let is_apart = newer.is_apart(candidate, slot - 1);
                let fits = is_apart
                    && newer.is_close(candidate, slot)
                    && slots.get(slot + 1).is_none_or(|older| candidate.is_apart(*older, slot));
                let is_useless = !is_apart || before.get(displaced + 1) == Some(&candidate);

                if fits {
                    filler = candidate;
                }
                displaced += usize::from(fits || is_useless);
                if displaced >= slot || !is_useless {
                    break;
                }
            }

            if newer.is_close(slots[slot], slot) {
                return;
            }
            slots[slot] = filler;
        }
    }
}

impl Kept {
    /// Returns true if `older` is recent enough for `slot`, with this sync in the slot before.
    fn is_close(self, older: Kept, slot: usize) -> bool {
        self.distance(older) <= 1 << (slot - 1)
    }

    /// Returns true if `older` is the same sync, or far enough behind this one in `slot` to be worth keeping.
    fn is_apart(self, older: Kept, slot: usize) -> bool {
        self == older || self.distance(older) >= 1 << slot.saturating_sub(2)
    }

    fn distance(self, older: Kept) -> i128 {
        i128::from(self.upstream) - i128::from(older.upstream)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition() -> TopicPartition {
        TopicPartition::new("orders", 0)
    }

    fn store(syncs: impl IntoIterator<Item = (i64, i64)>) -> SyncStore {
        let mut store = SyncStore::default();
        for (up, down) in syncs {
            store.add(
                OffsetSync { partition: partition(), upstream: Offset(up), downstream: Offset(down) },
                false,
            );
        }
        store
    }

    fn translate(store: &SyncStore, upstream: i64) -> Option<i64> {
        store.translate(&partition(), Offset(upstream)).map(|offset| offset.0)
    }

    #[test]
    fn translation_adds_one_and_never_the_distance() {
        let store = store([(100, 10), (200, 90)]);
        let translated = [99, 100, 150, 200, 5000].map(|offset| translate(&store, offset));
        assert_eq!(translated, [None, Some(10), Some(11), Some(90), Some(91)]);
    }

    #[test]
    fn a_mirror_that_went_back_makes_the_older_syncs_void() {
        let store = store([(0, 0), (200, 200), (150, 300)]);
        assert_eq!([100, 200].map(|offset| translate(&store, offset)), [None, Some(301)]);
    }

    #[test]
    fn it_keeps_the_syncs_that_kafka_keeps() {
        let kept = |step: fn(i64) -> i64| {
            let offsets = (0..1000).scan(0, |offset, n| {
                *offset += step(n);
                Some((*offset, *offset))
            });
            let mut kept =
                Vec::from_iter(store(offsets).partitions[&partition()].0.map(|sync| sync.upstream));
            kept.dedup();
            kept
        };

        // The slots of Kafka 4.1.1's `OffsetSyncStore` after the same syncs.
        let even = [100899, 100798, 100596, 100192, 99384, 98576, 96960, 90496, 77568, 51712, 0];
        let uneven = [128435, 128197, 127964, 127006, 125143, 121469, 117903, 111082, 83332, 55677, 0];
        assert_eq!(kept(|n| n.min(1) * 101), even);
        assert_eq!(kept(|n| n * n * 7919 % 257), uneven);
    }
}
