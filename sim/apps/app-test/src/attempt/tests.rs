use trial_promises::HarmKind::Lost;
use trial_promises::Promise;
use trial_wire::ApiKey::{EndTxn, Produce};

use super::*;
use crate::catch_up::Stall::{Crashing, InLibrdkafka, Refusing, Silent};
use crate::client_bugs::Hang;
use crate::timeline::Fact::{self, *};
use crate::timeline::{State, aim};

#[track_caller]
fn check(script: Script, rows: &[(&[Fact], TryOutcome)]) {
    let it = Try { name: String::new(), ..script.with_seed(1) };
    for &(facts, outcome) in rows {
        let mut record = TryRecord::default();
        conclude(&mut record, &it, &State::new(facts).evidence(&it.script), None);
        assert_eq!(record.outcome, outcome, "{facts:?}");
    }
}

#[test]
fn harm_outranks_a_stall_and_a_stall_outranks_a_missed_fault() {
    check(
        Script::Join(None),
        &[
            (&[], TryOutcome::Held),
            (&[Harmed(Lost, "1"), Stalls(Silent)], TryOutcome::Harmed),
            (&[Stalls(Refusing), NoStrike], TryOutcome::Stuck),
            (&[Unreached(1)], TryOutcome::Stuck),
            (&[Unreached(1), Promises(Promise::AtMostOnce)], TryOutcome::Held),
            (&[Stalls(Silent), Promises(Promise::AtMostOnce)], TryOutcome::Stuck),
            (&[NoStrike], TryOutcome::Missed),
        ],
    );
    check(Script::Calm { is_varied: false }, &[(&[NoStrike], TryOutcome::Held)]);
}

#[test]
fn a_stall_in_the_client_is_excused_if_a_restart_brought_all_outputs() {
    check(
        Script::Error(aim(Produce), "ERROR"),
        &[
            (&[Stalls(Silent)], TryOutcome::Held),
            (&[Stalls(Silent), Unreached(1)], TryOutcome::Stuck),
            (&[Stalls(Crashing)], TryOutcome::Stuck),
            (&[Stalls(InLibrdkafka(Hang::SendingOffsets))], TryOutcome::Stuck),
        ],
    );
    check(Script::Error(aim(EndTxn), "ERROR"), &[(&[Stalls(Silent)], TryOutcome::Stuck)]);
    check(
        Script::RollingRestart,
        &[
            (&[Stalls(InLibrdkafka(Hang::SendingOffsets))], TryOutcome::Held),
            (&[Stalls(InLibrdkafka(Hang::SendingOffsets)), Unreached(1)], TryOutcome::Stuck),
            (&[Stalls(Silent)], TryOutcome::Stuck),
        ],
    );
}

#[test]
fn a_stall_fails_if_neither_the_fault_nor_a_timeout_explains_it() {
    let stall = StalledFor(266);
    check(
        Script::RollingRestart,
        &[
            (&[stall], TryOutcome::Stuck),
            (&[StalledFor(150)], TryOutcome::Held),
            (&[stall, HadReasonFor(200)], TryOutcome::Held),
            (&[stall, TransactionTimeout(120)], TryOutcome::Held),
            (&[stall, MaxStall(300)], TryOutcome::Held),
            (&[stall, MaxDelay(300)], TryOutcome::Held),
            (&[stall, Stalls(InLibrdkafka(Hang::FetchingOffsets))], TryOutcome::Held),
        ],
    );

    let chain = |steps: &str| Script::Chain(steps.parse().unwrap());
    check(chain("broker-kill:leader:4m"), &[(&[stall], TryOutcome::Held)]);
    check(chain("kill:4m"), &[(&[stall], TryOutcome::Stuck)]);
}

#[test]
fn a_bound_on_stalls_allows_no_excuse() {
    let hang = Stalls(InLibrdkafka(Hang::FetchingOffsets));
    check(
        Script::Join(None),
        &[
            (&[StalledFor(300), HadReasonFor(300), MaxStall(60)], TryOutcome::Stuck),
            (&[StalledFor(60), MaxStall(60)], TryOutcome::Held),
            (&[StalledFor(61), MaxStall(60)], TryOutcome::Stuck),
            (&[hang, StalledFor(70)], TryOutcome::Held),
            (&[hang, StalledFor(70), MaxStall(60)], TryOutcome::Stuck),
        ],
    );
}
