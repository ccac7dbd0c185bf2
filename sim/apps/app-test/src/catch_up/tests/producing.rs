use crate::catch_up::Stall;
use crate::catch_up::producing::Ending::{self, Idle, Stalled, WentOn};
use crate::catch_up::producing::Wait;
use crate::timeline::Fact::{self, *};
use crate::timeline::State;

#[track_caller]
fn check(rows: &[(&[Fact], Ending, u64)]) {
    for &(facts, ending, second) in rows {
        let mut state = State::new(facts);
        let mut wait = Wait::new(state.baseline.as_ref(), &state.seen, state.clock.mark);
        let ended = state.play(|state| wait.look(state.clock, &state.seen, state.is_gone));
        assert_eq!(ended, Some((ending, second)), "{facts:?}");
    }
}

#[test]
fn a_producer_that_never_idles_must_go_on() {
    check(&[
        (&[NeverIdles], Stalled, 620),
        (&[NeverIdles, ReportsMore(5), Exits(1)], Stalled, 620),
        (&[NeverIdles, At(620), ReportsMore(1)], WentOn, 690),
        (&[NeverIdles, ReportsMore(5), At(1), ReportsMore(200)], WentOn, 71),
        (&[NeverIdles, ReportsMore(5), At(1), ReportsMore(201)], WentOn, 1),
        (&[NeverIdles, At(9), Exits(1)], WentOn, 9),
        (&[NeverIdles, At(9), Gone], WentOn, 9),
    ]);
}

#[test]
fn any_other_may_fall_silent() {
    check(&[
        (&[], Idle, 70),
        (&[FirstRun], Idle, 70),
        (&[At(10), ReportsMore(1)], Idle, 115),
        (&[At(10), ReportsMore(201)], Idle, 45),
        (&[At(10), ReportsMore(201), At(45), ReportsMore(1)], WentOn, 45),
        (&[At(10), ReportsMore(201), At(20), Gone], WentOn, 20),
        (&[Keeps(&ReportsMore(1))], WentOn, 72),
    ]);
}

#[test]
fn only_unusual_silence_is_a_stall() {
    let found = [WentOn, Idle, Stalled].map(|ending| (ending.stall(), ending.has_idled()));
    assert_eq!(found, [(None, false), (None, true), (Some(Stall::Silent), true)]);
}
