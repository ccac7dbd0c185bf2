//! Reads Strimzi's `Kafka`, `KafkaNodePool` and `KafkaTopic` resources.

use trial_scenarios::server_properties::Configs;
use trial_text::yaml::Yaml;

use super::{
    ZONE_LABELS, agree, kind, name, namespace, pinned_zones, title, unused_fields, warn_of_unused_racks,
};
use crate::ImportError;
use crate::description::{BROKERS_MAX, Description, Node, Topic, release};
use crate::documents::Document;
use crate::fields::{configs, count};
use crate::notes::Gap;

/// The starts of the configs that the operator drops from `spec.kafka.config`.
const FORBIDDEN: &str = "advertised. authorizer. broker. controller. cordoned.log.dirs host.name \
    inter.broker.listener.name listener. listeners log.dir metadata.log.dir node.id password. port process.roles \
    sasl. security. ssl. super.user zookeeper.connect zookeeper.set.acl zookeeper.ssl";
/// The configs that it keeps all the same.
const EXCEPTIONS: &str = "broker.heartbeat.interval.ms broker.session.timeout.ms \
    controller.quorum.election.backoff.max.ms controller.quorum.election.timeout.ms controller.quorum.fetch.timeout.ms \
    controller.socket.timeout.ms sasl.server.max.receive.size ssl.cipher.suites ssl.enabled.protocols ssl.protocol \
    ssl.secure.random.implementation zookeeper.connection.timeout.ms";

pub(super) fn belongs(resource: &Document, kafka: &Document) -> bool {
    let label = resource.yaml.at(&["metadata", "labels", "strimzi.io/cluster"]).text();
    let watched = kafka.yaml.at(&["spec", "entityOperator", "topicOperator", "watchedNamespace"]).text();
    let home = watched.filter(|_| kind(resource) == "KafkaTopic").or(namespace(kafka));
    agree(label, Some(name(kafka))) && agree(namespace(resource), home)
}

pub(super) fn read(
    kafka: &Document,
    pools: &[&Document],
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let spec = kafka.yaml.at(&["spec", "kafka"]);
    let zookeeper = kafka.yaml.at(&["spec", "zookeeper"]);
    let config = allowed_config(&spec, cluster);
    cluster.has_zones = spec.at(&["rack"]).is_set();

    // The operators that still run ZooKeeper use pools only if the resource asks for them.
    let asks_for_pools = kafka
        .yaml
        .at(&["metadata", "annotations", "strimzi.io/node-pools"])
        .text()
        .is_some_and(|text| text == "enabled");
    if pools.is_empty() || (zookeeper.is_set() && spec.at(&["replicas"]).is_set() && !asks_for_pools) {
        add_pool(kafka, &spec, &spec, &config, cluster)?;
        let ignored: Vec<String> = pools.iter().map(|pool| title(pool)).collect();
        cluster.leave_out(Gap::Harmless, "the annotation strimzi.io/node-pools is not enabled", &ignored);
    } else {
        for pool in pools {
            add_pool(pool, &pool.yaml.at(&["spec"]), &spec, &config, cluster)?;
        }
    }
    if !cluster.nodes.iter().any(|node| node.is_broker) {
        let what =
            format!("Kafka {} has no brokers; add the files with its KafkaNodePool resources", name(kafka));
        return Err(ImportError::new(kafka.place(&kafka.yaml), what));
    }
    warn_of_unused_racks("spec.kafka.rack", cluster);

    let zookeepers = count(kafka, &zookeeper, "replicas", 0..=BROKERS_MAX)?;
    if let Some(servers) = zookeepers.filter(|_| !cluster.nodes.iter().any(|node| node.is_controller)) {
        cluster.replace_zookeeper(servers as usize);
        let mut zones = zones(&zookeeper, &spec).into_iter().cycle();
        for node in cluster.nodes.iter_mut().filter(|node| node.is_controller) {
            node.rack = zones.next();
        }
        if is_ephemeral(&zookeeper) {
            cluster.warn_of_ephemeral_storage("ZooKeeper");
        }
    }
    let [of_software, of_metadata] =
        ["version", "metadataVersion"].map(|key| release(&spec.at(&[key]).text()?));
    if let Some(release) = of_software.or(of_metadata) {
        cluster.set_release(release);
    }
    if let Some(release) = of_metadata {
        cluster.keep_features_of(release);
    }

    let used = ["config", "metadataVersion", "rack", "replicas", "storage", "template", "version"];
    let unused = [
        unused_fields(kafka, &["spec", "kafka"], &used),
        unused_fields(kafka, &["spec"], &["kafka", "zookeeper"]),
    ];
    cluster.leave_out_settings(
        Gap::Harmless,
        "listeners, security, pods and add-ons are not imported",
        &unused.concat(),
    );
    Ok(())
}

