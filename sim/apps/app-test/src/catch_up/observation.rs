//! The facts from which a wait decides, and the limits that follow from them.

use trial_node::Span;
use trial_promises::Entry;
use trial_sorted::SortedSet;

use super::{GIVEN_UP, IN_A_TOPIC, STUCK};
use crate::baseline::Baseline;
use crate::conduct::{Conduct, LONG_ABSENCE_MIN};
use crate::reading::Reading;
use crate::rig::{Clock, Patience, Seen};

/// The state of a try at one look.
pub(super) struct Observation<'a> {
    pub clock: Clock,
    /// `None` in the first run.
    pub baseline: Option<&'a Baseline>,
    pub seen: &'a Seen,
    pub reading: Reading<'a>,
    /// The number of records that Trial has written to the streams.
    pub written: usize,
    /// All outputs so far, or `None` if `--result` failed this time.
    pub outputs: Option<Vec<Entry>>,
    /// True if Trial has read all output and all inner sources, and no transaction is open there.
    pub is_read: bool,
    /// True if an instance may still be starting.
    pub is_starting: bool,
}

impl Observation<'_> {
    /// Returns the time without progress after which the application is stuck. It grows with its own timeouts and delays.
    pub fn stuck(&self, backlog: &SortedSet<String>) -> Patience {
        let Reading { plan, conducts, .. } = self.reading;

        // A fault may send a record to a tier of retries that no run without faults has used.
        let may_be_delayed =
            backlog.iter().any(|topic| self.baseline.is_none() || !plan.links.contains(topic));
        let base = if may_be_delayed && plan.timing.max_delay.is_none() {
            Patience { fair: STUCK.fair, ..IN_A_TOPIC }
        } else {
            STUCK
        };

        let longest = conducts.iter().map(Conduct::long_absence).max().unwrap_or(LONG_ABSENCE_MIN);
        base.plus(longest - LONG_ABSENCE_MIN)
            .plus(self.usual_lull())
            .plus(plan.timing.max_delay.unwrap_or_default())
    }

    /// Returns the time for which the application may hold a record back. The user's figure gets room for a restart.
    pub fn delay(&self, default: Patience) -> Patience {
        self.reading.plan.timing.max_delay.map_or(default, |given| GIVEN_UP.plus(given))
    }

    /// See [`Seen::lull`].
    pub fn usual_lull(&self) -> Span {
        self.baseline.map_or(Span::ZERO, |baseline| baseline.lull)
    }
}
