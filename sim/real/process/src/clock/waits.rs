//! The table in which a command's threads announce their timed waits.

use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use rustix::time::{ClockId, clock_gettime};

use super::file::SharedFile;

/// The layout of `Slot` in `preload/clock.c`: `wake_by`, `deadline` and `thread`.
const SLOT_BYTES: usize = 24;
const SLOT_COUNT: usize = 256;
/// The place of `has_real_wait` in `Table`. `is_ptrace_denied` follows it.
const FLAG_OFFSET: usize = SLOT_COUNT * SLOT_BYTES;

/// A timer may fire this much before or after the end of a slice.
const TIMER_SLACK_NANOS: i64 = 500_000;
/// A thread that is this late for the end of its slice is starved, and may have missed more than the clock.
const STARVED_NANOS: i64 = 10_000_000;

pub(crate) struct Waits {
    table: SharedFile,
    skipped_nanos: Arc<AtomicI64>,
    buffer: Vec<u8>,
}

/// The point that a thread has reached in a timed wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It sleeps, unless an event has woken it.
    InSlice,
    /// It wakes only to look at the clock.
    BetweenSlices,
    /// Its deadline has passed, and it will notice at the end of its slice.
    Due,
    /// It should have woken. It waits for a CPU, or else it is dead or blocked on something else.
    Late,
}

impl Waits {
    pub(super) fn create(folder: &Path, skipped_nanos: Arc<AtomicI64>) -> io::Result<Waits> {
        let buffer = vec![0; FLAG_OFFSET + size_of::<i64>()];
        Ok(Waits { table: SharedFile::create(folder, "waits", &buffer)?, skipped_nanos, buffer })
    }

    pub(super) fn path(&self) -> &Path {
        self.table.path()
    }

    /// Returns true once `preload/audit.c` has found a wait that skips do not shorten.
    pub(crate) fn has_real_wait(&self) -> bool {
        self.is_set(FLAG_OFFSET)
    }

    /// Returns true once `preload/go/start.c` has failed to trace a program.
    pub(super) fn is_ptrace_denied(&self) -> bool {
        self.is_set(FLAG_OFFSET + 1)
    }

    fn is_set(&self, offset: usize) -> bool {
        let mut flag = [0];
        self.table.file().read_exact_at(&mut flag, offset as u64).is_ok() && flag != [0]
    }

    /// Lists the waiting threads by id. A slot that changes meanwhile may be misread for this one call.
    pub(crate) fn read(&mut self) -> impl Iterator<Item = (i32, Phase)> {
        let length = self.table.file().read_at(&mut self.buffer, 0).unwrap_or(0);
        let now = clock_gettime(ClockId::Monotonic);
        let now = now.tv_sec * 1_000_000_000 + now.tv_nsec;
        let shifted_now = now + self.skipped_nanos.load(Ordering::Relaxed);

        // Threads take the first free slot, so the rest of the table was never used.
        let (slots, _) = self.buffer[..length].as_chunks::<SLOT_BYTES>();
        let used = slots.iter().take_while(|slot| **slot != [0; SLOT_BYTES]);
        used.filter_map(move |slot| {
            let (words, _) = slot.as_chunks();
            let [wake_by, deadline, thread] = [words[0], words[1], words[2]].map(i64::from_ne_bytes);
            (wake_by != 0)
                .then(|| (thread as i32, phase(now.saturating_sub(wake_by), deadline <= shifted_now)))
        })
    }
}

fn phase(late_nanos: i64, is_due: bool) -> Phase {
    match is_due {
        true if late_nanos <= TIMER_SLACK_NANOS => Phase::Due,
        true => Phase::Late,
        false if late_nanos < -TIMER_SLACK_NANOS => Phase::InSlice,
        false if late_nanos < STARVED_NANOS => Phase::BetweenSlices,
        false => Phase::Late,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skip_past_the_deadline_makes_a_wait_due() {
        let folder = tempfile::tempdir().unwrap();
        let skipped_nanos = Arc::<AtomicI64>::default();
        let mut waits = Waits::create(folder.path(), Arc::clone(&skipped_nanos)).unwrap();

        let far = 1 << 60;
        let slots: [[i64; 3]; 3] = [[0, 1, 7], [far, far, 8], [1, far, 9]];
        let bytes: Vec<u8> = slots.as_flattened().iter().flat_map(|word| word.to_ne_bytes()).collect();
        waits.table.file().write_all_at(&bytes, 0).unwrap();
        assert_eq!(waits.read().collect::<Vec<_>>(), [(8, Phase::InSlice), (9, Phase::Late)]);

        skipped_nanos.store(far, Ordering::Relaxed);
        assert_eq!(waits.read().collect::<Vec<_>>(), [(8, Phase::Due), (9, Phase::Late)]);
    }
}
