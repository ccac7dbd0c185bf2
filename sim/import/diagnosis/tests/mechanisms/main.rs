//! Holds the mechanisms to what they claim, and the search to its rules.

mod claims;
mod symptoms;
mod words;

use trial_diagnosis::incident::{Incident, IncidentSources, SeenError, complaints, known};
use trial_diagnosis::{Diagnosis, Mechanism, Search, circumstance, clues, mechanisms, try_mechanism};
use trial_import::ImportOptions;
use trial_node::KafkaVersion;
use trial_reports::layout::Length;
use trial_sorted::SortedSet;

/// The number of made-up users.
const USERS: u64 = 12;
/// The distance between the mechanisms of the sample.
const SAMPLE_STEP: usize = 17;

/// The errors that come only from old brokers or from a rare race, so that no run gives them.
const NOT_STAGED: [&str; 4] =
    ["illegal-generation", "fenced-member-epoch", "coordinator-loading", "unknown-producer-id"];

/// Each has a user of its own, or else no configs. All of them would take too long without optimization.
#[test]
fn a_sample_of_the_mechanisms_gives_its_errors_and_its_fixes_end_them() {
    trial_parts::install();
    let sample = mechanisms().iter().zip(0..).step_by(SAMPLE_STEP);
    let wrong = Vec::from_iter(sample.filter_map(|(it, index)| {
        let checked = claims::check(it, index % USERS + 1);
        let checked = if checked == Ok(false) { claims::check(it, 0) } else { checked };
        Some(format!("{}: {}", it.id, checked.err()?))
    }));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "takes minutes; scripts/soak runs it"]
fn each_mechanism_keeps_its_claims_for_every_user() {
    trial_parts::install();
    let pairs = mechanisms().iter().flat_map(|it| (0..=USERS).map(move |seed| (it, seed)));
    let wrong = pairs
        .filter_map(|(it, seed)| Some(format!("{}, user {seed}: {}", it.id, claims::check(it, seed).err()?)));
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_cause_explains_only_the_errors_that_its_run_gives() {
    trial_parts::install();
    let mechanism = mechanisms().iter().find(|it| it.id == "transaction-outlasts-timeout").unwrap();
    // Kafka 3.9 answers a late write only with the first of these.
    let ids = ["invalid-producer-epoch", "invalid-transaction-state"];
    let errors = known().filter(|it| ids.contains(&it.id.as_str())).map(SeenError::named).collect();
    let incident = Incident { errors, kafka: Some(KafkaVersion::V3_9), ..Incident::default() };

    let Ok(cause) = try_mechanism(mechanism, &incident) else { panic!("it does not fit") };
    assert_eq!(cause.explains, ids[..1]);
}

#[test]
fn errors_and_mechanisms_name_each_other() {
    let known = SortedSet::from_iter(known().map(|it| &it.id));
    for mechanism in mechanisms() {
        let Mechanism { id, errors, against, unshown, after, fix, .. } = mechanism;
        assert!(errors.keys().chain(against).all(|it| known.contains(it)), "{id}");
        assert!(
            unshown.iter().chain(fix.iter().flat_map(|it| &it.ends)).all(|it| errors.contains_key(it)),
            "{id}"
        );
        assert!(after.iter().all(|name| !circumstance(name).is_empty()), "{id}");
    }
    assert_eq!(known.len(), trial_diagnosis::incident::known().count());
    assert!(
        complaints().all(|complaint| mechanisms().iter().any(|it| it.errors.contains_key(&complaint.id)))
    );

    let ids = SortedSet::from_iter(mechanisms().iter().map(|it| &it.id));
    assert_eq!(ids.len(), mechanisms().len());
    assert!(clues().iter().all(|phrase| phrase.to_lowercase() == *phrase));
}

#[test]
fn each_error_that_a_run_can_have_has_a_mechanism_that_runs() {
    for error in known().filter(|it| !it.symptoms.is_empty()) {
        let runs = |it: &Mechanism| {
            it.run.is_some() && it.errors.contains_key(&error.id) && !it.unshown.contains(&error.id)
        };
        assert_ne!(mechanisms().iter().any(runs), NOT_STAGED.contains(&error.id.as_str()), "{}", error.id);
    }
}

fn diagnosis(text: &str, causes_max: usize) -> Diagnosis {
    trial_parts::install();
    let sources = IncidentSources { paths: Vec::new(), texts: vec![text.to_owned()] };
    let incident = Incident::read(&sources, &clues(), &ImportOptions::default()).unwrap();
    Search { incident: &incident, causes_max, progress: &mut |_| {} }.run()
}

fn causes(diagnosis: &Diagnosis) -> Vec<&str> {
    diagnosis.causes.iter().map(|it| it.id.as_str()).collect()
}

fn reason<'a>(diagnosis: &'a Diagnosis, id: &str) -> &'a str {
    diagnosis.ruled_out.iter().find(|it| it.id == id).map_or("", |it| &it.reason)
}

