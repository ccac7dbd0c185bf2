//! End-to-end tests of `trial bench`.

use std::process::Output;

use trial_reports::{BenchRecord, RunState, TargetKind};

use crate::harness::{bench, folder, text, trial_in};

/// A load small enough for a debug build to measure in seconds.
const SMALL: [&str; 12] = [
    "--size",
    "100B",
    "--partitions",
    "3",
    "--producers",
    "1",
    "--consumers",
    "1",
    "--duration",
    "1s",
    "--warmup",
    "10s",
];

fn measured(output: &Output) -> BenchRecord {
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("it prints a record")
}

#[test]
fn a_result_names_the_build_that_the_version_names() {
    let folder = folder("bench-build");
    let version = trial_in(&folder).arg("--version").output().unwrap();
    let record = measured(&bench(&folder, &[&SMALL[..], &["--rate", "1000/s", "--json"]].concat()));
    let build = record.build.expect("it names a build");

    assert!(["debug", "quick", "release", "dist", "pgo"].contains(&build.as_str()), "{build}");
    assert!(text(&version.stdout).ends_with(&format!(") {build} build\n")));
}

#[test]
fn a_simulated_cluster_gives_the_same_figures_each_time() {
    let folder = folder("bench-simulated");
    let arguments = [&SMALL[..], &["--rate", "1000/s", "--json"]].concat();
    let record = measured(&bench(&folder, &arguments));
    assert_eq!(record.target.kind, TargetKind::Simulated);
    let [run] = &record.runs[..] else { panic!("one run answers the question") };
    let load = &run.loads[0];
    assert_eq!((run.state, run.measured_ns), (RunState::Sustained, 1_000_000_000));
    assert!((950..=1_050).contains(&load.acked_records), "{}", load.acked_records);
    assert_eq!(load.acked_bytes, 100 * load.acked_records);
    let group = &load.groups[0];
    assert!(
        group.end_to_end.percentile(500_000) >= load.produce.percentile(500_000),
        "read before it was written"
    );
    assert_eq!(group.end_to_end.count(), group.read_records);
    assert_eq!(measured(&bench(&folder, &arguments)), record);
    assert_eq!(std::fs::read_dir(&folder).expect("should exist").count(), 0, "--json alone writes no report");
}

#[test]
fn a_report_opens_with_the_answer() {
    let folder = folder("bench-report");
    let output = bench(&folder, &[&SMALL[..], &["--rate", "1000/s", "--sweep", "linger.ms=0,20"]].concat());
    let said = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let mut lines = said.lines();
    assert_eq!(lines.next(), Some("a simulated cluster of 3 x m6i.2xlarge; all times are simulated"));
    assert!(lines.next().is_some_and(|line| line.starts_with("linger.ms=20 is the best choice")), "{said}");
    let report = folder.join("trial-report/bench");
    for file in ["report.html", "bench.json", "runs.csv"] {
        assert!(report.join(file).is_file(), "{file}");
    }
}

#[test]
fn reads_loads_from_openmessaging_and_scenario_files() {
    let folder = folder("bench-files");
    let workload = "name: small\ntopics: 2\npartitionsPerTopic: 2\nmessageSize: 100\nuseRandomizedPayloads: true\nrandomBytesRatio: 0.5\n\
                    randomizedPayloadPoolSize: 10\nsubscriptionsPerTopic: 1\nconsumerPerSubscription: 1\nproducersPerTopic: 1\n\
                    producerRate: 500\nconsumerBacklogSizeGB: 0\ntestDurationMinutes: 1\n";
    std::fs::write(folder.join("workload.yaml"), workload).expect("the write succeeds");
    let record = measured(&bench(&folder, &["workload.yaml", "--duration", "1s", "--json"]));
    assert_eq!((record.runs[0].loads[0].name.as_str(), record.runs[0].state), ("small", RunState::Sustained));
    let scenario = "name = \"two\"\nabout = \"Two topics.\"\nduration = \"20s\"\n[cluster]\nnodes = 3\n\
                    [[topic]]\nname = \"a\"\npartitions = 1\nreplication_factor = 3\n\
                    [[topic]]\nname = \"b\"\npartitions = 1\nreplication_factor = 3\n\
                    [[workload]]\nkind = \"produce\"\ntopic = \"a\"\nrate = \"200/s\"\n\
                    [[workload]]\nkind = \"produce\"\ntopic = \"b\"\nrate = \"400/s\"\n\
                    [[workload]]\nkind = \"consume\"\ntopic = \"b\"\n";
    std::fs::write(folder.join("two.toml"), scenario).expect("the write succeeds");
    let record = measured(&bench(&folder, &["two.toml", "--duration", "1s", "--json"]));
    let loads: Vec<_> =
        record.runs[0].loads.iter().map(|load| (load.name.as_str(), load.groups.len())).collect();
    assert_eq!(loads, [("a", 0), ("b", 1)], "each topic is reported by itself");
}

