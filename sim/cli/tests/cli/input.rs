//! Runs scenarios as people write them, and the workloads and admin steps that their bug reports need.

use std::io::Write;
use std::process::Stdio;

use crate::harness::{folder, text, trial_in};

const BASE: &str = r#"
duration = "12s"
warmup = "2s"
topic = [{ name = "a", partitions = 2, replicas = 1 }, { name = "b", partitions = 2, replicas = 1 }]
[cluster]
nodes = 1
config = """
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
"""
"#;
const PRODUCE: &str = "kind = 'produce', topic = 'a', rate = '10/sec', keys = 100";
const CONSUME: &str = "kind = 'consume', topic = 'a', group = 'g'";
const PIPELINE: &str = "kind = 'pipeline', from = 'a', to = 'b', group = 'g'";

/// The outcome of a run.
struct Run {
    passed: bool,
    output: String,
    history: String,
}

/// Runs [`BASE`] from standard input with these workloads and further top-level entries.
fn run(test: &str, workloads: &[&str], more: &str) -> Run {
    let folder = folder(&format!("input-{test}"));
    let mut command = trial_in(&folder);
    command.args(["run", "-", "--history", "h.ndjson"]).stdin(Stdio::piped());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let scenario = format!("workload = [{{ {} }}]\n{more}{BASE}", workloads.join(" }, { "));
    child.stdin.take().unwrap().write_all(scenario.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    Run {
        passed: output.status.success(),
        output: text(&output.stderr) + &text(&output.stdout),
        history: std::fs::read_to_string(folder.join("h.ndjson")).unwrap_or_default(),
    }
}

impl Run {
    #[track_caller]
    fn is_inconclusive_with(&self, words: &str) {
        let is_inconclusive = !self.passed && self.output.contains(": INCONCLUSIVE");
        assert!(is_inconclusive && self.output.contains(words), "no gap with {words:?}:\n{}", self.output);
    }

    #[track_caller]
    fn passes_with(&self, words: &str) {
        assert!(self.passed && self.output.contains(words), "no pass with {words:?}:\n{}", self.output);
    }
}

#[test]
fn any_file_name_encoding_and_scenario_name_will_do() {
    let scenario =
        format!("\u{feff}name = 'Отказ лидера'\nworkload = {{ {PRODUCE} }}{BASE}").replace('\n', "\r\n");
    let folder = folder("input-utf-16");
    let bytes: Vec<u8> = scenario.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(folder.join("障害 1"), bytes).unwrap();
    let output = trial_in(&folder).args(["run", "障害 1", "--wire", "BYTES"]).output().unwrap();
    assert!(output.status.success() && text(&output.stdout).contains("Отказ лидера"), "{output:?}");
    run("name", &[PRODUCE], "name = '../../a/ü'").passes_with("trial-report/a-ü-1");
}

#[test]
fn a_workload_starts_pauses_speeds_up_and_stops() {
    let changes = "[{ at = '5s', rate = 0 }, { at = '7s', rate = '100/s' }]";
    let produce = format!("{PRODUCE}, clients = 3, start = '4s', stop = '9s', rate_changes = {changes}");
    let run = run("timing", &[&produce, &format!("{CONSUME}, stop = '6s'")], "");
    run.passes_with(" 210 acknowledged");
    run.passes_with(" 10 read");
}

#[test]
fn records_have_any_size_and_kafkas_limits() {
    run("empty", &[&format!("{PRODUCE}, value_bytes = 0"), CONSUME], "").passes_with(" 100 read");
    let large = "kind = 'produce', topic = 'a', rate = '1/5s', start = '4s', value_bytes = '2MiB'";
    let refused = "expect.failed_min.RecordTooLargeException = 2";
    run("large", &[large], refused).passes_with("MESSAGE_TOO_LARGE");
    let large = format!("{large}, config.max.request.size = '3MB'");
    run("large", &[&large], refused).passes_with("MESSAGE_TOO_LARGE");
    let raised = "admin = { at = '3s', topic_config.a.max.message.bytes = '3MB' }";
    run("large", &[&large, CONSUME], raised).passes_with(" 2 read");
}

#[test]
fn skewed_keys_make_a_hot_partition() {
    let history = run("skew", &[&format!("{PRODUCE}, key_skew = '99%'")], "").history;
    assert!(history.contains("\"base_offset\":90"), "one partition gets nearly all 100 records");
}

#[test]
fn instances_with_one_transactional_id_fence_each_other() {
    let bank = "kind = 'bank', topic = 'a', rate = '5/s', config.transactional.id = 'app'";
    let twin = format!("{PIPELINE}, stop = '6s'");
    for workloads in [&[bank, bank][..], &[PRODUCE, PIPELINE, &twin]] {
        let run = run("fencing", workloads, "");
        run.passes_with("fence each other");
        assert!(!run.output.contains("late-init"), "{}", run.output);
        assert!(run.history.matches("PRODUCER_").count() > 2, "{}", run.output);
    }
}

#[test]
fn an_operator_resets_the_offsets_of_a_stopped_group() {
    for member in [CONSUME, PIPELINE] {
        let (first, second) = (format!("{member}, stop = '5.95s'"), format!("{member}, start = '9s'"));
        for (target, words) in [
            ("to = 'Earliest'", "40 records reached group g again"),
            ("to = 'latest'", "20 records went unread after an operator"),
            ("shift_by = -3, topic = 'a-1'", "3 records reached group g again"),
            ("by_duration = '3s'", "10 records reached group g again"),
        ] {
            let step = format!("admin = {{ at = '7.95s', reset_offsets = {{ group = 'g', {target} }} }}");
            run("reset", &[PRODUCE, &first, &second], &step).passes_with(words);
        }
    }
    run("reset", &[PRODUCE, CONSUME], "admin = { at = '8s', reset_offsets.g = 0 }")
        .is_inconclusive_with("still has members");
}

#[test]
fn latest_passes_over_what_came_before_the_consumer() {
    let late = format!("{PIPELINE}, start = '6s', consumer.auto.offset.reset = 'latest'");
    run("latest", &[PRODUCE, &late], "").passes_with("auto.offset.reset=latest");
    let produce = format!("{PRODUCE}, start = '5s', config.metadata.max.age.ms = '1s'");
    let consume =
        format!("{CONSUME}, config = {{ AUTO_OFFSET_RESET = 'LATEST', metadata.max.age.ms = '10s' }}");
    run("latest", &[&produce, &consume], "admin = { at = '6s', create_partitions.a = 4 }")
        .passes_with("went unread");
}

#[test]
fn producers_fail_until_their_topic_is_created() {
    let produce = format!("{PRODUCE}, config.max.block.ms = 50");
    let more = "admin = { at = '7s', create_topics = 'a' }\nexpect.failed_min.TimeoutException = 50";
    run("create", &[&produce, CONSUME], more).passes_with("REQUEST_TIMED_OUT");
}

#[test]
fn a_quota_applies_to_the_client_id_of_a_workload() {
    let more =
        "admin = { at = '2s', client_quota.shop.producer_byte_rate = '1kB/s' }\nexpect.p99_ms_max = 500";
    let passes = |id: &str| {
        run("quota", &[&format!("{PRODUCE}, start = '4s', config.client.id = '{id}'")], more).passed
    };
    assert_eq!((passes("shop"), passes("other")), (false, true));
}

#[test]
fn a_slow_consumer_only_catches_up_with_small_polls() {
    let passes = |records: u32| {
        let config = format!("{{ max.poll.interval.ms = '2s', max.poll.records = {records} }}");
        let slow = format!("{CONSUME}, processing = '200ms', config = {config}");
        let run = run("slow", &[PRODUCE, &slow], "settle = '30s'");
        run.passed && run.output.contains(" 100 read")
    };
    assert_eq!((passes(500), passes(5)), (false, true));
}

#[test]
fn a_reset_by_duration_passes_over_older_records() {
    let late = |age| format!("{CONSUME}, start = '8s', config.auto.offset.reset = 'by_duration:{age}'");
    run("by-duration", &[PRODUCE, &late("PT2S")], "").passes_with("auto.offset.reset=by_duration");
    run("by-duration", &[PRODUCE, &late("P7D")], "").passes_with(" 100 read");
}

#[test]
fn an_unfinished_admin_step_is_inconclusive() {
    let reset = "{ at = '8s', reset_offsets = { group = 'g', topic = 'b', to = 'earliest' } }";
    let steps = format!("admin = [{{ at = '6s', delete_topics = 'b' }}, {reset}]");
    let run = run("unfinished", &[PRODUCE, CONSUME], &steps);
    run.is_inconclusive_with("[[admin]] step at 8");
    assert_eq!(run.output.matches("had not finished").count(), 1);
}

#[test]
fn a_consumer_that_is_too_slow_gets_a_note() {
    let slow = format!("{CONSUME}, processing_time = '4s', config.max.poll.records = 1");
    let run = run("too-slow", &[PRODUCE, &slow], "settle = '5s'");
    for words in ["processing_time = 4s", "0.25 records/s", "settle = 5s"] {
        assert!(!run.passed && run.output.contains(words), "{}", run.output);
    }
}
