//! Builds responses that fail every partition of a request, as Kafka's `getErrorResponse` does.

use crate::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use crate::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use crate::messages::list_offsets_request::ListOffsetsTopic;
use crate::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use crate::messages::offset_commit_request::OffsetCommitRequestTopic;
use crate::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use crate::messages::produce_request::TopicProduceData;
use crate::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use crate::messages::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
use crate::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use crate::messages::{ListOffsetsResponse, OffsetCommitResponse, ProduceResponse, TxnOffsetCommitResponse};
use crate::{ErrorCode, ResponseKind, TopicName};

/// Refuses topics of a Produce request.
pub fn produce(topics: &[TopicProduceData], error: ErrorCode) -> ProduceResponse {
    let topics = topics.iter().map(|topic| {
        let partitions = topic.partition_data.iter().map(|data| {
            PartitionProduceResponse::default()
                .with_index(data.index)
                .with_error_code(error.code())
                .with_base_offset(-1)
        });
        TopicProduceResponse::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id)
            .with_partition_responses(partitions.collect())
    });
    ProduceResponse::default().with_responses(topics.collect())
}

/// Refuses topics of a ListOffsets request.
pub fn list_offsets(topics: &[ListOffsetsTopic], error: ErrorCode) -> ResponseKind {
    let topics = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            ListOffsetsPartitionResponse::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(error.code())
        });
        ListOffsetsTopicResponse::default()
            .with_name(topic.name.clone())
            .with_partitions(partitions.collect())
    });
    ListOffsetsResponse::default().with_topics(topics.collect()).into()
}

/// Refuses topics of an OffsetCommit request.
pub fn offset_commit(topics: &[OffsetCommitRequestTopic], error: ErrorCode) -> ResponseKind {
    let topics = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            OffsetCommitResponsePartition::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(error.code())
        });
        OffsetCommitResponseTopic::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id)
            .with_partitions(partitions.collect())
    });
    OffsetCommitResponse::default().with_topics(topics.collect()).into()
}

/// Refuses topics of a TxnOffsetCommit request.
pub fn txn_offset_commit(topics: &[TxnOffsetCommitRequestTopic], error: ErrorCode) -> ResponseKind {
    let topics = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            TxnOffsetCommitResponsePartition::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(error.code())
        });
        TxnOffsetCommitResponseTopic::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id)
            .with_partitions(partitions.collect())
    });
    TxnOffsetCommitResponse::default().with_topics(topics.collect()).into()
}

/// Refuses topics of an AddPartitionsToTxn request, each partition with its own error.
pub fn add_partitions(
    topics: &[AddPartitionsToTxnTopic],
    error: impl Fn(&TopicName, i32) -> ErrorCode,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let topics = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            AddPartitionsToTxnPartitionResult::default()
                .with_partition_index(*partition)
                .with_partition_error_code(error(&topic.name, *partition).code())
        });
        AddPartitionsToTxnTopicResult::default()
            .with_name(topic.name.clone())
            .with_results_by_partition(partitions.collect())
    });
    topics.collect()
}
