//! DescribeQuorum (KIP-595, KIP-836): the quorum leader reports each voter's replication progress.

use trial_node::{Io, Now};
use trial_wire::messages::describe_quorum_response::{PartitionData, TopicData};
use trial_wire::messages::{DescribeQuorumRequest, DescribeQuorumResponse};
use trial_wire::{ErrorCode, RequestKind};

use super::Caller;
use crate::Broker;
use crate::connections::CONTROLLER_PORT;
use crate::conventions::sentence;

pub(super) fn serve(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    caller: Caller,
    request: DescribeQuorumRequest,
) {
    if !names_metadata_log(&request) {
        broker.connections.respond(io, caller.token, unknown_partitions(request).into());
    } else if caller.port != CONTROLLER_PORT {
        let timed_out =
            DescribeQuorumResponse::default().with_error_code(ErrorCode::RequestTimedOut.code()).into();
        broker.forward(now, caller.token, request.into(), timed_out);
    } else {
        broker.raft_request(now, io, caller.token, &RequestKind::DescribeQuorum(request));
    }
}

fn names_metadata_log(request: &DescribeQuorumRequest) -> bool {
    let [topic] = &request.topics[..] else { return false };
    topic.topic_name.as_str() == "__cluster_metadata"
        && matches!(&topic.partitions[..], [only] if only.partition_index == 0)
}

fn unknown_partitions(request: DescribeQuorumRequest) -> DescribeQuorumResponse {
    let code = ErrorCode::UnknownTopicOrPartition.code();
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            PartitionData::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(code)
                .with_error_message(sentence(code))
        });
        TopicData::default().with_topic_name(topic.topic_name).with_partitions(partitions.collect())
    });
    DescribeQuorumResponse::default().with_topics(topics.collect())
}
