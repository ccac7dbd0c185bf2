//! `trial why`, `inspect` and `debug`, changed runs, and where runs part.

use std::fs::{self, File};
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::harness::{folder, text, trial_in};

const CLUSTER: &str = r#"
name = "small"
about = "A small cluster with one partition."
duration = "16s"
cluster = { nodes = 5, config = { "broker.session.timeout.ms" = 2000, "broker.heartbeat.interval.ms" = 500 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 2, assignments = [["broker-1", "broker-2"]] }]
workload = [{ kind = "produce", topic = "orders", rate = "50/s" }]
"#;
const LONE_LEADER: &str = r#"{ at = "6s", kill = "broker-2", for = "7s" },
    { at = "12s", power_off = "broker-1", for = "8s" },
    { at = "7s", pause = "broker-4", for = "100ms" }"#;

/// A folder with the scenario `s.toml`.
struct Case(PathBuf);

impl Case {
    fn new(name: &str, faults: &str) -> Case {
        let folder = folder(&format!("explain-{name}"));
        fs::write(folder.join("s.toml"), format!("{CLUSTER}fault = [{faults}]")).unwrap();
        Case(folder)
    }

    /// Checks that the command exits with `code` and prints the phrases in order. Returns its standard output.
    #[track_caller]
    fn says(&self, command: &str, code: i32, phrases: &[&str]) -> String {
        let output = trial_in(&self.0).args(command.split(' ')).output().unwrap();
        let printed = text(&output.stdout) + &text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{printed}");
        in_order(&printed, phrases);
        text(&output.stdout)
    }

    fn json(&self, command: &str) -> Value {
        serde_json::from_str(&self.says(&format!("{command} --json"), 0, &[])).unwrap()
    }
}

#[track_caller]
fn in_order(printed: &str, phrases: &[&str]) {
    let mut rest = printed;
    for phrase in phrases {
        rest = rest.split_once(phrase).unwrap_or_else(|| panic!("no {phrase:?} in:\n{printed}")).1;
    }
}

#[test]
fn a_red_run_opens_with_its_cause() {
    let case = Case::new("red", LONE_LEADER);
    let cause = ["min.insync.replicas=1", "not flushed", "(fault 1)", "lost power at 12 s (fault 2)"];
    in_order(case.says("run s.toml", 1, &[]).lines().nth(1).unwrap(), &cause);
    let page = fs::read_to_string(case.0.join("trial-report/s-1/report.html")).unwrap();
    in_order(&page, &["A small cluster", cause[0], "type=\"range\"", "requests in flight:"]);
    let faults = &case.json("why")["faults"];
    assert_eq!([0, 1, 2].map(|index| faults[index]["mattered"].as_bool().unwrap()), [true, true, false]);
    case.says("why --record 0:349", 0, &["Record 349 of producer 0", "is gone"]);
    case.says("why --record orders-0@3", 0, &["written once"]);
}

#[test]
fn the_chain_blames_the_setting_that_did_the_harm() {
    let cut = r#"{ at = "7s", partition = { between = ["broker-1", ["broker-2", "broker-3", "broker-4", "broker-5"]] }, for = "7s" }"#;
    let deaf = r#"{ at = "7s", partition = { into = "produce-0" }, for = "1s" }"#;
    for (faults, setting, other) in [
        (LONE_LEADER, "unclean.leader.election.enable=true", "acks=all"),
        (cut, "acks=1", "expect.lost_max=0"),
        (deaf, "enable.idempotence=false", "request.timeout.ms=500 --set expect.duplicated_max=0"),
        ("", "linger.ms=100", "expect.p99_ms_max=20"),
    ] {
        let why = Case::new("settings", faults)
            .json(&format!("why s.toml --no-reruns --set {setting} --set {other}"));
        assert_eq!(why["chains"][0]["settings"][0], setting, "{why}");
    }
}

