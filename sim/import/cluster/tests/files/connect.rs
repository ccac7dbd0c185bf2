//! Workers and connectors of Kafka Connect.

use trial_import::ImportOptions;
use trial_runner::ReadScenario;

use super::{assert_has, import, import_named};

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
            r#"unsupported = ["poll.interval.ms", "vendor.licence"]"#,
            "defaults apply): poll.interval.ms",
            "2 connectors",
            "!example.com",
            "!\n[[workload]]",
        ],
    );
}

#[test]
fn strimzis_workers_run_models_and_stand_ins() {
    assert_has(
        &import(&[("connect.yaml", STRIMZI)], &ImportOptions::default()),
        &[
            "[connect]\nworkers = 4",
            "\"scheduled.rebalance.max.delay.ms\" = 1000",
            "\n[registry]\n",
            "name = \"public.carts\"",
            "\"topic.prefix\" = \"shop\"",
            "[[connector]]\nname = \"capture\"\nauto_restart = \"120s\"",
            "archive: Trial has no model of io.confluent.connect.s3.S3SinkConnector",
            "2 connectors",
            "!example.com",
        ],
    );
}

#[test]
fn a_scenario_of_connectors_can_be_run() {
    trial_parts::install();
    let imported = import(&[("in.json", SOURCE)], &ImportOptions::default());
    trial_scenarios::Scenario::from_toml("mine.toml", &imported).unwrap();
}

#[test]
fn without_a_connector_that_runs_a_cluster_gets_the_usual_load_and_nothing_else_is_refused() {
    let misspelled = ("out.properties", SINK.replace("JdbcSink", "JdbcSnik"));
    let broker = ("server.properties", "process.roles=broker,controller".to_owned());
    assert_has(
        &import(&[misspelled.clone(), broker], &ImportOptions::default()),
        &["left out the connector orders-out", "\n[[workload]]", "![connect]"],
    );
    assert_has(
        &import(&[misspelled], &ImportOptions::default()),
        &[".: nothing in it can run", "did you mean"],
    );
}

/// Imports a PostgreSQL source with more settings.
fn debezium(more: &str) -> String {
    let config = format!(
        "connector.class=io.debezium.connector.postgresql.PostgresConnector\ndatabase.hostname=db\n\
         database.dbname=${{env:DB}}\ntopic.prefix=$PREFIX\nslot.name=${{SLOT}}\n{}",
        more.replace('\\', r"\\").replace(' ', "\n")
    );
    import(&[("in.properties", config)], &ImportOptions::default())
}

#[test]
fn a_pattern_gets_tables_that_it_matches() {
    for (lists, expected) in [
        ("table.include.list=.*orders", "public.orders"),
        (r"table.include.list=.*\.orders,.*lines schema.include.list=sales", "sales.orders sales.lines"),
        ("table.include.list=public.*", "public.sample"),
        ("table.include.list=public.log_.*", "public.log_sample"),
        (r"table.include.list=(eu|us)\.orders_[0-9]+", "eu.orders_0 us.orders_0"),
        (r"schema.include.list=tenant_\d+", "tenant_1.sample"),
    ] {
        let imported = debezium(lists);
        let names = imported.split("[[table]]\nname = \"").skip(1).filter_map(|rest| rest.split('"').next());
        assert_eq!(Vec::from_iter(names).join(" "), expected, "{imported}");
    }
}

#[test]
fn a_table_has_the_key_that_a_transform_extracts() {
    let imported = debezium("transforms=k transforms.k.type=ExtractField$Key transforms.k.field=sku");
    assert_has(&imported, &["key = \"sku\"", "!columns ="]);
}

#[test]
fn an_outbox_gets_the_columns_of_its_router() {
    assert_has(
        &debezium(
            "transforms=o transforms.o.type=io.debezium.transforms.outbox.EventRouter transforms.o.route.by.field=kind \
             transforms.o.table.field.event.id=uuid transforms.o.table.field.event.timestamp=at \
             transforms.o.table.field.event.key=owner transforms.o.table.fields.additional.placement=part:partition",
        ),
        &[
            "key = \"uuid\"",
            "timestamp = \"at\"",
            r#"columns = { kind = "text", owner = "text", part = "int", payload = "json" }"#,
            r#"values = { kind = ["sample"], part = [0] }"#,
            "\"transforms.o.table.field.event.key\" = \"owner\"",
            "!updates =",
        ],
    );
}

#[test]
fn a_stand_in_sink_alone_gets_records_in_its_format() {
    let sink = "connector.class=com.acme.LakeSink\ntopics=a,b\ntoken=hunter2\nvalue.converter=AvroConverter\n\
                value.converter.schema.registry.url=http://elsewhere";
    let imported = import(&[("out.properties", sink)], &ImportOptions::default());
    assert_has(&imported, &["\"kafka.topic\" = \"a\"", "if something else writes to b,", "\n[registry]\n"]);
    assert_eq!(imported.matches("\"value.converter\" = \"AvroConverter\"").count(), 2);
}

#[test]
fn a_stand_in_source_takes_no_address_for_its_topic() {
    let source = "name=q\nconnector.class=com.acme.QueueSource\ntopic=amqp://me:hunter2@host\naws.secret.access.key=hunter2";
    assert_has(
        &import(&[("in.properties", source)], &ImportOptions::default()),
        &["numbered records to q;", "no effect here): aws.secret.access.key", "!hunter2"],
    );
}

