//! Calls for the offsets of logs and of groups.

use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, OffsetCall, Recipient};
use trial_node::{NodeId, Offset, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::{BrokerId, GroupId, ListGroupsRequest, ListOffsetsRequest, OffsetCommitRequest};

use super::{Answer, Ask, KafkaError, all, raw};
use crate::response;

/// An offset for each partition.
pub type Offsets = SortedMap<TopicPartition, Offset>;

/// The committed offsets of a group.
pub type GroupOffsets = SortedMap<TopicPartition, Committed>;

/// A group's position in one partition.
#[derive(Clone, Debug)]
pub struct Committed {
    /// The next offset to read.
    pub offset: Offset,
    /// The text that came with the commit.
    pub metadata: StrBytes,
}

impl Ask<'_> {
    /// Looks up an end of a log (see [`trial_wire::list_offsets`]), or the first record since a time.
    ///
    /// The offset is [`Offset::UNKNOWN`] if no record is that new. The call times out if the partition does not exist.
    pub fn offset(&mut self, partition: &TopicPartition, timestamp: i64) -> Answer<Offset> {
        self.isolated_offset(partition, timestamp, false)
    }

    /// Like [`Ask::offset`]. With `read_committed`, the log ends at its last stable offset.
    pub fn isolated_offset(
        &mut self,
        tp: &TopicPartition,
        timestamp: i64,
        read_committed: bool,
    ) -> Answer<Offset> {
        let partition =
            ListOffsetsPartition::default().with_partition_index(tp.partition).with_timestamp(timestamp);
        let topic = ListOffsetsTopic::default().with_name(tp.topic.clone()).with_partitions(vec![partition]);
        let request = ListOffsetsRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_isolation_level(read_committed.into())
            .with_topics(vec![topic]);

        let listed =
            response!(ListOffsets, ready!(self.call(&raw(Recipient::LeaderOf(tp.clone()), request)))?);
        let found = listed.topics.first().and_then(|topic| topic.partitions.first());
        KafkaError::check(&tp.topic, found.map_or(0, |found| found.error_code), None)?;
        Poll::Ready(Ok(found.map_or(Offset::UNKNOWN, |found| Offset(found.offset))))
    }

    /// Looks up an [`Ask::offset`] in each of several partitions at once.
    pub fn offsets(&mut self, wanted: impl IntoIterator<Item = (TopicPartition, i64)>) -> Answer<Offsets> {
        let lookups =
            wanted.into_iter().map(|(tp, timestamp)| self.offset(&tp, timestamp).map_ok(|it| (tp, it)));
        all(lookups).map(Result::from_iter)
    }

    /// Lists the consumer groups that one broker coordinates.
    pub fn consumer_groups(&mut self, broker: NodeId) -> Answer<Vec<StrBytes>> {
        let call = raw(Recipient::Broker(broker), ListGroupsRequest::default());
        let listed = response!(ListGroups, ready!(self.call(&call))?);
        KafkaError::check("", listed.error_code, None)?;

        // A group that only keeps offsets has no protocol type.
        let groups = listed.groups.iter().filter(|it| ["", "consumer"].contains(&it.protocol_type.as_str()));
        Poll::Ready(Ok(groups.map(|group| group.group_id.0.clone()).collect()))
    }

    /// Returns a group's committed offsets. A group that does not exist has none.
    pub fn committed(&mut self, group: &str) -> Answer<GroupOffsets> {
        let call = AdminCall::Offsets(OffsetCall::Fetch(group.to_owned().into()));
        let fetched = response!(OffsetFetch, ready!(self.call(&call))?);
        KafkaError::check(group, fetched.groups.first().map_or(0, |found| found.error_code), None)?;

        let mut offsets = GroupOffsets::new();
        for topic in fetched.groups.iter().flat_map(|found| &found.topics) {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0 && it.committed_offset >= 0) {
                let partition = TopicPartition { topic: topic.name.clone(), partition: it.partition_index };
                let metadata = it.metadata.clone().unwrap_or_default();
                offsets.insert(partition, Committed { offset: Offset(it.committed_offset), metadata });
            }
        }
        Poll::Ready(Ok(offsets))
    }

    /// Commits from outside a group. While the group has members, the error is `UNKNOWN_MEMBER_ID`.
    pub fn commit(&mut self, group: &str, offsets: &Offsets) -> Answer<()> {
        let call = OffsetCall::Commit(group.to_owned().into(), offsets.clone().into_iter().collect());
        let committed = response!(OffsetCommit, ready!(self.call(&AdminCall::Offsets(call)))?);

        let mut partitions = committed.topics.iter().flat_map(|topic| &topic.partitions);
        Poll::Ready(partitions.try_for_each(|partition| KafkaError::check(group, partition.error_code, None)))
    }
}

/// Builds a commit with metadata. `member` is the id and generation of the group's member that commits, if one does.
pub fn commit_call(group: &str, member: Option<(StrBytes, i32)>, offsets: &GroupOffsets) -> AdminCall {
    let partition = |(tp, committed): &(&TopicPartition, &Committed)| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(tp.partition)
            .with_committed_offset(committed.offset.0)
            .with_committed_metadata(Some(committed.metadata.clone()))
    };
    let offsets = Vec::from_iter(offsets);
    let topics = offsets.chunk_by(|(a, _), (b, _)| a.topic == b.topic).map(|of_topic| {
        OffsetCommitRequestTopic::default()
            .with_name(of_topic[0].0.topic.clone())
            .with_partitions(of_topic.iter().map(partition).collect())
    });

    let group = StrBytes::from_string(group.to_owned());
    let (member_id, generation) = member.unwrap_or((StrBytes::new(), -1));
    let request = OffsetCommitRequest::default()
        .with_group_id(GroupId(group.clone()))
        .with_member_id(member_id)
        .with_generation_id_or_member_epoch(generation)
        .with_topics(topics.collect());
    raw(Recipient::CoordinatorOf(group), request)
}
