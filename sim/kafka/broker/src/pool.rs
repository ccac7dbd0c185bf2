//! Keeps one copy of the values that the servers of a process derive from the same metadata.
//!
//! Architecture invariant: a value's key holds all that the value depends on, so no server can tell who made it.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use trial_metadata::{MetadataRecord, PartitionPool, ReplayedPartition};
use trial_node::{LeaderEpoch, Offset};
use trial_sorted::SortedMap;
use trial_wire::Uuid;
use trial_wire::messages::SharedList;
use trial_wire::messages::metadata_response::MetadataResponsePartition;

/// While a change spreads, some servers have the image before it and some the one after.
const IMAGES_MAX: usize = 2;
/// Servers fetch many batches at once, and each replays them all before the next server begins.
const BATCHES_MAX: usize = 32;

/// The records of a batch, each with the state that it gave a partition.
pub(crate) type ReplayedBatch = Vec<(Offset, MetadataRecord, Option<ReplayedPartition>)>;

/// A topic's partitions, as a Metadata response has them.
type Listing = SharedList<MetadataResponsePartition>;

/// A cache for all servers of a cluster. Its clones have the same contents.
#[derive(Clone, Default)]
pub struct MetadataPool {
    pub(crate) partitions: PartitionPool,
    listings: Recent<u128, SortedMap<(Uuid, i16), Listing>, IMAGES_MAX>,
    snapshots: Recent<(u128, LeaderEpoch, i64), Option<Bytes>, IMAGES_MAX>,
    batches: Recent<(u128, Bytes), Option<Arc<ReplayedBatch>>, BATCHES_MAX>,
}

impl MetadataPool {
    /// Returns a topic's listing in a version of the response, for the image with this `digest`.
    pub(crate) fn listing(
        &self,
        digest: u128,
        topic: Uuid,
        version: i16,
        make: impl FnOnce() -> Listing,
    ) -> Listing {
        self.listings.with(digest, |listings| listings.entry((topic, version)).or_insert_with(make).clone())
    }

    /// Returns what `batch` did to the image with this `digest`, if a server has [told](MetadataPool::tell_replayed).
    pub(crate) fn replayed(&self, digest: u128, batch: &Bytes) -> Option<Arc<ReplayedBatch>> {
        self.batches.with((digest, batch.clone()), |known| known.clone())
    }

    /// Keeps what `batch` did to the image with this `digest`, for the other servers.
    pub(crate) fn tell_replayed(&self, digest: u128, batch: &Bytes, replayed: ReplayedBatch) {
        self.batches.with((digest, batch.clone()), |known| *known = Some(Arc::new(replayed)));
    }

    /// Returns the snapshot of the image with this `digest`, whose last batch had this epoch and timestamp.
    pub(crate) fn snapshot(
        &self,
        digest: u128,
        epoch: LeaderEpoch,
        timestamp: i64,
        make: impl FnOnce() -> Bytes,
    ) -> Bytes {
        self.snapshots.with((digest, epoch, timestamp), |snapshot| snapshot.get_or_insert_with(make).clone())
    }
}

/// A pool is a cache, and so no part of the value that holds it.
impl PartialEq for MetadataPool {
    fn eq(&self, _: &MetadataPool) -> bool {
        true
    }
}

impl Eq for MetadataPool {}

impl fmt::Debug for MetadataPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MetadataPool")
    }
}

/// The values of the last few keys.
#[derive(Clone)]
struct Recent<K, V, const KEYS_MAX: usize>(Arc<Mutex<VecDeque<(K, V)>>>);

impl<K, V, const KEYS_MAX: usize> Default for Recent<K, V, KEYS_MAX> {
    fn default() -> Self {
        Recent(Arc::default())
    }
}

impl<K: PartialEq, V: Default, const KEYS_MAX: usize> Recent<K, V, KEYS_MAX> {
    fn with<T>(&self, key: K, read: impl FnOnce(&mut V) -> T) -> T {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let place = entries.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
            entries.truncate(KEYS_MAX - 1);
            entries.push_front((key, V::default()));
            0
        });
        read(&mut entries[place].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listing_is_made_once_per_image_topic_and_version_until_it_is_old() {
        let pool = MetadataPool::default();
        let is_made = |(digest, topic, version)| {
            let mut is_made = false;
            pool.clone().listing(digest, Uuid::from_u128(topic), version, || {
                is_made = true;
                Listing::default()
            });
            is_made
        };

        let asked = [(1, 1, 12), (1, 2, 12), (1, 1, 0), (2, 1, 12)];
        assert_eq!(asked.map(is_made), [true; 4]);
        assert_eq!(asked.map(is_made), [false; 4]);
        assert_eq!([(3, 1, 12), (1, 1, 12)].map(is_made), [true; 2]);
    }

    #[test]
    fn a_snapshot_is_shared_only_with_the_same_image_epoch_and_timestamp() {
        for (digest, epoch, timestamp, due) in
            [(1, 1, 1, "first"), (2, 1, 1, "own"), (1, 2, 1, "own"), (1, 1, 2, "own")]
        {
            let pool = MetadataPool::default();
            pool.snapshot(1, LeaderEpoch(1), 1, || "first".into());
            assert_eq!(pool.snapshot(digest, LeaderEpoch(epoch), timestamp, || "own".into()), due);
        }
    }
}
