//! Every config of Apache Kafka, whether or not it has an effect in Trial. The admin APIs go by this list.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use trial_wire::java_double;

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

type Keys = BTreeMap<&'static str, ConfigKey>;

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

    /// The definition of a config that has an effect in Trial.
    pub fn def(self, name: &str) -> Option<&'static ConfigDef> {
        self.implemented().iter().find(|def| def.name == name)
    }

    pub(crate) fn keys(self) -> &'static Keys {
        static KEYS: LazyLock<[Keys; 4]> = LazyLock::new(|| {
            ["broker\t", "topic\t", "group\t", "client-metrics\t"].map(|scope| {
                let rows = include_str!("schema.tsv").lines().filter_map(|line| line.strip_prefix(scope));
                rows.map(ConfigKey::from_row).map(|key| (key.name, key)).collect()
            })
        });
        &KEYS[self as usize]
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
            ConfigType::Double => java_double(text.parse().ok()?),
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
                ConfigType::Boolean => "Expected value to be either true or false".to_owned(),
                number => format!("Not a number of type {}", format!("{number:?}").to_uppercase()),
            };
            return Err(self.invalid(value, &why));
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

    #[test]
    fn implemented_configs_have_kafkas_defaults_and_update_modes() {
        for scope in [ConfigScope::Broker, ConfigScope::Topic, ConfigScope::Group, ConfigScope::ClientMetrics]
        {
            for key in scope.keys().values() {
                let Some(default) = key.default else { continue };
                assert_eq!(key.check(default), Ok(()));
                // In Trial this config also switches SASL on.
                let def = scope.def(key.name).filter(|def| def.name != "sasl.enabled.mechanisms");
                let Some(def) = def else { continue };
                assert_eq!(def.default, default, "{}", key.name);
                let read_only = key.update_mode == UpdateMode::ReadOnly;
                assert_eq!(def.link == ConfigLink::ReadOnly, read_only, "{}", key.name);
            }
        }
    }
}
