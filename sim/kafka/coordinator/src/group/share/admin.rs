//! Describes and deletes share groups, and alters and deletes their offsets.

use trial_node::TopicIdPartition;
use trial_sorted::SortedMap;
use trial_wire::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as AlteredPartition,
    AlterShareGroupOffsetsResponseTopic as AlteredTopic,
};
use trial_wire::messages::delete_groups_response::DeletableGroupResult;
use trial_wire::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as DeletedTopic;
use trial_wire::messages::share_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use trial_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteGroupsRequest, DeleteGroupsResponse,
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse,
};
use trial_wire::{ErrorCode, StrBytes};

use super::operation::{Ask, Call, Operation, Purpose};
use super::states::{StatePartitions, in_cluster, of_topic};
use super::{Member, Refusal, ShareGroup, assignor, existing, find};
use crate::group::consumer::by_topic;
use crate::group::context::GroupContext;
use crate::group::coordinator::Groups;
use crate::group::offsets::Offsets;
use crate::{ClusterMetadata, CoordinatorCallId};

/// Handles ShareGroupDescribe.
pub(in crate::group) fn describe(
    groups: &Groups,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    body: ShareGroupDescribeRequest,
) {
    let described = body.group_ids.into_iter().map(|id| {
        let described = match existing(groups, &id) {
            Ok(group) => {
                let (epoch, target_epoch) = group.epochs(ctx.config.behavior);
                let members = group.members.iter().map(|(id, it)| describe_member(id, it, ctx.env.metadata));
                DescribedGroup::default()
                    .with_group_state(StrBytes::from_static_str(group.state_name()))
                    .with_group_epoch(epoch)
                    .with_assignment_epoch(target_epoch)
                    .with_assignor_name(StrBytes::from_static_str(assignor::NAME))
                    .with_members(members.collect())
            }
            Err(Refusal { error, message }) => {
                DescribedGroup::default().with_error_code(error.code()).with_error_message(message)
            }
        };
        described.with_group_id(id)
    });
    let response = ShareGroupDescribeResponse::default().with_groups(described.collect());
    ctx.out.respond_once_committed(client, response);
}

fn describe_member(id: &StrBytes, member: &Member, metadata: &dyn ClusterMetadata) -> DescribedMember {
    let topics = by_topic(&member.assignment.partitions).into_iter().filter_map(|topic| {
        let described =
            TopicPartitions::default().with_topic_name(metadata.topic_name(topic.topic_id)?.clone());
        Some(described.with_topic_id(topic.topic_id).with_partitions(topic.partitions))
    });
    DescribedMember::default()
        .with_member_id(id.clone())
        .with_rack_id(member.metadata.rack_id.clone())
        .with_member_epoch(member.assignment.epoch)
        .with_client_id(member.metadata.client_id.clone())
        .with_client_host(member.metadata.client_host.clone())
        .with_subscribed_topic_names(member.metadata.topics.iter().cloned().collect())
        .with_assignment(Assignment::default().with_topic_partitions(topics.collect()))
}

/// Handles AlterShareGroupOffsets, which initializes partitions again. It creates the group if there is none.
pub(in crate::group) fn alter_offsets(
    groups: &Groups,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    body: AlterShareGroupOffsetsRequest,
) {
    let mut response = AlterShareGroupOffsetsResponse::default();
    let new = ShareGroup::new(body.group_id.0.clone());
    let group = match find(groups, &new.id).and_then(|found| without_members(found.unwrap_or(&new))) {
        Ok(group) => group,
        Err(Refusal { error, message }) => {
            return ctx
                .out
                .respond(client, response.with_error_code(error.code()).with_error_message(message));
        }
    };

    let mut start_offsets = SortedMap::new();
    for topic in body.topics {
        let topic_id = ctx.env.metadata.topic_id(&topic.topic_name).unwrap_or_default();
        let count = ctx.env.metadata.partition_count(&topic.topic_name).unwrap_or(i32::MIN);
        let mut altered = AlteredTopic::default().with_topic_name(topic.topic_name).with_topic_id(topic_id);
        for asked in topic.partitions {
            let partition = asked.partition_index;
            let mut result = AlteredPartition::default().with_partition_index(partition);
            if partition < count {
                start_offsets.insert(TopicIdPartition { topic_id, partition }, asked.start_offset);
            } else {
                result.error_code = ErrorCode::UnknownTopicOrPartition.code();
            }
            altered.partitions.push(result);
        }
        response.responses.push(altered);
    }

    let mut records = Vec::new();
    if response.responses.iter().any(|topic| !topic.topic_id.is_nil()) {
        let mut states = group.states.clone().unwrap_or_default();
        states.begin_initializing(start_offsets.keys().copied());
        records.push(group.states_record(ctx, &states));
    }
    let (state_epoch, _) = group.epochs(ctx.config.behavior);
    let call = |(tp, start_offset)| Call::new(&group.id, tp, Ask::Initialize { state_epoch, start_offset });
    let calls = start_offsets.into_iter().map(call).collect();
    Operation::new(Purpose::AlterOffsets, client, response, calls).after(ctx, records);
}

