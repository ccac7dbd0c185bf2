//! Estimates the memory that a run needs, so that one which cannot fit is refused before it starts.
//!
//! The estimate errs low: a load that is wrongly admitted still stops with a report, but one that is wrongly
//! refused never runs. In tests, loads needed up to 1.6 times the estimate, and one with batches of a single record 2.8
//! times.
//!
//! It adds up the costs below for each host, partition, record and batch. They were fitted to peak resident memory
//! (`/usr/bin/time`), and then rounded down. A batch's bytes count once, because replicas share them.
//!
//! Compression is measured on a sample. Retention, compaction, size limits and slow networks or machines lower the
//! estimate. Queries, faults and everything after an `[[admin]]` step that changes configs or deletes records are left
//! out.
//!
//! Followers that lag may each keep a copy of a batch, so a busy cluster can need up to its replication factor times
//! the bytes.

mod flow;
#[cfg(test)]
mod tests;

use crate::{Scenario, Topic, corpus, properties};
use bytes::Bytes;
use trial_client::producer::ProducerConfig;
use trial_memory_budget::TooLarge;
use trial_node::Span;
use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::{Keys, ProduceEntry, Workload};

pub use flow::{Flow, SampleRecord, Written, sample_of};

/// An idle process with a small cluster.
const PROCESS_BYTES: f64 = 30e6;
/// A broker or a client.
const HOST_BYTES: f64 = 40e3;
/// The link from one host to another.
const LINK_BYTES: f64 = 110.0;
/// A partition in the controller, the checkers and the figures.
const PARTITION_BYTES: f64 = 5e3;
/// An empty log.
const REPLICA_BYTES: f64 = 5e3;
/// A partition in one broker's metadata, which points to a state that all brokers share.
const BROKER_PARTITION_BYTES: f64 = 30.0;
/// A partition in the metadata of a client that uses its topic.
const CLIENT_PARTITION_BYTES: f64 = 80.0;
/// A record in the checkers' history, which outlasts retention.
const RECORD_BYTES: f64 = 125.0;
/// A batch in the checkers' model of one replica.
const REPLICA_BATCH_BYTES: f64 = 150.0;
/// A transaction with its records, markers and the coordinator's log.
const TRANSACTION_BYTES: f64 = 4e3;
/// The time that a client needs for a transaction, apart from the network's latency.
const TRANSACTION_TIME: Span = Span::from_millis(40);
/// The header with a record's id, uncompressed.
const ID_HEADER_BYTES: f64 = 23.0;

/// The least memory that a run needs, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Footprint {
    /// Brokers, clients and the links between them.
    pub hosts: f64,
    /// Partitions before they hold anything.
    pub partitions: f64,
    /// The checkers' knowledge of records, batches and transactions.
    pub history: f64,
    /// The batches in the logs, which replicas share.
    pub logs: f64,
}

impl Footprint {
    /// Estimates a whole run. `corpus` is the source of record values, if it is not the built-in text.
    pub fn of(scenario: &Scenario, corpus: Option<&(String, Bytes)>) -> Footprint {
        let mut footprint = Footprint::idle(scenario);
        for cluster in scenario.each_cluster() {
            let around = Surroundings::of(cluster);
            for workload in cluster.workloads.iter().map(|workload| workload.get_ref()) {
                match workload {
                    Workload::Produce(entry) => footprint.add_records(&around, workload, entry, corpus),
                    _ if workload.transacts() => footprint.add_transactions(&around, workload),
                    _ => {}
                }
            }
        }
        footprint
    }

    /// Estimates a scenario's clusters and clients before any record is sent.
    pub fn idle(scenario: &Scenario) -> Footprint {
        let mut footprint = Footprint::default();
        for cluster in scenario.each_cluster() {
            let clients = footprint.add_cluster(cluster);
            footprint.hosts += hosts_bytes(cluster.cluster.servers(), clients);
        }
        footprint
    }

