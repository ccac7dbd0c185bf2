//! Connectors of classes that Trial does not model, and Datagen's schemas.

use trial_connect_worker::ConnectRecord;
use trial_reports::RunRecord;
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const FILE: &str = r#"
warmup = "3s"
duration = "10s"
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
connect = { workers = 1, config = { "offset.flush.interval.ms" = 1000, "offset.storage.partitions" = 1 } }

[cluster]
nodes = 1
config = { offsets.topic = { num.partitions = 1, replication.factor = 1 }, "group.initial.rebalance.delay.ms" = 0 }
"#;

/// Reads [`FILE`] with a connector for each text, which has its class and then `NAME=VALUE`s.
fn read(connectors: &[&str]) -> Result<Scenario, String> {
    trial_parts::install();
    let entries = connectors.iter().enumerate().map(|(index, text)| {
        format!(
            "[[connector]]\nname = 'c{index}'\nconfig = \"\"\"connector.class={}\"\"\"\n",
            text.replace(' ', "\n")
        )
    });
    Scenario::from_toml("s.toml", &(FILE.to_owned() + &String::from_iter(entries)))
        .map_err(|it| it.to_string())
}

/// Returns each connector's records and skipped records, and the reservations.
fn run(connectors: &[&str]) -> (Vec<[u64; 2]>, String) {
    let run = Run::new(read(connectors).unwrap(), RunOptions::default()).unwrap();
    let RunRecord { violations, services, reservations, .. } = run.finish(&mut |_| {}).unwrap().record;
    assert!(violations.is_empty(), "{violations:?}");

    let workers: ConnectRecord = services.get("connect").unwrap().figures().unwrap();
    let figures = workers.connectors.iter().map(|it| [it.records, it.skipped]).collect();
    (figures, Vec::from_iter(reservations.into_iter().map(|it| it.what)).join("\n"))
}

#[test]
fn stand_ins_keep_connects_part_and_say_what_they_leave_out() {
    let (figures, reservations) = run(&[
        "com.acme.QueueSourceConnector topic=t transforms=k transforms.k.type=ValueToKey transforms.k.fields=sku",
        "io.confluent.connect.s3.S3SinkConnector topics=t flush.size=1000",
        "com.acme.Lake topics=t value.converter=LongConverter errors.tolerance=all \
         errors.deadletterqueue.topic.name=dead errors.deadletterqueue.topic.replication.factor=1",
        "ArchiveSink topics=dead",
    ]);

    let written = figures[0][0];
    assert!(written > 10);
    assert_eq!(figures[1..], [[written, 0], [0, written], [written, 0]]);
    for words in
        ["c0: Trial has no model of com.acme.QueueSourceConnector", "takes each record at once", "flush.size"]
    {
        assert!(reservations.contains(words), "{reservations}");
    }
}

#[test]
fn a_misspelled_class_gets_no_stand_in() {
    for (class, meant) in [
        ("io.debezium.connector.postgres.PostgresConnector", "postgresql.PostgresConnector"),
        ("io.debezium.connector.mysql.MysqlConnector", "mysql.MySqlConnector"),
        ("io.confluent.connect.jdbc.JdbcSnikConnector", "jdbc.JdbcSinkConnector"),
        ("io.confluent.connect.datagen.DatagenConnector", "datagen.DatagenConnector"),
        ("FileStremSink", "FileStreamSinkConnector"),
    ] {
        let error = read(&[&format!("{class} topics=t")]).err().unwrap_or_default();
        assert!(
            error.contains("did you mean") && error.ends_with(&format!("{meant}\"?")),
            "{class}: {error}"
        );
    }
    read(&["io.confluent.connect.jms.JmsSinkConnector topics=t", "com.acme.JdbcSinkConnector topics=t"])
        .unwrap();
}

#[test]
fn datagen_has_its_quickstarts_and_says_where_a_file_is_out_of_reach() {
    let keyed = "transforms=k transforms.k.type=ValueToKey transforms.k.fields=regionid";
    let (figures, reservations) = run(&[
        &format!("DatagenConnector kafka.topic=t quickstart=Users {keyed}"),
        &format!("DatagenConnector kafka.topic=t schema.filename=users_schema.avro {keyed}"),
        &format!("DatagenConnector kafka.topic=t schema.filename=/own.avsc schema.keyfield=id {keyed}"),
    ]);

    assert!(figures.iter().all(|[records, _]| *records > 10), "{figures:?}");
    assert_eq!(reservations.matches("not compared with a running one").count(), 2, "{reservations}");
    assert!(reservations.contains("c2: schema.filename /own.avsc is out of reach"), "{reservations}");

    let error = read(&["DatagenConnector kafka.topic=t quickstart=pageview"]).err().unwrap_or_default();
    assert!(error.ends_with("did you mean pageviews?"), "{error}");
}
