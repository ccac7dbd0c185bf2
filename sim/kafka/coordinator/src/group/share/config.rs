//! Share group configuration.

use trial_node::Span;

/// The broker's settings for share groups. A group's own configs take precedence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareConfig {
    /// `group.share.session.timeout.ms`.
    pub session_timeout: Span,
    /// `group.share.heartbeat.interval.ms`.
    pub heartbeat_interval: Span,
    /// `group.share.max.size`.
    pub max_size: usize,
    /// `group.share.assignment.interval.ms` (KIP-1263): the least time between two target assignments.
    pub assignment_interval: Span,
    /// `group.share.initialize.retry.interval.ms`: the wait before an unfinished initialization starts again.
    pub initialize_retry_interval: Span,
}

impl Default for ShareConfig {
    fn default() -> Self {
        ShareConfig {
            session_timeout: Span::from_secs(45),
            heartbeat_interval: Span::from_secs(5),
            max_size: 200,
            assignment_interval: Span::from_secs(1),
            initialize_retry_interval: Span::from_secs(30),
        }
    }
}
