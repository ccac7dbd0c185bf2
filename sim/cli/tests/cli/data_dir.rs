//! `trial serve --data-dir` over several starts: every service writes in each, and reads back all that it ever wrote.

use std::ops::Range;
use std::path::Path;

use serde_json::{Value, json};
use trial_sorted::SortedSet;

use crate::harness::{Cluster, folder, text, trial_in, wait_until};
use crate::registry::exchange;

const SCENARIO: &str = r#"
duration = "6s"
connect.workers = 1
connect.config = { "offset.storage.partitions" = 1, "status.storage.partitions" = 1, "offset.flush.interval.ms" = 100, "scheduled.rebalance.max.delay.ms" = 0 }

[cluster]
nodes = 3

[cluster.config]
"remote.log.manager.task.interval.ms" = 100
"log.retention.check.interval.ms" = 100
"offsets.topic.num.partitions" = 1
"transaction.state.log.num.partitions" = 1
"group.initial.rebalance.delay.ms" = 0

[[topic]]
name = "cold"
partitions = 2
replication_factor = 1
assignments = [["broker-1"], ["broker-1"]]
config = { "remote.storage.enable" = true, "segment.bytes" = 16384, "local.retention.bytes" = 1 }
"#;
const STARTS: usize = 4;
/// The records that a service writes in one session.
const EACH: usize = 20;

#[test]
fn every_service_reads_back_what_all_sessions_wrote() {
    let folder = folder("data-dir-starts");
    std::fs::write(folder.join("s.toml"), SCENARIO).unwrap();

    for start in 0..STARTS {
        let mut cluster =
            Cluster::serve(&folder, &["s.toml", "--all", "--data-dir", "data", "--time-scale", "10"]);
        use_tiered_topic(&cluster, start, &folder);
        use_registry(&cluster, start);
        use_ksql(&cluster, start);
        use_connect(&cluster, start);

        // The second session is killed.
        if start != 1 {
            stop(&mut cluster);
        }
    }

    let ids = remote_segment_ids(&folder);
    assert_eq!(SortedSet::from_iter(&ids).len(), ids.len(), "ids are used twice");
}

fn numbers_of(start: usize) -> Range<usize> {
    start * EACH..(start + 1) * EACH
}

/// Writes through the REST proxy, to each partition in turn. Records differ in size, so that no index fits another segment.
fn use_tiered_topic(cluster: &Cluster, start: usize, folder: &Path) {
    let uploaded = remote_segment_ids(folder).len();
    for number in numbers_of(start) {
        let value = format!("{number:0width$}", width = 5_000 + number);
        let body = json!({"records": [{"partition": start % 2, "value": value}]}).to_string();
        let reply = ask_as("application/vnd.kafka.json.v2+json", &cluster.rest, "POST /topics/cold", &body);
        assert!(reply["offsets"][0]["error"].is_null(), "{reply}");
    }
    wait_until("uploads", || remote_segment_ids(folder).len() >= uploaded + EACH / 4);

    let rows = records(cluster, "cold", numbers_of(start).end);
    for partition in 0..2 {
        let written = (partition..=start).step_by(2).flat_map(numbers_of);
        assert_eq!(numbers_in(&rows, partition), Vec::from_iter(written));
    }
}

fn remote_segment_ids(folder: &Path) -> Vec<String> {
    let partitions = folder.join("data/object-store/cold").read_dir().into_iter().flatten().flatten();
    let objects = partitions.flat_map(|partition| partition.path().read_dir().unwrap().flatten());
    objects
        .filter_map(|it| Some(it.file_name().to_str()?.strip_suffix(".log")?.split_once('-')?.1.to_owned()))
        .collect()
}

