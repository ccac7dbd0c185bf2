//! Loads a classic group from the log and handles coordinator failover.

use bytes::Bytes;

use super::group::{ClassicGroup, ClassicGroupState, LoggedGeneration};
use super::member::{ClassicGroupMember, JoinParams};
use crate::group::context::{GroupContext, Outbox, owned};
use crate::group::record::{ClassicGroupMetadata, GenerationMember};
use trial_node::KafkaFault;
use trial_wire::messages::SyncGroupResponse;
use trial_wire::{ErrorCode, StrBytes};

impl ClassicGroup {
    /// Applies a logged generation. A `live` group wrote the record itself, so it keeps its in-memory state.
    pub(in crate::group) fn replay(&mut self, value: &ClassicGroupMetadata<'_>, live: bool) {
        self.logged = Some(LoggedGeneration { generation: value.generation, members: value.members.len() });
        if live {
            return;
        }
        let logged = self.logged;
        *self = ClassicGroup::new(self.id.clone());
        self.logged = logged;
        self.state =
            if value.members.is_empty() { ClassicGroupState::Empty } else { ClassicGroupState::Stable };
        self.state_since_ms = Some(value.current_state_timestamp_ms).filter(|&at| at != -1);
        self.generation = value.generation;
        self.protocol_type = Some(value.protocol_type).filter(|name| !name.is_empty()).map(owned);
        self.protocol = value.protocol.map(owned);
        self.leader = value.leader.map(owned);
        for stored in &value.members {
            let id = owned(stored.member_id);
            if let Some(instance) = stored.group_instance_id {
                self.static_members.insert(owned(instance), id.clone());
            }
            self.members.insert(id, member(value.protocol, stored));
        }
        self.subscribed_topics = self.compute_subscribed_topics();
    }

    /// Starts every member's session timer after loading. Rebalances if the group exceeds the current size
    /// limit. Kafka forgets that a downgraded group needs a rebalance, too.
    pub(in crate::group) fn activate(&mut self, ctx: &mut GroupContext<'_, '_>) {
        for id in self.members.keys() {
            self.reset_session_timer(ctx, id);
        }
        if self.is_downgraded() && ctx.config.behavior.has(KafkaFault::DowngradeForgetsPartitions) {
            self.leader = self.members.keys().next().cloned();
            self.skipped_rebalance = Some(self.generation);
        }
        if self.members.len() > ctx.config.max_size || self.is_downgraded() {
            let record = self.prepare_rebalance(ctx);
            assert!(record.is_none(), "no member has joined yet");
        }
    }

    /// Fails all pending requests with NOT_COORDINATOR.
    pub(in crate::group) fn resign(&mut self, out: &mut Outbox) {
        for (id, member) in &mut self.members {
            if let Some(waiting) = member.join.take() {
                out.respond(waiting.call, super::join::refusal(id, ErrorCode::NotCoordinator));
            }
            if let Some(call) = member.sync.take() {
                let response = SyncGroupResponse::default().with_error_code(ErrorCode::NotCoordinator.code());
                out.respond(call, response);
            }
        }
    }
}

fn member(protocol: Option<&str>, stored: &GenerationMember<'_>) -> ClassicGroupMember {
    let protocols = protocol.map(|name| (owned(name), Bytes::copy_from_slice(stored.subscription)));
    // Version 0 of the record has no rebalance timeout.
    let rebalance_timeout_ms = if stored.rebalance_timeout_ms == -1 {
        stored.session_timeout_ms
    } else {
        stored.rebalance_timeout_ms
    };
    ClassicGroupMember {
        instance_id: stored.group_instance_id.map(|id| -> StrBytes { owned(id) }),
        client_id: owned(stored.client_id),
        client_host: owned(stored.client_host),
        params: JoinParams {
            protocols: protocols.into_iter().collect(),
            rebalance_timeout_ms,
            session_timeout_ms: stored.session_timeout_ms,
        },
        assignment: Bytes::copy_from_slice(stored.assignment),
        join: None,
        sync: None,
        is_new: false,
    }
}
