use trial_node::Span;
use trial_process::WriteKind::{Database, File};
use trial_promises::Comparison::{self, Table};
use trial_promises::HarmKind::{self, Changed, Lost, Twice};
use trial_promises::Promise::{AtLeastOnce, AtMostOnce};
use trial_promises::{Delivered, Expected};

use super::{kinds, observe};
use crate::catch_up::Stall::{Crashing, InLibrdkafka, Silent};
use crate::catch_up::streams::Ending::{self, Complete, Incomplete, Stalled};
use crate::catch_up::streams::{Goal, Wait};
use crate::client_bugs::Hang;
use crate::timeline::Fact::{self, *};
use crate::timeline::{ALL, State, names, records};

const STUCK: Ending = Stalled(Silent);

fn with_goal<T>(facts: &[Fact], decide: impl FnOnce(&mut State, Goal<'_>) -> T) -> T {
    let mut state = State::new(facts);
    let calm = Delivered { inputs: records("in", ALL), outputs: records("out", ALL), ..Delivered::default() };
    let expected = Expected::of_run(state.plan.comparison, &calm).unwrap();
    let goal = Goal { expected: &expected, inputs: &calm.inputs, commits: !state.has_own_offsets };
    decide(&mut state, goal)
}

fn settle(state: &mut State, goal: Option<Goal<'_>>) -> Option<(Ending, u64)> {
    let mut wait = Wait::new(goal, state.clock.mark, state.seen.crashes());
    state.play(|state| {
        let ending = wait.look(observe(state));
        wait.learned().note_in(&mut state.seen);
        ending
    })
}

#[track_caller]
fn check(rows: &[(&[Fact], Ending, u64)]) {
    for &(facts, ending, second) in rows {
        assert_eq!(
            with_goal(facts, |state, goal| settle(state, Some(goal))),
            Some((ending, second)),
            "{facts:?}"
        );
    }
}

#[track_caller]
fn check_without_goal(rows: &[(&[Fact], Ending, u64)]) {
    for &(facts, ending, second) in rows {
        assert_eq!(settle(&mut State::new(facts), None), Some((ending, second)), "{facts:?}");
    }
}

#[test]
fn it_is_complete_once_all_input_is_fetched_and_all_outputs_are_read() {
    check(&[
        (&[AtEnd, Outputs(ALL)], Complete, 2),
        (&[Fetched(4), Outputs(ALL)], Complete, 2),
        (&[Fetched(4), Outputs(ALL), At(2), Committed(4)], Complete, 4),
        (&[Fetched(3), Outputs(ALL), At(9), Fetched(4)], Complete, 9),
        (&[AtEnd, Outputs(ALL), Fed(false), At(9), Fed(true)], Complete, 9),
        (&[AtEnd, Outputs(ALL), Read(false), At(9), Read(true)], Complete, 9),
        (&[AtEnd, Outputs(ALL), Keeps(&Outputs("3"))], Complete, 2),
        (&[AtEnd, Outputs(ALL), At(1), ResultFails(true)], Complete, 2),
        (&[AtEnd, Outputs(ALL), ResultFails(true), At(9), ResultFails(false)], Complete, 11),
    ]);
}

#[test]
fn an_output_is_lost_only_if_its_input_is_passed() {
    check(&[
        (&[AtEnd], Incomplete, 70),
        (&[Fetched(4), Committed(2), Outputs("0")], Incomplete, 70),
        (&[Fetched(4), Committed(1), Outputs("0")], STUCK, 620),
        // Some applications commit the offset of the last record, and not the next one.
        (&[Fetched(4), Committed(3), Outputs("012")], Incomplete, 70),
        (&[Fetched(4), Committed(2), Outputs("012")], STUCK, 620),
        (&[OwnOffsets, Fetched(4), Outputs("0")], Incomplete, 70),
        (&[OwnOffsets, Fetched(3), Committed(3), Outputs("0")], STUCK, 620),
        (&[AtEnd, NextApp, Fetched(4), Committed(0)], STUCK, 620),
        (&[Compares(Comparison::Outputs), Committed(2)], STUCK, 620),
        (&[Compares(Comparison::Outputs), AtEnd], Incomplete, 70),
    ]);
}

#[test]
fn a_loss_needs_silence() {
    check(&[
        (&[AtEnd, At(70), Outputs(ALL)], Complete, 72),
        (&[AtEnd, At(71), Outputs(ALL)], Incomplete, 70),
        (&[AtEnd, At(30), Outputs("0")], Incomplete, 100),
        (&[AtEnd, At(30), Produces("out")], Incomplete, 100),
        (&[AtEnd, At(30), Produces("log")], Incomplete, 70),
        (&[Committed(2), At(30), Committed(3)], Incomplete, 100),
        (&[AtEnd, Read(false), At(200), Read(true)], Incomplete, 200),
        (&[AtEnd, Starting(true), At(200), Starting(false)], Incomplete, 200),
    ]);
}

#[test]
fn the_silence_is_longer_where_records_may_be_held_back() {
    check(&[
        (&[AtEnd, UsualLull(20)], Incomplete, 90),
        (&[AtEnd, MaxDelay(100)], Incomplete, 170),
        (&[AtEnd, WritesTo(Database)], Incomplete, 360),
        (&[AtEnd, WritesTo(Database), MaxDelay(5)], Incomplete, 75),
        (&[AtEnd, WritesTo(File)], Incomplete, 70),
        (&[AtEnd, HasRows], Incomplete, 360),
        (&[AtEnd, HasRows, NoOutputTopic], Incomplete, 70),
    ]);
}

#[test]
fn at_most_once_may_lose_but_must_reach_the_end() {
    check(&[
        (&[Promises(AtMostOnce), AtEnd], Complete, 2),
        (&[Promises(AtMostOnce), OwnOffsets, Fetched(4)], Complete, 2),
        (&[Promises(AtMostOnce), AtEnd, Holds("retry")], Complete, 70),
        (&[Promises(AtMostOnce), Fetched(4), Committed(2)], STUCK, 620),
        (&[Promises(AtLeastOnce), AtEnd], Incomplete, 70),
    ]);
}

#[test]
fn a_table_must_keep_its_values() {
    check(&[
        (&[Compares(Table), AtEnd, Outputs(ALL)], Complete, 35),
        (&[Compares(Table), AtEnd, Outputs(ALL), Holds("retry")], Complete, 70),
        (&[Compares(Table), AtEnd, Outputs(ALL), At(35), Spoils("1")], Incomplete, 105),
        (&[Compares(Table), AtEnd, Spoils(ALL), At(50), Outputs(ALL)], Complete, 85),
        (&[Compares(Table), Committed(2), Outputs("01"), At(50), Spoils("0")], STUCK, 620),
    ]);
}

#[test]
fn a_share_group_must_acknowledge_its_last_record() {
    check(&[
        (&[InShareGroup, AtEnd, Outputs(ALL)], Complete, 2),
        (&[InShareGroup, Fetched(4), Committed(3), Outputs(ALL), At(30), Committed(4)], Complete, 32),
        (&[InShareGroup, Fetched(4), Committed(3), Outputs(ALL)], STUCK, 620),
        (&[InShareGroup, Fetched(4), Committed(3), Outputs("012")], STUCK, 620),
        (&[InShareGroup, AtEnd, Outputs("012")], Incomplete, 70),
    ]);
}

#[test]
fn nothing_is_lost_while_records_wait_in_a_topic() {
    check(&[
        (&[AtEnd, Holds("link")], STUCK, 620),
        (&[AtEnd, Holds("retry")], STUCK, 3_900),
        (&[AtEnd, Holds("link"), Holds("retry")], STUCK, 3_900),
        (&[AtEnd, Holds("retry"), MaxDelay(100)], STUCK, 720),
        (&[AtEnd, Holds("retry"), At(900), Finishes("retry")], Incomplete, 970),
        (&[AtEnd, Holds("retry"), At(900), Finishes("retry"), Outputs(ALL)], Complete, 902),
        (&[AtEnd, Holds("retry"), Outputs(ALL), UsualLull(5)], Complete, 75),
        (&[AtEnd, Holds("retry"), NeverFinishes("retry")], Incomplete, 70),
    ]);
}

#[test]
fn endless_commits_stop_counting_as_progress() {
    const BEATS: Fact = Keeps(&Finishes("beat"));
    // The topic is given up at 3,900 s, and its offsets drop out one look later.
    check(&[
        (&[AtEnd, BEATS], Incomplete, 3_971),
        (&[AtEnd, BEATS, MaxDelay(10)], Incomplete, 161),
        (&[AtEnd, BEATS, MaxDelay(10), At(50), Outputs("0")], Incomplete, 211),
        (&[Committed(1), BEATS, MaxDelay(10), At(50), AtEnd], Incomplete, 211),
        (&[AtEnd, BEATS, KnownEndless("beat")], Incomplete, 70),
        (&[AtEnd, Keeps(&Finishes("in")), MaxDelay(10)], Incomplete, 161),
    ]);
}

#[test]
fn it_is_stuck_after_a_long_time_without_progress() {
    check(&[
        (&[], STUCK, 620),
        (&[At(620), Outputs("0")], STUCK, 1_240),
        (&[Outputs("0"), At(100), Committed(1)], STUCK, 720),
        (&[At(100), Fetched(4)], STUCK, 620),
        (&[AtEnd, Keeps(&Produces("out"))], STUCK, 620),
        (&[Promises(AtLeastOnce), Outputs("0"), Keeps(&Outputs("0"))], STUCK, 620),
        (&[Starting(true), At(700), Starting(false)], STUCK, 700),
        (&[UsualLull(30), MaxDelay(100)], STUCK, 750),
        (&[TransactionTimeout(60)], STUCK, 620),
        (&[NextApp, TransactionTimeout(900)], STUCK, 1_460),
    ]);
}

#[test]
fn three_crashes_without_progress_end_the_wait() {
    check(&[
        (&[Keeps(&Exits(1))], Stalled(Crashing), 3),
        (&[Keeps(&Exits(1)), At(3), Outputs("0")], Stalled(Crashing), 6),
        (&[Exits(1), At(1), Exits(1), Exits(1)], STUCK, 620),
        (&[Keeps(&Exits(0))], STUCK, 620),
        (&[AtEnd, Outputs(ALL), At(2), Exits(1), Exits(1), Exits(1)], Complete, 2),
    ]);
}

#[test]
fn markers_in_the_input_do_not_make_a_late_output_look_lost() {
    check(&[
        (&[Fetched(2), Committed(2), Outputs("0")], Incomplete, 70),
        (&[LastFed(4), Fetched(2), Committed(2), Outputs("0")], STUCK, 620),
    ]);
}

#[test]
fn a_known_hang_or_a_broken_promise_ends_the_wait_early() {
    check(&[
        (&[OwesOffsets("librdkafka")], Stalled(InLibrdkafka(Hang::SendingOffsets)), 70),
        (
            &[OwesOffsets("librdkafka"), At(30), Outputs("0")],
            Stalled(InLibrdkafka(Hang::SendingOffsets)),
            100,
        ),
        (&[OwesOffsets("apache-kafka-java")], STUCK, 620),
        (&[Outputs("00")], Complete, 70),
        (&[Promises(AtLeastOnce), Outputs("00")], STUCK, 620),
        (&[Promises(AtLeastOnce), Outputs("9")], Complete, 70),
    ]);
}

#[test]
fn the_real_clock_shortens_waits_and_a_busy_machine_lengthens_them() {
    check(&[
        (&[RealClock, AtEnd, Outputs(ALL)], Complete, 1),
        (&[RealClock, AtEnd], Incomplete, 15),
        (&[RealClock, AtEnd, HasRows], Incomplete, 70),
        (&[RealClock], STUCK, 90),
        (&[RealClock, AtEnd, Holds("retry")], STUCK, 90),
        (&[FairMs(1), AtEnd, Outputs(ALL)], Complete, 20),
        (&[FairMs(1), AtEnd], Incomplete, 1_000),
        (&[FairMs(1)], STUCK, 5_000),
        (&[FairMs(1), AtEnd, Holds("retry")], STUCK, 5_000),
    ]);
}

#[test]
fn a_run_without_faults_waits_for_silence() {
    check_without_goal(&[
        (&[AtEnd, Outputs(ALL)], Complete, 35),
        (&[AtEnd, At(35), Outputs(ALL)], Complete, 70),
        (&[AtEnd, UsualLull(10)], Complete, 45),
        (&[Fetched(4)], Complete, 130),
        (&[Fetched(4), Outputs(ALL)], Complete, 35),
        (&[Fetched(4), Outputs(ALL), InGroup], Complete, 70),
        (&[Fetched(4), Outputs(ALL), Committed(1)], Complete, 70),
        (&[Fetched(3), Outputs(ALL)], STUCK, 620),
        (&[Keeps(&Exits(1))], Stalled(Crashing), 3),
        // Only the first 40 outputs are progress.
        (&[AtEnd, Keeps(&Outputs("0"))], Complete, 660),
        (&[AtEnd, Read(false)], STUCK, 620),
        (&[AtEnd, Holds("link")], Complete, 620),
    ]);
}

#[test]
fn only_the_first_run_waits_for_unknown_delays() {
    check_without_goal(&[
        (&[FirstRun, AtEnd, Outputs("012")], Complete, 35),
        (&[FirstRun, AtEnd, Outputs("012"), WritesTo(Database)], Complete, 360),
        (&[FirstRun, AtEnd, Outputs(ALL), WritesTo(Database)], Complete, 35),
        (&[AtEnd, Outputs("012"), WritesTo(Database)], Complete, 35),
        (&[FirstRun, AtEnd, HasRows, Rows(ALL)], Complete, 360),
        (&[FirstRun, AtEnd, MaxDelay(100)], Complete, 170),
        (&[FirstRun, AtEnd, Holds("retry"), Finishes("retry"), Produces("retry")], Complete, 360),
        (&[FirstRun, AtEnd, Holds("link"), Finishes("link"), Produces("out")], Complete, 35),
        (&[FirstRun, AtEnd, Holds("link")], Complete, 3_900),
    ]);
}

#[test]
fn a_wait_learns_the_longest_lull_and_the_endless_topics() {
    let mut state = State::new(&[AtEnd, At(20), Outputs("01"), At(25), Outputs("23")]);
    settle(&mut state, None);
    assert_eq!(state.seen.lull, Span::from_secs(20));

    let mut state = State::new(&[AtEnd, Finishes("retry"), Keeps(&Finishes("beat"))]);
    settle(&mut state, None);
    assert_eq!(state.seen.endless, names(&["beat"]));
}

#[test]
fn the_ending_decides_on_a_flush_and_a_restart() {
    let rows: &[(&[Fact], Ending, bool, bool)] = &[
        (&[], Complete, false, false),
        (&[OwnOffsets], Complete, false, false),
        (&[], Incomplete, true, false),
        (&[OwnOffsets], Incomplete, true, true),
        (&[], STUCK, true, true),
        (&[], Stalled(Crashing), false, true),
        (&[], Stalled(InLibrdkafka(Hang::SendingOffsets)), false, true),
    ];
    for &(facts, ending, flushes, restarts) in rows {
        let steps = with_goal(facts, |_, goal| (ending.needs_flush(), ending.needs_restart(goal)));
        assert_eq!(steps, (flushes, restarts), "{ending:?} with {facts:?}");
    }

    for (fact, ending, flushes) in
        [(AtEnd, Complete, false), (Fetched(4), Complete, true), (Fetched(4), STUCK, false)]
    {
        assert_eq!(
            ending.needs_flush_without_goal(&State::new(&[fact]).reading()),
            flushes,
            "{ending:?} with {fact:?}"
        );
    }
}

#[test]
fn a_flush_has_helped_if_no_output_is_missing() {
    let rows: &[(&[Fact], bool)] = &[
        (&[Outputs(ALL)], true),
        (&[Outputs("01233")], true),
        (&[Outputs("0122")], false),
        (&[Compares(Table), Spoils(ALL)], false),
    ];
    for &(facts, expected) in rows {
        let is_reached =
            with_goal(facts, |state, goal| goal.is_reached(&state.outputs, state.plan.comparison));
        assert_eq!(is_reached, expected, "{facts:?}");
    }
}

#[test]
fn a_restart_hides_no_stall() {
    let rows = [
        (Incomplete, Complete, Some(Silent)),
        (Incomplete, Incomplete, None),
        (Incomplete, Stalled(Crashing), Some(Crashing)),
        (Stalled(InLibrdkafka(Hang::SendingOffsets)), Complete, Some(InLibrdkafka(Hang::SendingOffsets))),
        (Stalled(Crashing), Incomplete, Some(Crashing)),
        (Stalled(InLibrdkafka(Hang::SendingOffsets)), STUCK, Some(Silent)),
    ];
    for (first, second, stall) in rows {
        assert_eq!(first.stall_after_restart(second), stall, "{first:?}, then {second:?}");
    }
}

#[test]
fn a_missing_output_is_either_lost_or_unreached() {
    let rows: &[(&[Fact], &[HarmKind], usize)] = &[
        (&[AtEnd, Outputs(ALL)], &[], 0),
        (&[AtEnd, Outputs("03")], &[Lost, Lost], 0),
        (&[Committed(2), Outputs("0")], &[Lost], 2),
        (&[Outputs("00")], &[Twice], 3),
        (&[AtEnd, Outputs("001"), Holds("retry")], &[Twice], 2),
        (&[OwnOffsets, Fetched(4), Outputs("123")], &[Lost], 0),
        (&[OwnOffsets, Fetched(3), Outputs("123")], &[], 1),
        (&[InShareGroup, Committed(3), Outputs("01")], &[Lost], 1),
        (&[Compares(Table), AtEnd, Outputs(ALL), Spoils("0")], &[Changed], 0),
        (&[Compares(Table), Committed(2), Outputs(ALL), Spoils("0")], &[], 1),
    ];
    for &(facts, harms, unreached) in rows {
        let caught = with_goal(facts, |state, goal| goal.judge(state.caught(), &state.reading()));
        assert_eq!((&kinds(&caught)[..], caught.unreached), (harms, unreached), "{facts:?}");
    }
}
