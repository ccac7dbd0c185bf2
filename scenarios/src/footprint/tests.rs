use super::*;

/// Returns the estimate in MB for two minutes of 500 kB records at 1,000 a second, with lines added to the file's
/// top, its topic and its workload.
fn megabytes(top: &str, topic: &str, workload: &str) -> u64 {
    let text = format!(
        "duration = \"125s\"\n{top}\n\
         [[topic]]\nname = \"t\"\npartitions = 3\nreplication_factor = 3\n{topic}\n\
         [[workload]]\nkind = \"produce\"\ntopic = \"t\"\nrate = \"1000/s\"\n{workload}\n"
    );
    Footprint::of(&Scenario::from_toml("t.toml", &text).unwrap(), None).bytes() / 1_000_000
}

const CLUSTER: &str = "cluster = { nodes = 3 }";
const LARGE: &str = "value_bytes = \"500kB\"";

#[track_caller]
fn assert_within(range: std::ops::Range<u64>, megabytes: u64) {
    assert!(range.contains(&megabytes), "{megabytes} MB is not in {range:?}");
}

#[test]
fn replicas_share_the_bytes_of_a_log() {
    assert_within(60_000..60_200, megabytes(CLUSTER, "", LARGE));
}

#[test]
fn compression_counts_whoever_applies_it() {
    let zstd = "config = { \"compression.type\" = \"zstd\" }";
    assert_within(6_000..15_000, megabytes(CLUSTER, "", &format!("{LARGE}\n{zstd}")));
    assert_within(6_000..15_000, megabytes(CLUSTER, zstd, LARGE));
}

#[test]
fn retention_counts_only_if_it_is_checked_in_time() {
    let short = "config = { \"retention.bytes\" = 100000000, \"segment.bytes\" = 10000000 }";
    let eager = "cluster = { nodes = 3, config = { \"log.retention.check.interval.ms\" = 100 } }";
    assert_within(300..400, megabytes(eager, short, LARGE));
    assert_within(60_000..60_200, megabytes(CLUSTER, short, LARGE));
}

#[test]
fn records_that_never_arrive_cost_nothing() {
    assert_within(30..32, megabytes(CLUSTER, "", "value_bytes = \"2MB\""));
    assert_within(30..32, megabytes(CLUSTER, "config = { \"max.message.bytes\" = 1000 }", LARGE));
    assert_within(120..200, megabytes(&format!("{CLUSTER}\nmachine = {{ nic = \"1MB/s\" }}"), "", LARGE));
}

#[test]
fn wide_keys_count() {
    let key = "k".repeat(100_000);
    let rows = format!("records = {{ rows = [{{ key = \"{key}\", value = 1 }}], count = 50000 }}");
    assert_within(5_000..5_100, megabytes(CLUSTER, "", &rows));
}

#[test]
fn a_corpus_decides_the_size_of_the_values() {
    let text = format!(
        "duration = \"105s\"\n{CLUSTER}\ntopic = [{{ name = \"t\", partitions = 1, replication_factor = 1 }}]\n\
         workload = [{{ kind = \"produce\", topic = \"t\", rate = \"100/s\", {LARGE} }}]"
    );
    let scenario = Scenario::from_toml("t.toml", &text).unwrap();
    let corpus = ("lines.txt".to_owned(), Bytes::from(format!("{}\n", "x".repeat(1_000))));
    assert_within(40..50, Footprint::of(&scenario, Some(&corpus)).bytes() / 1_000_000);
}
