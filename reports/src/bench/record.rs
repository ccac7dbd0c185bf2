//! The data behind a benchmark report.
//!
//! `trial bench --json` prints a [`BenchRecord`] as JSON, and `bench.json` contains the same.
//! [`BENCH_SCHEMA`] names the version. Within a version, fields are only ever added.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;

use super::{Histogram, PackedHistogram, PartitionResult};
use crate::{Reservation, Verdict};

/// The JSON schema version.
pub const BENCH_SCHEMA: &str = "trial.bench/1";

/// One benchmark: a question, its answer, and the runs behind it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BenchRecord {
    /// `trial.bench/1`.
    pub schema: String,
    /// The commit that the binary was built from, or `unknown`.
    pub commit: String,
    /// The kind of binary: `release`, `dist`, `pgo`, `quick` or `debug`. Results from before 0.5.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// Start time in UTC (RFC 3339); absent for simulated benchmarks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<String>,
    /// The system under test.
    pub target: BenchTarget,
    /// The question in a few words, such as `the highest sustained rate`.
    pub question: String,
    /// The result, which the exit code follows. Results from before 0.7.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
    /// The reasons why the benchmark shows less than was asked. Each makes a pass inconclusive, unless it was allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
    /// The answer, in one sentence.
    pub answer: String,
    /// The caveats that cannot change the verdict, most important first.
    #[serde(flatten, serialize_with = "super::write_notes", deserialize_with = "super::read_notes")]
    #[cfg_attr(feature = "schemars", schemars(with = "super::notes::StoredNotes"))]
    pub notes: Vec<Reservation>,
    /// The effective settings.
    pub settings: Vec<BenchSetting>,
    /// The runs, in order. Empty only if the benchmark was interrupted before the first.
    pub runs: Vec<BenchRun>,
    /// The run that the answer refers to, as an index into `runs`; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub best: Option<usize>,
    /// The runs that share the first place because their ranges overlap, with `best` first; absent if one run wins.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tied: Vec<usize>,
    /// The records that went wrong in the scenario's run that this was converted from. The JSON form leaves it out.
    #[serde(skip)]
    pub damage: Vec<super::Damage>,
}

/// The system under test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BenchTarget {
    /// The kind of system. Times are real unless it is `simulated`.
    pub kind: TargetKind,
    /// A short description for the headline: `Apache Kafka at localhost:9092, 3 brokers`.
    pub name: String,
    /// Number of brokers at the start.
    pub brokers: u32,
    /// The machine profile that a simulated cluster runs on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<String>,
    /// The error of the model behind a simulated cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bands: Option<Bands>,
}

/// The factors from a simulated figure to the lowest and the highest that a real cluster is expected to show.
/// `docs/accuracy.md` says how often they held.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Bands {
    /// For the highest rate.
    pub throughput: [f64; 2],
    /// For the median latency of the run that the answer refers to.
    pub p50: [f64; 2],
    /// For the p99 latency of that run.
    pub p99: [f64; 2],
    /// One entry for each of the benchmark's `runs`; absent in older files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<RunBands>,
}

/// The bands of one run's produce latencies.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RunBands {
    /// The kind of cluster whose errors apply: `calm`, `near_limit` or `many_partitions`.
    pub regime: String,
    /// For the median.
    pub p50: LatencyBand,
    /// For p99.
    pub p99: LatencyBand,
}

/// The band of one simulated latency.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LatencyBand {
    /// The time spent lingering and on round trips, in ns.
    pub known_ns: u64,
    /// The time that the model's error multiplies, in ns: the rest of the latency, or more if that is short.
    pub uncertain_ns: u64,
    /// The factors from the whole latency to the ends of its band.
    pub factors: [f64; 2],
}

/// The kind of system under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum TargetKind {
    /// A cluster in the simulated world. All times are simulated.
    Simulated,
    /// Trial's own brokers, over TCP.
    Served,
    /// An external Kafka cluster.
    Real,
    /// A RabbitMQ broker or cluster.
    Rabbitmq,
}

impl TargetKind {
    /// Returns the label for times measured on this target: `simulated` or `real`.
    pub fn time(self) -> &'static str {
        match self {
            TargetKind::Simulated => "simulated",
            TargetKind::Served | TargetKind::Real | TargetKind::Rabbitmq => "real",
        }
    }
}

/// An effective setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BenchSetting {
    /// The component it applies to: `producer`, `consumer`, `topic`, `broker`, `load` or `machine`.
    pub of: String,
    /// The Kafka config or command-line name.
    pub name: String,
    /// The value.
    pub value: String,
    /// True if set explicitly, false if defaulted.
    pub given: bool,
}

