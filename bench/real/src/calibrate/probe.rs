//! The loads that measure throughput, on the real cluster and on its simulation.

use trial_bench::load::{BenchTopic, Load, Properties};
use trial_bench::session::{BenchSession, BenchStage, ProgressListener, SessionError, Timing};
use trial_node::Span;
use trial_remote_cluster::Remote;
use trial_reports::BenchRun;
use trial_runner::Member;
use trial_scenarios::corpus;
use trial_sockets::engine::Driver;
use trial_workloads::{Keys, Pace};
use trial_world::Engine;

/// A probe checks its budget at this interval.
const SLICE: Span = Span::from_millis(100);
/// The timing for a probe's session.
pub const TIMING: Timing = Timing { interval: SLICE, warmup_max: Span::ZERO, measured: SLICE };
/// A probe waits this long for its first acknowledgement.
pub(super) const PATIENCE: Span = Span::from_secs(30);

/// An unthrottled load whose throughput depends on one cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CostProbe {
    /// Small requests on one connection. A broker serves them one at a time, and the next is always waiting, so
    /// the network's latency does not count.
    Cpu,
    /// The same with an fsync for each request.
    Fsync,
    /// Large batches, synced so that the page cache hides nothing. Many replicas multiply one client's bytes.
    Disk,
    /// A producer with Kafka's defaults. Nothing is fitted to it, so it shows the remaining error.
    Check,
}

/// The most that one probe may take.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// The time from the first acknowledgement.
    pub time: Span,
    /// Bytes produced, before replication.
    pub bytes: u64,
}

/// The result of a probe's second half. The first half warms up the broker's compiler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Measurement {
    /// Bytes of acknowledged batches per second.
    pub bytes_per_s: u64,
    /// True if Trial's own process ran out of CPU.
    pub client_bound: bool,
}

impl CostProbe {
    /// All probes.
    pub const ALL: [CostProbe; 4] = [CostProbe::Cpu, CostProbe::Fsync, CostProbe::Disk, CostProbe::Check];

    /// A name of one word.
    pub fn name(self) -> &'static str {
        match self {
            CostProbe::Cpu => "cpu",
            CostProbe::Fsync => "fsync",
            CostProbe::Disk => "disk",
            CostProbe::Check => "check",
        }
    }

    /// Describes the load that the cluster gets.
    pub fn describe(self) -> &'static str {
        match self {
            CostProbe::Cpu => "small batches on one connection; about one core of one broker",
            CostProbe::Fsync => "the same, with an fsync for each batch",
            CostProbe::Disk => "large synced batches from 8 producers; saturates the disks of all brokers",
            CostProbe::Check => "one producer with Kafka's defaults, to test the result",
        }
    }

    /// The replication factor on a cluster of `brokers`.
    pub fn replicas(self, brokers: u32) -> u32 {
        match self {
            CostProbe::Cpu | CostProbe::Fsync => 1,
            CostProbe::Disk => brokers.min(9),
            CostProbe::Check => brokers.min(3),
        }
    }

    /// The load, on a topic whose name starts with `prefix`.
    pub fn load(self, prefix: &str, brokers: u32) -> Load {
        const PIPELINED: &[(&str, &str)] = &[
            ("acks", "1"),
            ("enable.idempotence", "false"),
            ("max.in.flight.requests.per.connection", "32"),
            ("batch.size", "4096"),
            ("buffer.memory", "524288"),
        ];
        let (partitions, producers, value_bytes, producer): (_, _, _, &[_]) = match self {
            CostProbe::Cpu | CostProbe::Fsync => (1, 1, 200, PIPELINED),
            CostProbe::Disk => {
                (12 * brokers, 8, 10_000, &[("batch.size", "1000000"), ("buffer.memory", "16000000")])
            }
            CostProbe::Check => (1, 1, 1_024, &[("buffer.memory", "1048576")]),
        };

        let mut config = properties(&[("min.insync.replicas", "1"), ("compression.type", "producer")]);
        if matches!(self, CostProbe::Fsync | CostProbe::Disk) {
            config.extend(properties(&[("flush.messages", "1")]));
        }

        let name = format!("{prefix}-{}", self.name());
        Load {
            name: self.name().to_owned(),
            topics: vec![BenchTopic { name, partitions, replication_factor: self.replicas(brokers), config }],
            producers,
            pace: Pace::Unlimited,
            keys: Keys::None,
            values: corpus::random(value_bytes, 100, None).corpus,
            producer: properties(producer),
            transaction: None,
            headers: Vec::new(),
            stands_for: None,
            groups: Vec::new(),
        }
    }
}

/// Runs the session's probe on a real cluster, then stops its producers.
///
/// # Errors
/// [`SessionError`].
pub fn measure(
    session: &mut BenchSession<Driver<Member, Remote>>,
    budget: Budget,
    progress: &mut dyn ProgressListener,
) -> Result<Measurement, SessionError> {
    let measurement = run(session, budget, progress)?;
    session.end().map(|()| measurement)
}

pub(super) fn run<E: Engine<Member>>(
    session: &mut BenchSession<E>,
    budget: Budget,
    progress: &mut dyn ProgressListener,
) -> Result<Measurement, SessionError> {
    let name = session.loads()[0].name.clone();
    let stage = BenchStage { name, paces: vec![Pace::Unlimited], reuse: true, ..BenchStage::default() };
    session.begin(&stage)?;
    let began = session.engine.now();
    let mut total = Totals::default();
    let mut history = vec![Totals::default()];
    while total.ns < budget.time.0 && total.bytes < budget.bytes && !progress.is_interrupted() {
        total.add(&session.measure_for(&stage, SLICE, progress)?);
        if total.bytes > 0 {
            history.push(total);
        } else if session.engine.now().since(began) < PATIENCE {
            total = Totals::default();
        } else {
            return Err(session.silence(PATIENCE));
        }
    }
    // On a very slow cluster, the second half may have no acknowledgement.
    let start = history[..history.len().div_ceil(2)].iter().rfind(|earlier| earlier.bytes < total.bytes);
    Ok(total.since(start.unwrap_or(&total)))
}

#[derive(Clone, Copy, Default)]
struct Totals {
    ns: u64,
    bytes: u64,
    client_cpu_ns: u64,
}

impl Totals {
    fn add(&mut self, run: &BenchRun) {
        self.ns += run.measured_ns;
        self.bytes += run.loads[0].batch_bytes;
        self.client_cpu_ns += run.client_cpu_ns.unwrap_or(0);
    }

    fn since(&self, start: &Totals) -> Measurement {
        let ns = (self.ns - start.ns).max(1);
        Measurement {
            bytes_per_s: (u128::from(self.bytes - start.bytes) * 1_000_000_000 / u128::from(ns)) as u64,
            client_bound: (self.client_cpu_ns - start.client_cpu_ns) * 10 >= ns * 9,
        }
    }
}

pub(super) fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}
