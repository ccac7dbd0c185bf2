//! Consumer groups of both protocols, their members and the members' partitions.

use serde_json::{Value, json};
use trial_client::admin::{AdminCall, OffsetCall, Recipient};
use trial_client::consumer::decode_assignment;
use trial_kit::response;
use trial_kit::wait::{all, raw};
use trial_node::{NodeId, TopicPartition};
use trial_sorted::SortedSet;
use trial_wire::messages::consumer_group_describe_response::DescribedGroup as ConsumerGroup;
use trial_wire::messages::describe_groups_response::DescribedGroup as ClassicGroup;
use trial_wire::messages::{ConsumerGroupDescribeRequest, DescribeGroupsRequest, GroupId};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::{Cluster, constant_name, list, list_or_item, partitions};
use crate::api::kafka;
use crate::http::{ApiError, encode};
use crate::node::{Call, Reply, Step, Stop};

/// The protocol types of consumers. A group that only stores offsets has none.
const PROTOCOL_TYPES: [&str; 2] = ["consumer", ""];
/// A member of a KIP-848 group that speaks the classic protocol.
const CLASSIC_MEMBER: i8 = 0;

pub(super) struct Group {
    pub id: StrBytes,
    pub members: Vec<Member>,
    /// The fields of its resource that depend on its protocol.
    fields: Value,
}

#[derive(Default)]
pub(super) struct Member {
    pub id: StrBytes,
    pub instance_id: Option<StrBytes>,
    pub client_id: StrBytes,
    pub partitions: SortedSet<TopicPartition>,
}

pub(crate) fn groups(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let ids = match call.request.segment("{group}") {
        Some(id) => SortedSet::from([kafka::text(id)?]),
        None => list_ids(call)?,
    };
    let find_coordinator = |id: &StrBytes| AdminCall::Offsets(OffsetCall::FindCoordinator(id.clone()));
    for question in ids.iter().flat_map(|id| questions(id).into_iter().chain([find_coordinator(id)])) {
        call.start(&question);
    }

    let mut groups = Vec::new();
    for id in &ids {
        let Some(group) = Group::find(call, id)? else { continue };
        let coordinator = response!(FindCoordinator, call.kafka(&find_coordinator(id))?).coordinators.pop();

        let path = group.path();
        let mut fields = group.fields;
        fields["consumer_group_id"] = id.as_str().into();
        fields["coordinator"] =
            coordinator.map(|it| cluster.link(&format!("brokers/{}", it.node_id.0))).into();
        fields["consumers"] = cluster.link(&format!("{path}/consumers"));
        fields["lag_summary"] = cluster.link(&format!("{path}/lag-summary"));
        groups.push((id.to_string(), cluster.resource("KafkaConsumerGroup", &path, fields)));
    }
    list_or_item(call, "KafkaConsumerGroup", ("Consumer group", "{group}"), groups)
}

pub(crate) fn consumers(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let group = Group::in_path(call)?;

    let consumers = group.members.iter().map(|member| {
        let path = group.path_of(member);
        let fields = json!({
            "consumer_group_id": group.id.as_str(),
            "consumer_id": member.id.as_str(),
            "instance_id": member.instance_id.as_deref(),
            "client_id": member.client_id.as_str(),
            "assignments": cluster.link(&format!("{path}/assignments")),
        });
        (member.id.to_string(), cluster.resource("KafkaConsumer", &path, fields))
    });
    list_or_item(call, "KafkaConsumer", ("Consumer", "{consumer}"), consumers)
}

pub(crate) fn assignments(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let group = Group::in_path(call)?;
    let id = call.request.name("{consumer}");
    let member = group.members.iter().find(|member| member.id.as_str() == id);
    let member = member.ok_or_else(|| ApiError::NotFound(format!("Consumer {id}")))?;

    let assignments = member.partitions.iter().map(|tp| {
        let tail = format!("{}/partitions/{}", tp.topic.as_str(), tp.partition);
        let fields = json!({
            "consumer_group_id": group.id.as_str(),
            "consumer_id": id,
            "topic_name": tp.topic.as_str(),
            "partition_id": tp.partition,
            "partition": cluster.link(&partitions::path_of(&tp.topic, tp.partition)),
            "lag": cluster.link(&format!("{}/lags/{tail}", group.path())),
        });
        let path = format!("{}/assignments/{tail}", group.path_of(member));
        (tp, cluster.resource("KafkaConsumerAssignment", &path, fields))
    });
    by_partition(call, "KafkaConsumerAssignment", assignments)
}

