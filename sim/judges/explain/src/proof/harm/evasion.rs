//! Recognizes a change that only hides a harm, or trades it for another.

use serde::{Deserialize, Serialize};
use trial_node::Property;
use trial_run_record::{OutageKind, RunRecord, Subject, Trouble, ViolationRecord};

use super::{Harm, group_outage_ns, new_violations, write_outage_ns};
use crate::damage::symptom_behind;
use crate::proof::work::{is_spared, shirks, skips_more};

impl Harm<'_> {
    /// Returns true if a run may be free of the harm only because it went wrong in a new way.
    pub fn breaks_otherwise(&self, before: &RunRecord, after: &RunRecord) -> bool {
        shirks(before, after)
            || unsettles_quorum(before, after)
            || self.is_only_renamed(before, after)
            || (self.is_about_unread() && after.unread_records() > before.unread_records())
            || self
                .lag(before)
                .zip(self.lag(after))
                .is_some_and(|(was, is)| is_spared((before, was), (after, is)))
            || new_violations(before, after).any(ViolationRecord::is_about_recovery)
            || (after.lost_records > 0 && before.lost_records == 0)
    }

    /// Returns true if a partition's symptom got shorter, but its clients wait as long as they did. A longer session
    /// turns a partition without a leader into one with a dead leader.
    fn is_only_renamed(&self, before: &RunRecord, after: &RunRecord) -> bool {
        let bound = self
            .expectation_in(before)
            .filter(|it| matches!(it.subject, Subject::Leaderless | Subject::WriteOutage));
        let Some((bound, found)) = bound.and_then(|it| Some((it, symptom_behind(&it.id, before)?))) else {
            return false;
        };
        let outage = |run: &RunRecord| {
            let own = run.outages.iter().filter(|it| {
                it.kind == OutageKind::Topic
                    && found.symptom.place.as_ref().is_none_or(|topic| it.name == *topic)
            });
            own.map(|it| it.length_ns(run.simulated_ns)).max().unwrap_or(0)
        };

        let [was, is] = [before, after].map(|run| self.figure_in(bound, run));
        outage(before) * 2 > was && outage(before).saturating_sub(outage(after)) * 4 < was.saturating_sub(is)
    }

    /// Returns true if a consumer is stuck. That its records expire, or that it jumps past them, does not fix that.
    fn is_about_unread(&self) -> bool {
        let Trouble::Violation { property } = &self.trouble else { return false };
        let first = self.violations_in(self.original).find(|it| it.property == *property);
        first.is_some_and(|it| {
            it.kafka_property() == Some(Property::UnseenAfterHeal)
                || (it.is_about_recovery() && it.facts.group.is_some())
        })
    }
}

/// Returns true if controllers now replace each other all the time. None of them lasts long enough to fence a broker, which hides
/// what a change of leaders would do.
fn unsettles_quorum(before: &RunRecord, after: &RunRecord) -> bool {
    // A fault may cost a few more elections in one run than in another.
    const BY_CHANCE: usize = 10;
    let terms = |run: &RunRecord| run.timeline.lanes.iter().map(|lane| lane.controller.len()).sum::<usize>();
    terms(after) > 2 * terms(before) + BY_CHANCE
}

/// Returns true if producers or consumers now wait so much longer that a wait of `size_ns` has only moved, or if
/// the records that were waited for are now skipped.
pub(super) fn waits_elsewhere(before: &RunRecord, after: &RunRecord, size_ns: u64) -> bool {
    LongestOutages::beside(before, size_ns).is_exceeded_in(after) || skips_more(before, after)
}

/// Limits on the outages of producers and of groups, in ns.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(in crate::proof) struct LongestOutages {
    write_ns: u64,
    group_ns: u64,
}

impl LongestOutages {
    /// Returns the limits beyond which a wait of `size_ns` in `run` has only moved.
    pub(super) fn beside(run: &RunRecord, size_ns: u64) -> LongestOutages {
        LongestOutages {
            write_ns: write_outage_ns(run) + size_ns / 2,
            group_ns: group_outage_ns(run) + size_ns / 2,
        }
    }

    pub(super) fn max(self, other: LongestOutages) -> LongestOutages {
        LongestOutages {
            write_ns: self.write_ns.max(other.write_ns),
            group_ns: self.group_ns.max(other.group_ns),
        }
    }

    pub(in crate::proof) fn is_exceeded_in(self, run: &RunRecord) -> bool {
        write_outage_ns(run) > self.write_ns || group_outage_ns(run) > self.group_ns
    }
}
