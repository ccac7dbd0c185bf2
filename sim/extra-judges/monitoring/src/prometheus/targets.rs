//! The targets that Prometheus scrapes, and the labels that it gives their series.

use std::fmt;
use std::str::FromStr;

use trial_node::NodeId;
use trial_scenarios::Cluster;
use trial_sorted::SortedMap;

use super::Monitoring;
use super::workers::WorkerExporter;

/// The place of a Strimzi cluster in Kubernetes, written as `NAMESPACE/CLUSTER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kubernetes {
    namespace: String,
    cluster: String,
}

impl Default for Kubernetes {
    fn default() -> Self {
        Kubernetes { namespace: "kafka".to_owned(), cluster: "my-cluster".to_owned() }
    }
}

impl FromStr for Kubernetes {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
        };
        match text.split_once('/') {
            Some((namespace, cluster)) if is_name(namespace) && is_name(cluster) => {
                Ok(Kubernetes { namespace: namespace.to_owned(), cluster: cluster.to_owned() })
            }
            _ => Err("expected NAMESPACE/CLUSTER, such as kafka/my-cluster"),
        }
    }
}

impl fmt::Display for Kubernetes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.cluster)
    }
}

impl Kubernetes {
    /// Returns the place of one of several clusters, whose resource has its name at the end.
    pub(super) fn of_cluster(&self, name: &str) -> Kubernetes {
        Kubernetes { cluster: format!("{}-{}", self.cluster, trial_text::dashed(name)), ..self.clone() }
    }

    /// Returns the name of a node's pod, which ends in its node id.
    pub(super) fn pod(&self, node: NodeId) -> String {
        format!("{}-kafka-{node}", self.cluster)
    }

    /// Returns the name of a worker's pod. Its resource has the name of the cluster.
    pub(super) fn worker_pod(&self, worker: &WorkerExporter) -> String {
        format!("{}-{}-{}", self.cluster, worker.component, worker.number)
    }

    /// Returns the labels that Strimzi's example PodMonitor gives a target.
    fn labels(&self, source: Source, workers: &[WorkerExporter]) -> Vec<(&'static str, String)> {
        let mut labels = vec![("namespace", self.namespace.clone())];
        let (component, pod) = match source {
            Source::Node(node) => ("kafka", self.pod(node)),
            Source::Exporter => ("kafka-exporter", format!("{}-kafka-exporter", self.cluster)),
            Source::Worker(index) => (workers[index].component, self.worker_pod(&workers[index])),
            Source::Kubelet => return labels,
        };
        let name = format!("{}-{component}", self.cluster);
        let (kind, component_type, container) = match component {
            "connect" => ("KafkaConnect", "kafka-connect", name.as_str()),
            "mirrormaker2" => ("KafkaMirrorMaker2", "kafka-mirror-maker-2", name.as_str()),
            _ => ("Kafka", component, component),
        };

        labels.extend([
            ("container", container.to_owned()),
            ("kubernetes_pod_name", pod.clone()),
            ("pod", pod),
            ("strimzi_io_cluster", self.cluster.clone()),
            ("strimzi_io_component_type", component_type.to_owned()),
            ("strimzi_io_kind", kind.to_owned()),
            ("strimzi_io_name", name.clone()),
        ]);
        labels
    }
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
        labels.extend(settings.kubernetes.iter().flat_map(|kubernetes| kubernetes.labels(source, workers)));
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
