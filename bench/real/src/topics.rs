//! Measures the topics of a running cluster.
//!
//! `consumers` is the mean size of the groups that have members. A partition is hot if it got more than 1.2 even shares
//! during `--sample`, and more than batches of 1 MB could give it by chance. If the sample is too short to tell, the
//! lengths of the logs decide, with an allowance of one segment once records have been deleted.

use trial_bench::topics::{
    RECORD_BYTES, Retention, Shrinking, TopicConfigs, TopicLoad, UNEVEN, mean_members,
};
use trial_node::Span;
use trial_remote_cluster::{LogExtent, LogExtents, Survey, TopicInfo};
use trial_scenarios::corpus::RECORD_BYTES_MAX;
use trial_sorted::SortedMap;

/// A producer without keys stays with a partition for one batch, which can be this large.
const STICKY_BYTES: f64 = 1e6;

/// The sums over one replica of a topic's partitions.
#[derive(Clone, Copy, Default)]
struct Logs {
    written_records: f64,
    written_bytes: f64,
    kept_records: f64,
    kept_bytes: f64,
    /// The partitions that were read.
    partitions: f64,
    /// The most records that one of them got.
    written_records_max: f64,
    /// The most records that one of them keeps.
    kept_records_max: f64,
    /// True if one of them has deleted records.
    has_deleted: bool,
}

/// Lists all topics but the internal ones, with their rates between two readings that are `apart` in time.
pub fn of_cluster(survey: &Survey, [before, after]: [&LogExtents; 2], apart: Span) -> Vec<TopicLoad> {
    let mut logs = SortedMap::<&str, Logs>::new();
    for (partition, now) in after {
        logs.entry(partition.topic.as_str()).or_default().add(before.get(partition).unwrap_or(now), now);
    }

    let mut members = SortedMap::<&str, Vec<u32>>::new();
    for group in survey.groups.iter().filter(|group| group.members > 0) {
        for topic in &group.topics {
            members.entry(topic).or_default().push(group.members);
        }
    }

    let topic = |info: &TopicInfo| TopicLoad {
        groups: Some(members.get(info.name.as_str()).map_or(0, Vec::len) as f64),
        consumers: members.get(info.name.as_str()).and_then(|members| mean_members(members)),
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
    let rate = logs.written_records * pieces / (apart.0.max(1) as f64 / 1e9);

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
        is_keyed: configs.is_compacted(),
        is_compacted: configs.is_compacted(),
        hot_share: logs.hot_share(configs.segment_bytes()),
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

        self.partitions += 1.0;
        self.written_records_max = self.written_records_max.max(records);
        self.kept_records_max = self.kept_records_max.max(now.records() as f64);
        self.has_deleted |= now.start.0 > 0;
    }

    /// The share of the busiest partition in the sample, or else in the logs, unless chance can explain it.
    fn hot_share(self, segment_bytes: f64) -> Option<f64> {
        let record_bytes = self.record_bytes()?;
        let batch = (STICKY_BYTES / record_bytes).max(1.0);
        // Batches fall on partitions at random. This is four standard deviations, and more if they are few.
        let noise = |expected: f64| 4.0 * ((expected * batch).sqrt() + batch);
        let stands_out = |most: f64, all: f64| {
            let even = all / self.partitions;
            most > (even * UNEVEN).max(even + noise(even))
        };
        if stands_out(self.written_records_max, self.written_records) {
            return Some(self.written_records_max / self.written_records);
        }

        // Logs are deleted a segment at a time. They also differ after partitions were added, which the sample can show.
        let segment = if self.has_deleted { segment_bytes / record_bytes } else { 0.0 };
        let share = self.kept_records_max / self.kept_records;
        let expected = share * self.written_records;
        let fits_sample = self.written_records_max >= expected - noise(expected);
        (fits_sample && stands_out(self.kept_records_max - segment, self.kept_records)).then_some(share)
    }

    /// The mean size of the records that were written, or else of those that are kept.
    fn record_bytes(self) -> Option<f64> {
        let means = [self.written_bytes / self.written_records, self.kept_bytes / self.kept_records];
        means.into_iter().find(|bytes| bytes.is_normal())
    }
}

