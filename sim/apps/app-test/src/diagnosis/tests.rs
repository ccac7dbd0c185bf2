use trial_node::Span;
use trial_process::WriteKind::{Database, File, Http};
use trial_promises::HarmKind::{Changed, Invented, Lost, Partial, Twice};
use trial_wire::ApiKey::{EndTxn, Produce, TxnOffsetCommit};

use super::*;
use crate::mistake::Mistake::*;
use crate::timeline::Fact::{self, *};
use crate::timeline::{State, aim};
use crate::tries::Moment;

const LOSS: Fact = Harmed(Lost, "1");
const REPEAT: Fact = Harmed(Twice, "1");

/// The facts in `shared` follow those of each row.
#[track_caller]
fn check(script: &Script, shared: &[Fact], rows: &[(&[Fact], Option<Mistake>)]) {
    for &(facts, expected) in rows {
        let state = State::new(&[facts, shared].concat());
        assert_eq!(mistake(&state.evidence(script)), expected, "{facts:?}");
    }
}

fn kill() -> Script {
    Script::Kill(Moment::Request(aim(Produce)), Span::ZERO)
}

#[test]
fn a_cause_needs_harm_and_a_single_fault() {
    check(
        &kill(),
        &[Exhausted],
        &[(&[LOSS], Some(DeliveriesExhausted)), (&[], None), (&[LOSS, NoStrike], None)],
    );
    check(&Script::AsWritten, &[Exhausted], &[(&[LOSS], None)]);
}

#[test]
fn harm_from_unusual_input() {
    check(
        &Script::AbortedInput,
        &[Harmed(Invented, "9")],
        &[
            (&[], None),
            (&[SeesAborted], Some(ReadsUncommitted)),
            (&[SeesAborted, Compares(Comparison::Outputs), Harmed(Lost, "01")], Some(ReadsUncommitted)),
            (&[InShareGroup], Some(ShareGroupReadsAborted)),
        ],
    );
    check(&Script::Resend, &[], &[(&[REPEAT], Some(NoDeduplication)), (&[LOSS], None)]);
}

#[test]
fn losses_of_a_consumer() {
    check(
        &kill(),
        &[Fetched(4), LOSS],
        &[
            (&[AtEnd], None),
            (&[AtEnd, KilledAt(2)], Some(EarlyCommit)),
            (&[AtEnd, KilledAt(1)], None),
            (&[KilledAt(2)], None),
            (&[AtEnd, KilledAt(1), Harmed(Lost, "0")], None),
            (&[AtEnd, KilledAt(2), WritesTo(File)], None),
            (&[AtEnd, KilledAt(2), WritesTo(File), InGroup], Some(EarlyCommit)),
            (&[AtEnd, KilledAt(1), WritesTo(Database)], Some(DoneBeforeWritten)),
            (&[InShareGroup], Some(EarlyAccept)),
            (&[InShareGroup, Exhausted], Some(DeliveriesExhausted)),
            (&[Aborts, Sends(TxnOffsetCommit)], Some(NoSeekAfterAbort)),
            (&[Aborts], None),
            (&[Aborts, Sends(TxnOffsetCommit), Restarted], None),
            (&[Aborts, Sends(TxnOffsetCommit), AtEnd], None),
            (&[Resumes(Origin::Reset, 2), UsuallyCommits], Some(ResetToLatest)),
            (&[Resumes(Origin::Reset, 1), UsuallyCommits], None),
            (&[Resumes(Origin::Reset, 2)], Some(RestartsAtEnd)),
            (&[Resumes(Origin::End, 2), UsuallyCommits], Some(RestartsAtEnd)),
            (&[Resumes(Origin::Own, 2)], Some(EarlyCheckpoint)),
            (&[Resumes(Origin::Own, 2), Sends(EndTxn)], None),
            (&[Resumes(Origin::Own, 2), InGroup, UsuallyCommits], None),
            (&[Resumes(Origin::Commit, 2)], None),
            (&[Resumes(Origin::Commit, 2), AcksZero("out")], Some(NoAcks)),
            (&[Resumes(Origin::Commit, 1), AcksZero("out")], None),
            (&[AcksOne], None),
            (&[HasRows, Produces("out"), Outputs("1")], None),
        ],
    );
    check(
        &Script::KillWhileProcessing(vec![30, 60], Span::ZERO),
        &[AtEnd, WritesTo(Database), LOSS],
        &[(&[KilledAt(2)], Some(EarlyCommit)), (&[KilledAt(1)], None)],
    );
}

#[test]
fn a_kill_at_risk_names_the_commit_only_if_that_was_ahead() {
    check(
        &Script::Chain(Chain::new(vec![vec![Verb::KillAtRisk.lasting(1)]])),
        &[LOSS],
        &[
            (&[KilledFor(Hazard::Loss)], Some(EarlyCommit)),
            (&[KilledFor(Hazard::Loss), AcksZero("out")], Some(NoAcks)),
            (&[KilledFor(Hazard::Loss), AcksZero("metrics")], Some(EarlyCommit)),
            (&[KilledFor(Hazard::Repeat)], None),
            (&[], None),
        ],
    );
}