#[test]
fn waits_are_traced_to_their_fault() {
    let case = Case::new("slow", r#"{ at = "7s", pause = "broker-2", for = "1s" }"#);
    for question in ["--slow", "--outage orders-0 --at 7.5s"] {
        case.says(&format!("why s.toml {question}"), 0, &["because broker-2 was paused at 7 s (fault 1)"]);
    }
    assert_eq!(case.json("run s.toml").get("why"), None, "a green run records no causes");
}

#[test]
fn inspect_and_debug_agree() {
    let case = Case::new("inspect", LONE_LEADER);
    let isr = |at| case.json(&format!("inspect s.toml --at {at}"))["partitions"][0]["isr"].clone();
    assert_eq!([isr("10s"), isr("5.5")], [json!(["broker-1"]), json!(["broker-1", "broker-2"])]);
    for saved in fs::read_dir(case.0.join("trial-report/.recordings")).unwrap() {
        fs::write(saved.unwrap().path(), "a damaged recording").unwrap();
    }
    let snapshot = case.says("inspect s.toml --at 10s", 0, &[]);
    let script = case.0.join("script");
    fs::write(&script, "next orders-0 offline\r\nback fault; goto -2s; show").unwrap();
    let output =
        trial_in(&case.0).args(["debug", "s.toml"]).stdin(File::open(script).unwrap()).output().unwrap();
    in_order(&text(&output.stdout), &["has no leader", "lost power (fault 2)", &snapshot]);
    case.says("inspect s.toml --at 1h", 2, &["the run ends at"]);
}

#[test]
fn runs_part_at_the_missing_fault() {
    let case = Case::new("compare", LONE_LEADER);
    case.says(
        "compare s.toml --without-fault 2",
        0,
        &["records lost and B has none", "part at 12 s", "FAIL", "pass"],
    );
    case.says("compare s.toml s.toml", 0, &["identical"]);
    case.says("run s.toml --without-fault 4", 2, &["from 1 to 3"]);
}

/// A case with one broker, a producer and the given consumers.
fn lone_broker(name: &str, config: &str, consumers: &[&str]) -> Case {
    let case = Case::new(name, "");
    let consumer = |fields| format!(r#", {{ kind = "consume", topic = "t", group = "g", {fields} }}"#);
    let consumers: String = consumers.iter().map(consumer).collect();
    let scenario = format!(
        r#"duration = "16s"
cluster = {{ nodes = 1, config = {{ {config} }} }}
topic = [{{ name = "t", partitions = 1, replication_factor = 1 }}]
workload = [{{ kind = "produce", topic = "t", rate = "10/s" }}{consumers}]"#
    );
    fs::write(case.0.join("s.toml"), scenario).unwrap();
    case
}

#[test]
fn a_group_without_an_offsets_topic_names_the_setting() {
    let case = lone_broker("no-offsets", "offsets.topic.replication.factor = 3", &["clients = 1"]);
    case.says("run s.toml", 1, &["WHY", "because", "offsets.topic.replication.factor", "VIOLATION"]);
}

#[test]
fn a_static_member_can_be_redeployed_and_is_fenced_by_an_overlap() {
    let members = [
        r#"stop = "9s", config.group.instance.id = "a""#,
        r#"start = "11s", config.group.instance.id = "a""#,
    ];
    let case = lone_broker("redeployed", "offsets.topic.replication.factor = 1", &members);
    case.says("run s.toml", 0, &["110 acknowledged", "110 read"]);
    case.says("run s.toml --set workload.3.start=8s", 0, &["FENCED_INSTANCE_ID"]);
}

#[test]
fn a_sweep_shows_losses_that_are_allowed() {
    Case::new("sweep", LONE_LEADER).says("run s.toml --seeds 1-1 --allow power-loss", 0, &["pass", " lost"]);
}

#[test]
fn a_group_that_polls_too_late_names_the_setting() {
    let slow = r#"clients = 2, processing_time = "1s", config.max.poll.interval.ms = 4000"#;
    let case = lone_broker("late-polls", "offsets.topic.replication.factor = 1", &[slow]);
    let printed = case.says("run s.toml --set duration=120s --no-reruns", 1, &[]);
    in_order(printed.lines().nth(1).unwrap(), &["because", "max.poll.interval.ms"]);
}

#[test]
fn a_chain_outlives_the_controller() {
    let all = r#"{ at = "7s", power_off = ["broker-1", "broker-2", "broker-3", "broker-4", "broker-5"], for = "1s" }"#;
    let case = Case::new("blackout", all);
    for seed in [1, 3] {
        let printed = case.says(
            &format!("why s.toml --no-reruns --seed {seed}"),
            0,
            &["not flushed", "its previous process, probably because"],
        );
        assert!(!printed.contains("chain ends"), "{printed}");
    }
}

#[test]
fn a_fault_of_kafka_is_named_with_its_harm() {
    let case = Case::new("kafka", "");
    for (fault, harm) in [
        ("restart-duplicates", "written twice. A guess"),
        ("clock-behind", "INVALID_TIMESTAMP. A guess"),
        ("static-self-fence", "has the known bug"),
    ] {
        let why = case.json(&format!("why kafka-{fault} --no-reruns"));
        in_order(why["chains"][0]["headline"].as_str().unwrap(), &[harm, fault]);
    }
}

#[test]
fn settle_is_only_blamed_if_time_was_short() {
    let blamed =
        |case: Case| case.json("why s.toml --no-reruns --set settle=3s")["chains"][0]["settings"].clone();
    let slow = r#"processing_time = "300ms", config.max.poll.records = 1"#;
    assert_eq!(
        blamed(lone_broker("settle-slow", "offsets.topic.replication.factor = 1", &[slow])),
        json!(["settle=3s"])
    );
    let stuck = lone_broker("settle-stuck", "offsets.topic.replication.factor = 3", &["clients = 1"]);
    assert!(!stuck.says("run s.toml --set settle=3s", 1, &["liveness"]).contains("last fault"));
    let harmless = "\nfault = [{ at = '6s', pause = 'produce-0', for = '10ms' }]";
    fs::write(stuck.0.join("s.toml"), fs::read_to_string(stuck.0.join("s.toml")).unwrap() + harmless)
        .unwrap();
    assert_eq!(blamed(stuck), json!([]));
}

#[test]
fn liveness_calls_a_controller_by_its_name() {
    let case = Case::new("controller", r#"{ at = "6s", partition = { around = "controller-2" } }"#);
    let file = case.0.join("s.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("nodes = 5", "nodes = 2, controllers = 3"))
        .unwrap();
    case.says("run s.toml --set settle=1s", 1, &["did not recover (controller-2 "]);
}

#[test]
fn consumer_settings_are_blamed() {
    let case = Case::new("consumers", "");
    let cluster = r#"duration = "12s"
cluster.nodes = 1
cluster.config = { offsets.topic.replication.factor = 1, transaction.state.log.replication.factor = 1, transaction.state.log.min.isr = 1 }
topic = [{ name = "a", partitions = 2, replication_factor = 1 }, { name = "b", partitions = 1, replication_factor = 1 }]
"#;
    let dirty = r#"workload = [{ kind = "bank", topic = "a", rate = "5/s", abort_percent = 50 },
    { kind = "pipeline", from = "a", to = "b", group = "g", consumer.isolation.level = "read_uncommitted" }]"#;
    let repeated = r#"workload = [{ kind = "produce", topic = "a", rate = "5/s" }, { kind = "consume", topic = "a", group = "g" }]
fault = [{ at = "9s", kill = "consume-0", for = "1s" }]
expect.read_again_max = 0"#;
    for (load, setting) in
        [(dirty, "isolation.level=read_uncommitted"), (repeated, "enable.auto.commit=true")]
    {
        fs::write(case.0.join("s.toml"), format!("{cluster}{load}")).unwrap();
        let chain = &case.json("why s.toml --no-reruns")["chains"][0];
        assert!(chain["settings"][0] == setting && chain["complete"] == true, "{chain}");
    }
}

#[test]
fn a_blip_is_not_blamed_beside_a_long_fault() {
    let faults = r#"{ at = "9s", pause = "broker-2", for = "5ms" },
        { at = "6s", link_delay = { on = { between = ["broker-1", "broker-2"] }, add = "25s" }, for = "7s" },
        { at = "12s", power_off = "broker-1", for = "8s" }"#;
    let why = Case::new("blip", faults).json("why s.toml --no-reruns --set replica.lag.time.max.ms=3000");
    assert_eq!(why["chains"][0]["faults"], json!([2, 3]), "{why}");
}

#[test]
fn a_fault_mattered_for_its_own_outage_even_if_another_remains() {
    let faults = r#"{ at = "6s", pause = "broker-1", for = "1500ms" }, { at = "13s", pause = "broker-1", for = "1s" }"#;
    let faults = &Case::new("two-outages", faults).json("why s.toml")["faults"];
    assert_eq!([0, 1].map(|index| faults[index]["mattered"].as_bool().unwrap()), [true, false]);
}

#[test]
fn a_flaw_of_the_protocol_is_named() {
    let case = Case::new("late-end-txn", "");
    fs::write(case.0.join("s.toml"), include_str!("../../../../scenarios/regressions/late-end-txn.toml"))
        .unwrap();
    let chain = &case.json("why s.toml --seed 2 --no-reruns")["chains"][0];
    in_order(chain["headline"].as_str().unwrap(), &["because Kafka has the known design flaw late-end-txn"]);
}

#[test]
fn a_real_clients_session_is_explained() {
    // kcat writes to one broker, which is paused and then loses power through the control API.
    let case = Case::new("session", "");
    fs::write(case.0.join("k.trial"), include_bytes!("../golden/kcat-power-loss.trial")).unwrap();
    case.says(
        "why k.trial",
        0,
        &["orders-0 lost 28 acknowledged records", "(fault 2)", "pass: no violation"],
    );
    assert_eq!(case.json("inspect k.trial --at 9.5s")["active_faults"].as_array().unwrap().len(), 1);
    case.says("compare k.trial --without-fault 2", 0, &["part at 8.999864 s", "FAIL", "pass"]);
    let script = case.0.join("script");
    fs::write(&script, "next fault; next fault").unwrap();
    let output =
        trial_in(&case.0).args(["debug", "k.trial"]).stdin(File::open(script).unwrap()).output().unwrap();
    in_order(&text(&output.stdout), &["was paused (fault 1)", "lost power (fault 2)"]);
}

#[test]
fn a_refused_retry_is_not_blamed_for_a_duplicate() {
    let faults =
        r#"{ at = "7s", pause = "broker-2", for = "1s" }, { at = "7500ms", kill = "broker-1", for = "5s" }"#;
    let weak = "--set enable.idempotence=false --set expect.duplicated_max=0 --set min.insync.replicas=2";
    let why = Case::new("refused-retry", faults).json(&format!("why s.toml --no-reruns {weak}"));
    assert_eq!(why["chains"][0]["settings"], json!(["enable.idempotence=false"]), "{why}");
}

#[test]
fn the_report_of_why_has_a_command_that_gives_the_same_run() {
    let case = Case::new("repeat", LONE_LEADER);
    let runs = [
        ("of-file", "s.toml --seed 3 --kafka 4.0 --set linger.ms=50"),
        ("of-nemesis", "s.toml --nemesis --seed 2"),
        ("of-report", "of-file --without-fault 1"),
    ];

    for (report, run) in runs {
        case.says(&format!("why {run} --no-reruns --report {report}"), 0, &[]);
        let read = |file| fs::read_to_string(case.0.join(report).join(file)).unwrap();
        let record: Value = serde_json::from_str(&read("record.json")).unwrap();
        let page = read("report.html");
        let (_, footer) = page.rsplit_once("<pre class=\"command\">trial ").unwrap();
        let (command, _) = footer.split_once("</pre>").unwrap();
        let command = command.replace("<span class=\"flag\">", "").replace("</span>", "");

        let code = i32::from(record["verdict"] == "fail");
        // A page's commands start from its folder.
        Case(case.0.join(report)).says(
            &format!("{command} --no-reruns"),
            code,
            &[record["trace_hash"].as_str().unwrap()],
        );
    }
}
