//! Stops a load before it fills the brokers' disks. No estimate can tell in advance how much many machines will write.

use trial_bench::load::Load;
use trial_bench::session::{BenchStage, Phase, ProgressListener};
use trial_reports::BenchInterval;

/// The load stops when one part in this many of the first room is left.
const LEFT_PART: u64 = 5;
/// The brokers are asked again whenever one part in this many of it has been written.
const ASKED_PART: u64 = 20;

/// Passes progress on, and interrupts the benchmark when the disks run low. It waits for the brokers' answers, so
/// it must not share a thread with clients.
pub struct DiskGuard<'a> {
    progress: &'a mut dyn ProgressListener,
    loads: &'a [Load],
    ask_room: &'a mut dyn FnMut() -> Option<u64>,
    first_room: Option<u64>,
    room: u64,
    /// The bytes that all replicas have got since `room` was set.
    written: u64,
}

impl<'a> DiskGuard<'a> {
    /// `ask_room` returns the bytes that the loads can still write, if the brokers tell.
    pub fn new(
        progress: &'a mut dyn ProgressListener,
        loads: &'a [Load],
        ask_room: &'a mut dyn FnMut() -> Option<u64>,
    ) -> DiskGuard<'a> {
        let first_room = ask_room();
        DiskGuard { progress, loads, ask_room, first_room, room: first_room.unwrap_or(0), written: 0 }
    }

    /// Returns true if it has stopped the load.
    pub fn is_full(&self) -> bool {
        self.first_room.is_some_and(|first| self.room <= first / LEFT_PART)
    }
}

impl ProgressListener for DiskGuard<'_> {
    fn interval(&mut self, stage: &BenchStage, phase: Phase, latest: &[BenchInterval]) {
        self.progress.interval(stage, phase, latest);
        for (load, interval) in self.loads.iter().zip(latest) {
            self.written += interval.batch_bytes
                * u64::from(load.topics.first().map_or(1, |topic| topic.replication_factor));
        }

        if self.first_room.is_some_and(|first| self.written >= first / ASKED_PART) {
            // Retention may have freed space, but an overloaded broker may not say so.
            self.room = (self.ask_room)().unwrap_or(self.room.saturating_sub(self.written));
            self.written = 0;
        }
    }

    fn status(&self, what: &str) {
        self.progress.status(what);
    }

    fn is_interrupted(&self) -> bool {
        self.is_full() || self.progress.is_interrupted()
    }

    fn cpu_ns(&self) -> Option<u64> {
        self.progress.cpu_ns()
    }
}

#[cfg(test)]
mod tests {
    use trial_bench::plan::{BenchPlan, BenchRequest};
    use trial_bench::session::Unattended;

    use super::*;

    /// Writes 25 bytes to two replicas in each interval. Returns the interval after which the guard stops that.
    fn stops_after(mut answers: impl Iterator<Item = u64>) -> Option<u32> {
        let loads = BenchPlan::of_flags(&BenchRequest {
            brokers: 2,
            size: trial_bench::amounts::sizes("10").ok(),
            ..BenchRequest::default()
        })
        .unwrap()
        .loads;
        let (mut progress, mut ask) = (Unattended, || answers.next());
        let mut guard = DiskGuard::new(&mut progress, &loads, &mut ask);
        (1..100).find(|_| {
            guard.interval(
                &BenchStage::default(),
                Phase::WarmUp,
                &[BenchInterval { batch_bytes: 25, ..BenchInterval::default() }],
            );
            guard.is_interrupted()
        })
    }

    #[test]
    fn the_brokers_word_counts_and_else_the_bytes_written() {
        assert_eq!(stops_after([1_000, 500, 150].into_iter()), Some(2));
        assert_eq!(stops_after([1_000].into_iter()), Some(16));
        assert_eq!(stops_after(std::iter::repeat(1_000)), None);
    }
}
