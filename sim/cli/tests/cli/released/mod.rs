//! Checks that what earlier releases read and wrote still opens.
//!
//! Each archive in `golden` holds the output of its release. Never change one.

mod files;
mod outputs;
mod promises;
mod repositories;
mod services;
mod sessions;
mod stored;

use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use trial_runner::ReadScenario;
use trial_scenarios::{Scenario, catalog};
use trial_sorted::SortedSet;

use crate::data_dir::records;
use crate::harness::{Cluster, folder, text, trial_in};

struct Release {
    commit: &'static str,
    scenarios: usize,
    /// The hash of its session, unless a correction has changed that run.
    session_hash: Option<&'static str>,
}

const V0_1: Release = Release { commit: "03d19e2", scenarios: 52, session_hash: None };
const V0_2: Release =
    Release { commit: "86d774b", scenarios: 96, session_hash: Some("8aac2aeb4eb653380bb847dbf26e75d8") };
const V0_3: Release =
    Release { commit: "0cf8a149", scenarios: 126, session_hash: Some("0ebfd7fcbc70a25b14f979b23bd100d6") };
const V0_4: Release =
    Release { commit: "b3a5d959", scenarios: 130, session_hash: Some("c100d38489f7f9f06a675bd66a3c67a4") };
const V0_5: Release =
    Release { commit: "075f0025", scenarios: 130, session_hash: Some("93d207e064fb1b88ca8860fcde4508ea") };
const V0_6: Release =
    Release { commit: "cc8c1c0b", scenarios: 130, session_hash: Some("785f068ed086d716c158642dda338e7c") };
const RELEASES: [Release; 6] = [V0_1, V0_2, V0_3, V0_4, V0_5, V0_6];

impl Release {
    /// Unpacks the release's files into a folder for one test.
    fn unpack(&self, test: &str) -> PathBuf {
        let folder = folder(&format!("released-{}-{test}", self.commit));
        let archive = format!("{}/tests/golden/release-{}.tar.gz", env!("CARGO_MANIFEST_DIR"), self.commit);
        assert!(
            Command::new("tar").args(["-xzf", &archive]).current_dir(&folder).status().unwrap().success()
        );
        folder
    }
}

/// Runs `trial`, which must succeed, and returns what it printed.
#[track_caller]
fn printed(folder: &Path, arguments: &[&str]) -> String {
    let output = trial_in(folder).args(arguments).output().unwrap();
    let stdout = text(&output.stdout);
    assert!(output.status.success(), "{folder:?}: {arguments:?}\n{stdout}{}", text(&output.stderr));
    stdout
}

/// Runs a line of arguments with `--json`.
#[track_caller]
fn answer(folder: &Path, line: &str) -> Value {
    let arguments: Vec<_> = line.split(' ').chain(["--json"]).collect();
    serde_json::from_str(&printed(folder, &arguments)).unwrap()
}

/// Returns the fields of a scenario file that decide how it runs.
fn fields(source: &str) -> toml::Table {
    let mut table: toml::Table = source.parse().unwrap();
    table.remove("about");

    // An import now spells this out for the reader that it makes up. Without a promise, it is the default.
    let only_reset = toml::toml! { "auto.offset.reset" = "earliest" };
    for workload in trial_scenarios::write::tables_mut(&mut table, "workload") {
        workload.retain(|key, value| key != "config" || value.as_table() != Some(&only_reset));
    }
    table
}

