//! The failures of a real run that are excused, and the reservations that it gets.

use trial_node::CauseKind::{PowerLoss, UncleanElection};
use trial_node::Property::{AbortedRead, TransactionMarker};
use trial_node::{KafkaFault, Time};
use trial_real_brokers::{BugDamage, ClusterStatus, RealBug};
use trial_run_record::Demand;
use trial_run_record::ReservationKind::{FaultMissed, KnownDifference, NotJudged};
use trial_run_record::Verdict::{Fail, Pass};
use trial_run_record::promise::PromiseRecord;
use trial_scenarios::Expect;

use super::*;
use crate::excuse::{TOO_SLOW, decide, match_causes};
use crate::real_bugs::match_real_bugs;
use crate::verdict::reserve_missed_harm;

const BROKER_BUG: CauseKind = CauseKind::Kafka(KafkaFault::LateMarker);
const CLIENT_BUG: CauseKind = CauseKind::Kafka(KafkaFault::FirstBatchOvertaken);

fn verdict(simulated: &[RunRecord], mut real: RunRecord) -> Verdict {
    match_causes(&Vec::from_iter(simulated), &mut real);
    decide(&ClusterStatus::default(), &mut real);
    real.verdict
}

#[test]
fn a_violation_is_excused_by_an_allowed_cause_in_the_same_place() {
    let loss = || allowed(PowerLoss, lost("a"));
    let forbidden = |it| traced(UncleanElection, it);

    // Each simulated violation is in a seed of its own.
    for (case, simulated, real, wanted) in [
        ("no violation", vec![loss()], vec![], Pass),
        ("the same", vec![loss()], vec![lost("a")], Pass),
        ("only real", vec![], vec![lost("a")], Fail),
        ("another topic", vec![loss()], vec![lost("b")], Fail),
        ("one of two", vec![loss()], vec![lost("a"), lost("b")], Fail),
        ("a later seed", vec![loss(), allowed(PowerLoss, lost("b"))], vec![lost("b")], Pass),
        ("another effect", vec![loss()], vec![twice("a")], Pass),
        ("an impossible effect", vec![allowed(CLIENT_BUG, twice("a"))], vec![lost("a")], Fail),
        ("no topic", vec![loss()], vec![violation(LostWrite, None)], Pass),
        ("no topic, another effect", vec![loss()], vec![violation(Duplicate, None)], Fail),
        ("a forbidden cause", vec![forbidden(lost("a"))], vec![twice("a")], Fail),
        ("another cause's topic", vec![loss(), forbidden(lost("b"))], vec![twice("b")], Fail),
        ("two causes, one allowed", vec![loss(), forbidden(lost("a"))], vec![twice("a")], Pass),
        (
            "expected anyway",
            vec![forbidden(lost("a"))],
            vec![ViolationRecord { expected: true, ..lost("a") }],
            Pass,
        ),
        ("also red in a seed", vec![loss(), lost("a")], vec![lost("a")], Fail),
        ("red elsewhere in a seed", vec![loss(), lost("b")], vec![lost("a")], Pass),
    ] {
        let seeds = Vec::from_iter(simulated.chunks(1).map(violating));
        assert_eq!(verdict(&seeds, violating(&real)), wanted, "{case}");
    }
}

#[test]
fn a_known_cause_waives_only_what_no_simulated_run_demands() {
    let seed = |key| run(&[allowed(PowerLoss, lost("a"))], &[met(key)]);
    let idle = || run(&[lost("a")], &[unmet("acked_min")]);
    let cut_short = Expectation { id: Demand::FitsInMemory.id(), ..unmet("") };

    for (case, simulated, real, wanted) in [
        ("not demanded", vec![seed("lost_max")], idle(), Pass),
        ("demanded", vec![seed("acked_min")], idle(), Fail),
        ("demanded in one seed", vec![seed("lost_max"), seed("acked_min")], idle(), Fail),
        ("out of memory", vec![seed("lost_max")], run(&[lost("a")], &[cut_short]), Fail),
        ("no sign of the cause", vec![seed("lost_max")], expecting(unmet("acked_min")), Fail),
    ] {
        assert_eq!(verdict(&simulated, real), wanted, "{case}");
    }
}

