//! Measures the time for which a task is on no worker, or on several.

use std::collections::BTreeSet;

use trial_node::{Span, Time};

/// The workers that run one task.
#[derive(Debug, Default)]
pub(super) struct Placement {
    hosts: BTreeSet<usize>,
    /// The start of the present period on no worker or on several, if the task is in one.
    since: Option<Time>,
    longest_down: Span,
    longest_twice: Span,
}

impl Placement {
    pub fn add(&mut self, at: Time, host: usize) {
        if self.hosts.insert(host) {
            match self.hosts.len() {
                1 => self.longest_down = self.longest_down.max(self.end_period(at)),
                _ => self.since = self.since.or(Some(at)),
            }
        }
    }

    pub fn remove(&mut self, at: Time, host: usize) {
        if self.hosts.remove(&host) {
            match self.hosts.len() {
                0 => self.since = Some(at),
                1 => self.longest_twice = self.longest_twice.max(self.end_period(at)),
                _ => {}
            }
        }
    }

    /// Notes that the task no longer exists, so that it is not missing.
    pub fn retire(&mut self) {
        self.since.take_if(|_| self.hosts.is_empty());
    }

    /// Returns the longest periods on no worker and on several. The present one counts until `now`, if that is given.
    pub fn longest(&self, now: Option<Time>) -> (Span, Span) {
        let open = now.zip(self.since).map_or(Span::ZERO, |(now, since)| now.since(since));
        if self.hosts.is_empty() {
            (self.longest_down.max(open), self.longest_twice)
        } else {
            (self.longest_down, self.longest_twice.max(open))
        }
    }

    fn end_period(&mut self, at: Time) -> Span {
        self.since.take().map_or(Span::ZERO, |since| at.since(since))
    }
}
