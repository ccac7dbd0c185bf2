//! Keeps the time that the servers and the world share.
//!
//! A JVM takes seconds to start, and five share a laptop's cores. On the real clock, sessions would then expire that no
//! fault has touched. So the clock runs in short slices, and stands still between them until each process has been seen
//! idle. Kafka's timeouts and back-offs keep their length, and its computing takes almost no time, as in the simulator.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use trial_node::{NodeId, Time};
use trial_process::HeldClock;
use trial_sorted::SortedMap;

use crate::server::Server;

const SLICE: Duration = Duration::from_millis(10);
/// The real time between two looks at a busy process.
const LOOK_EVERY: Duration = Duration::from_millis(1);
/// The CPU time for which a process can hold the clock, since it may be spinning until the clock moves.
const HOLD_CPU_MAX: Duration = Duration::from_millis(100);
/// The same in real time, for one that gets no core or waits for a device.
const HOLD_MAX: Duration = Duration::from_secs(5);
/// A shorter hold is not worth the reading of CPU times.
const METER_AFTER: Duration = Duration::from_millis(20);
/// A server that computes this long without rest can miss its heartbeats.
const OVERLOAD: Duration = Duration::from_secs(2);
const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);

pub(crate) struct Pace {
    pub clock: HeldClock,
    holds: bool,
    /// The clock's reading at time zero.
    origin: Duration,
    slice_end: Duration,
    hold: Option<Hold>,
    /// The time at which each server was last seen idle.
    idle_at: SortedMap<NodeId, Duration>,
    /// The last time at which a server had not been seen idle for [`OVERLOAD`].
    pub overloaded_at: Option<Time>,
}

/// The wait at the end of a slice.
struct Hold {
    began: Instant,
    next_look: Instant,
    /// The servers that are still busy, each with its CPU time when it was first read.
    busy: SortedMap<NodeId, Option<Duration>>,
}

impl Pace {
    pub fn new(folder: &Path, holds: bool) -> io::Result<Pace> {
        let mut clock = HeldClock::create(folder)?;
        let origin = clock.now();
        if !holds {
            clock.run_to(origin + FOREVER)?;
        }
        Ok(Pace {
            clock,
            holds,
            origin,
            slice_end: origin,
            hold: None,
            idle_at: SortedMap::new(),
            overloaded_at: None,
        })
    }

    pub fn now(&self) -> Time {
        Time((self.clock.now() - self.origin).as_nanos() as u64)
    }

    /// Makes the present time zero.
    pub fn restart(&mut self) {
        self.origin = self.clock.now();
        self.idle_at.clear();
        self.overloaded_at = None;
    }

    pub fn wall_start_ms(&self) -> i64 {
        self.clock.wall(self.origin).as_millis() as i64
    }

    /// Begins the next slice if it can. Returns the real time for which the caller may sleep on its way to `until`.
    pub fn proceed(&mut self, until: Time, servers: &mut SortedMap<NodeId, Server>) -> io::Result<Duration> {
        let now = self.clock.now();
        let left = Duration::from_nanos(until.0).saturating_sub(now - self.origin);
        if now >= self.slice_end && !left.is_zero() {
            if let Some(wait) = self.look(now, servers).filter(|_| self.holds) {
                return Ok(wait);
            }
            self.hold = None;
            self.slice_end = now + SLICE;
            self.clock.run_to(self.slice_end)?;
        }
        Ok(left.min(self.slice_end.saturating_sub(now)))
    }

    /// Returns the time until the next look, if a server is still busy.
    fn look(&mut self, now: Duration, servers: &mut SortedMap<NodeId, Server>) -> Option<Duration> {
        let real_now = Instant::now();
        let hold = self.hold.get_or_insert_with(|| Hold {
            began: real_now,
            next_look: real_now,
            busy: servers.keys().map(|node| (*node, None)).collect(),
        });
        if real_now < hold.next_look {
            return Some(hold.next_look - real_now);
        }

        let held = real_now - hold.began;
        hold.busy.retain(|node, first_reading| {
            let idle_at = self.idle_at.entry(*node).or_insert(now);
            if now - *idle_at > OVERLOAD {
                self.overloaded_at = Some(Time((now - self.origin).as_nanos() as u64));
            }
            let process = servers.get_mut(node).and_then(|server| server.process.as_mut());
            let Some(process) = process.and_then(|it| it.is_busy().then_some(it)) else {
                *idle_at = now;
                return false;
            };
            held < METER_AFTER || {
                let used = process.cpu_time();
                held < HOLD_MAX && used.saturating_sub(*first_reading.get_or_insert(used)) < HOLD_CPU_MAX
            }
        });

        // Looking costs CPU time too, so a long hold is looked at less often.
        let wait = (held / 2).clamp(LOOK_EVERY, METER_AFTER * 2);
        hold.next_look = real_now + wait;
        (!hold.busy.is_empty()).then_some(wait)
    }
}
