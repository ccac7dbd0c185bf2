//! WriteTxnMarkers (KIP-98): the transaction coordinator asks partition leaders to append commit or abort
//! markers.

use trial_coordinator::transaction::marker_transaction_version;
use trial_node::{ConnId, Io, KafkaFault, NodeId, Now, ProducerEpoch, ProducerId, TopicIdPartition};
use trial_wire::messages::write_txn_markers_request::WritableTxnMarker;
use trial_wire::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use trial_wire::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use trial_wire::{ErrorCode, TopicName};

use super::Call;
use crate::Broker;
use crate::coordinator::MarkerIndex;
use crate::replica::{TransactionMarker, Waiter};

pub(super) fn serve(call: &mut Call<'_, '_>, request: &WriteTxnMarkersRequest) {
    let abandoned = is_abandoned(call.broker, call.now, call.token.conn, call.client_id);
    let mut all_done = true;
    let mut waits = Vec::new();
    let mut results = Vec::with_capacity(request.markers.len());
    for marker in &request.markers {
        let written = TransactionMarker {
            producer_id: ProducerId(*marker.producer_id),
            producer_epoch: ProducerEpoch(marker.producer_epoch),
            coordinator_epoch: marker.coordinator_epoch,
            commit: marker.transaction_result,
            // Before version 2, only the connection shows that a marker is late. The rule of version 2 then
            // applies: it must not end an open transaction of its own epoch.
            transaction_version: if abandoned { 2 } else { marker_transaction_version(marker) },
        };

        let mut topics = Vec::with_capacity(marker.topics.len());
        for topic in &marker.topics {
            let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
            for &index in &topic.partition_indexes {
                let appended = append(call.broker, call.now, call.io, &topic.name, index, written);
                let error = match appended {
                    Ok((waiter, done)) => {
                        all_done &= done;
                        let place = MarkerIndex {
                            marker: results.len(),
                            topic: topics.len(),
                            partition: partitions.len(),
                        };
                        waits.push((waiter, place));
                        0
                    }
                    Err(error) => error.code(),
                };
                partitions.push(
                    WritableTxnMarkerPartitionResult::default()
                        .with_partition_index(index)
                        .with_error_code(error),
                );
            }
            topics.push(
                WritableTxnMarkerTopicResult::default()
                    .with_name(topic.name.clone())
                    .with_partitions(partitions),
            );
        }
        results.push(
            WritableTxnMarkerResult::default().with_producer_id(marker.producer_id).with_topics(topics),
        );
    }

    if all_done
        && call.broker.effective.behavior.has(KafkaFault::MarkerUnanswered)
        && ends_with_skip(call.broker, request)
    {
        let what = format!(
            "broker {} never answers a request with {} markers, because it has no partition of the last one",
            call.broker.config.node_id,
            request.markers.len()
        );
        return call.io.trace(KafkaFault::MarkerUnanswered.met(None, what));
    }

    let response = WriteTxnMarkersResponse::default().with_markers(results);
    let id = call.broker.next_id();
    let complete = call.broker.coordinators.markers.delay(id, call.token, response, waits);
    call.broker.respond_if(call.io, complete);
}

/// Returns true if the sender is a broker that has replaced this connection, and so sends the markers again.
fn is_abandoned(broker: &mut Broker, now: Now, conn: ConnId, client_id: &str) -> bool {
    let Some(serial) = broker.connections.serial(conn) else { return false };
    client_id.parse().is_ok_and(|id| broker.published.image.broker(NodeId(id)).is_some())
        && broker.coordinators.marker_senders.is_overtaken(now.mono, client_id, serial)
}

/// Returns true if the last marker has no partition on this broker, but another marker has. Kafka responds
/// only when an append is the last thing to finish, or when it skipped every marker.
fn ends_with_skip(broker: &Broker, request: &WriteTxnMarkersRequest) -> bool {
    let is_hosted = |marker: &WritableTxnMarker| {
        marker.topics.iter().any(|topic| {
            let Some(&topic_id) = broker.published.image.topic_ids().get(&topic.name) else { return false };
            let mut partitions = topic.partition_indexes.iter();
            partitions.any(|&partition| {
                broker.replicas.log_bounds(TopicIdPartition { topic_id, partition }).is_some()
            })
        })
    };
    request.markers.split_last().is_some_and(|(last, rest)| !is_hosted(last) && rest.iter().any(is_hosted))
}

/// Appends a marker to one partition. Returns the waiter for its commit, and true if Kafka's request thread
/// would finish the append itself, without waiting for followers or the group coordinator.
fn append(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    topic: &TopicName,
    partition: i32,
    marker: TransactionMarker,
) -> Result<(Waiter, bool), ErrorCode> {
    let topic_id = broker.published.image.topic_ids().get(topic);
    let tp = TopicIdPartition { topic_id: *topic_id.ok_or(ErrorCode::UnknownTopicOrPartition)?, partition };
    if broker.replicas.log_bounds(tp).is_none() {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }

    let timeout = broker.effective.request_timeout;
    let of_group = topic.as_str() == trial_coordinator::CONSUMER_OFFSETS;
    broker.coordinate(now, io, |coordinators, context| {
        let end = if of_group {
            let appended = coordinators.groups.append_marker(context, partition, marker);
            appended.map_err(|error| match error {
                // The transaction coordinator retries on this error.
                ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress => {
                    ErrorCode::NotLeaderOrFollower
                }
                error => error,
            })?
        } else {
            context.replicate(|replicas, ctx| replicas.append_marker(ctx, tp, marker))?.last_offset + 1
        };

        let committed = context.replicas.log_bounds(tp).is_some_and(|log| log.high_watermark >= end);
        Ok((context.await_committed(tp, end, timeout), committed && !of_group))
    })
}
