//! Carries a classic member's state across a group upgrade or downgrade (KIP-848, "Consumer Group
//! Migration").

use bytes::Bytes;
use trial_wire::StrBytes;

/// The state that both group types keep for a classic member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MigratingMember {
    pub(super) id: StrBytes,
    pub(super) instance_id: Option<StrBytes>,
    pub(super) client_id: StrBytes,
    pub(super) client_host: StrBytes,
    pub(super) rebalance_timeout_ms: i32,
    pub(super) session_timeout_ms: i32,
    /// Supported assignors and their metadata, in order of preference. Never empty.
    pub(super) protocols: Vec<(StrBytes, Bytes)>,
    /// The assignment, in [`super::consumer_protocol`] encoding.
    pub(super) assignment: Bytes,
}
