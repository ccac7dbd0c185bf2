//! A guarantee passes only after the faults that test it, and only a campaign looks past the bugs of Kafka.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use trial_reports::ReservationKind;

use crate::harness::{folder, text, trial_in};

const DESIGN: &str = r#"
promise = "at-least-once"
duration = "15s"
cluster = { nodes = 3, config = { "min.insync.replicas" = 2 } }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "2/s" }]
"#;

fn design(test: &str) -> PathBuf {
    let folder = folder(test);
    fs::write(folder.join("s.toml"), DESIGN).unwrap();
    folder
}

#[track_caller]
fn trial(folder: &Path, line: &str, code: i32) -> String {
    let output = trial_in(folder).env_remove("TRIAL_DETAILS").args(line.split(' ')).output().unwrap();
    let (answer, notes) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{line}: {answer}{notes}");
    assert!(!notes.contains("error:"), "{line}: {notes}");
    Vec::from_iter(answer.split_whitespace()).join(" ")
}

#[test]
fn a_guarantee_without_a_fault_is_untested() {
    let folder = design("untested-no-fault");
    let answer = trial(&folder, "run s.toml --set acks=0", 2);
    assert!(answer.contains("--allow no-fault") && !answer.contains("guarantee held"), "{answer}");

    trial(&folder, "run s.toml --survive none", 0);
    trial(&folder, "run s.toml --allow no-fault", 0);
}

#[test]
fn faults_must_take_as_much_as_the_user_wants_to_survive() {
    let folder = design("untested-survive");
    let table = [
        ("kill = 'produce-0'", "", 0),
        ("kill = 'produce-0'", " --survive broker", 2),
        ("kill = 'broker-1'", " --survive broker", 0),
        ("clock_skew = { on = 'broker-2', offset = '1ms' }", " --survive broker", 2),
        ("kill = 'controller'", " --survive broker --set cluster.controllers=3", 2),
        ("kill = 'broker-1'", " --survive 2", 2),
        ("kill = ['broker-1', 'broker-2']", " --survive 2", 0),
    ];
    for (fault, flags, code) in table {
        fs::write(folder.join("s.toml"), format!("{DESIGN}fault = [{{ at = '8s', for = '2s', {fault} }}]"))
            .unwrap();
        let answer = trial(&folder, &format!("run s.toml{flags}"), code);
        assert_eq!(answer.contains("no fault took that much"), code == 2, "{fault}{flags}: {answer}");
    }
}

#[test]
fn one_seed_of_random_faults_need_not_take_all_that_the_user_wants_to_survive() {
    let folder = design("untested-nemesis");
    fs::write(folder.join("s.toml"), format!("{DESIGN}[nemesis]\nkinds = ['clock_skew']\nevery = '2s'"))
        .unwrap();
    trial(&folder, "run s.toml --survive 2", 0);
}

#[test]
fn the_clients_of_a_lost_cluster_are_untested() {
    let folder = folder("untested-lost-cluster");
    let design = |own: &str| {
        let clients = "{ cluster = 'B', kind = 'produce', topic = 'b', rate = '2/s' }";
        format!(
            "promise = 'at-least-once'\nduration = '12s'
            cluster = [{{ name = 'A', nodes = 3 }}, {{ name = 'B', nodes = 3 }}]
            topic = [{{ cluster = 'A', name = 'a', partitions = 1, replication_factor = 3 }},
                     {{ cluster = 'B', name = 'b', partitions = 1, replication_factor = 3 }}]
            workload = [{clients}, {{ cluster = 'A', kind = 'produce', topic = 'a', rate = '2/s', {own} }}]
            fault = [{{ at = '10s', power_off = {{ cluster = 'A' }} }}]"
        )
    };
    for (own, code) in [("keys = 1", 2), ("promise = 'none'", 0)] {
        fs::write(folder.join("s.toml"), design(own)).unwrap();
        assert_eq!(trial(&folder, "run s.toml", code).contains("not checked for topic a"), code == 2);
    }
}

#[test]
fn a_fault_on_a_broker_without_a_replica_tests_nothing() {
    let folder = design("untested-bystander");
    let design = DESIGN.replace(
        "replication_factor = 3",
        "replication_factor = 2, assignments = [['broker-1', 'broker-2']]",
    );
    for (broker, code) in [("broker-3", 2), ("broker-2", 0)] {
        fs::write(
            folder.join("s.toml"),
            format!("{design}fault = [{{ at = '8s', for = '1s', kill = '{broker}' }}]"),
        )
        .unwrap();
        assert_eq!(trial(&folder, "run s.toml", code).contains("hold no replica"), code == 2);
    }
}

#[test]
fn a_recovery_that_no_record_waited_for_is_untested() {
    let folder = design("untested-recovery");
    let design = DESIGN.replace("at-least-once", "at-least-once, recover in 1s");
    for (at, code) in [("14900ms", 2), ("10s", 1)] {
        let fault = format!(
            "fault = [{{ at = '6s', for = '1ms', pause = 'produce-0' }}, {{ at = '{at}', for = '30s', power_off = {{ leader_of = 'orders-0' }} }}]"
        );
        fs::write(folder.join("s.toml"), format!("{design}{fault}")).unwrap();
        trial(&folder, "run s.toml --no-reruns", code);
    }
}

