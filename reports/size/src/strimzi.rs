//! Writes the answer as Strimzi's resources.

use crate::{BrokerPod, SizeRecord};

const API: &str = "apiVersion: kafka.strimzi.io/v1";
const ZONE_LABEL: &str = "topology.kubernetes.io/zone";
/// The number of brokers that are also controllers, as in the runs.
const CONTROLLERS: u32 = 3;
/// Strimzi sets these broker configs from fields of its own.
const OWN_CONFIGS: [&str; 2] = ["broker.rack", "remote.log.storage.manager.class.name"];
/// The topic configs that the disks are sized for, each with the broker config that is its default.
const TOPIC_DEFAULTS: [(&str, &str); 3] = [
    ("segment.ms", "log.roll.ms"),
    ("segment.bytes", "log.segment.bytes"),
    ("local.retention.ms", "log.local.retention.ms"),
];
const TIERED_STORAGE: &str = "    # The disks hold only the local retention. Name the plugin for your object store, and add it to the image.
    tieredStorage:
      type: custom
      remoteStorageManager: { className: YOUR.PLUGIN.CLASS, classPath: /opt/kafka/plugins/YOUR-PLUGIN/* }
";

/// Renders the node pools, their `Kafka` resource and, for an even load, a topic. `None` unless the record has a pod.
pub fn to_strimzi(record: &SizeRecord) -> Option<String> {
    let pod = record.kubernetes.as_ref()?;
    let brokers = record.cluster.brokers;
    let combined = brokers.min(CONTROLLERS);
    let mut resources = vec![pool(record, pod, "dual-role", "controller, broker", combined)];
    if brokers > combined {
        resources.push(pool(record, pod, "broker", "broker", brokers - combined));
    }
    resources.push(kafka(record, pod));
    // The operator would reset whatever a resource lacks of a listed topic's own configs, such as its retention.
    resources.extend(record.topics.is_empty().then(|| topic(record, pod)));
    Some(resources.join("---\n"))
}

fn pool(record: &SizeRecord, pod: &BrokerPod, suffix: &str, roles: &str, replicas: u32) -> String {
    let BrokerPod { cluster, cpu_request_millicores, cpu_limit, memory_mib, heap_mib, .. } = pod;
    let name = quoted(&format!("{cluster}-{suffix}"));
    let cluster = quoted(cluster);
    // A claim must not be larger than a local disk, nor smaller than the volume that was sized.
    let count = pod.volumes;
    let bytes = record.cluster.disk_bytes.div_ceil(count.into());
    let gib = if record.cluster.volume.is_some() { bytes.div_ceil(1 << 30) } else { bytes >> 30 };
    let further = String::from_iter(
        (1..count).map(|id| format!("      - {{ id: {id}, type: persistent-claim, size: {gib}Gi }}\n")),
    );
    let together = if count > 1 { " in all" } else { "" };
    let speed =
        format!("{} MiB/s and {} IOPS{together}", pod.disk_bytes_per_s.div_ceil(1 << 20), pod.disk_iops);
    let disks = quoted(record.cluster.volume.as_deref().unwrap_or("local disks"));
    format!(
        "{API}
kind: KafkaNodePool
metadata:
  name: {name}
  labels: {{ strimzi.io/cluster: {cluster} }}
spec:
  replicas: {replicas}
  roles: [{roles}]
  resources:
    requests: {{ cpu: {cpu_request_millicores}m, memory: {memory_mib}Mi }}
    limits: {{ cpu: \"{cpu_limit}\", memory: {memory_mib}Mi }}
  jvmOptions: {{ -Xms: {heap_mib}m, -Xmx: {heap_mib}m }}
  storage:
    type: jbod
    volumes:
      # Add the class that stands for {disks}, with {speed}, and XFS as its file system.
      - {{ id: 0, type: persistent-claim, size: {gib}Gi, kraftMetadata: shared }}
{further}"
    )
}

/// The pods' placement stands here, so that it holds for both pools.
fn kafka(record: &SizeRecord, pod: &BrokerPod) -> String {
    let name = quoted(&pod.cluster);
    let mut out = format!(
        "{API}
kind: Kafka
metadata:
  name: {name}
spec:
  entityOperator: {{ topicOperator: {{}} }}
  kafka:
    listeners:
      - {{ name: clients, port: 9092, type: internal, tls: {} }}
    config:
",
        pod.has_tls
    );
    let mut configs = record.settings.get("server.properties").cloned().unwrap_or_default();
    configs.retain(|name, _| !OWN_CONFIGS.contains(&name.as_str()));
    for (of_topic, of_broker) in TOPIC_DEFAULTS {
        let value = record.settings.get("topic.properties").and_then(|topic| topic.get(of_topic));
        configs.extend(value.map(|value| (of_broker.to_owned(), value.clone())));
    }
    for (name, value) in &configs {
        out += &format!("      {}: {}\n", quoted(name), quoted(value));
    }
    if record.cluster.store_bytes.is_some() {
        out += TIERED_STORAGE;
    }

    let brokers = format!(
        "labelSelector: {{ matchLabels: {{ strimzi.io/name: {} }} }}",
        quoted(&format!("{}-kafka", pod.cluster))
    );
    if pod.zones > 1 {
        out += &format!("    rack: {{ topologyKey: {ZONE_LABEL} }}\n");
    }
    out += &format!(
        "    template:
      pod:
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                {brokers}
"
    );
    if pod.is_pinned_to_machine {
        let machine = quoted(&record.cluster.machine);
        out += &format!(
            "          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              nodeSelectorTerms:
                - matchExpressions:
                    - {{ key: node.kubernetes.io/instance-type, operator: In, values: [{machine}] }}
"
        );
    }
    if pod.zones > 1 {
        out += &format!(
            "        topologySpreadConstraints:
          - topologyKey: {ZONE_LABEL}
            maxSkew: 1
            whenUnsatisfiable: DoNotSchedule
            {brokers}
"
        );
    }
    out
}

/// One topic stands for all. Tiered storage has no default among the brokers' configs, so each topic needs these.
fn topic(record: &SizeRecord, pod: &BrokerPod) -> String {
    let configs = record.settings.get("topic.properties").into_iter().flatten();
    let configs: Vec<_> =
        configs.map(|(name, value)| format!("{}: {}", quoted(name), quoted(value))).collect();
    format!(
        "# Split these partitions among your own topics, and give each of them this config.
{API}
kind: KafkaTopic
metadata:
  name: example
  labels: {{ strimzi.io/cluster: {} }}
spec:
  partitions: {}
  replicas: {}
  config: {{{}}}
",
        quoted(&pod.cluster),
        record.cluster.partitions,
        pod.replication_factor,
        configs.join(", ")
    )
}

/// Writes any text as a YAML string on one line.
fn quoted(text: &str) -> String {
    let escaped = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        ' '..='~' => c.to_string(),
        _ => format!("\\U{:08x}", u32::from(c)),
    };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}
