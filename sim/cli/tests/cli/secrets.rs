//! Looks for secrets in everything that the commands write and print.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::json;
use trial_remote_cluster::{ClientProperties, ClusterAdmin, bootstrap};
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_share_link::Link;

use crate::harness::{Cluster, folder, text, trial_in};
use crate::registry::exchange;

const PASTED: &str = r#"
# The keystore's password is S3CR3T.
duration = "2s"
warmup = "1s"
topic = { name = "a", partitions = 1, replication_factor = 1 }
[[workload]]
kind = "produce"
topic = "a"
rate = 5
config = "ssl.key.password=S3CR3T"
[cluster]
nodes = 1
config = { "ssl.keystore.password" = "S3CR3T" }
"#;

/// Has a secret in each kind of table, under names that do not give it away.
const UNLABELLED: &str = r#"
duration = "6s"
topic = { name = "a", partitions = 1, replication_factor = 1 }
table = [{ name = "orders", key = "id", rows = 5, database = "shop" }, { name = "x", key = "id", rows = 1, database = "other" }]
connect = { workers = 1, config = { "config.providers.vault.param.role" = "S3CR3T", "producer.ssl.engine" = "S3CR3T" } }
mirror = { from = "A", to = "B", config = { topics = "a", "source.cluster.ssl.engine" = "S3CR3T", "consumer.sas" = "S3CR3T" } }
[[cluster]]
name = "A"
nodes = 3
config = { "sasl.oauthbearer.jwks.endpoint.url" = "https://idp/S3CR3T", "zookeeper.digest" = "S3CR3T", "num.io.threads" = 4 }
[[cluster]]
name = "B"
nodes = 3
[[connector]]
name = "in"
[connector.config]
"connector.class" = "io.aiven.connect.jdbc.JdbcSourceConnector"
"connection.url" = "jdbc:sqlserver://db:1433;databaseName=shop;sig=S3CR3T"
mode = "incrementing"
"incrementing.column.name" = "id"
"function.key" = "S3CR3T"
"producer.override.sasl.jaas.config" = "PlainLoginModule required username='S3CR3T' password='x' pin=S3CR3T;"
[[query]]
config = { "ksql.connect.request.headers" = "S3CR3T" }
sql = """
SET 'confluent.telemetry.pin' = 'S3CR3T'; -- S3CR3T
DEFINE unused = 'S3CR3T'; DEFINE source = 'a';
CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='${source}', VALUE_FORMAT='JSON');
CREATE STREAM b AS SELECT * FROM a;
"""
"#;

/// Creates a folder with the scenario `s.toml`, and an empty one below it to work in.
fn workplace(test: &str, scenario: &str) -> PathBuf {
    let folder = folder(&format!("secrets-{test}"));
    fs::write(folder.join("s.toml"), scenario).unwrap();
    fs::create_dir(folder.join("work")).unwrap();
    folder.join("work")
}

#[track_caller]
fn assert_clean(folder: &Path, output: &Output) {
    assert!(!format!("{output:?}").contains("S3CR3T"), "{output:?}");
    let found = Command::new("grep").args(["-rl", "S3CR3T"]).arg(folder).output().unwrap();
    assert_eq!((found.status.code(), text(&found.stdout)), (Some(1), String::new()));
}

#[test]
fn results_and_messages_have_no_secrets() {
    let folder = workplace("results", PASTED);
    for (line, code) in [
        ("run - --junit j.xml --set producer.ssl.truststore.password=S3CR3T --set expect.acked_min=99", 1),
        ("run ../s.toml --junit k.xml --set cluster.nodes=password=S3CR3T", 2),
        ("run ../s.toml ssl.key.password=S3CR3T", 2),
        ("campaign ../s.toml --seeds 1 --no-shrink", 0),
    ] {
        let scenario = File::open(folder.join("../s.toml")).unwrap();
        let output = trial_in(&folder).args(line.split(' ')).stdin(scenario).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert_clean(&folder, &output);
    }
}

