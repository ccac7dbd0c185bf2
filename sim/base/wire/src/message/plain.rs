//! Fast encoders for Produce and Fetch, which make up nearly all messages in a run.
//!
//! They handle only *plain* messages: flexible versions that use topic ids and have no unusual tagged fields.
//! Everything else goes to the generated encoders. Both paths produce identical bytes.

use bytes::BytesMut;
use trial_messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use trial_messages::fetch_response::{FetchableTopicResponse, PartitionData};
use trial_messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use trial_messages::{
    FetchRequest, FetchResponse, ProduceRequest, ProduceResponse, RequestKind, ResponseKind,
};

use crate::Fields;

/// Fetch by topic id, with a follower's state in a tagged field.
const FETCH: std::ops::RangeInclusive<i16> = 15..=18;
/// Produce by topic id.
const PRODUCE: std::ops::RangeInclusive<i16> = 13..=13;

/// Appends a plain request body. Returns false and appends nothing if the request is not plain.
pub(super) fn request(body: &RequestKind, version: i16, out: &mut BytesMut) -> bool {
    match body {
        RequestKind::Fetch(request) if FETCH.contains(&version) && is_plain_fetch(request) => {
            fetch_request(request, &mut Fields::new(out));
        }
        RequestKind::Produce(request) if PRODUCE.contains(&version) && has_no_tagged_fields(request) => {
            produce_request(request, &mut Fields::new(out));
        }
        _ => return false,
    }
    true
}

/// Like [`request`], but for a response.
pub(super) fn response(body: &ResponseKind, version: i16, out: &mut BytesMut) -> bool {
    match body {
        ResponseKind::Fetch(response) if FETCH.contains(&version) && is_plain_fetch_response(response) => {
            fetch_response(response, &mut Fields::new(out));
        }
        ResponseKind::Produce(response)
            if PRODUCE.contains(&version) && is_plain_produce_response(response) =>
        {
            produce_response(response, &mut Fields::new(out));
        }
        _ => return false,
    }
    true
}

#[inline]
fn put_nullable(out: &mut Fields<'_>, bytes: Option<&[u8]>) {
    match bytes {
        None => out.put_u8(0),
        Some(bytes) => {
            out.put_count(bytes.len());
            out.put_slice(bytes);
        }
    }
}

fn is_plain_fetch(request: &FetchRequest) -> bool {
    let partition = |p: &FetchPartition| {
        p.unknown_tagged_fields.is_empty() && p.replica_directory_id.is_nil() && p.high_watermark == i64::MAX
    };
    let topic = |t: &FetchTopic| t.unknown_tagged_fields.is_empty() && t.partitions.iter().all(partition);
    request.unknown_tagged_fields.is_empty()
        && request.cluster_id.is_none()
        && request.rack_id.is_empty()
        && request.replica_id.0 == -1
        && request.replica_state.unknown_tagged_fields.is_empty()
        && request.topics.iter().all(topic)
        && request.forgotten_topics_data.iter().all(|t| t.unknown_tagged_fields.is_empty())
}

fn fetch_request(request: &FetchRequest, out: &mut Fields<'_>) {
    out.put_i32(request.max_wait_ms);
    out.put_i32(request.min_bytes);
    out.put_i32(request.max_bytes);
    out.put(request.isolation_level.to_be_bytes());
    out.put_i32(request.session_id);
    out.put_i32(request.session_epoch);

    out.put_count(request.topics.len());
    for FetchTopic { topic_id, partitions, .. } in &request.topics {
        out.put(*topic_id.as_bytes());
        out.put_count(partitions.len());
        for p in partitions {
            out.put_i32(p.partition);
            out.put_i32(p.current_leader_epoch);
            out.put_i64(p.fetch_offset);
            out.put_i32(p.last_fetched_epoch);
            out.put_i64(p.log_start_offset);
            out.put_i32(p.partition_max_bytes);
            out.put_u8(0);
        }
        out.put_u8(0);
    }

    out.put_count(request.forgotten_topics_data.len());
    for ForgottenTopic { topic_id, partitions, .. } in &request.forgotten_topics_data {
        out.put(*topic_id.as_bytes());
        out.put_count(partitions.len());
        for partition in partitions {
            out.put_i32(*partition);
        }
        out.put_u8(0);
    }

    // No rack; one tagged field with the follower's state, or none.
    let state = &request.replica_state;
    if (state.replica_id.0, state.replica_epoch) == (-1, -1) {
        out.put([1, 0]);
    } else {
        out.put([1, 1, 1, 13]);
        out.put_i32(state.replica_id.0);
        out.put_i64(state.replica_epoch);
        out.put_u8(0);
    }
}

