//! Series of Kafka's metrics, and the brokers and clusters that they come from.
//!
//! A broker that is scraped twice counts once if both series have the same `instance`. Clusters are told apart by
//! labels such as `cluster`, `namespace` and `job`. A `--match` with `=~` adds several up.

use std::ops::Range;

use serde::Deserialize;
use trial_import_inputs::{ImportError, first_few};
use trial_sorted::{Sort, SortedMap, SortedSet};

use super::labels::{Labels, Matcher, label, quoted};
use super::unusable;

const CLUSTER_LABELS: &str = "cluster kafka_cluster strimzi_io_cluster cluster_name cluster_id kafka_cluster_id \
                              msk_cluster namespace kubernetes_namespace env environment";
pub(super) const BROKER_LABELS: &str =
    "instance exported_instance pod kubernetes_pod_name broker broker_id node_id host";

/// The names of the MBeans. An exporter without rules, such as MSK's, puts them into the label `name`.
pub(super) const BEANS: [&str; 8] = [
    "MessagesInPerSec",
    "BytesInPerSec",
    "BytesOutPerSec",
    "Size",
    "LogStartOffset",
    "ReplicasCount",
    "TotalProduceRequestsPerSec",
    "RequestsPerSec",
];

pub(super) const NO_RATES: &str = "found no counter of records with a topic label, such as \
    kafka_server_brokertopicmetrics_messagesin_total or kafka_topic_partition_current_offset; check --match, \
    --topic, --since and the exporter's rules";
pub(super) const TOO_FEW: &str =
    "a rate needs two samples of a series; wait for another scrape, or take a longer time";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Metric {
    Records,
    BytesIn,
    BytesOut,
    /// Stands in for `Records` where only kafka_exporter runs.
    EndOffset,
    StartOffset,
    LogSize,
    Replicas,
    GroupOffset,
    /// `TotalProduceRequestsPerSec`, which counts each partition of a request.
    Batches,
    Cpu,
    Cores,
    Requests,
    Connections,
    /// The number of brokers, from kafka_exporter.
    Brokers,
}

impl Metric {
    pub const GAUGES: [Metric; 5] =
        [Metric::EndOffset, Metric::StartOffset, Metric::LogSize, Metric::Replicas, Metric::GroupOffset];

    pub const COUNTERS: [Metric; 3] = [Metric::Records, Metric::BytesIn, Metric::BytesOut];

    pub fn is_of_topic(self) -> bool {
        !matches!(
            self,
            Metric::Cpu | Metric::Cores | Metric::Requests | Metric::Connections | Metric::Brokers
        )
    }
}

#[derive(Clone, Copy, Deserialize)]
#[serde(from = "(f64, String)")]
pub(super) struct Sample {
    /// Seconds since 1970.
    pub at: f64,
    pub value: f64,
}

impl From<(f64, String)> for Sample {
    fn from((at, value): (f64, String)) -> Sample {
        Sample { at, value: value.parse().unwrap_or(f64::NAN) }
    }
}

impl Sample {
    /// Returns false for a stale marker, and for the -1 of an unknown offset.
    pub fn is_valid(&self) -> bool {
        (0.0..1e19).contains(&self.value) && (0.0..1e11).contains(&self.at)
    }
}

pub(super) struct Series {
    pub labels: Labels,
    /// Valid ones, oldest first.
    pub samples: Vec<Sample>,
}

pub(super) type Metrics = SortedMap<Metric, Vec<Series>>;