#[test]
fn only_the_very_violation_shows_a_bug_of_the_broker() {
    for (case, simulated, real, shown) in [
        ("allowed", allowed(BROKER_BUG, lost("a")), lost("a"), vec!["late-marker"]),
        ("forbidden", traced(BROKER_BUG, lost("a")), lost("a"), vec!["late-marker"]),
        ("another effect", allowed(BROKER_BUG, lost("a")), violation(AbortedRead, Some("a")), vec![]),
        ("in the client", allowed(CLIENT_BUG, twice("a")), twice("a"), vec![]),
        ("no bug", allowed(PowerLoss, lost("a")), lost("a"), vec![]),
    ] {
        let is_in_client = simulated.cause_kind() == Some(CLIENT_BUG);
        let mut real = violating(&[real]);
        assert_eq!(match_causes(&[&violating(&[simulated])], &mut real), shown, "{case}");
        assert_eq!(real.remarks[0].contains("Java client"), is_in_client, "{case}");
    }
}

#[test]
fn a_slow_machine_excuses_outages_but_no_loss() {
    let idle = ClusterStatus::default();
    let was_slow = ClusterStatus { was_overloaded: true, ..idle.clone() };
    let is_slow = ClusterStatus { is_overloaded: true, ..was_slow.clone() };
    let refused = ClusterStatus { features: Some(Err("no".to_owned())), ..is_slow.clone() };

    let late = || expecting(unmet("outage_max"));
    let behind = || stuck(Symptom::ConsumerBehind, "a");
    let differing =
        |run| RunRecord { reservations: vec![KnownDifference.because("differs".to_owned())], ..run };
    let missing = |run| RunRecord { reservations: vec![FaultMissed.because("missed".to_owned())], ..run };

    for (case, status, mut real, wanted) in [
        ("green", &is_slow, violating(&[]), (Pass, None)),
        ("late", &idle, late(), (Fail, None)),
        ("late, once slow", &was_slow, late(), (Verdict::Inconclusive, Some(TOO_SLOW))),
        ("stuck, once slow", &was_slow, violating(&[behind()]), (Fail, None)),
        ("stuck, still slow", &is_slow, violating(&[behind()]), (Verdict::Inconclusive, Some(TOO_SLOW))),
        ("loss", &is_slow, violating(&[behind(), lost("a")]), (Fail, None)),
        (
            "allowed loss",
            &is_slow,
            violating(&[behind(), allowed(PowerLoss, lost("a"))]),
            (Verdict::Inconclusive, Some(TOO_SLOW)),
        ),
        ("refused upgrade", &refused, late(), (Fail, None)),
        ("late, with a difference", &idle, differing(late()), (Verdict::Inconclusive, Some("differs"))),
        ("loss, with a difference", &idle, differing(violating(&[lost("a")])), (Fail, None)),
        ("another reservation", &idle, missing(late()), (Fail, None)),
    ] {
        decide(status, &mut real);
        assert_eq!((real.verdict, real.inconclusive()), wanted, "{case}");
    }
}

#[test]
fn a_demanded_harm_that_does_not_come_is_a_reservation() {
    let shows = Expect { shows: vec![KafkaFault::LateMarker], ..Expect::default() };
    let violates = Expect { violations: vec![LostWrite.name().to_owned()], ..Expect::default() };
    let bug = |it| allowed(BROKER_BUG, it);

    for (case, expect, simulated, real, wanted) in [
        ("shown", &shows, bug(lost("a")), lost("a"), vec![]),
        ("not shown", &shows, bug(lost("a")), lost("b"), vec![FaultMissed]),
        ("invisible", &shows, bug(violation(TransactionMarker, None)), lost("a"), vec![NotJudged]),
        ("not simulated either", &shows, lost("a"), lost("b"), vec![]),
        ("violated", &violates, lost("a"), lost("b"), vec![]),
        ("not violated", &violates, lost("a"), twice("a"), vec![FaultMissed]),
    ] {
        let mut real = violating(&[real]);
        reserve_missed_harm(expect, &[&violating(&[simulated])], &mut real);
        assert_eq!(Vec::from_iter(real.reservations.iter().map(|it| it.kind)), wanted, "{case}");
    }
}