#[cfg(test)]
mod tests {
    use trial_bench::load::Properties;
    use trial_bench::topics::to_csv;
    use trial_node::{Offset, TopicPartition};
    use trial_remote_cluster::{ClusterInfo, GroupInfo, Software};
    use trial_workloads::topic_name;

    use super::*;

    /// Four partitions with records of 1 kB, whose logs begin at `start`.
    fn hot_share(start: i64, kept: [i64; 4], written: [i64; 4]) -> Option<f64> {
        let log = |records| LogExtent {
            start: Offset(start),
            end: Offset(start + records),
            bytes: records as u64 * 1_000,
        };
        let mut logs = Logs::default();
        for (kept, written) in kept.into_iter().zip(written) {
            logs.add(&log(kept - written), &log(kept));
        }
        logs.hot_share(1e9)
    }

    #[test]
    fn a_cluster_is_measured_topic_by_topic() {
        let topics = [
            ("aged", "min.insync.replicas", "2"),
            ("capped", "retention.bytes", "300000"),
            ("state", "cleanup.policy", "compact"),
            ("ledger", "retention.ms", "-1"),
            ("unseen", "retention.bytes", "1"),
            ("windows", "cleanup.policy", "compact,delete"),
            ("__internal", "retention.ms", "1"),
        ];
        let config = |name: &str, value: &str| Properties::from([(name.to_owned(), value.to_owned())]);
        let info = |name: &str| TopicInfo {
            name: name.to_owned(),
            partitions: 1,
            replicas: 3,
            leaderless: 0,
            internal: name.starts_with("__"),
        };
        let group =
            |members| GroupInfo { members, topics: ["aged".to_owned()].into(), ..GroupInfo::default() };
        let survey = Survey {
            info: ClusterInfo {
                cluster_id: String::new(),
                software: Software { release: None, or_newer: false, zookeeper: false },
                brokers: Vec::new(),
                topics: topics.map(|(topic, ..)| info(topic)).into(),
            },
            assignments: [].into(),
            broker_configs: [(0, config("log.retention.hours", "48"))].into(),
            topic_configs: topics.map(|(topic, name, value)| (topic.to_owned(), config(name, value))).into(),
            voters: Vec::new(),
            features: [].into(),
            quotas: Vec::new(),
            groups: [0, 1, 4].map(group).into(),
            unread: Vec::new(),
        };
        let logs = |end, bytes| -> LogExtents {
            let log = LogExtent { start: Offset(0), end: Offset(end), bytes };
            topics[..4]
                .iter()
                .map(|(name, ..)| (TopicPartition { topic: topic_name(name), partition: 0 }, log))
                .collect()
        };

        let measured = of_cluster(&survey, [&logs(100, 5_000), &logs(120, 15_000)], Span::from_secs(2));
        assert_eq!(
            Vec::from_iter(to_csv(&measured).lines().skip(1)),
            [
                "aged,10/s,10/s,500B,stored,3,2,1,2d,,2,,no,,,3",
                "capped,10/s,10/s,500B,stored,3,1,1,1min,,0,,no,,,",
                "state,10/s,10/s,500B,stored,3,1,1,compact,15000B,0,,yes,,,",
                "ledger,10/s,10/s,500B,stored,3,1,1,forever,15000B,0,,no,,,",
                "unseen,0/s,0/s,1000B,,3,1,1,2d,,0,,no,,,",
                "windows,0/s,0/s,1000B,,3,1,1,2d,,0,,yes,,both,",
            ]
        );
    }

    #[test]
    fn a_partition_is_hot_only_beyond_chance() {
        let uneven = [700_000, 100_000, 100_000, 100_000];
        assert_eq!(hot_share(0, [900_000; 4], uneven), Some(0.7));
        assert_eq!(hot_share(0, uneven, [0, 9, 0, 0]), Some(0.7), "the logs tell what a short sample cannot");
        assert_eq!(hot_share(0, [900_000; 4], [2_000, 0, 0, 0]), None, "a sticky partitioner");
        assert_eq!(hot_share(5, uneven, [9; 4]), None, "three have just deleted a segment");
        assert_eq!(hot_share(0, uneven, [50_000; 4]), None, "three were added");
        assert_eq!(hot_share(0, [0; 4], [0; 4]), None);
    }
}
