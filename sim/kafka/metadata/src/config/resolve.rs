//! Resolves each config's effective value from overrides, static properties and defaults.

use trial_node::{Behavior, KafkaVersion, NodeId};
use trial_sorted::SortedMap;
use trial_wire::TopicName;

use super::schema::ConfigKey;
use super::validate::number;
use super::{
    BrokerConfig, ConfigDef, ConfigError, ConfigLink, ConfigScope, ConfigSynonym, GROUP_CONFIGS,
    TOPIC_CONFIGS, TopicConfig, broker_configs, group,
};
use crate::image::{MetadataImage, Overrides};
use crate::record::ConfigResource;

/// Properties that set another in a larger unit, with the unit in milliseconds. Later ones win.
const LARGER_UNITS: [(&str, &str, i64); 4] = [
    ("log.retention.hours", "log.retention.ms", 3_600_000),
    ("log.retention.minutes", "log.retention.ms", 60_000),
    ("log.roll.hours", "log.roll.ms", 3_600_000),
    ("log.roll.jitter.hours", "log.roll.jitter.ms", 3_600_000),
];

/// A broker's validated static properties.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StaticConfig {
    /// The cluster's behavior, which is not a Kafka config.
    pub behavior: Behavior,
    pub(super) values: SortedMap<&'static str, String>,
    /// The values that follow from [`LARGER_UNITS`].
    converted: SortedMap<&'static str, String>,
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

impl StaticConfig {
    /// Validates properties.
    ///
    /// # Errors
    /// A [`ConfigError`] for the first unknown or invalid property.
    pub fn parse<'a>(
        properties: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<StaticConfig, ConfigError> {
        StaticConfig::parse_for(Behavior::default(), properties)
    }

    /// Like [`StaticConfig::parse`], for a cluster with the given behavior.
    ///
    /// # Errors
    /// A [`ConfigError`] for the first unknown or invalid property.
    pub fn parse_for<'a>(
        behavior: Behavior,
        properties: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<StaticConfig, ConfigError> {
        let mut values = SortedMap::new();
        for (name, value) in properties {
            values.insert(ConfigScope::Broker.check(name, value, behavior)?, value.to_owned());
        }
        let mut converted = SortedMap::new();
        for (name, in_ms, unit) in LARGER_UNITS {
            converted.extend(values.get(name).and_then(|count| Some((in_ms, in_millis(count, unit)?))));
        }
        let config = StaticConfig { behavior, values, converted };
        config.check_constraints()?;
        Ok(config)
    }

    pub(super) fn with_values(&self, more: &SortedMap<&'static str, String>) -> StaticConfig {
        let mut config = self.clone();
        config.values.extend(more.clone());
        config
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
        StaticConfig::check_group_defaults(&Layers::new(self, &image, NodeId::NONE, None))
    }

