//! Reads a topic's retention and `min.insync.replicas` from Kafka's configs.
//!
//! `retention.bytes` is converted into a retention time at today's rate. That overstates the disk space of a topic that
//! grows, or whose peak is far above its average.

use trial_node::Span;

use super::{Retention, TopicLoad, seconds};
use crate::load::Properties;

/// Kafka's default.
const RETENTION_S: f64 = 7.0 * 86_400.0;
/// Kafka's default.
const SEGMENT_BYTES: f64 = 1_073_741_824.0;
/// People write a century, or the highest number, to mean forever.
const CENTURY_S: f64 = 100.0 * 365.0 * 86_400.0;

/// The configs that apply to a topic.
pub struct TopicConfigs<'a> {
    /// Those of the topic.
    pub own: Option<&'a Properties>,
    /// Those of a broker, which give the defaults.
    pub broker: Option<&'a Properties>,
}

impl TopicConfigs<'_> {
    /// Returns `min.insync.replicas`, if it is set.
    pub fn min_insync(&self) -> Option<u32> {
        self.get("min.insync.replicas")?.parse().ok()
    }

    /// Returns true if the cleanup policy has `compact`.
    pub fn is_compacted(&self) -> bool {
        self.policy().contains("compact")
    }

    /// Returns the size at which a segment is closed.
    pub fn segment_bytes(&self) -> f64 {
        self.first_of(&[("segment.bytes", 1.0), ("log.segment.bytes", 1.0)]).unwrap_or(SEGMENT_BYTES)
    }

    /// Finds the first limit that the topic's average rate reaches. Without one, it holds `stored` bytes.
    pub fn retention(&self, topic: &TopicLoad, stored: u64) -> Retention {
        let by_age = self.first_of(&[
            ("retention.ms", 1e-3),
            ("log.retention.ms", 1e-3),
            ("log.retention.minutes", 60.0),
            ("log.retention.hours", 3_600.0),
        ]);
        let by_size = self.bytes_max(topic).map(|bytes| bytes / (topic.average * topic.record_bytes as f64));

        let limits = [by_age.or(Some(RETENTION_S)), by_size].into_iter().flatten().filter_map(limited);
        match limits.min().filter(|_| self.policy().contains("delete")) {
            Some(age) => Retention::For(age),
            None if self.is_compacted() => Retention::Compacted(stored),
            None => Retention::Forever(stored),
        }
    }

    /// The limit on one replica's size, if that is what gave this `retention`. A lower rate still fills it.
    pub fn reached_bytes(&self, topic: &TopicLoad, retention: Retention) -> u64 {
        let Retention::For(age) = retention else { return 0 };
        let kept = topic.average * topic.record_bytes as f64 * seconds(age + Span::from_millis(1));
        self.bytes_max(topic).filter(|bytes| *bytes <= kept).unwrap_or(0.0) as u64
    }

    fn policy(&self) -> &str {
        self.get("cleanup.policy").or(self.get("log.cleanup.policy")).unwrap_or("delete")
    }

    fn bytes_max(&self, topic: &TopicLoad) -> Option<f64> {
        let partitions = f64::from(topic.partitions.unwrap_or(1));
        self.first_of(&[("retention.bytes", partitions), ("log.retention.bytes", partitions)])
    }

    fn get(&self, name: &str) -> Option<&str> {
        [self.own, self.broker].into_iter().flatten().find_map(|configs| Some(configs.get(name)?.trim()))
    }

    /// The first of these configs that is set, times its factor.
    fn first_of(&self, names: &[(&str, f64)]) -> Option<f64> {
        names.iter().find_map(|(name, factor)| Some(self.get(name)?.parse::<f64>().ok()? * factor))
    }
}

/// Rounds a retention to Kafka's milliseconds; `None` if it sets no limit.
pub(super) fn limited(age_s: f64) -> Option<Span> {
    (0.0..CENTURY_S).contains(&age_s).then(|| Span::from_millis((age_s * 1e3).round().max(1.0) as u64))
}