/// Adds the errors of the share coordinators to the response.
pub(super) fn altered(
    mut response: AlterShareGroupOffsetsResponse,
    calls: &[Call],
) -> AlterShareGroupOffsetsResponse {
    for call in calls {
        let Some(error) = call.error() else { continue };
        let topics = response.responses.iter_mut().filter(|topic| topic.topic_id == call.tp.topic_id);
        for partition in topics.flat_map(|topic| &mut topic.partitions) {
            if partition.partition_index == call.tp.partition {
                partition.error_code = error.code();
            }
        }
    }
    response
}

/// Handles DeleteShareGroupOffsets. A topic counts as deleting until all its state is gone.
pub(in crate::group) fn delete_offsets(
    groups: &Groups,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    body: DeleteShareGroupOffsetsRequest,
) {
    let mut response = DeleteShareGroupOffsetsResponse::default();
    let group = match existing(groups, &body.group_id).and_then(without_members) {
        Ok(group) => group,
        Err(Refusal { error, message }) => {
            return ctx
                .out
                .respond(client, response.with_error_code(error.code()).with_error_message(message));
        }
    };
    let Some(mut states) = group.states.clone() else {
        return ctx.out.respond_once_committed(client, response);
    };

    let mut calls = Vec::new();
    for topic in body.topics {
        let topic_id = ctx.env.metadata.topic_id(&topic.topic_name);
        let result = DeletedTopic::default().with_topic_name(topic.topic_name);
        let partitions: Vec<TopicIdPartition> = match topic_id {
            Some(id) if states.deleting.contains(&id) => in_cluster(ctx.env.metadata, id).collect(),
            Some(id) => of_topic(&states.initialized, id).collect(),
            None => Vec::new(),
        };
        let Some(&TopicIdPartition { topic_id, .. }) = partitions.first() else {
            let message =
                topic_id.map(|_| StrBytes::from_static_str("There is no offset information to delete."));
            let code = ErrorCode::UnknownTopicOrPartition.code();
            response.responses.push(result.with_error_code(code).with_error_message(message));
            continue;
        };

        states.initialized.retain(|tp| tp.topic_id != topic_id);
        states.deleting.insert(topic_id);
        calls.extend(partitions.into_iter().map(|tp| Call::new(&group.id, tp, Ask::Delete)));
        response.responses.push(result.with_topic_id(topic_id));
    }

    let records = vec![group.states_record(ctx, &states)];
    Operation::new(Purpose::DeleteOffsets, client, response, calls).after(ctx, records);
}

/// Logs which topics have no state left, and responds.
pub(super) fn offsets_deleted(
    group: Option<&ShareGroup>,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    mut response: DeleteShareGroupOffsetsResponse,
    calls: &[Call],
) {
    let mut states = group.and_then(|group| group.states.clone());
    for topic in response.responses.iter_mut().filter(|topic| topic.error_code == 0) {
        let failure = calls.iter().filter(|call| call.tp.topic_id == topic.topic_id).find_map(Call::error);
        if let Some(error) = failure {
            topic.error_code = error.code();
        } else if let Some(states) = &mut states {
            states.deleting.remove(&topic.topic_id);
        }
    }
    let record = group.zip(states).map(|(group, states)| group.states_record(ctx, &states));
    Operation::new(Purpose::DeleteOffsets, client, response, Vec::new()).after(ctx, Vec::from_iter(record));
}

/// Handles DeleteGroups for groups of all types. The state of empty share groups is deleted first.
pub(in crate::group) fn delete_groups(
    groups: &Groups,
    offsets: &Offsets,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    body: DeleteGroupsRequest,
) {
    let mut records = Vec::new();
    let mut calls = Vec::new();
    for id in &body.groups_names {
        let Ok(Some(group)) = find(groups, id) else { continue };
        let Some(states) = group.states.as_ref().filter(|_| group.is_empty()) else { continue };

        let mut partitions = &states.initializing | &states.initialized;
        partitions
            .extend(states.deleting.iter().flat_map(|topic_id| in_cluster(ctx.env.metadata, *topic_id)));
        let mut next = StatePartitions::default();
        next.deleting.extend(partitions.iter().map(|tp| tp.topic_id));
        records.push(group.states_record(ctx, &next));
        calls.extend(partitions.into_iter().map(|tp| Call::new(&group.id, tp, Ask::Delete)));
    }
    if calls.is_empty() {
        return crate::group::admin::delete(groups, offsets, ctx, client, body, Vec::new());
    }

    let results = body.groups_names.into_iter().map(|id| DeletableGroupResult::default().with_group_id(id));
    let response = DeleteGroupsResponse::default().with_results(results.collect());
    Operation::new(Purpose::DeleteGroups, client, response, calls).after(ctx, records);
}

/// Deletes the groups that have no state left.
pub(super) fn states_deleted(
    groups: &Groups,
    offsets: &Offsets,
    ctx: &mut GroupContext<'_, '_>,
    client: CoordinatorCallId,
    response: DeleteGroupsResponse,
    calls: &[Call],
) {
    let mut rest = DeleteGroupsRequest::default();
    let mut failed = Vec::new();
    for result in response.results {
        match calls.iter().filter(|call| call.group == result.group_id.0).find_map(Call::error) {
            Some(error) => failed.push(result.with_error_code(error.code())),
            None => rest.groups_names.push(result.group_id),
        }
    }
    crate::group::admin::delete(groups, offsets, ctx, client, rest, failed);
}

fn without_members(group: &ShareGroup) -> Result<&ShareGroup, Refusal> {
    if group.is_empty() { Ok(group) } else { Err(ErrorCode::NonEmptyGroup.into()) }
}
