//! Runs with two separate troubles, and waits with several factors.

use serde_json::Value;

use crate::proof::{says, with_scenario};

const TWO_TOPICS: &str = r#"duration = "24s"
cluster = { nodes = 2, controllers = 1, config = { "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 } }
topic = [
  { name = "a", partitions = 1, replication_factor = 1, assignments = [["broker-1"]] },
  { name = "b", partitions = 1, replication_factor = 1, assignments = [["broker-2"]] },
]
workload = [{ kind = "produce", topic = "a", rate = "2/s" }, { kind = "produce", topic = "b", rate = "2/s" }]
"#;

/// Lists the first word of each chain's harm, with its proved faults.
fn troubles(name: &str, rest: &str) -> Vec<String> {
    let folder = with_scenario(name, &format!("{TWO_TOPICS}{rest}"));
    let why: Value = serde_json::from_str(&says(&folder, &["why", "my case.toml", "--json"])).unwrap();
    let proved = why["chains"].as_array().unwrap().iter().filter(|chain| chain["proof"].is_object());
    proved
        .map(|it| format!("{} {}", it["harm"].as_str().unwrap().split(' ').next().unwrap(), it["faults"]))
        .collect()
}

#[test]
fn outages_of_two_topics_each_get_their_own_fault() {
    let rest = r#"fault = [{ at = "7s", kill = "broker-1", for = "8s" }, { at = "9s", kill = "broker-2", for = "11s" }]
        expect.write_outage_max = "4s""#;
    assert_eq!(troubles("two-outages", rest), ["b-0 [2]", "a-0 [1]"]);
}

#[test]
fn losses_in_two_topics_each_get_their_own_fault() {
    let rest = r#"fault = [{ at = "12s", power_off = "broker-1", for = "3s" }, { at = "12500ms", power_off = "broker-2", for = "3s" }]
        expect.checkers = ["lost-write"]"#;
    assert_eq!(troubles("two-losses", rest), ["a-0 [1]", "b-0 [2]"]);
}

#[test]
fn one_fault_in_two_topics_is_one_trouble() {
    let rest = r#"fault = [{ at = "7s", kill = ["broker-1", "broker-2"], for = "8s" }]
        expect.write_outage_max = "4s""#;
    assert_eq!(troubles("one-outage", rest).len(), 1);
}

#[test]
fn an_earlier_fault_that_adds_a_third_gets_its_share() {
    let scenario = r#"duration = "36s"
        cluster = { nodes = 1, controllers = 1 }
        topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
        workload = [{ kind = "produce", topic = "t", rate = "2/s" }]
        fault = [{ at = "7s", pause = "controller-1", for = "24s" }, { at = "8s", kill = "broker-1", for = "15s" }]
        expect.write_outage_max = "5s""#;
    let printed = says(&with_scenario("earlier-share", scenario), &["why", "my case.toml"]);
    assert!(printed.contains("Of the whole wait, fault 1 accounts for"), "{printed}");

    let heavy = with_scenario("light-share", &scenario.replace("2/s", "200/s"));
    let printed = says(&heavy, &["why", "my case.toml", "--details"]);
    assert!(printed.contains("other runs. To save time, all those runs were made with 1/"), "{printed}");
}

#[test]
fn a_later_fault_that_tips_a_count_over_its_bound_did_not_cause_the_earlier_part() {
    let rest = r#"fault = [{ at = "12s", power_off = "broker-1", for = "3s" }, { at = "12500ms", power_off = "broker-2", for = "3s" }]
        expect = { checkers = ["liveness"], lost_max = 14 }"#;
    assert_eq!(troubles("sum", rest), ["a-0 [1]", "b-0 [2]"]);
}

#[test]
fn a_longer_session_does_not_fix_a_partition_that_is_offline() {
    let rest = r#"fault = [{ at = "7s", kill = "broker-1", for = "12s" }]
        symptom = [{ kind = "offline", topic = "a", max = "6s" }]"#;
    let printed = says(&with_scenario("renamed", &format!("{TWO_TOPICS}{rest}")), &["why", "my case.toml"]);
    assert!(
        printed.contains("Without fault 1") && !printed.contains("With broker.session.timeout.ms"),
        "{printed}"
    );
}

#[test]
fn two_groups_that_are_stuck_each_get_their_cause_and_one_fix_for_both() {
    let scenario = r#"duration = "12s"
        settle = "10s"
        cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1 } }
        topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
        workload = [
          { kind = "produce", topic = "t", rate = "2/s" },
          { kind = "consume", topic = "t", group = "g", poison = { records = [3], handling = "retry" } },
          { kind = "consume", topic = "t", group = "h", poison = { records = [6], handling = "retry" } },
        ]
        expect.checkers = ["liveness"]"#;
    let printed = says(&with_scenario("two-groups", scenario), &["why", "my case.toml"]);
    for words in [
        "because group g met",
        "because group h met",
        "group g skipped at once and the poison records of group h",
    ] {
        assert!(printed.contains(words), "{printed}");
    }
}
