//! Tests of a benchmark whose load is split over threads or processes.

use std::path::Path;
use std::process::{Child, Stdio};

use trial_reports::{BenchRecord, BenchRun};
use trial_sorted::Sort;

use crate::campaign::trial;
use crate::harness::{Cluster, folder, text, trial_in};

pub const LOAD: &str = "--rate 120/s --size 50B --duration 4s --warmup 2s";

fn start(folder: &Path, line: &str) -> Child {
    trial_in(folder).args(line.split(' ')).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Waits for a benchmark, which a busy machine may not sustain.
fn end(process: Child) -> BenchRun {
    let output = process.wait_with_output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 1)), "{}", text(&output.stderr));
    serde_json::from_slice::<BenchRecord>(&output.stdout).unwrap().runs.remove(0)
}

/// Runs a command that reports on [`LOAD`]. Checks that the parts together offered it once, and read what they wrote.
#[track_caller]
pub fn whole_load(folder: &Path, line: &str) -> BenchRun {
    let run = end(start(folder, &format!("{line} --json")));
    let load = &run.loads[0];
    assert_eq!(load.offered_per_1000_s, Some(120_000));
    let mut per_interval =
        Vec::from_iter(load.series.iter().filter(|at| at.measured).map(|at| at.acked_records));
    per_interval.stable_sort();
    assert!(per_interval[per_interval.len() / 4] < 90, "half a second has 60 records: {per_interval:?}");
    assert!(load.groups[0].end_to_end.count() > 0);

    // A stall can leave lag in any one interval, but partitions that nobody counts as read would in all.
    let lag = load.series.iter().filter(|at| at.measured).map(|at| at.lag).min();
    assert!(lag.is_some_and(|lag| lag < 60), "{lag:?}");
    run
}

#[test]
fn threads_deal_out_the_producers_and_their_transactional_ids() {
    let folder = folder("bench-threads");
    let served = Cluster::single(&folder);
    let load = format!("{LOAD} --producers 3 --partitions 4 --keys 50 --transactions 200ms");
    let run = whole_load(&folder, &format!("bench --bootstrap {} {load} --parts 2", served.bootstrap));

    let [two_producers, one] = run.parts[..] else { panic!("{:?}", run.parts) };
    assert!(
        one.acked_records > 0 && two_producers.acked_records * 10 > one.acked_records * 13,
        "{:?}",
        run.parts
    );
    assert!(run.loads[0].failed.is_empty());
    served.assert_empty("");
}

#[test]
fn parts_without_a_leader_do_not_count_each_others_partitions_as_lag() {
    let folder = folder("bench-shares");
    let cluster = r#"duration = "6s"
cluster = { nodes = 1, config = { "offsets.topic.replication.factor" = 1, "offsets.topic.num.partitions" = 1 } }
topic = [{ name = "load", partitions = 2, replication_factor = 1 }]"#;
    std::fs::write(folder.join("one.toml"), cluster).unwrap();
    let served = Cluster::serve(&folder, &["one.toml"]);

    // The parts' warm-ups end at different times, and their measurements must still overlap.
    let load = LOAD.replace("4s", "12s");
    let line = format!(
        "bench --bootstrap {} --topic load {load} --producers 1 --consumers 1 --keys 50 --json",
        served.bootstrap
    );
    for part in [1, 2].map(|part| start(&folder, &format!("{line} --shard {part}/2 --report {part}"))) {
        end(part);
    }
    whole_load(&folder, "bench merge 1 2");
}

#[test]
fn a_load_that_cannot_be_split_is_refused_before_connecting() {
    let folder = folder("bench-unsplit");
    assert!(trial(&folder, "bench --parts 2", 2).contains("a simulated load cannot be split"));
    for (flags, cause) in [
        ("--parts 3 --producers 2", "has 2 producers for 3 parts"),
        ("--shard 1/2", "an existing --topic, or --leader"),
        ("--shard 1/2 --leader host", "expected a host and a port"),
        ("--on kubernetes --parts auto --manifests", "give the number of pods"),
        ("--on kubernetes --parts 101 --image i --manifests", "at most 100 parts"),
        (
            "--on kubernetes --parts 2 --image i --manifests --topic-config my.password=x",
            "the command line has a secret",
        ),
    ] {
        let error = trial(&folder, &format!("bench --bootstrap 127.0.0.1:1 {flags}"), 2);
        assert!(error.contains(cause), "{flags}: {error}");
    }
}
