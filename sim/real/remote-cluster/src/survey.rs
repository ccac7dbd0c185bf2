//! Reads the layout and settings of an external cluster. Reads no records and changes nothing.

use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_wire::messages::describe_configs_request::DescribeConfigsResource;
use trial_wire::messages::describe_configs_response::DescribeConfigsResult;
use trial_wire::messages::describe_quorum_request::{PartitionData, TopicData};
use trial_wire::messages::{
    ConsumerGroupDescribeRequest, DescribeClientQuotasRequest, DescribeConfigsRequest, DescribeGroupsRequest,
    DescribeQuorumRequest, GroupId, ListGroupsRequest, MetadataRequest,
};
use trial_wire::{ApiKey, StrBytes, TopicName};

use crate::admin::{ClusterAdmin, ClusterInfo};
use crate::configs::TOPIC;
use crate::connections::{Connections, answer, text};
use crate::error::ClusterError;

/// The DescribeConfigs resource type for brokers.
const BROKER: i8 = 4;
/// The `config_source` of a topic's own override.
const TOPIC_SOURCE: i8 = 1;
/// The `config_source` of a value that nobody set.
const DEFAULT_SOURCE: i8 = 5;
/// Topics per DescribeConfigs request.
const TOPICS_PER_REQUEST: usize = 200;

type Configs = SortedMap<String, String>;

/// The layout and settings of a cluster.
#[derive(Debug)]
pub struct Survey {
    /// Brokers, racks and topics.
    pub info: ClusterInfo,
    /// The replicas of each topic's partitions, preferred leader first.
    pub assignments: SortedMap<String, Vec<Vec<i32>>>,
    /// The configs that are set on each broker, statically or dynamically. Brokers withhold passwords.
    pub broker_configs: SortedMap<i32, Configs>,
    /// Each topic's own overrides.
    pub topic_configs: SortedMap<String, Configs>,
    /// The node ids of the KRaft voters. Empty if the cluster uses ZooKeeper or does not tell.
    pub voters: Vec<i32>,
    /// The finalized feature levels.
    pub features: SortedMap<String, i16>,
    /// The client quotas.
    pub quotas: Vec<QuotaInfo>,
    /// The consumer groups, sorted by id.
    pub groups: Vec<GroupInfo>,
    /// The requests that failed, mostly for lack of permission. Their parts of the survey are empty.
    pub unread: Vec<ClusterError>,
}

/// The quotas of one entity.
#[derive(Clone, Debug, PartialEq)]
pub struct QuotaInfo {
    /// The entity's name by type (`client-id`, `user`, `ip`). `None` stands for the default.
    pub entity: SortedMap<String, Option<String>>,
    /// The limits, by Kafka name.
    pub limits: SortedMap<String, f64>,
}

/// A consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupInfo {
    /// `group.id`.
    pub id: String,
    /// The current number of members.
    pub members: u32,
    /// True if the group uses `group.protocol=consumer` (KIP-848).
    pub consumer_protocol: bool,
    /// The topics that its members subscribe to or, without members, that it has offsets for.
    pub topics: SortedSet<String>,
}

impl ClusterAdmin {
    /// Reads as much about the cluster as this client may see.
    pub fn survey(&mut self) -> Survey {
        let info = self.info().clone();
        let runtime = &self.runtime;
        let cluster = &mut self.connections;
        let mut unread = Vec::new();

        let mut groups = or_empty(runtime.block_on(cluster.consumer_groups()), &mut unread);
        let mut survey = Survey {
            assignments: or_empty(runtime.block_on(cluster.assignments()), &mut unread),
            broker_configs: or_empty(runtime.block_on(cluster.broker_configs()), &mut unread),
            topic_configs: or_empty(runtime.block_on(cluster.overrides(&info, &mut unread)), &mut unread),
            voters: or_empty(runtime.block_on(cluster.voters()), &mut unread),
            features: cluster.features(),
            quotas: or_empty(runtime.block_on(cluster.quotas()), &mut unread),
            groups: Vec::new(),
            info,
            unread,
        };

        for group in groups.iter_mut().filter(|group| group.topics.is_empty()) {
            let offsets = or_empty(self.committed_offsets(&group.id), &mut survey.unread);
            group.topics = offsets.keys().map(|tp| tp.topic.to_string()).collect();
        }
        Survey { groups, ..survey }
    }
}

