//! Checks the form of a StreamsGroupHeartbeat, and converts its parts.

use trial_node::KafkaVersion;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::StreamsGroupHeartbeatRequest as Request;
use trial_wire::messages::streams_group_heartbeat_request as wire;
use trial_wire::primitive::STRING_LENGTH_MAX;
use trial_wire::{ErrorCode, StrBytes};

use super::{JOIN_EPOCH, LEAVE_STATIC_EPOCH};
use crate::group::classic::Caller;
use crate::group::context::owned;
use crate::group::record::{
    CopartitionGroup, InternalTopic, StreamsMemberMetadata, Subtopology, TaskId, Tasks, Topology,
};

/// The reason why a heartbeat fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    pub error: ErrorCode,
    pub message: Option<String>,
}

/// Kafka's answer to input that makes it throw.
pub(super) const UNEXPECTED: Refusal = Refusal { error: ErrorCode::UnknownServerError, message: None };

pub(super) fn refused<T>(error: ErrorCode, message: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal { error, message: Some(message.into()) })
}

/// Fails with INVALID_REQUEST and the message of the first rule that is broken.
fn forbid<const N: usize>(rules: [(bool, &str); N]) -> Result<(), Refusal> {
    match rules.into_iter().find(|(is_broken, _)| *is_broken) {
        Some((_, message)) => refused(ErrorCode::InvalidRequest, message),
        None => Ok(()),
    }
}

pub(super) fn validate(body: &Request, kafka: KafkaVersion) -> Result<(), Refusal> {
    let is_blank = |text: &StrBytes| text.trim().is_empty();
    let parts = || body.topology.iter().flat_map(|topology| &topology.subtopologies);
    let lists = [&body.active_tasks, &body.standby_tasks, &body.warmup_tasks];

    if kafka < KafkaVersion::V4_4 {
        forbid([
            (body.instance_id.is_some(), "Static membership is not yet supported."),
            (body.task_offsets.is_some(), "TaskOffsets are not supported yet."),
            (body.task_end_offsets.is_some(), "TaskEndOffsets are not supported yet."),
            (body.warmup_tasks.iter().flatten().next().is_some(), "WarmupTasks are not supported yet."),
        ])?;
    }
    forbid([
        (
            parts().any(|part| !part.source_topic_regex.is_empty()),
            "Regular expressions for source topics are not supported yet.",
        ),
        (is_blank(&body.member_id), "MemberId can't be empty."),
        (is_blank(&body.group_id), "GroupId can't be empty."),
        (body.instance_id.as_ref().is_some_and(is_blank), "InstanceId can't be empty."),
        (body.rack_id.as_ref().is_some_and(is_blank), "RackId can't be empty."),
        (
            body.group_id.len().max(body.member_id.len()) > STRING_LENGTH_MAX,
            "GroupId and MemberId must fit into a record.",
        ),
    ])?;

    match body.member_epoch {
        JOIN_EPOCH => {
            let [active, standby, warmup] =
                lists.map(|list| list.as_ref().is_none_or(|list| !list.is_empty()));
            forbid([
                (body.rebalance_timeout_ms == -1, "RebalanceTimeoutMs must be provided in first request."),
                (active, "ActiveTasks must be empty when (re-)joining."),
                (standby, "StandbyTasks must be empty when (re-)joining."),
                (warmup, "WarmupTasks must be empty when (re-)joining."),
                (body.topology.is_none(), "Topology must be non-null when (re-)joining."),
            ])?;
            if let Some(topic) =
                parts().flat_map(|part| &part.state_changelog_topics).find(|it| it.partitions != 0)
            {
                let message = format!(
                    "Changelog topic {} must have an undefined partition count, but it is set to {}.",
                    topic.name.as_str(),
                    topic.partitions
                );
                return refused(ErrorCode::StreamsInvalidTopology, message);
            }
        }
        LEAVE_STATIC_EPOCH => forbid([(body.instance_id.is_none(), "InstanceId can't be null.")])?,
        epoch @ ..LEAVE_STATIC_EPOCH => {
            let message = format!("MemberEpoch is {epoch}, but must be greater than or equal to -2.");
            return refused(ErrorCode::InvalidRequest, message);
        }
        _ => {}
    }

    let given = lists.iter().filter(|list| list.is_some()).count();
    forbid([
        (given != 0 && given != lists.len(), "If one task-type is non-null, all must be non-null."),
        (
            body.member_epoch != JOIN_EPOCH && body.topology.is_some(),
            "Topology can only be provided when (re-)joining.",
        ),
    ])
}

