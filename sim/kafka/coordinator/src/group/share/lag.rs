//! Handles DescribeShareGroupOffsets. Share coordinators give the start offsets, and leaders the high
//! watermarks for the lag (KIP-1226).

use trial_node::TopicIdPartition;
use trial_wire::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};
use trial_wire::messages::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse};
use trial_wire::{ErrorCode, ResponseKind, TopicName, Uuid};

use super::find;
use super::operation::{Ask, Call, Operation, Purpose};
use crate::CoordinatorCallId;
use crate::group::consumer::{by_topic, each_of};
use crate::group::context::GroupContext;
use crate::group::coordinator::Groups;

const UNKNOWN: i64 = -1;

/// Handles a request for one group. A group that does not exist has no offsets, which is no error.
pub(in crate::group) fn describe_offsets(
    groups: &Groups,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    mut body: DescribeShareGroupOffsetsRequest,
) {
    let asked = body.groups.pop().expect("the broker passes one group at a time");
    let metadata = ctx.env.metadata;
    let wanted: Vec<(TopicName, Vec<i32>)> = match asked.topics {
        Some(topics) => topics.into_iter().map(|topic| (topic.topic_name, topic.partitions)).collect(),
        None => {
            let states = find(groups, &asked.group_id).ok().flatten().and_then(|group| group.states.as_ref());
            let topics = states.into_iter().flat_map(|states| by_topic(&states.initialized));
            topics.filter_map(|it| Some((metadata.topic_name(it.topic_id)?.clone(), it.partitions))).collect()
        }
    };

    let mut calls = Vec::new();
    let mut described = DescribedGroup::default().with_group_id(asked.group_id.clone());
    for (name, partitions) in wanted {
        let topic_id = metadata.topic_id(&name);
        if let Some(topic_id) = topic_id {
            calls.extend(
                each_of(topic_id, &partitions).map(|tp| Call::new(&asked.group_id, tp, Ask::Summary)),
            );
        }
        let unknown =
            |index| DescribedPartition::default().with_partition_index(index).with_start_offset(UNKNOWN);
        let topic =
            DescribedTopic::default().with_topic_name(name).with_topic_id(topic_id.unwrap_or(Uuid::nil()));
        described.topics.push(topic.with_partitions(partitions.into_iter().map(unknown).collect()));
    }

    let response = DescribeShareGroupOffsetsResponse::default().with_groups(vec![described]);
    Operation::new(Purpose::StartOffsets, client, response, calls).after(ctx, Vec::new());
}

/// Fills in the start offsets, and asks for the high watermarks. As in Kafka, a partition whose share
/// coordinator gave no answer looks like one without a start offset.
pub(super) fn summarized(
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    mut response: DescribeShareGroupOffsetsResponse,
    summaries: &[Call],
) {
    let mut calls = Vec::new();
    for call in summaries {
        let Ok(ResponseKind::ReadShareGroupStateSummary(answer)) = &call.result else { continue };
        let mut results = answer.results.iter().flat_map(|topic| &topic.partitions);
        let Some(summary) = results.find(|summary| summary.error_code == 0) else { continue };

        let has_lag =
            summary.start_offset != UNKNOWN && i64::from(summary.delivery_complete_count) != UNKNOWN;
        for partition in entries(&mut response, call.tp) {
            partition.start_offset = summary.start_offset;
            partition.leader_epoch = summary.leader_epoch;
            if has_lag {
                // The high watermark is added later.
                partition.lag =
                    summary.start_offset.wrapping_add(summary.delivery_complete_count.into()).wrapping_neg();
            }
        }
        if has_lag && !calls.iter().any(|other: &Call| other.tp == call.tp) {
            calls.push(Call::new(&call.group, call.tp, Ask::HighWatermark));
        }
    }
    Operation::new(Purpose::Lag, client, response, calls).after(ctx, Vec::new());
}

/// Completes the lag with the leaders' answers.
pub(super) fn measured(
    mut response: DescribeShareGroupOffsetsResponse,
    calls: &[Call],
) -> DescribeShareGroupOffsetsResponse {
    for call in calls {
        for partition in entries(&mut response, call.tp) {
            match high_watermark(call) {
                Ok(offset) => partition.lag = partition.lag.wrapping_add(offset),
                Err(error) => {
                    let failed = DescribedPartition::default().with_partition_index(call.tp.partition);
                    *partition = failed.with_error_code(error.code());
                }
            }
        }
    }
    response
}

fn high_watermark(call: &Call) -> Result<i64, ErrorCode> {
    let Ok(ResponseKind::ListOffsets(answer)) = &call.result else {
        return Err(ErrorCode::LeaderNotAvailable);
    };
    let listed = answer.topics.iter().flat_map(|topic| &topic.partitions).next();
    let listed = listed.ok_or(ErrorCode::UnknownServerError)?;
    ErrorCode::try_from_code(listed.error_code).map_or(Ok(listed.offset), Err)
}

/// The entries of a partition. There are several if the request named it more than once.
fn entries(
    response: &mut DescribeShareGroupOffsetsResponse,
    tp: TopicIdPartition,
) -> impl Iterator<Item = &mut DescribedPartition> {
    let topics = response.groups.iter_mut().flat_map(|group| &mut group.topics);
    let partitions =
        topics.filter(move |topic| topic.topic_id == tp.topic_id).flat_map(|it| &mut it.partitions);
    partitions.filter(move |partition| partition.partition_index == tp.partition)
}