    /// Counts one cluster's partitions, and returns the number of its clients.
    fn add_cluster(&mut self, scenario: &Scenario) -> u64 {
        let servers = f64::from(scenario.cluster.servers());
        let mut partitions = SortedMap::new();
        for topic in scenario.initial_topics() {
            let replicas = f64::from(topic.replication_factor);
            let each = PARTITION_BYTES + replicas * REPLICA_BYTES + servers * BROKER_PARTITION_BYTES;
            self.partitions += f64::from(topic.partitions) * each;
            partitions.insert(topic.name.as_str(), u64::from(topic.partitions));
        }

        let mut clients = 0;
        for workload in scenario.workloads.iter().map(|workload| workload.get_ref()) {
            let known: u64 = workload.topics().iter().filter_map(|topic| partitions.get(topic)).sum();
            self.add_metadata(workload.clients().into(), known);
            clients += u64::from(workload.clients());
        }
        clients
    }

    /// Sets the number of servers and clients.
    pub fn set_hosts(&mut self, servers: u32, clients: u64) {
        self.hosts = hosts_bytes(servers, clients);
    }

    /// Counts the metadata of clients that each use this many partitions.
    pub fn add_metadata(&mut self, clients: u64, partitions: u64) {
        self.partitions += clients as f64 * partitions as f64 * CLIENT_PARTITION_BYTES;
    }

    /// The estimate for the whole process.
    pub fn bytes(&self) -> u64 {
        (PROCESS_BYTES + self.hosts + self.partitions + self.history + self.logs) as u64
    }

    /// Checks the estimate against the memory budget.
    ///
    /// # Errors
    /// [`TooLarge`], whose way out concerns the largest part.
    pub fn admit(&self) -> Result<(), TooLarge> {
        self.admit_or("lower the rate, the record size or the duration, compress, or shorten retention")
    }

    /// Like [`Footprint::admit`], with another way to shrink the logs.
    ///
    /// # Errors
    /// [`TooLarge`].
    pub fn admit_or(&self, smaller_logs: &'static str) -> Result<(), TooLarge> {
        let parts = [
            (self.hosts, "use fewer clients"),
            (self.partitions, "use fewer partitions, replicas, brokers or clients"),
            (self.history, "lower the rate or the duration"),
            (self.logs, smaller_logs),
        ];
        let (_, way_out) = parts.into_iter().max_by(|a, b| a.0.total_cmp(&b.0)).expect("there are parts");
        trial_memory_budget::admit("this load", self.bytes(), way_out)
    }

    fn add_records(
        &mut self,
        around: &Surroundings<'_>,
        workload: &Workload,
        entry: &ProduceEntry,
        corpus: Option<&(String, Bytes)>,
    ) {
        let scenario = around.scenario;
        let topic = around.topics.get(entry.topic.as_str()).copied();
        // The run itself reports an invalid config.
        let (Some(topic), Ok(producer)) =
            (topic, ProducerConfig::from_properties(&properties(&entry.config)))
        else {
            return;
        };

        let (records, length) = around.predictable_load(workload);
        let keyed = entry.key_distribution() != Keys::None;
        let given = match (&entry.records, corpus) {
            (Some(records), _) => Some(records.sample(&entry.topic, flow::SAMPLE_RECORDS)),
            (None, Some((file, text))) => {
                let values = corpus::records(file, text, entry.value_bytes.mean());
                Some(values.map(|values| sample_of(&values, keyed)).unwrap_or_default())
            }
            (None, None) => None,
        };
        let (record_bytes, sendable) = match &given {
            Some(sample) => (flow::mean_bytes(sample), 1.0),
            None => (f64::from(entry.value_bytes.mean()), sendable_part(scenario, topic, entry, &producer)),
        };

        // Longer values compress no differently, and take long to generate.
        let built_in = || corpus::generate(entry.value_bytes.mean().min(flow::SAMPLE_BYTES as u32));
        let sample = || given.clone().unwrap_or_else(|| sample_of(&built_in(), keyed));
        let flow = Flow {
            topic,
            producer: &producer,
            producers: entry.clients.count,
            records: records as f64 * sendable,
            length,
            keys: entry.key_distribution(),
            record_bytes,
            header_bytes: ID_HEADER_BYTES,
            sample: &sample,
        };
        let written = flow.written(scenario);

        let is_copied = around.copied.contains(topic.name.as_str());
        self.history += written.records * RECORD_BYTES * if is_copied { 2.0 } else { 1.0 };
        self.history += written.kept_batches * f64::from(topic.replication_factor) * REPLICA_BATCH_BYTES;
        self.logs += written.kept_bytes;
    }

