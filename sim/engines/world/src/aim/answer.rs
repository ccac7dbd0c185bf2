//! Builds the responses of `answer_error`, in the shapes of Kafka's `getErrorResponse`.
//!
//! Kafka answers in order on a connection. So a late response holds up those behind it, and a forged error waits its
//! turn. After a drop, the connection stays silent until the client closes it, or until `for` is over. Later requests
//! still reach the broker after `drop_response`, but not after `drop_request`.
//!
//! `answer_error` accepts only errors that a broker could give there. With `before`, the request has no effect. With
//! `after`, it has taken effect and the client cannot know. With `topic`, only that topic of a Produce or Metadata
//! request fails; other requests fail as a whole. `NOT_ENOUGH_REPLICAS` and the errors after a Produce hit only
//! requests with `acks=all`. A producer with `acks=0` sees its connection close, as in Kafka.
//!
//! An old client gets what a broker would give it: `TRANSACTION_ABORTABLE` becomes `INVALID_TXN_STATE` before Produce
//! v11. If a request's version has no equivalent error, the fault skips that request. Trial refuses an error that came
//! after the cluster's version of Kafka. A member that gets `UNKNOWN_MEMBER_ID` before its request is also removed from
//! its group, as it would be in Kafka. The broker never sees a `ShareFetch` or `ShareAcknowledge` that `answer_error`
//! refuses. The client therefore loses its share session too, which it would not in Kafka.

use bytes::Bytes;
use trial_node::Request;
use trial_wire::message::response_api;
use trial_wire::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use trial_wire::messages::find_coordinator_response::Coordinator;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::metadata_response::MetadataResponseTopic;
use trial_wire::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use trial_wire::messages::produce_response::PartitionProduceResponse;
use trial_wire::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, ConsumerGroupHeartbeatResponse, EndTxnResponse,
    FetchRequest, FetchResponse, FindCoordinatorRequest, FindCoordinatorResponse, HeartbeatResponse,
    InitProducerIdResponse, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, OffsetFetchRequest,
    OffsetFetchResponse, ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest,
    ShareFetchResponse, ShareGroupHeartbeatResponse, StreamsGroupHeartbeatResponse, SyncGroupResponse,
    share_acknowledge_response, share_fetch_response,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, refusal};

use super::triggers::TopicFilter;

/// The errors that fail a Fetch as a whole (KIP-227).
const SESSION_ERRORS: [ErrorCode; 3] = [
    ErrorCode::FetchSessionIdNotFound,
    ErrorCode::InvalidFetchSessionEpoch,
    ErrorCode::FetchSessionTopicIdError,
];

/// The first version of LeaveGroup with which an admin client removes members (KIP-345).
const EVICTION_VERSION: i16 = 3;

/// Builds the request that removes the sender of this one from its group. Returns `None` if it names no classic member.
pub(super) fn eviction(request: &Request) -> Option<Request> {
    let (group, member, instance) = match &*request.body {
        RequestKind::Heartbeat(it) => (&it.group_id, &it.member_id, &it.group_instance_id),
        RequestKind::JoinGroup(it) => (&it.group_id, &it.member_id, &it.group_instance_id),
        RequestKind::SyncGroup(it) => (&it.group_id, &it.member_id, &it.group_instance_id),
        RequestKind::OffsetCommit(it) => (&it.group_id, &it.member_id, &it.group_instance_id),
        RequestKind::TxnOffsetCommit(it) => (&it.group_id, &it.member_id, &it.group_instance_id),
        _ => return None,
    };
    if member.is_empty() {
        return None;
    }

    let identity =
        MemberIdentity::default().with_member_id(member.clone()).with_group_instance_id(instance.clone());
    let leave = LeaveGroupRequest::default().with_group_id(group.clone()).with_members(vec![identity]);
    let body = Box::new(RequestKind::LeaveGroup(leave));
    Some(Request { api_version: EVICTION_VERSION, body, client_id: request.client_id.clone(), ..*request })
}

