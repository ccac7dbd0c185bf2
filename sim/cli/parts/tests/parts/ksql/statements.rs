//! `/ksql` and `/inserts-stream`.

use super::*;
use trial_reports::Verdict;

#[test]
fn definitions_get_a_status_and_can_be_listed_described_and_dropped() {
    let mut port = Port::open("");
    let created = port.execute(&format!("{ORDERS} SET 'commit.interval.ms'='50'; {TOTALS}"));
    assert_eq!(created[0]["commandId"], "stream/`ORDERS`/create");
    assert_eq!(created[1]["commandSequenceNumber"], 1);
    assert_eq!(created[1]["commandStatus"]["queryId"], "CTAS_TOTALS_0");

    let shown = port.execute("DESCRIBE orders; EXPLAIN CTAS_TOTALS_0;");
    let orders = &shown[0]["sourceDescription"];
    let key = json!({ "name": "ID", "type": "KEY", "schema": { "type": "INTEGER", "fields": null, "memberSchema": null } });
    assert_eq!((&orders["fields"][0], &orders["partitions"]), (&key, &json!(2)));
    assert_eq!(orders["readQueries"][0]["id"], "CTAS_TOTALS_0");
    assert_eq!(shown[1]["queryDescription"]["overriddenProperties"], json!({ "commit.interval.ms": "50" }));

    assert_eq!(port.rows("SELECT * FROM totals;"), json!([]));
    port.execute("DROP TABLE totals DELETE TOPIC;");
    assert_eq!(port.get("/status/table/%60TOTALS%60/create")["status"], "TERMINATED");
    port.wait_until(20);
    let topics = port.execute("SHOW ALL TOPICS;")[0]["topics"].to_string();
    assert!(topics.contains("orders") && !topics.contains("TOTALS"), "{topics}");
    assert_eq!(port.finish().verdict, Verdict::Pass);
}

#[test]
fn mistakes_get_their_codes_and_change_nothing() {
    let mut port = Port::open("");
    let stream_on = |topic| {
        format!("CREATE STREAM s (n STRING) WITH (KAFKA_TOPIC='{topic}', PARTITIONS=1, VALUE_FORMAT=")
    };
    let cases = [
        (json!({ "ksql": format!("{ORDERS} SHOW STREEMS;") }), 40001, "line 1:6"),
        (json!({ "ksql": format!("{ORDERS} SELECT * FROM orders;") }), 40002, "/query-stream"),
        (json!({ "ksql": "run script 'Cargo.toml';" }), 40001, "reads no files"),
        (json!({ "ksql": stream_on("t") + "'AVRO');" }), 40001, "need a schema registry"),
        (json!({ "ksql": stream_on("t") + "'JSON', REPLICAS=4);" }), 40001, "INVALID_REPLICATION_FACTOR"),
        (json!({ "ksql": stream_on("_schemas") + "'JSON');" }), 40001, "is internal"),
        (
            json!({ "ksql": ORDERS, "streamsProperties": { "sasl.jaas.config": "x" } }),
            40000,
            "belongs to the server",
        ),
        (json!({ "ksql": ORDERS, "streamsProperties": { "auto.ofset.reset": "x" } }), 40000, "did you mean"),
        (
            json!({ "ksql": ORDERS, "streamsProperties": { "ksql.schema.registry.url": "http://me:pw@registry" } }),
            40000,
            "remove the login",
        ),
        (json!({ "ksql": ORDERS, "commandSequenceNumber": 0 }), 50301, "has not arrived"),
        (json!({ "ksql": "SHOW TYPES;".repeat(10_001) }), 40000, "at most 10000"),
        (
            json!({ "ksql": "SHOW ${x};", "sessionVariables": { "x": "TYPES; DROP STREAM s" } }),
            40001,
            "begins another",
        ),
        (json!({ "sqll": "" }), 40000, "`ksql`"),
        (json!("text"), 40000, "a JSON object"),
    ];
    for (body, code, words) in cases {
        let (status, error) = port.exchange(post("/ksql", body));
        assert!(
            status == code / 100 && error.contains(&code.to_string()) && error.contains(words),
            "{error}"
        );
    }

    assert_eq!(port.get("/status"), json!({ "commandStatuses": {} }));
    assert_eq!(port.names("topics"), [""; 0]);
    assert_eq!(port.get("/healthcheck")["isHealthy"], true);
}

