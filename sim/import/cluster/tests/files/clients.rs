//! Imports of repositories with producers and consumers.

use trial_import::{Design, ImportOptions, from_files};
use trial_run_record::SettingEdit;

use super::{assert_has, import};

pub(super) const BOOT: &str = "shop/src/main/resources/application.yml";
pub(super) const PROPERTIES: &str = "shop/src/main/resources/application.properties";
pub(super) const CODE: &str = "shop/src/main/java/Shop.java";

pub(super) const ONE_BROKER: &str = "services:
  kafka:
    image: apache/kafka:4.1.0
    environment:
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_NODE_ID: 1
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
";
const SHOP: &str = r#"import org.springframework.kafka.core.KafkaTemplate;
class Shop {
    static final String ORDERS = "shop." + "orders";
    @Value("${app.invoices:invoices}") private String invoices;
    // @KafkaListener(topics = "commented")
    @KafkaListener(topics = {ORDERS}, groupId = "billing", concurrency = "2")
    void bill(String order) { kafkaTemplate.send(invoices, order); }
    NewTopic orders() { return TopicBuilder.name(ORDERS).partitions(4)
        .replicas(1).build(); }
}"#;

/// Returns the scenario with a line for each table.
pub(super) fn flat(files: &[(&str, &str)], options: &ImportOptions) -> String {
    import(files, options)
        .replace('"', "")
        .replace("\n[workload.config]", "")
        .replace('\n', " ")
        .replace(" [[", "\n[[")
}

pub(super) fn plain(files: &[(&str, &str)]) -> String {
    flat(files, &ImportOptions::default())
}

/// Returns the changes for a fix, and then those of the defects.
pub(super) fn changes(files: &[(&str, &str)], fix: &[(&str, &str)]) -> String {
    trial_parts::install();
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.with_file_name("")).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let imported = from_files(&[folder.path().to_owned()], &ImportOptions::default()).unwrap();

    let Design { origins, defects, .. } = imported.design;
    let fix = Vec::from_iter(fix.iter().map(|(key, value)| SettingEdit::new(*key, value)));
    let all = origins
        .changes(&imported.toml, &fix)
        .into_iter()
        .chain(defects.into_iter().flat_map(|it| it.changes));
    let lines =
        all.map(|it| format!("{}: {}\n", it.place.map(|it| it.to_string()).unwrap_or_default(), it.text));
    lines.collect::<String>().replace(&format!("{}/", folder.path().display()), "")
}

#[test]
fn spring_has_its_settings_its_topics_from_the_code_and_its_containers_commits() {
    let settings = "spring.kafka:
  properties: { sasl.jaas.config: hunter2, '[linger.ms]': 7 }
  producer: { acks: '${ACKS:1}', batch-size: 32KB, enable-idempotence: true }
version: @project.version@";
    let files = [
        (BOOT, settings),
        (CODE, SHOP),
        ("shop/src/test/resources/application.yml", "spring.kafka.producer.acks: 0"),
    ];

    assert_has(
        &plain(&files),
        &[
            "topic = invoices rate = 10/s keys = 10000  acks = 1",
            "linger.ms = 7",
            "topic = shop.orders group = billing clients = 2 start = 6s  auto.offset.reset = latest enable.auto.commit = false",
            "name = shop.orders partitions = 4 replication_factor = 1",
            "Spring Boot ignores spring.kafka.producer.enable-idempotence",
            "assumed a reader with safe settings for invoices",
            "assumed 3 brokers",
            "!commented",
            "!enable.idempotence = true",
        ],
    );
}

#[test]
fn profiles_are_listed_and_can_be_chosen() {
    let files = [
        (
            BOOT,
            "spring: { profiles.active: dev, kafka.producer.acks: 0 }\n---\nspring.config.activate.on-profile: '!prod'\nspring.kafka.producer.acks: 1",
        ),
        ("shop/src/main/resources/application-prod.properties", "spring.kafka.producer.acks=all"),
    ];
    let with = |name: &str| {
        flat(&files, &ImportOptions { app_profiles: vec![name.to_owned()], ..ImportOptions::default() })
    };

    assert_has(
        &plain(&files),
        &["acks = 1", "shop: took the profile dev, and not prod; choose with --app-profile"],
    );
    assert_has(&with("prod"), &["acks = all"]);
    assert_has(&with("stage"), &["--app-profile stage: no application has this profile; found only prod"]);
}

