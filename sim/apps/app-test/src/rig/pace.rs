//! Keeps the time of a try: real time, plus what can be skipped without being unfair to the application.

use std::time::{Duration, Instant};

use trial_node::{Span, Time};
use trial_process::SharedClock;

/// The shortest real time between two skips, in which the application's threads notice the last one.
pub(super) const TICK: Duration = Duration::from_millis(1);
/// The first skip after the application has worked. Each further one is [`GROWTH`] times as long, so that an
/// exchange of requests is not stretched.
const SKIP_MIN: Span = Span::from_millis(1);
const GROWTH: u64 = 3;
/// One skip while no process runs.
const SKIP_UNWATCHED: Span = Span::from_millis(500);
/// A process that is busy for this long without working is taken to poll in a loop.
const SPIN_AFTER: Duration = Duration::from_secs(2);
/// The share of a process's CPU time that counts as waiting, and the speed of a spinning one's clock.
const SPIN_RATIO: u32 = 10;

/// See [`Skipping::Slow`].
pub(super) const SLOW_SPEED: u32 = 10;

/// The skips that suit the running instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Skipping {
    /// One would not follow a skip, or has just begun to start.
    None,
    /// One may be waiting for a database or another service. It looks idle then, and at full speed each call would use up
    /// its timeouts.
    Slow,
    Full,
}

/// The state of all instances together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    /// All are dead or frozen.
    Absent,
    /// Some run, and all of those wait.
    Idle,
    /// One computes or waits for a core. They have used this much CPU since the last look.
    Busy(Duration),
}

/// A moment in both kinds of time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Mark {
    pub at: Time,
    /// The real time in which the application could have worked. Waiting for a core does not count, so a busy
    /// machine makes no deadline pass.
    pub fair: Duration,
}

/// One reading of a try's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    pub mark: Mark,
    /// True if time can be skipped while the application runs.
    pub is_fast: bool,
}

impl Clock {
    pub fn is_over(self, patience: Patience, since: Mark) -> bool {
        let simulated = if self.is_fast { patience.fast } else { patience.slow };
        self.mark.at.since(since.at) >= simulated && self.mark.fair - since.fair >= patience.fair
    }
}

/// The length of a wait for the application. Both kinds of time must pass.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Patience {
    /// The simulated time, if the application's clock can skip.
    pub fast: Span,
    /// The simulated time if it cannot.
    pub slow: Span,
    pub fair: Duration,
}

impl Patience {
    pub const fn of(fast_s: u64, slow_s: u64, fair_ms: u64) -> Patience {
        Patience {
            fast: Span::from_secs(fast_s),
            slow: Span::from_secs(slow_s),
            fair: Duration::from_millis(fair_ms),
        }
    }

    pub fn plus(self, extra: Span) -> Patience {
        Patience { fast: self.fast + extra, slow: self.slow + extra, ..self }
    }

    pub const fn exactly(span: Span) -> Patience {
        Patience { fast: span, slow: span, fair: Duration::ZERO }
    }
}

/// The clock of a try.
pub(super) struct Pace {
    /// The application's clock, which every skip moves too.
    pub shared: Option<SharedClock>,
    speed: u32,
    /// The simulated time at `began`, plus all skips.
    base: Time,
    began: Instant,
    looked: Instant,
    /// The last moment at which the application was idle or worked.
    not_spinning: Instant,
    next_skip: Span,
    pub fair: Duration,
    /// The simulated time in which a running application has waited or spun. A slow machine adds nothing to it.
    pub waited: Span,
}

impl Pace {
    pub fn new(shared: Option<SharedClock>, speed: u32, base: Time) -> Pace {
        let now = Instant::now();
        Pace {
            shared,
            speed,
            base,
            began: now,
            looked: now,
            not_spinning: now,
            next_skip: SKIP_MIN,
            fair: Duration::ZERO,
            waited: Span::ZERO,
        }
    }

    pub fn now(&self) -> Time {
        self.base + span(self.began.elapsed())
    }

    /// Sets the simulated time back to `at`. The application's clock goes on.
    pub fn hold_at(&mut self, at: Time) {
        (self.base, self.began) = (at, Instant::now());
    }

    /// Moves the application's clock ahead of the real one, before it starts.
    pub fn shift_application(&mut self, by: Span) {
        if let Some(shared) = &mut self.shared {
            shared.skip(Duration::from_nanos(by.0));
        }
    }

    pub fn since_look(&self) -> Duration {
        self.looked.elapsed()
    }

    /// Notes that the application got input or sent a request that an idle one does not.
    pub fn worked(&mut self) {
        self.next_skip = SKIP_MIN;
        self.not_spinning = Instant::now();
    }

    /// Counts simulated time in which the application has had all the turns that it wanted.
    pub fn wait(&mut self, passed: Span) {
        self.fair += Duration::from_nanos(passed.0);
        self.waited += passed;
    }

    /// Counts the time since the last look.
    pub fn look(&mut self, activity: Activity, skipping: Skipping) {
        let may_skip = skipping != Skipping::None;
        let speed = if skipping == Skipping::Full { self.speed } else { self.speed.min(SLOW_SPEED) };
        let passed = std::mem::replace(&mut self.looked, Instant::now()).elapsed();
        if !matches!(activity, Activity::Busy(_)) {
            self.not_spinning = self.looked;
        }

        let (base, fair) = (self.base, self.fair);
        match activity {
            Activity::Absent => return self.skip(SKIP_UNWATCHED),
            Activity::Idle => {
                // Trial itself may have waited for a core, and cannot tell what the application did meanwhile.
                self.fair += passed.min(TICK * 25);
                if may_skip {
                    let skip = self.next_skip.min(span(passed.min(TICK * 2) * speed.saturating_sub(1)));
                    self.next_skip = skip.times(GROWTH).max(SKIP_MIN);
                    self.skip(skip);
                }
            }
            Activity::Busy(cpu) => {
                self.fair += cpu / SPIN_RATIO;
                if may_skip && self.not_spinning.elapsed() > SPIN_AFTER {
                    self.skip(span(cpu * SPIN_RATIO.min(speed - 1)));
                }
            }
        }
        self.waited = self.waited + self.base.since(base) + span(self.fair - fair);
    }

    fn skip(&mut self, by: Span) {
        self.base += by;
        self.shift_application(by);
    }
}

fn span(duration: Duration) -> Span {
    Span(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
}
