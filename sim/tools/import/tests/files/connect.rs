//! Workers and connectors of Kafka Connect.

use trial_import::ImportOptions;
use trial_runner::ReadScenario;

use super::{assert_has, import};

const SOURCE: &str = r#"{"name": "orders-in", "config": {
    "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector",
    "connection.url": "jdbc:postgresql://db.example.com/shop?password=hunter2", "connection.password": "hunter2",
    "mode": "timestamp+incrementing", "incrementing.column.name": "order_id", "timestamp.column.name": "changed",
    "table.whitelist": "orders", "topic.prefix": "db-", "poll.interval.ms": "${env:POLL}", "vendor.licence": "hunter2",
    "transforms": "user", "transforms.user.type": "org.apache.kafka.connect.transforms.ValueToKey",
    "transforms.user.fields": "customer"}}"#;

const SINK: &str = "
name=orders-out
connector.class=io.confluent.connect.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://db.example.com/reports
topics=db-orders
table.name.format=${topic}
insert.mode=upsert
pk.mode=record_value
pk.fields=order_id
";

const STRIMZI: &str = "
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnect
metadata: { name: workers }
spec:
  replicas: 4
  bootstrapServers: kafka.example.com:9093
  config:
    value.converter: io.confluent.connect.avro.AvroConverter
    value.converter.schema.registry.url: https://me:hunter2@registry.example.com
    scheduled.rebalance.max.delay.ms: 1000
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: { name: capture, labels: { strimzi.io/cluster: workers } }
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  autoRestart: { enabled: true }
  config: { database.hostname: db.example.com, database.password: hunter2, database.dbname: shop, database.server.name: shop }
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: { name: archive, labels: { strimzi.io/cluster: workers } }
spec:
  class: io.confluent.connect.s3.S3SinkConnector
  config: { aws.secret.access.key: hunter2, topics: shop.public.carts }
";

#[test]
fn connectors_get_tables_and_keep_only_what_takes_effect() {
    assert_has(
        &import(&[("in.json", SOURCE), ("out.properties", SINK)], &ImportOptions::default()),
        &[
            "name = \"orders\"\nkey = \"order_id\"\ndatabase = \"database\"\ntimestamp = \"changed\"",
            "columns = { customer = \"long\" }",
            "name = \"db-orders\"\nkey = \"order_id\"\ndatabase = \"target\"\n\n",
            "\"connection.url\" = \"jdbc:simulated://target\"",
            "\"transforms.user.fields\" = \"customer\"",
            "\"table.name.format\" = \"${topic}\"",
            "no effect here): connection.password",
            r#"not_obeyed = ["poll.interval.ms", "vendor.licence"]"#,
            "defaults apply): poll.interval.ms",
            "2 connectors",
            "!example.com",
            "!\n[[workload]]",
        ],
    );
}

#[test]
fn strimzis_workers_run_the_classes_that_trial_has() {
    assert_has(
        &import(&[("connect.yaml", STRIMZI)], &ImportOptions::default()),
        &[
            "[connect]\nworkers = 4",
            "\"scheduled.rebalance.max.delay.ms\" = 1000",
            "\n[registry]\n",
            "name = \"public.carts\"",
            "\"topic.prefix\" = \"shop\"",
            "[[connector]]\nname = \"capture\"\nauto_restart = \"120s\"",
            "left out the connector archive: Trial has no connector class",
            "!example.com",
        ],
    );
}

#[test]
fn a_scenario_of_connectors_can_be_run() {
    let imported = import(&[("in.json", SOURCE)], &ImportOptions::default());
    trial_scenarios::Scenario::from_toml("mine.toml", &imported).unwrap();
}

#[test]
fn without_a_connector_that_runs_the_cluster_gets_the_usual_load() {
    let unknown = SINK.replace("jdbc.JdbcSinkConnector", "s3.S3SinkConnector");
    assert_has(
        &import(&[("out.properties", unknown)], &ImportOptions::default()),
        &["left out the connector orders-out", "\n[[workload]]", "![connect]"],
    );
}
