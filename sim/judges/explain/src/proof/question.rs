//! Tells a repetition what the proof needs of it, so that it does no more than that.
//!
//! Only the answer that a change has not helped can come early. That the harm is gone always takes a whole run.

use serde::{Deserialize, Serialize};
use trial_run_record::{OtherTroubles, RunRecord, Subject};

use super::harm::{LongestOutages, Waiters};
use crate::damage::{Piece, figure};

/// The part of a run that a proof needs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RerunNeeds {
    /// The run may stop once this is decided. Its record must then have `stopped` set.
    pub question: Option<RerunQuestion>,
}

/// Asks whether a harm grows beyond a size.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RerunQuestion {
    /// The time before which it is not worth asking, in ns.
    pub ask_at_ns: u64,
    /// The time after which it is only worth asking a run that is slow to recover, in ns.
    pub ask_until_ns: u64,
    pub(super) measure: Measure,
    pub(super) others: OtherTroubles,
    pub(super) above: u64,
    /// A larger harm than this decides nothing.
    pub(super) at_most: u64,
    /// A run that has longer outages than these is spoiled, whatever becomes of the harm.
    pub(super) spoiled_above: Option<LongestOutages>,
}

/// A figure that only grows during a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Measure {
    /// 1 once the property with this name is violated.
    Violation(String),
    /// The highest lag of this group.
    Lag(String),
    Figure(Subject),
    /// The longest wait of these clients that is near the one of their trouble.
    Wait(Waiters),
}

impl Measure {
    pub(super) fn of(subject: &Subject) -> Option<Measure> {
        use Subject::{Failed, Leaderless, LongestOutage, ReadAgain, WriteOutage};
        matches!(subject, Failed | Leaderless | LongestOutage | ReadAgain | WriteOutage)
            .then(|| Measure::Figure(subject.clone()))
    }
}

impl RerunQuestion {
    /// Returns true if this part of a run has the answer already.
    pub fn is_decided_by(&self, run: &RunRecord) -> bool {
        let size = match &self.measure {
            Measure::Violation(property) => run
                .violations
                .iter()
                .any(|it| it.property == *property && !Piece::of_violation(it).belongs_to(&self.others))
                .into(),
            Measure::Lag(group) => {
                run.lags.iter().find(|lag| lag.group == *group).map_or(0, |lag| lag.bound.figure(&lag.peak()))
            }
            Measure::Figure(subject) => figure(subject, &self.others, run),
            Measure::Wait(waiters) => waiters.longest_own_wait(run),
        };
        (self.above < size && size <= self.at_most)
            || self.spoiled_above.is_some_and(|most| most.is_exceeded_in(run))
    }
}

/// Returns true if a repetition ended early because its change had not helped.
pub(super) fn was_stopped(run: &RunRecord) -> bool {
    run.stopped.is_some()
}
