//! Steps of a chain that tell of something other than a fault, before any proof.

use crate::proof::{says, with_scenario};

/// A group that has no member from 15 s to 90 s.
const BREAK: &str = r#"duration = "100s"
cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "offsets.retention.check.interval.ms" = 1000 } }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [
  { kind = "produce", topic = "t", rate = "2/s" },
  { kind = "consume", topic = "t", group = "g", stop = "15s" },
  { kind = "consume", topic = "t", group = "g", start = "90s" },
]
"#;

const REPLICATED: &str = r#"duration = "30s"
cluster = { nodes = 2, controllers = 1 }
topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]] }]
workload = [{ kind = "produce", topic = "t", rate = "5/s", config = { acks = 1 } }]
"#;

/// Checks that the answer to a question has all of `phrases`, and no dead end.
#[track_caller]
fn tells(name: &str, parts: &[&str], question: &[&str], phrases: &[&str]) {
    let arguments = [&["why", "my case.toml", "--no-reruns", "--details"], question].concat();
    let printed = says(&with_scenario(name, &parts.concat()), &arguments);

    assert!(phrases.iter().all(|phrase| printed.contains(phrase)), "{printed}");
    assert!(!printed.contains("the chain ends here"), "{printed}");
}

#[test]
fn a_workloads_stop_explains_a_stall() {
    tells("stop", &[BREAK], &["--stall"], &["because consume-0 stopped at 15 s"]);
}

#[test]
fn an_expired_offset_is_not_committed() {
    let question = ["--read-again", "--set", "offsets.retention.minutes=1"];
    tells("expiry", &[BREAK], &question, &["had no committed offset", "because offsets.retention.minutes=1"]);
}

#[test]
fn a_reset_is_not_blamed_on_auto_commit() {
    let reset = "admin = [{ at = '22s', reset_offsets = [{ group = 'g', to = 'earliest' }] }]";
    tells("reset", &[BREAK, reset], &["--read-again"], &["because the group's offset was reset"]);
}

#[test]
fn the_peak_of_a_lag_is_that_of_its_bound() {
    tells("peak-of-wait", &[BREAK, "expect.lag_max = '20s'"], &[], &["the oldest record peaked at 7"]);
    tells("peak-of-records", &[BREAK, "expect.lag_max = 40"], &[], &["the lag peaked at 15"]);
}

#[test]
fn a_deposed_leader_explains_a_loss() {
    let cut = "fault = [{ at = '8s', partition.between = ['broker-1', 'controller-1'], for = '20s' }]";
    tells("deposed", &[REPLICATED, cut], &["--record", "0:80"], &["it was no longer the leader"]);
}

#[test]
fn a_dead_leader_is_told_from_none() {
    let kill = "fault = [{ at = '8s', kill = 'broker-1', for = '15s' }]";
    tells("dead", &[REPLICATED, kill], &["--outage"], &["no working leader", "still named broker-1"]);
}