    /// Checks that the defaults for share and streams groups are within the limits for such groups.
    fn check_group_defaults(layers: &Layers<'_>) -> Result<(), ConfigError> {
        let entry = |name: &str| {
            let def = ConfigScope::Broker.def_in(name, layers.kafka())?;
            Some((def.name, number(layers, ConfigScope::Broker, name)?.unsigned_abs()))
        };
        for def in GROUP_CONFIGS.iter().filter(|def| !def.name.starts_with("consumer.")) {
            let ConfigLink::Broker(default) = def.link else { continue };
            let [min, max] = group::limits(def.name);
            for (low, high) in [(min.as_str(), default), (default, max.as_str())] {
                if let (Some((name, value)), Some((limit, at_most))) = (entry(low), entry(high))
                    && value > at_most
                {
                    return Err(ConfigError::TooLarge { name, value, limit, at_most });
                }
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

/// Finds the override that gives broker `node`, or a `topic` on it, another value than a static property does.
pub fn hiding_config(
    image: &MetadataImage,
    node: NodeId,
    topic: Option<&TopicName>,
    (name, value): (&str, &str),
) -> Option<ConfigSynonym> {
    let (name, value) = match LARGER_UNITS.iter().find(|(larger, ..)| *larger == name) {
        Some((_, in_ms, unit)) => (*in_ms, in_millis(value, *unit)?),
        None => (name, value.trim().to_owned()),
    };
    let of_topic = TOPIC_CONFIGS.iter().find(|def| matches!(def.link, ConfigLink::Broker(it) if it == name));
    let def = of_topic.or_else(|| ConfigScope::Broker.def(name))?;

    let unset = StaticConfig::default();
    let own = topic.and_then(|topic| image.config(&ConfigResource::Topic(topic.clone())));
    let (name, winner, source) = Layers::new(&unset, image, node, own).values(def).next()?;
    (source < ConfigSource::Static && !winner.trim().eq_ignore_ascii_case(&value))
        .then(|| ConfigSynonym::new(name, Some(winner), source))
}

fn in_millis(count: &str, unit: i64) -> Option<String> {
    Some((count.trim().parse::<i64>().ok()? * unit).max(-1).to_string())
}

/// All sources of config values.
pub(super) struct Layers<'a> {
    /// The overrides of the topic, group or subscription itself.
    pub own: Option<&'a Overrides>,
    pub own_source: ConfigSource,
    pub broker: Option<&'a Overrides>,
    pub broker_default: Option<&'a Overrides>,
    pub static_config: &'a StaticConfig,
}

impl<'a> Layers<'a> {
    pub fn new(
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

    pub fn kafka(&self) -> KafkaVersion {
        self.static_config.behavior.kafka()
    }

    /// Yields the values set for `def` in order of precedence, ending with the default.
    ///
    /// Skips invalid dynamic values, which only a controller with different config definitions could have
    /// written.
    pub fn values(
        &self,
        def: &'static ConfigDef,
    ) -> impl Iterator<Item = (&'static str, &'a str, ConfigSource)> {
        let (topic_key, broker_key, dynamic) = match def.link {
            ConfigLink::Broker(synonym) => (Some(def.name), synonym, true),
            ConfigLink::TopicOnly => (Some(def.name), def.name, false),
            ConfigLink::Dynamic => (None, def.name, true),
            ConfigLink::ReadOnly => (None, def.name, false),
        };
        let dynamic_key = dynamic.then_some(broker_key);

        let layer = |overrides: Option<&'a Overrides>, key: Option<&'static str>, source| {
            let overrides = overrides?;
            let key = key?;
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
                .or_else(|| self.static_config.converted.get(broker_key))
                .map(|value| (broker_key, value.as_str(), ConfigSource::Static)),
            Some((broker_key, def.default_in(self.kafka()), ConfigSource::Default)),
        ]
        .into_iter()
        .flatten()
    }

    pub fn effective(&self, def: &'static ConfigDef) -> &'a str {
        self.values(def).next().expect("the default is always there").1
    }

    pub fn own_value(&self, name: &str) -> Option<&'a str> {
        Some(self.own?.get(name.as_bytes())?.as_str())
    }

    /// Yields the values of any broker config in order of precedence, ending with Kafka's default if it has one.
    pub fn broker_values(&self, name: &str) -> impl Iterator<Item = (&'a str, ConfigSource)> + use<'a> {
        let of = |overrides: Option<&'a Overrides>| Some(overrides?.get(name.as_bytes())?.as_str());
        let levels = [
            (of(self.broker), ConfigSource::Broker),
            (of(self.broker_default), ConfigSource::BrokerDefault),
            (self.static_config.values.get(name).map(String::as_str), ConfigSource::Static),
            (
                ConfigScope::Broker.keys(self.kafka()).get(name).and_then(|key| key.default),
                ConfigSource::Default,
            ),
        ];
        levels.into_iter().filter_map(|(value, source)| Some((value?, source)))
    }

    /// The effective value of any of Kafka's configs.
    pub fn value(&self, scope: ConfigScope, key: &ConfigKey) -> Option<&'a str> {
        let of_broker = |name: &str| self.broker_values(name).next().map(|(value, _)| value);
        let inherited = match (scope.def_in(key.name, self.kafka()), scope) {
            (Some(def), _) => return Some(self.effective(def)),
            (None, ConfigScope::Broker) => return of_broker(key.name),
            (None, ConfigScope::Group) => of_broker(&format!("group.{}", key.name)),
            (None, _) => key.synonym.and_then(of_broker),
        };
        self.own_value(key.name).or(inherited).or(key.default)
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;

    use super::*;
    use crate::config::describe;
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

        let entries =
            describe(&config, &image, node, &ConfigResource::Topic(topic.clone()), &SortedMap::new());
        let entry = entries.iter().find(|entry| entry.name == "segment.bytes").unwrap();
        assert_eq!((entry.value.as_deref(), entry.source()), (Some("4000"), ConfigSource::Topic));
        let synonyms: Vec<_> = entry
            .synonyms
            .iter()
            .map(|it| (it.name.as_str(), it.value.as_deref().unwrap(), it.source))
            .collect();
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
    fn retention_in_the_smallest_unit_wins() {
        let retention = |properties: &[(&str, &str)]| {
            let config = StaticConfig::parse(properties.iter().copied()).unwrap();
            TopicConfig::resolve(&config, &MetadataImage::default(), NodeId(1), &TopicName::default())
                .retention_ms
        };
        let all = [("log.retention.hours", "2"), ("log.retention.minutes", "3"), ("log.retention.ms", "4")];
        assert_eq!([1, 2, 3].map(|count| retention(&all[..count])), [7_200_000, 180_000, 4]);
        assert_eq!(retention(&[("log.retention.hours", "-1")]), -1);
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
        assert!(matches!(error, ConfigError::Unsupported { .. }), "nobody would obey it");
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
