//! Asks the code that reads a kind of setting whether it acts on one. There is no list of names here, so a setting
//! that gets an effect is kept from then on.

use std::mem::discriminant;

use trial_client::properties::{ClientKind, Translation, advice_if_unknown};
use trial_connect::task::{self, TaskSettings};
use trial_connector::{Properties, Validation};
use trial_metadata::config::ConfigScope;
use trial_mirror::{ConfigUse, config_use};
use trial_node::{Behavior, KafkaVersion};

use super::{HIDDEN, Reader};
use crate::server_properties::decides_delivery;

/// Answers for brokers, topics, groups and subscriptions, in any version of Kafka: a saved scenario may be run in another.
pub(super) fn server(name: &str, value: &str) -> bool {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let name = of_listener.map_or(name, |(_, name)| name);
    let in_any = |holds: &dyn Fn(ConfigScope, KafkaVersion) -> bool| {
        let scopes =
            [ConfigScope::Broker, ConfigScope::Topic, ConfigScope::Group, ConfigScope::ClientMetrics];
        KafkaVersion::ALL.into_iter().any(|kafka| scopes.into_iter().any(|scope| holds(scope, kafka)))
    };

    // A number or a choice is checked even if it has no effect.
    let is_checked = |scope: ConfigScope, kafka| {
        let behavior = Behavior::default().with_kafka(kafka);
        let verdict = |value| scope.check(name, value, behavior).map_err(|error| discriminant(&error));
        scope.exists_in(name, kafka) && verdict(value) != verdict(HIDDEN)
    };
    // A scenario reads `log.dir` as `log.dirs`.
    name == "log.dir" || in_any(&|scope, kafka| scope.has_effect(name, kafka)) || in_any(&is_checked)
}

/// Answers for any kind of client.
pub(super) fn client(name: &str) -> bool {
    // The level of compression counts only beside a codec.
    let given =
        [(name, HIDDEN), ("compression.type", "gzip")].map(|(name, value)| (name.into(), value.into()));
    [ClientKind::Producer, ClientKind::Consumer, ClientKind::ShareConsumer].into_iter().any(|kind| {
        advice_if_unknown(kind, name).is_none() && !Translation::new(kind, &given).ignored.contains(&0)
    })
}

/// Answers for queries and their clients.
pub(super) fn query(written: &str, value: &str) -> bool {
    use trial_query::Settings;

    let name = Settings::standard_name(written);
    if let Some(name) = name.strip_prefix("topic.") {
        return server(name, value);
    }
    let alone = Properties::from([(name.clone(), HIDDEN.to_owned())]);
    let is_ignored = || Settings::from_properties(&alone).is_ok_and(|read| !read.ignored.is_empty());
    Settings::check_name(&name).is_ok() && (!is_ignored() || name.ends_with("compression.level"))
}

/// Answers for a worker or a connector, from the verdict on its whole config.
pub(super) fn connect(validation: &Validation, name: &str) -> bool {
    validation.definitions.iter().any(|definition| definition.name == name) && reaches_reader(name)
}

/// Answers for a mirror with this config.
pub(super) fn mirror(config: &Properties) -> impl Fn(&str) -> bool + use<> {
    let validation = task::validate(config, &without_plugins());
    move |name| {
        // A mirror takes any name with these parts, and only the converter or transform knows its own.
        let is_of_plugin =
            [".converter.", "transforms.", "predicates."].iter().any(|part| name.contains(part));
        match config_use(name) {
            ConfigUse::NoEffect | ConfigUse::Unknown => false,
            _ if is_of_plugin => connect(&validation, name),
            _ => reaches_reader(name),
        }
    }
}

/// Returns true if a run would get other reservations without this value, as when it is the one that Trial assumes.
pub(super) fn reservation(reader: Reader, config: &Properties, name: &str, value: &str) -> bool {
    let is_reserved = |value: &str| {
        let alone = Properties::from([(name.to_owned(), value.to_owned())]);
        match reader {
            Reader::Server => decides_delivery(name, value),
            // A scenario notes these by name when it is first read.
            Reader::Client => false,
            Reader::Query => {
                trial_query::Settings::from_properties(&alone).is_ok_and(|it| !it.not_obeyed.is_empty())
            }
            Reader::Worker | Reader::Connector => {
                let mut config = config.clone();
                config.extend(alone);
                !trial_connector::is_harmless(name, &config)
            }
            Reader::Mirror => trial_mirror::is_unobeyed(name, value),
        }
    };
    // A mirror compares this one with the name of its source.
    (reader == Reader::Mirror && name == "source.cluster.alias") || is_reserved(value) != is_reserved(HIDDEN)
}

/// Describes a worker that knows only the settings that all connectors have.
pub(super) fn without_plugins() -> TaskSettings {
    TaskSettings { worker: Properties::new(), environment: Default::default(), plugins: Default::default() }
}

/// Returns false for a setting that Connect passes on to a client that has no use for it.
fn reaches_reader(name: &str) -> bool {
    let without = |name, prefixes: &[&str]| {
        prefixes.iter().fold(name, |name, prefix| str::strip_prefix(name, prefix).unwrap_or(name))
    };
    let on_any_side = without(name, &["source.", "target."]);
    let bare = without(on_any_side, &["cluster.", "producer.", "consumer.", "admin.", "override."]);
    // Connect itself reads these two, to find the cluster.
    bare == on_any_side || matches!(bare, "alias" | "bootstrap.servers") || client(bare)
}