#[test]
fn a_violation_names_the_last_exception_before_it() {
    let logged = |second: u64| {
        let at = trial_node::Time(second * 1_000_000_000);
        (
            "broker-1".to_owned(),
            trial_real_brokers::Exception { at, cause: format!("Error{second}"), ..Default::default() },
        )
    };
    let status =
        ClusterStatus { exceptions: vec![logged(9), logged(2), logged(1)], ..ClusterStatus::default() };
    let mut record = violating(&[lost("a")]);
    record.violations[0].at_ns = 5_000_000_000;

    assert_eq!(crate::verdict::add_exceptions(&status, &mut record).len(), 3);
    assert!(record.violations[0].evidence.concat().ends_with("broker-1 logged Error2"));
}

#[test]
fn a_simulated_power_loss_is_no_excuse_where_a_real_one_would_be_seen() {
    let simulated = violating(&[allowed(CauseKind::PowerLoss, lost("a"))]);
    for sees_elections in [false, true] {
        let mut real = violating(&[lost("a")]);
        real.checkers.extend(sees_elections.then(|| "leader-completeness".to_owned()));
        match_causes(&[&simulated], &mut real);
        assert_eq!(real.violations[0].expected, !sees_elections);
    }
}

fn diverged_log() -> BugDamage {
    let topic = Some("a".to_owned());
    BugDamage { bug: RealBug::UnregisteredLeader, at: Time::ZERO, property: Property::LogMatching, topic }
}

#[test]
fn a_bug_of_real_kafka_excuses_only_its_own_damage() {
    let property = Property::LogMatching;
    let judged = |expect: &Expect, mut real| {
        match_real_bugs(&[diverged_log()], expect, true, &mut real);
        verdict(&[], real)
    };
    let own = || violation(property, Some("a"));
    let mut allowing = Expect::default();
    allowing.allow.causes.extend(KafkaFault::ALL.iter().copied().map(CauseKind::Kafka));

    for (case, real, wanted) in [
        ("its own", vec![own()], Pass),
        ("a second one", vec![own(), own()], Fail),
        ("later", vec![ViolationRecord { at_ns: 1, ..own() }], Fail),
        ("another topic", vec![violation(property, Some("b"))], Fail),
        ("another property", vec![lost("a")], Fail),
    ] {
        assert_eq!(judged(&allowing, violating(&real)), wanted, "{case}");
    }

    let mut unlisted = violating(&[own()]);
    unlisted.violation_counts[0].count = 2;
    assert_eq!(judged(&allowing, unlisted), Fail);
    assert_eq!(judged(&Expect::default(), violating(&[own()])), Fail);
}

#[test]
fn a_promise_names_the_bug_of_real_kafka_that_alone_broke_it() {
    let own = || violation(Property::LogMatching, Some("a"));
    for (fail_on_kafka_bugs, violations, wanted) in [
        (false, vec![own()], (Pass, "unregistered-leader")),
        (false, vec![own(), lost("a")], (Fail, "")),
        (true, vec![own()], (Fail, "")),
    ] {
        let promise = PromiseRecord {
            survive: "broker".parse().unwrap(),
            ends: Vec::new(),
            may_read_again: Vec::new(),
            recovery: None,
            weaknesses: Vec::new(),
            kafka_bugs: Vec::new(),
        };
        let mut real = RunRecord { promise: Some(promise), ..violating(&violations) };
        match_real_bugs(
            &[diverged_log()],
            &Expect { fail_on_kafka_bugs, ..Expect::default() },
            true,
            &mut real,
        );
        decide(&ClusterStatus::default(), &mut real);

        assert_eq!((real.verdict, &*real.promise.unwrap().kafka_bugs.join(" ")), wanted);
        assert!(real.remarks.iter().all(|it| !it.contains("--allow")), "{:?}", real.remarks);
    }
}