/// Builds the response to a request that the broker never sees. Returns `None` for Metadata, whose response must
/// list the real brokers, and for requests that `answer_error` does not accept.
pub(super) fn refusal(request: &RequestKind, version: i16, error: ErrorCode) -> Option<ResponseKind> {
    let code = error.code();
    Some(match request {
        RequestKind::Produce(it) => refusal::produce(&it.topic_data, error).into(),
        RequestKind::Fetch(_) if SESSION_ERRORS.contains(&error) => {
            FetchResponse::default().with_error_code(code).into()
        }
        RequestKind::Fetch(it) => fetch(it, code).into(),
        RequestKind::ListOffsets(it) => refusal::list_offsets(&it.topics, error),
        RequestKind::OffsetCommit(it) => refusal::offset_commit(&it.topics, error),
        RequestKind::TxnOffsetCommit(it) => refusal::txn_offset_commit(&it.topics, error),
        RequestKind::ShareFetch(it) if is_of_share_partitions(error) && !it.topics.is_empty() => {
            share_fetch(it, error).into()
        }
        RequestKind::ShareAcknowledge(it) if is_of_share_partitions(error) && !it.topics.is_empty() => {
            share_acknowledge(it, code).into()
        }
        RequestKind::OffsetFetch(it) => offset_fetch(it, version, error).into(),
        RequestKind::FindCoordinator(it) => find_coordinator(it, version, code).into(),
        RequestKind::AddPartitionsToTxn(_) if version >= 4 => {
            AddPartitionsToTxnResponse::default().with_error_code(code).into()
        }
        RequestKind::AddPartitionsToTxn(it) => {
            let topics = refusal::add_partitions(&it.v3_and_below_topics, |_, _| error);
            AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics).into()
        }
        RequestKind::JoinGroup(it) => {
            JoinGroupResponse::default().with_member_id(it.member_id.clone()).with_error_code(code).into()
        }
        other => return bare(trial_wire::message::request_api(other), code),
    })
}

/// Turns a broker's response into an error. In Produce and Metadata, only the topics that pass the filter fail.
pub(super) fn spoil(response: &mut ResponseKind, error: ErrorCode, topics: TopicFilter<'_>) {
    let code = error.code();
    match response {
        ResponseKind::Produce(it) => {
            let wanted = it.responses.iter_mut().filter(|it| topics.admits(&it.name, it.topic_id));
            for partition in wanted.flat_map(|topic| &mut topic.partition_responses) {
                *partition = not_produced(partition.index, code);
            }
        }
        ResponseKind::Metadata(it) => {
            for topic in &mut it.topics {
                if topics.admits(topic.name.as_ref().map_or("", |name| name), topic.topic_id) {
                    spoil_topic(topic, error);
                }
            }
        }
        ResponseKind::OffsetCommit(it) => {
            for partition in it.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
                partition.error_code = code;
            }
        }
        ResponseKind::TxnOffsetCommit(it) => {
            for partition in it.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
                partition.error_code = code;
            }
        }
        ResponseKind::AddPartitionsToTxn(it) => {
            let batched = it.results_by_transaction.iter_mut().flat_map(|result| &mut result.topic_results);
            let all = batched.chain(&mut it.results_by_topic_v3_and_below);
            for partition in all.flat_map(|topic| &mut topic.results_by_partition) {
                partition.partition_error_code = code;
            }
        }
        ResponseKind::JoinGroup(it) => {
            *it = JoinGroupResponse::default().with_member_id(it.member_id.clone()).with_error_code(code);
        }
        other => {
            if let Some(spoiled) = bare(response_api(other), code) {
                *other = spoiled;
            }
        }
    }
}

fn spoil_topic(topic: &mut MetadataResponseTopic, error: ErrorCode) {
    if !matches!(error, ErrorCode::ListenerNotFound | ErrorCode::ReplicaNotAvailable) {
        topic.error_code = error.code();
        topic.partitions = Default::default();
        return;
    }

    let partitions = topic.partitions.iter().map(|partition| {
        let leader = if error == ErrorCode::ListenerNotFound { (-1).into() } else { partition.leader_id };
        partition.clone().with_leader_id(leader).with_error_code(error.code())
    });
    topic.partitions = partitions.collect();
}

/// Builds a response that holds nothing but the error.
fn bare(api: ApiKey, code: i16) -> Option<ResponseKind> {
    Some(match api {
        ApiKey::Heartbeat => HeartbeatResponse::default().with_error_code(code).into(),
        ApiKey::LeaveGroup => LeaveGroupResponse::default().with_error_code(code).into(),
        ApiKey::SyncGroup => SyncGroupResponse::default().with_error_code(code).into(),
        ApiKey::ConsumerGroupHeartbeat => {
            ConsumerGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        ApiKey::InitProducerId => {
            InitProducerIdResponse::default().with_producer_epoch(-1).with_error_code(code).into()
        }
        ApiKey::AddOffsetsToTxn => AddOffsetsToTxnResponse::default().with_error_code(code).into(),
        ApiKey::ShareGroupHeartbeat => ShareGroupHeartbeatResponse::default().with_error_code(code).into(),
        ApiKey::ShareFetch => ShareFetchResponse::default().with_error_code(code).into(),
        ApiKey::ShareAcknowledge => ShareAcknowledgeResponse::default().with_error_code(code).into(),
        ApiKey::StreamsGroupHeartbeat => {
            StreamsGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        ApiKey::EndTxn => EndTxnResponse::default().with_error_code(code).into(),
        _ => return None,
    })
}

fn not_produced(index: i32, code: i16) -> PartitionProduceResponse {
    PartitionProduceResponse::default().with_index(index).with_base_offset(-1).with_error_code(code)
}

/// The response has no session, so the client starts a new one and does not skip an epoch of the old.
fn fetch(request: &FetchRequest, code: i16) -> FetchResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            PartitionData::default()
                .with_partition_index(partition.partition)
                .with_high_watermark(-1)
                .with_records(Some(Bytes::new()))
                .with_error_code(code)
        });
        FetchableTopicResponse::default()
            .with_topic(topic.topic.clone())
            .with_topic_id(topic.topic_id)
            .with_partitions(partitions.collect())
    });
    FetchResponse::default().with_responses(topics.collect())
}

