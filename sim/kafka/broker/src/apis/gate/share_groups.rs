//! Authorization of requests for the coordinators of share groups.

use trial_coordinator::share::messages;
use trial_security::acl::AclOperation::{ClusterAction, Delete, Describe, Read};
use trial_wire::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use trial_wire::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use trial_wire::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
};
use trial_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
    ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
};
use trial_wire::{ErrorCode, RequestKind};

use super::{CoordinatorRequest, Gate, Refusal, take};
use crate::apis::share_group_describe;

const GROUP_REFUSED: ErrorCode = ErrorCode::GroupAuthorizationFailed;
const TOPIC_REFUSED: ErrorCode = ErrorCode::TopicAuthorizationFailed;

impl Gate<'_> {
    pub fn share_group_heartbeat(&mut self, request: &ShareGroupHeartbeatRequest) -> Refusal {
        self.keyed_group(request).or_else(|| {
            let mut subscribed = request.subscribed_topic_names.iter().flatten();
            let allowed = subscribed.all(|name| self.access.topic(Describe, name));
            (!allowed).then(|| request.refuse(self.version, TOPIC_REFUSED).into())
        })
    }

    pub fn share_group_describe(&mut self, request: &mut ShareGroupDescribeRequest) -> Refusal {
        self.amendment.hide = true;
        let refused = take(&mut request.group_ids, |group| self.access.group(Describe, group))?;
        let refused = ShareGroupDescribeRequest::default().with_group_ids(refused).into();
        let refused = share_group_describe::refuse(&refused, self.version, GROUP_REFUSED);
        self.refuse_parts(Some(refused), request.group_ids.is_empty())
    }

    pub fn describe_share_group_offsets(
        &mut self,
        request: &mut DescribeShareGroupOffsetsRequest,
    ) -> Refusal {
        self.amendment.hide = true;
        let mut refused = DescribeShareGroupOffsetsResponse::default();
        let groups = take(&mut request.groups, |group| self.access.group(Describe, &group.group_id));
        refused.groups.extend(groups.into_iter().flatten().map(|group| {
            DescribeShareGroupOffsetsResponseGroup::default()
                .with_group_id(group.group_id)
                .with_error_code(GROUP_REFUSED.code())
        }));

        for group in &mut request.groups {
            let Some(topics) = &mut group.topics else { continue };
            let Some(hidden) = take(topics, |it| self.access.topic(Describe, &it.topic_name)) else {
                continue;
            };
            let hidden = hidden.into_iter().map(|topic| {
                let partitions = topic.partitions.iter().map(|index| {
                    DescribeShareGroupOffsetsResponsePartition::default()
                        .with_partition_index(*index)
                        .with_start_offset(-1)
                        .with_error_code(TOPIC_REFUSED.code())
                });
                DescribeShareGroupOffsetsResponseTopic::default()
                    .with_topic_name(topic.topic_name)
                    .with_partitions(partitions.collect())
            });
            let of_group =
                DescribeShareGroupOffsetsResponseGroup::default().with_group_id(group.group_id.clone());
            refused.groups.push(of_group.with_topics(hidden.collect()));
        }

        let some = (!refused.groups.is_empty()).then(|| refused.into());
        self.refuse_parts(some, request.groups.is_empty())
    }

    pub fn alter_share_group_offsets(&mut self, request: &mut AlterShareGroupOffsetsRequest) -> Refusal {
        if let Some(refusal) = self.keyed_group(request) {
            return Some(refusal);
        }
        let refused = take(&mut request.topics, |topic| self.access.topic(Read, &topic.topic_name))?;
        let topics = refused.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|partition| {
                AlterShareGroupOffsetsResponsePartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_error_code(TOPIC_REFUSED.code())
            });
            AlterShareGroupOffsetsResponseTopic::default()
                .with_topic_id(self.image.topic_ids().get(&topic.topic_name).copied().unwrap_or_default())
                .with_topic_name(topic.topic_name)
                .with_partitions(partitions.collect())
        });
        let refused = AlterShareGroupOffsetsResponse::default().with_responses(topics.collect());
        // The coordinator is asked even if no topic is left, because the group's own error comes first.
        self.refuse_parts(Some(refused.into()), false)
    }

    pub fn delete_share_group_offsets(&mut self, request: &mut DeleteShareGroupOffsetsRequest) -> Refusal {
        if !self.access.group(Delete, &request.group_id) {
            return Some(request.refuse(self.version, GROUP_REFUSED).into());
        }
        let refused = take(&mut request.topics, |topic| self.access.topic(Read, &topic.topic_name))?;
        let topics = refused.into_iter().map(|topic| {
            DeleteShareGroupOffsetsResponseTopic::default()
                .with_topic_name(topic.topic_name)
                .with_error_code(TOPIC_REFUSED.code())
        });
        let refused = DeleteShareGroupOffsetsResponse::default().with_responses(topics.collect());
        self.refuse_parts(Some(refused.into()), false)
    }

    /// Only brokers may call a share coordinator.
    pub fn share_group_state(&self, request: &RequestKind) -> Refusal {
        let allowed = self.access.cluster(ClusterAction);
        (!allowed).then(|| messages::refuse(request, ErrorCode::ClusterAuthorizationFailed))
    }
}
