//! The server beside one broker. The tests of `trial-runner` have it in scenarios, with faults and its watcher.

use serde_json::{Value as Json, json};
use trial_node::{ConnId, Span};
use trial_sql_executor::{Access, COMMAND_TOPIC};
use trial_unit_test_rig::{BROKER, Rig, json_of, request};
use trial_wire::http::{HttpRequest, header};

use crate::PORT;
use crate::api::{DELIMITED, JSON, KSQL_V1, negotiate};
use crate::node::{Server, ServerConfig};

const HOST: &str = "ksql";
const NOTES: &str = "CREATE STREAM notes (k STRING KEY, n INT) WITH (KAFKA_TOPIC='notes', VALUE_FORMAT='JSON', PARTITIONS=1);";
const SUMS: &str = "CREATE TABLE sums AS SELECT k, SUM(n) AS n FROM notes GROUP BY k;";

fn start(rig: &mut Rig, host: &str, command_replicas: u16) {
    let config = ServerConfig {
        host: host.to_owned(),
        access: Access { bootstrap: rig.bootstrap(), registry: Vec::new(), login: Default::default() },
        behavior: Default::default(),
        command_replicas,
        session_timeout: Span::from_secs(6),
        service_id: crate::SERVICE_ID.to_owned(),
        defaults: Default::default(),
    };
    rig.start::<Server>(host, &[PORT], config);
}

/// Starts a server that has the stream `notes`, and has then executed `sql`.
fn server_after(sql: &str) -> Rig {
    let mut rig = Rig::new();
    start(&mut rig, HOST, 1);
    execute(&mut rig, &[NOTES, sql].concat());
    rig
}

#[track_caller]
fn execute(rig: &mut Rig, sql: &str) -> Json {
    let (status, entities) = rig.json(HOST, "POST /ksql", json!({ "ksql": sql }));
    assert_eq!(status, 200, "{entities}");
    entities
}

fn streams(rig: &mut Rig) -> Json {
    let shown = execute(rig, "SHOW STREAMS;");
    shown[0]["streams"].as_array().unwrap().iter().map(|stream| stream["name"].clone()).collect()
}

fn send(rig: &mut Rig, host: &str, line: &str, sql: &str) -> ConnId {
    let conn = rig.connect(host);
    rig.send(conn, request(line, json!({ "sql": sql })));
    conn
}

/// Returns the lines that are left of a query's response, without its header.
fn rest_of(rig: &mut Rig, conn: ConnId) -> Json {
    let mut lines = Vec::<Json>::new();
    loop {
        let response = rig.receive(conn).unwrap();
        lines.extend(
            serde_json::Deserializer::from_slice(&response.body).into_iter::<Json>().map(Result::unwrap),
        );
        if !response.headers.contains_key("trial-more") {
            return lines.into_iter().filter(|line| line["queryId"].is_null()).collect();
        }
        rig.send(conn, request("GET /more", Json::Null));
    }
}

fn rows(rig: &mut Rig, sql: &str) -> Json {
    let conn = send(rig, HOST, "POST /query-stream", sql);
    rest_of(rig, conn)
}

/// Opens a push query, takes its header, and asks for rows.
fn push(rig: &mut Rig, sql: &str) -> ConnId {
    let conn = send(rig, HOST, "POST /query-stream", sql);
    assert_eq!(rig.receive(conn).unwrap().status, 200);
    rig.send(conn, request("GET /more", Json::Null));
    conn
}

#[test]
fn each_route_has_its_status() {
    let mut rig = server_after("");
    for (line, status) in [
        ("GET /", 200),
        ("GET /info/?x=1", 200),
        ("GET /v1/metadata/id", 200),
        ("GET /clusterStatus", 200),
        ("GET /healthcheck", 200),
        ("GET /is_valid_property/auto.offset.reset", 200),
        ("GET /is_valid_property/sasl%2Ejaas.config", 400),
        ("GET /status/stream/%60NOTES%60/create", 200),
        ("GET /status/stream/OTHER/create", 404),
        ("GET /more", 404),
        ("GET /ksql/terminate", 404),
        ("GET /ksql", 405),
        ("POST /ksql", 400),
    ] {
        assert_eq!(rig.json(HOST, line, Json::Null).0, status, "{line}");
    }
}

#[test]
fn the_media_type_with_the_best_quality_wins() {
    let chosen = |accept: &str| {
        let mut request: HttpRequest = request("POST /query-stream", Json::Null);
        request.headers.insert(header::ACCEPT, accept.parse().unwrap());
        negotiate(&request, &[DELIMITED, JSON]).ok()
    };
    let accepts = ["", "text/html, */*;q=0.1", "*/*;q=0.5, Application/JSON", KSQL_V1];
    assert_eq!(accepts.map(chosen), [Some(DELIMITED), Some(DELIMITED), Some(JSON), None]);
}

#[test]
fn without_its_command_topic_it_is_not_ready_and_knows_why() {
    let mut rig = Rig::new();
    start(&mut rig, HOST, 3);
    assert_eq!(rig.json(HOST, "GET /info", Json::Null).1["error_code"], 50302);
    let holdup = rig.node::<Server>(HOST).engine.commands.holdup.clone().unwrap();
    assert!(holdup.ends_with("(INVALID_REPLICATION_FACTOR)"), "{holdup}");

    rig.create_topic(COMMAND_TOPIC, 1, &[]);
    assert_eq!(rig.json(HOST, "GET /info", Json::Null).1["KsqlServerInfo"]["kafkaClusterId"], BROKER);
}

