//! Partitions, with their offsets, replicas and reassignments.

use serde_json::{Value, json};
use trial_client::admin::Recipient;
use trial_kit::response;
use trial_kit::wait::raw;
use trial_wire::messages::metadata_response::MetadataResponsePartition;
use trial_wire::messages::{BrokerId, ListPartitionReassignmentsRequest};

use super::{Cluster, list, list_or_item};
use crate::api::kafka;
use crate::http::ApiError;
use crate::node::{Call, Reply};

pub(super) fn path_of(topic: &str, partition: i32) -> String {
    format!("topics/{topic}/partitions/{partition}")
}

pub(crate) fn partitions(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let topic = kafka::topic(call, call.request.name("{topic}"))?;

    let partitions = topic.partitions.iter().map(|partition| {
        let (index, leader) = (partition.partition_index, partition.leader_id.0);
        let path = path_of(&topic.name, index);
        let fields = json!({
            "topic_name": topic.name.as_str(),
            "partition_id": index,
            "leader": (leader >= 0).then(|| cluster.link(&format!("{path}/replicas/{leader}"))),
            "replicas": cluster.link(&format!("{path}/replicas")),
            "reassignment": cluster.link(&format!("{path}/reassignment")),
        });
        (index.to_string(), cluster.resource("KafkaPartition", &path, fields))
    });
    list_or_item(call, "KafkaPartition", ("Partition", "{partition}"), partitions)
}

pub(crate) fn offsets(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let tp = kafka::partition_in_path(call)?;
    let (earliest, latest) = kafka::log_range(call, &tp)?;

    let fields = json!({
        "topic_name": tp.topic.as_str(),
        "partition_id": tp.partition,
        "earliest_offset": earliest,
        "latest_offset": latest,
    });
    let path = format!("{}/offset", path_of(&tp.topic, tp.partition));
    call.ok(&cluster.resource("KafkaPartitionWithOffsets", &path, fields))
}

pub(crate) fn replicas(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let index = call.request.number("{partition}")?.unwrap_or_default();
    let topic = kafka::topic(call, call.request.name("{topic}"))?;
    let partition = kafka::partition(call.request, &topic, index)?;

    let replicas = partition.replica_nodes.iter();
    let replicas =
        replicas.map(|broker| (broker.0.to_string(), replica(&cluster, &topic.name, partition, *broker)));
    list_or_item(call, "KafkaReplica", ("A replica on broker", "{broker}"), replicas)
}

pub(crate) fn replicas_of_broker(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let broker = BrokerId(kafka::broker(call, call.request.number("{broker}")?.unwrap_or_default())?.0);

    let mut replicas = Vec::new();
    for topic in kafka::topics(call)? {
        let hosted = topic.partitions.iter().filter(|partition| partition.replica_nodes.contains(&broker));
        replicas.extend(hosted.map(|partition| replica(&cluster, &topic.name, partition, broker)));
    }
    list(call, "KafkaReplica", replicas)
}

fn replica(cluster: &Cluster, topic: &str, partition: &MetadataResponsePartition, broker: BrokerId) -> Value {
    let fields = json!({
        "topic_name": topic,
        "partition_id": partition.partition_index,
        "broker_id": broker.0,
        "is_leader": partition.leader_id == broker,
        "is_in_sync": partition.isr_nodes.contains(&broker),
        "broker": cluster.link(&format!("brokers/{}", broker.0)),
    });
    let path = format!("{}/replicas/{}", path_of(topic, partition.partition_index), broker.0);
    cluster.resource("KafkaReplica", &path, fields)
}

pub(crate) fn reassignments(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let request = ListPartitionReassignmentsRequest::default().with_topics(None);
    let ongoing = response!(ListPartitionReassignments, call.kafka(&raw(Recipient::AnyBroker, request))?);
    ApiError::check(ongoing.error_code, ongoing.error_message.as_ref())?;

    let wanted = call.request.segment("{topic}");
    let ids = |brokers: &[BrokerId]| Vec::from_iter(brokers.iter().map(|broker| broker.0));
    let mut reassignments = Vec::new();
    for topic in ongoing.topics.iter().filter(|topic| wanted.is_none_or(|name| name == topic.name.as_str())) {
        for partition in &topic.partitions {
            let path = path_of(&topic.name, partition.partition_index);
            let fields = json!({
                "topic_name": topic.name.as_str(),
                "partition_id": partition.partition_index,
                "adding_replicas": ids(&partition.adding_replicas),
                "removing_replicas": ids(&partition.removing_replicas),
                "replicas": cluster.link(&format!("{path}/replicas")),
            });
            let resource = cluster.resource("KafkaReassignment", &format!("{path}/reassignment"), fields);
            reassignments.push((partition.partition_index.to_string(), resource));
        }
    }
    list_or_item(call, "KafkaReassignment", ("A reassignment of partition", "{partition}"), reassignments)
}
