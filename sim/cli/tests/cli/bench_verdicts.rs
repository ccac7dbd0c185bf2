//! Tests that a benchmark passes only if it has shown what was asked.

use std::path::{Path, PathBuf};

use trial_reports::{BenchRecord, RunState, Verdict};

use crate::harness::{Cluster, bench, folder, text, trial_in};

const SMALL: &str = "--brokers 1 --broker-config offsets.topic.num.partitions=1 --partitions 1 --producers 1";
/// One record in 200 is too large for the topic, which is fewer than a sustained run may lack.
const REFUSED: &str =
    "--payload rare.txt --topic-config max.message.bytes=2000 --producer-config batch.size=100";

/// Makes a folder with the payload of [`REFUSED`].
fn with_payload(test: &str) -> PathBuf {
    let folder = folder(test);
    let line = |number: usize| format!("{number:0width$}\n", width = if number == 50 { 5_000 } else { 50 });
    std::fs::write(folder.join("rare.txt"), String::from_iter((0..200).map(line))).unwrap();
    folder
}

/// Runs a benchmark, and checks that its exit code, its text, its page and its JSON all have this verdict.
#[track_caller]
fn judged(folder: &Path, flags: &str, verdict: Verdict) -> (BenchRecord, String) {
    let output = bench(folder, &Vec::from_iter(flags.split_whitespace().chain(["--report", "out"])));
    let said = text(&output.stdout);
    let code = match verdict {
        Verdict::Pass => 0,
        Verdict::Fail => 1,
        Verdict::Inconclusive => 2,
    };
    assert_eq!(output.status.code(), Some(code), "{flags}: {said}{}", text(&output.stderr));
    assert!(!text(&output.stderr).contains("error:"), "{flags}: {output:?}");

    let read = |file: &str| std::fs::read_to_string(folder.join("out").join(file)).unwrap();
    let record: BenchRecord = serde_json::from_str(&read("bench.json")).unwrap();
    assert_eq!(record.verdict, Some(verdict));
    if verdict != Verdict::Pass {
        assert!(said.starts_with(verdict.word()), "{said}");
        assert!(read("report.html").contains(&format!("\"answer\">{}", verdict.word())));
    }
    (record, said)
}

#[test]
fn failed_records_fail_every_kind_of_benchmark() {
    let folder = with_payload("bench-refused-records");
    for question in [
        "--rate 400/s --duration 1s --warmup 1s",
        // Here the only large record falls into the warm-up.
        "--rate 50/s --duration 1s --warmup 2s",
        "--records 400",
        "--rate 400/s --duration 1s --warmup 1s --sweep linger.ms=0,5",
        "--duration 1s --warmup 1s --machine-config nic=1MB/s --producer-config buffer.memory=100000",
    ] {
        let (_, said) =
            judged(&folder, &format!("{SMALL} {REFUSED} --consumers 0 {question}"), Verdict::Fail);
        assert!(
            said.starts_with("FAIL: The producers gave up on") && said.contains("max.message.bytes"),
            "{said}"
        );
    }
}

#[test]
fn records_that_are_refused_without_an_answer_fail_a_benchmark() {
    let folder = with_payload("bench-refused-without-acks");
    let load = "--acks 0 --consumers 0 --rate 400/s --duration 1s --warmup 1s";
    let (_, said) = judged(&folder, &format!("{SMALL} {REFUSED} {load}"), Verdict::Fail);
    assert!(said.contains("--acks 1"), "{said}");
    judged(&folder, &format!("{SMALL} {load}"), Verdict::Pass);

    let served = Cluster::single(&folder);
    let load = format!("{load} --bootstrap {} --partitions 1 --producers 1", served.bootstrap);
    let (record, _) = judged(&folder, &format!("{REFUSED} {load}"), Verdict::Fail);
    assert_eq!(
        Vec::from_iter(record.failed_records().into_iter().map(|(error, _)| error)),
        ["CONNECTION_CLOSED"]
    );
}

#[test]
fn failed_records_fail_a_load_in_parts() {
    let folder = with_payload("bench-refused-parts");
    let served = Cluster::single(&folder);
    let load = "--rate 50/s --duration 1s --warmup 2s --consumers 0 --producers 2 --partitions 1 --parts 2";
    let (record, _) =
        judged(&folder, &format!("--bootstrap {} {REFUSED} {load}", served.bootstrap), Verdict::Fail);
    assert_eq!(record.runs[0].state, RunState::Failed);
}

#[test]
fn a_counted_run_ends_with_its_last_read() {
    let slow = "--consumer-config fetch.min.bytes=1000000 --consumer-config fetch.max.wait.ms=2000";
    let flags = format!("{SMALL} --consumers 1 --size 100B --records 500 {slow}");
    let (record, _) = judged(&folder("bench-counted-reads"), &flags, Verdict::Pass);

    let group = &record.runs[0].loads[0].groups[0];
    assert_eq!([group.read_records, group.end_to_end.count()], [500, 500]);
}

