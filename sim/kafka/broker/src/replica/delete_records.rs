//! Handles DeleteRecords (KIP-107). Requests wait in a purgatory until every live replica has advanced its
//! log start offset.

use trial_node::{Offset, Span, TopicIdPartition, TopicPartition, TraceEvent};
use trial_wire::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use trial_wire::messages::{DeleteRecordsRequest, DeleteRecordsResponse};
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use super::partition::{Partition, Role};
use super::purgatory::{Wait, WatchStatus};
use super::{ChangeFlags, MetadataCache, ReplicaContext, ReplicaManager};
use crate::Token;

/// The sentinel offset for deleting all committed records.
const HIGH_WATERMARK: i64 = -1;

/// A DeleteRecords request that waits for followers.
#[derive(Clone, Debug)]
pub(super) struct DelayedDeleteRecords {
    token: Token,
    response: DeleteRecordsResponse,
    waits: Vec<Wait>,
}

impl DelayedDeleteRecords {
    fn partition(&mut self, wait: Wait) -> &mut DeleteRecordsPartitionResult {
        &mut self.response.topics[wait.topic_index].partitions[wait.partition_index]
    }
}

impl Partition {
    /// The lowest log start offset among the live replicas, as known to the leader.
    fn low_watermark(&self, metadata: &dyn MetadataCache) -> Result<Offset, ErrorCode> {
        let Role::Leader(leadership) = &self.role else { return Err(ErrorCode::NotLeaderOrFollower) };
        let is_live = |id| metadata.broker(id).is_some_and(|broker| !broker.fenced);
        let remotes = leadership.remotes.iter().filter(|remote| is_live(remote.id));
        Ok(remotes.map(|remote| remote.log_start_offset).fold(self.log.earliest_offset(), Offset::min))
    }
}

impl ReplicaManager {
    /// Handles a DeleteRecords request.
    pub fn handle_delete_records(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        request: DeleteRecordsRequest,
    ) {
        let mut delayed =
            DelayedDeleteRecords { token, response: DeleteRecordsResponse::default(), waits: Vec::new() };
        for topic in request.topics {
            let mut results = Vec::with_capacity(topic.partitions.len());
            for wanted in &topic.partitions {
                let index = wanted.partition_index;
                let result = DeleteRecordsPartitionResult::default().with_partition_index(index);
                let deleted = self.delete_records(ctx, &topic.name, index, wanted.offset);
                results.push(match deleted {
                    Ok((tp, required, low_watermark)) => {
                        if low_watermark < required {
                            let topic_index = delayed.response.topics.len();
                            let partition_index = results.len();
                            delayed.waits.push(Wait { tp, required, topic_index, partition_index });
                        }
                        result.with_low_watermark(low_watermark.0)
                    }
                    Err(code) => result.with_low_watermark(-1).with_error_code(code.code()),
                });
            }
            let topic = DeleteRecordsTopicResult::default().with_name(topic.name).with_partitions(results);
            delayed.response.topics.push(topic);
        }

        if delayed.waits.is_empty() {
            self.after.respond(token, ResponseKind::DeleteRecords(delayed.response));
        } else {
            let timeout = Span::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
            let watched: Vec<TopicIdPartition> = delayed.waits.iter().map(|wait| wait.tp).collect();
            self.deletions.watch(delayed, watched.into_iter(), ctx.now.mono + timeout);
        }
        self.settle(ctx);
    }

    /// Deletes the records below `before` for the coordinator of an internal partition, without waiting for
    /// followers.
    ///
    /// # Errors
    /// Those of DeleteRecords.
    pub(crate) fn delete_own_records(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        before: Offset,
    ) -> Result<(), ErrorCode> {
        let topic = ctx.metadata.topic_name(tp.topic_id).ok_or(ErrorCode::UnknownTopicId)?.clone();
        let deleted = self.advance_log_start(ctx, &topic, tp, before.0);
        self.settle(ctx);
        deleted.map(drop)
    }