fn use_registry(cluster: &Cluster, start: usize) {
    let schema = |start: usize| format!(r#"{{"type":"fixed","name":"F","size":{}}}"#, start + 1);
    ask(
        &cluster.registry,
        &format!("POST /subjects/s{start}/versions"),
        &json!({"schema": schema(start)}).to_string(),
    );

    for earlier in 0..=start {
        let found = ask(&cluster.registry, &format!("GET /subjects/s{earlier}/versions/1"), "");
        assert_eq!((&found["id"], &found["schema"]), (&json!(earlier + 1), &json!(schema(earlier))));
    }
}

/// The query of the first session must go on with its state, and count each row once.
fn use_ksql(cluster: &Cluster, start: usize) {
    let execute = |sql: &str| ask(&cluster.ksql, "POST /ksql", &json!({"ksql": sql}).to_string());
    if start == 0 {
        execute(
            "SET 'processing.guarantee' = 'exactly_once_v2'; SET 'auto.offset.reset' = 'earliest';
            SET 'statestore.cache.max.bytes' = '0';
            CREATE STREAM notes (k STRING KEY, id STRING) WITH (kafka_topic='notes', partitions=1, value_format='JSON');
            CREATE TABLE tally WITH (value_format='DELIMITED') AS SELECT k, COUNT_DISTINCT(id) - 1 AS n FROM notes GROUP BY k;",
        );
    }
    execute(&"INSERT INTO notes VALUES ('k', UUID());".repeat(EACH));

    let count = numbers_of(start).end;
    assert_eq!(numbers_in(&records(cluster, "TALLY", count), 0), Vec::from_iter(0..count));
}

/// The connector of the first session must go on from its stored offset.
fn use_connect(cluster: &Cluster, start: usize) {
    let count = numbers_of(start).end;
    let (method, config) = match start {
        0 => (
            "PUT",
            json!({"connector.class": "Generator", "kafka.topic": "ticks", "max.interval": "1", "iterations": count.to_string()}),
        ),
        _ => ("PATCH", json!({"iterations": count.to_string()})),
    };
    ask(&cluster.connect, &format!("{method} /connectors/ticks/config"), &config.to_string());
    wait_until("the connector's offset", || {
        ask(&cluster.connect, "GET /connectors/ticks/offsets", "")["offsets"][0]["offset"]["position"]
            == count
    });

    for (number, row) in records(cluster, "ticks", count).iter().enumerate() {
        let value: Value = serde_json::from_str(row["VALUE"].as_str().unwrap()).unwrap();
        assert_eq!(value["payload"]["sequence"], number, "{value}");
    }
}

/// Sends JSON to a service, and returns its answer.
pub fn ask(url: &Option<String>, line: &str, body: &str) -> Value {
    ask_as("application/json", url, line, body)
}

fn ask_as(media_type: &str, url: &Option<String>, line: &str, body: &str) -> Value {
    let address = url.as_ref().map(|url| url.trim_start_matches("http://").to_owned());
    let (mut status, mut reply) = (0, String::new());
    // A service refuses requests until it has read its topics and joined its group.
    wait_until(line, || {
        (status, reply) = exchange(&address, line, &format!("Content-Type: {media_type}\r\n"), body);
        status < 500 && status != 409
    });

    assert!(status < 300, "{line}: {reply}");
    serde_json::from_str(&reply).unwrap()
}

/// Reads the first `count` records of a topic. Only a test that fails waits for the idle time.
pub fn records(cluster: &Cluster, topic: &str, count: usize) -> Vec<Value> {
    let mut sql = trial_in(Path::new(env!("CARGO_TARGET_TMPDIR")));
    sql.args(["sql", "--json", "--idle", "60s", "--bootstrap", &cluster.bootstrap, "-e"]);
    let output = sql.arg(format!("PRINT '{topic}' FROM BEGINNING LIMIT {count};")).output().unwrap();

    let rows = Vec::from_iter(text(&output.stdout).lines().map(|row| serde_json::from_str(row).unwrap()));
    assert_eq!(rows.len(), count, "{topic}: {}", text(&output.stderr));
    rows
}

/// Returns the values of one partition, which are numbers with or without quotes.
pub fn numbers_in(rows: &[Value], partition: usize) -> Vec<usize> {
    let own = rows.iter().filter(|row| row["PARTITION"] == partition);
    own.map(|row| row["VALUE"].as_str().unwrap().trim_matches('"').parse().unwrap()).collect()
}

/// Ends a session, whose checks must pass.
pub fn stop(cluster: &mut Cluster) {
    exchange(&cluster.control, "POST /stop", "", "");
    assert!(cluster.has_passed());
}
