//! Chooses the topics of a scenario, and orders them so that the load on the first few says the most.

use trial_import_inputs::patterns::{check_patterns, is_selected};
use trial_metadata::config::ConfigScope;
use trial_scenarios::server_properties::LeftOut;
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::description::{Description, Topic, number};
use crate::layout::Layout;
use crate::notes::Gap;
use crate::{ImportError, ImportOptions, PARTITIONS_DEFAULT};

/// The most topics that get producers and consumers.
pub(crate) const LOADED_MAX: usize = 8;
/// The configs that, with the replication factor, decide how a topic takes a failure.
const DURABILITY: [&str; 3] = ["min.insync.replicas", "unclean.leader.election.enable", "cleanup.policy"];

/// Leaves the cluster with topics that a scenario accepts, all with their counts set.
pub(crate) fn fit(
    cluster: &mut Description,
    layout: &Layout,
    options: &ImportOptions,
    left_out: &mut LeftOut,
) -> Result<(), ImportError> {
    if !cluster.clients.is_empty() {
        crate::clients::load::add_topics(cluster, layout);
    }
    select(cluster, &options.topics)?;
    if cluster.topics.is_empty() && !options.no_load {
        add_sample(cluster, layout);
    }

    let mut lowered = Vec::new();
    let mut unplaced = Vec::new();
    for topic in &mut cluster.topics {
        let sorted = left_out.sort(ConfigScope::Topic, std::mem::take(&mut topic.config));
        topic.config = sorted.map_err(|what| ImportError::new(format!("topic {}", topic.name), what))?;

        let or_default =
            |count: Option<u32>, name| count.or(number(&layout.config, name)).unwrap_or(1).max(1);
        let replicas = or_default(topic.replicas, "default.replication.factor");
        topic.partitions = Some(or_default(topic.partitions, "num.partitions"));
        topic.replicas = Some(replicas.min(layout.brokers.len() as u32));
        if topic.replicas != Some(replicas) {
            lowered.push(topic.name.clone());
            cluster.oversized.push((topic.name.clone(), replicas));
        }

        for nodes in &mut topic.assignments {
            nodes.truncate(replicas as usize);
        }
        if topic.assignments.iter().flatten().any(|id| layout.host(*id).is_none()) {
            topic.assignments.clear();
            unplaced.push(topic.name.clone());
        }
    }
    cluster.leave_out(Gap::Harmless, "replica placement on ids that no broker is known to have", &unplaced);
    cluster.leave_out(Gap::Harmless, "replicas beyond the number of brokers", &lowered);

    rank(cluster);
    // Real clients need every topic as it is.
    if cluster.wiring.is_none() {
        limit(cluster, options.partitions_max.unwrap_or(PARTITIONS_DEFAULT));
    }
    Ok(())
}

/// Gives the load a topic.
fn add_sample(cluster: &mut Description, layout: &Layout) {
    let partitions = number(&layout.config, "num.partitions").max(Some(layout.brokers.len() as u32));
    let brokers = layout.brokers.len() as u32;
    let replicas = number(&layout.config, "default.replication.factor").unwrap_or(3).min(brokers);
    cluster.topics.push(Topic {
        name: "sample".to_owned(),
        partitions,
        replicas: Some(replicas),
        ..Topic::default()
    });

    let sample =
        format!("the topic sample with replication factor {replicas}, since the source has no topics");
    cluster.notes.harmless().push(format!("added {sample}"));
    cluster.made_up.push(sample);
    if replicas > 1 && !layout.config.contains_key("default.replication.factor") {
        cluster.notes.harmless().push("the source has no default.replication.factor; without it, your own topics have one copy unless they ask for more".to_owned());
    }
}

