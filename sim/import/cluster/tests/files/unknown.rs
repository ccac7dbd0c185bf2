//! Repositories in which an import skips or guesses something, and sound ones in which that decides nothing.

use trial_import::ImportOptions;

use super::clients::{BOOT, CODE, ONE_BROKER, flat, plain};
use super::{NO_MARK, assert_has, import, import_named, utf16};

const FILES: &str = "kind = files-skipped";
const CLIENT: &str = "kind = client-skipped";
const SETTING: &str = "kind = setting-guessed";
const NOTHING: &str = "![[unknown]]";

const WEAK: &str = "spring.kafka.producer.acks: 0\nspring.kafka.template.default-topic: weak";
const SOUND: [(&str, &str); 3] = [
    ("shop/pom.xml", "<spring-boot.version>3.5.6</spring-boot.version> spring-kafka"),
    (
        BOOT,
        "spring.kafka:
  bootstrap-servers: ${SERVERS:localhost:9092}
  producer.acks: ${DURABILITY:all}
  consumer: { group-id: billing, auto-offset-reset: earliest }",
    ),
    (
        CODE,
        "package com.acme.shop;
        import com.acme.shop.kafka.Names;
        import org.springframework.kafka.core.KafkaTemplate;
        class Shop { @KafkaListener(topics = \"orders\") void on(String it) { kafkaTemplate.send(\"bills\", it); } }",
    ),
];

/// Imports a sound Spring application with more files.
fn beside_sound(more: &[(&str, &str)]) -> String {
    plain(&[&SOUND, more].concat())
}

#[test]
fn tests_builds_packages_and_developers_files_decide_nothing() {
    let weak_code = "from kafka import KafkaProducer\nKafkaProducer(acks=0)";
    let scenario = beside_sound(&[
        ("shop/target/classes/application.yml", WEAK),
        ("shop/src/test/resources/application.yml", WEAK),
        ("shop/src/integrationTest/resources/application.yml", WEAK),
        ("shop/src/main/resources/application-dev.yml", WEAK),
        ("shop/src/main/resources/application-prod.yml", "spring.kafka.producer.acks: all"),
        ("node_modules/kafkajs/index.js", "require('kafkajs').producer({ acks: 0 })"),
        ("tool/vendor/modules.txt", ""),
        ("tool/vendor/a/a.go", "import \"github.com/IBM/sarama\""),
        (".env-3/pyvenv.cfg", ""),
        (".env-3/a.py", weak_code),
        (".idea/a.py", weak_code),
        ("k8s/dev/app.yaml", "env: [{ name: KAFKA_ACKS, value: '0' }]"),
        (
            "k8s/app.yaml",
            "# acks: 0\nracks: 1\nenv: [{ name: KAFKA_ACKS, value: '-1' }, { name: SERVERS, value: '0' }]",
        ),
        ("chart/templates/app.yaml", "apiVersion: apps/v1\n{{ include a }}\nkafka: {{ .Values.kafka }}"),
        ("bench.sh", "kafka-producer-perf-test \\\n --producer-props acks=1"),
    ]);

    assert_has(&scenario, &[NOTHING, "!acks = 0"]);
}

#[test]
fn a_service_is_read_whatever_its_folder_is_called() {
    for name in ["vendor", "target", "dist", "build", "obj", "out", "bin"] {
        let file = format!("{name}/src/main/resources/application.yml");
        assert_has(&beside_sound(&[("pom.xml", ""), (&file, WEAK)]), &["acks = 0", NOTHING]);
    }
}

#[test]
fn a_skipped_file_counts_if_it_concerns_kafka() {
    let large = format!("{WEAK}\n#{}", " ".repeat(1 << 20));
    let topic =
        "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nspec:\n  replicas: {{ .Values.replicas }}";
    for (name, text) in [
        (".services/mail/application.yml", WEAK),
        ("shop/src/cloud/resources/application.yml", WEAK),
        ("mail/application.yml", &large),
        ("mail/settings.yaml", "kafka:\n  acks: all\n bad: ["),
        ("chart/templates/topic.yaml", topic),
        ("shop/src/main/resources/application.properties", "spring.config.import=file:/etc/kafka.yml"),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[FILES]);
    }

    let with = |other| beside_sound(&[("compose.yaml", ONE_BROKER), (other, ONE_BROKER)]);
    assert_has(&with("compose.prod.yaml"), &[FILES, "name the one to test"]);
    assert_has(&with("compose.test.yaml"), &[NOTHING]);
}

#[test]
fn a_file_in_utf_16_without_a_mark_is_skipped_or_refused() {
    let options = ImportOptions::default();
    let weak_code = "from kafka import KafkaProducer\nKafkaProducer(acks=0)";
    let big_endian = WEAK.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let appended = [b"a=1\n".to_vec(), utf16("DURABILITY=0")].concat();
    for (name, bytes) in [
        ("mail/application.properties", utf16(WEAK)),
        ("mail/application.yml", utf16(&format!("#{}\n{WEAK}", "说明".repeat(300)))),
        ("mail/application.yaml", big_endian),
        ("mail/Mail.java", utf16("class Mail { KafkaProducer out; }")),
        ("mail/mail.py", utf16(weak_code)),
        ("mail/mail.rb", utf16("require 'kafka'")),
        (".services/mail.py", utf16(weak_code)),
        ("shop/.env", appended),
    ] {
        let mut files = Vec::from_iter(SOUND.map(|(name, text)| (name, Vec::from(text))));
        files.push((name, bytes.clone()));
        let note = format!("left out ./{name}: it {NO_MARK}");
        let scenario = import(&files, &options);
        let (_, unknown) = scenario.split_once("[[unknown]]").expect(&scenario);
        assert_has(unknown, &["files-skipped", &note, "![[unknown]]"]);

        assert_has(&import_named(&files, &[name], &options), &[NO_MARK, "![cluster]"]);

        // Without clients, a file of settings could be the cluster's.
        let scenario = import(&[("compose.yaml", ONE_BROKER.into()), (name, bytes)], &options);
        assert_has(&scenario, &[NO_MARK]);
        assert!(scenario.contains("files-skipped") || !scenario.contains("[cluster]"), "{scenario}");
    }

    let others = [("web/split.js", "line.split('\0')"), ("tools/program", "\x7fELF\0\0\0\0w\0i\0d\0e\0")];
    assert_has(&beside_sound(&others), &[NOTHING]);

    let mut files = Vec::from_iter(SOUND.map(|(name, text)| (name, Vec::from(text))));
    files.push(("secrets/keystore", [b"\x30\x82\x0a\x10".to_vec(), utf16("localhost")].concat()));
    assert_has(&import(&files, &options), &["![[unknown]]"]);
}

#[test]
fn a_mounted_script_that_cannot_be_read_is_skipped() {
    let setup = "services:\n  setup: { image: alpine, command: sh /go.sh, volumes: ['./go.sh:/go.sh'] }";
    let files = [
        ("compose.yaml", ONE_BROKER.into()),
        ("more.yaml", setup.into()),
        ("go.sh", utf16("kafka-topics --create --topic a --replication-factor 1")),
    ];
    let scenario = import_named(&files, &["compose.yaml", "more.yaml"], &ImportOptions::default());
    assert_has(&scenario, &["files-skipped", NO_MARK]);
}

/// Permissions do not stop root, but a path that is too long does.
#[cfg(unix)]
#[test]
fn a_folder_that_cannot_be_read_is_skipped_once() {
    trial_parts::install();
    for (name, has_clients) in [("data", true), (".data", true), ("data", false)] {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let (file, text) = if has_clients { ("application.yml", WEAK) } else { ("compose.yaml", ONE_BROKER) };
        std::fs::write(root.join(file), text).unwrap();
        std::os::unix::fs::symlink("nowhere", root.join(".dead")).unwrap();

        std::fs::create_dir(root.join(name)).unwrap();
        for _ in 0..20 {
            std::fs::create_dir(root.join("next")).unwrap();
            std::fs::rename(root.join(name), root.join("next").join("a".repeat(250))).unwrap();
            std::fs::rename(root.join("next"), root.join(name)).unwrap();
        }

        let imported = trial_import::from_files(&[root.to_owned()], &ImportOptions::default()).unwrap();
        let unknown = imported.design.unknown;
        assert!(matches!(&unknown[..], [only] if only.what.contains("a: it cannot be read")), "{unknown:?}");
        assert_eq!(imported.notes.iter().filter(|note| note.contains("cannot be read")).count(), 1);
    }
}

#[cfg(unix)]
#[test]
fn a_link_counts_if_it_leads_out_of_the_repository() {
    trial_parts::install();
    let folder = tempfile::tempdir().unwrap();
    for name in ["repository/own", "elsewhere"] {
        std::fs::create_dir_all(folder.path().join(name)).unwrap();
        std::fs::write(folder.path().join(name).join("application.yml"), WEAK).unwrap();
    }
    let root = folder.path().join("repository");
    std::os::unix::fs::symlink("own", root.join("in")).unwrap();
    std::os::unix::fs::symlink("../elsewhere", root.join("away")).unwrap();

    let unknown = trial_import::from_files(&[root], &ImportOptions::default()).unwrap().design.unknown;
    assert!(matches!(&unknown[..], [only] if only.what.contains("away/application.yml")), "{unknown:?}");
}

#[test]
fn a_client_that_trial_cannot_read_is_named() {
    for (name, code) in [
        ("a/a.py", "from kafka import KafkaProducer"),
        (
            "a/a.py",
            "from confluent_kafka import Consumer\nConsumer({'group.id': 'g'})\nshared().produce('t')",
        ),
        ("a/a.js", "require('@confluentinc/kafka-javascript').KafkaJS"),
        ("a/a.ts", "import { Client } from 'brand-new-kafka'\nnew Client().publish('t')"),
        ("a/a.go", "import \"github.com/twmb/franz-go/pkg/kgo\""),
        ("a/run", "#!/usr/bin/env python3\nfrom confluent_kafka import Producer"),
        ("a/a.rb", "require 'kafka'\nKafka.new.producer"),
        ("a/A.java", "package com.acme;\nimport io.micronaut.configuration.kafka.annotation.*;"),
    ] {
        assert_has(&beside_sound(&[(name, code)]), &[CLIENT, name]);
        assert_has(&plain(&[("compose.yaml", ONE_BROKER), (name, code)]), &[CLIENT]);
    }
}

#[test]
fn clients_that_give_way_to_a_mirror_are_named() {
    let mirror = (
        "mm2.properties",
        "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true",
    );
    assert_has(&beside_sound(&[mirror]), &[CLIENT, "left out 1 producer, 1 consumer"]);
}

#[test]
fn a_risky_value_that_no_client_took_is_named() {
    for (name, text) in [
        ("k8s/app.yaml", "env:\n- name: SPRING_KAFKA_PRODUCER_ACKS\n  value: '1'"),
        ("k8s/app.yaml", "env:\n- name: DURABILITY\n  value: '0'"),
        ("k8s/app.yaml", "env:\n- name: DURABILITY\n  valueFrom: { secretKeyRef: {} }"),
        ("chart/values.yaml", "kafka: { autoOffsetReset: latest }"),
        (".env.production", "DURABILITY=0"),
        ("shop/src/main/resources/application.properties", "legacy.acks=0"),
        ("start.sh", "java -jar a.jar --spring.kafka.producer.acks=0"),
        (
            "shop/src/main/java/Tuning.java",
            "class Tuning { Tuning() { kafka.getProducer().setAcks(\"0\"); } }",
        ),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[SETTING, name]);
    }
}

