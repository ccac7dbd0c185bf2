//! Trial reports the harms that clients had, and its chains propose the right suspects for them.

use std::path::PathBuf;

use trial_reports::{Chain, Explanation, Mishandling, Outage, ReasonKind, RunRecord, Trouble};

use crate::harness::{folder, text, trial_in};

const S: u64 = 1_000_000_000;

const BACK_AND_BEHIND: &str = r#"
duration = "35s"
cluster = { nodes = 3, controllers = 3 }
network = { bandwidth = "200kB/s" }
topic = [{ name = "orders", partitions = 2, replication_factor = 2, assignments = [["broker-1", "broker-2"], ["broker-1", "broker-3"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "100/s", value_bytes = 1000, keys = 100 }]
fault = [{ at = "10s", restart = "broker-2", for = "15s" }, { at = "27s", restart = "broker-3", for = "5s" }]
"#;

const FULL_BUFFER: &str = r#"
duration = "50s"
cluster = { nodes = 2, controllers = 1 }
topic = [{ name = "logs", partitions = 2, replication_factor = 1, assignments = [["broker-1"], ["broker-2"]] }]
workload = [{ kind = "produce", topic = "logs", rate = "100/s", keys = 100, value_bytes = 1000, config = { "buffer.memory" = "200kB", "max.block.ms" = 20000 } }]
fault = [{ at = "10s", kill = "broker-2", for = "30s" }]
"#;

const THREE_COPIES: &str = r#"
duration = "40s"
cluster = { nodes = 3, controllers = 3, config = { "min.insync.replicas" = 2 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
"#;

const ANY_TIMESTAMP: &str = r#""log.message.timestamp.after.max.ms" = 9223372036854775807"#;
const FUTURE: &str = r#"{ key = "z", value = { site = "n", ts = 4070908800000 } }"#;

/// A group with two fast members and a slow one. `fast` and `slow` are their further configs.
fn slow_member(fast: &str, slow: &str, rest: &str) -> String {
    format!(
        r#"duration = "80s"
cluster = {{ nodes = 3 }}
topic = [{{ name = "jobs", partitions = 3, replication_factor = 3 }}]
workload = [
  {{ kind = "produce", topic = "jobs", rate = "3/s", keys = 100 }},
  {{ kind = "consume", topic = "jobs", group = "workers", clients = 2, config = {{ "max.poll.records" = 1{fast} }} }},
  {{ kind = "consume", topic = "jobs", group = "workers", processing_time = "60s", stop = "69s", config = {{ "max.poll.records" = 1{slow} }} }},
{rest}"#
    )
}

/// A windowed count of readings, one of which is `odd`.
fn readings(config: &str, odd: &str, group_by: &str, settings: &str) -> String {
    format!(
        r#"duration = "30s"
cluster = {{ nodes = 3, config = {{ {config} }} }}
topic = [{{ name = "readings", partitions = 1, replication_factor = 3 }}]
[[workload]]
kind = "produce"
topic = "readings"
rate = "10/s"
records = {{ key = "device", fields = [{{ name = "device", choice = ["a", "b"] }}, {{ name = "site", choice = ["n"] }}, {{ name = "ts", event_time = true }}] }}
[[workload]]
kind = "produce"
topic = "readings"
rate = "1/s"
start = "20s"
records = {{ rows = [{odd}] }}
[[query]]
name = "q"
sql = """
{settings}
CREATE STREAM readings (device STRING KEY, site STRING, ts BIGINT) WITH (KAFKA_TOPIC='readings', VALUE_FORMAT='JSON', TIMESTAMP='ts');
CREATE TABLE counts AS SELECT {group_by}, COUNT(*) AS n FROM readings WINDOW TUMBLING (SIZE 5 SECONDS, GRACE PERIOD 2 SECONDS) GROUP BY {group_by};
"""
"#
    )
}

/// A folder with the scenario `s.toml`.
struct Case(PathBuf);

impl Case {
    fn new(name: &str, scenario: &str) -> Case {
        let folder = folder(&format!("seen-{name}"));
        std::fs::write(folder.join("s.toml"), scenario).unwrap();
        Case(folder)
    }

    /// Returns the summary and the record.
    fn run(&self, flags: &str) -> (String, RunRecord) {
        let mut command = trial_in(&self.0);
        let output =
            command.args(["run", "s.toml", "--report", "."]).args(flags.split_whitespace()).output().unwrap();
        let json =
            std::fs::read_to_string(self.0.join("record.json")).unwrap_or_else(|_| panic!("{output:?}"));
        (text(&output.stdout), serde_json::from_str(&json).unwrap())
    }

    /// Returns the chains, after checking that their steps are in the order of time.
    fn why(&self, flags: &str) -> Vec<Chain> {
        let mut command = trial_in(&self.0);
        command.args(["why", "s.toml", "--no-reruns", "--json"]).args(flags.split_whitespace());
        let output = command.output().unwrap();
        let why: Explanation =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));

        assert!(why.chains.iter().all(|it| it.steps.is_sorted_by_key(|step| step.at_ns)), "{why}");
        why.chains
    }

    fn first(&self, flags: &str) -> Chain {
        self.why(flags).remove(0)
    }
}

#[track_caller]
fn outage_for(record: &RunRecord, kind: ReasonKind) -> &Outage {
    let found = record.noticed_outages().find(|outage| outage.reasons.iter().any(|it| it.kind == kind));
    found.unwrap_or_else(|| panic!("{:#?}", record.outages))
}

#[track_caller]
fn tells(chain: &Chain, words: &str) {
    assert!(chain.to_string().contains(words), "no {words:?} in:\n{chain}");
}

fn blames(chain: &Chain, key: &str) -> bool {
    chain.settings.iter().any(|setting| setting.starts_with(key))
}

#[test]
fn a_follower_that_catches_up_causes_an_outage_and_a_later_fault_does_not() {
    let case = Case::new("behind", BACK_AND_BEHIND);
    for flags in ["", "--without-fault 2"] {
        let (_, record) = case.run(flags);
        assert_eq!(outage_for(&record, ReasonKind::FollowerCatchingUp).partitions, ["orders-0"]);
        assert_eq!(outage_for(&record, ReasonKind::Queued).faults, [0]);

        let chain = case.first(&format!("--outage orders-1 {flags}"));
        assert_eq!((&chain.faults[..], chain.began_ns.unwrap() / S), (&[1][..], 25), "{chain}");
        tells(&chain, "high watermark of orders-0");
    }
}

#[test]
fn a_fault_that_prolongs_an_outage_is_a_step() {
    let faults = r#"fault = [{ at = "10s", kill = ["broker-1", "broker-2"], for = "15s" }, { at = "22s", kill = "broker-3", for = "9s" }]"#;
    let chain = Case::new("prolonged", &format!("{THREE_COPIES}{faults}")).first("--outage");
    assert_eq!(chain.faults, [1], "{chain}");
    tells(&chain, "While it lasted, at 22 s");
    assert!(!blames(&chain, "min.insync.replicas"), "{chain}");
}

#[test]
fn a_rebalance_waits_for_the_busy_member_whatever_started_it() {
    let kill = "]\nfault = [{ at = '20s', kill = 'consume-0', for = '2s' }]";
    let newcomer = "{ kind = 'consume', topic = 'jobs', group = 'workers', start = '20s' }]";
    for rest in [kill, newcomer] {
        let case = Case::new("busy", &slow_member(", 'session.timeout.ms' = 10000", "", rest));
        assert!(outage_for(&case.run("").1, ReasonKind::BusyMember).main_reason().contains("consume-2"));

        for question in ["--outage", "--stall workers"] {
            let chain = case.first(question);
            assert_eq!(chain.clients, ["consume-2"], "{chain}");
            assert_eq!(chain.settings, ["max.poll.interval.ms=300000"]);
        }
    }
}

#[test]
fn a_record_that_is_read_again_is_traced_to_the_late_poll() {
    let scenario = slow_member("", ", 'max.poll.interval.ms' = 25000", "]");
    let chains = Case::new("late-poll", &scenario).why("");
    let chain = chains.iter().find(|chain| chain.trouble == Some(Trouble::ReadAgain)).unwrap();
    assert!(chain.clients == ["consume-2"] && blames(chain, "max.poll.interval.ms=25000"), "{chain}");
}

#[test]
fn a_static_member_is_only_missed_while_it_is_away() {
    let kill = "]\nfault = [{ at = '20s', kill = 'consume-0', for = '10s' }]";
    let scenario = slow_member(", 'group.instance.id' = 'fast'", ", 'group.instance.id' = 'slow'", kill);

    // With few records, the slow member's own partition begins to wait while the other member is away.
    for (rate, has_outage) in [("3/s", true), ("10/min", false)] {
        let (_, record) = Case::new("static", &scenario.replace("3/s", rate)).run("");
        let caused = Vec::from_iter(record.outages.iter().filter(|outage| !outage.faults.is_empty()));
        assert!(caused.iter().all(|it| it.to_ns.unwrap() < 31 * S), "{caused:#?}");
        assert_eq!(!caused.is_empty(), has_outage, "{caused:#?}");
    }
}

#[test]
fn an_old_session_is_blamed_only_until_its_static_member_is_back() {
    let new_protocol = r#"duration = "70s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 2, replication_factor = 3 }]
workload = [
  { kind = "produce", topic = "orders", rate = "5/s" },
  { kind = "consume", topic = "orders", group = "g", config = { "group.instance.id" = "r", "group.protocol" = "consumer" } },
]
fault = [{ at = "10s", kill = "consume-0", for = "2s" }]"#;
    let (_, record) = Case::new("unreleased", new_protocol).run("");
    assert!(outage_for(&record, ReasonKind::Rebalance).main_reason().contains("session.timeout.ms"));

    let classic = include_str!("../../../../scenarios/catalog/kafka-restart-skips-rebalance.toml");
    let (_, record) = Case::new("taken-over", classic).run("");
    let outage = outage_for(&record, ReasonKind::Unknown);
    assert!(outage.to_ns.is_none() && !outage.main_reason().contains("session"), "{outage:#?}");
}

#[test]
fn a_batch_that_is_too_large_is_not_blamed_on_a_slow_follower() {
    let scenario = r#"duration = "12s"
cluster = { nodes = 3 }
network = { latency = "5ms" }
topic = [{ name = "events", partitions = 1, replication_factor = 3, config = { "max.message.bytes" = 2000 } }]
workload = [{ kind = "produce", topic = "events", rate = "20/s", value_bytes = 500, config = { "linger.ms" = 500, "delivery.timeout.ms" = 5000, "request.timeout.ms" = 2000 } }]
fault = [{ at = "6s", link_delay = { on = { around = "broker-3" }, add = "2ms" }, for = "2s" }]"#;
    let chain = Case::new("too-large", scenario).first("");
    assert!(chain.faults.is_empty() && chain.decided.iter().any(|it| it.name == "batch.size"), "{chain:#?}");
}

#[test]
fn a_send_that_waits_for_metadata_does_not_blame_the_buffer() {
    let listed = trial_in(&folder("seen-list")).args(["list", "power-loss-of-all"]).output().unwrap();
    let (_, record) = Case::new("late-send", &text(&listed.stdout)).run("--no-reruns");

    assert!(!record.blocked_sends.is_empty() && record.full_buffers.is_empty());
    assert!(record.outages.iter().flat_map(|it| &it.reasons).all(|it| it.kind != ReasonKind::BufferFull));
}

#[test]
fn a_full_buffer_stops_the_writes_to_a_healthy_partition() {
    let case = Case::new("buffer", FULL_BUFFER);
    let (_, record) = case.run("");
    let outage = outage_for(&record, ReasonKind::BufferFull);
    assert_eq!((&outage.partitions[0][..], outage.from_ns / S, &outage.faults[..]), ("logs-0", 13, &[0][..]));

    for question in ["--failed", "--slow logs-0", "--outage logs-0"] {
        let chain = case.first(question);
        assert!(blames(&chain, "buffer.memory") && blames(&chain, "max.block.ms"), "{chain}");
        assert!(chain.faults == [1] && chain.trouble.is_some(), "{chain}");
    }
}

#[test]
fn what_no_client_needed_is_not_the_outage_but_still_counts_for_the_bound() {
    let scenario = r#"
duration = "20s"
cluster = { nodes = 2, controllers = 1 }
topic = [
  { name = "used", partitions = 1, replication_factor = 1, assignments = [["broker-1"]] },
  { name = "idle", partitions = 1, replication_factor = 1, assignments = [["broker-2"]] },
]
workload = [{ kind = "produce", topic = "used", rate = "10/s" }]
fault = [{ at = "7s", restart = "broker-2", for = "3s" }, { at = "14s", kill = "controller-1", for = "2s" }]
"#;
    let case = Case::new("idle", scenario);
    let (summary, record) = case.run("");
    assert!(record.outages.len() == 2 && record.longest_outage().is_none(), "{:#?}", record.outages);
    assert!(!summary.contains("  outage"), "{summary}");
    assert!(std::fs::read_to_string(case.0.join("report.html")).unwrap().contains("that no client noticed"));
    assert_eq!(case.why(""), []);

    let chain = case.first("--set expect.outage_max=1s");
    assert!(matches!(chain.trouble, Some(Trouble::Unmet { .. })), "{chain:?}");
    tells(&chain, "no client noticed");
}

#[test]
fn late_records_are_traced_to_the_one_that_moved_stream_time() {
    // Grouping by site goes through a repartition topic.
    for group_by in ["device", "site"] {
        let case = Case::new("late", &readings(ANY_TIMESTAMP, FUTURE, group_by, ""));
        for question in ["", "--late", "--dropped"] {
            let chain = case.first(question);
            assert!(
                matches!(chain.trouble, Some(Trouble::Mishandled { how: Mishandling::Late, .. })),
                "{chain}"
            );
            assert_eq!((chain.records[0].producer, chain.records[0].number), (1, 0));
            tells(&chain, "key z, event time 2099-01-01");
            tells(&chain, "grace period is 2");
        }
        tells(&case.first("--surplus"), "No surplus record");
    }
}

#[test]
fn an_unmet_bound_of_a_query_gets_the_chain_of_its_records() {
    let scenario =
        readings(ANY_TIMESTAMP, FUTURE, "device", "") + "[expect]\nqueries = [{ name = 'q', late_max = 0 }]";
    let chain = Case::new("late-max", &scenario).first("");
    assert!(matches!(chain.trouble, Some(Trouble::Unmet { .. })) && chain.records.len() == 1, "{chain}");
}

#[test]
fn a_record_that_stops_a_query_is_the_suspect() {
    let poison = r#"{ key = "z", value = { ts = "soon" } }"#;
    let strict = "SET 'ksql.fail.on.deserialization.error' = 'true';";
    for (odd, settings) in [(FUTURE, ""), (poison, strict)] {
        let scenario = format!("settle = '40s'\n{}", readings("", odd, "device", settings));
        let chain = Case::new("fatal", &scenario).first("");
        assert!(matches!(chain.trouble, Some(Trouble::Violation { .. })), "{chain}");
        assert_eq!(chain.records.first().map(|it| it.host.as_str()), Some("produce-1"), "{chain}");
    }

    let chain = Case::new("skipped", &readings("", poison, "device", "")).first("--failed");
    assert_eq!(chain.records[0].producer, 1, "{chain}");
}

#[test]
fn surplus_results_are_traced_to_the_crash_and_the_guarantee() {
    let scenario = r#"
duration = "25s"
cluster = { nodes = 3 }
topic = [{ name = "in", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "in", rate = "10/s", records = { fields = [{ name = "ts", event_time = true }] } }]
fault = [{ at = "15s", kill = "query-0", for = "1s" }]
[[query]]
sql = """
CREATE STREAM inputs (ts BIGINT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON');
CREATE STREAM copies AS SELECT ts FROM inputs;
"""
"#;
    let chain = Case::new("surplus", scenario).first("--surplus");
    assert!(blames(&chain, "processing.guarantee") && chain.faults == [1], "{chain}");
}

#[test]
fn destroyed_files_are_not_blamed_on_flushing() {
    let faults = r#"fault = [
  { at = "10s", power_off = "all_brokers", for = "15s" },
  { at = "11s", file_lost = { on = "all_brokers", partition = "orders-0", file = "*" } },
]"#;
    let chain = Case::new("erased", &format!("{THREE_COPIES}{faults}")).first("--lost");
    tells(&chain, "the files of all 3 replicas were destroyed");
    assert!(!chain.to_string().contains("flush") && chain.faults.contains(&2), "{chain}");
    assert_eq!(chain.trouble, Some(Trouble::Lost));
}

#[test]
fn a_hasty_rolling_restart_is_not_blamed_on_a_safe_setting() {
    let scenario = r#"
duration = "50s"
cluster = { nodes = 2, controllers = 1 }
network = { bandwidth = "200kB/s" }
topic = [{ name = "orders", partitions = 1, replication_factor = 2 }]
workload = [{ kind = "produce", topic = "orders", rate = "20/s", value_bytes = 1000 }]
fault = [{ at = "8s", restart = "broker-1", for = "20s" }, { at = "28200ms", kill = "broker-2", for = "15s" }]
"#;
    let chain = Case::new("hasty", scenario).first("--outage");
    assert!(!chain.to_string().contains("unclean"), "{chain}");
    tells(&chain, "before broker-1 had joined the ISR again");
}

#[test]
fn a_slow_application_explains_its_own_stall() {
    let scenario = r#"
duration = "15s"
cluster = { nodes = 1 }
topic = [{ name = "jobs", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "jobs", rate = "1/s" }, { kind = "consume", topic = "jobs", processing_time = "1500ms" }]
"#;
    let case = Case::new("stall", scenario);
    let chain = case.first("");
    assert!(
        matches!(chain.trouble, Some(Trouble::Stall { .. })) && chain.clients == ["consume-0"],
        "{chain}"
    );

    let output = trial_in(&case.0).args(["why", "s.toml", "--stall", "nobody"]).output().unwrap();
    assert!(output.status.code() == Some(2) && text(&output.stderr).contains("no group"), "{output:?}");
}

#[test]
fn a_repeated_output_is_called_a_duplicate() {
    let scenario = r#"
duration = "20s"
cluster = { nodes = 3 }
topic = [{ name = "in", partitions = 1, replication_factor = 3 }, { name = "out", partitions = 1, replication_factor = 3 }]
workload = [
  { kind = "produce", topic = "in", rate = "10/s" },
  { kind = "pipeline", from = "in", to = "out", group = "g", semantics = "at-least-once", commit_interval = "30s", consumer = { "session.timeout.ms" = 6000 } },
]
fault = [{ at = "12s", kill = "pipeline-0", for = "1s" }]
"#;
    let case = Case::new("repeated", scenario);
    assert_eq!(case.first("--duplicated").trouble, Some(Trouble::Duplicated));
    tells(&case.first("--record out-0@0"), "is a duplicate of out-0 offset");
}
