//! Finds what a try that held must not keep quiet about.

use trial_node::Span;
use trial_reports::app::{TryOutcome, TryRecord};
use trial_reports::{Reservation, ReservationKind};

use crate::chain::Chain;
use crate::diagnosis::Evidence;
use crate::plan::Drive;
use crate::rig::Seen;
use crate::tries::Script;
use crate::{client_bugs, words};

/// Lists the reservations of a try, given those of its cluster.
pub(crate) fn of_try(
    cluster: &[Reservation],
    evidence: &Evidence<'_>,
    record: &TryRecord,
) -> Vec<Reservation> {
    let mut all = of_faults(cluster, evidence.script, evidence.seen);
    all.extend(unasked_exit(evidence));
    all.extend(long_stall(evidence, record));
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

/// With `--max-stall`, the user has said what is long. A stall that took a restart has its own line.
fn long_stall(evidence: &Evidence<'_>, record: &TryRecord) -> Option<Reservation> {
    let Evidence { plan, seen, .. } = *evidence;
    let explained = explained_stall(evidence)?;
    let has_recovered = record.outcome == TryOutcome::Held && !evidence.is_stuck();
    if !has_recovered || plan.timing.max_stall.is_some() || seen.longest_stall <= explained.times(2) {
        return None;
    }

    let bug = client_bugs::advice(evidence).map(|advice| format!(" {advice}")).unwrap_or_default();
    Some(ReservationKind::LongStall.because(format!(
        "the application stalled for {} s in test case {}, although the fault and its own timeouts explain at most {}.{bug} To \
         accept or to fail such a stall, set --max-stall",
        seen.longest_stall.as_millis().div_ceil(1000),
        record.name,
        words::seconds(explained),
    )))
}

/// Returns the time for its session, its transaction or a request to time out, its usual delay, and the faults that count as a stall.
fn explained_stall(evidence: &Evidence<'_>) -> Option<Span> {
    let Evidence { plan, script, findings, baseline, .. } = *evidence;
    let timeouts = findings.conducts.iter().map(|it| it.long_absence()).max()?;
    let faults = match script {
        Script::Chain(chain) => {
            chain.steps().filter(|step| step.role.is_some()).filter_map(|step| step.time).max()
        }
        Script::AsWritten => plan.scenario.as_ref().map(|scenario| scenario.duration),
        _ => None,
    };
    Some(
        timeouts
            + baseline?.longest_stall
            + plan.timing.max_delay.unwrap_or_default()
            + faults.unwrap_or_default(),
    )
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
        all.extend(seen.healed.iter().map(|fault| {
            ReservationKind::FaultSkipped.because(format!("{}; give it a `for`", words::healed(fault)))
        }));
    }

    // A default chain aims at every kind of request, but whoever spells one out counts on each step.
    if let Script::Chain(chain @ Chain { title: None, .. }) = script {
        let missed = chain.steps().filter(|step| seen.played.iter().all(|round| !round.contains(step)));
        all.extend(
            missed.map(|step| ReservationKind::FaultMissed.because(format!("the step {step} never fired"))),
        );
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catch_up::Stall;
    use crate::timeline::Fact::{self, *};
    use crate::timeline::State;

    fn kinds(script: &Script, facts: &[Fact]) -> Vec<ReservationKind> {
        let record = TryRecord { outcome: TryOutcome::Held, ..TryRecord::default() };
        let mut state = State::new(facts);
        if let Script::Chain(chain) = script {
            state.seen.played.clone_from(&chain.rounds);
        }
        of_try(&[], &state.evidence(script), &record).into_iter().map(|it| it.kind).collect()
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

    #[test]
    fn a_stall_is_long_if_neither_the_fault_nor_a_timeout_explains_it() {
        let stall = StalledFor(266);
        assert_eq!(kinds(&Script::RollingRestart, &[stall]), [ReservationKind::LongStall]);

        for facts in [
            &[StalledFor(150)][..],
            &[stall, TransactionTimeout(120)],
            &[stall, MaxStall(300)],
            &[stall, MaxDelay(300)],
            &[stall, Stalls(Stall::Silent)],
        ] {
            assert_eq!(kinds(&Script::RollingRestart, facts), [], "{facts:?}");
        }
        assert_eq!(kinds(&Script::Chain("broker-kill:leader:4m".parse().unwrap()), &[stall]), []);
    }
}
