//! Reads from a scenario the topic configs that the judges would otherwise ask a broker for.

use trial_checkers::Retention;
use trial_node::Span;
use trial_node::config::Value;
use trial_scenarios::Scenario;

/// Returns the most that any of the topic's settings during the run allow to remove.
pub(super) fn retention(scenario: &Scenario, topic: &str) -> Retention {
    let limits =
        |own, of_broker| values(scenario, topic, own, of_broker).into_iter().map(|it| it.parse::<u64>().ok());
    let policies = values(scenario, topic, "cleanup.policy", "log.cleanup.policy");

    let number = |name| scenario.cluster.config.get(name)?.text().parse::<u64>().ok();
    let minutes = number("log.retention.minutes")
        .unwrap_or(number("log.retention.hours").unwrap_or(168).saturating_mul(60));
    let ages_ms = limits("retention.ms", "log.retention.ms").map(|it| it.unwrap_or(u64::MAX));
    Retention {
        compacts: policies.iter().any(|it| it.contains("compact")),
        is_by_size: limits("retention.bytes", "log.retention.bytes").any(|it| it.is_some()),
        age: Span(ages_ms.min().unwrap_or(minutes.saturating_mul(60_000)).saturating_mul(1_000_000)),
    }
}

/// The `min.insync.replicas` that the topic starts with.
pub fn min_isr(scenario: &Scenario, topic: &str) -> Option<String> {
    values(scenario, topic, "min.insync.replicas", "min.insync.replicas").into_iter().next()
}

/// Lists the values that a topic config has during the run. The brokers' count unless the topic starts with its own.
fn values(scenario: &Scenario, topic: &str, own: &str, of_broker: &str) -> Vec<String> {
    let declared = scenario.topics.iter().map(|it| it.get_ref()).find(|it| it.name == topic);
    let mut values = Vec::from_iter(declared.and_then(|it| it.config.get(own)));
    if values.is_empty() {
        values.extend(scenario.cluster.config.get(of_broker));
        values.extend(scenario.admin_steps().filter_map(|step| step.broker_config.get(of_broker)));
    }
    values.extend(scenario.admin_steps().filter_map(|step| step.topic_config.get(topic)?.get(own)));
    values.into_iter().map(Value::text).map(|value| value.trim().to_owned()).collect()
}
