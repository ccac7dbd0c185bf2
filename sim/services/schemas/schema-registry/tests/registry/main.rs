//! The API on a topic in memory. `sim/runner/tests/runner/registry.rs` has the instances on a cluster.

mod client;
mod compatibility;
mod deletion;
mod failover;
mod records;
mod releases;
mod round_trip;
mod schemas;
mod settings;

use serde_json::{Value, json};
use trial_schema_formats::Release;
use trial_schema_registry::{Level, Record, State, api};
use trial_wire::http::{HttpRequest, HttpResponse};

/// A leader whose writes arrive at once. Every record goes through its bytes.
struct Registry {
    state: State,
    topic: Vec<(String, Option<String>)>,
}

impl Registry {
    fn new() -> Registry {
        Registry::of(Release::default())
    }

    fn of(release: Release) -> Registry {
        Registry { state: State::new(Level::Backward).following(release), topic: Vec::new() }
    }

    fn respond(&mut self, request: &HttpRequest) -> HttpResponse {
        let outcome = api::answer(&self.state, request).unwrap_or_else(|| api::decide(&self.state, request));
        for record in outcome.records {
            let (key, value) = record.encode();
            assert_eq!(self.append(&key, value.as_deref()), None);
        }
        outcome.response
    }

    /// Sends a request such as `GET /subjects`, and returns the body of the response.
    fn send(&mut self, line: &str, body: Value) -> Value {
        let response = self.respond(&request(line, body));
        let body: Value = serde_json::from_slice(&response.body).unwrap();
        let code = body.get("error_code").map_or("200".to_owned(), Value::to_string);
        assert_eq!(response.status.as_str(), &code[..3]);
        body
    }

    fn ask(&mut self, line: &str) -> Value {
        self.send(line, Value::Null)
    }

    /// Returns the id, or the error code.
    fn register(&mut self, subject: &str, body: Value) -> Value {
        let response = self.send(&format!("POST /subjects/{subject}/versions"), body);
        response.get("error_code").unwrap_or(&response["id"]).clone()
    }

    fn append(&mut self, key: &str, value: Option<&str>) -> Option<Record> {
        self.topic.push((key.to_owned(), value.map(str::to_owned)));
        self.state.replay(Record::decode(key.as_bytes(), value.map(str::as_bytes))?)
    }
}

fn request(line: &str, body: Value) -> HttpRequest {
    let (method, target) = line.split_once(' ').unwrap();
    HttpRequest::new(method.parse().unwrap(), target, body.to_string())
}

/// An Avro record with a long for each name. A name that ends in `?` has a default.
fn order(fields: &str) -> Value {
    let fields = fields.split_whitespace().map(|name| match name.strip_suffix('?') {
        Some(name) => format!(r#"{{"name":"{name}","type":"long","default":0}}"#),
        None => format!(r#"{{"name":"{name}","type":"long"}}"#),
    });
    let fields = Vec::from_iter(fields).join(",");
    json!({ "schema": format!(r#"{{"type":"record","name":"Order","fields":[{fields}]}}"#) })
}

/// An Avro record that uses an [`order`].
fn invoice(subject: &str, version: i32) -> Value {
    json!({
        "schema": r#"{"type":"record","name":"Invoice","fields":[{"name":"order","type":"Order"}]}"#,
        "references": [{ "name": "Order", "subject": subject, "version": version }],
    })
}

fn with(mut body: Value, key: &str, value: impl Into<Value>) -> Value {
    body[key] = value.into();
    body
}
