//! Group coordinator configuration.

use trial_node::{Behavior, Span};

use super::ShareConfig;

use super::StreamsConfig;

/// Group coordinator settings. Names and defaults follow Kafka 4.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`: the shortest session timeout a classic member may request.
    pub min_session_timeout: Span,
    /// `group.max.session.timeout.ms`: the longest session timeout a classic member may request.
    pub max_session_timeout: Span,
    /// `group.initial.rebalance.delay.ms`: how long a previously empty classic group waits for more members
    /// after each join.
    pub initial_rebalance_delay: Span,
    /// `group.max.size`: the maximum number of members in a classic group.
    pub max_size: usize,
    /// `offset.metadata.max.bytes`: the maximum size of the metadata committed with an offset.
    pub offset_metadata_max_bytes: usize,
    /// `offsets.retention.minutes`: how long offsets are kept once their group has no members (KIP-211).
    pub offsets_retention: Span,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval: Span,
    /// `group.consumer.session.timeout.ms` (KIP-848).
    pub consumer_session_timeout: Span,
    /// `group.consumer.heartbeat.interval.ms` (KIP-848).
    pub consumer_heartbeat_interval: Span,
    /// `group.consumer.assignment.interval.ms` (KIP-1263): the least time between two target assignments.
    pub consumer_assignment_interval: Span,
    /// `group.consumer.max.size` (KIP-848).
    pub consumer_max_size: usize,
    /// `group.consumer.assignors` (KIP-848): the server-side assignors by name; the first is the default.
    pub consumer_assignors: Vec<ServerAssignor>,
    /// `group.consumer.migration.policy` (KIP-848).
    pub consumer_migration_policy: MigrationPolicy,
    /// The settings of share groups (KIP-932).
    pub share: ShareConfig,
    /// `group.streams.*` (KIP-1071).
    pub streams: StreamsConfig,
    /// The faults of Kafka that the coordinator has.
    pub behavior: Behavior,
}

/// The directions in which a non-empty group may switch protocols. Empty groups can always switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MigrationPolicy {
    /// Neither direction.
    Disabled,
    /// From classic to KIP-848.
    Upgrade,
    /// From KIP-848 to classic.
    Downgrade,
    /// Both directions.
    Bidirectional,
}

impl MigrationPolicy {
    pub(super) fn upgrades(self) -> bool {
        matches!(self, MigrationPolicy::Upgrade | MigrationPolicy::Bidirectional)
    }

    pub(super) fn downgrades(self) -> bool {
        matches!(self, MigrationPolicy::Downgrade | MigrationPolicy::Bidirectional)
    }
}

/// The server-side assignors (KIP-848).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerAssignor {
    /// Spreads partitions evenly while moving as few as possible.
    Uniform,
    /// Splits every topic into contiguous ranges, in the same member order.
    Range,
}

impl ServerAssignor {
    /// The name members use to request this assignor.
    pub fn name(self) -> &'static str {
        match self {
            ServerAssignor::Uniform => "uniform",
            ServerAssignor::Range => "range",
        }
    }
}

impl Default for GroupConfig {
    fn default() -> Self {
        GroupConfig {
            min_session_timeout: Span::from_secs(6),
            max_session_timeout: Span::from_secs(1_800),
            initial_rebalance_delay: Span::from_secs(3),
            max_size: i32::MAX as usize,
            offset_metadata_max_bytes: 4_096,
            offsets_retention: Span::from_secs(10_080 * 60),
            offsets_retention_check_interval: Span::from_secs(600),
            consumer_session_timeout: Span::from_secs(45),
            consumer_heartbeat_interval: Span::from_secs(5),
            consumer_assignment_interval: Span::from_secs(1),
            consumer_max_size: i32::MAX as usize,
            consumer_assignors: vec![ServerAssignor::Uniform, ServerAssignor::Range],
            consumer_migration_policy: MigrationPolicy::Bidirectional,
            share: ShareConfig::default(),
            streams: StreamsConfig::default(),
            behavior: Behavior::default(),
        }
    }
}
