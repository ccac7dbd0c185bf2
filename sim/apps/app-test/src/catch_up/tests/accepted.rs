use trial_node::Span;
use trial_promises::HarmKind::{self, Lost, Partial, Twice};
use trial_promises::Promise::AtMostOnce;
use trial_promises::Spread;
use trial_wire::ApiKey;

use super::{kinds, observe};
use crate::catch_up::Caught;
use crate::catch_up::accepted::{Scope, Wait};
use crate::plan::Drive;
use crate::timeline::Fact::{self, *};
use crate::timeline::{ALL, State};

const SERVICE: &[Fact] = &[TakesRequests, Sends(ApiKey::OffsetCommit), Accepts("01")];
const PRODUCER: &[Fact] = &[NoInput, Reports("01")];

struct Settled {
    second: u64,
    needs_flush: bool,
    caught: Caught,
}

fn settle(state: &mut State) -> Settled {
    let plan = state.plan.clone();
    let baseline = state.baseline.clone();
    let scope = if plan.drive() == Drive::Itself {
        Scope::so_far(&state.seen, state.outputs.clone())
    } else {
        Scope::All
    };

    let mut wait = Wait::new(&plan, baseline.as_ref(), scope, state.clock.mark);
    let ended = state.play(|state| {
        let is_over = wait.look(observe(state), &state.requests);
        wait.learned().note_in(&mut state.seen);
        is_over.then(|| wait.judge(state.caught(), &state.seen, &state.requests))
    });
    let (caught, second) = ended.expect("the wait ends");
    Settled { second, needs_flush: wait.needs_flush(), caught }
}

/// A row has the harm, the number of unreached outputs, and the second at which the wait ends.
#[track_caller]
fn check(app: &[Fact], rows: &[(&[Fact], &[HarmKind], usize, u64)]) {
    for &(facts, harms, unreached, end) in rows {
        let Settled { second, caught, .. } = settle(&mut State::new(&[app, facts].concat()));
        assert_eq!((&kinds(&caught)[..], caught.unreached, second), (harms, unreached, end), "{facts:?}");
    }
}

#[test]
fn a_service_owes_what_it_has_accepted() {
    check(
        SERVICE,
        &[
            (&[Outputs("01")], &[], 0, 2),
            (&[Outputs("01"), Refuses("2")], &[], 0, 2),
            (&[Outputs("01"), Starting(true), Read(false)], &[], 0, 2),
            (&[Outputs("01"), At(1), ResultFails(true)], &[], 0, 2),
            (&[Outputs("011"), Restarted], &[Twice], 0, 2),
            (&[Outputs("01"), At(1), Accepts("2")], &[Lost], 0, 360),
            (&[Outputs("0"), Promises(AtMostOnce)], &[Lost], 0, 2),
            // Only the first 20 outputs are progress.
            (&[Outputs("01"), Keeps(&Outputs("1"))], &[Twice], 0, 20),
        ],
    );
}

#[test]
fn a_missing_output_gets_time_to_leave_an_outbox() {
    check(
        SERVICE,
        &[
            (&[Outputs("0"), At(360), Outputs("1")], &[], 0, 362),
            (&[Outputs("0"), At(361), Outputs("1")], &[Lost], 0, 360),
            (&[At(100), Outputs("0")], &[Lost], 0, 460),
            (&[Outputs("0"), UsualLull(20)], &[Lost], 0, 380),
            (&[Outputs("0"), MaxDelay(20)], &[Lost], 0, 90),
            (&[Outputs("0"), RealClock], &[Lost], 0, 70),
            (&[Outputs("0"), FairMs(1)], &[Lost], 0, 1_000),
            (&[Outputs("0"), Read(false)], &[Lost], 0, 620),
            (&[Outputs("0"), Starting(true), At(500), Starting(false)], &[Lost], 0, 500),
        ],
    );
}

#[test]
fn an_output_behind_a_backlog_is_unreached() {
    check(
        SERVICE,
        &[
            (&[Outputs("00"), Holds("link")], &[Twice], 1, 620),
            (&[Outputs("0"), Holds("retry")], &[], 1, 3_900),
            (&[Outputs("0"), Holds("link"), At(100), Finishes("link")], &[Lost], 0, 460),
            (&[Outputs("01"), Holds("link"), UsualLull(5)], &[], 0, 75),
            (&[Outputs("01"), Keeps(&Finishes("beat")), MaxDelay(10)], &[], 0, 83),
        ],
    );
}

#[test]
fn the_first_run_waits_longer_and_is_held_to_itself() {
    check(
        SERVICE,
        &[
            (&[FirstRun, Outputs("01")], &[], 0, 35),
            (&[FirstRun, Outputs("01"), Refuses("2")], &[], 0, 35),
            (&[FirstRun, Outputs("0")], &[], 0, 360),
            (&[FirstRun, Outputs("01"), HasRows, Rows("0")], &[], 0, 360),
            (&[FirstRun, Outputs("01"), HasRows, Rows("01")], &[], 0, 35),
            (&[FirstRun, Outputs("01"), Holds("link")], &[], 0, 3_900),
        ],
    );
    check(
        PRODUCER,
        &[
            (&[FirstRun, Outputs("01")], &[], 0, 2),
            (&[FirstRun, Outputs("02")], &[Lost], 0, 360),
            (&[FirstRun, Outputs("0"), Sends(ApiKey::OffsetCommit), Holds("link")], &[Lost], 0, 360),
        ],
    );
}

#[test]
fn a_producer_owes_what_it_had_reported_when_the_wait_began() {
    check(
        PRODUCER,
        &[
            (&[Outputs("01")], &[], 0, 2),
            (&[Outputs("0")], &[Lost], 0, 360),
            (&[Outputs("01"), Keeps(&ReportsMore(1)), Keeps(&Outputs("7"))], &[], 0, 2),
            (&[Outputs("01"), Keeps(&Finishes("link"))], &[], 0, 2),
            (&[Outputs("0122")], &[Twice], 0, 2),
            (&[Restarted, Outputs("011")], &[Twice], 0, 2),
            (&[Restarted, Reports("01"), Outputs("0101")], &[], 0, 2),
            (&[Restarted, Reports("01"), Outputs("010")], &[Lost], 0, 360),
            (&[Restarted, Reports("01"), Outputs("01011")], &[Twice], 0, 2),
        ],
    );
}

#[test]
fn a_refused_request_that_is_half_done_is_waited_for() {
    let calm = State::new(&[Accepts(ALL), Outputs(ALL), Rows(ALL)]);
    let mut state = State::new(&[TakesRequests, HasRows, Refuses("0"), Rows("0")]);
    state.baseline.as_mut().unwrap().spread = Spread::learn(&calm.requests, &calm.outputs);

    let Settled { second, caught, .. } = settle(&mut state);
    assert_eq!((kinds(&caught), second), (vec![Partial], 360));
}

#[test]
fn only_a_service_with_all_its_outputs_needs_no_flush() {
    for (app, ids, expected) in [(SERVICE, "01", false), (SERVICE, "0", true), (PRODUCER, "01", true)] {
        let facts = [app, &[Outputs(ids)]].concat();
        assert_eq!(settle(&mut State::new(&facts)).needs_flush, expected, "{facts:?}");
    }
}

#[test]
fn a_wait_learns_the_longest_lull() {
    let mut state = State::new(&[SERVICE, &[At(20), Outputs("0"), At(25), Outputs("1")]].concat());
    settle(&mut state);
    assert_eq!(state.seen.lull, Span::from_secs(20));
}
