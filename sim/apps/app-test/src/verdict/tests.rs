use trial_node::Span;
use trial_promises::Entry;
use trial_reports::ReservationKind::{CaseMissed, NotHit, NotJudged, RealClock};
use trial_reports::Verdict::{Inconclusive, Pass};

use super::*;
use crate::timeline::{ALL, Fact, State, names, records};

/// Judges the test cases of these names, of which those after a `!` missed.
fn judge(cases: &str, change: impl FnOnce(&mut TestPlan, &mut Baseline)) -> (Verdict, Vec<ReservationKind>) {
    let State { mut plan, baseline, .. } = State::new(&[Fact::UsuallyCommits]);
    let (inputs, outputs) = (records("in", ALL), records("out", ALL));
    let mut baseline = Baseline { inputs, outputs, has_own_connection: true, ..baseline.unwrap() };
    change(&mut plan, &mut baseline);

    let case = |name: &str| match name.strip_prefix('!') {
        Some(name) => TryRecord { name: name.into(), why: Some("It missed.".into()), ..TryRecord::default() },
        None => TryRecord {
            name: name.into(),
            outcome: TryOutcome::Held,
            fault_ns: Some(1),
            ..TryRecord::default()
        },
    };
    let coverage = Coverage {
        baseline: &baseline,
        left_out: 0,
        oddities: &SortedSet::new(),
        blocked: None,
        is_whole: true,
        failed_services: [false; 3],
        written: &SortedSet::new(),
        most_changed: 0,
        search: None,
    };
    let record = of(&plan, cases.split(' ').map(case).collect(), &coverage);
    (record.verdict, record.reservations.iter().map(|it| it.kind).collect())
}

#[test]
fn a_missed_fault_leaves_the_question_open_unless_others_stand_in_for_it() {
    let some = "kill-after:Produce !kill-after:file pause-after:Fetch";
    assert_eq!(judge(some, |_, _| {}), (Pass, vec![CaseMissed]));
    assert_eq!(judge(some, |plan, _| plan.tolerance.strict = true), (Inconclusive, vec![CaseMissed]));
    assert_eq!(judge(some, |plan, _| plan.selection.only = vec!["kill".into()]).0, Pass);
    assert_eq!(judge(some, |plan, _| plan.selection.only = vec!["kill-after:file".into()]).0, Inconclusive);

    for cases in ["kill-a !zombie-a", "a-b/kill-a !a-c/kill-a", "kill-a !kill-b !kill-c"] {
        assert_eq!(judge(cases, |_, _| {}), (Inconclusive, vec![NotHit]), "{cases}");
        assert_eq!(judge(cases, |plan, _| plan.tolerance.allowed.push(NotHit)).0, Pass, "{cases}");
    }
    assert_eq!(judge("!kill-a", |plan, _| plan.tolerance.allowed.push(NotHit)).0, Inconclusive);
}

#[test]
fn the_real_clock_is_only_a_warning() {
    assert_eq!(judge("kill", |_, baseline| baseline.is_slow = true), (Pass, vec![RealClock]));
}

#[test]
fn an_application_that_hangs_is_no_filter() {
    let with = |outputs: &str, unsettled: &[&str]| {
        judge("kill", |_, baseline| {
            baseline.outputs = records("out", outputs);
            baseline.unsettled = names(unsettled);
        })
    };
    assert_eq!(with("0", &["1", "2", "3"]), (Inconclusive, vec![NotJudged]));
    assert_eq!(with("0", &[]).0, Pass, "it has committed them");
    assert_eq!(with("03", &["1", "2", "3"]).0, Pass, "it has got past them");
}

#[test]
fn a_long_stall_without_faults_needs_a_limit() {
    let stall = Span::from_secs(480);
    let with = |max_stall| {
        judge("kill", |plan, baseline| {
            (plan.timing.max_stall, baseline.unexplained_stall) = (max_stall, stall)
        })
        .0
    };
    assert_eq!([with(None), with(Some(stall))], [Inconclusive, Pass]);
}

#[test]
fn a_named_output_without_ids_is_not_judged() {
    let verdict = judge("kill", |plan, baseline| {
        plan.sink.topics.push("audit".to_owned());
        baseline.outputs.extend(records("audit", ALL).into_iter().map(|it| Entry { id: None, ..it }));
    });
    assert_eq!(verdict, (Inconclusive, vec![NotJudged]));
}
