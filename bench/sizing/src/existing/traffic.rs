//! Measures the writes of a running cluster, and weights the figures of its topics by them.

use trial_node::Span;
use trial_remote::{LogDir, LogExtents, Survey, TopicInfo};
use trial_reports::words::{bytes_rate, rate};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{bytes, counted, listed, precise_span};

use super::{FLUSH, Lasting, NAMES_MAX};
use crate::candidate::RECORD_FRAMING;
use crate::question::{RETENTION, seconds};

/// The writes between two readings of a cluster's logs.
pub(super) struct Traffic<'a> {
    survey: &'a Survey,
    by_topic: SortedMap<String, Writes>,
    total: Writes,
    /// The bytes per second that each broker writes.
    pub by_broker: SortedMap<i32, f64>,
}

#[derive(Clone, Copy, Default)]
struct Writes {
    records_per_s: f64,
    bytes_per_s: f64,
}

/// The active topics that set `flush.messages`.
pub(super) struct Flushing {
    /// The lowest of their values.
    pub messages: i64,
    pub is_most_of_load: bool,
    topics: String,
}

impl<'a> Traffic<'a> {
    pub fn between(survey: &'a Survey, before: &LogExtents, after: &LogExtents, apart: Span) -> Traffic<'a> {
        let mut by_topic = SortedMap::<String, Writes>::new();
        let mut by_broker = SortedMap::new();
        for (tp, now) in after {
            let Some(then) = before.get(tp) else { continue };
            let records = (now.end.0 - then.end.0).max(0) as f64;
            // If retention or compaction shrank the log meanwhile, its mean record has to do.
            let grown = now.bytes.checked_sub(then.bytes).filter(|_| now.start == then.start);
            let bytes =
                grown.map_or(records * now.bytes as f64 / now.records().max(1) as f64, |bytes| bytes as f64);

            let topic = by_topic.entry(tp.topic.to_string()).or_default();
            topic.records_per_s += records / seconds(apart);
            topic.bytes_per_s += bytes / seconds(apart);

            let replicas =
                survey.assignments.get(tp.topic.as_str()).and_then(|all| all.get(tp.partition as usize));
            for broker in replicas.into_iter().flatten() {
                *by_broker.entry(*broker).or_default() += bytes / seconds(apart);
            }
        }

        let total = Writes {
            records_per_s: by_topic.values().map(|topic| topic.records_per_s).sum(),
            bytes_per_s: by_topic.values().map(|topic| topic.bytes_per_s).sum(),
        };
        Traffic { survey, by_topic, total, by_broker }
    }

    /// Records per second; `None` if the cluster was idle.
    pub fn rate(&self) -> Option<f64> {
        (self.total.records_per_s > 0.0).then_some(self.total.records_per_s)
    }

    /// The mean size of the values that were written, or else of those in `logs`.
    pub fn value_bytes(&self, logs: &LogExtents) -> Option<u64> {
        let kept_bytes: u64 = logs.values().map(|log| log.bytes).sum();
        let kept_records: u64 = logs.values().map(|log| log.records()).sum();
        let written = self.rate().map(|rate| (self.total.bytes_per_s / rate) as u64);
        let stored = written.or(kept_bytes.checked_div(kept_records)).filter(|bytes| *bytes > 0)?;
        Some(stored.saturating_sub(RECORD_FRAMING).max(1))
    }

    /// All topics but the internal ones.
    pub fn topics(&self) -> impl Iterator<Item = &'a TopicInfo> {
        self.survey.info.topics.iter().filter(|topic| !topic.internal)
    }

