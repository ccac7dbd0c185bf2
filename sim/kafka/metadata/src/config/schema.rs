//! Every config of each version of Kafka, whether or not it has an effect in Trial. The admin APIs go by this list.

use std::sync::OnceLock;

use trial_sorted::SortedMap;
use trial_wire::{KafkaVersion, PerVersion, java_double};

use super::double::parse_double;
use super::{CLIENT_METRICS_CONFIGS, ConfigDef, GROUP_CONFIGS, TOPIC_CONFIGS, broker_configs};
use crate::record::ConfigResource;

/// The kind of resource that a config belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigScope {
    /// One broker, or all of them.
    Broker,
    /// A topic.
    Topic,
    /// A group.
    Group,
    /// A client metrics subscription.
    ClientMetrics,
}

/// A config's type. The discriminant is `config_type` in DescribeConfigs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i8)]
#[allow(missing_docs, reason = "Kafka's names")]
pub enum ConfigType {
    Unknown,
    Boolean,
    String,
    Int,
    Short,
    Long,
    Double,
    List,
    Class,
    Password,
}

/// The resources on which a broker config can change at run time (KIP-226).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UpdateMode {
    ReadOnly,
    PerBroker,
    ClusterWide,
    /// A replication throttle. It can change, yet Kafka describes it as read-only and without a default.
    Throttle,
}

/// Kafka's definition of one config.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConfigKey {
    pub name: &'static str,
    pub config_type: ConfigType,
    pub default: Option<&'static str>,
    /// A range (`1,...` or `1,...,9`), a choice (`a, b`), or empty for any value.
    valid: &'static str,
    pub(super) update_mode: UpdateMode,
    /// The broker config that gives a topic config its default.
    pub(super) synonym: Option<&'static str>,
    /// True if the config is described only where it is set.
    pub(super) internal: bool,
}

type Keys = SortedMap<&'static str, ConfigKey>;

impl ConfigScope {
    pub(crate) fn of(resource: &ConfigResource) -> ConfigScope {
        match resource {
            ConfigResource::Topic(_) => ConfigScope::Topic,
            ConfigResource::Group(_) => ConfigScope::Group,
            ConfigResource::ClientMetrics(_) => ConfigScope::ClientMetrics,
            ConfigResource::Broker(_) | ConfigResource::BrokerDefault => ConfigScope::Broker,
        }
    }

    /// The configs that have an effect in Trial.
    pub fn implemented(self) -> &'static [ConfigDef] {
        match self {
            ConfigScope::Broker => broker_configs(),
            ConfigScope::Topic => TOPIC_CONFIGS,
            ConfigScope::Group => GROUP_CONFIGS,
            ConfigScope::ClientMetrics => CLIENT_METRICS_CONFIGS,
        }
    }

    /// The definition of a config that has an effect in Trial, with the default version of Kafka.
    pub fn def(self, name: &str) -> Option<&'static ConfigDef> {
        self.def_in(name, KafkaVersion::default())
    }

    /// Like [`ConfigScope::def`], for any version. Share and streams groups begin with 4.2.
    pub fn def_in(self, name: &str, kafka: KafkaVersion) -> Option<&'static ConfigDef> {
        static BY_NAME: [OnceLock<SortedMap<&str, &ConfigDef>>; 4] = [const { OnceLock::new() }; 4];
        let index = || self.implemented().iter().map(|def| (def.name, def)).collect();
        let def = BY_NAME[self as usize].get_or_init(index).get(name).copied();

        let is_of_new_groups = || ["share.", "streams.", "errors."].iter().any(|part| name.contains(part));
        def.filter(|_| kafka >= KafkaVersion::V4_2 || !is_of_new_groups())
    }

    /// The configs that a version of Kafka has.
    pub(crate) fn keys(self, kafka: KafkaVersion) -> &'static Keys {
        static KEYS: PerVersion<[OnceLock<Keys>; 4]> =
            [const { [const { OnceLock::new() }; 4] }; KafkaVersion::ALL.len()];
        let of_scope = |scope: &str| {
            let rows = include_str!("schema.tsv").lines().filter_map(|line| line.strip_prefix(scope));
            let rows = rows.filter_map(|row| row.rsplit_once('\t'));
            let rows = rows.filter(|(_, versions)| versions.split(' ').any(|name| name == kafka.name()));
            rows.map(|(row, _)| ConfigKey::from_row(row)).map(|key| (key.name, key)).collect::<Keys>()
        };
        let scopes = ["broker\t", "topic\t", "group\t", "client-metrics\t"];
        KEYS[kafka as usize][self as usize].get_or_init(|| of_scope(scopes[self as usize]))
    }

    /// Returns Kafka's default for any of its configs, also for one that has no effect in Trial.
    pub fn kafka_default(self, name: &str, kafka: KafkaVersion) -> Option<&'static str> {
        self.keys(kafka).get(name)?.default
    }

    /// Returns true if a version of Kafka has the config.
    pub fn exists_in(self, name: &str, kafka: KafkaVersion) -> bool {
        self.keys(kafka).contains_key(name)
    }

    /// Returns a sentence if `kafka` lacks a config that another version has.
    pub fn absence(self, name: &str, kafka: KafkaVersion) -> Option<String> {
        if self.exists_in(name, kafka) {
            return None;
        }
        let mut others = KafkaVersion::ALL.into_iter().filter(|other| self.exists_in(name, *other));
        let first = others.next()?;
        Some(if first > kafka {
            format!("Kafka {kafka} has no config {name}; it came in {first}")
        } else {
            format!(
                "Kafka {kafka} has no config {name}; {} was the last with it",
                others.next_back().unwrap_or(first)
            )
        })
    }
}

