//! Reads unmodified OpenMessaging Benchmark files and writes results in that benchmark's format.
//!
//! A workload file describes the load, and a driver file configures the Kafka clients.
//! [`Openmessaging::read`] translates both into Trial's terms. [`results`] produces the input for
//! OpenMessaging's chart script.
//!
//! A `producerRate` of 0, from 10,000,000 or from 10 GB/s asks for the highest sustained rate. So does a rate
//! of which the cluster takes less than half. `requestsPerTransaction` becomes the time that those records
//! take.

mod configs;
mod driver;
mod fields;
mod results;
mod sizes;
mod workload;

use std::path::{Path, PathBuf};

use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_scenarios::corpus::Contents;
use trial_sorted::SortedMap;
use trial_text::format::precise_span;
use trial_workloads::{Keys, Rate};

use driver::Driver;
use fields::Fields;
use workload::Workload;

pub use results::results;
pub use workload::Backlog;

/// An invalid workload or driver file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{}: {what}", file.display(), line.map_or(String::new(), |line| format!(":{line}")))]
pub struct OpenmessagingError {
    /// The path as the user gave it.
    pub file: PathBuf,
    /// The 1-based line; `None` if the error concerns the whole file.
    pub line: Option<usize>,
    /// The problem and how to fix it.
    pub what: String,
}

impl OpenmessagingError {
    fn new(file: &Path, line: impl Into<Option<usize>>, what: impl std::fmt::Display) -> OpenmessagingError {
        OpenmessagingError { file: file.to_owned(), line: line.into(), what: what.to_string() }
    }
}

/// The validated contents of a workload file and a driver file.
#[derive(Clone, Debug)]
pub struct Openmessaging {
    /// The workload's `name`, or else its file name. OpenMessaging draws separate charts for each workload.
    pub name: String,
    /// The driver's `name`, `Kafka` by default. OpenMessaging's charts have one line per driver.
    pub driver: String,
    /// The topics to create, with partition counts (`topics`, `partitionsPerTopic`). The names lack
    /// OpenMessaging's random suffix, so on a real cluster the caller must make them unique.
    pub topics: Vec<(String, u32)>,
    /// `replicationFactor`; `None` for the cluster's default.
    pub replication_factor: Option<u16>,
    /// Topic configs (`topicConfig`).
    pub topic_config: SortedMap<String, String>,
    /// Topic configs whose values Trial's brokers reject; applied only on a real cluster.
    pub real_topic_config: SortedMap<String, String>,
    /// Producers per topic (`producersPerTopic`), at least 1. Each producer writes to one topic.
    pub producers_per_topic: u32,
    /// Consumer groups per topic (`subscriptionsPerTopic`). Each group reads all records of one topic.
    pub subscriptions_per_topic: u32,
    /// Members per group (`consumerPerSubscription`).
    pub consumers_per_subscription: u32,
    /// Total send rate across all producers and topics (`producerRate`); `None` to find the highest sustained
    /// rate, which a file asks for with 0 or with a rate that no cluster reaches.
    pub rate: Option<Rate>,
    /// Key distribution (`keyDistributor`). OpenMessaging uses 10,000 keys, which are equally frequent
    /// whether chosen round-robin or at random.
    pub keys: Keys,
    /// Record values: a file (`payloadFile`), or a pool of payloads (`randomizedPayloadPoolSize`) with a
    /// given fraction of random bytes (`randomBytesRatio`).
    pub contents: Contents,
    /// The place where `payloadFile` was found.
    pub payload_file: Option<std::path::PathBuf>,
    /// The size of each value (`messageSize`), in bytes.
    pub value_bytes: u32,
    /// Warm-up duration (`warmupDurationMinutes`), if the file asks for one.
    pub warmup: Option<Span>,
    /// Measurement duration (`testDurationMinutes`), counted after any backlog is drained; `None` if the file
    /// sets no end.
    pub measured: Option<Span>,
    /// The backlog to build after warm-up and drain while producers keep running (`consumerBacklogSizeGB`,
    /// `backlogDrainRatio`).
    pub backlog: Option<Backlog>,
    /// `bootstrap.servers`, as `host:port`. An address in the file does not mean that the user agreed to put
    /// load on that cluster.
    pub bootstrap: Vec<String>,
    /// `client.id`, for quotas.
    pub client_id: Option<String>,
    /// The `security.*`, `ssl.*` and `sasl.*` configs, needed to connect to a real cluster.
    pub connection: SortedMap<String, String>,
    /// The remaining producer configs that Trial supports (`commonConfig`, `producerConfig`).
    pub producer: SortedMap<String, String>,
    /// The remaining consumer configs that Trial supports (`commonConfig`, `consumerConfig`).
    pub consumer: SortedMap<String, String>,
    /// The records in each transaction (`requestsPerTransaction` of Redpanda's driver), if there are any.
    pub transaction_records: Option<u64>,
    /// One note for the report for each setting that Trial ignores or reads in its own way.
    pub ignored: Vec<String>,
}

