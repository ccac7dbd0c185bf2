//! Reads end offsets, and reads and commits group offsets, on an external cluster.

use std::time::Duration;

use trial_node::{Offset, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::list_offsets::LATEST;
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::offset_fetch_request::OffsetFetchRequestGroup;
use trial_wire::messages::{BrokerId, GroupId, ListOffsetsRequest, OffsetCommitRequest, OffsetFetchRequest};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use crate::admin::ClusterAdmin;
use crate::connections::{Connections, answer, text};
use crate::error::ClusterError;
use crate::groups::GROUP;
use crate::topics::metadata_of;

/// Offsets by partition.
type Offsets = SortedMap<TopicPartition, Offset>;

impl ClusterAdmin {
    /// Returns the high watermark of each partition of these topics, which includes open transactions.
    ///
    /// # Errors
    /// [`ClusterError`], including when a partition has no leader.
    pub fn end_offsets(&mut self, topics: &[String]) -> Result<Offsets, ClusterError> {
        self.runtime.block_on(self.connections.list_offsets(topics, LATEST))
    }

    /// Returns a group's committed offsets, requiring stable offsets if the broker supports that.
    ///
    /// # Errors
    /// [`ClusterError`], including when an open transaction has pending offsets.
    pub fn committed_offsets(&mut self, group: &str) -> Result<Offsets, ClusterError> {
        self.runtime.block_on(self.connections.committed_offsets(group))
    }

    /// Commits offsets for a group that has no members.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn commit_offsets(&mut self, group: &str, offsets: &Offsets) -> Result<(), ClusterError> {
        self.runtime.block_on(self.connections.commit_offsets(group, offsets))
    }
}