const DEPLOYMENT: &str = "env:\n- name: SPRING_KAFKA_PRODUCER_ACKS\n  value: '0'";

#[test]
fn a_connector_or_an_arrow_hides_no_value_beside_it() {
    let connector = "kind: KafkaConnector\nname: {{ .Release.Name }}\nproducer.override.acks: 1";
    let both = format!("{connector}\n---\n{DEPLOYMENT}");
    assert_has(
        &beside_sound(&[("deploy/all.yaml", &both)]),
        &[SETTING, "all.yaml:6 has acks=0", "!has acks=1"],
    );

    for (name, text) in [
        ("override.properties", "spring.kafka.producer.acks=0\nlogging.pattern.console=%d -> %m"),
        ("start.sh", "curl -d connector.class=A\n\njava -jar a.jar --spring.kafka.producer.acks=0"),
        ("start.sh", "# Needs no key.converter\njava -jar a.jar --spring.kafka.producer.acks=0"),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[SETTING, name]);
    }
}

#[test]
fn a_name_alone_hides_no_deployment() {
    for name in [
        "shop/build/k8s/app.yaml",
        "shop/dist/app.yaml",
        "shop/bin/app.yaml",
        "k8s/pod-spec.yaml",
        ".github/workflows/deploy.yml",
    ] {
        assert_has(&beside_sound(&[(name, DEPLOYMENT)]), &[SETTING, name]);
    }

    let others = [
        ("mail/build.gradle", ""),
        ("mail/build/resources/main/application.yml", WEAK),
        ("mail/bin/main/application.yml", WEAK),
        (".github/workflows/ci.yml", "services: { kafka: { env: { KAFKA_PROCESS_ROLES: broker } } }"),
    ];
    assert_has(&beside_sound(&others), &[NOTHING, "!acks = 0"]);

    let with_manifest = [&others[..], &[("mail/build/k8s/app.yaml", DEPLOYMENT)]].concat();
    assert_has(&beside_sound(&with_manifest), &[SETTING, "mail/build/k8s/app.yaml", "!resources/main"]);
}

