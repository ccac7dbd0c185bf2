//! Mistakes in tables and in the configs of their connectors.

use super::{DEBEZIUM, POLLING, SINK, read};

#[test]
fn a_table_without_a_key_gets_one_message() {
    for key in ["", "key = ' '"] {
        let error = read(&["[[table]]\nname = 'events'\ninserts = '1/s'\n", key, POLLING], &[]).unwrap_err();
        assert!(error.contains("table events: it has no key") && error.lines().count() == 1, "{error}");
    }
}

#[test]
fn mistakes_are_named_without_the_password() {
    for (setting, message) in [
        ("table.orders.key=a,b", "needs a key of one column"),
        ("table.orders.timestamp=revision", "already has the column revision"),
        ("table.orders.inserts=1000000/s", "inserts can be at most 100,000/s"),
        ("table.orders.resolution=1us", "resolution must be whole milliseconds"),
        ("table.orders.rows_per_transaction=0", "rows_per_transaction must be from 1"),
        ("table.orders.rows=4000000000", "at most 1,000,000 rows"),
        ("in.mode=cdc", "String must be one of"),
        ("in.timestamp.column.name=modified", "must name updated_at"),
        ("in.incrementing.column.name=number", "counts up id, not number"),
        ("in.table.whitelist=odrers", "the database has orders"),
        ("in.table.include.list=(", "Invalid regex"),
        ("in.query=SELECT 1", "names a table after FROM"),
        ("out.pk.mode=none", "needs a key to find its row"),
        ("out.delete.enabled=true", "delete.enabled needs pk.mode=record_key"),
        ("out.auto.create=false", "the database has no table copy"),
        ("out.table.name.format=orders", "a sink cannot write to it"),
    ] {
        let error = read(&[POLLING, SINK], &[setting]).expect_err(setting);
        assert!(error.contains(message) && !error.contains("hunter2"), "{setting}: {error}");
    }
}

#[test]
fn two_connectors_cannot_share_a_slot() {
    let second = DEBEZIUM.replace("\"in\"", "'again'");
    assert!(read(&[DEBEZIUM, &second], &[]).unwrap_err().contains("use the same replication slot, debezium"));
    assert!(read(&[DEBEZIUM, &second, "'slot.name' = 'other'"], &[]).is_ok());
}

#[test]
fn settings_without_effect_get_a_note() {
    let scenario = read(
        &[POLLING],
        &["in.mode=timestamp", "in.numeric.mapping=best_fit", "in.query=SELECT * FROM orders WHERE id > 5"],
    );
    let notes = scenario.unwrap().notes().join("\n");
    assert!(notes.contains("numeric.mapping") && notes.contains("taken as SELECT *"), "{notes}");
    assert!(!notes.contains("poll.interval.ms"), "{notes}");
}
