//! Resolves each config's effective value from overrides, static properties and defaults.

use std::collections::BTreeMap;

use trial_node::{Behavior, NodeId};
use trial_wire::{StrBytes, TopicName};

use super::{
    BrokerConfig, CLIENT_METRICS_CONFIGS, ConfigDef, ConfigError, ConfigLink, FIXED_BROKER_CONFIGS,
    FIXED_TOPIC_CONFIGS, GROUP_CONFIGS, KEPT_BROKER_CONFIGS, TOPIC_CONFIGS, TopicConfig, broker_configs,
};
use crate::image::{MetadataImage, Overrides};
use crate::record::ConfigResource;

/// A broker's validated static properties.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StaticConfig {
    /// The cluster's behavior, which is not a Kafka config.
    pub behavior: Behavior,
    values: BTreeMap<&'static str, String>,
}

/// The source of an effective value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum ConfigSource {
    /// The topic's override.
    Topic = 1,
    /// The broker's dynamic override.
    Broker = 2,
    /// The cluster-wide dynamic default.
    BrokerDefault = 3,
    /// The broker's static properties.
    Static = 4,
    /// The default.
    Default = 5,
    /// The client metrics subscription's override.
    ClientMetrics = 7,
    /// The group's override.
    Group = 8,
}

/// An effective config, as DescribeConfigs shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The config.
    pub def: &'static ConfigDef,
    /// The effective value.
    pub value: String,
    /// The value's source. The discriminant is `config_source` in DescribeConfigs.
    pub source: ConfigSource,
    /// The name, value and source at every level that sets the config, highest precedence first.
    pub synonyms: Vec<(&'static str, String, ConfigSource)>,
}

impl StaticConfig {
    /// Validates properties.
    ///
    /// # Errors
    /// A [`ConfigError`] for the first unknown or invalid property.
    pub fn parse<'a>(
        properties: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<StaticConfig, ConfigError> {
        let mut values = BTreeMap::new();
        for (name, value) in properties {
            let def = ConfigDef::find(broker_configs(), name)?;
            def.validate(value)?;
            values.insert(def.name, value.to_owned());
        }
        let config = StaticConfig { behavior: Behavior::default(), values };
        config.check_constraints()?;
        Ok(config)
    }

    /// Returns these properties with the given behavior.
    #[must_use]
    pub fn with_behavior(self, behavior: Behavior) -> StaticConfig {
        StaticConfig { behavior, ..self }
    }

    /// Checks constraints between configs (`KafkaConfig.validateValues`).
    fn check_constraints(&self) -> Result<(), ConfigError> {
        let image = MetadataImage::default();
        let broker = BrokerConfig::resolve(self, &image, NodeId::NONE);
        let ordered = [
            // If a fetch could wait longer than the allowed lag, healthy followers would drop out of the ISR.
            (
                ("replica.fetch.wait.max.ms", broker.replica_fetch_wait_max),
                ("replica.lag.time.max.ms", broker.replica_lag_time_max),
            ),
            (
                ("replica.fetch.wait.max.ms", broker.replica_fetch_wait_max),
                ("replica.socket.timeout.ms", broker.replica_socket_timeout),
            ),
            (
                ("group.min.session.timeout.ms", broker.group_min_session_timeout),
                ("group.max.session.timeout.ms", broker.group_max_session_timeout),
            ),
            (
                ("group.consumer.min.heartbeat.interval.ms", broker.group_consumer_min_heartbeat_interval),
                ("group.consumer.heartbeat.interval.ms", broker.group_consumer_heartbeat_interval),
            ),
            (
                ("group.consumer.heartbeat.interval.ms", broker.group_consumer_heartbeat_interval),
                ("group.consumer.max.heartbeat.interval.ms", broker.group_consumer_max_heartbeat_interval),
            ),
            (
                ("group.consumer.min.session.timeout.ms", broker.group_consumer_min_session_timeout),
                ("group.consumer.session.timeout.ms", broker.group_consumer_session_timeout),
            ),
            (
                ("group.consumer.session.timeout.ms", broker.group_consumer_session_timeout),
                ("group.consumer.max.session.timeout.ms", broker.group_consumer_max_session_timeout),
            ),
        ];
        for ((name, value), (limit, at_most)) in ordered {
            if value > at_most {
                return Err(ConfigError::TooLarge {
                    name,
                    value: value.as_millis(),
                    limit,
                    at_most: at_most.as_millis(),
                });
            }
        }
        Ok(())
    }
}

