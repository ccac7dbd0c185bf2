//! Converts `trial run` records and OpenMessaging results into benchmark records. Fields that the source
//! lacks stay empty.

use serde::Deserialize;
use trial_sorted::{Sort, SortedMap};

use super::figures::total;
use super::{
    BENCH_SCHEMA, BenchInterval, BenchRecord, BenchRun, BenchSetting, BenchTarget, Damage, GroupResult,
    Histogram, LoadResult, RunState, TargetKind,
};
use crate::{Distribution, RunRecord};

/// The OpenMessaging Benchmark takes a sample every ten seconds.
const SAMPLE_NS: u64 = 10_000_000_000;

/// The fields we need from an OpenMessaging result file. Rates are per second and latencies are in ms.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[derive(Default)]
pub(crate) struct OpenMessagingResult {
    workload: String,
    driver: String,
    message_size: u64,
    publish_rate: Vec<f64>,
    consume_rate: Vec<f64>,
    backlog: Vec<f64>,
    #[serde(rename = "publishLatency50pct")]
    publish_p50: Vec<f64>,
    #[serde(rename = "publishLatency99pct")]
    publish_p99: Vec<f64>,
    #[serde(rename = "endToEndLatency50pct")]
    end_to_end_p50: Vec<f64>,
    #[serde(rename = "endToEndLatency99pct")]
    end_to_end_p99: Vec<f64>,
    /// Maps percentile to latency.
    aggregated_publish_latency_quantiles: SortedMap<String, f64>,
    aggregated_end_to_end_latency_quantiles: SortedMap<String, f64>,
}

/// Converts a scenario run.
pub fn from_run(record: &RunRecord) -> BenchRecord {
    let s = &record.series;
    let at = |values: &[u64], i: usize| values.get(i).copied().unwrap_or(0);
    let latency = |values: &[u64], i: usize| values.get(i).copied().filter(|ns| *ns > 0);
    let end = record.simulated_ns;
    let series = (0..s.sent.len()).map(|i| {
        let from_ns = (i as u64).saturating_mul(s.interval_ns);
        BenchInterval {
            from_ns,
            length_ns: s.interval_ns.min(end.saturating_sub(from_ns)),
            // The last seconds have no load.
            measured: at(&s.sent, i) > 0,
            acked_records: at(&s.acked, i),
            acked_bytes: at(&s.acked_bytes, i),
            read_records: at(&s.read, i),
            produce_p50_ns: latency(&s.produce_p50, i),
            produce_p99_ns: latency(&s.produce_p99, i),
            end_to_end_p50_ns: latency(&s.end_to_end_p50, i),
            end_to_end_p99_ns: latency(&s.end_to_end_p99, i),
            ..BenchInterval::default()
        }
    });

    let kind = if record.real.is_some() || record.in_real_time() {
        TargetKind::Served
    } else {
        TargetKind::Simulated
    };
    let brokers = record.timeline.lanes.iter().filter(|lane| lane.broker).count();
    let settings = [("scenario", &record.scenario), ("variant", &record.variant), ("engine", &record.engine)];
    let end_to_end = histogram(&record.latency_ns.end_to_end);
    BenchRecord {
        target: BenchTarget {
            kind,
            name: format!("{}, a scenario with {brokers} brokers", record.scenario),
            brokers: brokers as u32,
            profile: Some(record.profile.clone()),
            bands: None,
        },
        commit: record.commit.clone(),
        verdict: Some(record.verdict),
        answer: record.about.clone(),
        damage: damage(record),
        notes: note("this is a scenario run, so its figures include faults and recovery"),
        settings: settings.map(|(name, value)| setting("run", name, value)).into(),
        ..benchmark(LoadResult {
            acked_bytes: record.compression.record_bytes,
            batch_bytes: record.compression.batch_bytes,
            failed: record.failures.clone(),
            produce: histogram(&record.latency_ns.produce),
            groups: vec![group(record.read_records, end_to_end)],
            ..load(&record.scenario, series.collect())
        })
    }
}

/// Lists the records that went wrong in a run, with the losses first.
fn damage(record: &RunRecord) -> Vec<Damage> {
    let mut all = Vec::new();
    for count in record.record_counts().into_iter().filter(|count| count.is_harm) {
        all.push(Damage { fate: count.title(), records: count.count, is_loss: count.is_loss() });
    }
    all.push(Damage { fate: "unread".to_owned(), records: record.unread_records(), is_loss: false });
    for (fate, (records, how)) in record.service_record_counts() {
        all.push(Damage { fate: fate.to_owned(), records, is_loss: how == crate::Mishandling::Dropped });
    }
    all
}

