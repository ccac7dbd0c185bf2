//! Fits a machine's CPU and disk costs to a real cluster.
//!
//! Kafka's protocol shows neither, so each [`CostProbe`] is a load that one cost limits. [`measure`] runs it on the
//! cluster, and [`fit`] changes that cost until the simulation has the same throughput.
//!
//! The disk is measured through replication with fsync, which understates disks that are faster than the
//! replica fetchers. The fit assumes Kafka's default threads and socket buffers.

mod probe;

use std::ops::RangeInclusive;

use trial_node::Span;
use trial_scenarios::machines::MachineType;
use trial_world::{Allowance, Hardware};

use crate::session::{SessionError, Unattended};
use crate::simulated::{self, Setup, SimulatedError};

pub use probe::{Budget, CostProbe, Measurement, TIMING, measure};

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
    /// The simulated bytes per second of [`CostProbe::Check`] before the fit.
    pub check_before: u64,
    /// The same after the fit.
    pub check_after: u64,
    /// Reasons to distrust the result.
    pub notes: Vec<&'static str>,
}

impl Calibration {
    /// The fitted machine as a row of a machines file, with the provider and price of `base`.
    pub fn machine(&self, base: &MachineType, name: String, source: String) -> MachineType {
        let Hardware { cores, cpu_percent, memory_bytes, network, disk, .. } = self.hardware;
        MachineType {
            name,
            source,
            vcpu: cores,
            cpu_percent,
            memory_bytes,
            network_bytes_per_s: network.per_s,
            burst_bytes_per_s: network.burst_per_s,
            device: disk,
            is_measured: true,
            ..base.clone()
        }
    }
}

/// Fits the brokers of `assumed` to the measurements of [`CostProbe::ALL`].
///
/// # Errors
/// [`FitError`].
pub fn fit(assumed: &Setup, measured: [Measurement; 4]) -> Result<Calibration, FitError> {
    let [cpu, fsync, disk, check] = measured;
    let mut hardware = assumed.brokers;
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
    hardware.disk.latency = Span::from_micros(solve(FSYNC_MICROS, fsync.bytes_per_s, |micros| {
        let mut tried = hardware;
        tried.disk.latency = Span::from_micros(micros);
        predict(assumed, tried, CostProbe::Fsync)
    })?);

    let check_before = predict(assumed, assumed.brokers, CostProbe::Check)?;
    let check_after = predict(assumed, hardware, CostProbe::Check)?;
    notes.extend(doubts(&hardware, check_after, check.bytes_per_s));
    Ok(Calibration { hardware, check_before, check_after, notes })
}

/// Lists the signs that a fit went wrong.
fn doubts(hardware: &Hardware, predicted: u64, measured: u64) -> Vec<&'static str> {
    let signs = [
        (
            u64::from(hardware.cpu_percent) * 100 >= CPU_PERCENTS.end() * 97,
            "The cpu probe was slower than any machine in the model; check for quotas and a distant client.",
        ),
        (
            hardware.disk.latency <= Span::from_micros(*FSYNC_MICROS.start()),
            "An fsync seems to take no time. If the disks do sync, raise --machine-config iops.",
        ),
        (
            predicted.abs_diff(measured) > measured / 4,
            "The check is off by more than 25 %. Calibrate for longer on a quiet cluster, and compare nic and zone_latency with your network.",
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

    use super::*;
    use crate::load::Properties;
    use trial_scenarios::write::ClusterSpec;

    #[test]
    #[ignore = "slow; scripts/soak runs it"]
    fn the_fit_recovers_a_machine_from_its_throughputs() {
        let usual = MachineCatalog::built_in().machine(DEFAULT).unwrap().hardware(None);
        let assumed = Setup::new(ClusterSpec::new(1, Properties::new()), usual);
        let mut actual = Hardware { cpu_percent: 300, ..usual };
        actual.disk.latency = Span::from_millis(4);
        let measured = CostProbe::ALL.map(|probe| Measurement {
            bytes_per_s: if probe == CostProbe::Disk {
                200_000_000
            } else {
                predict(&assumed, actual, probe).unwrap()
            },
            client_bound: false,
        });
        let Calibration { hardware, check_before, check_after, .. } = fit(&assumed, measured).unwrap();
        assert!((285..=315).contains(&hardware.cpu_percent), "{hardware:?}");
        assert!((3_800_000..=4_200_000).contains(&hardware.disk.latency.0), "{hardware:?}");
        assert_eq!(hardware.disk.bytes.per_s, 200_000_000);
        let check = measured[3].bytes_per_s;
        assert!(check_after.abs_diff(check) < check / 10 && check_before > check * 3 / 2);
        assert!(doubts(&hardware, check_after, check).is_empty());
        assert!(doubts(&hardware, check_before, check)[0].starts_with("The check is off"));
    }
}
