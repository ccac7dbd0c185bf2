//! A service that the runner has never heard of, under faults and on two engines.

use trial_reports::{RunRecord, Verdict};
use trial_runner::spec::EngineKind;
use trial_runner::{PreparedRun, ReadScenario, Run, RunOptions, Wire, built_in};
use trial_scenarios::{Scenario, ScenarioError};

use crate::caller::Callers;
use crate::counter::Counters;
use crate::http::{HttpClient, request};

/// The client asks 30 times.
const FILE: &str = r#"
warmup = "3s"
duration = "6s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
[caller]
[[counter]]
name = "tickets"
"#;

fn read(rest: &str) -> Result<Scenario, ScenarioError> {
    trial_parts::install();
    let services = built_in::services().with(Counters).with(Callers);
    services.read("tickets.toml", &format!("{FILE}{rest}"))
}

fn run_on(engine: EngineKind, wire: Wire, rest: &str) -> RunRecord {
    let options = RunOptions { wire, ..RunOptions::default() };
    PreparedRun { scenario: read(rest).unwrap(), engine, options }.run(&mut |_, _| {}).unwrap().record
}

fn run(rest: &str) -> RunRecord {
    run_on(EngineKind::World, Wire::Typed, rest)
}

fn answered(record: &RunRecord) -> u64 {
    record.services.get("counters").unwrap().figures::<serde_json::Value>().unwrap()["answered"]
        .as_u64()
        .unwrap()
}

#[test]
fn http_gets_through_on_both_wires_and_on_sockets() {
    let typed = run("");
    assert_eq!((typed.verdict, answered(&typed)), (Verdict::Pass, 30));
    assert_eq!(run_on(EngineKind::World, Wire::Bytes, "").trace_hash, typed.trace_hash);
    assert_eq!(answered(&run_on(EngineKind::Turmoil, Wire::Typed, "")), 30);

    assert!(trial_reports::run_summary(&typed, None).to_string().contains("counters      30 answers"));
    assert!(trial_reports::to_html(&typed).contains("<p>The counters gave 30 answers.</p>"));
}

#[test]
fn a_partition_keeps_requests_from_the_service() {
    let record = run(r#"
[[fault]]
at = "3950ms"
partition = { between = [["tickets"], ["tickets-client"]] }
for = "1s"

[[expect.counters]]
answered_min = 25
"#);

    assert_eq!((record.verdict, answered(&record)), (Verdict::Fail, 20));
    let unmet = Vec::from_iter(record.expectations.iter().filter(|it| !it.met).map(|it| it.what.as_str()));
    assert_eq!(unmet, ["counters answer at least 25 times"]);
}

#[test]
fn a_restarted_counter_goes_on_where_its_topic_ends() {
    let record = run("[[fault]]\nat = '4050ms'\nkill = 'tickets'\nfor = '500ms'");
    assert_eq!((record.verdict, answered(&record)), (Verdict::Pass, 25));
}

#[test]
fn two_counters_violate_the_services_own_property() {
    const SECOND: &str = "[[counter]]\nname = 'kiosk'";

    let record = run(SECOND);
    assert_eq!(record.verdict, Verdict::Fail);
    assert_eq!(Vec::from_iter(record.violations.iter().map(|it| it.property.as_str())), ["unique-number"]);
    assert_eq!(record.violations[0].evidence, ["number 1 of seats came again"]);

    assert_eq!(run(&format!("{SECOND}\n[expect]\nviolations = ['unique-number']")).verdict, Verdict::Pass);
}

#[test]
fn outside_clients_reach_the_port_that_the_manifest_names() {
    let scenario = read("").unwrap();
    let service = scenario.known_services.with_ports().pop().unwrap();
    assert_eq!((service.name, service.port.variable), ("counter", "COUNTER_URL"));

    let options = RunOptions { outside: Some(0), ..RunOptions::default() };
    let mut client = HttpClient::new(scenario.ports_of(service.name), scenario, options);
    let conn = client.connect(0);
    let answers =
        ["POST /series/a", "POST /series/a", "GET /series/a", "PUT /series/a", "GET /"].map(|line| {
            let response = client.exchange(conn, request(line, ""));
            format!("{} {}", response.status.as_u16(), String::from_utf8_lossy(&response.body))
        });
    assert_eq!(answers, ["200 1", "200 2", "200 2", "405 ", "404 "]);
}

#[test]
fn a_service_that_never_recovers_violates_liveness() {
    trial_parts::install();
    let file = format!("settle = '2s'{FILE}[[fault]]\nat = '1ms'\npause = 'tickets'");
    let services = built_in::services().with(Counters).with(Callers);
    let scenario = services.read("tickets.toml", &file).unwrap();

    let record = Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record;
    assert_eq!(record.violations[0].property, "liveness");
    assert!(record.violations[0].evidence.iter().any(|line| line == "tickets is loading"));
}

#[test]
fn its_table_is_read_and_checked_like_any_other() {
    trial_parts::install();
    assert!(read("[[counter]]\nNAME = 'kiosk'").is_ok());

    let error = read("usr = 'a'\n[[fault]]\nat = '4s'\nkill = 'ticket'").unwrap_err();
    assert_eq!(
        error.to_string(),
        "tickets.toml:9: unknown field `usr`, expected `name` or `user`; did you mean \"user\"?
       tickets.toml:12: fault: there is no host \"ticket\"; did you mean \"tickets\"?"
    );

    assert_eq!(
        read("[[counter]]\nname = ''").unwrap_err().to_string(),
        "tickets.toml:10: name: must not be empty"
    );

    let twins = read("[[counter]]\nname = 'broker-1'").unwrap_err();
    assert_eq!(
        twins.to_string(),
        "tickets.toml:10: there is another host broker-1; give each [[counter]] a name of its own"
    );

    // The host is only missing because its entry could not be read.
    let unread = read("[[counter]]\nnmae = 'seats'\n[[fault]]\nat = '4s'\nkill = 'seats'").unwrap_err();
    assert_eq!(unread.more, []);

    let without = Scenario::from_toml("tickets.toml", FILE).unwrap_err();
    assert!(without.what.starts_with("unknown field `caller`"), "{without}");
}
