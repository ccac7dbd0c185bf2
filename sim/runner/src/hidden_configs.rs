//! Finds the static configs of rolls and single nodes that a dynamic config or the topics' own hide.

use trial_metadata::config::{ConfigSource, ConfigSynonym, hiding_config};
use trial_node::config::Value;
use trial_node::{NodeId, Span};
use trial_run_record::{Reservation, ReservationKind};
use trial_sorted::SortedMap;

use crate::view::ClusterView;

/// Static configs that some servers get.
struct Given<'a> {
    /// Continues the name of a config.
    owner: String,
    hosts: Vec<String>,
    since: Span,
    config: &'a SortedMap<String, Value>,
}

impl ClusterView<'_> {
    /// Lists the configs that took effect on none of their servers.
    pub(crate) fn hidden_configs(&self) -> Vec<Reservation> {
        let scenario = &self.watch.scenario;
        let of_nodes = scenario.cluster.node_config.iter().map(|(host, config)| Given {
            owner: format!("of {host}"),
            hosts: vec![host.clone()],
            since: scenario.warmup,
            config,
        });
        let of_rolls = scenario.rolls().map(|(step, roll)| Given {
            owner: format!("of the roll at {}", step.at.in_words()),
            hosts: roll.order(&scenario.cluster),
            since: step.at,
            config: &roll.config,
        });

        let mut hidden = Vec::new();
        for given in of_nodes.chain(of_rolls) {
            hidden.extend(
                given.config.iter().filter_map(|(name, value)| self.why_hidden(&given, name, &value.text())),
            );
        }
        hidden.into_iter().map(|what| ReservationKind::SettingIgnored.because(what)).collect()
    }

    fn why_hidden(&self, given: &Given<'_>, name: &str, value: &str) -> Option<String> {
        let hosts = self.hosts().filter(|(_, row)| given.hosts.contains(&row.name));
        let winners = hosts.filter_map(|(_, row)| Some(self.winner_on(row.server()?.node, (name, value))));
        let winner = winners.collect::<Option<Vec<_>>>()?.pop()?;

        // The metadata is that of the end. Until a later step set the winner, the static config may have acted.
        let mut later = self.watch.scenario.admin_steps().filter(|step| step.at > given.since);
        if later.any(|step| {
            step.topic_config.values().chain([&step.broker_config]).any(|it| it.contains_key(&winner.name))
        }) {
            return None;
        }

        let (reason, key) = match winner.source {
            ConfigSource::Topic => (format!("each topic has its own {}", winner.name), "topic_config"),
            _ => (
                format!("the cluster has the dynamic config {}={}", winner.name, winner.value?),
                "broker_config",
            ),
        };
        Some(format!(
            "{name}={value} {} is hidden, as in Kafka: {reason}; change that with {key} in an [[admin]] step",
            given.owner
        ))
    }

    /// Returns the config that wins over a property of `node`, if one does in every topic that is not internal.
    fn winner_on(&self, node: NodeId, property: (&str, &str)) -> Option<ConfigSynonym> {
        let image = self.newest()?.image();
        let topics = image.topics().values().map(|topic| &topic.name);
        let topics = topics.filter(|topic| !trial_coordinator::is_of_brokers(topic.as_str()));
        let in_topics = topics.map(|topic| hiding_config(image, node, Some(topic), property));
        let winners = in_topics.collect::<Option<Vec<_>>>()?;
        winners.into_iter().max_by_key(|it| it.source).or_else(|| hiding_config(image, node, None, property))
    }
}
