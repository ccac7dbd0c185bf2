//! Keeps the time that the servers and the world share.

mod real;
mod seeded;

use trial_node::Time;

pub(crate) use real::RealClock;
pub(crate) use seeded::{BOOT, MILLISECOND, Origin, SeededClock, TICK};

pub(crate) enum Clock {
    Real(RealClock),
    Seeded(SeededClock),
}

impl Clock {
    pub fn now(&self) -> Time {
        match self {
            Clock::Real(clock) => clock.now(),
            Clock::Seeded(clock) => clock.now(),
        }
    }

    /// Makes the present time zero.
    pub fn restart(&mut self) {
        match self {
            Clock::Real(clock) => *clock = RealClock::new(),
            Clock::Seeded(clock) => clock.restart(),
        }
    }

    pub fn wall_start_ms(&self) -> i64 {
        match self {
            Clock::Real(clock) => clock.wall_start_ms,
            Clock::Seeded(clock) => clock.wall_start_ms(),
        }
    }

    /// The last time at which a server could not keep up.
    pub fn overloaded_at(&self) -> Option<Time> {
        match self {
            Clock::Real(clock) => clock.overloaded_at,
            Clock::Seeded(_) => None,
        }
    }

    pub fn seeded(&self) -> Option<&SeededClock> {
        match self {
            Clock::Real(_) => None,
            Clock::Seeded(clock) => Some(clock),
        }
    }
}
