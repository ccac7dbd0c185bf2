//! Decides whether an application without input goes on producing after a fault.

use super::{FLUSHED, GIVEN_UP, STUCK, Stall};
use crate::baseline::Baseline;
use crate::rig::{Clock, Mark, Seen};

/// The reports after a fault that show enough.
const REPORTS_ENOUGH: usize = 200;

/// The way in which the wait ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// It reported more, crashed, or ended by itself.
    WentOn,
    /// It fell silent and kept running.
    Idle,
    /// It fell silent, which it never does without faults.
    Stalled,
}

impl Ending {
    pub fn stall(self) -> Option<Stall> {
        (self == Ending::Stalled).then_some(Stall::Silent)
    }

    pub fn has_idled(self) -> bool {
        self != Ending::WentOn
    }
}

/// The wait for more reports. Call [`Wait::look`] at every tick until it returns an ending.
pub(super) struct Wait {
    never_idles: bool,
    reports_before: usize,
    crashes_before: usize,
    awaited: Awaited,
    /// The moment at which `awaited` was set.
    since: Mark,
}

#[derive(Clone, Copy)]
enum Awaited {
    FirstReport,
    EnoughReports,
    /// One report beyond this count shows that it is still producing.
    MoreThan(usize),
}

impl Wait {
    pub fn new(baseline: Option<&Baseline>, seen: &Seen, began: Mark) -> Wait {
        Wait {
            never_idles: baseline.is_some_and(|baseline| baseline.never_idles),
            reports_before: seen.reports.count,
            crashes_before: seen.crashes(),
            awaited: Awaited::FirstReport,
            since: began,
        }
    }

    pub fn look(&mut self, clock: Clock, seen: &Seen, has_nothing_to_show: bool) -> Option<Ending> {
        if has_nothing_to_show || seen.crashes() > self.crashes_before {
            return Some(Ending::WentOn);
        }

        let reports = seen.reports.count;
        if matches!(self.awaited, Awaited::FirstReport) && reports > self.reports_before {
            self.awaited = Awaited::EnoughReports;
            self.since = clock.mark;
        }

        let has_enough = reports > self.reports_before + REPORTS_ENOUGH;
        let is_over = |patience| clock.is_over(patience, self.since);
        match self.awaited {
            Awaited::FirstReport if self.never_idles => is_over(STUCK).then_some(Ending::Stalled),
            Awaited::FirstReport => is_over(GIVEN_UP).then_some(Ending::Idle),

            Awaited::EnoughReports if !has_enough && !is_over(GIVEN_UP) => None,
            Awaited::EnoughReports if self.never_idles => Some(Ending::WentOn),
            Awaited::EnoughReports => {
                self.awaited = Awaited::MoreThan(reports);
                self.since = clock.mark;
                None
            }

            Awaited::MoreThan(count) if reports > count => Some(Ending::WentOn),
            Awaited::MoreThan(_) => is_over(FLUSHED).then_some(Ending::Idle),
        }
    }
}
