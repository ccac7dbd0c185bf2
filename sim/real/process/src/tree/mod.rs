//! Finds and signals the processes of a command.

pub(crate) mod procfs;
mod ps;

use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use trial_sorted::SortedMap;

pub(crate) const HAS_PROCFS: bool = cfg!(target_os = "linux");

/// A row of the system's table of processes.
#[derive(Clone, Copy)]
pub(crate) struct Status {
    pub(crate) parent: i32,
    pub(crate) group: i32,
    /// The letter that `ps` shows.
    pub(crate) state: u8,
    pub(crate) own_cpu: Duration,
    /// CPU time of the children that it has reaped.
    pub(crate) reaped_cpu: Duration,
}

/// The keeper's descendants, and the command's process group with its descendants.
pub(crate) struct Tree {
    keeper: i32,
    group: i32,
    /// All processes of the machine. With `/proc`, a row is only as fresh as its parent: see [`procfs::update`].
    table: SortedMap<i32, Status>,
    scanned_at: Option<Instant>,
}

impl Tree {
    pub(crate) fn new(keeper: i32, group: i32) -> Tree {
        Tree { keeper, group, table: SortedMap::new(), scanned_at: None }
    }

    /// Lists the processes, parents first. The keeper is not among them.
    pub(crate) fn members(&mut self) -> Vec<i32> {
        // After a long time, a process id may have been reused.
        if self.scanned_at.is_some_and(|at| at.elapsed() > Duration::from_secs(1)) {
            self.table.clear();
        }
        if HAS_PROCFS {
            procfs::update(&mut self.table);
        } else {
            self.table = ps::table();
        }

        self.scanned_at = Some(Instant::now());
        self.last_members()
    }

    /// The processes that have no children.
    pub(crate) fn leaves(&mut self) -> Vec<i32> {
        let members = self.members();
        let is_parent = |pid: i32| members.iter().any(|member| self.table[member].parent == pid);
        members.iter().copied().filter(|&pid| !is_parent(pid)).collect()
    }

    /// Signals each process once, parents first. Returns those that it reached.
    pub(crate) fn signal_each(&mut self, signal: Signal) -> Vec<i32> {
        let mut members = self.members();
        members.retain(|&pid| Pid::from_raw(pid).is_some_and(|pid| kill_process(pid, signal).is_ok()));
        members
    }

    /// Sends SIGKILL. Returns whether it reached any process.
    pub(crate) fn kill(&mut self) -> bool {
        self.signal_group(Signal::KILL);
        !self.signal_each(Signal::KILL).is_empty()
    }

    /// Sends SIGSTOP until every thread has stopped, since a process may fork before the signal reaches it.
    pub(crate) fn stop(&mut self) {
        let give_up = Instant::now() + Duration::from_secs(2);
        self.signal_group(Signal::STOP);

        let is_moving = |pid: &i32| {
            let mut threads = procfs::threads(*pid).into_iter();
            threads
                .any(|id| procfs::thread_status(*pid, id).is_some_and(|status| b"RS".contains(&status.state)))
        };
        let mut stopped = Vec::new();
        while Instant::now() < give_up {
            let reached = self.signal_each(Signal::STOP);
            if HAS_PROCFS && reached.iter().any(is_moving) {
                thread::sleep(Duration::from_micros(200));
            } else if reached == stopped {
                return;
            } else {
                stopped = reached;
            }
        }
    }

    pub(crate) fn cpu_time(&mut self) -> Duration {
        if !HAS_PROCFS {
            return self.recent_rows().iter().map(|status| status.own_cpu).sum();
        }

        let ended = procfs::status(self.keeper).map_or(Duration::ZERO, |status| status.reaped_cpu);
        let running = self.members().into_iter().filter_map(procfs::status);
        ended + running.map(|status| status.own_cpu + status.reaped_cpu).sum::<Duration>()
    }

    /// The members' rows from a recent run of `ps`, which is too slow to run on every call.
    pub(crate) fn recent_rows(&mut self) -> Vec<Status> {
        let is_recent = self.scanned_at.is_some_and(|at| at.elapsed() < Duration::from_millis(250));
        let members = if is_recent { self.last_members() } else { self.members() };
        members.iter().map(|pid| self.table[pid]).collect()
    }

    fn last_members(&self) -> Vec<i32> {
        let is_in_group = |pid: i32| self.table.get(&pid).is_some_and(|status| status.group == self.group);
        let is_root = |status: &Status| {
            status.parent == self.keeper || (status.group == self.group && !is_in_group(status.parent))
        };
        let roots = self.table.iter().filter(|&(&pid, status)| pid != self.keeper && is_root(status));
        let mut members: Vec<i32> = roots.map(|(&pid, _)| pid).collect();

        let mut next = 0;
        while let Some(&parent) = members.get(next) {
            for (pid, status) in &self.table {
                if status.parent == parent && !members.contains(pid) {
                    members.push(*pid);
                }
            }
            next += 1;
        }
        members
    }

    /// Reaches most of the tree at one instant, so that no process sees what happens to another.
    fn signal_group(&self, signal: Signal) {
        if let Some(group) = Pid::from_raw(self.group) {
            // The group may be empty by now.
            kill_process_group(group, signal).ok();
        }
    }
}
