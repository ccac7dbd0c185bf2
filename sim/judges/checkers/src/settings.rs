//! Reads the configs that decide what may disappear.
//!
//! They come from the cluster's metadata and not from the scenario, so defaults and changes during the run
//! count too, whoever made them.

use trial_node::Span;
use trial_node::view::BrokerView;
use trial_wire::TopicName;

/// A topic's retention and compaction settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cleanup {
    pub(crate) compact: bool,
    pub(crate) delete: bool,
    /// True if the topic is tiered, which overrides a broker's default policy.
    pub(crate) is_tiered: bool,
    /// True if tiered storage is off, and switching it off gives up the remote records.
    pub(crate) deletes_remote: bool,
    /// `None` if there is no limit.
    pub(crate) retention_bytes: Option<u64>,
    /// `None` if there is no limit.
    pub(crate) retention_ms: Option<u64>,
}

impl Cleanup {
    pub(crate) fn of(broker: &dyn BrokerView, topic: &TopicName) -> Cleanup {
        let policy = broker.config(Some(topic), "cleanup.policy").unwrap_or_default();
        let is_on = |name| broker.config(Some(topic), name).is_some_and(|on| on.eq_ignore_ascii_case("true"));
        let is_tiered = is_on("remote.storage.enable");
        Cleanup {
            compact: is_compacted(broker, topic),
            delete: policy.contains("delete") || is_tiered,
            is_tiered,
            deletes_remote: is_on("remote.log.delete.on.disable") && !is_tiered,
            retention_bytes: limit(broker, Some(topic), "retention.bytes"),
            retention_ms: limit(broker, Some(topic), "retention.ms"),
        }
    }
}

/// Like [`Cleanup::compact`], without reading the other configs.
pub(crate) fn is_compacted(broker: &dyn BrokerView, topic: &TopicName) -> bool {
    let config = |name| broker.config(Some(topic), name).unwrap_or_default();
    config("cleanup.policy").contains("compact")
        && !config("remote.storage.enable").eq_ignore_ascii_case("true")
}

/// `producer.id.expiration.ms`.
pub(crate) fn producer_expiration(broker: &dyn BrokerView) -> Option<Span> {
    limit(broker, None, "producer.id.expiration.ms").map(Span::from_millis)
}

/// `controller.quorum.fetch.timeout.ms`.
pub(crate) fn quorum_fetch_timeout(broker: &dyn BrokerView) -> Option<Span> {
    limit(broker, None, "controller.quorum.fetch.timeout.ms").map(Span::from_millis)
}

/// `replica.lag.time.max.ms`.
pub(crate) fn replica_lag_max(broker: &dyn BrokerView) -> Option<Span> {
    limit(broker, None, "replica.lag.time.max.ms").map(Span::from_millis)
}

/// The longer of the intervals of retention and of the cleaner.
pub(crate) fn cleanup_interval(broker: &dyn BrokerView) -> Span {
    let intervals =
        ["log.retention.check.interval.ms", "log.cleaner.backoff.ms"].map(|name| limit(broker, None, name));
    capped(intervals.into_iter().flatten().max())
}

/// `file.delete.delay.ms`.
pub(crate) fn file_delete_delay(broker: &dyn BrokerView, topic: &TopicName) -> Span {
    capped(limit(broker, Some(topic), "file.delete.delay.ms"))
}

/// Returns true if the cleaner runs, and no ratio, lag or small map of keys holds it back.
pub(crate) fn compacts_at_once(broker: &dyn BrokerView, topic: &TopicName) -> bool {
    let is_zero = |name| broker.config(Some(topic), name).is_some_and(|value| value.parse() == Ok(0.0));
    let load_factor = broker.config(None, "log.cleaner.io.buffer.load.factor");
    let has_small_map = load_factor.is_some_and(|value| value.parse().is_ok_and(|it: f64| it < 0.5));
    let is_off = broker.config(None, "log.cleaner.enable").is_some_and(|it| it.eq_ignore_ascii_case("false"));
    is_zero("min.cleanable.dirty.ratio") && is_zero("min.compaction.lag.ms") && !has_small_map && !is_off
}

/// `delete.retention.ms`.
pub(crate) fn tombstone_retention_ms(broker: &dyn BrokerView, topic: &TopicName) -> i64 {
    limit(broker, Some(topic), "delete.retention.ms").map_or(0, u64::cast_signed)
}

/// Turns milliseconds into a span that is safe to add to a time. Decades stand for "never".
fn capped(ms: Option<u64>) -> Span {
    const NEVER_MS: u64 = 1 << 40;
    Span::from_millis(ms.unwrap_or(NEVER_MS).min(NEVER_MS))
}

/// `offsets.retention.minutes`.
pub(crate) fn offsets_retention(broker: &dyn BrokerView) -> Option<Span> {
    let minutes = limit(broker, None, "offsets.retention.minutes")?;
    Some(Span(minutes.saturating_mul(Span::from_secs(60).0)))
}

/// Reads a numeric config. A negative value means no limit.
fn limit(broker: &dyn BrokerView, topic: Option<&TopicName>, name: &str) -> Option<u64> {
    broker.config(topic, name)?.parse().ok()
}
