//! The metrics that Kubernetes has about a node's container and volumes.

use trial_broker::Broker;
use trial_disk::{DiskFault, DiskPart};
use trial_faults::{Fault, ResolvedFault};
use trial_node::view::BrokerView;
use trial_node::{Span, Time};
use trial_world::HostState;

use super::store::Label::Text;
use super::{Metric, Samples};

/// The size of a volume that nothing limits.
const CAPACITY_BYTES: u64 = 100 << 30;

/// The volume under one log directory.
#[derive(Clone, Debug)]
pub(super) struct Volume {
    /// The directory's name; empty if it is the whole disk.
    pub directory: String,
    /// `machine.disk_size`.
    pub size: Option<u64>,
    /// The size of its logs when the broker last had them open.
    pub used_bytes: u64,
    /// True if a write has found no room since then.
    pub is_full: bool,
}

impl Volume {
    /// Notes that the log directory at `path` has no room left.
    pub fn ran_full(&mut self, path: &str) {
        self.is_full |= self.is_at(path);
    }

    fn is_at(&self, path: &str) -> bool {
        path.trim_start_matches('/') == self.directory
    }

    pub fn measure(&mut self, broker: &Broker) {
        if !broker.offline_log_dirs().iter().any(|path| self.is_at(path)) {
            self.is_full = false;
            let holds =
                |folder: &str| folder.rsplit_once('/').map_or("", |(parent, _)| parent) == self.directory;
            self.used_bytes = broker.logs().filter(|log| holds(log.folder())).map(|log| log.size()).sum();
        }
    }
}

/// A node's pod at the time of a scrape.
pub(super) struct Pod<'a> {
    pub name: String,
    pub state: HostState,
    pub is_ready: bool,
    pub starts: u32,
    pub cpu: Span,
    pub volumes: &'a [Volume],
    /// The active faults on the pod's host.
    pub faults: &'a [&'a ResolvedFault],
}

impl Pod<'_> {
    pub fn scrape(&self, now: Time, out: &mut Samples) {
        let pod = ("pod", Text(&self.name));
        let container = ("container", Text("kafka"));
        let is_running = matches!(self.state, HostState::Running | HostState::Paused);
        out.put(
            &[pod, container],
            &[
                (Metric::ContainerRestarts, self.starts.saturating_sub(1).into()),
                (Metric::ContainerRunning, is_running.into()),
                (Metric::ContainerReady, self.is_ready.into()),
            ],
        );

        if is_running {
            // Each start makes a new container, and with it new series.
            let id = format!("/kubepods/{}/{}", self.name, self.starts);
            let values = [
                (Metric::ContainerSeen, now.0 as f64 / 1e9),
                (Metric::ContainerCpu, self.cpu.0 as f64 / 1e9),
            ];
            out.put(&[pod, container, ("id", Text(&id))], &values);
        }

        if self.state == HostState::Off {
            return;
        }
        for (number, volume) in self.volumes.iter().enumerate() {
            let (used, capacity) = self.space(volume);
            out.put(
                &[("persistentvolumeclaim", Text(&format!("data-{number}-{}", self.name)))],
                &[
                    (Metric::VolumeCapacity, capacity as f64),
                    (Metric::VolumeUsed, used.min(capacity) as f64),
                    (Metric::VolumeAvailable, capacity.saturating_sub(used) as f64),
                ],
            );
        }
    }

    /// Returns a volume's used bytes and capacity.
    fn space(&self, volume: &Volume) -> (u64, u64) {
        let limited = self.faults.iter().find_map(|fault| {
            let Fault::Disk { part, what: DiskFault::Full(capacity), .. } = fault else { return None };
            let used = match part {
                DiskPart::Everything => self.volumes.iter().map(|volume| volume.used_bytes).sum(),
                DiskPart::LogDir(name) if *name == volume.directory => volume.used_bytes,
                _ => return None,
            };
            let size = capacity.unwrap_or(CAPACITY_BYTES);
            Some((if volume.is_full || capacity.is_none() { size } else { used }, size))
        });
        let own = volume.size.map(|size| (if volume.is_full { size } else { volume.used_bytes }, size));
        limited.or(own).unwrap_or((volume.used_bytes, CAPACITY_BYTES))
    }
}
