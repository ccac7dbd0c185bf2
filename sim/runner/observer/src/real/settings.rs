//! Reads from a scenario the topic configs that the judges would otherwise ask a broker for.

use trial_checkers::Retention;
use trial_node::Span;
use trial_scenarios::Scenario;

/// Returns the most that any of the topic's settings during the run allow to remove.
pub(super) fn retention(scenario: &Scenario, topic: &str) -> Retention {
    // -1 means no limit.
    let limits =
        |name| scenario.topic_values(topic, name).into_iter().filter_map(|it| it.parse::<u64>().ok());
    Retention {
        compacts: scenario.topic_values(topic, "cleanup.policy").iter().any(|it| it.contains("compact")),
        is_by_size: limits("retention.bytes").next().is_some(),
        age: Span(limits("retention.ms").min().unwrap_or(u64::MAX).saturating_mul(1_000_000)),
    }
}

/// The `min.insync.replicas` that the topic starts with.
pub fn min_isr(scenario: &Scenario, topic: &str) -> Option<String> {
    scenario.topic_values(topic, "min.insync.replicas").into_iter().next()
}
