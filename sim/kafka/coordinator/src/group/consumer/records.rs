//! Builds the log records of a KIP-848 group.

use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::assignor::Partitions;
use super::member::{MemberAssignment, MemberMetadata, by_topic};
use super::regex::ResolvedRegex;
use super::{ConsumerGroup, TopicMetadata};
use crate::CoordinatorRecord;
use crate::group::record::{self, ConsumerGroupRecord, TargetEpoch};

impl ConsumerGroup {
    pub(super) fn epoch_record(&self, epoch: i32) -> CoordinatorRecord {
        ConsumerGroupRecord::Metadata { group: &self.group_id, epoch: Some(epoch) }.encode()
    }

    pub(super) fn topics_record(&self, topics: &SortedMap<TopicName, TopicMetadata>) -> CoordinatorRecord {
        let topics = topics
            .iter()
            .map(|(name, topic)| record::TopicMetadata {
                topic_id: topic.id,
                name: name.as_str(),
                partitions: topic.partitions,
            })
            .collect();
        ConsumerGroupRecord::PartitionMetadata { group: &self.group_id, topics: Some(topics) }.encode()
    }

    pub(super) fn metadata_record(&self, member: &str, metadata: &MemberMetadata) -> CoordinatorRecord {
        let value = Some(metadata.record());
        ConsumerGroupRecord::MemberMetadata { group: &self.group_id, member, value }.encode()
    }

    pub(super) fn regex_record(&self, regex: &str, resolved: &ResolvedRegex) -> CoordinatorRecord {
        let value = Some(resolved.record());
        ConsumerGroupRecord::RegularExpression { group: &self.group_id, regex, value }.encode()
    }

    pub(super) fn regex_tombstone(&self, regex: &str) -> CoordinatorRecord {
        ConsumerGroupRecord::RegularExpression { group: &self.group_id, regex, value: None }.encode()
    }

    pub(super) fn target_epoch_record(&self, epoch: i32, timestamp_ms: i64) -> CoordinatorRecord {
        let epoch = Some(TargetEpoch { epoch, timestamp_ms });
        ConsumerGroupRecord::TargetAssignmentMetadata { group: &self.group_id, epoch }.encode()
    }

    pub(super) fn target_record(&self, member: &str, partitions: &Partitions) -> CoordinatorRecord {
        let partitions = Some(by_topic(partitions));
        ConsumerGroupRecord::TargetAssignmentMember { group: &self.group_id, member, partitions }.encode()
    }

    pub(super) fn assignment_record(&self, member: &str, assignment: &MemberAssignment) -> CoordinatorRecord {
        let value = Some(assignment.record());
        ConsumerGroupRecord::CurrentMemberAssignment { group: &self.group_id, member, value }.encode()
    }

    /// Appends a member's tombstones in the order Kafka's replay requires.
    pub(super) fn member_tombstones(&self, member: &str, records: &mut Vec<CoordinatorRecord>) {
        let group: &str = &self.group_id;
        records.extend([
            ConsumerGroupRecord::CurrentMemberAssignment { group, member, value: None }.encode(),
            ConsumerGroupRecord::TargetAssignmentMember { group, member, partitions: None }.encode(),
            ConsumerGroupRecord::MemberMetadata { group, member, value: None }.encode(),
        ]);
    }

    /// Appends tombstones for all of the group's records.
    pub(in crate::group) fn tombstones(&self, records: &mut Vec<CoordinatorRecord>) {
        let group: &str = &self.group_id;
        for member in self.members.keys() {
            self.member_tombstones(member, records);
        }
        records.extend(self.regexes.keys().map(|regex| self.regex_tombstone(regex)));
        records.extend([
            ConsumerGroupRecord::TargetAssignmentMetadata { group, epoch: None }.encode(),
            ConsumerGroupRecord::PartitionMetadata { group, topics: None }.encode(),
            ConsumerGroupRecord::Metadata { group, epoch: None }.encode(),
        ]);
    }
}
