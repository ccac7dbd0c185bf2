//! Suspects that must be named, beside similar ones that must not.

use serde_json::Value;

use crate::proof::{causes, says, with_scenario};

const GROUP: &str = r#"duration = "20s"
cluster = { nodes = 2, controllers = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "group.initial.rebalance.delay.ms" = 0 } }
topic = [{ name = "t", partitions = 4, replication_factor = 1 }]
expect.lag_max = 60
"#;

fn why(name: &str, scenario: &str, flags: &[&str]) -> Value {
    let folder = with_scenario(name, scenario);
    serde_json::from_str(&says(&folder, &[&["why", "my case.toml", "--json"], flags].concat())).unwrap()
}

fn why_group_lags(name: &str, consumer: &str, rest: &str) -> Value {
    let producer = "kind = 'produce', topic = 't', rate = '20/s', keys = 1000";
    let workloads = format!(
        "workload = [{{ {producer} }}, {{ kind = 'consume', topic = 't', group = 'g', {consumer} }}]"
    );
    why(name, &format!("{GROUP}{workloads}\n{rest}"), &[])
}

fn headline(why: &Value) -> &str {
    why["chains"][0]["headline"].as_str().unwrap()
}

#[test]
fn a_harm_that_needs_one_broker_of_three_gets_its_cause() {
    let scenario = include_str!("../../../../scenarios/incidents/single-offsets.toml")
        .replace(r#"{ group_coordinator_of = "billing" }"#, r#""broker-1""#);
    let folder = with_scenario("rare", &scenario);
    let is_red = |seed: &String| {
        says(&folder, &["run", "my case.toml", "--no-reruns", "--seed", seed]).contains("FAIL")
    };

    // Few of the eight seeds after 17 are red, so a proof has to look further.
    for seed in (17..).map(|seed| format!("{seed}")).filter(is_red).take(2) {
        let why = why("rare", &scenario, &["--seed", &seed]);
        assert_eq!(causes(&why), ["fault 1", "setting offsets.topic.replication.factor=1"], "{seed}");
    }
}

#[test]
fn a_bandwidth_is_a_cause_only_if_the_load_comes_near_it() {
    let scenario = r#"duration = "30s"
cluster = { nodes = 1, controllers = 1 }
machine = { nic = "1GB/s" }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "t", rate = "4/s", value_bytes = "50kB", config = { "delivery.timeout.ms" = 6000, "request.timeout.ms" = 4000 } }]
expect.failed_max = 10
"#;
    let idle = format!("{scenario}fault = [{{ at = '10s', kill = 'broker-1', for = '15s' }}]");
    let idle = causes(&why("idle", &idle, &[])).join("; ");
    assert!(idle.contains("fault 1") && !idle.contains("rate") && !idle.contains("nic"), "{idle}");

    let narrow = why("narrow", scenario, &["--set", "machine.nic=120kB/s"]);
    assert!(headline(&narrow).contains("because the brokers' network cards could not carry"), "{narrow}");
}

#[test]
fn a_slight_change_of_load_does_not_hide_that_a_group_is_too_small() {
    for change in ["start = '6s'", "processing_time_changes = [{ at = '8s', processing_time = '121ms' }]"] {
        let why = why_group_lags("small", &format!("processing_time = '120ms', {change}"), "");
        assert_eq!(causes(&why), ["setting workload.2.clients=1"], "{change}");
    }
}

#[test]
fn a_slowdown_in_steps_is_told_with_its_worst_step() {
    let steps = "[{ at = '6s', processing_time = '6ms' }, { at = '12s', processing_time = '200ms' }]";
    let why =
        why_group_lags("steps", &format!("processing_time = '5ms', processing_time_changes = {steps}"), "");
    assert!(headline(&why).contains("rose from 5ms to 200ms by 12 s, starting at 6 s"), "{why}");
}

#[test]
fn a_late_start_is_a_cause_only_if_records_were_waiting() {
    assert_eq!(causes(&why_group_lags("backlog", "start = '10s'", "")), ["setting workload.2.start"]);

    let scenario = r#"duration = "20s"
settle = "20s"
cluster = { nodes = 2, controllers = 1 }
topic = [{ name = "t", partitions = 1, replication_factor = 1, assignments = [["broker-2"]] }]
workload = [
  { kind = "produce", topic = "t", rate = "10/s" },
  { kind = "consume", topic = "t", start = "10s", bootstrap = ["broker-1"], config = { "auto.offset.reset" = "latest" } },
]
fault = [{ at = "8s", kill = "broker-1" }]
expect = { checkers = ["lost-write"], lag_max = "5s" }"#;
    assert_eq!(causes(&why("old-list", scenario, &[])), ["fault 1", "setting bootstrap=broker-1"]);
}

