//! MirrorMaker's properties, resources and connectors.

use trial_import::{FailingPart, ImportOptions};

use super::{assert_has, import, utf16};

const PROPERTIES: &str = "
clusters = east, west
east.bootstrap.servers = one.example.com:9092
west.bootstrap.servers = two.example.com:9092
east.sasl.jaas.config = a.PlainLoginModule required password=\"hunter2\";
east.consumer.isolation.level = read_committed
east.emit.heartbeats.enabled = false
east->west.enabled = true
east->west.topics = orders, payments.*
east->west.sync.group.offsets.enabled = true
west->east.enabled = TRUE
refresh.groups.interval.seconds = 10
topics.blacklist = scratch
tasks.max = ${env:TASKS}
";

fn losing(alias: Option<&str>) -> ImportOptions {
    ImportOptions { failure: Some(FailingPart::Region(alias.map(str::to_owned))), ..ImportOptions::default() }
}

#[test]
fn properties_give_clusters_flows_a_loss_and_a_failover() {
    let imported = import(&[("mm2.properties", PROPERTIES)], &losing(None));
    assert_has(
        &imported,
        &[
            "[[mirror]]\nfrom = \"east\"\nto = \"west\"",
            "[[mirror]]\nfrom = \"west\"\nto = \"east\"",
            "\"source.consumer.isolation.level\" = \"read_committed\"",
            "\"topics.exclude\" = \"scratch\"",
            "name = \"payments\"\npartitions = 3\nreplication_factor = 3",
            "\"min.insync.replicas\" = 2",
            "at = \"190s\"\npower_off = { region = \"east\" }",
            "[[failover]]\nat = \"190s\"\nfrom = \"east\"\nto = \"west\"",
            "most of them none): east.emit.heartbeats.enabled",
            "!\"emit.heartbeats.enabled\"",
            "!\"tasks.max\"",
            "!example.com",
        ],
    );

    let windows = format!("\u{feff}{}", PROPERTIES.replace('\n', "\r\n"));
    let wide = utf16(&windows);
    assert_eq!(import(&[("mm2.properties", wide)], &losing(None)), imported);
}

#[test]
fn the_lost_region_picks_the_flow() {
    let files = [("mm2.properties", PROPERTIES)];
    assert_has(
        &import(&files, &losing(Some("WEST"))),
        &["{ region = \"west\" }", "sync.group.offsets.enabled is off"],
    );
    assert_has(&import(&files, &losing(Some("north"))), &["--fail: no mirror copies from north"]);
    assert_has(&import(&files, &ImportOptions::default()), &["nothing fails", "![[fault]]", "![[failover]]"]);
}

#[test]
fn an_empty_alias_and_separator_keep_the_names() {
    let unseparated = format!("{PROPERTIES}replication.policy.separator =\n");
    assert_has(
        &import(&[("mm2.properties", &unseparated)], &losing(None)),
        &["it must fit into a topic's name"],
    );

    let imported = import(
        &[("mm2.properties", unseparated.replace("= TRUE", "= false") + "source.cluster.alias =")],
        &losing(None),
    );
    assert_has(&imported, &["mirror.IdentityReplicationPolicy\"", "!\"replication.policy.separator\""]);
}

#[test]
fn a_file_that_mirrors_nothing_gets_one_message() {
    let idle = PROPERTIES.replace("east->west.enabled = true", "").replace("= TRUE", "= false");
    let everywhere = import(&[("mm2.properties", format!("{idle}enabled = true"))], &losing(None));
    assert_has(&everywhere, &["mirrored east->west."]);
    assert_has(&import(&[("mm2.properties", idle)], &losing(None)), &["add east->west.enabled = true"]);

    let alone = PROPERTIES.replace("east, west", "east west");
    assert_has(&import(&[("mm2.properties", alone)], &losing(None)), &["aliases between commas"]);
}

const STRIMZI: &str = "
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: { name: shop }
spec: { kafka: { replicas: 5 }, zookeeper: { replicas: 3 } }
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
metadata: { name: copier }
spec:
  replicas: 2
  connectCluster: spare
  clusters:
  - { alias: main, bootstrapServers: 'shop-kafka-bootstrap:9092', authentication: { password: hunter2 } }
  - { alias: spare, bootstrapServers: 'elsewhere:9092', config: { offset.flush.interval.ms: 5000 } }
  mirrors:
  - sourceCluster: main
    targetCluster: spare
    topicsPattern: carts
    sourceConnector: { tasksMax: 4, config: { sync.group.offsets.enabled: true } }
    checkpointConnector: { config: { emit.checkpoints.interval.seconds: 5 } }
";

#[test]
fn each_of_strimzis_connectors_has_its_own_settings() {
    assert_has(
        &import(&[("all.yaml", STRIMZI)], &losing(None)),
        &[
            "to = \"spare\"\nworkers = 2",
            "\"offset.flush.interval.ms\" = 5000",
            "\"emit.checkpoints.interval.seconds\" = 5",
            "\"emit.heartbeats.enabled\" = false",
            "\"tasks.max\" = 4",
            "name = \"carts\"",
            "nodes = 5",
            "assumed that spare has 3 brokers",
            "heartbeat connector): sync.group.offsets.enabled",
            "!\"sync.group.offsets.enabled\"",
        ],
    );
}

#[test]
fn checkpoints_for_other_topic_names_are_left_out() {
    let identity = "replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
    let imported =
        import(&[("all.yaml", STRIMZI.replace("sync.group.offsets.enabled: true", identity))], &losing(None));
    assert_has(&imported, &["its replication.policy.class differs", "\"emit.checkpoints.enabled\" = false"]);
}

#[test]
fn one_cluster_can_be_taken_without_its_mirrors() {
    for options in [
        ImportOptions { cluster: Some("shop".to_owned()), ..ImportOptions::default() },
        ImportOptions { prefers_plain_cluster: true, ..ImportOptions::default() },
    ] {
        assert_has(&import(&[("all.yaml", STRIMZI)], &options), &["\n[cluster]\n", "![[mirror]]"]);
    }
}

#[test]
fn connectors_on_a_connect_cluster_make_one_flow() {
    let connector = |class: &str, more: &str| {
        format!(
            r#"{{"name": "{class}", "config": {{"connector.class": "org.apache.kafka.connect.mirror.{class}",
                "source.cluster.alias": "old", "target.cluster.alias": "new", {more}}}}}"#
        )
    };
    let files = [
        ("source.json", connector("MirrorSourceConnector", r#""topics": "clicks""#)),
        ("groups.json", connector("MirrorCheckpointConnector", r#""sync.group.offsets.enabled": "true""#)),
    ];
    assert_has(
        &import(&files, &losing(None)),
        &["from = \"old\"\nto = \"new\"", "name = \"clicks\"", "\"sync.group.offsets.enabled\" = true"],
    );
}