    /// Advances the leader's log start offset. Returns the partition, the target offset and the low
    /// watermark.
    fn delete_records(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        topic: &TopicName,
        partition: i32,
        offset: i64,
    ) -> Result<(TopicIdPartition, Offset, Offset), ErrorCode> {
        let topic_id = ctx.metadata.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if trial_coordinator::is_internal(topic.as_str()) {
            return Err(ErrorCode::InvalidTopicException);
        }

        self.advance_log_start(ctx, topic, TopicIdPartition { topic_id, partition }, offset)
    }

    fn advance_log_start(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        topic: &TopicName,
        tp: TopicIdPartition,
        offset: i64,
    ) -> Result<(TopicIdPartition, Offset, Offset), ErrorCode> {
        let Some(partition) = self.partitions.get_mut(&tp) else { return Err(self.not_hosted(ctx, tp)) };
        if !partition.is_leader() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if !partition.log.config().delete {
            return Err(ErrorCode::PolicyViolation);
        }

        let high_watermark = partition.log.high_watermark();
        let required = if offset == HIGH_WATERMARK { high_watermark } else { Offset(offset) };
        if required < Offset::ZERO || required > high_watermark {
            return Err(ErrorCode::OffsetOutOfRange);
        }

        let from = partition.log.earliest_offset();
        match partition.log.advance_log_start_offset(ctx.disk, required) {
            Ok(true) => {
                let name = TopicPartition { topic: topic.clone(), partition: tp.partition };
                self.after.trace(TraceEvent::LogStartAdvanced { tp: name, from, to: required });
                let flags = ChangeFlags { high_watermark: true, ..ChangeFlags::default() };
                self.after.note(partition, &mut self.sessions, flags);
                let low_watermark = partition.low_watermark(ctx.metadata)?;
                let directory = partition.directory;
                self.records_deleted(ctx.now.mono, directory);
                Ok((tp, required, low_watermark))
            }
            Ok(false) => Ok((tp, required, partition.low_watermark(ctx.metadata)?)),
            Err(error) => {
                self.after.directory_failed(partition.directory, error);
                Err(ErrorCode::KafkaStorageError)
            }
        }
    }

    /// Rechecks the DeleteRecords requests waiting on `tp`.
    pub(super) fn complete_deletions(&mut self, ctx: &ReplicaContext<'_>, tp: TopicIdPartition) {
        let low_watermark = || match self.partitions.get(&tp) {
            Some(partition) => partition.low_watermark(ctx.metadata),
            None => Err(match self.offline.contains(&tp) {
                true => ErrorCode::KafkaStorageError,
                false => ErrorCode::UnknownTopicOrPartition,
            }),
        };

        let try_complete = |delayed: &mut DelayedDeleteRecords| {
            let low_watermark = low_watermark();
            let (mut waits, others): (Vec<Wait>, Vec<Wait>) =
                std::mem::take(&mut delayed.waits).into_iter().partition(|wait| wait.tp == tp);
            // A request may name a partition more than once.
            waits.retain(|wait| {
                let result = delayed.partition(*wait);
                match low_watermark {
                    Ok(low_watermark) if low_watermark < wait.required => return true,
                    Ok(low_watermark) => result.low_watermark = low_watermark.0,
                    Err(code) => (result.low_watermark, result.error_code) = (-1, code.code()),
                }
                false
            });

            let verdict = match (waits.is_empty(), others.is_empty()) {
                (false, _) => WatchStatus::Waits,
                (true, true) => WatchStatus::Complete,
                (true, false) => WatchStatus::Unwatches,
            };
            delayed.waits = others;
            delayed.waits.append(&mut waits);
            verdict
        };

        let after = &mut self.after;
        self.deletions.check(tp, try_complete, |delayed| {
            after.respond(delayed.token, ResponseKind::DeleteRecords(delayed.response));
        });
    }

    /// Times out the partitions still pending. Followers may delete the records later.
    pub(super) fn expire_deletion(&mut self, mut delayed: DelayedDeleteRecords) {
        for wait in std::mem::take(&mut delayed.waits) {
            delayed.partition(wait).error_code = ErrorCode::RequestTimedOut.code();
        }
        self.after.respond(delayed.token, ResponseKind::DeleteRecords(delayed.response));
    }
}
