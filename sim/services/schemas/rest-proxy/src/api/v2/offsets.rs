//! An instance's committed offsets and positions.

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use trial_client::admin::AdminCall;
use trial_client::errors;
use trial_kit::response;
use trial_kit::wait::Committed;
use trial_node::{Offset, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;
use trial_wire::list_offsets::{EARLIEST, LATEST};

use super::{check_count, instance, partition, partition_json, partitions_in_body};
use crate::api::Progress;
use crate::api::kafka;
use crate::http::{ApiError, Loose};
use crate::node::{Call, Reply, Step};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Commit {
    offsets: Vec<NamedOffset>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Seek {
    offsets: Option<Vec<NamedOffset>>,
    timestamps: Option<Vec<NamedTime>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NamedOffset {
    topic: String,
    partition: Loose<i32>,
    offset: Loose<i64>,
    metadata: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NamedTime {
    topic: String,
    partition: Loose<i32>,
    timestamp: Loose<Timestamp>,
    #[serde(rename = "metadata")]
    _metadata: Option<String>,
}

pub(crate) fn committed(call: &mut Call<'_>) -> Reply {
    if !call.request.has_body() {
        return Err(ApiError::PartitionNotFound.into());
    }
    let partitions = partitions_in_body(call.request)?;
    instance(call)?;
    let committed = kafka::committed(call, call.request.name("{group}"))?;

    let offsets = partitions.iter().filter_map(|partition| {
        let Committed { offset, metadata } = committed.get(partition)?;
        let mut found = partition_json(partition);
        found["offset"] = offset.0.into();
        found["metadata"] = metadata.as_str().into();
        Some(found)
    });
    call.ok(&json!({ "offsets": Value::from_iter(offsets) }))
}

pub(crate) fn commit(call: &mut Call<'_>) -> Reply {
    let commit = match call.progress {
        Progress::Committing(commit) => Some(commit.clone()),
        _ => prepare_commit(call)?,
    };
    let Some(commit) = commit else { return call.ok(&json!([])) };
    *call.progress = Progress::Committing(commit.clone());

    let topics = response!(OffsetCommit, call.kafka(&commit)?).topics;
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    match partitions.find_map(|partition| ErrorCode::try_from_code(partition.error_code)) {
        None => call.ok(&json!([])),
        Some(
            error @ (ErrorCode::RebalanceInProgress
            | ErrorCode::UnknownMemberId
            | ErrorCode::IllegalGeneration
            | ErrorCode::StaleMemberEpoch),
        ) => {
            let name = errors::name(error);
            Err(ApiError::Client(format!("the instance is not in its group's current generation ({name})"))
                .into())
        }
        Some(error) => Err(ApiError::kafka(error).into()),
    }
}

/// Returns `None` if there is nothing to commit.
fn prepare_commit(call: &mut Call<'_>) -> Step<Option<AdminCall>> {
    let Some(Commit { offsets: given }) = call.request.optional_body()? else {
        return Ok(instance(call)?.commit_positions());
    };
    check_count(given.len())?;
    let assignment = instance(call)?.assignment();

    let mut offsets = SortedMap::new();
    for named in given {
        let partition = partition(&named.topic, named.partition)?;
        // A client would retry an unknown partition until its timeout.
        if !assignment.contains_key(&partition) {
            kafka::partition(call.request, &kafka::topic(call, &named.topic)?, partition.partition)?;
        }

        // The client names the last record that it has read, and Kafka stores the next.
        let next = valid_offset(named.offset.0.saturating_add(1))?;
        let metadata = kafka::text(named.metadata.as_deref().unwrap_or_default())?;
        offsets.insert(partition, Committed { offset: next, metadata });
    }
    Ok((!offsets.is_empty()).then_some(instance(call)?.commit(&offsets)))
}

pub(crate) fn seek(call: &mut Call<'_>) -> Reply {
    let Seek { offsets, timestamps } = call.request.body()?;
    let (offsets, timestamps) = (offsets.unwrap_or_default(), timestamps.unwrap_or_default());
    check_count(offsets.len() + timestamps.len())?;

    let mut positions = Vec::new();
    for named in offsets {
        positions.push((partition(&named.topic, named.partition)?, valid_offset(named.offset.0)?));
    }
    let mut times = Vec::new();
    for named in timestamps {
        times.push((partition(&named.topic, named.partition)?, named.timestamp.0.as_millisecond().max(0)));
    }

    positions.extend(look_up(call, times)?);
    move_to(call, &positions)
}

pub(crate) fn seek_to_beginning(call: &mut Call<'_>) -> Reply {
    seek_to(call, EARLIEST)
}

pub(crate) fn seek_to_end(call: &mut Call<'_>) -> Reply {
    seek_to(call, LATEST)
}

/// An empty list means all partitions, as in Java's consumer.
fn seek_to(call: &mut Call<'_>, end: i64) -> Reply {
    let mut partitions = partitions_in_body(call.request)?;
    if partitions.is_empty() {
        partitions.extend(instance(call)?.assignment().into_keys());
    }
    let positions = look_up(call, partitions.into_iter().map(|partition| (partition, end)).collect())?;
    move_to(call, &positions)
}

/// Finds the offset for each timestamp. That is the end if no record is as new.
fn look_up(call: &mut Call<'_>, times: Vec<(TopicPartition, i64)>) -> Step<Vec<(TopicPartition, Offset)>> {
    indexes(call, times.iter().map(|(partition, _)| partition))?;
    let read_committed = instance(call)?.options.config.read_committed;

    // The end comes first. Otherwise a record that arrives between the two answers would be skipped.
    let ends = Vec::from_iter(times.iter().map(|(partition, _)| (partition.clone(), LATEST)));
    let ends = kafka::list_offsets(call, &ends, read_committed)?;
    let found = kafka::list_offsets(call, &times, read_committed)?;

    let offsets = found.into_iter().zip(ends).map(|(found, end)| Offset(if found < 0 { end } else { found }));
    Ok(times.into_iter().map(|(partition, _)| partition).zip(offsets).collect())
}

fn move_to(call: &mut Call<'_>, positions: &[(TopicPartition, Offset)]) -> Reply {
    let indexes = indexes(call, positions.iter().map(|(partition, _)| partition))?;
    let instance = instance(call)?;
    for (index, (_, offset)) in indexes.into_iter().zip(positions) {
        instance.seek(index, *offset);
    }
    call.no_content()
}

/// Returns the instance's index of each partition, all of which it must own.
fn indexes<'a>(
    call: &mut Call<'_>,
    partitions: impl Iterator<Item = &'a TopicPartition>,
) -> Result<Vec<usize>, ApiError> {
    let assignment = instance(call)?.assignment();
    let index = |partition| {
        let what = || {
            format!(
                "{partition} is not assigned to this instance; a subscriber gets its partitions as it reads"
            )
        };
        assignment.get(partition).copied().ok_or_else(|| ApiError::IllegalState(what()))
    };
    partitions.map(index).collect()
}

fn valid_offset(offset: i64) -> Result<Offset, ApiError> {
    if offset < 0 { Err(ApiError::bad("an offset cannot be negative")) } else { Ok(Offset(offset)) }
}
