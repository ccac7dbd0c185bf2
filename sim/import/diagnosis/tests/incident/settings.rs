//! Reading the settings that come with an error.

use trial_diagnosis::incident::{ClientFamily, Incident};

use super::assert_has;
use super::words::{of_files, of_text};

/// Lists the number of brokers and the stated settings. A `!` marks a part that is whole.
fn settings(incident: &Incident) -> String {
    let mut words = Vec::from_iter(incident.brokers.map(|count| format!("brokers={count}")));
    words.extend(incident.kafka.map(|kafka| format!("kafka={kafka}")));
    let parts = [
        ("b", &incident.broker),
        ("t", &incident.topic),
        ("p", &incident.producer),
        ("c", &incident.consumer),
    ];
    for (letter, part) in parts {
        if part.is_whole {
            words.push(format!("{letter}!"));
        }
        words.extend(part.given.iter().map(|(name, value)| format!("{letter}:{name}={value}")));
    }
    words.join(" ")
}

/// Checks lines of the form `settings <- text`, in which `⏎` breaks a line.
#[track_caller]
fn assert_reads(cases: &str) {
    let mut wrong = Vec::new();
    for case in cases.lines().filter(|line| !line.trim().is_empty()) {
        let (wanted, text) = case.split_once("<- ").unwrap();
        let found = settings(&of_text(&text.replace('⏎', "\n").replace("STAMP", "2026-01-31 03:00:00,120")));
        if found != wanted.trim() {
            wrong.push(format!("{case}\n    gave {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn settings_are_found_in_any_spelling() {
    assert_reads(
        r#"
c:max.poll.records=5 c:session.timeout.ms=6000 <- conf = {'session.timeout.ms': 6000, "max.poll.records": "5", 'sasl.password': 'hunter2'}
c:max.poll.records=50 <- props.put(ConsumerConfig.MAX_POLL_RECORDS_CONFIG, String.valueOf(50));
c:max.poll.interval.ms=600000 <- props.put("max.poll.interval.ms", 10 * 60 * 1000);
c:enable.auto.commit=false c:max.poll.interval.ms=20000 <- KafkaConsumer(max_poll_interval_ms=20_000, enable_auto_commit=False)
c:auto.offset.reset=earliest c:session.timeout.ms=7000 <- SessionTimeoutMs = 7000,⏎AutoOffsetReset = AutoOffsetReset.Earliest
c:heartbeat.interval.ms=1000 c:session.timeout.ms=8000 <- kafka.consumer({ groupId: 'g', sessionTimeout: 8000, heartbeatInterval: 1000 })
p:acks=all c:session.timeout.ms=20000 <- config.Consumer.Group.Session.Timeout = 20 * time.Second⏎config.Producer.RequiredAcks = sarama.WaitForAll
c:max.poll.interval.ms=30000 <- kgo.RebalanceTimeout(30*time.Second),
c:max.poll.records=10 c:request.timeout.ms=9000 <- spring:⏎  kafka:⏎    consumer:⏎      max-poll-records: 10⏎      properties:⏎        request.timeout.ms: 9000
p:delivery.timeout.ms=5000 p:linger.ms=7 <- -X message.timeout.ms=5000 -X queue.buffering.max.ms=7
c:partition.assignment.strategy=cooperative-sticky <- It sets partition.assignment.strategy=cooperative-sticky. The old pods do not.
c:max.poll.interval.ms=600000 <- Our `max.poll.interval.ms` is set to 10 minutes.
b:min.insync.replicas=2 b:offsets.topic.replication.factor=1 <- KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR: 1⏎- KAFKA_MIN_INSYNC_REPLICAS=2
t:min.insync.replicas=2 t:partitions=6 t:replication.factor=3 <- kafka-topics --create --topic t --partitions 6 --replication-factor 3 --config min.insync.replicas=2
b:message.max.bytes=2000000 p:max.request.size=5000000 <- Broker: message.max.bytes=2000000⏎Producer: message.max.bytes=5000000
b:group.min.session.timeout.ms=9000 <- group.min.session.timeout.ms=9000⏎zookeeper.session.timeout.ms=18000⏎#acks=0
<- acks=hunter2 ssl.key.password=hunter2 max.poll.records=batchSize client.id=hunter2 group.instance.id=${POD}
<- STAMP INFO Initiating client connection, sessionTimeout=18000⏎STAMP INFO Creating topic x with {compression.type=gzip, retention.ms=5}
<- fenced by other consumer with same group.instance.id: Fatal consumer error. Our transactional.id is unique.
<- You can address this by increasing max.poll.interval.ms or by reducing the size of batches with max.poll.records.
"#,
    );
}

#[test]
fn errors_and_sentences_state_facts() {
    assert_reads(
        "
t:min.insync.replicas=2 <- The ISR is insufficient to satisfy the min.isr requirement of 2 for partition orders-0
b:transaction.state.log.min.isr=2 <- the min.isr requirement of 2 for partition __transaction_state-4
c:max.poll.interval.ms=45000 <- Application maximum poll interval (45000ms) exceeded by 12ms
p:delivery.timeout.ms=120000 <- Expiring 2 record(s) for orders-0:120003 ms has passed since batch creation
p:max.block.ms=5000 <- Topic orders not present in metadata after 5000 ms.
brokers=1 t:replication.factor=3 <- Replication factor: 3 larger than available brokers: 1.
brokers=1 b:offsets.topic.replication.factor=3 <- STAMP INFO __consumer_offsets: The target replication factor of 3 cannot be reached because only 1 broker(s) are registered.
<- STAMP INFO Kafka version: 3.7.0
brokers=3 kafka=3.9 t:partitions=6 <- We have a cluster of three brokers and a topic with six partitions.⏎Broker version: 3.7.0
brokers=1 <- Kafka is running, with one node, and nothing else.
<- It happens with one broker down, or if two brokers restart.
",
    );
}

#[test]
fn the_logged_config_of_the_group_with_the_error_counts() {
    let dump = |group, records| {
        let filler = "\tssl.key.password = hunter2\n".repeat(30);
        format!(
            "2026-01-31 03:00:00,000 INFO ConsumerConfig values: \n\tgroup.id = {group}\n\tgroup.instance.id = null\n\
             \tmax.poll.records = {records}\n\tpartition.assignment.strategy = [class a.RangeAssignor, class a.StickyAssignor]\n{filler}\n"
        )
    };
    let error =
        "2026-01-31 03:00:01,000 WARN [Consumer clientId=c, groupId=b] consumer poll timeout has expired.\n";
    let log = [dump("a", 1), dump("b", 2), dump("c", 3), error.to_owned()].concat();

    for log in [log.clone(), log + &"2026-01-31 03:00:02,000 INFO all is well\n".repeat(9_000)] {
        let found = settings(&of_text(&log));
        assert_eq!(found, "c! c:max.poll.records=2 c:partition.assignment.strategy=range,sticky");
    }
}

const COMPOSE: &str = "services:
  kafka:
    image: apache/kafka:3.9.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_MIN_INSYNC_REPLICAS: 2
      KAFKA_CFG_GROUP_MAX_SIZE: 7
      KAFKA_SSL_KEY_PASSWORD: hunter2
";

#[test]
fn a_compose_file_is_neither_repaired_nor_completed() {
    let wanted = "brokers=1 kafka=3.9 b! b:min.insync.replicas=2";
    assert_eq!(settings(&of_files(&[("compose.yaml", COMPOSE)])), wanted);
    assert_eq!(settings(&of_text(&format!("My file:\n```yaml\n{COMPOSE}```\nWhat is wrong?"))), wanted);
}

#[test]
fn files_give_the_client_and_the_topic_that_the_error_names() {
    let topics = "Topic: audit PartitionCount: 1 ReplicationFactor: 1 Configs:
Topic: orders PartitionCount: 4 ReplicationFactor: 2 Configs: min.insync.replicas=2\n";
    let incident = of_files(&[
        (
            "client.log",
            "2026-01-31 03:00:00,000 ERROR rdkafka: produce to topic orders: Local: Message timed out",
        ),
        (
            "producer.properties",
            "bootstrap.servers=b:9092\ntransactional.id=worker\nlinger.ms=9\nsasl.password=hunter2",
        ),
        ("server.properties", "process.roles=broker,controller\nnode.id=1\nnum.partitions=2\n"),
        ("topics.txt", topics),
    ]);

    assert_eq!(
        settings(&incident),
        "b! b:num.partitions=2 t! t:min.insync.replicas=2 t:partitions=4 t:replication.factor=2 \
         p! p:linger.ms=9 p:transactional.id=worker"
    );
    assert_eq!(incident.producer.defaults["delivery.timeout.ms"], "300000");
}

#[test]
fn a_library_without_a_reader_gets_its_own_defaults() {
    let code = "const { Kafka } = require('kafkajs')\nkafka.consumer({ groupId: 'g', sessionTimeout: 8000 })";
    let incident = of_files(&[("index.js", code)]);

    assert_eq!(incident.family, Some(ClientFamily::KafkaJs));
    assert_eq!(settings(&incident), "c:session.timeout.ms=8000");
    assert_eq!(incident.consumer.defaults["partition.assignment.strategy"], "roundrobin");
    assert!(!incident.consumer.defaults.contains_key("session.timeout.ms"));
}

#[test]
fn properties_that_name_no_node_may_be_an_excerpt() {
    let incident =
        of_files(&[("server.properties", "log.dirs=/data\nnum.partitions=2\nmin.insync.replicas=2\n")]);
    assert_has(&settings(&incident), &["b:num.partitions=2", "!b!"]);
}

#[test]
fn a_file_that_cannot_be_parsed_still_gives_single_settings() {
    let incident = of_files(&[("compose.yaml", COMPOSE.replace("apache/kafka:3.9.0", "[x"))]);

    assert_has(&settings(&incident), &["b:min.insync.replicas=2", "!b!"]);
    assert_has(&incident.notes.concat(), &["took only single settings from"]);
}
