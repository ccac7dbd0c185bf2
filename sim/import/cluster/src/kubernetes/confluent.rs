//! Reads the `Kafka`, `KRaftController`, `Zookeeper` and `KafkaTopic` resources of Confluent for Kubernetes.

use trial_scenarios::server_properties::Configs;

use super::{
    ZONE_LABELS, agree, kind, name, namespace, pinned_zones, title, unused_fields, warn_of_unused_racks,
};
use crate::description::{BROKERS_MAX, Description, Node, Topic};
use crate::documents::Document;
use crate::fields::{configs, count};
use crate::images::Image;
use crate::notes::Gap;
use crate::{ImportError, properties};

/// The configs that the operator sets to 1 in a cluster of fewer than three brokers.
const OF_SMALL_CLUSTERS: [&str; 4] = [
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
];
/// The size of a quorum whose resource is not among the files.
const QUORUM_ASSUMED: usize = 3;

pub(super) fn belongs(resource: &Document, kafka: &Document) -> bool {
    let (reference, referrer, target) = match &*kind(resource) {
        "KRaftController" => {
            (kafka.yaml.at(&["spec", "dependencies", "kRaftController", "clusterRef"]), kafka, resource)
        }
        _ => (resource.yaml.at(&["spec", "kafkaClusterRef"]), resource, kafka),
    };
    let home = reference.at(&["namespace"]).text().or(namespace(referrer));
    agree(reference.at(&["name"]).text(), Some(name(target))) && agree(home, namespace(target))
}

pub(super) fn read(
    kafka: &Document,
    quorums: &[&Document],
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let spec = kafka.yaml.at(&["spec"]);
    cluster.has_zones = spec.at(&["rackAssignment"]).is_set();
    cluster.nodes = nodes(kafka, "broker")?;
    if cluster.nodes.is_empty() {
        return Err(ImportError::new(
            kafka.place(&spec),
            format!("Kafka {} has no brokers; set spec.replicas", name(kafka)),
        ));
    }

    let is_small = cluster.nodes.len() < 3;
    let zones = count(kafka, &spec.at(&["rackAssignment"]), "availabilityZoneCount", 1..=BROKERS_MAX)?;
    for (index, node) in (0..).zip(&mut cluster.nodes) {
        // The operator derives such racks from the brokers' ids.
        node.rack = zones.map(|zones| (index % zones).to_string()).or(node.rack.take());
        for name in OF_SMALL_CLUSTERS.iter().filter(|_| is_small) {
            node.config.entry((*name).to_owned()).or_insert("1".to_owned());
        }
    }

    add_quorum(kafka, quorums, cluster)?;
    warn_of_unused_racks("spec.rackAssignment", cluster);
    if let Some(release) = spec.at(&["image", "application"]).text().and_then(|image| Image(&image).release())
    {
        cluster.set_release(release);
    }

    let note = "assumed Kafka's defaults beyond configOverrides.server; Confluent's operator adds settings of its own \
                that may differ, such as min.insync.replicas, and `trial import --bootstrap` shows them";
    cluster.notes.harmless().push(note.to_owned());
    let used = ["configOverrides", "dependencies", "image", "podTemplate", "rackAssignment", "replicas"];
    cluster.leave_out_settings(
        Gap::Harmless,
        "listeners, security, pods and add-ons are not imported",
        &unused_fields(kafka, &["spec"], &used),
    );
    Ok(())
}

fn add_quorum(kafka: &Document, quorums: &[&Document], cluster: &mut Description) -> Result<(), ImportError> {
    let dependencies = kafka.yaml.at(&["spec", "dependencies"]);
    let has_zookeeper =
        dependencies.at(&["zookeeper"]).is_set() || quorums.iter().any(|quorum| kind(quorum) == "Zookeeper");
    let wanted = if has_zookeeper && !dependencies.at(&["kRaftController"]).is_set() {
        "Zookeeper"
    } else {
        "KRaftController"
    };
    let found = quorums.iter().position(|quorum| kind(quorum) == wanted);
    let others = quorums.iter().enumerate().filter(|(index, _)| Some(*index) != found);
    cluster.leave_out(
        Gap::Harmless,
        "not the quorum of this cluster",
        &Vec::from_iter(others.map(|(_, quorum)| title(quorum))),
    );

    let mut servers = found.map(|index| nodes(quorums[index], "controller")).transpose()?.unwrap_or_default();
    if servers.is_empty() {
        servers = vec![Node { is_controller: true, ..Node::default() }; QUORUM_ASSUMED];
        cluster.notes.harmless().push(format!(
            "assumed a {wanted} of {QUORUM_ASSUMED} replicas; add the file with that resource"
        ));
    }

    if wanted == "Zookeeper" {
        cluster.replace_zookeeper(servers.len());
    } else {
        cluster.nodes.extend(servers);
    }
    Ok(())
}

fn nodes(resource: &Document, role: &str) -> Result<Vec<Node>, ImportError> {
    let spec = resource.yaml.at(&["spec"]);
    let overrides = spec.at(&["configOverrides", "server"]);
    let mut config = Configs::new();
    for line in overrides.items() {
        let Some(text) = line.text() else {
            return Err(ImportError::new(
                resource.place(line),
                "configOverrides.server: expected entries like name=value",
            ));
        };
        config.extend(properties::embedded(&resource.place(line), &text)?);
    }
    config.insert("process.roles".to_owned(), role.to_owned());

    let given_labels = spec.at(&["rackAssignment", "nodeLabels"]).texts();
    let labels: Vec<&str> = given_labels.iter().map(String::as_str).collect();
    let labels = if labels.is_empty() { &ZONE_LABELS } else { &labels[..] };
    let mut zones = pinned_zones(&spec.at(&["podTemplate", "affinity"]), labels).into_iter().cycle();

    let node = properties::node(resource.place(&spec), config);
    let replicas = count(resource, &spec, "replicas", 0..=BROKERS_MAX)?.unwrap_or(0);
    Ok((0..replicas)
        .map(|_| Node { id: None, rack: node.rack.clone().or(zones.next()), ..node.clone() })
        .collect())
}

pub(super) fn topic(resource: &Document) -> Result<Topic, ImportError> {
    let spec = resource.yaml.at(&["spec"]);
    Ok(Topic {
        name: spec.at(&["name"]).text().unwrap_or_else(|| name(resource)),
        partitions: count(resource, &spec, "partitionCount", 1..=i32::MAX as u32)?,
        replicas: count(resource, &spec, "replicas", 1..=BROKERS_MAX)?,
        assignments: Vec::new(),
        config: configs(&spec.at(&["configs"])),
    })
}