#[test]
fn consumers_that_cannot_finish_fail_the_run_and_show_in_its_latency() {
    let folder = folder("bench-unread");
    let scenario = r#"duration = "30s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [
  { kind = "produce", topic = "orders", rate = "100/s" },
  { kind = "consume", topic = "orders", processing_time = "500ms", config = { "max.poll.records" = 1 } },
]"#;
    std::fs::write(folder.join("slow.toml"), scenario).unwrap();
    let (record, said) = judged(&folder, "slow.toml --duration 2s --warmup 1s", Verdict::Fail);

    let load = &record.runs[0].loads[0];
    assert!(said.starts_with("FAIL: The consumers never read"), "{said}");
    assert!(load.groups[0].end_to_end.count() >= load.unread && load.unread > load.acked_records / 2);
}

#[test]
fn records_that_never_arrive_with_acks_0_fail_the_run() {
    let load =
        "--consumers 1 --rate 100/s --duration 1s --warmup 1s --acks 0 --topic-config max.message.bytes=500";
    let (_, said) = judged(&folder("bench-unarrived"), &format!("{SMALL} {load}"), Verdict::Fail);
    assert!(said.contains("never read") && said.contains("--acks 1"), "{said}");
}

#[test]
fn a_goal_that_repetitions_miss_is_a_failure() {
    let load = "--consumers 0 --rate 2k/s --size 100B --duration 1s --warmup 1s --repeat 2 --p99 1ms";
    judged(&folder("bench-missed-goal"), &format!("{SMALL} {load}"), Verdict::Fail);
}

#[test]
fn a_benchmark_that_shows_nothing_is_inconclusive_unless_that_is_allowed() {
    let folder = folder("bench-inconclusive");
    for (load, kind) in [
        ("--rate 1/s --duration 1s", "too-short"),
        ("--rate 1000/s --duration 1ms", "too-short"),
        ("--rate 20/s --duration 1s --sweep linger.ms=50,60 --p99 10ms", "too-short"),
        ("--rate 100/s --duration 1s --sweep broker:queued.max.requests=1,500", "setting-ignored"),
    ] {
        let flags = format!("{SMALL} --consumers 0 --warmup 1s {load}");
        let (_, said) = judged(&folder, &flags, Verdict::Inconclusive);
        assert!(said.contains(&format!("{kind}`.")), "{said}");
        judged(&folder, &format!("{flags} --allow {kind}"), Verdict::Pass);
    }
}

#[test]
fn a_condition_cannot_pass_on_the_figures_of_a_broken_benchmark() {
    let folder = with_payload("bench-compare-broken");
    judged(&folder, &format!("{SMALL} {REFUSED} --consumers 0 --records 400"), Verdict::Fail);

    let output = trial_in(&folder).args(["compare", "out", "--fail-if", "p50 > 10s"]).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(text(&output.stdout).starts_with("A has 2 records failed."), "{output:?}");
}

#[test]
fn records_from_before_the_join_are_not_owed_to_consumers_that_start_at_the_end() {
    let load =
        "--brokers 1 --partitions 60 --producers 1 --consumers 1 --rate 50/s --duration 1s --warmup 1s";
    judged(
        &folder("bench-latest"),
        &format!("{load} --consumer-config auto.offset.reset=latest"),
        Verdict::Pass,
    );
}

#[test]
fn a_backlog_that_consumers_jump_over_gets_its_cause() {
    let flags =
        "--rate 100/s --duration 1s --warmup 1s --backlog 3s --consumer-config auto.offset.reset=latest";
    let (_, said) = judged(&folder("bench-skipped-backlog"), &format!("{SMALL} {flags}"), Verdict::Fail);
    assert!(said.contains("auto.offset.reset=earliest") && !said.contains("catch up within"), "{said}");
}

#[test]
fn a_size_that_is_too_rare_to_be_met_is_no_pass() {
    let folder = folder("bench-rare-size");
    let flags = format!("{SMALL} --rate 100/s --duration 2s --size");

    let (_, said) = judged(&folder, &format!("{flags} 200B:999,2kB:1"), Verdict::Inconclusive);
    assert!(said.contains("one record in 1,000"), "{said}");
    judged(&folder, &format!("{flags} 200B:9,2kB:1"), Verdict::Pass);
}

#[test]
fn a_flood_without_acknowledgements_is_not_blamed_on_the_consumers() {
    let flags = "--acks 0 --rate 50k/s --record-size 10KB --duration 10s --machine-config nic=10MB/s";
    let (_, said) = judged(&folder("bench-flood"), flags, Verdict::Fail);
    assert!(said.starts_with("FAIL: The load is too high"), "{said}");
}
