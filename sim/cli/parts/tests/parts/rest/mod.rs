//! The REST proxy on a cluster, through HTTP.

mod admin;
mod consume;
mod produce;
mod story;

use serde_json::{Value, json};
use trial_node::{ConnId, Span};
use trial_runner::{ReadScenario, RunOptions};
use trial_scenarios::Scenario;
use trial_wire::http::{HttpRequest, HttpResponse, header};

use crate::http::{HttpClient, json_of};

const FILE: &str = r#"
duration = "10m"
[[topic]]
name = "orders"
partitions = 2
replication_factor = 1

[cluster]
nodes = 1
[cluster.config]
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 1
"group.initial.rebalance.delay.ms" = 0
"#;
/// The wall clock at the start, in 2023.
const START_MS: i64 = 1_700_000_000_000;
const V2: &str = "application/vnd.kafka.v2+json";

/// A client of a proxy, on one connection.
struct Client {
    http: HttpClient,
    conn: ConnId,
}

impl Client {
    /// `rest` goes on from `[cluster.config]`, and has `[rest]`.
    fn new(rest: &str) -> Client {
        trial_parts::install();
        let scenario = Scenario::to_serve("s.toml", &format!("{FILE}{rest}")).unwrap();
        let options = RunOptions { outside: Some(START_MS), ..RunOptions::default() };
        let mut http = HttpClient::new(scenario.ports_of("rest"), scenario, options);
        Client { conn: http.connect(0), http }
    }

    fn exchange(&mut self, request: HttpRequest) -> HttpResponse {
        let deadline = self.http.run.now() + Span::from_secs(5);
        let response = self.http.exchange(self.conn, request);
        assert!(self.http.run.now() <= deadline, "the response took more than 5 s");
        response
    }

    /// Returns the status and the body.
    fn send(&mut self, line: &str, media_type: &str, body: &str) -> (u16, Value) {
        json_of(&self.exchange(request(line, media_type, body)))
    }

    /// Sends a request with the plain media type of its version.
    fn ask(&mut self, line: &str, body: &Value) -> (u16, Value) {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send(line, if line.contains("/v3/") { "application/json" } else { V2 }, &body)
    }

    #[track_caller]
    fn ok(&mut self, line: &str, body: Value) -> Value {
        let (status, answer) = self.ask(line, &body);
        assert!(status < 300, "{line}: {status} {answer}");
        answer
    }

    #[track_caller]
    fn get(&mut self, target: &str) -> Value {
        self.ok(&format!("GET {target}"), Value::Null)
    }

    fn error(&mut self, line: &str, body: Value) -> Value {
        self.ask(line, &body).1["error_code"].clone()
    }

    /// Returns the path of the cluster in version 3.
    fn cluster(&mut self) -> String {
        format!("/v3/clusters/{}", self.get("/v3/clusters")["data"][0]["cluster_id"].as_str().unwrap())
    }

    /// Writes the numbers as JSON values to orders-0.
    fn write(&mut self, numbers: std::ops::Range<u32>) {
        let body = json!({ "records": Value::from_iter(numbers.map(|number| json!({ "value": number }))) });
        assert_eq!(
            self.send("POST /topics/orders/partitions/0", &media_type("json"), &body.to_string()).0,
            200
        );
    }

    /// Creates an instance in the group `g` that starts at the beginning, and returns its path.
    fn instance(&mut self, name: &str, mut settings: Value) -> String {
        settings["name"] = name.into();
        settings["auto.offset.reset"] = "earliest".into();
        self.ok("POST /consumers/g", settings);
        format!("/consumers/g/instances/{name}")
    }

    fn read(&mut self, target: &str, format: &str) -> (u16, Value) {
        self.send(&format!("GET {target}"), &media_type(format), "")
    }

    /// Returns the JSON values of one read.
    #[track_caller]
    fn values(&mut self, instance: &str) -> Value {
        column(&self.read(&format!("{instance}/records"), "json").1, "value")
    }
}

fn media_type(format: &str) -> String {
    format!("application/vnd.kafka.{format}.v2+json")
}

/// `line` has the method and the target. The media type is that of the body, or else the one to accept.
fn request(line: &str, media_type: &str, body: &str) -> HttpRequest {
    let mut request = crate::http::request(line, body);
    let field = if body.is_empty() { header::ACCEPT } else { header::CONTENT_TYPE };
    request.headers.insert(field, media_type.parse().unwrap());
    request
}

#[track_caller]
fn column(rows: &Value, name: &str) -> Value {
    rows.as_array().unwrap_or_else(|| panic!("{rows}")).iter().map(|row| row[name].clone()).collect()
}
