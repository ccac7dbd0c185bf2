//! Sample benchmark records for tests and examples.

use trial_reports::*;
use trial_sorted::SortedMap;

const MS: u64 = 1_000_000;
const S: u64 = 1_000_000_000;

/// The parameters of a sample workload.
#[derive(Clone, Copy)]
pub struct Shape {
    pub records_per_s: u64,
    pub record_bytes: u64,
    /// Batch size, in thousandths of the record size.
    pub size_permille: u64,
    /// Median produce latency.
    pub p50_ns: u64,
    /// Backlog growth, in records per second.
    pub too_many: u64,
    /// Client CPU usage, in thousandths of a core; `None` for simulated clients.
    pub cpu_permille: Option<u64>,
    pub warmup: u64,
    pub measured: u64,
    pub seed: u64,
}

impl Default for Shape {
    fn default() -> Shape {
        Shape {
            records_per_s: 50_000,
            record_bytes: 1_024,
            size_permille: 1_003,
            p50_ns: 2 * MS,
            too_many: 0,
            cpu_permille: Some(420),
            warmup: 4,
            measured: 20,
            seed: 7,
        }
    }
}

/// A batch size sweep on a real cluster, which the smallest batches overload.
pub fn sweep() -> BenchRecord {
    let small = Shape {
        records_per_s: 171_300,
        size_permille: 263,
        p50_ns: 40 * MS,
        too_many: 28_700,
        cpu_permille: Some(1_310),
        ..Shape::default()
    };
    let middle = Shape {
        records_per_s: 200_000,
        size_permille: 241,
        p50_ns: 2_900_000,
        cpu_permille: Some(870),
        seed: 8,
        ..Shape::default()
    };
    let large = Shape { p50_ns: 3_700_000, size_permille: 236, cpu_permille: Some(840), seed: 9, ..middle };
    let runs = [("batch.size=16384", small), ("batch.size=65536", middle), ("batch.size=1048576", large)];
    BenchRecord {
        schema: BENCH_SCHEMA.into(),
        commit: "0dc1754".into(),
        build: None,
        started: Some("2026-03-02T09:14:07Z".into()),
        target: sweep_target(),
        question: "the best batch.size at 200 k/s".into(),
        answer: "batch.size=65536 is the best for 200 k/s: produce p99 13.4 ms, 22 % less than with 1048576."
            .into(),
        notes: vec![
            note("batch.size=16384 did not reach 200 k/s: it was overloaded"),
            note("contents were made up (25 % random bytes): compressed sizes say little about yours"),
        ],
        settings: settings(&[
            ("load", "--rate", "200k/s", true),
            ("load", "--size", "1KiB", true),
            ("topic", "partitions", "100", true),
            ("producer", "acks", "all", true),
            ("producer", "compression.type", "zstd", true),
            ("producer", "linger.ms", "5", false),
            ("producer", "max.in.flight.requests.per.connection", "5", false),
            ("consumer", "fetch.min.bytes", "1", false),
        ]),
        runs: runs.map(|(name, shape)| run(name, &[("orders", shape, &["billing"])])).into(),
        best: Some(1),
        tied: Vec::new(),
        verdict: None,
        reservations: Vec::new(),
        damage: Vec::new(),
    }
}

/// A real cluster.
pub fn sweep_target() -> BenchTarget {
    BenchTarget {
        kind: TargetKind::Real,
        name: "Apache Kafka at localhost:9092, 3 brokers".into(),
        brokers: 3,
        profile: None,
        bands: None,
    }
}

/// A simulated cluster under two workloads at once, one of them with two consumer groups.
pub fn simulated() -> BenchRecord {
    let orders = Shape { cpu_permille: None, size_permille: 1_009, ..Shape::default() };
    let clicks = Shape { records_per_s: 120_000, record_bytes: 200, p50_ns: 1_400_000, seed: 11, ..orders };
    let mut run = run("", &[("orders", orders, &["billing", "search"]), ("clicks <b>", clicks, &[])]);
    run.machines = (1..=3u64)
        .map(|broker| MachineUse {
            name: format!("broker-{broker}"),
            cpu_permille: 380 + 11 * broker,
            disk_permille: 610 + 7 * broker,
            network_in_permille: 220 + broker,
            network_out_permille: 190 + 3 * broker,
            ..MachineUse::default()
        })
        .collect();
    BenchRecord {
        schema: BENCH_SCHEMA.into(),
        commit: "0dc1754".into(),
        build: None,
        started: None,
        target: BenchTarget {
            kind: TargetKind::Simulated,
            name: "Simulated cluster, 3 brokers".into(),
            brokers: 3,
            profile: Some("m6i.large".into()),
            bands: Some(Bands { throughput: [0.8, 1.2], p50: [0.7, 1.5], p99: [0.5, 4.0], runs: vec![] }),
        },
        question: "latency at the given rates".into(),
        answer: "Half of the records are acknowledged within 2.0 ms, 99 % within 9.4 ms.".into(),
        notes: vec![note("the machine profile m6i.large is not calibrated yet")],
        settings: settings(&[
            ("load", "--rate", "50k/s", true),
            ("producer", "acks", "all", false),
            ("broker", "num.replica.fetchers", "1", false),
            ("machine", "profile", "m6i.large", false),
        ]),
        runs: vec![run],
        best: Some(0),
        tied: Vec::new(),
        verdict: None,
        reservations: Vec::new(),
        damage: Vec::new(),
    }
}

