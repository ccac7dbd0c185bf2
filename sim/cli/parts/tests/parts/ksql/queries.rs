//! `/query`, `/query-stream` and `/close-query`.

use super::*;

fn insert(id: u32, shop: &str) -> String {
    format!("INSERT INTO orders VALUES ({id}, '{shop}');")
}

#[test]
fn a_persistent_query_starts_at_its_statement_unless_told_otherwise() {
    let mut port = Port::open("");
    let all = format!("SET 'auto.offset.reset'='earliest'; {}", TOTALS.replace("totals", "everything"));
    port.execute(&[ORDERS, &insert(1, "a"), TOTALS, &all, &insert(2, "a"), &insert(3, "b")].concat());

    assert_eq!(port.rows("SELECT * FROM totals;"), json!([["a", 1], ["b", 1]]));
    assert_eq!(port.rows("SELECT n FROM everything WHERE shop = 'a';"), json!([[2]]));
}

#[test]
fn a_push_query_gets_new_rows_until_it_is_closed() {
    let mut port = Port::open("");
    port.execute(&[ORDERS, &insert(1, "old")].concat());
    let conn =
        port.http.send(0, post("/query-stream", json!({ "sql": "SELECT * FROM orders EMIT CHANGES;" })));
    let header: Json = serde_json::from_slice(&port.http.receive(conn).body).unwrap();
    assert_eq!(header["columnTypes"], json!(["INTEGER", "STRING"]));

    port.execute(&insert(2, "new"));
    port.http.send_on(conn, HttpRequest::new(Method::GET, "/more", ""));
    let rows = port.http.receive(conn);
    assert_eq!(port.execute("SHOW QUERIES;")[0]["queries"][0]["queryType"], "PUSH");

    let close = post("/close-query", json!({ "queryId": header["queryId"] }));
    assert_eq!([port.exchange(close.clone()).0, port.exchange(close).0], [200, 400]);
    assert_eq!(port.read_to_end(conn, rows).1, "[2,\"new\"]\n");
}

#[test]
fn the_older_endpoint_has_tombstones_a_final_message_and_print() {
    let mut port = Port::open("");
    port.execute(&[ORDERS, &insert(1, "a"), &insert(1, "a")].concat());

    let sql = "SELECT COUNT(*) AS n, id FROM orders GROUP BY id HAVING COUNT(*) < 2 EMIT CHANGES LIMIT 2;";
    let properties = json!({ "ksql.streams.auto.offset.reset": "earliest" });
    let items = port.json(post("/query", json!({ "ksql": sql, "streamsProperties": properties })));
    assert_eq!(items[0]["header"]["schema"], "`N` BIGINT, `ID` INTEGER");
    let rest = [
        json!({ "row": { "columns": [1, 1] } }),
        json!({ "row": { "columns": [null, 1], "tombstone": true } }),
        json!({ "finalMessage": "Limit Reached" }),
    ];
    assert_eq!(items.as_array().unwrap()[1..], rest);

    let (_, line) = port.exchange(post("/query", json!({ "ksql": "PRINT orders FROM BEGINNING LIMIT 1;" })));
    assert!(line.starts_with("rowtime: 1970/") && line.contains(r#"key: 1, value: {"SHOP":"a"}"#), "{line}");
}

#[test]
fn a_large_result_waits_for_its_client() {
    let mut port = Port::open("");
    port.execute(ORDERS);
    let rows = (0..1_000).map(|id| json!({ "id": id, "shop": "x".repeat(1_000) }).to_string());
    port.exchange(post(
        "/inserts-stream",
        json!({ "target": "orders" }).to_string() + &String::from_iter(rows),
    ));

    let conn = port.http.send(0, post("/query-stream", json!({ "sql": "SELECT * FROM orders;" })));
    port.http.receive(conn);
    port.wait_until(50);
    port.http.send_on(conn, HttpRequest::new(Method::GET, "/more", ""));
    let part = port.http.receive(conn);
    assert!(part.body.len() < 300_000);
    assert_eq!(port.read_to_end(conn, part).1.lines().count(), 1_000);
}

#[test]
fn push_queries_are_limited_and_a_client_that_leaves_frees_its_place() {
    let mut port = Port::open("");
    port.execute(ORDERS);
    let push = post("/query-stream", json!({ "sql": "SELECT * FROM orders EMIT CHANGES LIMIT 1;" }));
    let conns = [(); 100].map(|()| port.http.send(0, push.clone()));
    assert_eq!(conns.map(|conn| port.http.receive(conn).status.as_u16()), [200; 100]);
    assert_eq!(port.json(push.clone())["error_code"], 40003);

    port.http.run.close(conns[0]);
    assert_eq!(port.rows("SELECT * FROM orders;"), json!([]));
    let conn = port.http.send(0, push);
    assert_eq!(port.http.receive(conn).status, 200);
}