#[test]
fn a_program_is_no_test_by_its_prefix_alone() {
    let code = "from confluent_kafka import Producer\np = Producer({'bootstrap.servers': 'k', 'acks': '0'})\np.produce('a', b)";
    let test = format!("import pytest\n{code}");

    assert_has(&beside_sound(&[("loader/test_results.py", code)]), &["acks = 0"]);
    assert_has(&beside_sound(&[("loader/test_results.py", &test)]), &[NOTHING, "!acks = 0"]);
    assert_has(&beside_sound(&[("smoke_tests/test_results.py", code)]), &[NOTHING, "!acks = 0"]);
}

#[test]
fn an_import_counts_if_it_may_be_a_client_from_elsewhere() {
    let user = "shop/src/main/java/User.java";
    let sender = "package orders;\nimport com.corp.shared.kafka.EventSender;";
    let topics = "package orders;\nimport com.corp.shared.kafka.Topics;";
    let declared = ("shared/src/main/java/EventSender.java", "package com.corp.shared.kafka;");

    assert_has(&beside_sound(&[(user, sender)]), &[CLIENT, "com.corp.shared"]);
    assert_has(&beside_sound(&[(user, sender), declared]), &[NOTHING]);
    assert_has(&beside_sound(&[(user, topics)]), &[NOTHING]);
}

