//! Per-member state of a classic group.

use bytes::Bytes;
use trial_node::Span;
use trial_wire::StrBytes;
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;

use crate::CoordinatorCallId;

#[derive(Clone, Debug)]
pub(super) struct ClassicGroupMember {
    /// The `group.instance.id` of a static member (KIP-345).
    pub(super) instance_id: Option<StrBytes>,
    pub(super) client_id: StrBytes,
    pub(super) client_host: StrBytes,
    pub(super) params: JoinParams,
    /// The assignment from the leader in the current generation.
    pub(super) assignment: Bytes,
    /// A JoinGroup waiting for the other members.
    pub(super) join: Option<PendingJoin>,
    /// A SyncGroup waiting for the leader's assignment to arrive and commit.
    pub(super) sync: Option<CoordinatorCallId>,
    /// True until the member's first generation. Until then it lacks its id and cannot send heartbeats.
    pub(super) is_new: bool,
}

/// The protocols and timeouts from a member's JoinGroup.
#[derive(Clone, Debug)]
pub(super) struct JoinParams {
    /// Supported assignors and their metadata, in order of preference.
    pub(super) protocols: Vec<(StrBytes, Bytes)>,
    pub(super) rebalance_timeout_ms: i32,
    pub(super) session_timeout_ms: i32,
}

/// A JoinGroup that has not been answered yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingJoin {
    pub(super) call: CoordinatorCallId,
    pub(super) version: i16,
}

/// The state needed to roll back a static member's replacement.
#[derive(Clone, Debug)]
pub(in crate::group) struct StaticReplacement {
    pub(super) instance_id: StrBytes,
    pub(super) old_id: StrBytes,
    pub(super) new_id: StrBytes,
    pub(super) old_params: JoinParams,
    pub(super) old_leader: Option<StrBytes>,
}

impl JoinParams {
    /// JoinGroup v0 has no rebalance timeout and uses the session timeout instead.
    pub(super) fn new(
        protocols: Vec<JoinGroupRequestProtocol>,
        rebalance_timeout_ms: i32,
        session_timeout_ms: i32,
    ) -> JoinParams {
        JoinParams {
            protocols: protocols.into_iter().map(|protocol| (protocol.name, protocol.metadata)).collect(),
            rebalance_timeout_ms: if rebalance_timeout_ms < 0 {
                session_timeout_ms
            } else {
                rebalance_timeout_ms
            },
            session_timeout_ms,
        }
    }

    pub(super) fn supports(&self, protocol: &str) -> bool {
        self.protocols.iter().any(|(name, _)| name.as_str() == protocol)
    }
}

impl ClassicGroupMember {
    /// Returns the member's metadata for an assignor.
    pub(super) fn metadata(&self, protocol: &str) -> Bytes {
        let entry = self.params.protocols.iter().find(|(name, _)| name.as_str() == protocol);
        entry.map(|(_, metadata)| metadata.clone()).unwrap_or_default()
    }

    /// A member blocked in JoinGroup or SyncGroup need not send heartbeats. New members are not exempt, since
    /// they may have given up waiting.
    pub(super) fn is_exempt_from_heartbeats(&self) -> bool {
        !self.is_new && (self.join.is_some() || self.sync.is_some())
    }

    pub(super) fn session_timeout(&self) -> Span {
        span_ms(self.params.session_timeout_ms)
    }
}

/// Converts a timeout from a request, treating negative values as zero.
pub(super) fn span_ms(ms: i32) -> Span {
    Span::from_millis(u64::try_from(ms).unwrap_or(0))
}
