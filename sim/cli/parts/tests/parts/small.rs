//! A small cluster that tests change with settings.

use trial_reports::RunRecord;
use trial_runner::spec::EngineKind;
use trial_runner::{Finished, PreparedRun, ReadScenario, RunOptions};
use trial_scenarios::{ChangeError, Scenario};

/// Sends 100 records.
const FILE: &str = r#"
duration = "15s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2, "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3, assignments = [["broker-1", "broker-2", "broker-3"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
"#;

pub fn read(rest: &str, settings: &[&str]) -> Result<Scenario, ChangeError> {
    trial_parts::install();
    let scenario = Scenario::from_toml("small.toml", &format!("{FILE}{rest}")).unwrap();
    scenario.with_settings(&Vec::from_iter(settings.iter().map(|setting| setting.parse().unwrap())))
}

pub fn finish(engine: EngineKind, scenario: Scenario) -> Finished {
    let options = RunOptions { history: true, seed: 1, ..RunOptions::default() };
    PreparedRun { scenario, engine, options }.run(&mut |_, _| {}).unwrap()
}

pub fn run(rest: &str, settings: &[&str]) -> RunRecord {
    finish(EngineKind::World, read(rest, settings).unwrap()).record
}
