//! Connect's workers on a cluster, under faults.

use trial_connect_worker::{Connect, ConnectRecord, ConnectorRecord};
use trial_explain::{Debugger, Detail};
use trial_node::Span;
use trial_reports::{RunRecord, Verdict};
use trial_runner::{Run, RunOptions, built_in};
use trial_scenarios::{Scenario, ScenarioError};
use trial_sorted::Sort;

/// Two tasks write 80 records between 6 s and 26 s. The sink starts late, and so counts what is in the topic.
const FILE: &str = r#"
warmup = "6s"
duration = "70s"
topic = [{ name = "numbers", partitions = 1, replication_factor = 1 }]

[cluster]
nodes = 1
[cluster.config]
offsets.topic = { num.partitions = 1, replication.factor = 1 }
transaction.state.log = { num.partitions = 1, replication.factor = 1, min.isr = 1 }
group.initial.rebalance.delay.ms = 500

[connect.config]
"offset.storage.partitions" = 2
"status.storage.partitions" = 1
"scheduled.rebalance.max.delay.ms" = "15s"
"value.converter" = "org.apache.kafka.connect.storage.StringConverter"

[[connector]]
name = "in"
config = { "connector.class" = "Numbers", "tasks.max" = 2 }

[[connector]]
name = "out"
start = "65s"
config = { "connector.class" = "Discard", topics = "numbers", "consumer.override.isolation.level" = "read_committed" }
"#;
const EXACTLY_ONCE: &str = "exactly.once.source.support=enabled";

fn read_at(path: &str, text: &str) -> Result<Scenario, ScenarioError> {
    trial_parts::install();
    let services = built_in::services().with(Connect::new(|_| crate::numbers::plugins()));
    services.read(path, text)
}

fn run_with(rest: &str, settings: &[&str]) -> RunRecord {
    run_seed(RunOptions::default().seed, rest, settings)
}

fn run_seed(seed: u64, rest: &str, settings: &[&str]) -> RunRecord {
    let scenario = read_at("s.toml", &format!("{FILE}{rest}")).unwrap();
    let scenario =
        scenario.with_settings(&Vec::from_iter(settings.iter().map(|it| it.parse().unwrap()))).unwrap();
    Run::new(scenario, RunOptions { seed, ..RunOptions::default() })
        .unwrap()
        .finish(&mut |_| {})
        .unwrap()
        .record
}

fn figures(record: &RunRecord) -> ConnectRecord {
    record.services.get("connect").unwrap().figures().unwrap()
}

/// Returns the figures of the source and the sink of a run that has to pass.
fn connectors(rest: &str, settings: &[&str]) -> [ConnectorRecord; 2] {
    let record = run_with(rest, settings);
    assert_eq!(record.verdict, Verdict::Pass, "{:?} {:?}", record.violations, record.expectations);
    figures(&record).connectors.try_into().unwrap()
}

/// Runs a fault on each worker in turn, since the seed decides which of them leads.
fn on_each_worker(fault: &str, settings: &[&str]) -> [[ConnectorRecord; 2]; 2] {
    ["connect-0", "connect-1"]
        .map(|host| connectors(&format!("[[fault]]\n{}", fault.replace("HOST", host)), settings))
}

fn seconds(ns: u64) -> u64 {
    Span(ns).as_millis() / 1000
}

#[test]
fn a_source_and_a_sink_move_each_record_once() {
    let [source, sink] = connectors("[[expect.connectors]]\nrecords_min = 80\ndown_max = '0s'", &[]);
    assert_eq!([source.tasks, source.records, sink.tasks, sink.records], [2, 80, 1, 80]);
}

#[test]
fn expectations_fail_when_they_are_not_met() {
    let expected =
        "[[expect.connectors]]\nname = 'in'\nrecords_min = 81\n[expect.connect]\nrebalances_max = 1";
    let record = run_with(expected, &[]);
    let unmet = Vec::from_iter(record.expectations.iter().filter(|it| !it.met).map(|it| it.what.as_str()));
    assert_eq!(unmet, ["the workers rebalance at most 1 time", "connector in moves at least 81 records"]);
}

#[test]
fn a_killed_workers_task_repeats_records_and_waits_unless_the_leader_died() {
    let runs = on_each_worker("at = '12s'\nkill = 'HOST'", &[]);
    let mut down = runs.each_ref().map(|[source, _]| seconds(source.longest_down_ns));
    down.stable_sort();

    assert!((6..14).contains(&down[0]) && (21..29).contains(&down[1]), "{down:?}");
    assert!(runs.iter().all(|[_, sink]| sink.records > 85), "{runs:?}");
}