    fn add_transactions(&mut self, around: &Surroundings<'_>, workload: &Workload) {
        let (scheduled, length) = around.predictable_load(workload);
        let each = TRANSACTION_TIME + around.scenario.network.latency.times(12);
        let possible = f64::from(workload.clients()) * length.0 as f64 / each.0 as f64;
        self.history += possible.min(scheduled as f64) * TRANSACTION_BYTES;
    }
}

/// The parts of a cluster's scenario on which the estimate of each workload depends.
struct Surroundings<'a> {
    scenario: &'a Scenario,
    topics: SortedMap<&'a str, &'a Topic>,
    /// The topics that a pipeline keeps up with.
    copied: SortedSet<&'a str>,
    /// The time at which an admin step may first throttle a workload or remove its records, or else the load ends.
    predictable_until: Span,
}

impl Surroundings<'_> {
    fn of(scenario: &Scenario) -> Surroundings<'_> {
        let keeps_up = |reader: &&Workload| {
            reader.processing_time().longest() == Span::ZERO && reader.lifetime().stop.is_none()
        };
        let readers = scenario.workloads.iter().map(|workload| workload.get_ref()).filter(keeps_up);
        let steps = scenario.admin_steps().filter(|step| {
            !(step.delete_topics.is_empty()
                && step.delete_records.is_empty()
                && step.topic_config.is_empty()
                && step.broker_config.is_empty()
                && step.client_quota.is_empty())
        });

        Surroundings {
            scenario,
            topics: scenario.topics_by_name(),
            copied: readers.filter_map(|reader| Some(reader.pipeline()?.from)).collect(),
            predictable_until: steps.map(|step| step.at).fold(scenario.duration, Span::min),
        }
    }

    /// Returns what a workload schedules while that is predictable, and in what time.
    fn predictable_load(&self, workload: &Workload) -> (u64, Span) {
        let warmup = self.scenario.warmup;
        let end = workload.lifetime().stop.into_iter().fold(self.predictable_until, Span::min);
        let start = workload.lifetime().start.unwrap_or(Span::ZERO).max(warmup);

        if end <= start { (0, Span::ZERO) } else { (workload.scheduled(warmup, end), end - start) }
    }
}

/// Returns the part of a range of sizes that counts as written. Records beyond the limits are refused, and those
/// are the largest, so the rest is weighted by its smaller mean.
fn sendable_part(scenario: &Scenario, topic: &Topic, entry: &ProduceEntry, producer: &ProducerConfig) -> f64 {
    let (min, max) = (f64::from(entry.value_bytes.min), f64::from(entry.value_bytes.max));
    if min == max {
        return 1.0;
    }

    let limit = flow::record_bytes_max(producer, &flow::Configs::of(scenario, topic).topic).clamp(min, max);
    (limit * limit - min * min) / (max * max - min * min)
}

/// Servers have links to all hosts and back. Clients have none to each other.
fn hosts_bytes(servers: u32, clients: u64) -> f64 {
    let servers = f64::from(servers);
    let clients = clients as f64;
    (servers + clients) * HOST_BYTES + servers * (servers + 2.0 * clients) * LINK_BYTES
}
