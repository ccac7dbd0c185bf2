//! Tables, their connectors, and the checker that compares them.

mod input;
mod originals;
mod routers;
mod sinks;
mod sources;
mod stories;

use serde_json::Value;
use trial_reports::RunRecord;
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

/// One broker and one worker. The load lasts 10 s, in which `orders` gets 100 new rows.
const FILE: &str = r#"
warmup = "3s"
duration = "13s"
topic = [{ name = "db.public.orders", partitions = 1, replication_factor = 1 }]

[cluster]
nodes = 1
[cluster.config]
offsets.topic = { num.partitions = 1, replication.factor = 1 }
transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
"group.initial.rebalance.delay.ms" = 0

[connect]
workers = 1
[connect.config]
"offset.flush.interval.ms" = 1000
"offset.storage.partitions" = 1
"status.storage.partitions" = 1
"scheduled.rebalance.max.delay.ms" = 0

[[table]]
name = "orders"
key = "id"
columns = { amount = "int", note = "text" }
rows = 20
inserts = "10/s"
updates = "5/s"
deletes = "2/s"
"#;

const POLLING: &str = r#"
[[connector]]
name = "in"
[connector.config]
"connector.class" = "io.confluent.connect.jdbc.JdbcSourceConnector"
"connection.url" = "jdbc:postgresql://pg.example.com/shop?password=hunter2"
"mode" = "timestamp+incrementing"
"timestamp.column.name" = "updated_at"
"poll.interval.ms" = 700
"topic.prefix" = "db.public."
"#;

const DEBEZIUM: &str = r#"
[[connector]]
name = "in"
[connector.config]
"connector.class" = "io.debezium.connector.postgresql.PostgresConnector"
"database.hostname" = "pg.example.com"
"database.dbname" = "shop"
"topic.prefix" = "db"
"retriable.restart.connector.wait.ms" = 1000
"#;

const SINK: &str = r#"
[[connector]]
name = "out"
[connector.config]
"connector.class" = "io.confluent.connect.jdbc.JdbcSinkConnector"
"connection.url" = "jdbc:postgresql://pg.example.com/shop"
"topics" = "db.public.orders"
"table.name.format" = "copy"
"auto.create" = true
"insert.mode" = "upsert"
"pk.mode" = "record_value"
"pk.fields" = "id"
"max.retries" = 1
"retry.backoff.ms" = 100
"consumer.override.session.timeout.ms" = 6000
"#;

/// Reads [`FILE`] with more parts. In settings, `in.` and `out.` stand for the connectors' configs.
fn read(parts: &[&str], settings: &[&str]) -> Result<Scenario, String> {
    trial_parts::install();
    let spelled_out = settings.iter().map(|setting| match setting.split_once('.') {
        Some((name @ ("in" | "out"), rest)) => format!("connector.{name}.config.{rest}"),
        _ => (*setting).to_owned(),
    });
    let settings = Vec::from_iter(spelled_out.map(|setting| setting.parse().unwrap()));

    let scenario =
        Scenario::from_toml("s.toml", &format!("{FILE}{}", parts.concat())).map_err(|it| it.to_string())?;
    scenario.with_settings(&settings).map_err(|error| error.to_string())
}

fn fault(at: &str, what: &str, lasts: &str) -> String {
    format!("[[fault]]\nat = '{at}'\n{what}\nfor = '{lasts}'\n")
}

struct Outcome(RunRecord);

fn run(parts: &[&str], settings: &[&str]) -> Outcome {
    Outcome::of(read(parts, settings).unwrap(), RunOptions::default())
}

impl Outcome {
    fn of(scenario: Scenario, options: RunOptions) -> Outcome {
        Outcome(Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap().record)
    }

    fn record(&self) -> &RunRecord {
        &self.0
    }

    fn summary(&self) -> String {
        trial_reports::run_summary(self.record(), None).to_string()
    }

    /// Returns a figure such as `source.missed`.
    #[track_caller]
    fn figure(&self, path: &str) -> u64 {
        let (kind, name) = path.split_once('.').unwrap();
        let stages: Vec<Value> = self.record().services.get("tables").unwrap().figures().unwrap();
        let figure = stages.iter().find(|stage| stage["kind"] == kind).and_then(|stage| stage[name].as_u64());
        figure.unwrap_or_else(|| panic!("no {path} in\n{}", self.summary()))
    }

    /// Checks which properties are violated, and which figures are 0 and which are not.
    #[track_caller]
    fn has(self, violated: &[&str], zero: &[&str], positive: &[&str]) -> Outcome {
        let found =
            Vec::from_iter(self.record().violations.iter().map(|violation| violation.property.as_str()));
        assert_eq!(found, violated, "{}", self.summary());
        for (paths, is_zero) in [(zero, true), (positive, false)] {
            for path in paths {
                assert_eq!(self.figure(path) == 0, is_zero, "{path} in\n{}", self.summary());
            }
        }
        self
    }

    /// Checks that a violation or a remark has these words.
    #[track_caller]
    fn says(&self, words: &str) {
        let json = serde_json::to_string(self.record()).unwrap();
        assert!(json.contains(words), "no {words:?} in\n{}", self.summary());
    }
}
