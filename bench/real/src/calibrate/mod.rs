//! Fits a machine's CPU time, disk and latency to a real cluster.
//!
//! Kafka's protocol shows no costs, so each [`CostProbe`] is a load that one cost limits. [`measure`] runs it on the
//! cluster, and [`fit`] changes that cost until the simulation has the same throughput. Each [`PacedProbe`]
//! then shows the latency that those costs do not explain.
//!
//! The disk is measured through replication with fsync, which understates disks that are faster than the
//! replica fetchers. The fit assumes Kafka's default threads and socket buffers.

mod check;
mod latency;
mod paced;
mod probe;
mod rounds;

use std::ops::RangeInclusive;

use trial_bench::session::{SessionError, Unattended};
use trial_bench::simulated::{self, Setup, SimulatedError};
use trial_node::Span;
use trial_scenarios::machines::MachineType;
use trial_world::{Allowance, Delays, Hardware};

pub use check::CheckFigures;
pub use paced::{Latencies, PacedProbe};
pub use probe::{Budget, CostProbe, Measurement, TIMING, measure};
pub use rounds::{Measurements, ProbeTarget};

const CPU_PERCENTS: RangeInclusive<u64> = 10..=10_000;
const FSYNC_MICROS: RangeInclusive<u64> = 1..=1_000_000;
/// Trial's own client needs about this much of the Java client's CPU time.
const OWN_CLIENT_PERCENT: u32 = 20;
/// The length of a simulated probe.
const SIMULATED: Budget = Budget { time: Span::from_secs(20), bytes: 4 << 20 };

