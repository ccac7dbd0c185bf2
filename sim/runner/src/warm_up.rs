//! Lists the calls that leave a cluster as its first clients would.
//!
//! Kafka creates a coordinator's topic, and a broker fetches its block of producer ids, only when a client asks. That client gets
//! an error, and backs off for up to seconds. With `cluster.warm`, the operator is that client.

use trial_client::admin::{RawCall, Recipient};
use trial_scenarios::Scenario;
use trial_wire::messages::{FindCoordinatorRequest, InitProducerIdRequest};
use trial_wire::{RequestKind, StrBytes};

/// The key types of FindCoordinator, each with a valid key and the setting for the replicas of its topic.
const GROUPS: (i8, &str, &str) = (0, "warm-up", "offsets.topic.replication.factor");
const TRANSACTIONS: (i8, &str, &str) = (1, "warm-up", "transaction.state.log.replication.factor");
const SHARE_GROUPS: (i8, &str, &str) =
    (2, "warm-up:AAAAAAAAAAAAAAAAAAAAAQ:0", "share.coordinator.state.topic.replication.factor");

/// A topic that needs more brokers than there are is left out, so the user's own client still meets that mistake.
pub(crate) fn first_calls(scenario: &Scenario) -> Vec<RawCall> {
    let cluster = &scenario.cluster;
    if cluster.warm != Some(true) {
        return Vec::new();
    }

    let mut calls = Vec::new();
    let share_groups = scenario.lacks_share_groups().is_none().then_some(SHARE_GROUPS);
    for (key_type, key, replicas) in [GROUPS, TRANSACTIONS].into_iter().chain(share_groups) {
        if scenario.limit(replicas) <= u64::from(cluster.nodes) {
            let keys = vec![StrBytes::from_static_str(key)];
            let request =
                FindCoordinatorRequest::default().with_key_type(key_type).with_coordinator_keys(keys);
            calls.push(RawCall { to: Recipient::AnyBroker, request: RequestKind::FindCoordinator(request) });
        }
    }

    for broker in 0..cluster.nodes {
        let request =
            RequestKind::InitProducerId(InitProducerIdRequest::default().with_transactional_id(None));
        calls.push(RawCall { to: Recipient::Broker(cluster.node_id(broker)), request });
    }
    calls
}