fn is_of_share_partitions(error: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(error, NotLeaderOrFollower | FencedLeaderEpoch | KafkaStorageError | InvalidRecordState)
        || matches!(error, UnknownTopicId | UnknownTopicOrPartition | TopicAuthorizationFailed)
}

/// The acknowledgements that travel with the fetch fail too, and INVALID_RECORD_STATE concerns only them.
fn share_fetch(request: &ShareFetchRequest, error: ErrorCode) -> ShareFetchResponse {
    let no_leader =
        share_fetch_response::LeaderIdAndEpoch::default().with_leader_id(-1).with_leader_epoch(-1);
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            share_fetch_response::PartitionData::default()
                .with_current_leader(no_leader.clone())
                .with_partition_index(partition.partition_index)
                .with_records(Some(Bytes::new()))
                .with_error_code(if error == ErrorCode::InvalidRecordState { 0 } else { error.code() })
                .with_acknowledge_error_code(if partition.acknowledgement_batches.is_empty() {
                    0
                } else {
                    error.code()
                })
        });
        share_fetch_response::ShareFetchableTopicResponse::default()
            .with_topic_id(topic.topic_id)
            .with_partitions(partitions.collect())
    });
    ShareFetchResponse::default().with_responses(topics.collect())
}

fn share_acknowledge(request: &ShareAcknowledgeRequest, code: i16) -> ShareAcknowledgeResponse {
    let no_leader =
        share_acknowledge_response::LeaderIdAndEpoch::default().with_leader_id(-1).with_leader_epoch(-1);
    let failed = share_acknowledge_response::PartitionData::default()
        .with_current_leader(no_leader)
        .with_error_code(code);
    let topics = request.topics.iter().map(|topic| {
        let partitions =
            topic.partitions.iter().map(|it| failed.clone().with_partition_index(it.partition_index));
        share_acknowledge_response::ShareAcknowledgeTopicResponse::default()
            .with_topic_id(topic.topic_id)
            .with_partitions(partitions.collect())
    });
    ShareAcknowledgeResponse::default().with_responses(topics.collect())
}

fn find_coordinator(request: &FindCoordinatorRequest, version: i16, code: i16) -> FindCoordinatorResponse {
    let response = FindCoordinatorResponse::default();
    if version < 4 {
        return response.with_node_id((-1).into()).with_port(-1).with_error_code(code);
    }

    let nobody = Coordinator::default().with_node_id((-1).into()).with_port(-1).with_error_code(code);
    let keys = request.coordinator_keys.iter();
    response.with_coordinators(keys.map(|key| nobody.clone().with_key(key.clone())).collect())
}

fn offset_fetch(request: &OffsetFetchRequest, version: i16, error: ErrorCode) -> OffsetFetchResponse {
    let code = error.code();
    let is_of_partitions = version < 2
        || matches!(
            error,
            ErrorCode::UnstableOffsetCommit | ErrorCode::TopicAuthorizationFailed | ErrorCode::UnknownTopicId
        );
    macro_rules! topics {
        ($topics:expr, $topic:ident, $partition:ident $(, $with_id:ident)?) => {
            Vec::from_iter($topics.iter().flatten().map(|topic| {
                let failed = $partition::default().with_committed_offset(-1).with_error_code(code);
                let partitions =
                    topic.partition_indexes.iter().map(|it| failed.clone().with_partition_index(*it));
                $topic::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
                    $(.$with_id(topic.topic_id))?
            }))
        };
    }

    let response = OffsetFetchResponse::default();
    if version < 8 && is_of_partitions {
        return response.with_topics(topics!(
            request.topics,
            OffsetFetchResponseTopic,
            OffsetFetchResponsePartition
        ));
    }
    if version < 8 {
        return response.with_error_code(code);
    }

    let groups = request.groups.iter().map(|group| {
        let answer = OffsetFetchResponseGroup::default().with_group_id(group.group_id.clone());
        match is_of_partitions {
            true => answer.with_topics(topics!(
                group.topics,
                OffsetFetchResponseTopics,
                OffsetFetchResponsePartitions,
                with_topic_id
            )),
            false => answer.with_error_code(code),
        }
    });
    response.with_groups(groups.collect())
}