#[test]
fn a_sentence_sets_nothing_but_a_command_does() {
    let with = |line: &str| {
        let code = format!("class KafkaHelp {{ void a() {{ {line}; }} }}");
        beside_sound(&[("shop/src/main/java/KafkaHelp.java", &code)])
    };

    assert_has(&with("log.warn(\"acks=0 loses records\")"), &[NOTHING]);
    assert_has(&with("show(\"never use acks=0 here\")"), &[NOTHING]);
    assert_has(&with("start(\"make deploy ACKS=0\")"), &[SETTING]);
    assert_has(&with("log.info(\"this is fast\"); tuning.setAcks(\"0\")"), &[SETTING]);
}

#[test]
fn a_profile_that_may_be_productions_counts_if_it_is_riskier() {
    let files = [&SOUND[..], &[("shop/src/main/resources/application-cloud.yml", WEAK)]].concat();
    let chosen = ImportOptions { app_profiles: vec!["default".to_owned()], ..ImportOptions::default() };

    assert_has(&plain(&files), &[SETTING, "the profile cloud of shop, which has acks=0"]);
    assert_has(&flat(&files, &chosen), &[NOTHING]);
}

#[test]
fn librdkafka_takes_a_prefix_before_the_settings_of_topics() {
    for name in ["topic.acks", "topic.request.required.acks"] {
        let code = format!(
            "from confluent_kafka import Producer\nProducer({{'bootstrap.servers': a, '{name}': 0}})"
        );
        assert_has(&plain(&[("a.py", &code)]), &["acks = 0"]);
    }
}

