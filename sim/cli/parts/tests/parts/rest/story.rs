//! The scenario's own clients under faults, and the table.

use trial_reports::RunRecord;
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

const STORY: &str = include_str!("../../../../../../scenarios/catalog/rest-lost-response.toml");
const PARTITION: &str = r#"partition = { between = ["rest-0", "rest-client-0"] }"#;

/// Runs the story with another fault and other settings. Returns the violated properties and the skipped records.
fn run(fault: &str, settings: &[&str]) -> (Vec<String>, u64) {
    trial_parts::install();
    let story = Scenario::from_toml("story.toml", &STORY.replace(PARTITION, fault)).unwrap();
    let story = story.with_settings(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()))).unwrap();
    let record: RunRecord =
        Run::new(story, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record;

    let figures: serde_json::Value = record.services.get("rest").unwrap().figures().unwrap();
    let [received, skipped] = ["received", "skipped"].map(|name| figures[name].as_u64().unwrap());
    // The workload writes 50 records a second for 15 s.
    assert_eq!(received + skipped, 750);
    (record.violations.into_iter().map(|violation| violation.property).collect(), skipped)
}

#[test]
fn a_lost_response_skips_records_unless_the_client_starts_over_from_its_own_commits() {
    let (violated, skipped) = run(PARTITION, &[]);
    assert_eq!(violated, ["rest-skip"]);
    assert!((45..=55).contains(&skipped), "{skipped} records in a read of one second");

    assert_eq!(run(PARTITION, &["rest.on_failure=new-instance"]), (Vec::new(), 0));
    assert_eq!(run(PARTITION, &["rest.on_failure=new-instance", "rest.auto_commit=true"]).0, ["rest-skip"]);
}

#[test]
fn careful_clients_survive_crashes() {
    for fault in ["power_off = 'rest-client-0'", "kill = 'rest-0'", "restart = 'rest-0'"] {
        assert_eq!(
            run(fault, &["rest.on_failure=new-instance", "rest.clients=2"]),
            (Vec::new(), 0),
            "{fault}"
        );
    }
}

#[test]
fn an_empty_table_is_a_proxy_and_survives_an_edit() {
    trial_parts::install();
    let scenario = Scenario::to_serve("s.toml", &format!("{}[rest]", trial_scenarios::BARE)).unwrap();
    let edited = trial_scenarios::write::render(&scenario.file(), &Default::default());
    assert_eq!(Scenario::to_serve("s.toml", &edited).unwrap().ports_of("rest").len(), 1);
}

#[test]
fn its_table_is_checked() {
    trial_parts::install();
    for (right, wrong, message) in [
        ("clients = 1\ntopic = \"orders\"", "clients = 1", "its clients need a `topic`"),
        ("clients = 1\n", "clients = 101\n", "clients must be from 0 to 100"),
        ("session.timeout.ms", "sesion.timeout.ms", "did you mean session.timeout.ms?"),
    ] {
        let error = Scenario::from_toml("s.toml", &STORY.replace(right, wrong)).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}
