//! The `[[share_group]]` table, and the checks of share workloads against the rest of a scenario.

use serde::Deserialize;
use trial_metadata::config::{ConfigError, ConfigLink, ConfigScope};
use trial_node::KafkaVersion;
use trial_node::config::{Value, properties};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::nearest;
use trial_workloads::Workload;

use crate::check::{Basis, Mistake, Problems};
use crate::tables::cluster::wrong_configs;
use crate::text::meant;
use crate::{Scenario, Topic};

const OFFSET_RESET: &str = "share.auto.offset.reset";
const STATE_REPLICAS: &str = "share.coordinator.state.topic.replication.factor";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
const TAKES_DEAD_LETTERS: &str = "errors.deadletterqueue.group.enable";
const AUTO_CREATE: &str = "errors.deadletterqueue.auto.create.topics.enable";

/// The configs of a share group. The operator sets them before it creates the topics.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ShareGroup {
    /// The `group` of a share workload, or the `group.id` of real share consumers.
    pub name: String,
    /// Group configs, such as `share.record.lock.duration.ms`. For a workload's group, `share.auto.offset.reset`
    /// defaults to `earliest`, unless the scenario has a promise.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

/// Expected results for one share group.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedShareGroup {
    /// The group.
    pub group: String,
    /// The minimum number of records accepted.
    pub accepted_min: Option<u64>,
    /// The minimum number of records that reach the delivery limit.
    pub exhausted_min: Option<u64>,
    /// The maximum number of records that reach the delivery limit.
    pub exhausted_max: Option<u64>,
    /// The minimum number of deliveries that are not a record's first.
    pub redelivered_min: Option<u64>,
    /// The maximum number of deliveries that are not a record's first.
    pub redelivered_max: Option<u64>,
    /// The minimum number of records written to the dead letter queue.
    pub dead_letters_min: Option<u64>,
    /// The minimum number of workers that are idle on average.
    pub idle_workers_min: Option<u64>,
    /// The maximum number of workers that are idle on average.
    pub idle_workers_max: Option<u64>,
}

/// Returns true for the name of a config that only share groups have.
pub(crate) fn is_share_group_config(name: &str) -> bool {
    let is_of_share_groups = name.starts_with("share.") || name.starts_with("errors.deadletterqueue.");
    is_of_share_groups && ConfigScope::Group.implemented().iter().any(|def| def.name == name)
}

impl Scenario {
    /// Returns true if its version of Kafka has share groups.
    pub fn can_have_share_groups(&self) -> bool {
        self.behavior().kafka() >= KafkaVersion::V4_2
    }

    /// Lists the groups of the share workloads, with repeats.
    pub fn worker_groups(&self) -> impl Iterator<Item = &str> + Clone {
        self.workloads.iter().filter_map(|workload| Some(workload.get_ref().worker()?.group))
    }

    /// Returns the configs that the operator sets, by share group.
    pub fn share_group_configs(&self) -> SortedMap<String, SortedMap<String, String>> {
        let entries = self.share_groups.iter().map(|entry| entry.get_ref());
        let mut all =
            SortedMap::from_iter(entries.map(|entry| (entry.name.clone(), properties(&entry.config))));

        // A group gets its partitions only after some seconds, and would pass over the first records of the load.
        for group in self.worker_groups().filter(|_| !self.has_promise) {
            let config = all.entry(group.to_owned()).or_default();
            config.entry(OFFSET_RESET.to_owned()).or_insert("earliest".to_owned());
        }
        all.retain(|_, config| !config.is_empty());
        all
    }

    /// Returns the setting that lets `__share_group_state` be created, if the cluster has too few brokers for the
    /// default and has lowered only the replication factor of `__consumer_offsets`.
    pub fn fitting_share_state(&self) -> Option<String> {
        let brokers = u64::from(self.cluster.nodes);
        let has_share_groups = self.lacks_share_groups().is_none() && !self.has_several_clusters();
        if !has_share_groups || self.cluster.config.contains_key(STATE_REPLICAS) {
            return None;
        }

        let replicas = self.limit("offsets.topic.replication.factor");
        (replicas <= brokers && brokers < self.limit(STATE_REPLICAS))
            .then(|| format!("{STATE_REPLICAS}={replicas}"))
    }

    /// Finds what keeps a share workload from running in this cluster.
    pub(crate) fn wrong_worker(
        &self,
        workload: &Workload,
        consumer_groups: &SortedSet<&str>,
    ) -> Option<(&'static str, String)> {
        let group = workload.worker()?.group;
        if let Some(what) = self.lacks_share_groups() {
            return Some(("kind", what));
        }
        let what = format!("group {group:?} is a consumer group too; give the share group a name of its own");
        consumer_groups.contains(group).then_some(("group", what))
    }

    /// Returns the reason why the cluster has no share groups, if it has none.
    pub fn lacks_share_groups(&self) -> Option<String> {
        if !self.can_have_share_groups() {
            let kafka = self.behavior().kafka();
            return Some(format!(
                "Kafka {kafka} has no share groups; {}",
                self.version_fix(KafkaVersion::V4_2)
            ));
        }
        let is_off = self.cluster.features.get("share.version") == Some(&0);
        is_off.then(|| "share.version = 0 switches share groups off; remove it from `features`".to_owned())
    }

