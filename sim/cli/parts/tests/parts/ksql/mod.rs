//! The ksqlDB port, through HTTP, on a simulated cluster.

mod faults;
mod queries;
mod statements;

use serde_json::{Value as Json, json};
use trial_node::{ConnId, Span, Time};
use trial_reports::RunRecord;
use trial_runner::{ReadScenario, RunOptions};
use trial_scenarios::Scenario;
use trial_wire::http::{HttpRequest, HttpResponse, Method};

use crate::http::HttpClient;

const FILE: &str = r#"
warmup = "3s"
duration = "60s"
topic = []
[cluster]
nodes = 3
config = { "offsets.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0 }
[ksql]
"#;
const ORDERS: &str = "CREATE STREAM orders (id INT KEY, shop STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);";
const TOTALS: &str = "CREATE TABLE totals AS SELECT shop, COUNT(*) AS n FROM orders GROUP BY shop;";

struct Port {
    http: HttpClient,
}

impl Port {
    /// Starts a cluster whose file ends with `rest`.
    fn open(rest: &str) -> Port {
        trial_parts::install();
        let scenario = Scenario::to_serve("s.toml", &format!("{FILE}{rest}")).unwrap();
        let options = RunOptions { outside: Some(0), ..RunOptions::default() };
        Port { http: HttpClient::new(scenario.ports_of("ksql"), scenario, options) }
    }

    fn wait_until(&mut self, secs: u64) {
        self.http.run.run_until(Time::ZERO + Span::from_secs(secs)).unwrap();
    }

    /// Returns the status and the whole body, as the edge would put it together.
    fn read_to_end(&mut self, conn: ConnId, mut response: HttpResponse) -> (u16, String) {
        let status = response.status.as_u16();
        let mut body = text(&response).to_owned();
        while let Some(target) = response.headers.get("trial-more") {
            self.http.send_on(conn, HttpRequest::new(Method::GET, target.to_str().unwrap(), ""));
            response = self.http.receive(conn);
            body += text(&response);
        }
        (status, body)
    }

    fn exchange(&mut self, request: HttpRequest) -> (u16, String) {
        let conn = self.http.send(0, request);
        let first = self.http.receive(conn);
        self.read_to_end(conn, first)
    }

    fn json(&mut self, request: HttpRequest) -> Json {
        serde_json::from_str(&self.exchange(request).1).unwrap()
    }

    fn get(&mut self, target: &str) -> Json {
        self.json(HttpRequest::new(Method::GET, target, ""))
    }

    /// Returns the entities, or the error.
    fn attempt(&mut self, sql: &str) -> Json {
        self.json(post("/ksql", json!({ "ksql": sql })))
    }

    #[track_caller]
    fn execute(&mut self, sql: &str) -> Json {
        let entities = self.attempt(sql);
        assert!(entities.is_array(), "{entities}");
        entities
    }

    /// Returns the names that `SHOW` lists.
    fn names(&mut self, plural: &str) -> Vec<String> {
        let entities = self.execute(&format!("SHOW {plural};"));
        entities[0][plural]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["name"].as_str().unwrap().to_owned())
            .collect()
    }

    #[track_caller]
    fn rows(&mut self, sql: &str) -> Json {
        let all = self.json(accepting("application/json", post("/query-stream", json!({ "sql": sql }))));
        all.as_array().unwrap_or_else(|| panic!("{all}"))[1..].into()
    }

    fn finish(self) -> RunRecord {
        self.http.run.finish(&mut |_| {}).unwrap().record
    }
}

fn post(target: &str, body: impl ToString) -> HttpRequest {
    HttpRequest::new(Method::POST, target, body.to_string())
}

fn accepting(media_type: &str, mut request: HttpRequest) -> HttpRequest {
    request.headers.insert("accept", media_type.parse().unwrap());
    request
}

fn text(response: &HttpResponse) -> &str {
    str::from_utf8(&response.body).unwrap()
}
