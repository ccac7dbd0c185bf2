//! CPU, disk and network capacity of common cloud instance types, for simulated clusters.
//!
//! Capacities are the providers' published figures (2026). The CPU cost per message comes from published
//! benchmarks of Apache Kafka 4.1 and 4.3 and is the same for every machine. No profile has been calibrated
//! against a real cluster yet.

use trial_node::{Span, nearest};
use trial_world::{CpuProfile, DiskProfile, MachineProfile};

/// A cloud instance type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MachineKind {
    /// The provider's name for the type.
    pub name: &'static str,
    /// Number of vCPUs.
    pub cpus: u64,
    /// Baseline (non-burst) network bandwidth, in Mbit/s.
    pub network_mbit_s: u64,
    /// Disk write throughput, in MB/s.
    pub disk_mb_s: u64,
    /// True for local disks, false for network volumes.
    pub local_disks: bool,
}

/// The default machine for simulated benchmarks.
pub const DEFAULT: &str = "m6i.2xlarge";

const fn machine(
    name: &'static str,
    cpus: u64,
    network_mbit_s: u64,
    disk_mb_s: u64,
    local_disks: bool,
) -> MachineKind {
    MachineKind { name, cpus, network_mbit_s, disk_mb_s, local_disks }
}

/// All known machines.
pub const MACHINES: &[MachineKind] = &[
    machine("m5.large", 2, 750, 81, false),
    machine("m5.xlarge", 4, 1_250, 143, false),
    machine("m5.2xlarge", 8, 2_500, 287, false),
    machine("m5.4xlarge", 16, 5_000, 593, false),
    machine("m6i.large", 2, 780, 81, false),
    machine("m6i.xlarge", 4, 1_560, 156, false),
    machine("m6i.2xlarge", 8, 3_130, 312, false),
    machine("m6i.4xlarge", 16, 6_250, 625, false),
    machine("m6i.8xlarge", 32, 12_500, 1_250, false),
    machine("m7g.large", 2, 940, 78, false),
    machine("m7g.xlarge", 4, 1_880, 156, false),
    machine("m7g.2xlarge", 8, 3_750, 312, false),
    machine("m7g.4xlarge", 16, 7_500, 625, false),
    machine("i3en.xlarge", 4, 4_200, 330, true),
    machine("i3en.2xlarge", 8, 8_400, 660, true),
    machine("i3en.6xlarge", 24, 25_000, 2_000, true),
    machine("i4i.xlarge", 4, 1_900, 400, true),
    machine("i4i.2xlarge", 8, 4_700, 800, true),
    machine("i4i.4xlarge", 16, 9_400, 1_600, true),
    machine("n2-standard-8", 8, 16_000, 838, false),
    machine("c3-standard-8", 8, 23_000, 838, false),
    machine("D8s_v5", 8, 12_500, 290, false),
];

/// CPU time to send or receive one request or response.
const PER_MESSAGE: Span = Span::from_micros(17);
/// Additional CPU time per KiB of message.
const NS_PER_KIB: u64 = 2_000;

/// Rate at which a CPU copies data into the page cache.
const PAGE_CACHE_BYTES_PER_S: u64 = 3_000_000_000;
/// Limit on how far writers may run ahead of the disk. Real machines allow more, but that would hide the disk
/// bottleneck in a run of a few seconds.
const AHEAD_MAX: Span = Span::from_millis(300);

impl MachineKind {
    /// Looks up a machine by name, ignoring case.
    ///
    /// # Errors
    /// The name is unknown. The message suggests a close match or lists the known machines.
    pub fn named(name: &str) -> Result<&'static MachineKind, String> {
        let found = MACHINES.iter().find(|machine| machine.name.eq_ignore_ascii_case(name.trim()));
        found.ok_or_else(|| {
            let names = || MACHINES.iter().map(|machine| machine.name);
            match nearest(name, names()) {
                Some(near) => format!("unknown machine {name:?}; did you mean {near:?}?"),
                None => format!(
                    "unknown machine {name:?}; choose one of {}",
                    names().collect::<Vec<_>>().join(", ")
                ),
            }
        })
    }

    /// Returns the machine's cost model. A simulated node is single-threaded, so extra CPUs make it faster
    /// rather than parallel.
    ///
    /// Set `flushes` if the cluster flushes records before acknowledging them. Otherwise syncs run in the
    /// background, as in Kafka, and cost nothing.
    pub fn profile(&self, flushes: bool) -> MachineProfile {
        let network = self.network_mbit_s * 1_000_000 / 8;
        let disk = self.disk_mb_s * 1_000_000;
        MachineProfile {
            nic_in_bytes_per_s: network,
            nic_out_bytes_per_s: network,
            disk: DiskProfile {
                write_bytes_per_s: PAGE_CACHE_BYTES_PER_S,
                device_bytes_per_s: disk,
                ahead_max: if flushes { Span::ZERO } else { AHEAD_MAX },
                sync_latency: match (flushes, self.local_disks) {
                    (false, _) => Span::ZERO,
                    (true, true) => Span::from_micros(100),
                    (true, false) => Span::from_millis(1),
                },
                ..DiskProfile::default()
            },
            cpu: CpuProfile {
                per_message_in: Span(PER_MESSAGE.0 / self.cpus),
                per_message_out: Span(PER_MESSAGE.0 / self.cpus),
                ns_per_kib: NS_PER_KIB / self.cpus,
                ..CpuProfile::default()
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookup_ignores_case_and_suggests_names() {
        assert_eq!(MachineKind::named("M6I.2xlarge").expect("it is there").name, DEFAULT);
        let unknown = MachineKind::named("m6i.2xlrge").expect_err("unknown machine");
        assert_eq!(unknown, "unknown machine \"m6i.2xlrge\"; did you mean \"m6i.2xlarge\"?");
        assert!(MachineKind::named("toaster").expect_err("unknown machine").contains("i3en.2xlarge"));
    }
}