impl ConfigType {
    /// Returns true if values are withheld from clients. A config of unknown type might be a password.
    pub fn is_sensitive(self) -> bool {
        matches!(self, ConfigType::Unknown | ConfigType::Password)
    }

    /// Returns a value as Kafka prints it after parsing, or `None` if it is not of this type.
    pub(super) fn normalize(self, value: &str) -> Option<String> {
        let text = value.trim();
        Some(match self {
            ConfigType::Boolean => text.to_ascii_lowercase().parse::<bool>().ok()?.to_string(),
            ConfigType::Short => text.parse::<i16>().ok()?.to_string(),
            ConfigType::Int => text.parse::<i32>().ok()?.to_string(),
            ConfigType::Long => text.parse::<i64>().ok()?.to_string(),
            ConfigType::Double => java_double(parse_double(text)?),
            ConfigType::List => text.split(',').map(str::trim).collect::<Vec<_>>().join(","),
            _ => text.to_owned(),
        })
    }
}

impl ConfigKey {
    fn from_row(row: &'static str) -> ConfigKey {
        let cells: Vec<&str> = row.split('\t').collect();
        let [name, config_type, default, valid, link, visibility] = cells[..] else {
            panic!("malformed row in schema.tsv: {row}")
        };

        let config_type = match config_type {
            "BOOLEAN" => ConfigType::Boolean,
            "STRING" => ConfigType::String,
            "INT" => ConfigType::Int,
            "SHORT" => ConfigType::Short,
            "LONG" => ConfigType::Long,
            "DOUBLE" => ConfigType::Double,
            "LIST" => ConfigType::List,
            "CLASS" => ConfigType::Class,
            "PASSWORD" => ConfigType::Password,
            other => panic!("unknown type in schema.tsv: {other}"),
        };

        let (update_mode, synonym) = match link {
            "read-only" => (UpdateMode::ReadOnly, None),
            "per-broker" => (UpdateMode::PerBroker, None),
            "throttle" => (UpdateMode::Throttle, None),
            "cluster-wide" | "" => (UpdateMode::ClusterWide, None),
            synonym => (UpdateMode::ClusterWide, Some(synonym)),
        };

        let is_throttle = update_mode == UpdateMode::Throttle;
        ConfigKey {
            name,
            config_type,
            default: (default != "null" && !is_throttle).then_some(default),
            valid: valid.trim_matches(['[', ']']),
            update_mode,
            synonym,
            internal: visibility == "internal" || is_throttle,
        }
    }

    /// Returns true for the two configs that Kafka limits to 1 MiB and more (KIP-1030).
    pub(super) fn is_segment_size(&self) -> bool {
        matches!(self.name, "segment.bytes" | "log.segment.bytes")
    }

