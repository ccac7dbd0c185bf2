//! A simulated machine: a host plus its input queue, network card and disk timing.

use std::collections::VecDeque;

use trial_disk::DiskUsage;
use trial_node::{CloseReason, ConnId, Effect, Rng, Signal, Span, Time};

use crate::aim::Tap;
use crate::config::{CpuProfile, DiskProfile, MachineProfile};
use crate::host::HostCore;
use crate::model::Threads;
use crate::net::{ConnTable, Nic};
use crate::world::HostState;

/// Time to transfer `bytes`, rounded up. Zero if the rate is unlimited.
pub(crate) fn transfer_time(bytes: u64, bytes_per_s: u64) -> Span {
    if bytes_per_s == 0 {
        return Span::ZERO;
    }
    match bytes.checked_mul(1_000_000_000) {
        Some(scaled) => Span(scaled.div_ceil(bytes_per_s)),
        None => Span((u128::from(bytes) * 1_000_000_000).div_ceil(u128::from(bytes_per_s)) as u64),
    }
}

/// A machine's cumulative resource usage. Only covers resources that its profile models.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// CPU busy time.
    pub cpu: Span,
    /// Disk busy time.
    pub disk: Span,
    /// Bytes received, if inbound bandwidth is limited.
    pub bytes_in: u64,
    /// Bytes sent, if outbound bandwidth is limited.
    pub bytes_out: u64,
    /// Bytes sent to other zones.
    pub cross_zone_bytes: u64,
}

/// An input queued for a node. The epoch detects a connection slot that has since been reused.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pending {
    Message { place: u32, serial: u64, bytes: u32, pipe: u32, epoch: u32, arrived: Time },
    Connected { conn: u32, epoch: u32 },
    Accepted { conn: u32, epoch: u32 },
    Closed { conn: u32, epoch: u32, end: u8, reason: CloseReason },
    Signal(Signal),
    Tapped(ConnId),
}

/// The state of a node's thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Busy {
    /// Idle, waiting for input.
    No,
    /// Running a step. Its effects are deferred until its CPU and disk time has elapsed.
    Paying,
    /// Blocked on a stalled fsync. Holds the time the step needs once the stall ends.
    Stalled(Span),
    /// The step finished during a pause. Its effects are applied on resume.
    Paid,
    /// A trigger has fired. The remaining effects wait until its fault has been injected.
    Held,
}

/// All state of a host except its node.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    pub(crate) core: HostCore,
    pub(crate) profile: MachineProfile,
    /// True if the profile has CPU costs.
    pub(crate) has_cpu_costs: bool,
    /// True if the host is driven externally.
    pub(crate) outside: bool,

    device_free_at: Time,
    /// The number of steps and write-backs that a slow disk has made longer.
    pub(crate) slowed: u64,
    /// The number of steps that have met a stalled fsync.
    pub(crate) stalls: u64,
    /// True if a write-back is scheduled.
    pub(crate) writes_back: bool,
    pub(crate) disk_epoch: u32,

    /// Set if the profile has a queueing model.
    pub(crate) threads: Option<Threads>,
    pub(crate) work: Work,
    pub(crate) nic: Nic,
    pub(crate) conns: ConnTable,
    /// Set if faults can be aimed at this host's requests.
    pub(crate) tap: Option<Box<Tap>>,

    pub(crate) inbox: VecDeque<Pending>,
    /// Time of the scheduled timer event.
    pub(crate) timer_at: Option<Time>,
    pub(crate) timer_epoch: u32,
    /// The timer fired, so check the node's timeout before its next input.
    pub(crate) timer_fired: bool,
    pub(crate) busy: Busy,
    pub(crate) step_epoch: u32,
    /// Deferred effects of the running step, and their message sizes.
    pub(crate) deferred: Vec<Effect>,
    pub(crate) deferred_sizes: Vec<u32>,

    pub(crate) net_rng: Rng,
}

impl Machine {
    pub(crate) fn new(
        seed: u64,
        name: String,
        ports: Vec<u16>,
        profile: MachineProfile,
        wall_ms: i64,
    ) -> Machine {
        let net_rng = Rng::named(seed, &format!("host/{name}/net"));
        let nic = Nic::new(&profile);
        let threads =
            profile.model.map(|model| Threads::new(model, Rng::named(seed, &format!("host/{name}/cpu"))));

        Machine {
            core: HostCore::new(seed, name, ports, wall_ms),
            profile,
            has_cpu_costs: profile.cpu != CpuProfile::default(),
            outside: false,
            device_free_at: Time::ZERO,
            slowed: 0,
            stalls: 0,
            writes_back: false,
            disk_epoch: 0,
            threads,
            work: Work::default(),
            nic,
            conns: ConnTable::default(),
            tap: None,
            inbox: VecDeque::new(),
            timer_at: None,
            timer_epoch: 0,
            timer_fired: false,
            busy: Busy::No,
            step_epoch: 0,
            deferred: Vec::new(),
            deferred_sizes: Vec::new(),
            net_rng,
        }
    }

