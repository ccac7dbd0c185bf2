//! Calls that list, create, describe and delete topics.

use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, ConfigTarget, NewTopic, Recipient};
use trial_node::{NodeId, TopicPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::create_topics_response::CreatableTopicResult;
use trial_wire::messages::describe_configs_response::DescribeConfigsResult;
use trial_wire::messages::metadata_request::MetadataRequestTopic;
use trial_wire::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use trial_wire::messages::{DescribeClusterResponse, MetadataRequest};
use trial_wire::{ErrorCode, TopicName};

use super::{Answer, Ask, KafkaError, raw};
use crate::response;

/// The topics that one broker knows.
pub struct Topics {
    /// The id of their cluster.
    pub cluster_id: String,
    /// The topics, in the broker's order.
    pub all: Vec<Topic>,
}

/// A topic that exists.
pub struct Topic {
    /// Its name.
    pub name: TopicName,
    /// True for Kafka's own topics.
    pub is_internal: bool,
    /// Its partitions, in order.
    pub partitions: Vec<MetadataResponsePartition>,
}

impl Topics {
    /// Finds a topic.
    pub fn get(&self, name: &str) -> Option<&Topic> {
        self.all.iter().find(|topic| topic.name.as_str() == name)
    }

    /// Lists the partitions of a topic. One that does not exist has none.
    pub fn partitions(&self, name: &str) -> impl Iterator<Item = TopicPartition> + use<'_> {
        self.get(name).into_iter().flat_map(Topic::topic_partitions)
    }
}

impl Topic {
    /// Lists its partitions.
    pub fn topic_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.partitions
            .iter()
            .map(|it| TopicPartition { topic: self.name.clone(), partition: it.partition_index })
    }

    fn read(topic: &MetadataResponseTopic) -> Topic {
        let mut partitions = topic.partitions.to_vec();
        partitions.stable_sort_by_key(|partition| partition.partition_index);
        Topic { name: topic.name.clone().unwrap_or_default(), is_internal: topic.is_internal, partitions }
    }
}

impl Ask<'_> {
    /// Returns the cluster's id and brokers.
    pub fn cluster(&mut self) -> Answer<&DescribeClusterResponse> {
        self.call(&AdminCall::DescribeCluster).map_ok(|found| response!(DescribeCluster, found))
    }

    /// Lists all topics. A broker learns of a change a moment after the controller.
    pub fn topics(&mut self) -> Answer<Topics> {
        self.topics_at(None)
    }

    /// Lists the topics that `broker` knows, or else any broker.
    pub fn topics_at(&mut self, broker: Option<NodeId>) -> Answer<Topics> {
        let metadata = response!(Metadata, ready!(self.call(&AdminCall::ListTopics(broker)))?);
        let usable = metadata.topics.iter().filter(|topic| !topic.partitions.is_empty());
        Poll::Ready(Ok(Topics {
            cluster_id: metadata.cluster_id.as_deref().unwrap_or_default().to_owned(),
            all: usable.map(Topic::read).collect(),
        }))
    }

    /// Looks up one topic. See [`metadata_call`] for `may_create`.
    pub fn topic(&mut self, name: &TopicName, may_create: bool) -> Answer<Option<Topic>> {
        let call = metadata_call(std::slice::from_ref(name), may_create);
        let metadata = response!(Metadata, ready!(self.call(&call))?);

        let missing = [ErrorCode::UnknownTopicOrPartition, ErrorCode::LeaderNotAvailable];
        let found = metadata.topics.last().filter(|topic| !is_among(topic.error_code, &missing));
        KafkaError::check(name, found.map_or(0, |topic| topic.error_code), None)?;
        Poll::Ready(Ok(found.map(Topic::read)))
    }

    /// Creates topics, and returns those that are new.
    ///
    /// A topic that exists is no error, since a request that the client had to repeat finds its own topic.
    pub fn create_topics(&mut self, topics: &[NewTopic]) -> Answer<Vec<CreatableTopicResult>> {
        self.create(topics, &[ErrorCode::TopicAlreadyExists])
    }

    /// Creates a service's own topics. Without the right to create one, it assumes that somebody else has.
    pub fn ensure_topics(&mut self, topics: &[NewTopic]) -> Answer<()> {
        self.create(topics, &[ErrorCode::TopicAlreadyExists, ErrorCode::TopicAuthorizationFailed])
            .map_ok(drop)
    }

    /// Deletes those of the topics that exist.
    pub fn delete_topics(&mut self, names: &[TopicName]) -> Answer<()> {
        if names.is_empty() {
            return Poll::Ready(Ok(()));
        }

        let deleted = response!(DeleteTopics, ready!(self.call(&AdminCall::DeleteTopics(names.to_vec())))?);
        let gone = [ErrorCode::UnknownTopicOrPartition, ErrorCode::UnknownTopicId];
        for topic in deleted.responses.iter().filter(|topic| !is_among(topic.error_code, &gone)) {
            let name = topic.name.clone().unwrap_or_default();
            KafkaError::check(&name, topic.error_code, topic.error_message.as_deref())?;
        }
        Poll::Ready(Ok(()))
    }

    /// Returns the configs of resources. An error for one fails the call for all.
    pub fn configs(&mut self, resources: Vec<ConfigTarget>) -> Answer<&[DescribeConfigsResult]> {
        if resources.is_empty() {
            return Poll::Ready(Ok(&[]));
        }

        let described =
            response!(DescribeConfigs, ready!(self.call(&AdminCall::DescribeConfigs(resources)))?);
        for result in &described.results {
            KafkaError::check(&result.resource_name, result.error_code, result.error_message.as_deref())?;
        }
        Poll::Ready(Ok(&described.results))
    }

    fn create(&mut self, topics: &[NewTopic], harmless: &[ErrorCode]) -> Answer<Vec<CreatableTopicResult>> {
        if topics.is_empty() {
            return Poll::Ready(Ok(Vec::new()));
        }

        let results = response!(CreateTopics, ready!(self.call(&AdminCall::CreateTopics(topics.to_vec())))?);
        let mut created = Vec::new();
        for topic in results.topics.iter().filter(|topic| !is_among(topic.error_code, harmless)) {
            KafkaError::check(&topic.name, topic.error_code, topic.error_message.as_deref())?;
            created.push(topic.clone());
        }
        Poll::Ready(Ok(created))
    }
}

/// Describes a compacted topic with one partition, in which a service can keep its state.
pub fn compacted_topic(name: &str, replication_factor: i16) -> NewTopic {
    NewTopic {
        name: TopicName(name.to_owned().into()),
        partitions: 1,
        replication_factor,
        assignments: Vec::new(),
        configs: SortedMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]),
    }
}

/// Asks for topics. With `may_create`, a broker with `auto.create.topics.enable` creates them, as for Java's clients.
pub fn metadata_call(topics: &[TopicName], may_create: bool) -> AdminCall {
    let topics = topics.iter().map(|name| MetadataRequestTopic::default().with_name(Some(name.clone())));
    let request = MetadataRequest::default().with_topics(Some(topics.collect()));
    raw(Recipient::AnyBroker, request.with_allow_auto_topic_creation(may_create))
}

fn is_among(code: i16, errors: &[ErrorCode]) -> bool {
    errors.iter().any(|error| error.code() == code)
}
