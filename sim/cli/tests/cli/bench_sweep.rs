//! End-to-end tests of sweeps, and of the command lines of Kafka's own tools.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use trial_reports::{BenchRecord, BenchRun, ReservationKind, Verdict};

use crate::harness::{Cluster, bench, folder, text, trial_in, wait_until};

const SMALL: &str = "--size 100B --producers 1 --consumers 0 --duration 1s --warmup 1s";

fn measured(folder: &Path, line: &str) -> BenchRecord {
    let output = bench(folder, &Vec::from_iter(line.split_whitespace().chain(["--json"])));
    assert_eq!(output.status.code(), Some(0), "{line}: {}", text(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("it prints a record")
}

fn best(record: &BenchRecord) -> &BenchRun {
    &record.runs[record.best.expect("a setting meets the goal")]
}

#[test]
fn a_grid_runs_flags_and_configs_in_alternating_order() {
    let line = format!("{SMALL} --sweep rate=100/s,400/s --sweep linger.ms=0,40 --repeat 2");
    let record = measured(&folder("sweep-grid"), &line);
    let names = Vec::from_iter(record.runs.iter().map(|run| run.name.as_str()));
    let forth = [
        "rate=100/s, linger.ms=0",
        "rate=100/s, linger.ms=40",
        "rate=400/s, linger.ms=0",
        "rate=400/s, linger.ms=40",
    ];
    assert_eq!(names, Vec::from_iter(forth.into_iter().chain(forth.into_iter().rev())));

    let [low, _, eager, patient] = [0, 1, 2, 3].map(|run| &record.runs[run].loads[0]);
    assert_eq!([low, eager].map(|load| load.offered_per_1000_s), [Some(100_000), Some(400_000)]);
    assert!(patient.batches * 5 < eager.batches);
    assert_ne!(record.runs[0].loads, record.runs[7].loads, "a repetition has another seed");
    assert_eq!(best(&record).name, forth[3]);
}

#[test]
fn the_goal_for_latency_decides_which_setting_is_cheap_enough() {
    let line = format!("{SMALL} --rate 2k/s --sweep linger.ms=0,5,100 --p99 50ms");
    let record = measured(&folder("sweep-goal"), &line);
    assert_eq!(best(&record).name, "linger.ms=5");

    let brokers_cpu = |run: usize| record.runs[run].cost.unwrap().brokers_cpu_ns;
    assert!(brokers_cpu(0) > 2 * brokers_cpu(1) && brokers_cpu(1) > brokers_cpu(2));
}

#[test]
fn a_sweep_recommends_neither_a_weaker_guarantee_nor_a_machine() {
    let folder = folder("sweep-unranked");
    let sweep = |values: &str| measured(&folder, &format!("{SMALL} --rate 1000/s --sweep {values}"));
    for (values, strongest) in [("producer:acks=0,1,all", "producer:acks=all"), ("brokers=1,3", "brokers=3")]
    {
        let record = sweep(values);
        assert_eq!(best(&record).name, strongest);
        assert!(record.answer.contains("Trial leaves"), "{}", record.answer);
    }

    let answer = sweep("machine=m5.large,i4i.large").answer;
    assert!(answer.contains("needs the least CPU") && !answer.contains("cheapest"), "{answer}");
}

#[test]
fn a_value_that_is_listed_twice_is_a_repetition() {
    let record = measured(&folder("sweep-twice"), &format!("{SMALL} --rate 1000/s --sweep linger.ms=0,5,0"));
    let names = Vec::from_iter(record.runs.iter().map(|run| run.name.as_str()));
    assert_eq!(names, ["linger.ms=0", "linger.ms=5", "linger.ms=0"]);
    assert_ne!(record.runs[0].loads, record.runs[2].loads, "a repetition has another seed");
}

#[test]
fn repetitions_without_a_rate_search_for_the_highest() {
    let line = "--machine m6i.large --machine-config disk=5MB/s --size 100kB --producers 1 --consumers 0 \
                --duration 1s --warmup 1s --miniature --repeat 2";
    let record = measured(&folder("sweep-repeated-search"), line);
    assert!(record.runs.iter().all(|run| run.offered_per_s().is_some()));
    assert!(record.answer.contains("2 searches found"), "{}", record.answer);
}

#[test]
fn a_pipe_lasts_for_all_runs_of_a_sweep() {
    let folder = folder("sweep-piped");
    let served = Cluster::single(&folder);
    let login = format!("bootstrap.servers={}\nacks=0\n", served.bootstrap);
    let piped = |line: &str, input: &str| {
        let mut command = trial_in(&folder);
        command.args(format!("bench {line} --json").split_whitespace());
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();

        let output = child.wait_with_output().unwrap();
        let record = serde_json::from_slice::<BenchRecord>(&output.stdout);
        record.unwrap_or_else(|_| panic!("{line}: {}", text(&output.stderr)))
    };

    let own = format!("{SMALL} --rate 100/s --sweep linger.ms=0,5 --command-config /dev/stdin");
    assert_eq!(piped(&own, &login).runs.len(), 2);

    let tool = "--topic t --num-records 200 --record-size 100 --throughput -1 --producer.config /dev/stdin";
    let record = piped(&format!("{tool} --sweep linger.ms=0,5"), &login);
    assert_eq!(record.producer_config(&record.runs[1].loads[0], "acks"), Some("1"));

    let record = piped(tool, &login.replace("acks=0", "transactional.id=x"));
    assert_eq!(record.runs[0].loads[0].acked_records, 200);
}

#[test]
fn a_flag_of_the_producer_tool_implies_it() {
    let folder = folder("perf-test-implied");
    for flag in ["--producer-props acks=1", "--command-property acks=1", "--transaction-duration-ms 100"] {
        let record = measured(&folder, &format!("--topic t --num-records 2000 {flag}"));
        let load = &record.runs[0].loads[0];
        assert_eq!((load.acked_records, load.groups.len()), (2_000, 0), "{flag}");
    }
}

#[test]
fn simulated_codecs_pay_for_their_levels() {
    let line =
        "--codecs --rate 500/s --producers 1 --consumers 0 --producer-config linger.ms=100 --duration 1s";
    let record = measured(&folder("sweep-codecs"), line);
    let of = |name: &str| record.runs.iter().find(|run| run.name == name).unwrap();
    let clients_cpu = |name| of(name).cost.unwrap().clients_cpu_ns;

    assert!(of("zstd 19").compression() > of("zstd").compression());
    assert!(clients_cpu("zstd 19") > 10 * clients_cpu("zstd"));
    assert!(["zstd 1", "zstd"].contains(&best(&record).name.as_str()), "{}", record.answer);
}

#[test]
fn a_sweep_that_was_stopped_goes_on_to_the_same_result() {
    let folder = folder("sweep-continued");
    let line =
        format!("bench {SMALL} --rate 2k/s --sweep linger.ms=0,1,2,3 --sweep partitions=1,2,3 --repeat 2");
    let command = || {
        let mut command = trial_in(&folder);
        command.args(line.split_whitespace()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    };
    let file = folder.join("trial-report/bench/bench.json");
    let stored = || serde_json::from_slice::<BenchRecord>(&std::fs::read(&file).unwrap()).unwrap();

    let stopped = command().spawn().unwrap();
    wait_until("the first run is stored", || file.exists());
    kill_process(Pid::from_child(&stopped), Signal::INT).unwrap();
    let output = stopped.wait_with_output().unwrap();
    let said = text(&output.stdout);
    assert!(said.starts_with("INCONCLUSIVE: The sweep was stopped") && !said.contains("FIX"), "{said}");
    assert_eq!(
        (output.status.code(), stored().best, stored().verdict),
        (Some(2), None, Some(Verdict::Inconclusive))
    );
    assert!(said.contains("Run the same command to continue") && stored().runs.len() < 24, "{said}");

    let continued = command().output().unwrap();
    assert!(text(&continued.stderr).contains("continuing after"), "{continued:?}");
    assert_eq!(stored(), measured(&folder, line.trim_start_matches("bench ")));
}

#[test]
fn a_bad_setting_fails_before_the_first_run() {
    let folder = folder("sweep-refused");
    for (line, expected) in [
        ("--sweep lingr.ms=0,5", "did you mean linger.ms?"),
        ("--sweep partitions=3,many", "--sweep partitions=many"),
        ("--sweep linger.ms=5,soon", "with linger.ms=soon"),
        ("--sweep replication-factor=1,4", "with replication-factor=4"),
        ("--num-records 9 --record-size 1048576", "--record-size: must be from 1 to 1000000 bytes"),
        ("--codecs --sweep compression.type=lz4,zstd", "varied twice"),
        ("--sweep ssl.key.password=a,b", "--sweep ssl.key.password"),
        ("--p99 5ms", "add --sweep"),
        ("--topic orders", "add --bootstrap"),
    ] {
        let output = bench(&folder, &Vec::from_iter(["--rate", "10/s"].into_iter().chain(line.split(' '))));
        let said = text(&output.stderr);
        assert!(output.status.code() == Some(2) && said.contains(expected), "{line}: {said}");
    }
    assert!(!folder.join("trial-report").exists());
}

#[test]
fn a_line_of_the_producer_tool_runs_on_a_simulated_cluster() {
    let line = "bin/kafka-producer-perf-test.sh --topic t --num-records 3001 --record-size 200 --throughput 1500 \
                --producer-props acks=1 linger.ms=20 compression.type=zstd key.serializer=a.B";
    let record = measured(&folder("perf-test-simulated"), line);
    let load = &record.runs[0].loads[0];
    assert_eq!((load.acked_records, load.acked_bytes, load.groups.len()), (3_001, 600_200, 0));
    assert!((2_000..2_100).contains(&(record.runs[0].measured_ns / 1_000_000)));
    assert_eq!(record.producer_config(load, "acks"), Some("1"));
    assert!((1.4..1.7).contains(&record.runs[0].compression().unwrap()), "26 letters have 4.7 bits each");
}

#[test]
fn the_tools_write_an_exact_number_and_read_it_without_a_trace() {
    let folder = folder("perf-test-served");
    let served = Cluster::single(&folder);
    let topic = trial_remote_cluster::TopicSpec {
        name: "t".to_owned(),
        partitions: 2,
        replication_factor: 1,
        configs: [].into(),
    };
    served.admin("").create_topics(&[topic]).unwrap();
    let written = || served.admin("").log_extents().unwrap().values().map(|log| log.records()).sum::<u64>();

    let servers = &served.bootstrap;
    let produce = "--topic t --num-records 5000 --record-size 100 --throughput -1 --producer-props";
    measured(&folder, &format!("{produce} bootstrap.servers={servers} batch.size=1000"));
    assert_eq!(written(), 5_000);

    let consume = format!("--broker-list {servers} --topic t --group g --threads 1 --timeout 2000");
    let record = measured(
        &folder,
        &format!("kafka-consumer-perf-test {consume} --messages 6000 --allow records-missing"),
    );
    assert_eq!(record.reservations[0].kind, ReservationKind::RecordsMissing);
    assert_eq!(record.runs[0].loads[0].groups[0].read_records, 5_000);
    assert!(record.answer.contains("No more of the 6,000 came"), "{}", record.answer);
    assert_eq!((written(), served.admin("").groups().unwrap()), (5_000, vec![]));
}

#[test]
fn the_seed_does_not_decide_whether_a_stall_is_seen() {
    let load = "--machine i3en.xlarge --machine-config filesystem=ext4 --brokers 1 --producers 1 --consumers 0 \
                --rate 500/s --size 200kB --miniature --duration 10s";
    let folder = folder("bench-stalls");
    let p99 =
        |seed| measured(&folder, &format!("{load} --seed {seed}")).runs[0].loads[0].produce.at_quantile(0.99);
    let each = [1, 2, 3, 4].map(p99);
    assert!(each.iter().all(|ns| *ns > 100_000_000 && *ns < 2 * each.iter().min().unwrap()), "{each:?}");
}
