use serde_json::json;
use trial_node::{Pending, Time};
use trial_reports::ViolationFacts;

use super::*;

fn group(breakdown: Breakdown) -> String {
    RunFailure::of(&Err(breakdown))[0].0.group()
}

fn aborted(error: WorldError, message: &str) -> Breakdown {
    let abort = Abort::of(&RunError::World { seed: 3, error }, message.to_owned());
    Breakdown::Aborted(abort.expect("the world's errors abort a run"))
}

fn not_recovered(symptom: Symptom, words: &str, cause: Option<CauseKind>) -> RunFailure {
    let violation = ViolationRecord {
        property: Property::Liveness.to_string(),
        at_ns: 0,
        evidence: vec![words.to_owned()],
        trace: Vec::new(),
        expected: false,
        cause: cause.map(|cause| cause.name().to_owned()),
        facts: ViolationFacts::new(Property::Liveness, Some(Pending::new(symptom, words))),
    };
    RunFailure::of_violation(&violation).0
}

#[test]
fn crashes_are_grouped_by_their_kind_whatever_their_words() {
    let livelock = |host: &str| WorldError::Livelock { at: Time(5), host: host.to_owned(), steps: 9 };
    let sockets = WorldError::Sockets { at: Time(5), host: "broker-1".to_owned(), what: "reset".to_owned() };
    let panic = Breakdown::Panicked { location: "../src/log.rs:7:1".into(), message: "offset 5".into() };

    assert_eq!(group(aborted(livelock("broker-1"), "it spins")), "crash-seed-steps-without-time-passing");
    assert_eq!(group(aborted(livelock("auditor"), "time stands")), "crash-seed-steps-without-time-passing");
    assert_eq!(group(aborted(sockets, "it spins")), "crash-socket-error");
    assert_eq!(group(panic), "crash-src-log-rs-7-1");
    assert_eq!(group(Breakdown::Died("signal: 9 (SIGKILL)".into())), "crash-signal-sigkill");
}

#[test]
fn failures_to_recover_are_grouped_by_their_symptom_whatever_their_words() {
    let leaderless = not_recovered(Symptom::NoLeader, "orders-0 has no leader", None);

    assert_eq!(leaderless.group(), "liveness-has-no-leader");
    assert_eq!(leaderless, not_recovered(Symptom::NoLeader, "nobody leads orders-0", None));
    assert_ne!(leaderless, not_recovered(Symptom::NoQuorumLeader, "orders-0 has no leader", None));
}

#[test]
fn a_known_cause_makes_the_symptom_irrelevant() {
    let after_power_loss = |symptom| not_recovered(symptom, "", Some(CauseKind::PowerLoss));

    assert_eq!(after_power_loss(Symptom::NoLeader), after_power_loss(Symptom::ConsumerBehind));
    assert!(after_power_loss(Symptom::NoLeader).depends_on_settings());
}

#[test]
fn a_symptom_is_stored_as_its_label() {
    let failure = not_recovered(Symptom::ConsumerBehind, "", None);
    let stored = json!({ "violation": { "property": "liveness", "cause": null, "symptom": "consumer is behind in read up" } });

    assert_eq!(serde_json::to_value(&failure).unwrap(), stored);
    assert_eq!(serde_json::from_value::<RunFailure>(stored).unwrap(), failure);
}

#[test]
fn symptoms_of_release_0_2_join_the_groups_of_today() {
    for (label, symptom) in [
        ("broker is not running: it is", Symptom::BrokerDown),
        ("is not running: it is down", Symptom::BrokerDown),
        ("client is not running: it is", Symptom::ClientDown),
        ("the audit client is not running", Symptom::AuditDown),
        ("is not in quorum epoch", Symptom::OldQuorumEpoch),
        ("has metadata up to but should", Symptom::MetadataBehind),
        ("has ISR but replicas broker took", Symptom::LogDirOffline),
        ("the transaction of billing is in", Symptom::TransactionOpenAtCoordinator),
        ("group billing is rebalancing after epoch", Symptom::GroupRebalancing),
        ("producer has unacknowledged records; it has", Symptom::ProducerWaiting),
        ("query totals failed on the topic", Symptom::ServiceFailed),
        ("query totals is behind in on", Symptom::ServiceBehind),
    ] {
        let stored = json!({ "violation": { "property": "liveness", "cause": null, "symptom": label } });
        assert_eq!(
            serde_json::from_value::<RunFailure>(stored).unwrap(),
            not_recovered(symptom, "", None),
            "{label}"
        );
    }
}

#[test]
fn crashes_of_release_0_2_join_the_groups_of_today() {
    for (label, kind) in [
        ("fault at there is no host", AbortKind::UnfitFault),
        ("seed connection reset by peer", AbortKind::Sockets),
        ("seed steps without time passing", AbortKind::Livelock),
        ("seed sent an invalid Fetch version", AbortKind::InvalidMessage { api: "Fetch".to_owned() }),
        ("seed sent a request on the", AbortKind::WrongEnd { sent: "request".to_owned() }),
        ("seed reading a log for the", AbortKind::UnreadableLog),
    ] {
        let stored: RunFailure = serde_json::from_value(json!({ "crash": label })).unwrap();
        assert_eq!(
            stored.group(),
            group(Breakdown::Aborted(Abort { kind, message: String::new() })),
            "{label}"
        );
    }
}

#[test]
fn a_stored_expectation_keeps_its_form_and_its_group() {
    let id = trial_reports::ExpectationId::key("failed_max").bounded(0);
    let fresh =
        RunFailure::Expectation(NamedExpectation { id, what: "fails to send at most 0 records".to_owned() });
    let stored = json!({ "expectation": "fails to send at most 0 records" });
    assert_eq!(json!(fresh), stored);

    for failure in [fresh, serde_json::from_value(stored).unwrap()] {
        assert_eq!(failure.group(), "not-met-fails-to-send-at-most-0-records");
    }
}

#[test]
fn a_violation_reads_as_a_failure_and_keeps_the_name_of_its_folder() {
    let failure = not_recovered(Symptom::NoLeader, "orders-0 has no leader", None);

    assert!(failure.to_string().starts_with("violated: liveness ("), "{failure}");
    assert!(failure.group().starts_with("liveness-"), "{}", failure.group());
}
