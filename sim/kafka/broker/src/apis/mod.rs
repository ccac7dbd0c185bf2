//! Request handlers, one file per API.
//!
//! [`serve`] dispatches to them. [`trial_wire::api::APIS`] lists the versions each listener supports.
//!
//! To add an API, give it its versions in `sim/base/wire/src/api.rs`, a line in that crate's `each_api!`, and a handler
//! here. It also needs an ACL rule in `gate/mod.rs`, without which clients are disconnected. An API of a coordinator
//! also needs a `CoordinatorRequest` in `coordinated.rs`, and an arm in `Coordinator::handle`.

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod allocate_producer_ids;
mod alter_client_quotas;
mod alter_configs;
mod alter_partition;
mod alter_partition_reassignments;
mod alter_user_scram_credentials;
mod api_versions;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod broker_registration;
mod consumer_group_describe;
mod consumer_group_heartbeat;
mod controller_request;
mod coordinated;
mod create_acls;
mod create_partitions;
mod create_topics;
mod delete_acls;
mod delete_groups;
pub(crate) mod delete_topics;
mod describe_acls;
mod describe_client_quotas;
mod describe_cluster;
mod describe_configs;
mod describe_groups;
mod describe_log_dirs;
mod describe_quorum;
mod describe_topic_partitions;
mod describe_transactions;
mod describe_user_scram_credentials;
mod elect_leaders;
mod end_txn;
mod find_coordinator;
mod gate;
mod heartbeat;
mod incremental_alter_configs;
mod init_producer_id;
mod join_group;
mod known_partitions;
mod leave_group;
mod list_config_resources;
mod list_groups;
mod list_partition_reassignments;
mod list_transactions;
mod metadata;
mod not_controller;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod sasl;
mod share_group_describe;
mod share_group_heartbeat;
mod share_group_offsets;
mod share_group_state;
mod streams_group_describe;
mod streams_group_heartbeat;
mod streams_group_topology_description_update;
mod sync_group;
mod txn_offset_commit;
mod unregister_broker;
mod update_features;
mod write_txn_markers;

use trial_node::{Io, KafkaVersion, Now, Reason};
use trial_wire::api::{Api, Listener, lookup};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes};

use crate::connections::{CONTROLLER_PORT, InboundRequest};
use crate::reasons::Scope;
use crate::replica::{ReplicaContext, ReplicaManager};
use crate::security::trusts;
use crate::{Broker, Token};

pub(crate) use controller_request::{ControllerContext, ControllerRequest};
pub(crate) use not_controller::is_not_controller;

/// A request's origin, and the broker and step that serve it.
struct Call<'a, 'io> {
    broker: &'a mut Broker,
    now: Now,
    io: &'a mut Io<'io>,
    token: Token,
    /// The local port the request arrived on.
    port: u16,
    client_id: &'a StrBytes,
}

impl Call<'_, '_> {
    fn respond(&mut self, response: ResponseKind) {
        self.broker.connections.respond(self.io, self.token, response);
    }

    /// Keeps the reason for errors in the response.
    fn explain(&mut self, scope: Scope, reason: Reason) {
        self.broker.connections.explain(self.token, scope, reason);
    }

