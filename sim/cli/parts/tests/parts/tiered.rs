//! Tiered storage in whole runs. The final audit reads every record back, so a pass covers the remote ones.

use trial_reports::{RunRecord, Verdict};
use trial_runner::ReadScenario;
use trial_runner::spec::EngineKind;
use trial_scenarios::Scenario;

use crate::small::finish;

/// Sends 100 records, of which 3 fit a segment.
const FILE: &str = r#"
duration = "15s"
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]

[cluster]
nodes = 3

[cluster.config]
"log.retention.check.interval.ms" = 300
"remote.log.manager.task.interval.ms" = 300
"rlmm.config.remote.log.metadata.topic.num.partitions" = 1

[[topic]]
name = "orders"
partitions = 1
replication_factor = 2
assignments = [["broker-1", "broker-2"]]
config = { "remote.storage.enable" = true, "segment.bytes" = 1024, "local.retention.bytes" = 1 }
"#;

fn run_changed(scenario: Scenario, settings: &[&str]) -> RunRecord {
    let settings = Vec::from_iter(settings.iter().map(|setting| setting.parse().unwrap()));
    finish(EngineKind::World, scenario.with_settings(&settings).unwrap()).record
}

fn run(rest: &str, settings: &[&str]) -> RunRecord {
    trial_parts::install();
    run_changed(Scenario::from_toml("tiered.toml", &format!("{FILE}{rest}")).unwrap(), settings)
}

fn assert_passes(record: &RunRecord) {
    assert_eq!(record.verdict, Verdict::Pass, "{:?} {:?}", record.violations, record.expectations);
    assert_eq!(record.violations, []);
}

#[test]
fn a_new_replica_starts_from_the_store_and_leads_with_all_records() {
    let rest = r#"
        [[admin]]
        at = "11s"
        reassign = { orders-0 = ["broker-3"] }
        [expect]
        reached = ["local-start-advanced", "follower-started-from-store", "reassignment-completed"]
        object_store = { uploaded_min = 10, reads_min = 20 }"#;
    assert_passes(&run(rest, &[]));
}

#[test]
fn retention_and_requests_delete_remote_segments() {
    let expect = "[expect]\nreached = ['remote-segment-deleted']\nobject_store = { uploaded_min = 10, segments_max = 6 }\n";
    assert_passes(&run(expect, &["retention.bytes=3000"]));
    assert_passes(&run(expect, &["retention.ms=2000"]));
    assert_passes(&run(&format!("{expect}[[admin]]\nat = '14s'\ndelete_records = {{ orders = 85 }}"), &[]));
}

#[test]
fn a_topic_that_is_deleted_or_untiered_leaves_the_store_empty() {
    let untier =
        r#"topic_config.orders = { "remote.storage.enable" = false, "remote.log.delete.on.disable" = true }"#;
    for step in ["delete_topics = ['orders']", untier] {
        let rest = format!(
            "[[admin]]\nat = '12s'\n{step}\n[expect]\nobject_store = {{ uploaded_min = 5, segments_max = 0 }}"
        );
        assert_passes(&run(&rest, &["workload.produce.stop=11s"]));
    }
}

#[test]
fn a_default_of_compaction_leaves_remote_segments_alone() {
    let rest = r#"
        [[admin]]
        at = "12s"
        broker_config = { "log.cleanup.policy" = "compact,delete" }
        [expect]
        object_store = { reads_min = 20 }"#;
    assert_passes(&run(rest, &[]));
}

#[test]
fn a_purge_ends_when_the_topic_is_tiered_again() {
    let rest = r#"
        [[fault]]
        at = "8s"
        partition = { between = ["broker-1", "object-store"] }
        for = "5s"
        [[admin]]
        at = "8500ms"
        topic_config.orders = { "remote.storage.enable" = false, "remote.log.delete.on.disable" = true }
        [[admin]]
        at = "9s"
        topic_config.orders = { "remote.storage.enable" = true }
        [[admin]]
        at = "9500ms"
        reassign = { orders-0 = ["broker-2", "broker-3"] }"#;
    assert_passes(&run(rest, &["rsm.config.request.timeout.ms=500"]));
}

#[test]
fn consumers_get_nothing_from_a_store_that_is_slower_than_their_wait() {
    let rest = "[object_store]\nlatency = '600ms'";
    let stuck = run(rest, &["settle=25s"]);
    assert!(
        stuck.violations.iter().any(|it| it.evidence[0].contains("audit cannot read")),
        "{:?}",
        stuck.violations
    );
    assert_passes(&run(rest, &["remote.fetch.max.wait.ms=2000"]));
}

#[test]
fn configs_that_kafka_refuses_are_refused_with_the_file() {
    trial_parts::install();
    let scenario = Scenario::from_toml("tiered.toml", FILE).unwrap();
    for (setting, words) in [
        ("cleanup.policy=compact", "only supports topics with cleanup.policy=delete"),
        ("retention.bytes=0", "must not be more than retention.bytes"),
        ("remote.log.copy.disable=true", "must be set to the identical value"),
        ("remote.log.storage.system.enable=false", "must be true for tiered storage"),
    ] {
        let error = scenario.clone().with_settings(&[setting.parse().unwrap()]).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn the_stories_turn_on_one_setting_each() {
    trial_parts::install();
    let story = |name, setting| run_changed(Scenario::from_catalog(name).unwrap().unwrap(), &[setting]);
    assert_eq!(story("tiered-store-outage", "remote.log.manager.task.interval.ms=3000").violations, []);

    let untiered = story("tiered-broker-replaced", "remote.storage.enable=false");
    assert!(untiered.expectations.iter().any(|it| !it.met && it.what.contains("wait of producers")));
}
