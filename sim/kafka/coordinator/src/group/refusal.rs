//! Turns a prepared response into an error response.

use trial_wire::message::response_api;
use trial_wire::messages::{
    AlterShareGroupOffsetsResponse, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatResponse,
    DeleteGroupsResponse, DeleteShareGroupOffsetsResponse, DescribeGroupsResponse,
    DescribeShareGroupOffsetsResponse, HeartbeatResponse, JoinGroupResponse, LeaveGroupResponse,
    ListGroupsResponse, OffsetCommitResponse, OffsetDeleteResponse, OffsetFetchResponse,
    ShareGroupDescribeResponse, ShareGroupHeartbeatResponse, StreamsGroupDescribeResponse,
    StreamsGroupHeartbeatResponse, SyncGroupResponse, TxnOffsetCommitResponse,
};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

/// Maps an append failure to the error returned to the client.
pub(crate) fn append_error(body: &ResponseKind, error: ErrorCode) -> ErrorCode {
    use ErrorCode::*;
    match error {
        // Consumers before 3.9 cannot handle the other errors on OffsetFetch, so it gets NOT_COORDINATOR.
        UnknownTopicOrPartition | NotEnoughReplicas | NotEnoughReplicasAfterAppend | RequestTimedOut => {
            match body {
                ResponseKind::OffsetFetch(_) => NotCoordinator,
                _ => CoordinatorNotAvailable,
            }
        }
        NotLeaderOrFollower | KafkaStorageError => NotCoordinator,
        MessageTooLarge | RecordListTooLarge | InvalidFetchSize => UnknownServerError,
        error => error,
    }
}

/// Builds a response with the same shape as `body` that carries `error` instead of its data.
pub(super) fn refuse(body: &ResponseKind, error: ErrorCode) -> ResponseKind {
    let code = error.code();
    match body {
        ResponseKind::JoinGroup(_) => JoinGroupResponse::default()
            .with_error_code(code)
            .with_generation_id(-1)
            .with_protocol_name(Some(StrBytes::new()))
            .into(),
        ResponseKind::SyncGroup(_) => SyncGroupResponse::default().with_error_code(code).into(),
        ResponseKind::Heartbeat(_) => HeartbeatResponse::default().with_error_code(code).into(),
        ResponseKind::LeaveGroup(_) => LeaveGroupResponse::default().with_error_code(code).into(),
        ResponseKind::OffsetCommit(body) => {
            let topics = body.topics.iter().cloned().map(|mut topic| {
                for partition in &mut topic.partitions {
                    if partition.error_code == 0 {
                        partition.error_code = code;
                    }
                }
                topic
            });
            OffsetCommitResponse::default().with_topics(topics.collect()).into()
        }
        ResponseKind::TxnOffsetCommit(body) => {
            let topics = body.topics.iter().cloned().map(|mut topic| {
                for partition in &mut topic.partitions {
                    if partition.error_code == 0 {
                        partition.error_code = code;
                    }
                }
                topic
            });
            TxnOffsetCommitResponse::default().with_topics(topics.collect()).into()
        }
        ResponseKind::OffsetFetch(body) => refuse_fetch(body, code).into(),
        ResponseKind::OffsetDelete(_) => OffsetDeleteResponse::default().with_error_code(code).into(),
        ResponseKind::DescribeGroups(body) => {
            let groups = body.groups.iter().map(|group| {
                trial_wire::messages::describe_groups_response::DescribedGroup::default()
                    .with_group_id(group.group_id.clone())
                    .with_error_code(code)
            });
            DescribeGroupsResponse::default().with_groups(groups.collect()).into()
        }
        ResponseKind::ListGroups(_) => ListGroupsResponse::default().with_error_code(code).into(),
        ResponseKind::DeleteGroups(body) => {
            let results = body.results.iter().cloned().map(|result| {
                let code = if result.error_code == 0 { code } else { result.error_code };
                result.with_error_code(code)
            });
            DeleteGroupsResponse::default().with_results(results.collect()).into()
        }
        ResponseKind::ConsumerGroupHeartbeat(_) => {
            ConsumerGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        ResponseKind::ConsumerGroupDescribe(body) => {
            let groups = body.groups.iter().map(|group| {
                trial_wire::messages::consumer_group_describe_response::DescribedGroup::default()
                    .with_group_id(group.group_id.clone())
                    .with_error_code(code)
            });
            ConsumerGroupDescribeResponse::default().with_groups(groups.collect()).into()
        }
        ResponseKind::ShareGroupHeartbeat(_) => {
            ShareGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        ResponseKind::ShareGroupDescribe(body) => {
            let groups = body.groups.iter().map(|group| {
                trial_wire::messages::share_group_describe_response::DescribedGroup::default()
                    .with_group_id(group.group_id.clone())
                    .with_error_code(code)
            });
            ShareGroupDescribeResponse::default().with_groups(groups.collect()).into()
        }
        ResponseKind::DescribeShareGroupOffsets(body) => {
            let groups =
                body.groups.iter().map(|group| group.clone().with_topics(Vec::new()).with_error_code(code));
            DescribeShareGroupOffsetsResponse::default().with_groups(groups.collect()).into()
        }
        ResponseKind::AlterShareGroupOffsets(_) => {
            AlterShareGroupOffsetsResponse::default().with_error_code(code).into()
        }
        ResponseKind::DeleteShareGroupOffsets(_) => {
            DeleteShareGroupOffsetsResponse::default().with_error_code(code).into()
        }
        ResponseKind::StreamsGroupHeartbeat(_) => {
            StreamsGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        ResponseKind::StreamsGroupDescribe(body) => {
            let groups = body.groups.iter().map(|group| {
                trial_wire::messages::streams_group_describe_response::DescribedGroup::default()
                    .with_group_id(group.group_id.clone())
                    .with_error_code(code)
            });
            StreamsGroupDescribeResponse::default().with_groups(groups.collect()).into()
        }
        other => unreachable!("unexpected group coordinator response: {:?}", response_api(other)),
    }
}

/// Errors are per partition in version 1, top-level in versions 2 to 7, and per group after that.
fn refuse_fetch(body: &OffsetFetchResponse, code: i16) -> OffsetFetchResponse {
    let topics = body.topics.iter().cloned().map(|mut topic| {
        for partition in &mut topic.partitions {
            partition.committed_offset = -1;
            partition.committed_leader_epoch = -1;
            partition.metadata = Some(StrBytes::new());
            partition.error_code = code;
        }
        topic
    });
    let groups = body.groups.iter().map(|group| {
        trial_wire::messages::offset_fetch_response::OffsetFetchResponseGroup::default()
            .with_group_id(group.group_id.clone())
            .with_error_code(code)
    });
    let error = if body.groups.is_empty() { code } else { 0 };
    OffsetFetchResponse::default()
        .with_topics(topics.collect())
        .with_groups(groups.collect())
        .with_error_code(error)
}
