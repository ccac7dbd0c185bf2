//! The cache, queries, routing and bad records.

use std::sync::Arc;

use expect_test::expect;
use trial_streams_operators::serdes::{long, string};
use trial_streams_operators::{
    Codec, Consumed, Counts, Emitted, Format, JoinKind, Plan, Position, Produced, Progress, RecordError,
    Route, SourceRecord, StoreId, Task, TopicId, TopologyDriver, Type, Value, Windows,
};

use crate::{pair, plan, text, value};

fn record(key: &str, timestamp: i64) -> SourceRecord<'_> {
    let position = Position { partition: 3, offset: 7 };
    SourceRecord {
        topic: TopicId(0),
        position,
        key: Some(key.as_bytes()),
        value: Some(b"x"),
        timestamp,
        headers: &[],
    }
}

fn feed(task: &mut Task, records: &[(&str, i64)]) -> Vec<Emitted> {
    let mut out = Vec::new();
    for &(key, timestamp) in records {
        task.process(&record(key, timestamp), &mut out).unwrap();
    }
    out
}

fn windowed_count() -> Plan {
    plan(|b| {
        b.stream("l", text())
            .group_by_key()
            .windowed_by(Windows::tumbling(10).retention(20))
            .count()
            .to_stream()
    })
}

#[test]
fn the_cache_answers_queries_and_emits_each_key_once() {
    let mut task = Task::new(&windowed_count(), 0, 1000);
    let mut out = feed(&mut task, &[("a", 1), ("b", 2), ("a", 3)]);
    assert!(out.is_empty() && task.store(StoreId(0)).is_empty());
    assert_eq!(task.get(StoreId(0), &"a".into())[0].value, Value::BigInt(2));
    let cached = task.scan(StoreId(0));
    task.flush(&mut out).unwrap();
    let routes: Vec<_> = out.iter().map(Emitted::route).collect();
    assert_eq!(routes, [Route::TaskPartition, Route::Key(b"b"), Route::TaskPartition, Route::Key(b"a")]);
    assert_eq!((cached.len(), task.scan(StoreId(0))), (2, cached));
}

#[test]
fn a_full_cache_flushes_itself() {
    let mut task = Task::new(&windowed_count(), 0, 100);
    assert_eq!(feed(&mut task, &[("a", 1), ("a", 2)]).len(), 0);
    assert_eq!(feed(&mut task, &[("b", 3)]).len(), 4);
}

#[test]
fn old_windows_expire_and_late_records_are_counted() {
    let mut task = Task::new(&windowed_count(), 0, 0);
    feed(&mut task, &[("a", 1), ("a", 11), ("ab", 12), ("a", 21), ("a", 19)]);
    let starts: Vec<_> =
        task.get(StoreId(0), &"a".into()).iter().map(|row| row.window.unwrap().start).collect();
    assert_eq!(starts, [10, 20]);
    assert_eq!(task.counts(), Counts { processed: 5, late: 1, ..Counts::default() });
    assert_eq!(task.progress().to_string(), "21;1=21");
    assert!("AQAAAXc=".parse::<Progress>().is_err());

    let before = task.store(StoreId(0)).clone();
    let write = &feed(&mut task, &[("a", 22)])[0];
    assert_eq!(before.first_difference(task.store(StoreId(0))).as_deref(), write.key.as_deref());
}

#[test]
fn a_source_can_choose_the_timestamp() {
    let by_offset = text().prepare(|record, position| {
        record.timestamp = position.offset;
        Ok(())
    });
    let mut task = Task::new(&plan(|b| b.stream("l", by_offset)), 0, 0);
    assert_eq!(task.timestamp_of(&record("a", 99)), 7);
    assert_eq!((feed(&mut task, &[("a", 99)])[0].timestamp, task.stream_time()), (7, Some(7)));
}

#[test]
fn a_foreign_key_response_returns_to_the_subscribers_partition() {
    let plan = plan(|b| {
        b.table("l", text()).join_foreign_key(&b.table("r", text()), JoinKind::Left, value, pair).to_stream()
    });
    let sent = feed(&mut Task::new(&plan, 0, 0), &[("a", 1)]).pop().unwrap();
    assert_eq!(sent.route(), Route::Key(b"x"));
    let received = SourceRecord {
        headers: &[],
        topic: sent.topic,
        value: sent.value.as_deref(),
        position: Position::default(),
        ..record("x", 1)
    };
    let mut out = Vec::new();
    Task::new(&plan, 1, 0).process(&received, &mut out).unwrap();
    assert_eq!(out.last().unwrap().route(), Route::Partition(3));
}

#[test]
fn bad_records_are_skipped_with_one_message_each() {
    let mut driver = TopologyDriver::new(&plan(|b| b.stream("l", Consumed::with(long(), string()))));
    let results = [
        driver.pipe("l", Some(b"abc"), None, 0),
        driver.pipe("l", None, None, -1),
        driver.pipe("l", Some(&[0; 8]), None, 0),
        driver.pipe("out", None, None, 0),
    ];
    expect![[r#"
        cannot read the record at offset 0 of `l`, partition 0: in its key, a long has 8 bytes, not 3
        cannot read the record at offset 1 of `l`, partition 0: the timestamp -1 is out of range; use milliseconds since 1970
        cannot write a record to `out`: `0` is not a string; choose another serde
        the plan does not read the topic `out`
    "#]].assert_eq(&results.map(|result| format!("{}\n", result.unwrap_err())).concat());
    driver.pipe("l", None, Some(b"good"), 0).unwrap();
    assert_eq!(driver.read("out").len(), 1);
    assert_eq!(
        driver.tasks()[0].counts(),
        Counts { processed: 4, undecodable: 2, unencodable: 1, ..Counts::default() }
    );
}

#[test]
fn codecs_serve_as_serdes() {
    let codec = |format| Arc::new(Codec::new(format, Type::String));
    let mut driver = TopologyDriver::new(&plan(|b| {
        b.stream("l", text()).to("json", Produced::with(codec(Format::None), codec(Format::Json)));
        b.stream("json", Consumed::with(string(), codec(Format::Json)))
    }));
    driver.pipe("l", Some(b"a"), Some(b"x"), 0).unwrap();
    let written = &driver.read("json")[0];
    assert_eq!((written.route(), written.value.as_deref()), (Route::Any, Some(&b"\"x\""[..])));
    assert_eq!(driver.read("out").len(), 1);
}

#[test]
fn the_driver_stops_a_plan_that_feeds_itself() {
    let mut driver = TopologyDriver::new(&plan(|b| b.stream("out", text())));
    assert!(matches!(driver.pipe("out", None, None, 0), Err(RecordError::Endless { .. })));
}