    pub(crate) fn check_share_groups(&self, problems: &mut Problems) {
        let consumer_groups = SortedSet::from_iter(self.consumer_groups());
        let worker_groups = SortedSet::from_iter(self.worker_groups());
        let unknown = |name: &str| self.unknown_share_group(name, &consumer_groups, &worker_groups);
        let topics = self.topics_by_name();

        let mut seen = SortedSet::new();
        problems.of_each(&self.share_groups, |_, entry, problems| {
            if let Some(what) = self.lacks_share_groups() {
                // A share workload has said so already.
                return problems.extend(worker_groups.is_empty().then_some(("name", what)));
            }

            let name = &entry.name;
            if !seen.insert(name) {
                problems.add("name", format!("there is another [[share_group]] {name:?}; merge them"));
            }
            problems.extend(unknown(name).map(|what| Mistake::based_on(Basis::Groups, "name", what)));

            let mut wrong = wrong_configs(self.behavior(), ConfigScope::Group, &entry.config);
            for (key, what) in &mut wrong {
                if is_share_group_config(&format!("share.{key}")) {
                    *what = format!("{key} is a config of consumers; a share group has share.{key}");
                } else if let Some(own) = key.strip_prefix("group.").filter(|own| is_share_group_config(own))
                {
                    *what = format!("{key} is a config of brokers; a share group has {own}");
                } else {
                    what.extend(self.other_config(key));
                }
            }
            if wrong.is_empty() {
                problems.extend(
                    self.wrong_dead_letter_topic(entry, &topics).map(|what| (DEAD_LETTER_TOPIC, what)),
                );
                problems
                    .extend(entry.config.iter().filter_map(|(key, value)| self.beyond_bounds(key, value)));
            }
            problems.extend(wrong);
        });

        for expected in &self.expect.share_groups {
            let what = unknown(&expected.group);
            problems.extend(what.map(|what| Mistake::based_on(Basis::Groups, "share_groups", what)));
        }
    }

    /// Names the config that does what a refused one was probably meant to do, as the end of a message.
    fn other_config(&self, key: &str) -> Option<String> {
        let kafka = self.behavior().kafka();
        let all = ConfigScope::Group.implemented();
        if ConfigScope::Group.absence(key, kafka).is_some() {
            let ConfigLink::Broker(of_brokers) = all.iter().find(|def| def.name == key)?.link else {
                return None;
            };
            let exists = ConfigScope::Broker.exists_in(of_brokers, kafka);
            return exists.then(|| format!("; for all groups, set {of_brokers} under [cluster.config]"));
        }

        // A name from memory has the right words in another order, which is more than a slip of the fingers.
        let Err(ConfigError::Unknown { nearest: None, .. }) =
            ConfigScope::Group.check(key, "", self.behavior())
        else {
            return None;
        };
        let common = |name: &str| {
            name.split('.').filter(|word| *word != "share" && key.split('.').any(|own| own == *word)).count()
        };
        let names = all.iter().map(|def| def.name).filter(|name| is_share_group_config(name));
        let near = names.max_by_key(|name| common(name)).filter(|name| common(name) >= 2)?;
        Some(format!("; did you mean {near}?"))
    }

    /// Without share workloads, any name may be that of real clients.
    fn unknown_share_group(
        &self,
        name: &str,
        consumer_groups: &SortedSet<&str>,
        worker_groups: &SortedSet<&str>,
    ) -> Option<String> {
        if consumer_groups.contains(name) {
            return Some(format!(
                "{name:?} is a consumer group; a share group needs a workload with kind = \"share\""
            ));
        }
        if worker_groups.is_empty() || worker_groups.contains(name) || !self.apps.is_empty() {
            return None;
        }
        let near = nearest(name, self.worker_groups()).or_else(|| self.worker_groups().next());
        Some(format!("no share workload uses group {name:?}{}", meant(near)))
    }

    /// Checks a group's value against the brokers' bounds, such as `group.share.min.record.lock.duration.ms`.
    fn beyond_bounds(&self, key: &str, value: &Value) -> Option<(String, String)> {
        let asked: u64 = value.text().parse().ok()?;
        let bound = |side| format!("group.share.{side}.{}", key.trim_start_matches("share."));
        let [min, max] = [bound("min"), bound("max")];
        ConfigScope::Broker.implemented().iter().find(|def| def.name == min)?;

        let (side, name) = match asked {
            _ if asked < self.limit(&min) => ("below", min),
            _ if asked > self.limit(&max) => ("above", max),
            _ => return None,
        };
        let limit = self.limit(&name);
        Some((
            key.to_owned(),
            format!("{key}: {asked} is {side} the brokers' {name}, {limit}; change either"),
        ))
    }

