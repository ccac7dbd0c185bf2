//! Writes the scenario file, with a modest load and the chosen failure.

use std::collections::BTreeSet;

use trial_remote::GroupInfo;
use trial_scenarios::server_properties::{Configs, LeftOut, quoted};

use crate::description::{Description, Machine, Node, Topic, counted, listed, number};
use crate::layout::Layout;
use crate::topics::LOADED_MAX;
use crate::{Failure, ImportError, Imported, Options};

/// Records per second, over all topics.
const RATE: usize = 200;
const GROUPS_PER_TOPIC_MAX: usize = 3;
const MEMBERS_MAX: u32 = 3;
/// The consumer's default `session.timeout.ms`.
const SESSION_TIMEOUT_MS: u32 = 45_000;
/// By then the groups have formed.
const FAILURE_AT_S: u32 = 15;
/// The time that a failure lasts after the controller has noticed it. It exceeds the clients' timeouts.
const DEGRADED_S: u32 = 51;

pub(crate) fn scenario(
    mut cluster: Description,
    layout: &Layout,
    options: &Options,
    left_out: &LeftOut,
) -> Result<Imported, ImportError> {
    let mut tables = vec![cluster_table(&cluster, layout)];
    if !options.no_load {
        tables.extend(workloads(&mut cluster, layout));
    }
    let summary = summary(&cluster, layout);
    let (mut about, mut duration_s) = (format!("Imported from {}: {summary}.", cluster.origin), 20);
    if let Some(failure) = &options.failure {
        let (target, subject) = target(failure, &cluster, layout)?;
        let lasts_s =
            DEGRADED_S + number(&layout.config, "broker.session.timeout.ms").unwrap_or(9_000) / 1_000;
        tables.insert(
            1,
            format!("[[fault]]\nat = \"{FAILURE_AT_S}s\"\npower_off = {target}\nfor = \"{lasts_s}s\"\n"),
        );
        about += &format!(" {subject} loses power for {lasts_s} s.");
        duration_s = FAILURE_AT_S + lasts_s + 15;
    }
    if !cluster.quotas.is_empty() {
        let lines = cluster
            .quotas
            .iter()
            .map(|(id, limits)| format!("client_quota.{} = {}\n", quoted(id), inline(limits)));
        tables.push(format!("[[admin]]\nat = \"4s\"\n{}", lines.collect::<String>()));
    }
    tables.extend(cluster.machine.as_ref().map(machine_table));
    tables.extend(cluster.topics.iter().map(|topic| topic_table(topic, layout)));
    let mut seen = BTreeSet::new();
    let notes = cluster.notes.into_iter().chain(left_out.notes()).filter(|note| seen.insert(note.clone()));
    let notes: Vec<String> = notes.map(|note| note.replace(char::is_control, " ")).collect();
    let comments: String = notes.iter().map(|note| format!("# {note}\n")).collect();
    let no_topics = if cluster.topics.is_empty() { "topic = []\n" } else { "" };
    let head =
        format!("name = \"imported\"\nabout = {}\nduration = \"{duration_s}s\"\n{no_topics}", quoted(&about));
    Ok(Imported { toml: format!("{comments}\n{head}\n{}", tables.join("\n")), summary, notes })
}

fn summary(cluster: &Description, layout: &Layout) -> String {
    let counts = [
        (layout.brokers.len(), "broker"),
        (layout.controllers.len(), "dedicated controller"),
        (layout.zones().len(), "zone"),
        (cluster.topics.len(), "topic"),
        (cluster.topics.iter().filter_map(|topic| topic.partitions).sum::<u32>() as usize, "partition"),
    ];
    let present = counts.into_iter().filter(|(count, _)| *count > 0);
    present.map(|(count, noun)| counted(count, noun)).collect::<Vec<_>>().join(", ")
}

fn cluster_table(cluster: &Description, layout: &Layout) -> String {
    let Layout { brokers, controllers, config } = layout;
    let mut out = format!("[cluster]\nnodes = {}", brokers.len());
    let ids: Option<Vec<i32>> = brokers.iter().map(|node| node.id).collect();
    if let Some(ids) = ids.filter(|ids| ids.iter().zip(1..).any(|(id, own)| *id != own)) {
        out += &format!("    # broker-1 and up stand for your ids {ids:?}");
    }
    out += "\n";
    if !controllers.is_empty() {
        out += &format!("controllers = {}\n", controllers.len());
    }
    let combined = brokers.iter().filter(|node| node.is_controller).count();
    if combined != if controllers.is_empty() { brokers.len() } else { 0 } {
        out += &format!("combined = {combined}\n");
    }
    for (key, nodes) in [("racks", brokers), ("controller_racks", controllers)] {
        if nodes.iter().any(|node| node.rack.is_some()) {
            out += &format!("{key} = {}\n", list(nodes.iter().filter_map(|node| node.rack.clone())));
        }
    }
    if !cluster.features.is_empty() {
        let levels = cluster.features.iter().map(|(name, level)| ((*name).to_owned(), level.to_string()));
        out += &format!("features = {}\n", inline(&levels.collect()));
    }
    if !config.is_empty() {
        out += &format!("\n[cluster.config]\n{}\n", pairs(config).join("\n"));
    }
    out
}

fn machine_table(machine: &Machine) -> String {
    let size = machine.volume_gib.map_or(String::new(), |gib| format!("volume_size = \"{gib}GiB\"\n"));
    format!("[machine]\ntype = {}\nvolume = {}\n{size}", quoted(&machine.kind), quoted(machine.volume))
}

