//! Warns of a default on which a promise rests, and which a Java consumer lacks.

use trial_node::Promise;
use trial_scenarios::Scenario;

/// Names each exactly-once pipeline that reads another one's transactions, and does not say with which isolation.
pub(super) fn warnings(scenario: &Scenario) -> Vec<String> {
    let has_transactions =
        |topic: &str| scenario.pipelines().any(|it| it.to == topic && it.semantics == Promise::ExactlyOnce);

    let mut warnings = Vec::new();
    for workload in scenario.enabled_workloads() {
        if let Some((pipeline, consumer)) = workload.pipeline().zip(workload.consumer())
            && scenario.has_promise
            && pipeline.semantics == Promise::ExactlyOnce
            && has_transactions(pipeline.from)
            && !consumer.config.contains_key("isolation.level")
        {
            warnings.push(format!(
                "Trial assumes that pipeline {} has isolation.level=read_committed, as Kafka Streams would. A plain \
                 Java consumer has read_uncommitted, and repeats aborted records; put your value under `consumer`",
                pipeline.group
            ));
        }
    }
    warnings
}
