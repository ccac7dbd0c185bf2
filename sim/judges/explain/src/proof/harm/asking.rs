//! Words the questions by which a repetition can end as soon as it shows that a harm stays.

use trial_run_record::{Expectation, RunRecord, Subject, Trouble};

use super::waits::NEAR_NS;
use super::{Harm, LongestOutages};
use crate::proof::question::{Measure, RerunQuestion};
use crate::proof::shares::rest_max;

/// Two waits are the same if their lengths differ by less than one part in this many.
const SAME_WAIT_PART: u64 = 50;

impl Harm<'_> {
    /// Asks whether the harm gets larger than `size`, if a part of a run can show that. Losses and things that never
    /// recover show only at the end.
    pub(in crate::proof) fn question(&self, size: u64) -> Option<RerunQuestion> {
        let (measure, bound) = match &self.trouble {
            Trouble::Violation { .. } if self.is_loss() || self.is_about_availability() => return None,
            Trouble::Violation { property } => (Measure::Violation(property.clone()), 0),
            Trouble::Lag { group } => (Measure::Lag(group.clone()), self.lag(self.original)?.bound.limit()),
            Trouble::Failed => (Measure::Figure(Subject::Failed), 0),
            Trouble::ReadAgain => (Measure::Figure(Subject::ReadAgain), 0),
            Trouble::Outage { .. } | Trouble::Stall { .. } => (Measure::Wait(self.waiters.clone()), 0),
            Trouble::Unmet { .. } => {
                let Expectation { id, subject, .. } = self.expectation_in(self.original)?;
                (Measure::of(subject)?, id.bound_of_key()?)
            }
            _ => return None,
        };

        let above = size.max(bound);
        let (ask_at_ns, ask_until_ns) = match self.trouble {
            Trouble::Outage { from_ns, to_ns, .. } | Trouble::Stall { from_ns, to_ns, .. } => {
                (from_ns + above, to_ns + NEAR_NS + above)
            }
            _ => (self.began_ns + self.length(self.original).map_or(0, |_| above), u64::MAX),
        };
        let others = self.others.clone();
        Some(RerunQuestion {
            ask_at_ns,
            ask_until_ns,
            measure,
            others,
            above,
            at_most: u64::MAX,
            spoiled_above: None,
        })
    }

    /// Asks whether a change leaves so much of the harm in `baseline` that it is no cause and has no share.
    pub(in crate::proof) fn stays(&self, baseline: &RunRecord) -> Option<RerunQuestion> {
        let size = self.size(baseline);
        let question =
            self.question(self.length(baseline).map_or(size / 2, |whole| rest_max(whole).max(whole / 2)))?;

        // A bold change can keep a cluster from ever recovering, and such a run costs ten others.
        let spoiled_above = self.is_dated_wait().then(|| LongestOutages::beside(baseline, size));
        Some(RerunQuestion { spoiled_above, ..question })
    }

    /// Asks whether a change leaves more than half of the `largest` harm, or spoils a run whichever of `unchanged` it had.
    pub(in crate::proof) fn is_no_better<'r>(
        &self,
        largest: u64,
        unchanged: impl Iterator<Item = &'r RunRecord> + Clone,
    ) -> Option<RerunQuestion> {
        // In a draw without the harm, a spoiled run does not count as one that has it.
        let can_spoil = self.is_dated_wait() && unchanged.clone().all(|run| self.shows_in(run));
        let limits = unchanged.filter(|_| can_spoil).map(|run| LongestOutages::beside(run, largest));
        Some(RerunQuestion {
            spoiled_above: limits.reduce(LongestOutages::max),
            ..self.question(largest / 2)?
        })
    }

    /// Asks whether changes leave the harm in `baseline` just as it is. Then none of them has done it anew, in place of
    /// one that prevents it.
    pub(in crate::proof) fn is_untouched(&self, baseline: &RunRecord) -> Option<RerunQuestion> {
        let size = self.size(baseline);
        let (slack, is_over_at_ns) = match self.trouble {
            Trouble::Outage { to_ns, .. } | Trouble::Stall { to_ns, .. } => {
                (size / SAME_WAIT_PART, to_ns + NEAR_NS)
            }
            Trouble::Failed | Trouble::ReadAgain => (0, 0),
            _ => return None,
        };

        let question = self.question(size.checked_sub(slack + 1)?)?;
        Some(RerunQuestion {
            ask_at_ns: question.ask_at_ns.max(is_over_at_ns),
            at_most: size + slack,
            ..question
        })
    }
}
