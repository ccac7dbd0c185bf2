//! Validates config changes that arrive through the admin APIs, with Kafka's rules and sentences.

use trial_node::{KafkaVersion, NodeId};
use trial_wire::ErrorCode;

use super::parse::FromConfig;
use super::resolve::Layers;
use super::schema::{ConfigKey, UpdateMode, listener_config};
use super::{
    ConfigKind, ConfigLink, ConfigScope, MIN_SEGMENT_BYTES_CONFIG, StaticConfig, TopicConfig, group,
};
use crate::image::{MetadataImage, Overrides};
use crate::record::ConfigResource;

/// Thread counts that one change may at most halve or double.
const THREAD_POOLS: [&str; 8] = [
    "background.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.reader.threads",
];

/// The configs that can be set for one listener of all brokers.
const CLUSTER_LISTENER_CONFIGS: [&str; 3] =
    ["max.connections", "max.connection.creation.rate", "num.network.threads"];

/// The answer to an invalid change.
#[derive(Debug)]
pub(crate) struct Refusal {
    pub code: ErrorCode,
    pub message: String,
}

type Changes<'a> = [(&'a str, &'a str)];

/// Checks that the controller on `node` may replace the overrides of `resource` with `new`. Values that stay
/// as they are pass, because an earlier release may have stored them under other rules.
pub(crate) fn validate(
    static_config: &StaticConfig,
    image: &MetadataImage,
    node: NodeId,
    resource: &ConfigResource,
    new: &Overrides,
) -> Result<(), Refusal> {
    let node = if let ConfigResource::Broker(broker) = resource { *broker } else { node };
    let before = Layers::new(static_config, image, node, image.config(resource));
    let values = new.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let changes: Vec<_> = values.filter(|(name, value)| before.own_value(name) != Some(*value)).collect();

    let invalid_config = |message| Refusal { code: ErrorCode::InvalidConfig, message };
    // Kafka keeps this code for broker configs, although the request is well-formed (KAFKA-13609).
    let invalid_request = |message| Refusal { code: ErrorCode::InvalidRequest, message };
    if changes.iter().any(|(_, value)| i16::try_from(value.len()).is_err()) {
        let what = "The configuration value cannot be added because it exceeds the maximum value size";
        return Err(invalid_config(format!("{what} of {} bytes.", i16::MAX)));
    }

    let after = Layers { own: Some(new), ..before };
    match resource {
        ConfigResource::Topic(_) => check_topic(&before, &after, &changes).map_err(invalid_config),
        ConfigResource::Group(_) => group::check(&after, &changes).map_err(invalid_config),
        ConfigResource::ClientMetrics(_) => {
            changes.iter().try_for_each(|change| check_subscription(after.kafka(), change))
        }
        ConfigResource::Broker(_) => {
            check_broker(&before, &Layers { broker: Some(new), ..before }, &changes).map_err(invalid_request)
        }
        ConfigResource::BrokerDefault => {
            check_broker(&before, &Layers { broker_default: Some(new), ..before }, &changes)
                .and_then(|()| check_cluster_wide(before.kafka(), &changes))
                .map_err(invalid_request)
        }
    }
}

fn check_topic(before: &Layers<'_>, after: &Layers<'_>, changes: &Changes<'_>) -> Result<(), String> {
    let keys = ConfigScope::Topic.keys(after.kafka());
    for (name, value) in changes {
        let key = keys.get(name).ok_or_else(|| format!("Unknown topic config name: {name}"))?;
        check_value(after, ConfigScope::Topic, key, value)?;
    }
    let [min, max] = ["min.compaction.lag.ms", "max.compaction.lag.ms"]
        .map(|name| number(after, ConfigScope::Topic, name));
    if let Some((min, max)) = min.zip(max).filter(|(min, max)| min > max) {
        return Err(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
        ));
    }
    let was_tiered = before.own_value("remote.storage.enable").is_some_and(bool::from_config);
    let is_allowed = after
        .broker_values("remote.log.storage.system.enable")
        .next()
        .is_some_and(|(on, _)| bool::from_config(on));
    TopicConfig::from_values(|def| after.effective(def)).check_tiering(is_allowed, was_tiered)
}

fn check_subscription(kafka: KafkaVersion, &(name, value): &(&str, &str)) -> Result<(), Refusal> {
    let scope = ConfigScope::ClientMetrics;
    let refuse = |code, message| Err(Refusal { code, message });
    let (Some(key), Some(def)) = (scope.keys(kafka).get(name), scope.def(name)) else {
        return refuse(ErrorCode::InvalidRequest, format!("Unknown client metrics configuration: {name}"));
    };
    key.check(value).or_else(|message| refuse(ErrorCode::InvalidConfig, message))?;
    match value.split(',').map(str::trim).find(|item| def.validate(item).is_err()) {
        None => Ok(()),
        Some(pattern) if name == "match" => {
            refuse(ErrorCode::InvalidConfig, format!("Illegal client matching pattern: {pattern}"))
        }
        Some(value) => refuse(
            ErrorCode::InvalidRequest,
            format!("Invalid value {value} for {name}, interval must be between 100 and 3600000 (1 hour)"),
        ),
    }
}

