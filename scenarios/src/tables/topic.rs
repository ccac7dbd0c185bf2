//! The `[[topic]]` table.

use serde::Deserialize;
use trial_metadata::MetadataImage;
use trial_metadata::config::{ConfigScope, StaticConfig, TopicConfig, topic_value};
use trial_node::NodeId;
use trial_node::config::{Value, properties};
use trial_sorted::{SortedMap, SortedSet};

use super::admin::wrong_replicas;
use super::cluster::wrong_configs;
use crate::Scenario;
use crate::check::Basis;
use crate::check::Problems;

/// A topic of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Topic {
    /// The topic name.
    pub name: String,
    /// The number of partitions, at least 1.
    pub partitions: u32,
    /// Replicas per partition, from 1 to the number of brokers.
    pub replication_factor: u32,
    /// Each partition's replicas by broker name, preferred leader first. By default the controller assigns
    /// them.
    #[serde(default)]
    pub assignments: Vec<Vec<String>>,
    /// Topic configs, by their Kafka names.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

impl Topic {
    /// Kafka's rule of thumb for a whole cluster.
    pub(crate) const PARTITIONS_MAX: u32 = 200_000;
    /// The most that a controller creates for one request.
    const PARTITIONS_AT_ONCE: u32 = 10_000;
}

impl Scenario {
    /// Lists the values that the topic config `name` has on any server at any time, first the one that it starts with.
    ///
    /// They are resolved as on a broker: the topic's own value, else the broker's under any of its names, else the
    /// default. `topic` need not be declared.
    pub fn topic_values(&self, topic: &str, name: &str) -> Vec<String> {
        let declared = self.topics.iter().map(|it| it.get_ref()).find(|it| it.name == topic);
        let mut values = match declared.and_then(|it| it.config.get(name)) {
            Some(own) => vec![own.text()],
            None => self.inherited_values(topic, name),
        };

        let later = self.admin_steps().filter_map(|step| step.topic_config.get(topic)?.get(name));
        values.extend(later.map(Value::text));
        values
    }

    fn inherited_values(&self, topic: &str, name: &str) -> Vec<String> {
        let resolved = |changes: &SortedMap<String, Value>| {
            let mut all = properties(&self.cluster.config);
            all.extend(properties(changes));
            let all = all.iter().map(|(name, value)| (name.as_str(), value.as_str()));
            let brokers = StaticConfig::parse_for(self.behavior(), all).ok()?;

            let topic = crate::plan::topic_name(topic);
            topic_value(&brokers, &MetadataImage::default(), NodeId(0), &topic, name).map(str::to_owned)
        };

        let of_admin = self.admin_steps().map(|step| &step.broker_config).filter(|it| !it.is_empty());
        let changed = self.node_configs().chain(of_admin).filter_map(resolved);
        resolved(&SortedMap::new()).into_iter().chain(changed).collect()
    }

    /// Returns the `[[topic]]` entries by name. Of two with one name, the first counts.
    pub(crate) fn topics_by_name(&self) -> SortedMap<&str, &Topic> {
        let mut topics = SortedMap::new();
        for topic in self.topics.iter().map(|topic| topic.get_ref()) {
            topics.entry(topic.name.as_str()).or_insert(topic);
        }
        topics
    }

    pub(crate) fn check_topics(&self, problems: &mut Problems) {
        let mut seen = SortedSet::new();
        let created = SortedSet::from_iter(self.admin_steps().flat_map(|step| &step.create_topics));
        problems.of_each(&self.topics, |_, topic, problems| {
            if !seen.insert(&topic.name) {
                problems.add("name", format!("topic {:?} is listed twice", topic.name));
            }
            self.check_topic(topic, created.contains(&topic.name), problems);
            self.check_topic_configs(topic, problems);
            self.check_tiering(topic, problems);
        });
    }

    fn check_topic(&self, topic: &Topic, is_created_by_step: bool, problems: &mut Problems) {
        if !is_topic_name(&topic.name) {
            let what =
                "up to 249 ASCII letters, digits, dots, dashes or underscores, and do not start with __";
            problems.add("name", format!("topic {:?}: use {what}", topic.name));
        }
        if !(1..=Topic::PARTITIONS_MAX).contains(&topic.partitions) {
            let what =
                format!("partitions = {}: must be from 1 to {}", topic.partitions, Topic::PARTITIONS_MAX);
            problems.add("partitions", what);
        }
        let is_created_at_once = !topic.assignments.is_empty() || is_created_by_step;
        if is_created_at_once && topic.partitions > Topic::PARTITIONS_AT_ONCE {
            let what = format!(
                "partitions = {}: a topic with assignments or in create_topics is made by one request, so it can have at most {}",
                topic.partitions,
                Topic::PARTITIONS_AT_ONCE
            );
            problems.add("partitions", what);
        }
        if self.cluster.nodes > 0 && !(1..=self.cluster.nodes).contains(&topic.replication_factor) {
            let what = format!(
                "replication_factor = {}: must be from 1 to the number of nodes, {}",
                topic.replication_factor, self.cluster.nodes
            );
            problems.add("replication_factor", what);
        }
    }

    pub(crate) fn check_assignments(&self, topic: &Topic, problems: &mut Problems) {
        if topic.assignments.is_empty() {
            return;
        }
        let rows = topic.partitions as usize;
        let places = topic.replication_factor as usize;
        let assigned = &topic.assignments;
        if assigned.len() != rows || assigned.iter().any(|replicas| replicas.len() != places) {
            let what = format!("assignments must name {places} brokers for each of {rows} partitions");
            problems.add_based_on(Basis::Placement, "assignments", format!("topic {:?}: {what}", topic.name));
        }
        let brokers = crate::plan::broker_names(self);
        let wrong = assigned.iter().filter_map(|replicas| wrong_replicas(&brokers, replicas));
        problems.extend_about(&format!("topic {:?}: ", topic.name), wrong);
    }

    fn check_tiering(&self, topic: &Topic, problems: &mut Problems) {
        const ENABLE: &str = "remote.storage.enable";
        if !topic.config.contains_key(ENABLE) {
            return;
        }
        let brokers = properties(&self.cluster.config);
        let brokers = brokers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        // The check of the cluster reports its invalid configs.
        let Ok(brokers) = StaticConfig::parse_for(self.behavior(), brokers) else { return };
        if let Err(why) =
            TopicConfig::of_new_topic(&brokers, properties(&topic.config)).check_tiering(true, false)
        {
            problems.add(ENABLE, format!("topic {:?}: {why}", topic.name));
        }
    }

    fn check_topic_configs(&self, topic: &Topic, problems: &mut Problems) {
        let wrong = wrong_configs(self.behavior(), ConfigScope::Topic, &topic.config);
        problems.extend_about(&format!("topic {:?}: config: ", topic.name), wrong);
        let [min, max] = ["min.compaction.lag.ms", "max.compaction.lag.ms"].map(|name| {
            let default = self.cluster.config.get(&format!("log.cleaner.{name}"));
            topic.config.get(name).or(default)?.text().trim().parse::<i64>().ok()
        });
        if max.is_some() && min > max {
            let what = "min.compaction.lag.ms must not exceed max.compaction.lag.ms";
            problems.add("compaction.lag.ms", format!("topic {:?}: {what}", topic.name));
        }
    }
}

/// Applies Kafka's naming rule and also rejects names reserved for internal topics.
pub fn is_topic_name(name: &str) -> bool {
    let legal = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_');
    (1..=249).contains(&name.len())
        && name.bytes().all(legal)
        && name != "."
        && name != ".."
        && !name.starts_with("__")
}