/// One run: one load at one rate with one choice of settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BenchRun {
    /// A distinguishing label, such as `50000/s`, `batch.size=65536` or `zstd 3`. Empty if this is the only
    /// run. Runs with the same name are repetitions.
    pub name: String,
    /// Indicates whether the figures can be trusted.
    pub state: RunState,
    /// Warm-up time, in ns.
    pub warmup_ns: u64,
    /// Measurement time, in ns.
    pub measured_ns: u64,
    /// Results per workload, in the order the workloads were defined.
    pub loads: Vec<LoadResult>,
    /// Real CPU time of the client process during the measurement, in ns; absent for simulated clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_cpu_ns: Option<u64>,
    /// The delays that quotas imposed during warm-up and measurement; absent if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttled: Option<Throttled>,
    /// Utilization of each broker's machine, for a simulated cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<MachineUse>,
    /// Utilization of each client's machine, for a simulated cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<MachineUse>,
    /// The parts of a load that ran under one leader, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<PartUse>,
    /// The flags and configs that a sweep gave this run, by name.
    #[serde(default, skip_serializing_if = "SortedMap::is_empty")]
    pub varied: SortedMap<String, String>,
    /// The CPU time and disk writes that the measurement took; absent in older files and for RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<RunCost>,
    /// The timings that tell a slow network from slow brokers; only for a real run that was at its limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probe: Option<LimitProbe>,
    /// The times during the measurement at which the load generator did not run; absent if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pauses: Option<Pauses>,
}

/// Times at which a process did not run, as when it is stopped, swapped out or held back by a limit on its CPU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Pauses {
    /// The longest, in ns.
    pub longest_ns: u64,
    /// Their sum, in ns.
    pub total_ns: u64,
}

impl Pauses {
    /// Returns both together.
    #[must_use]
    pub fn and(self, other: Pauses) -> Pauses {
        Pauses {
            longest_ns: self.longest_ns.max(other.longest_ns),
            total_ns: self.total_ns.saturating_add(other.total_ns),
        }
    }
}

impl std::fmt::Display for Pauses {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [longest, total] = [self.longest_ns, self.total_ns].map(trial_text::format::precise_span);
        write!(f, "The load generator itself was paused for {total}")?;
        if self.longest_ns < self.total_ns {
            write!(f, " in all, and for up to {longest} at a time")?;
        }
        write!(f, ". The latencies include that wait.")
    }
}

/// The resources that a measurement took.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RunCost {
    /// The CPU time of all producers and consumers, in ns.
    pub clients_cpu_ns: u64,
    /// The CPU time of all brokers, in ns. Unless they are simulated, it is estimated from the batches.
    pub brokers_cpu_ns: u64,
    /// The bytes that all replicas stored.
    pub stored_bytes: u64,
    /// The cores of all brokers; 0 unless they are simulated.
    pub broker_cores: u64,
}

/// Timings from beside a load that was at its limit. Those of brokers are from the slowest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LimitProbe {
    /// The shortest time of a trivial request after the load, in ns.
    pub idle_ns: u64,
    /// The mean time of such a request under the load, in ns.
    pub request_ns: u64,
    /// The median time to open a TCP connection under the load, in ns. The broker's process has no part in it.
    pub connect_ns: u64,
    /// The share of the time for which the load generator waited for a core, in thousandths; 0 except on Linux.
    pub starved_permille: u64,
}

/// One part's share in a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct PartUse {
    /// Records acknowledged during the measurement.
    pub acked_records: u64,
    /// Records due but not acknowledged at its end.
    pub backlog: u64,
    /// The time for which the part ran or, on Linux, waited for a core, in ns.
    pub busy_ns: u64,
}

/// The longest delays that brokers imposed on clients for exceeding a quota.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Throttled {
    /// The longest delay of a producer, in ns.
    pub produce_ns: u64,
    /// The longest delay of a consumer, in ns.
    pub fetch_ns: u64,
}

impl Throttled {
    /// Returns the longer delays of two sets of clients.
    #[must_use]
    pub fn longest(self, other: Throttled) -> Throttled {
        Throttled {
            produce_ns: self.produce_ns.max(other.produce_ns),
            fetch_ns: self.fetch_ns.max(other.fetch_ns),
        }
    }
}

impl std::fmt::Display for Throttled {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // A response does not say which of the two quotas was exceeded.
        let (quota, clients) = match (self.produce_ns, self.fetch_ns) {
            (_, 0) => ("producer_byte_rate", "producers"),
            (0, _) => ("consumer_byte_rate", "consumers"),
            _ => ("producer_byte_rate, consumer_byte_rate", "producers and consumers"),
        };
        let longest = trial_text::format::precise_span(self.produce_ns.max(self.fetch_ns));
        write!(
            f,
            "a quota ({quota} or request_percentage): the brokers held {clients} back for up to {longest}"
        )
    }
}

