//! Finds the `start` or `stop` of a workload behind a change in its group.

use trial_node::{Span, Time};

use super::MOMENT;
use super::facts::{Facts, before};
use crate::Host;
use crate::describe::when;

/// The longest time that a group is taken to need to notice that a member has come or gone.
const REACTION: Span = Span::from_secs(10);

impl<'a> Facts<'a> {
    fn members(&self, group: &str) -> impl Iterator<Item = &'a Host> {
        self.roster.hosts.iter().filter(move |host| host.group.as_deref() == Some(group))
    }

    /// Describes the last start or stop of a member shortly before `at`.
    pub(super) fn scheduled_change(&self, group: &str, at: Time) -> Option<String> {
        let changes = self.members(group).flat_map(|host| [started(host), stopped(host)]).flatten();
        let recent = changes.filter(|(time, _)| (before(at, REACTION)..=at).contains(time));
        recent.max().map(|(_, clause)| clause)
    }

    /// Says why the scenario gives a group no member at `at`, if that is so.
    pub(super) fn scheduled_absence(&self, group: &str, at: Time) -> Option<String> {
        let gone = |host| stopped(host).filter(|(stop, _)| *stop <= at + MOMENT);
        let to_come = |host| started(host).filter(|(start, _)| *start > at);
        if self.members(group).any(|host| gone(host).is_none() && to_come(host).is_none()) {
            return None;
        }

        let last = self.members(group).filter_map(gone).max();
        last.or_else(|| self.members(group).filter_map(to_come).min()).map(|(_, clause)| clause)
    }
}

fn started(host: &Host) -> Option<(Time, String)> {
    host.start.map(|at| (at, format!("{} started only at {} (its workload's `start`)", host.name, when(at))))
}

pub(super) fn stopped(host: &Host) -> Option<(Time, String)> {
    host.stop.map(|at| (at, format!("{} stopped at {} (its workload's `stop`)", host.name, when(at))))
}
