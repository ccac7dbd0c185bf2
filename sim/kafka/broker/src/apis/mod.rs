//! Request handlers, one file per API.
//!
//! [`serve`] dispatches to them. [`trial_wire::api::APIS`] lists the versions each listener supports.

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

use trial_node::{Io, Now};
use trial_wire::api::{Api, Listener, lookup};
use trial_wire::message::request_api;
use trial_wire::{ApiKey, RequestKind};

use crate::connections::{CONTROLLER_PORT, InboundRequest};
use crate::security::trusts;
use crate::{Broker, Token};

pub(crate) use controller_request::{ControllerContext, ControllerRequest};
pub(crate) use not_controller::is_not_controller;

/// The origin of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Caller {
    pub token: Token,
    /// The local port the request arrived on.
    pub port: u16,
}

impl Caller {
    fn listener(&self) -> Listener {
        if self.port == CONTROLLER_PORT { Listener::Controller } else { Listener::Broker }
    }
}

/// Returns the versions of an API that this broker serves, or `None` if its version of Kafka lacks the API.
fn offered(broker: &Broker, api: &Api) -> Option<Api> {
    let config = &broker.effective;
    let kafka = config.behavior.kafka();
    if config.unstable_api_versions_enable || config.behavior.is_legacy() {
        api.built_into(kafka)
    } else {
        api.released_in(kafka)
    }
}