/// Indicates whether a run's figures can be trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum RunState {
    /// The rate was reached, and no backlog grew.
    Sustained,
    /// The client or cluster could not keep up. Latencies reflect the length of the run, not the speed of the
    /// cluster.
    Overloaded,
    /// Records failed with an error that an overload does not explain.
    Failed,
    /// The figures were still changing when warm-up timed out.
    Unsteady,
    /// The user stopped the run early.
    Interrupted,
}

/// The results of one workload. Except in `series` and `failed`, counts cover the measurement only.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LoadResult {
    /// The workload's name; its topic's name by default.
    pub name: String,
    /// Offered rate in records per 1,000 seconds; absent if unthrottled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offered_per_1000_s: Option<u64>,
    /// Records acknowledged during the measurement.
    pub acked_records: u64,
    /// Key and value bytes of the acknowledged records.
    pub acked_bytes: u64,
    /// Batches acknowledged.
    pub batches: u64,
    /// Size of the acknowledged batches as sent, after compression. The compression ratio is
    /// `acked_bytes / batch_bytes`.
    pub batch_bytes: u64,
    /// The records that producers gave up on, by Kafka error name. It includes the warm-up and the producers' stop.
    pub failed: SortedMap<String, u64>,
    /// Records due but not acknowledged at the end of the measurement.
    pub backlog: u64,
    /// The records that the slowest group had not read even after the producers had stopped and Trial had waited.
    #[serde(default)]
    pub unread: u64,
    /// Latency from intended send time to acknowledgement.
    pub produce: Histogram,
    /// Time spent in the client, from intended send time until the batch was sent.
    pub waiting: Histogram,
    /// Results per consumer group, including consumers without a group.
    pub groups: Vec<GroupResult>,
    /// Results per partition. Absent for more than 10,000 partitions, for RabbitMQ, and before 0.7.0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<PartitionResult>,
    /// One entry per interval, including the warm-up.
    pub series: Vec<BenchInterval>,
}

/// The results of one consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct GroupResult {
    /// `group.id`; empty for consumers without one.
    pub name: String,
    /// Records read during the measurement.
    pub read_records: u64,
    /// Size of the batches as fetched.
    pub batch_bytes: u64,
    /// Records acknowledged but not read at the end of the measurement.
    pub lag: u64,
    /// Latency from intended send time to delivery to the application. Empty if it could not be measured.
    /// If the group fell behind, it includes the records that were left: until they were read, or the wait for that ended.
    pub end_to_end: Histogram,
}

/// One sampling interval of a run, during warm-up or measurement.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct BenchInterval {
    /// Start, in ns since the run began.
    pub from_ns: u64,
    /// Duration, in ns.
    pub length_ns: u64,
    /// False during warm-up.
    pub measured: bool,
    /// Records acknowledged.
    pub acked_records: u64,
    /// Key and value bytes of the acknowledged records.
    pub acked_bytes: u64,
    /// Records read, over all groups.
    pub read_records: u64,
    /// Records due but not acknowledged at the end of the interval.
    pub backlog: u64,
    /// Records acknowledged but not read at the end of the interval, summed over all groups.
    pub lag: u64,
    /// Median produce latency, in ns; null if nothing was acknowledged.
    pub produce_p50_ns: Option<u64>,
    /// p99 produce latency, in ns; the maximum if there are few samples. Null if nothing was acknowledged.
    pub produce_p99_ns: Option<u64>,
    /// Median end-to-end latency, in ns; null if nothing was read.
    pub end_to_end_p50_ns: Option<u64>,
    /// p99 end-to-end latency, in ns; null if nothing was read.
    pub end_to_end_p99_ns: Option<u64>,
    /// Client CPU usage, in thousandths of a core; null for simulated clients.
    pub client_cpu_permille: Option<u64>,
    /// Size of the acknowledged batches as sent; 0 if not recorded.
    #[serde(default)]
    pub batch_bytes: u64,
    /// Produce latency histogram, for interval logs and comparisons; absent if not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub produce: Option<PackedHistogram>,
    /// End-to-end latency histogram, across all groups; absent if not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_to_end: Option<PackedHistogram>,
}

/// Utilization of a simulated machine, in thousandths of its capacity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct MachineUse {
    /// Host name.
    pub name: String,
    /// CPU utilization.
    pub cpu_permille: u64,
    /// Disk utilization.
    pub disk_permille: u64,
    /// Inbound network utilization.
    pub network_in_permille: u64,
    /// Outbound network utilization.
    pub network_out_permille: u64,
    /// Utilization of each resource's busiest instance, by names such as `network_threads`.
    #[serde(default, skip_serializing_if = "SortedMap::is_empty")]
    pub resources: SortedMap<String, u64>,
    /// Bytes sent to other zones during the measurement.
    #[serde(default)]
    pub cross_zone_bytes: u64,
}