    pub(crate) fn is_off(&self) -> bool {
        self.core.state == HostState::Off
    }

    /// Returns true if the node can handle an input now.
    #[inline]
    pub(crate) fn is_ready(&self) -> bool {
        self.core.state == HostState::Running && self.busy == Busy::No
    }

    /// Returns true if disk operations can take time.
    #[inline]
    pub(crate) fn is_metered(&self) -> bool {
        self.disk() != DiskProfile::default() || self.core.holds.stalled > 0 || self.threads.is_some()
    }

    #[inline]
    fn disk(&self) -> DiskProfile {
        let is_free = self.profile.disk.is_free_when_healthy && self.core.holds.slow.is_empty();
        if is_free { DiskProfile::default() } else { self.profile.disk }
    }

    pub(crate) fn slowness(&self) -> u64 {
        self.core.holds.slow.iter().fold(1, |all, one| all.saturating_mul(u64::from(*one)))
    }

    /// Returns the duration of a step's disk operations starting at `now`, and reserves the device for its
    /// share.
    pub(crate) fn disk_cost(&mut self, now: Time, usage: &DiskUsage) -> Span {
        let disk = self.disk();
        let slowness = self.slowness();
        let copied = disk.operation.times(u64::from(usage.operations))
            + transfer_time(usage.bytes_written, disk.write_bytes_per_s)
            + transfer_time(usage.bytes_read, disk.read_bytes_per_s);
        let copied = copied.times(slowness);
        if usage.syncs == 0 {
            self.work.disk += copied;
            return copied;
        }
        let synced = disk.sync_latency.times(u64::from(usage.syncs))
            + transfer_time(usage.bytes_synced, disk.device_bytes_per_s);
        let begin = (now + copied).max(self.device_free_at);
        self.device_free_at = begin + synced.times(slowness);
        self.work.disk += copied + synced.times(slowness);
        self.device_free_at.since(now)
    }

    /// Writes back dirty pages and keeps the device busy for the duration.
    pub(crate) fn write_back(&mut self, now: Time) {
        let bytes = self.core.disk.write_back();
        let span = transfer_time(bytes, self.disk().device_bytes_per_s).times(self.slowness());
        self.slowed += u64::from(span > Span::ZERO && self.slowness() > 1);
        self.device_free_at = self.device_free_at.max(now) + span;
    }

    /// Handles a timer event. Returns false if it is stale.
    pub(crate) fn on_timer(&mut self, epoch: u32) -> bool {
        if self.timer_epoch != epoch {
            return false;
        }
        self.timer_at = None;
        self.timer_fired = true;
        true
    }

    /// Cancels the timer and the unfinished step of a process that has ended.
    pub(crate) fn forget_process(&mut self) {
        self.deferred.clear();
        self.deferred_sizes.clear();
        self.busy = Busy::No;
        self.step_epoch += 1;
        self.timer_at = None;
        self.timer_epoch += 1;
        self.timer_fired = false;
        if let Some(tap) = &mut self.tap {
            tap.forget_process();
        }
    }

    /// Discards the device's backlog after a power loss.
    pub(crate) fn clear_device_backlog(&mut self) {
        self.device_free_at = Time::ZERO;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfer_takes_at_least_a_nanosecond_and_survives_large_sizes() {
        assert_eq!(transfer_time(1, 125_000_000), Span(8));
        assert_eq!(transfer_time(1, u64::MAX), Span(1));
        assert_eq!(transfer_time(1 << 40, 1 << 30), Span::from_secs(1024));
        assert_eq!(transfer_time(1 << 40, 0), Span::ZERO);
    }

    #[test]
    fn fsyncs_wait_for_the_device_and_slow_disks_take_longer() {
        let disk = DiskProfile {
            sync_latency: Span::from_millis(1),
            device_bytes_per_s: 1_000_000,
            write_bytes_per_s: 1_000_000_000,
            ..DiskProfile::default()
        };
        let profile = MachineProfile { disk, ..MachineProfile::default() };
        let mut machine = Machine::new(1, "a".to_owned(), vec![], profile, 0);
        let written = DiskUsage { bytes_written: 1_000, operations: 1, ..DiskUsage::default() };
        assert_eq!(machine.disk_cost(Time(0), &written), Span::from_micros(1));
        let synced = DiskUsage { syncs: 1, bytes_synced: 1_000, ..DiskUsage::default() };
        assert_eq!(machine.disk_cost(Time(0), &synced), Span::from_millis(2));
        // The second waits for the first.
        assert_eq!(machine.disk_cost(Time(500_000), &synced), Span(3_500_000));
        machine.core.holds.slow.push(3);
        assert_eq!(machine.disk_cost(Time(4_000_000), &synced), Span::from_millis(6));
    }
}
