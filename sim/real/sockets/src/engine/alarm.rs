//! A sub-millisecond timer. Tokio's timers round up to the next millisecond, which would inflate every
//! latency measured from a record's intended send time.

use std::io;
use std::time::Duration;

use trial_node::Time;

/// A timer backed by `timerfd`.
#[cfg(target_os = "linux")]
pub(super) struct Alarm {
    timer: tokio::io::unix::AsyncFd<std::os::fd::OwnedFd>,
    /// The deadline currently armed.
    set: Option<Time>,
}

#[cfg(target_os = "linux")]
impl Alarm {
    /// Must be called inside a Tokio runtime.
    #[allow(deprecated, reason = "only unsound if the file descriptor can change, and an OwnedFd cannot")]
    pub fn new() -> io::Result<Alarm> {
        use rustix::time::{TimerfdClockId, TimerfdFlags, timerfd_create};
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        Ok(Alarm { timer: tokio::io::unix::AsyncFd::new(timer)?, set: None })
    }

    /// Sleeps until `at`, which is `wait` from now.
    pub async fn ring(&mut self, at: Time, wait: Duration) -> io::Result<()> {
        use rustix::time::{Itimerspec, TimerfdTimerFlags, Timespec, timerfd_settime};
        if self.set != Some(at) {
            let zero = Timespec { tv_sec: 0, tv_nsec: 0 };
            // Waking early from a very distant deadline is harmless.
            let tv_sec = i64::try_from(wait.as_secs()).unwrap_or(i64::MAX).min(1 << 30);
            let it_value = Timespec { tv_sec, tv_nsec: wait.subsec_nanos().into() };
            timerfd_settime(
                &self.timer,
                TimerfdTimerFlags::empty(),
                &Itimerspec { it_interval: zero, it_value },
            )?;
            self.set = Some(at);
        }
        let mut rung = self.timer.readable().await?;
        // Re-arming resets the expiration count, so there is no need to read it.
        rung.clear_ready();
        self.set = None;
        Ok(())
    }
}

/// A portable fallback that fires up to a millisecond late.
#[cfg(not(target_os = "linux"))]
pub(super) struct Alarm;

#[cfg(not(target_os = "linux"))]
impl Alarm {
    /// Must be called inside a Tokio runtime.
    pub fn new() -> io::Result<Alarm> {
        Ok(Alarm)
    }

    /// Sleeps until `at`, which is `wait` from now.
    pub async fn ring(&mut self, _at: Time, wait: Duration) -> io::Result<()> {
        tokio::time::sleep(wait).await;
        Ok(())
    }
}
