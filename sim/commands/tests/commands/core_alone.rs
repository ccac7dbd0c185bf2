//! A newcomer's first commands must not cost the second build, and the core must never do without a part that it lacks.

use std::fs;
use std::path::Path;
use std::process::Command;

use trial_commands::exit::{BAD_INPUT, FAILS, HOLDS, NEEDS_MORE};

const LOSS: &str = r#"promise = "at-least-once"
duration = "22s"
cluster = { nodes = 3 }
topic = [{ name = "t", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "t", rate = "2/s", config = { acks = "1" } }]
fault = [{ at = "6s", partition = { between = [{ leader_of = "t-0" }, { followers_of = "t-0" }] }, for = "15s" }]
"#;

/// Runs the binary that `TRIAL_CORE` names, or else the much slower debug build. Returns its exit code and output.
fn core(folder: &Path, line: &str) -> (u8, String) {
    let program = std::env::var_os("TRIAL_CORE").unwrap_or(env!("CARGO_BIN_EXE_trial-core").into());
    let mut command = Command::new(program);
    let output =
        command.current_dir(folder).env_remove("TRIAL_LAUNCHER").args(line.split(' ')).output().unwrap();

    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap() as u8, text)
}

#[track_caller]
fn expect(folder: &Path, lines: &[(&str, u8, &str)]) {
    for (line, expected_code, expected_text) in lines {
        let (code, text) = core(folder, line);
        assert!(code == *expected_code && text.contains(expected_text), "{line}: exit {code}\n{text}");
    }
}

#[test]
fn the_first_commands_need_only_the_core() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("loss.toml"), LOSS).unwrap();

    expect(
        folder.path(),
        &[
            ("--help", HOLDS, "Run a simulated cluster in real time"),
            ("list", HOLDS, "streams-three-items"),
            ("init topic", HOLDS, "wrote  topic.toml"),
            ("init cdc", HOLDS, "wrote  cdc.toml"),
            ("check topic.toml", HOLDS, "topic.toml: ok"),
            ("campaign topic.toml --seeds 1 --allow fault-skipped", HOLDS, "pass"),
            ("run loss.toml --reruns 4", FAILS, " confirm trial-report/loss-1"),
            ("why --no-reruns", HOLDS, "acks=1"),
            ("bench --rate 100/s --duration 1s", HOLDS, "trial-report/bench"),
        ],
    );
}

#[test]
fn a_mistake_is_named_without_the_rest() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("typo.toml"), format!("{LOSS}[[querry]]\n")).unwrap();

    expect(
        folder.path(),
        &[
            ("run typo.toml", BAD_INPUT, "`query`"),
            ("srve", BAD_INPUT, "'serve'"),
            ("--seed 3 run leader-crash", BAD_INPUT, "unexpected argument"),
            ("run leader-crash --set acsk=1", BAD_INPUT, "is neither a config nor a field"),
        ],
    );
}

#[test]
fn whatever_needs_more_says_so_before_it_writes_a_report() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("server.properties"), "node.id=1\n").unwrap();
    fs::write(folder.path().join("app.toml"), "[[app]]\ncommand = ['true']\n").unwrap();

    for line in [
        "serve --help",
        "help size",
        "run streams-three-items",
        "run random-faults --seeds 2",
        "run leader-crash --engine turmoil --seeds 2",
        "run leader-crash --metrics m.txt",
        "run leader-crash --real",
        "run server.properties",
        "run app.toml --allow-apps",
        "campaign random-faults",
        "campaign leader-crash --alerts rules.yaml",
        "check app.toml",
        "why session.trial",
        "bench --serve",
    ] {
        expect(folder.path(), &[(line, NEEDS_MORE, "this needs")]);
        assert!(!folder.path().join("trial-report").exists(), "{line}");
    }
}

#[test]
fn a_bug_of_kafka_excuses_only_what_it_explains() {
    let folder = tempfile::tempdir().unwrap();
    let (_, story) = core(folder.path(), "list kafka-sixth-batch");
    let design = format!("promise = 'exactly-once'\n{}", story.split("[expect]").next().unwrap());
    fs::write(folder.path().join("s.toml"), design).unwrap();

    expect(
        folder.path(),
        &[
            ("run s.toml --no-reruns", FAILS, "--allow sixth-batch"),
            ("run s.toml --no-reruns --allow sixth-batch", HOLDS, "a known bug of Kafka broke the guarantee"),
            ("run s.toml --no-reruns --allow sixth-batch --fail-on-kafka-bugs", FAILS, "FAIL"),
            // The rerun keeps this bound, but the bug only writes duplicates.
            (
                "run s.toml --no-reruns --details --set expect.write_outage_max=8s",
                FAILS,
                "no known bug explains",
            ),
        ],
    );
}
