//! The targets that Prometheus scrapes, and the labels that it gives their series.
//!
//! With `--kubernetes`, the label `job` is `kafka`, `kafka-exporter`, `kafka-connect`, `kafka-mirrormaker2` or
//! `kubelet`. In a served cluster, the port of `--metrics` answers as `kafka_exporter` does. The next ports go to the
//! brokers, and then to any dedicated controllers, the kubelet, and the workers of Connect and MirrorMaker.

use trial_node::NodeId;
use trial_runner::spec::Kubernetes;
use trial_scenarios::Cluster;
use trial_sorted::SortedMap;

use super::Monitoring;
use super::workers::WorkerExporter;

/// Returns the place of one of several clusters, whose resource has its name at the end.
pub(super) fn place_of_cluster(place: &Kubernetes, name: &str) -> Kubernetes {
    Kubernetes { cluster: format!("{}-{}", place.cluster, trial_text::dashed(name)), ..place.clone() }
}

/// Returns the name of a node's pod, which ends in its node id.
pub(super) fn node_pod(place: &Kubernetes, node: NodeId) -> String {
    format!("{}-kafka-{node}", place.cluster)
}

/// Returns the name of a worker's pod. Its resource has the name of the cluster.
pub(super) fn worker_pod(place: &Kubernetes, worker: &WorkerExporter) -> String {
    format!("{}-{}-{}", place.cluster, worker.component, worker.number)
}

/// Returns the labels that Strimzi's example PodMonitor gives a target.
fn pod_labels(place: &Kubernetes, source: Source, workers: &[WorkerExporter]) -> Vec<(&'static str, String)> {
    let mut labels = vec![("namespace", place.namespace.clone())];
    let (component, pod) = match source {
        Source::Node(node) => ("kafka", node_pod(place, node)),
        Source::Exporter => ("kafka-exporter", format!("{}-kafka-exporter", place.cluster)),
        Source::Worker(index) => (workers[index].component, worker_pod(place, &workers[index])),
        Source::Kubelet => return labels,
    };
    let name = format!("{}-{component}", place.cluster);
    let (kind, component_type, container) = match component {
        "connect" => ("KafkaConnect", "kafka-connect", name.as_str()),
        "mirrormaker2" => ("KafkaMirrorMaker2", "kafka-mirror-maker-2", name.as_str()),
        _ => ("Kafka", component, component),
    };

    labels.extend([
        ("container", container.to_owned()),
        ("kubernetes_pod_name", pod.clone()),
        ("pod", pod),
        ("strimzi_io_cluster", place.cluster.clone()),
        ("strimzi_io_component_type", component_type.to_owned()),
        ("strimzi_io_kind", kind.to_owned()),
        ("strimzi_io_name", name.clone()),
    ]);
    labels
}

/// The process behind a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// kafka_exporter, which asks the brokers as a client.
    Exporter,
    /// The JMX exporter inside a broker or controller.
    Node(NodeId),
    /// Kubernetes, for containers and volumes.
    Kubelet,
    /// The JMX exporter inside the worker with this index.
    Worker(usize),
}

/// An endpoint that Prometheus scrapes.
#[derive(Clone, Debug)]
pub struct ScrapeTarget {
    pub(super) source: Source,
    /// The host's name.
    pub name: String,
    /// The labels of all its series, including `job` and `instance`.
    pub labels: SortedMap<String, String>,
}

/// Lists the exporter, then the nodes, then the kubelet if there is one, then the workers.
pub(super) fn targets(
    settings: &Monitoring,
    cluster: &Cluster,
    nodes: &[(NodeId, &str)],
    workers: &[WorkerExporter],
) -> Vec<ScrapeTarget> {
    let target = |source, job: &str, name: &str, port: u16| {
        let mut labels = vec![("job", job.to_owned()), ("instance", format!("{name}:{port}"))];
        labels.extend(
            settings.kubernetes.iter().flat_map(|kubernetes| pod_labels(kubernetes, source, workers)),
        );
        let labels = labels.into_iter().map(|(name, value)| (name.to_owned(), value));
        // Rules count `up` by job to count brokers, so the other targets keep their own jobs.
        let chosen = settings
            .labels
            .clone()
            .into_iter()
            .filter(|(name, _)| name != "job" || matches!(source, Source::Node(_)));
        ScrapeTarget { source, name: name.to_owned(), labels: labels.chain(chosen).collect() }
    };

    let mut targets =
        vec![target(Source::Exporter, "kafka-exporter", &cluster.own_name("kafka-exporter"), 9308)];
    targets.extend(nodes.iter().map(|(node, name)| target(Source::Node(*node), "kafka", name, 9404)));
    targets.extend(
        settings
            .kubernetes
            .iter()
            .map(|_| target(Source::Kubelet, "kubelet", &cluster.own_name("kubelet"), 10250)),
    );
    for (index, WorkerExporter { component, host, .. }) in workers.iter().enumerate() {
        targets.push(target(Source::Worker(index), &format!("kafka-{component}"), host, 9404));
    }
    targets
}