#[test]
fn scenario_files_load_and_run_as_they_expect() {
    trial_parts::install();
    for release in RELEASES {
        let folder = release.unpack("catalog");
        let files: Vec<_> = folder.join("catalog").read_dir().unwrap().flatten().collect();
        assert_eq!(files.len(), release.scenarios);

        for file in files {
            let path = file.path().display().to_string();
            let source = read_to_string(&path).unwrap();
            Scenario::from_toml(&path, &source).unwrap();

            // `scripts/check/hashes` runs those that the catalog still has.
            let is_same = |(name, today): &(&str, &str)| {
                path.ends_with(&format!("/{name}.toml")) && fields(today) == fields(&source)
            };
            if !catalog::FILES.iter().any(is_same) {
                let mut arguments = vec!["run", path.as_str(), "--seeds", "1-1"];
                // Its bound of 4 s was wrong: Kafka stalls writes for longer, even without this bug.
                if release.commit == V0_1.commit && path.ends_with("/log-dir-failure.toml") {
                    arguments.extend(["--fix-bugs", "failed-disk-stall", "--set", "expect.p99_ms_max=10000"]);
                }
                // Its pass was wrong: real Kafka loses records here.
                if path.ends_with("/log-dir-replaced.toml") {
                    arguments.extend(["--allow", "empty-replica-elected"]);
                }
                // So were these: Kafka does not notice the damage, and takes no log directory offline.
                let damaging = ["bit-rot", "file-lost", "lost-fsync", "misdirected-write"];
                if damaging.iter().any(|name| path.ends_with(&format!("/{name}.toml"))) {
                    arguments.extend(["--allow", "damaged-file,fault-missed", "--set", "expect.reached=[]"]);
                }
                // And these, which today's catalog says: not all of their faults or checks come about.
                if let Some(today) =
                    catalog::FILES.iter().find(|(name, _)| path.ends_with(&format!("/{name}.toml")))
                {
                    let allowed = Scenario::from_toml(today.0, today.1).unwrap().expect.allow;
                    for name in allowed.names().into_iter().skip(allowed.causes.len()) {
                        arguments.extend(["--allow", name]);
                    }
                }
                printed(&folder, &arguments);
            }
        }
    }
}

/// Collects the path of every value, as in `.lanes[].name`.
fn collect_paths(value: &Value, path: String, paths: &mut SortedSet<String>) {
    match value {
        Value::Array(items) => {
            for item in items {
                collect_paths(item, format!("{path}[]"), paths);
            }
        }
        Value::Object(fields) => {
            for (key, item) in fields {
                collect_paths(item, format!("{path}.{key}"), paths);
            }
        }
        _ => {}
    }
    paths.insert(path);
}

#[test]
fn json_keys_exist() {
    for release in RELEASES {
        let folder = release.unpack("json");
        let mut paths = SortedSet::new();
        collect_paths(&answer(&folder, "run catalog/pipeline-broker-kill.toml"), String::new(), &mut paths);

        let keys = read_to_string(folder.join("json-keys.txt")).unwrap();
        let missing: Vec<_> = keys.lines().filter(|key| !paths.contains(*key)).collect();
        assert_eq!(missing, [""; 0], "{}", release.commit);
    }
}

#[test]
fn data_directories_open_with_all_records_and_offsets() {
    for release in RELEASES {
        let folder = release.unpack("data");
        let cluster = Cluster::serve(&folder, &["--data-dir", "data", "--set", "log.retention.ms=-1"]);
        let mut admin = cluster.admin("");
        let ends = admin.end_offsets(&cluster.topics("")).unwrap();
        // keyed, one topic per codec, txn
        assert_eq!(ends.values().map(|end| end.0).collect::<Vec<_>>(), [3, 300, 300, 300, 300, 300, 3]);

        let committed = admin.committed_offsets("readers").unwrap();
        assert_eq!(committed.values().map(|offset| offset.0).collect::<Vec<_>>(), [120]);

        let values = |topic: &str, count| {
            Vec::from_iter(records(&cluster, topic, count).into_iter().map(|mut row| row["VALUE"].take()))
        };
        assert_eq!(values("keyed", 3), ["1", "2", "3"]);
        assert_eq!(values("txn", 2), ["one", "two"]);
        for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
            let written: Vec<_> = (1..=300).map(|number| format!("{codec} {number}")).collect();
            assert_eq!(values(&format!("t-{codec}"), 300), written);
        }
    }
}
