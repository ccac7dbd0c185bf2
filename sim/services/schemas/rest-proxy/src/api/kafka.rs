//! The questions to Kafka that several handlers share.

use trial_client::admin::{AdminCall, Recipient};
use trial_kit::response;
use trial_kit::wait::{GroupOffsets, Topic, all, metadata_call, raw};
use trial_metadata::check_topic_name;
use trial_node::{NodeId, Span, TopicPartition};
use trial_sorted::Sort;
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::messages::describe_configs_request::DescribeConfigsResource;
use trial_wire::messages::describe_configs_response::DescribeConfigsResourceResult;
use trial_wire::messages::metadata_response::MetadataResponsePartition;
use trial_wire::messages::{DescribeConfigsRequest, MetadataResponse};
use trial_wire::{ErrorCode, StrBytes, TopicName};
use trial_workloads::topic_name;

use crate::http::{ApiError, Request};
use crate::node::{Call, Step};

/// A broker learns of a change a moment after the controller. These are the looks at it, and the pause after each.
const LOOKS: usize = 10;
const LOOK_PAUSE: Span = Span::from_millis(100);

/// Prepares a client's text for a request to Kafka.
pub(super) fn text(text: &str) -> Result<StrBytes, ApiError> {
    match i16::try_from(text.len()) {
        Ok(_) => Ok(StrBytes::from_string(text.to_owned())),
        Err(_) => Err(ApiError::bad(format!("Kafka takes names and values of at most {} bytes", i16::MAX))),
    }
}

pub(super) fn valid_topic(name: &str) -> Result<TopicName, ApiError> {
    check_topic_name(name).map(|()| topic_name(name)).map_err(ApiError::Payload)
}

/// Returns the cluster's id, its controller and its brokers in order.
pub(super) fn cluster(call: &mut Call<'_>) -> Step<MetadataResponse> {
    let mut cluster = response!(Metadata, call.kafka(&metadata_call(&[], false))?);
    cluster.brokers.stable_sort_by_key(|broker| broker.node_id);
    Ok(cluster)
}

/// Checks that a broker is there.
pub(super) fn broker(call: &mut Call<'_>, id: i32) -> Step<NodeId> {
    let is_there = cluster(call)?.brokers.iter().any(|broker| broker.node_id.0 == id);
    Ok(is_there.then_some(NodeId(id)).ok_or_else(|| ApiError::NotFound(format!("Broker {id}")))?)
}

pub(super) fn partition<'t>(
    request: &Request,
    topic: &'t Topic,
    index: i32,
) -> Result<&'t MetadataResponsePartition, ApiError> {
    let found = topic.partitions.iter().find(|partition| partition.partition_index == index);
    found.ok_or_else(|| no_partition(request, &topic.name, index))
}

pub(super) fn no_partition(request: &Request, topic: &str, index: i32) -> ApiError {
    match request.is_v3() {
        true => ApiError::NotFound(format!("Partition {index} of topic {topic}")),
        false => ApiError::PartitionNotFound,
    }
}

fn no_topic(request: &Request) -> ApiError {
    if request.is_v3() {
        ApiError::kafka(ErrorCode::UnknownTopicOrPartition)
    } else {
        ApiError::TopicNotFound
    }
}

/// Lists all topics but Kafka's internal ones, by name.
pub(super) fn topics(call: &mut Call<'_>) -> Step<Vec<Topic>> {
    let mut topics = call.ask(|ask| ask.topics())?.all;
    topics.retain(|topic| !topic.is_internal);
    topics.stable_sort_by(|a, b| a.name.cmp(&b.name));
    Ok(topics)
}

pub(super) fn topic(call: &mut Call<'_>, name: &str) -> Step<Topic> {
    Ok(look_up(call, name, false)?.ok_or_else(|| no_topic(call.request))?)
}

/// Returns a topic, which the brokers may have to create first.
pub(super) fn topic_to_use(call: &mut Call<'_>, name: &str) -> Step<Topic> {
    valid_topic(name)?;
    Ok(topic_once(call, name, true, |_| true)?.ok_or_else(|| no_topic(call.request))?)
}