#[test]
fn a_recording_has_no_logins_and_replays() {
    let scenario = "duration = '2s'\nwarmup = '1s'\n[cluster]\nnodes = 1\nusers = { ann = 'S3CR3T-right' }\n\
                    config = { sasl.enabled.mechanisms = 'PLAIN,SCRAM-SHA-256', ssl.key.password = 'S3CR3T' }";
    let folder = workplace("recording", scenario);
    let mut serve = trial_in(&folder);
    serve.args(["serve", "../s.toml", "--listen", "127.0.0.1:0", "--record", "a b.trial"]);
    let mut server = serve.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(server.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    let address = bootstrap(line.trim_start_matches("bootstrap.servers=")).unwrap();

    let logs_in = |mechanism: &str, password: &str| {
        let file = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.username=ann\nsasl.password={password}"
        );
        let properties = ClientProperties::parse(Path::new("client"), file.as_bytes()).unwrap();
        ClusterAdmin::connect(&address, &properties.security).is_ok()
    };
    let logins = ["PLAIN", "SCRAM-SHA-256"]
        .map(|mechanism| ["S3CR3T-right", "S3CR3T-wrong", "stand-in-1"].map(|it| logs_in(mechanism, it)));
    assert!(Command::new("kill").args(["-INT", &server.id().to_string()]).status().unwrap().success());
    let served = server.wait_with_output().unwrap();
    assert_eq!(logins, [[true, false, false]; 2]);
    assert!(text(&served.stdout).contains("trial replay 'a b.trial'"), "{served:?}");

    let replayed = trial_in(&folder).args(["replay", "a b.trial"]).output().unwrap();
    assert!(text(&replayed.stdout).contains("identical to the recording"), "{replayed:?}");
    assert_clean(&folder, &served);
}

