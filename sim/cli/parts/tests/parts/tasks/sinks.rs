//! Sinks: commits, redelivery, errors and dead letters.

use trial_connect_worker::task::{Stage, TaskState};

use super::rig::Action::{Abandon, Pause, Sink, Source, Stop};
use super::rig::run;
use super::{numbers, up_to};

const QUICK: &str = "consumer.session.timeout.ms=6000 consumer.heartbeat.interval.ms=500";
const READ_LETTERS: &str = "topics=dlq value.converter=String";

#[test]
fn a_stop_commits_and_a_crash_does_not() {
    let with = |end| {
        let script =
            [(4000, Source("in", "")), (4000, Sink("out", "")), (5550, end), (6000, Sink("out", ""))];
        let rig = run(QUICK, "", &script);
        (rig.numbers(1), rig.numbers(2))
    };
    assert_eq!(with(Stop(1)), (up_to(14), (14..20).collect()));
    assert_eq!(with(Abandon(1)), (up_to(14), (8..20).collect()));
}

#[test]
fn pre_commit_holds_offsets_back() {
    let script = [
        (4000, Source("in", "")),
        (4000, Sink("out", "commit.max=5")),
        (9000, Stop(1)),
        (10_000, Sink("out", "")),
    ];
    assert_eq!(run("", "", &script).numbers(2), (5..20).collect::<Vec<_>>());
}

#[test]
fn a_rebalance_commits_before_it_gives_a_partition_up() {
    let script =
        [(4000, Source("in", "count=60")), (4000, Sink("out", "")), (6000, Sink("out", "")), (8000, Stop(1))];
    let rig = run(&format!("{QUICK} offset.flush.interval.ms=60000"), "", &script);
    assert_eq!([rig.numbers(1), rig.numbers(2)].concat(), up_to(60));
}

#[test]
fn a_refused_batch_comes_again_and_the_member_stays() {
    let script = [
        (4000, Source("in", "")),
        (4000, Sink("out", "refusals=9 consumer.override.max.poll.interval.ms=4000")),
    ];
    assert_eq!(run(QUICK, "", &script).numbers(1), up_to(20));
}

#[test]
fn a_put_that_outlasts_the_poll_interval_is_repeated() {
    let script = [
        (4000, Source("in", "")),
        (7000, Sink("out", "busy.ms=6000 consumer.override.max.poll.interval.ms=4000")),
    ];
    assert_eq!(run(QUICK, "", &script).numbers(1), numbers([0..20, 0..20]));
}

#[test]
fn a_paused_sink_commits_and_keeps_its_partitions() {
    let worker = "offset.flush.interval.ms=60000";
    let rig = run(worker, "", &[(4000, Source("in", "")), (4000, Sink("out", "")), (5550, Pause(1, true))]);
    let figures = rig.tasks[1].figures();
    assert_eq!((rig.tasks[1].state(), rig.numbers(1)), (&TaskState::Paused, up_to(14)));
    assert_eq!((figures.partitions, figures.commits, figures.records_active), (1, 1, 0));

    let script =
        [(4000, Source("in", "")), (4000, Sink("out", "")), (5550, Pause(1, true)), (9000, Pause(1, false))];
    assert_eq!(run(worker, "", &script).numbers(1), up_to(20));
}

#[test]
fn a_pattern_finds_new_topics() {
    let sink = Sink("out", "topics= topics.regex=new-.* consumer.override.metadata.max.age.ms=2000");
    let rig = run(
        "",
        "",
        &[(4000, sink), (5000, Source("a", "topic=new-a")), (9000, Source("b", "topic=new-b count=25"))],
    );
    assert_eq!((rig.tasks[0].figures().partitions, rig.numbers(0)), (2, up_to(25)));
}

