//! DescribeQuorum (KIP-595, KIP-836): the quorum leader reports each voter's replication progress.

use trial_wire::messages::describe_quorum_response::{PartitionData, TopicData};
use trial_wire::messages::{DescribeQuorumRequest, DescribeQuorumResponse};
use trial_wire::{ErrorCode, RequestKind};

use super::Call;
use crate::connections::CONTROLLER_PORT;
use crate::conventions::sentence;

pub(super) fn serve(call: &mut Call<'_, '_>, request: DescribeQuorumRequest) {
    if !names_metadata_log(&request) {
        call.respond(unknown_partitions(request).into());
    } else if call.port != CONTROLLER_PORT {
        let timed_out =
            DescribeQuorumResponse::default().with_error_code(ErrorCode::RequestTimedOut.code()).into();
        call.broker.forward(call.now, call.token, request.into(), timed_out);
    } else {
        call.broker.raft_request(call.now, call.io, call.token, &RequestKind::DescribeQuorum(request));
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