    /// Kafka accepts such a topic, and then drops the dead letters with a line in the broker's log.
    fn wrong_dead_letter_topic(
        &self,
        entry: &ShareGroup,
        topics: &SortedMap<&str, &Topic>,
    ) -> Option<String> {
        let name = entry.config.get(DEAD_LETTER_TOPIC).map(Value::text).filter(|name| !name.is_empty())?;
        let of_brokers = |key: &str| self.cluster.config.get(key).map(Value::text);
        let prefix = of_brokers("errors.deadletterqueue.topic.name.prefix").unwrap_or("dlq.".to_owned());
        let topic = topics.get(name.as_str());
        let is_true = |value: Option<String>| value.is_some_and(|it| it.eq_ignore_ascii_case("true"));

        let what = match topic {
            _ if !name.starts_with(&prefix) => {
                format!("must start with {prefix:?}; call it \"{prefix}{name}\"")
            }
            _ if self.cluster.features.get("share.version") == Some(&1) => {
                "needs share.version 2; remove that from `features`".to_owned()
            }
            Some(topic) if !is_true(topic.config.get(TAKES_DEAD_LETTERS).map(Value::text)) => {
                format!("needs \"{TAKES_DEAD_LETTERS}\" = true in the config of its [[topic]]")
            }
            None if !is_true(of_brokers(AUTO_CREATE)) => {
                format!("does not exist; add a [[topic]] with config = {{ \"{TAKES_DEAD_LETTERS}\" = true }}")
            }
            _ => return None,
        };
        Some(format!("dead letter topic {name:?} {what}"))
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    const WORKERS: &str = "[[workload]]\nkind = 'share'\ntopic = 'jobs'\ngroup = 'workers'\n";

    fn read(kafka: &str, rest: &str) -> Result<Scenario, String> {
        let topic = "topic = [{ name = 'jobs', partitions = 1, replication_factor = 3 }]";
        let text = format!("duration = '9s'\ncluster = {{ nodes = 3{kafka} }}\n{topic}\n{WORKERS}{rest}");
        Scenario::from_toml("queue.toml", &text).map_err(|error| error.to_string())
    }

    #[test]
    fn each_mistake_names_its_fix() {
        let group = |config: &str| format!("[[share_group]]\nname = 'workers'\nconfig = {{ {config} }}");
        let cases = [
            (
                "[[share_group]]\nname = 'wrokers'".to_owned(),
                "no share workload uses group \"wrokers\"; did you mean",
            ),
            (group("'errors.deadletterqueue.topic.name' = 'failed'"), "call it \"dlq.failed\""),
            (group("'errors.deadletterqueue.topic.name' = 'dlq.jobs'"), "does not exist; add a [[topic]]"),
            (group("'auto.offset.reset' = 'earliest'"), "a share group has share.auto.offset.reset"),
            (
                group("'share.record.lock.duration.ms' = '2s'"),
                "group.share.min.record.lock.duration.ms, 15000",
            ),
            (
                "config = { 'auto.offset.reset' = 'earliest' }".to_owned(),
                "set share.auto.offset.reset in a [[share_group]]",
            ),
            (
                "fail_percent = 5\nconfig = { 'share.acknowledgement.mode' = 'implicit' }".to_owned(),
                "set \"explicit\"",
            ),
            (
                "[[workload]]\nkind = 'consume'\ntopic = 'jobs'\ngroup = 'workers'".to_owned(),
                "a name of its own",
            ),
        ];
        for (rest, fix) in cases {
            let error = read(", kafka = '4.4'", &rest).unwrap_err();
            assert!(error.contains(fix), "{error}");
        }
        assert!(read("", "").unwrap_err().contains("set kafka = \"4.2\" or later"));
    }

    #[test]
    fn the_state_topic_follows_the_offsets_only_where_its_default_cannot_be_met() {
        let fitting = |kafka: &str, nodes: u32, more: &str| {
            let config = format!("'offsets.topic.replication.factor' = 1{more}");
            let text = format!(
                "duration = '9s'\ncluster = {{ nodes = {nodes}, kafka = '{kafka}', config = {{ {config} }} }}"
            );
            Scenario::to_serve("small.toml", &text).unwrap().fitting_share_state()
        };
        assert_eq!(fitting("4.4", 2, ""), Some(format!("{}=1", super::STATE_REPLICAS)));
        assert_eq!(fitting("4.4", 3, ""), None);
        assert_eq!(fitting("4.1", 1, ""), None);
        assert_eq!(fitting("4.4", 1, &format!(", '{}' = 3", super::STATE_REPLICAS)), None);
    }

    #[test]
    fn a_workloads_group_starts_at_the_earliest_record_unless_it_says_otherwise() {
        let reset = |rest| {
            read(", kafka = '4.2'", rest).unwrap().share_group_configs()["workers"][super::OFFSET_RESET]
                .clone()
        };
        assert_eq!(reset(""), "earliest");
        assert_eq!(
            reset("[[share_group]]\nname = 'workers'\nconfig.share.auto.offset.reset = 'latest'"),
            "latest"
        );
    }
}
