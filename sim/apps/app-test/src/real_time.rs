//! Keeps the fast clock from making a sound application red.
//!
//! A database or a service keeps real time. A lease there may outlast all that Trial has waited, and a slow call may use up a
//! timeout on the fast clock. A failure that either could explain counts only if it also shows on the real clock.
//!
//! For an answer behind a proxy, Trial waits in real time too: up to 30 s in a control run, and later 2 s more than
//! twice the longest such wait. Beyond that, the clock runs ten times as fast. While an instance is frozen, a call is
//! taken to wait for its lock. A long poll, which is still open when all work is done, gets only 0.5 s. If results stay
//! missing with a service that has no proxy, the test fails, and says how to repeat it on the real clock.
//!
//! A statement reads the database's clock if it compares with the time or computes from it. Storing the plain time does
//! not count. If no such statement holds work back, the user can say so with `--max-delay 1s`.

use trial_promises::HarmKind;
use trial_reports::app::TryOutcome;

use crate::TestPlan;
use crate::attempt::Findings;
use crate::baseline::Baseline;
use crate::catch_up::Caught;
use crate::rig::Seen;

const UNKNOWN_LEASE: &str = "results were missing or late, but the application's statements read the database's clock, which Trial \
    cannot speed up, so a lease or a delay there may not have ended. Give the longest such time with --max-delay, and Trial \
    waits for it in real time. If they hold no work back, give --max-delay 1s";

/// The remark on a failure that a service without a proxy could explain.
pub(crate) const UNWATCHED: &str = "The application also talks to a service without a proxy, whose clock Trial cannot speed up. If \
    it holds a lease there, or waits long for answers, repeat this with --speed 1 and --max-delay.";

/// The thing to do about a try, given the clocks outside it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// Make it again on the real clock.
    Repeat,
    /// Neither pass nor fail it, for this reason.
    Inconclusive(&'static str),
    /// Keep the failure, and add [`UNWATCHED`].
    Unwatched,
}

/// Returns `None` if the outcome stands as it is.
pub(crate) fn doubt(
    plan: &TestPlan,
    baseline: &Baseline,
    outcome: TryOutcome,
    findings: &Findings,
    seen: &Seen,
) -> Option<Doubt> {
    if !outcome.is_failure() {
        return None;
    }

    let is_fast = seen.follows_clock() == Some(true) && plan.real.is_none();
    let may_come_later = |kind| matches!(kind, HarmKind::Lost | HarmKind::Partial);
    let Caught { harms, unreached, stall, .. } = &findings.caught;
    // Without `--max-stall`, any other failure is a stall that nothing else explains.
    let lacks_results =
        !harms.is_empty() || *unreached > 0 || stall.is_some() || plan.timing.max_stall.is_none();
    let only_lacks_results = lacks_results && harms.iter().all(|harm| may_come_later(harm.kind));
    let may_hold_lease =
        only_lacks_results && (baseline.reads_database_clock || findings.reads_database_clock);
    let may_have_timed_out = outcome == TryOutcome::Stuck && seen.has_overdue_call;

    if may_hold_lease && plan.timing.max_delay.is_none() {
        Some(Doubt::Inconclusive(UNKNOWN_LEASE))
    } else if is_fast && (may_hold_lease || seen.has_hurried_call || may_have_timed_out) {
        Some(Doubt::Repeat)
    } else if is_fast && !plan.takes_turns() && only_lacks_results && baseline.has_other_peers {
        Some(Doubt::Unwatched)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use trial_promises::HarmKind::{Lost, Twice};

    use super::*;
    use crate::timeline::Fact::*;
    use crate::timeline::State;

    #[test]
    fn a_failure_that_a_clock_outside_could_explain_does_not_stand() {
        let (loss, repeat) = (Harmed(Lost, "1"), Harmed(Twice, "1"));
        for (facts, expected) in [
            (&[loss][..], None),
            (&[loss, ReadsDatabaseClock], Some(Doubt::Inconclusive(UNKNOWN_LEASE))),
            (&[loss, ReadsDatabaseClock, RealClock], Some(Doubt::Inconclusive(UNKNOWN_LEASE))),
            (&[loss, ReadsDatabaseClock, MaxDelay(90)], Some(Doubt::Repeat)),
            (&[loss, ReadsDatabaseClock, MaxDelay(90), RealClock], None),
            (&[StalledFor(99), MaxStall(9), ReadsDatabaseClock], None),
            (&[StalledFor(400), ReadsDatabaseClock], Some(Doubt::Inconclusive(UNKNOWN_LEASE))),
            (&[loss, repeat, ReadsDatabaseClock], None),
            (&[repeat, HurriedCall], Some(Doubt::Repeat)),
            (&[repeat, HurriedCall, RealClock], None),
            (&[loss, OtherPeers], Some(Doubt::Unwatched)),
            (&[repeat, OtherPeers], None),
        ] {
            let State { plan, baseline, findings, mut seen, clock, .. } = State::new(facts);
            seen.come_up.insert(0, clock.is_fast);
            let of = |outcome| doubt(&plan, baseline.as_ref().unwrap(), outcome, &findings, &seen);

            assert_eq!(of(TryOutcome::Harmed), expected, "{facts:?}");
            assert_eq!(of(TryOutcome::Held), None);
        }
    }
}