#[test]
fn a_compose_file_gives_an_application_its_variables_and_an_unknown_value_is_safe() {
    let settings = (PROPERTIES, "spring.kafka.producer.acks=${ACKS}\n");
    let compose =
        ("compose.yaml", "services:\n  app:\n    build: shop\n    environment:\n      - ACKS=${A:-0}\n");

    assert_has(&plain(&[settings]), &["acks = all", "assumed acks=all, since"]);
    assert_eq!(
        changes(&[settings, compose], &[("acks", "all")]),
        "compose.yaml:5: change ACKS from 0 to all\n"
    );
}

#[test]
fn a_factory_in_the_code_replaces_the_files() {
    let code = "import org.springframework.kafka.core.KafkaTemplate;
        class Config { Object factory() {
            props.put(ProducerConfig.ACKS_CONFIG, \"1\");
            return new DefaultKafkaProducerFactory<>(props); } }";
    let files =
        [(PROPERTIES, "spring.kafka.producer.acks=all\nspring.kafka.producer.retries=9"), (CODE, code)];

    assert_has(&plain(&files), &["acks = 1", "!retries = 9"]);
    assert_eq!(
        changes(&files, &[("acks", "all")]),
        format!("{CODE}:3: change ProducerConfig.ACKS_CONFIG from 1 to all\n")
    );
}

#[test]
fn cloud_streams_defaults_follow_its_version() {
    let settings = "spring.cloud.stream.bindings:
  bill-in-0: { destination: orders, group: billing }
  bill-out-0: { destination: invoices }
  watch-in-0: { destination: invoices }
  mail-out-0: { destination: mails, binder: rabbit }";
    let with = |train| {
        plain(&[
            (BOOT, settings),
            ("shop/pom.xml", &format!("<spring-cloud.version>{train}</spring-cloud.version>")),
        ])
    };

    assert_has(
        &with("2024.0.1"),
        &["from = orders to = invoices group = billing", "acks = 1", "promise = none", "!mails"],
    );
    assert_has(&with("2025.1.2"), &["acks = all"]);
}

#[test]
fn quarkus_has_smallryes_defaults_and_the_profile_prod() {
    let settings = "mp.messaging.outgoing.prices.connector=smallrye-kafka
%dev.mp.messaging.outgoing.prices.acks=all
mp.messaging.incoming.in.connector=smallrye-kafka
mp.messaging.incoming.in.topic=prices
%prod.mp.messaging.incoming.in.enable.auto.commit=true
kafka.auto.offset.reset=earliest
mp.messaging.incoming.other.connector=smallrye-amqp";
    let files = [(PROPERTIES, settings)];

    assert_has(
        &plain(&files),
        &[
            "acks = 1",
            "group = shop",
            "auto.offset.reset = earliest",
            "took the profile prod, and not dev",
            "!topic = other",
        ],
    );
    assert_eq!(
        changes(&files, &[("acks", "all"), ("enable.auto.offset.store", "false")]),
        format!(
            "{PROPERTIES}:1: add mp.messaging.outgoing.prices.acks=all; without it, SmallRye's default 1 applies\n\
             {PROPERTIES}:5: change mp.messaging.incoming.in.enable.auto.commit from true to false\n"
        )
    );
}

#[test]
fn a_channel_that_ignores_commits_keeps_its_offsets_only_if_kafkas_client_commits() {
    for (commits, expected) in [(true, "group = shop"), (false, "!group = shop")] {
        let settings = format!(
            "mp.messaging.incoming.in.connector=smallrye-kafka
mp.messaging.incoming.in.commit-strategy=ignore
mp.messaging.incoming.in.enable.auto.commit={commits}"
        );
        assert_has(&plain(&[(PROPERTIES, &settings)]), &["kind = consume", expected]);
    }
}

#[test]
fn librdkafka_has_its_own_defaults() {
    let settings = (
        "app.ini",
        "[default]\nbootstrap.servers=a:1\nsasl.password=hunter2\n[consumer]\ngroup.id=readers ; why not\n",
    );
    let code = (
        "app.py",
        "from confluent_kafka import Producer\ntopic = 'buys'\nProducer({'bootstrap.servers': a}).produce(topic, 1)",
    );
    let javas = ("consumer.properties", "bootstrap.servers=a:1\ngroup.id=readers\ntopic=buys");

    assert_has(
        &plain(&[settings, code]),
        &[
            "topic = buys group = readers",
            "enable.auto.offset.store = true",
            "enable.idempotence = false",
            "isolation.level = read_committed",
        ],
    );
    assert_has(
        &plain(&[javas]),
        &["topic = buys group = readers", "!enable.auto.offset.store", "!read_committed"],
    );
}

#[test]
fn the_settings_of_another_library_give_no_client() {
    let settings = ("app.ini", "[consumer]\nbootstrap_servers=a:1\ngroup_id=readers\n");
    let streams =
        (PROPERTIES, "quarkus.kafka-streams.bootstrap-servers=a:1\nkafka-streams.auto.offset.reset=latest");

    assert_has(
        &plain(&[settings, ("app.py", "from kafka import KafkaConsumer")]),
        &["found no Kafka cluster", "app.py:1 may have"],
    );
    assert_has(&plain(&[streams]), &["found no Kafka cluster"]);
}

#[test]
fn functions_that_share_a_group_are_no_pipelines() {
    let settings = "spring.cloud.stream:
  default.group: shop
  bindings: { a-in-0.destination: one, a-out-0.destination: two, b-in-0.destination: three }";

    assert_has(
        &plain(&[(BOOT, settings)]),
        &["topic = one group = shop", "topic = three group = shop", "!pipeline"],
    );
}

#[test]
fn a_cluster_is_not_repaired_unless_it_is_to_be_served() {
    let compose = ONE_BROKER.replace("      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1\n", "");
    let files = [("compose.yaml", compose.as_str())];

    assert_has(
        &plain(&files),
        &["!lowered", "!offsets.topic.replication.factor = 1", "auto.offset.reset = earliest"],
    );
    assert_has(
        &flat(&files, &ImportOptions { no_load: true, ..ImportOptions::default() }),
        &["lowered to 1"],
    );
}

#[test]
fn more_brokers_come_with_every_count_that_must_follow() {
    let files = [("compose.yaml", ONE_BROKER), (CODE, SHOP), (BOOT, "spring.kafka.consumer.group-id: a")];

    assert_has(
        &changes(&files, &[("cluster.nodes", "3"), ("topic.replication_factor", "3")]),
        &[
            "compose.yaml:5: add 2 brokers, for 3 in all",
            "compose.yaml:5: add KAFKA_DEFAULT_REPLICATION_FACTOR: 3; without it, Kafka's default 1 applies",
            "compose.yaml:5: add KAFKA_MIN_INSYNC_REPLICAS: 2",
            "compose.yaml:7: change KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR from 1 to 3",
            "Shop.java:9: change the replication factor from 1 to 3",
        ],
    );
}

#[test]
fn a_change_goes_to_the_resource_that_has_the_setting() {
    let resources = "apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: { name: shop }
spec:
  kafka:
    replicas: 3
    config:
      min.insync.replicas: 1
  zookeeper: { replicas: 3 }
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: { name: orders, labels: { strimzi.io/cluster: shop } }
spec:
  replicas: 2";

    assert_eq!(
        changes(
            &[("kafka.yaml", resources)],
            &[("min.insync.replicas", "2"), ("topic.replication_factor", "3")]
        ),
        "kafka.yaml:8: change min.insync.replicas from 1 to 2\nkafka.yaml:15: change replicas from 2 to 3\n"
    );
}

#[test]
fn a_topic_from_terraform_is_changed_there() {
    let topic = "resource \"kafka_topic\" \"a\" {\n  name = \"orders\"\n  replication_factor = 1\n  partitions = 1\n}";
    let files = [("main.tf", topic), (PROPERTIES, "spring.kafka.template.default-topic=orders")];

    assert_eq!(
        changes(&files, &[("topic.replication_factor", "3")]),
        "main.tf:3: change replication_factor from 1 to 3\n"
    );
}

#[test]
fn a_part_that_cannot_start_is_a_defect() {
    let settings = "spring.kafka.producer.acks=1\nspring.kafka.producer.properties.enable.idempotence=true";
    let code = SHOP.replace("replicas(1)", "replicas(3)");

    assert_has(
        &changes(&[("compose.yaml", ONE_BROKER), (PROPERTIES, settings), (CODE, &code)], &[]),
        &[
            "compose.yaml:5: add 2 brokers",
            "application.properties:1: change spring.kafka.producer.acks from 1 to all",
        ],
    );
}
