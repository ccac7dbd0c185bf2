//! Tests that `trial bench` follows its flags and files, or says where it does not.

use std::path::Path;

use trial_reports::{BenchRecord, RunState};

use crate::harness::{bench, folder, text};

const SMALL: &str = "--brokers 1 --broker-config offsets.topic.num.partitions=1 --duration 1s --json";

/// Returns the record and the standard error of a benchmark that succeeds.
fn measure(folder: &Path, flags: &str) -> (BenchRecord, String) {
    let output = bench(folder, &Vec::from_iter(SMALL.split(' ').chain(flags.split_whitespace())));
    assert_eq!(output.status.code(), Some(0), "{flags}: {}", text(&output.stderr));
    (serde_json::from_slice(&output.stdout).expect("it prints a record"), text(&output.stderr))
}

#[test]
fn no_warm_up_is_too_short_for_the_first_join() {
    for flags in [
        "--warmup 1s --consumer-config enable.auto.commit=true",
        "--warmup 1ms --consumer-config group.protocol=consumer",
    ] {
        let flags = format!("--rate 100/s --partitions 2 --producers 1 --consumers 2 {flags}");
        let (record, _) = measure(&folder("bench-join"), &flags);
        let group = &record.runs[0].loads[0].groups[0];
        assert!((98..=102).contains(&group.read_records), "{flags}: {}", group.read_records);
        assert_eq!(record.runs[0].state, RunState::Sustained, "{flags}");
    }
}

#[test]
fn a_files_rate_far_out_of_reach_asks_for_the_highest() {
    let folder = folder("bench-flat-out");
    let workload = "topics: 1\npartitionsPerTopic: 1\nmessageSize: 20000\nuseRandomizedPayloads: true\n\
                    randomizedPayloadPoolSize: 1\nproducersPerTopic: 1\nproducerRate: 1000\ntestDurationMinutes: 5\n";
    std::fs::write(folder.join("w.yaml"), workload).expect("the write succeeds");
    let (record, _) = measure(&folder, "w.yaml --machine-config nic=2MB/s --warmup 1s");
    assert!(
        record.answer.starts_with("The file's 1,000/s is out of reach. The cluster sustains"),
        "{}",
        record.answer
    );
    let note = "The run measured 1.00 s, but the file asks for 5m; --duration sets it.";
    assert!(record.notes.iter().any(|other| other.what == note), "{:?}", record.notes);
}

#[test]
fn flags_without_effect_get_a_note() {
    let flags = "--rate 10/s --partitions 1 --producers 1 --consumers 0 --warmup 1s --acks 1 --producer-config acks=all \
                 --consumer-config fetch.min.bytes=2 --broker-config queued.max.requests=9 --broker-config num.io.threads=2";
    expect_test::expect![[r#"
        note: acks is given twice; the last --producer-config counts
        note: --broker-config queued.max.requests has no effect on Trial's brokers
        note: --consumer-config has no effect: the load has no consumers
    "#]]
    .assert_eq(&measure(&folder("bench-unheeded"), flags).1);
}

#[test]
fn sizes_and_headers_reach_the_batches_and_a_headers_value_is_not_stored() {
    let flags = "--rate 2000/s --partitions 2 --producers 1 --consumers 1 --size 100B:3,1kB..3kB:1";
    let (plain, _) = measure(&folder("bench-sizes"), flags);
    let (headed, _) =
        measure(&folder("bench-headers"), &format!("{flags} --header token=swordfish-swordfish"));

    let [plain_load, headed_load] = [&plain, &headed].map(|record| &record.runs[0].loads[0]);
    assert!((plain_load.acked_bytes / plain_load.acked_records).abs_diff(575) < 60);
    let overhead =
        |load: &trial_reports::LoadResult| (load.batch_bytes - load.acked_bytes) / load.acked_records;
    assert!((24..=28).contains(&(overhead(headed_load) - overhead(plain_load))));
    assert!(!serde_json::to_string(&headed).unwrap().contains("swordfish"));

    let each = Vec::from_iter(plain_load.partitions.iter().map(|it| (it.leader, it.figures.produce.records)));
    assert_eq!(each, [(Some(1), each[0].1), (Some(1), plain_load.acked_records - each[0].1)]);
}

#[test]
fn the_keys_of_kafkas_tool_choose_the_partitions() {
    let line = "kafka-producer-perf-test --num-records 300 --record-size 10 --throughput -1 --partitions 4";
    let (record, _) = measure(
        &folder("bench-key-range"),
        &format!("{line} --key-distribution range --record-key-range 1 --random-seed -5"),
    );
    let records =
        Vec::from_iter(record.runs[0].loads[0].partitions.iter().map(|it| it.figures.produce.records));
    // murmur2 of "0" is a multiple of 4.
    assert_eq!(records, [300, 0, 0, 0]);

    let alone = bench(
        &folder("bench-key-range"),
        &Vec::from_iter(line.split(' ').chain(["--record-key-range", "9"])),
    );
    assert!(text(&alone.stderr).contains("need each other"));
}
