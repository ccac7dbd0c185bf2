//! The metrics of a share group.

use std::sync::Arc;

use trial_monitoring::Monitored;
use trial_monitoring::prometheus::Monitoring;
use trial_node::{Span, Time};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

/// Sends 100 jobs.
const FILE: &str = r#"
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

#[test]
fn the_exporter_counts_the_unfinished_records_as_lag() {
    trial_parts::install();
    let scenario = Scenario::from_toml("share.toml", &format!("{FILE}stop = '10s'")).unwrap();
    let options = RunOptions { monitoring: Some(Arc::new(Monitoring::default())), ..RunOptions::default() };
    let mut run = Run::new(scenario, options).unwrap();
    run.run_until(Time::ZERO + Span::from_millis(14_950)).unwrap();

    let exporter = run.scrape_targets().iter().position(|target| target.name == "kafka-exporter").unwrap();
    let metrics = run.scrape(exporter).unwrap();
    let jobs = trial_node::TopicPartition::new("jobs".to_owned(), 0);
    let unfinished =
        run.log_ends()[&jobs].log_end_offset - run.share_group_position("workers", &jobs).unwrap();
    assert!((45..=55).contains(&unfinished), "{unfinished}");
    for series in [
        r#"lag{sharegroup="workers",topic="jobs",partition="0"}"#,
        r#"lag_sum{sharegroup="workers",topic="jobs"}"#,
    ] {
        let line = format!("kafka_sharegroup_{series} {unfinished}");
        assert!(metrics.lines().any(|found| found == line), "{line} is not in {metrics}");
    }
}