#[test]
fn a_poison_record_fails_each_new_task_at_the_same_offset() {
    const STRICT: &str = "transforms=f transforms.f.type=Flatten$Value";
    let rig = run(
        "",
        "",
        &[(4000, Source("in", "poison=3")), (4000, Sink("out", STRICT)), (9000, Sink("out", STRICT))],
    );

    assert_eq!((rig.numbers(1), rig.numbers(2)), (up_to(3), Vec::new()));
    for task in [1, 2] {
        let failure = rig.tasks[task].failure().unwrap();
        assert_eq!((failure.stage, failure.record.as_ref().unwrap().1.0), (Stage::Transformation, 3));
        assert!(rig.trace(task).contains("Tolerance exceeded in error handler\nCaused by:"));
    }
}

#[test]
fn dead_letters_keep_their_bytes_and_tell_their_error() {
    const TOLERANT: &str = "errors.tolerance=all errant=9 transforms=f transforms.f.type=Flatten$Value \
        errors.deadletterqueue.topic.name=dlq errors.deadletterqueue.topic.replication.factor=1 \
        errors.deadletterqueue.context.headers.enable=true";
    let script = [
        (4000, Source("in", "poison=3")),
        (4000, Sink("out", TOLERANT)),
        (9000, Sink("letters", READ_LETTERS)),
    ];
    let rig = run("", "", &script);

    assert_eq!(rig.numbers(1), numbers([0..3, 4..9, 10..20]));
    assert_eq!((rig.tasks[1].figures().dead_letter_requests, rig.tasks[1].figures().records_active), (2, 0));
    let letters = rig.records(2).iter().map(|letter| {
        let headers: Vec<_> =
            letter.record.headers[..7].iter().map(|header| header.value.to_string()).collect();
        format!("{} {}", letter.record.value, headers.join(" "))
    });
    assert_eq!(
        letters.collect::<Vec<_>>(),
        [
            r#""oops" orders 0 3 out 0 TRANSFORMATION org.apache.kafka.connect.transforms.Flatten$Value"#,
            r#"{"n":9} orders 0 9 out 0 TASK_PUT ScriptedTask"#
        ]
    );
    assert_eq!(rig.records(2)[0].record.headers[0].name, "__connect.errors.topic");
}

#[test]
fn tolerance_does_not_cover_put_and_a_queue_needs_its_replicas() {
    let script = [
        (4000, Source("in", "")),
        (4000, Sink("a", "errors.tolerance=all fatal=5")),
        (4000, Sink("b", "errors.deadletterqueue.topic.name=dlq")),
    ];
    let rig = run("", "", &script);

    assert!(rig.trace(1).ends_with("ConnectException: never") && !rig.tasks[1].failure().unwrap().tolerable);
    assert!(rig.trace(2).contains("Could not initialize dead letter queue"), "{}", rig.trace(2));
}

#[test]
fn records_pass_through_each_format_of_the_registry() {
    for format in ["Avro", "Protobuf", "JsonSchema"] {
        let worker = format!("value.converter={format} value.converter.schema.registry.url=http://registry");
        let rig = run(&worker, "[registry]", &[(9000, Source("in", "")), (9000, Sink("out", ""))]);
        assert_eq!(
            rig.numbers(1),
            up_to(20),
            "{format}: {:?}",
            rig.tasks[0].failure().or(rig.tasks[1].failure())
        );
    }
}

#[test]
fn only_retries_outlast_a_registry_that_is_away() {
    let worker = "value.converter=Avro value.converter.schema.registry.url=http://registry";
    let file = "[registry]\n[[fault]]\nat = '11s'\nkill = 'registry-0'\nfor = '8s'";
    let script =
        [(8000, Source("in", "")), (11_100, Sink("a", "")), (11_100, Sink("b", "errors.retry.timeout=-1"))];
    let rig = run(worker, file, &script);

    assert!(rig.trace(1).contains("RetriableException"), "{}", rig.trace(1));
    assert_eq!(rig.numbers(2), up_to(20));
    assert!(rig.tasks[2].figures().retries > 0);
}
