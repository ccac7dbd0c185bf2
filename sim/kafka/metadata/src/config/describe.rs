//! Lists a resource's configs with their sources (`ConfigHelper` in Kafka's source).

use trial_node::NodeId;
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::resolve::Layers;
use super::schema::{ConfigKey, UpdateMode, listener_config};
use super::{ConfigScope, ConfigSource, ConfigType, StaticConfig};
use crate::image::{MetadataImage, Overrides};
use crate::record::ConfigResource;

/// Broker configs that set the same thing, highest precedence first.
const SYNONYMS: [&[&str]; 4] = [
    &["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
    &["log.roll.ms", "log.roll.hours"],
    &["log.roll.jitter.ms", "log.roll.jitter.hours"],
    &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
];

/// An effective config, as DescribeConfigs shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The config's name.
    pub name: String,
    /// The effective value; `None` if it is unset or sensitive.
    pub value: Option<String>,
    /// Every level that sets the config, highest precedence first.
    pub synonyms: Vec<ConfigSynonym>,
    /// True if the config cannot change at run time.
    pub read_only: bool,
    /// The type.
    pub config_type: ConfigType,
    /// A one-line description; `None` for an unknown config.
    pub doc: Option<&'static str>,
}

/// A config's value at one level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigSynonym {
    /// The config's name at that level.
    pub name: String,
    /// The value; `None` if it is sensitive.
    pub value: Option<String>,
    /// The level.
    pub source: ConfigSource,
}

impl ConfigEntry {
    /// The source of the effective value.
    pub fn source(&self) -> ConfigSource {
        self.synonyms.first().map_or(ConfigSource::Default, |synonym| synonym.source)
    }
}

impl ConfigSynonym {
    pub(super) fn new(name: &str, value: Option<&str>, source: ConfigSource) -> ConfigSynonym {
        ConfigSynonym { name: name.to_owned(), value: value.map(str::to_owned), source }
    }
}

/// Lists the configs of `resource` on broker `node`. `identity` has the static properties that the node
/// supplies itself.
pub fn describe(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    resource: &ConfigResource,
    identity: &SortedMap<&'static str, String>,
) -> Vec<ConfigEntry> {
    let scope = ConfigScope::of(resource);
    let mut layers = Layers::new(static_config, image, node, image.config(resource));
    match scope {
        ConfigScope::Group => layers.own_source = ConfigSource::Group,
        ConfigScope::ClientMetrics => layers.own_source = ConfigSource::ClientMetrics,
        ConfigScope::Topic | ConfigScope::Broker => {}
    }

    let only_defaults = *resource == ConfigResource::BrokerDefault;
    let wanted = |source| !only_defaults || source == ConfigSource::BrokerDefault;
    if scope != ConfigScope::Broker {
        return own_entries(scope, &layers);
    }

    let static_config = static_config.with_values(identity);
    let layers = Layers { static_config: &static_config, ..layers };
    let overridden = [layers.broker_default, layers.broker.filter(|_| !only_defaults)];
    let mut names: SortedSet<&str> =
        overridden.into_iter().flatten().flat_map(|set| set.keys()).map(|name| name.as_str()).collect();
    if !only_defaults {
        names.extend(scope.keys(layers.kafka()).values().filter(|key| !key.internal).map(|key| key.name));
        names.extend(static_config.values.keys().copied());
    }

    names.into_iter().map(|name| broker_entry(&layers, name, wanted)).collect()
}

/// Lists the configs of a topic that is being created with `overrides`.
pub(crate) fn describe_new_topic(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    overrides: &Overrides,
) -> Vec<ConfigEntry> {
    let layers = Layers::new(static_config, image, node, Some(overrides));
    own_entries(ConfigScope::Topic, &layers)
}

/// Lists the configs of a topic, group or subscription.
fn own_entries(scope: ConfigScope, layers: &Layers<'_>) -> Vec<ConfigEntry> {
    let entry = |key: &'static ConfigKey| {
        let value = layers.value(scope, key).and_then(|value| key.config_type.normalize(value));
        let source = match layers.own_value(key.name) {
            Some(_) => Some(layers.own_source),
            None => (scope == ConfigScope::Group).then_some(ConfigSource::Default),
        };
        let own = source.map(|source| ConfigSynonym::new(key.name, value.as_deref(), source));
        let inherited = key.synonym.into_iter().flat_map(|name| broker_synonyms(layers, name));
        ConfigEntry {
            name: key.name.to_owned(),
            value,
            synonyms: own.into_iter().chain(inherited).collect(),
            read_only: false,
            config_type: key.config_type,
            doc: Some(doc(layers, scope, key)),
        }
    };
    let shown = scope
        .keys(layers.kafka())
        .values()
        .filter(|key| !key.internal || layers.own_value(key.name).is_some());
    shown.map(entry).collect()
}

fn broker_entry(layers: &Layers<'_>, name: &str, wanted: impl Fn(ConfigSource) -> bool) -> ConfigEntry {
    let keys = ConfigScope::Broker.keys(layers.kafka());
    let key = keys.get(name);
    let typed = key.or_else(|| keys.get(listener_config(name)?));
    let config_type = typed.map_or(ConfigType::Unknown, |key| key.config_type);
    let mut synonyms = broker_synonyms(layers, name);
    synonyms.retain(|synonym| wanted(synonym.source));
    if config_type.is_sensitive() {
        for synonym in &mut synonyms {
            synonym.value = None;
        }
    }
    let mode = key.map(|key| key.update_mode);
    ConfigEntry {
        name: name.to_owned(),
        value: synonyms.first().and_then(|first| config_type.normalize(first.value.as_ref()?)),
        synonyms,
        read_only: !matches!(mode, Some(UpdateMode::PerBroker | UpdateMode::ClusterWide)),
        config_type,
        doc: key.map(|key| doc(layers, ConfigScope::Broker, key)),
    }
}

/// Lists the values of a broker config and its synonyms, starting at the first that has its name.
fn broker_synonyms(layers: &Layers<'_>, name: &str) -> Vec<ConfigSynonym> {
    let names: Vec<&str> = match SYNONYMS.into_iter().find(|names| names.contains(&name)) {
        Some(names) => names.to_vec(),
        None => [name].into_iter().chain(listener_config(name)).collect(),
    };
    let mut synonyms = Vec::new();
    for name in names {
        let values = layers.broker_values(name);
        synonyms.extend(values.map(|(value, source)| ConfigSynonym::new(name, Some(value), source)));
    }
    synonyms.stable_sort_by_key(|synonym| synonym.source);
    synonyms.into_iter().skip_while(|synonym| synonym.name != name).collect()
}

fn doc(layers: &Layers<'_>, scope: ConfigScope, key: &ConfigKey) -> &'static str {
    scope.def_in(key.name, layers.kafka()).map_or("changing it has no effect in Trial.", |def| def.doc)
}
