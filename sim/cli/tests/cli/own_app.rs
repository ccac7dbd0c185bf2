//! The command line of `trial test`, and the consent that `[[app]]` needs.

use std::fs;
use std::path::Path;

use crate::harness::{folder, text, trial_in};

/// A scenario whose application leaves a file behind if it is started.
const SCENARIO: &str = r#"
[[app]]
command = "touch started"
in = "in"
out = "out"
"#;

const GREEN_JUNIT: &str = r#"<?xml version="1.0"?><testsuites tests="1" failures="0" errors="0"/>"#;

/// Runs a command line whose words are separated by spaces, and returns its complaint.
#[track_caller]
fn refusal(folder: &Path, line: &str) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    let complaint = text(&output.stderr);
    assert_eq!((output.status.code(), text(&output.stdout).as_str()), (Some(2), ""), "{line}: {complaint}");
    complaint
}

#[track_caller]
fn assert_refusals(folder: &Path, cases: &[(&str, &str)]) {
    for (line, message) in cases {
        let complaint = refusal(folder, line);
        assert!(complaint.contains(message), "{line}: {complaint}");
        assert!(!folder.join("started").exists() && !folder.join("trial-report").exists(), "{line}");
    }
}

#[test]
fn contradictions_are_refused_before_anything_starts() {
    let folder = folder("app-contradictions");
    fs::write(folder.join("in.txt"), "1\n").unwrap();
    let cases = [
        ("--in a", "name their topic with --out"),
        ("--in a --out b --http /x", "--http and --in need a test each"),
        ("--out b --http /x --send y", "--http and --send both say"),
        ("--out b --http http://shop.invalid:80/x", "only plain HTTP with this machine"),
        ("--in a,c --out b --input in.txt", "--input must name its topic"),
        ("--in a,c --out b --input c=in.txt --input c=in.txt", "--input is given twice"),
        ("--in a --out b --input c=in.txt", "\"c\" is no topic of --in"),
        ("--out b --http /x --header A:(hidden)", "in place of (hidden)"),
        ("--out b --http /x --header A:${NO_SUCH_NAME}", "NO_SUCH_NAME is not set"),
        ("--in a --table a --out b", "is an input already"),
        ("--in a --out b --min-downtime 9s --max-downtime 5s", "is longer than --max-downtime"),
        ("--in a --out b,a", "--out and --in both name \"a\""),
        ("--result x", "--result needs an input"),
        ("--out b --input in.txt", "--input needs an input"),
        ("--out b --resend", "--resend needs an input"),
        ("--out b --ordered", "--ordered needs an input"),
        ("--out b --compare ids", "--compare needs an input"),
        ("--in a --out b --compare table --promise at-least-once", "table needs the guarantee exactly-once"),
        ("--in a --out b --resend --promise at-most-once", "--resend needs the guarantee exactly-once"),
        ("--in a --out b --ordered --compare outputs", "which --compare outputs ignores"),
        ("--in a --out b --id x --id-key", "--id and --id-key both say"),
        ("--in a --out b --input in.txt --records 5", "--input and --records both say"),
        ("--in a/b --out b", "--in \"a/b\" is not a topic's name"),
        ("--in a --out __b", "--out \"__b\" is not a topic's name"),
        ("--in a --out b --instances 65", "1..=64"),
        ("--in a --out b --allow lost-records", "choose a weaker promise"),
        ("--in a --out b --env MODE", "expected NAME=VALUE"),
        ("--in a --out b --seeds 1-5", "that has some, or use --seed"),
        ("--in a --out b --input missing.txt", "--input missing.txt: cannot be read"),
        ("--in a --out b --input in.txt --junit in.txt", "would overwrite an input"),
    ];
    for (flags, message) in cases {
        assert_refusals(&folder, &[(&format!("test {flags} -- touch started"), message)]);
    }
}

#[test]
fn a_forgotten_separator_is_pointed_out() {
    let folder = folder("app-separator");
    fs::write(folder.join("app.sh"), "#!/bin/sh\ntouch started\n").unwrap();
    for command in ["python app.py", "python -u app.py", "./app.sh", "billing", "leader-crash", "--"] {
        assert_refusals(&folder, &[(&format!("test --in a --out b {command}"), "goes last, after `--`")]);
    }
}

