//! Tests of `trial campaign`, `trial shrink` and `trial run --seeds`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use expect_test::expect;
use serde_json::Value;

use crate::harness::{folder, text, trial_in};

/// One broker that never flushes.
const LONE: &str = r#"
name = "lone"
about = "A power failure loses records."
warmup = "3s"
duration = "6s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 3, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s", clients = 2 }]
"#;
pub const NEMESIS: &str = r#"nemesis = { kinds = ["power_off", "pause"], lasts_max = "1s", vary = [] }"#;
const FAULTS: &str = r#"fault = [
  { at = "3500ms", pause = "produce-1", for = "200ms" },
  { at = "5123ms", power_off = "broker-1", for = "777ms" },
]"#;

pub fn prepare(test: &str, more: &str) -> PathBuf {
    let folder = folder(test);
    fs::write(folder.join("lone.toml"), format!("{LONE}{more}")).unwrap();
    folder
}

/// Runs a command line, checks its exit code, and returns its output, or its error for code 2.
#[track_caller]
pub fn trial(folder: &Path, line: &str, code: i32) -> String {
    let output = trial_in(folder)
        .args(line.split_whitespace().skip_while(|word| word.ends_with("trial")))
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}\n{}{}", text(&output.stdout), text(&output.stderr));
    text(if code == 2 && output.stdout.is_empty() { &output.stderr } else { &output.stdout })
}

#[track_caller]
fn json(folder: &Path, line: &str, code: i32) -> Value {
    serde_json::from_str(&trial(folder, &format!("{line} --json"), code)).unwrap()
}

/// Checks that a JUnit file is whole, and returns it with its number of seeds.
fn junit(file: &Path) -> (String, usize) {
    let xml = fs::read_to_string(file).unwrap();
    let total = format!("<testsuites name=\"trial\" tests=\"{}\"", xml.matches("<testcase ").count());
    assert!(xml.contains(&total) && xml.ends_with("</testsuites>\n"), "{xml}");
    let seeds = xml.matches("<testcase name=\"seed ").count();
    (xml, seeds)
}

#[test]
fn a_campaign_groups_and_shrinks_its_failures() {
    let folder = prepare("campaign-finds", NEMESIS);
    let summary = json(&folder, "campaign lone.toml --seeds 6 --report out", 1);
    let [group] = &summary["groups"].as_array().unwrap()[..] else { panic!("{summary}") };
    assert_eq!(group["name"], "power-loss-with-replication-factor-1");
    let small = folder.join("out/failures").join(group["name"].as_str().unwrap());
    let scenario = fs::read_to_string(small.join("scenario.toml")).unwrap();
    assert!(
        scenario.lines().next().unwrap().contains("replication_factor=1 kept no second copy"),
        "{scenario}"
    );
    assert!(group["runs"].as_u64() > Some(1));
    for measure in ["faults", "partitions", "clients"] {
        assert_eq!(group["shrunk"]["after"][measure], 1, "{measure}");
    }
    assert!(small.join("report.html").exists());
    let command = fs::read_to_string(small.join("command.txt")).unwrap();
    for command in [&command, group["repeat"].as_str().unwrap()] {
        assert_eq!(json(&folder, command, 1)["causes"][0]["name"], "power-loss");
    }
    let broker = &summary["coverage"][1];
    assert!(broker["reached"]["active -> down"].as_u64() >= group["runs"].as_u64());
    assert!(broker["never_reached"].as_array().unwrap().contains(&"stopping".into()));
}

#[test]
fn a_killed_campaign_ends_like_an_undisturbed_one_on_other_cores() {
    let folder = prepare("campaign-killed", NEMESIS);
    let line = "campaign lone.toml --no-shrink --report out";
    let mut endless =
        trial_in(&folder).args(line.split(' ')).args(["--for", "1h"]).stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(endless.stderr.as_mut().unwrap()).lines().map_while(Result::ok);
    said.find(|line| !line.starts_with("progress: ")).expect("a failure is announced");
    let second = trial_in(&folder).args(line.split(' ')).output().unwrap();
    endless.kill().unwrap();
    endless.wait().unwrap();
    assert!(text(&second.stderr).contains("another campaign is running"));
    let (xml, seeds) = junit(&folder.join("out/junit.xml"));
    assert!(seeds > 0 && xml.contains("did not finish"), "{xml}");

    let journal = folder.join("out/runs.ndjson");
    fs::write(&journal, fs::read_to_string(&journal).unwrap() + "{\"seed\":").unwrap();
    let total = (seeds + 2).max(37);
    let continued = json(&folder, &format!("{line} --seeds {total} --jobs 3"), 1);
    let (xml, seeds) = junit(&folder.join("out/junit.xml"));
    assert_eq!((seeds, xml.contains("did not finish")), (total, false));
    assert_eq!(fs::read_to_string(&journal).unwrap().matches("{\"seed\":{").count(), 0);
    assert!(continued["varied"].as_u64() > Some(0));
    assert_eq!(continued, json(&folder, &format!("{line} --seeds {total} --jobs 1 --fresh"), 1));
}

