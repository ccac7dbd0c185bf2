//! Handles StreamsGroupDescribe.

use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::streams_group_describe_response as wire;
use trial_wire::messages::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::{Member, Report, StreamsGroup};
use crate::group::coordinator::{Group, Groups};
use crate::group::record::{InternalTopic, TaskId, Tasks, Topology, by_subtopology};

/// The status of a topology description (KIP-1331) on a broker without a plugin that stores them.
const DESCRIPTION_NOT_STORED: i8 = 1;

/// Groups of other types are reported as not found.
pub(in crate::group) fn describe(
    groups: &Groups,
    body: StreamsGroupDescribeRequest,
) -> StreamsGroupDescribeResponse {
    let status = if body.include_topology_description { DESCRIPTION_NOT_STORED } else { 0 };
    let described = body.group_ids.into_iter().map(|id| {
        let (error, what) = match groups.get(&id.0) {
            Some(Group::Streams(group)) => {
                return group.describe().with_group_id(id).with_topology_description_status(status);
            }
            _ if id.is_empty() => (ErrorCode::InvalidGroupId, None),
            None => (ErrorCode::GroupIdNotFound, Some("not found")),
            Some(_) => (ErrorCode::GroupIdNotFound, Some("is not a streams group")),
        };
        wire::DescribedGroup::default()
            .with_error_code(error.code())
            .with_error_message(what.map(|what| format!("Group {} {what}.", id.as_str()).into()))
            .with_group_id(id)
    });
    StreamsGroupDescribeResponse::default().with_groups(described.collect())
}

impl StreamsGroup {
    fn describe(&self) -> wire::DescribedGroup {
        let configured = self.memory.configured.as_ref().filter(|configured| configured.ready().is_some());
        let counts = configured.map(|configured| &configured.internal);
        wire::DescribedGroup::default()
            .with_group_state(self.state_name().into())
            .with_group_epoch(self.current.epoch)
            .with_assignment_epoch(self.target_epoch.epoch)
            .with_assignor_name(Some("sticky".into()))
            .with_topology(self.topology.as_ref().map(|it| topology(it, counts)))
            .with_members(self.members.iter().map(|(id, member)| self.describe_member(id, member)).collect())
    }

    fn describe_member(&self, id: &StrBytes, Member { metadata, assignment }: &Member) -> wire::Member {
        let Report { offsets, end_offsets, .. } = self.memory.reports.get(id).cloned().unwrap_or_default();
        let endpoint = metadata.endpoint.clone();
        wire::Member::default()
            .with_member_id(id.clone())
            .with_member_epoch(assignment.epoch)
            .with_instance_id(metadata.instance_id.clone())
            .with_rack_id(metadata.rack_id.clone())
            .with_client_id(metadata.client_id.clone())
            .with_client_host(metadata.client_host.clone())
            .with_topology_epoch(metadata.topology_epoch)
            .with_process_id(metadata.process_id.clone())
            .with_user_endpoint(
                endpoint.map(|(host, port)| wire::Endpoint::default().with_host(host).with_port(port)),
            )
            .with_client_tags(metadata.client_tags.clone().into_iter().map(key_value).collect())
            .with_task_offsets(task_offsets(offsets))
            .with_task_end_offsets(task_offsets(end_offsets))
            .with_assignment(tasks(&assignment.assigned.tasks()))
            .with_target_assignment(self.targets.get(id).map(tasks).unwrap_or_default())
    }
}

/// Without `counts`, internal topics have the partition counts that the member sent.
fn topology(topology: &Topology, counts: Option<&SortedMap<TopicName, i32>>) -> wire::Topology {
    let names = |names: &[TopicName]| {
        let mut names = names.to_vec();
        names.stable_sort();
        names
    };
    let internal = |topics: &[InternalTopic]| {
        let mut topics = Vec::from_iter(topics.iter().map(|topic| {
            let derived = counts.and_then(|counts| counts.get(&topic.name));
            wire::TopicInfo::default()
                .with_name(topic.name.clone())
                .with_partitions(derived.copied().unwrap_or(topic.partitions))
                .with_replication_factor(topic.replication_factor)
                .with_topic_configs(topic.configs.iter().cloned().map(key_value).collect())
        }));
        topics.stable_sort_by(|a, b| a.name.cmp(&b.name));
        topics
    };

    let parts = topology.subtopologies.iter().map(|(id, part)| {
        wire::Subtopology::default()
            .with_subtopology_id(id.clone())
            .with_source_topics(names(&part.sources))
            .with_repartition_sink_topics(names(&part.repartition_sinks))
            .with_state_changelog_topics(internal(&part.changelogs))
            .with_repartition_source_topics(internal(&part.repartition_sources))
    });
    wire::Topology::default().with_epoch(topology.epoch).with_subtopologies(Some(parts.collect()))
}

fn tasks(tasks: &Tasks) -> wire::Assignment {
    let [active, standby] = [&tasks.active, &tasks.standby].map(|tasks| {
        let lists = by_subtopology(tasks).into_iter();
        lists
            .map(|(id, partitions)| {
                wire::TaskIds::default().with_subtopology_id(id).with_partitions(partitions)
            })
            .collect()
    });
    wire::Assignment::default().with_active_tasks(active).with_standby_tasks(standby)
}

fn task_offsets(offsets: SortedMap<TaskId, i64>) -> Vec<wire::TaskOffset> {
    let offsets = offsets.into_iter().map(|(TaskId { subtopology, partition }, offset)| {
        wire::TaskOffset::default()
            .with_subtopology_id(subtopology)
            .with_partition(partition)
            .with_offset(offset)
    });
    offsets.collect()
}

fn key_value((key, value): (StrBytes, StrBytes)) -> wire::KeyValue {
    wire::KeyValue::default().with_key(key).with_value(value)
}
