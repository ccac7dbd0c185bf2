//! Describes a running cluster from its survey.

use trial_remote_cluster::{ClusterError, GroupInfo, QuotaInfo, Survey};
use trial_sorted::SortedSet;
use trial_text::format::counted;

use crate::description::{Description, FEATURES, Group, INTERNAL_TOPICS, Node, Topic, release};
use crate::notes::Gap;
use crate::properties::{self, QUORUM_LISTS};

const ENFORCED_QUOTAS: [&str; 3] = ["producer_byte_rate", "consumer_byte_rate", "controller_mutation_rate"];

pub(crate) fn describe(mut survey: Survey) -> Description {
    let mut cluster = Description { origin: "a running cluster".to_owned(), ..Description::default() };
    cluster.leave_out(
        Gap::Harmless,
        "could not be read",
        &survey.unread.iter().map(unread).collect::<Vec<_>>(),
    );
    add_nodes(&survey, &mut cluster);
    cluster.release = survey.info.software.release.and_then(release);
    cluster.features.extend(FEATURES.map(|name| (name, survey.features.get(name).copied().unwrap_or(0))));
    for topic in survey.info.topics.into_iter().filter(|topic| !topic.internal) {
        let assignments = survey.assignments.remove(&topic.name).unwrap_or_default();
        // A partition that is being moved has extra replicas.
        let replicas =
            assignments.iter().map(|replicas| replicas.len() as u32).min().or(Some(topic.replicas));
        let config = survey.topic_configs.remove(&topic.name).unwrap_or_default();
        cluster.topics.push(Topic {
            name: topic.name,
            partitions: Some(topic.partitions),
            replicas,
            assignments,
            config,
        });
    }
    add_quotas(&survey.quotas, &mut cluster);
    let never =
        ["records", "offsets", "users", "ACLs", "the configs of groups", "the placement of internal topics"];
    cluster.leave_out(Gap::Harmless, "never imported", &never.map(str::to_owned));

    let group = |GroupInfo { id, members, consumer_protocol, topics }| Group {
        id,
        members,
        consumer_protocol,
        topics,
    };
    Description { groups: survey.groups.into_iter().map(group).collect(), ..cluster }
}

fn unread(error: &ClusterError) -> String {
    match error {
        ClusterError::Refused { what, code: Some(code), .. }
            if format!("{code:?}").contains("Authorization") =>
        {
            format!("no permission to {what} (grant Describe and DescribeConfigs)")
        }
        other => other.to_string(),
    }
}

fn add_nodes(survey: &Survey, cluster: &mut Description) {
    let brokers = survey.info.brokers.iter().map(|broker| {
        let mut config = survey.broker_configs.get(&broker.id).cloned().unwrap_or_default();
        // The topics keep the shape they were created with, whatever the configs say today.
        for (name, prefix) in INTERNAL_TOPICS {
            let Some(topic) = survey.info.topics.iter().find(|topic| topic.name == name) else { continue };
            config.insert(format!("{prefix}.num.partitions"), topic.partitions.to_string());
            config.insert(format!("{prefix}.replication.factor"), topic.replicas.to_string());
        }
        config.retain(|name, _| survey.voters.is_empty() || !QUORUM_LISTS.contains(&name.as_str()));
        let node = properties::node(format!("broker {}", broker.id), config);
        Node { id: Some(broker.id), rack: broker.rack.clone(), ..node }
    });
    let mut nodes: Vec<Node> = brokers.collect();

    let holders: SortedSet<i32> = survey.assignments.values().flatten().flatten().copied().collect();
    for id in holders.iter().chain(&survey.voters) {
        if !nodes.iter().any(|node| node.id == Some(*id)) {
            let is_broker = holders.contains(id);
            nodes.push(Node { id: Some(*id), is_broker, ..Node::default() });
            if is_broker {
                cluster.notes.harmless().push(format!("broker {id} is down now, but runs in the scenario"));
            }
        }
    }

    for node in nodes.iter_mut().filter(|_| !survey.voters.is_empty()) {
        node.is_controller = node.id.is_some_and(|id| survey.voters.contains(&id));
    }

    properties::add_nodes(nodes, cluster);
    if cluster.nodes.iter().any(|node| !node.is_broker) {
        cluster.leave_out(
            Gap::Harmless,
            "brokers do not show them",
            &["the dedicated controllers' own configs".to_owned()],
        );
    }
}

fn add_quotas(quotas: &[QuotaInfo], cluster: &mut Description) {
    let mut skipped = 0;
    for quota in quotas {
        let client = quota.entity.get("client-id").filter(|_| quota.entity.len() == 1);
        for (name, limit) in &quota.limits {
            let Some(client) = client.filter(|_| ENFORCED_QUOTAS.contains(&name.as_str())) else {
                skipped += 1;
                continue;
            };
            let limits =
                cluster.quotas.entry(client.as_deref().unwrap_or("<default>").to_owned()).or_default();
            limits.insert(name.clone(), (limit.ceil() as u32).to_string());
        }
    }
    if skipped > 0 {
        cluster.leave_out(
            Gap::Harmless,
            "scenarios have no quotas by user, address or request time",
            &[counted(skipped as u64, "quota")],
        );
    }
}
