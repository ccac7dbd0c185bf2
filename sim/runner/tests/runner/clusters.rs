//! Two clusters in one world. They have the same node ids, topics and client numbers.

use trial_reports::{LaneState, RunRecord, Verdict};
use trial_runner::{Run, RunError, RunOptions};
use trial_scenarios::{ReadOptions, Scenario};

fn cluster(name: &str, rate: u32, acks: &str, faults: &str) -> Scenario {
    let text = format!(
        r#"
duration = "19s"
cluster = {{ nodes = 3, config = {{ "min.insync.replicas" = 1 }} }}

[[topic]]
name = "orders"
partitions = 1
replication_factor = 3
assignments = [["{name}-broker-1", "{name}-broker-2", "{name}-broker-3"]]

[[workload]]
kind = "produce"
topic = "orders"
rate = "{rate}/s"
config = {{ acks = "{acks}" }}

[expect]
lost_max = 0
{faults}"#
    );
    let options = ReadOptions { cluster_name: Some(name.to_owned()), ..ReadOptions::default() };
    Scenario::from_toml_with(name, &text, &options).unwrap()
}

fn run(east: Scenario, west: Scenario) -> [RunRecord; 2] {
    let run = Run::with_clusters(east, vec![west], RunOptions::default()).unwrap();
    let mut finished = run.finish(&mut |_| {}).unwrap();
    [finished.record, finished.other_clusters.remove(0)]
}

#[test]
fn a_loss_in_one_cluster_fails_only_that_one() {
    // The leader and its producer are cut off from the others, which elect a new leader.
    let cut = r#"
[[fault]]
at = "7s"
partition = { between = [[{ leader_of = "orders-0" }, "west-produce-0"], ["west-broker-2", "west-broker-3"]] }
for = "11s"
"#;
    let [east, west] = run(cluster("east", 10, "1", ""), cluster("west", 20, "1", cut));

    assert_eq!((east.verdict, east.acked_records, east.lost_records), (Verdict::Pass, 140, 0));
    assert_eq!((west.verdict, west.acked_records), (Verdict::Fail, 280));
    assert!(west.lost_records > 50, "{}", west.lost_records);
    assert_eq!(east.trace_hash, west.trace_hash);
}

#[test]
fn a_role_names_a_host_of_the_faults_own_cluster() {
    let kill = "[[fault]]\nat = '7s'\nkill = { leader_of = 'orders-0' }\nfor = '11s'";
    let [east, west] = run(cluster("east", 10, "all", ""), cluster("west", 10, "all", kill));
    assert_eq!((east.verdict, west.verdict), (Verdict::Pass, Verdict::Pass));

    let was_down = |lane: &&trial_reports::Lane| lane.states.iter().any(|span| span.state == LaneState::Down);
    let down = Vec::from_iter(west.timeline.lanes.iter().filter(was_down).map(|lane| lane.host.as_str()));
    assert_eq!(down, ["west-broker-1"]);
    assert!(east.outages.is_empty(), "{:?}", east.outages);
    assert!(!west.outages.is_empty());
}

#[test]
fn clusters_need_names_of_their_own() {
    let twins = Run::with_clusters(
        cluster("east", 1, "1", ""),
        vec![cluster("east", 1, "1", "")],
        RunOptions::default(),
    );
    assert!(matches!(twins, Err(RunError::Refused { what, .. }) if what.contains("east-broker-1")));
}
