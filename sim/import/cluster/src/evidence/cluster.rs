//! Adds the nodes, configs and topics of the evidence to what other files describe.
//!
//! Brokers become `broker-1` and up in the order of their ids, those that are also controllers first, and a note maps
//! the ids. If the evidence names no controller, the run gets three dedicated ones. The run starts with empty topics
//! and full ISRs. It gets the real leaders by making them the preferred ones, unless it replays a preferred election.

use trial_import_inputs::first_few;
use trial_metadata::config::ConfigScope;
use trial_metadata::feature::{METADATA_VERSION_FEATURE, features};
use trial_node::{Behavior, KafkaVersion};
use trial_scenarios::server_properties::{Configs, LeftOut};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use super::facts::{Event, Evidence, NodeFacts, Owner, Sign, UNDATED, commonest};
use super::infer::{Step, Story};
use super::merge::PARTITIONS_MAX;
use super::state::{Partition, State};
use super::window::Window;
use crate::description::{BROKERS_MAX, Description, FEATURES, INTERNAL_TOPICS, Node, Topic, number};
use crate::notes::Gap;
use crate::properties::{self, QUORUM_LISTS};

/// Describes the cluster as it was when the window opened, or else at the end of the evidence.
pub(super) fn describe(
    evidence: &Evidence,
    story: &Story,
    window: Option<Window>,
    cluster: &mut Description,
) {
    let (from, until) = window.map_or((UNDATED + 1, UNDATED + 1), |it| (it.from, it.until));
    let mut state = opening_state(evidence, window, cluster);
    for topic in &story.unclean_topics {
        let config = state.configs.entry(Owner::Topic(topic.clone())).or_default();
        config.entry("unclean.leader.election.enable".to_owned()).or_insert_with(|| {
            cluster
                .notes
                .harmless()
                .push(format!("assumed that {topic} allows unclean elections, since it had one"));
            "true".to_owned()
        });
    }
    add_version(evidence, cluster);

    let is_complete =
        (!cluster.nodes.is_empty() && !cluster.is_partial) || evidence.supported_level.is_some();
    let holders = SortedSet::from_iter(
        state.topics.values().flat_map(SortedMap::values).flat_map(|it| it.replicas.iter().flatten()),
    );
    let has_left = |id| {
        let left = story.steps.iter().rfind(|(at, step)| *at < from && *step == Step::Unregister(id));
        let mut returns = evidence.facts.iter().filter(|fact| fact.event == Event::Node(id, Sign::Unfenced));
        !holders.contains(&id)
            && left.is_some_and(|(at, _)| !returns.any(|fact| (*at..=until).contains(&fact.at)))
    };
    for (id, facts) in evidence.nodes.iter().filter(|(id, facts)| facts.is_voter || !has_left(**id)) {
        let node = node(*id, facts, (from, until), cluster);
        place(node, evidence, cluster);
    }

    let shared = shared_config(evidence, &state, cluster);
    let has_configs = cluster.nodes.iter().any(|node| !node.name.is_empty());
    if !is_complete {
        assume_rest(evidence, &shared, cluster);
    }
    // On a broker, a made-up controller would share the faults, and cause elections that the cluster never had.
    if window.is_some() && !cluster.nodes.iter().any(|node| node.is_controller) {
        cluster.nodes.extend(vec![Node { is_controller: true, ..Node::default() }; 3]);
        cluster
            .notes
            .harmless()
            .push("assumed 3 dedicated controllers, since the evidence names none".to_owned());
    }
    if !has_configs {
        cluster.notes.harmless().push(
            "assumed Kafka's defaults for the brokers; add a server.properties, or a broker's log that includes its startup, where it prints its configs"
                .to_owned(),
        );
    }
    for node in cluster.nodes.iter_mut().filter(|node| !has_configs || !node.name.is_empty()) {
        let own = node.id.and_then(|id| state.configs.get(&Owner::Broker(id)));
        node.config.extend(shared.clone().into_iter().chain(own.cloned().unwrap_or_default()));
        if !has_configs {
            node.name = "the brokers".to_owned();
        }
    }

    cluster.is_partial = false;
    cluster.is_of_evidence = true;

    // A preferred election needs the true order of the replicas.
    let elects =
        |(at, step): &(i64, Step)| (from..=until).contains(at) && matches!(step, Step::ElectPreferred { .. });
    add_topics(evidence, state, window.is_some() && !story.steps.iter().any(elects), cluster);
}

