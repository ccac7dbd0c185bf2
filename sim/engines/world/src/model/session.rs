//! Follows a fetch session (KIP-227), whose idle partitions cost CPU time although no message names them.

use trial_sorted::SortedSet;
use trial_wire::messages::FetchRequest;

/// A partition's index and its topic's id.
pub(super) type PartitionKey = (i32, u128);

#[derive(Clone, Debug, Default)]
pub(super) struct FetchSession(SortedSet<PartitionKey>);

impl FetchSession {
    /// Applies a request, and calls `added` for each new partition.
    pub(super) fn update(&mut self, fetch: &FetchRequest, mut added: impl FnMut(PartitionKey)) {
        if fetch.session_epoch <= 0 {
            self.0.clear();
        }
        for topic in &fetch.topics {
            let keys = topic.partitions.iter().map(|one| (one.partition, topic.topic_id.as_u128()));
            for key in keys {
                if self.0.insert(key) {
                    added(key);
                }
            }
        }
        for topic in &fetch.forgotten_topics_data {
            for partition in &topic.partitions {
                self.0.remove(&(*partition, topic.topic_id.as_u128()));
            }
        }
    }

    pub(super) fn partitions(&self) -> u64 {
        self.0.len() as u64
    }
}