#[test]
fn a_link_and_a_report_keep_only_values_with_an_effect_and_repeat_their_run() {
    trial_parts::install();
    let folder = workplace("unlabelled", UNLABELLED);
    let run = |line: &str| trial_in(&folder).args(line.split(' ')).arg("--no-reruns").output().unwrap();
    let first = run("run ../s.toml --report first --link --junit j.xml --set expect.acked_min=99 \
        --set connector.in.sas.key=S3CR3T --set connector.in.topic.prefix=kept- \
        --set query.config={ksql.connect.pin='S3CR3T',processing.guarantee='at_least_once'}");
    assert_clean(&folder, &first);

    let said = text(&first.stdout);
    assert!(said.contains("topic.prefix=kept-") && said.contains("at_least_once"), "{first:?}");
    let address = said.split_whitespace().find(|word| word.contains("with-")).unwrap();
    let linked = address.parse::<Link>().unwrap().choices.text.unwrap();
    assert!(!linked.contains("S3CR3T") && linked.contains(r#""function.key" = "(hidden)""#), "{linked}");

    run(&format!("run {address} --report second"));
    let [first, second] = ["first", "second"].map(|report| {
        let record = fs::read(folder.join(report).join("record.json")).unwrap();
        serde_json::from_slice::<serde_json::Value>(&record).unwrap()["trace_hash"]
            .as_str()
            .unwrap()
            .to_owned()
    });
    assert_eq!(first, second);
}

#[test]
fn a_short_link_has_no_setting_without_an_effect() {
    trial_parts::install();
    let mut spec = RunSpec::new(ScenarioSource::Catalog("leader-crash".into()), 1);
    spec.changes.set.push("producer.ssl.engine=S3CR3T".parse().unwrap());
    assert!(!format!("{:?}", Link::of(&spec).unwrap()).contains("S3CR3T"));
}

/// Serves all services, and returns the addresses of the registry, the REST proxy, ksqlDB and Connect.
fn serve_all(folder: &Path) -> (Cluster, [Option<String>; 4]) {
    let ports =
        ["--control", "--registry", "--rest", "--ksql", "--connect"].map(|flag| [flag, "127.0.0.1:0"]);
    let cluster = Cluster::serve(
        folder,
        &[
            &["../s.toml", "--all", "--record", "s.trial", "--allow", "not-judged,setting-ignored"],
            ports.as_flattened(),
        ]
        .concat(),
    );
    let urls = [&cluster.registry, &cluster.rest, &cluster.ksql, &cluster.connect];
    let addresses = urls.map(|url| url.as_ref().map(|url| url.replace("http://", "")));
    (cluster, addresses)
}

const SERVED: &str =
    "duration = '6s'\ncluster = { nodes = 3 }\ntable = { name = 'orders', key = 'id', rows = 1 }";

#[test]
fn a_recording_keeps_only_what_the_services_read() {
    let folder = workplace("services", SERVED);
    let (mut cluster, [registry, rest, ksql, connect]) = serve_all(&folder);
    let expect = |port, line: &str, body: &str, answer: &str| {
        let (_, said) = exchange(port, line, "Content-Type: application/json\r\nX-Sas: S3CR3T\r\n", body);
        assert!(said.contains(answer), "{line} {body}: {said}");
        said
    };

    expect(&registry, "PUT /config?sig=S3CR3T", r#"{"compatibility": "FULL", "sas": ["S3CR3T"]}"#, "FULL");
    expect(&registry, "POST /exporters", r#"{"config": {"sas": "S3CR3T"}}"#, "404");
    expect(&registry, "PUT /mode", r#"{"sas": "S3CR3T""#, "error_code");

    let clusters: serde_json::Value = expect(&rest, "GET /v3/clusters", "", "cluster_id").parse().unwrap();
    let v3 = format!("/v3/clusters/{}", clusters["data"][0]["cluster_id"].as_str().unwrap());
    let topic = r#"{"topic_name": "t", "configs": [{"name": "compression.type", "value": "lz4"}]}"#;
    expect(&rest, &format!("POST {v3}/topics"), topic, "topic_name");
    expect(&rest, &format!("POST {v3}/links"), r#"{"configs": [{"name": "sas", "value": "S3CR3T"}]}"#, "404");
    expect(&rest, &format!("PUT {v3}/topics/t/configs/sas"), r#"{"value": "S3CR3T"}"#, "error_code");

    for (sql, answer) in [
        ("CREATE SOURCE CONNECTOR j WITH ('sas'='S3CR3T');", "--connect"),
        ("CREATE SINK CONNECTOR j WITH ('a'='b, 'sas'='x;S3CR3T');", "--connect"),
        ("CREATE SINK CONNECTOR j WITH (\"sas\"='${sas}');", "--connect"),
        ("CREATE STREAM s (n INT) WITH (sas='S3CR3T');", "SAS"),
        (
            "/* S3CR3T */ CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='${t}', FORMAT='JSON', PARTITIONS=1);",
            "SUCCESS",
        ),
    ] {
        let body = json!({ "ksql": sql, "sessionVariables": { "sas": "S3CR3T", "t": "s" } });
        expect(&ksql, "POST /ksql", &body.to_string(), answer);
    }
    let rows = r#"{"target": "s", "properties": {"ksql.connect.sas": "S3CR3T"}} {"n": 1}"#;
    expect(&ksql, "POST /inserts-stream", rows, r#""ok""#);

    let source = r#"{"name": "in", "config": {"connector.class": "io.aiven.connect.jdbc.JdbcSourceConnector",
        "connection.url": "jdbc:postgresql://db/shop?sig=S3CR3T", "mode": "bulk", "sas": "S3CR3T"}}"#;
    expect(&connect, "POST /connectors", source, "jdbc:postgresql://db/shop?(hidden)");
    expect(&connect, "PATCH /connectors/in/config", r#"{"topic.prefix": "kept-", "pin": "S3CR3T"}"#, "kept-");
    expect(
        &connect,
        "PUT /connectors/b/config",
        r#"{"connector.class": "S3Sink", "topics": "s", "sas": "S3CR3T"}"#,
        "S3Sink",
    );
    exchange(&connect, "DELETE /connectors/in", "", "");

    exchange(&cluster.control, "POST /stop", "", "");
    assert!(cluster.has_passed());
    let replayed = trial_in(&folder).args(["replay", "s.trial"]).output().unwrap();
    assert!(text(&replayed.stdout).contains("identical to the recording"), "{replayed:?}");
    assert_clean(&folder, &replayed);
}

#[test]
fn all_ports_refuse_the_same_pages() {
    let folder = workplace("origins", SERVED);
    let (_cluster, services) = serve_all(&folder);
    let monitored = Cluster::serve(&folder, &["--control", "127.0.0.1:0", "--metrics", "127.0.0.1:0"]);

    for port in services.iter().chain([&monitored.control, &monitored.metrics]) {
        for (path, host, fields, is_refused) in [
            ("/", "trial.example", "User-Agent: Prometheus/3.5.0", false),
            ("/", "trial.example", "User-Agent: Mozilla/5.0", true),
            ("/", "localhost", "Origin: http://other.example", true),
            ("/", "localhost", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: image", true),
            ("/", "localhost", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document", false),
            ("/state", "localhost", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document", true),
        ] {
            let mut socket = TcpStream::connect(port.as_ref().unwrap()).unwrap();
            write!(socket, "GET {path} HTTP/1.1\r\nHost: {host}\r\n{fields}\r\n\r\n").unwrap();
            let status = BufReader::new(socket).lines().next().unwrap().unwrap();
            assert!(status.contains(if is_refused { "403" } else { "200" }), "{port:?} {fields}: {status}");
        }
    }
}