#[test]
fn the_users_values_are_run_and_told() {
    let found = diagnosis("CommitFailedException with max.poll.records=40 and max.poll.interval.ms=8000", 1);
    let [cause] = &found.causes[..] else { panic!("{found:?}") };
    let replay = cause.replay.as_ref().unwrap();

    assert!(cause.cause.contains("40 records in 8"), "{}", cause.cause);
    assert!(replay.scenario.contains(r#""max.poll.interval.ms" = 8000"#), "{}", replay.scenario);
    assert_eq!(replay.fixed_by, ["max.poll.records=10"]);
    assert!(found.summary(Length::Brief).to_string().contains("does not prove it"));
}

#[test]
fn a_setting_rules_a_cause_out() {
    let text = "InvalidSessionTimeoutException with session.timeout.ms=1000";
    let found = diagnosis(text, 3);

    assert_eq!(causes(&found), ["session-below-minimum"]);
    assert!(reason(&found, "session-above-maximum").contains("session.timeout.ms=1000"));
}

#[test]
fn another_error_in_the_log_rules_a_cause_out() {
    let found = diagnosis(
        "[2026-03-02 09:15:00,120] ERROR No space left on device\n[2026-03-02 09:15:01,120] WARN KAFKA_STORAGE_ERROR",
        3,
    );

    assert_eq!(causes(&found), ["retention-exceeds-disk"]);
    assert!(reason(&found, "disk-fails").contains("A full disk"), "{found:?}");
}

#[test]
fn an_error_that_the_configs_give_anyway_is_no_evidence_for_other_causes() {
    let found = diagnosis("Local: Timed out, with one broker and offsets.topic.replication.factor=3", 9);

    assert!(causes(&found).contains(&"too-few-brokers-for-offsets"), "{found:?}");
    assert!(reason(&found, "wrong-advertised-listener").contains("without it too"), "{found:?}");
}

#[test]
fn a_cause_that_was_not_run_is_not_called_reproduced() {
    let found = diagnosis("javax.net.ssl.SSLHandshakeException: PKIX path building failed", 3);
    let text = found.summary(Length::Brief).to_string();

    assert_eq!(found.causes[0].id, "certificate-not-trusted");
    assert!(text.contains("has not reproduced") && !text.contains("trial run"), "{text}");
}

#[test]
fn settings_that_contradict_each_other_are_left_out_with_a_note() {
    let text = "Expiring 1 record(s) for a-0, ProducerConfig values:\n delivery.timeout.ms = 1000\n request.timeout.ms = 60000\n";
    let found = diagnosis(text, 1);

    assert_eq!(found.causes.len(), 1, "{found:?}");
    assert!(found.notes.iter().any(|note| note.contains("timeout.ms")), "{found:?}");
}

#[test]
fn static_members_of_a_run_do_not_fence_each_other() {
    let found =
        diagnosis("CommitFailedException with group.instance.id=pod and max.poll.interval.ms=8000", 2);

    assert_eq!(causes(&found), ["slow-batch", "blocked-between-polls"]);
    assert!(found.causes.iter().all(|it| it.replay.is_some()), "{found:?}");
}

#[test]
fn a_stated_value_that_a_run_replaces_is_told() {
    let found = diagnosis("NotEnoughReplicasException with one broker and min.insync.replicas=2", 1);
    let told = found.causes[0].replay.as_ref().unwrap().differences.join(" ");

    assert_eq!(causes(&found), ["min-isr-tolerates-nothing"]);
    assert!(told.contains("In place of your values, the run has brokers=2"), "{told}");
}

#[test]
fn the_words_of_a_logged_config_are_no_clues() {
    let dump = "INFO ConsumerConfig values:\n\tsasl.login.refresh = 1\n\tssl.protocol = TLSv1.3\n";
    let error = "WARN NETWORK_EXCEPTION, which is lossless\n\tat org.apache.kafka.SaslClient.run(SaslClient.java:1)\n";

    assert_eq!(causes(&diagnosis(&format!("{dump}{error}"), 1)), ["idle-connection-closed"]);
    assert_eq!(
        causes(&diagnosis(&format!("{error}We use SASL over TLS."), 1)),
        ["security-protocol-differs"]
    );
}

#[test]
fn errors_of_other_services_and_fields_of_records_are_left_out() {
    let log = "[2026-03-02 09:15:00,120] ERROR psycopg2: Connection refused\n\
               [2026-03-02 09:15:01,120] ERROR payload='{\"groupId\":\"secret\"}' to topic a: RecordTooLargeException\n";
    let errors = diagnosis(log, 0).errors;

    assert_eq!(
        Vec::from_iter(errors.iter().map(|it| (it.id.as_str(), &it.group))),
        [("message-too-large", &None)]
    );
}
