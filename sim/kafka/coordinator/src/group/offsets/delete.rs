//! Removes offsets on OffsetDelete, on topic deletion and on expiry (KIP-211).

use trial_node::{Decision, KafkaFault};
use trial_wire::messages::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use trial_wire::messages::{OffsetDeleteRequest, OffsetDeleteResponse};
use trial_wire::{ErrorCode, StrBytes, TopicName, Uuid};

use super::super::classic::Expiry;
use super::super::context::{AfterAppend, GroupContext};
use super::super::coordinator::{Group, Groups};
use super::super::record::OffsetCommitKey;
use super::{CommittedOffset, GroupOffsets, Offsets, iter, tombstone};
use crate::{ClusterMetadata, CoordinatorCallId, CoordinatorRecord};

/// Handles OffsetDelete.
pub(in crate::group) fn delete(
    groups: &Groups,
    offsets: &Offsets,
    ctx: &mut GroupContext<'_, '_>,
    call: CoordinatorCallId,
    body: OffsetDeleteRequest,
) {
    let group = match validate(groups, &body) {
        Ok(group) => group,
        Err(error) => {
            return ctx.out.respond(call, OffsetDeleteResponse::default().with_error_code(error.code()));
        }
    };
    let offsets = offsets.group(&body.group_id.0);
    let has = |topic: &str, partition| {
        offsets.is_some_and(|offsets| {
            offsets.committed(topic, partition).is_some() || offsets.is_pending(topic, partition)
        })
    };
    let mut records = Vec::new();
    let topics = body.topics.iter().map(|topic| {
        let refused = if ctx.env.metadata.partition_count(&topic.name).is_none() {
            Some(ErrorCode::UnknownTopicOrPartition)
        } else if group.is_subscribed_to(&topic.name) {
            Some(ErrorCode::GroupSubscribedToTopic)
        } else {
            None
        };
        let partitions = topic.partitions.iter().map(|partition| {
            let partition = partition.partition_index;
            if refused.is_none() && has(&topic.name, partition) {
                let key = OffsetCommitKey { group: &body.group_id, topic: &topic.name, partition };
                records.push(tombstone(key));
            }
            OffsetDeleteResponsePartition::default()
                .with_partition_index(partition)
                .with_error_code(refused.map_or(0, |error| error.code()))
        });
        OffsetDeleteResponseTopic::default()
            .with_partitions(partitions.collect())
            .with_name(topic.name.clone())
    });
    let topics = topics.collect();
    let response = OffsetDeleteResponse::default().with_topics(topics);
    if records.is_empty() {
        ctx.out.respond_once_committed(call, response);
    } else {
        ctx.out.append(records, AfterAppend::Respond { call, body: response.into() });
    }
}

fn validate<'a>(groups: &'a Groups, body: &OffsetDeleteRequest) -> Result<&'a Group, ErrorCode> {
    if body.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let group = groups.get(&body.group_id.0).ok_or(ErrorCode::GroupIdNotFound)?;
    match group {
        // There is no way to tell which offsets non-consumer members use.
        Group::Classic(group) if !group.is_empty() && !group.uses_consumer_protocol() => {
            Err(ErrorCode::NonEmptyGroup)
        }
        Group::Share(_) => Err(ErrorCode::GroupIdNotFound),
        Group::Classic(_) | Group::Consumer(_) | Group::Streams(_) => Ok(group),
    }
}

/// Deletes expired offsets, and groups that have neither members nor offsets.
pub(in crate::group) fn expire(groups: &Groups, offsets: &Offsets, ctx: &mut GroupContext<'_, '_>) {
    let mut records = Vec::new();
    for (id, group) in groups {
        let nothing_left = match offsets.group(id) {
            Some(offsets) => expire_group(id, group, offsets, ctx, &mut records),
            None => true,
        };
        // A share group never expires: its offsets are with the share coordinators.
        if nothing_left && group.is_empty() && !matches!(group, Group::Share(_)) {
            group.tombstones(&mut records);
        }
    }
    if !records.is_empty() {
        ctx.out.append(records, AfterAppend::Nothing);
    }
}