#[test]
fn other_commands_start_no_application() {
    let folder = folder("app-consent");
    fs::write(folder.join("app.toml"), SCENARIO).unwrap();
    for command in
        ["run", "run --seeds 1-2", "campaign", "shrink", "verify", "why", "inspect", "serve", "sql"]
    {
        assert_refusals(&folder, &[(&format!("{command} app.toml"), "[[app]]")]);
    }
    assert_refusals(
        &folder,
        &[
            ("run app.toml --allow-apps", "has no faults"),
            ("run app.toml --allow-apps --engine tcp", "--engine cannot be used"),
            ("run app.toml --allow-apps --set acks=1", "--set cannot be used"),
            ("campaign app.toml --allow-apps --for 1m", "--for cannot be used"),
            ("campaign app.toml --allow-apps --shard 1/2", "--shard cannot be used"),
        ],
    );
}

#[test]
fn a_scenario_without_an_application_runs_as_usual_with_consent() {
    let folder = folder("app-absent");
    let scenario = "duration = '6s'\n[cluster]\nnodes = 1\n[[topic]]\nname = 'a'\npartitions = 1\nreplication_factor = 1";
    fs::write(folder.join("plain.toml"), scenario).unwrap();

    let output = trial_in(&folder).args(["run", "plain.toml", "--allow-apps", "--json"]).output().unwrap();
    assert!(text(&output.stdout).contains("trial.run/1"), "{}", text(&output.stderr));
}

#[test]
fn no_green_results_outlive_a_refusal() {
    let folder = folder("app-stale");
    fs::write(folder.join("app.toml"), SCENARIO).unwrap();
    for line in [
        "test --junit out.xml --in a -- true",
        "test --junit out.xml --no-such-flag -- true",
        "test --junit out.xml --in a --out b -- ./no-such-program",
        "run app.toml --junit out.xml",
        "run app.toml --junit out.xml --allow-apps --nemesis",
        "campaign app.toml --junit out.xml --allow-apps --for 1m",
    ] {
        fs::write(folder.join("out.xml"), GREEN_JUNIT).unwrap();
        refusal(&folder, line);
        let junit = fs::read_to_string(folder.join("out.xml")).unwrap();
        assert!(junit.contains(r#"tests="1" skipped="0" failures="0" errors="1""#), "{line}: {junit}");
    }

    // This flag is the application's.
    fs::write(folder.join("out.xml"), GREEN_JUNIT).unwrap();
    refusal(&folder, "test --no-such-flag -- true --junit out.xml");
    assert_eq!(fs::read_to_string(folder.join("out.xml")).unwrap(), GREEN_JUNIT);
}

#[test]
fn the_application_runs_beside_its_scenario_and_keeps_its_secrets() {
    let folder = folder("app-home");
    let scenario = r#"
        [[app]]
        command = "echo \"$MODE $LEVEL $DB_PASSWORD\" | tee started; exit 3"
        in = "in"
        out = "out"
        input = "in.txt"
        env = { MODE = "file", LEVEL = 7, DB_PASSWORD = "hunter-two" }
    "#;
    fs::create_dir(folder.join("shop")).unwrap();
    fs::write(folder.join("shop/app.toml"), scenario).unwrap();
    fs::write(folder.join("shop/in.txt"), "{\"id\": 1}\n").unwrap();

    let complaint = refusal(&folder, "test shop/app.toml --env MODE=flag");
    assert_eq!(fs::read_to_string(folder.join("shop/started")).unwrap(), "flag 7 hunter-two\n");
    assert!(complaint.contains("flag 7 (hidden)") && !complaint.contains("hunter-two"), "{complaint}");
}

#[test]
fn the_settings_file_counts_only_without_a_command_and_leaves_no_green_results() {
    let folder = folder("app-settings");
    for (more, message) in [("promise = 'twice'", "trial.toml:"), ("", "before it connected")] {
        fs::write(folder.join("trial.toml"), format!("{SCENARIO}junit = 'out.xml'\n{more}")).unwrap();
        fs::write(folder.join("out.xml"), GREEN_JUNIT).unwrap();
        assert_refusals(&folder, &[("test -- true", "needs to see the outputs")]);

        assert!(refusal(&folder, "test").contains(message));
        assert!(fs::read_to_string(folder.join("out.xml")).unwrap().contains(r#"errors="1""#));
    }
}

#[test]
fn an_unknown_name_to_skip_gets_a_warning() {
    let said = refusal(&folder("app-skip"), "test --in a --out b --skip zombies,kill -- true");
    assert!(said.starts_with("warning: --skip zombies leaves nothing out"), "{said}");
    assert_eq!(said.matches("warning: ").count(), 1, "{said}");
}

#[test]
fn only_trial_starts_a_keeper() {
    assert_refusals(&folder("app-keeper"), &[("keeper", "only Trial itself")]);
}
