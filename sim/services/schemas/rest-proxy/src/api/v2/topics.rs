//! Brokers, topics and partitions.

use serde_json::{Map, Value, json};
use trial_wire::messages::metadata_response::MetadataResponsePartition;

use crate::api::kafka::{self, ConfigOwner};
use crate::node::{Call, Reply};

pub(crate) fn brokers(call: &mut Call<'_>) -> Reply {
    let ids = Vec::from_iter(kafka::cluster(call)?.brokers.iter().map(|broker| broker.node_id.0));
    call.ok(&json!({ "brokers": ids }))
}

pub(crate) fn list(call: &mut Call<'_>) -> Reply {
    let topics = kafka::topics(call)?;
    call.ok(&topics.iter().map(|topic| topic.name.as_str()).collect())
}

pub(crate) fn get(call: &mut Call<'_>) -> Reply {
    let topic = kafka::topic(call, call.request.name("{topic}"))?;
    let configs = ConfigOwner::Topic(topic.name.clone()).configs(call)?;

    let configs = configs.iter().filter_map(|it| Some((it.name.to_string(), it.value.as_deref()?.into())));
    let partitions = Value::from_iter(topic.partitions.iter().map(describe));
    call.ok(
        &json!({ "name": topic.name.as_str(), "configs": Map::from_iter(configs), "partitions": partitions }),
    )
}

pub(crate) fn partitions(call: &mut Call<'_>) -> Reply {
    let topic = kafka::topic(call, call.request.name("{topic}"))?;
    call.ok(&topic.partitions.iter().map(describe).collect())
}

pub(crate) fn partition(call: &mut Call<'_>) -> Reply {
    let index = call.request.number("{partition}")?.unwrap_or_default();
    let topic = kafka::topic(call, call.request.name("{topic}"))?;
    call.ok(&describe(kafka::partition(call.request, &topic, index)?))
}

pub(crate) fn offsets(call: &mut Call<'_>) -> Reply {
    let partition = kafka::partition_in_path(call)?;
    let (beginning, end) = kafka::log_range(call, &partition)?;
    call.ok(&json!({ "beginning_offset": beginning, "end_offset": end }))
}

fn describe(partition: &MetadataResponsePartition) -> Value {
    let replicas = partition.replica_nodes.iter().map(|broker| {
        let in_sync = partition.isr_nodes.contains(broker);
        json!({ "broker": broker.0, "leader": *broker == partition.leader_id, "in_sync": in_sync })
    });
    json!({
        "partition": partition.partition_index,
        "leader": partition.leader_id.0,
        "replicas": Value::from_iter(replicas),
    })
}
