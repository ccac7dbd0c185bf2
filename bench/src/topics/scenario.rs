//! Adds up a scenario's workloads, topic by topic.
//!
//! The average is over the time from `warmup` to `duration`, and the peak is the highest sum that `rate_changes`,
//! `start` and `stop` give. Each consumer group, share group and `consume` workload without a group reads every record
//! once. Retention by age or size comes from the topic's and the brokers' configs, and a compacted topic's size from
//! `keys`.
//!
//! The share of the busiest partition follows from `keys` and `key_skew`, or from a sample of `records`, with Kafka's
//! hash. Up to 1.2 even shares count as even. `consumers` is the mean size of the topic's groups. A note names the
//! settings that bear on the load but are left out, such as `linger.ms`, with the flag that gives each.
//!
//! A scenario has no compression ratio, so its records count as uncompressed. Trial refuses a scenario with other kinds
//! of workload, applications, several clusters or any service but an object store, because it cannot work out their
//! load from the file.

use trial_node::Span;
use trial_scenarios::{Scenario, Topic, properties};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::listed;
use trial_workloads::{ProduceEntry, Rate, RateError, Workload};

use super::configs::TopicConfigs;
use super::hot::{PartitionLoads, places_by_key};
use super::{
    NAMES_MAX, RECORD_BYTES, RECORD_BYTES_MAX, Retention, TopicList, TopicLoad, dropped, mean_members,
    seconds,
};

/// The number of structured records from which their size is measured.
const SAMPLE_RECORDS: u64 = 256;

/// A scenario that does not tell its load.
#[derive(Debug, thiserror::Error)]
pub enum ScenarioLoadError {
    /// The load of this part shows only in a run.
    #[error(
        "the load of {0} is not known; use produce and consume workloads on one cluster, or list the topics in a CSV file"
    )]
    Unknown(String),
    /// A workload names a topic that the file does not describe.
    #[error("the partitions and replicas of {0} are not known; add a [[topic]] for it")]
    Undeclared(String),
    /// The records of this topic are too large.
    #[error("the records of {0} are above the limit of 1 MB; give smaller ones at a higher rate")]
    TooLarge(String),
    /// The size of this compacted topic is unknown.
    #[error(
        "{0} is compacted, so its size follows from its keys; give its produce workloads `keys`, or list the topics in a CSV file"
    )]
    Keyless(String),
    /// A rate is invalid.
    #[error(transparent)]
    Rate(#[from] RateError),
}

/// The workloads of one topic.
#[derive(Default)]
struct Clients<'a> {
    writers: Vec<Writer<'a>>,
    /// The members of each group.
    groups: SortedMap<&'a str, u32>,
    /// The clients of the workloads that read every record without a group.
    loners: Vec<u32>,
}

/// A produce workload.
struct Writer<'a> {
    workload: &'a Workload,
    entry: &'a ProduceEntry,
    first_rate: Rate,
    value_bytes: f64,
    is_keyed: bool,
}

/// Lists the topics of a scenario. Averages are over the time from its warm-up to its end.
///
/// # Errors
/// [`ScenarioLoadError`], which does not name the file.
pub fn of_scenario(scenario: &Scenario) -> Result<TopicList, ScenarioLoadError> {
    let mut clients = clients(scenario)?;
    let mut topics = Vec::new();
    let mut compressed = Vec::new();
    for topic in scenario.topics.iter().map(|topic| topic.get_ref()) {
        let clients = clients.remove(topic.name.as_str()).unwrap_or_default();
        compressed.extend(clients.writers.iter().any(Writer::compresses).then(|| topic.name.clone()));
        topics.push(clients.topic(scenario, topic)?);
    }
    if let Some(name) = clients.keys().next() {
        return Err(ScenarioLoadError::Undeclared((*name).to_owned()));
    }

    let endless = topics.iter().filter(|topic| matches!(topic.retention, Some(Retention::Forever(_))));
    let endless = endless.map(|topic| topic.name.clone()).collect();
    let remarks = [
        (compressed, "A scenario names a codec but no ratio, so these topics count as uncompressed"),
        (endless, "These topics are kept forever, and count as empty today"),
    ];
    let notes = remarks.iter().filter(|(names, _)| !names.is_empty()).map(|(names, remark)| {
        format!("{remark}: {}. A CSV file of topics can give the figure.", listed(names, NAMES_MAX))
    });
    Ok(TopicList { topics, notes: notes.chain(dropped::notes(scenario)).collect() })
}

fn clients(scenario: &Scenario) -> Result<SortedMap<&str, Clients<'_>>, ScenarioLoadError> {
    let service = scenario.services.iter().find(|service| !service.inventory.serves_brokers);
    let table =
        service.map(|service| service.manifest.table).or((!scenario.apps.is_empty()).then_some("app"));
    if let Some(table) = table {
        return Err(ScenarioLoadError::Unknown(format!("[{table}]")));
    }
    if scenario.has_several_clusters() {
        return Err(ScenarioLoadError::Unknown("several clusters".to_owned()));
    }

    let mut by_topic = SortedMap::<&str, Clients<'_>>::new();
    for workload in scenario.enabled_workloads() {
        let group = match workload {
            Workload::Produce(entry) => {
                by_topic.entry(&entry.topic).or_default().writers.push(Writer::new(workload, entry)?);
                continue;
            }
            Workload::Consume(entry) => entry.group.as_deref(),
            Workload::Share(entry) => Some(entry.group.as_str()),
            other => return Err(ScenarioLoadError::Unknown(format!("a {} workload", other.name()))),
        };
        for topic in workload.topics() {
            let clients = by_topic.entry(topic).or_default();
            match group {
                Some(group) => *clients.groups.entry(group).or_default() += workload.clients(),
                None => clients.loners.push(workload.clients()),
            }
        }
    }
    Ok(by_topic)
}

