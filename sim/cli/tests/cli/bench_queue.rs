//! End-to-end tests of `trial bench --queue`.

use std::net::TcpListener;

use trial_bench::queue::{ContenderKind, Figures, QueueRecord};
use trial_reports::{RunState, TargetKind};

use crate::harness::{Cluster, bench, folder, text};

/// A comparison small enough for a debug build.
const SMALL: &str = "--queue --workers 4 --brokers 1 --size 10B --broker-config offsets.topic.num.partitions=1 \
                     --broker-config share.coordinator.state.topic.num.partitions=1";

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

fn compared(test: &str, flags: &str) -> QueueRecord {
    let output = bench(&folder(test), &words(&format!("{SMALL} --json {flags}")));
    assert_eq!(output.status.code(), Some(0), "{}{}", text(&output.stdout), text(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("it prints a record")
}

fn share_and_consumer(record: &QueueRecord) -> [&Figures; 2] {
    let [share, consumer] = &record.contenders[..] else { panic!("Kafka has two contenders") };
    assert_eq!([share.kind, consumer.kind], [ContenderKind::ShareGroup, ContenderKind::ConsumerGroup]);
    [&share.figures, &consumer.figures]
}

#[test]
fn both_groups_do_the_same_work() {
    let flags = "--rate 50/s --duration 6s --slow-jobs 0 --failures 20 --poison 5";
    let record = compared("queue-same", flags);
    let [share, consumer] = share_and_consumer(&record);

    assert_eq!((record.jobs, record.contenders[0].target.kind), (300, TargetKind::Simulated));
    assert_eq!(share.finished + share.given_up, 300);
    assert!(share.given_up > 5 && share.retries > 50, "{record:?}");
    assert_eq!(
        (share.finished, share.given_up, share.retries),
        (consumer.finished, consumer.given_up, consumer.retries)
    );
    assert_eq!((share.redeliveries, consumer.redeliveries), (share.retries, 0));
    assert_eq!(compared("queue-same", flags), record);
}

#[test]
fn a_slow_job_holds_up_only_the_consumer_group() {
    let record =
        compared("queue-slow", "--rate 50/s --duration 20s --slow-jobs 1.5 --slow-time 1s --failures 0");
    let [share, consumer] = share_and_consumer(&record).map(|it| it.latency.percentile(900_000).unwrap());
    assert!(consumer > 3 * share, "{share} and {consumer} ns");
}

#[test]
fn a_consumer_group_uses_one_worker_per_partition() {
    let folder = folder("queue-partitions");
    let flags = format!("{SMALL} --partitions 1 --rate 100/s --duration 3s --slow-jobs 0 --report out");
    let summary = text(&bench(&folder, &words(&flags)).stdout);
    let read = |file: &str| std::fs::read_to_string(folder.join("out").join(file)).unwrap();
    let record: QueueRecord = serde_json::from_str(&read("queue.json")).unwrap();

    let [share, consumer] = share_and_consumer(&record);
    assert_eq!([share.state, consumer.state], [RunState::Sustained, RunState::Overloaded]);
    assert_eq!(consumer.idle_hundredths / 10, 30);

    let json: serde_json::Value = serde_json::from_str(&read("queue.json")).unwrap();
    assert_eq!(
        Vec::from_iter(record.notes.iter().map(|note| note.kind.name())),
        ["workers", "model-error", "measurement"]
    );
    assert_eq!(json["typed_notes"][0], serde_json::json!({ "kind": "workers", "what": json["notes"][0] }));

    for shown in [summary, read("report.html").replace('\u{a0}', " "), read("trial-summary.md")] {
        for expected in ["in simulated time", "The consumer group fell behind", "3 of its 4 workers"] {
            assert!(shown.contains(expected), "{expected}: {shown}");
        }
    }
}

#[test]
fn bad_flags_are_refused() {
    let folder = folder("queue-refused");
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    for (flags, expected) in [
        ("--queue --kafka 4.1", "share groups need Kafka 4.2 or later"),
        ("--workers 3", "--workers describes the jobs of --queue"),
        ("--max --poison 3", "--poison describes the jobs of --queue"),
        ("--queue --consumers 3", "cannot be used with"),
        ("--queue --failures 101", "from 0 to 100"),
        ("--queue --attempts 6", "1..=5"),
        ("--queue --workers 0", "1..=500"),
        ("--queue --processing-time 0ms", "longer than zero"),
        ("--queue --rate 1000M/s --duration 365d", "lower --rate or --duration"),
        ("--queue --consumer-config share.acknowledgement.mode=implicit", "remove this config"),
        ("--queue --consumer-config share.acquire.mode=all", "share.acquire.mode"),
        ("--queue --consumer-config max.pol.records=1", "max.pol.records"),
        (&format!("{SMALL} --broker-config group.share.max.size=2"), "use fewer --workers"),
        (&format!("--queue --rabbitmq amqp://{closed}"), "nothing is listening"),
        (&format!("--rabbitmq amqp://{closed} --serve"), "add --queue"),
    ] {
        let output = bench(&folder, &words(flags));
        let message = text(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{flags}: {message}");
        assert!(message.contains(expected), "{flags}: {message}");
    }
    assert!(!folder.join("trial-report").exists());
}

#[test]
fn a_real_cluster_needs_share_groups_and_is_left_empty() {
    let folder = folder("queue-real");
    let on = |cluster: &Cluster| {
        let flags = "--queue --workers 2 --rate 10/s --duration 2s --slow-jobs 0 --json --bootstrap";
        let output = bench(&folder, &words(&format!("{flags} {}", cluster.bootstrap)));
        cluster.assert_empty("");
        output
    };

    let refused = text(&on(&Cluster::single(&folder)).stderr);
    assert!(refused.contains("cannot use share groups: they need Kafka 4.2 or later"), "{refused}");

    let output = on(&Cluster::serve(&folder, &["--kafka", "4.4"]));
    assert!(!output.stdout.is_empty(), "{}", text(&output.stderr));
    let record: QueueRecord = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(share_and_consumer(&record).map(|it| it.finished + it.given_up), [20, 20]);
    assert_eq!(record.contenders[0].target.kind, TargetKind::Real);
}

#[test]
fn a_comparison_in_which_no_job_is_finished_is_inconclusive() {
    let output = bench(&folder("queue-all-fail"), &words(&format!("{SMALL} --duration 5s --failures 100")));
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(text(&output.stdout).contains("No job was finished"), "{output:?}");
}