#[test]
fn a_fault_before_the_load_or_after_the_reader_tests_nothing() {
    let folder = design("untested-timing");
    let reader = "{ kind = 'consume', topic = 'orders', group = 'g', stop = '12s', config = { 'auto.offset.reset' = 'earliest' } }";
    let design = DESIGN.replace("\"2/s\" }]", &format!("\"2/s\" }}, {reader}]"));
    for (at, code, why) in
        [("0s", 2, "before the load began"), ("13s", 2, "g stopped before"), ("8s", 0, "held")]
    {
        fs::write(
            folder.join("s.toml"),
            format!("{design}fault = [{{ at = '{at}', for = '500ms', pause = 'broker-1' }}]"),
        )
        .unwrap();
        let answer = trial(&folder, "run s.toml", code);
        assert!(answer.contains(why), "{at}: {answer}");
    }
    assert!(trial(&folder, "run s.toml --set workload.1.stop=7s", 2).contains("topic orders stopped before"));

    for fault in ["kill = 'consume-0'", "power_off = { leader_of = 'orders-0' }"] {
        fs::write(folder.join("s.toml"), format!("{design}fault = [{{ at = '9s', for = '2s', {fault} }}]"))
            .unwrap();
        let answer = trial(&folder, "run s.toml --survive none", 2);
        assert!(answer.contains("before they had recovered"), "{fault}: {answer}");
    }
}

#[test]
fn a_bound_on_latency_does_not_pass_over_failed_sends() {
    let folder = design("untested-latency");
    let design = DESIGN.replace("promise = \"at-least-once\"", "expect.p99_ms_max = 2000");
    fs::write(
        folder.join("s.toml"),
        format!("{design}fault = [{{ at = '8s', for = '9s', kill = 'all_brokers' }}]"),
    )
    .unwrap();

    let line = "run s.toml --no-reruns --set delivery.timeout.ms=1000 --set request.timeout.ms=500";
    assert!(trial(&folder, line, 2).contains("p99_ms_max leaves out"));
    trial(&folder, &format!("{line} --set expect.failed_max=100"), 0);
}

#[test]
fn a_guarantee_that_applies_to_nothing_is_untested() {
    let folder = design("untested-exempt");
    let answer = trial(&folder, "run s.toml --survive none --set workload.1.promise=none", 2);
    assert!(answer.contains("othing that has a guarantee"), "{answer}");
}

#[test]
fn every_scenario_of_init_is_tested_by_a_run() {
    let folder = folder("untested-init");
    for kind in ["topic", "pipeline", "sql", "cdc", "mirror", "queue"] {
        trial(&folder, &format!("init {kind}"), 0);
        assert!(trial(&folder, &format!("run {kind}.toml"), 0).contains("The guarantee held"), "{kind}");
    }
}

#[test]
fn a_campaign_is_inconclusive_until_it_has_had_the_runs_that_the_design_calls_for() {
    let folder = design("untested-campaign");
    let read = |file: &str| fs::read_to_string(folder.join("r").join(file)).unwrap();
    let verdict = || serde_json::from_str::<Value>(&read("campaign.json")).unwrap()["verdict"].clone();

    let answer = trial(&folder, "campaign s.toml --seeds 2 --report r", 2);
    assert!(answer.starts_with("s: INCONCLUSIVE (2 runs, 0 failed)"), "{answer}");
    assert!(answer.contains("--allow fault-skipped") && !answer.contains("guarantee held"), "{answer}");
    assert_eq!(verdict(), "inconclusive");
    assert!(
        read("campaign.html").contains("INCONCLUSIVE")
            && read("junit.xml").contains(r#"type="inconclusive""#)
    );

    // Allowing a gap continues the same campaign, and so does a merge.
    trial(&folder, "campaign s.toml --seeds 2 --report r --allow fault-skipped", 0);
    assert!(verdict() == "pass" && !read("junit.xml").contains("<error"));
    trial(&folder, "campaign merge r --report m", 2);
    trial(&folder, "campaign merge r --report m --allow fault-skipped", 0);

    let needed = answer.split("use at least ").nth(1).unwrap().split(' ').next().unwrap();
    let line = format!("campaign s.toml --seeds {needed} --report r");
    assert!(trial(&folder, &line, 0).contains("The guarantee held"));
    trial(&folder, &format!("{line} --strict"), 2);
}

#[test]
fn a_campaign_whose_writer_stops_before_the_faults_is_untested() {
    let folder = design("untested-early-writer");
    let line =
        "campaign s.toml --seeds 3 --allow fault-skipped --fresh --set acks=1 --set workload.1.stop=6s";
    assert!(trial(&folder, line, 2).contains("stops before the faults begin"));
}

#[test]
fn a_bound_that_counts_nothing_is_untested() {
    let folder = design("untested-bound");
    let line = "run s.toml --survive none --set expect.read_again_max=0";
    assert!(trial(&folder, line, 2).contains("read_again_max counted nothing"));
    trial(&folder, "run s.toml --survive none --set expect.failed_max=0", 0);
}

#[test]
fn the_manual_lists_every_kind_that_can_be_allowed() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/verdicts.md");
    let page = fs::read_to_string(page).unwrap();
    let names = ReservationKind::allowable().map(ReservationKind::name);
    assert_eq!(Vec::from_iter(names.filter(|name| !page.contains(&format!("| `{name}` |")))), [""; 0]);
}
