//! Notices when this process does not run, so that the brokers are not blamed for the records that are then late.
//!
//! A busy load generator is not paused. So a thread of its own does nothing but look at the clock, and finds the gaps.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the clock is real")]

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use trial_reports::Pauses;

const LOOK_EVERY: Duration = Duration::from_millis(10);
/// A shorter gap is the usual wait for a core.
const GAP_MIN: Duration = Duration::from_millis(50);

/// The time of the last look at the clock, and the pauses that nobody has taken yet.
pub(super) struct PauseWatch(Mutex<(Instant, Option<Pauses>)>);

impl PauseWatch {
    pub fn new() -> PauseWatch {
        PauseWatch(Mutex::new((Instant::now(), None)))
    }

    /// Keeps looking at the clock.
    pub fn watch_until(&self, is_over: &AtomicBool) {
        while !is_over.load(Ordering::Relaxed) {
            std::thread::sleep(LOOK_EVERY);
            drop(self.look());
        }
    }

    /// Returns the pauses since the last call. It looks too, since it may be the first thread to wake from one.
    pub fn take(&self) -> Option<Pauses> {
        self.look().1.take()
    }

    fn look(&self) -> MutexGuard<'_, (Instant, Option<Pauses>)> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let gap = now - std::mem::replace(&mut state.0, now);

        if gap >= GAP_MIN {
            let ns = gap.as_nanos() as u64;
            state.1 = Some(state.1.unwrap_or_default().and(Pauses { longest_ns: ns, total_ns: ns }));
        }
        state
    }
}
