//! The settings of streams groups: the broker's, and each group's own.
//!
//! By default, `session.timeout.ms` is 45000, `heartbeat.interval.ms` 5000, `num.standby.replicas` 0 and
//! `initial.rebalance.delay.ms` 3000. `assignment.interval.ms` is 1000, and needs Kafka 4.3. Shorter times may also
//! need a lower `group.streams.min.session.timeout.ms` or `group.streams.min.heartbeat.interval.ms`.
//!
//! There are no warm-up replicas. Without a standby, a task that moves must restore its state before it runs.

use trial_node::{KafkaVersion, Span};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use crate::group::context::GroupContext;

const STANDBY_REPLICAS: &str = "num.standby.replicas";
const RACK_TAGS: &str = "rack.aware.assignment.tags";

/// The settings of a streams group. Each is `group.streams.*` on a broker, and most are `streams.*` on a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamsConfig {
    /// `session.timeout.ms`.
    pub session_timeout: Span,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Span,
    /// `max.size`.
    pub max_size: usize,
    /// `num.standby.replicas`.
    pub standby_replicas: usize,
    /// `initial.rebalance.delay.ms`: how long a group that was empty waits for more members.
    pub initial_rebalance_delay: Span,
    /// `assignment.interval.ms` (KIP-1263): the least time between two target assignments.
    pub assignment_interval: Span,
}

impl Default for StreamsConfig {
    fn default() -> Self {
        StreamsConfig {
            session_timeout: Span::from_secs(45),
            heartbeat_interval: Span::from_secs(5),
            max_size: i32::MAX as usize,
            standby_replicas: 0,
            initial_rebalance_delay: Span::from_secs(3),
            assignment_interval: Span::from_secs(1),
        }
    }
}

impl StreamsConfig {
    /// Applies a group's overrides to the broker's settings.
    pub(super) fn of(ctx: &GroupContext<'_, '_>, group: &StrBytes) -> StreamsConfig {
        let broker = ctx.config.streams;
        let span = |name, default| ctx.env.metadata.group_config(group, name).unwrap_or(default);
        let standbys = ctx.env.metadata.group_value(group, "streams.num.standby.replicas");
        StreamsConfig {
            session_timeout: span("streams.session.timeout.ms", broker.session_timeout),
            heartbeat_interval: span("streams.heartbeat.interval.ms", broker.heartbeat_interval),
            max_size: broker.max_size,
            standby_replicas: standbys
                .and_then(|it| it.trim().parse().ok())
                .unwrap_or(broker.standby_replicas),
            initial_rebalance_delay: span(
                "streams.initial.rebalance.delay.ms",
                broker.initial_rebalance_delay,
            ),
            assignment_interval: match ctx.config.behavior.kafka() < KafkaVersion::V4_3 {
                true => Span::ZERO,
                false => span("streams.assignment.interval.ms", broker.assignment_interval),
            },
        }
    }

    /// The settings whose change calls for a new assignment.
    pub(super) fn for_assignor(&self, rack_tags: &[&str]) -> SortedMap<StrBytes, StrBytes> {
        let mut configs =
            SortedMap::from([(STANDBY_REPLICAS.into(), self.standby_replicas.to_string().into())]);
        if !rack_tags.is_empty() {
            configs.insert(RACK_TAGS.into(), rack_tags.join(",").into());
        }
        configs
    }
}

/// The client tags that a group asks of its members. Kafka's assignor does not use them yet.
pub(super) fn rack_tags<'m>(ctx: &GroupContext<'_, 'm>, group: &StrBytes) -> Vec<&'m str> {
    let tags = ctx.env.metadata.group_value(group, "streams.rack.aware.assignment.tags").unwrap_or_default();
    tags.split(',').map(str::trim).filter(|tag| !tag.is_empty()).collect()
}

/// Reads the number of standbys back from the result of [`StreamsConfig::for_assignor`].
pub(super) fn standby_replicas(configs: &SortedMap<StrBytes, StrBytes>) -> usize {
    configs.get(STANDBY_REPLICAS.as_bytes()).and_then(|count| count.parse().ok()).unwrap_or(0)
}
