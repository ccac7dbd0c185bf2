//! End-to-end tests of the machine model and `trial calibrate`.

use std::ops::Range;
use std::path::Path;
use std::process::Output;

use trial_bench::limits;
use trial_remote_cluster::TopicSpec;
use trial_reports::{BenchRecord, BenchRun, RunState};
use trial_world::Resource;

use crate::harness::{Cluster, folder, text, trial_in};

/// 40 MB/s in large batches, which is cheap to simulate.
const BULK: &str =
    "--miniature --rate 4k/s --size 10kB --producer-config batch.size=1MB --producer-config linger.ms=40";

fn trial(folder: &Path, arguments: &str) -> Output {
    trial_in(folder).args(arguments.split_whitespace()).output().unwrap()
}

fn runs(flags: &str) -> Vec<BenchRun> {
    let quick = "bench --json --warmup 2s --broker-config group.initial.rebalance.delay.ms=0";
    let duration = if flags.contains("--duration") { "" } else { "--duration 1s" };
    let output = trial(Path::new("."), &format!("{quick} {duration} {flags}"));
    let record = serde_json::from_slice::<BenchRecord>(&output.stdout);
    record.unwrap_or_else(|_| panic!("{flags}: {}", text(&output.stderr))).runs
}

fn run(flags: &str) -> BenchRun {
    runs(flags).pop().unwrap()
}

fn used(run: &BenchRun, resource: Resource) -> u64 {
    run.machines.iter().map(|broker| broker.resources[resource.key()]).sum()
}

fn median(run: &BenchRun) -> u64 {
    run.loads[0].produce.percentile(500_000).unwrap()
}

#[track_caller]
fn assert_near(found: u64, expected: u64, percent: u64) {
    assert!(found.abs_diff(expected) * 100 <= expected * percent, "{found} is not near {expected}");
}

#[test]
fn the_resource_that_was_made_small_is_named_as_the_limit() {
    assert!(limits::ranked(&run(BULK))[0].permille < limits::SATURATED_PERMILLE);
    for (change, resource) in [
        ("--machine-config disk=10MB/s", Resource::DiskBytes),
        ("--machine-config iops=40", Resource::DiskOperations),
        ("--machine-config nic=30MB/s --groups 3", Resource::NetworkOut),
        ("--machine-config cores=1 --machine-config cpu_percent=2000", Resource::Cores),
        ("--codec gzip --producers 1", Resource::ProducerThread),
        (
            "--zones 3 --machine-config zone_latency=10ms --acks 1 --broker-config socket.receive.buffer.bytes=-1",
            Resource::ReplicaFetchers,
        ),
    ] {
        let run = run(&format!("{BULK} {change}"));
        let ranked = limits::ranked(&run);
        assert_eq!((run.state, ranked[0].resource), (RunState::Overloaded, resource), "{change}: {ranked:?}");
    }
}

#[test]
fn a_new_machine_hides_its_limits() {
    let acked =
        |flags: &str| run(&format!("{BULK} --consumers 0 --duration 10s {flags}")).loads[0].acked_bytes / 10;
    assert_near(acked("--machine-config disk=20MB/s"), 20_000_000, 25);
    assert_near(acked("--machine-config disk=20MB/s --machine-config logs=empty"), 40_000_000, 10);
    let fan_out = |credits| {
        run(&format!("{BULK} --machine m5.large --groups 8 --consumers 1 --machine-config credits={credits}"))
    };
    assert_near(used(&fan_out("spent"), Resource::NetworkOut), 3_000, 10);
    assert!(used(&fan_out("full"), Resource::NetworkOut) > 3_800);
}

/// Asserts that `change` takes the brokers' use of a resource to this many percent.
#[track_caller]
fn assert_use(base: &str, change: &str, resource: Resource, percent: Range<u64>) {
    let [before, after] = ["", change].map(|change| used(&run(&format!("{BULK} {base} {change}")), resource));
    assert!(percent.contains(&(after * 100 / before)), "from {before} to {after}");
}

#[test]
fn more_partitions_cost_cpu_even_with_the_same_batches() {
    assert_use("", "--partitions 1000", Resource::Cores, 130..1_000);
}

#[test]
fn each_group_reads_another_copy() {
    assert_use("", "--groups 4", Resource::NetworkOut, 190..210);
    assert_use("", "--groups 4", Resource::Cores, 105..200);
}

#[test]
fn smaller_batches_cost_cpu() {
    assert_use("", "--producer-config batch.size=32KiB", Resource::Cores, 130..400);
}

#[test]
fn tls_costs_cpu() {
    assert_use("", "--machine-config tls=true", Resource::Cores, 130..250);
}

#[test]
fn catching_up_reads_from_disk() {
    assert_use("--backlog 2s", "--machine-config cache=10MB", Resource::DiskBytes, 130..1_000);
}

#[test]
fn an_acknowledgement_waits_for_two_fsyncs() {
    let added = median(&run(&format!("{BULK} --topic-config flush.messages=1"))) - median(&run(BULK));
    assert!((3_000_000..20_000_000).contains(&added), "{added}");
}

