//! From a topic to a sink's table.

use super::{DEBEZIUM, POLLING, SINK, fault, run};

const DIFFERENCES: [&str; 3] = ["copy.missing", "copy.stale", "copy.extra"];
const UNWRAP: &str =
    "'transforms' = 'unwrap'\n'transforms.unwrap.type' = 'io.debezium.transforms.ExtractNewRecordState'\n";

#[test]
fn both_sinks_copy_a_table_with_its_deletions() {
    let outcome = run(&[DEBEZIUM, SINK, UNWRAP], &["out.pk.mode=record_key", "out.delete.enabled=true"]);
    let outcome = outcome.has(&[], &DIFFERENCES, &[]);
    assert_eq!(outcome.figure("copy.equal"), outcome.figure("table.rows"));

    // Debezium's own takes change events. They travel as Avro here, from MySQL.
    let sink = SINK.replace("io.confluent.connect", "io.debezium.connector").replace("pk.", "primary.key.");
    let sink = sink.replace("\"auto.create\" = true", "'schema.evolution' = 'basic'");
    let source =
        DEBEZIUM.replace("postgresql.Postgres", "mysql.MySql") + "'database.include.list' = 'public'\n";
    let avro = "'value.converter' = 'io.confluent.connect.avro.AvroConverter'\n'value.converter.schema.registry.url' = 'http://registry'\n";
    let parts = [&source, avro, &sink, avro, "[registry]\n"];
    run(&parts, &["out.primary.key.mode=record_key", "out.delete.enabled=true"]).has(
        &[],
        &DIFFERENCES,
        &["copy.equal"],
    );
    run(&parts, &[]).has(&[], &["copy.missing", "copy.stale"], &["copy.extra", "sink.skipped"]);
}

#[test]
fn rows_without_keys_overtake_each_other_between_partitions() {
    let backlog = ["connector.out.start=12s", "topic.partitions=4", "in.producer.override.batch.size=0"];
    run(&[POLLING, SINK], &backlog)
        .has(&["wrong-copy"], &["copy.missing"], &["copy.stale"])
        .says("from the older record");

    let keyed = "'transforms' = 'key'\n'transforms.key.type' = 'org.apache.kafka.connect.transforms.ValueToKey'\n'transforms.key.fields' = 'id'\n";
    let outcome = run(&[POLLING, keyed, SINK, "[expect]\ntables = { different_max = 0 }"], &backlog);
    let outcome = outcome.has(&[], &["copy.missing", "copy.stale"], &["copy.extra"]);
    assert!(outcome.record().expectations.iter().any(|it| !it.met && it.what.contains("different row")));
}

#[test]
fn a_duplicate_key_fails_the_task_or_becomes_a_dead_letter() {
    run(&[POLLING, SINK], &["out.insert.mode=insert"]).has(&["failed-task"], &[], &[]).says("duplicate key");

    let tolerant = ["out.insert.mode=insert", "out.errors.tolerance=all"];
    let queue = [
        "out.errors.deadletterqueue.topic.name=dead",
        "out.errors.deadletterqueue.topic.replication.factor=1",
    ];
    let outcome = run(&[POLLING, SINK], &[tolerant, queue].concat());
    outcome.has(&[], &["copy.missing", "sink.skipped"], &["sink.dead_letters", "copy.stale"]);

    let logged = run(&[POLLING, SINK], &[tolerant[0], tolerant[1], "out.errors.log.enable=true"]);
    logged.has(&["wrong-copy"], &["sink.dead_letters"], &["sink.skipped", "copy.stale"]);
}

#[test]
fn a_sink_gives_up_on_its_database_after_its_connection_attempts() {
    let warehouse = "[[table]]\nname = 'copy'\nkey = 'id'\ndatabase = 'warehouse'\n";
    let outage = fault("7s", "kill = 'warehouse'", "4s");
    let settings = [
        "out.connection.url=jdbc:mysql://warehouse/x",
        "out.connection.backoff.ms=1000",
        "out.max.retries=100",
    ];
    let parts = [POLLING, SINK, warehouse, &outage];
    run(&parts, &settings)
        .has(&["failed-task"], &[], &["sink.waiting"])
        .says("no connection to the host warehouse");

    let patient = run(&parts, &[&settings[..], &["out.connection.attempts=10"]].concat());
    patient.has(&[], &["copy.missing", "copy.stale"], &["copy.equal"]);
}

#[test]
fn a_sink_that_starts_at_the_end_of_its_topic_lacks_rows() {
    let late =
        run(&[POLLING, SINK], &["connector.out.start=8s", "out.consumer.override.auto.offset.reset=latest"]);
    late.has(&["wrong-copy"], &[], &["copy.missing", "sink.skipped"]);
}

#[test]
fn records_that_no_table_can_take_fail_the_task() {
    run(&[DEBEZIUM, SINK], &["out.pk.mode=record_key"])
        .has(&["failed-task"], &[], &[])
        .says("has the nested field");
    run(&[DEBEZIUM, UNWRAP, SINK], &[]).has(&["failed-task"], &[], &[]).says("needs delete.enabled=true");
}
