//! The MBeans of Connect and MirrorMaker, and the names that the usual rules for them give.

use std::sync::LazyLock;

use trial_sorted::SortedMap;

use super::Named;
use super::beans::{Attribute, Role};
use super::presets::{counter, joined, with_text};
use crate::prometheus::Metric;

const CONNECT: &str = "kafka.connect";
const MIRROR: &str = "kafka.connect.mirror";
const WORKER: &str = "connect-worker-metrics";
const CONNECTOR: &str = "connector-metrics";
const TASK: &str = "connector-task-metrics";

/// The start of a metric's name, with its MBean's domain and type. The rest of the name is the attribute's.
const BEANS: [(&str, &str, &str); 9] = [
    ("kafka_connect_worker_rebalance_", CONNECT, "connect-worker-rebalance-metrics"),
    ("kafka_connect_worker_", CONNECT, WORKER),
    ("kafka_connect_connector_task_", CONNECT, TASK),
    ("kafka_connect_connector_", CONNECT, CONNECTOR),
    ("kafka_connect_source_task_", CONNECT, "source-task-metrics"),
    ("kafka_connect_sink_task_", CONNECT, "sink-task-metrics"),
    ("kafka_connect_task_error_", CONNECT, "task-error-metrics"),
    ("kafka_connect_mirror_mirrorsourceconnector_", MIRROR, "MirrorSourceConnector"),
    ("kafka_connect_mirror_mirrorcheckpointconnector_", MIRROR, "MirrorCheckpointConnector"),
];

/// The metrics by their MBean's type and their attribute.
static METRICS: LazyLock<SortedMap<&str, SortedMap<String, Metric>>> = LazyLock::new(|| {
    let mut metrics: SortedMap<_, SortedMap<_, _>> = SortedMap::new();
    for attribute in Metric::ALL.iter().filter_map(|metric| attribute(*metric, &[])) {
        metrics.entry(attribute.kind).or_default().insert(attribute.name, attribute.metric);
    }
    metrics
});

/// Returns the metric for an attribute of a worker's MBean.
pub(in crate::prometheus) fn metric_of_worker(kind: &str, attribute: &str) -> Option<Metric> {
    METRICS.get(kind)?.get(attribute).copied()
}

/// Returns true if the metric comes from a worker.
pub(super) fn is_of_worker(metric: Metric) -> bool {
    metric.name().starts_with("kafka_connect_")
}

/// Returns the attribute behind a series, if it comes from a worker.
pub(super) fn attribute(metric: Metric, labels: &[(&'static str, String)]) -> Option<Attribute> {
    let (name, domain, kind) = BEANS
        .into_iter()
        .find_map(|(start, domain, kind)| Some((metric.name().strip_prefix(start)?, domain, kind)))?;
    let (text, tags): (Vec<_>, _) = labels.iter().cloned().partition(|(label, _)| *label == name);

    let role = if name == "status" { Role::Text } else { Role::Number };
    let detail = text.into_iter().next().map(|(_, text)| text).unwrap_or_default();
    Some(Attribute { metric, domain, kind, bean: "", tags, name: name.replace('_', "-"), role, detail })
}

/// Returns labels that a worker's metric can have.
pub(super) fn example_labels(metric: Metric) -> Vec<(&'static str, &'static str)> {
    let Some(attribute) = attribute(metric, &[]) else { return Vec::new() };
    let connector = ("connector", "orders");
    let flow = [("source", "A"), ("target", "B")];
    let partition = [("topic", "orders"), ("partition", "0")];

    let mut labels = match attribute.kind {
        WORKER if attribute.name.ends_with("-task-count") => vec![connector],
        WORKER | "connect-worker-rebalance-metrics" => Vec::new(),
        CONNECTOR => vec![connector],
        "MirrorSourceConnector" => [flow, partition].concat(),
        "MirrorCheckpointConnector" => [&flow[..], &[("group", "billing")], &partition].concat(),
        _ => vec![connector, ("task", "0")],
    };
    labels.extend((attribute.role == Role::Text).then_some(("status", "running")));
    labels
}

/// Names an attribute as Strimzi's examples for Connect and MirrorMaker do.
pub(super) fn strimzi(attribute: &Attribute) -> Named {
    let named = Named { name: attribute.metric.name().to_owned(), ..joined(attribute, &[]) };
    match attribute.role {
        Role::Text => with_text(named, "status", attribute),
        _ if attribute.name.ends_with("-total") => counter(named),
        _ => named,
    }
}

/// Names an attribute as the JMX exporter's example `kafka-connect.yml` does, from which Strimzi's rules stem.
pub(super) fn example(attribute: &Attribute) -> Option<Named> {
    match (attribute.domain, attribute.kind, attribute.role) {
        (MIRROR, ..) | (_, CONNECTOR, _) => None,
        (_, TASK, Role::Text) => {
            Some(Named { name: Metric::ConnectorStatus.name().to_owned(), ..strimzi(attribute) })
        }
        _ => Some(strimzi(attribute)),
    }
}

/// Names an attribute as Confluent's rules for Connect do.
pub(super) fn confluent(attribute: &Attribute) -> Option<Named> {
    let mut named = match (attribute.domain, attribute.kind, attribute.role) {
        (_, CONNECTOR, _) => with_text(joined(attribute, &[]), "status", attribute),
        (MIRROR, ..) | (.., Role::Text) => return None,
        _ => joined(attribute, &[&attribute.name]),
    };
    if attribute.kind == WORKER && attribute.tags.is_empty() {
        named.labels.push(("connector".to_owned(), "aggregate".to_owned()));
    }
    Some(named)
}
