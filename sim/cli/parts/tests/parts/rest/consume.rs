//! Consumer instances.

use serde_json::{Value, json};
use trial_node::Span;

use super::{Client, V2, column, media_type};

fn subscribed(client: &mut Client, name: &str, settings: Value) -> String {
    let instance = client.instance(name, settings);
    client.ok(&format!("POST {instance}/subscription"), json!({ "topics": ["orders"] }));
    instance
}

fn first_partition() -> Value {
    json!({ "partitions": [{ "topic": "orders", "partition": 0 }] })
}

#[test]
fn a_commit_stores_the_next_offset_and_the_next_instance_starts_there() {
    let mut client = Client::new("[rest]");
    client.write(0..4);
    let manual = json!({ "format": "json", "auto.commit.enable": "false" });
    let first = subscribed(&mut client, "a", manual.clone());
    assert_eq!(client.values(&first), json!([0, 1, 2, 3]));

    let commit = json!({ "offsets": [{ "topic": "orders", "partition": 0, "offset": 1, "metadata": "m" }] });
    client.ok(&format!("POST {first}/offsets"), commit);
    let stored = json!([{ "topic": "orders", "partition": 0, "offset": 2, "metadata": "m" }]);
    assert_eq!(client.ok(&format!("GET {first}/offsets"), first_partition())["offsets"], stored);
    client.ok(&format!("DELETE {first}"), Value::Null);

    let second = subscribed(&mut client, "a", manual);
    assert_eq!(client.values(&second), json!([2, 3]));
    client.ok(&format!("POST {second}/offsets"), Value::Null);
    assert_eq!(client.ok(&format!("GET {second}/offsets"), first_partition())["offsets"][0]["offset"], 4);
}

#[test]
fn an_instance_commits_by_itself_when_it_is_deleted_or_expires() {
    let mut client = Client::new("[rest]\ninstance_timeout = '3s'");
    let assigned = |client: &mut Client| {
        let instance = client.instance("a", json!({ "format": "json" }));
        client.ok(&format!("POST {instance}/assignments"), first_partition());
        instance
    };

    client.write(0..2);
    let instance = assigned(&mut client);
    assert_eq!(client.values(&instance), json!([0, 1]));
    client.ok(&format!("DELETE {instance}"), Value::Null);

    client.write(2..4);
    let instance = subscribed(&mut client, "a", json!({ "format": "json" }));
    assert_eq!(client.values(&instance), json!([2, 3]));
    client.http.wait(Span::from_secs(4));
    assert_eq!(client.error(&format!("GET {instance}/subscription"), Value::Null), 40403);

    client.write(4..5);
    let instance = assigned(&mut client);
    assert_eq!(client.values(&instance), json!([4]));
}

#[test]
fn reads_obey_their_limits_and_seeks() {
    let mut client = Client::new("[rest]");
    client.write(0..5);
    let instance = subscribed(&mut client, "a", json!({ "format": "JSON" }));
    let read = |client: &mut Client, query: &str| {
        let began = client.http.run.now();
        let values = column(&client.read(&format!("{instance}/records?{query}"), "json").1, "value");
        (values, client.http.run.now().since(began).as_millis() / 100)
    };
    assert_eq!(read(&mut client, "max_bytes=3").0, json!([0, 1]));
    assert_eq!(read(&mut client, "timeout=300"), (json!([2, 3, 4]), 3));
    assert_eq!(read(&mut client, "timeout=9000"), (json!([]), 10));

    let at = |field: &str, value: Value| json!([{ "topic": "orders", "partition": 0, field: value }]);
    for (path, body, values) in [
        ("positions", json!({ "offsets": at("offset", json!(3)) }), json!([3, 4])),
        (
            "positions",
            json!({ "timestamps": at("timestamp", json!("2001-01-01T00:00:00Z")) }),
            json!([0, 1, 2, 3, 4]),
        ),
        ("positions/end", first_partition(), json!([])),
        ("positions/beginning", first_partition(), json!([0, 1, 2, 3, 4])),
    ] {
        client.ok(&format!("POST {instance}/positions"), json!({ "offsets": at("offset", json!(1)) }));
        assert_eq!(read(&mut client, "max_bytes=2").0, json!([1]));
        client.ok(&format!("POST {instance}/{path}"), body);
        assert_eq!(client.values(&instance), values, "{path}");
    }
}

