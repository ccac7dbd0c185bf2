//! Puts the responses of all group APIs into one form, in which they can be merged and compared.

use bytes::Bytes;
use trial_node::TopicIdPartition;
use trial_sorted::SortedSet;
use trial_wire::messages::{
    ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatResponse, DescribeGroupsResponse, JoinGroupResponse,
    OffsetFetchResponse, consumer_group_describe_response,
};
use trial_wire::{ErrorCode, ResponseKind, StrBytes, Uuid};

pub(super) type Partitions = SortedSet<TopicIdPartition>;

/// One statement of a response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Item {
    pub subject: Subject,
    pub error: i16,
    pub values: Vec<(&'static str, Value)>,
}

/// A group id is empty where the API has room for only one group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Request,
    Group(StrBytes),
    Member { group: StrBytes, id: StrBytes },
    Partition { group: StrBytes, topic: StrBytes, index: i32 },
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Value {
    Number(i64),
    /// Null counts as empty.
    Text(StrBytes),
    Bytes(Bytes),
    Names(Vec<StrBytes>),
    Partitions(Option<Partitions>),
}

impl Subject {
    pub fn member(group: &StrBytes, id: &StrBytes) -> Subject {
        Subject::Member { group: group.clone(), id: id.clone() }
    }

    pub fn partition(group: &StrBytes, topic: &StrBytes, index: i32) -> Subject {
        Subject::Partition { group: group.clone(), topic: topic.clone(), index }
    }

    pub fn ok(self) -> Item {
        self.coded(0)
    }

    pub fn result(self, error: Option<ErrorCode>) -> Item {
        self.coded(error.map_or(0, |error| error.code()))
    }

    pub fn coded(self, error: i16) -> Item {
        Item { subject: self, error, values: Vec::new() }
    }
}

impl Item {
    pub fn number(self, name: &'static str, number: impl Into<i64>) -> Item {
        self.with(name, Value::Number(number.into()))
    }

    pub fn text<'a>(self, name: &'static str, text: impl Into<Option<&'a StrBytes>>) -> Item {
        self.with(name, Value::Text(text.into().cloned().unwrap_or_default()))
    }

    pub fn word(self, name: &'static str, word: &'static str) -> Item {
        self.with(name, Value::Text(StrBytes::from_static_str(word)))
    }

    pub fn bytes(self, name: &'static str, bytes: &Bytes) -> Item {
        self.with(name, Value::Bytes(bytes.clone()))
    }

    pub fn with(mut self, name: &'static str, value: Value) -> Item {
        self.values.push((name, value));
        self
    }
}

/// The answer that refuses a whole request.
pub(super) fn refusal(error: ErrorCode) -> Vec<Item> {
    vec![Subject::Request.result(Some(error))]
}

/// The answer that gives a joining member its id (KIP-394).
pub(super) fn id_required(has_id: bool) -> Vec<Item> {
    vec![Subject::Request.result(Some(ErrorCode::MemberIdRequired)).number("has member id", has_id)]
}

/// Reads a response, except for its error messages. Returns nothing for those of other APIs.
pub(super) fn items(response: &ResponseKind, version: i16) -> Vec<Item> {
    let none = &StrBytes::new();
    let mut items = Vec::new();

    macro_rules! partitions {
        ($topics:expr) => {
            for topic in $topics {
                items.extend(topic.partitions.iter().map(|it| {
                    Subject::partition(none, &topic.name, it.partition_index).coded(it.error_code)
                }));
            }
        };
    }

    match response {
        ResponseKind::JoinGroup(it) => return joined(it),
        ResponseKind::SyncGroup(it) if it.error_code != 0 => {
            items.push(Subject::Request.coded(it.error_code))
        }
        ResponseKind::SyncGroup(it) => {
            let synced =
                Subject::Request.ok().text("type", &it.protocol_type).text("protocol", &it.protocol_name);
            items.push(synced.bytes("assignment", &it.assignment));
        }
        ResponseKind::Heartbeat(it) => items.push(Subject::Request.coded(it.error_code)),
        ResponseKind::LeaveGroup(it) => {
            items.push(Subject::Request.coded(it.error_code));
            for member in &it.members {
                let left = Subject::member(none, &member.member_id).coded(member.error_code);
                items.push(left.text("instance", &member.group_instance_id));
            }
        }
        ResponseKind::ConsumerGroupHeartbeat(it) => items.push(heartbeat(it)),
        ResponseKind::OffsetCommit(it) => partitions!(&it.topics),
        ResponseKind::TxnOffsetCommit(it) => partitions!(&it.topics),
        ResponseKind::OffsetDelete(it) => {
            items.push(Subject::Request.coded(it.error_code));
            partitions!(&it.topics);
        }
        ResponseKind::OffsetFetch(it) => return fetched(it, version),
        ResponseKind::DescribeGroups(it) => return described(it),
        ResponseKind::ConsumerGroupDescribe(it) => return described_consumers(it),
        ResponseKind::ListGroups(it) if it.error_code != 0 => {
            items.push(Subject::Request.coded(it.error_code))
        }
        ResponseKind::ListGroups(it) => items.extend(it.groups.iter().map(|group| {
            let listed = Subject::Group(group.group_id.0.clone()).ok().text("state", &group.group_state);
            listed.text("kind", &group.group_type).text("type", &group.protocol_type)
        })),
        ResponseKind::DeleteGroups(it) => {
            items.extend(
                it.results.iter().map(|it| Subject::Group(it.group_id.0.clone()).coded(it.error_code)),
            );
        }
        _ => {}
    }
    items
}

