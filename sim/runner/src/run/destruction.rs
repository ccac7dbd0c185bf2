//! Tells the checkers which logs a fault has damaged or destroyed.

use trial_faults::{DiskFault, DiskPart, Fault, ResolvedFault, parse_partition};
use trial_node::Time;
use trial_sorted::SortedSet;
use trial_world::HostId;

use super::AnyRun;

const METADATA_FOLDER: &str = "__cluster_metadata-0";

/// The files that a host had before a fault.
pub(super) struct FileList {
    host: HostId,
    paths: Vec<String>,
}

impl AnyRun {
    /// Reports the brokers whose data the fault corrupts.
    pub(super) fn report_corrupted(&mut self, fault: &ResolvedFault) {
        use DiskFault::{BitRot, LostFsync, MisdirectedWrite};
        let Fault::Disk { on, what: BitRot { .. } | MisdirectedWrite | LostFsync, .. } = fault else {
            return;
        };

        for host in on.names().iter().filter_map(|name| self.world.find(name)) {
            let row = &self.watch.hosts[host];
            if let (cluster, Some(server)) = (row.cluster, row.server()) {
                self.watch.of_mut(cluster).checkers.disk_corrupted(server.node);
            }
        }
    }

    /// Reports the files that a fault has damaged. A lost fsync does that only when the power fails.
    pub(super) fn report_damaged(&mut self, at: Time, fault: &ResolvedFault) {
        let mut damaged = Vec::new();
        match fault {
            Fault::Disk { on, part, what } if leaves_damage(what, part) => {
                damaged.extend(on.names().iter().map(|name| (name, part)));
            }
            Fault::PowerOff(off) => {
                for active in &self.active {
                    if let Fault::Disk { on, part, what: DiskFault::LostFsync } = &active.fault {
                        let both = on.names().iter().filter(|name| off.names().contains(name));
                        damaged.extend(both.map(|name| (name, part)));
                    }
                }
            }
            _ => {}
        }

        for (name, part) in damaged {
            let Some(host) = self.world.find(name) else { continue };
            let row = &self.watch.hosts[host];
            let (cluster, Some(server)) = (row.cluster, row.server()) else { continue };
            let tp = match part {
                DiskPart::Partition(tp) if tp.to_string() != METADATA_FOLDER => Some(tp),
                _ => None,
            };
            self.watch.of_mut(cluster).checkers.files_damaged(at, server.node, tp);
        }
    }

    /// Lists the files on each host that the fault is about to take files from.
    pub(super) fn files_at_risk(&mut self, fault: &ResolvedFault) -> Vec<FileList> {
        let Fault::Disk { on, what: DiskFault::FileLost { .. }, .. } = fault else { return Vec::new() };
        let hosts = Vec::from_iter(on.names().iter().filter_map(|name| self.world.find(name)));
        hosts.into_iter().map(|host| FileList { host, paths: self.paths(host) }).collect()
    }

    fn paths(&mut self, host: HostId) -> Vec<String> {
        match self.real.as_ref().zip(self.watch.hosts[host].server()) {
            Some((real, server)) => real.servers(self.watch.hosts[host].cluster).paths(server.node),
            None => self.world.core(host).disk.paths(),
        }
    }

    /// Reports the files that are gone. The disk tells, because a fault may pick its file at random.
    pub(super) fn report_destroyed(&mut self, before: Vec<FileList>) {
        for FileList { host, paths } in before {
            let left = SortedSet::from_iter(self.paths(host));
            let row = &self.watch.hosts[host];
            let (cluster, Some(server)) = (row.cluster, row.server()) else { continue };
            let checkers = &mut self.watch.of_mut(cluster).checkers;

            for path in paths.iter().filter(|path| !left.contains(*path)) {
                let mut names = path.rsplit('/');
                let (Some(file), Some(folder)) = (names.next(), names.next()) else { continue };
                let is_log = file.ends_with(".log");
                if folder == METADATA_FOLDER && (is_log || file == "quorum-state") {
                    checkers.metadata_destroyed(server.node);
                } else if let (true, Ok(tp)) = (is_log, parse_partition(folder)) {
                    checkers.log_destroyed(server.node, &tp);
                }
            }
        }
    }
}

/// Returns true if the fault leaves a broker with files that it should not trust. A replaced disk has none.
fn leaves_damage(fault: &DiskFault, part: &DiskPart) -> bool {
    match fault {
        DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite => true,
        DiskFault::FileLost { file } => file != "*" || matches!(part, DiskPart::Partition(_)),
        DiskFault::Error(_) | DiskFault::Full(_) | DiskFault::TornWrite | DiskFault::LostFsync => false,
    }
}
