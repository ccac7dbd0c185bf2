//! Share coordinator configuration.

use trial_node::Span;

/// Share coordinator settings. Names and defaults follow Kafka 4.4.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareCoordinatorConfig {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Span,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`.
    pub cold_snapshot_interval: Span,
}

impl Default for ShareCoordinatorConfig {
    fn default() -> Self {
        ShareCoordinatorConfig {
            updates_per_snapshot: 500,
            prune_interval: Span::from_secs(300),
            cold_snapshot_interval: Span::from_secs(300),
        }
    }
}