/// Returns the state at the start of the run. Topics that were created after it count only if there are no others.
fn opening_state(evidence: &Evidence, window: Option<Window>, cluster: &mut Description) -> State {
    let Some(window) = window else { return State::at(&evidence.facts, UNDATED + 1, UNDATED + 1) };
    let [state, with_later] =
        [window.observed_until, UNDATED].map(|until| State::at(&evidence.facts, window.from, until));
    let is_of_user = |name: &&String| !name.starts_with("__");
    let later = with_later.topics.keys().filter(is_of_user).filter(|name| !state.topics.contains_key(*name));
    let later = Vec::from_iter(later.cloned());

    if later.is_empty() || state.topics.keys().any(|name| is_of_user(&name)) {
        cluster.leave_out(Gap::Harmless, "topics that were created after the incident", &later);
        return state;
    }
    cluster
        .notes
        .harmless()
        .push(format!("the run starts with {}, which your cluster got only later", first_few(&later)));
    with_later
}

pub(super) fn add_version(evidence: &Evidence, cluster: &mut Description) {
    let finalized = evidence.features.get(METADATA_VERSION_FEATURE).map(|(_, level)| *level);
    let by_level = evidence.supported_level.or(finalized).map(|level| {
        let reaches = |kafka: &KafkaVersion| {
            features(Behavior::default().with_kafka(*kafka))
                .any(|it| it.name == METADATA_VERSION_FEATURE && it.max >= level)
        };
        KafkaVersion::ALL.into_iter().find(reaches).unwrap_or(KafkaVersion::nearest((u32::MAX, 0))).numbers()
    });
    let of_zookeeper = evidence.has_zookeeper.then(|| KafkaVersion::V3_9.numbers());
    cluster.release =
        evidence.release.map(|(_, release)| release).or(by_level).or(cluster.release).or(of_zookeeper);

    for name in FEATURES {
        let level = evidence.features.get(name).map(|(_, level)| *level).or(finalized.map(|_| 0));
        cluster.features.extend(level.map(|level| (name, level)));
    }
}

/// A node that logged no configs gets no name, so that it has no say in those of the cluster.
pub(super) fn node(id: i32, facts: &NodeFacts, (from, until): (i64, i64), cluster: &mut Description) -> Node {
    let kafka = cluster.kafka().unwrap_or_default();
    let block = facts.configs.iter().rfind(|(at, _)| *at <= from).or(facts.configs.first());
    let mut node = block
        .map_or_else(Node::default, |(_, config)| properties::node(format!("node {id}"), config.clone()));

    let later = facts
        .configs
        .iter()
        .filter(|(at, _)| (from..until + 60_000).contains(at))
        .flat_map(|(_, config)| config);
    let changed = later.filter(|(name, value)| {
        ConfigScope::Broker.has_effect(name, kafka)
            && block.is_some_and(|(_, old)| old.get(*name) != Some(value))
    });
    let changed = Vec::from_iter(SortedSet::from_iter(changed.map(|(name, _)| name.clone())));
    cluster.leave_out_settings(
        Gap::Harmless,
        "changed during the incident, unless a step below sets it",
        &changed,
    );

    // A block has every config, and only those that somebody set are worth a line or a note.
    let is_default =
        |name: &str, value: &str, kafka| ConfigScope::Broker.kafka_default(name, kafka) == Some(value);
    node.config.retain(|name, value| match ConfigScope::Broker.has_effect(name, kafka) {
        _ if QUORUM_LISTS.contains(&name.as_str()) || ["log.dir", "log.dirs"].contains(&name.as_str()) => {
            false
        }
        _ if name == "group.consumer.assignors" && is_old_default(value) => false,
        true => {
            !is_default(name, value, kafka)
                && LeftOut::new(kafka)
                    .sort(ConfigScope::Broker, [(name.clone(), value.clone())].into())
                    .is_ok()
        }
        false => !KafkaVersion::ALL.into_iter().any(|kafka| is_default(name, value, kafka)),
    });

    Node {
        id: (id >= 0).then_some(id),
        is_broker: facts.is_broker,
        is_controller: facts.is_voter,
        rack: facts.rack.clone().or(node.rack),
        ..node
    }
}

/// Before 4.0, the default of `group.consumer.assignors` named classes.
fn is_old_default(assignors: &str) -> bool {
    let names = assignors.replace("org.apache.kafka.coordinator.group.assignor.", "");
    ["RangeAssignor", "UniformAssignor,RangeAssignor"].contains(&names.as_str())
}