fn select(cluster: &mut Description, patterns: &[String]) -> Result<(), ImportError> {
    drop_repeated(cluster);
    let illegal = cluster.topics.extract_if(.., |topic| !trial_scenarios::is_topic_name(&topic.name));
    let illegal: Vec<String> = illegal.map(|topic| topic.name).collect();
    cluster.leave_out(Gap::Harmless, "topics with reserved or invalid names", &illegal);
    check_patterns(patterns, &Vec::from_iter(cluster.topics.iter().map(|topic| topic.name.as_str())))?;
    cluster.topics.retain(|topic| is_selected(patterns, &topic.name));
    Ok(())
}

/// Keeps the first definition of each name, since Kafka refuses to create a topic again.
fn drop_repeated(cluster: &mut Description) {
    let mut first: SortedMap<String, Topic> = SortedMap::new();
    let mut differing = SortedSet::new();
    let mut can_decide = false;
    cluster.topics.retain(|topic| match first.get(&topic.name) {
        Some(earlier) => {
            can_decide |= durability(earlier) != durability(topic);
            differing.extend((earlier != topic).then(|| topic.name.clone()));
            false
        }
        None => first.insert(topic.name.clone(), topic.clone()).is_none(),
    });
    cluster.leave_out(
        Gap::Setting.only_if(can_decide),
        "later definitions of topics that are given twice",
        &Vec::from_iter(differing),
    );
}

/// Returns all that decides how a topic takes a failure.
pub(crate) fn durability(topic: &Topic) -> (Option<u32>, [Option<String>; 3]) {
    (topic.replicas, DURABILITY.map(|name| topic.config.get(name).cloned()))
}

/// Returns true for a config of a broker or a topic that decides how a topic takes a failure.
pub(crate) fn decides_durability(name: &str) -> bool {
    DURABILITY.iter().any(|it| name.ends_with(it)) || name.ends_with("replication.factor")
}

/// Puts one topic of each durability first, then those that groups read, and tools' topics last.
fn rank(cluster: &mut Description) {
    let read: SortedSet<&String> = cluster.groups.iter().flat_map(|group| &group.topics).collect();
    cluster.topics.stable_sort_by_key(|topic| (topic.name.starts_with('_'), !read.contains(&topic.name)));
    let mut seen = SortedSet::new();
    let is_new = |topic: &Topic| seen.insert(durability(topic));
    let (first, rest): (Vec<_>, Vec<_>) = cluster.topics.drain(..).partition(is_new);
    cluster.topics = [first, rest].concat();
    cluster.topics.stable_sort_by_key(|topic| !cluster.struck.contains(&topic.name));
}

/// Shrinks the loaded topics if they alone exceed the limit, and drops the other topics that do not fit.
fn limit(cluster: &mut Description, partitions_max: u32) {
    let size = |topic: &Topic| topic.partitions.unwrap_or(1);
    let loaded = cluster.topics.len().min(LOADED_MAX);
    let mut cut = Vec::new();
    if cluster.topics[..loaded].iter().map(size).fold(0, u32::saturating_add) > partitions_max {
        let share = (partitions_max / loaded as u32).max(1);
        for topic in cluster.topics[..loaded].iter_mut().filter(|topic| size(topic) > share) {
            cut.push(format!("{} partitions of {}", size(topic) - share, topic.name));
            topic.partitions = Some(share);
            topic.assignments.truncate(share as usize);
        }
    }
    let mut room = partitions_max;
    let excess = cluster
        .topics
        .extract_if(.., |topic| room.checked_sub(size(topic)).map(|left| room = left).is_none());
    let excess = Vec::from_iter(excess);
    let can_decide = excess.iter().any(|topic| {
        cluster.clients.all.iter().any(|it| it.topics.contains(&topic.name))
            || cluster.topics.iter().all(|kept| durability(kept) != durability(topic))
    });
    cut.extend(excess.into_iter().map(|topic| topic.name));
    cluster.leave_out(
        Gap::Client.only_if(can_decide),
        &format!("over {partitions_max} partitions; see --topic and --max-partitions"),
        &cut,
    );
}
