//! Share groups in whole runs: the workers against the brokers, and the judges on both.

use trial_reports::{OutageKind, RunRecord, Verdict};
use trial_runner::ReadScenario;
use trial_runner::spec::EngineKind;
use trial_scenarios::Scenario;

use crate::small::finish;

/// Sends 100 jobs.
pub const FILE: &str = r#"
duration = "15s"
topic = [{ name = "jobs", partitions = 1, replication_factor = 3 }]

[cluster]
nodes = 3
kafka = "4.4"

[cluster.config]
"offsets.topic.num.partitions" = 1
"share.coordinator.state.topic.num.partitions" = 1
"group.share.min.heartbeat.interval.ms" = 500
"group.share.heartbeat.interval.ms" = 500

[[workload]]
kind = "produce"
topic = "jobs"
rate = "10/s"

[[workload]]
kind = "share"
topic = "jobs"
group = "workers"
"#;

fn run(rest: &str, settings: &[&str]) -> RunRecord {
    let scenario = Scenario::from_toml("share.toml", &format!("{FILE}{rest}")).unwrap();
    let settings = Vec::from_iter(settings.iter().map(|setting| setting.parse().unwrap()));
    finish(EngineKind::World, scenario.with_settings(&settings).unwrap()).record
}

/// Returns the accepted, rejected, exhausted and redelivered records of a run that passes.
fn outcomes(record: &RunRecord) -> [u64; 4] {
    assert_eq!(record.verdict, Verdict::Pass, "{:?}", record.violations);
    let group = &record.share_groups[0];
    [group.accepted, group.rejected, group.exhausted, group.redelivered]
}

#[test]
fn a_poisoned_record_is_rejected_or_released_up_to_the_limit() {
    assert_eq!(outcomes(&run("poison_percent = 5\non_failure = 'reject'", &[])), [95, 5, 0, 0]);
    assert_eq!(outcomes(&run("poison_percent = 5", &["share.delivery.count.limit=3"])), [95, 0, 5, 10]);
}

#[test]
fn latency_counts_from_the_send_to_the_acceptance() {
    let [quick, slow] =
        ["", "processing_time = '60ms'"].map(|rest| run(rest, &[]).share_groups.remove(0).latency_ns);
    assert!((80..=100).contains(&quick.count) && quick.p50 < 30_000_000, "{quick:?}");
    assert!(slow.min >= 60_000_000 && slow.p50 < 100_000_000, "{slow:?}");
}

#[test]
fn a_worker_that_shuts_down_finishes_its_poll_and_leaves_the_rest() {
    let record = run("stop = '10s'\nprocessing_time = '50ms'", &["share.acquire.mode=record_limit"]);
    let group = &record.share_groups[0];
    assert_eq!(outcomes(&record)[1..], [0, 0, 0]);
    assert!((45..=51).contains(&group.accepted) && group.accepted + group.unfinished == 100, "{group:?}");
}

#[test]
fn the_records_of_a_killed_worker_come_again_and_its_absence_is_an_outage() {
    let record =
        run("processing_time = '100ms'\n[[fault]]\nat = '8050ms'\nkill = 'share-0'\nfor = '3s'", &[]);
    let [accepted, .., redelivered] = outcomes(&record);
    assert!(accepted == 100 && redelivered > 0, "{:?}", record.share_groups);

    let outage = record.outages.iter().find(|outage| outage.kind == OutageKind::Group).unwrap();
    assert_eq!((&*outage.name, outage.main_reason()), ("share group workers", "share-0 was not running"));
    assert_eq!(outage.faults, [0]);
}

#[test]
fn a_group_that_gets_nothing_does_not_pass() {
    let record = run("", &["share.coordinator.state.topic.replication.factor=4", "settle=5s"]);
    let evidence = Vec::from_iter(record.violations.iter().map(|violation| violation.evidence[0].as_str()));
    assert_eq!(evidence, ["share group workers is behind in jobs-0: offset 0 was never delivered"]);
}

#[test]
fn a_group_that_starts_late_is_warned_of_kafkas_default() {
    let warnings = run("start = '9s'", &[]).kinder_defaults;
    assert!(matches!(&warnings[..], [it] if it.contains("share.auto.offset.reset=latest")), "{warnings:?}");
}
