//! Detects NOT_CONTROLLER errors in responses.

use trial_wire::{ErrorCode, ResponseKind};

/// Returns true if the top-level error is NOT_CONTROLLER. Responses without a top-level error are checked
/// entry by entry.
///
/// Kafka sets this error on the envelope of a forwarded request, and the broker tries the next controller
/// (KIP-590). Per-partition errors in AlterPartition are left to the leader: they mean the controller's state
/// is older than its own.
pub(crate) fn is_not_controller(response: &ResponseKind) -> bool {
    let not_controller = ErrorCode::NotController.code();
    let is = |code: i16| code == not_controller;
    match response {
        ResponseKind::CreateTopics(response) => response.topics.iter().any(|topic| is(topic.error_code)),
        ResponseKind::DeleteTopics(response) => response.responses.iter().any(|topic| is(topic.error_code)),
        ResponseKind::CreatePartitions(response) => response.results.iter().any(|topic| is(topic.error_code)),
        ResponseKind::IncrementalAlterConfigs(response) => {
            response.responses.iter().any(|resource| is(resource.error_code))
        }
        ResponseKind::AlterConfigs(response) => {
            response.responses.iter().any(|resource| is(resource.error_code))
        }
        ResponseKind::AlterClientQuotas(response) => {
            response.entries.iter().any(|entry| is(entry.error_code))
        }
        ResponseKind::UpdateFeatures(response) => is(response.error_code),
        ResponseKind::ElectLeaders(response) => {
            let mut partitions =
                response.replica_election_results.iter().flat_map(|topic| &topic.partition_result);
            is(response.error_code) || partitions.any(|partition| is(partition.error_code))
        }
        ResponseKind::CreateAcls(response) => response.results.iter().any(|acl| is(acl.error_code)),
        ResponseKind::DeleteAcls(response) => response.filter_results.iter().any(|acl| is(acl.error_code)),
        ResponseKind::AlterUserScramCredentials(response) => {
            response.results.iter().any(|user| is(user.error_code))
        }
        ResponseKind::AlterPartitionReassignments(response) => is(response.error_code),
        ResponseKind::ListPartitionReassignments(response) => is(response.error_code),
        ResponseKind::UnregisterBroker(response) => is(response.error_code),
        ResponseKind::AlterPartition(response) => is(response.error_code),
        ResponseKind::BrokerRegistration(response) => is(response.error_code),
        ResponseKind::BrokerHeartbeat(response) => is(response.error_code),
        ResponseKind::AllocateProducerIds(response) => is(response.error_code),
        ResponseKind::AssignReplicasToDirs(response) => is(response.error_code),
        _ => false,
    }
}