#[test]
fn the_first_answer_after_a_restart_has_all_definitions_and_rows() {
    let mut rig = server_after(&format!("{SUMS} INSERT INTO notes VALUES ('a', 1);"));
    assert_eq!(rows(&mut rig, "SELECT * FROM sums;"), json!([["a", 1]]));

    rig.stop(HOST);
    rig.produce_record("notes", 0, Some(b"a"), Some(br#"{"n": 2}"#));
    rig.restart(HOST);
    assert_eq!(streams(&mut rig), json!(["NOTES"]));
    assert_eq!(rows(&mut rig, "SELECT * FROM sums;"), json!([["a", 3]]));
}

#[test]
fn a_command_of_a_later_format_stops_changes_but_not_reads() {
    let mut rig = server_after("");
    rig.produce(COMMAND_TOPIC, &["no command", r#"{"trialCommand": 2, "sequence": 1}"#]);
    rig.restart(HOST);

    assert_eq!(rig.json(HOST, "GET /info", Json::Null).1["KsqlServerInfo"]["serverStatus"], "DEGRADED");
    assert_eq!(rig.json(HOST, "POST /ksql", json!({ "ksql": SUMS })).1["error_code"], 50000);
    assert_eq!(rig.values(COMMAND_TOPIC).len(), 3);
    assert_eq!(streams(&mut rig), json!(["NOTES"]));
}

#[test]
fn a_command_that_loses_its_place_is_written_again() {
    let mut rig = server_after("");
    start(&mut rig, "rival", 1);
    rig.json("rival", "GET /info", Json::Null);

    let conns = [HOST, "rival"].map(|host| send(&mut rig, host, "POST /ksql", &NOTES.replace("notes", host)));
    assert_eq!(conns.map(|conn| json_of(&rig.receive(conn).unwrap()).0), [200; 2]);

    let sequence = |value: &String| serde_json::from_str::<Json>(value).unwrap()["sequence"].take();
    assert_eq!(Vec::from_iter(rig.values(COMMAND_TOPIC).iter().map(sequence)), [0, 1, 1, 2]);
    assert_eq!(streams(&mut rig), json!(["KSQL", "NOTES", "RIVAL"]));
}

#[test]
fn statements_go_on_after_their_client_has_left() {
    let mut rig = server_after("");
    rig.pause(BROKER);
    let conn = send(&mut rig, HOST, "POST /ksql", &NOTES.replace("notes", "more"));
    rig.advance(Span::from_millis(20));
    rig.hang_up(conn);
    rig.advance(Span::from_millis(20));

    rig.resume(BROKER);
    rig.advance(Span::from_secs(1));
    assert_eq!(streams(&mut rig), json!(["MORE", "NOTES"]));
}

#[test]
fn a_replaced_query_goes_on_where_the_old_one_stopped() {
    let mut rig = server_after(
        "CREATE STREAM big AS SELECT * FROM notes WHERE n > 5; INSERT INTO notes VALUES ('a', 6);",
    );
    assert_eq!(rows(&mut rig, "SELECT n FROM big;"), json!([[6]]));

    execute(
        &mut rig,
        "CREATE OR REPLACE STREAM big AS SELECT * FROM notes WHERE n > 1; INSERT INTO notes VALUES ('a', 2);",
    );
    assert_eq!(rows(&mut rig, "SELECT n FROM big;"), json!([[6], [2]]));
}

#[test]
fn a_failed_query_tells_its_readers_why_and_starts_again() {
    let mut rig = server_after(&format!("SET 'ksql.fail.on.deserialization.error' = 'true'; {SUMS}"));
    rig.produce("notes", &["oops"]);
    let error = rows(&mut rig, "SELECT * FROM sums;")[0]["message"].to_string();
    assert!(error.contains("query CTAS_SUMS_0 has failed") && error.contains("oops"), "{error}");
    assert_eq!(execute(&mut rig, "SHOW QUERIES;")[0]["queries"][0]["state"], "ERROR");

    let failed_at = rig.now().mono;
    rig.until("the restart", |rig| rig.node::<Server>(HOST).engine.failure("CTAS_SUMS_0").is_none());
    assert_eq!((rig.now().mono.since(failed_at).as_millis() + 500) / 1_000, 15);
}

#[test]
fn deleting_a_topic_ends_its_push_queries() {
    let mut rig = server_after("INSERT INTO notes VALUES ('a', 1);");
    let conn = push(&mut rig, "SELECT n FROM notes EMIT CHANGES;");
    execute(&mut rig, "DROP STREAM notes DELETE TOPIC;");
    assert_eq!(rest_of(&mut rig, conn), json!([]));

    rig.advance(Span::from_secs(1));
    assert_eq!(rig.partition_count("notes"), 0, "one of its clients has created the topic again");
}

#[test]
fn an_open_transaction_fails_a_pull_query_and_delays_a_push_query() {
    let mut rig = server_after(
        "SET 'processing.guarantee' = 'exactly_once_v2'; SET 'transaction.timeout.ms' = '60000';
        SET 'commit.interval.ms' = '20000'; CREATE STREAM copy AS SELECT * FROM notes;",
    );
    assert_eq!(rows(&mut rig, "SELECT n FROM copy;"), json!([]));
    let conn = push(&mut rig, "SELECT n FROM copy EMIT CHANGES LIMIT 1;");
    execute(&mut rig, "INSERT INTO notes VALUES ('a', 1);");

    let error = rows(&mut rig, "SELECT n FROM copy;")[0]["message"].to_string();
    assert!(error.contains("an open transaction holds back records of COPY-0"), "{error}");
    assert_eq!(rest_of(&mut rig, conn), json!([[1]]));
}
