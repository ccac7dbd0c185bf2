//! Appends transaction markers, handles DescribeProducers and expires idle producers.

use trial_log::{AppendInfo, AppendOrigin};
use trial_node::{Decision, ProducerEpoch, ProducerId, TopicIdPartition};
use trial_wire::messages::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use trial_wire::messages::{
    DescribeProducersRequest, DescribeProducersResponse, EndTxnMarker, ProducerId as WireProducerId,
};
use trial_wire::{BatchBuilder, Compression, ControlRecord, ErrorCode, ResponseKind, StrBytes, TopicName};

use super::partition::Partition;
use super::timers::Timer;
use super::{ReplicaContext, ReplicaManager};
use crate::Token;
use crate::conventions::sentence;

/// A coordinator's decision to commit or abort a transaction, as written to one partition (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionMarker {
    /// The transaction's producer.
    pub producer_id: ProducerId,
    /// The marker's producer epoch. With transaction version 2, it is one above the transaction's.
    pub producer_epoch: ProducerEpoch,
    /// The leader epoch of the coordinator's `__transaction_state` partition.
    pub coordinator_epoch: i32,
    /// True to commit, false to abort.
    pub commit: bool,
    /// The transaction version, or 0 if unknown.
    ///
    /// From version 2, a marker's epoch is above that of its transaction's records, so a marker with an equal
    /// epoch is late (KIP-1228). Otherwise the epochs may be equal.
    pub transaction_version: i8,
}

impl ReplicaManager {
    /// Appends a transaction marker under `acks=all` rules. Use [`ReplicaManager::await_committed`] to wait
    /// for its commit. As in Kafka, it is appended even if the transaction wrote nothing to this partition.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, INVALID_PRODUCER_EPOCH,
    /// TRANSACTION_COORDINATOR_FENCED, MESSAGE_TOO_LARGE, KAFKA_STORAGE_ERROR. Nothing was appended.
    pub fn append_marker(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        marker: TransactionMarker,
    ) -> Result<AppendInfo, ErrorCode> {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.producer(marker.producer_id.0, marker.producer_epoch.0, -1).transactional().control();
        let end = EndTxnMarker::default().with_coordinator_epoch(marker.coordinator_epoch);
        let record = if marker.commit { ControlRecord::Commit(end) } else { ControlRecord::Abort(end) };
        record.push_to(&mut batch, ctx.now.wall_ms);
        let origin = AppendOrigin::Marker { transaction_version: marker.transaction_version };
        let appended = self.append_batch(ctx, tp, -1, &batch.build(), origin);
        self.settle(ctx);
        appended.map_err(|rejection| rejection.code)
    }

    /// Handles a DescribeProducers request (KIP-664).
    pub fn handle_describe_producers(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        request: DescribeProducersRequest,
    ) {
        let mut topics = Vec::with_capacity(request.topics.len());
        for topic in request.topics {
            let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
            let refusal = self.topic_error(ctx, &topic.name);
            for &index in &topic.partition_indexes {
                let answer = PartitionResponse::default().with_partition_index(index);
                if let Some((code, message)) = refusal.clone() {
                    partitions.push(answer.with_error_code(code).with_error_message(message));
                    continue;
                }
                // Followers answer too: `kafka-transactions find-hanging --broker-id` asks all replicas.
                partitions.push(match self.partition_named(ctx, &topic.name, index) {
                    Ok(partition) => answer.with_active_producers(active_producers(partition)),
                    Err(code) => answer.with_error_code(code.code()),
                });
            }
            topics.push(TopicResponse::default().with_name(topic.name).with_partitions(partitions));
        }
        let response = DescribeProducersResponse::default().with_topics(topics);
        self.after.respond(token, ResponseKind::DescribeProducers(response));
    }

    /// Returns the error code and message for a topic that is invalid or unknown.
    fn topic_error(&self, ctx: &ReplicaContext<'_>, topic: &TopicName) -> Option<(i16, Option<StrBytes>)> {
        if let Err(message) = trial_metadata::check_topic_name(topic) {
            return Some((ErrorCode::InvalidTopicException.code(), Some(message.into())));
        }
        let code = ErrorCode::UnknownTopicOrPartition.code();
        let message = sentence(code);
        ctx.metadata.topic_id(topic).is_none().then_some((code, message))
    }

    /// Removes producers that have been idle for `producer.id.expiration.ms`.
    pub(super) fn expire_producers(&mut self, ctx: &ReplicaContext<'_>) {
        self.update_activity();
        for tp in &self.activity.written {
            let Some(partition) = self.partitions.get_mut(tp) else { continue };
            if partition.log.remove_expired_producers(ctx.now) {
                self.after.touch(partition);
                let expiration = self.config.producer_id_expiration;
                self.after.decided(
                    partition,
                    Decision::removed("producer.id.expiration.ms", expiration, ctx.now.mono),
                );
            }
        }
        let at = ctx.now.mono + self.config.producer_id_expiration_check_interval;
        self.timers.set(at, Timer::ExpireProducers);
    }
}

fn active_producers(partition: &Partition) -> Vec<ProducerState> {
    let mut producers = Vec::new();
    partition.log.producers(&mut |producer| {
        let start_offset = producer.current_txn_first_offset.map_or(-1, |offset| offset.0);
        producers.push(
            ProducerState::default()
                .with_producer_id(WireProducerId(producer.producer_id.0))
                .with_producer_epoch(producer.producer_epoch.0.into())
                .with_last_sequence(producer.last_sequence)
                .with_last_timestamp(producer.last_timestamp)
                .with_coordinator_epoch(producer.coordinator_epoch)
                .with_current_txn_start_offset(start_offset),
        );
    });
    producers
}
