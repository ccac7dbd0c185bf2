//! A run compares itself with `[[observed]]`.

use std::fs;
use std::path::Path;

use crate::harness::{folder, text, trial_in};

const INCIDENT: &str = r#"
duration = "35s"
cluster = { nodes = 3, controllers = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 2, assignments = [["broker-2", "broker-3"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "2/s" }]
fault = [{ at = "10s", kill = "broker-2", for = "20s" }]
observed = [
  { at = "19s", fenced = "broker-2" },
  { at = "19s", partition = "orders-0", leader = "broker-3", isr = ["broker-3"] },
  { at = "31s", unfenced = "broker-2" },
]
"#;

pub fn run(folder: &Path, scenario: &str, flags: &str, code: i32) -> String {
    fs::write(folder.join("s.toml"), scenario).unwrap();
    let output =
        trial_in(folder).args(["run", "s.toml", "--no-reruns"]).args(flags.split(' ')).output().unwrap();
    let said = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{said}");
    said
}

#[test]
fn a_faithful_run_says_so_and_keeps_its_trace() {
    let folder = folder("observed-alike");
    let sentence =
        "your cluster fenced broker-2 and elected broker-3 for orders-0 at 19 s, and so did this run";
    assert!(run(&folder, INCIDENT, "--strict --report r", 0).contains(sentence));
    assert!(fs::read_to_string(folder.join("r/report.html")).unwrap().contains(sentence));

    let [with, without] = [INCIDENT, INCIDENT.split("observed").next().unwrap()]
        .map(|it| serde_json::from_str::<serde_json::Value>(&run(&folder, it, "--json", 0)).unwrap());
    assert_eq!(with["trace_hash"], without["trace_hash"]);
    assert_eq!((with["observed"].as_array().unwrap().len(), without.get("observed")), (4, None));
}

#[test]
fn a_difference_is_inconclusive_and_a_mistake_is_refused() {
    let folder = folder("observed-unlike");
    for (from, to, is_unlike, words) in [
        (
            "leader = \"broker-3",
            "leader = \"none",
            true,
            "without a leader at 19 s, but this run elected broker-3",
        ),
        ("\"19s\", fenced", "\"11s\", fenced", true, "fenced broker-2 at 11 s, but this run did so at 1"),
        (
            "unfenced = \"broker-2",
            "fenced = \"broker-1",
            true,
            "fenced broker-1 at 31 s, but this run did not",
        ),
        (
            "kill = \"broker-2\"",
            "kill = ['broker-1', 'broker-2']",
            true,
            "only this run fenced broker-1 at 1",
        ),
        ("unfenced = \"broker-2", "unfenced = \"broker-9", false, "s.toml:10: observed: there is no broker"),
        ("unfenced", "controller", false, "the quorum has controller-1"),
        ("unfenced", "leader", false, "need a partition"),
        ("orders-0", "orders-1", false, "there is no partition orders-1"),
    ] {
        let said = run(&folder, &INCIDENT.replace(from, to), "--seed 1", 2);
        assert!(said.contains(words), "{said}");
        assert_eq!(said.contains("--allow unlike-observed"), is_unlike, "{said}");
    }
}

#[test]
fn a_changed_run_is_not_compared() {
    let folder = folder("observed-changed");
    for flags in ["--without-fault 1", "--set broker.session.timeout.ms=18000"] {
        assert!(!run(&folder, INCIDENT, flags, 0).contains("your cluster"));
    }

    let random = format!("{INCIDENT}nemesis = {{ kinds = ['clock_skew'], vary = [] }}");
    let said = run(&folder, &random, "--seed 1", 0);
    assert!(said.contains("is not compared with [[observed]]") && !said.contains("your cluster"), "{said}");
}

#[test]
fn each_cluster_has_its_own_entries() {
    let scenario = r#"
duration = "30s"
cluster = [{ name = "A", nodes = 1 }, { name = "B", nodes = 2, controllers = 1 }]
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "2/s" }]
fault = [{ at = "10s", kill = "b-broker-2", for = "15s" }]
observed = [{ cluster = "B", at = "19s", fenced = "b-broker-2" }]
"#;
    let folder = folder("observed-clusters");
    assert!(run(&folder, scenario, "--strict", 0).contains("fenced b-broker-2 at 19 s, and so did this run"));
    assert!(run(&folder, &scenario.replace("19s", "9s"), "--strict", 2).contains("but this run did so at"));
}
