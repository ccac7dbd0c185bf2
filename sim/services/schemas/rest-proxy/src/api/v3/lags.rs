//! The distance from a group's committed offsets to the last stable offsets.

use serde_json::json;
use trial_node::TopicPartition;
use trial_wire::list_offsets::LATEST;

use super::groups::{Group, Member, by_partition};
use super::{Cluster, partitions};
use crate::api::kafka;
use crate::http::ApiError;
use crate::node::{Call, Reply, Step};

struct Lag {
    tp: TopicPartition,
    committed: i64,
    end: i64,
}

impl Lag {
    fn records(&self) -> i64 {
        self.end - self.committed
    }
}

pub(crate) fn lags(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let group = Group::in_path(call)?;
    let lags = measure(call, &group)?;

    let nobody = Member::default();
    let resources = lags.iter().map(|lag| {
        let member = owner(&group, lag).unwrap_or(&nobody);
        let fields = json!({
            "consumer_group_id": group.id.as_str(),
            "topic_name": lag.tp.topic.as_str(),
            "partition_id": lag.tp.partition,
            "consumer_id": member.id.as_str(),
            "instance_id": member.instance_id.as_deref(),
            "client_id": member.client_id.as_str(),
            "current_offset": lag.committed,
            "log_end_offset": lag.end,
            "lag": lag.records(),
        });
        let path = format!("{}/lags/{}/partitions/{}", group.path(), lag.tp.topic.as_str(), lag.tp.partition);
        (&lag.tp, cluster.resource("KafkaConsumerLag", &path, fields))
    });
    by_partition(call, "KafkaConsumerLag", resources)
}

pub(crate) fn summary(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let group = Group::in_path(call)?;
    let lags = measure(call, &group)?;

    let worst =
        lags.iter().rev().max_by_key(|lag| lag.records()).expect("a group without offsets is refused");
    let nobody = Member::default();
    let member = owner(&group, worst).unwrap_or(&nobody);
    let fields = json!({
        "consumer_group_id": group.id.as_str(),
        "max_lag": worst.records(),
        "total_lag": lags.iter().map(Lag::records).fold(0, i64::saturating_add),
        "max_lag_topic_name": worst.tp.topic.as_str(),
        "max_lag_partition_id": worst.tp.partition,
        "max_lag_consumer_id": member.id.as_str(),
        "max_lag_instance_id": member.instance_id.as_deref(),
        "max_lag_client_id": member.client_id.as_str(),
        "max_lag_consumer": cluster.link(&group.path_of(member)),
        "max_lag_partition": cluster.link(&partitions::path_of(&worst.tp.topic, worst.tp.partition)),
    });
    call.ok(&cluster.resource(
        "KafkaConsumerGroupLagSummary",
        &format!("{}/lag-summary", group.path()),
        fields,
    ))
}

/// Returns at least one lag.
fn measure(call: &mut Call<'_>, group: &Group) -> Step<Vec<Lag>> {
    let committed = kafka::committed(call, &group.id)?;
    if committed.is_empty() {
        return Err(ApiError::NotFound(format!("Offsets of consumer group {}", group.id.as_str())).into());
    }

    let wanted = Vec::from_iter(committed.keys().map(|tp| (tp.clone(), LATEST)));
    let ends = kafka::list_offsets(call, &wanted, true)?;
    Ok(committed
        .into_iter()
        .zip(ends)
        .map(|((tp, it), end)| Lag { tp, committed: it.offset.0, end })
        .collect())
}

fn owner<'a>(group: &'a Group, lag: &Lag) -> Option<&'a Member> {
    group.members.iter().find(|member| member.partitions.contains(&lag.tp))
}
