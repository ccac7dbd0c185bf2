//! An operator's requests about the walk's own topic.

use trial_client::network::CachedTopic;
use trial_metadata::{ConfigResource, MetadataImage, TopicImage};
use trial_node::Rng;
use trial_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use trial_wire::messages::elect_leaders_request::TopicPartitions;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use trial_wire::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, ElectLeadersRequest, IncrementalAlterConfigsRequest,
    ListPartitionReassignmentsRequest,
};
use trial_wire::{ResponseKind, StrBytes, TopicName};

use super::brokers::some_broker;
use super::{STRANGER, Versioned, version};

const MIN_ISR: &str = "min.insync.replicas";
const UNCLEAN: &str = "unclean.leader.election.enable";
const UNCLEAN_ELECTION: i8 = 1;
/// The walk gives up on a cluster that does not come back.
const CLEANUP_REQUESTS_MAX: u32 = 30;

fn name_or_unknown(topic: &TopicImage, rng: &mut Rng) -> TopicName {
    if rng.chance(1, 16) { TopicName(StrBytes::from_static_str("no such topic")) } else { topic.name.clone() }
}

pub(super) fn reassign(image: &MetadataImage, topic: &TopicImage, index: i32, rng: &mut Rng) -> Versioned {
    let mut brokers = Vec::from_iter(image.brokers().keys().map(|id| BrokerId(id.0)));
    let count = rng.between(1, brokers.len().min(3) as u64);
    let target = (0..count).map(|_| brokers.swap_remove(rng.below(brokers.len() as u64) as usize));
    let mut target = Vec::from_iter(target);
    match rng.below(24) {
        0 => target.clear(),
        1 => target.push(target[0]),
        2 => target.push(STRANGER.into()),
        _ => {}
    }

    let is_moving = topic.partitions.get(&index).is_some_and(|it| it.is_reassigning());
    let cancels = rng.chance(if is_moving { 5 } else { 1 }, 12);
    let partition = ReassignablePartition::default()
        .with_partition_index(if rng.chance(1, 24) { -1 } else { index })
        .with_replicas((!cancels).then_some(target));
    let partitions = vec![partition; if rng.chance(1, 12) { 2 } else { 1 }];

    let version = version(rng, 0, 1);
    let topic =
        ReassignableTopic::default().with_name(name_or_unknown(topic, rng)).with_partitions(partitions);
    let request = AlterPartitionReassignmentsRequest::default()
        .with_allow_replication_factor_change(version == 0 || rng.chance(1, 2))
        .with_topics(vec![topic]);
    (version, request.into())
}

pub(super) fn list_reassignments(topic: &TopicImage, rng: &mut Rng) -> Versioned {
    let asked = ListPartitionReassignmentsTopics::default()
        .with_name(name_or_unknown(topic, rng))
        .with_partition_indexes(topic.partitions.keys().copied().chain([-1]).collect());
    let topics = rng.chance(1, 2).then(|| vec![asked]);
    (0, ListPartitionReassignmentsRequest::default().with_topics(topics).into())
}

pub(super) fn elect(topic: &TopicImage, index: i32, rng: &mut Rng) -> Versioned {
    let version = version(rng, 0, 2);
    let election = if version == 0 { 0 } else { *rng.pick(&[0, 0, 1, 1, 1, 2]) };
    let partitions = match rng.chance(1, 2) {
        true => topic.partitions.keys().copied().chain([-1]).collect(),
        false => vec![index],
    };
    (version, election_of(name_or_unknown(topic, rng), partitions, election).into())
}

fn election_of(topic: TopicName, partitions: Vec<i32>, election: i8) -> ElectLeadersRequest {
    let topic = TopicPartitions::default().with_topic(topic).with_partitions(partitions);
    ElectLeadersRequest::default().with_election_type(election).with_topic_partitions(Some(vec![topic]))
}

/// Changes a config that bears on elections. Those of brokers are only validated.
pub(super) fn alter_config(image: &MetadataImage, topic: &TopicImage, rng: &mut Rng) -> Versioned {
    let resource = match rng.below(6) {
        0 => ConfigResource::BrokerDefault,
        1 => ConfigResource::Broker(some_broker(image, rng).broker_id),
        _ => ConfigResource::Topic(topic.name.clone()),
    };
    let (name, value) = match rng.chance(1, 2) {
        true => (MIN_ISR, *rng.pick(&[None, Some("1"), Some("2"), Some("3")])),
        false => (UNCLEAN, *rng.pick(&[None, Some("true"), Some("true"), Some("false")])),
    };

    let is_own = matches!(resource, ConfigResource::Topic(_));
    (version(rng, 0, 1), config_change(&resource, name, value).with_validate_only(!is_own).into())
}

fn config_change(
    resource: &ConfigResource,
    name: &'static str,
    value: Option<&'static str>,
) -> IncrementalAlterConfigsRequest {
    let entry = AlterableConfig::default()
        .with_name(StrBytes::from_static_str(name))
        .with_config_operation(value.is_none().into())
        .with_value(value.map(StrBytes::from_static_str));
    let (kind, name) = resource.to_wire();
    let resource = AlterConfigsResource::default().with_resource_type(kind).with_resource_name(name);
    IncrementalAlterConfigsRequest::default().with_resources(vec![resource.with_configs(vec![entry])])
}

/// Allows unclean elections and holds one, so that no partition is left waiting for a replica that was moved away.
#[derive(Clone, Debug, Default)]
pub(super) struct Cleanup {
    sent: u32,
    is_allowed: bool,
    is_held: bool,
}

impl Cleanup {
    pub fn next(&mut self, topic: &CachedTopic) -> Option<Versioned> {
        self.sent += 1;
        let name = topic.name.clone();
        if self.is_held || self.sent > CLEANUP_REQUESTS_MAX {
            None
        } else if self.is_allowed {
            let partitions = (0..topic.partitions.len() as i32).collect();
            Some((2, election_of(name, partitions, UNCLEAN_ELECTION).into()))
        } else {
            Some((1, config_change(&ConfigResource::Topic(name), UNCLEAN, Some("true")).into()))
        }
    }

    pub fn answered(&mut self, answer: Option<&ResponseKind>) {
        match answer.filter(|_| self.sent > 0) {
            Some(ResponseKind::IncrementalAlterConfigs(it)) => {
                self.is_allowed = it.responses.iter().all(|it| it.error_code == 0);
            }
            Some(ResponseKind::ElectLeaders(it)) => self.is_held = it.error_code == 0,
            _ => {}
        }
    }
}