#[test]
fn invalid_arguments_fail_fast() {
    let folder = folder("bench-refused");
    std::fs::write(folder.join("empty.txt"), "\n\n").expect("the write succeeds");
    std::fs::write(folder.join("bad.yaml"), "topics: 1\npartitionsPerTopik: 2\n")
        .expect("the write succeeds");
    let cases: [(&[&str], &str); 13] = [
        (&["leader-crash", "--replication-factor", "4"], "replication_factor = 4"),
        (
            &["--rate", "10/s", "--burst", "20/s", "--topic-config", "cleanup.policy=compact"],
            "INVALID_RECORD",
        ),
        (&["--acks", "0"], "acks=0 needs a fixed --rate"),
        (&["--sweep", "acks=0,1"], "acks=0 needs a fixed --rate"),
        (&["--rate", "fast"], "is not a rate"),
        (&["--size", "2MB"], "1 byte to 1 MB"),
        (&["--payload", "missing.txt"], "missing.txt"),
        (&["--payload", "empty.txt"], "empty.txt"),
        (&["bad.yaml"], "did you mean `partitionsPerTopic`"),
        (&["--machine", "m6i.2xlrge"], "did you mean \"m6i.2xlarge\""),
        (&["--producer-config", "linger=5"], "linger"),
        (&["--codec", "snappy:3"], "snappy has no levels"),
        (&["--replication-factor", "4"], "replication_factor = 4"),
    ];
    for (arguments, expected) in cases {
        let output = bench(&folder, arguments);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {said}");
        assert!(said.contains(expected), "{arguments:?}: {said}");
    }
    assert!(!folder.join("trial-report").exists());
}

#[test]
fn a_burst_is_measured_with_its_recovery() {
    let arguments = [
        "--rate",
        "100/s",
        "--burst",
        "2000/s",
        "--size",
        "100B",
        "--partitions",
        "1",
        "--consumers",
        "0",
        "--json",
    ];
    let record = measured(&bench(&folder("bench-burst"), &arguments));
    assert_eq!(record.runs[0].measured_ns, 19_000_000_000);
    assert!(record.answer.contains("Throughput peaks at 2,0"), "{}", record.answer);
    assert!(
        record.notes.iter().any(|note| note.what.contains("Expect a real cluster to have a p50")),
        "{:?}",
        record.notes
    );
}

#[test]
fn records_that_linger_at_the_end_are_no_overload() {
    let load = "--json --consumers 0 --rate 1k/s --duration 1s --producer-config linger.ms=100";
    for more in ["--producers 2", "--seed 6 --warmup 1s", "--seed 8 --partitions 3 --warmup 500ms"] {
        let arguments = Vec::from_iter(load.split(' ').chain(more.split(' ')));
        let record = measured(&bench(&folder("bench-linger"), &arguments));
        assert_ne!(record.runs[0].state, RunState::Overloaded, "{more}");
    }
}

