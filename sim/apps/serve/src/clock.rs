//! Paces virtual time against the real clock.

use std::time::{Duration, Instant};

use trial_node::{Span, Time};

/// Virtual milliseconds per real second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeScale(pub u32);

impl Default for TimeScale {
    fn default() -> Self {
        TimeScale(1000)
    }
}

/// Largest single advance of virtual time, so that client requests are handled in between.
const STEP_MAX: Span = Span::from_millis(10);
/// Maximum lag behind real time. Any more is dropped: a slow or suspended cluster resumes where it was,
/// instead of jumping ahead and firing every timeout.
const LAG_MAX: Span = Span::from_millis(100);

/// A virtual clock that follows the real one.
#[derive(Debug)]
pub(crate) struct Clock {
    scale: TimeScale,
    /// The real instant that corresponds to `time`.
    real: Instant,
    time: Time,
}

impl Clock {
    /// Starts the clock at `time`.
    pub(crate) fn new(time: Time, scale: TimeScale) -> Clock {
        Clock { scale, real: Instant::now(), time }
    }

    /// Returns the time to advance to, given the cluster's current time and its next event.
    pub(crate) fn target(&mut self, at: Time, next: Option<Time>) -> Time {
        let elapsed = self.real.elapsed().as_nanos() * u128::from(self.scale.0) / 1000;
        let now = self.time + Span(u64::try_from(elapsed).unwrap_or(u64::MAX));
        let (target, slips) = pace(now, at, next);
        if slips {
            (self.real, self.time) = (Instant::now(), target);
        }
        target
    }

    /// Returns the real time left until virtual `time`.
    pub(crate) fn wait(&self, time: Time) -> Duration {
        let ahead = u128::from(time.since(self.time).0) * 1000 / u128::from(self.scale.0.max(1));
        let ahead = Duration::from_nanos(u64::try_from(ahead).unwrap_or(u64::MAX));
        ahead.saturating_sub(self.real.elapsed())
    }
}

/// Returns the time to advance to, and whether the clock must be set back to it. Idle time never counts as
/// lag.
fn pace(now: Time, at: Time, next: Option<Time>) -> (Time, bool) {
    let due = next.unwrap_or(now).max(at);
    let target = now.min(due + STEP_MAX).max(at);
    (target, now.since(target) > LAG_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Time {
        Time::ZERO + Span::from_millis(ms)
    }

    #[test]
    fn idle_cluster_advances_to_now() {
        assert_eq!(pace(ms(5_000), ms(1_000), None), (ms(5_000), false));
        assert_eq!(pace(ms(5_000), ms(1_000), Some(ms(4_999))), (ms(5_000), false));
        assert_eq!(pace(ms(5_000), ms(1_000), Some(ms(9_000))), (ms(5_000), false));
    }

    #[test]
    fn busy_cluster_advances_in_steps_and_drops_excess_lag() {
        assert_eq!(pace(ms(1_050), ms(1_000), Some(ms(1_000))), (ms(1_010), false));
        assert_eq!(pace(ms(1_111), ms(1_000), Some(ms(1_000))), (ms(1_010), true));
        assert_eq!(pace(ms(5_000), ms(1_000), Some(ms(2_000))), (ms(2_010), true));
    }

    #[test]
    fn time_does_not_go_back() {
        assert_eq!(pace(ms(999), ms(1_000), Some(ms(1_000))), (ms(1_000), false));
    }

    #[test]
    fn time_scale_stretches_waits() {
        let clock = Clock::new(ms(1_000), TimeScale(500));
        let wait = clock.wait(ms(2_000));
        assert!(wait <= Duration::from_secs(2) && wait > Duration::from_millis(1_500), "{wait:?}");
        assert_eq!(clock.wait(ms(500)), Duration::ZERO);
    }
}
