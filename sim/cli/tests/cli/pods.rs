//! Runs the pods of printed manifests as processes, and merges their logs. `scripts/real/kubernetes` has the tests
//! that need a control plane.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Output, Stdio};

use serde_json::Value;

use crate::bench_split::{LOAD, whole_load};
use crate::campaign::{NEMESIS, prepare, trial};
use crate::harness::{Cluster, folder, text, trial_in};

const ON: &str = "--on kubernetes --parts 2 --image trial";

/// Runs both pods of a Job in a folder of their own. The user's files move into their volume.
fn run_pods(folder: &Path, manifests: &str) -> [Output; 2] {
    let objects = serde_json::from_str::<Value>(manifests).unwrap()["items"].take();
    let pod = &objects.as_array().unwrap().last().unwrap()["spec"]["template"]["spec"];
    let root = folder.join("pod");
    fs::create_dir_all(root.join("task")).unwrap();
    fs::write(root.join("task/task.json"), objects[0]["data"]["task.json"].as_str().unwrap()).unwrap();

    for item in pod["volumes"][1]["secret"]["items"].as_array().into_iter().flatten() {
        let place = item["path"].as_str().unwrap();
        let copy = root.join("files").join(place);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::rename(format!("/{place}"), copy).unwrap();
    }

    let leader = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let started = ["0", "1"].map(|index| {
        let args = pod["containers"][0]["args"].as_array().unwrap().iter().map(|word| {
            match word.as_str().unwrap() {
                "$(JOB_COMPLETION_INDEX)" => index,
                "$(POD_IP)" => "127.0.0.1",
                name if name.contains(':') => &leader,
                word => word.trim_start_matches("/trial/"),
            }
        });
        trial_in(&root).args(args).stdout(Stdio::piped()).spawn().unwrap()
    });
    started.map(|process| process.wait_with_output().unwrap())
}

fn logs(folder: &Path, manifests: &str) -> [String; 2] {
    run_pods(folder, manifests).map(|output| {
        assert!(output.status.success(), "{}", text(&output.stdout));
        text(&output.stdout)
    })
}

#[test]
fn the_logs_of_a_campaign_give_its_result_unless_runs_are_missing() {
    let folder = prepare("pods-campaign", NEMESIS);
    let line = "campaign lone.toml --seeds 5 --allow power-loss --json";
    let [first, second] = logs(&folder, &trial(&folder, &format!("{line} {ON} --manifests"), 0));
    let merge = |log: &str, code| {
        fs::write(folder.join("parts.log"), log).unwrap();
        trial(&folder, "campaign merge parts.log --json", code)
    };

    // The first parcel has one run.
    let (beginning, rest) =
        second.split_at(second.find("\"data\"").map(|at| at + second[at..].find('\n').unwrap() + 1).unwrap());
    let whole = trial(&folder, line, 0);
    assert_eq!(
        merge(&[beginning, &first, &second, beginning].concat(), 0),
        whole,
        "part 2 started three times"
    );
    assert!(merge(&[&first, beginning].concat(), 2).contains("2-of-2 did not finish"));
    assert!(merge(&[&first, rest].concat(), 2).contains("2-of-2 did not finish"));
    std::fs::write(folder.join("parts.log"), [&first, beginning].concat()).unwrap();
    let with_shard = "campaign merge trial-report/merged/received-shards/2-of-2 parts.log --json";
    assert_eq!(trial(&folder, with_shard, 0), whole, "a log adds to a shard that is named");
    assert_eq!(merge(&[&first, rest, beginning].concat(), 0), whole, "another pod filled the gap");
    assert!(merge(&first, 2).contains("2-of-2 is missing"));

    assert!(trial(&folder, "bench merge parts.log", 2).contains("use `trial campaign merge`"));
    assert!(merge(&(first + &second.replace("trial-campaign", "other")), 2).contains("two Jobs"));
    assert!(trial(&folder, &format!("{line} {ON} --context none"), 2).contains("start over with --fresh"));
}