/// A benchmark interrupted before it measured anything.
pub fn interrupted() -> BenchRecord {
    BenchRecord {
        answer: "It was interrupted before anything was measured.".into(),
        notes: vec![],
        settings: vec![],
        runs: vec![],
        best: None,
        ..simulated()
    }
}

/// Builds a run from each workload's name, parameters and consumer groups.
pub fn run(name: &str, loads: &[(&str, Shape, &[&str])]) -> BenchRun {
    let shape = loads[0].1;
    BenchRun {
        name: name.into(),
        state: if loads.iter().any(|load| load.1.too_many > 0) {
            RunState::Overloaded
        } else {
            RunState::Sustained
        },
        warmup_ns: shape.warmup * S,
        measured_ns: shape.measured * S,
        loads: loads.iter().map(|(name, shape, groups)| load(name, *shape, groups)).collect(),
        client_cpu_ns: shape.cpu_permille.map(|permille| permille * MS * shape.measured),
        throttled: None,
        machines: vec![],
        clients: vec![],
        parts: Vec::new(),
        varied: Default::default(),
        cost: None,
        probe: None,
        pauses: None,
    }
}

fn load(name: &str, shape: Shape, groups: &[&str]) -> LoadResult {
    let mut noise = Noise(shape.seed);
    let mut result = LoadResult {
        name: name.into(),
        offered_per_1000_s: Some((shape.records_per_s + shape.too_many) * 1_000),
        acked_records: 0,
        acked_bytes: 0,
        batches: 0,
        batch_bytes: 0,
        failed: SortedMap::new(),
        backlog: 0,
        unread: 0,
        partitions: Vec::new(),
        produce: Histogram::default(),
        waiting: Histogram::default(),
        groups: vec![],
        series: vec![],
    };
    let mut read = Histogram::default();
    for second in 0..shape.warmup + shape.measured {
        let measured = second >= shape.warmup;
        let acked = shape.records_per_s - 200 + noise.below(400);
        let backlog = shape.too_many * (second + 1) + noise.below(900);
        // Queueing behind the backlog adds to a record's latency.
        let late = shape.too_many * (second + 1) * S / shape.records_per_s;
        let warm = if second < 2 { 3 } else { 1 };
        let produce = latencies(&mut noise, acked, warm * shape.p50_ns + late);
        let end_to_end = latencies(&mut noise, acked, warm * shape.p50_ns * 3 / 2 + late);
        let consumed = !groups.is_empty();
        let percentile = |histogram: &Histogram, q| Some(histogram.hdr().value_at_quantile(q));
        let end_to_end_percentile = |q| percentile(&end_to_end, q).filter(|_| consumed);
        let at = BenchInterval {
            from_ns: second * S,
            length_ns: S,
            measured,
            acked_records: acked,
            acked_bytes: acked * shape.record_bytes,
            read_records: acked * groups.len() as u64,
            backlog,
            lag: if consumed { 150 + noise.below(300) } else { 0 },
            produce_p50_ns: percentile(&produce, 0.5),
            produce_p99_ns: percentile(&produce, 0.99),
            end_to_end_p50_ns: end_to_end_percentile(0.5),
            end_to_end_p99_ns: end_to_end_percentile(0.99),
            client_cpu_permille: shape.cpu_permille.map(|permille| permille - 20 + noise.below(40)),
            batch_bytes: acked * shape.record_bytes * (shape.size_permille - 2 + noise.below(4)) / 1_000,
            produce: Some(PackedHistogram::from(&produce)),
            end_to_end: consumed.then(|| PackedHistogram::from(&end_to_end)),
        };
        if measured {
            result.acked_records += acked;
            result.acked_bytes += at.acked_bytes;
            result.batch_bytes += at.batch_bytes;
            result.batches += at.batch_bytes / 15_900;
            result.backlog = backlog;
            result.produce.merge(&produce);
            result.waiting.merge(&latencies(&mut noise, acked, shape.p50_ns / 5 + late));
            read.merge(&end_to_end);
        }
        result.series.push(at);
    }
    for (nth, group) in groups.iter().enumerate() {
        let mut end_to_end = Histogram::default();
        for value in read.hdr().iter_recorded() {
            end_to_end.record_n(value.value_iterated_to() * (nth as u64 + 1), value.count_at_value());
        }
        result.groups.push(GroupResult {
            name: (*group).into(),
            read_records: result.acked_records,
            batch_bytes: result.batch_bytes,
            lag: 150 * (nth as u64 + 1),
            end_to_end,
        });
    }
    result
}

/// Generates realistic latencies: most near the median, and 1 % several times as long.
fn latencies(noise: &mut Noise, records: u64, median: u64) -> Histogram {
    const STEPS: u64 = 200;
    let mut histogram = Histogram::default();
    let tail = 3 + noise.below(3);
    for step in 0..STEPS {
        let rank = (2 * step + 1) as f64 / (2 * STEPS) as f64;
        let spread = (rank / (1.0 - rank)).powf(0.25 + 0.02 * tail as f64);
        histogram.record_n((median as f64 * spread) as u64, records / STEPS);
    }
    histogram.record_n(median * 4 * tail, records / 900);
    histogram
}

fn settings(all: &[(&str, &str, &str, bool)]) -> Vec<BenchSetting> {
    let setting = |(of, name, value, given): &(&str, &str, &str, bool)| BenchSetting {
        of: (*of).into(),
        name: (*name).into(),
        value: (*value).into(),
        given: *given,
    };
    all.iter().map(setting).collect()
}

struct Noise(u64);

impl Noise {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound.max(1)
    }
}

fn note(what: &str) -> trial_reports::Reservation {
    trial_reports::ReservationKind::Measurement.because(what.to_owned())
}
