//! The leaders of a topic's partitions, as one client knows them.

use std::sync::Arc;

use trial_node::{LeaderEpoch, NodeId};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;
use trial_wire::messages::SharedList;
use trial_wire::messages::metadata_response::MetadataResponsePartition;

use crate::errors::is_invalid_metadata;

/// Higher numbers are ignored, so that one entry of a response cannot claim all memory.
const PARTITIONS_MAX: usize = 1 << 20;

const UNKNOWN: CachedPartition = CachedPartition { leader: NodeId::NONE, leader_epoch: LeaderEpoch::NONE };

/// A partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CachedPartition {
    /// The leader; [`NodeId::NONE`] if there is none.
    pub leader: NodeId,
    /// The newest epoch seen (KIP-320); older answers are ignored.
    pub leader_epoch: LeaderEpoch,
}

/// The last response's leaders, which all clients that got it share, and those that this client knows better.
#[derive(Clone, Debug, Default)]
pub struct Leaders {
    listed: Arc<Listed>,
    /// From hints, or from earlier responses of a broker with newer metadata.
    newer: SortedMap<usize, CachedPartition>,
}

#[derive(Debug, Default)]
struct Listed {
    /// By number. A response may have any order, and gaps.
    partitions: Vec<Option<CachedPartition>>,
    needs_refresh: bool,
}

impl From<&[MetadataResponsePartition]> for Listed {
    fn from(response: &[MetadataResponsePartition]) -> Listed {
        let mut listed = Listed::default();
        for partition in response {
            listed.needs_refresh |=
                ErrorCode::try_from_code(partition.error_code).is_some_and(is_invalid_metadata);

            let Ok(index @ ..PARTITIONS_MAX) = usize::try_from(partition.partition_index) else { continue };
            if index >= listed.partitions.len() {
                listed.partitions.resize(index + 1, None);
            }

            let leader_epoch = LeaderEpoch(partition.leader_epoch);
            if leader_epoch >= listed.partitions[index].unwrap_or(UNKNOWN).leader_epoch {
                listed.partitions[index] =
                    Some(CachedPartition { leader: NodeId(partition.leader_id.0), leader_epoch });
            }
        }
        listed
    }
}

impl Leaders {
    /// The number of partitions. A shorter response does not lower it.
    pub fn len(&self) -> usize {
        self.listed.partitions.len().max(self.newer.last_key_value().map_or(0, |(index, _)| index + 1))
    }

    /// Returns true until a response has listed a partition.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// A partition by its number.
    #[inline]
    pub fn get(&self, index: usize) -> Option<CachedPartition> {
        self.newer
            .get(&index)
            .copied()
            .or_else(|| Some(self.listed.partitions.get(index)?.unwrap_or(UNKNOWN)))
    }

    /// Replaces the leader of a known partition.
    pub(super) fn set(&mut self, index: usize, partition: CachedPartition) {
        self.newer.insert(index, partition);
    }

    /// Applies a response. Returns true if any epoch in it is new.
    pub(super) fn update(&mut self, response: &SharedList<MetadataResponsePartition>) -> bool {
        let before = std::mem::replace(self, Leaders { listed: response.summary(), newer: SortedMap::new() });

        let mut has_news = false;
        for index in 0..before.len().max(self.len()) {
            let known = before.get(index);
            let known_epoch = known.unwrap_or(UNKNOWN).leader_epoch;
            match self.listed.partitions.get(index) {
                Some(Some(listed)) if listed.leader_epoch >= known_epoch => {
                    has_news |= listed.leader_epoch > known_epoch
                }
                Some(None) if known == Some(UNKNOWN) => {}
                _ => self.newer.extend(known.map(|known| (index, known))),
            }
        }
        has_news
    }

    /// Returns true if a partition of the last response had an error that newer metadata may cure.
    pub(super) fn needs_refresh(&self) -> bool {
        self.listed.needs_refresh
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::BrokerId;

    use super::*;

    fn response(partitions: &[(i32, i32, i32)]) -> SharedList<MetadataResponsePartition> {
        let partition = |&(index, leader, epoch)| {
            MetadataResponsePartition::default()
                .with_partition_index(index)
                .with_leader_id(BrokerId(leader))
                .with_leader_epoch(epoch)
        };
        partitions.iter().map(partition).collect()
    }

    fn known(leaders: &Leaders) -> Vec<i32> {
        (0..leaders.len()).map(|index| leaders.get(index).unwrap().leader.0).collect()
    }

    #[test]
    fn clients_share_a_response_but_not_their_hints() {
        let listed = response(&[(1, 2, 0), (0, 1, 0)]);
        let (mut hinted, mut other) = (Leaders::default(), Leaders::default());
        hinted.update(&listed);
        other.update(&listed.clone());

        hinted.set(0, CachedPartition { leader: NodeId(3), leader_epoch: LeaderEpoch(1) });
        assert!(!hinted.update(&listed));

        assert!(Arc::ptr_eq(&hinted.listed, &other.listed));
        assert_eq!([known(&hinted), known(&other)], [[3, 2], [1, 2]]);
    }

    #[test]
    fn an_older_or_shorter_response_takes_nothing_away() {
        let mut leaders = Leaders::default();
        leaders.update(&response(&[(0, 1, 5), (1, 1, 5), (3, 1, 5)]));

        assert!(leaders.update(&response(&[(0, 2, 4), (1, 2, 6), (-1, 2, 9), (i32::MAX, 2, 9)])));

        assert_eq!(known(&leaders), [1, 2, -1, 1]);
    }
}