impl Connections {
    pub(super) async fn list_offsets(
        &mut self,
        topics: &[String],
        timestamp: i64,
    ) -> Result<Offsets, ClusterError> {
        let what = if timestamp == LATEST { "list end offsets" } else { "list start offsets" };
        let request = metadata_of(topics);
        let answer = answer!(self.ask(self.controller, what, &request.into()).await?, Metadata);

        let mut by_leader: SortedMap<i32, SortedMap<TopicName, Vec<ListOffsetsPartition>>> = SortedMap::new();
        for topic in answer.topics {
            if topic.error_code != 0 {
                let what = format!("{what}: {}", text(topic.name.as_deref()));
                return Err(self.refused(what, topic.error_code, None));
            }
            let name = topic.name.unwrap_or_default();
            for partition in &topic.partitions {
                let asked = ListOffsetsPartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_current_leader_epoch(-1)
                    .with_timestamp(timestamp);
                let of_leader = by_leader.entry(partition.leader_id.0).or_default();
                of_leader.entry(name.clone()).or_default().push(asked);
            }
        }

        let mut ends = Offsets::new();
        for (leader, topics) in by_leader {
            if leader < 0 {
                return Err(self.refused(what.to_owned(), ErrorCode::LeaderNotAvailable.code(), None));
            }

            let topics = topics.into_iter().map(|(name, partitions)| {
                ListOffsetsTopic::default().with_name(name).with_partitions(partitions)
            });
            let request =
                ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(topics.collect());
            let answer = answer!(self.ask(leader, what, &request.into()).await?, ListOffsets);

            for (topic, partition) in
                answer.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)))
            {
                if partition.error_code != 0 {
                    return Err(self.refused(what.to_owned(), partition.error_code, None));
                }
                let tp = TopicPartition { topic: topic.name.clone(), partition: partition.partition_index };
                ends.insert(tp, Offset(partition.offset));
            }
        }
        Ok(ends)
    }

    async fn committed_offsets(&mut self, group: &str) -> Result<Offsets, ClusterError> {
        let mut tries = 0;
        loop {
            match self.ask_committed_offsets(group).await {
                Err(error) if is_coordinator_starting(&error) && tries < COORDINATOR_RETRIES.0 => tries += 1,
                outcome => return outcome,
            }
            tokio::time::sleep(COORDINATOR_RETRIES.1).await;
        }
    }

    async fn commit_offsets(&mut self, group: &str, offsets: &Offsets) -> Result<(), ClusterError> {
        let mut tries = 0;
        loop {
            match self.ask_to_commit_offsets(group, offsets).await {
                Err(error) if is_coordinator_starting(&error) && tries < COORDINATOR_RETRIES.0 => tries += 1,
                outcome => return outcome,
            }
            tokio::time::sleep(COORDINATOR_RETRIES.1).await;
        }
    }

    async fn ask_committed_offsets(&mut self, group: &str) -> Result<Offsets, ClusterError> {
        let what = format!("fetch the offsets of group {group}");
        let group = GroupId(StrBytes::from_string(group.to_owned()));
        let coordinator = self.coordinator_of(&what, &group).await?;
        let group =
            OffsetFetchRequestGroup::default().with_group_id(group).with_topics(None).with_member_epoch(-1);
        let request = OffsetFetchRequest::default().with_groups(vec![group]).with_require_stable(true);
        let mut answer = answer!(self.ask(coordinator, &what, &request.into()).await?, OffsetFetch);

        let group = answer.groups.pop().unwrap_or_default();
        self.accepted(&what, group.error_code)?;
        let mut committed = Offsets::new();
        for topic in group.topics {
            for partition in topic.partitions {
                self.accepted(&what, partition.error_code)?;
                // −1 means no committed offset.
                if partition.committed_offset >= 0 {
                    let tp =
                        TopicPartition { topic: topic.name.clone(), partition: partition.partition_index };
                    committed.insert(tp, Offset(partition.committed_offset));
                }
            }
        }
        Ok(committed)
    }

    async fn ask_to_commit_offsets(&mut self, group: &str, offsets: &Offsets) -> Result<(), ClusterError> {
        let what = format!("commit offsets for group {group}");
        let group = GroupId(StrBytes::from_string(group.to_owned()));
        let coordinator = self.coordinator_of(&what, &group).await?;
        let mut topics: SortedMap<TopicName, Vec<OffsetCommitRequestPartition>> = SortedMap::new();
        for (tp, offset) in offsets {
            let partition = OffsetCommitRequestPartition::default()
                .with_partition_index(tp.partition)
                .with_committed_offset(offset.0)
                .with_committed_metadata(Some(StrBytes::new()));
            topics.entry(tp.topic.clone()).or_default().push(partition);
        }
        let topics = topics.into_iter().map(|(name, partitions)| {
            OffsetCommitRequestTopic::default().with_name(name).with_partitions(partitions)
        });
        let request = OffsetCommitRequest::default()
            .with_group_id(group)
            .with_generation_id_or_member_epoch(-1)
            .with_topics(topics.collect());
        let answer = answer!(self.ask(coordinator, &what, &request.into()).await?, OffsetCommit);
        let codes = answer.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.error_code);
        match codes.into_iter().find(|code| *code != 0) {
            Some(code) => Err(self.refused(what, code, None)),
            None => Ok(()),
        }
    }

    async fn coordinator_of(&mut self, what: &str, group: &GroupId) -> Result<i32, ClusterError> {
        match self.coordinator(what, GROUP, group).await? {
            (0, coordinator) => Ok(coordinator),
            (code, _) => Err(self.refused(what.to_owned(), code, None)),
        }
    }
}

/// Retry count and delay while the coordinator starts up, as it must for a cluster's first group.
const COORDINATOR_RETRIES: (u32, Duration) = (100, Duration::from_millis(100));

/// Returns true if the coordinator is not ready yet.
fn is_coordinator_starting(error: &ClusterError) -> bool {
    use ErrorCode::{CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator};
    let codes = [CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator];
    matches!(error, ClusterError::Refused { code: Some(code), .. } if codes.contains(code))
}
