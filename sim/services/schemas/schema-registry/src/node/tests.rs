use serde_json::{Value, json};
use trial_unit_test_rig::{BROKER, Rig, json_of, request};

use super::*;
use crate::PORT;

/// Starts instances, of which only `leader` is eligible.
fn start(hosts: &[&str]) -> Rig {
    let mut rig = Rig::new();
    for &host in hosts {
        let config = InstanceConfig {
            host: host.to_owned(),
            bootstrap: rig.bootstrap(),
            login: SortedMap::new(),
            behavior: Behavior::default(),
            release: Release::default(),
            cluster_id: BROKER.to_owned(),
            level: Level::Backward,
            is_eligible: host == "leader",
            replication_factor: Some(1),
            store_timeout: Span::from_millis(500),
            session_timeout: Span::from_secs(6),
        };
        rig.start::<Instance>(host, &[PORT], config);
        rig.until("an election", |rig| rig.node::<Instance>(host).election.has_elected);
    }
    rig
}

fn schema(primitive: &str) -> Value {
    json!({ "schema": format!("\"{primitive}\"") })
}

/// Registers a primitive type under its own name. Returns the id, or else the error code.
fn register(rig: &mut Rig, host: &str, primitive: &str) -> Value {
    let (status, body) = rig.json(host, &format!("POST /subjects/{primitive}/versions"), schema(primitive));
    body[if status == 200 { "id" } else { "error_code" }].clone()
}

fn key_types(rig: &mut Rig) -> Vec<Value> {
    let keys = rig.records(TOPIC, 0).into_iter().map(|record| record.key.unwrap());
    keys.map(|key| serde_json::from_slice::<Value>(&key).unwrap()["keytype"].clone()).collect()
}

#[test]
fn a_restarted_instance_answers_only_after_it_has_read_its_topic() {
    let mut rig = start(&["leader"]);
    assert_eq!(register(&mut rig, "leader", "int"), 1);
    rig.stop("leader");
    rig.restart("leader");

    assert_eq!(rig.json("leader", "GET /subjects", Value::Null), (200, json!(["int"])));
    assert_eq!(register(&mut rig, "leader", "long"), 2);
}

#[test]
fn a_read_does_not_overtake_a_write_on_its_connection() {
    let mut rig = start(&["leader"]);
    let conn = rig.connect("leader");
    rig.send(conn, request("POST /subjects/a/versions", schema("int")));
    rig.send(conn, request("GET /subjects", Value::Null));

    assert_eq!(json_of(&rig.receive(conn).unwrap()).1["id"], 1);
    assert_eq!(json_of(&rig.receive(conn).unwrap()).1, json!(["a"]));
}

#[test]
fn after_a_timeout_the_leader_catches_up_before_it_gives_out_an_id() {
    let mut rig = start(&["leader"]);
    assert_eq!(register(&mut rig, "leader", "int"), 1);
    rig.pause(BROKER);
    assert_eq!(register(&mut rig, "leader", "long"), 50002);
    rig.resume(BROKER);

    assert_eq!(register(&mut rig, "leader", "string"), 3);
    assert_eq!(key_types(&mut rig), ["NOOP", "NOOP", "SCHEMA", "SCHEMA", "NOOP", "SCHEMA"]);
}

#[test]
fn a_follower_needs_its_leader_only_for_new_schemas() {
    let mut rig = start(&["follower", "leader"]);
    assert_eq!(register(&mut rig, "follower", "int"), 1);
    rig.crash("leader");
    assert_eq!(register(&mut rig, "follower", "long"), 50003);

    rig.advance(Span::from_secs(10));
    assert_eq!(register(&mut rig, "follower", "long"), 50004);
    assert_eq!(register(&mut rig, "follower", "int"), 1);
}

#[test]
fn the_leader_skips_garbage_and_undoes_a_record_that_reuses_an_id() {
    let mut rig = start(&["leader"]);
    assert_eq!(register(&mut rig, "leader", "int"), 1);

    let key = br#"{"keytype":"SCHEMA","subject":"rival","version":1,"magic":1}"#;
    rig.produce_record(TOPIC, 0, Some(b"\xff"), Some(b"{"));
    rig.produce_record(TOPIC, 0, Some(key), Some(br#"{"id":1,"schema":"\"long\""}"#));
    rig.advance(Span::from_millis(100));

    let last = rig.records(TOPIC, 0).pop().unwrap();
    assert_eq!((last.key.as_deref(), last.value), (Some(&key[..]), None));
    assert_eq!(rig.json("leader", "GET /subjects", Value::Null).1, json!(["int"]));
}