/// Dispatches a request to its handler.
///
/// An unsupported API or version closes the connection, as in Kafka. The exception is ApiVersions, which
/// responds with the supported versions (KIP-511).
pub(crate) fn serve(broker: &mut Broker, now: Now, io: &mut Io<'_>, call: InboundRequest) {
    let InboundRequest { token, port, client_id, mut body } = call;
    let caller = Caller { token, port };
    let from = (caller, &client_id);
    let key = request_api(&body);

    let known = lookup(key).and_then(|api| offered(broker, api)).is_some_and(|api| {
        api.served_on(caller.listener()) && (api.supports(token.api_version) || key == ApiKey::ApiVersions)
    });
    if !known {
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
    match *body {
        RequestKind::Produce(request) => {
            broker.replicate(now, io, |replicas, ctx| {
                replicas.handle_produce(ctx, token, token.api_version, request)
            });
        }
        RequestKind::Fetch(ref request) if port != CONTROLLER_PORT => {
            let access = broker.access(token.conn);
            broker.replicate(now, io, |replicas, ctx| {
                replicas.handle_fetch(ctx, token, token.api_version, request, access)
            });
        }
        RequestKind::ShareFetch(request) => broker.share_fetch(now, io, token, request),
        RequestKind::ShareAcknowledge(request) => broker.share_acknowledge(now, io, token, request),
        RequestKind::ListOffsets(request) => {
            broker.replicate(now, io, |replicas, ctx| {
                replicas.handle_list_offsets(ctx, token, token.api_version, request)
            });
        }
        RequestKind::OffsetForLeaderEpoch(request) => {
            broker.replicate(now, io, |replicas, ctx| {
                replicas.handle_offset_for_leader_epoch(ctx, token, request)
            });
        }
        RequestKind::DescribeProducers(request) => {
            broker
                .replicate(now, io, |replicas, ctx| replicas.handle_describe_producers(ctx, token, request));
        }
        RequestKind::DeleteRecords(request) => {
            broker.replicate(now, io, |replicas, ctx| replicas.handle_delete_records(ctx, token, request));
        }
        RequestKind::FindCoordinator(request) => find_coordinator::serve(broker, now, io, caller, &request),
        RequestKind::JoinGroup(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::SyncGroup(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::Heartbeat(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::LeaveGroup(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::ConsumerGroupHeartbeat(request) => {
            consumer_group_heartbeat::serve(broker, now, io, from, request);
        }
        RequestKind::OffsetCommit(request) => offset_commit::serve(broker, now, io, from, request),
        RequestKind::OffsetFetch(request) => offset_fetch::serve(broker, now, io, from, request),
        RequestKind::OffsetDelete(request) => offset_delete::serve(broker, now, io, from, request),
        RequestKind::DescribeGroups(request) => describe_groups::serve(broker, now, io, from, request),
        RequestKind::ConsumerGroupDescribe(request) => {
            consumer_group_describe::serve(broker, now, io, from, request);
        }
        RequestKind::StreamsGroupHeartbeat(request) => {
            streams_group_heartbeat::serve(broker, now, io, from, *request)
        }
        RequestKind::StreamsGroupDescribe(request) => {
            streams_group_describe::serve(broker, now, io, from, request)
        }
        RequestKind::StreamsGroupTopologyDescriptionUpdate(_) => {
            streams_group_topology_description_update::serve(broker, io, caller)
        }
        RequestKind::ListGroups(request) => list_groups::serve(broker, now, io, from, &request),
        RequestKind::DeleteGroups(request) => delete_groups::serve(broker, now, io, from, request),
        RequestKind::ShareGroupHeartbeat(request) => {
            share_group_heartbeat::serve(broker, now, io, from, request)
        }
        RequestKind::ShareGroupDescribe(request) => {
            share_group_describe::serve(broker, now, io, from, request)
        }
        RequestKind::DescribeShareGroupOffsets(request) => {
            share_group_offsets::describe(broker, now, io, from, request)
        }
        RequestKind::AlterShareGroupOffsets(request) => {
            share_group_offsets::change(broker, now, io, from, request)
        }
        RequestKind::DeleteShareGroupOffsets(request) => {
            share_group_offsets::change(broker, now, io, from, request)
        }
        RequestKind::InitializeShareGroupState(_)
        | RequestKind::ReadShareGroupState(_)
        | RequestKind::WriteShareGroupState(_)
        | RequestKind::DeleteShareGroupState(_)
        | RequestKind::ReadShareGroupStateSummary(_) => {
            share_group_state::serve(broker, now, io, from, *body)
        }
        RequestKind::InitProducerId(request) => init_producer_id::serve(broker, now, io, from, request),
        RequestKind::AddPartitionsToTxn(request) => {
            add_partitions_to_txn::serve(broker, now, io, from, request);
        }
        RequestKind::AddOffsetsToTxn(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::TxnOffsetCommit(request) => txn_offset_commit::serve(broker, now, io, from, request),
        RequestKind::EndTxn(request) => coordinated::serve(broker, now, io, from, request),
        RequestKind::WriteTxnMarkers(request) => write_txn_markers::serve(broker, now, io, from, &request),
        RequestKind::DescribeTransactions(request) => {
            describe_transactions::serve(broker, now, io, from, request);
        }
        RequestKind::ListTransactions(request) => list_transactions::serve(broker, now, io, from, &request),
        RequestKind::Fetch(_)
        | RequestKind::Vote(_)
        | RequestKind::BeginQuorumEpoch(_)
        | RequestKind::EndQuorumEpoch(_)
        | RequestKind::FetchSnapshot(_) => broker.raft_request(now, io, token, &body),
        RequestKind::SaslHandshake(_) => sasl::handshake(broker, io, caller),
        RequestKind::SaslAuthenticate(_) => sasl::authenticate(broker, io, caller),
        RequestKind::ApiVersions(request) => api_versions::serve(broker, io, caller, &request),
        RequestKind::Metadata(request) => metadata::serve(broker, now, io, caller, request),
        RequestKind::DescribeTopicPartitions(request) => {
            describe_topic_partitions::serve(broker, io, caller, &request);
        }
        RequestKind::DescribeLogDirs(request) => describe_log_dirs::serve(broker, io, caller, &request),
        RequestKind::DescribeClientQuotas(request) => {
            describe_client_quotas::serve(broker, io, caller, &request);
        }
        RequestKind::ListConfigResources(request) => {
            list_config_resources::serve(broker, io, caller, &request);
        }
        RequestKind::DescribeAcls(request) => describe_acls::serve(broker, io, caller, &request),
        RequestKind::CreateAcls(request) => controller_request::serve_acls(broker, now, io, caller, request),
        RequestKind::DeleteAcls(request) => controller_request::serve_acls(broker, now, io, caller, request),
        RequestKind::DescribeUserScramCredentials(request) => {
            describe_user_scram_credentials::serve(broker, io, caller, &request);
        }
        RequestKind::AlterUserScramCredentials(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::DescribeCluster(request) => describe_cluster::serve(broker, io, caller, &request),
        RequestKind::DescribeConfigs(request) => describe_configs::serve(broker, io, caller, &request),
        RequestKind::DescribeQuorum(request) => describe_quorum::serve(broker, now, io, caller, request),
        RequestKind::CreateTopics(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::DeleteTopics(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::CreatePartitions(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::AlterConfigs(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::AlterClientQuotas(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::UpdateFeatures(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::IncrementalAlterConfigs(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::ElectLeaders(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::AlterPartitionReassignments(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::ListPartitionReassignments(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::UnregisterBroker(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::AlterPartition(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::BrokerRegistration(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        RequestKind::BrokerHeartbeat(request) => controller_request::serve(broker, now, io, caller, request),
        RequestKind::AssignReplicasToDirs(request) => {
            controller_request::serve(broker, now, io, caller, request)
        }
        RequestKind::AllocateProducerIds(request) => {
            controller_request::serve(broker, now, io, caller, request);
        }
        _ => broker.connections.close(io, token.conn),
    }
}
