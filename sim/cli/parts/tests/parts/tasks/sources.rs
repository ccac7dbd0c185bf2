//! Sources, at least once and exactly once. Each gives a number every 100 ms.

use trial_connect_worker::task::{Stage, TaskState};

use super::rig::Action::{Abandon, Pause, Sink, Source, Stop};
use super::rig::run;
use super::{numbers, up_to};

const EXACTLY_ONCE: &str = "exactly.once.source.support=enabled";

#[test]
fn a_stop_repeats_nothing_and_an_idle_task_sleeps() {
    let script =
        [(4000, Sink("out", "")), (4000, Source("in", "")), (5550, Stop(1)), (6000, Source("in", ""))];
    let rig = run("", "", &script);

    assert_eq!(rig.numbers(0), up_to(20));
    assert_eq!((rig.tasks[1].state(), &rig.counter(1).committed[..]), (&TaskState::Stopped, &[7, 13][..]));
    assert_eq!(rig.counter(2).acknowledged, (14..20).map(|n| (n, Some(n))).collect::<Vec<_>>());
    assert_eq!(rig.used_topics, ["orders"; 3]);
    assert!(rig.tasks[0].is_caught_up() && rig.tasks[2].is_caught_up());
    assert!(rig.steps[2] < 40, "{} steps", rig.steps[2]);
}

#[test]
fn a_crash_repeats_the_records_since_the_last_commit() {
    let script =
        [(4000, Sink("out", "")), (4000, Source("in", "")), (5550, Abandon(1)), (6000, Source("in", ""))];
    assert_eq!(run("", "", &script).numbers(0), numbers([0..14, 8..20]));
}

#[test]
fn records_that_kafka_has_not_acknowledged_are_not_committed() {
    let fault = "[[fault]]\nat = '4750ms'\npartition = { between = [['rig'], ['broker-1']] }\nfor = '8s'";
    let rig = run("", fault, &[(4000, Source("in", "")), (8000, Abandon(0))]);

    assert_eq!(rig.tasks[0].figures().records_polled, 20);
    assert_eq!(rig.counter(0).committed, [5]);
}

#[test]
fn a_paused_source_is_not_polled() {
    let rig = run("", "", &[(4000, Source("in", "")), (4650, Pause(0, true))]);
    assert_eq!((rig.tasks[0].state(), &rig.counter(0).committed[..]), (&TaskState::Paused, &[4][..]));

    let rig =
        run(EXACTLY_ONCE, "", &[(4000, Source("in", "")), (5500, Pause(0, true)), (9000, Pause(0, false))]);
    assert_eq!((rig.tasks[0].state(), rig.counter(0).committed.last()), (&TaskState::Running, Some(&19)));
}

#[test]
fn tolerance_skips_what_a_transform_or_the_producer_refuses() {
    let script = [
        (4000, Sink("out", "")),
        (4000, Source("a", "errors.tolerance=all poison=3 transforms=f transforms.f.type=Flatten$Value")),
        (4000, Source("b", "errors.tolerance=all huge=3 topic=b")),
        (4000, Source("c", "huge=3 topic=c")),
    ];
    let rig = run("", "", &script);

    assert_eq!(rig.numbers(0), numbers([0..3, 4..20]));
    for task in [1, 2] {
        assert!(rig.counter(task).acknowledged.contains(&(3, None)));
        assert_eq!(
            (rig.tasks[task].figures().records_skipped, rig.tasks[task].figures().records_written),
            (1, 19)
        );
    }
    assert!(rig.trace(3).contains("Caused by: org.apache.kafka.common.errors.RecordTooLargeException"));
    assert_eq!(
        (rig.tasks[3].failure().unwrap().stage, &rig.counter(3).committed[..]),
        (Stage::KafkaProduce, &[2][..])
    );
}

#[test]
fn new_topics_follow_their_creation_group() {
    const GROUPS: &str = "topic=wide topic.creation.default.partitions=1 topic.creation.default.replication.factor=1 \
        topic.creation.groups=g topic.creation.g.include=w.* topic.creation.g.partitions=4";
    let script = [
        (4000, Source("a", GROUPS)),
        (
            4000,
            Source(
                "b",
                "topic=b topic.creation.default.partitions=1 topic.creation.default.replication.factor=3",
            ),
        ),
        (6000, Sink("out", "topics=wide")),
    ];
    let rig = run("", "", &script);

    assert_eq!((rig.tasks[2].figures().partitions, rig.numbers(2).len()), (4, 20));
    assert!(rig.trace(1).contains("cannot create the topic b"), "{}", rig.trace(1));
}

#[test]
fn exactly_once_survives_a_crash_inside_a_transaction() {
    const SLOW: &str = "count=60 transaction.boundary=interval transaction.boundary.interval.ms=2000";
    let script = [
        (4000, Sink("out", "")),
        (4000, Sink("offsets", "topics=offsets key.converter=String")),
        (4000, Source("in", SLOW)),
        (7000, Abandon(2)),
        (8000, Source("in", SLOW)),
    ];
    let rig = run(EXACTLY_ONCE, "", &script);

    assert_eq!(rig.numbers(0), up_to(60));
    assert!(rig.tasks[2].figures().records_written > rig.counter(2).acknowledged.len() as u64);
    assert_eq!(rig.tasks[2].figures().transactions, 1);
    assert_eq!(rig.records(1)[0].record.key.to_string(), r#"["in",{"table":"numbers"}]"#);
}

#[test]
fn a_new_task_fences_the_old_one() {
    let script = [
        (4000, Sink("out", "")),
        (4000, Sink("offsets", "topics=offsets key.converter=String")),
        (4000, Source("in", "count=60")),
        (7000, Source("in", "count=60")),
    ];
    let rig = run(EXACTLY_ONCE, "", &script);

    assert_eq!(rig.numbers(0), up_to(60));
    assert!(rig.trace(2).contains("PRODUCER"), "{}", rig.trace(2));
}

#[test]
fn only_the_connector_ends_its_own_transactions() {
    let script =
        [(4000, Sink("out", "")), (4000, Source("in", "transaction.boundary=connector")), (9000, Stop(1))];
    let rig = run(EXACTLY_ONCE, "", &script);

    assert_eq!((rig.numbers(0), &rig.counter(1).committed[..]), (up_to(16), &[7, 15][..]));
    assert_eq!(rig.tasks[0].sink_positions()[0].1.0, 23, "20 records, two commits and an abort");
}
