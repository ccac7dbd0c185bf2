//! End-to-end tests of `trial run --link` and `trial run LINK`.

use std::path::Path;

use serde_json::Value;

use crate::harness::{folder, text, trial_in};

const SCENARIO: &str = r#"
duration = "8s"
cluster = { nodes = 3, properties = "server.properties" }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "20/s" }]
fault = [{ at = "5s", kill = "broker-1", for = "1s" }, { at = "6s", pause = "broker-2", for = "1s" }]
"#;

/// Returns the trace hash and standard error.
fn run(folder: &Path, arguments: &[&str]) -> (Value, String) {
    let mut command = trial_in(folder);
    command.env("TRIAL_LINK_BASE", "https://example.org/t/").args(["run", "--json"]).args(arguments);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));

    let mut record: Value = serde_json::from_slice(&output.stdout).unwrap();
    (record["trace_hash"].take(), text(&output.stderr))
}

#[test]
fn a_link_gives_the_same_run_without_the_authors_files() {
    let author = folder("link-author");
    std::fs::write(author.join("mine.toml"), SCENARIO).unwrap();
    std::fs::write(author.join("server.properties"), "min.insync.replicas=2\n").unwrap();
    let flags = ["mine.toml", "--link", "--seed=7", "--kafka=4.4", "--set=linger.ms=9", "--without-fault=1"];
    let (hash, printed) = run(&author, &flags);
    let link = printed.lines().last().unwrap();
    assert!(link.starts_with("https://example.org/t/#mine/seed-7/with-"), "{link}");

    let reader = folder("link-reader");
    assert_eq!(run(&reader, &[link]), (hash.clone(), String::new()));

    let (other, notes) = run(&reader, &[link, "--seed=8"]);
    assert!(other != hash && notes.is_empty(), "{notes}");
    let (edited, notes) = run(&reader, &[&link.replace("seed-7", "seed-8")]);
    assert!(edited == other && notes.contains("not the run that the link's author saw"), "{notes}");
}

#[test]
fn what_a_link_cannot_do_is_bad_input() {
    let folder = folder("link-refusals");
    let link = "#leader-crash/seed-1/v0.3.0";
    let cases: [(&[&str], &str); 7] = [
        (&["run", "https://example.org/#leader-crash/seed-1"], "the link is cut off"),
        (&["run", "#unheard-of/seed-1/v9.0.0"], "this link is from Trial 9.0.0"),
        (&["run", link, "--allow-apps"], "never starts a program"),
        (&["run", link, "--engine=tcp"], "or reaches a network"),
        (&["run", "leader-crash", "--link", "--engine=turmoil"], "a link cannot hold --engine"),
        (&["run", "leader-crash", "--link-base=example.org"], "expected the page's address"),
        (&["verify", link], "only `trial run` takes a link"),
    ];
    for (arguments, expected) in cases {
        let output = trial_in(&folder).args(arguments).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(text(&output.stderr).contains(expected), "{}", text(&output.stderr));
    }
}
