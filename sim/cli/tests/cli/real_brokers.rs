//! `--real` and `trial confirm`. `trial serve` plays the broker; `scripts/soak real-brokers` has Apache Kafka.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::{binary, folder, text, trial_in};

const SCENARIO: &str = r#"
name = "small"
warmup = "2s"
duration = "6s"
settle = "60s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "20/s", config = { "enable.idempotence" = false } }]
"#;

pub const SERVE: &str =
    r#"exec "$TRIAL" serve "$HERE/node.toml" --listen 127.0.0.1:{port} --advertise {advertised}"#;

/// Writes the scenario with `more`, and the file of a broker that runs `script`.
pub fn prepare(test: &str, more: &str, script: &str) -> PathBuf {
    let folder = folder(test);
    fs::create_dir(folder.join("tmp")).unwrap();
    fs::write(folder.join("small.toml"), format!("{SCENARIO}{more}")).unwrap();
    fs::write(folder.join("node.toml"), "duration = '6s'\ncluster = { nodes = 1 }").unwrap();
    let env = format!("env = {{ TRIAL = {:?}, HERE = {folder:?} }}", binary());
    fs::write(
        folder.join("broker.toml"),
        format!("name = 'Stand-in'\nstart = ['sh', '-c', {script:?}]\n{env}"),
    )
    .unwrap();
    folder
}

fn command(folder: &Path, words: &str) -> Command {
    let mut command = trial_in(folder);
    command.args(words.split(' ')).env("TMPDIR", folder.join("tmp"));
    command.env("JAVA_HOME", folder).env("TRIAL_CACHE", folder.join("cache"));
    command
}

#[track_caller]
fn expect(folder: &Path, words: &str, code: i32, parts: &[&str]) {
    let ended = command(folder, words).output().unwrap();
    let output = text(&ended.stdout) + &text(&ended.stderr);
    assert_eq!(ended.status.code(), Some(code), "{output}");
    parts.iter().for_each(|part| assert!(output.contains(part), "no {part:?} in\n{output}"));
    assert_eq!(folder.join("tmp").read_dir().unwrap().count(), 0);
}

#[test]
fn a_broker_that_forgets_its_records_is_red() {
    let folder = prepare(
        "real-forgets",
        "fault = [{ at = '4s', kill = { leader_of = 'orders-0' }, for = '100ms' }]",
        SERVE,
    );
    expect(
        &folder,
        "run small.toml --real --broker broker.toml --report out --set settle=20s",
        1,
        &["FAIL on Stand-in, UNLIKE the simulator", "lost-write"],
    );
    assert!(fs::read_to_string(folder.join("out/brokers/broker-1.log")).unwrap().contains("SIGKILL"));
}

#[test]
fn a_step_waits_for_a_slow_start_and_the_load_goes_on() {
    let faults = "fault = [{ at = '2500ms', restart = 'broker-1' }, { at = '5800ms', pause = 'broker-1', for = '100ms' }]";
    let folder = prepare("real-waits", faults, &format!("[ ! -d data ] || sleep 5; {SERVE} --data-dir data"));
    // The producer needs time to reconnect before the load ends. Without a wait, it would send 160 records.
    let words = "run small.toml --real --broker broker.toml --report out --set duration=10s";
    expect(&folder, words, 0, &["pass on Stand-in"]);

    let record: trial_reports::RunRecord =
        serde_json::from_slice(&fs::read(folder.join("out/record.json")).unwrap()).unwrap();
    let back = record.timeline.events.iter().rfind(|event| event.kind == "broker-unfenced").unwrap();
    assert!(record.timeline.faults[1].from_ns >= back.at_ns, "{:?}", record.timeline);
    assert!(record.acked_records > 160 && record.reservations.is_empty(), "{:?}", record.reservations);
}

#[test]
fn a_red_run_and_its_fix_are_confirmed() {
    let more = "fault = [{ when = { after = 'Produce', nth = 3 }, close_connection = true }]\nexpect = { duplicated_max = 0 }";
    let folder = prepare("real-confirm", more, SERVE);
    expect(&folder, "run small.toml --report red", 1, &["  on real Kafka trial confirm red\n"]);
    expect(
        &folder,
        "confirm red --broker broker.toml",
        0,
        &["small: CONFIRMED on Stand-in", "idempotence", " CONFIRMED: with it"],
    );
}

