//! The machine's own clock, on which sessions can expire that no fault has touched.

use std::time::{Duration, Instant, UNIX_EPOCH};

use trial_node::{NodeId, Span, Time};
use trial_sorted::SortedMap;

use crate::server::{Server, ServerProcess};

const LOOK_EVERY: Span = Span::from_millis(10);
/// A server that computes this long without rest can miss its heartbeats.
const OVERLOAD: Span = Span::from_secs(2);

pub(crate) struct RealClock {
    origin: Instant,
    pub wall_start_ms: i64,
    look_at: Time,
    /// The time at which each server was last seen idle.
    idle_at: SortedMap<NodeId, Time>,
    /// The last time at which a server had not been seen idle for [`OVERLOAD`].
    pub overloaded_at: Option<Time>,
}

impl RealClock {
    pub fn new() -> RealClock {
        RealClock {
            origin: Instant::now(),
            wall_start_ms: UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64,
            look_at: Time::ZERO,
            idle_at: SortedMap::new(),
            overloaded_at: None,
        }
    }

    pub fn now(&self) -> Time {
        Time(self.origin.elapsed().as_nanos() as u64)
    }

    /// Returns the time for which the caller may sleep on its way to `until`.
    pub fn proceed(&mut self, until: Time, servers: &mut SortedMap<NodeId, Server>) -> Duration {
        let now = self.now();
        if now >= self.look_at && now < until {
            self.look_at = now + LOOK_EVERY;
            self.look(now, servers);
        }
        Duration::from_nanos(until.min(self.look_at).0.saturating_sub(now.0))
    }

    fn look(&mut self, now: Time, servers: &mut SortedMap<NodeId, Server>) {
        for (node, server) in servers {
            let idle_at = self.idle_at.entry(*node).or_insert(now);
            if now.since(*idle_at) > OVERLOAD {
                self.overloaded_at = Some(now);
            }
            if !server.process.as_mut().is_some_and(ServerProcess::is_busy) {
                *idle_at = now;
            }
        }
    }
}
