//! Every setting that Kafka knows is kept or named, whatever the format.

use trial_metadata::config::ConfigScope;
use trial_sorted::{SortedMap, SortedSet};

use super::{assert_has, outline};

const KAFKAS: &str = include_str!("../../../../kafka/metadata/src/config/schema.tsv");
/// The configs that become the scenario's nodes and disks, and one that no variable can spell.
const LAYOUT: &str = "broker.id broker.rack controller.quorum.bootstrap.servers controller.quorum.voters log.dir \
    log.dirs node.id process.roles zookeeper.connect zookeeper.clientCnxnSocket";

const STRIMZI: &str = "apiVersion: kafka.strimzi.io/v1\nmetadata: { name: a }\n";
const CONFLUENT: &str = "apiVersion: platform.confluent.io/v1beta1\nmetadata: { name: a }\n";
const MSK: &str = r#"resource "aws_msk_cluster" "a" {
  number_of_broker_nodes = 3
  configuration_info { arn = aws_msk_configuration.a.arn }
}
"#;

/// The configs of all versions, each with its default or else a placeholder.
struct Known(SortedMap<&'static str, &'static str>);

impl Known {
    fn of(scope: ConfigScope, word: &str) -> Known {
        let rows = KAFKAS.lines().filter_map(|row| row.strip_prefix(word)?.split('\t').nth(1));
        let value =
            |name| scope.def(name).map(|def| def.default).filter(|it| !it.is_empty()).unwrap_or("%x%");
        Known(
            rows.filter(|name| !LAYOUT.split(' ').any(|it| it == *name)).map(|it| (it, value(it))).collect(),
        )
    }

    /// Repeats `pattern` for each, with its `{name}` or `{NAME}`, and its `{value}`.
    fn each(&self, pattern: &str) -> String {
        let entry = |(name, value): (&&str, &&str)| {
            pattern.replace("{name}", name).replace("{NAME}", &variable(name)).replace("{value}", value)
        };
        self.0.iter().map(entry).collect()
    }

    fn assert_shown(&self, file: &str, text: &str) {
        let imported = outline(&[(file, text)], &[file]);
        assert!(imported.contains("[cluster]"), "{imported}");

        let words = imported.split([' ', ',', '\n']);
        let words = SortedSet::from_iter(
            words.map(|it| variable(it.strip_prefix("KAFKA_").unwrap_or(it).trim_start_matches("CFG_"))),
        );
        let missing = Vec::from_iter(self.0.keys().filter(|name| !words.contains(&variable(name))));
        assert!(missing.is_empty(), "dropped in silence: {missing:?}\nfrom {text:.200}");
    }
}

fn variable(name: &str) -> String {
    name.to_uppercase().replace('.', "_")
}

#[test]
fn every_config_of_a_broker_is_kept_or_named() {
    let known = Known::of(ConfigScope::Broker, "broker");
    assert!(known.0.len() > 300);
    let lines = known.each("{name}={value}\n");
    known.assert_shown("server.properties", &lines);
    known.assert_shown(
        "main.tf",
        &format!(
            "{MSK}resource \"aws_msk_configuration\" \"a\" {{\nserver_properties = <<END\n{lines}END\n}}\n"
        ),
    );

    let images = ["apache/kafka", "bitnami/kafka", "confluentinc/cp-kafka", "wurstmeister/kafka", "my/kafka"];
    for (image, prefix) in images.into_iter().flat_map(|image| [(image, "KAFKA"), (image, "KAFKA_CFG")]) {
        let variables = known.each(&format!("{prefix}_{{NAME}}: '{{value}}', "));
        known.assert_shown(
            "compose.yml",
            &format!("services: {{ a: {{ image: {image}, environment: {{ {variables} }} }} }}"),
        );
    }

    let mapping = known.each("{name}: '{value}', ");
    let list = known.each("'{name}={value}', ");
    let variables = known.each("{ name: KAFKA_CFG_{NAME}, value: '{value}' }, ");
    let overrides = known.each(" --override {name}={value}");
    for text in [
        format!(
            "services: {{ a: {{ image: apache/kafka, command: 'kafka-server-start.sh a{overrides}' }} }}"
        ),
        format!("{STRIMZI}kind: Kafka\nspec: {{ kafka: {{ replicas: 3, config: {{ {mapping} }} }} }}"),
        format!("{CONFLUENT}kind: Kafka\nspec: {{ replicas: 3, configOverrides: {{ server: [{list}] }} }}"),
        format!("overrideConfiguration: {{ {mapping} }}"),
        format!("extraConfigYaml: {{ {mapping} }}"),
        format!("replicaCount: 3\nextraEnvVars: [{variables}]"),
        format!("controller: {{ extraEnvVars: [{variables}] }}"),
    ] {
        known.assert_shown("kafka.yaml", &text);
    }
}

#[test]
fn every_config_of_a_topic_is_kept_or_named() {
    let known = Known::of(ConfigScope::Topic, "topic");
    assert!(known.0.len() > 30);
    let entries = known.each("\"{name}\" = \"{value}\"\n");
    known.assert_shown(
        "main.tf",
        &format!("{MSK}resource \"kafka_topic\" \"a\" {{\nname = \"a\"\nconfig = {{\n{entries}}}\n}}\n"),
    );

    let mapping = known.each("{name}: '{value}', ");
    let create = format!("kafka-topics --create --topic a{}", known.each(" --config {name}={value}"));
    for text in [
        format!(
            "services: {{ a: {{ image: apache/kafka }}, b: {{ image: apache/kafka, command: '{create}' }} }}"
        ),
        format!("{STRIMZI}kind: KafkaTopic\nspec: {{ config: {{ {mapping} }} }}"),
        format!("{CONFLUENT}kind: KafkaTopic\nspec: {{ configs: {{ {mapping} }} }}"),
        format!("provisioning: {{ enabled: true, topics: [{{ name: a, config: {{ {mapping} }} }}] }}"),
    ] {
        known.assert_shown("kafka.yaml", &text);
    }
}

#[test]
fn a_setting_that_matters_is_kept_or_becomes_a_reservation() {
    let compose = "services: { a: { image: apache/kafka, environment: { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1, \
        KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false', KAFKA_LOG_CLEANER_THREADS: 0, KAFKA_BACKGROUND_THREADS: 3 } } }";
    assert_has(
        &outline(&[("compose.yml", compose)], &[]),
        &["auto.create.topics.enable = false", "unsupported = [log.cleaner.threads]"],
    );

    let mirror = "clusters = A, B\nA.bootstrap.servers = a:1\nA->B.enabled = true\ntopic.filter.class = my.Filter\n\
                  B->A.topics = a\nB.producer.message.max.bytes = 9";
    assert_has(
        &outline(&[("mm2.properties", mirror)], &[]),
        &[
            "unsupported = [topic.filter.class]",
            "reads them): B->A.topics",
            "copied): target.producer.message.max.bytes",
        ],
    );
}