#[test]
fn one_log_is_synced_by_one_handler_at_a_time() {
    let flags = "--miniature --brokers 1 --partitions 1 --consumers 0 --rate 1k/s --size 20kB \
                 --topic-config flush.messages=1 --machine-config fsync=10ms";
    assert_near(run(flags).loads[0].batches, 100, 10);
}

#[test]
fn a_small_machine_pauses_for_garbage_collection() {
    let p99 = |machine| {
        let load =
            "--miniature --rate 500/s --duration 3s --size 20kB --consumers 0 --machine-config disk=5GB/s";
        run(&format!("{load} {machine}")).loads[0].produce.percentile(990_000).unwrap()
    };
    assert!(p99("--machine-config cores=2 --machine-config memory=1GiB") > p99("") + 15_000_000);
}

#[test]
fn ext4_holds_up_appends_for_longer_than_xfs() {
    let slowest = |filesystem| {
        let machine = "--machine-config disk=50MB/s --machine-config logs=empty --consumers 0 --duration 20s";
        run(&format!("{BULK} {machine} --machine i4i.xlarge --machine-config filesystem={filesystem}")).loads
            [0]
        .produce
        .max()
        .unwrap()
    };
    assert!(slowest("ext4") > 2 * slowest("xfs"));
}

#[test]
fn the_uniform_sticky_partitioner_spreads_small_batches() {
    let busy_brokers = |class| {
        let load = "--miniature --rate 100/s --producers 1 --consumers 0 --replication-factor 1 --size 2kB \
                    --machine-config disk=10MB/s --producer-config batch.size=1MB";
        let run = run(&format!("{load} --producer-config partitioner.class={class}"));
        run.machines.iter().filter(|broker| broker.disk_permille > 2).count()
    };
    assert_eq!(["DefaultPartitioner", "UniformStickyPartitioner"].map(busy_brokers), [1, 3]);
}

#[test]
fn a_topic_can_have_ten_thousand_partitions() {
    let run = run("--brokers 1 --partitions 10000 --rate 100/s --producers 1 --consumers 0");
    assert_near(run.loads[0].acked_records, 100, 5);
}

#[test]
fn a_benchmark_has_the_controllers_of_its_scenario() {
    let folder = folder("machines-controllers");
    let scenario = r#"
        name = "dedicated"
        about = "One broker and its controller."
        duration = "9s"
        cluster = { nodes = 1, controllers = 1 }
        topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
        workload = [{ kind = "produce", topic = "t", rate = "100/s" }]
    "#;
    std::fs::write(folder.join("s.toml"), scenario).unwrap();
    let output = trial(&folder, "bench s.toml --json");
    assert!(text(&output.stdout).contains("controller-1"), "{}", text(&output.stderr));
}

#[test]
fn reading_from_the_nearest_replica_saves_traffic_between_zones() {
    let crossing = |flags: &str| {
        let run = run(&format!("{BULK} --zones 3 --producers 3 --consumers 1 --duration 5s {flags}"));
        run.machines.iter().chain(&run.clients).map(|host| host.cross_zone_bytes).sum()
    };
    let selector =
        "--broker-config replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
    assert_near(crossing(""), 200_000_000 * 10 / 3, 8);
    assert_near(crossing(selector), 200_000_000 * 8 / 3, 8);
}

#[test]
fn rack_aware_producers_stay_in_their_zones() {
    let aware = "--zones 3 --producers 3 --consumers 0 --producer-config partitioner.rack.aware=true";
    for rack in ["", "--producer-config client.rack=zone-2"] {
        let run = run(&format!("{BULK} {aware} {rack}"));
        let crossing = run.machines.iter().chain(&run.clients).map(|host| host.cross_zone_bytes).sum();
        // Only the copies for two followers are left.
        assert_near(crossing, 2 * 40_000_000 * run.measured_ns / 1_000_000_000, 10);
    }
}

#[test]
fn a_saturated_producer_waits_for_its_whole_buffer() {
    let flags = "--miniature --size 2kB --producers 2 --consumers 0 --partitions 1 --machine-config nic=40MB/s \
                 --producer-config buffer.memory=2MiB --sweep batch.size=64KiB,128KiB";
    for run in runs(flags) {
        let load = &run.loads[0];
        assert_near(load.produce.mean().unwrap(), 2 * (2 << 20) * run.measured_ns / load.batch_bytes, 5);
    }
}

#[test]
fn a_miniature_has_the_figures_of_the_real_load() {
    for codec in ["none", "lz4"] {
        let flags =
            format!("--rate 2k/s --producers 1 --consumers 1 --producer-config linger.ms=10 --codec {codec}");
        let (real, small) = (run(&flags), run(&format!("{flags} --miniature")));
        assert_near(small.loads[0].acked_bytes, real.loads[0].acked_bytes, 2);
        assert_near(small.loads[0].batch_bytes, real.loads[0].batch_bytes, 5);
        assert_near(small.loads[0].batches, real.loads[0].batches, 5);
        assert_near(median(&small), median(&real), 10);
    }
}