#[test]
fn a_task_that_never_starts_is_down_from_its_connectors_start() {
    let rest = "[[fault]]\nat = '60s'\nkill = ['connect-0', 'connect-1']\n\
                [[expect.connectors]]\nname = 'out'\ndown_max = '1s'";
    let record = run_with(rest, &[]);

    assert!(record.expectations.iter().any(|it| !it.met && it.what.contains("connector out is down")));
    assert!(record.accounts.iter().flat_map(|it| &it.steps).any(|it| it.what.contains("never started")));
}

#[test]
fn a_long_downtime_blames_the_delay_only_if_the_task_waited_for_it() {
    let mut blamed = ["connect-0", "connect-1"].map(|host| {
        let rest = format!("[[fault]]\nat = '12s'\nkill = '{host}'\n[[expect.connectors]]\ndown_max = '5s'");
        let record = run_with(&rest, &[]);
        assert_eq!(record.accounts[0].property, "no task of connector in is down for more than 5 s");
        Vec::from_iter(record.accounts[0].settings.iter().map(|it| it.setting.clone())).join(" ")
    });
    blamed.stable_sort();
    assert_eq!(blamed, ["", "connect.config.scheduled.rebalance.max.delay.ms=15000"]);
}

#[test]
fn the_recording_shows_each_workers_tasks_and_explains_a_downtime() {
    let rest = "[[fault]]\nat = '12s'\nkill = 'connect-1'\n[[expect.connectors]]\ndown_max = '5s'";
    let scenario = read_at("s.toml", &format!("{FILE}{rest}")).unwrap();
    let options = RunOptions { detail: Detail::Full, ..RunOptions::default() };
    let finished = Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap();

    let mut debugger = Debugger::new(finished.recording.as_ref().unwrap(), &finished.record);
    let mut row_at = |time: &str, host: &str| {
        debugger.goto(time).unwrap();
        let shown = debugger.execute("show").unwrap().unwrap();
        shown.lines().find(|line| line.trim_start().starts_with(host)).unwrap().to_owned()
    };
    assert!(row_at("11s", "connect-1").contains("task in-"));
    assert!(!row_at("13s", "connect-1").contains("task in-"));
    let survivor = row_at("50s", "connect-0");
    assert!(
        survivor.contains("leader of connect-cluster with [connector in RUNNING, task in-0"),
        "{survivor}"
    );

    let why = debugger.execute("why").unwrap().unwrap();
    assert!(why.contains("no longer ran on connect-1"), "{why}");
}

#[test]
fn a_worker_that_is_shut_down_commits_its_offsets() {
    for [_, sink] in on_each_worker("at = '12s'\nrestart = 'HOST'\nfor = '2s'", &[]) {
        assert_eq!(sink.records, 80);
    }
}

#[test]
fn a_worker_without_its_coordinator_stops_its_tasks() {
    let record = run_with("[[fault]]\nat = '12s'\npartition = { around = 'connect-1' }\nfor = '40s'", &[]);
    let figures = figures(&record);
    assert_eq!((record.verdict, figures.coordinator_losses), (Verdict::Pass, 1));
    assert!(seconds(figures.connectors[0].longest_twice_ns) < 9, "{figures:?}");
}

#[test]
fn a_paused_worker_keeps_its_task_but_exactly_once_fences_it() {
    let fault = "at = '12s'\npause = 'HOST'\nfor = '35s'";
    for [source, sink] in on_each_worker(fault, &[]) {
        assert!(source.longest_twice_ns > 0 && sink.records > 80, "{source:?} {sink:?}");
        assert!(seconds(source.longest_down_ns) > 3, "{source:?}");
    }
    for [_, sink] in on_each_worker(fault, &[EXACTLY_ONCE, "connector.in.auto_restart=1s"]) {
        assert_eq!(sink.records, 80);
    }
}

#[test]
fn the_audit_finds_the_repeats_after_a_crash() {
    let record =
        run_with("[[fault]]\nat = '12s'\nkill = 'connect-0'", &["connector.out.config.audit=exactly-once"]);
    assert!(record.violations[0].evidence[0].contains(": 1 follows "), "{:?}", record.violations);
}