#[test]
fn settings_from_out_of_sight_are_guesses() {
    let python = |code: &str| plain(&[("a.py", &format!("from confluent_kafka import Consumer\n{code}"))]);
    let own = "'bootstrap.servers': a, 'group.id': 'g'";
    let safe = "'auto.offset.reset': 'earliest', 'enable.auto.commit': False";
    for code in [
        format!("Consumer({{{own}, **settings.READER}})"),
        format!("c = {{{own}}}\nc[key] = value\nConsumer(c)"),
        format!("def c(): return {{{own}, **load()}}\nConsumer(c())"),
        format!("c = {{{own}}}\nc.update(load())\nConsumer(c)"),
        format!("Consumer({{{own}, 'auto.offset.reset': os.environ['RESET']}})"),
        format!("c = {{{own}, {safe}}}\nConsumer(c)"),
        format!("Consumer({{{own}, {safe}, 'default.topic.config': more()}})"),
        format!("Consumer({{{own}, {safe}}})\nfunctools.partial(Consumer, load())"),
        format!("Consumer({{{own}, {safe}}}, **more)"),
        format!("class Own(Consumer): pass\nOwn({{{own}, {safe}}})"),
        "from confluent_kafka import Consumer as Reader\nReader(settings)".to_owned(),
    ] {
        assert_has(&python(&code), &[SETTING, "!auto.offset.reset = latest"]);
    }
    assert_has(&python(&format!("Consumer({{{own}, {safe}}})")), &[NOTHING]);
    assert_has(
        &python(&format!("Consumer({{{own}, {safe}}})\nConsumer({{{own}}})")),
        &[NOTHING, "reset = latest"],
    );
}

#[test]
fn offsets_are_not_taken_to_be_in_a_transaction() {
    let transaction =
        ("shop/src/main/resources/application.properties", "spring.kafka.producer.transaction-id-prefix=t");
    let containers = (
        "shop/src/main/java/Own.java",
        "class Own { Object a = new ConcurrentKafkaListenerContainerFactory<>(); }",
    );

    assert_has(&beside_sound(&[transaction]), &[NOTHING]);
    assert_has(&beside_sound(&[transaction, containers]), &[SETTING, "Shop.java:4 commits"]);
}

#[test]
fn every_topic_with_other_clients_gets_a_load() {
    let with = |count: u32, settings: &dyn Fn(u32) -> String| {
        let file = |it| {
            (
                format!("{it:02}-producer.properties"),
                format!("bootstrap.servers=a:1\ntopic=t{it}\n{}", settings(it)),
            )
        };
        let files = Vec::from_iter((1..=count).map(file));
        plain(&Vec::from_iter(files.iter().map(|(name, text)| (name.as_str(), text.as_str()))))
    };
    let differing = |it| format!("linger.ms={it}");

    assert_has(&with(9, &differing), &["topic = t9 rate", NOTHING]);
    assert_has(&with(33, &differing), &[CLIENT, "t33"]);
    assert_has(&with(33, &|_| "acks=all".to_owned()), &["!topic = t9 rate", NOTHING]);
}

#[test]
fn an_assignment_of_replicas_leaves_their_number_unknown() {
    let code = "from confluent_kafka.admin import NewTopic\nNewTopic('orders', num_partitions=2, replica_assignment=[[1], [2]])";
    assert_has(&beside_sound(&[("tool/topics.py", code)]), &[SETTING]);
}

#[test]
fn a_topic_config_from_run_time_is_a_guess() {
    let with = |config: &str| {
        let code = format!(
            "from confluent_kafka.admin import NewTopic\nNewTopic('orders', 2, 3, config={{{config}}})"
        );
        beside_sound(&[("tool/topics.py", &code)])
    };

    assert_has(&with("'retention.ms': keep()"), &[SETTING, "retention.ms at ./tool/topics.py:2"]);
    assert_has(&with("'compression.type': codec()"), &[NOTHING]);
    assert_has(&with("'retention.ms': '604800000'"), &[NOTHING]);
}

