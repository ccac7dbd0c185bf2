//! Rows that pass Debezium's routers.

use super::{DEBEZIUM, read, run};

const OUTBOX: &str = r#"
"table.include.list" = ".*outbox"
"transforms" = "o"
"transforms.o.type" = "io.debezium.transforms.outbox.EventRouter"
"transforms.o.table.expand.json.payload" = true

[[table]]
name = "outbox"
key = "id"
columns = { aggregatetype = "text", aggregateid = "text", payload = "json" }
values = { aggregatetype = ["order"] }
inserts = "10/s"
deletes = "5/s"
"#;

const SHARDS: &str = r#"
"table.include.list" = 'shard\d\.carts'
"transforms" = "r"
"transforms.r.type" = "io.debezium.transforms.ByLogicalTableRouter"
"transforms.r.topic.regex" = 'db\.shard\d\.(.*)'
"transforms.r.topic.replacement" = "all.$1"

[[table]]
name = "shard1.carts"
key = "id"
inserts = "5/s"
deletes = "2/s"

[[table]]
name = "shard2.carts"
key = "id"
inserts = "5/s"
"#;

#[test]
fn an_outbox_is_judged_by_its_payloads() {
    let outcome = run(&[DEBEZIUM, OUTBOX], &[]).has(&[], &["source.missed"], &[]);
    assert_eq!(outcome.figure("source.delivered"), 100);
    assert!(outcome.record().reservations.is_empty(), "{}", outcome.summary());
    outcome.says("outbox.event.order");

    let spread = OUTBOX.replace(r#"["order"]"#, r#"["order", "refund"]"#);
    run(&[DEBEZIUM, &spread], &[]).has(&[], &[], &[]).says("choose the topic by a column");
}

#[test]
fn a_topic_that_follows_the_time_of_an_outboxs_event_misses_nothing() {
    let by_day = ["in.transforms=o,t", "in.transforms.t.type=TimestampRouter"];
    run(&[DEBEZIUM, OUTBOX], &by_day).has(&[], &[], &[]).says("spread a table over several topics");
}

#[test]
fn shards_of_one_table_are_judged_in_one_topic() {
    let outcome = run(&[DEBEZIUM, SHARDS], &[]).has(&[], &["source.missed"], &["source.delivered"]);
    assert_eq!(
        outcome.summary().matches(".carts in all.carts, 0 missed").count(),
        2,
        "{}",
        outcome.summary()
    );
}

#[test]
fn values_need_a_column_of_their_type() {
    for (values, expected) in
        [("kind = [1]", "which `columns` lacks"), ("payload = []", "one or more of its type")]
    {
        let error = read(&[DEBEZIUM, &OUTBOX.replace(r#"aggregatetype = ["order"]"#, values)], &[]).err();
        assert!(error.as_ref().is_some_and(|error| error.contains(expected)), "{error:?}");
    }
}
