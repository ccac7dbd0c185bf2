//! Handles OffsetCommit and TxnOffsetCommit requests.

use trial_node::{KnownBug, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Reason};
use trial_wire::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use trial_wire::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use trial_wire::messages::{
    OffsetCommitRequest, OffsetCommitResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use trial_wire::primitive::STRING_LENGTH_MAX;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::super::context::{AfterAppend, GroupContext};
use super::super::coordinator::{Group, Groups};
use super::super::record::{GroupRecord, OffsetCommit, OffsetCommitKey};
use super::Offsets;
use crate::group::reasons;
use crate::{CoordinatorCallId, CoordinatorRecord};

/// First version that supports KIP-848 member epochs.
const MEMBER_EPOCH: i16 = 9;
/// First version of TxnOffsetCommit whose clients understand STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND (KIP-1319).
const GROUP_ERRORS: i16 = 6;
/// The `retention_time_ms` that selects the broker's default.
const DEFAULT_RETENTION: i64 = -1;
/// The `commit_timestamp` that selects the broker's time.
const NO_TIMESTAMP: i64 = -1;

/// Handles OffsetCommit.
pub(in crate::group) fn commit(
    groups: &mut Groups,
    offsets: &mut Offsets,
    ctx: &mut GroupContext<'_, '_>,
    (call, version): (CoordinatorCallId, i16),
    body: OffsetCommitRequest,
) {
    let refused = validate(groups, ctx, version, &body).err().map(|reason| match ctx.out.refuse(reason) {
        ErrorCode::GroupIdNotFound if version < MEMBER_EPOCH && !groups.contains_key(&body.group_id.0) => {
            ErrorCode::IllegalGeneration
        }
        error => error,
    });
    let expire_timestamp_ms = Some(body.retention_time_ms)
        .filter(|&retention| retention != DEFAULT_RETENTION)
        .map(|retention| ctx.env.now.wall_ms.saturating_add(retention));
    let mut commits = Commits { group: &body.group_id, refused, expire_timestamp_ms, records: Vec::new() };
    let mut topics = Vec::with_capacity(body.topics.len());
    for topic in &body.topics {
        let entry = topic.partitions.iter().map(|entry| PartitionCommit {
            partition: entry.partition_index,
            offset: entry.committed_offset,
            leader_epoch: entry.committed_leader_epoch,
            metadata: entry.committed_metadata.as_ref(),
            timestamp_ms: Some(entry.commit_timestamp).filter(|&timestamp| timestamp != NO_TIMESTAMP),
        });
        let partitions = commits.add_topic(offsets, ctx, &topic.name, entry, |partition, code| {
            OffsetCommitResponsePartition::default().with_partition_index(partition).with_error_code(code)
        });
        let name = topic.name.clone();
        topics.push(OffsetCommitResponseTopic::default().with_name(name).with_partitions(partitions));
    }
    let response = OffsetCommitResponse::default().with_topics(topics);
    match commits.records {
        records if records.is_empty() => ctx.out.respond(call, response),
        records => ctx.out.append(records, AfterAppend::Respond { call, body: response.into() }),
    }
}

/// Handles TxnOffsetCommit. The offsets take effect when the transaction commits.
pub(in crate::group) fn commit_in_transaction(
    groups: &Groups,
    offsets: &mut Offsets,
    ctx: &mut GroupContext<'_, '_>,
    (call, version): (CoordinatorCallId, i16),
    body: TxnOffsetCommitRequest,
) {
    let refused = validate_in_transaction(groups, ctx, &body).err().map(|reason| {
        let is_new = matches!(reason, Reason::OldMemberEpoch { .. } | Reason::GroupNotFound { .. });
        let error = ctx.out.refuse(reason);
        if is_new && version < GROUP_ERRORS { ErrorCode::IllegalGeneration } else { error }
    });
    let mut commits =
        Commits { group: &body.group_id, refused, expire_timestamp_ms: None, records: Vec::new() };
    let mut topics = Vec::with_capacity(body.topics.len());
    for topic in &body.topics {
        let entry = topic.partitions.iter().map(|entry| PartitionCommit {
            partition: entry.partition_index,
            offset: entry.committed_offset,
            leader_epoch: entry.committed_leader_epoch,
            metadata: entry.committed_metadata.as_ref(),
            timestamp_ms: None,
        });
        let partitions = commits.add_topic(offsets, ctx, &topic.name, entry, |partition, code| {
            TxnOffsetCommitResponsePartition::default().with_partition_index(partition).with_error_code(code)
        });
        let named = TxnOffsetCommitResponseTopic::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id);
        topics.push(named.with_partitions(partitions));
    }
    let response = TxnOffsetCommitResponse::default().with_topics(topics);
    let transaction = (ProducerId(body.producer_id.0), ProducerEpoch(body.producer_epoch));
    match commits.records {
        records if records.is_empty() => ctx.out.respond(call, response),
        records => {
            let then = AfterAppend::Respond { call, body: response.into() };
            ctx.out.append_in(Some(transaction), records, then);
        }
    }
}

