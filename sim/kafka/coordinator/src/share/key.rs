//! Names share partitions, in the log and in FindCoordinator.

use base64::Engine;
use base64::engine::general_purpose::{URL_SAFE_NO_PAD, URL_SAFE_PAD_INDIFFERENT};
use trial_node::{Behavior, KnownBug, TopicIdPartition};
use trial_wire::{StrBytes, Uuid};

/// Identifies one group's state in one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharePartitionKey {
    /// The share group.
    pub group: StrBytes,
    /// The partition that it reads.
    pub tp: TopicIdPartition,
}

/// Returns `group:topicId:partition`, the key by which a share partition's coordinator is found.
pub fn share_key(group: &str, topic_id: Uuid, partition: i32) -> String {
    format!("{group}:{}:{partition}", URL_SAFE_NO_PAD.encode(topic_id.as_bytes()))
}

impl SharePartitionKey {
    /// Parses the result of [`share_key`], from the right, because a group id may have colons.
    pub fn parse(key: &str, behavior: Behavior) -> Option<SharePartitionKey> {
        let mut parts = key.trim_end_matches(':').rsplitn(3, ':');
        let partition = parts.next()?.parse().ok()?;
        let topic_id = Uuid::from_slice(&URL_SAFE_PAD_INDIFFERENT.decode(parts.next()?).ok()?).ok()?;
        let group = parts.next().filter(|group| !group.trim().is_empty())?;
        if behavior.has_bug(KnownBug::ColonInGroupId) && group.contains(':') {
            return None;
        }
        Some(SharePartitionKey {
            group: group.to_owned().into(),
            tp: TopicIdPartition { topic_id, partition },
        })
    }

    /// Returns the [`share_key`].
    pub fn coordinator_key(&self) -> String {
        share_key(&self.group, self.tp.topic_id, self.tp.partition)
    }
}