pub(super) fn is_plain_fetch_response(response: &FetchResponse) -> bool {
    let partition = |p: &PartitionData| {
        let PartitionData { diverging_epoch, current_leader, snapshot_id, .. } = p;
        p.unknown_tagged_fields.is_empty()
            && p.aborted_transactions.as_ref().is_none_or(Vec::is_empty)
            && (diverging_epoch.epoch, diverging_epoch.end_offset) == (-1, -1)
            && diverging_epoch.unknown_tagged_fields.is_empty()
            && (current_leader.leader_id.0, current_leader.leader_epoch) == (-1, -1)
            && current_leader.unknown_tagged_fields.is_empty()
            && (snapshot_id.end_offset, snapshot_id.epoch) == (-1, -1)
            && snapshot_id.unknown_tagged_fields.is_empty()
    };
    let topic =
        |t: &FetchableTopicResponse| t.unknown_tagged_fields.is_empty() && t.partitions.iter().all(partition);
    response.unknown_tagged_fields.is_empty()
        && response.node_endpoints.is_empty()
        && response.responses.iter().all(topic)
}

fn fetch_response(response: &FetchResponse, out: &mut Fields<'_>) {
    out.put_i32(response.throttle_time_ms);
    out.put_i16(response.error_code);
    out.put_i32(response.session_id);
    out.put_count(response.responses.len());
    for FetchableTopicResponse { topic_id, partitions, .. } in &response.responses {
        out.put(*topic_id.as_bytes());
        out.put_count(partitions.len());
        for p in partitions {
            out.put_i32(p.partition_index);
            out.put_i16(p.error_code);
            out.put_i64(p.high_watermark);
            out.put_i64(p.last_stable_offset);
            out.put_i64(p.log_start_offset);
            out.put_u8(u8::from(p.aborted_transactions.is_some()));
            out.put_i32(p.preferred_read_replica.0);
            put_nullable(out, p.records.as_deref());
            out.put_u8(0);
        }
        out.put_u8(0);
    }
    out.put_u8(0);
}

/// Returns true if the request has no tagged fields.
pub(super) fn has_no_tagged_fields(request: &ProduceRequest) -> bool {
    let topic = |t: &TopicProduceData| {
        t.unknown_tagged_fields.is_empty()
            && t.partition_data.iter().all(|p| p.unknown_tagged_fields.is_empty())
    };
    request.unknown_tagged_fields.is_empty() && request.topic_data.iter().all(topic)
}

fn produce_request(request: &ProduceRequest, out: &mut Fields<'_>) {
    put_nullable(out, request.transactional_id.as_ref().map(|id| id.as_bytes()));
    out.put_i16(request.acks);
    out.put_i32(request.timeout_ms);
    out.put_count(request.topic_data.len());
    for TopicProduceData { topic_id, partition_data, .. } in &request.topic_data {
        out.put(*topic_id.as_bytes());
        out.put_count(partition_data.len());
        for PartitionProduceData { index, records, .. } in partition_data {
            out.put_i32(*index);
            put_nullable(out, records.as_deref());
            out.put_u8(0);
        }
        out.put_u8(0);
    }
    out.put_u8(0);
}

fn is_plain_produce_response(response: &ProduceResponse) -> bool {
    let partition = |p: &PartitionProduceResponse| {
        p.unknown_tagged_fields.is_empty()
            && p.record_errors.is_empty()
            && p.error_message.is_none()
            && (p.current_leader.leader_id.0, p.current_leader.leader_epoch) == (-1, -1)
            && p.current_leader.unknown_tagged_fields.is_empty()
    };
    let topic = |t: &TopicProduceResponse| {
        t.unknown_tagged_fields.is_empty() && t.partition_responses.iter().all(partition)
    };
    response.unknown_tagged_fields.is_empty()
        && response.node_endpoints.is_empty()
        && response.responses.iter().all(topic)
}

fn produce_response(response: &ProduceResponse, out: &mut Fields<'_>) {
    out.put_count(response.responses.len());
    for TopicProduceResponse { topic_id, partition_responses, .. } in &response.responses {
        out.put(*topic_id.as_bytes());
        out.put_count(partition_responses.len());
        for p in partition_responses {
            // The final three bytes encode no record errors, no message and no tagged fields.
            out.put_i32(p.index);
            out.put_i16(p.error_code);
            out.put_i64(p.base_offset);
            out.put_i64(p.log_append_time_ms);
            out.put_i64(p.log_start_offset);
            out.put([1, 0, 0]);
        }
        out.put_u8(0);
    }
    out.put_i32(response.throttle_time_ms);
    out.put_u8(0);
}