impl Clients<'_> {
    fn topic(&self, scenario: &Scenario, topic: &Topic) -> Result<TopicLoad, ScenarioLoadError> {
        let own = properties(&topic.config);
        let broker = properties(&scenario.cluster.config);
        let configs = TopicConfigs { own: Some(&own), broker: Some(&broker) };

        let members = Vec::from_iter(self.groups.values().chain(&self.loners).copied());
        // All workloads number their keys from the same start.
        let keys = self.writers.iter().try_fold(0, |most, writer| Some(writer.entry.keys?.max(most)));

        let from = scenario.warmup;
        let to = scenario.duration.max(from + Span(1));
        let mut partitions = PartitionLoads::new(topic.partitions);
        for writer in &self.writers {
            // Large records count as more of the mean size.
            let own = traffic(std::slice::from_ref(writer), from, to);
            partitions.add(writer.entry, own.average * own.record_bytes as f64);
        }

        let load = TopicLoad {
            name: topic.name.clone(),
            replicas: Some(topic.replication_factor),
            min_insync: configs.min_insync(),
            partitions: Some(topic.partitions),
            groups: Some(members.len() as f64),
            consumers: mean_members(&members),
            producers: self
                .writers
                .iter()
                .map(|writer| writer.workload.clients())
                .reduce(u32::saturating_add),
            is_keyed: self.writers.iter().any(|writer| writer.is_keyed),
            keys: keys
                .filter(|keys| *keys > 0 && self.writers.iter().all(|writer| places_by_key(writer.entry))),
            hot_share: partitions.hot_share(),
            is_compacted: configs.is_compacted(),
            ..traffic(&self.writers, from, to)
        };
        if load.record_bytes > RECORD_BYTES_MAX {
            return Err(ScenarioLoadError::TooLarge(load.name));
        }

        let retention = match configs.retention(&load, 0) {
            Retention::Compacted(_) => {
                let keys = keys.ok_or_else(|| ScenarioLoadError::Keyless(load.name.clone()))?;
                Retention::Compacted(load.compacted_bytes(keys as f64))
            }
            other => other,
        };
        Ok(TopicLoad {
            retention: Some(retention),
            bytes_min: configs.reached_bytes(&load, retention),
            ..load
        })
    }
}

/// Follows the sum of the writers' rates through all their changes.
fn traffic(writers: &[Writer<'_>], from: Span, to: Span) -> TopicLoad {
    let changes = writers.iter().flat_map(Writer::changes).map(|at| at.clamp(from, to));
    let moments: SortedSet<Span> = changes.chain([from, to]).collect();
    let mean_and_peak = |weight: fn(&Writer<'_>) -> f64| {
        let mut mean = 0.0;
        let mut peak = 0.0_f64;
        for (begin, end) in moments.iter().zip(moments.iter().skip(1)) {
            let rate = writers.iter().fold(0.0, |sum, writer| sum + writer.rate_at(*begin) * weight(writer));
            mean += rate * (seconds(*end - *begin) / seconds(to - from));
            peak = peak.max(rate);
        }
        (mean, peak)
    };

    let (average, peak) = mean_and_peak(|_| 1.0);
    let (bytes, peak_bytes) = mean_and_peak(|writer| writer.value_bytes);
    let size = if average > 0.0 { (bytes / average).max(1.0) } else { RECORD_BYTES as f64 };
    TopicLoad {
        average,
        // A burst of large records counts as more of the mean size.
        peak: peak.max(peak_bytes / size).max(average),
        record_bytes: size.round() as u64,
        ..TopicLoad::default()
    }
}

impl<'a> Writer<'a> {
    fn new(workload: &'a Workload, entry: &'a ProduceEntry) -> Result<Writer<'a>, RateError> {
        let mut value_bytes =
            f64::from(entry.value_bytes.mean()) * (1.0 - f64::from(entry.tombstone_percent) / 100.0);
        let mut is_keyed = entry.keys.is_some();
        if let Some(records) = &entry.records {
            let sample = records.sample(&entry.topic, SAMPLE_RECORDS);
            let bytes: usize = sample.iter().flat_map(|(_, value)| value).map(|value| value.len()).sum();
            value_bytes = bytes as f64 / SAMPLE_RECORDS as f64;
            is_keyed = sample.iter().any(|(key, _)| key.is_some());
        }
        Ok(Writer { workload, entry, first_rate: entry.rate.parse()?, value_bytes, is_keyed })
    }

    fn changes(&self) -> impl Iterator<Item = Span> {
        let lifetime = self.workload.lifetime();
        self.entry.rate_changes.iter().map(|change| change.at).chain(lifetime.start).chain(lifetime.stop)
    }

    fn rate_at(&self, at: Span) -> f64 {
        let lifetime = self.workload.lifetime();
        let exists = lifetime.start <= Some(at) && lifetime.stop.is_none_or(|stop| at < stop);
        let latest = self.entry.rate_changes.iter().rfind(|change| change.at <= at);
        let rate = latest.map_or(Some(self.first_rate), |change| change.rate).filter(|_| exists);
        rate.map_or(0.0, |rate| rate.records as f64 / seconds(rate.per))
    }

    fn compresses(&self) -> bool {
        self.entry.config.get("compression.type").is_some_and(|codec| codec.text() != "none")
    }
}
