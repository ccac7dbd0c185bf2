//! Checks that the files, flags and JSON keys of the first release (commit 03d19e2) still work.

use std::fs::read_to_string;
use std::path::PathBuf;
use std::process::Command;

use trial_scenarios::Scenario;

use crate::harness::{Cluster, folder, text, trial_in};

/// Unpacks the files that the release wrote.
fn release(test: &str) -> PathBuf {
    let folder = folder(&format!("released-{test}"));
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/release-03d19e2.tar.gz");
    assert!(Command::new("tar").args(["-xzf", archive]).current_dir(&folder).status().unwrap().success());
    folder
}

#[test]
fn scenario_files_load() {
    let files: Vec<_> = release("catalog").join("catalog").read_dir().unwrap().flatten().collect();
    assert_eq!(files.len(), 52);
    for file in files {
        Scenario::from_toml(&file.path().display().to_string(), &read_to_string(file.path()).unwrap())
            .unwrap();
    }
}

#[test]
fn flags_exist() {
    let folder = release("flags");
    for line in read_to_string(folder.join("flags.txt")).unwrap().lines() {
        let (command, flag) = line.rsplit_once(' ').unwrap();
        let help = trial_in(&folder).args(command.split_whitespace()).arg("--help").output().unwrap();
        let declares = |line: &str| line.split_whitespace().take(2).any(|word| word == flag);
        assert!(text(&help.stdout).lines().any(declares), "{line}");
    }
}

#[test]
fn json_keys_exist() {
    let folder = release("json");
    let output =
        trial_in(&folder).args(["run", "catalog/pipeline-broker-kill.toml", "--json"]).output().unwrap();
    let record: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let keys = read_to_string(folder.join("json-keys.txt")).unwrap();
    // Only some lanes have periods as the controller.
    let exists = |key: &str, lane: usize| {
        record
            .pointer(&key.replace("lanes[]", &format!("lanes.{lane}")).replace("[]", ".0").replace('.', "/"))
            .is_some()
    };
    let missing = keys.lines().filter(|key| !(0..3).any(|lane| exists(key, lane)));
    assert_eq!(missing.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_session_replays_to_its_hash() {
    let output = trial_in(&release("session")).args(["replay", "session.trial"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(text(&output.stdout).contains("681d50bef35c51dbaf100bdecbc635e5"), "{output:?}");
}

#[test]
fn a_data_directory_opens_with_all_records() {
    let cluster = Cluster::serve(&release("data"), &["--data-dir", "data"]);
    let ends = cluster.admin("").end_offsets(&cluster.topics("")).unwrap();
    // keyed, one topic per codec, txn
    assert_eq!(ends.values().map(|end| end.0).collect::<Vec<_>>(), [3, 300, 300, 300, 300, 300, 3]);
}