/// A probe could not be simulated.
#[derive(Debug, thiserror::Error)]
pub enum FitError {
    /// The cluster did not start.
    #[error(transparent)]
    Cluster(#[from] SimulatedError),
    /// The load did not run.
    #[error(transparent)]
    Load(#[from] SessionError),
}

/// The result of a calibration.
#[derive(Clone, Debug)]
pub struct Calibration {
    /// The fitted machine.
    pub hardware: Hardware,
    /// The check on the real cluster.
    pub check_measured: CheckFigures,
    /// The simulated check before the fit.
    pub check_before: CheckFigures,
    /// The same after the fit.
    pub check_after: CheckFigures,
    /// Reasons to distrust the result.
    pub notes: Vec<&'static str>,
}

impl Calibration {
    /// The fitted machine as a row of a machines file, with the provider and price of `base`.
    pub fn machine(&self, base: &MachineType, name: String, source: String) -> MachineType {
        let Hardware { cores, cpu_percent, pause_percent, delays, memory_bytes, network, disk, .. } =
            self.hardware;
        MachineType {
            name,
            source,
            vcpu: cores,
            cpu_percent,
            pause_percent,
            delays,
            failed_check: self.check_after.failure(self.check_measured),
            memory_bytes,
            network_bytes_per_s: network.per_s,
            burst_bytes_per_s: network.burst_per_s,
            device: disk,
            is_measured: true,
            ..base.clone()
        }
    }
}

/// Fits the brokers of `assumed` to the measurements.
///
/// # Errors
/// [`FitError`].
pub fn fit(assumed: &Setup, measured: &Measurements) -> Result<Calibration, FitError> {
    let [cpu, fsync, disk, check] = measured.throughputs;
    let [small, large, paced_check] = &measured.latencies;
    let pause_percent = assumed.brokers.pause_percent.or(Some(assumed.brokers.cpu_percent));
    let mut hardware = Hardware { pause_percent, delays: Delays::default(), ..assumed.brokers };
    let mut notes = Vec::new();

    let brokers = assumed.cluster.nodes;
    let mut written = disk.bytes_per_s * u64::from(CostProbe::Disk.replicas(brokers)) / u64::from(brokers);
    if disk.client_bound || written * 10 >= hardware.network.peak_per_s() * 9 {
        notes.push("The client or the network limited the disk probe, so the disks may be faster.");
        written = written.max(hardware.disk.bytes.per_s);
    }

    // The disk must not limit the small requests in the simulation, since it did not in the cluster.
    let mut unbounded = hardware;
    unbounded.disk.bytes = Allowance::steady(1 << 40);
    unbounded.disk.operations = Allowance::steady(1 << 30);
    let percent = solve(CPU_PERCENTS, cpu.bytes_per_s, |percent| {
        predict(assumed, Hardware { cpu_percent: percent as u32, ..unbounded }, CostProbe::Cpu)
    })?;
    if cpu.client_bound || percent == *CPU_PERCENTS.start() {
        notes.push(
            "The cpu probe reached the limit of the client or the model, so the brokers may be faster.",
        );
    }
    hardware.cpu_percent = percent as u32;

    hardware.disk.bytes = Allowance::steady(written.max(fsync.bytes_per_s).max(1_000));
    hardware = latency::shorten(assumed, hardware, small)?;
    hardware.disk.latency = Span::from_micros(solve(FSYNC_MICROS, fsync.bytes_per_s, |micros| {
        let mut tried = hardware;
        tried.disk.latency = Span::from_micros(micros);
        predict(assumed, tried, CostProbe::Fsync)
    })?);
    hardware.delays = latency::delays(assumed, hardware, small, large[0])?;
    notes.extend(doubts(&hardware, percent));

    let Latencies { p50, p99, measured, .. } = paced_check[0];
    Ok(Calibration {
        hardware,
        check_measured: CheckFigures { bytes_per_s: check.bytes_per_s, p50, p99 },
        check_before: predict_check(assumed, assumed.brokers, measured)?,
        check_after: predict_check(assumed, hardware, measured)?,
        notes,
    })
}

/// Simulates the check, whose latency was `measured` for this long in each of three rounds.
fn predict_check(assumed: &Setup, brokers: Hardware, measured: Span) -> Result<CheckFigures, FitError> {
    let probe = PacedProbe::CHECK;
    let length = measured.times(3).min(SIMULATED.time);
    let Latencies { p50, p99, .. } = latency::predict(assumed, brokers, probe, probe.rates[0], length)?;
    Ok(CheckFigures { bytes_per_s: predict(assumed, brokers, CostProbe::Check)?, p50, p99 })
}

/// Lists the signs that a fit went wrong.
fn doubts(hardware: &Hardware, probed_cpu_percent: u64) -> Vec<&'static str> {
    let signs = [
        (
            probed_cpu_percent * 100 >= CPU_PERCENTS.end() * 97,
            "The cpu probe was slower than any machine in the model; check for quotas and a distant client.",
        ),
        (
            hardware.disk.latency <= Span::from_micros(*FSYNC_MICROS.start()),
            "An fsync seems to take no time. If the disks do sync, raise --machine-config iops.",
        ),
        (
            hardware.delays.measured().next().is_none(),
            "The cluster kept up with no latency probe, so latency was not fitted.",
        ),
    ];
    signs.into_iter().filter_map(|(seen, note)| seen.then_some(note)).collect()
}

/// Finds, within 2 %, the cost at which `throughput` falls to `wanted`.
fn solve(
    costs: RangeInclusive<u64>,
    wanted: u64,
    throughput: impl Fn(u64) -> Result<u64, FitError>,
) -> Result<u64, FitError> {
    let (mut low, mut high) = costs.into_inner();
    while high - low > (low / 50).max(1) {
        let middle = (low * high).isqrt().max(low + 1);
        if throughput(middle)? >= wanted {
            low = middle;
        } else {
            high = middle;
        }
    }
    Ok(low)
}

/// Simulates a probe of one partition, on just the brokers that hold it. Returns its bytes per second.
fn predict(assumed: &Setup, brokers: Hardware, probe: CostProbe) -> Result<u64, FitError> {
    let mut setup = Setup { brokers, miniature: true, ..assumed.clone() };
    setup.clients.cpu_percent = OWN_CLIENT_PERCENT;
    setup.cluster.nodes = probe.replicas(assumed.cluster.nodes);
    let mut session = simulated::form(&setup, &[probe.load("probe", setup.cluster.nodes)], TIMING, 1)?;
    let bytes = SIMULATED.bytes * if probe == CostProbe::Check { 8 } else { 1 };
    Ok(probe::run(&mut session, Budget { bytes, ..SIMULATED }, &mut Unattended)?.bytes_per_s)
}

#[cfg(test)]
mod tests {
    use trial_scenarios::machines::{DEFAULT, MachineCatalog};
    use trial_world::DelayPoint;

