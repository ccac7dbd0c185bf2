//! Asks the code that reads a kind of setting whether it acts on one. There is no list of names here, so a setting
//! that gets an effect is kept from then on.

use std::mem::discriminant;

use trial_client::properties::{ClientKind, Translation, advice_if_unknown};
use trial_metadata::config::ConfigScope;
use trial_node::{Behavior, KafkaVersion};

use super::HIDDEN;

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
