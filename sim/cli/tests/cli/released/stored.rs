//! Checks that the results which 0.2.0 to 0.6.0 stored still open, and that their input files mean the same.

use std::fs::read_to_string;
use std::path::Path;

use serde_json::Value;
use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use super::{Release, V0_2, V0_3, V0_4, V0_5, V0_6, answer, fields, printed};
use crate::harness::trial_in;

const RELEASES: [(Release, &str); 5] =
    [(V0_2, "0.2.0"), (V0_3, "0.3.0"), (V0_4, "0.4.0"), (V0_5, "0.5.0"), (V0_6, "0.6.0")];

fn stored(folder: &Path, file: &str) -> String {
    read_to_string(folder.join("stored").join(file)).unwrap()
}

#[test]
fn a_report_is_explained_and_inspected() {
    for (release, version) in RELEASES {
        let folder = release.unpack("report");
        let record: Value = serde_json::from_str(&stored(&folder, "run/record.json")).unwrap();
        assert_eq!(answer(&folder, "run small.toml")["acked_records"], record["acked_records"]);

        // The run has a machine type, whose model 0.3.0 has corrected. Its reader must hear of that.
        let why = trial_in(&folder).args(["why", "stored/run"]).output().unwrap();
        let differs =
            String::from_utf8_lossy(&why.stderr).contains("repeating the run gives another trace hash");
        assert_eq!(differs, version == "0.2.0");

        assert_eq!(answer(&folder, "why stored/run")["faults"][0]["number"], 1);
        let state = answer(&folder, "inspect stored/run --at 10s");
        assert_eq!(state["active_faults"][0]["until_ns"], 11_000_000_000u64);
    }
}

#[test]
fn a_benchmark_is_compared_with_a_new_one() {
    for (release, _) in RELEASES {
        let folder = release.unpack("benchmark");
        answer(&folder, "bench --rate 1k/s --duration 2s --report new");
        let comparison = answer(&folder, "compare stored/bench new");
        assert_eq!(comparison["loads"][0]["figures"][0]["values"].as_array().unwrap().len(), 2);
    }
}

#[test]
fn an_interrupted_campaign_is_merged() {
    for (release, version) in RELEASES {
        let folder = release.unpack("merge");
        let output =
            trial_in(&folder).args(["campaign", "merge", "stored/campaign", "--json"]).output().unwrap();
        let summary: Value = serde_json::from_slice(&output.stdout).unwrap();

        assert_eq!(output.status.code(), Some(2), "a merge with an unfinished part is inconclusive");
        assert_eq!(summary["versions"][0]["version"], version);
        assert_eq!(summary["versions"][0]["runs"], 5);
        assert_eq!(summary["faults"], 19, "{version}");
    }
}

#[test]
fn an_interrupted_campaign_is_continued() {
    for (release, _) in RELEASES {
        let folder = release.unpack("continue");
        assert_eq!(answer(&folder, "campaign small.toml --seeds 7 --report stored/campaign")["runs"], 7);
    }
}

#[test]
fn the_plans_of_a_campaign_run() {
    for (release, _) in RELEASES {
        let folder = release.unpack("plans");
        for seed in [1, 3, 4, 5] {
            let record =
                answer(&folder, &format!("run stored/campaign/plans/seed-{seed}.toml --seed {seed}"));
            assert_eq!(record["verdict"], "pass");
        }
    }
}

#[test]
fn machine_tables_and_workloads_are_read() {
    for (release, _) in RELEASES {
        let folder = release.unpack("machines");
        for (table, machine) in [("stored/calibrated.csv", "calibrated"), ("machines.csv", "rack-server")] {
            let line = format!(
                "bench workload.yaml --duration 1s --allow machine-unfit,too-short --machines {table} --machine {machine}"
            );
            let record = answer(&folder, &line);
            assert!(record["target"].to_string().contains(machine), "{}", record["target"]);
            assert_eq!(record["runs"][0]["loads"][0]["name"], "Orders");
        }
    }
}

#[test]
fn imports_give_the_same_scenarios() {
    trial_parts::install();
    for (release, _) in RELEASES {
        let folder = release.unpack("imports");
        for file in ["compose.yml", "server.properties", "strimzi.yaml"] {
            let then = stored(&folder, &format!("{file}.toml"));
            Scenario::from_toml(file, &then).unwrap();

            let now = printed(&folder, &["import", file, "--fail", "broker"]);
            // A stored import may lack these. A supervisor only acts on a broker that exits, and 4.1 is the default.
            let is_new = |line: &str| line.starts_with("supervisor = ") || line == "kafka = \"4.1\"";
            let is_kept = |line: &&str| !is_new(line) || then.lines().any(|old| old == *line);
            let now = Vec::from_iter(now.lines().filter(is_kept)).join("\n");
            assert_eq!(fields(&now), fields(&then), "{file}");
        }
    }
}

#[test]
fn a_script_gives_the_same_rows() {
    for (release, _) in RELEASES {
        let folder = release.unpack("sql");
        assert_eq!(
            printed(&folder, &["sql", "-f", "query.sql", "--format", "csv"]),
            stored(&folder, "query.csv")
        );
        assert_eq!(printed(&folder, &["sql", "-f", "query.sql", "--json"]), stored(&folder, "query.json"));
    }
}
