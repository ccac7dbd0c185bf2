//! Ends the wait for a turn that would never finish.
//!
//! A busy machine must not look like a hang. So it counts CPU time, and looks at a sleeping thread, but never real time.

use std::fs;
use std::time::Duration;

use super::TurnError;
use crate::tree::procfs;

pub(super) const LOOK_EVERY: Duration = Duration::from_millis(50);
/// A thread that waits for a device gets this many times as long.
const DEVICE_FACTOR: u32 = 30;

/// The limits of one turn.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// The time for which one thread may sleep in the kernel.
    pub blocked: Duration,
    /// The CPU time that the process may use.
    pub spinning: Duration,
}

impl Default for Patience {
    /// Most of a broker's start is one turn, of some seconds.
    fn default() -> Patience {
        Patience { blocked: Duration::from_secs(10), spinning: Duration::from_secs(60) }
    }
}

pub(super) struct Watchdog {
    patience: Patience,
    first_cpu: Option<Duration>,
    thread: i32,
    slept: Duration,
}

impl Watchdog {
    pub fn new(patience: Patience) -> Watchdog {
        Watchdog { patience, first_cpu: None, thread: 0, slept: Duration::ZERO }
    }

    pub fn look(&mut self, thread: i32) -> Result<(), TurnError> {
        if std::mem::replace(&mut self.thread, thread) != thread {
            self.slept = Duration::ZERO;
        }

        // Under a thread's id, Linux has the state of the thread and the CPU time of its process.
        let status = procfs::status(thread);
        self.slept += match status.as_ref().map(|it| it.state) {
            Some(b'R') => Duration::ZERO,
            Some(b'D') => LOOK_EVERY / DEVICE_FACTOR,
            _ => LOOK_EVERY,
        };
        if self.slept > self.patience.blocked {
            return Err(TurnError::Blocked { thread: self.name() });
        }

        let used = status.map(|it| it.own_cpu.saturating_sub(*self.first_cpu.get_or_insert(it.own_cpu)));
        if used > Some(self.patience.spinning) {
            return Err(TurnError::Spins { thread: self.name() });
        }
        Ok(())
    }

    /// Linux keeps 15 bytes of a name.
    fn name(&self) -> String {
        match fs::read(format!("/proc/{}/comm", self.thread)) {
            Ok(name) => String::from_utf8_lossy(&name).trim_end().to_owned(),
            Err(_) => self.thread.to_string(),
        }
    }
}