#[test]
fn three_workers_keep_their_promise_under_random_faults() {
    let nemesis =
        "[nemesis]\nkinds = ['kill', 'restart', 'pause', 'partition', 'late_request']\nvary = ['latency']";
    let common = ["connect.workers=3", "offset.flush.interval.ms=2000", "connector.in.auto_restart=1s"];
    let at_least_once = ["connector.out.config.audit=at-least-once", "exactly.once.source.support=disabled"];
    let exactly_once = ["connector.out.config.audit=exactly-once", EXACTLY_ONCE];

    for seed in [2, 4, 9] {
        for promise in [at_least_once, exactly_once] {
            let record = run_seed(seed, nemesis, &[&common[..], &promise].concat());
            let figures = figures(&record);
            let [source, sink] = &figures.connectors[..] else { panic!("seed {seed}: {figures:?}") };

            assert!(record.has_held(), "seed {seed}: {:?}", record.violations);
            assert!(source.records > 0 && sink.records > 0 && sink.failures == 0, "seed {seed}: {figures:?}");
        }
    }
}

#[test]
fn a_task_that_stays_failed_is_a_violation_with_a_suspect() {
    let json = "connector.out.config.value.converter=org.apache.kafka.connect.json.JsonConverter";
    let record = run_with("", &[json]);
    assert_eq!(Vec::from_iter(record.violations.iter().map(|it| it.property.as_str())), ["failed-task"]);
    assert!(record.violations[0].evidence[0].contains("at numbers-0 offset 0"), "{:?}", record.violations);
    assert_eq!(record.accounts[0].settings[0].setting, "connector.out.config.errors.tolerance=none");

    let [_, sink] = connectors("", &[json, "connector.out.config.errors.tolerance=all"]);
    assert_eq!((sink.skipped, sink.failures), (80, 0));
}

#[test]
fn auto_restart_tries_a_failed_task_again() {
    let json = "connector.out.config.value.converter=org.apache.kafka.connect.json.JsonConverter";
    let record = run_with("", &[json, "connector.out.auto_restart=2s", "settle=10s"]);
    assert_eq!(record.verdict, Verdict::Fail);
    assert!(figures(&record).connectors[1].failures > 2, "{:?}", figures(&record));
}

#[test]
fn a_connectors_file_is_taken_in_and_implies_workers() {
    let folder = tempfile::tempdir().unwrap();
    let json = r#"{"name": "in", "config": {"connector.class": "Numbers", "tasks.max": 3, "db.password": "hunter2"}}"#;
    let utf16: Vec<u8> = format!("\u{feff}{json}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(folder.path().join("in.json"), utf16).unwrap();

    let head = &FILE[..FILE.find("[connect.config]").unwrap()];
    let text = format!("{head}[[connector]]\nfile = 'in.json'\nconfig = {{ tasks.max = 2 }}");
    let scenario = read_at(folder.path().join("s.toml").to_str().unwrap(), &text).unwrap();
    assert!(
        scenario
            .notes()
            .contains(&"connector in: these settings have no effect here: db.password".to_owned())
    );
    assert_eq!(scenario.open_ports().len(), 2);

    drop(folder);
    let saved = scenario.without_secrets().unwrap().file();
    assert_eq!(saved["connector"][0]["config"]["tasks.max"].as_integer(), Some(2));
    assert!(!saved.to_string().contains("hunter2"));
}

#[test]
fn each_mistake_gets_one_message() {
    let cases = [
        (
            "\"Numbers\"",
            "\"io.S3Source\"",
            "s.toml:21: connector in: Trial has no connector class \"io.S3Source\"; it has Discard, Numbers.",
        ),
        (
            "\"Numbers\"",
            "\"Nubmers\"",
            "s.toml:21: connector in: Trial has no connector class \"Nubmers\"; did you mean",
        ),
        ("name = \"out\"", "name = \"in\"", "s.toml:23: connector: there is another connector \"in\""),
        ("1, replication.factor = 1 }", "1 }", "s.toml:13: connect: workers get no coordinator"),
        ("name = \"in\"", "", "s.toml:19: connector: it needs a name"),
        ("\"65s\"", "\"70s\"", "s.toml:25: connector out: start must be before the end"),
        (
            "\"tasks.max\" = 2",
            "\"tasks.max\" = 0",
            "s.toml:21: connector in: Invalid value 0 for configuration tasks.max",
        ),
        (
            "storage.partitions\" = 2",
            "storage.replication.factor\" = 3",
            "s.toml:14: connect: offset.storage.replication.factor is 3",
        ),
        (
            "storage.partitions\" = 2",
            "storage.topic\" = 'numbers'",
            "s.toml:14: connect: the topic numbers needs",
        ),
    ];
    for (from, to, start) in cases {
        let error = read_at("s.toml", &FILE.replacen(from, to, 1)).unwrap_err();
        assert!(error.to_string().starts_with(start) && error.more.is_empty(), "{error}");
    }
}