#[test]
fn a_topic_or_cluster_that_no_reader_takes_is_named() {
    let clients_only = ImportOptions { clients_only: true, ..ImportOptions::default() };
    for (name, text) in [
        ("main.tf", "resource \"confluent_kafka_topic\" \"a\" {\n  topic_name = \"orders\"\n}"),
        ("main.tf", "resource \"aiven_kafka\" \"a\" {}"),
        ("main.tf", "resource \"instaclustr_kafka_topic_v3\" \"a\" {}"),
        ("main.tf", "module \"a\" {\n  source = \"git::https://git.acme.com/kafka-topics.git\"\n}"),
        (
            "main.tf",
            "resource \"kubernetes_manifest\" \"a\" {\n  manifest = {\n    kind = \"KafkaTopic\"\n  }\n}",
        ),
        ("infra/index.ts", "import * as aws from '@pulumi/aws'\nnew aws.msk.Cluster('a', {})"),
        ("infra/main.py", "import pulumi_confluentcloud as cloud\ncloud.KafkaTopic('orders')"),
        ("Pulumi.yaml", "resources:\n  orders:\n    type: kafka:Topic"),
        ("stack.template", "Resources:\n  A:\n    Type: AWS::MSK::Topic"),
        ("main.bicep", "resource a 'Microsoft.EventHub/namespaces/eventhubs@2024-01-01' = {}"),
        ("topic.yaml", "apiVersion: topic.kafka.crossplane.io/v1alpha1\nkind: Topic"),
        ("cluster.yaml", "apiVersion: cluster.redpanda.com/v1alpha2\nkind: Redpanda"),
        ("tasks.yml", "- name: Create\n  kafka_topic:\n    name: orders\n    partitions: 1"),
        ("job.yaml", "kind: Job\ncommand: kafka-topics --create --topic orders"),
        ("topics.sh", "rpk topic create orders -r 1"),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[FILES, name]);
        assert_has(&beside_sound(&[("compose.yaml", ONE_BROKER), (name, text)]), &[FILES, name]);
        assert_has(&flat(&[&SOUND[..], &[(name, text)]].concat(), &clients_only), &[NOTHING]);
    }
}

#[test]
fn resources_that_only_refer_to_kafka_decide_nothing() {
    let terraform = "terraform {\n  required_providers {\n    kafka = {\n      source = \"Mongey/kafka\"\n    }\n  }\n}
resource \"confluent_kafka_acl\" \"a\" {}\ndata \"confluent_kafka_topic\" \"a\" {}\nresource \"aws_sns_topic\" \"a\" {}";
    let scenario = beside_sound(&[
        ("main.tf", terraform),
        ("dev/main.tf", "resource \"confluent_kafka_topic\" \"a\" {}"),
        ("workers.tf", "resource \"instaclustr_kafka_connect_cluster_v2\" \"a\" {}"),
        (
            "infra/index.ts",
            "import * as aws from '@pulumi/aws'\nnew aws.ecs.Cluster('a', { KAFKA_TOPIC: a })",
        ),
        ("scaler.yaml", "apiVersion: keda.sh/v1alpha1\nkind: ScaledObject\ntriggers:\n- type: kafka"),
        ("vars.yml", "- name: Deploy\n  vars:\n    kafka_topic: orders\n    partitions: 3"),
    ]);

    assert_has(&scenario, &[NOTHING]);
}

#[test]
fn a_chart_hides_no_topic_of_terraform() {
    let topic = "resource \"kafka_topic\" \"a\" {\n  name = \"orders\"\n  partitions = 7\n  replication_factor = 1\n}";
    let scenario = beside_sound(&[("main.tf", topic), ("chart/Chart.yaml", "name: shop")]);

    assert_has(&scenario, &["name = orders partitions = 7 replication_factor = 1", NOTHING]);
}

#[test]
fn another_broker_counts_unless_a_file_describes_kafka() {
    let redpanda = "services:\n  a:\n    image: docker.redpanda.com/redpandadata/redpanda:v24.1.1";
    let console = "services:\n  a:\n    image: redpandadata/console";

    assert_has(&beside_sound(&[("compose.yaml", redpanda)]), &[FILES, "compose.yaml:3"]);
    assert_has(&beside_sound(&[("docker/stack.yml", redpanda)]), &[FILES, "stack.yml:3"]);
    assert_has(&beside_sound(&[("compose.test.yaml", redpanda), ("compose.yaml", console)]), &[NOTHING]);
    assert_has(&beside_sound(&[("docker/stack.yml", redpanda), ("compose.yaml", ONE_BROKER)]), &[NOTHING]);
}

#[test]
fn a_client_counts_whatever_its_library_or_file_is_called() {
    let notebook = |kind: &str| {
        format!(
            r#"{{"cells":[{{"cell_type":"{kind}","source":["from kafka import KafkaProducer\n","acks=0"]}}]}}"#
        )
    };
    for (name, code) in [
        ("a/a.rb", "class Orders < Racecar::Consumer\nend"),
        ("a/a.erl", "brod:produce_sync(client, Topic, 0, Key, Value)."),
        ("a/a.go", "import \"github.com/lovoo/goka\""),
        ("a/a.py", "from faust import App"),
        ("a/a.sql", "CREATE TABLE a (b INT) WITH (\n  'connector' = 'kafka'\n)"),
        ("a/a.ipynb", &notebook("code")),
    ] {
        assert_has(&beside_sound(&[(name, code)]), &[CLIENT, name]);
    }

    let others = [
        ("a/a.ipynb", &*notebook("markdown")),
        ("a/a.sql", "CREATE TABLE outbox (kafka_topic TEXT, published BOOLEAN)"),
        ("a/a.rb", "palindrome?('racecar')"),
    ];
    assert_has(&beside_sound(&others), &[NOTHING]);
}