    /// The topics that got records; all of them if the cluster was idle.
    pub fn active(&self) -> impl Iterator<Item = &'a TopicInfo> {
        self.topics().filter(|topic| self.weight(topic) > 0.0)
    }

    /// The weighted mean of a figure, over the topics that have it.
    pub fn mean(&self, figure: impl Fn(&TopicInfo) -> Option<f64>) -> Option<f64> {
        let mut sum = 0.0;
        let mut weights = 0.0;
        for topic in self.topics() {
            if let Some(figure) = figure(topic) {
                sum += figure * self.weight(topic);
                weights += self.weight(topic);
            }
        }
        (weights > 0.0).then(|| sum / weights)
    }

    pub fn retention_s(&self, topic: &TopicInfo) -> Option<f64> {
        retention_s(self.survey, topic, self.bytes_per_s(topic))
    }

    pub fn lasting(&self, logs: &LogExtents) -> Lasting {
        let names: SortedSet<&str> =
            self.topics().filter(|topic| self.lasts(topic)).map(|topic| topic.name.as_str()).collect();
        let kept = logs.iter().filter(|(tp, _)| names.contains(tp.topic.as_str()));
        Lasting {
            bytes: kept.map(|(_, log)| log.bytes).sum(),
            share: self.share(|topic| self.lasts(topic)),
            growing_share: self.share(|topic| self.grows(topic)),
        }
    }

    pub fn flushing(&self) -> Option<Flushing> {
        let messages = |topic: &TopicInfo| {
            let messages = self.survey.topic_configs.get(&topic.name)?.get(FLUSH)?.parse::<i64>().ok();
            // The highest number is Kafka's default, and means never.
            messages.filter(|messages| *messages < i64::MAX)
        };
        Some(Flushing {
            messages: self.active().filter_map(messages).min()?,
            is_most_of_load: self.share(|topic| messages(topic).is_some()) >= 0.5,
            topics: self.names(|topic| messages(topic).is_some()),
        })
    }

    pub fn summary(&self, dirs: &[LogDir], apart: Span) -> String {
        format!(
            "Read from the cluster: {}, {}, {} of logs, and {} over {} of real time, taken as the peak unless \
             --rate is given. Sizes are as stored, after any compression. The protocol shows neither producers \
             nor consumers without a group.",
            counted(self.survey.info.brokers.len() as u64, "broker"),
            counted(self.topics().count() as u64, "topic"),
            bytes(dirs.iter().map(|dir| dir.used).sum()),
            // The sum of no floats is -0.
            rate(self.total.records_per_s.abs()),
            precise_span(apart.0),
        )
    }

    pub fn growth_note(&self, lasting: Lasting) -> Option<String> {
        let growth = lasting.growing_share * self.total.bytes_per_s;
        (growth > 0.0).then(|| {
            format!(
                "Topics without a retention limit: {}. They count at their present size, and grow by {}.",
                self.names(|topic| self.grows(topic)),
                bytes_rate(growth)
            )
        })
    }

    fn bytes_per_s(&self, topic: &TopicInfo) -> f64 {
        self.by_topic.get(&topic.name).map_or(0.0, |writes| writes.bytes_per_s)
    }

    /// In an idle cluster, all topics weigh the same.
    fn weight(&self, topic: &TopicInfo) -> f64 {
        if self.total.bytes_per_s > 0.0 { self.bytes_per_s(topic) } else { 1.0 }
    }

    /// The share of the load that goes to the topics that pass `test`.
    fn share(&self, test: impl Fn(&TopicInfo) -> bool) -> f64 {
        self.mean(|topic| Some(u8::from(test(topic)).into())).unwrap_or(0.0)
    }

    /// Lists the active topics that pass `test`.
    fn names(&self, test: impl Fn(&TopicInfo) -> bool) -> String {
        let names: Vec<String> =
            self.active().filter(|topic| test(topic)).map(|topic| topic.name.clone()).collect();
        listed(&names, NAMES_MAX)
    }

    fn lasts(&self, topic: &TopicInfo) -> bool {
        self.retention_s(topic).is_none()
    }

    fn grows(&self, topic: &TopicInfo) -> bool {
        self.lasts(topic) && deletes(self.survey, topic)
    }
}

impl Flushing {
    pub fn note(&self) -> String {
        let Flushing { messages, topics, .. } = self;
        if self.is_most_of_load {
            format!("{FLUSH} is set on {topics}, so the whole load is run with {FLUSH}={messages}.")
        } else {
            format!("{FLUSH} is set on {topics}, less than half of the load. The runs leave it out.")
        }
    }
}

/// A config as the topic sets it, or else the brokers.
pub(super) fn config<'a>(survey: &'a Survey, topic: &TopicInfo, name: &str) -> Option<&'a String> {
    let owners = [survey.topic_configs.get(&topic.name), survey.broker_configs.values().next()];
    owners.into_iter().flatten().find_map(|configs| configs.get(name))
}

/// Returns false if the topic is only compacted.
fn deletes(survey: &Survey, topic: &TopicInfo) -> bool {
    let policy = config(survey, topic, "cleanup.policy").or(config(survey, topic, "log.cleanup.policy"));
    policy.is_none_or(|policy| policy.contains("delete"))
}

/// The time after which a topic's limit on age or size deletes a record.
fn retention_s(survey: &Survey, topic: &TopicInfo, bytes_per_s: f64) -> Option<f64> {
    let first_of = |names: &[(&str, f64)]| {
        names.iter().find_map(|(name, unit)| Some(config(survey, topic, name)?.parse::<f64>().ok()? * unit))
    };
    if !deletes(survey, topic) {
        return None;
    }
    let by_age = first_of(&[
        ("retention.ms", 1e-3),
        ("log.retention.ms", 1e-3),
        ("log.retention.minutes", 60.0),
        ("log.retention.hours", 3_600.0),
    ]);
    let per_byte = f64::from(topic.partitions) / bytes_per_s;
    let by_size = first_of(&[("retention.bytes", per_byte), ("log.retention.bytes", per_byte)]);
    let limits = [by_age.or(Some(seconds(RETENTION))), by_size].into_iter().flatten();
    limits.filter(|limit| limit.is_finite() && *limit > 0.0).reduce(f64::min)
}
