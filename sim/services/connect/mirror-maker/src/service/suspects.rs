//! The settings that `trial why` tries for a mirror's violations.

use trial_node::Property;
use trial_run_record::SettingEdit;
use trial_service_api::{Remedy, ScenarioView, ServiceSuspect};

use super::Flow;
use crate::watcher::properties::{ABORTED, GAP, OFFSET, ORDER};

pub(crate) const EXACTLY_ONCE: &str = "exactly.once.source.support";

/// The start of each suspect that is a limit of the source's retention.
pub(crate) const OF_TOPIC: &str = "topic.";

/// The start of the suspect that is the copies' number of replicas.
pub(crate) const OF_REPLICAS: &str = "mirror.config.replication.factor=";

/// The brokers' configs behind a topic's config, each with its unit. The first that is set decides.
type Defaults = &'static [(&'static str, i64)];

/// The configs that limit a topic's age and size, each with Kafka's default.
const RETENTION: [(&str, i64, Defaults); 2] = [
    (
        "retention.ms",
        604_800_000,
        &[("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)],
    ),
    ("retention.bytes", -1, &[("log.retention.bytes", 1)]),
];

pub(super) fn of(flow: &Flow, [source, target]: [&dyn ScenarioView; 2]) -> Vec<ServiceSuspect> {
    let mut suspects = retention(flow, source);
    let mut add = |(name, value): (&str, &str), remedy: &str, property, effect: &str, price| {
        let key = format!("mirror.config.{name}");
        suspects.push(suspect((&key, value, remedy), property, effect, price));
    };
    // The first of the names that is set decides, and otherwise the last.
    let deciding = |names: &[&'static str]| {
        let set = names.iter().find_map(|name| Some((*name, flow.config.get(*name)?.as_str())));
        set.unwrap_or((names[names.len() - 1], ""))
    };

    if !flow.reads_committed {
        let (name, _) = deciding(&["source.consumer.isolation.level", "consumer.isolation.level"]);
        let effect = "let the mirror copy records before their transactions had ended";
        add(
            (name, "read_uncommitted"),
            "read_committed",
            ABORTED,
            effect,
            "copies wait for open transactions",
        );
    }
    if !flow.is_exactly_once {
        let setting = (EXACTLY_ONCE, flow.config.get(EXACTLY_ONCE).map_or("disabled", String::as_str));
        let effect = "let the mirror copy records again after a restart or a retry";
        add(setting, "enabled", OFFSET, effect, "each batch of copies takes a transaction");
    }
    if let setting @ (_, "latest") =
        deciding(&["source.consumer.auto.offset.reset", "consumer.auto.offset.reset"])
    {
        add(
            setting,
            "earliest",
            GAP,
            "let the mirror start at the end of a partition",
            "it copies old records too",
        );
    }
    if let setting @ (_, "0" | "1") = deciding(&["producer.override.acks", "target.producer.acks"]) {
        add(
            setting,
            "all",
            GAP,
            "let the mirror go on before its copies were safe",
            "each copy waits for the followers",
        );
    }
    if let (setting @ (_, "false"), 2..) = (deciding(&[super::flow::INTERNAL_REST]), flow.hosts.len()) {
        add(
            setting,
            "true",
            Property::Liveness,
            "kept a worker from telling its leader about new tasks",
            "the workers must reach each other",
        );
    }

    let in_flight = [
        "producer.override.max.in.flight.requests.per.connection",
        "target.producer.max.in.flight.requests.per.connection",
    ];
    if let Some(setting) = Some(deciding(&in_flight)).filter(|(_, value)| !["", "1"].contains(value)) {
        add(
            setting,
            "1",
            ORDER,
            "let a later batch of copies overtake a retried one",
            "the mirror sends one request at a time",
        );
    }
    if (1..3).contains(&flow.settings.replication_factor) && target.broker_count() >= 3 {
        let replicas = flow.settings.replication_factor.to_string();
        add(
            ("replication.factor", &replicas),
            "3",
            GAP,
            "left the copies with few replicas",
            "the target stores more",
        );
    }
    suspects
}

/// Suspects each limit on the size or age of a mirrored topic.
fn retention(flow: &Flow, source: &dyn ScenarioView) -> Vec<ServiceSuspect> {
    let mut suspects = Vec::new();
    for topic in source.topics().iter().filter(|topic| flow.is_judged(&topic.name)) {
        for (name, default, of_brokers) in RETENTION {
            let inherited = of_brokers.iter().find_map(|(name, unit)| {
                Some(source.broker_config(name)?.parse::<i64>().ok()?.saturating_mul(*unit))
            });
            let limit = topic.config.get(name).map_or(inherited, |value| value.text().parse().ok());
            if let Some(limit) = limit.filter(|limit| *limit >= 0 && (default < 0 || *limit < default)) {
                let key = format!("{OF_TOPIC}{}.{name}", topic.name);
                let effect = format!("let {} delete records before the mirror had copied them", flow.from);
                let price = "the source needs disk space for the mirror's longest outage";
                suspects.push(suspect((&key, &limit.to_string(), &default.to_string()), GAP, &effect, price));
            }
        }
    }
    suspects
}

fn suspect(
    (key, value, remedy): (&str, &str, &str),
    property: Property,
    effect: &str,
    price: &'static str,
) -> ServiceSuspect {
    ServiceSuspect {
        setting: format!("{key}={value}"),
        effect: effect.to_owned(),
        properties: vec![property],
        remedies: vec![Remedy { setting: SettingEdit::new(key, remedy), price }],
    }
}
