//! Reads from a scenario the topic configs that the judges would otherwise ask a broker for.

use trial_checkers::Retention;
use trial_node::Span;
use trial_scenarios::Scenario;

const WEEK_MS: u64 = 7 * 24 * 3_600_000;

/// Returns the most that any of the topic's settings during the run allow to remove.
pub(super) fn retention(scenario: &Scenario, topic: &str) -> Retention {
    let numbers = |own, of_broker| {
        values(scenario, topic, own, of_broker).into_iter().filter_map(|it| it.parse::<u64>().ok())
    };

    let units =
        [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];
    let of_brokers =
        units.into_iter().flat_map(|(name, unit)| numbers("", name).map(move |it| it.saturating_mul(unit)));
    Retention {
        compacts: values(scenario, topic, "cleanup.policy", "log.cleanup.policy")
            .iter()
            .any(|it| it.contains("compact")),
        is_by_size: numbers("retention.bytes", "log.retention.bytes").next().is_some(),
        age: Span::from_millis(numbers("retention.ms", "").chain(of_brokers).fold(WEEK_MS, u64::min)),
    }
}

/// The `min.insync.replicas` that the topic starts with.
pub(super) fn min_isr(scenario: &Scenario, topic: &str) -> Option<String> {
    values(scenario, topic, "min.insync.replicas", "min.insync.replicas").into_iter().next()
}

/// Lists the values of a topic config and of its broker config, those from the start of the run first.
fn values(scenario: &Scenario, topic: &str, own: &str, of_broker: &str) -> Vec<String> {
    let declared = scenario.topics.iter().map(|it| it.get_ref()).find(|it| it.name == topic);
    let initial = [declared.and_then(|it| it.config.get(own)), scenario.cluster.config.get(of_broker)];
    let later = scenario.admin_steps().flat_map(|step| {
        [step.topic_config.get(topic).and_then(|it| it.get(own)), step.broker_config.get(of_broker)]
    });
    initial.into_iter().chain(later).flatten().map(|value| value.text().trim().to_owned()).collect()
}
