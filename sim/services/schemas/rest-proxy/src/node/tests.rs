//! A proxy whose broker, clients or own process fail.

use serde_json::{Value, json};
use trial_unit_test_rig::{BROKER, Rig, json_of};
use trial_wire::http::{HeaderValue, header};

use super::*;

const PROXY: &str = "proxy";
const READ: &str = "GET /consumers/billing/instances/one/records?timeout=3000";

fn proxy(broker_configs: &[(&str, &str)]) -> Rig {
    let mut rig = Rig::with(broker_configs);
    rig.create_topic("orders", 1, &[]);
    let config = ProxyConfig {
        host: PROXY.to_owned(),
        bootstrap: rig.bootstrap(),
        registry: Vec::new(),
        behavior: Behavior::default(),
        login: SortedMap::new(),
        producer: SortedMap::new(),
        consumer: SortedMap::new(),
        instance_timeout: Span::from_secs(300),
    };
    rig.start::<Proxy>(PROXY, &[crate::PORT], config);
    rig
}

/// Builds a request of version 2 for JSON records.
fn request(line: &str, body: Value) -> HttpRequest {
    let mut request = trial_unit_test_rig::request(line, body);
    request
        .headers
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/vnd.kafka.json.v2+json"));
    request
        .headers
        .insert(header::ACCEPT, HeaderValue::from_static("application/vnd.kafka.json.v2+json, */*"));
    request
}

fn ask(rig: &mut Rig, line: &str, body: Value) -> Value {
    json_of(&rig.http(PROXY, request(line, body))).1
}

fn write(topic: &str, value: u32) -> HttpRequest {
    request(&format!("POST /topics/{topic}"), json!({ "records": [{ "value": value }] }))
}

/// Creates an instance that is assigned `orders`, and returns the values of its first read.
fn consume(rig: &mut Rig) -> Vec<Value> {
    let options = json!({ "name": "one", "format": "json", "auto.offset.reset": "earliest" });
    ask(rig, "POST /consumers/billing", options);
    let partitions = json!({ "partitions": [{ "topic": "orders", "partition": 0 }] });
    ask(rig, "POST /consumers/billing/instances/one/assignments", partitions);
    ask(rig, READ, Value::Null).as_array().unwrap().iter().map(|record| record["value"].clone()).collect()
}

#[test]
fn a_write_waits_for_the_broker_and_holds_up_no_other_connection() {
    let mut rig = proxy(&[]);
    rig.pause(BROKER);
    let conn = rig.connect(PROXY);
    rig.send(conn, write("orders", 7));
    rig.advance(Span::from_secs(2));
    assert_eq!(ask(&mut rig, "GET /", Value::Null), json!({}));
    assert!(rig.is_silent(conn));

    rig.resume(BROKER);
    assert_eq!(json_of(&rig.receive(conn).unwrap()).1["offsets"][0]["offset"], 0);
    assert_eq!(rig.values("orders"), ["7"]);
}

#[test]
fn a_lost_cluster_is_a_retriable_error() {
    let mut rig = proxy(&[]);
    rig.crash(BROKER);
    let message = "Kafka error: no answer within default.api.timeout.ms";
    assert_eq!(ask(&mut rig, "GET /topics", Value::Null), json!({ "error_code": 50003, "message": message }));

    rig.restart(BROKER);
    assert_eq!(ask(&mut rig, "GET /topics", Value::Null), json!(["orders"]));
}

#[test]
fn a_hang_up_drops_only_the_requests_that_have_not_begun() {
    let mut rig = proxy(&[]);
    rig.pause(BROKER);
    let conn = rig.connect(PROXY);
    rig.send(conn, write("orders", 1));
    rig.send(conn, write("orders", 2));
    rig.advance(Span::from_millis(100));
    rig.hang_up(conn);
    rig.advance(Span::from_millis(100));

    rig.resume(BROKER);
    rig.until("the requests to end", |rig| rig.node::<Proxy>(PROXY).exchanges.is_empty());
    assert_eq!(rig.values("orders"), ["1"]);
}