/// Responds with the item for the topic and partition in the path, or with all if it names none.
pub(super) fn by_partition<'a>(
    call: &Call<'_>,
    kind: &str,
    items: impl Iterator<Item = (&'a TopicPartition, Value)>,
) -> Reply {
    let Some(topic) = call.request.segment("{topic}") else {
        return list(call, kind, items.map(|(_, item)| item));
    };
    let items =
        items.filter(|(tp, _)| tp.topic.as_str() == topic).map(|(tp, item)| (tp.partition.to_string(), item));
    list_or_item(call, kind, (&format!("Topic {topic}, partition"), "{partition}"), items)
}

/// Each broker knows only the groups that it coordinates.
fn list_ids(call: &mut Call<'_>) -> Step<SortedSet<StrBytes>> {
    let brokers = kafka::cluster(call)?.brokers;
    let lists =
        call.ask(|ask| all(brokers.iter().map(|it| ask.consumer_groups(NodeId(it.node_id.0)))).map(Ok))?;

    let mut ids = SortedSet::new();
    for listed in lists {
        ids.extend(listed?);
    }
    Ok(ids)
}

/// Builds the requests that describe a KIP-848 group and a classic one.
fn questions(id: &StrBytes) -> [AdminCall; 2] {
    let (to, ids) = (Recipient::CoordinatorOf(id.clone()), vec![GroupId(id.clone())]);
    [
        raw(to.clone(), ConsumerGroupDescribeRequest::default().with_group_ids(ids.clone())),
        raw(to, DescribeGroupsRequest::default().with_groups(ids)),
    ]
}

impl Group {
    pub fn in_path(call: &mut Call<'_>) -> Step<Group> {
        let id = call.request.name("{group}");
        Ok(Group::find(call, &kafka::text(id)?)?
            .ok_or_else(|| ApiError::NotFound(format!("Consumer group {id}")))?)
    }

    pub fn path(&self) -> String {
        format!("consumer-groups/{}", encode(&self.id))
    }

    pub fn path_of(&self, member: &Member) -> String {
        format!("{}/consumers/{}", self.path(), encode(&member.id))
    }

    fn find(call: &mut Call<'_>, id: &StrBytes) -> Step<Option<Group>> {
        let [as_consumer_group, as_classic_group] = questions(id);
        match call.kafka(&as_consumer_group) {
            Ok(ResponseKind::ConsumerGroupDescribe(mut found)) => {
                if let Some(group) = found.groups.pop().filter(|group| group.error_code == 0) {
                    return Ok(Some(Group::of_consumer_protocol(group)));
                }
            }
            Err(wait @ Stop::Wait(_)) => return Err(wait),
            // Older brokers lack the API.
            _ => {}
        }

        let found = response!(DescribeGroups, call.kafka(&as_classic_group)?).groups.pop();
        let exists = |group: &ClassicGroup| {
            group.error_code != ErrorCode::GroupIdNotFound.code()
                && (group.error_code != 0 || group.group_state.as_str() != "Dead")
                && PROTOCOL_TYPES.contains(&group.protocol_type.as_str())
        };
        let Some(group) = found.filter(exists) else { return Ok(None) };
        ApiError::check(group.error_code, group.error_message.as_ref())?;
        Ok(Some(Group::of_classic_protocol(group)))
    }

    fn of_consumer_protocol(group: ConsumerGroup) -> Group {
        let fields = json!({
            "type": "CONSUMER",
            "state": constant_name(&group.group_state),
            "partition_assignor": group.assignor_name.as_str(),
            "is_simple": false,
            "is_mixed_consumer_group": group.members.iter().any(|member| member.member_type == CLASSIC_MEMBER),
        });
        let members = group.members.into_iter().map(|member| {
            let mut partitions = SortedSet::new();
            for topic in member.assignment.topic_partitions {
                let named = |partition| TopicPartition { topic: topic.topic_name.clone(), partition };
                partitions.extend(topic.partitions.iter().copied().map(named));
            }
            Member {
                id: member.member_id,
                instance_id: member.instance_id,
                client_id: member.client_id,
                partitions,
            }
        });
        Group { id: group.group_id.0, members: members.collect(), fields }
    }

    fn of_classic_protocol(group: ClassicGroup) -> Group {
        let fields = json!({
            "type": "CLASSIC",
            "state": constant_name(&group.group_state),
            "partition_assignor": group.protocol_data.as_str(),
            "is_simple": group.protocol_type.is_empty(),
            "is_mixed_consumer_group": false,
        });
        let members = group.members.into_iter().map(|member| Member {
            partitions: decode_assignment(&member.member_assignment).into_iter().flatten().collect(),
            id: member.member_id,
            instance_id: member.group_instance_id,
            client_id: member.client_id,
        });
        Group { id: group.group_id.0, members: members.collect(), fields }
    }
}
