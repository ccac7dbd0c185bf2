//! Tests exporting results in the OpenMessaging Benchmark format.

use expect_test::expect;
use serde_json::Value;
use trial_bench::openmessaging::results;
use trial_reports::*;
use trial_sorted::{Sort, SortedMap};

const MS: u64 = 1_000_000;
const S: u64 = 1_000_000_000;

fn histogram(ms: std::ops::RangeInclusive<u64>) -> Histogram {
    let mut histogram = Histogram::default();
    ms.for_each(|ms| histogram.record(ms * MS));
    histogram
}

/// A load whose latencies grow by 100 ms per second after a two-second warm-up.
fn load(name: &str, seconds: u64, keeps_latencies: bool) -> LoadResult {
    let latencies = |from: u64| histogram(100 * from + 1..=100 * from + 100);
    let packed = |from| keeps_latencies.then(|| PackedHistogram::from(&latencies(from)));
    let interval = |at: u64| BenchInterval {
        from_ns: at * S,
        length_ns: S,
        measured: at >= 2,
        acked_records: 100 * (at + 1),
        read_records: 200 * (at + 1),
        lag: at,
        produce: packed(at),
        end_to_end: packed(at + 1),
        ..BenchInterval::default()
    };
    let all = |later: u64| {
        let mut all = Histogram::default();
        (2..seconds + 2).for_each(|at| all.merge(&latencies(at + later)));
        all
    };
    let group = |name: &str| GroupResult {
        name: name.to_owned(),
        read_records: 100 * seconds,
        batch_bytes: 0,
        lag: 0,
        end_to_end: all(1),
    };
    LoadResult {
        name: name.to_owned(),
        offered_per_1000_s: None,
        acked_records: 1_000,
        acked_bytes: 100_400,
        batches: 10,
        batch_bytes: 50_000,
        failed: SortedMap::from([("REQUEST_TIMED_OUT".to_owned(), 2 * seconds)]),
        backlog: 0,
        unread: 0,
        partitions: Vec::new(),
        produce: all(0),
        waiting: histogram(1..=10),
        groups: vec![group("billing"), group("search")],
        series: (0..seconds + 2).map(interval).collect(),
    }
}

fn record(kind: TargetKind, runs: Vec<(&str, LoadResult)>) -> BenchRecord {
    let setting = |(of, name, value): (&str, &str, &str)| BenchSetting {
        of: of.to_owned(),
        name: name.to_owned(),
        value: value.to_owned(),
        given: true,
    };
    let run = |(name, load): (&str, LoadResult)| BenchRun {
        name: name.to_owned(),
        state: RunState::Sustained,
        warmup_ns: 2 * S,
        measured_ns: load.series.iter().filter(|at| at.measured).map(|at| at.length_ns).sum(),
        loads: vec![load],
        client_cpu_ns: None,
        throttled: None,
        machines: Vec::new(),
        clients: Vec::new(),
        parts: Vec::new(),
        varied: Default::default(),
        cost: None,
        probe: None,
        pauses: None,
    };
    BenchRecord {
        schema: BENCH_SCHEMA.to_owned(),
        commit: "unknown".to_owned(),
        build: None,
        started: None,
        target: BenchTarget { kind, name: "a cluster".to_owned(), brokers: 3, profile: None, bands: None },
        question: String::new(),
        answer: String::new(),
        notes: Vec::new(),
        settings: [
            ("topic", "topics", "2"),
            ("topic", "partitions", "8"),
            ("load", "producers", "6"),
            ("load", "consumers", "16"),
        ]
        .map(setting)
        .into(),
        runs: runs.into_iter().map(run).collect(),
        best: None,
        tied: Vec::new(),
        verdict: None,
        reservations: Vec::new(),
        damage: Vec::new(),
    }
}

/// Formats a record's only result, one field per line, without the quantiles.
fn fields(record: &BenchRecord) -> String {
    let files = results(record, "Kafka");
    let [(name, text)] = files.as_slice() else { panic!("{} files", files.len()) };
    let result: SortedMap<String, Value> = serde_json::from_str(text).expect("valid JSON");
    let fields = result.iter().filter(|(name, _)| !name.ends_with("Quantiles"));
    std::iter::once(format!("{name}\n"))
        .chain(fields.map(|(name, value)| format!("{name}: {value}\n")))
        .collect()
}

