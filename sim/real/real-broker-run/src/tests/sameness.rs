//! The failures and the runs that count as the same.

use trial_node::CauseKind::PowerLoss;
use trial_node::Property::TransactionMarker;
use trial_node::Symptom::{ConsumerBehind, GroupRebalancing, LogDirOffline, UnderReplicated};
use trial_run_record::PipelineRecord;

use super::*;
use crate::Failure;
use crate::likeness::count_alike;

#[test]
fn violations_are_the_same_by_property_and_by_topic_or_symptom() {
    for (case, simulated, real, is_same, is_akin) in [
        ("equal", lost("a"), lost("a"), true, true),
        ("allowed", lost("a"), allowed(PowerLoss, lost("a")), true, true),
        ("another topic", lost("a"), lost("b"), false, true),
        ("another property", lost("a"), twice("a"), false, false),
        ("stuck elsewhere", stuck(UnderReplicated, "a"), stuck(UnderReplicated, "b"), true, true),
        ("another symptom", stuck(UnderReplicated, "a"), stuck(ConsumerBehind, "a"), false, true),
        ("as a survey sees it", stuck(LogDirOffline, "a"), stuck(UnderReplicated, "a"), true, true),
    ] {
        let sought = &Failure::all(&violating(&[simulated]))[0];
        assert_eq!(sought.is_akin(&Failure::of(&real)), is_akin, "{case}");
        assert_eq!(sought.is_in(&violating(&[real])), is_same, "{case}");
    }
}

#[test]
fn unmet_expectations_are_the_same_by_id() {
    let sought = &Failure::all(&expecting(unmet("lost_max")))[0];
    for (case, real, is_same) in [
        ("equal", unmet("lost_max"), true),
        ("reworded", Expectation { what: "other words".to_owned(), ..unmet("lost_max") }, true),
        ("another subject", Expectation { subject: Subject::Lost, ..unmet("lost_max") }, true),
        ("met", met("lost_max"), false),
        ("another key", unmet("failed_max"), false),
    ] {
        assert_eq!(sought.is_in(&expecting(real)), is_same, "{case}");
    }
}

#[test]
fn failures_are_listed_once_and_the_gravest_first() {
    let loss = || Failure::of(&lost("a"));
    let behind = || stuck(ConsumerBehind, "a");
    let about = |key, subject| Expectation { subject, ..unmet(key) };
    let missed = |key| Failure::Unmet(unmet(key).named());
    let bounds = [about("acked_min", Subject::Acked), met("failed_max"), about("lost_max", Subject::Lost)];

    for (case, record, wanted) in [
        ("by rank", violating(&[behind(), lost("a"), lost("a")]), vec![loss(), Failure::of(&behind())]),
        ("allowed, green", violating(&[allowed(PowerLoss, lost("a"))]), vec![loss()]),
        ("allowed, red", violating(&[allowed(PowerLoss, lost("b")), lost("a")]), vec![loss()]),
        ("bounds", run(&[lost("a")], &bounds), vec![loss(), missed("lost_max"), missed("acked_min")]),
        ("latency", expecting(about("p99_ms_max", Subject::ProduceLatency)), vec![]),
    ] {
        assert_eq!(Failure::all(&record), wanted, "{case}");
    }
}

#[test]
fn the_inner_state_of_real_brokers_is_not_visible() {
    for (violation, is_visible) in [
        (lost("a"), true),
        (stuck(ConsumerBehind, "a"), true),
        (stuck(GroupRebalancing, "a"), false),
        (violation(TransactionMarker, None), false),
    ] {
        assert_eq!(Failure::of(&violation).is_visible(crate::Insight::Answers), is_visible, "{violation:?}");
    }
}

#[test]
fn runs_are_alike_by_the_kinds_of_harm_and_not_by_their_amounts() {
    let losing = |lost_records, violations: &[_]| RunRecord { lost_records, ..violating(violations) };
    let piping = |lost, duplicated| RunRecord {
        pipelines: vec![PipelineRecord { lost, duplicated, ..PipelineRecord::default() }],
        ..violating(&[])
    };
    let mut simulated = [
        violating(&[]),
        violating(&[allowed(PowerLoss, violation(TransactionMarker, None))]),
        losing(54, &[lost("a")]),
        losing(9, &[lost("a"), twice("a")]),
        expecting(unmet("outage_max")),
    ];
    // The simulator checks more than a real run can.
    for run in &mut simulated {
        run.checkers.push(TransactionMarker.name().to_owned());
    }

    for (case, real, alike) in [
        ("green, as far as it is judged", violating(&[]), 2),
        ("another amount", losing(1_039, &[lost("a")]), 2),
        ("one failure in common", losing(1, &[lost("a"), twice("a")]), 2),
        ("the rarer failure", losing(1, &[twice("a")]), 1),
        ("without the loss", violating(&[twice("a")]), 0),
        ("another verdict", losing(54, &[allowed(PowerLoss, lost("a"))]), 0),
        ("with duplicates", RunRecord { duplicated_records: 1, ..violating(&[]) }, 0),
        ("a pipeline with duplicates", piping(0, 1), 0),
        ("a pipeline with a loss", piping(1, 0), 0),
        ("a sound pipeline", piping(0, 0), 2),
        ("stuck", losing(54, &[lost("a"), stuck(ConsumerBehind, "a")]), 0),
        ("the same bound", expecting(unmet("outage_max")), 1),
        ("a further bound", run(&[], &[unmet("outage_max"), unmet("lag_max")]), 0),
    ] {
        assert_eq!(count_alike(&simulated.each_ref(), &real), alike, "{case}");
    }
}

#[test]
fn only_the_same_plan_is_as_in_the_simulator() {
    let with = |what: &str, from: u64, to: u64, end: u64| {
        let [from_ns, to_ns, simulated_ns] = [from, to, end].map(|it| it * 1_000_000_000);
        let mut record = trial_run_record::RunRecord { simulated_ns, ..violating(&[]) };
        let fault = trial_run_record::FaultSpan {
            from_ns,
            to_ns,
            hosts: Vec::new(),
            what: what.to_owned(),
            had_no_effect: what.is_empty(),
        };
        record.timeline.faults.push(fault);
        record
    };
    let is_same = |simulated, real| {
        let plan_differences = crate::likeness::fault_differences(&simulated, &real);
        let real = trial_run_record::RealRecord {
            alike: 1,
            simulated: vec![Default::default()],
            plan_differences,
            ..Default::default()
        };
        real.in_words().contains("as in")
    };

    assert!(is_same(with("pause a", 5, 10, 60), with("pause a", 6, 11, 90)));
    assert!(is_same(with("kill a", 5, 60, 60), with("kill a", 5, 90, 90)));
    for (what, from, to) in [("pause b", 5, 10), ("pause a", 5, 25), ("pause a", 15, 20), ("", 5, 10)] {
        assert!(!is_same(with("pause a", 5, 10, 60), with(what, from, to, 60)), "{what} {from} {to}");
    }
}