#[test]
fn a_second_connector_of_one_name_is_a_reservation() {
    let imported = import(&[("a.properties", SINK), ("b.properties", SINK)], &ImportOptions::default());
    assert_has(&imported, &["1 connector", "unsupported = [\"connector orders-out\"]"]);
}

#[test]
fn datagens_schema_file_is_found_by_the_end_of_its_path() {
    let config = "connector.class=DatagenConnector\nkafka.topic=t\nschema.filename=/mnt/schemas/own.avro";
    let schema =
        r#"{"type": "record", "name": "own", "doc": "in $US", "fields": [{"name": "sku", "type": "int"}]}"#;
    let login = r#"{"fields": [{"name": "password", "value": "hunter2"}]}"#;
    for (text, wanted) in [(schema, ["schema.string", "sku"]), (login, ["out of reach", "!hunter2"])] {
        let files = [("connectors/in.properties", config), ("schemas/own.avro", text)];
        assert_has(&import_named(&files, &["connectors/in.properties"], &ImportOptions::default()), &wanted);
    }
}

#[test]
fn a_file_that_does_not_parse_gets_its_line_and_column() {
    for (name, text, expected) in [
        (
            "a.json",
            "{\"name\": \"a\",\n \"config\": {\"connector.class\": \"X\",}}",
            "./a.json:2:36: invalid JSON",
        ),
        ("a.json", "// orders\n{\"connector.class\": \"X\"}", "./a.json:1:1: invalid JSON"),
        ("a", "{\"password\": \"hunter2\" \"a\": 1}", "./a:1:24: invalid JSON"),
        ("a.json", "{\"connector.class\": \"X\", \"topics\": [\"a\"]}", "./a.json: topics must be text"),
        ("a.yml", "services:\n  a: b: c", "./a.yml:2:7: invalid YAML"),
    ] {
        let error = import_named(&[(name, text)], &[name], &ImportOptions::default());
        assert!(error.starts_with(expected), "{error}");
    }

    let folder = [("a.json", "{\"connector.class\": \"X\",}"), ("in.json", SOURCE)];
    assert_has(
        &import(&folder, &ImportOptions::default()),
        &["left out ./a.json:1:25: invalid JSON", "1 connector"],
    );
}

const COMPOSE: &str = "
services:
  kafka:
    image: confluentinc/cp-kafka:6.2.1
    environment: { KAFKA_BROKER_ID: 1, KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1 }
  schemas:
    image: confluentinc/cp-schema-registry:7.9.0
    environment:
      SCHEMA_REGISTRY_HOST_NAME: schemas
      SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: full
      SCHEMA_REGISTRY_KAFKASTORE_TIMEOUT_MS: 2000
      SCHEMA_REGISTRY_KAFKAGROUP_SESSION_TIMEOUT_MS: soon
      SCHEMA_REGISTRY_KAFKASTORE_SSL_KEY_PASSWORD: hunter2
      SCHEMA_REGISTRY_MODE_MUTABILITY: 'false'
  one: &worker
    image: quay.io/debezium/connect:3.0
    environment:
      GROUP_ID: cdc
      CONFIG_STORAGE_TOPIC: configs
      OFFSET_FLUSH_INTERVAL_MS: 7000
      CONNECT_VALUE_CONVERTER: org.apache.kafka.connect.storage.StringConverter
      CONNECT_PRODUCER_LINGER_MS: 20
      CONNECT_WORKER_SYNC_TIMEOUT_MS: 1
      DB_PASSWORD: hunter2
  two: *worker
  ui:
    image: landoop/kafka-connect-ui
    environment: { CONNECT_URL: 'http://one:8083' }
";

#[test]
fn each_setting_of_a_compose_files_workers_and_registry_is_obeyed_or_named() {
    let wanted = [
        "found Kafka 2.8",
        "[registry]\nversion = \"7.9.0\"\ncompatibility = \"full\"\nstore_timeout = \"2000ms\"\n",
        "without them): kafkagroup.session.timeout.ms, mode.mutability",
        "no effect here): host.name, kafkastore.ssl.key.password",
        "[connect]\nworkers = 2",
        "\"group.id\" = \"cdc\"",
        "\"config.storage.topic\" = \"configs\"",
        "\"offset.flush.interval.ms\" = 7000",
        "\"producer.linger.ms\" = 20",
        "or their defaults): CONNECT_VALUE_CONVERTER",
        "!StringConverter",
        "behave differently): worker.sync.timeout.ms",
        "of the image): DB_PASSWORD",
        "brokers and controllers): ui\n",
    ];
    assert_has(&import(&[("compose.yml", COMPOSE)], &ImportOptions::default()), &wanted);
    assert_has(&import(&[("compose.yml", COMPOSE), ("in.json", SOURCE)], &ImportOptions::default()), &wanted);

    let plain = ImportOptions { prefers_plain_cluster: true, ..ImportOptions::default() };
    assert_has(&import(&[("compose.yml", COMPOSE)], &plain), &["![connect]", "![registry]", "schemas"]);
}

#[test]
fn confluents_tags_give_their_kafka() {
    for (tag, kafka) in [("4.1.2", "1.1"), ("5.4.2", "2.4"), ("6.0.0", "2.6"), ("6", "2.8"), ("7.3.1", "3.3")]
    {
        let imported = import(&[("compose.yml", COMPOSE.replace("6.2.1", tag))], &ImportOptions::default());
        assert_has(&imported, &[&format!("found Kafka {kafka};")]);
    }
}
