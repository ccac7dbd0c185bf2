//! Admin calls and the Kafka requests they map to.

use trial_node::{NodeId, Offset, Span, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use trial_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use trial_wire::messages::create_partitions_request::CreatePartitionsTopic;
use trial_wire::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use trial_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use trial_wire::messages::delete_topics_request::DeleteTopicState;
use trial_wire::messages::describe_configs_request::DescribeConfigsResource;
use trial_wire::messages::elect_leaders_request::TopicPartitions;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, BrokerId, CreatePartitionsRequest,
    CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest, DescribeClusterRequest,
    DescribeConfigsRequest, ElectLeadersRequest, IncrementalAlterConfigsRequest, MetadataRequest,
    UnregisterBrokerRequest,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName, Uuid, message};

use super::reset::{self, OffsetCall};

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    /// The topic name.
    pub name: TopicName,
    /// The partition count, at least 1; −1 uses the broker's `num.partitions`.
    pub partitions: i32,
    /// The replication factor, at least 1; −1 uses the broker's `default.replication.factor`.
    pub replication_factor: i16,
    /// The replicas of each partition, preferred leader first. If empty, the controller assigns them.
    pub assignments: Vec<Vec<NodeId>>,
    /// Topic configs, as Kafka names them.
    pub configs: SortedMap<String, String>,
}

/// A resource whose configs can be described or altered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigTarget {
    /// A topic.
    Topic(TopicName),
    /// A broker, by id. The empty name selects the cluster-wide default.
    Broker(StrBytes),
    /// A group, by id.
    Group(StrBytes),
}

impl ConfigTarget {
    /// Returns the resource type and name as sent on the wire.
    fn parts(&self) -> (i8, StrBytes) {
        match self {
            ConfigTarget::Topic(name) => (2, name.0.clone()),
            ConfigTarget::Broker(id) => (4, id.clone()),
            ConfigTarget::Group(id) => (32, id.clone()),
        }
    }
}

/// A change to a single config (KIP-339).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterConfig {
    /// The config's name.
    pub name: StrBytes,
    /// The new value; `None` restores the default.
    pub value: Option<StrBytes>,
}

/// A change to a client quota (KIP-546).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterQuota {
    /// The client id; `None` selects the default quota.
    pub client_id: Option<StrBytes>,
    /// The quota key, such as `producer_byte_rate`.
    pub key: StrBytes,
    /// The limit per second; `None` removes the quota.
    pub value: Option<u32>,
}

/// The type of a leader election (KIP-460).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionType {
    /// Elects the first replica if it is in sync.
    Preferred,
    /// Elects any live replica if the partition has no leader.
    Unclean,
}

/// An admin operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminCall {
    /// CreateTopics.
    CreateTopics(Vec<NewTopic>),
    /// DeleteTopics.
    DeleteTopics(Vec<TopicName>),
    /// DeleteTopics, by topic id.
    DeleteTopicIds(Vec<Uuid>),
    /// CreatePartitions: each topic with its new total partition count.
    CreatePartitions(Vec<(TopicName, i32)>),
    /// DescribeConfigs: lists all configs of each resource.
    DescribeConfigs(Vec<ConfigTarget>),
    /// IncrementalAlterConfigs.
    AlterConfigs(Vec<(ConfigTarget, Vec<AlterConfig>)>),
    /// AlterClientQuotas.
    AlterQuotas(Vec<AlterQuota>),
    /// ElectLeaders; `None` means all partitions.
    ElectLeaders(ElectionType, Option<Vec<TopicPartition>>),
    /// AlterPartitionReassignments (KIP-455): the target replicas of each partition, preferred leader first.
    /// `None` cancels a reassignment in progress.
    Reassign(Vec<(TopicPartition, Option<Vec<NodeId>>)>),
    /// DeleteRecords (KIP-107): deletes the records before an offset; −1 stands for the high watermark.
    DeleteRecords(TopicPartition, Offset),
    /// UnregisterBroker.
    UnregisterBroker(NodeId),
    /// DescribeCluster.
    DescribeCluster,
    /// Metadata for all topics, as the given broker or any broker has it.
    ListTopics(Option<NodeId>),
    /// A call that reads or moves offsets.
    Offsets(OffsetCall),
    /// A request that the caller has built.
    Raw(Box<RawCall>),
}