/// Applies the fields that a heartbeat carries. A missing field keeps its value.
pub(super) fn updated_metadata(
    before: &StreamsMemberMetadata,
    caller: Caller<'_>,
    body: &Request,
) -> Result<StreamsMemberMetadata, Refusal> {
    let endpoint = body.user_endpoint.as_ref().map(|it| (it.host.clone(), it.port));
    let tags = body.client_tags.as_ref().map(|tags| unique(tags.iter().map(key_and_value))).transpose()?;
    Ok(StreamsMemberMetadata {
        instance_id: body.instance_id.as_ref().or(before.instance_id.as_ref()).cloned(),
        rack_id: body.rack_id.as_ref().or(before.rack_id.as_ref()).cloned(),
        client_id: owned(caller.client_id),
        client_host: owned(caller.client_host),
        rebalance_timeout_ms: match body.rebalance_timeout_ms {
            -1 => before.rebalance_timeout_ms,
            given => given,
        },
        topology_epoch: body.topology.as_ref().map_or(before.topology_epoch, |topology| topology.epoch),
        process_id: body.process_id.as_ref().unwrap_or(&before.process_id).clone(),
        endpoint: if body.member_epoch == JOIN_EPOCH {
            endpoint
        } else {
            endpoint.or(before.endpoint.clone())
        },
        client_tags: tags.unwrap_or_else(|| before.client_tags.clone()),
    })
}

/// Returns the tasks that the member says it runs, if the heartbeat lists them.
pub(super) fn owned_tasks(body: &Request) -> Option<Tasks> {
    let set = |lists: &[wire::TaskIds]| -> SortedSet<TaskId> {
        let each =
            lists.iter().flat_map(|list| list.partitions.iter().map(move |partition| (list, *partition)));
        each.map(|(list, partition)| TaskId { subtopology: list.subtopology_id.clone(), partition }).collect()
    };
    Some(Tasks { active: set(body.active_tasks.as_ref()?), standby: set(body.standby_tasks.as_ref()?) })
}

pub(super) fn task_offsets(reported: &[wire::TaskOffset]) -> Result<SortedMap<TaskId, i64>, Refusal> {
    let mut offsets = SortedMap::new();
    for wire::TaskOffset { subtopology_id, partition, offset, .. } in reported {
        let task = TaskId { subtopology: subtopology_id.clone(), partition: *partition };
        if offsets.insert(task, *offset).is_some() {
            let message = format!(
                "Task offsets contain a duplicate entry for subtopology {subtopology_id} and partition {partition}."
            );
            return refused(ErrorCode::InvalidRequest, message);
        }
    }
    Ok(offsets)
}

pub(super) fn topology(sent: &wire::Topology) -> Result<Topology, Refusal> {
    let internal = |topic: &wire::TopicInfo| InternalTopic {
        name: topic.name.clone(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: topic.topic_configs.iter().map(key_and_value).collect(),
    };
    let copartitioned = |group: &wire::CopartitionGroup| CopartitionGroup {
        sources: group.source_topics.clone(),
        repartition_sources: group.repartition_source_topics.clone(),
    };
    let subtopologies = sent.subtopologies.iter().map(|part| {
        let subtopology = Subtopology {
            sources: part.source_topics.clone(),
            changelogs: part.state_changelog_topics.iter().map(internal).collect(),
            repartition_sinks: part.repartition_sink_topics.clone(),
            repartition_sources: part.repartition_source_topics.iter().map(internal).collect(),
            copartition_groups: part.copartition_groups.iter().map(copartitioned).collect(),
        };
        (part.subtopology_id.clone(), subtopology)
    });

    if sent.epoch < 0 {
        return Err(UNEXPECTED);
    }
    Ok(Topology { epoch: sent.epoch, subtopologies: unique(subtopologies)? })
}

fn key_and_value(pair: &wire::KeyValue) -> (StrBytes, StrBytes) {
    (pair.key.clone(), pair.value.clone())
}

/// Collects a map. Kafka throws if a key comes twice.
pub(super) fn unique<K: Ord, V>(
    entries: impl ExactSizeIterator<Item = (K, V)>,
) -> Result<SortedMap<K, V>, Refusal> {
    let count = entries.len();
    Some(SortedMap::from_iter(entries)).filter(|map| map.len() == count).ok_or(UNEXPECTED)
}
