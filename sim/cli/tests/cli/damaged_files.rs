//! Tests that brokers go on with damaged files as Kafka's do, and that the failure names that cause.

use std::fs;

use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
duration = "20s"
settle = "20s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]], config = { "segment.bytes" = 2048, "flush.messages" = 1 } }]
workload = [
  { kind = "produce", topic = "orders", rate = "10/s", config = { "batch.size" = 1024 } },
  { kind = "consume", topic = "orders", group = "late", start = "9s", config = { "auto.offset.reset" = "earliest" } },
]
"#;
const BIT_ROT: &str = "{ at = '8s', bit_rot = { on = 'broker-1', partition = 'orders-0', bits = 3 } }";
const FREQUENT_CHECKPOINTS: &str = "--set log.flush.offset.checkpoint.interval.ms=1000";

/// Requires a failure with these phrases, which `damaged-file` alone explains.
fn fails(test: &str, faults: &str, flags: &str, phrases: &[&str]) {
    let folder = folder(&format!("damaged-files-{test}"));
    fs::write(folder.join("s.toml"), format!("{CLUSTER}fault = [{faults}]")).unwrap();
    let run = |more: &str| {
        let line = format!("run s.toml --jobs 1 {flags} {more}");
        let output = trial_in(&folder).args(line.split_whitespace()).output().unwrap();
        let words = Vec::from_iter(text(&output.stdout).split_whitespace().map(str::to_owned));
        (output.status.code(), words.join(" "))
    };

    let (code, said) = run("");
    assert_eq!(code, Some(1), "{said}");
    for phrase in phrases.iter().chain(&["(damaged-file)"]) {
        assert!(said.contains(phrase), "{phrase}: {said}");
    }

    let (code, said) = run("--allow damaged-file");
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn readers_get_stuck_at_a_damaged_batch_and_no_setting_is_blamed() {
    let phrases = ["served a corrupt batch", "Consumers never read", "No change that was tried"];
    fails("stuck", BIT_ROT, "", &phrases);
}

#[test]
fn a_kept_guarantee_does_not_excuse_a_damaged_batch() {
    // Without a checkpoint, recovery verifies the whole log, so the readers get on.
    let faults = format!("{BIT_ROT}, {{ at = '14s', kill = 'broker-1', for = '1s' }}");
    fails("promise", &faults, "--no-reruns --promise at-least-once", &["served a corrupt batch"]);
}

#[test]
fn a_replica_rejoins_the_isr_with_a_gap_after_a_lost_fsync() {
    let faults = "{ at = '7s', lost_fsync = { on = 'broker-2', partition = 'orders-0' }, for = '6s' }, \
                  { at = '12s', power_off = 'broker-2', for = '2s' }";
    for checkpoints in ["", FREQUENT_CHECKPOINTS] {
        let flags = format!("--no-reruns --details {checkpoints}");
        fails("gap", faults, &flags, &["broker 2 came back without offsets", "broker 2 joined the ISR"]);
    }
}

#[test]
fn a_misdirected_write_stops_the_followers() {
    let faults = "{ at = '8s', misdirected_write = { on = 'broker-1', partition = 'orders-0' } }";
    fails("misdirected", faults, "--no-reruns", &["CORRUPT_MESSAGE"]);
}
