//! Lists what a scenario's clients need of a real cluster.

use trial_remote_cluster::Needs;
use trial_scenarios::{ProtocolChoice, Scenario};
use trial_wire::ErrorCode;

/// Returns the needs of a scenario whose names are already those on the cluster.
pub(crate) fn of(scenario: &Scenario) -> Needs {
    // The audit reads every topic.
    let read = scenario.topics.iter().map(|topic| topic.get_ref().name.clone()).collect();
    let mut needs = Needs { read, ..Needs::default() };
    let of_variant =
        scenario.variant().group_protocol.is_some_and(|protocol| protocol != ProtocolChoice::Classic);

    for workload in scenario.workloads.iter().map(|workload| workload.get_ref()) {
        needs.written.extend(workload.poison().and_then(|it| it.dead_letter_topic.clone()));
        if let Some(producer) = workload.producer() {
            let written = workload.pipeline().map_or_else(|| workload.topics(), |pipeline| vec![pipeline.to]);
            needs.written.extend(written.into_iter().map(str::to_owned));
            // Clients append their number to the id.
            needs.transactional_ids.extend(producer.transactional_id_prefix().map(|id| format!("{id}-0")));
        }

        if let Some(consumer) = workload.consumer()
            && let Some(group) = consumer.group
        {
            let protocol = consumer.config.get("group.protocol");
            needs.consumer_protocol |=
                protocol.map_or(of_variant, |name| name.text().eq_ignore_ascii_case("consumer"));
            needs.groups.push(group.to_owned());
        }
    }

    if expects(scenario, ErrorCode::TopicAuthorizationFailed) {
        needs.written.clear();
    }
    needs
}

/// Returns true if the scenario demands that records fail with this error.
pub(crate) fn expects(scenario: &Scenario, error: ErrorCode) -> bool {
    scenario.expect.failed_min.contains_key(trial_client::errors::name(error))
}
