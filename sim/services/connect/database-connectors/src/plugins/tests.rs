//! The records that the connectors write and take, on a worker.

use serde_json::{Value, json};
use trial_connect_api::{Cluster, Environment};
use trial_connect_worker::task::TaskSettings;
use trial_connect_worker::{PORT, Worker, WorkerConfig, WorkerSettings};
use trial_node::Span;

use super::*;
use crate::server::tests::{Database, HOST};

const WORKER: &str = "worker";
const TOPIC: &str = "db.public.orders";
/// Enough for a worker to start its tasks. The table's rates apply after it.
const SETTLING: Span = Span::from_secs(5);

fn start(orders: Value, connectors: &[Value]) -> Database {
    let mut database = Database::start(orders, SETTLING);
    let plugins = Plugins::from_iter(of_catalog(&database.server().config.catalog));
    let rig = &mut database.rig;
    rig.create_topic(TOPIC, 1, &[]);

    let small = ["offset.storage.partitions", "status.storage.partitions"];
    let worker = Properties::from(small.map(|name| (name.to_owned(), "1".to_owned())));
    let settings = WorkerSettings::read(&mut Settings::new(&worker), 1);
    let cluster = Cluster { bootstrap: rig.bootstrap(), ..Cluster::default() };
    let environment = Arc::new(Environment { cluster, ..Environment::default() });
    let tasks = TaskSettings { worker, environment, plugins };
    let config =
        WorkerConfig { host: WORKER.to_owned(), settings, tasks, declared: Vec::new(), calls_leader: true };
    rig.start::<Worker>(WORKER, &[PORT], config);

    for (index, config) in connectors.iter().enumerate() {
        let (status, body) = rig.json(WORKER, &format!("PUT /connectors/c{index}/config"), config.clone());
        assert_eq!(status, 201, "{body}");
    }
    database
}

fn debezium() -> Value {
    json!({
        "connector.class": "PostgresConnector",
        "database.hostname": HOST,
        "database.dbname": "shop",
        "topic.prefix": "db",
        "table.include.list": r"\QPUBLIC.\E[\w-.]+",
    })
}

/// Returns one field of each record in the topic. A tombstone gives null.
fn column(database: &mut Database, path: &str) -> Value {
    let field = |text: &String| serde_json::from_str::<Value>(text).ok()?["payload"].pointer(path).cloned();
    database.rig.values(TOPIC).iter().map(field).collect()
}

#[test]
fn debezium_writes_a_snapshot_and_then_a_deletion_with_its_tombstone() {
    let mut database = start(json!({ "rows": 2, "deletes": "1/s" }), &[debezium()]);
    database.rig.advance(SETTLING.times(2));

    assert_eq!(column(&mut database, "/op"), json!(["r", "r", "d", null]));
    assert_eq!(column(&mut database, "/source/snapshot"), json!(["true", "last", "false", null]));
    assert_eq!(column(&mut database, "/source/lsn"), json!([2, 2, 3, null]));
}

#[test]
fn a_polling_source_goes_on_after_its_last_row_when_its_worker_restarts() {
    let polling = json!({
        "connector.class": "io.aiven.connect.jdbc.JdbcSourceConnector",
        "connection.url": "jdbc:postgresql://database/shop",
        "mode": "incrementing",
        "poll.interval.ms": 500,
        "topic.prefix": "db.public.",
    });
    let mut database = start(json!({ "inserts": "2/s" }), &[polling]);
    database.rig.advance(Span::from_secs(2));
    database.rig.stop(WORKER);
    assert_eq!(column(&mut database, "/id"), json!([1, 2, 3]));

    database.rig.restart(WORKER);
    database.rig.advance(SETTLING);
    assert_eq!(column(&mut database, "/id"), json!([1, 2, 3, 4, 5]));
}

#[test]
fn debeziums_sink_keeps_a_deleted_row_unless_it_may_delete() {
    for (deletes, rows) in [(false, &[r#"1,"rev(0.1)""#][..]), (true, &[])] {
        let sink = json!({
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
            "connection.url": "jdbc:postgresql://database/shop",
            "topics.regex": r"\Qdb.\E.+",
            "collection.name.format": "copy",
            "primary.key.mode": "record_key",
            "field.include.list": "revision",
            "delete.enabled": deletes,
        });
        let mut database = start(json!({ "rows": 1, "deletes": "1/s" }), &[debezium(), sink]);
        database.rig.advance(SETTLING.times(2));
        assert_eq!(database.copy(), rows);
    }
}