/// Returns a topic as soon as it `is_ready`, or else as it was at the last look.
pub(super) fn topic_once(
    call: &mut Call<'_>,
    name: &str,
    may_create: bool,
    is_ready: impl Fn(&Topic) -> bool,
) -> Step<Option<Topic>> {
    for _ in 1..LOOKS {
        match look_up(call, name, may_create)? {
            Some(topic) if is_ready(&topic) => return Ok(Some(topic)),
            _ => call.pause(LOOK_PAUSE)?,
        }
    }
    look_up(call, name, may_create)
}

fn look_up(call: &mut Call<'_>, name: &str, may_create: bool) -> Step<Option<Topic>> {
    let Ok(name) = valid_topic(name) else { return Ok(None) };
    call.ask(|ask| ask.topic(&name, may_create))
}

/// Returns the partition that the path names, if it exists.
pub(super) fn partition_in_path(call: &mut Call<'_>) -> Step<TopicPartition> {
    let request = call.request;
    let partition = request.number("{partition}")?.unwrap_or_default();
    let topic = topic(call, request.name("{topic}"))?;
    self::partition(request, &topic, partition)?;
    Ok(TopicPartition { topic: topic.name, partition })
}

/// Returns the offset at each timestamp, or −1 if no record is that new. The partitions must exist.
pub(super) fn list_offsets(
    call: &mut Call<'_>,
    wanted: &[(TopicPartition, i64)],
    read_committed: bool,
) -> Step<Vec<i64>> {
    call.ask(|ask| {
        let lookups =
            wanted.iter().map(|(tp, timestamp)| ask.isolated_offset(tp, *timestamp, read_committed));
        all(lookups.map(|lookup| lookup.map_ok(|offset| offset.0))).map(Result::from_iter)
    })
}

/// Returns the first offset and the high watermark of a partition that exists.
pub(super) fn log_range(call: &mut Call<'_>, partition: &TopicPartition) -> Step<(i64, i64)> {
    let offsets = list_offsets(call, &[EARLIEST, LATEST].map(|end| (partition.clone(), end)), false)?;
    Ok((offsets[0], offsets[1]))
}

pub(super) fn committed(call: &mut Call<'_>, group: &str) -> Step<GroupOffsets> {
    call.ask(|ask| ask.committed(group))
}

/// Something that has configs.
#[derive(Clone, Debug)]
pub(super) enum ConfigOwner {
    Topic(TopicName),
    Broker(NodeId),
    /// The defaults of all brokers.
    Cluster,
}

impl ConfigOwner {
    /// Returns the resource type and name that Kafka has for it.
    pub fn resource(&self) -> (i8, StrBytes) {
        match self {
            ConfigOwner::Topic(name) => (2, name.0.clone()),
            ConfigOwner::Broker(id) => (4, StrBytes::from_string(id.0.to_string())),
            ConfigOwner::Cluster => (4, StrBytes::new()),
        }
    }

    pub fn recipient(&self) -> Recipient {
        match self {
            ConfigOwner::Broker(id) => Recipient::Broker(*id),
            _ => Recipient::AnyBroker,
        }
    }

    pub fn describe(&self) -> AdminCall {
        let (kind, name) = self.resource();
        let resource = DescribeConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(name)
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
        raw(self.recipient(), request.with_include_synonyms(true))
    }

    /// Returns its configs, by name.
    pub fn configs(&self, call: &mut Call<'_>) -> Step<Vec<DescribeConfigsResourceResult>> {
        let mut configs = Vec::new();
        for result in response!(DescribeConfigs, call.kafka(&self.describe())?).results {
            ApiError::check(result.error_code, result.error_message.as_ref())?;
            configs.extend(result.configs);
        }
        configs.stable_sort_by(|a, b| a.name.cmp(&b.name));
        Ok(configs)
    }
}