#[test]
fn a_demand_that_real_brokers_cannot_show_is_no_pass() {
    let more = "expect = { reached = ['loading-logs'], checkers = ['lost-write', 'log-matching'] }";
    let words = "run small.toml --real --broker broker.toml";
    expect(
        &prepare("real-unseen", more, SERVE),
        words,
        2,
        &["reached loading-logs", "expect.checkers log-matching"],
    );
}

#[test]
fn a_failure_that_the_broker_lacks_is_not_reproduced() {
    let folder = prepare("real-lacks", "", SERVE);
    let words = "confirm small.toml --set cluster.config.message.max.bytes=10 --broker broker.toml --tries 1";
    expect(&folder, words, 1, &["not reproduced in 1 try", "the brokers did not get message.max.bytes"]);

    let printed = command(&folder, &format!("{words} --json")).output().unwrap().stdout;
    crate::schemas::assert_valid("confirm", &[serde_json::from_slice(&printed).unwrap()]);

    expect(&folder, &words.replace("broker.toml", "nope.toml"), 2, &["--broker nope.toml"]);
    assert!(folder.join("trial-report/small-1-confirm/try-1/record.json").exists());
}

#[test]
fn what_cannot_be_tried_is_refused_before_java_is_needed() {
    let folder = prepare("real-refused", "", SERVE);
    expect(&folder, "run slow-disk --real", 2, &["slow_disk at", "[machine]"]);
    expect(&folder, "run region-lost --real --real-clock", 2, &["several [[cluster]]"]);
    expect(&folder, "run region-lost --real", 2, &["has no bin/java"]);
    expect(
        &folder,
        "run connect-late-commit --real",
        2,
        &["connector orders: real workers run only", "[table]"],
    );
    expect(&folder, "run leader-crash --real --broker broker.toml", 2, &["power_off at 20 s"]);
    expect(&folder, "run leader-crash --real --max-memory 1GB", 2, &["a real cluster of 3 servers"]);
    expect(&folder, "run small.toml --broker broker.toml", 2, &["--real"]);
    expect(&folder, "verify --real", 2, &["<SCENARIO>"]);
    expect(&folder, "verify small.toml --real", 2, &["has no bin/java"]);
    expect(&folder, "confirm small.toml", 2, &["no failure"]);
    expect(&folder, "confirm tmp", 2, &["tmp has no record.json"]);
    expect(&folder, "run small.toml --real", 2, &["has no bin/java"]);
    assert!(!folder.join("cache").exists());
}

#[test]
fn a_broker_that_does_not_come_up_right_is_explained() {
    let words = "run small.toml --real --broker broker.toml";
    let exits = prepare("real-exits", "", "echo no licence for {port}; exit 3");
    expect(&exits, words, 2, &["broker-1 exited with code 3", "no licence for 2"]);
    let strays = prepare("real-strays", "", &SERVE.replace("{advertised}", "localhost"));
    expect(&strays, words, 2, &["advertises the host localhost"]);
}

#[test]
#[cfg(target_os = "linux")]
fn nothing_outlives_a_sigkill() {
    let folder = prepare("real-sigkill", "", "echo $$ >pid; mv pid \"$HERE\"; exec sleep {port}");
    let mut trial = command(&folder, "run small.toml --real --broker broker.toml")
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    crate::harness::wait_until("the broker runs", || folder.join("pid").exists());
    let broker = Path::new("/proc").join(fs::read_to_string(folder.join("pid")).unwrap().trim());
    let has_files = || folder.join("tmp").read_dir().unwrap().count() > 0;
    assert!(broker.exists() && has_files());

    trial.kill().and_then(|()| trial.wait()).unwrap();
    crate::harness::wait_until("the broker and its files are gone", || !broker.exists() && !has_files());
}

#[test]
fn a_release_that_is_too_old_is_told_the_oldest() {
    let line = ["run", "leader-crash", "--kafka", "3.5", "--real"];
    let output = trial_in(&folder("real-too-old")).args(line).output().unwrap();
    assert!(text(&output.stderr).contains("from 3.6 on"));
}