/// Appends tombstones for expired offsets. Returns true if the group has no offsets left.
fn expire_group(
    id: &StrBytes,
    group: &Group,
    offsets: &GroupOffsets,
    ctx: &mut GroupContext<'_, '_>,
    records: &mut Vec<CoordinatorRecord>,
) -> bool {
    let expiry = match group {
        Group::Classic(group) => group.offsets_expire(),
        Group::Consumer(_) | Group::Streams(_) => Expiry::FromCommit,
        Group::Share(_) => Expiry::Never,
    };
    let earliest_ms = ctx.env.now.wall_ms.saturating_sub(ctx.env.clock_ahead_ms);
    let now_ms =
        if ctx.config.behavior.has(KafkaFault::ClockAhead) { ctx.env.now.wall_ms } else { earliest_ms };

    let mut too_early = false;
    let records_before = records.len();
    let mut all = offsets.pending.is_empty();
    for (topic, partition, committed) in iter(&offsets.committed) {
        if has_expired(expiry, committed, now_ms, ctx)
            && !group.is_subscribed_to(topic)
            && !offsets.is_pending(topic, partition)
        {
            records.push(tombstone(OffsetCommitKey { group: id, topic, partition }));
            too_early |= !has_expired(expiry, committed, earliest_ms, ctx);
        } else {
            all = false;
        }
    }

    if records.len() > records_before {
        let minutes = ctx.config.offsets_retention.as_millis() / 60_000;
        ctx.decided([Decision::removed("offsets.retention.minutes", minutes, ctx.now())]);
    }
    if too_early {
        let what = format!(
            "offsets of group {id} expired on a broker whose clock is {} s ahead of an earlier reading of \
             its own or the controller's",
            ctx.env.clock_ahead_ms / 1_000
        );
        ctx.out.trace(KafkaFault::ClockAhead.met(None, what));
    }

    all
}

fn has_expired(expiry: Expiry, committed: &CommittedOffset, now_ms: i64, ctx: &GroupContext<'_, '_>) -> bool {
    let since_ms = match expiry {
        Expiry::Never => return false,
        Expiry::FromCommit => committed.commit_timestamp_ms,
        Expiry::From(since_ms) => since_ms,
    };
    match committed.expire_timestamp_ms {
        Some(at_ms) => now_ms >= at_ms,
        None => now_ms.saturating_sub(since_ms) >= ctx.config.offsets_retention.as_millis().cast_signed(),
    }
}

impl Offsets {
    /// Records the id of every existing topic that has offsets.
    pub(in crate::group) fn activate(&mut self, metadata: &dyn ClusterMetadata) {
        let all = self.groups.values().flat_map(|group| group.pending.values().chain([&group.committed]));
        for topic in all.flat_map(|offsets| offsets.keys()) {
            if !self.topics.contains_key(topic)
                && let Some(id) = metadata.topic_id(&TopicName(topic.clone()))
            {
                self.topics.insert(topic.clone(), id);
            }
        }
    }

    /// Records a topic's id if the topic exists.
    pub(super) fn track_topic(&mut self, topic: &TopicName, metadata: &dyn ClusterMetadata) {
        if !self.topics.contains_key(&topic.0)
            && let Some(id) = metadata.topic_id(topic)
        {
            self.topics.insert(topic.0.clone(), id);
        }
    }

    /// Deletes the offsets of deleted topics. Topics this broker has never seen are left alone, because its
    /// metadata may be lagging.
    pub(in crate::group) fn metadata_changed(&mut self, ctx: &mut GroupContext<'_, '_>) {
        let metadata = ctx.env.metadata;
        // Forget topics without offsets too, or a new topic with the same name would lose its offsets.
        let is_gone =
            |(topic, id): &(&StrBytes, &Uuid)| metadata.topic_id(&TopicName((*topic).clone())) != Some(**id);
        let gone: Vec<StrBytes> =
            self.topics.iter().filter(is_gone).map(|(topic, _)| topic.clone()).collect();
        let mut records = Vec::new();
        for topic in gone {
            self.topics.remove(&topic);
            self.topic_tombstones(&topic, &mut records);
        }
        self.activate(metadata);
        if !records.is_empty() {
            ctx.out.append(records, AfterAppend::Nothing);
        }
    }

    fn topic_tombstones(&self, topic: &StrBytes, records: &mut Vec<CoordinatorRecord>) {
        for (group, offsets) in &self.groups {
            let partitions: trial_sorted::SortedSet<i32> = offsets
                .pending
                .values()
                .chain([&offsets.committed])
                .filter_map(|offsets| offsets.get(topic))
                .flat_map(|partitions| partitions.keys().copied())
                .collect();
            let keys = partitions.into_iter().map(|partition| OffsetCommitKey { group, topic, partition });
            records.extend(keys.map(tombstone));
        }
    }
}