#[test]
fn the_queue_of_a_short_overload_is_not_taken_for_lingering() {
    let load = "--json --consumers 0 --rate 1000/s --size 1000B --machine-config nic=1MB/s --duration 1s";
    for more in
        ["--seed 8", "--seed 8 --producer-config linger.ms=5", "--seed 6 --producer-config linger.ms=5000"]
    {
        let arguments = Vec::from_iter(load.split(' ').chain(more.split_whitespace()));
        let output = bench(&folder("bench-short-overload"), &arguments);
        let record: BenchRecord = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(record.runs[0].state, RunState::Overloaded, "{more}");
    }
}

#[test]
fn a_linger_beyond_the_duration_decides_no_verdict() {
    let load = "--json --duration 2s --warmup 10s --producer-config batch.size=1000000 --producer-config";
    let cases = [
        ("linger.ms=5000 --rate 500/s --machine-config disk=250kB/s", 1),
        ("linger.ms=7000 --rate 200/s", 0),
        ("linger.ms=20000 --rate 20/s", 0),
    ];
    for (more, code) in cases {
        let output =
            bench(&folder("bench-long-linger"), &Vec::from_iter(load.split(' ').chain(more.split(' '))));
        assert_eq!(output.status.code(), Some(code), "{more}: {}", text(&output.stderr));
    }
}

#[test]
fn a_linger_that_batches_never_reach_lengthens_no_run() {
    let load = "--json --duration 1s --rate 5k/s --codec lz4 --producer-config linger.ms=60000";
    let record = measured(&bench(&folder("bench-full-batches"), &Vec::from_iter(load.split(' '))));
    assert!(record.runs[0].measured_ns < 4_000_000_000, "{}", record.runs[0].measured_ns);
}

#[test]
fn acks_0_is_neither_called_acknowledged_nor_ranked() {
    let answer = |more: [&str; 2]| {
        measured(&bench(
            &folder("bench-acks"),
            &[&SMALL[..], &more, &["--rate", "1000/s", "--json"]].concat(),
        ))
        .answer
    };
    let alone = answer(["--acks", "0"]);
    assert!(alone.contains("are sent (acks=0) within"), "{alone}");
    let sweep = answer(["--sweep", "acks=0,1,all"]);
    assert!(
        sweep.starts_with("With acks=all, the cluster keeps up")
            && sweep.contains("With acks=0, nothing shows"),
        "{sweep}"
    );
}

#[test]
fn served_brokers_follow_the_flags() {
    let arguments = [&SMALL[..], &["--serve", "--brokers", "2", "--rate", "100/s", "--json"]].concat();
    let output = bench(&folder("bench-served"), &arguments);
    let record: BenchRecord = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    assert_eq!((record.target.kind, record.target.brokers), (TargetKind::Served, 2));
    assert!(record.runs[0].loads[0].groups[0].read_records > 0);
}

#[test]
fn the_default_output_names_the_reason_and_a_next_command_that_works() {
    let folder = folder("bench-brief");
    let brief = |arguments: &[&str]| {
        let output = trial_in(&folder).env_remove("TRIAL_DETAILS").args(arguments).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        text(&output.stdout)
    };
    let flags = ["--rate", "200/s", "--compression", "lz4", "--producer-config", "linger.ms=200"];
    let said = brief(&[&["bench"], &SMALL[..], &flags].concat());
    assert!(said.starts_with("The cluster kept up with "), "{said}");
    let places = ["with lz4", "WHY", "(linger.ms=200)", "FIX", "Expect a real", "next", "report"]
        .map(|phrase| said.find(phrase).unwrap_or_else(|| panic!("{phrase} is missing: {said}")));
    assert!(places.is_sorted(), "{said}");

    let next =
        said.lines().find_map(|line| Some(&line[line.find(" bench --")?..])).expect("it has a command");
    let swept = brief(&Vec::from_iter(next.split_whitespace()));
    assert!(
        swept.starts_with("linger.ms=200 is the best") && swept.contains("linger.ms=20 has a median latency"),
        "{swept}"
    );
}

#[test]
fn the_short_help_begins_with_the_rate() {
    let help = text(&bench(&folder("bench-short-help"), &["-h"]).stdout);
    let first = help.lines().map(str::trim_start).find(|line| line.starts_with("--"));
    assert!(first.is_some_and(|line| line.starts_with("--rate ")), "{help}");
}