fn allowed_config(spec: &Yaml, cluster: &mut Description) -> Configs {
    let is_forbidden = |name: &str| {
        FORBIDDEN.split(' ').any(|prefix| name.to_ascii_lowercase().starts_with(prefix))
            && EXCEPTIONS.split(' ').all(|exception| exception != name)
    };
    let (dropped, kept): (Configs, Configs) =
        configs(&spec.at(&["config"])).into_iter().partition(|(name, _)| is_forbidden(name));
    cluster.leave_out_settings(
        Gap::Harmless,
        "Strimzi ignores them in spec.kafka.config",
        &Vec::from_iter(dropped.into_keys()),
    );
    kept
}

/// Adds the nodes of a pool. Before node pools, `spec.kafka` had the same fields.
fn add_pool(
    resource: &Document,
    pool: &Yaml,
    kafka: &Yaml,
    config: &Configs,
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let mut config = config.clone();
    let volumes = pool.at(&["storage", "volumes"]).items().len();
    if volumes > 1 {
        let dirs: Vec<String> = (0..volumes).map(|volume| format!("/data-{volume}")).collect();
        config.insert("log.dirs".to_owned(), dirs.join(","));
    }
    config.insert("process.roles".to_owned(), pool.at(&["roles"]).texts().join(","));

    // A pool's own pod template replaces that of the cluster as a whole.
    let placed = if pool.at(&["template", "pod"]).is_set() { pool } else { kafka };
    let mut zones = zones(placed, kafka).into_iter().cycle();
    let node = crate::properties::node(resource.place(pool), config);
    let replicas = count(resource, pool, "replicas", 0..=BROKERS_MAX)?.unwrap_or(0);
    cluster.nodes.extend((0..replicas).map(|_| Node { rack: zones.next(), ..node.clone() }));

    if replicas > 0 && is_ephemeral(pool) {
        cluster.warn_of_ephemeral_storage(title(resource).trim_end());
    }
    Ok(())
}

fn zones(owner: &Yaml, kafka: &Yaml) -> Vec<String> {
    let affinity = owner.at(&["template", "pod", "affinity"]);
    match kafka.at(&["rack", "topologyKey"]).text() {
        Some(label) => pinned_zones(&affinity, &[&label]),
        None => pinned_zones(&affinity, &ZONE_LABELS),
    }
}

fn is_ephemeral(owner: &Yaml) -> bool {
    let storage = owner.at(&["storage"]);
    let volumes = storage.at(&["volumes"]);
    volumes
        .items()
        .iter()
        .chain([&storage])
        .any(|volume| volume.at(&["type"]).text().is_some_and(|kind| kind == "ephemeral"))
}

pub(super) fn topic(resource: &Document) -> Result<Topic, ImportError> {
    let spec = resource.yaml.at(&["spec"]);
    Ok(Topic {
        name: spec.at(&["topicName"]).text().unwrap_or_else(|| name(resource)),
        partitions: count(resource, &spec, "partitions", 1..=i32::MAX as u32)?,
        replicas: count(resource, &spec, "replicas", 1..=BROKERS_MAX)?,
        assignments: Vec::new(),
        config: configs(&spec.at(&["config"])),
    })
}
