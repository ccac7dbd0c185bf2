//! Lists the reservations of one test case.

use trial_reports::{Reservation, ReservationKind};

use crate::chain::{Chain, Verb};
use crate::diagnosis::Evidence;
use crate::plan::Drive;
use crate::rig::Seen;
use crate::tries::Script;
use crate::words;

/// Lists the reservations of a try, given those of its cluster.
pub(crate) fn of_try(cluster: &[Reservation], evidence: &Evidence<'_>) -> Vec<Reservation> {
    let mut all = of_faults(cluster, evidence.script, evidence.seen);
    all.extend(unasked_exit(evidence));
    all
}

/// Trial starts a process again whenever it exits, which would hide that it cannot keep running.
fn unasked_exit(evidence: &Evidence<'_>) -> Option<Reservation> {
    let Evidence { plan, script, seen, .. } = *evidence;
    let is_done = plan.drive() == Drive::Itself && seen.crashes() == 0;
    if !matches!(script, Script::Calm { .. }) || is_done {
        return None;
    }

    let ended = words::exit(seen, "in a run without faults")?;
    let what = format!("the application {ended}. Trial started it again{}", words::leftover_state(plan));
    Some(ReservationKind::UnaskedExit.because(what))
}

/// Picks the cluster's reservations that bear on the application. The scenario's own checks decide no try.
fn of_faults(cluster: &[Reservation], script: &Script, seen: &Seen) -> Vec<Reservation> {
    let relevant = cluster.iter().filter(|it| match it.kind {
        ReservationKind::FaultSkipped | ReservationKind::FaultMissed => *script == Script::AsWritten,
        ReservationKind::SettingIgnored | ReservationKind::KnownDifference => true,
        _ => false,
    });

    let mut all = Vec::from_iter(relevant.cloned());
    if *script == Script::AsWritten {
        all.extend(seen.healed.iter().map(|fault| ReservationKind::FaultEnded.because(words::healed(fault))));
    }

    // A default chain aims at every kind of request, but whoever spells one out counts on each step.
    if let Script::Chain(chain @ Chain { title: None, .. }) = script {
        // A sound application gives `kill-at-risk` no reason to fire.
        let counted = chain.steps().filter(|step| step.verb != Verb::KillAtRisk);
        let missed = counted.filter(|step| seen.played.iter().all(|round| !round.contains(step)));
        all.extend(
            missed.map(|step| ReservationKind::FaultMissed.because(format!("the step {step} never fired"))),
        );
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::Fact::{self, *};
    use crate::timeline::State;

    fn kinds(script: &Script, facts: &[Fact]) -> Vec<ReservationKind> {
        of_try(&[], &State::new(facts).evidence(script)).into_iter().map(|it| it.kind).collect()
    }

    #[test]
    fn only_a_producer_may_end_by_itself_without_faults() {
        let calm = Script::Calm { is_varied: false };
        for facts in [&[Exits(1)][..], &[Exits(0)], &[NoInput, Exits(1)]] {
            assert_eq!(kinds(&calm, facts), [ReservationKind::UnaskedExit], "{facts:?}");
        }
        assert_eq!(kinds(&calm, &[NoInput, Exits(0)]), []);
        assert_eq!(kinds(&Script::RollingRestart, &[Exits(1)]), []);
    }
}
