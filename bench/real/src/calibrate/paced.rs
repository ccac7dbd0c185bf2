//! The loads that measure latency, on the real cluster and on its simulation.

use trial_bench::load::{Group, Load};
use trial_bench::session::{BenchSession, BenchStage, ProgressListener, SessionError};
use trial_node::Span;
use trial_remote_cluster::Remote;
use trial_runner::Member;
use trial_scenarios::corpus;
use trial_sockets::engine::Driver;
use trial_workloads::{Pace, Rate};
use trial_world::Engine;

use super::probe::{Budget, CostProbe, PATIENCE, properties};

/// The followers of a new topic may wait this long before they fetch.
const FOLLOWER_BACK_OFF: Span = Span::from_millis(1_200);

/// A load at fixed rates, with `linger.ms=0` so that each record is a request.
#[derive(Clone, Copy, Debug)]
pub struct PacedProbe {
    name: &'static str,
    pub(super) value_bytes: u32,
    /// The number of producers, and of consumers.
    clients: u32,
    /// Records per second, one rate after the other.
    pub(super) rates: &'static [u32],
}

/// The latency of producing at one rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latencies {
    /// The median.
    pub p50: Span,
    /// The latency that 99 % of the records stayed within.
    pub p99: Span,
    /// False if the cluster took so few requests that records had to share them.
    pub kept_up: bool,
    /// The length of the measurement.
    pub measured: Span,
}

impl PacedProbe {
    /// Small records, from a nearly idle cluster to a busy one.
    pub const SMALL: PacedProbe =
        PacedProbe { name: "small", value_bytes: 500, clients: 4, rates: &[100, 300, 800, 1_600, 3_200] };
    /// Large records, at the first rate of the small ones.
    pub const LARGE: PacedProbe =
        PacedProbe { name: "large", value_bytes: 128 << 10, clients: 4, rates: &[100] };
    /// Nothing is fitted to this one, so it shows the remaining error.
    pub const CHECK: PacedProbe =
        PacedProbe { name: "other", value_bytes: 4 << 10, clients: 2, rates: &[550] };
    /// All probes, in the order in which they run.
    pub const ALL: [PacedProbe; 3] = [PacedProbe::SMALL, PacedProbe::LARGE, PacedProbe::CHECK];
    /// Describes the load that the cluster gets.
    pub const DESCRIPTION: &str = "100 to 3,200 records/s with consumers; at most 14 MB/s";
    pub(super) const PARTITIONS: u32 = 12;

    /// The time at each rate, so that all probes together keep to `budget`.
    pub(super) fn step(budget: Budget) -> Span {
        let steps =
            PacedProbe::ALL.iter().flat_map(|probe| probe.rates.iter().map(|rate| rate * probe.value_bytes));
        let bytes_per_s = u64::from(steps.clone().sum::<u32>());
        // Each of the three probes first settles for a third of a step.
        let in_time = Span(budget.time.0 / (steps.count() as u64 + 1));
        in_time.min(Span::from_millis(budget.bytes * 750 / bytes_per_s))
    }

    /// The load, on a topic whose name starts with `prefix`.
    pub fn load(self, prefix: &str, brokers: u32) -> Load {
        let mut load = Load {
            name: "latency".to_owned(),
            producers: self.clients,
            values: corpus::random(self.value_bytes, 100, Some(8)).corpus,
            producer: properties(&[("linger.ms", "0")]),
            groups: vec![Group { id: None, consumers: self.clients, ..Group::default() }],
            ..CostProbe::Check.load(prefix, brokers)
        };
        load.topics[0].name = format!("{prefix}-{}", self.name);
        load.topics[0].partitions = PacedProbe::PARTITIONS;
        load
    }

    /// Runs each rate on a real cluster for `step`, then stops the clients.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn measure(
        self,
        session: &mut BenchSession<Driver<Member, Remote>>,
        step: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<Vec<Latencies>, SessionError> {
        let warm_up = Span(step.0 / 5);
        let is_replicated = session.loads()[0].topics[0].replication_factor > 1;
        let back_off = if is_replicated { FOLLOWER_BACK_OFF } else { Span::ZERO };

        let mut all = Vec::new();
        for rate in self.rates {
            let settling = if all.is_empty() { Span(step.0 / 3).max(back_off) } else { Span::ZERO };
            let stage = start(session, *rate, settling + warm_up, progress)?;
            all.push(observe(session, &stage, warm_up.times(4), progress)?);
        }
        session.end().map(|()| all)
    }
}

/// Starts the session's probe at `rate`, and warms it up.
pub(super) fn start<E: Engine<Member>>(
    session: &mut BenchSession<E>,
    rate: u32,
    warm_up: Span,
    progress: &mut dyn ProgressListener,
) -> Result<BenchStage, SessionError> {
    let paces = vec![Pace::Steady(Rate { records: rate.into(), per: Span::from_secs(1) })];
    let name = format!("latency at {rate}/s");
    let stage = BenchStage { name, paces, consumes: true, reuse: true, ..BenchStage::default() };
    session.begin(&stage)?;
    observe(session, &stage, warm_up, progress)?;
    Ok(stage)
}

/// Measures for `length`, and again if nothing was acknowledged.
pub(super) fn observe<E: Engine<Member>>(
    session: &mut BenchSession<E>,
    stage: &BenchStage,
    length: Span,
    progress: &mut dyn ProgressListener,
) -> Result<Latencies, SessionError> {
    let began = session.engine.now();
    loop {
        let run = session.measure_for(stage, length, progress)?;
        let load = &run.loads[0];
        if load.acked_records > 0 || progress.is_interrupted() {
            let measured = Span(run.measured_ns);
            let offered = load.offered_per_1000_s.unwrap_or(0) * measured.as_millis() / 1_000_000;
            let [p50, p99] = [0.5, 0.99].map(|quantile| Span(load.produce.at_quantile(quantile)));
            return Ok(Latencies { p50, p99, kept_up: load.batches * 10 >= offered * 8, measured });
        }
        if run.measured_ns == 0 || session.engine.now().since(began) >= PATIENCE {
            return Err(session.silence(PATIENCE));
        }
    }
}
