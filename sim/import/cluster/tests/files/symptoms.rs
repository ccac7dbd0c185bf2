//! Imports of what an incident did: errors, outages and lag.

use super::*;

const TOPIC: &str = "Topic: orders PartitionCount: 1 ReplicationFactor: 2 Configs: min.insync.replicas=2
  Topic: orders Partition: 0 Leader: 1 Replicas: 1,2 Isr: 1,2\n";

fn imported(parts: &[&str]) -> String {
    import(&[("some.log", parts.concat())], &ImportOptions::default())
        .replace("\n#   ", " ")
        .replace("\n# ", " ")
        .replace('\n', " ")
        .replace('"', "'")
}

#[test]
fn errors_without_a_place_are_counted_by_name() {
    let log = "[2026-01-05 03:00:00,000] INFO CreateTopics result(s): INVALID_REPLICATION_FACTOR (hunter2)
[2026-01-05 03:00:01,000] ERROR Login with hunter2 failed
javax.security.auth.login.LoginException: hunter2
[2026-01-05 03:00:02,000] ERROR password=my.hunter2Exception
[2026-01-05 03:00:03,000] DEBUG Got INVALID_REPLICATION_FACTOR
[2026-01-05 03:00:04,000] WARN NO_INVALID_REPLICATION_FACTOR is set\n";
    for log in [log, &log.replace('\n', "\r\n")] {
        assert_has(
            &imported(&[TOPIC, log]),
            &["3 logged errors", "INVALID_REPLICATION_FACTOR (1)", "LoginException (1)", "unnamed (1)"],
        );
    }
    let json = r#"{"timeMillis":1767582000000,"level":"error","message":"hunter2 failed"}"#;
    assert_has(&imported(&[TOPIC, json]), &["unnamed (1)"]);
    assert_has(&imported(&[TOPIC]), &["!logged error", "![[symptom]]"]);
}

const SHORT_ISR: &str =
    "[2026-01-05 03:01:00,000] INFO [Partition orders-0 broker=1] Shrinking ISR from 1,2 to 1. Leader:
[2026-01-05 03:01:40,000] INFO [Partition orders-0 broker=1] ISR updated to 1,2 and version updated to 3\n";

#[test]
fn only_a_lasting_isr_below_its_minimum_is_a_bound() {
    assert_has(
        &imported(&[TOPIC, SHORT_ISR]),
        &["'below-min-isr' topic = 'orders' partition = 0 for = '40s' max = '20s'"],
    );
    assert_has(&imported(&[TOPIC, &SHORT_ISR.replace(":40,", ":04,")]), &["'below-min-isr'", "!max = "]);
    assert_has(
        &imported(&[&TOPIC.replace("replicas=2", "replicas=1"), SHORT_ISR]),
        &["'short-isr'", "!max = "],
    );
}

#[test]
fn an_operator_who_lowers_the_minimum_ends_the_symptom() {
    let step = "\n[2026-01-05 03:01:30,000] INFO [QuorumController id=9] Replayed ConfigRecord for \
                ConfigResource(type=TOPIC, name='orders') which set configuration min.insync.replicas to 1 (a.B)\n";
    let earlier = step.replace("03:01", "01:01").replace("to 1", "to 2");
    assert_has(
        &imported(&[TOPIC, &earlier, &SHORT_ISR.replacen('\n', step, 1)]),
        &["for = '30s' max = '15s'"],
    );
}

#[test]
fn a_brokers_refusal_names_its_topic_in_text_and_in_json() {
    let line = "Error processing append operation on partition AbC:orders-0";
    let class = "org.apache.kafka.common.errors.NotEnoughReplicasException";
    let why = "the min.isr requirement of 2 for partition orders-0, live replica(s)";
    let json = serde_json::json!({ "time": "2026-01-05T03:00:00Z", "level": "ERROR", "message": line, "thrown": { "name": class, "message": why } });
    for log in [format!("[2026-01-05 03:00:00,000] ERROR {line}\n{class}: {why}"), json.to_string()] {
        assert_has(&imported(&[TOPIC, &log]), &["'refused-writes' topic = 'orders'"]);
    }
}

#[test]
fn only_an_unusual_lag_is_a_symptom() {
    let groups = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
billing orders 0 0 90000 90000 - - -
audit orders 0 89990 90000 10 - - -\n";
    assert_has(&imported(&[TOPIC, groups]), &["billing = '5s'", "!audit = ", "'lag' group = 'billing'"]);

    // The topic gets as many records in a second.
    let later = groups.replace(" 0 90000 ", " 900000 990000 ").replace("89990 90000", "989990 990000");
    assert_has(
        &imported(&[TOPIC, "2026-01-05 03:00:00\n", groups, "\n2026-01-05 03:00:10\n", &later]),
        &["!'lag'"],
    );
}

const EXPIRED: &str = "[2026-01-05 03:02:00,000] ERROR Could not send hunter2
org.apache.kafka.common.errors.TimeoutException: Expiring 3 record(s) for orders-0:120000 ms has passed\n";