/// Merges a node into the one that another file describes: by its id, or else by its role.
fn place(node: Node, evidence: &Evidence, cluster: &mut Description) {
    let is_free =
        |other: &Node| other.id.is_none_or(|id| !cluster.is_partial && !evidence.nodes.contains_key(&id));
    let same = cluster.nodes.iter().position(|other| other.id == node.id && node.id.is_some());
    let fits = |other: &Node| if node.is_broker { other.is_broker } else { other.is_controller };
    let Some(index) = same.or_else(|| cluster.nodes.iter().position(|other| is_free(other) && fits(other)))
    else {
        return cluster.nodes.push(node);
    };

    let known = &mut cluster.nodes[index];
    known.id = node.id.or(known.id);
    known.is_broker |= node.is_broker;
    known.is_controller |= node.is_controller;
    known.rack = node.rack.or(known.rack.take());
    if !node.name.is_empty() {
        known.name = node.name;
        known.config = node.config;
    }
}

/// Returns the configs that override those of every node.
fn shared_config(evidence: &Evidence, state: &State, cluster: &mut Description) -> Configs {
    let mut shared = state.configs.get(&Owner::Cluster).cloned().unwrap_or_default();
    for (name, prefix) in INTERNAL_TOPICS {
        // Logs may show only some of the partitions.
        let is_whole =
            evidence.described.contains_key(name) || evidence.topic_names.values().any(|it| it == name);
        let Some(partitions) = state.topics.get(name).filter(|_| is_whole) else { continue };
        let (count, replicas) = counts(evidence, name, partitions);
        shared.insert(format!("{prefix}.num.partitions"), count.to_string());
        shared.insert(format!("{prefix}.replication.factor"), replicas.to_string());
        cluster.notes.harmless().push(
            "the run places internal topics by itself, so groups may have other coordinators".to_owned(),
        );
    }

    let logged = |node: &NodeFacts| Some(node.configs.last()?.1.get("log.dirs")?.split(',').count());
    let dirs = evidence.nodes.values().map(|node| logged(node).unwrap_or(node.log_dirs)).max().unwrap_or(0);
    if dirs > 1 {
        shared
            .insert("log.dirs".to_owned(), Vec::from_iter((0..dirs).map(|dir| format!("/d{dir}"))).join(","));
    }
    if evidence.has_zookeeper {
        shared.insert("broker.session.timeout.ms".to_owned(), evidence.session_ms().to_string());
    }
    shared
}

/// Adds the nodes that the evidence implies but does not show.
fn assume_rest(evidence: &Evidence, shared: &Configs, cluster: &mut Description) {
    if cluster.nodes.iter().any(|node| node.is_broker && node.is_controller) {
        for node in cluster.nodes.iter_mut().filter(|node| node.name.is_empty()) {
            node.is_broker = true;
        }
    }
    if evidence.has_zookeeper && !cluster.nodes.iter().any(|node| node.is_controller) {
        cluster.replace_zookeeper(
            evidence.setting("zookeeper.connect").map_or(3, |list| list.split(',').count()),
        );
    }

    let of_configs = [("default.replication.factor", 1), ("offsets.topic.replication.factor", 3)].map(
        |(name, default)| match number(shared, name).or_else(|| evidence.setting(name)?.parse().ok()) {
            Some(factor) => (factor, format!("{name} is")),
            None => (default, format!("{name} defaults to")),
        },
    );
    let of_topics = evidence
        .described
        .iter()
        .filter_map(|(name, topic)| Some((topic.replicas?, format!("the replication factor of {name} is"))));
    let (needed, reason) =
        of_configs.into_iter().chain(of_topics).max_by_key(|(factor, _)| *factor).unwrap_or_default();

    let known = cluster.nodes.iter().filter(|node| node.is_broker).count() as u32;
    let has_voters = evidence.setting(QUORUM_LISTS[0]).is_none()
        && cluster.nodes.iter().any(|it| it.is_broker && it.is_controller);
    for index in known..needed.min(BROKERS_MAX) {
        let id = (1..).find(|id| {
            !evidence.nodes.contains_key(id) && cluster.nodes.iter().all(|node| node.id != Some(*id))
        });
        cluster.nodes.push(Node {
            id,
            is_broker: true,
            is_controller: has_voters && index < 3,
            ..Node::default()
        });
    }
    if needed > known {
        cluster.notes.harmless().push(format!(
            "assumed {}, since {reason} {needed}; the evidence shows {known}",
            counted(needed.into(), "broker")
        ));
    }
}

