//! The ways in which the real connectors fail or refuse, and the reservations where ours differ.

use trial_reports::ReservationKind;

use super::{DEBEZIUM, POLLING, SINK, fault, read, run};

const FAILED: &[&str] = &["failed-task"];
const EXACT: &[&str] = &["source.missed", "source.duplicates", "source.waiting"];
const SLOW_COMMITS: &str = "offset.flush.interval.ms=4000";

fn mysql() -> String {
    DEBEZIUM.replace("postgresql.Postgres", "mysql.MySql") + "'connect.keep.alive.interval.ms' = 2000\n"
}

#[test]
fn postgres_starts_again_from_its_stored_offset_however_long_the_outage() {
    for lasts in ["10ms", "1500ms"] {
        let outage = fault("8500ms", "kill = 'database'", lasts);
        run(&[DEBEZIUM, &outage], &[SLOW_COMMITS, "in.errors.max.retries=1"]).has(
            &[],
            &["source.missed"],
            &["source.duplicates"],
        );
    }

    let outage = fault("10s", "kill = 'database'", "1s");
    run(&[DEBEZIUM, &outage], &["exactly.once.source.support=enabled"]).has(&[], EXACT, &[]);
    run(&[DEBEZIUM, &outage], &["in.errors.max.retries=0"]).has(FAILED, &[], &[]);
}

#[test]
fn mysql_survives_a_crash_but_no_shutdown_and_no_start_without_its_database() {
    let crash = fault("6s", "kill = 'database'", "4s");
    run(&[&mysql(), &crash], &[SLOW_COMMITS]).has(&[], EXACT, &[]);
    run(&[&mysql(), &crash], &["connector.in.start=7s"]).has(FAILED, &[], &[]).says("could not start");
    run(&[&mysql(), &fault("8s", "restart = 'database'", "1s")], &[])
        .has(FAILED, &[], &[])
        .says("ended the stream");
}

#[test]
fn the_offset_of_a_quiet_table_expires_unless_heartbeats_move_it() {
    let quiet = "'table.include.list' = 'db.quiet'\n[[table]]\nname = 'quiet'\nkey = 'id'\nrows = 3\n";
    let parts = [&mysql(), quiet, &fault("12s", "restart = 'connect-0'", "500ms")];
    let retention = "table.orders.log_retention=5s";
    run(&parts, &[retention]).has(FAILED, &[], &[]).says("no longer available");
    run(&parts, &[retention, "in.heartbeat.interval.ms=500"]).has(&[], EXACT, &[]);
}

#[test]
fn debeziums_sink_reconnects_only_if_told_to_and_never_at_its_start() {
    let sink = SINK.replace("io.confluent.connect", "io.debezium.connector").replace("pk.", "primary.key.");
    let sink = sink.replace("pg.example.com", "warehouse");
    let table = "[[table]]\nname = 'copy'\nkey = 'id'\ndatabase = 'warehouse'\n";
    let parts = [DEBEZIUM, &sink, table, &fault("7s", "kill = 'warehouse'", "3s")];

    let patient = "out.connection.restart.on.errors=true";
    run(&parts, &[]).has(FAILED, &[], &[]);
    run(&parts, &[patient]).has(&[], &["copy.missing"], &["copy.equal"]);
    run(&parts, &[patient, "connector.out.start=8s"]).has(FAILED, &[], &[]);
}

#[test]
fn only_aivens_source_declares_exactly_once() {
    let required = ["exactly.once.source.support=enabled", "in.exactly.once.support=required"];
    assert!(read(&[POLLING], &required).unwrap_err().contains("does not support exactly-once"));
    read(&[&POLLING.replace("io.confluent", "io.aiven")], &required).unwrap();
}

#[test]
fn confluents_patterns_match_qualified_names_and_need_mappings() {
    let source =
        POLLING.replace("\"timestamp.column.name\" = \"updated_at\"", "'table.include.list' = '.*orders'");
    let parts = [
        &source,
        "'timestamp.columns.mapping' = '.*:[updated_at]'\n'incrementing.column.mapping' = '.*:id'\n",
    ];
    assert_eq!(read(&parts, &[]).unwrap().reservations(), []);

    for (setting, message) in [
        ("in.incrementing.column.name=id", "cannot be combined with incrementing.column.name"),
        ("in.table.include.list=orders", "must match SCHEMA.TABLE"),
        ("in.table.include.list=public.ORDERS", "must match SCHEMA.TABLE"),
        ("in.incrementing.column.mapping=orders:id", "exactly one entry must match the table public.orders"),
        ("in.mode=timestamp", "does not use incrementing.column.mapping"),
    ] {
        let error = read(&parts, &[setting]).expect_err(setting);
        assert!(error.contains(message), "{setting}: {error}");
    }
}

#[test]
fn a_setting_that_is_not_obeyed_is_a_reservation_unless_it_is_harmless() {
    let unwrap = "transforms = 'u'\n'transforms.u.type' = 'io.debezium.transforms.ExtractNewRecordState'\n";
    for (setting, is_reserved) in [
        ("in.snapshot.mode=never", true),
        ("in.transforms.u.delete.handling.mode=rewrite", true),
        ("in.transforms.u.drop.fields.header.name=x", true),
        ("in.producer.override.interceptor.classes=Mine", true),
        ("in.message.key.columns=x", true),
        ("in.provide.transaction.metadata=true", true),
        ("in.slot.name=${env:SLOT}", true),
        ("connect.config.worker.sync.timeout.ms=1", true),
        ("in.provide.transaction.metadata=false", false),
        ("in.transforms.unlisted.field=x", false),
        ("in.database.password=${env:PASSWORD}", false),
        ("in.plugin.name=pgoutput", false),
    ] {
        let found = read(&[DEBEZIUM, unwrap], &[setting]).unwrap().reservations();
        let kinds = Vec::from_iter(found.iter().map(|it| it.kind));
        assert_eq!(kinds, is_reserved.then_some(ReservationKind::SettingIgnored).as_slice(), "{setting}");
    }
}

#[test]
fn a_known_difference_is_a_reservation_only_in_a_run_that_meets_it() {
    let pause = |lasts| fault("8s", "pause = 'database'", lasts);
    assert_eq!(run(&[DEBEZIUM, &pause("2s")], &[]).record().reservations, []);
    run(&[DEBEZIUM, &pause("32s")], &["duration=45s"]).says("gave up on a silent database");

    let keyed = "transforms = 'k'\n'transforms.k.type' = 'org.apache.kafka.connect.transforms.ExtractField$Key'\n'transforms.k.field' = 'id'\n";
    run(&[&mysql(), keyed], &[]).says("would fail on Debezium's schema changes");
    assert_eq!(run(&[&mysql(), keyed], &["in.include.schema.changes=false"]).record().reservations, []);

    let narrow = "[[table]]\nname = 'copy'\nkey = 'id'\ncolumns = { amount = 'int' }\n";
    run(&[POLLING, SINK, narrow], &[]).says("which a real table refuses");
    assert_eq!(run(&[POLLING, SINK, narrow], &["out.auto.evolve=true"]).record().reservations, []);
}
