//! Connect's REST API on three workers, through HTTP.

use std::sync::Arc;

use serde_json::{Value, json};
use trial_monitoring::Monitored;
use trial_monitoring::prometheus::{Monitoring, Unanswered};
use trial_node::Span;
use trial_runner::{ReadScenario, RunOptions};
use trial_scenarios::Scenario;

use crate::http::{HttpClient, json_of, request};

const FILE: &str = r#"
duration = "20m"
topic = [{ name = "numbers", partitions = 1, replication_factor = 1 }]

[cluster]
nodes = 1
[cluster.config]
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 1
"group.initial.rebalance.delay.ms" = 0

[connect]
workers = 3
config = { "offset.storage.partitions" = 1, "status.storage.partitions" = 1, "offset.flush.interval.ms" = 1000 }
"#;

struct Client {
    http: HttpClient,
}

impl Client {
    fn new() -> Client {
        trial_parts::install();
        let scenario = Scenario::to_serve("s.toml", FILE).unwrap();
        let workers = scenario.ports_of("connect");
        let monitoring = Arc::new(Monitoring { interval: Some(Span::from_secs(1)), ..Monitoring::default() });
        let options = RunOptions {
            outside: Some(1_700_000_000_000),
            monitoring: Some(monitoring),
            ..RunOptions::default()
        };
        Client { http: HttpClient::new(workers, scenario, options) }
    }

    fn wait(&mut self, seconds: u64) {
        self.http.wait(Span::from_secs(seconds));
    }

    fn ask(&mut self, worker: usize, line: &str, body: Value) -> (u16, Value) {
        let conn = self.http.send(worker, request(line, body));
        json_of(&self.http.receive(conn))
    }

    #[track_caller]
    fn expect(&mut self, status: u16, worker: usize, line: &str, body: Value) -> Value {
        let (found, answer) = self.ask(worker, line, body);
        assert_eq!(found, status, "{line} at worker {worker}: {answer}");
        answer
    }

    #[track_caller]
    fn get(&mut self, target: &str) -> Value {
        self.expect(200, 0, &format!("GET {target}"), Value::Null)
    }

    /// Lists the state of a connector, and then those of its tasks.
    fn states(&mut self, name: &str) -> Vec<Value> {
        self.wait(5);
        let status = self.get(&format!("/connectors/{name}/status"));
        let tasks = status["tasks"].as_array().unwrap();
        [&status["connector"]].into_iter().chain(tasks).map(|part| part["state"].clone()).collect()
    }

    fn written(&self) -> i64 {
        let ends = self
            .http
            .run
            .log_ends()
            .into_iter()
            .filter(|(partition, _)| partition.topic.as_str() == "numbers");
        ends.map(|(_, ends)| ends.high_watermark.0).sum()
    }

    fn scrape(&self, host: &str) -> Result<String, Unanswered> {
        self.http
            .run
            .scrape(self.http.run.scrape_targets().iter().position(|target| target.name == host).unwrap())
    }
}

fn generator(more: Value) -> Value {
    let mut config = json!({ "connector.class": "Generator", "kafka.topic": "numbers", "max.interval": 200 });
    config.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    config
}

#[test]
fn every_worker_takes_every_request() {
    let mut client = Client::new();
    for worker in 0..3 {
        let name = format!("g{worker}");
        let creation = json!({ "name": name, "config": generator(json!({ "tasks.max": 3 })) });
        assert_eq!(client.expect(201, worker, "POST /connectors", creation.clone())["type"], "source");
        client.expect(409, worker, "POST /connectors", creation);
        assert_eq!(client.states(&name), ["RUNNING"; 4]);
    }

    // One of these takes two hops: to the leader, and on to the task's worker.
    for (worker, task) in (0..3).flat_map(|worker| (0..3).map(move |task| (worker, task))) {
        client.expect(204, worker, &format!("POST /connectors/g0/tasks/{task}/restart"), Value::Null);
    }
    let refused = (0..3)
        .filter(|worker| client.ask(*worker, "DELETE /connectors/no?forward=false", Value::Null).0 == 409);
    assert_eq!(refused.count(), 2);

    for worker in 0..3 {
        client.expect(204, worker, &format!("DELETE /connectors/g{worker}"), Value::Null);
    }
    client.wait(1);
    assert_eq!(client.get("/connectors"), json!([]));
}

#[test]
fn patches_at_the_same_moment_keep_each_others_changes() {
    let mut client = Client::new();
    client.expect(201, 0, "PUT /connectors/g/config", generator(json!({ "old": true })));
    client.wait(5);

    for number in 0..6 {
        let patch = json!({ format!("new.{number}"): number, "old": null });
        client.http.send(number % 3, request("PATCH /connectors/g/config", patch));
    }
    assert!(client.http.responses(6).iter().all(|response| response.status == 200));
    let config = client.get("/connectors/g/config");
    assert!((0..6).all(|number| config[format!("new.{number}")] == json!(number.to_string())), "{config}");
    assert_eq!(config.get("old"), None);
}

