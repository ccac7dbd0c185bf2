//! The names in the `config` table of a `[[mirror]]`, and the part of MirrorMaker that reads each.

use trial_client::properties::{ClientKind, advice_if_unknown, is_foreign_to_java, unobeyed};

/// In these lists, a star stands for any ending.
const CONNECTOR: &str = "checkpoints.topic.replication.factor checkpoints.topics checkpoints.topics.exclude \
    config.properties.exclude emit.checkpoints.enabled emit.checkpoints.interval.seconds emit.heartbeats.enabled \
    emit.heartbeats.interval.seconds emit.offset-syncs.enabled enabled errors.* exactly.once.support groups \
    groups.exclude header.converter* heartbeats.replication.enabled heartbeats.topic.replication.factor \
    key.converter* offset-syncs.topic.location offset-syncs.topic.replication.factor offset.lag.max predicates* \
    refresh.groups.enabled refresh.groups.interval.seconds refresh.topics.enabled refresh.topics.interval.seconds \
    replication.factor replication.policy.class replication.policy.internal.topic.separator.enabled \
    replication.policy.separator sync.group.offsets.enabled sync.group.offsets.interval.seconds \
    sync.topic.acls.enabled sync.topic.acls.interval.seconds sync.topic.configs.enabled \
    sync.topic.configs.interval.seconds tasks.max topics topics.exclude transaction.boundary \
    transaction.boundary.interval.ms transforms* use.defaults.from value.converter*";

const WORKER: &str = "config.storage.* dedicated.mode.enable.internal.rest exactly.once.source.support \
    heartbeat.interval.ms offset.flush.interval.ms offset.flush.timeout.ms offset.storage.* rebalance.timeout.ms \
    scheduled.rebalance.max.delay.ms session.timeout.ms status.storage.* task.shutdown.graceful.timeout.ms worker.*";

const CLIENT: &str = "admin.* consumer.* producer.* source.admin.* source.consumer.* source.producer.* \
    target.admin.* target.consumer.* target.producer.*";

/// Settings that Kafka 4 has dropped, and those for classes, threads, addresses and metrics.
const NO_EFFECT: &str = "add.source.alias.to.metrics admin.timeout.ms auto.include.jmx.reporter \
    config.action.reload consumer.poll.timeout.ms \
    config.properties.blacklist config.property.filter.class config.providers* forwarding.admin.class \
    group.filter.class groups.blacklist listeners metric.reporters metrics.* rest.* source.cluster.* \
    target.cluster.* tasks.max.enforce topic.filter.class topics.blacklist use.incremental.alter.configs";

/// The settings without effect that choose a class, each with the one that Trial has.
const CLASSES: [(&str, &str); 4] = [
    ("config.property.filter.class", "org.apache.kafka.connect.mirror.DefaultConfigPropertyFilter"),
    ("forwarding.admin.class", "org.apache.kafka.clients.admin.ForwardingAdmin"),
    ("group.filter.class", "org.apache.kafka.connect.mirror.DefaultGroupFilter"),
    ("topic.filter.class", "org.apache.kafka.connect.mirror.DefaultTopicFilter"),
];

/// The settings that the checkpoint connector has apart from the source connector on a Connect cluster. `[[mirror]]`
/// takes them with `checkpoints.` in front.
pub const CHECKPOINT_FILTERS: [&str; 2] = ["topics", "topics.exclude"];

/// The part of a mirror that reads a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigUse {
    /// The three connectors.
    Connector,
    /// The workers that run them.
    Worker,
    /// The Kafka clients that its prefix names.
    Client,
    /// None, though MirrorMaker accepts it. That includes a client's config without a prefix, or by a name
    /// that Java's clients do not have.
    NoEffect,
    /// None, and MirrorMaker does not know it.
    Unknown,
}

/// Looks up a config by its name within one flow, which is without a prefix such as `A->B.`.
pub fn config_use(name: &str) -> ConfigUse {
    let is_of = |kind| advice_if_unknown(kind, name).is_none();
    match listed_use(name) {
        Some(ConfigUse::Client)
            if of_client(name).is_some_and(|(kind, bare)| is_foreign_to_java(kind, bare)) =>
        {
            ConfigUse::NoEffect
        }
        Some(found) => found,
        None if is_of(ClientKind::Producer) || is_of(ClientKind::Consumer) => ConfigUse::NoEffect,
        None => ConfigUse::Unknown,
    }
}

/// Finds a name in MirrorMaker's own lists. That is much quicker than asking the clients about it.
fn listed_use(name: &str) -> Option<ConfigUse> {
    let lists = [
        (NO_EFFECT, ConfigUse::NoEffect),
        (CONNECTOR, ConfigUse::Connector),
        (WORKER, ConfigUse::Worker),
        (CLIENT, ConfigUse::Client),
    ];
    let fits = |known: &str| known.strip_suffix('*').map_or(known == name, |start| name.starts_with(start));
    lists.into_iter().find(|(list, _)| list.split(' ').any(fits)).map(|(_, found)| found)
}

/// Splits a client's config into the kind of client and the name that it gets.
fn of_client(name: &str) -> Option<(ClientKind, &str)> {
    if let Some(bare) = name.strip_prefix("producer.override.") {
        return Some((ClientKind::Producer, bare));
    }
    match name.strip_prefix("source.").or(name.strip_prefix("target.")).unwrap_or(name).split_once('.')? {
        ("producer", bare) => Some((ClientKind::Producer, bare)),
        ("admin" | "consumer", bare) => Some((ClientKind::Consumer, bare)),
        _ => None,
    }
}

/// Returns true for a setting that Trial ignores, and with which MirrorMaker can copy something else.
pub fn is_unobeyed(name: &str, value: &str) -> bool {
    let of_clients = of_client(name).and_then(|(kind, bare)| unobeyed(kind, bare, value));
    of_clients == Some("interceptor.classes")
        || CLASSES.iter().any(|(known, class)| *known == name && value.trim() != *class)
        // MirrorMaker 3 obeys these.
        || ["config.properties.blacklist", "groups.blacklist", "topics.blacklist"].contains(&name)
}

/// Returns true for the names that `--set NAME=VALUE` gives to mirrors alone. Workloads have the others too.
pub(crate) fn is_own(name: &str) -> bool {
    let is_shared = ["session.timeout.ms", "heartbeat.interval.ms"].contains(&name);
    matches!(listed_use(name), Some(ConfigUse::Connector | ConfigUse::Worker)) && !is_shared
}

/// Says what is wrong with a name that MirrorMaker does not know.
pub(crate) fn unknown(name: &str) -> Option<String> {
    if config_use(name) != ConfigUse::Unknown {
        return None;
    }

    let known =
        [CONNECTOR, WORKER].into_iter().flat_map(|list| list.split(' ')).map(|it| it.trim_end_matches('*'));
    let without_prefix =
        name.split_once('.').map(|(_, rest)| rest).filter(|it| config_use(it) != ConfigUse::Unknown);
    let fix = match trial_text::nearest(name, known).or(without_prefix) {
        Some(near) => format!("did you mean {near}?"),
        None => "it takes those of one flow in mm2.properties, without aliases and addresses".to_owned(),
    };
    Some(format!("there is no config {name}; {fix}"))
}
