//! Copies a KIP-848 group into plain facts, for observers.

use bytes::Bytes;
use trial_node::{Offset, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName, Uuid};

use super::ConsumerGroup;
use super::member::{ConsumerGroupMember, MemberState};

/// A KIP-848 group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsumerFacts {
    /// The group epoch.
    pub epoch: i32,
    /// The members by id.
    pub members: SortedMap<StrBytes, ConsumerMemberFacts>,
    /// The id and partition count of each subscribed topic.
    pub topics: SortedMap<TopicName, (Uuid, i32)>,
    /// The topics that match each regex, and the metadata offset at which they were found.
    pub regexes: SortedMap<StrBytes, (SortedSet<TopicName>, Offset)>,
    /// The epoch of the target assignment.
    pub target_epoch: i32,
    /// The time of the target assignment in Unix milliseconds, or 0 if it does not delay the next.
    pub target_timestamp_ms: i64,
    /// The target assignment by member.
    pub targets: SortedMap<StrBytes, SortedSet<TopicIdPartition>>,
}

/// A member of a KIP-848 group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsumerMemberFacts {
    /// `group.instance.id`.
    pub instance_id: Option<StrBytes>,
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The topics that it names.
    pub topics: SortedSet<TopicName>,
    /// Its regex.
    pub regex: Option<StrBytes>,
    /// Its rebalance timeout.
    pub rebalance_timeout_ms: i32,
    /// The server-side assignor that it prefers.
    pub assignor: Option<StrBytes>,
    /// The session timeout of a classic member, and its assignors with their metadata.
    pub classic: Option<(i32, Vec<(StrBytes, Bytes)>)>,
    /// Its current assignment.
    pub standing: Standing,
}

/// A member's current assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// The member epoch.
    pub epoch: i32,
    /// The epoch before its last change.
    pub previous_epoch: i32,
    /// Its progress towards the target.
    pub progress: Progress,
    /// The partitions that it may read.
    pub assigned: SortedSet<TopicIdPartition>,
    /// The partitions that it must give up.
    pub revoking: SortedSet<TopicIdPartition>,
    /// The epoch in which it got each partition, from Kafka 4.3 on.
    pub since: SortedMap<TopicIdPartition, i32>,
}

/// A member's progress towards its target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Progress {
    /// It has the whole target of its epoch.
    #[default]
    Stable,
    /// It must give up partitions.
    Revoking,
    /// It waits for others to give up partitions.
    Waiting,
}

impl ConsumerGroup {
    pub(in crate::group) fn facts(&self) -> ConsumerFacts {
        let topics = self.topics.iter().map(|(name, topic)| (name.clone(), (topic.id, topic.partitions)));
        let regexes = self.regexes.iter().map(|(regex, it)| (regex.clone(), (it.topics.clone(), it.version)));
        ConsumerFacts {
            epoch: self.epoch,
            members: self.members.iter().map(|(id, member)| (id.clone(), member_facts(member))).collect(),
            topics: topics.collect(),
            regexes: regexes.collect(),
            target_epoch: self.target_epoch,
            target_timestamp_ms: self.target_timestamp_ms,
            targets: self.targets.clone(),
        }
    }
}

fn member_facts(member: &ConsumerGroupMember) -> ConsumerMemberFacts {
    let ConsumerGroupMember { metadata, assignment } = member.clone();
    let standing = Standing {
        epoch: assignment.epoch,
        previous_epoch: assignment.previous_epoch,
        progress: match assignment.state {
            MemberState::Stable => Progress::Stable,
            MemberState::UnrevokedPartitions => Progress::Revoking,
            MemberState::UnreleasedPartitions => Progress::Waiting,
        },
        assigned: assignment.assigned,
        revoking: assignment.pending_revocation,
        since: assignment.assignment_epochs,
    };

    ConsumerMemberFacts {
        instance_id: metadata.instance_id,
        rack_id: metadata.rack_id,
        client_id: metadata.client_id,
        topics: metadata.subscribed_topic_names,
        regex: metadata.subscribed_topic_regex,
        rebalance_timeout_ms: metadata.rebalance_timeout_ms,
        assignor: metadata.server_assignor,
        classic: metadata.classic.map(|classic| (classic.session_timeout_ms, classic.protocols)),
        standing,
    }
}