impl BrokerConfig {
    /// The effective configs of broker `node`.
    pub fn resolve(static_config: &StaticConfig, image: &MetadataImage, node: NodeId) -> BrokerConfig {
        let layers = Layers::new(static_config, image, node, None);
        BrokerConfig {
            behavior: static_config.behavior,
            ..BrokerConfig::from_values(|def| layers.effective(def))
        }
    }

    /// Lists the configs of broker `node` with their sources, in table order. `identity` supplies
    /// node-specific values by config name.
    pub fn describe(
        static_config: &StaticConfig,
        image: &MetadataImage,
        node: NodeId,
        identity: &BTreeMap<&'static str, String>,
    ) -> Vec<ConfigEntry> {
        let layers = Layers::new(static_config, image, node, None);
        let tables = [broker_configs(), KEPT_BROKER_CONFIGS, FIXED_BROKER_CONFIGS].into_iter().flatten();
        let entry = |def: &'static ConfigDef| match identity.get(def.name) {
            Some(value) => ConfigEntry {
                def,
                value: value.clone(),
                source: ConfigSource::Static,
                synonyms: vec![(def.name, value.clone(), ConfigSource::Static)],
            },
            None => layers.entry(def),
        };
        tables.map(entry).collect()
    }
}

impl TopicConfig {
    /// The effective configs of `topic` on broker `node`.
    pub fn resolve(
        static_config: &StaticConfig,
        image: &MetadataImage,
        node: NodeId,
        topic: &TopicName,
    ) -> TopicConfig {
        let overrides = image.config(&ConfigResource::Topic(topic.clone()));
        let layers = Layers::new(static_config, image, node, overrides);
        TopicConfig {
            behavior: static_config.behavior,
            ..TopicConfig::from_values(|def| layers.effective(def))
        }
    }
}

/// Lists the configs of `topic` on broker `node` with their sources, in table order.
pub fn describe_topic(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    topic: &TopicName,
) -> Vec<ConfigEntry> {
    let overrides = image.config(&ConfigResource::Topic(topic.clone()));
    let layers = Layers::new(static_config, image, node, overrides);
    [TOPIC_CONFIGS, FIXED_TOPIC_CONFIGS].into_iter().flatten().map(|def| layers.entry(def)).collect()
}

/// Lists the configs of `group` on broker `node` with their sources, in table order.
pub fn describe_group(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    group: &StrBytes,
) -> Vec<ConfigEntry> {
    let overrides = image.config(&ConfigResource::Group(group.clone()));
    let layers = Layers::new(static_config, image, node, overrides);
    let layers = Layers { own_source: ConfigSource::Group, ..layers };
    GROUP_CONFIGS.iter().map(|def| layers.entry(def)).collect()
}

/// Lists the configs of a client metrics subscription with their sources.
pub fn describe_client_metrics(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    name: &StrBytes,
) -> Vec<ConfigEntry> {
    let overrides = image.config(&ConfigResource::ClientMetrics(name.clone()));
    let layers = Layers::new(static_config, image, node, overrides);
    let layers = Layers { own_source: ConfigSource::ClientMetrics, ..layers };
    CLIENT_METRICS_CONFIGS.iter().map(|def| layers.entry(def)).collect()
}

/// Like [`describe_topic`], but omits fixed configs and takes the overrides directly, so the topic need not
/// exist.
pub(crate) fn describe_topic_with(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    overrides: Option<&Overrides>,
) -> Vec<ConfigEntry> {
    let layers = Layers::new(static_config, image, node, overrides);
    TOPIC_CONFIGS.iter().map(|def| layers.entry(def)).collect()
}

/// Returns the validated, trimmed value of a topic config on broker `node`, or `None` if `name` is unknown.
pub fn topic_value<'a>(
    static_config: &'a StaticConfig,
    image: &'a MetadataImage,
    node: NodeId,
    topic: &TopicName,
    name: &str,
) -> Option<&'a str> {
    let def = TOPIC_CONFIGS.iter().find(|def| def.name == name)?;
    let overrides = image.config(&ConfigResource::Topic(topic.clone()));
    Some(Layers::new(static_config, image, node, overrides).effective(def).trim())
}

