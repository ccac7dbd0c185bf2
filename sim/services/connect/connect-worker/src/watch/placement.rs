//! Measures the time for which a task is on no worker, or on several.

use trial_node::{Span, Time};
use trial_sorted::SortedSet;

/// The workers that run one task, by their numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct Placement {
    hosts: SortedSet<usize>,
    pub has_run: bool,
    /// Those of them whose process is paused.
    frozen: SortedSet<usize>,
    /// The present period on no worker, which has no end yet.
    down: Option<Downtime>,
    longest_down: Option<Downtime>,
    twice_since: Option<Time>,
    longest_twice: Span,
}

/// A period in which a task that had started ran on no worker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Downtime {
    pub from: Time,
    pub to: Time,
    /// The worker that had it before.
    pub host: usize,
    /// The first time in the period that a leader put off the next rebalance, and for how long.
    pub delay: Option<(Time, Span)>,
}

impl Downtime {
    pub fn length(&self) -> Span {
        self.to.since(self.from)
    }
}

impl Placement {
    pub fn add(&mut self, at: Time, host: usize) {
        self.has_run = true;
        if self.hosts.insert(host) && self.hosts.len() == 2 {
            self.twice_since = Some(at);
        }
        self.follow_downtime(at, host);
    }

    pub fn remove(&mut self, at: Time, host: usize) {
        if !self.hosts.remove(&host) {
            return;
        }
        self.longest_twice = self.longest_twice(at);
        self.twice_since.take_if(|_| self.hosts.len() < 2);
        self.frozen.remove(&host);
        self.follow_downtime(at, host);
    }

    /// Notes that a worker's process is paused, or goes on. A paused one has the task, but does not run it.
    pub fn set_frozen(&mut self, at: Time, host: usize, is_frozen: bool) {
        let has_changed = if is_frozen {
            self.hosts.contains(&host) && self.frozen.insert(host)
        } else {
            self.frozen.remove(&host)
        };
        if has_changed {
            self.follow_downtime(at, host);
        }
    }

    fn follow_downtime(&mut self, at: Time, host: usize) {
        if self.hosts.is_subset(&self.frozen) {
            self.down.get_or_insert(Downtime { from: at, to: at, host, delay: None });
        } else {
            self.longest_down = self.longest_down(Some(at));
            self.down = None;
        }
    }

    /// Notes that a leader has put off the next rebalance.
    pub fn delay(&mut self, at: Time, delay: Span) {
        if let Some(down) = &mut self.down {
            down.delay.get_or_insert((at, delay));
        }
    }

    /// Notes that the task no longer exists, so that it is not missing.
    pub fn retire(&mut self) {
        self.down = None;
    }

    /// Returns the longest period on no worker. The present one counts until `now`, if that is given.
    pub fn longest_down(&self, now: Option<Time>) -> Option<Downtime> {
        let present = self.down.zip(now).map(|(down, to)| Downtime { to, ..down });
        self.longest_down.into_iter().chain(present).max_by_key(Downtime::length)
    }

    pub fn longest_twice(&self, now: Time) -> Span {
        self.longest_twice.max(self.twice_since.map_or(Span::ZERO, |since| now.since(since)))
    }
}
