//! The cluster and its brokers.

use serde_json::json;

use super::{Cluster, list_or_item};
use crate::api::kafka;
use crate::node::{Call, Reply};

pub(crate) fn clusters(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let controller = kafka::cluster(call)?.controller_id.0;

    let fields = json!({
        "controller": (controller >= 0).then(|| cluster.link(&format!("brokers/{controller}"))),
        "acls": cluster.link("acls"),
        "brokers": cluster.link("brokers"),
        "broker_configs": cluster.link("broker-configs"),
        "consumer_groups": cluster.link("consumer-groups"),
        "topics": cluster.link("topics"),
        "partition_reassignments": cluster.link("topics/-/partitions/-/reassignment"),
    });
    let only = (cluster.id.clone(), cluster.resource("KafkaCluster", "", fields));
    list_or_item(call, "KafkaCluster", ("Cluster", "{cluster}"), [only])
}

pub(crate) fn brokers(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let brokers = kafka::cluster(call)?.brokers.into_iter().map(|broker| {
        let id = broker.node_id.0;
        let fields = json!({
            "broker_id": id,
            "host": broker.host.as_str(),
            "port": broker.port,
            "rack": broker.rack.as_deref(),
            "configs": cluster.link(&format!("brokers/{id}/configs")),
            "partition_replicas": cluster.link(&format!("brokers/{id}/partition-replicas")),
        });
        (id.to_string(), cluster.resource("KafkaBroker", &format!("brokers/{id}"), fields))
    });
    list_or_item(call, "KafkaBroker", ("Broker", "{broker}"), brokers)
}
