use std::sync::Arc;

use serde_json::{Value, json};
use trial_connect_api::{Cluster, Environment, Plugins, Properties, Settings};
use trial_node::Span;
use trial_unit_test_rig::{Rig, request};

use super::*;
use crate::task::TaskSettings;
use crate::{Generator, PORT, WorkerSettings};

const HOST: &str = "worker";
const TOPIC: &str = "numbers";

fn start(more: &[(&str, &str)]) -> Rig {
    let mut rig = Rig::new();
    let small = [("offset.storage.partitions", "2"), ("status.storage.partitions", "1")];
    let worker = Properties::from_iter(
        small.iter().chain(more).map(|(name, value)| (name.to_string(), value.to_string())),
    );
    let settings = WorkerSettings::read(&mut Settings::new(&worker), 1);

    let cluster = Cluster { bootstrap: rig.bootstrap(), ..Cluster::default() };
    let environment = Arc::new(Environment { cluster, ..Environment::default() });
    let plugins = Plugins::default().with(Arc::new(Generator::default()));
    let tasks = TaskSettings { worker, environment, plugins };

    let config =
        WorkerConfig { host: HOST.to_owned(), settings, tasks, declared: Vec::new(), calls_leader: true };
    rig.start::<Worker>(HOST, &[PORT], config);
    rig
}

/// A source that writes three records, to a topic that its task creates.
fn generator(replicas: u8) -> Value {
    json!({
        "connector.class": "Generator",
        "kafka.topic": TOPIC,
        "max.interval": 10,
        "iterations": 3,
        "topic.creation.default.partitions": 1,
        "topic.creation.default.replication.factor": replicas,
    })
}

fn create(rig: &mut Rig, config: Value) {
    let (status, body) = rig.json(HOST, "PUT /connectors/g/config", config);
    assert_eq!(status, 201, "{body}");
    rig.advance(Span::from_secs(3));
}

fn get(rig: &mut Rig, target: &str) -> Value {
    rig.json(HOST, &format!("GET {target}"), Value::Null).1
}

#[test]
fn a_restarted_worker_takes_its_connectors_and_offsets_from_its_topics() {
    for support in ["disabled", "enabled"] {
        let mut rig = start(&[("exactly.once.source.support", support)]);
        create(&mut rig, generator(1));
        rig.stop(HOST);
        rig.restart(HOST);
        assert_eq!(get(&mut rig, "/connectors"), json!(["g"]));

        rig.advance(Span::from_secs(3));
        assert_eq!(get(&mut rig, "/connectors/g/status")["tasks"][0]["state"], "RUNNING");
        assert_eq!(get(&mut rig, "/connectors/g/offsets")["offsets"][0]["offset"], json!({ "position": 3 }));
        assert_eq!(rig.values(TOPIC).len(), 3);
    }
}

#[test]
fn responses_keep_the_order_of_their_requests() {
    let mut rig = start(&[]);
    let conn = rig.connect(HOST);
    rig.send(conn, request("PUT /connectors/g/config", generator(1)));
    for line in ["GET /nowhere", "HEAD /connectors/g", "PUT /connectors", "DELETE /connectors/g"] {
        rig.send(conn, request(line, Value::Null));
    }

    for status in [201, 404, 200, 405, 204] {
        assert_eq!(rig.receive(conn).unwrap().status, status);
    }
}

#[test]
fn a_worker_says_which_topic_it_cannot_create_and_starts_once_that_exists() {
    let mut rig = start(&[("status.storage.replication.factor", "2")]);
    rig.advance(Span::from_secs(1));
    let (refusal, _) = rig.node::<Worker>(HOST).herder.loading().unwrap();
    assert_eq!(refusal, Some("creating connect-status failed with INVALID_REPLICATION_FACTOR"));

    rig.create_topic("connect-status", 1, &[]);
    assert_eq!(get(&mut rig, "/")["kafka_cluster_id"], trial_unit_test_rig::BROKER);
    assert_eq!(rig.partition_count("connect-offsets"), 2);
}

#[test]
fn a_task_fails_if_it_cannot_create_its_topic() {
    let mut rig = start(&[]);
    create(&mut rig, generator(2));

    let task = &get(&mut rig, "/connectors/g/status")["tasks"][0];
    assert_eq!(task["state"], "FAILED");
    assert!(task["trace"].as_str().unwrap().contains("cannot create the topic numbers: "), "{task}");
}

#[test]
fn a_worker_forgets_the_configs_that_its_topic_has_lost() {
    let mut rig = start(&[]);
    create(&mut rig, generator(1));
    rig.ask(|ask| ask.delete_topics(&[trial_workloads::topic_name("connect-configs")])).unwrap();
    rig.create_topic("connect-configs", 1, &[]);

    rig.advance(Span::from_secs(5));
    assert_eq!(get(&mut rig, "/connectors"), json!([]));
    assert_eq!(rig.node::<Worker>(HOST).tasks().count(), 0);
}