/// Validates the commit. A valid commit also resets a classic member's session timer.
fn validate(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    version: i16,
    body: &OffsetCommitRequest,
) -> Result<(), Reason> {
    if body.group_id.len() > STRING_LENGTH_MAX {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let epoch = body.generation_id_or_member_epoch;
    let instance_id = body.group_instance_id.as_deref();
    let partitions = body
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it.partition_index)));
    match groups.get_mut(&body.group_id.0) {
        // A commit from a non-member creates an empty group.
        None if epoch < 0 => Ok(()),
        None => Err(reasons::group_not_found(&body.group_id)),
        Some(Group::Share(_)) => Err(reasons::other_group_type(&body.group_id, "share")),
        Some(Group::Classic(group)) => {
            group.validate_offset_commit(&body.member_id, instance_id, epoch, false)?;
            group.member_committed(ctx, &body.member_id);
            Ok(())
        }
        Some(Group::Streams(group)) => {
            let partitions = partitions.filter(|partition| exists(ctx, *partition));
            group.validate_offset_commit((&body.member_id, epoch), version >= MEMBER_EPOCH, partitions)
        }
        Some(Group::Consumer(group)) => {
            group.validate_offset_commit(ctx, (&body.member_id, epoch), version >= MEMBER_EPOCH, partitions)
        }
    }
}

/// Rejects commits from an old generation, whose partitions may have been reassigned (KIP-447).
fn validate_in_transaction(
    groups: &Groups,
    ctx: &GroupContext<'_, '_>,
    body: &TxnOffsetCommitRequest,
) -> Result<(), Reason> {
    if body.group_id.is_empty() || body.group_id.len() > STRING_LENGTH_MAX {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let behavior = ctx.config.behavior;
    let instance_id = body.group_instance_id.as_deref();
    let sender = (body.member_id.as_str(), body.generation_id);
    let anonymous = body.generation_id == -1 && body.member_id.is_empty() && instance_id.is_none();
    let partitions = body
        .topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it.partition_index)));

    match groups.get(&body.group_id.0) {
        _ if behavior.has_bug(KnownBug::ZombieCommit) => Ok(()),
        None if body.generation_id < 0 => Ok(()),
        None => Err(reasons::group_not_found(&body.group_id)),
        Some(Group::Share(_)) => Err(reasons::other_group_type(&body.group_id, "share")),
        Some(Group::Classic(group)) => {
            group.validate_offset_commit(&body.member_id, instance_id, body.generation_id, true)
        }
        // A producer may know only the group's id, as all did before KIP-447.
        Some(Group::Streams(_) | Group::Consumer(_)) if anonymous => Ok(()),
        Some(Group::Streams(group)) => group.validate_offset_commit(sender, true, partitions),
        Some(Group::Consumer(group)) => group.validate_offset_commit(ctx, sender, true, partitions),
    }
}

fn exists(ctx: &GroupContext<'_, '_>, (topic, partition): (&TopicName, i32)) -> bool {
    ctx.env.metadata.partition_count(topic).is_some_and(|count| (0..count).contains(&partition))
}

/// The records of one request.
struct Commits<'a> {
    group: &'a str,
    /// An error that rejects the whole request.
    refused: Option<ErrorCode>,
    expire_timestamp_ms: Option<i64>,
    records: Vec<CoordinatorRecord>,
}

/// One partition's entry in a commit request.
struct PartitionCommit<'a> {
    partition: i32,
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&'a StrBytes>,
    /// The time from which retention counts. Only OffsetCommit v1 can give one.
    timestamp_ms: Option<i64>,
}

impl Commits<'_> {
    /// Adds a topic's commits and calls `answer` with each partition and its error code.
    fn add_topic<'s, R>(
        &mut self,
        offsets: &mut Offsets,
        ctx: &mut GroupContext<'_, '_>,
        topic: &TopicName,
        entry: impl Iterator<Item = PartitionCommit<'s>>,
        answer: impl Fn(i32, i16) -> R,
    ) -> Vec<R> {
        offsets.track_topic(topic, ctx.env.metadata);
        let count = ctx.env.metadata.partition_count(topic);
        entry.map(|entry| answer(entry.partition, self.add(ctx, topic, count, entry))).collect()
    }

    /// Adds a record and returns 0, or returns an error code. `count` is the topic's partition count.
    fn add(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
        topic: &TopicName,
        count: Option<i32>,
        entry: PartitionCommit<'_>,
    ) -> i16 {
        let metadata = entry.metadata.map_or("", |metadata| metadata.as_str());
        // Topic errors take precedence over group errors.
        if !count.is_some_and(|count| (0..count).contains(&entry.partition)) {
            return ErrorCode::UnknownTopicOrPartition.code();
        }
        if let Some(error) = self.refused {
            return error.code();
        }
        let limit = ctx.config.offset_metadata_max_bytes.min(STRING_LENGTH_MAX);
        if metadata.len() > limit {
            return ctx.out.refuse(Reason::MetadataTooLarge { size: metadata.len(), limit }).code();
        }
        let key = OffsetCommitKey { group: self.group, topic, partition: entry.partition };
        let value = OffsetCommit {
            offset: Offset(entry.offset),
            leader_epoch: LeaderEpoch(entry.leader_epoch),
            metadata,
            commit_timestamp_ms: entry.timestamp_ms.unwrap_or(ctx.env.now.wall_ms),
            expire_timestamp_ms: self.expire_timestamp_ms,
        };
        self.records.push(GroupRecord::Offset { key, value: Some(value) }.encode());
        0
    }
}