#[test]
fn losses_after_failed_writes() {
    let leader = Script::Broker(aim(Produce), BrokerFault::KillLeader("out-0".to_owned()));
    for script in [leader, Script::RollingRestart] {
        check(&script, &[LOSS], &[(&[AcksOne], Some(WeakAcks)), (&[], None)]);
    }
    check(
        &Script::Error(aim(Produce), "ERROR"),
        &[AtEnd, LOSS],
        &[(&[], Some(CommitAfterFailedWrite)), (&[Aborts], None), (&[Restarted], None)],
    );
    check(&Script::Error(aim(EndTxn), "ERROR"), &[AtEnd, LOSS], &[(&[], None)]);
    check(
        &Script::RefuseWrites(aim(Produce), Span::ZERO),
        &[LOSS],
        &[
            (&[AtEnd], Some(CommitAfterRefusedWrite)),
            (&[Fetched(4)], Some(DropsRefusedWrite)),
            (&[AtEnd, AcksZero("out")], Some(NoAcks)),
            (&[AtEnd, Sends(EndTxn)], None),
            (&[NoInput], Some(UncheckedDelivery)),
        ],
    );
}

#[test]
fn losses_of_a_service_or_a_relay() {
    check(
        &kill(),
        &[Produces("out")],
        &[
            (&[WritesTo(Database), LOSS], Some(OutboxDrops)),
            (&[TakesRequests, LOSS], Some(EarlyAnswer)),
            (&[TakesRequests, WritesTo(Database), LOSS], None),
            (&[TakesRequests, WritesTo(Database), HasRows, LOSS], Some(EarlyAnswer)),
            (&[TakesRequests, HasRows, Rows("1"), Harmed(Partial, "1")], Some(DualWrite)),
            (&[TakesRequests, HasRows, Outputs("1"), LOSS], Some(EventBeforeRow)),
            (&[TakesRequests, HasRows, Rows("0"), Outputs("1"), Harmed(Lost, "01")], None),
            (&[NoInput, WritesTo(Database), LOSS], None),
        ],
    );
}

#[test]
fn duplicates_after_a_kill() {
    check(
        &kill(),
        &[Restarted, REPEAT],
        &[
            (&[AtEnd, Produces("out")], Some(NoTransactions)),
            (&[AtEnd, Produces("out"), Promises(Promise::AtMostOnce)], None),
            (&[AtEnd, InShareGroup], Some(ShareGroupRedelivers)),
            (&[AtEnd, CommitsOneShort], Some(CommitOneShort)),
            (&[AtEnd, Produces("out"), Sends(EndTxn)], Some(OffsetsOutsideTransaction)),
            (&[AtEnd, Produces("out"), Sends(EndTxn), WritesTo(File)], None),
            (
                &[Produces("link"), Sends(EndTxn), NextApp, Holds("link"), SeesAborted],
                Some(ReaderSeesAborted),
            ),
            (&[Produces("link"), Sends(EndTxn), NextApp, Holds("link")], None),
            (&[AtEnd, Rows("11"), WritesTo(Database)], Some(WriteNotIdempotent)),
            (&[AtEnd, Rows("1"), WritesTo(Database)], None),
            (&[AtEnd, NoOutputTopic, WritesTo(Http)], Some(CallNotIdempotent)),
            (&[AtEnd, Rows("11"), WritesTo(Database), WritesTo(Http)], None),
            (&[WritesTo(Database)], Some(OutboxRepeats)),
        ],
    );
}

#[test]
fn duplicates_of_a_process_that_lives_on() {
    check(
        &Script::CloseAfter(aim(Produce)),
        &[REPEAT],
        &[(&[NotIdempotent], Some(NoIdempotence)), (&[NotIdempotent, Restarted], None), (&[], None)],
    );
    check(
        &Script::LoseResponses(aim(Produce), Span::ZERO),
        &[REPEAT],
        &[
            (&[], Some(RewriteAfterTimeout)),
            (&[Restarted], None),
            (&[Fetched(4)], None),
            (&[Fetched(4), Sends(TxnOffsetCommit)], Some(RewriteAfterTimeout)),
        ],
    );
    check(
        &Script::Join(None),
        &[REPEAT],
        &[(&[Unfenced, InGroup], Some(UnfencedOffsets)), (&[Unfenced], None), (&[InGroup], None)],
    );
}

#[test]
fn changed_values() {
    check(
        &kill(),
        &[Fetched(4), Produces("out"), Sends(TxnOffsetCommit), Aborts],
        &[
            (&[Harmed(Changed, "1")], Some(StateNotRolledBack)),
            (&[Harmed(Changed, "1"), Restarted], None),
            (&[Harmed(Changed, "1"), Compares(Comparison::Table)], Some(NoTransactions)),
            (&[LOSS, Harmed(Invented, "9"), Compares(Comparison::Outputs)], Some(StateNotRolledBack)),
            (&[LOSS, Harmed(Invented, "89"), Compares(Comparison::Outputs)], None),
            (&[LOSS, Harmed(Invented, "9")], Some(NoSeekAfterAbort)),
        ],
    );
}

#[test]
fn an_error_is_swallowed_if_the_process_lives_on_and_the_first_write_was_lost() {
    let chain = |steps: &str| Script::Chain(steps.parse().unwrap());
    let shared = [AtEnd, WritesTo(Database)];
    check(
        &chain("database-drop-commit"),
        &shared,
        &[(&[LOSS], Some(SwallowedError)), (&[LOSS, Restarted], None), (&[REPEAT], None)],
    );
    check(&chain("http-lose-answer"), &shared, &[(&[REPEAT], Some(RetryNotIdempotent))]);
    for steps in ["database-drop-commit:2", "database-lose-answer", "database-drop-commit+join"] {
        check(&chain(steps), &shared, &[(&[LOSS], None)]);
    }
}
