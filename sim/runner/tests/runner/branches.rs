//! A run that branches off from a copy equals the whole one.

use trial_node::{Span, Time};
use trial_runner::{Finished, ReadScenario, Run, RunCopies, RunOptions, SharedStart, json_line};
use trial_scenarios::Scenario;

const CLUSTER: &str = r#"duration = "20s"
settle = "40s"
cluster = { nodes = 3, config = { "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "t", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "t", rate = "4/s" }, { kind = "consume", topic = "t" }]"#;

const PAUSE: &str = r#"{ at = "7300ms", pause = "broker-2", for = "4s" }"#;
const KILL: &str = r#"{ at = "10s", kill = { leader_of = "t-0" }, for = "3s" }"#;
const POWER_OFF: &str = r#"{ at = "16s", power_off = "broker-1", for = "1s" }"#;
const AIMED: &str = r#"{ at = "8s", when = { after = "Produce" }, kill = "broker-3", for = "6s" }"#;
const ELECTION: &str = r#"{ at = "15s", transfer_leadership = { partition = "t-0" } }"#;

fn run_of(faults: &[&str]) -> Run {
    let text = format!("{CLUSTER}\nfault = [{}]", faults.join(", "));
    let options = RunOptions { seed: 1, coverage: true, history: true, ..RunOptions::default() };
    Run::new(Scenario::from_toml("branch.toml", &text).unwrap(), options).unwrap()
}

fn all_results(run: &Finished) -> String {
    format!("{}\n{:?}\n{:?}", json_line(&run.record), run.reached, run.history)
}

/// Checks each of `branches` against its whole run. Returns the end of its first own stride, in ms.
fn first_strides(trunk: &[&str], branches: &[&[&str]]) -> Vec<u64> {
    let mut copies = RunCopies::default();
    let forks = [7, 10, 12, 16].map(|second| Time::ZERO + Span::from_secs(second));
    let copied = copies.finish(run_of(trunk), SharedStart { key: 1, forks: &forks }, &mut |_| ()).unwrap();
    assert_eq!(all_results(&copied), all_results(&run_of(trunk).finish(&mut |_| ()).unwrap()));

    let branch = |faults: &&[&str]| {
        let mut times = Vec::new();
        let start = SharedStart { key: 1, forks: &[] };
        let branched = copies.finish(run_of(faults), start, &mut |now| times.push(now)).unwrap();
        let whole = run_of(faults).finish(&mut |_| ()).unwrap();
        assert_eq!(all_results(&branched), all_results(&whole), "{faults:?}");
        times[0].0 / 1_000_000
    };
    branches.iter().map(branch).collect()
}

#[test]
fn a_run_leaves_the_last_copy_before_its_faults_differ() {
    let sooner = POWER_OFF.replace("16s", "11s");
    let shorter = PAUSE.replace("4s", "1s");
    let branches: [&[&str]; 5] =
        [&[PAUSE, KILL], &[PAUSE, POWER_OFF], &[PAUSE, KILL, &sooner], &[&shorter, KILL, POWER_OFF], &[]];
    assert_eq!(first_strides(&[PAUSE, KILL, POWER_OFF], &branches), [16_000, 10_300, 11_300, 7_000, 7_000]);
}

#[test]
fn a_fault_that_is_under_way_may_have_another_place_in_the_plan() {
    assert_eq!(first_strides(&[POWER_OFF, KILL, PAUSE], &[&[KILL, PAUSE], &[PAUSE]]), [16_000, 10_300]);
}

#[test]
fn triggers_and_elections_limit_what_is_shared() {
    let branches: [&[&str]; 3] = [&[POWER_OFF, AIMED, KILL], &[AIMED], &[POWER_OFF]];
    assert_eq!(first_strides(&[POWER_OFF, AIMED], &branches), [10_000, 7_000, 1_000]);
    assert_eq!(first_strides(&[KILL, ELECTION], &[&[ELECTION], &[KILL]]), [10_000, 1_000]);
}

#[test]
fn a_trigger_that_heals_after_the_load_keeps_no_other_armed() {
    let long = AIMED.replace("6s", "20s");
    let late = r#"{ at = "8s", when = { before = "Produce", nth = 50 }, kill = "broker-2", for = "3s" }"#;
    assert_eq!(first_strides(&[&long, late, POWER_OFF], &[&[&long, late]]), [7_000]);
}

#[test]
fn a_copy_serves_only_its_own_key() {
    let mut copies = RunCopies::default();
    let forks = [Time::ZERO + Span::from_secs(10)];
    for key in [1, 2] {
        copies.finish(run_of(&[KILL]), SharedStart { key, forks: &forks }, &mut |_| ()).unwrap();
    }

    let mut first = None;
    let start = SharedStart { key: 3, forks: &[] };
    copies.finish(run_of(&[KILL]), start, &mut |now| _ = first.get_or_insert(now)).unwrap();
    assert_eq!(first, Some(Time::ZERO + Span::from_secs(1)));
}