fn topic_table(topic: &Topic, layout: &Layout) -> String {
    let (name, partitions, replicas) =
        (quoted(&topic.name), topic.partitions.unwrap_or(1), topic.replicas.unwrap_or(1));
    let mut out =
        format!("[[topic]]\nname = {name}\npartitions = {partitions}\nreplication_factor = {replicas}\n");
    if !topic.config.is_empty() {
        out += &format!("config = {}\n", inline(&topic.config));
    }
    if topic.assignments.len() == partitions as usize {
        let row = |ids: &Vec<i32>| format!("    {},\n", list(ids.iter().filter_map(|id| layout.host(*id))));
        out += &format!("assignments = [\n{}]\n", topic.assignments.iter().map(row).collect::<String>());
    }
    out
}

/// A producer for each of the first topics, and the groups that read it or else a new one.
fn workloads(cluster: &mut Description, layout: &Layout) -> Vec<String> {
    let loaded = &cluster.topics[..cluster.topics.len().min(LOADED_MAX)];
    let (mut tables, mut used) = (Vec::new(), BTreeSet::new());
    for topic in loaded {
        let (name, rate) = (quoted(&topic.name), RATE / loaded.len());
        // Keys reach every partition, and compacted topics need them.
        tables.push(format!(
            "[[workload]]\nkind = \"produce\"\ntopic = {name}\nrate = \"{rate}/s\"\nkeys = 10000\n"
        ));
        let stand_in = GroupInfo { id: format!("{}-readers", topic.name), ..GroupInfo::default() };
        let readers =
            cluster.groups.iter().filter(|group| group.topics.contains(&topic.name) && !group.id.is_empty());
        let mut readers: Vec<&GroupInfo> = readers.collect();
        readers.sort_by_key(|group| group.members == 0);
        readers.resize(readers.len().clamp(1, GROUPS_PER_TOPIC_MAX), &stand_in);
        used.extend(readers.iter().map(|group| group.id.clone()));
        tables.extend(readers.into_iter().map(|group| consumers(topic, group, &layout.config)));
    }
    cluster.notes.push(format!(
        "assumed a load of {RATE} records/s on {}, with Kafka's client defaults and at most {MEMBERS_MAX} consumers per group and topic",
        listed(&loaded.iter().map(|topic| topic.name.clone()).collect::<Vec<_>>())
    ));
    let idle: Vec<String> =
        cluster.groups.iter().map(|group| group.id.clone()).filter(|id| !used.contains(id)).collect();
    cluster.leave_out(&format!("groups beyond {GROUPS_PER_TOPIC_MAX} for each topic with a load"), &idle);
    tables
}

fn consumers(topic: &Topic, group: &GroupInfo, brokers: &Configs) -> String {
    let (topic, id, clients) = (quoted(&topic.name), quoted(&group.id), group.members.clamp(1, MEMBERS_MAX));
    let session_ms = SESSION_TIMEOUT_MS
        .max(number(brokers, "group.min.session.timeout.ms").unwrap_or(0))
        .min(number(brokers, "group.max.session.timeout.ms").unwrap_or(u32::MAX));
    let config = match session_ms {
        _ if group.consumer_protocol => "config = { \"group.protocol\" = \"consumer\" }\n".to_owned(),
        SESSION_TIMEOUT_MS => String::new(),
        ..6_000 => format!(
            "config = {{ \"session.timeout.ms\" = {session_ms}, \"heartbeat.interval.ms\" = {} }}\n",
            session_ms / 3
        ),
        _ => format!("config = {{ \"session.timeout.ms\" = {session_ms} }}\n"),
    };
    format!("[[workload]]\nkind = \"consume\"\ntopic = {topic}\ngroup = {id}\nclients = {clients}\n{config}")
}

/// The fault's target, in TOML and in words.
fn target(
    failure: &Failure,
    cluster: &Description,
    layout: &Layout,
) -> Result<(String, String), ImportError> {
    Ok(match (failure, cluster.topics.first()) {
        (Failure::Controller, _) => (quoted("controller"), "The active controller".to_owned()),
        (Failure::Broker, None) => (quoted("broker-1"), "A broker".to_owned()),
        (Failure::Broker, Some(Topic { name, .. })) => {
            (format!("{{ leader_of = \"{name}-0\" }}"), format!("The leader of {name}-0"))
        }
        (Failure::Zone(wanted), _) => {
            let zones = Vec::from_iter(layout.zones());
            let weight = |zone: &&String| {
                let nodes: Vec<&Node> =
                    layout.nodes().filter(|node| node.rack.as_ref() == Some(zone)).collect();
                (nodes.iter().filter(|node| node.is_controller).count(), nodes.len())
            };
            let candidates =
                zones.iter().rev().filter(|zone| wanted.as_ref().is_none_or(|wanted| wanted == *zone));
            let unknown =
                || ImportError::new("--fail", format!("there is no such zone, only {}", listed(&zones)));
            let zone = candidates.max_by_key(weight).ok_or_else(unknown)?;
            (format!("{{ rack = {} }}", quoted(zone)), format!("Zone {zone}"))
        }
    })
}

fn pairs(config: &Configs) -> Vec<String> {
    let pair = |(name, value): (&String, &String)| {
        let bare = value
            .parse::<i64>()
            .map(|n| n.to_string())
            .or_else(|_| value.parse::<bool>().map(|b| b.to_string()));
        format!("{} = {}", quoted(name), bare.unwrap_or_else(|_| quoted(value)))
    };
    config.iter().map(pair).collect()
}

fn inline(config: &Configs) -> String {
    format!("{{ {} }}", pairs(config).join(", "))
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.map(|item| quoted(&item)).collect::<Vec<_>>().join(", "))
}