#[test]
fn exports_a_record() {
    let record = record(TargetKind::Simulated, vec![("", load("1 topic / 1 kB", 22, true))]);
    expect![[r#"
        1-topic-1-kB.json
        aggregatedEndToEndLatency50pct: 1400.897
        aggregatedEndToEndLatency75pct: 1950.351
        aggregatedEndToEndLatency95pct: 2390.753
        aggregatedEndToEndLatency9999pct: 2501.902
        aggregatedEndToEndLatency999pct: 2499.805
        aggregatedEndToEndLatency99pct: 2478.833
        aggregatedEndToEndLatencyAvg: 1400.5
        aggregatedEndToEndLatencyMax: 2501.902
        aggregatedPublishDelayLatency50pct: 5001
        aggregatedPublishDelayLatency75pct: 8003
        aggregatedPublishDelayLatency95pct: 10002
        aggregatedPublishDelayLatency9999pct: 10002
        aggregatedPublishDelayLatency999pct: 10002
        aggregatedPublishDelayLatency99pct: 10002
        aggregatedPublishDelayLatencyAvg: 5499.52
        aggregatedPublishDelayLatencyMax: 10002
        aggregatedPublishLatency50pct: 1300.234
        aggregatedPublishLatency75pct: 1850.736
        aggregatedPublishLatency95pct: 2290.089
        aggregatedPublishLatency9999pct: 2401.239
        aggregatedPublishLatency999pct: 2399.141
        aggregatedPublishLatency99pct: 2378.17
        aggregatedPublishLatencyAvg: 1300.5
        aggregatedPublishLatencyMax: 2401.239
        backlog: [11,23]
        consumeRate: [1500.0,3700.0]
        consumersPerTopic: 4
        driver: "Kafka, simulated"
        endToEndLatency50pct: [800.063,1900.019]
        endToEndLatency75pct: [1050.148,2202.009]
        endToEndLatency95pct: [1250.951,2441.084]
        endToEndLatency9999pct: [1300.234,2501.902]
        endToEndLatency999pct: [1299.185,2499.805]
        endToEndLatency99pct: [1290.797,2489.319]
        endToEndLatencyAvg: [800.501,1900.5]
        endToEndLatencyMax: [1300.234,2501.902]
        messageSize: 100
        partitions: 8
        producersPerTopic: 3
        publishDelayLatency50pct: [5001,5001]
        publishDelayLatency75pct: [8003,8003]
        publishDelayLatency95pct: [10002,10002]
        publishDelayLatency9999pct: [10002,10002]
        publishDelayLatency999pct: [10002,10002]
        publishDelayLatency99pct: [10002,10002]
        publishDelayLatencyAvg: [5499.52,5499.52]
        publishDelayLatencyMax: [10002,10002]
        publishErrorRate: [2.0,2.0]
        publishLatency50pct: [700.448,1800.404]
        publishLatency75pct: [950.009,2100.297]
        publishLatency95pct: [1150.287,2340.421]
        publishLatency9999pct: [1200.619,2401.239]
        publishLatency999pct: [1199.57,2399.141]
        publishLatency99pct: [1190.133,2388.656]
        publishLatencyAvg: [700.5,1800.501]
        publishLatencyMax: [1200.619,2401.239]
        publishRate: [750.0,1850.0]
        topics: 2
        workload: "1 topic / 1 kB"
    "#]]
    .assert_eq(&fields(&record));
}

#[test]
fn entries_fall_back_to_overall_latencies() {
    let kept = record(TargetKind::Real, vec![("", load("orders", 20, true))]);
    let not_kept = record(TargetKind::Real, vec![("", load("orders", 20, false))]);
    let field = |record: &BenchRecord, name: &str| {
        let result: Value = serde_json::from_str(&results(record, "Kafka")[0].1).expect("valid JSON");
        result[name].clone()
    };
    let all = field(&kept, "aggregatedPublishLatency99pct");
    assert_ne!(field(&kept, "publishLatency99pct")[0], all);
    assert_eq!(field(&not_kept, "publishLatency99pct"), Value::from(vec![all.clone(), all]));
}

#[test]
fn quantiles_end_at_the_maximum() {
    let record = record(TargetKind::Real, vec![("", load("orders", 20, true))]);
    let result: Value = serde_json::from_str(&results(&record, "Kafka")[0].1).expect("valid JSON");
    let quantiles = result["aggregatedPublishLatencyQuantiles"].as_object().expect("a map");
    assert_eq!(quantiles["100"], result["aggregatedPublishLatencyMax"]);
    let [step, median] =
        [&quantiles["50"], &result["aggregatedPublishLatency50pct"]].map(|ms| ms.as_f64().expect("a number"));
    assert!((step / median - 1.0).abs() < 0.002, "{step} ms is not {median} ms to three digits");
    let mut steps: Vec<(f64, f64)> = quantiles
        .iter()
        .map(|(at, ms)| (at.parse().expect("a number"), ms.as_f64().expect("a number")))
        .collect();
    steps.stable_sort_by(|a, b| a.0.total_cmp(&b.0));
    assert!(steps.len() > 100 && steps.is_sorted_by_key(|(_, ms)| *ms));
}

#[test]
fn each_run_that_has_measured_anything_has_a_file() {
    let mut interrupted = load("orders", 0, true);
    interrupted.series.truncate(1);
    let runs = vec![
        ("linger.ms=0", load("a/b: ü", 3, true)),
        ("linger.ms=5", load("a/b: ü", 3, true)),
        ("x", interrupted),
    ];
    let mut record = record(TargetKind::Real, runs);
    record.runs[1].state = RunState::Overloaded;
    let files = results(&record, "Kafka");
    let names: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["a-b-run-1.json", "a-b-run-2.json"]);
    let second: Value = serde_json::from_str(&files[1].1).expect("valid JSON");
    assert_eq!(
        (&second["workload"], &second["driver"]),
        (&"a/b: ü".into(), &"linger.ms=5, Kafka, overloaded".into())
    );
}