#[test]
fn a_command_line_client_counts_unless_it_only_checks_or_shows() {
    let produce = "kafka-console-producer.sh --topic orders --request-required-acks 0 < orders.txt";
    for (name, text) in [
        ("load.sh", produce),
        ("load.sh", "echo a | docker run -i edenhill/kcat:1.7.1 \\\n  -b kafka -t orders"),
        ("load.sh", &format!("wait_for() {{\n  sleep 1\n}}\n{produce}")),
        ("bin/bill", "#!/bin/sh\nrpk topic consume orders | ./bill"),
        ("bill.bash", "kcat -b kafka -G billing orders"),
        ("job.yaml", "kind: CronJob\ncommand: [kcat, -P, -t, orders]"),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[CLIENT, name]);
    }

    let scenario = beside_sound(&[
        ("README.md", produce),
        ("docs/load.sh", produce),
        ("smoke.sh", produce),
        ("deploy.sh", &format!("smoke_test() {{\n  {produce}\n}}\n\n# A smoke test\n{produce}")),
        ("help.sh", &format!("# {produce}\necho \"{produce}\"\ncat <<EOF\n{produce}\nEOF")),
        ("tail.sh", "apt install kcat\nkcat -L -t orders\nkafka-console-consumer --topic orders | jq ."),
        ("compose.yaml", "services:\n  a:\n    healthcheck:\n      test: echo a | kcat -P -t ping"),
        ("pod.yaml", "livenessProbe:\n  exec:\n    command: [kcat, -P, -t, ping]"),
    ]);
    assert_has(&scenario, &[NOTHING]);
}

const CREATE: &str = "kafka-topics.sh --create --topic orders --replication-factor 1";
const ADMIN: &str = "from confluent_kafka.admin import NewTopic";

