//! The instances of a schema registry on a cluster, under faults.

use trial_node::Span;
use trial_reports::{RunRecord, Verdict};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

use crate::http::{HttpClient, request};

const FILE: &str = r#"
duration = "25s"
[cluster]
nodes = 3
config = { "offsets.topic.num.partitions" = 1, "group.initial.rebalance.delay.ms" = 0 }

[[topic]]
name = "_schemas"
partitions = 1
replication_factor = 3
config = { "cleanup.policy" = "compact" }

[registry]
instances = 2
session_timeout = "6s"
"#;
const STORY: &str = include_str!("../../../../../scenarios/catalog/registry-leader-cut-off.toml");

fn run(rest: &str) -> RunRecord {
    trial_parts::install();
    let scenario = Scenario::from_toml("s.toml", &format!("{FILE}clients = 2\n{rest}")).unwrap();
    Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record
}

fn figure(record: &RunRecord, name: &str) -> u64 {
    record.services.get("registry").unwrap().figures::<serde_json::Value>().unwrap()[name].as_u64().unwrap()
}

fn violated(record: &RunRecord) -> Vec<&str> {
    record.violations.iter().map(|violation| violation.property.as_str()).collect()
}

#[test]
fn a_follower_forwards_to_the_one_leader() {
    let record = run("[expect.registry]\nregistered_min = 40\nfailed_max = 0");
    assert_eq!((record.verdict, figure(&record, "registered")), (Verdict::Pass, 40));
    assert_eq!(run("[expect.registry]\nregistered_min = 41").verdict, Verdict::Fail);
}

#[test]
fn a_killed_leader_is_replaced_after_its_session_and_a_stopped_one_sooner() {
    let killed = run("[[fault]]\nat = '8500ms'\nkill = 'registry-0'");
    let stopped = run("[[fault]]\nat = '8500ms'\nrestart = 'registry-0'\nfor = '15s'");

    assert_eq!((killed.verdict, stopped.verdict), (Verdict::Pass, Verdict::Pass));
    assert!(figure(&killed, "failed") > figure(&stopped, "failed"));
    assert!(figure(&killed, "registered") > 20, "{}", figure(&killed, "registered"));
}

#[test]
fn a_leader_without_its_coordinator_gives_an_id_twice_unless_no_other_is_eligible() {
    trial_parts::install();
    let run_story = |settings: &[&str]| {
        let story = Scenario::from_toml("story.toml", STORY).unwrap();
        let story =
            story.with_settings(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()))).unwrap();
        Run::new(story, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record
    };
    assert!(violated(&run_story(&[])).contains(&"schema-id"));
    assert_eq!(violated(&run_story(&["registry.eligible=1"])), [""; 0]);
}

#[test]
fn schemas_are_lost_with_their_records() {
    let deletion = "[[admin]]\nat = '9s'\ntopic_config = { _schemas = { 'cleanup.policy' = 'delete' } }\n\
        [[admin]]\nat = '10s'\ndelete_records = { '_schemas-0' = -1 }\n";
    let restart = "[[fault]]\nat = '20s'\nkill = 'registry-1'\nfor = '1s'\n";
    assert_eq!(violated(&run(restart)), [""; 0]);
    assert_eq!(violated(&run(&format!("{deletion}{restart}"))), ["lost-schema"]);
}

#[test]
fn a_write_that_timed_out_can_still_succeed() {
    trial_parts::install();
    let fault = "[[fault]]\nat = '7500ms'\npause = { followers_of = '_schemas-0' }\nfor = '2s'";
    let scenario = Scenario::to_serve("s.toml", &format!("{FILE}{fault}")).unwrap();
    let options = RunOptions { outside: Some(0), ..RunOptions::default() };
    let mut client = HttpClient::new(scenario.registry_ports(), scenario, options);

    let mut exchange = |line: &str, body: &str| {
        let conn = client.send(0, request(line, body));
        client.wait(Span::from_secs(3));
        String::from_utf8(client.receive(conn).body.to_vec()).unwrap()
    };
    // A new leader first writes a record that means nothing, and that one must not be the one to time out.
    assert_eq!(exchange("DELETE /mode", ""), r#"{"mode":"READWRITE"}"#);
    assert!(exchange("POST /subjects/a/versions", r#"{"schema": "\"int\""}"#).contains("50002"));
    assert_eq!(exchange("GET /subjects", ""), r#"["a"]"#);
}

#[test]
fn an_empty_table_is_a_registry_and_survives_an_edit() {
    trial_parts::install();
    let scenario = Scenario::to_serve("s.toml", &format!("{}[registry]", trial_scenarios::BARE)).unwrap();
    let edited = trial_scenarios::write::render(&scenario.file(), &Default::default());
    assert_eq!(Scenario::to_serve("s.toml", &edited).unwrap().registry_ports().len(), 1);
}

#[test]
fn its_table_is_checked() {
    trial_parts::install();
    let error =
        Scenario::from_toml("s.toml", &format!("{FILE}eligible = 3\ncompatibility = 'Full-Transitive'"));
    assert_eq!(error.unwrap_err().to_string(), "s.toml:16: registry: eligible must be from 1 to 2, not 3");

    let error = Scenario::from_toml("s.toml", &FILE.replace("\npartitions = 1", "\npartitions = 2"));
    assert!(error.unwrap_err().to_string().contains("_schemas needs one partition"));
}