/// A request for an API, or with options, that no other [`AdminCall`] has.
#[derive(Clone, Debug, PartialEq)]
pub struct RawCall {
    /// The broker that gets it.
    pub to: Recipient,
    /// The message, in the shape of the newest version.
    pub request: RequestKind,
}

// Only the requests for quotas have floats, and those have a call of their own.
impl Eq for RawCall {}

/// The broker that gets a [`RawCall`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Recipient {
    /// The least loaded one. It forwards what only a controller can do.
    AnyBroker,
    /// The one with this id.
    Broker(NodeId),
    /// A partition's leader.
    LeaderOf(TopicPartition),
    /// A group's coordinator.
    CoordinatorOf(StrBytes),
}

/// The broker that Kafka's client sends a call to.
pub(super) enum Destination<'a> {
    Controller,
    LeaderOf(&'a TopicPartition),
    CoordinatorOf(&'a StrBytes),
    Broker(NodeId),
    AnyBroker,
}

impl AdminCall {
    /// Returns the API this call uses.
    pub fn api(&self) -> ApiKey {
        match self {
            AdminCall::CreateTopics(_) => ApiKey::CreateTopics,
            AdminCall::DeleteTopics(_) | AdminCall::DeleteTopicIds(_) => ApiKey::DeleteTopics,
            AdminCall::CreatePartitions(_) => ApiKey::CreatePartitions,
            AdminCall::DescribeConfigs(_) => ApiKey::DescribeConfigs,
            AdminCall::AlterConfigs(_) => ApiKey::IncrementalAlterConfigs,
            AdminCall::AlterQuotas(_) => ApiKey::AlterClientQuotas,
            AdminCall::ElectLeaders(..) => ApiKey::ElectLeaders,
            AdminCall::Reassign(_) => ApiKey::AlterPartitionReassignments,
            AdminCall::DeleteRecords(..) => ApiKey::DeleteRecords,
            AdminCall::UnregisterBroker(_) => ApiKey::UnregisterBroker,
            AdminCall::DescribeCluster => ApiKey::DescribeCluster,
            AdminCall::ListTopics(_) => ApiKey::Metadata,
            AdminCall::Offsets(call) => call.api(),
            AdminCall::Raw(call) => message::request_api(&call.request),
        }
    }

    pub(super) fn destination(&self) -> Destination<'_> {
        match self {
            AdminCall::CreateTopics(_)
            | AdminCall::DeleteTopics(_)
            | AdminCall::DeleteTopicIds(_)
            | AdminCall::CreatePartitions(_)
            | AdminCall::ElectLeaders(..)
            | AdminCall::Reassign(_) => Destination::Controller,
            AdminCall::DeleteRecords(tp, _) => Destination::LeaderOf(tp),
            AdminCall::DescribeConfigs(_)
            | AdminCall::AlterConfigs(_)
            | AdminCall::AlterQuotas(_)
            | AdminCall::UnregisterBroker(_)
            | AdminCall::DescribeCluster => Destination::AnyBroker,
            AdminCall::ListTopics(broker) => broker.map_or(Destination::AnyBroker, Destination::Broker),
            AdminCall::Offsets(call) => call.destination(),
            AdminCall::Raw(call) => match &call.to {
                Recipient::AnyBroker => Destination::AnyBroker,
                Recipient::Broker(node) => Destination::Broker(*node),
                Recipient::LeaderOf(tp) => Destination::LeaderOf(tp),
                Recipient::CoordinatorOf(group) => Destination::CoordinatorOf(group),
            },
        }
    }

    /// Builds the request, giving the broker `timeout` to complete it.
    pub(super) fn request(&self, timeout: Span) -> RequestKind {
        let timeout_ms = timeout.as_millis() as i32;

        match self {
            AdminCall::CreateTopics(topics) => RequestKind::CreateTopics(
                CreateTopicsRequest::default()
                    .with_topics(topics.iter().map(creatable).collect())
                    .with_timeout_ms(timeout_ms),
            ),
            AdminCall::DeleteTopics(names) => {
                let topics =
                    names.iter().map(|name| DeleteTopicState::default().with_name(Some(name.clone())));
                RequestKind::DeleteTopics(
                    DeleteTopicsRequest::default().with_topics(topics.collect()).with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::DeleteTopicIds(ids) => {
                let topics =
                    ids.iter().map(|id| DeleteTopicState::default().with_name(None).with_topic_id(*id));
                RequestKind::DeleteTopics(
                    DeleteTopicsRequest::default().with_topics(topics.collect()).with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::CreatePartitions(topics) => {
                let topics = topics.iter().map(|(name, count)| {
                    CreatePartitionsTopic::default()
                        .with_name(name.clone())
                        .with_count(*count)
                        .with_assignments(None)
                });
                RequestKind::CreatePartitions(
                    CreatePartitionsRequest::default()
                        .with_topics(topics.collect())
                        .with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::DescribeConfigs(resources) => {
                let resources = resources.iter().map(|resource| {
                    let (kind, name) = resource.parts();
                    DescribeConfigsResource::default()
                        .with_resource_type(kind)
                        .with_resource_name(name)
                        .with_configuration_keys(None)
                });
                RequestKind::DescribeConfigs(
                    DescribeConfigsRequest::default().with_resources(resources.collect()),
                )
            }
            AdminCall::AlterConfigs(resources) => {
                let resources = resources.iter().map(|(resource, changes)| {
                    let (kind, name) = resource.parts();
                    AlterConfigsResource::default()
                        .with_resource_type(kind)
                        .with_resource_name(name)
                        .with_configs(changes.iter().map(alterable).collect())
                });
                RequestKind::IncrementalAlterConfigs(
                    IncrementalAlterConfigsRequest::default().with_resources(resources.collect()),
                )
            }
            AdminCall::AlterQuotas(quotas) => RequestKind::AlterClientQuotas(
                AlterClientQuotasRequest::default().with_entries(quota_entries(quotas)),
            ),
            AdminCall::ElectLeaders(election, partitions) => {
                let election = match election {
                    ElectionType::Preferred => 0,
                    ElectionType::Unclean => 1,
                };
                let topics = partitions.as_ref().map(|partitions| {
                    let mut topics: SortedMap<TopicName, Vec<i32>> = SortedMap::new();
                    for tp in partitions {
                        topics.entry(tp.topic.clone()).or_default().push(tp.partition);
                    }
                    let named = |(topic, partitions)| {
                        TopicPartitions::default().with_topic(topic).with_partitions(partitions)
                    };
                    topics.into_iter().map(named).collect()
                });
                RequestKind::ElectLeaders(
                    ElectLeadersRequest::default()
                        .with_election_type(election)
                        .with_topic_partitions(topics)
                        .with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::Reassign(partitions) => {
                let mut topics: SortedMap<TopicName, Vec<ReassignablePartition>> = SortedMap::new();
                for (tp, replicas) in partitions {
                    let partition = ReassignablePartition::default()
                        .with_partition_index(tp.partition)
                        .with_replicas(replicas.as_deref().map(broker_ids));
                    topics.entry(tp.topic.clone()).or_default().push(partition);
                }
                let topics = topics.into_iter().map(|(name, partitions)| {
                    ReassignableTopic::default().with_name(name).with_partitions(partitions)
                });
                RequestKind::AlterPartitionReassignments(
                    AlterPartitionReassignmentsRequest::default()
                        .with_topics(topics.collect())
                        .with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::DeleteRecords(tp, before) => {
                let partition = DeleteRecordsPartition::default()
                    .with_partition_index(tp.partition)
                    .with_offset(before.0);
                let topic = DeleteRecordsTopic::default()
                    .with_name(tp.topic.clone())
                    .with_partitions(vec![partition]);
                RequestKind::DeleteRecords(
                    DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(timeout_ms),
                )
            }
            AdminCall::UnregisterBroker(node) => RequestKind::UnregisterBroker(
                UnregisterBrokerRequest::default().with_broker_id(BrokerId(node.0)),
            ),
            AdminCall::DescribeCluster => RequestKind::DescribeCluster(DescribeClusterRequest::default()),
            AdminCall::ListTopics(_) => MetadataRequest::default().with_topics(None).into(),
            AdminCall::Offsets(call) => call.request(),
            AdminCall::Raw(call) => call.request.clone(),
        }
    }
}

fn creatable(topic: &NewTopic) -> CreatableTopic {
    let configs = topic.configs.iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_string(name.clone()))
            .with_value(Some(StrBytes::from_string(value.clone())))
    });
    let assignments = topic.assignments.iter().zip(0..).map(|(replicas, index)| {
        CreatableReplicaAssignment::default()
            .with_partition_index(index)
            .with_broker_ids(broker_ids(replicas))
    });
    // An explicit assignment requires both counts to be -1.
    let counted = |count| if topic.assignments.is_empty() { count } else { -1 };
    CreatableTopic::default()
        .with_name(topic.name.clone())
        .with_num_partitions(counted(topic.partitions))
        .with_replication_factor(counted(i32::from(topic.replication_factor)) as i16)
        .with_assignments(assignments.collect())
        .with_configs(configs.collect())
}

/// Groups quota changes into one entry per client id.
fn quota_entries(quotas: &[AlterQuota]) -> Vec<EntryData> {
    let mut by_client: SortedMap<Option<&StrBytes>, Vec<OpData>> = SortedMap::new();
    for quota in quotas {
        let op = OpData::default()
            .with_key(quota.key.clone())
            .with_value(f64::from(quota.value.unwrap_or(0)))
            .with_remove(quota.value.is_none());
        by_client.entry(quota.client_id.as_ref()).or_default().push(op);
    }
    let entries = by_client.into_iter().map(|(client_id, ops)| {
        let part = EntityData::default()
            .with_entity_type(StrBytes::from_static_str("client-id"))
            .with_entity_name(client_id.cloned());
        EntryData::default().with_entity(vec![part]).with_ops(ops)
    });
    entries.collect()
}

fn broker_ids(nodes: &[NodeId]) -> Vec<BrokerId> {
    nodes.iter().map(|node| BrokerId(node.0)).collect()
}

fn alterable(change: &AlterConfig) -> AlterableConfig {
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    let operation = if change.value.is_some() { SET } else { DELETE };
    AlterableConfig::default()
        .with_name(change.name.clone())
        .with_config_operation(operation)
        .with_value(change.value.clone())
}

/// Returns true if the response reports a transient error, such as a controller that is down or has moved.
pub(super) fn must_retry(response: &ResponseKind) -> bool {
    let away = |code: i16| {
        ErrorCode::try_from_code(code).is_some_and(|error| {
            matches!(
                error,
                ErrorCode::NotController
                    | ErrorCode::BrokerNotAvailable
                    | ErrorCode::RequestTimedOut
                    | ErrorCode::NetworkException
                    | ErrorCode::ThrottlingQuotaExceeded
            )
        })
    };

    let is_retriable = |code: i16| ErrorCode::try_from_code(code).is_some_and(|error| error.is_retriable());

    match response {
        ResponseKind::CreateTopics(r) => r.topics.iter().any(|topic| away(topic.error_code)),
        ResponseKind::DeleteTopics(r) => r.responses.iter().any(|topic| away(topic.error_code)),
        ResponseKind::CreatePartitions(r) => r.results.iter().any(|topic| away(topic.error_code)),
        ResponseKind::DescribeConfigs(r) => r.results.iter().any(|resource| away(resource.error_code)),
        ResponseKind::IncrementalAlterConfigs(r) => {
            r.responses.iter().any(|resource| away(resource.error_code))
        }
        ResponseKind::AlterClientQuotas(r) => r.entries.iter().any(|entry| away(entry.error_code)),
        ResponseKind::ElectLeaders(r) => away(r.error_code),
        ResponseKind::AlterPartitionReassignments(r) => away(r.error_code),
        ResponseKind::DeleteRecords(r) => {
            let partitions = r.topics.iter().flat_map(|topic| &topic.partitions);
            partitions
                .filter_map(|p| ErrorCode::try_from_code(p.error_code))
                .any(|error| error.is_retriable())
        }
        ResponseKind::UnregisterBroker(r) => away(r.error_code),
        ResponseKind::DescribeCluster(r) => away(r.error_code),
        ResponseKind::CreateAcls(r) => r.results.iter().any(|acl| away(acl.error_code)),
        ResponseKind::DeleteAcls(r) => r.filter_results.iter().any(|filter| away(filter.error_code)),
        ResponseKind::ListPartitionReassignments(r) => away(r.error_code),
        ResponseKind::ListGroups(r) => is_retriable(r.error_code),
        ResponseKind::DescribeGroups(r) => r.groups.iter().any(|group| is_retriable(group.error_code)),
        ResponseKind::ConsumerGroupDescribe(r) => r.groups.iter().any(|group| is_retriable(group.error_code)),
        other => reset::error(other).is_some_and(|error| error.is_retriable()),
    }
}