#[test]
fn a_pattern_matches_whole_names_and_later_topics() {
    let mut client = Client::new("[rest]");
    let instance = client.instance("a", json!({ "format": "json" }));
    client.ok(&format!("POST {instance}/subscription"), json!({ "topic_pattern": "order|late.*" }));
    client.write(0..1);
    assert_eq!(client.values(&instance), json!([]));

    client.send("POST /topics/later", &media_type("json"), r#"{"records": [{"value": 7}]}"#);
    client.http.wait(Span::from_secs(5));
    assert_eq!(client.values(&instance), json!([7]));
    assert_eq!(client.get(&format!("{instance}/subscription")), json!({ "topics": ["later"] }));

    client.ok(&format!("DELETE {instance}/subscription"), Value::Null);
    assert_eq!(client.get(&format!("{instance}/assignments")), json!({ "partitions": [] }));
}

#[test]
fn an_unreadable_record_holds_up_the_instance_but_loses_none_before_it() {
    let mut client = Client::new("[rest]");
    client.write(0..1);
    client.send(
        "POST /topics/orders/partitions/0",
        &media_type("binary"),
        r#"{"records": [{"value": "ew=="}]}"#,
    );
    client.write(2..3);

    let instance = subscribed(&mut client, "a", json!({ "format": "json" }));
    assert_eq!(client.values(&instance), json!([0]));
    assert_eq!(client.read(&format!("{instance}/records"), "json").1["error_code"], 40801);
    let past = json!({ "offsets": [{ "topic": "orders", "partition": 0, "offset": 2 }] });
    client.ok(&format!("POST {instance}/positions"), past);
    assert_eq!(client.values(&instance), json!([2]));
}

#[test]
fn mistakes_get_their_codes() {
    let mut client = Client::new("[rest]");
    let instance = subscribed(&mut client, "a", json!({ "format": "json" }));
    let unknown = json!({ "offsets": [{ "topic": "orders", "partition": 9, "offset": 0 }] });

    for (line, body, code) in [
        ("POST /consumers/g", json!({ "name": "a" }), 40902),
        ("POST /consumers/g", json!({ "auto.offset.reset": "smallest" }), 42204),
        ("POST /consumers/g", json!({ "enable.auto.commit": false }), 422),
        ("GET /consumers/other/instances/a/records", Value::Null, 40403),
        ("GET */records", Value::Null, 40601),
        ("POST */assignments", first_partition(), 40903),
        ("POST */subscription", json!({ "topic_pattern": "a" }), 40903),
        ("POST */subscription", json!({ "topic_pattern": "a)(b" }), 42206),
        ("POST */positions", unknown.clone(), 40903),
        ("POST */offsets", unknown, 40402),
        ("PUT */offsets", Value::Null, 405),
    ] {
        assert_eq!(client.error(&line.replace('*', &instance), body), code, "{line}");
    }
    assert_eq!(client.send("POST /consumers/g", "text/plain", "{}").0, 415);
    assert_eq!(client.send("GET /topics", "text/html", "").0, 406);
}

#[test]
fn instances_have_a_limit() {
    let mut client = Client::new("[rest]");
    for _ in 0..5 {
        for _ in 0..100 {
            client.http.send_on(client.conn, super::request("POST /consumers/g", V2, ""));
        }
        assert!(client.http.responses(100).iter().all(|response| response.status.is_success()));
    }
    assert_eq!(client.error("POST /consumers/g", Value::Null), 429);
    assert_eq!(client.get("/topics"), json!(["orders"]));
}

#[test]
fn waiting_requests_have_a_limit() {
    let mut client = Client::new("[rest]");
    let instance = client.instance("a", json!({}));
    client.ok(&format!("POST {instance}/assignments"), first_partition());

    for _ in 0..1_003 {
        let conn = client.http.connect(0);
        client.http.send_on(conn, super::request(&format!("GET {instance}/records"), V2, ""));
    }
    let statuses =
        Vec::from_iter(client.http.responses(1_003).iter().map(|response| response.status.as_u16()));
    assert_eq!((&statuses[..3], &statuses[3..]), (&[429; 3][..], &[200; 1_000][..]));
    assert_eq!(client.get("/topics"), json!(["orders"]));
}