#[test]
fn a_search_that_moves_no_real_bytes_finds_the_rate_of_one_that_does() {
    let search = |flags: &str| {
        let line = format!("bench --json --duration 2s --consumers 0 --machine-config nic=20MB/s {flags}");
        let record: BenchRecord = serde_json::from_slice(&trial(Path::new("."), &line).stdout).unwrap();
        record.runs[0].loads[0].clone()
    };

    let (sizes, bytes) = (search(""), search("--broker-config num.io.threads=8"));
    assert_eq!(sizes.produce, search("--miniature").produce);
    assert_ne!(sizes.produce, bytes.produce, "a config of the brokers may concern real bytes");
    // Each search stops within 5 % of the limit.
    assert_near(sizes.acked_bytes, bytes.acked_bytes, 10);
}

#[test]
fn a_scenario_survives_faults_on_a_machine_from_the_file_beside_it() {
    let folder = folder("machines-scenario");
    std::fs::create_dir(folder.join("sub")).unwrap();
    let machines =
        "\u{feff}type,vcpu,memory_gib,network_gbit,volume_mb_s,cpu_percent\r\nslow,1,4,1,50,5000\r\n";
    std::fs::write(folder.join("sub/my.csv"), machines).unwrap();
    let scenario = r#"
        name = "own"
        about = "A busy broker is killed."
        duration = "9s"
        cluster = { nodes = 3, racks = ["a", "b", "c"] }
        machine = { type = "slow", machines = "my.csv" }
        topic = [{ name = "t", partitions = 3, replication_factor = 3 }]
        workload = [{ kind = "produce", topic = "t", rate = "200/s" }, { kind = "consume", topic = "t" }]
        fault = [{ at = "6s", kill = "broker-1", for = "1s" }]
    "#;
    std::fs::write(folder.join("sub/own.toml"), scenario).unwrap();
    let output = trial(&folder, "run sub/own.toml --json");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    assert!(text(&output.stdout).contains(r#""profile":"slow""#));
    assert_eq!(trial(&folder, "verify sub/own.toml").status.code(), Some(0));
}

#[test]
fn a_benchmark_has_the_delay_of_a_fit_and_is_inconclusive_after_its_failed_check() {
    let folder = folder("machines-failed-check");
    let file = "type,vcpu,memory_gib,network_gbit,volume_mb_s,request_delays,failed_check\n\
                ours,4,16,10,400,100/70000/0,p50 was off by 60 %\n";
    std::fs::write(folder.join("ours.csv"), file).unwrap();

    let load = "--brokers 1 --consumers 0 --rate 20/s --warmup 1s --duration 1s";
    let output = trial(&folder, &format!("bench --machines ours.csv --machine ours {load} --json"));
    let record: trial_reports::BenchRecord = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(record.reservations[0].what.ends_with("failed its check: p50 was off by 60 %"), "{record:?}");
    assert_eq!(record.runs[0].loads[0].produce.at_quantile(0.5) / 10_000_000, 7);
}

#[test]
fn calibrate_loads_a_cluster_with_other_users_only_if_told_to() {
    let folder = folder("machines-calibrate");
    let served = Cluster::serve(&folder, &[]);
    let theirs =
        TopicSpec { name: "theirs".to_owned(), partitions: 1, replication_factor: 1, configs: [].into() };
    served.admin("").create_topics(&[theirs]).unwrap();
    let calibrate =
        |flags| trial(&folder, &format!("calibrate --bootstrap {} --duration 1s {flags}", served.bootstrap));
    for (flags, code) in [("--dry-run", 0), ("", 2)] {
        let output = calibrate(flags);
        assert_eq!(output.status.code(), Some(code), "{}", text(&output.stderr));
        assert!(
            text(&output.stdout).contains("saturates the disks") && !folder.join("calibrated.csv").exists()
        );
    }
    let output = calibrate("--despite-other-users");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    assert_eq!(served.topics(""), ["theirs"]);
    let simulated =
        trial(&folder, "bench --machines calibrated.csv --machine calibrated --rate 10/s --warmup 1s");
    assert!(text(&simulated.stdout).contains("3 x calibrated"), "{}", text(&simulated.stderr));
}

#[test]
fn a_group_that_is_too_large_to_store_is_not_taken_for_an_overload() {
    let load = "--topics 30 --partitions 1 --rate 300/s --size 100B --duration 1s";
    let flags = |limit: u32| format!("{load} --broker-config message.max.bytes={limit}");

    let cases = [
        (5_000, "", "a group of 120 consumers cannot form"),
        (12_000, "", "UNKNOWN_SERVER_ERROR"),
        // A burst has no warm-up, and waits for its group in another way.
        (12_000, "--burst 600/s", "UNKNOWN_SERVER_ERROR"),
    ];
    for (limit, question, cause) in cases {
        let output = trial(Path::new("."), &format!("bench --json {} {question}", flags(limit)));
        assert_eq!(output.status.code(), Some(2));
        assert!(text(&output.stderr).contains(cause), "{}", text(&output.stderr));
    }

    assert_ne!(run(&flags(100_000)).state, RunState::Overloaded);
}
