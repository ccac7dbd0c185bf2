//! Describes and validates configs for sessions that were recorded before the APIs knew all of Kafka's.

mod tables;

use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

use super::resolve::Layers;
use super::schema::{ConfigScope, ConfigType};
use super::validate::Refusal;
use super::{ConfigDef, ConfigEntry, ConfigError, ConfigKind, ConfigLink, ConfigSource, ConfigSynonym};

/// Returns the configs that had an effect, and the others.
fn tables_of(scope: ConfigScope) -> [&'static [ConfigDef]; 2] {
    match scope {
        ConfigScope::Topic => [tables::TOPIC, tables::FIXED_TOPIC],
        ConfigScope::Broker => [tables::BROKER, tables::IGNORED_BROKER],
        ConfigScope::Group => [tables::GROUP, &[]],
        ConfigScope::ClientMetrics => [scope.implemented(), &[]],
    }
}

pub(super) fn validate(scope: ConfigScope, name: &str, value: &str) -> Result<(), Refusal> {
    let [table, others] = tables_of(scope);
    let def = ConfigDef::find(others, name).or_else(|_| ConfigDef::find(table, name));
    let checked = def.and_then(|def| match def.link {
        ConfigLink::ReadOnly => Err(ConfigError::ReadOnly { name: def.name }),
        _ => def.validate(value),
    });
    let code = match scope {
        ConfigScope::Topic | ConfigScope::Group => ErrorCode::InvalidConfig,
        ConfigScope::Broker | ConfigScope::ClientMetrics => ErrorCode::InvalidRequest,
    };
    checked.map_err(|error| Refusal { code, message: error.to_string() })
}

/// Lists the configs that have a value from a `wanted` source.
pub(super) fn describe(
    scope: ConfigScope,
    layers: &Layers<'_>,
    identity: &SortedMap<&'static str, String>,
    wanted: impl Fn(ConfigSource) -> bool,
) -> Vec<ConfigEntry> {
    let entry = |def: &'static ConfigDef| {
        let values: Vec<_> = match identity.get(def.name) {
            Some(value) => vec![(def.name, value.as_str(), ConfigSource::Static)],
            None => layers.values(def).collect(),
        };
        let values = values.into_iter().filter(|(_, _, source)| wanted(*source));
        let synonyms: Vec<_> =
            values.map(|(name, value, source)| ConfigSynonym::new(name, Some(value), source)).collect();
        Some(ConfigEntry {
            name: def.name.to_owned(),
            value: synonyms.first()?.value.clone(),
            synonyms,
            read_only: matches!(def.link, ConfigLink::ReadOnly | ConfigLink::Fixed),
            config_type: config_type(def.kind),
            doc: Some(def.doc),
        })
    };
    tables_of(scope).into_iter().flatten().filter_map(entry).collect()
}

fn config_type(kind: ConfigKind) -> ConfigType {
    match kind {
        ConfigKind::Bool => ConfigType::Boolean,
        ConfigKind::OneOf(_) | ConfigKind::Users | ConfigKind::Text => ConfigType::String,
        ConfigKind::Int(..) => ConfigType::Int,
        ConfigKind::Long(..) => ConfigType::Long,
        ConfigKind::Ratio | ConfigKind::Double => ConfigType::Double,
        _ => ConfigType::List,
    }
}
