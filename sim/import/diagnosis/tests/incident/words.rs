//! Reading the errors in what a user pastes.

use std::io::Write;

use trial_diagnosis::incident::{ClientFamily, Incident, IncidentSources, known_errors};
use trial_import::{ImportOptions, from_contents};

use super::{NO_MARK, assert_has, utf16};

pub(super) fn of_text(text: &str) -> Incident {
    let sources = IncidentSources { texts: vec![text.to_owned()], ..IncidentSources::default() };
    read(&sources)
}

pub(super) fn of_files(files: &[(&str, impl AsRef<[u8]>)]) -> Incident {
    let folder = tempfile::tempdir().unwrap();
    for (name, contents) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.with_file_name("")).unwrap();
        std::fs::write(path, contents).unwrap();
    }
    read(&IncidentSources { paths: vec![folder.path().to_owned()], ..IncidentSources::default() })
}

fn read(sources: &IncidentSources) -> Incident {
    let phrases = ["Assigns itself", "is now empty", "k8s"];
    let incident = Incident::read(sources, &phrases, &ImportOptions::default()).unwrap();
    assert!(!format!("{incident:?}").contains("hunter2"), "a secret was copied:\n{incident:?}");
    incident
}

/// Lists the errors, each with `@` before its group and `/` before its topic.
fn errors(incident: &Incident) -> String {
    let errors = incident.errors.iter().map(|it| {
        let group = it.group.as_ref().map(|name| format!("@{name}")).unwrap_or_default();
        let topic = it.topic.as_ref().map(|name| format!("/{name}")).unwrap_or_default();
        format!("{}{group}{topic}", it.known.id)
    });
    Vec::from_iter(errors).join(" ")
}

