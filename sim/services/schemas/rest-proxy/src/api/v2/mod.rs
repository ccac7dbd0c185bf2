//! Version 2, apart from producing: topics, and consumer instances.

pub(super) mod consumers;
pub(super) mod offsets;
pub(super) mod records;
pub(super) mod topics;

use serde::Deserialize;
use serde_json::{Value, json};
use trial_node::TopicPartition;

use super::kafka;
use crate::http::{ApiError, Loose, Request};
use crate::node::{Call, Instance, InstanceKey};

/// The most topics or partitions that one request may list.
const LISTED_MAX: usize = 1_000;

/// A body that lists partitions.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Partitions {
    partitions: Vec<NamedPartition>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NamedPartition {
    topic: String,
    partition: Loose<i32>,
}

fn partitions_in_body(request: &Request) -> Result<Vec<TopicPartition>, ApiError> {
    let Partitions { partitions } = request.body()?;
    check_count(partitions.len())?;
    partitions.iter().map(|named| partition(&named.topic, named.partition)).collect()
}

fn partition(topic: &str, Loose(partition): Loose<i32>) -> Result<TopicPartition, ApiError> {
    Ok(TopicPartition { topic: kafka::valid_topic(topic)?, partition })
}

fn partition_json(partition: &TopicPartition) -> Value {
    json!({ "topic": partition.topic.as_str(), "partition": partition.partition })
}

fn check_count(count: usize) -> Result<(), ApiError> {
    match count {
        ..=LISTED_MAX => Ok(()),
        _ => Err(ApiError::Payload(format!("A request can list at most {LISTED_MAX} topics or partitions."))),
    }
}

fn key(request: &Request) -> InstanceKey {
    InstanceKey { group: request.name("{group}").to_owned(), name: request.name("{instance}").to_owned() }
}

/// Returns the instance that the path names.
fn instance<'a>(call: &'a mut Call<'_>) -> Result<&'a mut Instance, ApiError> {
    call.backend.instances.get(call.now, &key(call.request))
}