#[test]
fn a_write_looks_for_a_missing_topic_for_a_moment() {
    let mut rig = proxy(&[("auto.create.topics.enable", "false")]);
    assert_eq!(json_of(&rig.http(PROXY, write("late", 1))).1["error_code"], 40401);

    let conn = rig.connect(PROXY);
    rig.send(conn, write("late", 2));
    rig.advance(Span::from_millis(300));
    rig.create_topic("late", 1, &[]);
    assert_eq!(rig.receive(conn).unwrap().status, 200);
    assert_eq!(rig.values("late"), ["2"]);
}

#[test]
fn a_crash_loses_an_instance_with_its_position_and_a_clean_stop_commits() {
    let mut rig = proxy(&[]);
    rig.produce("orders", &["1", "2", "3"]);
    rig.commit("billing", "orders", 1);
    assert_eq!(consume(&mut rig), [2, 3]);

    rig.restart(PROXY);
    assert_eq!(ask(&mut rig, READ, Value::Null)["error_code"], 40403);
    assert_eq!(consume(&mut rig), [2, 3]);

    rig.stop(PROXY);
    assert_eq!(rig.committed("billing", "orders"), Some(3));
}

#[test]
fn a_stopping_proxy_waits_for_its_requests_but_not_forever() {
    let mut rig = proxy(&[]);
    rig.pause(BROKER);
    let conn = rig.connect(PROXY);
    rig.send(conn, write("orders", 1));
    rig.advance(Span::from_millis(100));

    let start = rig.now().mono;
    rig.stop(PROXY);
    assert_eq!(rig.now().mono.since(start).as_millis() / 1_000, 5);
    assert_eq!(rig.receive(conn), None);
}

#[test]
fn a_subscriptions_pattern_has_javas_answers() {
    const INSTANCE: &str = "/consumers/billing/instances/one";
    let mut rig = proxy(&[]);
    ask(&mut rig, "POST /consumers/billing", json!({ "name": "one", "format": "json" }));

    for case in trial_java::answers::patterns_in_configs() {
        if rig.partition_count(case.topic) == 0 {
            rig.create_topic(case.topic, 1, &[]);
        }
        let answer =
            ask(&mut rig, &format!("POST {INSTANCE}/subscription"), json!({ "topic_pattern": case.pattern }));
        let is_valid = answer["error_code"] != 42206;

        // Only a read looks for the topics.
        ask(&mut rig, &format!("GET {INSTANCE}/records?timeout=1"), Value::Null);
        let subscription = ask(&mut rig, &format!("GET {INSTANCE}/subscription"), Value::Null);
        let is_subscribed = subscription["topics"].as_array().unwrap().contains(&json!(case.topic));
        assert_eq!(is_valid.then_some(is_subscribed), case.matches, "{case:?}");
    }
}

#[test]
fn a_json_record_keeps_the_order_of_its_members() {
    let mut rig = proxy(&[]);
    let value = r#"{ "b": 0, "a": [1.50], "b": 2 }"#;
    let entry = format!(r#"{{"id": 1, "value": {{"type": "JSON", "data": {value}}}}}"#);
    let v3 = format!("POST /v3/clusters/{BROKER}/topics/orders/records");

    for (request, body) in [
        (write("orders", 0), format!(r#"{{"records": [{{"value": {value}}}]}}"#)),
        (
            trial_unit_test_rig::request(&format!("{v3}:batch"), json!({})),
            format!(r#"{{"entries": [{entry}]}}"#),
        ),
        (trial_unit_test_rig::request(&v3, json!({})), entry),
    ] {
        rig.http(PROXY, HttpRequest { body: body.into(), ..request });
    }
    assert_eq!(rig.values("orders"), [r#"{"b":2,"a":[1.5]}"#; 3]);
}