#[test]
fn a_clients_log_alone_gives_symptoms() {
    assert_has(
        &imported(&[EXPIRED]),
        &[
            "'failed-sends' topic = 'orders' error = 'REQUEST_TIMED_OUT' max = '0s'",
            "!librdkafka",
            "!logged error",
        ],
    );

    let refused = ["00", "08", "16", "50"].map(|second| {
        format!(
            "[2026-01-05 03:00:{second},000] WARN [Producer clientId=hunter2] Got error produce response with \
             correlation id 1 on topic-partition a-b-0, retrying (9 attempts left). Error: NOT_ENOUGH_REPLICAS\n"
        )
    });
    assert_has(
        &imported(&[&refused.concat()]),
        &["topic = 'a-b' error = 'NOT_ENOUGH_REPLICAS' for = '16s' max = '8s'"],
    );

    let log = "%3|1767582000.000|FAIL|app#consumer-1| [thrd:hunter2:9092/1]: Connection refused
%4|1767582001.000|MAXPOLL|app#consumer-1| [thrd:main]: Application maximum poll interval (6000ms) exceeded by 9ms";
    assert_has(&imported(&[log]), &["'poll-timeout' max = '0s'", "trial test", "failed connection (1)"]);
}

#[test]
fn an_error_at_another_time_is_no_symptom() {
    assert_has(&imported(&[TOPIC, SHORT_ISR, EXPIRED]), &["failed-sends"]);
    let late = EXPIRED.replace(" 03:", " 09:");
    assert_has(&imported(&[TOPIC, SHORT_ISR, &late]), &["!failed-sends", "REQUEST_TIMED_OUT (1)"]);

    let nested =
        late.replace("\norg.", "\njava.lang.RuntimeException\n\tat a.B.c(B.java:1)\nCaused by: org.");
    assert_has(&imported(&[TOPIC, SHORT_ISR, &nested]), &["!failed-sends"]);
}

const AT: &str = "2026-01-05 03:00:00,120 ERROR ";

#[test]
fn a_send_that_failed_for_good_is_no_passing_refusal() {
    let spring = "LoggingProducerListener : Exception thrown when sending a message with key='1' and payload='hunter2' \
                  to topic orders:\n\norg.apache.kafka.common.errors.NotEnoughReplicasException: Messages are rejected";
    let cases = [
        (spring, "'failed-sends' topic = 'orders' error = 'NOT_ENOUGH_REPLICAS' max = '0s'"),
        ("KafkaError{code=NOT_ENOUGH_REPLICAS,val=19}", "'failed-sends' error = 'NOT_ENOUGH_REPLICAS'"),
        (
            "send failed\norg.apache.kafka.clients.producer.BufferExhaustedException: no room",
            "'failed-sends' max = '0s'",
        ),
        (
            "Error when sending message to topic a\norg.apache.kafka.common.errors.TopicAuthorizationException: no",
            "'failed-sends' topic = 'a' error = 'TOPIC_AUTHORIZATION_FAILED'",
        ),
        (
            "kafka: Failed to produce message to topic a: kafka server: Message was too large",
            "'failed-sends' topic = 'a' error = 'MESSAGE_TOO_LARGE'",
        ),
    ];
    for (line, symptom) in cases {
        assert_has(&imported(&[AT, line]), &[symptom, "!refused-writes"]);
    }
}

#[test]
fn a_failed_commit_of_any_client_is_an_expulsion() {
    for line in [
        "Commit failed: Broker: Unknown member",
        "Commit failed: Local: Group partition assignment lost",
        "kafka.errors.CommitFailedError: the group has moved on",
    ] {
        assert_has(&imported(&[AT, line]), &["'expelled' max = '0s'", "!kind = 'error'"]);
    }
}

#[test]
fn any_other_known_error_gives_the_symptom_of_the_table() {
    let short = "Error processing append operation on partition __consumer_offsets-23
org.apache.kafka.common.errors.NotEnoughReplicasException: too few";
    assert_has(
        &imported(&[AT, short]),
        &["'error' topic = '__consumer_offsets' error = 'NOT_ENOUGH_REPLICAS'", "!max = ", "!logged error"],
    );

    let fenced = "%0|1767582000.000|FATAL|app#consumer-2| [thrd:main]: Broker: Static consumer fenced by other consumer";
    assert_has(&imported(&[fenced]), &["'error' error = 'FENCED_INSTANCE_ID'", "librdkafka"]);

    let expired = "[2026-01-05 03:01:10,000] INFO [GroupCoordinator 1]: Member m in group g has failed, removing it from the group\n";
    assert_has(&imported(&[expired]), &["[[symptom]]", "!max = "]);
    assert_has(&imported(&[TOPIC, SHORT_ISR, expired]), &["below-min-isr", "!'error'", "!expelled"]);
}

#[test]
fn a_minor_error_is_a_symptom_only_on_its_own() {
    let line = "[Producer clientId=p] Got error produce response on topic-partition a-0. Error: NOT_LEADER_OR_FOLLOWER\n";
    assert_has(&imported(&[AT, line]), &["'error' error = 'NOT_LEADER_OR_FOLLOWER'", "!logged error"]);
    assert_has(&imported(&[TOPIC, AT, line]), &["![[symptom]]", "NOT_LEADER_OR_FOLLOWER (1)"]);
    assert_has(&imported(&[AT, "the database says: Connection refused"]), &["found log lines, but none"]);
}