fn or_empty<T: Default>(part: Result<T, ClusterError>, unread: &mut Vec<ClusterError>) -> T {
    part.map_err(|error| unread.push(error)).unwrap_or_default()
}

impl Connections {
    pub(super) fn accepted(&self, what: &str, code: i16) -> Result<(), ClusterError> {
        if code == 0 { Ok(()) } else { Err(self.refused(what.to_owned(), code, None)) }
    }

    async fn assignments(&mut self) -> Result<SortedMap<String, Vec<Vec<i32>>>, ClusterError> {
        let request = MetadataRequest::default().with_topics(None).into();
        let answer = answer!(self.ask(self.controller, "list replicas", &request).await?, Metadata);
        let topics = answer.topics.into_iter().map(|topic| {
            let mut sorted = topic.partitions.to_vec();
            sorted.stable_sort_by_key(|partition| partition.partition_index);
            let replicas = sorted.iter().map(|p| p.replica_nodes.iter().map(|id| id.0).collect());
            (text(topic.name.as_deref()), replicas.collect())
        });
        Ok(topics.collect())
    }

    async fn broker_configs(&mut self) -> Result<SortedMap<i32, Configs>, ClusterError> {
        let what = "describe the brokers' configs";
        let mut configs = SortedMap::new();
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let resources = vec![resource(BROKER, &broker.to_string())];
            let request = DescribeConfigsRequest::default().with_resources(resources).into();
            for result in answer!(self.ask(broker, what, &request).await?, DescribeConfigs).results {
                self.accepted(what, result.error_code)?;
                configs.insert(broker, values(&result, |source| source != DEFAULT_SOURCE));
            }
        }
        Ok(configs)
    }

    /// Reads one config of one broker, even if it has its default value.
    pub(super) async fn broker_config(
        &mut self,
        broker: i32,
        name: &str,
    ) -> Result<Option<String>, ClusterError> {
        let resources = vec![resource(BROKER, &broker.to_string())];
        let request = DescribeConfigsRequest::default().with_resources(resources).into();
        let answer =
            answer!(self.ask(broker, "describe a broker's configs", &request).await?, DescribeConfigs);
        Ok(answer.results.iter().find_map(|result| values(result, |_| true).remove(name)))
    }

    /// Reads every topic's overrides. The topics that refuse are reported together in `unread`.
    async fn overrides(
        &mut self,
        info: &ClusterInfo,
        unread: &mut Vec<ClusterError>,
    ) -> Result<SortedMap<String, Configs>, ClusterError> {
        let mut configs = SortedMap::new();
        let mut refusals = Vec::new();
        for topics in info.topics.chunks(TOPICS_PER_REQUEST) {
            let resources = topics.iter().map(|topic| resource(TOPIC, &topic.name)).collect();
            let request = DescribeConfigsRequest::default().with_resources(resources).into();
            let answer = self.ask(self.controller, "describe the topics' configs", &request).await?;
            for result in answer!(answer, DescribeConfigs).results {
                refusals.extend(Some(result.error_code).filter(|code| *code != 0));
                configs
                    .insert(result.resource_name.to_string(), values(&result, |from| from == TOPIC_SOURCE));
            }
        }
        let what = format!("describe the configs of {} of the topics", refusals.len());
        unread.extend(refusals.first().map(|code| self.refused(what, *code, None)));
        Ok(configs)
    }

    async fn voters(&mut self) -> Result<Vec<i32>, ClusterError> {
        if !self.speaks(self.controller, ApiKey::DescribeQuorum) {
            return Ok(Vec::new());
        }
        let what = "describe the controller quorum";
        let log = TopicData::default()
            .with_topic_name(TopicName(StrBytes::from_static_str("__cluster_metadata")))
            .with_partitions(vec![PartitionData::default()]);
        let request = DescribeQuorumRequest::default().with_topics(vec![log]).into();
        let answer = answer!(self.ask(self.controller, what, &request).await?, DescribeQuorum);
        self.accepted(what, answer.error_code)?;
        let log = answer.topics.into_iter().flat_map(|topic| topic.partitions).next().unwrap_or_default();
        self.accepted(what, log.error_code)?;
        Ok(log.current_voters.iter().map(|voter| voter.replica_id.0).collect())
    }

    /// The finalized feature levels. Brokers before 2.7 have none (KIP-584).
    pub(super) fn features(&self) -> SortedMap<String, i16> {
        let features = self.about.finalized_features.iter();
        features.map(|feature| (feature.name.to_string(), feature.max_version_level)).collect()
    }

    async fn quotas(&mut self) -> Result<Vec<QuotaInfo>, ClusterError> {
        let what = "describe the client quotas";
        let request = DescribeClientQuotasRequest::default().into();
        let answer = answer!(self.ask(self.controller, what, &request).await?, DescribeClientQuotas);
        self.accepted(what, answer.error_code)?;
        let quotas = answer.entries.into_iter().flatten().map(|entry| {
            let parts = entry.entity.into_iter();
            let entity =
                parts.map(|part| (part.entity_type.to_string(), part.entity_name.map(|n| n.to_string())));
            let limits = entry.values.iter().map(|limit| (limit.key.to_string(), limit.value));
            QuotaInfo { entity: entity.collect(), limits: limits.collect() }
        });
        Ok(quotas.collect())
    }

    /// Asks each coordinator about its own groups, because FindCoordinator might create `__consumer_offsets`.
    async fn consumer_groups(&mut self) -> Result<Vec<GroupInfo>, ClusterError> {
        let mut groups = SortedMap::new();
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let request = ListGroupsRequest::default().into();
            let listed = answer!(self.ask(broker, "list groups", &request).await?, ListGroups);
            self.accepted("list groups", listed.error_code)?;
            let mut modern = Vec::new();
            let mut classic = Vec::new();
            for group in
                listed.groups.into_iter().filter(|g| matches!(g.protocol_type.as_str(), "consumer" | ""))
            {
                let is_modern = group.group_type.eq_ignore_ascii_case("consumer");
                if is_modern { &mut modern } else { &mut classic }.push(group.group_id);
            }
            let mut described = self.classic_groups(broker, classic).await?;
            if !modern.is_empty() {
                described.extend(self.modern_groups(broker, modern).await?);
            }
            groups.extend(described.into_iter().map(|group| (group.id.clone(), group)));
        }
        Ok(groups.into_values().collect())
    }

    async fn classic_groups(
        &mut self,
        broker: i32,
        ids: Vec<GroupId>,
    ) -> Result<Vec<GroupInfo>, ClusterError> {
        let request = DescribeGroupsRequest::default().with_groups(ids).into();
        let answer = answer!(self.ask(broker, "describe groups", &request).await?, DescribeGroups);
        let groups = answer.groups.iter().map(|group| GroupInfo {
            id: group.group_id.to_string(),
            members: group.members.len() as u32,
            consumer_protocol: false,
            topics: group.members.iter().filter_map(|m| subscribed(&m.member_metadata)).flatten().collect(),
        });
        Ok(groups.collect())
    }

    async fn modern_groups(
        &mut self,
        broker: i32,
        ids: Vec<GroupId>,
    ) -> Result<Vec<GroupInfo>, ClusterError> {
        let request = ConsumerGroupDescribeRequest::default().with_group_ids(ids).into();
        let answer = answer!(self.ask(broker, "describe groups", &request).await?, ConsumerGroupDescribe);
        let groups = answer.groups.iter().map(|group| {
            let topics = group.members.iter().flat_map(|member| &member.subscribed_topic_names);
            GroupInfo {
                id: group.group_id.to_string(),
                members: group.members.len() as u32,
                consumer_protocol: true,
                topics: topics.map(|topic| topic.to_string()).collect(),
            }
        });
        Ok(groups.collect())
    }
}

fn resource(kind: i8, name: &str) -> DescribeConfigsResource {
    DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(StrBytes::from_string(name.to_owned()))
        .with_configuration_keys(None)
}

/// The visible values whose source is `wanted`.
fn values(result: &DescribeConfigsResult, wanted: fn(i8) -> bool) -> Configs {
    let set = result.configs.iter().filter(|config| wanted(config.config_source) && !config.is_sensitive);
    set.filter_map(|config| Some((config.name.to_string(), config.value.as_ref()?.to_string()))).collect()
}

/// Reads the topic names that follow the version in a classic member's subscription.
fn subscribed(subscription: &[u8]) -> Option<Vec<String>> {
    let (count, mut rest) = subscription.get(2..)?.split_first_chunk()?;
    let next = |_| {
        let (length, name);
        (length, rest) = rest.split_first_chunk()?;
        (name, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        String::from_utf8(name.to_vec()).ok()
    };
    (0..i32::from_be_bytes(*count)).map(next).collect()
}