    fn replicate(&mut self, handle: impl FnOnce(&mut ReplicaManager, &mut ReplicaContext<'_>)) {
        self.broker.replicate(self.now, self.io, handle);
    }
}

fn listener(port: u16) -> Listener {
    if port == CONTROLLER_PORT { Listener::Controller } else { Listener::Broker }
}

/// Returns the versions of an API that this broker serves, or `None` if its version of Kafka lacks the API.
fn offered(broker: &Broker, api: &Api) -> Option<Api> {
    let config = &broker.effective;
    let kafka = config.behavior.kafka();
    let mut offer =
        if config.unstable_api_versions_enable { api.built_into(kafka)? } else { api.released_in(kafka)? };

    if kafka != KafkaVersion::V3_9 {
        offer.versions.min = api.versions.min;
        offer.advertised.min = api.advertised.min;
    }
    Some(offer)
}

/// Dispatches a request to its handler.
///
/// An unsupported API or version closes the connection, as in Kafka. The exception is ApiVersions, which
/// responds with the supported versions (KIP-511).
pub(crate) fn serve(broker: &mut Broker, now: Now, io: &mut Io<'_>, inbound: InboundRequest) {
    let InboundRequest { token, port, client_id, mut body } = inbound;
    let key = request_api(&body);

    let known = lookup(key).and_then(|api| offered(broker, api)).is_some_and(|api| {
        api.served_on(listener(port)) && (api.supports(token.api_version) || key == ApiKey::ApiVersions)
    });
    if !known {
        let reason = Reason::UnsupportedApi { api: key, version: token.api_version };
        broker.connections.explain(token, Scope::default(), reason);
        broker.connections.report_unanswered(io, token, key);
        return broker.connections.close(io, token.conn);
    }

    if !trusts(port) && !broker.admits(now, io, token, &body) {
        return;
    }
    match gate::check(broker, token, &mut body) {
        gate::Authorization::Serve => {}
        gate::Authorization::Refuse(refusal) => return broker.connections.respond_boxed(io, token, refusal),
        gate::Authorization::Close => return broker.connections.close(io, token.conn),
    }

    broker.note_client(token, port, &client_id, &mut body);
    let call = &mut Call { broker, now, io, token, port, client_id: &client_id };
    match *body {
        RequestKind::Produce(request) => {
            call.replicate(|replicas, ctx| replicas.handle_produce(ctx, token, token.api_version, request));
        }
        RequestKind::Fetch(ref request) if port != CONTROLLER_PORT => {
            let access = call.broker.access(token.conn);
            call.replicate(|replicas, ctx| {
                replicas.handle_fetch(ctx, token, token.api_version, request, access)
            });
        }
        RequestKind::ShareFetch(request) => call.broker.share_fetch(now, call.io, token, request),
        RequestKind::ShareAcknowledge(request) => call.broker.share_acknowledge(now, call.io, token, request),
        RequestKind::ListOffsets(request) => {
            call.replicate(|replicas, ctx| {
                replicas.handle_list_offsets(ctx, token, token.api_version, request)
            });
        }
        RequestKind::OffsetForLeaderEpoch(request) => {
            call.replicate(|replicas, ctx| replicas.handle_offset_for_leader_epoch(ctx, token, request));
        }
        RequestKind::DescribeProducers(request) => {
            call.replicate(|replicas, ctx| replicas.handle_describe_producers(ctx, token, request))
        }
        RequestKind::DeleteRecords(request) => {
            call.replicate(|replicas, ctx| replicas.handle_delete_records(ctx, token, request))
        }
        RequestKind::FindCoordinator(request) => find_coordinator::serve(call, &request),
        RequestKind::JoinGroup(request) => coordinated::serve(call, request),
        RequestKind::SyncGroup(request) => coordinated::serve(call, request),
        RequestKind::Heartbeat(request) => coordinated::serve(call, request),
        RequestKind::LeaveGroup(request) => coordinated::serve(call, request),
        RequestKind::ConsumerGroupHeartbeat(request) => consumer_group_heartbeat::serve(call, request),
        RequestKind::OffsetCommit(request) => offset_commit::serve(call, request),
        RequestKind::OffsetFetch(request) => offset_fetch::serve(call, request),
        RequestKind::OffsetDelete(request) => offset_delete::serve(call, request),
        RequestKind::DescribeGroups(request) => describe_groups::serve(call, request),
        RequestKind::ConsumerGroupDescribe(request) => consumer_group_describe::serve(call, request),
        RequestKind::StreamsGroupHeartbeat(request) => streams_group_heartbeat::serve(call, *request),
        RequestKind::StreamsGroupDescribe(request) => streams_group_describe::serve(call, request),
        RequestKind::StreamsGroupTopologyDescriptionUpdate(_) => {
            streams_group_topology_description_update::serve(call)
        }
        RequestKind::ListGroups(request) => list_groups::serve(call, &request),
        RequestKind::DeleteGroups(request) => delete_groups::serve(call, request),
        RequestKind::ShareGroupHeartbeat(request) => share_group_heartbeat::serve(call, request),
        RequestKind::ShareGroupDescribe(request) => share_group_describe::serve(call, request),
        RequestKind::DescribeShareGroupOffsets(request) => share_group_offsets::describe(call, request),
        RequestKind::AlterShareGroupOffsets(request) => share_group_offsets::change(call, request),
        RequestKind::DeleteShareGroupOffsets(request) => share_group_offsets::change(call, request),
        RequestKind::InitializeShareGroupState(_)
        | RequestKind::ReadShareGroupState(_)
        | RequestKind::WriteShareGroupState(_)
        | RequestKind::DeleteShareGroupState(_)
        | RequestKind::ReadShareGroupStateSummary(_) => share_group_state::serve(call, *body),
        RequestKind::InitProducerId(request) => init_producer_id::serve(call, request),
        RequestKind::AddPartitionsToTxn(request) => add_partitions_to_txn::serve(call, request),
        RequestKind::AddOffsetsToTxn(request) => coordinated::serve(call, request),
        RequestKind::TxnOffsetCommit(request) => txn_offset_commit::serve(call, request),
        RequestKind::EndTxn(request) => coordinated::serve(call, request),
        RequestKind::WriteTxnMarkers(request) => write_txn_markers::serve(call, &request),
        RequestKind::DescribeTransactions(request) => describe_transactions::serve(call, request),
        RequestKind::ListTransactions(request) => list_transactions::serve(call, &request),
        RequestKind::Fetch(_)
        | RequestKind::Vote(_)
        | RequestKind::BeginQuorumEpoch(_)
        | RequestKind::EndQuorumEpoch(_)
        | RequestKind::FetchSnapshot(_) => call.broker.raft_request(now, call.io, token, &body),
        RequestKind::SaslHandshake(_) => sasl::handshake(call),
        RequestKind::SaslAuthenticate(_) => sasl::authenticate(call),
        RequestKind::ApiVersions(request) => api_versions::serve(call, &request),
        RequestKind::Metadata(request) => metadata::serve(call, request),
        RequestKind::DescribeTopicPartitions(request) => describe_topic_partitions::serve(call, &request),
        RequestKind::DescribeLogDirs(request) => describe_log_dirs::serve(call, &request),
        RequestKind::DescribeClientQuotas(request) => describe_client_quotas::serve(call, &request),
        RequestKind::ListConfigResources(request) => list_config_resources::serve(call, &request),
        RequestKind::DescribeAcls(request) => describe_acls::serve(call, &request),
        RequestKind::CreateAcls(request) => controller_request::serve_acls(call, request),
        RequestKind::DeleteAcls(request) => controller_request::serve_acls(call, request),
        RequestKind::DescribeUserScramCredentials(request) => {
            describe_user_scram_credentials::serve(call, &request)
        }
        RequestKind::AlterUserScramCredentials(request) => controller_request::serve(call, request),
        RequestKind::DescribeCluster(request) => describe_cluster::serve(call, &request),
        RequestKind::DescribeConfigs(request) => describe_configs::serve(call, &request),
        RequestKind::DescribeQuorum(request) => describe_quorum::serve(call, request),
        RequestKind::CreateTopics(request) => controller_request::serve(call, request),
        RequestKind::DeleteTopics(request) => controller_request::serve(call, request),
        RequestKind::CreatePartitions(request) => controller_request::serve(call, request),
        RequestKind::AlterConfigs(request) => controller_request::serve(call, request),
        RequestKind::AlterClientQuotas(request) => controller_request::serve(call, request),
        RequestKind::UpdateFeatures(request) => controller_request::serve(call, request),
        RequestKind::IncrementalAlterConfigs(request) => controller_request::serve(call, request),
        RequestKind::ElectLeaders(request) => controller_request::serve(call, request),
        RequestKind::AlterPartitionReassignments(request) => controller_request::serve(call, request),
        RequestKind::ListPartitionReassignments(request) => controller_request::serve(call, request),
        RequestKind::UnregisterBroker(request) => controller_request::serve(call, request),
        RequestKind::AlterPartition(request) => controller_request::serve(call, request),
        RequestKind::BrokerRegistration(request) => controller_request::serve(call, request),
        RequestKind::BrokerHeartbeat(request) => controller_request::serve(call, request),
        RequestKind::AssignReplicasToDirs(request) => controller_request::serve(call, request),
        RequestKind::AllocateProducerIds(request) => controller_request::serve(call, request),
        _ => call.broker.connections.close(call.io, token.conn),
    }
}
