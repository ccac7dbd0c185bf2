//! Commands that use a registry at a URL or in a data folder. `trial serve` stands for the real cluster.

use std::path::Path;

use crate::harness::{Cluster, folder, text, trial_in};
use crate::registry::{REGISTRY, exchange};

const SCENARIO: &str = r#"
duration = "6s"
warmup = "2s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
registry = { compatibility = "NONE" }
expect = { violations = ["unreadable-record"] }

[[workload]]
kind = "produce"
topic = "orders"
rate = "10/s"
schema = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}'
schema_changes = [{ at = "4s", schema = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}' }]

[[workload]]
kind = "consume"
topic = "orders"
schema = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}'
"#;

/// Returns the exit code, and all that was printed.
fn trial(folder: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let ran = trial_in(folder).args(arguments).output().unwrap();
    (ran.status.code(), String::from_utf8_lossy(&ran.stdout).into_owned() + &text(&ran.stderr))
}

#[test]
fn a_scenario_uses_the_real_registry_and_leaves_no_subject_and_no_password() {
    let folder = folder("real-registry-run");
    std::fs::write(folder.join("s.toml"), SCENARIO).unwrap();
    let cluster = Cluster::serve(&folder, &REGISTRY);
    exchange(&cluster.registry, "POST /subjects/orders-value/versions", "", r#"{"schema": "\"int\""}"#);

    let run = ["run", "s.toml", "--report", "r", "--bootstrap", &cluster.bootstrap];
    let (code, said) = trial(&folder, &run);
    assert!(code == Some(2) && said.contains("--registry URL"), "{said}");

    // The harm shows only if the subject has got the scenario's level.
    let url = format!("http://me:hunter2@{}", cluster.registry.as_ref().unwrap());
    let (code, said) = trial(&folder, &[&run[..], &["--registry", &url]].concat());
    assert!(code == Some(0) && said.contains("unreadable-record") && said.contains("(hidden)@"), "{said}");

    let record = std::fs::read_to_string(folder.join("r/record.json")).unwrap();
    assert!(!said.contains("hunter2") && !record.contains("hunter2"));
    assert_eq!(exchange(&cluster.registry, "GET /subjects?deleted=true", "", "").1, r#"["orders-value"]"#);
}

#[test]
fn a_wrong_registry_in_a_file_stops_only_what_needs_it() {
    let folder = folder("real-registry-wrong");
    let cluster = Cluster::serve(&folder, &REGISTRY);
    let url = format!("http://{}/wrong", cluster.registry.as_ref().unwrap());
    std::fs::write(
        folder.join("c"),
        format!("bootstrap.servers={}\nschema.registry.url={url}", cluster.bootstrap),
    )
    .unwrap();

    let sql = |more: &[&str]| trial(&folder, &[&["sql", "--command-config", "c"], more].concat());
    assert_eq!(sql(&["-e", "SHOW TOPICS;"]).0, Some(0));

    let create = "CREATE STREAM s (a INT) WITH (kafka_topic = 's', partitions = 1, value_format = 'AVRO');";
    for (code, said) in [sql(&["-e", create]), sql(&["--registry", &url, "-e", "SHOW TOPICS;"])] {
        assert!(
            code == Some(2) && said.matches(&format!("{url}: this is no schema registry")).count() == 1,
            "{said}"
        );
    }
}

#[test]
fn a_dump_decodes_what_it_can_and_warns_once_for_each_case() {
    let folder = folder("real-registry-dump");
    let cluster = Cluster::serve(&folder, &[&REGISTRY[..], &["--data-dir", "data"]].concat());
    let url = format!("http://{}", cluster.registry.as_ref().unwrap());
    let raw = |base64| format!("INSERT INTO raw VALUES (TO_BYTES('{base64}', 'base64'));");
    let script = [
        "CREATE STREAM s (a STRING) WITH (kafka_topic = 't', partitions = 1, replicas = 3, value_format = 'AVRO');",
        "CREATE STREAM raw (b BYTES) WITH (kafka_topic = 't', value_format = 'KAFKA');",
        // Twice the id 99, then the id 1 with too few bytes, and then plain text.
        &["AAAAAGMC", "AAAAAGMC", "AAAAAAECCg==", "cGxhaW4="].map(raw).concat(),
        "INSERT INTO s VALUES ('größe');",
    ];
    let (code, said) = trial(
        &folder,
        &["sql", "--bootstrap", &cluster.bootstrap, "--registry", &url, "-e", &script.concat()],
    );
    assert_eq!(code, Some(0), "{said}");

    let segment = "data/broker-1/t-0/00000000000000000000.log";
    for source in [&["--print-data-log"][..], &["--registry", &url]] {
        let (code, said) = trial(&folder, &[&["log", "dump", segment], source].concat());
        assert!(
            code == Some(0) && said.contains(r#"payload: {"A":"größe"}"#) && said.contains("payload: plain"),
            "{said}"
        );
        assert!(said.contains("no schema with the id 99 (1 other like it)"), "{said}");
        assert!(said.contains("offset 2 is shown as text: it does not fit schema 1"), "{said}");
        assert_eq!(said.matches("warning").count(), 2, "{said}");
    }
}

#[test]
fn an_id_counts_in_the_context_of_its_topics_subject() {
    let folder = folder("real-registry-context");
    let cluster = Cluster::serve(&folder, &[&REGISTRY[..], &["--data-dir", "data"]].concat());
    let url = format!("http://{}", cluster.registry.as_ref().unwrap());
    let schema = r#"{"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}"#;
    let body = serde_json::json!({ "schema": schema }).to_string();
    exchange(&cluster.registry, "POST /subjects/:.linked:t-value/versions", "", &body);

    // The record has the id 1 and the number 21. The query's own schema gets the id 1 too, in the default context.
    let script = "
        CREATE STREAM raw (b BYTES) WITH (kafka_topic = 't', partitions = 1, replicas = 3, value_format = 'KAFKA');
        CREATE STREAM s WITH (kafka_topic = 't', value_format = 'AVRO');
        CREATE STREAM words AS SELECT 'twice is ' + CAST(n * 2 AS STRING) AS text FROM s;
        INSERT INTO raw VALUES (TO_BYTES('AAAAAAEq', 'base64'));
        SELECT 'once is ' + CAST(n AS STRING) FROM s;
        SELECT * FROM words;";
    let (_, said) =
        trial(&folder, &["sql", "--bootstrap", &cluster.bootstrap, "--registry", &url, "-e", script]);
    assert!(said.contains("once is 21") && said.contains("twice is 42"), "{said}");

    let segment = "data/broker-1/t-0/00000000000000000000.log";
    let (_, said) = trial(&folder, &["log", "dump", segment, "--registry", &url]);
    assert!(said.contains(r#"payload: {"n":21}"#), "{said}");
}

#[test]
fn a_test_refuses_a_placeholder_without_a_registry() {
    let test = ["test", "--out", "out", "--env", "URL={registry}", "--", "true"];
    let (code, said) = trial(&folder("real-registry-placeholder"), &test);
    assert!(code == Some(2) && said.contains("add --registry"), "{said}");
}
