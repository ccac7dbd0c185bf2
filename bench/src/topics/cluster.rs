//! Measures the topics of a running cluster.

use trial_node::Span;
use trial_remote_cluster::{LogExtent, LogExtents, Survey, TopicInfo};
use trial_sorted::SortedMap;

use super::configs::TopicConfigs;
use super::{RECORD_BYTES, RECORD_BYTES_MAX, Retention, Shrinking, TopicLoad, seconds};

/// The sums over one replica of a topic's partitions.
#[derive(Clone, Copy, Default)]
struct Logs {
    written_records: f64,
    written_bytes: f64,
    kept_records: f64,
    kept_bytes: f64,
}

/// Lists all topics but the internal ones, with their rates between two readings that are `apart` in time.
pub fn of_cluster(survey: &Survey, [before, after]: [&LogExtents; 2], apart: Span) -> Vec<TopicLoad> {
    let mut logs = SortedMap::<&str, Logs>::new();
    for (partition, now) in after {
        logs.entry(partition.topic.as_str()).or_default().add(before.get(partition).unwrap_or(now), now);
    }

    let mut groups = SortedMap::<&str, f64>::new();
    for topic in survey.groups.iter().filter(|group| group.members > 0).flat_map(|group| &group.topics) {
        *groups.entry(topic).or_default() += 1.0;
    }

    let topic = |info: &TopicInfo| TopicLoad {
        groups: Some(groups.get(info.name.as_str()).copied().unwrap_or(0.0)),
        ..measured(survey, info, logs.get(info.name.as_str()).copied().unwrap_or_default(), apart)
    };
    survey.info.topics.iter().filter(|info| !info.internal).map(topic).collect()
}

/// Reads the retention again for a rate that was measured elsewhere, which decides when `retention.bytes` is reached.
pub fn refit_retention(topic: &mut TopicLoad, survey: &Survey) {
    if let limit @ Retention::For(_) = configs(survey, &topic.name).retention(topic, 0) {
        topic.retention = Some(limit);
    }
}

fn configs<'a>(survey: &'a Survey, topic: &str) -> TopicConfigs<'a> {
    TopicConfigs { own: survey.topic_configs.get(topic), broker: survey.broker_configs.values().next() }
}

fn measured(survey: &Survey, info: &TopicInfo, logs: Logs, apart: Span) -> TopicLoad {
    let configs = configs(survey, &info.name);
    let size = logs.record_bytes();
    // A record above the limit counts as several, which keeps its bytes.
    let pieces = size.map_or(1.0, |bytes| (bytes / RECORD_BYTES_MAX as f64).max(1.0));
    let rate = logs.written_records * pieces / seconds(apart.max(Span(1)));

    let topic = TopicLoad {
        name: info.name.clone(),
        average: rate,
        peak: rate,
        record_bytes: size.map_or(RECORD_BYTES, |bytes| (bytes.round() as u64).clamp(1, RECORD_BYTES_MAX)),
        shrinking: if size.is_some() { Shrinking::AsStored } else { Shrinking::Unknown },
        replicas: Some(info.replicas.max(1)),
        min_insync: Some(configs.min_insync().unwrap_or(1)),
        partitions: Some(info.partitions.max(1)),
        ..TopicLoad::default()
    };
    let retention = configs.retention(&topic, logs.kept_bytes as u64);
    let bytes_min = configs.reached_bytes(&topic, retention).max(logs.kept_bytes as u64);
    TopicLoad {
        retention: Some(retention),
        bytes_min,
        is_keyed: matches!(retention, Retention::Compacted(_)),
        ..topic
    }
}

impl Logs {
    fn add(&mut self, then: &LogExtent, now: &LogExtent) {
        let records = now.end.0.saturating_sub(then.end.0).max(0) as f64;
        // If retention or compaction shrank the log meanwhile, its mean record has to do.
        let grown = now.bytes.checked_sub(then.bytes).filter(|_| now.start == then.start);
        let mean_bytes = now.bytes as f64 / now.records().max(1) as f64;

        self.written_records += records;
        self.written_bytes += grown.map_or(records * mean_bytes, |bytes| bytes as f64);
        self.kept_records += now.records() as f64;
        self.kept_bytes += now.bytes as f64;
    }

    /// The mean size of the records that were written, or else of those that are kept.
    fn record_bytes(self) -> Option<f64> {
        let means = [self.written_bytes / self.written_records, self.kept_bytes / self.kept_records];
        means.into_iter().find(|bytes| bytes.is_normal())
    }
}
