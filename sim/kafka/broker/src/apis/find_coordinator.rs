//! FindCoordinator: looks up the coordinator of a group, a transactional id or a share partition. Versions 4 and
//! later accept several keys (KIP-699).

use trial_coordinator::share::SharePartitionKey;
use trial_node::view::CoordinatorKind;
use trial_node::{Behavior, Decision, Endpoint, KafkaVersion, NodeId, Now};
use trial_wire::messages::find_coordinator_response::Coordinator;
use trial_wire::messages::{BrokerId, FindCoordinatorRequest, FindCoordinatorResponse};
use trial_wire::{ErrorCode, ResponseKind};

use super::Call;
use crate::Broker;
use crate::conventions::sentence;
use crate::coordinator::topics;

/// The first version that names several keys.
const BATCHED_VERSION: i16 = 4;
/// The key types that Kafka defines: group, transaction and share partition.
const KEY_TYPES: [i8; 3] = [0, 1, SHARE_KEY];
const SHARE_KEY: i8 = 2;
/// The first version that accepts the keys of share partitions.
const SHARE_VERSION: i16 = 6;

pub(super) fn serve(call: &mut Call<'_, '_>, request: &FindCoordinatorRequest) {
    let version = call.token.api_version;
    let kind = match request.key_type {
        0 => Ok(CoordinatorKind::Group),
        1 => Ok(CoordinatorKind::Transaction),
        other if names_share_partitions(call.broker.effective.behavior, version, other) => {
            Ok(CoordinatorKind::Share)
        }
        _ => Err(ErrorCode::InvalidRequest),
    };

    let response = if version >= BATCHED_VERSION {
        let found = request.coordinator_keys.iter().map(|key| {
            let mut found = Coordinator::default().with_key(key.clone());
            if !KEY_TYPES.contains(&request.key_type) {
                found.error_message = sentence(ErrorCode::InvalidRequest.code());
            }
            match kind.and_then(|kind| find(call.broker, call.now, kind, key)) {
                Ok((node, endpoint)) => found
                    .with_node_id(BrokerId(node.0))
                    .with_host(endpoint.host)
                    .with_port(i32::from(endpoint.port)),
                Err(error) => found.with_error_code(error.code()).with_node_id(BrokerId(-1)).with_port(-1),
            }
        });
        FindCoordinatorResponse::default().with_coordinators(found.collect())
    } else {
        match kind.and_then(|kind| find(call.broker, call.now, kind, &request.key)) {
            Ok((node, endpoint)) => FindCoordinatorResponse::default()
                .with_node_id(BrokerId(node.0))
                .with_host(endpoint.host)
                .with_port(i32::from(endpoint.port)),
            Err(error) => FindCoordinatorResponse::default()
                .with_error_code(error.code())
                .with_node_id(BrokerId(-1))
                .with_port(-1),
        }
    };

    call.io.decided(kind.ok().and_then(|kind| call.broker.too_few_brokers(call.now, kind)));
    call.respond(ResponseKind::FindCoordinator(response));
}

/// Returns true if the keys of a request are those of share partitions, and this broker has share coordinators.
pub(super) fn names_share_partitions(behavior: Behavior, version: i16, key_type: i8) -> bool {
    key_type == SHARE_KEY && version >= SHARE_VERSION && behavior.kafka() >= KafkaVersion::V4_2
}

impl Broker {
    /// Looks up the coordinator of a [`trial_coordinator::share_key`], as FindCoordinator does.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE, or INVALID_REQUEST for a malformed key.
    pub(crate) fn find_share_coordinator(&mut self, now: Now, key: &str) -> Result<NodeId, ErrorCode> {
        find(self, now, CoordinatorKind::Share, key).map(|(node, _)| node)
    }

    /// Returns a note if the coordinators' topic cannot be created for lack of brokers.
    pub(crate) fn too_few_brokers(&self, now: Now, kind: CoordinatorKind) -> Option<Decision> {
        let config = &self.effective;
        let (setting, replicas) = match kind {
            CoordinatorKind::Group => {
                ("offsets.topic.replication.factor", config.offsets_topic_replication_factor)
            }
            CoordinatorKind::Transaction => {
                ("transaction.state.log.replication.factor", config.transaction_state_log_replication_factor)
            }
            CoordinatorKind::Share => (
                "share.coordinator.state.topic.replication.factor",
                config.share_coordinator_state_topic_replication_factor,
            ),
        };
        let brokers = self.published.image.brokers().len();
        (brokers < replicas as usize).then(|| Decision::refused(setting, replicas, now.mono).instead(brokers))
    }
}

fn find(
    broker: &mut Broker,
    now: Now,
    kind: CoordinatorKind,
    key: &str,
) -> Result<(NodeId, Endpoint), ErrorCode> {
    let canonical;
    let key = if kind == CoordinatorKind::Share {
        let parsed = SharePartitionKey::parse(key, broker.effective.behavior);
        canonical = parsed.ok_or(ErrorCode::InvalidRequest)?.coordinator_key();
        &canonical
    } else {
        key
    };

    let topic = topics::topic_of(kind);
    if broker.published.image.topic_named(&topic).is_none() {
        broker.auto_create_topic(now, topic);
        return Err(ErrorCode::CoordinatorNotAvailable);
    }
    let node = broker.coordinator_node(kind, key).ok_or(ErrorCode::CoordinatorNotAvailable)?;
    let endpoint = broker.published.endpoint(node).ok_or(ErrorCode::CoordinatorNotAvailable)?;
    Ok((node, endpoint.clone()))
}