fn joined(response: &JoinGroupResponse) -> Vec<Item> {
    if response.error_code == ErrorCode::MemberIdRequired.code() {
        return id_required(!response.member_id.is_empty());
    }
    if response.error_code != 0 {
        return vec![Subject::Request.coded(response.error_code)];
    }

    let head = Subject::Request
        .ok()
        .text("member", &response.member_id)
        .number("generation", response.generation_id)
        .text("type", &response.protocol_type)
        .text("protocol", &response.protocol_name)
        .text("leader", &response.leader)
        .number("skips assignment", response.skip_assignment);
    let members = response.members.iter().map(|member| {
        let item = Subject::member(&StrBytes::new(), &member.member_id).ok();
        item.text("instance", &member.group_instance_id).bytes("metadata", &member.metadata)
    });
    members.chain([head]).collect()
}

fn heartbeat(response: &ConsumerGroupHeartbeatResponse) -> Item {
    if response.error_code != 0 {
        return Subject::Request.coded(response.error_code);
    }
    let assignment = response.assignment.as_ref().map(|assignment| {
        assignment
            .topic_partitions
            .iter()
            .flat_map(|topic| each_of(topic.topic_id, &topic.partitions))
            .collect()
    });
    Subject::Request
        .ok()
        .text("member", &response.member_id)
        .number("epoch", response.member_epoch)
        .number("interval", response.heartbeat_interval_ms)
        .with("assignment", Value::Partitions(assignment))
}

fn fetched(response: &OffsetFetchResponse, version: i16) -> Vec<Item> {
    let mut items = Vec::new();

    macro_rules! group {
        ($id:expr, $group:expr) => {
            items.push(Subject::Group($id.clone()).coded($group.error_code));
            for topic in $group.topics.iter().filter(|_| $group.error_code == 0) {
                items.extend(topic.partitions.iter().map(|it| {
                    Subject::partition($id, &topic.name, it.partition_index)
                        .coded(it.error_code)
                        .number("offset", it.committed_offset)
                        .number("leader epoch", it.committed_leader_epoch)
                        .text("metadata", &it.metadata)
                }));
            }
        };
    }

    if version < 8 || response.error_code != 0 {
        group!(&StrBytes::new(), response);
    }
    for group in &response.groups {
        group!(&group.group_id.0, group);
    }
    items
}

fn described(response: &DescribeGroupsResponse) -> Vec<Item> {
    let mut items = Vec::new();
    for group in &response.groups {
        let head = Subject::Group(group.group_id.0.clone()).coded(group.error_code);
        if group.error_code != 0 {
            items.push(head);
            continue;
        }

        let head = head.text("state", &group.group_state).text("type", &group.protocol_type);
        items.push(head.text("protocol", &group.protocol_data));
        items.extend(group.members.iter().map(|member| {
            Subject::member(&group.group_id, &member.member_id)
                .ok()
                .text("instance", &member.group_instance_id)
                .text("client", &member.client_id)
                .bytes("metadata", &member.member_metadata)
                .bytes("assignment", &member.member_assignment)
        }));
    }
    items
}

fn described_consumers(response: &ConsumerGroupDescribeResponse) -> Vec<Item> {
    let partitions = |assignment: &consumer_group_describe_response::Assignment| {
        let topics = assignment.topic_partitions.iter();
        Value::Partitions(Some(topics.flat_map(|topic| each_of(topic.topic_id, &topic.partitions)).collect()))
    };

    let mut items = Vec::new();
    for group in &response.groups {
        let head = Subject::Group(group.group_id.0.clone()).coded(group.error_code);
        if group.error_code != 0 {
            items.push(head);
            continue;
        }

        let head = head.text("state", &group.group_state).number("epoch", group.group_epoch);
        items
            .push(head.number("target epoch", group.assignment_epoch).text("assignor", &group.assignor_name));
        items.extend(group.members.iter().map(|member| {
            let names = member.subscribed_topic_names.iter().map(|name| name.0.clone());
            Subject::member(&group.group_id, &member.member_id)
                .ok()
                .text("instance", &member.instance_id)
                .text("rack", &member.rack_id)
                .text("client", &member.client_id)
                .number("epoch", member.member_epoch)
                .with("topics", Value::Names(names.collect()))
                .text("regex", &member.subscribed_topic_regex)
                .with("assignment", partitions(&member.assignment))
                .with("target", partitions(&member.target_assignment))
                .number("type", member.member_type)
        }));
    }
    items
}

pub(super) fn each_of(topic_id: Uuid, indexes: &[i32]) -> impl Iterator<Item = TopicIdPartition> {
    indexes.iter().map(move |&partition| TopicIdPartition { topic_id, partition })
}