#[test]
fn a_generator_pauses_and_goes_on_from_the_offset_that_it_is_given() {
    let mut client = Client::new();
    let creation =
        json!({ "name": "g", "config": generator(json!({ "iterations": 20 })), "initial_state": "paused" });
    client.expect(201, 1, "POST /connectors", creation);
    // As in Kafka, a connector that has never run has made no tasks.
    assert_eq!(client.states("g"), ["PAUSED"]);
    assert_eq!(client.written(), 0);

    client.expect(202, 2, "PUT /connectors/g/resume", Value::Null);
    client.wait(10);
    let at = |position| json!({ "offsets": [{ "partition": { "task.id": 0 }, "offset": { "position": position } }] });
    assert_eq!((client.written(), client.get("/connectors/g/offsets")), (20, at(20)));
    assert_eq!(client.get("/connectors/g/topics"), json!({ "g": { "topics": ["numbers"] } }));

    client.expect(400, 0, "PATCH /connectors/g/offsets", at(15));
    client.expect(204, 1, "PUT /connectors/g/stop", Value::Null);
    assert_eq!(client.states("g"), ["STOPPED"]);
    client.expect(200, 2, "PATCH /connectors/g/offsets", at(15));
    client.expect(202, 0, "PUT /connectors/g/resume", Value::Null);
    client.wait(10);
    assert_eq!(client.written(), 25);
}

#[test]
fn mistakes_get_kafkas_statuses() {
    let mut client = Client::new();
    let file = json!({ "connector.class": "FileStreamSource", "file": "a", "topic": "numbers" });
    for (status, line, body, words) in [
        (400, "PUT /connectors/g/config", json!({ "connector.class": "Other" }), "name matches Other"),
        (
            400,
            "PUT /connectors/g/config",
            json!({ "password": "x" }),
            "config {name=g} contains no connector type",
        ),
        (400, "PUT /connectors/g/config", generator(json!({ "name": "h" })), "doesn't match"),
        (400, "PUT /connectors/g/config", generator(json!({ "schema.string": "{" })), "schema.string"),
        (400, "PUT /connectors/g/config", file, "--connect-files"),
        (400, "POST /connectors", json!({ "name": "g".repeat(1001), "config": {} }), "at most 1000 bytes"),
        (400, "POST /connectors/g/tasks", json!([{}]), "signature"),
        (404, "PATCH /connectors/g/config", json!({}), "Connector g not found"),
        (405, "DELETE /connectors", Value::Null, "Method Not Allowed"),
        (500, "POST /connectors", json!({ "config": 1 }), "Cannot read the request's body"),
    ] {
        let error = client.expect(status, 1, line, body);
        assert!(error["message"].as_str().unwrap().contains(words), "{error}");
    }

    let invalid = generator(json!({ "name": "g", "max.interval": -1, "schema.keyfield": "none" }));
    assert_eq!(
        client.expect(200, 0, "PUT /connector-plugins/Generator/config/validate", invalid)["error_count"],
        2
    );
}

#[test]
fn without_kafka_a_request_times_out_after_90_s_and_a_health_check_after_10() {
    let mut client = Client::new();
    assert_eq!(client.get("/health")["status"], "healthy");
    client.http.run.inject_by_hand(r#"{"power_off": "broker-1"}"#).unwrap();
    client.wait(30);

    for (line, seconds, field, words) in [
        ("GET /health", 10, "status", "unhealthy"),
        ("DELETE /connectors/g", 90, "message", "Request timed out"),
    ] {
        let began = client.http.run.now();
        assert_eq!(client.expect(500, 0, line, Value::Null)[field], words);
        assert_eq!(client.http.run.now().since(began).as_millis() / 1000, seconds);
    }
}

#[test]
fn each_worker_exports_the_metrics_of_its_own_tasks() {
    let mut client = Client::new();
    client.expect(201, 0, "PUT /connectors/g/config", generator(json!({ "iterations": 20 })));
    client.wait(10);
    let status = client.get("/connectors/g/tasks/0/status");
    let host = status["worker_id"].as_str().unwrap().trim_end_matches(":8083");

    let metrics = client.scrape(host).unwrap();
    for line in [
        r#"kafka_connect_connector_task_status{connector="g",task="0",status="running"} 1"#,
        r#"kafka_connect_worker_connector_failed_task_count{connector="g"} 0"#,
        r#"kafka_connect_source_task_source_record_write_total{connector="g",task="0"} 20"#,
    ] {
        assert!(metrics.lines().any(|found| found == line), "{line} is not in {metrics}");
    }
    let rate = r#"kafka_connect_source_task_source_record_write_rate{connector="g",task="0"} 0"#;
    assert!(!metrics.lines().any(|found| found == rate), "{metrics}");
    client.wait(40);
    assert!(client.scrape(host).unwrap().lines().any(|found| found == rate));

    client.http.run.inject_by_hand(&json!({ "kill": host }).to_string()).unwrap();
    client.wait(1);
    assert_eq!(client.scrape(host), Err(Unanswered::Refused));
}

#[test]
fn a_client_can_create_a_stand_in_and_the_verdict_names_it() {
    let mut client = Client::new();
    let sink = json!({ "connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": "numbers" });
    assert_eq!(client.expect(201, 1, "PUT /connectors/lake/config", sink)["type"], "sink");
    assert_eq!(client.states("lake"), ["RUNNING"; 2]);
    assert_eq!(client.get("/connectors/lake/status")["connector"]["version"], "stand-in");

    let slip =
        client.expect(400, 0, "PUT /connectors/g/config", json!({ "connector.class": "GenratorConnector" }));
    assert!(
        slip["message"].as_str().unwrap().contains("Did you mean trial.connect.GeneratorConnector?"),
        "{slip}"
    );

    let reservations = client.http.run.finish(&mut |_| {}).unwrap().record.reservations;
    assert!(
        reservations.iter().any(|it| it.what.starts_with("connector lake: Trial has no model")),
        "{reservations:?}"
    );
}