#[test]
fn an_assumed_topic_is_in_doubt_beside_an_unread_creation() {
    let clients_only = ImportOptions { clients_only: true, ..ImportOptions::default() };
    for (name, text) in [
        ("tool/create.py", &*format!("{ADMIN}\n[NewTopic(t, 3, 2) for t in names()]")),
        ("tool/create.py", &format!("{ADMIN}\nNewTopic(name(), 3, 3, config={{'retention.ms': '1'}})")),
        ("Makefile", &format!("topics:\n\t{CREATE}")),
        ("justfile", &format!("topics:\n  {}", CREATE.replace('1', "{{factor}}"))),
        ("create.sh", &format!("while read t; do\n{}\ndone < names", CREATE.replace("orders", "$t"))),
        ("topics.json", r#"[{"name":"a","replicationFactor":3},{"name":"orders","replicationFactor":1}]"#),
        ("topics/orders.yaml", "meta:\n  name: orders\nspec:\n  replicationFactor: 1"),
        ("topics.yaml", "orders:\n  partitions: 3\n  replication: 1"),
        ("topics.yaml", "orders:\n  replicationFactor: 3\n  min.insync.replicas: 1"),
    ] {
        assert_has(&beside_sound(&[(name, text)]), &[FILES, "may create", &format!("{name}:")]);
        assert_has(&flat(&[&SOUND[..], &[(name, text)]].concat(), &clients_only), &[NOTHING]);
    }

    let single = format!("{ADMIN}\n[NewTopic(t, 3, 1) for t in names()]");
    assert_has(
        &beside_sound(&[("tool/create.py", &single)]),
        &["created-at-line-2 partitions = 3 replication_factor = 1"],
    );
}

#[test]
fn a_creation_that_is_read_or_sound_or_only_told_of_decides_nothing() {
    let scenario = beside_sound(&[
        ("README", CREATE),
        ("README.md", CREATE),
        ("doc/Makefile", CREATE),
        ("doc/create.py", &format!("{ADMIN}\nNewTopic(name(), 3, 1)")),
        ("trial.toml", "[[topic]]\nname = 'orders'\nreplication_factor = 1"),
        ("tests/Makefile", CREATE),
        ("dev/Makefile", CREATE),
        ("justfile", &format!("# {CREATE}\nhelp:\n  @echo '{CREATE}'")),
        ("Makefile", &format!("{} --config min.insync.replicas=2\nclean-up:", CREATE.replace('1', "3"))),
        ("db/seed.rb", "User.create(name: 'Milena', topic: 'x')"),
        ("look.sh", "kafka-console-consumer --topic orders | tee out.log"),
        ("audit.sh", &CREATE.replace("orders", "audit")),
        ("tool/audit.py", &format!("{ADMIN}\nNewTopic('log', 3, replication_factor=1)")),
        ("tool/create.py", &format!("{ADMIN}\n[NewTopic(t, 3, 3) for t in names()]")),
        ("broker.yaml", "offsets.topic.replication.factor: 1\nKAFKA_DEFAULT_REPLICATION_FACTOR: 1"),
        ("loki.yaml", "common:\n  replication_factor: 1"),
    ]);
    assert_has(&scenario, &["name = orders", NOTHING]);

    let all = format!("{ADMIN}\nNewTopic('orders', 3, 3)\nNewTopic('bills', 3, 3)");
    assert_has(&beside_sound(&[("tool/create.py", &all), ("Makefile", CREATE)]), &[NOTHING]);
}

#[test]
fn a_separate_consumer_downstream_needs_no_transaction() {
    let writer = "from confluent_kafka import Producer
p = Producer({'bootstrap.servers': 'k', 'transactional.id': 'shop'})\np.produce('orders', b)";
    let reader = "from confluent_kafka import Consumer
c = Consumer({'bootstrap.servers': 'k', 'group.id': 'g'})\nc.subscribe(['orders'])";
    let with = |reader: &str| plain(&[("shop.py", writer), ("billing.py", reader)]);

    assert_has(&with(reader), &[NOTHING]);
    assert_has(&with(&reader.replace("orders", "carts")), &[SETTING, "producer's transaction"]);
    let both = format!("{writer}\np.produce('bills', b)");
    assert_has(&plain(&[("shop.py", &both), ("billing.py", reader)]), &[SETTING, "producer's transaction"]);
}

#[test]
fn a_source_of_settings_that_the_repository_lacks_is_named() {
    let pod = "apiVersion: v1\nkind: Pod\nspec: { containers: [{ name: shop, envFrom: [{ configMapRef: { name: own } }] }] }";
    assert_has(&beside_sound(&[("k8s/shop.yaml", pod)]), &[FILES, "the ConfigMap own"]);

    let with = |import| beside_sound(&[("shop/src/main/resources/application.properties", import)]);
    assert_has(&with("spring.config.import=optional:consul:"), &[FILES, "consul"]);
    assert_has(&with("spring.config.import=optional:file:local.yml"), &[NOTHING]);
}

#[test]
fn a_script_that_only_repeats_known_topics_decides_nothing() {
    let script = "kafka-topics --create --topic orders --partitions 2 --replication-factor 1";
    assert_has(&beside_sound(&[("first.sh", script), ("second.sh", script)]), &["partitions = 2", NOTHING]);
}

#[test]
fn a_topic_over_the_limit_counts_if_no_other_is_kept_like_it() {
    let with_last = |last: &str| {
        let topic = |(number, config): (usize, &str)| {
            let (name, replicas) = (char::from(b'a' + number as u8), number % 3 + 1);
            let spec = format!(
                "{{ topicName: {name}, partitions: 10, replicas: {replicas}, config: {{ {config} }} }}"
            );
            format!("---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nspec: {spec}\n")
        };
        let configs = [[""; 3], ["cleanup.policy: compact"; 3]].concat().into_iter();
        let configs = configs.chain(["min.insync.replicas: 1", "min.insync.replicas: 1", last]);
        let files = [("topics.yml", String::from_iter(configs.enumerate().map(topic)))];
        import(&files, &ImportOptions { partitions_max: Some(80), ..ImportOptions::default() })
    };

    assert_has(&with_last("min.insync.replicas: 1"), &["client-skipped", "over 80 partitions"]);
    assert_has(&with_last(""), &[NOTHING, "over 80 partitions"]);
}
