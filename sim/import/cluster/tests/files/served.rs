//! Compose projects that are served: listeners, security, services, and what scripts create.

use std::fmt::Write;

use expect_test::expect;
use trial_import::{ContainerOptions, ImportOptions, ServeOptions, from_files};
use trial_metadata::config::broker_configs;
use trial_scenarios::ports::BrokerPort;

use crate::assert_has;

/// The result of an import, as text.
#[derive(Default)]
struct Served {
    scenario: String,
    ports: String,
    notes: String,
}

fn served_with(compose: &str, files: &[(&str, &str)], serve: ServeOptions) -> Served {
    trial_parts::install();
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files.iter().chain(&[("compose.yml", compose)]) {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let options = ImportOptions { no_load: true, serve: Some(serve), ..ImportOptions::default() };
    let imported = match from_files(&[folder.path().join("compose.yml")], &options) {
        Ok(imported) => imported,
        Err(error) => return Served { notes: format!("error: {error}"), ..Served::default() },
    };

    let plan = imported.ports.unwrap();
    let mut ports = String::new();
    for (name, port) in plan.listeners.iter().flat_map(|it| it.ports.iter().map(|port| (&it.name, port))) {
        let BrokerPort { broker, place, advertised_host: host, advertised_port: number, mechanisms, tls } =
            port;
        write!(ports, "{name} {broker} {place:?} as {host} {number:?} {mechanisms:?}").unwrap();
        if let Some(tls) = tls {
            let keys = String::from_utf8_lossy(&tls.keystore);
            write!(ports, " {keys:?} {:?} {}", tls.keystore_password, tls.requires_certificate).unwrap();
        }
        ports.push('\n');
    }
    for port in plan.services {
        writeln!(ports, "{} {} {:?}", port.service, port.instance, port.place).unwrap();
    }

    let notes = imported.notes.join("\n");
    assert!(!notes.contains("hunter2"), "{notes}");
    let lines = imported.toml.lines().filter(|line| !line.starts_with('#') && !line.starts_with("about"));
    Served { scenario: Vec::from_iter(lines).join(" ").replace('"', ""), ports, notes }
}

fn served(compose: &str, files: &[(&str, &str)]) -> Served {
    served_with(compose, files, ServeOptions::default())
}

fn one_broker(image: &str, ports: &str, variables: &[&str]) -> String {
    format!(
        "services:\n  k:\n    image: {image}\n    ports: [{ports}]\n    volumes: ['.:/etc/kafka/secrets']\n    environment: {variables:?}\n"
    )
}

#[test]
fn ports_open_where_docker_would_publish_them() {
    let two = [
        "KAFKA_ADVERTISED_LISTENERS=IN://k:29092, out://localhost:19092",
        "KAFKA_LISTENERS=IN://:29092,OUT://0.0.0.0:9092,CONTROLLER://:9093",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT, out:plaintext",
    ];
    let mut all = String::new();
    for (image, ports, variables) in [
        ("apache/kafka", "'9092:9092'", &[][..]),
        ("apache/kafka", "'19092-19093:9092-9093', '1:9092/udp'", &two),
        ("apache/kafka", "{ target: 9092, published: '19092', host_ip: 0.0.0.0 }, '[::1]:7:9092'", &two),
        ("confluentinc/cp-kafka", "'9092:9092'", &["KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:9092"]),
        ("bitnami/kafka", "'5000:9092'", &["KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:5000"]),
        (
            "confluentinc/confluent-local",
            "'5000:9092'",
            &["KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:5000"],
        ),
        ("bitnami/kafka", "'1:1'", &["KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://far:1,PLAINTEXT://localhost:2"]),
        ("wurstmeister/kafka", "9092", &["KAFKA_ADVERTISED_HOST_NAME=localhost"]),
        ("lensesio/fast-data-dev", "'8081-8082:8081-8082', '9092:9092'", &["ADV_HOST=127.0.0.1"]),
    ] {
        write!(all, "- {image} {ports}\n{}", served(&one_broker(image, ports, variables), &[]).ports)
            .unwrap();
    }

    let serve = ServeOptions {
        bind: "0.0.0.0".parse().ok(),
        advertised_host: Some("desk".to_owned()),
        ..Default::default()
    };
    all += "- opened to others\n";
    all += &served_with(&one_broker("apache/kafka", "'19092:9092'", &two), &[], serve).ports;
    expect![[r#"
        - apache/kafka '9092:9092'
        PLAINTEXT 0 Published(127.0.0.1:9092) as localhost Some(9092) []
        - apache/kafka '19092-19093:9092-9093', '1:9092/udp'
        OUT 0 Published(127.0.0.1:19092) as localhost Some(19092) []
        IN 0 Internal(29092) as k None []
        - apache/kafka { target: 9092, published: '19092', host_ip: 0.0.0.0 }, '[::1]:7:9092'
        OUT 0 Published(127.0.0.1:19092) as localhost Some(19092) []
        OUT 0 Published([::1]:7) as localhost Some(19092) []
        IN 0 Internal(29092) as k None []
        - confluentinc/cp-kafka '9092:9092'
        TRIAL 0 Internal(9092) as 127.0.0.1 None []
        PLAINTEXT 0 Published(127.0.0.1:9092) as k Some(9092) []
        - bitnami/kafka '5000:9092'
        PLAINTEXT 0 Published(127.0.0.1:5000) as 127.0.0.1 Some(5000) []
        - confluentinc/confluent-local '5000:9092'
        PLAINTEXT_HOST 0 Published(127.0.0.1:5000) as localhost Some(5000) []
        PLAINTEXT 0 Internal(29092) as localhost None []
        rest 0 Internal(8082)
        - bitnami/kafka '1:1'
        TRIAL 0 Internal(9092) as 127.0.0.1 None ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
        SASL_PLAINTEXT 0 Published(127.0.0.1:1) as far Some(1) ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
        PLAINTEXT 0 Internal(2) as localhost None []
        - wurstmeister/kafka 9092
        PLAINTEXT 0 Published(127.0.0.1:0) as localhost None []
        - lensesio/fast-data-dev '8081-8082:8081-8082', '9092:9092'
        PLAINTEXT 0 Published(127.0.0.1:9092) as 127.0.0.1 None []
        connect 0 Internal(8083)
        registry 0 Published(127.0.0.1:8081)
        rest 0 Published(127.0.0.1:8082)
        - opened to others
        OUT 0 Published(0.0.0.0:19092) as desk None []
        IN 0 Internal(29092) as desk None []
    "#]]
    .assert_eq(&all);
}

#[test]
fn localhost_does_not_lead_to_a_port_that_is_bound_to_another_address() {
    for (address, first) in [("192.0.2.1", "TRIAL"), ("0.0.0.0", "PLAINTEXT")] {
        let serve = ServeOptions { bind: address.parse().ok(), ..Default::default() };
        let ports = served_with(&one_broker("apache/kafka", "'9092:9092'", &[]), &[], serve).ports;
        assert!(ports.starts_with(first), "{ports}");
    }
}

#[test]
fn ids_are_the_files_or_the_images() {
    for (image, variables, wanted) in [
        (
            "bitnami/kafka",
            &["KAFKA_CFG_NODE_ID=0", "KAFKA_KRAFT_CLUSTER_ID=abc"][..],
            "node_ids = [0] id = abc",
        ),
        ("wurstmeister/kafka", &["KAFKA_ZOOKEEPER_CONNECT=z:2181"], "node_ids = [1001, 1002]"),
        ("quay.io/debezium/kafka", &["NODE_ID=7", "NODE_ROLE=combined"], "node_ids = [7]"),
    ] {
        assert_has(&served(&one_broker(image, "", variables), &[]).scenario, &[wanted, "!workload"]);
    }
}

#[test]
fn keys_and_users_are_found_where_the_image_looks() {
    let variables = [
        "KAFKA_ADVERTISED_LISTENERS=SSL://localhost:1,SASL_SSL://localhost:2",
        "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN,GSSAPI",
        "KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas",
        "KAFKA_SSL_KEYSTORE_FILENAME=keys",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS=creds",
        "KAFKA_SSL_TRUSTSTORE_FILENAME=keys",
        "KAFKA_SSL_CLIENT_AUTH=required",
    ];
    let jaas = "Client { a.PlainLoginModule required user_zk=x; };\r\n/* it's old } */ KafkaServer {\n\
                a.PlainLoginModule required // user_gone=x\n user_ann=\"hunter2;}//\";\n};";
    let compose = one_broker("confluentinc/cp-kafka:7.9.0", "'1:1', '2:2'", &variables);
    let found = served(&compose, &[("jaas", jaas), ("keys", "KEYS"), ("creds", "hunter2\n")]);
    assert_has(&found.scenario, &["users = { PLAIN:ann = hunter2;}// }", "sasl.enabled.mechanisms = PLAIN "]);
    assert_has(
        &found.ports,
        &[r#"[] "KEYS" Some("hunter2") true"#, r#"["PLAIN"] "KEYS" Some("hunter2") false"#],
    );
    assert_has(&found.notes, &["that Trial lacks): GSSAPI", "!KAFKA_"]);

    assert_has(
        &served(&compose, &[]).notes,
        &["error: the brokers: no listener", "/etc/kafka/secrets/keys is not among"],
    );
    let bitnami = one_broker("bitnami/kafka", "", &["KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1"]);
    assert_has(&served(&bitnami, &[]).scenario, &["users = { user = bitnami }"]);
}

#[test]
fn scripts_create_connectors_which_add_no_load() {
    let compose = r#"
services:
  k: { image: apache/kafka }
  c: { image: debezium/connect, environment: { CONFIG_STORAGE_TOPIC: configs }, ports: ["18083:8083"] }
  web: { image: nginx }
  init: { image: alpine, volumes: [".:/in"], command: sh /in/init.sh }
  one:
    image: curlimages/curl
    command: [
      "--json", "@/gone.json",
      "http://c:8083/connectors"
    ]
"#;
    let script = r#"
until curl -sf http://c:8083/connectors; do sleep 1; done
for file in /in/*.json; do curl -X POST -H 'Content-Type: application/json' -d @"$file" c:8083/connectors; done
T=clicks
curl -XPUT http://c:8083/connectors/gen/config --data @- <<EOF
{"connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "kafka.topic": "$T", "quickstart": "users"}
EOF
wget --post-data='{"name": "other", "config": {"connector.class": "a.MqttSourceConnector"}}' http://c:8083/connectors
"#;
    let cdc = r#"{"name": "cdc", "config": {"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "db", "database.dbname": "shop", "database.password": "hunter2", "topic.prefix": "shop"}}"#;

    let found = served(compose, &[("init.sh", script), ("cdc.json", cdc)]);
    let wanted = [
        "name = cdc",
        "name = gen generates = always",
        "kafka.topic = clicks",
        "name = other generates = never",
    ];
    assert_has(&found.scenario, &wanted);
    assert_has(&found.scenario, &["a connector of one", "!inserts", "!rows", "!hunter2"]);
    assert_has(&found.ports, &["connect 0 Published(127.0.0.1:18083)"]);
    assert_has(
        &found.notes,
        &["left to you: web\n", "one: left out a connector", "stand-in writes no records"],
    );
}

#[test]
fn security_that_is_left_out_reserves_the_verdict() {
    let variables = [
        "KAFKA_LISTENERS=PLAINTEXT://:1,SASL_PLAINTEXT://:2",
        "KAFKA_SASL_ENABLED_MECHANISMS=OAUTHBEARER",
        "KAFKA_AUTHORIZER_CLASS_NAME=a.OwnAuthorizer",
        "KAFKA_PRINCIPAL_BUILDER_CLASS=a.OwnBuilder",
    ];
    let init = "  init: { image: apache/kafka, command: kafka-acls.sh --remove --topic t }\n";
    let found = served(&(one_broker("apache/kafka", "", &variables) + init), &[]);
    let wanted = "authorizer.class.name, kafka-acls, listener SASL_PLAINTEXT, principal.builder.class]";
    assert_has(&found.scenario, &[wanted]);
}

#[test]
fn mistakes_in_ports_and_listeners_are_named() {
    for (image, ports, variable, why) in [
        ("apache/kafka", "'x:9092'", "A=1", "error: k: ports: cannot read \"x:9092\""),
        ("apache/kafka", "", "KAFKA_LISTENERS=localhost:9092", "error: k: listeners: expected"),
        ("apache/kafka", "'1:${PORT}'", "A=1", "not set in the shell or in .env: PORT"),
        ("apache/kafka", "", "KAFKA_LISTENERS=SASL_HOST://:1", "gives it no protocol"),
        ("redpandadata/redpanda", "", "A=1", "error: k: runs Redpanda"),
    ] {
        assert_has(&served(&one_broker(image, ports, &[variable]), &[]).notes, &[why]);
    }
}

/// A setting counts as obeyed if the deployment differs without it. So none of these has the image's default.
#[test]
fn every_setting_is_obeyed_or_named() {
    let of_all = "no.such.thing=7 odd=7 heap.opts=-Xmx1g log4j.root.loglevel=WARN ssl.keystore.password=hunter2 \
        sasl.jaas.config=hunter2 security.protocol=SSL host.name=desk confluent.tier.enable=true producer.linger.ms=7 \
        consumer.max.poll.records=7 consumer.request.timeout.ms=7 consumer.instance.timeout.ms=70000 ksql.service.id=mine \
        ksql.streams.auto.offset.reset=earliest schema.compatibility.level=FULL offset.flush.interval.ms=7000 \
        listeners=PLAINTEXT://0.0.0.0:7 port=7 rest.port=7 advertised.port=7 super.users=User:a create.topics=a:1:1";
    let of_all = Vec::from_iter(of_all.split(' ').map(|pair| pair.split_once('=').unwrap()));
    let of_brokers = broker_configs().iter().map(|def| (def.name, def.default_in(Default::default())));
    let of_brokers =
        Vec::from_iter(of_brokers.filter(|(name, value)| !value.is_empty() && !name.starts_with("log.dir")));

    let mut lost = Vec::new();
    for (image, prefix, needed, settings) in [
        ("confluentinc/cp-kafka", "KAFKA_", "KAFKA_NODE_ID=1", &of_brokers),
        ("confluentinc/cp-kafka", "KAFKA_", "KAFKA_NODE_ID=1", &of_all),
        ("apache/kafka", "KAFKA_CFG_", "KAFKA_NODE_ID=1", &of_all),
        ("bitnami/kafka", "KAFKA_CFG_", "KAFKA_CFG_NODE_ID=1", &of_all),
        ("bitnami/kafka", "KAFKA_", "KAFKA_CFG_NODE_ID=1", &of_all),
        ("wurstmeister/kafka", "", "KAFKA_BROKER_ID=1", &of_all),
        ("own/registry", "SCHEMA_REGISTRY_", "SCHEMA_REGISTRY_KAFKASTORE_TOPIC=_schemas", &of_all),
        ("own/rest", "KAFKA_REST_", "KAFKA_REST_BOOTSTRAP_SERVERS=b:9092", &of_all),
        ("own/ksql", "KSQL_", "KSQL_BOOTSTRAP_SERVERS=b:9092", &of_all),
        ("debezium/connect", "CONNECT_", "CONFIG_STORAGE_TOPIC=configs", &of_all),
        ("debezium/connect", "", "CONFIG_STORAGE_TOPIC=configs", &of_all),
    ] {
        let broker = if image.ends_with("kafka") { "" } else { "  b: { image: apache/kafka }\n" };
        let with = |variables: &[&str]| served(&(one_broker(image, "", variables) + broker), &[]);
        let without = with(&[needed]);
        assert!(!without.ports.is_empty(), "{}", without.notes);

        for (name, value) in settings {
            let variable = format!("{prefix}{}", name.replace('.', "_").to_uppercase());
            let found = with(&[needed, &format!("{variable}={value}")]);
            let is_obeyed = !found.ports.is_empty()
                && (found.scenario != without.scenario || found.ports != without.ports);
            let is_named =
                found.notes.split([' ', ',', ':', '\n']).any(|word| word == *name || word == variable);
            lost.extend((!is_obeyed && !is_named).then(|| format!("{image}: {variable}")));
        }
    }
    assert_eq!(lost, [""; 0]);
}

#[test]
fn a_file_that_publishes_nothing_is_served_at_the_usual_ports() {
    for variables in [&[][..], &["KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092"]] {
        let ports = served(&(one_broker("apache/kafka", "", variables) + "    scale: 3"), &[]).ports;
        assert_has(&ports, &["TRIAL 0 Internal(9092)", "TRIAL 1 Internal(9093)", "TRIAL 2 Internal(9094)"]);
    }
}

#[test]
fn among_containers_brokers_share_a_port_number_and_jobs_really_run() {
    let compose = "
services:
  z: { image: zookeeper }
  a: { image: bitnami/kafka:3.9, environment: [KAFKA_ZOOKEEPER_CONNECT=z:2181] }
  b: { extends: a }
  registry: { image: confluentinc/cp-schema-registry }
  connect: { image: debezium/connect, environment: [CONFIG_STORAGE_TOPIC=c] }
  new: { image: apache/kafka, command: kafka-topics --bootstrap-server a:9092 --create --topic later }
  old: { image: apache/kafka, command: kafka-topics --zookeeper z:2181 --create --topic early }
";
    let with = |more: &str, brokers_only| {
        let containers = Some(ContainerOptions { brokers_only, signature: None });
        served_with(&format!("{compose}{more}"), &[], ServeOptions { containers, ..Default::default() })
    };

    let found = with("", false);
    expect![[r#"
        PLAINTEXT 0 Published(0.0.0.0:9092) as a Some(9092) []
        PLAINTEXT 1 Published(0.0.0.0:23001) as b Some(9092) []
        registry 0 Published(0.0.0.0:23002)
    "#]]
    .assert_eq(&found.ports);
    assert_has(&found.scenario, &["name = early", "!later"]);
    assert_has(&found.notes, &["as they are: connect, new\n"]);

    let kept = with("  db: { image: clickhouse, depends_on: [z] }", true);
    assert_has(&kept.notes, &["as they are: z, registry, connect, new, db\n"]);
    assert_has(
        &with("  c: { extends: a, networks: [far] }", false).notes,
        &["error: c: shares no network with a"],
    );
}
