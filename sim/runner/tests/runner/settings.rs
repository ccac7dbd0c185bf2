//! A setting that decides what is delivered is obeyed, or else it is a reservation.

use trial_reports::{RunRecord, Verdict};
use trial_runner::{ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

/// The second job is processed from about 16 s to 24 s, and the timer commits at about 20 s.
const JOBS: &str = r#"
duration = "40s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "jobs", partitions = 1, replication_factor = 3 }]

[[workload]]
kind = "produce"
topic = "jobs"
rate = "1/10s"

[[workload]]
kind = "consume"
topic = "jobs"
group = "workers"
processing_time = "8s"
config = { "enable.auto.offset.store" = true, "session.timeout.ms" = 6000 }
"#;
const KILL: &str = "[[fault]]\nat = '22s'\nkill = 'consume-0'\nfor = '2s'\n";

fn scenario(text: &str, settings: &[&str]) -> Scenario {
    let settings = Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()));
    Scenario::from_toml("test.toml", text).unwrap().with_settings(&settings).unwrap()
}

fn run(rest: &str, settings: &[&str]) -> RunRecord {
    let scenario = scenario(&format!("{JOBS}{rest}"), settings);
    Run::new(scenario, RunOptions::default()).unwrap().finish(&mut |_| {}).unwrap().record
}

#[test]
fn a_crash_loses_the_record_whose_offset_was_stored_early() {
    let another_group = format!("{KILL}[[workload]]\nkind = 'consume'\ntopic = 'jobs'\ngroup = 'quick'");
    for record in [run(KILL, &[]), run(&another_group, &["acks=0"]), run(KILL, &["auto.offset.reset=latest"])]
    {
        let found = Vec::from_iter(record.violations.iter().map(|it| it.evidence[0].as_str()));
        assert_eq!(found, ["group workers never processed the record at jobs-0 offset 1"]);
    }
}

#[test]
fn no_record_is_lost_unless_its_commit_overtakes_a_crash() {
    let pause = KILL.replace("kill", "pause").replace("'2s'", "'15s'");
    let cases: [(&str, &[&str]); 7] = [
        ("", &[]),
        (&KILL.replace("kill", "restart"), &[]),
        (&pause, &["workload.consume.clients=2"]),
        (KILL, &["enable.auto.offset.store=false"]),
        (KILL, &["enable.auto.offset.store=false", "group.protocol=consumer"]),
        (&KILL.replace("22s", "18s"), &[]),
        (KILL, &["enable.auto.commit=false"]),
    ];
    for (fault, settings) in cases {
        let record = run(fault, settings);
        let summary = trial_reports::run_summary(&record, None);
        assert!(
            record.verdict == Verdict::Pass && record.read_records >= 4,
            "{fault} {settings:?}\n{summary}"
        );
    }
}