#[test]
fn a_campaign_gives_up_on_recovery_after_an_allowed_loss_and_its_plan_says_so() {
    let folder = folder("campaign-gives-up");
    let printed =
        trial(&folder, "campaign random-faults --seeds 13-13 --no-shrink --no-reruns --report out", 0);
    assert!(printed.contains("1 run waited only 30 s for recovery"), "{printed}");

    let journal = fs::read_to_string(folder.join("out/runs.ndjson")).unwrap();
    let run: Value = serde_json::from_str(&journal).unwrap();
    let again = json(&folder, "run out/plans/seed-13.toml --seed 13", 0);
    assert_eq!(again["trace_hash"], run["facts"]["trace_hash"]);
    assert!(
        again["lost_records"].as_u64() > Some(0) && again["simulated_ns"].as_u64() < Some(100_000_000_000)
    );
}

#[test]
fn a_red_run_of_a_campaign_gets_all_its_time_to_recover() {
    let reader = r#"workload = [{ kind = "consume", topic = "orders", start = "6s" }, {"#;
    let folder = folder("campaign-red-waits");
    let faults = r#"nemesis = { kinds = ["power_off"], lasts_max = "1s", vary = [] }"#;
    fs::write(
        folder.join("lone.toml"),
        LONE.replace("workload = [{", reader).replace("\"6s\"\n", "\"8s\"\n") + faults,
    )
    .unwrap();
    let shortened = |flags: &str, code| {
        trial(
            &folder,
            &format!("campaign lone.toml --seeds 6 --no-shrink --no-reruns --fresh --report out {flags}"),
            code,
        );
        fs::read_to_string(folder.join("out/runs.ndjson")).unwrap().contains("\"settle\":")
    };

    assert!(shortened("--allow power-loss", 0) && !shortened("", 1));
}

#[test]
fn a_branch_keeps_the_earlier_faults_and_changes_the_later_ones() {
    let faults = |branches: &str| {
        let more = format!(
            "nemesis = {{ kinds = ['pause'], every = '200ms', lasts_max = '200ms', vary = [], branches = [{branches}] }}"
        );
        let record = json(&prepare("campaign-branch", &more), "run lone.toml", 0);
        let faults = record["timeline"]["faults"].as_array().unwrap().iter().cloned();
        faults.partition::<Vec<_>, _>(|fault| fault["from_ns"].as_u64() < Some(4_000_000_000))
    };
    let (plain, branched) = (faults(""), faults("{ at = '4s', seed = 9 }"));
    assert!(!plain.0.is_empty() && plain.0 == branched.0 && plain.1 != branched.1);
}