    use super::*;
    use trial_bench::load::Properties;
    use trial_scenarios::write::ClusterSpec;

    fn assumed(machine: &str) -> Setup {
        let usual = MachineCatalog::built_in().machine(machine).unwrap().hardware(None);
        Setup::new(ClusterSpec::new(1, Properties::new()), usual)
    }

    /// A simulated cluster in place of a real one.
    impl ProbeTarget for Setup {
        type Error = FitError;

        fn throughput(&mut self, probe: CostProbe, _: Budget) -> Result<Measurement, FitError> {
            let bytes_per_s =
                if probe == CostProbe::Disk { 200_000_000 } else { predict(self, self.brokers, probe)? };
            Ok(Measurement { bytes_per_s, client_bound: false })
        }

        fn latency(&mut self, probe: PacedProbe, step: Span) -> Result<Vec<Latencies>, FitError> {
            probe.rates.iter().map(|rate| latency::predict(self, self.brokers, probe, *rate, step)).collect()
        }
    }

    #[test]
    #[ignore = "slow; scripts/soak runs it"]
    fn the_fit_recovers_a_machine_from_its_probes() {
        let assumed = assumed(DEFAULT);
        let mut actual = Hardware { cpu_percent: 300, pause_percent: Some(100), ..assumed.brokers };
        actual.disk.latency = Span::from_millis(4);
        actual.delays.points[0] = DelayPoint { per_s: 1, usual_us: 1_500, tail_us: 1_000 };
        let budget = Budget { time: Span::from_secs(3), bytes: 1 << 30 };
        let measured = Measurements::take(&mut Setup { brokers: actual, ..assumed.clone() }, budget).unwrap();

        let Calibration { hardware, check_measured, check_before, check_after, .. } =
            fit(&assumed, &measured).unwrap();
        assert!((285..=315).contains(&hardware.cpu_percent), "{hardware:?}");
        assert!((3_800_000..=4_200_000).contains(&hardware.disk.latency.0), "{hardware:?}");
        assert_eq!((hardware.disk.bytes.per_s, hardware.pause_percent), (200_000_000, Some(100)));
        assert!(
            hardware.delays.points.iter().all(|point| (1_400..1_600).contains(&point.usual_us)),
            "{hardware:?}"
        );
        let undelayed =
            predict(&assumed, Hardware { delays: Delays::default(), ..hardware }, CostProbe::Check).unwrap();
        assert!(check_after.bytes_per_s * 100 > undelayed * 95, "delays must not cost throughput");
        assert_eq!(check_after.failure(check_measured), None);
        assert!(check_before.failure(check_measured).unwrap().contains("and p50 was off"));
    }

    #[test]
    #[ignore = "slow; scripts/soak runs it"]
    fn low_latencies_rule_out_a_slow_processor_and_long_pauses() {
        let assumed = assumed("m6i.large");
        let slow = Hardware { cpu_percent: 1_000, pause_percent: Some(100), ..assumed.brokers };
        let [p50, p99, measured] = [400, 2_000, 300_000].map(Span::from_micros);

        let fitted =
            latency::shorten(&assumed, slow, &[Latencies { p50, p99, kept_up: true, measured }; 5]).unwrap();
        assert!((200..550).contains(&fitted.cpu_percent), "{fitted:?}");
        assert!((30..70).contains(&fitted.pause_percent.unwrap()), "{fitted:?}");
    }
}