/// Returns a topic's number of partitions and its replication factor.
pub(super) fn counts(evidence: &Evidence, name: &str, partitions: &SortedMap<u32, Partition>) -> (u32, u32) {
    let described = evidence.described.get(name);
    let seen = partitions.last_key_value().map_or(1, |(index, _)| index + 1);
    let count = described
        .and_then(|it| it.partitions)
        .filter(|_| evidence.supported_level.is_none())
        .unwrap_or(0)
        .clamp(seen, PARTITIONS_MAX);

    let listed =
        commonest(&mut partitions.values().filter_map(|it| Some(it.replicas.as_ref()?.len() as i64)));
    let held = partitions.values().map(|it| it.holders.len() as u32).max();
    (count, listed.map(|it| it as u32).or(described.and_then(|it| it.replicas)).or(held).unwrap_or(1).max(1))
}

fn add_topics(evidence: &Evidence, mut state: State, keeps_leaders: bool, cluster: &mut Description) {
    for name in evidence.described.keys().filter(|_| evidence.supported_level.is_none()) {
        state.topics.entry(name.clone()).or_default();
    }
    let brokers =
        Vec::from_iter(cluster.nodes.iter().filter(|node| node.is_broker).filter_map(|node| node.id));

    let is_shown =
        |topic: &mut Topic| state.topics.contains_key(&topic.name) && !topic.name.starts_with("__");
    let mut declared = SortedMap::new();
    for topic in cluster.topics.extract_if(.., is_shown) {
        declared.insert(topic.name.clone(), topic);
    }

    let mut guessed = Vec::new();
    let mut reordered = Vec::new();
    let mut unsettled = Vec::new();
    for (name, partitions) in state.topics.iter().filter(|(name, _)| !name.starts_with("__")) {
        let declared = declared.remove(name).unwrap_or_default();
        let (mut count, mut factor) = counts(evidence, name, partitions);
        if partitions.values().all(|it| it.replicas.is_none()) {
            count = count.max(declared.partitions.unwrap_or(0).min(PARTITIONS_MAX));
            factor = factor.max(declared.replicas.unwrap_or(0));
        }

        let mut assignments = Vec::new();
        for index in 0..count {
            let partition = partitions.get(&index).cloned().unwrap_or_default();
            let known = partition.replicas.as_ref().unwrap_or(&partition.holders);
            let spare = brokers
                .iter()
                .cycle()
                .skip(index as usize % brokers.len().max(1))
                .take(brokers.len())
                .filter(|id| !known.contains(id));
            let mut replicas = Vec::from_iter(known.iter().chain(spare).copied().take(factor as usize));

            let label = || format!("{name}-{index}");
            guessed.extend((partition.replicas.as_ref() != Some(&replicas)).then(label));
            if let Some(place @ 1..) =
                replicas.iter().position(|id| keeps_leaders && partition.leader == Some(*id))
            {
                replicas[..=place].rotate_right(1);
                reordered.push(label());
            }

            let is_short = partition.isr.is_some_and(|isr| isr.len() < replicas.len());
            unsettled.extend(
                (is_short || partition.leader.is_some_and(|id| replicas.first() != Some(&id))).then(label),
            );
            assignments.push(replicas);
        }

        let mut config = declared.config;
        config.extend(state.configs.remove(&Owner::Topic(name.clone())).unwrap_or_default());
        assignments.retain(|replicas| replicas.len() == factor as usize);
        cluster.topics.push(Topic {
            name: name.clone(),
            partitions: Some(count),
            replicas: Some(factor),
            assignments,
            config,
        });
    }

    if !guessed.is_empty() {
        cluster.notes.harmless().push(format!(
            "guessed the replicas of {}; `kafka-topics --describe` shows them",
            first_few(&guessed)
        ));
    }
    if !reordered.is_empty() {
        cluster.notes.harmless().push(format!(
            "to start with your leaders, the run makes them the preferred ones of {}",
            first_few(&reordered)
        ));
    }
    if !unsettled.is_empty() {
        cluster.notes.harmless().push(format!(
            "the run starts with full ISRs and preferred leaders, unlike your {}",
            first_few(&unsettled)
        ));
    }
}
