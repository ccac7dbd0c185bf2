//! `trial serve` and `trial test` in place of a Compose file.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicU16, Ordering};

use trial_remote_cluster::{ClientProperties, ClusterAdmin, bootstrap};
use trial_text::yaml::Yaml;
use trial_wire::ResponseKind;
use trial_wire::messages::{MetadataRequest, SaslHandshakeRequest};

use crate::harness::{folder, text, trial_in, wait_until};
use crate::serve::{Served, ask};
use crate::service_ports::curl;

/// Finds a port below those that the system hands out, so that it stays free.
fn free_port() -> u16 {
    static TAKEN: AtomicU16 = AtomicU16::new(0);
    let first = 10_000 + (std::process::id() % 90) as u16 * 100;
    let mut ports = std::iter::repeat_with(|| first + TAKEN.fetch_add(1, Ordering::Relaxed));
    ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).unwrap()
}

fn serve(folder: &Path, arguments: &[&str]) -> (Served, String) {
    // These projects lack the brokers for Kafka's default replicas of the offsets, which Trial lowers.
    let mut served = Served::of(
        trial_in(folder)
            .args(["serve", "--report", "report", "--exit-with-stdin", "--allow", "setting-ignored"])
            .args(arguments),
    );
    let first = served.addresses("bootstrap.servers").remove(0);
    (served, first)
}

fn stop(mut served: Served) {
    drop(served.process.stdin.take());
    served.passed();
}

/// Returns the cluster's id, and its brokers with their ids.
fn identity(address: &str) -> String {
    let response = ask(&mut TcpStream::connect(address).unwrap(), 12, &MetadataRequest::default().into());
    let ResponseKind::Metadata(metadata) = response else { panic!("{response:?}") };
    let brokers = metadata.brokers.iter().map(|it| format!(" {}@{}:{}", it.node_id.0, it.host, it.port));
    metadata.cluster_id.unwrap().to_string() + &String::from_iter(brokers)
}

/// Lists the topics that a client may see, or returns `None` if it is refused.
fn topics(port: u16, properties: &str) -> Option<String> {
    let properties = ClientProperties::parse(Path::new("client"), properties.as_bytes()).unwrap();
    let admin =
        ClusterAdmin::connect(&bootstrap(&format!("127.0.0.1:{port}")).unwrap(), &properties.security)
            .ok()?;
    let info = admin.info();
    Some(Vec::from_iter(info.topics.iter().map(|topic| topic.name.as_str())).join(" "))
}

