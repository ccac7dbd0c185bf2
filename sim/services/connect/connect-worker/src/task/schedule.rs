//! A periodic time that needs no step while there is nothing to do.

use trial_node::{Span, Time};

/// The multiples of an interval after a start.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    interval: Span,
    next: Time,
}

impl Schedule {
    /// Starts at `now`. An interval is at least a millisecond.
    pub fn new(interval: Span, now: Time) -> Schedule {
        let interval = interval.max(Span::from_millis(1));
        Schedule { interval, next: now + interval }
    }

    pub fn next(&self) -> Time {
        self.next
    }

    /// Moves on to the first time after `now`. Returns true if one had passed.
    pub fn advance(&mut self, now: Time) -> bool {
        let is_due = self.next <= now;
        if is_due {
            self.next += self.interval.times(now.since(self.next).0 / self.interval.0 + 1);
        }
        is_due
    }
}