/// Converts an OpenMessaging result.
pub(crate) fn from_openmessaging(result: &OpenMessagingResult) -> BenchRecord {
    let at = |values: &[f64], i: usize| values.get(i).copied().unwrap_or(0.0);
    let ns = |values: &[f64], i: usize| values.get(i).map(|ms| (ms * 1e6) as u64).filter(|ns| *ns > 0);
    let records = |rate: f64| (rate * SAMPLE_NS as f64 / 1e9).round() as u64;
    let series = (0..result.publish_rate.len()).map(|i| {
        let acked_records = records(result.publish_rate[i]);
        BenchInterval {
            from_ns: i as u64 * SAMPLE_NS,
            length_ns: SAMPLE_NS,
            measured: true,
            acked_records,
            acked_bytes: acked_records.saturating_mul(result.message_size),
            read_records: records(at(&result.consume_rate, i)),
            lag: at(&result.backlog, i) as u64,
            produce_p50_ns: ns(&result.publish_p50, i),
            produce_p99_ns: ns(&result.publish_p99, i),
            end_to_end_p50_ns: ns(&result.end_to_end_p50, i),
            end_to_end_p99_ns: ns(&result.end_to_end_p99, i),
            ..BenchInterval::default()
        }
    });

    let load = load(&result.workload, series.collect());
    let points = |quantiles: &SortedMap<String, f64>| {
        let mut points: Vec<(f64, u64)> = quantiles
            .iter()
            .filter_map(|(percent, ms)| {
                Some((percent.trim().parse::<f64>().ok()? / 100.0, (ms * 1e6) as u64))
            })
            .collect();
        points.stable_sort_by(|a, b| a.0.total_cmp(&b.0));
        points
    };
    let read = total(load.series.iter().map(|at| at.read_records));
    let produce = from_points(load.acked_records, &points(&result.aggregated_publish_latency_quantiles));
    let end_to_end = from_points(read, &points(&result.aggregated_end_to_end_latency_quantiles));

    let is_rabbitmq = result.driver.to_lowercase().contains("rabbit");
    BenchRecord {
        target: BenchTarget {
            kind: if is_rabbitmq { TargetKind::Rabbitmq } else { TargetKind::Real },
            name: format!("{}, measured by the OpenMessaging Benchmark", result.driver),
            brokers: 0,
            profile: None,
            bands: None,
        },
        answer: result.workload.clone(),
        notes: note(
            "the OpenMessaging Benchmark counts produce latency from the actual send time, not the intended one",
        ),
        ..benchmark(LoadResult { produce, groups: vec![group(read, end_to_end)], ..load })
    }
}

fn note(what: &str) -> Vec<crate::Reservation> {
    vec![crate::ReservationKind::Measurement.because(what.to_owned())]
}

/// Wraps a load in a single-run benchmark.
fn benchmark(load: LoadResult) -> BenchRecord {
    let measured = total(load.series.iter().filter(|at| at.measured).map(|at| at.length_ns));
    let run = BenchRun { measured_ns: measured, loads: vec![load], ..BenchRun::empty(RunState::Sustained) };
    BenchRecord {
        schema: BENCH_SCHEMA.to_owned(),
        commit: "unknown".to_owned(),
        build: None,
        started: None,
        target: BenchTarget {
            kind: TargetKind::Real,
            name: String::new(),
            brokers: 0,
            profile: None,
            bands: None,
        },
        question: "what was measured".to_owned(),
        verdict: None,
        reservations: Vec::new(),
        answer: String::new(),
        notes: Vec::new(),
        settings: Vec::new(),
        runs: vec![run],
        best: Some(0),
        tied: Vec::new(),
        damage: Vec::new(),
    }
}

/// Builds a load's result from its intervals alone.
fn load(name: &str, series: Vec<BenchInterval>) -> LoadResult {
    let sum = |n: fn(&BenchInterval) -> u64| total(series.iter().filter(|at| at.measured).map(n));
    LoadResult {
        name: name.to_owned(),
        offered_per_1000_s: None,
        acked_records: sum(|at| at.acked_records),
        acked_bytes: sum(|at| at.acked_bytes),
        batches: 0,
        batch_bytes: 0,
        failed: SortedMap::new(),
        backlog: 0,
        unread: 0,
        partitions: Vec::new(),
        produce: Histogram::default(),
        waiting: Histogram::default(),
        groups: Vec::new(),
        series,
    }
}

fn group(read_records: u64, end_to_end: Histogram) -> GroupResult {
    GroupResult { name: String::new(), read_records, batch_bytes: 0, lag: 0, end_to_end }
}

fn setting(of: &str, name: &str, value: &str) -> BenchSetting {
    BenchSetting { of: of.to_owned(), name: name.to_owned(), value: value.to_owned(), given: true }
}

fn histogram(distribution: &Distribution) -> Histogram {
    let points = distribution.curve.iter().map(|(ppm, ns)| (f64::from(*ppm) / 1e6, *ns));
    from_points(distribution.count, &points.collect::<Vec<_>>())
}

/// Builds a histogram of `count` samples with the given quantiles.
fn from_points(count: u64, points: &[(f64, u64)]) -> Histogram {
    let mut histogram = Histogram::default();
    let mut before = 0;
    for (quantile, ns) in points {
        let upto = (quantile.clamp(0.0, 1.0) * count as f64).round() as u64;
        histogram.record_n((*ns).max(1), upto.saturating_sub(before));
        before = before.max(upto);
    }
    histogram
}