impl Openmessaging {
    /// Reads a workload file and a driver file, in either order. Without a driver file, clients and topics
    /// use their defaults.
    ///
    /// # Errors
    /// [`OpenmessagingError`] for the first problem found.
    pub fn read(workload: &Path, driver: Option<&Path>) -> Result<Openmessaging, OpenmessagingError> {
        let mut workload = (workload, Fields::read(workload)?);
        let mut driver = driver.map(|file| Fields::read(file).map(|fields| (file, fields))).transpose()?;
        if let Some(second) = &mut driver
            && Driver::is_driver_file(&workload.1)
        {
            std::mem::swap(&mut workload, second);
        }
        let (file, fields) = workload;
        if Driver::is_driver_file(&fields) {
            let what = "this is a driver file; also pass a workload file, e.g. from OpenMessaging's `workloads` folder";
            return Err(OpenmessagingError::new(file, None, what));
        }
        let workload = Workload::read(file, &fields)?;
        let driver =
            driver.map(|(file, fields)| Driver::read(file, &fields)).transpose()?.unwrap_or_default();
        let most = ProducerConfig::from_properties(&driver.producer).map(|config| config.max_request_size);
        if let Some(most) = most.ok().filter(|most| workload.value_bytes as usize > *most) {
            let what =
                format!("a producer sends at most {most} bytes; raise max.request.size in producerConfig");
            return Err(fields.wrong("messageSize", what));
        }
        Ok(Openmessaging::new(workload, driver))
    }

    /// Returns the time in which a producer sends the records of a transaction, since Trial's commit by time.
    pub fn transaction_length(&self, rate: Option<Rate>) -> Option<Span> {
        let records = u128::from(self.transaction_records?);
        let producers = u128::from(self.producers_per_topic) * self.topics.len() as u128;
        let ns =
            rate.map_or(0, |rate| records * producers * u128::from(rate.per.0) / u128::from(rate.records));
        Some(Span(u64::try_from(ns).unwrap_or(u64::MAX)).max(Span::from_millis(1)))
    }

    /// Returns the notes for the report of a benchmark on a real or a simulated cluster.
    pub fn notes(&self, is_real: bool, transaction: Option<Span>) -> Vec<String> {
        let names = |configs: &SortedMap<String, String>| Vec::from_iter(configs.keys().cloned()).join(", ");
        let mut notes = self.ignored.clone();
        if let Some(length) = transaction {
            notes.push(format!(
                "requestsPerTransaction: Trial commits by time, every {}",
                precise_span(length.0)
            ));
        }
        if !self.connection.is_empty() {
            let instead = if is_real { "Trial connects with --command-config" } else { "no effect here" };
            notes.push(format!("{}: {instead}", names(&self.connection)));
        }
        if !is_real && !self.real_topic_config.is_empty() {
            notes.push(format!("{}: not supported by Trial's brokers", names(&self.real_topic_config)));
        }
        notes
    }

    fn new(workload: Workload, driver: Driver) -> Openmessaging {
        let topic = |i| (format!("test-topic-{i:07}"), workload.partitions);
        Openmessaging {
            name: workload.name,
            driver: driver.name,
            topics: (0..workload.topics).map(topic).collect(),
            replication_factor: driver.replication_factor,
            topic_config: driver.topic_config,
            real_topic_config: driver.real_topic_config,
            producers_per_topic: workload.producers,
            subscriptions_per_topic: workload.subscriptions,
            consumers_per_subscription: workload.consumers,
            rate: workload.rate,
            keys: workload.keys,
            contents: workload.contents,
            payload_file: workload.payload_file,
            value_bytes: workload.value_bytes,
            warmup: workload.warmup,
            measured: workload.measured,
            backlog: workload.backlog,
            bootstrap: driver.bootstrap,
            client_id: driver.client_id,
            connection: driver.connection,
            producer: driver.producer,
            consumer: driver.consumer,
            transaction_records: driver.transaction_records,
            ignored: [workload.notes, driver.ignored].concat(),
        }
    }
}
