//! Lists, creates, grows and deletes topics.

use serde::Deserialize;
use serde_json::{Value, json};
use trial_client::admin::{AdminCall, Recipient};
use trial_kit::response;
use trial_kit::wait::{Topic, raw};
use trial_sorted::SortedMap;
use trial_wire::http::StatusCode;
use trial_wire::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use trial_wire::messages::delete_topics_request::DeleteTopicState;
use trial_wire::messages::{BrokerId, CreateTopicsRequest, DeleteTopicsRequest};

use super::{Cluster, list, located};
use crate::api::kafka;
use crate::http::{ApiError, Loose};
use crate::node::{Call, Reply};

/// The time that the controller gets for a change.
const TIMEOUT_MS: i32 = 30_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewTopic {
    topic_name: String,
    partitions_count: Option<Loose<i32>>,
    replication_factor: Option<Loose<i16>>,
    replicas_assignments: Option<SortedMap<i32, Vec<i32>>>,
    configs: Option<Vec<NewConfig>>,
    validate_only: Option<Loose<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewConfig {
    name: String,
    value: Option<Loose<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewCount {
    partitions_count: Loose<i32>,
}

pub(crate) fn topics(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    if let Some(name) = call.request.segment("{topic}") {
        let topic = kafka::topic(call, name)?;
        return call.ok(&describe(&cluster, &topic));
    }
    let topics = kafka::topics(call)?;
    list(call, "KafkaTopic", topics.iter().map(|topic| describe(&cluster, topic)))
}

pub(crate) fn create(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let new: NewTopic = call.request.body()?;
    let validate_only = new.validate_only.is_some_and(|Loose(flag)| flag);
    let request = CreateTopicsRequest::default()
        .with_topics(vec![new.creatable()?])
        .with_timeout_ms(TIMEOUT_MS)
        .with_validate_only(validate_only);

    let created = response!(CreateTopics, call.kafka(&raw(Recipient::AnyBroker, request))?).topics.pop();
    let created = created.unwrap_or_default();
    ApiError::check(created.error_code, created.error_message.as_ref())?;

    let topic =
        resource(&cluster, &new.topic_name, created.num_partitions.into(), created.replication_factor.into());
    if validate_only {
        return call.ok(&topic);
    }
    kafka::topic_once(call, &new.topic_name, false, |_| true)?;
    located(call.reply(StatusCode::CREATED, &topic)?, &topic)
}

impl NewTopic {
    fn creatable(&self) -> Result<CreatableTopic, ApiError> {
        let mut configs = Vec::new();
        for NewConfig { name, value } in self.configs.iter().flatten() {
            let value = value.as_ref().map(|Loose(value)| kafka::text(value)).transpose()?;
            configs.push(CreatableTopicConfig::default().with_name(kafka::text(name)?).with_value(value));
        }
        let assignments =
            Vec::from_iter(self.replicas_assignments.iter().flatten().map(|(index, brokers)| {
                CreatableReplicaAssignment::default()
                    .with_partition_index(*index)
                    .with_broker_ids(brokers.iter().copied().map(BrokerId).collect())
            }));

        // −1 stands for the broker's default, or for what the assignments say.
        let is_counted = assignments.is_empty();
        Ok(CreatableTopic::default()
            .with_name(kafka::valid_topic(&self.topic_name)?)
            .with_num_partitions(
                self.partitions_count.filter(|_| is_counted).map_or(-1, |Loose(count)| count),
            )
            .with_replication_factor(
                self.replication_factor.filter(|_| is_counted).map_or(-1, |Loose(count)| count),
            )
            .with_assignments(assignments)
            .with_configs(configs))
    }
}

pub(crate) fn add_partitions(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let NewCount { partitions_count: Loose(count) } = call.request.body()?;
    let name = kafka::topic(call, call.request.name("{topic}"))?.name;

    let growth = AdminCall::CreatePartitions(vec![(name.clone(), count)]);
    for result in response!(CreatePartitions, call.kafka(&growth)?).results {
        ApiError::check(result.error_code, result.error_message.as_ref())?;
    }

    let grown = kafka::topic_once(call, &name, false, |topic| topic.partitions.len() as i32 >= count)?;
    call.backend.writer.doubt(&name);
    call.ok(&describe(
        &cluster,
        &grown.ok_or_else(|| ApiError::NotFound(format!("Topic {}", name.as_str())))?,
    ))
}

pub(crate) fn delete(call: &mut Call<'_>) -> Reply {
    Cluster::in_path(call)?;
    let name = kafka::topic(call, call.request.name("{topic}"))?.name;

    let topics = vec![DeleteTopicState::default().with_name(Some(name.clone()))];
    let request = DeleteTopicsRequest::default().with_topics(topics).with_timeout_ms(TIMEOUT_MS);
    for result in response!(DeleteTopics, call.kafka(&raw(Recipient::AnyBroker, request))?).responses {
        ApiError::check(result.error_code, result.error_message.as_ref())?;
    }
    call.backend.writer.doubt(&name);
    call.no_content()
}

fn describe(cluster: &Cluster, topic: &Topic) -> Value {
    let replicas = topic.partitions.first().map_or(0, |partition| partition.replica_nodes.len());
    let mut resource = resource(cluster, &topic.name, topic.partitions.len() as i64, replicas as i64);
    resource["is_internal"] = topic.is_internal.into();
    resource
}

fn resource(cluster: &Cluster, name: &str, partitions: i64, replicas: i64) -> Value {
    let path = format!("topics/{name}");
    let fields = json!({
        "topic_name": name,
        "is_internal": false,
        "replication_factor": replicas,
        "partitions_count": partitions,
        "partitions": cluster.link(&format!("{path}/partitions")),
        "configs": cluster.link(&format!("{path}/configs")),
        "partition_reassignments": cluster.link(&format!("{path}/partitions/-/reassignment")),
        "authorized_operations": [],
    });
    cluster.resource("KafkaTopic", &path, fields)
}