#[test]
fn parts_that_start_too_late_give_a_reservation() {
    let folder = prepare("pods-late", NEMESIS);
    for (seeds, is_reserved) in [(100, true), (2, false)] {
        let line = format!("campaign lone.toml --seeds {seeds} --for 1h --allow power-loss {ON} --manifests");
        let past = r#"deadline\":{\"secs_since_epoch\":1,\"nanos_since_epoch\":0}"#;
        let manifests = trial(&folder, &line, 0).replace(r#"deadline\":null"#, past);
        fs::write(folder.join("parts.log"), logs(&folder, &manifests).concat()).unwrap();

        let merged = trial(&folder, "campaign merge parts.log", 0);
        assert_eq!(merged.contains("WARNING       2 parts started late"), is_reserved, "{merged}");
        let again = trial(&folder, "campaign merge trial-report/merged --report again", 0);
        assert_eq!(again.contains("2 parts started late"), is_reserved, "{again}");
    }
}

#[test]
fn a_large_scenario_reaches_the_pods_compressed() {
    let folder = prepare("pods-large", NEMESIS);
    let file = folder.join("lone.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("A power", &"word ".repeat(22_000))).unwrap();

    let manifests =
        trial(&folder, &format!("campaign lone.toml --seeds 2 --allow power-loss {ON} --manifests"), 0);
    assert!(manifests.len() < 50_000);
    fs::write(folder.join("parts.log"), logs(&folder, &manifests).concat()).unwrap();
    assert!(trial(&folder, "campaign merge parts.log", 0).contains("pass (2 runs"));
}

#[test]
fn the_pods_of_a_benchmark_get_their_files_and_show_no_password() {
    let folder = folder("pods-bench");
    let cluster = r#"duration = "6s"
topic = []
[cluster]
nodes = 1
users = { alice = "open-sesame" }
config = { "sasl.enabled.mechanisms" = "PLAIN", "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1 }"#;
    let login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=open-sesame";
    for (name, text) in
        [("secure.toml", cluster), ("login", login), ("$(POD_IP).txt", &"an order\n".repeat(50))]
    {
        fs::write(folder.join(name), text).unwrap();
    }
    let served = Cluster::serve(&folder, &["secure.toml"]);

    let load = format!("{LOAD} --partitions 4 --keys 50 --payload $(POD_IP).txt");
    let manifests = trial(
        &folder,
        &format!("bench --bootstrap {} --command-config login {load} {ON} --manifests", served.bootstrap),
        0,
    );
    let log = logs(&folder, &manifests).concat();
    fs::write(folder.join("parts.log"), &log).unwrap();

    let run = whole_load(&folder, "bench merge parts.log --report all");
    assert!(run.parts.len() == 2 && run.parts.iter().all(|part| part.acked_records > 0));
    assert!(!manifests.contains("\"Secret\""));
    assert!(
        ![manifests, log, fs::read_to_string(folder.join("all/bench.json")).unwrap()]
            .concat()
            .contains("sesame")
    );
    served.assert_empty(login);
}

#[test]
fn a_pod_of_another_version_fails_its_job() {
    let folder = prepare("pods-version", NEMESIS);
    let manifests = trial(&folder, &format!("campaign lone.toml {ON} --manifests"), 0);
    let [pod, _] = run_pods(&folder, &manifests.replace(env!("CARGO_PKG_VERSION"), "99.0.0"));
    assert_eq!(pod.status.code(), Some(2));
    assert!(text(&pod.stdout).contains("not 99.0.0; choose another --image"));
}

#[test]
fn without_kubectl_only_the_junit_file_is_written() {
    let folder = prepare("pods-kubectl", NEMESIS);
    let line = format!("campaign lone.toml {ON} --report out --junit junit.xml");
    let output = trial_in(&folder).args(line.split(' ')).env("PATH", "").output().unwrap();

    assert_eq!(output.status.code(), Some(2));
    assert!(fs::read_to_string(folder.join("junit.xml")).unwrap().contains("cannot run kubectl"));
    assert!(!folder.join("out").exists());

    let wrong = line.replace("junit.xml", "missing/junit.xml --context none");
    assert!(trial(&folder, &wrong, 2).contains("--junit missing/junit.xml"));
}