/// Like [`topic_value`], for a broker config.
pub fn broker_value<'a>(
    static_config: &'a StaticConfig,
    image: &'a MetadataImage,
    node: NodeId,
    name: &str,
) -> Option<&'a str> {
    let def = broker_configs().iter().find(|def| def.name == name)?;
    Some(Layers::new(static_config, image, node, None).effective(def).trim())
}

/// All sources of config values.
struct Layers<'a> {
    /// The overrides of the topic, group or subscription itself.
    own: Option<&'a Overrides>,
    own_source: ConfigSource,
    broker: Option<&'a Overrides>,
    broker_default: Option<&'a Overrides>,
    static_config: &'a StaticConfig,
}

impl<'a> Layers<'a> {
    fn new(
        static_config: &'a StaticConfig,
        image: &'a MetadataImage,
        node: NodeId,
        own: Option<&'a Overrides>,
    ) -> Layers<'a> {
        Layers {
            own,
            own_source: ConfigSource::Topic,
            broker: image.config(&ConfigResource::Broker(node)),
            broker_default: image.config(&ConfigResource::BrokerDefault),
            static_config,
        }
    }

    /// Yields the values set for `def` in order of precedence, ending with the default.
    ///
    /// Skips invalid dynamic values, which only a controller with different config definitions could have
    /// written.
    fn values(&self, def: &'static ConfigDef) -> impl Iterator<Item = (&'static str, &'a str, ConfigSource)> {
        let (topic_key, broker_key, dynamic) = match def.link {
            ConfigLink::Broker(synonym) => (Some(def.name), synonym, true),
            ConfigLink::TopicOnly | ConfigLink::Fixed => (Some(def.name), def.name, false),
            ConfigLink::Dynamic => (None, def.name, true),
            ConfigLink::ReadOnly => (None, def.name, false),
        };
        let dynamic_key = dynamic.then_some(broker_key);
        let layer = |overrides: Option<&'a Overrides>, key: Option<&'static str>, source| {
            let (overrides, key) = (overrides?, key?);
            let value = overrides.get(key.as_bytes())?.as_str();
            def.validate(value).ok().map(|()| (key, value, source))
        };
        [
            layer(self.own, topic_key, self.own_source),
            layer(self.broker, dynamic_key, ConfigSource::Broker),
            layer(self.broker_default, dynamic_key, ConfigSource::BrokerDefault),
            self.static_config
                .values
                .get(broker_key)
                .map(|value| (broker_key, value.as_str(), ConfigSource::Static)),
            Some((broker_key, def.default, ConfigSource::Default)),
        ]
        .into_iter()
        .flatten()
    }

    fn effective(&self, def: &'static ConfigDef) -> &'a str {
        self.values(def).next().expect("the default is always there").1
    }

    fn entry(&self, def: &'static ConfigDef) -> ConfigEntry {
        let synonyms: Vec<_> =
            self.values(def).map(|(name, value, source)| (name, value.to_owned(), source)).collect();
        let (_, value, source) = synonyms[0].clone();
        ConfigEntry { def, value, source, synonyms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::MetadataDelta;
    use crate::record::MetadataRecord;

    fn set(image: &mut MetadataImage, resource: ConfigResource, name: &'static str, value: &'static str) {
        let record = MetadataRecord::Config { resource, name: name.into(), value: Some(value.into()) };
        image.replay(&record, &mut MetadataDelta::default()).unwrap();
    }

    #[test]
    fn most_specific_source_wins() {
        let topic = TopicName(StrBytes::from("orders"));
        let node = NodeId(1);
        let mut image = MetadataImage::default();
        let resolve = |image: &MetadataImage, config: &StaticConfig| {
            topic_value(config, image, node, &topic, "segment.bytes").unwrap().parse::<i32>().unwrap()
        };
        let empty = StaticConfig::default();
        let config = StaticConfig::parse([("log.segment.bytes", "1000")]).unwrap();
        assert_eq!(resolve(&image, &empty), 1_073_741_824);
        assert_eq!(resolve(&image, &config), 1000);
        set(&mut image, ConfigResource::BrokerDefault, "log.segment.bytes", "2000");
        assert_eq!(resolve(&image, &config), 2000);
        set(&mut image, ConfigResource::Broker(NodeId(2)), "log.segment.bytes", "2500");
        assert_eq!(resolve(&image, &config), 2000);
        set(&mut image, ConfigResource::Broker(node), "log.segment.bytes", "3000");
        assert_eq!(resolve(&image, &config), 3000);
        set(&mut image, ConfigResource::Topic(topic.clone()), "segment.bytes", "4000");
        assert_eq!(resolve(&image, &config), 4000);
        assert_eq!(topic_value(&config, &image, node, &topic, "segment.bytes"), Some("4000"));
        assert_eq!(topic_value(&config, &image, node, &topic, "segment.ms"), Some("604800000"));
        assert_eq!(topic_value(&config, &image, node, &topic, "log.segment.bytes"), None);

        let entries = describe_topic(&config, &image, node, &topic);
        let entry = entries.iter().find(|entry| entry.def.name == "segment.bytes").unwrap();
        assert_eq!((entry.value.as_str(), entry.source), ("4000", ConfigSource::Topic));
        let synonyms: Vec<_> =
            entry.synonyms.iter().map(|(name, value, source)| (*name, value.as_str(), *source)).collect();
        assert_eq!(
            synonyms,
            [
                ("segment.bytes", "4000", ConfigSource::Topic),
                ("log.segment.bytes", "3000", ConfigSource::Broker),
                ("log.segment.bytes", "2000", ConfigSource::BrokerDefault),
                ("log.segment.bytes", "1000", ConfigSource::Static),
                ("log.segment.bytes", "1073741824", ConfigSource::Default),
            ]
        );
    }

    #[test]
    fn values_are_trimmed() {
        let topic = TopicName(StrBytes::from("orders"));
        let mut image = MetadataImage::default();
        let config = StaticConfig::parse([("min.insync.replicas", " 2"), ("num.partitions", " 3 ")]).unwrap();
        assert_eq!(BrokerConfig::resolve(&config, &image, NodeId(1)).num_partitions, 3);
        let value = |image: &MetadataImage| {
            topic_value(&config, image, NodeId(1), &topic, "min.insync.replicas").unwrap().to_owned()
        };
        assert_eq!(value(&image), "2");
        set(&mut image, ConfigResource::Topic(topic.clone()), "min.insync.replicas", "3 ");
        assert_eq!(value(&image), "3");
    }

    #[test]
    fn read_only_configs_ignore_dynamic_overrides() {
        let mut image = MetadataImage::default();
        set(&mut image, ConfigResource::BrokerDefault, "num.partitions", "7");
        let config =
            StaticConfig::parse([("num.partitions", "3"), ("replica.lag.time.max.ms", "10000")]).unwrap();
        let resolved = BrokerConfig::resolve(&config, &image, NodeId(1));
        assert_eq!(resolved.num_partitions, 3);
        assert_eq!(resolved.replica_lag_time_max.as_millis(), 10_000);
        assert_eq!(resolved.broker_session_timeout.as_millis(), 9_000);
    }

    #[test]
    fn properties_are_checked() {
        assert!(matches!(
            StaticConfig::parse([("min.isr", "1")]),
            Err(ConfigError::Unknown { name, .. }) if name == "min.isr"
        ));
        assert!(matches!(
            StaticConfig::parse([("num.partitions", "none")]),
            Err(ConfigError::Invalid { name: "num.partitions", .. })
        ));
        let error = StaticConfig::parse([("log.flush.interval.ms", "1000")]).unwrap_err();
        assert!(matches!(error, ConfigError::Unknown { .. }), "nobody would obey it");
        let error = StaticConfig::parse([("replica.lag.time.max.ms", "400")]).unwrap_err();
        assert_eq!(
            error.to_string(),
            "config replica.fetch.wait.max.ms: 500 must not exceed replica.lag.time.max.ms (400); change one of them"
        );
        let error = StaticConfig::parse([("group.consumer.session.timeout.ms", "3000")]).unwrap_err();
        assert_eq!(
            error.to_string(),
            "config group.consumer.min.session.timeout.ms: 45000 must not exceed group.consumer.session.timeout.ms (3000); change one of them"
        );
    }
}