/// Unknown names pass, because in Kafka a plugin might read them.
fn check_broker(before: &Layers<'_>, after: &Layers<'_>, changes: &Changes<'_>) -> Result<(), String> {
    let kafka = after.kafka();
    let keys = ConfigScope::Broker.keys(kafka);
    forbid(changes, "Cannot update these configs dynamically", |name| {
        has_mode(kafka, name, UpdateMode::ReadOnly)
    })?;
    let what =
        "These security configs can be dynamically updated only per-listener using the listener prefix";
    let stores = ["ssl.keystore.", "ssl.truststore.", "ssl.key.password"];
    forbid(changes, what, |name| {
        keys.contains_key(name) && stores.iter().any(|store| name.starts_with(store))
    })?;
    for (name, value) in changes {
        if let Some(key) = keys.get(listener_config(name).unwrap_or(name)) {
            check_value(after, ConfigScope::Broker, key, value)?;
        }
    }
    let overrides = after.broker_values("max.connections.per.ip.overrides").next();
    if number(after, ConfigScope::Broker, "max.connections.per.ip") == Some(0)
        && overrides.is_none_or(|(value, _)| value.trim().is_empty())
    {
        let what = "requirement failed: max.connections.per.ip can be set to zero only if \
                    max.connections.per.ip.overrides property is set.";
        return Err(what.to_owned());
    }
    check_thread_counts(before, after).map_err(|why| {
        let cause = "org.apache.kafka.common.config.ConfigException";
        format!("Invalid value {cause}: {why} for configuration Invalid dynamic configuration")
    })
}

fn check_thread_counts(before: &Layers<'_>, after: &Layers<'_>) -> Result<(), String> {
    let change = |name| {
        let [old, new] = [before, after].map(|layers| number(layers, ConfigScope::Broker, name));
        old.zip(new).filter(|(old, new)| old != new)
    };
    for name in THREAD_POOLS {
        let Some((old, new)) = change(name) else { continue };
        let rule = match new {
            ..=0 => "be at least 1".to_owned(),
            _ if new < old / 2 => format!("be at least half the current value {old}"),
            _ if new > old * 2 => format!("not be greater than double the current value {old}"),
            _ => continue,
        };
        return Err(format!(
            "Dynamic thread count update validation failed for {name}={new}, value should {rule}"
        ));
    }
    let rule = match change("log.cleaner.threads") {
        Some((_, ..=0)) => "should be at least 1".to_owned(),
        Some((old, new)) if new < old / 2 => {
            format!("cannot be reduced to less than half the current value {old}")
        }
        Some((old, new)) if new > old * 2 => {
            format!("cannot be increased to more than double the current value {old}")
        }
        _ => return Ok(()),
    };
    Err(format!("Log cleaner threads {rule}"))
}

fn check_cluster_wide(kafka: KafkaVersion, changes: &Changes<'_>) -> Result<(), String> {
    let what = "Cannot update these configs at default cluster level, broker id must be specified";
    forbid(changes, what, |name| match listener_config(name) {
        Some(config) => !CLUSTER_LISTENER_CONFIGS.contains(&config),
        None => has_mode(kafka, name, UpdateMode::PerBroker),
    })
}

fn has_mode(kafka: KafkaVersion, name: &str, mode: UpdateMode) -> bool {
    ConfigScope::Broker.keys(kafka).get(name).is_some_and(|key| key.update_mode == mode)
}

fn forbid(changes: &Changes<'_>, what: &str, forbidden: impl Fn(&str) -> bool) -> Result<(), String> {
    let names: Vec<&str> = changes.iter().map(|(name, _)| *name).filter(|name| forbidden(name)).collect();
    if names.is_empty() { Ok(()) } else { Err(format!("{what}: Set({})", names.join(", "))) }
}

/// Checks a value against Kafka's range and, if Trial would act on it, against Trial's.
fn check_value(layers: &Layers<'_>, scope: ConfigScope, key: &ConfigKey, value: &str) -> Result<(), String> {
    let bytes = |text: &str| text.trim().parse::<i32>().ok();
    let lowered = layers.static_config.values.get(MIN_SEGMENT_BYTES_CONFIG);
    if !(key.is_segment_size() && lowered.is_some_and(|min| bytes(value) >= bytes(min))) {
        key.check(value)?;
    }
    match scope
        .def_in(key.name, layers.kafka())
        .filter(|def| def.link != ConfigLink::ReadOnly && def.validate(value).is_err())
    {
        None => Ok(()),
        Some(def) if def.kind == ConfigKind::Replicas => {
            let why = "must be the literal '*' or a list of replicas in the following format: \
                       [partitionId]:[brokerId],[partitionId]:[brokerId],...";
            Err(key.invalid(&format!("[{}]", value.replace(',', ", ")), &format!("{} {why}", key.name)))
        }
        Some(def) => Err(key.invalid(value, &format!("Value must be {}", def.kind))),
    }
}

pub(super) fn number(layers: &Layers<'_>, scope: ConfigScope, name: &str) -> Option<i64> {
    layers.value(scope, scope.keys(layers.kafka()).get(name)?)?.trim().parse().ok()
}