#[test]
fn a_config_is_named_beside_the_conduct_that_it_makes_harmful() {
    let scenario = r#"duration = "40s"
topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]], config = { "retention.ms" = 2000, "segment.ms" = 2000 } }]
workload = [
  { kind = "produce", topic = "t", rate = "10/s", value_bytes = 1 },
  { kind = "consume", topic = "t", group = "g", rebalance_listener = false, config = { "enable.auto.commit" = false } },
]
fault = [{ at = "0s", disk_full = { on = "broker-1", capacity = "45kB" } }]
expect.outage_max = "2s"

[cluster]
nodes = 2
controllers = 1

[cluster.config]
"offsets.topic.num.partitions" = 1
"offsets.topic.replication.factor" = 2
"offsets.topic.segment.bytes" = 2048
"log.cleaner.enable" = false
"log.retention.check.interval.ms" = 1000
"log.segment.delete.delay.ms" = 0"#;
    let why = why("cleaner", scenario, &[]);
    assert!(headline(&why).contains("committed after each poll"), "{why}");
    assert!(headline(&why).contains("log.cleaner.enable=false"), "{why}");
}

#[test]
fn a_fault_is_told_with_the_zones_that_it_crossed_and_its_last_repetition() {
    let scenario = r#"duration = "30s"
cluster = { nodes = 3, controllers = 1, racks = ["a", "b", "c"] }
topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]] }]
workload = [{ kind = "produce", topic = "t", rate = "2/s", start = "15s" }]
fault = [{ at = "6s", pause = ["broker-1", "broker-2"], for = "4s", every = "12s", times = 2 }]
expect.write_outage_max = "2s""#;
    let why = why("zones", scenario, &[]);
    assert!(headline(&why).contains("(fault 1, across the zones a and b, and again at 18 s)"), "{why}");
}

#[test]
fn an_application_that_blocks_is_the_only_cause() {
    for (conduct, words) in [
        ("poison = { records = [50], handling = 'skip', retries = 20 }", "met a poison record"),
        ("rebalance_callback = { assigned = '15s' }", "15 s in onPartitionsAssigned"),
    ] {
        let why = why_group_lags("blocks", conduct, "");
        assert!(causes(&why) == ["client 2"] && headline(&why).contains(words), "{why}");
    }
}

#[test]
fn a_timer_that_never_ran_out_is_named_although_its_fix_keeps_a_disk_from_filling() {
    let scenario = r#"settle = "20s"
duration = "90s"
cluster = { nodes = 3, config = { "log.retention.check.interval.ms" = 500, "log.segment.delete.delay.ms" = 0 } }
topic = [{ name = "load", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]], config = { "retention.bytes" = 200000, "segment.bytes" = 50000 } }]
workload = [{ kind = "produce", topic = "load", rate = "10/s", value_bytes = "10kB", start = "32s", config = { acks = 1 } }]
[[fault]]
at = "1s"
disk_full = { on = "all_brokers", capacity = "2MB" }
[[fault]]
at = "40s"
link_bandwidth = { on = { between = ["broker-1", "broker-3"] }, limit = "20kB/s" }
for = "45s""#;
    let expected = ["fault 1", "fault 2", "setting replica.lag.time.max.ms=30000"];
    assert_eq!(causes(&why("slow-follower", scenario, &[])), expected);
}

#[test]
fn a_safeguard_that_keeps_records_only_by_turning_clients_away_is_named_as_probable() {
    let scenario = r#"duration = "30s"
settle = "20s"
cluster = { nodes = 3, controllers = 1, config = { "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 } }
topic = [{ name = "t", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]], config = { "unclean.leader.election.enable" = true } }]
workload = [{ kind = "produce", topic = "t", rate = "5/s" }]
fault = [{ at = "6s", kill = "broker-2", for = "9s" }, { at = "14s", kill = "broker-1" }]
expect.lost_max = 0"#;
    let why = why("traded", scenario, &[]);
    let cause = why["chains"][0]["cause"].as_str().unwrap();
    for setting in ["unclean.leader.election.enable=true", "min.insync.replicas=1"] {
        assert!(cause.contains(&format!("Probably it also matters that {setting}")), "{cause}");
    }
}

#[test]
fn the_time_of_a_full_poll_is_worked_out() {
    let scenario = r#"duration = "40s"
settle = "20s"
cluster = { nodes = 1, controllers = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1 } }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [
  { kind = "produce", topic = "t", rate = "4/s" },
  { kind = "consume", topic = "t", group = "g", start = "15s", processing_time = "100ms", config = { "max.poll.interval.ms" = 3000, "max.poll.records" = 50, "enable.auto.commit" = false } },
]
expect.read_again_max = 0"#;
    let why = why("polls", scenario, &[]);
    let sum =
        "50 records at 100 ms each (max.poll.records=50) takes 5 s, longer than max.poll.interval.ms=3000";
    assert!(headline(&why).contains(sum), "{why}");
}
