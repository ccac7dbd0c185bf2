//! Services and monitoring in a file with several clusters.

use std::sync::Arc;

use trial_monitoring::Monitored;
use trial_monitoring::prometheus::Monitoring;
use trial_reports::{RunRecord, Verdict};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const PAIR: &str = r#"
duration = "19s"
cluster = [
    { name = "A", region = "east", nodes = 3, config = { "min.insync.replicas" = 1 } },
    { name = "B", region = "west", nodes = 3, config = { "min.insync.replicas" = 1 } },
]
link = [{ between = ["east", "west"], latency = "35ms" }]
topic = [
    { name = "orders", partitions = 1, replication_factor = 3, assignments = [["a-broker-1", "a-broker-2", "a-broker-3"]] },
    { cluster = "B", name = "orders", partitions = 1, replication_factor = 3, assignments = [["b-broker-1", "b-broker-2", "b-broker-3"]] },
]
workload = [
    { kind = "produce", topic = "orders", rate = "10/s" },
    { cluster = "B", kind = "produce", topic = "orders", rate = "20/s" },
]
"#;

fn scenario(text: &str, settings: &[&str]) -> Scenario {
    trial_parts::install();
    let settings = Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()));
    Scenario::from_toml("test.toml", text).unwrap().with_settings(&settings).unwrap()
}

fn run_with(scenario: Scenario, options: RunOptions) -> RunRecord {
    Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap().record
}

fn run(text: &str, settings: &[&str]) -> RunRecord {
    run_with(scenario(text, settings), RunOptions::default())
}

#[test]
fn each_cluster_can_have_a_registry() {
    let record = run(
        &format!("{PAIR}registry = [{{ clients = 1 }}, {{ cluster = 'B', clients = 1 }}]"),
        &["duration=8s"],
    );

    assert_eq!(record.verdict, Verdict::Pass, "{:?}", record.violations);
    for (cluster, host) in record.clusters.iter().zip(["a-registry-0", "b-registry-0"]) {
        assert!(cluster.record.timeline.lanes.iter().any(|lane| lane.host == host));
        assert!(cluster.record.services.get("registry").is_some());
    }
}

#[test]
fn a_served_run_shows_and_scrapes_every_cluster() {
    let options = RunOptions {
        outside: Some(0),
        monitoring: Some(Arc::new(Monitoring::default())),
        ..RunOptions::default()
    };
    let mut run = Run::new(scenario(&format!("{PAIR}registry.cluster = 'B'"), &[]), options).unwrap();
    run.run_until(run.warm()).unwrap();
    run.inject_by_hand(r#"{"cluster": "B", "kill": {"leader_of": "orders-0"}}"#).unwrap();

    let live = run.live();
    let leaders = live.partitions.iter().filter(|it| it.name.ends_with("orders-0"));
    let leaders =
        Vec::from_iter(leaders.map(|it| (it.name.as_str(), live.nodes[it.leader.unwrap()].name.as_str())));
    assert_eq!(leaders, [("A: orders-0", "a-broker-1"), ("B: orders-0", "b-broker-1")]);
    let html = trial_reports::live::content(&live, "");
    for part in ["Brokers of cluster B", "id=\"b-registry-0\"", "Cut power in region east"] {
        assert!(html.contains(part), "{part}");
    }

    let targets = run.scrape_targets();
    let answers = |name: &str| {
        let index = targets.iter().position(|target| target.name == name).unwrap();
        (targets[index].labels["cluster"].as_str(), run.scrape(index).is_ok())
    };
    assert_eq!(
        ["a-broker-1", "b-broker-1", "b-broker-2"].map(answers),
        [("A", true), ("B", false), ("B", true)]
    );
    assert_eq!((run.bootstrap().len(), &run.state()["clusters"][1]["name"]), (6, &"B".into()));
}

#[test]
fn the_hosts_of_services_need_names_of_their_own() {
    trial_parts::install();
    let found = Scenario::from_toml("f", &format!("{PAIR}[[ksql]]\n[[ksql]]\ncluster = 'B'"))
        .unwrap_err()
        .to_string();
    assert!(found.starts_with("f:16: another cluster has a host ksql-0 too"), "{found}");
    assert_eq!(found.lines().count(), 1, "{found}");
}
