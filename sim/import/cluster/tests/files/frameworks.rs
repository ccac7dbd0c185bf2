//! The rules by which frameworks and libraries read their settings, and files at Trial's limits.

use serde_json::Value;

use super::assert_has;
use super::clients::{BOOT, PROPERTIES, changes, plain};

/// `scripts/real/precedence/compare --golden` has the values from Spring Boot and SmallRye Config themselves.
#[test]
fn files_are_ranked_as_the_framework_ranks_them() {
    let mut wrong = Vec::new();
    for line in include_str!("../golden/precedence.jsonl").lines() {
        let layout: Value = serde_json::from_str(line).unwrap();
        let files = layout["files"]
            .as_object()
            .unwrap()
            .iter()
            .map(|(name, text)| (name.as_str(), text.as_str().unwrap()));
        let scenario = plain(&Vec::from_iter(files));

        let after = scenario.split_once(&format!(" {} = ", layout["setting"].as_str().unwrap()));
        let value = after.and_then(|(_, rest)| rest.split(' ').next());
        if value != layout["value"].as_str() {
            wrong.push(format!("{value:?} for {line}"));
        }
    }
    assert!(wrong.is_empty(), "{} layouts differ:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn spring_boot_overwrites_a_shared_isolation_level() {
    let shared = "spring.kafka.properties.isolation.level=read_committed\nspring.kafka.consumer.group-id=g";
    assert_has(
        &plain(&[(PROPERTIES, shared)]),
        &["!isolation.level = read_committed", "own default overwrites"],
    );
}

#[test]
fn only_a_variable_may_spell_a_name_in_its_own_way() {
    for name in ["auto_offset_reset", "autoOffsetReset", "AUTO_OFFSET_RESET"] {
        let settings = format!("spring.kafka.consumer.properties.{name}=earliest");
        assert_has(
            &plain(&[(PROPERTIES, &settings)]),
            &["auto.offset.reset = latest", "Java's client ignores"],
        );
    }

    let variable =
        ("shop/Dockerfile", "FROM a\nENV SPRING_KAFKA_CONSUMER_PROPERTIES_AUTO_OFFSET_RESET=earliest");
    assert_has(
        &plain(&[(PROPERTIES, "spring.kafka.consumer.group-id=g"), variable]),
        &["auto.offset.reset = earliest"],
    );
}

#[test]
fn the_binder_has_its_own_transactions_and_commits() {
    let boots = "spring:
  kafka: { producer.transaction-id-prefix: tx, consumer.enable-auto-commit: true }
  cloud.stream.bindings: { a-out-0.destination: a, b-in-0: { destination: b, group: g } }";
    assert_has(&plain(&[(BOOT, boots)]), &["!transactional.id", "enable.auto.commit = false"]);

    let own = "spring.cloud.stream:
  bindings.a-out-0.destination: a
  kafka.binder.transaction: { transaction-id-prefix: tx, producer.configuration.acks: all }
  kafka.bindings.a-out-0.producer.configuration.acks: 1";
    assert_has(&plain(&[(BOOT, own)]), &["transactional.id", "!cannot start"]);
}

#[test]
fn librdkafka_refuses_timeouts_that_java_takes() {
    for (call, settings, change) in [
        ("Consumer", "'group.id': 'g', 'max.poll.interval.ms': 30000", "from 30000 to 45000"),
        ("Producer", "'transactional.id': 't', 'message.timeout.ms': 300000", "from 300000 to 60000"),
    ] {
        let code = format!("from confluent_kafka import {call}\n{call}({{{settings}}})");
        assert_has(&changes(&[("a.py", &code)], &[]), &[change]);
    }
    assert_eq!(changes(&[("consumer.properties", "group.id=g\nmax.poll.interval.ms=30000")], &[]), "");
}

#[test]
fn a_literal_value_is_a_finding_in_any_library() {
    for (name, code) in [
        (
            "a.js",
            "const { Kafka } = require('@confluentinc/kafka-javascript').KafkaJS\nnew Kafka().producer({ 'acks': 0 })",
        ),
        ("a.ts", "import { Kafka } from 'kafkajs'\nkafka.producer().send({ topic, acks: 0 })"),
        ("a.py", "from kafka import KafkaProducer\nKafkaProducer(acks=0)"),
        ("a.py", "from confluent_kafka import Producer as Out\nOut({'acks': 0})"),
        (
            "a.go",
            "import s \"github.com/IBM/sarama\"\nc.Producer.RequiredAcks = s.NoResponse\ns.NewSyncProducer(a, c)",
        ),
    ] {
        assert_has(&plain(&[(name, code)]), &["acks = 0", "[[unknown]]"]);
    }

    let counter = "from kafka import KafkaProducer\nacks = 0\nKafkaProducer(**load())";
    assert_has(&plain(&[("a.py", counter)]), &["!acks = 0", "[[unknown]]"]);
}

#[test]
fn a_container_on_kubernetes_is_productions() {
    let settings = (PROPERTIES, "spring.kafka.producer.acks=${ACKS:all}");
    let compose = ("compose.yaml", "services: { shop: { image: shop, environment: { ACKS: all } } }");
    let pod = |fields: &str| {
        format!(
            "apiVersion: v1\nkind: Pod\nspec: {{ containers: [{{ image: 'acme/shop:1', {fields} }}] }}\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{ name: own }}\ndata: {{ ACKS: '1' }}"
        )
    };
    for (fields, line) in [
        ("env: [{ name: ACKS, value: '1' }]", 3),
        ("envFrom: [{ configMapRef: { name: own } }]", 8),
        ("env: [{ name: ACKS, valueFrom: { configMapKeyRef: { name: own, key: ACKS } } }]", 8),
    ] {
        let files = [settings, compose, ("k8s/shop.yaml", &pod(fields))];
        assert_eq!(
            changes(&files, &[("acks", "all")]),
            format!("k8s/shop.yaml:{line}: change ACKS from 1 to all\n")
        );
    }

    let secret = pod("env: [{ name: ACKS, valueFrom: { secretKeyRef: { name: own, key: ACKS } } }]");
    assert_has(&plain(&[settings, ("k8s/shop.yaml", &secret)]), &["assumed acks=all, since"]);
}

#[test]
fn an_escaped_emoji_is_valid_json() {
    let text =
        r#"{"Hello": "\ud83d\ude00 \\ud83d", "Producer": {"BootstrapServers": "a:1", "Acks": "Leader"}}"#;
    assert_has(&plain(&[("appsettings.json", text)]), &["acks = 1"]);
}

#[test]
fn aliases_and_brackets_have_limits() {
    let mut bomb = "spring.kafka.producer.acks: all\nl0: &l0 {}\n".to_owned();
    for level in 1..30 {
        bomb += &format!("l{level}: &l{level} [{}]\n", vec![format!("*l{}", level - 1); 9].join(", "));
    }
    assert_has(&plain(&[(BOOT, &bomb)]), &["application.yml:1", "aliases add more than 1 MiB"]);

    let calls =
        format!("from confluent_kafka import Producer\n{}{}", "Producer(".repeat(50_000), ")".repeat(50_000));
    assert_has(&plain(&[("a.py", &calls)]), &["nests brackets more than 200 deep"]);
}

#[test]
fn a_transaction_runs_on_a_topic_with_one_partition() {
    let settings =
        "spring.kafka.producer.transaction-id-prefix=t\nspring.kafka.template.default-topic=orders";
    let files = [(PROPERTIES, settings), ("compose.yaml", super::clients::ONE_BROKER)];
    assert_has(&plain(&files), &["kind = bank", "assumed two partitions for orders"]);
}