/// Checks lines of the form `errors <- entry`, in which `⏎` breaks a line.
#[track_caller]
fn assert_reads(family: Option<ClientFamily>, cases: &str) {
    let mut wrong = Vec::new();
    for case in cases.lines().filter(|line| !line.trim().is_empty()) {
        let (wanted, text) = case.split_once("<- ").unwrap();
        let incident = of_text(&text.replace('⏎', "\n").replace("STAMP", "2026-01-31 03:00:00,120"));
        if errors(&incident) != wanted.trim() || incident.family != family {
            wrong.push(format!("{case}\n    gave {} of {:?}", errors(&incident), incident.family));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_words_of_javas_client_and_of_spring() {
    assert_reads(
        Some(ClientFamily::Java),
        "
commit-failed@g/pay <- [STAMP] ERROR [Consumer clientId=c, groupId=g] Offset commit failed on partition pay-0 at offset 4: The coordinator is not aware of this member.
commit-failed <- org.apache.kafka.clients.consumer.CommitFailedException: Commit cannot be completed since the group has already rebalanced. This means that the time between calls to poll() was longer than the configured max.poll.interval.ms
unknown-member@g <- STAMP INFO [Consumer clientId=c, groupId=g] Attempt to heartbeat with Generation{generationId=3} failed due to UNKNOWN_MEMBER_ID, resetting generation
poll-timeout@g <- STAMP WARN [Consumer clientId=c, groupId=g] consumer poll timeout has expired.
coordinator-unreachable@g <- STAMP INFO [Consumer clientId=c, groupId=g] Group coordinator b:9092 is unavailable or invalid due to cause: session timed out without receiving a heartbeat response.
fenced-instance@g <- STAMP ERROR [Consumer instanceId=a, clientId=c, groupId=g] Offset commit failed⏎org.apache.kafka.common.errors.FencedInstanceIdException: The broker rejected this static consumer
offset-out-of-range@g/a.b <- STAMP INFO [Consumer clientId=c, groupId=g] Fetch position FetchPosition{offset=3} is out of range for partition a.b-1, resetting offset
leader-not-available/orders <- STAMP WARN [Producer clientId=p] Error while fetching metadata with correlation id 3 : {orders=LEADER_NOT_AVAILABLE}
batch-expired/orders <- STAMP ERROR o.s.k.support.LoggingProducerListener : Exception thrown when sending a message with key='1' and payload='hunter2' to topic orders:⏎⏎org.apache.kafka.common.errors.TimeoutException: Expiring 1 record(s) for orders-0:120001 ms has passed since batch creation
record-too-large <- org.springframework.kafka.KafkaException: Send failed⏎Caused by: org.apache.kafka.common.errors.RecordTooLargeException: The message is 2000088 bytes when serialized which is larger than 1048576
init-transactions-timeout <- org.apache.kafka.common.errors.TimeoutException: Timeout expired after 60000ms while awaiting InitProducerId
not-enough-replicas-after-append/t <- STAMP WARN [Producer clientId=p] Got error produce response on topic-partition t-0, retrying. Error: NOT_ENOUGH_REPLICAS_AFTER_APPEND
unresolved-name <- STAMP WARN [Producer clientId=p] Error connecting to node kafka:9092⏎java.net.UnknownHostException: kafka
<- import org.apache.kafka.clients.consumer.CommitFailedException;⏎} catch (ProducerFencedException e) {
",
    );
}

#[test]
fn the_words_of_librdkafka_and_its_wrappers() {
    assert_reads(
        Some(ClientFamily::Librdkafka),
        r#"
commit-failed <- cimpl.KafkaException: KafkaError{code=UNKNOWN_MEMBER_ID,val=25,str="Commit failed: Broker: Unknown member"}
commit-failed <- KafkaError{code=_ASSIGNMENT_LOST,val=-142,str="Commit failed: Local: Group partition assignment lost"}
session-timeout <- %4|1767582001.000|SESSTMOUT|rdkafka#consumer-1| [thrd:main]: Consumer group session timed out (in join-state steady) after 45012 ms without a successful response
inconsistent-protocol <- JoinGroup failed: Broker: Inconsistent group protocol
message-timed-out <- Confluent.Kafka.ProduceException`2[System.String,System.String]: Local: Message timed out
message-timed-out <- Message production error: MessageTimedOut (Local: Message timed out)
buffer-full <- BufferError: Local: Queue full
connection-failed <- %3|1767582000.000|FAIL|rdkafka#producer-1| [thrd:b:9092/1]: b:9092/1: Connect to ipv4#127.0.0.1:9092 failed: Connection refused
offset-out-of-range/orders <- %4|1767582000.000|OFFSET|rdkafka#consumer-1| [thrd:main]: orders [2]: offset reset (at offset 7) to END: fetch failed: Broker: Offset out of range
unknown-topic/orders <- % ERROR: Subscribed topic not available: orders: Broker: Unknown topic or partition
init-transactions-timeout <- Failed to initialize Producer ID: Local: Timed out
"#,
    );
}

#[test]
fn the_words_of_other_clients() {
    assert_reads(
        Some(ClientFamily::KafkaJs),
        r#"
unknown-member <- {"level":"ERROR","timestamp":"2026-01-31T03:00:00.120Z","logger":"kafkajs","message":"[Connection] Response Heartbeat(key: 12, version: 3)","error":"The coordinator is not aware of this member"}
rebalancing@g <- {"level":"ERROR","logger":"kafkajs","message":"[Runner] The group is rebalancing, re-joining","groupId":"g"}
request-timeout <- KafkaJSRequestTimeoutError: Request Fetch(key: 1, version: 11) timed out
"#,
    );
    assert_reads(
        Some(ClientFamily::Sarama),
        "
illegal-generation <- kafka server: The provided generation id is not the current generation
message-too-large/orders <- kafka: Failed to produce message to topic orders: kafka server: Message was too large, server rejected it
connection-failed <- kafka: client has run out of available brokers to talk to: dial tcp 127.0.0.1:9092: connect: connection refused
",
    );
    assert_reads(
        Some(ClientFamily::FranzGo),
        "message-timed-out <- produce error: records have timed out before they were able to be produced",
    );
    assert_reads(
        Some(ClientFamily::KafkaPython),
        "
metadata-timeout <- kafka.errors.KafkaTimeoutError: KafkaTimeoutError: Failed to update metadata after 60.0 secs.
not-leader <- kafka.errors.NotLeaderForPartitionError: [Error 6] NotLeaderForPartitionError
coordinator-unreachable <- WARNING:kafka.coordinator:Heartbeat session expired, marking coordinator dead
",
    );
    assert_reads(
        None,
        "unknown-member <- [25] Unknown Member ID: the member id is not in the current generation",
    );
}

#[test]
fn the_words_of_brokers() {
    assert_reads(
        None,
        "
session-timeout@g <- [STAMP] INFO [GroupCoordinator 1]: Member m-1 in group g has failed, removing it from the group
session-timeout@g <- [STAMP] INFO [GroupCoordinator id=1] [GroupId g] Member m fenced from the group because the member session expired.
did-not-rejoin@g <- [STAMP] INFO [GroupCoordinator 1]: Group g removed dynamic members who haven't joined: Set(m)
offsets-not-replicated/__consumer_offsets <- [STAMP] ERROR Error processing append operation on partition __consumer_offsets-23⏎org.apache.kafka.common.errors.NotEnoughReplicasException: too few
coordinator-not-available <- [STAMP] INFO Not available to append x: possible causes include NOT_ENOUGH_REPLICAS and REQUEST_TIMED_OUT
isr-shrunk/orders <- [STAMP] INFO [Partition orders-0 broker=1] Shrinking ISR from 1,2 to 1.
disk-full <- [STAMP] ERROR Error while appending⏎org.apache.kafka.common.errors.KafkaStorageException: x⏎Caused by: java.io.IOException: No space left on device
<- [STAMP] INFO [GroupCoordinator 1]: Dynamic member with unknown member id joins group g in Empty state.
no-candidate <- KAFKA_OPTS=-XX:+ExitOnOutOfMemoryError and PREFERRED_LEADER_NOT_AVAILABLE
",
    );
}

const START: &str = "2026-01-31 03:00:00,000 INFO [Consumer clientId=c-N, groupId=g] Subscribed to topic(s): orders
2026-01-31 03:00:00,100 INFO [Consumer clientId=c-N, groupId=g] Group coordinator b:9092 is unavailable or invalid due to cause: error response NOT_COORDINATOR
2026-01-31 03:00:00,200 INFO [Consumer clientId=c-N, groupId=g] Request joining group due to: need to re-join with the given member-id
2026-01-31 03:00:00,300 INFO [Consumer clientId=c-N, groupId=g] Successfully joined group with generation 1
2026-01-31 03:00:00,400 INFO [Consumer clientId=c-N, groupId=g] Found no committed offset for partition orders-0
2026-01-31 03:09:00,400 INFO [Consumer clientId=c-N, groupId=g] Node -1 disconnected.
";

#[test]
fn a_healthy_start_is_no_error_unless_one_client_repeats_it() {
    let of_many = String::from_iter((0..8).map(|index| START.replace("c-N", &format!("c-{index}"))));
    assert_eq!(errors(&of_text(&of_many)), "");
    assert_has(&errors(&of_text(&START.repeat(4))), &["rebalancing@g"]);
}

const FAILED: &str = "2026-01-31 03:00:00,120 ERROR [Consumer clientId=c, groupId=g] Offset commit failed at offset 4: The \
    coordinator is not aware of this member. The service assigns itself its partitions\n";

#[test]
fn an_error_is_found_in_any_form() {
    let wrapped = |width| {
        let parts = FAILED.as_bytes().chunks(width).map(|part| String::from_utf8_lossy(part) + "\n");
        String::from_iter(parts)
    };
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(FAILED.as_bytes()).unwrap();
    let texts = [
        wrapped(117),
        format!("> {}", FAILED.replace("not aware", "not\r\n> aware").replace("assigns ", "assigns\n")),
        format!("İt says:\n```\n{}```", FAILED.replace("not aware", "NOT \x1b[31maware\x1b[0m")),
        serde_json::json!({ "log": FAILED, "stream": "stdout" }).to_string(),
    ];
    let forms = texts.map(String::into_bytes).into_iter();
    let wide = utf16(&format!("\u{feff}{FAILED}"));

    for form in forms.chain([wide, packed.finish().unwrap()]) {
        let incident = of_files(&[("app.log", &form)]);
        assert_eq!(errors(&incident), "commit-failed@g", "{}", String::from_utf8_lossy(&form));
        assert_eq!(Vec::from_iter(incident.phrases), ["Assigns itself"]);
    }
}

#[test]
fn files_in_utf_16_without_a_mark_are_named() {
    let incident = of_files(&[("app.log", utf16(FAILED)), ("application.yml", utf16("acks: 0"))]);

    assert_eq!(errors(&incident), "");
    let [log, settings] = &incident.unread[..] else { panic!("{:?}", incident.unread) };
    assert_has(log, &["app.log", NO_MARK]);
    assert_has(settings, &["application.yml", NO_MARK]);
}

#[test]
fn a_long_log_counts_each_entry_once() {
    let entry = "2026-01-31 03:00:00,120 ERROR größe failed on partition __consumer_offsets-1
org.apache.kafka.common.errors.NotEnoughReplicasException: the min.isr requirement of 2
\tat a.B.c(B.java:1)
2026-01-31 03:00:00,121 INFO all is well\n";
    let incident = of_files(&[("app.log", entry.repeat(12_000) + FAILED + "on K8s")]);

    assert_eq!(errors(&incident), "offsets-not-replicated/__consumer_offsets commit-failed@g");
    assert_eq!(incident.errors[0].times, 12_000);
    assert_eq!(incident.broker.given["min.insync.replicas"], "2");
    assert_eq!(incident.phrases.len(), 2);
}

#[test]
fn damaged_texts_cause_no_panic() {
    let whole = format!(
        "{FAILED}ConsumerConfig values: \n\tmax.poll.records = 5\nservices:\n  é: ${{é\nacks='é, 1*2"
    );
    for (at, _) in whole.char_indices().step_by(3) {
        let (head, tail) = whole.split_at(at);
        for text in [head, tail, &format!("{head}Ⱥ\u{212a}\r{tail}")] {
            assert!(of_text(text).errors.len() < 2);
        }
    }
}

#[test]
fn loose_words_are_no_guess_beside_an_unknown_error() {
    let words = "We need more performance from what our consumers do.";
    assert_ne!(errors(&of_text(words)), "");
    assert_eq!(
        errors(&of_text(&format!("{words}\norg.apache.kafka.common.errors.BrandNewException: no"))),
        ""
    );
}

#[test]
fn only_a_path_that_cannot_be_read_is_an_error() {
    let sources = IncidentSources { paths: vec!["no-such.log".into()], ..IncidentSources::default() };
    let error = Incident::read(&sources, &[], &ImportOptions::default()).unwrap_err();
    assert_eq!(error.place, "no-such.log");

    let incident = of_files(&[("logs.gz", &b"PK\x03\x04"[..]), ("README.txt", FAILED.as_bytes())]);
    assert_eq!(errors(&incident), "");
    assert_has(&incident.notes.concat(), &["is an archive"]);
}

#[test]
fn a_log_with_any_title_of_the_table_has_its_error_and_can_be_imported() {
    trial_parts::install();
    let titles = known_errors().iter().filter(|it| !it.title.contains(' ') && it.id != "throttled");
    for known in titles {
        let log = format!("2026-01-31 03:00:00,120 ERROR [Consumer clientId=c] {}\n", known.title);
        assert_eq!(errors(&of_text(&log)), known.id);

        let imported = from_contents([("app.log".to_owned(), log)].into(), &ImportOptions::default());
        assert_has(
            &imported.map_or_else(|error| error.to_string(), |imported| imported.toml),
            &["!cannot run"],
        );
    }
}