    /// Checks a value's type and range. The error is Kafka's sentence.
    pub(super) fn check(&self, value: &str) -> Result<(), String> {
        let Some(text) = self.config_type.normalize(value) else {
            let why = match self.config_type {
                ConfigType::Boolean => "Expected value to be either true or false",
                ConfigType::Int => "Not a number of type INT",
                ConfigType::Short => "Not a number of type SHORT",
                ConfigType::Long => "Not a number of type LONG",
                ConfigType::Double => "Not a number of type DOUBLE",
                _ => unreachable!("any text is a value of the other types"),
            };
            return Err(self.invalid(value, why));
        };

        if self.name == "compression.gzip.level" && !matches!(text.parse(), Ok(-1 | 1..=9)) {
            return Err(self.invalid(&text, "Value must be between 1 and 9 or equal to -1"));
        }

        if let Some((min, max)) = self.valid.split_once(",...") {
            let max = max.trim_start_matches(',');
            let below = |a: &str, b: &str| matches!((a.parse::<f64>(), b.parse()), (Ok(a), Ok(b)) if a < b);
            return match (below(&text, min), below(max, &text)) {
                (true, _) => Err(self.invalid(&text, &format!("Value must be at least {min}"))),
                (_, true) => Err(self.invalid(&text, &format!("Value must be no more than {max}"))),
                _ => Ok(()),
            };
        }

        let is_list = self.config_type == ConfigType::List;
        if self.valid.is_empty() || (is_list && text.is_empty()) {
            return Ok(());
        }
        let mut items = text.split(|c| is_list && c == ',');
        match items.find(|item| !self.valid.split(", ").any(|valid| valid == *item)) {
            Some(item) => Err(self.invalid(item, &format!("String must be one of: {}", self.valid))),
            None => Ok(()),
        }
    }

    pub(super) fn invalid(&self, value: &str, why: &str) -> String {
        format!("Invalid value {value} for configuration {}: {why}", self.name)
    }
}

/// Returns the config that a name such as `listener.name.external.max.connections` sets for one listener.
pub(super) fn listener_config(name: &str) -> Option<&str> {
    Some(name.strip_prefix("listener.name.")?.split_once('.')?.1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConfigLink;

    /// Returns true for a config that has another meaning in Trial, or no effect in that version.
    fn differs_on_purpose(name: &str, kafka: KafkaVersion) -> bool {
        // Kafka 3.9 runs the old group coordinator, and sizes all pools of tiered storage with one config.
        let unused_in_3_9 = ["group.consumer.", "group.coordinator.", ".thread.pool.size", ".reader.threads"];
        // In Trial this config also switches SASL on.
        name == "sasl.enabled.mechanisms"
            || (kafka == KafkaVersion::V3_9 && unused_in_3_9.iter().any(|part| name.contains(part)))
    }

    #[test]
    fn implemented_configs_have_kafkas_defaults_and_update_modes() {
        let scopes =
            [ConfigScope::Broker, ConfigScope::Topic, ConfigScope::Group, ConfigScope::ClientMetrics];
        for (kafka, scope) in KafkaVersion::ALL.into_iter().flat_map(|it| scopes.map(|scope| (it, scope))) {
            for key in scope.keys(kafka).values() {
                let Some(default) = key.default else { continue };
                assert_eq!(key.check(default), Ok(()));
                let def = scope.def_in(key.name, kafka).filter(|def| !differs_on_purpose(def.name, kafka));
                let Some(def) = def else { continue };
                assert_eq!(def.default_in(kafka), default, "{} in {kafka}", key.name);
                let read_only = key.update_mode == UpdateMode::ReadOnly;
                assert_eq!(def.link == ConfigLink::ReadOnly, read_only, "{} in {kafka}", key.name);
            }
        }
    }

    #[test]
    fn a_missing_config_names_the_versions_that_have_it() {
        let absence = |name| ConfigScope::Broker.absence(name, KafkaVersion::V4_1);
        assert_eq!(
            absence("cordoned.log.dirs").unwrap(),
            "Kafka 4.1 has no config cordoned.log.dirs; it came in 4.3"
        );
        assert!(absence("zookeeper.connect").unwrap().ends_with("; 3.9 was the last with it"));
        assert_eq!([absence("num.partitions"), absence("colour")], [None, None]);
    }
}
