//! Checks the properties of workers and the configs of connectors.
//!
//! A cluster may have 20 workers and 100 `[[connector]]` entries. A connector may have a file of 4 MiB, a `tasks.max`
//! of 1,000, and 100 transforms and 100 predicates. Its config times its tasks may take 16 MiB. The topics of offsets
//! and statuses may have 1,000 partitions.

use trial_connect_api::{Plugins, Properties, Validation};
use trial_node::Span;
use trial_node::config::Value;
use trial_service_api::ScenarioView;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use crate::task::{self, TaskSettings};
use crate::{ExactlyOnce, StorageTopic, WorkerSettings};

/// A key and a message.
pub type Mistake = (String, String);

/// Returns the mistakes in the properties of workers that are to run in `scenario`'s cluster.
pub fn wrong_worker_properties(properties: &Properties, scenario: &dyn ScenarioView) -> Vec<Mistake> {
    let mut mistakes = listed(WorkerSettings::validate(properties));
    let settings = WorkerSettings::new(properties, scenario);

    let [least, most] = ["group.min.session.timeout.ms", "group.max.session.timeout.ms"]
        .map(|name| Span::from_millis(scenario.broker_limit(name)));
    if !(least..=most).contains(&settings.session_timeout) {
        let what = format!(
            "the brokers allow a session.timeout.ms from {least} to {most}, not {}",
            settings.session_timeout
        );
        mistakes.push(("session.timeout.ms".to_owned(), what));
    }

    let needs_transactions = settings.exactly_once != ExactlyOnce::Disabled;
    let of_transactions = needs_transactions.then_some("transaction.state.log.replication.factor");
    for name in ["offsets.topic.replication.factor"].into_iter().chain(of_transactions) {
        let (replicas, brokers) = (scenario.broker_limit(name), u64::from(scenario.broker_count()));
        if replicas > brokers {
            let what = format!(
                "workers get no coordinator while {name} is {replicas}; set it to {brokers} for the brokers"
            );
            mistakes.push((String::new(), what));
        }
    }

    for (index, topic) in settings.topics.iter().enumerate() {
        mistakes.extend(wrong_topic(topic, scenario));
        if settings.topics[..index].iter().any(|other| other.name == topic.name) {
            let what = "configs, offsets and statuses each need a topic of their own".to_owned();
            mistakes.push((format!("{}topic", topic.prefix), what));
        }
    }
    mistakes
}

fn wrong_topic(topic: &StorageTopic, scenario: &dyn ScenarioView) -> Vec<Mistake> {
    let StorageTopic { prefix, name, .. } = topic;
    let mistake = |key: &str, what: String| vec![(format!("{prefix}{key}"), what)];
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);

    if let Some(declared) = scenario.topics().into_iter().find(|declared| declared.name == *name) {
        // Kafka's workers refuse to start on such a topic.
        let is_compacted =
            declared.config.get("cleanup.policy").is_some_and(|policy| policy.text() == "compact");
        if !is_compacted {
            return mistake("topic", format!("the topic {name} needs \"cleanup.policy\" = \"compact\""));
        } else if *prefix == "config.storage." && declared.partitions != 1 {
            return mistake("topic", format!("the topic {name} must have one partition"));
        }
    } else if !name.chars().all(is_legal) || name.len() > 249 || matches!(name.as_str(), "." | "..") {
        return mistake(
            "topic",
            format!("{prefix}topic takes up to 249 letters, digits, dots, dashes and underscores"),
        );
    } else if i64::from(topic.replication_factor) > scenario.broker_count().into() {
        let brokers = counted(scenario.broker_count().into(), "broker");
        let what = format!(
            "{prefix}replication.factor is {}, but the cluster has {brokers}",
            topic.replication_factor
        );
        return mistake("replication.factor", what);
    }

    let configs: SortedMap<_, _> =
        topic.configs.iter().map(|(key, value)| (key.clone(), Value::Text(value.clone()))).collect();
    scenario
        .wrong_topic_configs(&configs)
        .into_iter()
        .map(|(key, what)| (format!("{prefix}{key}"), what))
        .collect()
}

/// Returns the mistakes in a connector's config. An unknown class is the only one then.
pub fn wrong_connector(config: &Properties, settings: &TaskSettings) -> Vec<Mistake> {
    let key = "connector.class";
    let what = match config.get(key) {
        Some(_) if settings.plugins.of(config).is_some() => return listed(task::validate(config, settings)),
        Some(class) => match settings.plugins.misspelled(class) {
            Some(meant) => format!("Trial has no connector class {class:?}; did you mean {meant:?}?"),
            None => format!(
                "Trial has no connector class {class:?}; it has {}. For a stand-in, give the full name of the class",
                simple_names(&settings.plugins)
            ),
        },
        None => format!("{key} is missing; Trial has {}", simple_names(&settings.plugins)),
    };
    vec![(key.to_owned(), what)]
}

fn simple_names(plugins: &Plugins) -> String {
    let names = SortedSet::from_iter(plugins.iter().filter_map(|plugin| plugin.class().rsplit('.').next()));
    Vec::from_iter(names).join(", ")
}

fn listed(validation: Validation) -> Vec<Mistake> {
    let each = validation.errors.into_iter().flat_map(|(key, errors)| {
        errors
            .into_iter()
            .map(move |what| (key.clone(), if what.contains(&key) { what } else { format!("{key}: {what}") }))
    });
    each.collect()
}