/// Logs in as clients did before KIP-152.
fn takes_bare_token(port: u16, password: &str) -> bool {
    let mut socket = TcpStream::connect(("127.0.0.1", port)).unwrap();
    ask(&mut socket, 0, &SaslHandshakeRequest::default().with_mechanism("PLAIN".into()).into());

    let token = format!("\0ann\0{password}");
    socket.write_all(&[&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat()).unwrap();
    socket.read_exact(&mut [0; 4]).is_ok()
        && matches!(ask(&mut socket, 12, &MetadataRequest::default().into()), ResponseKind::Metadata(_))
}

#[test]
fn each_listener_has_its_own_address_and_security_and_no_password_is_saved() {
    let folder = folder("compose-listeners");
    let [open, named, plain, scram, registry] = [(); 5].map(|()| free_port());
    let keys = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    fs::write(folder.join("keys.pem"), keys.signing_key.serialize_pem() + &keys.cert.pem()).unwrap();
    let compose = format!(
        r#"
services:
  kafka:
    image: apache/kafka:4.1.1
    ports: ["{open}:1", "{named}:2", "{plain}:3", "{scram}:4"]
    volumes: [./keys.pem:/keys.pem]
    environment:
      CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
      KAFKA_NODE_ID: 0
      KAFKA_LISTENERS: A://:1,B://:2,C://:3,D://:4
      KAFKA_ADVERTISED_LISTENERS: A://127.0.0.1:{open},B://kafka:2,C://127.0.0.1:{plain},D://127.0.0.1:{scram}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: A:PLAINTEXT,B:PLAINTEXT,C:SASL_PLAINTEXT,D:SASL_SSL
      KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-256
      KAFKA_LISTENER_NAME_C_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_LISTENER_NAME_C_PLAIN_SASL_JAAS_CONFIG: a.PlainLoginModule required user_ann="hunter2";
      KAFKA_SSL_KEYSTORE_LOCATION: /keys.pem
      KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  registry:
    image: confluentinc/cp-schema-registry:7.9.9
    ports: ["{registry}:8081"]
  init:
    image: apache/kafka:4.1.1
    entrypoint: [sh, -c]
    command:
      - |
        kafka-topics.sh --create --topic mine --replica-assignment 0
        kafka-topics.sh --create --topic public
        kafka-configs.sh --alter --user ann --add-config 'SCRAM-SHA-256=[password=hunter22]'
        kafka-acls.sh --add --allow-principal User:ann --producer --topic mi --resource-pattern-type prefixed
        kafka-acls.sh --add --allow-principal User:ANONYMOUS --operation DESCRIBE --topic public
"#
    );
    fs::write(folder.join("compose.yml"), compose).unwrap();
    let login = |protocol, mechanism, password| {
        format!(
            "security.protocol={protocol}\nsasl.mechanism={mechanism}\nsasl.username=ann\nsasl.password={password}\n\
             ssl.truststore.type=PEM\nssl.truststore.location={}",
            folder.join("keys.pem").display()
        )
    };

    for arguments in [&["compose.yml"][..], &[".", "--record", "s.trial"]] {
        let (served, first) = serve(&folder, arguments);
        assert_eq!(identity(&first), format!("MkU3OEVBNTcwNTJENDM2Qk 0@127.0.0.1:{open}"));
        assert_eq!(identity(&format!("127.0.0.1:{named}")), "MkU3OEVBNTcwNTJENDM2Qk 0@kafka:2");
        for (port, properties, seen) in [
            (open, String::new(), Some("public")),
            (plain, String::new(), None),
            (plain, login("SASL_PLAINTEXT", "PLAIN", "hunter2"), Some("mine")),
            (plain, login("SASL_PLAINTEXT", "PLAIN", "stand-in-1"), None),
            (plain, login("SASL_PLAINTEXT", "SCRAM-SHA-256", "hunter22"), None),
            (scram, login("SASL_SSL", "SCRAM-SHA-256", "hunter22"), Some("mine")),
            (scram, login("SASL_SSL", "SCRAM-SHA-256", "hunter2"), None),
        ] {
            assert_eq!(topics(port, &properties).as_deref(), seen, "{arguments:?}: {properties}");
        }
        assert_eq!(["hunter2", "wrong"].map(|password| takes_bare_token(plain, password)), [true, false]);
        let answer =
            curl(&[&format!("127.0.0.1:{registry}/subjects/s/versions")], r#"{"schema": "\"int\""}"#);
        assert!(answer.contains(r#""id":1"#), "{answer}");
        stop(served);

        for file in fs::read_dir(folder.join("report")).unwrap().map(|it| it.unwrap().path()) {
            assert!(!String::from_utf8_lossy(&fs::read(&file).unwrap()).contains("hunter2"), "{file:?}");
        }
    }
    assert!(!String::from_utf8_lossy(&fs::read(folder.join("s.trial")).unwrap()).contains("hunter2"));
    let replayed = text(&trial_in(&folder).args(["replay", "s.trial"]).output().unwrap().stdout);
    assert!(replayed.contains("identical to the recording"), "{replayed}");
}

/// A broker with the id 5, and ksqlDB.
fn with_ksql(folder: &Path) -> [u16; 2] {
    let [kafka, ksql] = [free_port(), free_port()];
    let compose = format!(
        r#"
services:
  kafka:
    image: confluentinc/cp-kafka:8.1.0
    ports: ["{kafka}:{kafka}"]
    environment: [CLUSTER_ID=mine, KAFKA_NODE_ID=5, "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:{kafka}"]
  ksql:
    image: confluentinc/cp-ksqldb-server:8.1.0
    ports: ["{ksql}:8088"]
    environment: [KSQL_BOOTSTRAP_SERVERS=kafka, KSQL_KSQL_SERVICE_ID=shop_, KSQL_KSQL_STREAMS_AUTO_OFFSET_RESET=earliest]
"#
    );
    fs::write(folder.join("compose.yml"), compose).unwrap();
    [kafka, ksql]
}

#[test]
fn ksqldb_has_the_files_defaults() {
    let folder = folder("compose-ksql");
    let [_, ksql] = with_ksql(&folder);
    let (served, _) = serve(&folder, &["compose.yml"]);

    let script = "CREATE STREAM s (n INT) WITH (kafka_topic='s', partitions=1, value_format='JSON'); INSERT INTO s VALUES (77);";
    curl(&[&format!("127.0.0.1:{ksql}/ksql")], &format!(r#"{{"ksql": "{script}"}}"#));
    let rows =
        curl(&[&format!("127.0.0.1:{ksql}/query")], r#"{"ksql": "SELECT n FROM s EMIT CHANGES LIMIT 1;"}"#);
    assert!(rows.contains("[77]"), "{rows}");
    stop(served);
}

#[test]
fn a_data_folder_keeps_the_ids_with_which_it_was_made() {
    let folder = folder("compose-data");
    let [kafka, _] = with_ksql(&folder);
    // Earlier versions served a Compose file as they imported it.
    assert!(
        trial_in(&folder)
            .args(["import", "compose.yml", "--no-load", "-o", "old.toml"])
            .status()
            .unwrap()
            .success()
    );
    stop(serve(&folder, &["old.toml", "--listen", "127.0.0.1:0", "--data-dir", "old"]).0);

    for (data, ids) in [("old", "trial-cluster-000000001 1"), ("new", "mine 5"), ("new", "mine 5")] {
        let (served, first) = serve(&folder, &["compose.yml", "--data-dir", data]);
        assert_eq!(identity(&first), format!("{ids}@127.0.0.1:{kafka}"));
        stop(served);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn an_application_under_test_reaches_the_files_ports_although_they_are_taken() {
    let folder = folder("compose-test");
    let [kafka, ksql] = with_ksql(&folder);
    let _taken = [kafka, ksql].map(|port| TcpListener::bind(("127.0.0.1", port)).unwrap());

    let script = format!(
        "curl -s --noproxy '*' -m 20 localhost:{ksql}/info >> seen; '{}' import --bootstrap 127.0.0.1:{kafka} >> seen",
        crate::harness::binary()
    );
    let arguments = ["test", "compose.yml", "--out", "out", "--speed", "1", "--", "sh", "-c", &script];
    let output = trial_in(&folder).args(arguments).output().unwrap();
    let seen = fs::read_to_string(folder.join("seen")).unwrap();
    assert!(seen.contains("shop_") && seen.contains("your ids [5]"), "{seen}\n{}", text(&output.stderr));

    let refused = trial_in(&folder).args(["serve", "compose.yml", "--exit-with-stdin"]).output().unwrap();
    assert!(text(&refused.stderr).contains("if the project's containers are up, stop them"));
}

#[test]
fn faults_and_assignments_follow_the_ids_also_when_the_cluster_grows() {
    let folder = folder("compose-ids");
    let scenario = r#"
        duration = "12s"
        cluster = { nodes = 3, node_ids = [7, 0, 1001] }
        topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-0", "broker-1001"]] }]
        workload = [{ kind = "produce", topic = "t", rate = "10/s" }]
        fault = [{ at = "7s", kill = { leader_of = "t-0" }, for = "2s" }]
    "#;
    fs::write(folder.join("s.toml"), scenario).unwrap();

    let output = trial_in(&folder)
        .args(["run", "s.toml", "--set", "cluster.nodes=4", "--report", "report"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
    let report = fs::read_to_string(folder.join("report/report.html")).unwrap();
    assert!(
        report.contains("process of broker-0") && report.contains("broker-1002"),
        "{}",
        text(&output.stdout)
    );
}

#[test]
fn bind_gives_an_inner_listener_its_number() {
    let folder = folder("compose-inner");
    let compose =
        "services: { kafka: { image: apache/kafka, environment: ['KAFKA_LISTENERS=PLAINTEXT://kafka:$P'] } }";
    let port = free_port();
    fs::write(folder.join("compose.yml"), compose).unwrap();
    fs::write(folder.join("ci.env"), format!("P={port}")).unwrap();

    let ip = if cfg!(target_os = "linux") { "127.0.0.2" } else { "127.0.0.1" };
    let (served, _) = serve(&folder, &[".", "--env-file", "ci.env", "--bind", ip]);
    assert!(identity(&format!("{ip}:{port}")).ends_with(&format!("1@kafka:{port}")));
    stop(served);
}

#[test]
fn the_commands_of_an_override_serve_the_project_and_it_holds_no_secret() {
    let folder = folder("compose-override");
    let [a, b] = [free_port(), free_port()];
    let broker = |name, port| {
        format!(
            "  {name}: {{ image: apache/kafka, network_mode: host, environment: \
             ['KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:{port}', 'KAFKA_SSL_KEY_PASSWORD=$SECRET', 'B: hunter2', 'C=${{C:-a$$hunter2}}'] }}\n"
        )
    };
    let compose = format!("services:\n{}{}", broker("a", a), broker("b", b));
    fs::write(folder.join("compose.yml"), &compose).unwrap();
    fs::write(folder.join(".env"), "SECRET=hunter2\nOTHER=a$hunter2\nhunter2token").unwrap();

    let print = || text(&trial_in(&folder).args(["compose", "--image", "a\"$b"]).output().unwrap().stdout);
    let printed = print();
    assert!(printed.contains("- \"SECRET\"") && !printed.contains("hunter2"), "{printed}");
    fs::write(folder.join("compose.override.yml"), &printed).unwrap();
    assert_eq!(print(), printed);

    let services = Yaml::documents(&printed).unwrap()[0].at(&["services"]);
    assert_eq!(services.at(&["b", "image"]).text().unwrap(), "a\"$$b");
    let in_place_of = &services.at(&["a", "command"]).texts()[2];
    let _relay = Served::of(trial_in(&folder).args(services.at(&["b", "command"]).texts()));
    let (served, _) = serve(&folder, &[".", in_place_of]);
    wait_until("the relay", || TcpStream::connect(("127.0.0.1", b)).is_ok());
    assert!(identity(&format!("127.0.0.1:{b}")).ends_with(&format!("1@127.0.0.1:{a} 2@127.0.0.1:{b}")));
    stop(served);

    fs::write(folder.join("compose.yml"), compose + &broker("c", free_port())).unwrap();
    let stale = trial_in(&folder).args(["serve", ".", in_place_of, "--exit-with-stdin"]).output().unwrap();
    assert!(text(&stale.stderr).contains("print it again"), "{}", text(&stale.stderr));
}