/// A response of the HTTP API.
#[derive(Deserialize)]
pub(super) struct Answer<T> {
    pub data: T,
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// A vector or a matrix.
#[derive(Deserialize)]
pub(super) struct QueryResult {
    result: Vec<Row>,
}

#[derive(Deserialize)]
struct Row {
    metric: Labels,
    value: Option<Sample>,
    #[serde(default)]
    values: Vec<Sample>,
}

impl QueryResult {
    pub fn into_series(self) -> Vec<Series> {
        let series = self.result.into_iter().map(|row| Series {
            labels: row.metric,
            samples: row.values.into_iter().chain(row.value).filter(Sample::is_valid).collect(),
        });
        series.collect()
    }
}

/// The way in which a cluster is scraped.
pub(super) struct Scraping {
    /// The metric that counts records.
    pub records: Metric,
    /// Series that agree in these labels are copies: from two jobs, from two servers, or under two names.
    pub identity: Vec<&'static str>,
    /// The seconds between two samples.
    pub interval: f64,
}

impl Scraping {
    /// Takes the labels of `all` series that count records, and the samples of `some`. Refuses several clusters.
    pub fn new(
        records: Metric,
        all: &[&Labels],
        some: &[Series],
        matchers: &[Matcher],
    ) -> Result<Scraping, ImportError> {
        let is_chosen = |name| matchers.iter().any(|it| it.term.name == name && it.term.operator == "=~");
        for name in CLUSTER_LABELS.split(' ').chain(["job"]).filter(|name| !is_chosen(*name)) {
            check_one_cluster(name, all)?;
        }

        // Every kafka_exporter reports the whole cluster.
        let brokers = BROKER_LABELS.split(' ').filter(|_| records == Metric::Records);
        let places = brokers.chain(CLUSTER_LABELS.split(' '));
        let shared = places.filter(|name| all.iter().all(|labels| labels.contains_key(*name)));
        let identity = shared.chain(["topic", "partition", "consumergroup"]).collect();

        let steps = |series: &Series| {
            median(series.samples.windows(2).take(99).map(|two| two[1].at - two[0].at).collect())
        };
        let interval = median(some.iter().filter_map(steps).collect()).ok_or_else(|| unusable(TOO_FEW))?;
        Ok(Scraping { records, identity, interval: interval.round().max(1.0) })
    }

    /// Returns the same for offsets, of which each partition has one.
    pub fn of_offsets(&self) -> Scraping {
        Scraping { records: Metric::EndOffset, identity: vec!["topic", "partition"], ..*self }
    }

    pub fn key<'a>(&self, series: &'a Series) -> Vec<&'a str> {
        self.identity.iter().map(|name| label(&series.labels, name)).collect()
    }

    /// The seconds over which a peak is measured: whole intervals that fill a minute.
    pub fn window(&self) -> f64 {
        (60.0 / self.interval).ceil() * self.interval
    }

    /// Returns true if `time` is so short that it matters how producers move between brokers that are scraped in turn.
    pub fn is_blurred(&self, time: &Range<f64>) -> bool {
        self.records == Metric::Records && time.end - time.start < 40.0 * self.interval.min(60.0)
    }

    /// The seconds for which a sample stays current.
    pub fn lookback(&self) -> f64 {
        (3.0 * self.interval).max(90.0)
    }
}

fn check_one_cluster(name: &str, all: &[&Labels]) -> Result<(), ImportError> {
    let mut instances: SortedMap<&str, SortedSet<&str>> = SortedMap::new();
    for labels in all.iter().filter(|labels| labels.contains_key(name)) {
        instances.entry(label(labels, name)).or_default().insert(label(labels, "instance"));
    }

    let overlaps_all = |one: &SortedSet<&str>| instances.values().all(|other| !one.is_disjoint(other));
    if instances.len() < 2 || (name == "job" && instances.values().any(overlaps_all)) {
        return Ok(());
    }
    let values = Vec::from_iter(instances.keys().map(|value| quoted(value)));
    Err(unusable(format!(
        "the metrics seem to come from several clusters, with {name} {}; choose one with --match '{name}={}', or \
         add them up with --match '{name}=~\".+\"'",
        first_few(&values),
        values[0]
    )))
}

pub(super) fn median(mut values: Vec<f64>) -> Option<f64> {
    values.stable_sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}