#[test]
fn variables_and_properties_last_for_one_request() {
    let mut port = Port::open("");
    let body = json!({
        "ksql": "CREATE STREAM ${name} (n INT) WITH (KAFKA_TOPIC='t', PARTITIONS=1);",
        "sessionVariables": { "name": "numbers" },
        "streamsProperties": { "ksql.persistence.default.format.value": "DELIMITED" },
    });
    assert_eq!(port.exchange(post("/ksql", body)).0, 200);

    let shown = port.execute("SHOW STREAMS; SHOW VARIABLES; SHOW PROPERTIES;");
    assert_eq!(
        [&shown[0]["streams"][0]["name"], &shown[0]["streams"][0]["valueFormat"]],
        ["NUMBERS", "DELIMITED"]
    );
    assert_eq!([&shown[1]["variables"], &shown[2]["overwrittenProperties"]], [&json!([]); 2]);
}

#[test]
fn statements_that_come_at_once_take_turns() {
    let mut port = Port::open("");
    let conns = [(); 3].map(|()| port.http.send(0, post("/ksql", json!({ "ksql": ORDERS }))));
    assert_eq!(
        conns.map(|conn| port.http.receive(conn).status.as_u16()).iter().filter(|it| **it == 200).count(),
        1
    );
}

#[test]
fn streamed_rows_are_acknowledged_up_to_the_first_wrong_one() {
    let mut port = Port::open("");
    port.execute(
        "CREATE STREAM s (id INT KEY, seen TIMESTAMP, price DECIMAL(4, 2), tags ARRAY<STRUCT<name STRING>>) \
         WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);",
    );
    let piece = |body: &str| {
        let mut request = accepting("application/json", post("/inserts-stream", body));
        request.headers.insert("trial-piece", "more".parse().unwrap());
        request
    };

    let row = r#"{"Id": 1, "seen": "2026-01-02T03:04:05.006", "price": 1.5, "tags": [{"name": "ü"}]}"#;
    let conn = port.http.send(0, piece(&format!("{{\"target\": \"s\"}}\r\n\r\n{row}")));
    assert_eq!(text(&port.http.receive(conn)), r#"[{"seq":0,"status":"ok"}"#);
    port.http.send_on(conn, piece(r#"{"id": 2} {"id": 4294967297} {"id": 3}"#));
    let rest: Json = serde_json::from_str(&format!("[null{}", text(&port.http.receive(conn)))).unwrap();
    assert_eq!(rest[1], json!({ "seq": 1, "status": "ok" }));
    assert_eq!(
        (&rest[2]["seq"], &rest[2]["message"]),
        (&json!(2), &json!("`ID`: 4294967297 does not fit INTEGER"))
    );

    let rows = json!([[1, "2026-01-02T03:04:05.006", 1.5, [{ "NAME": "ü" }]], [2, null, null, null]]);
    assert_eq!(port.rows("SELECT * FROM s;"), rows);
    assert_eq!(port.json(post("/inserts-stream", json!({ "target": "t" })))["error_code"], 40001);
}

#[test]
fn its_table_is_checked_and_survives_an_edit() {
    trial_parts::install();
    let error = Scenario::to_serve("s.toml", &format!("{FILE}instances = 2")).unwrap_err();
    assert_eq!(error.to_string(), "s.toml:9: ksql: instances must be 1, not 2");

    let file = Scenario::to_serve("s.toml", FILE).unwrap().file();
    let edited = trial_scenarios::write::render(&file, &Default::default());
    assert_eq!(Scenario::to_serve("s.toml", &edited).unwrap().ports_of("ksql").len(), 1);
}
