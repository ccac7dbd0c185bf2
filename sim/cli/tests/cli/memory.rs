//! The memory budget: loads that are refused, and runs that reach it.

use std::path::Path;
use std::process::{Command, Output};

use trial_reports::{BenchRecord, RunRecord, RunState, Verdict};

use crate::harness::{binary, folder, text, trial_in};

/// 57 GB of records.
#[cfg(target_os = "linux")]
const LARGE: &str = r#"
duration = "2m"
cluster = { nodes = 3 }
topic = [{ name = "images", partitions = 3, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "images", rate = "1000/s", value_bytes = "500kB" }]
"#;

/// Grows by about 1 GB, which the estimate cannot tell: it stops counting at a change of configs.
const GROWING: &str = r#"
duration = "2m"
cluster = { nodes = 3 }
topic = [{ name = "t", partitions = 3, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "t", rate = "100/s", value_bytes = "100kB" }]
admin = [{ at = "5s", topic_config = { t = { "retention.ms" = 86400000 } } }]
"#;

fn with_scenario(test: &str, scenario: &str) -> std::path::PathBuf {
    let folder = folder(test);
    std::fs::write(folder.join("s.toml"), scenario).unwrap();
    folder
}

/// Runs the binary under `ulimit`, which also keeps a broken build from filling the machine. On macOS only
/// `--max-memory` applies. A session has no temporary file unless the test creates the folder `tmp`.
fn limited(folder: &Path, limit: &str, arguments: &[&str]) -> Output {
    if cfg!(target_os = "macos") {
        return trial_in(folder).args(arguments).env("TMPDIR", folder.join("tmp")).output().unwrap();
    }

    let script = format!("ulimit {limit} && exec \"$0\" \"$@\"");
    let mut command = Command::new("sh");
    command
        .args(["-c", &script, binary()])
        .args(arguments)
        .current_dir(folder)
        .env("TMPDIR", folder.join("tmp"));
    command.output().unwrap()
}

#[track_caller]
fn assert_error(output: &Output, parts: &[&str]) {
    let error = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(parts.iter().all(|part| error.contains(part)), "{error}");
}

#[track_caller]
fn assert_inconclusive(output: &Output, parts: &[&str]) {
    let said = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{said}");
    assert!(said.contains(": INCONCLUSIVE") && parts.iter().all(|part| said.contains(part)), "{said}");
}

#[track_caller]
fn assert_stopped(report: &Path) -> RunRecord {
    let record: RunRecord =
        serde_json::from_slice(&std::fs::read(report.join("record.json")).unwrap()).unwrap();
    assert_eq!(
        (record.verdict, &record.violations[..], record.lost_records),
        (Verdict::Inconclusive, &[][..], 0)
    );
    assert!(record.inconclusive().is_some() && record.acked_records > 0, "{:?}", record.expectations);
    record
}

#[test]
#[cfg(target_os = "linux")]
fn a_load_that_cannot_fit_is_refused_by_every_command() {
    let folder = with_scenario("memory-refused", LARGE);
    for command in ["run", "campaign", "shrink", "verify", "why"] {
        let output = limited(&folder, "-v 2000000", &[command, "s.toml"]);
        assert_error(&output, &["GB of memory", "(ulimit -v)", "lower the rate"]);
    }

    let backlog = ["bench", "--rate", "300k/s", "--backlog", "24h"];
    assert_error(
        &limited(&folder, "-d 2000000", &backlog),
        &["TB of memory", "(ulimit -d)", "shorten the backlog"],
    );
    let clients = ["bench", "--producers", "1000", "--topics", "50", "--max-memory", "1GB"];
    assert_error(&limited(&folder, "-d 2000000", &clients), &["1.00 GB (--max-memory)", "fewer clients"]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_run_stops_with_a_report_before_its_address_space_ends() {
    let folder = with_scenario("memory-stopped", GROWING);
    let output = limited(&folder, "-d 200000", &["run", "s.toml", "--report", "r", "--junit", "j.xml"]);

    assert_inconclusive(&output, &["(ulimit -d)"]);
    assert_stopped(&folder.join("r"));
    assert!(std::fs::read_to_string(folder.join("j.xml")).unwrap().contains(r#"failures="0" errors="1""#));
}

#[test]
fn a_campaign_tells_its_budget_from_a_failure() {
    let folder = with_scenario("memory-campaign", &format!("{GROWING}\n[nemesis]\n"));
    let arguments = ["campaign", "s.toml", "--seeds", "2", "--junit", "j.xml", "--max-memory", "190MB"];
    let output = limited(&folder, "-d 2000000", &arguments);

    assert_inconclusive(&output, &["seed 1 has no verdict", "190 MB (--max-memory)"]);
    assert!(text(&output.stdout).starts_with("s: INCONCLUSIVE (0 runs, 0 failed)"));
    assert!(std::fs::read_to_string(folder.join("j.xml")).unwrap().contains("<error"));
}

#[test]
fn a_served_cluster_stops_with_its_report_and_a_whole_recording() {
    let folder = with_scenario("memory-served", GROWING);
    let arguments =
        "serve s.toml --listen 127.0.0.1:0 --time-scale 100 --report r --record s.trial --max-memory 130MB";
    let served = limited(&folder, "-d 2000000", &Vec::from_iter(arguments.split(' ')));

    assert_inconclusive(&served, &["all data stays in memory", "130 MB (--max-memory)"]);
    assert_stopped(&folder.join("r"));

    // With a little more memory the replay passes the end of the session, and stops in the rest of the load.
    let replayed = limited(&folder, "-d 2000000", &["replay", "s.trial", "--max-memory", "170MB"]);
    assert_inconclusive(&replayed, &["170 MB (--max-memory)"]);
    assert!(text(&replayed.stdout).contains("identical to the recording"));
}

#[test]
fn a_session_and_its_replay_hold_more_data_than_their_budget() {
    let folder = with_scenario("memory-swapped", &GROWING.replace("2m", "30s"));
    std::fs::create_dir(folder.join("tmp")).unwrap();

    for command in ["serve s.toml --listen 127.0.0.1:0 --exit-with-stdin --record s.trial", "replay s.trial"]
    {
        let arguments = command.split(' ').chain(["--max-memory", "170MB"]);
        let output = limited(&folder, "-d 2000000", &Vec::from_iter(arguments));
        assert!(output.status.success(), "{}", text(&output.stderr));
    }
    assert_eq!(folder.join("tmp").read_dir().unwrap().count(), 0);
}

#[test]
fn unacknowledged_requests_end_a_benchmark_as_overloaded() {
    let arguments = ["bench", "--acks", "0", "--rate", "5M/s", "--json", "--max-memory", "400MB"];
    let output = limited(&folder("memory-acks"), "-d 2000000", &arguments);

    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    let record: BenchRecord = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(record.runs[0].state, RunState::Overloaded);
    assert!(record.answer.contains("waiting for the brokers"), "{}", record.answer);
}

#[test]
fn a_topic_too_large_for_two_requests_is_grown_in_steps() {
    let scenario = r#"
        duration = "8s"
        cluster = { nodes = 1 }
        topic = [{ name = "t", partitions = 20500, replication_factor = 1 }]
        workload = [{ kind = "produce", topic = "t", rate = "500/s", keys = 100000 }]
    "#;
    let folder = with_scenario("memory-many-partitions", scenario);
    let output = trial_in(&folder).args(["run", "s.toml", "--json"]).output().unwrap();

    let record: RunRecord = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(record.verdict, Verdict::Pass);
    assert!(record.acked_records > 0);
}