#[test]
fn merged_shards_equal_the_whole_and_a_gap_is_inconclusive() {
    let folder = prepare("campaign-shards", NEMESIS);
    let line = "campaign lone.toml --seeds 5 --allow power-loss";
    trial(&folder, &format!("{line} --shard 1/2 --report a"), 0);
    trial(&folder, &format!("{line} --shard 2/2 --report b"), 0);
    assert_eq!(json(&folder, "campaign merge b a b", 0), json(&folder, line, 0));
    assert!(trial(&folder, "campaign merge a", 2).contains("shard 2-of-2 is missing"));
    assert_eq!(junit(&folder.join("trial-report/merged/junit.xml")).1, 3);

    trial(&folder, &format!("{line} --shard 5/5 --fix-bugs all --report c"), 0);
    fs::create_dir(folder.join("mine")).unwrap();
    fs::write(folder.join("mine/setup.json"), "{}").unwrap();
    let refusals = [
        "campaign merge a c",
        "campaign merge a b --report a",
        "campaign merge a mine",
        "campaign lone.toml --report a",
        "campaign lone.toml --report mine --fresh",
        "campaign lone.toml --seeds 2 --shard 3/4",
    ];
    expect![[r#"
        error: c ran with another scenario or other flags than a; merge only the parts of one campaign
        error: a holds a campaign of its own; merge into another folder with --report
        error: mine holds no campaign; pass the folders that `trial campaign` wrote, each with its setup.json
        error: a holds a campaign with another scenario or other flags; start over with --fresh, or choose another folder with --report
        error: mine/setup.json is in the way: Trial did not write it, or it has changed since; move it, or choose another folder for the results
        error: there are more shards than seeds; raise --seeds
    "#]].assert_eq(&refusals.map(|line| trial(&folder, line, 2)).concat());
}

#[test]
fn shrinking_gives_the_same_short_scenario_on_any_cores() {
    let folder = prepare("shrink", FAULTS);
    let shrunk = json(&folder, "shrink lone.toml --jobs 1", 0);
    expect![[r#"
        name = "lone"
        about = "A shrunk failure (violated: lost-write, matching power-loss)."
        warmup = "3s"
        duration = "5s"

        [cluster]
        nodes = 1

        [[topic]]
        name = "orders"
        partitions = 1
        replication_factor = 1

        [[workload]]
        kind = "produce"
        topic = "orders"
        rate = "10/s"

        [[fault]]
        at = "4s"
        power_off = "broker-1"
        for = "1s"
    "#]]
    .assert_eq(shrunk["scenario"].as_str().unwrap());
    assert_eq!(shrunk, json(&folder, "shrink lone.toml --jobs 3", 0));
    assert!(trial(&folder, "shrink lone.toml --violation one-leader", 2).contains("choose from"));
    assert!(trial(&prepare("shrink-green", ""), "shrink lone.toml", 2).contains("nothing to shrink"));
}

#[test]
fn an_expectation_is_not_missed_by_shrinking_alone() {
    let more = "fault = [{ at = '4s', kill = 'produce-0' }]\nexpect = { acked_min = 28 }";
    let shrunk = json(&prepare("shrink-expectation", more), "shrink lone.toml --shrink-runs 10", 0);
    assert_eq!(shrunk["after"]["faults"], 1);
}

#[test]
fn a_session_shrinks_to_a_session_and_a_scenario() {
    // kcat writes to one broker, which is paused and then loses power through the control API.
    let folder = folder("shrink-session");
    fs::write(folder.join("kcat.trial"), include_bytes!("../golden/kcat-power-loss.trial")).unwrap();
    let shrunk = json(&folder, "shrink kcat.trial", 0);
    assert_eq!((shrunk["before"]["faults"].as_u64(), shrunk["after"]["faults"].as_u64()), (Some(2), Some(1)));
    assert!(shrunk["after"]["inputs"].as_u64() < shrunk["before"]["inputs"].as_u64());
    let replayed = trial(&folder, shrunk["repeat"].as_str().unwrap(), 1);
    assert!(replayed.contains("power-loss") && replayed.contains("identical to the recording"), "{replayed}");
    assert!(trial(&folder, shrunk["repeat_without_session"].as_str().unwrap(), 1).contains("power-loss"));
}

#[test]
fn seeds_come_in_order_and_a_kill_leaves_their_junit() {
    let folder = prepare("seeds-killed", "");
    let line = "run lone.toml --seeds 1-1000000 --jobs 3 --json --junit out.xml";
    let mut run = trial_in(&folder).args(line.split(' ')).stdout(Stdio::piped()).spawn().unwrap();
    let lines: Vec<_> =
        BufReader::new(run.stdout.as_mut().unwrap()).lines().take(4).map_while(Result::ok).collect();
    run.kill().unwrap();
    run.wait().unwrap();
    let records: Vec<Value> = lines.iter().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(records.iter().map(|record| record["seed"].clone()).collect::<Vec<_>>(), [1, 2, 3, 4]);
    assert_eq!(records[2]["trace_hash"], json(&folder, "run lone.toml --seed 3", 0)["trace_hash"]);
    let (xml, seeds) = junit(&folder.join("out.xml"));
    assert!(seeds >= 4 && xml.contains("did not finish"), "{xml}");
}

#[test]
fn alerts_are_counted_over_the_seeds() {
    let folder = prepare("campaign-alerts", "nemesis = { kinds = ['kill'], vary = [] }");
    let rules =
        "groups: [{ name: g, rules: [{ alert: Down, expr: up == 0 }, { alert: Never, expr: up > 1 }] }]";
    fs::write(folder.join("rules.yml"), rules).unwrap();
    let flags = "lone.toml --seeds 1-4 --alerts rules.yml --scrape-interval 1s";
    let runs = trial(&folder, &format!("run {flags} --json"), 0);
    let records = runs.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let fired = records.filter(|record| record["alerts"]["rules"][0]["firings"][0].is_object()).count();
    let totals = &json(&folder, &format!("campaign {flags}"), 0)["alerts"]["rules"];
    assert!(fired > 0 && totals[0]["fired"] == fired && totals[1]["fired"] == 0, "{totals}");
    assert!(trial(&folder, &format!("campaign {flags}"), 0).contains("s after a fault"));
    fs::write(folder.join("rules.yml"), rules.replace("> 1", "> 2")).unwrap();
    assert!(trial(&folder, &format!("campaign {flags}"), 2).contains("other alert rules"));
}

/// Runs a campaign with two seeds, and sends SIGKILL to its first few workers.
#[cfg(target_os = "linux")]
fn campaign_with_killed_workers(folder: &Path, kills: usize) -> Value {
    let line = "campaign lone.toml --seeds 2 --jobs 1 --no-shrink --fresh --report out";
    let mut campaign =
        trial_in(folder).args(line.split(' ')).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let (threads, mut killed) = (format!("/proc/{}/task", campaign.id()), trial_sorted::SortedSet::new());
    while killed.len() < kills && campaign.try_wait().unwrap().is_none() {
        let threads = fs::read_dir(&threads).unwrap().flatten();
        let children: String =
            threads.flat_map(|thread| fs::read_to_string(thread.path().join("children"))).collect();
        for worker in children.split_whitespace().filter(|worker| killed.insert(worker.to_string())) {
            std::process::Command::new("sh").args(["-c", "kill -9 $0", worker]).status().unwrap();
        }
        std::thread::yield_now();
    }
    campaign.wait().unwrap();
    assert_eq!(killed.len(), kills);
    serde_json::from_str(&fs::read_to_string(folder.join("out/campaign.json")).unwrap()).unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn a_seed_survives_one_dead_worker_and_a_campaign_survives_all() {
    let folder = folder("campaign-dead-workers");
    let lasting = |time| fs::write(folder.join("lone.toml"), LONE.replace("6s", time) + NEMESIS).unwrap();
    lasting("30s");
    assert_eq!(campaign_with_killed_workers(&folder, 1), campaign_with_killed_workers(&folder, 0));
    lasting("1h");
    let group = &campaign_with_killed_workers(&folder, 4)["groups"][0];
    assert!(group["runs"] == 2 && group["evidence"].as_str().unwrap().contains("SIGKILL"), "{group}");
    assert_eq!(junit(&folder.join("out/junit.xml")).0.matches("<error ").count(), 2);
}

#[test]
fn a_campaign_keeps_limits_on_reading_again_and_shows_what_expired() {
    let folder = folder("campaign-consumers");
    let scenario = LONE
        .replace("6s", "12s")
        .replace("2 }]", "1 }, { kind = 'consume', topic = 'orders', group = 'g' }]");
    let config = "nodes = 1, config = { offsets.topic.replication.factor = 1, offsets.topic.num.partitions = 1, log.retention.ms = 500, log.roll.ms = 500, log.retention.check.interval.ms = 500 }";
    let scenario = scenario.replace("nodes = 1", config);
    fs::write(folder.join("again.toml"), format!("{scenario}expect.read_again_max = 1000")).unwrap();
    trial(
        &folder,
        "campaign again.toml --seeds 1 --no-shrink --allow power-loss,kafka-bugs --report again",
        0,
    );
    assert!(fs::read_to_string(folder.join("again/plans/seed-1.toml")).unwrap().contains("read_again_max"));

    let paused = "fault = [{ at = '7s', pause = 'consume-0', for = '4s' }]\nnemesis = { kinds = ['pause'], lasts_max = '100ms', vary = [] }";
    fs::write(folder.join("short.toml"), scenario + paused).unwrap();
    trial(&folder, "campaign short.toml --seeds 1 --no-shrink --no-reruns --report red", 1);
    let allowed =
        &json(&folder, "campaign short.toml --seeds 1 --no-shrink --allow unread-records", 0)["allowed"];
    let example = allowed["example"].as_str().unwrap();
    assert!(
        example.contains("retention.ms=500")
            && trial(&folder, allowed["repeat"].as_str().unwrap(), 0).contains(example)
    );
}

#[test]
fn a_campaign_spares_a_file_that_has_its_journals_name() {
    let folder = prepare("campaign-foreign-journal", NEMESIS);
    fs::write(folder.join("runs.ndjson"), "precious").unwrap();
    assert!(trial(&folder, "campaign lone.toml --seeds 1 --report .", 2).contains("runs.ndjson"));
    assert_eq!(fs::read_to_string(folder.join("runs.ndjson")).unwrap(), "precious");
}

#[test]
fn a_shrink_that_does_not_finish_leaves_its_smallest_scenario() {
    let folder = prepare("shrink-unfinished", FAULTS);
    let mut shrink = crate::harness::trial_in(&folder)
        .args("shrink lone.toml --jobs 1 --report out".split(' '))
        .spawn()
        .unwrap();
    crate::harness::wait_until("a first result", || folder.join("out/unfinished.toml").exists());
    shrink.kill().unwrap();
    shrink.wait().unwrap();

    assert!(trial(&folder, "run out/unfinished.toml", 1).contains("power-loss"));

    trial(&folder, "shrink lone.toml --shrink-runs 10 --report out", 0);
    assert!(!folder.join("out/unfinished.toml").exists());
}
