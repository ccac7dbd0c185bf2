//! Converts a benchmark record into result files for OpenMessaging's chart and table scripts.

use serde_json::{Map, Value, json};
use trial_reports::{
    BenchInterval, BenchRecord, BenchRun, Histogram, LoadResult, PackedHistogram, RunState, TargetKind,
};

/// OpenMessaging's charts assume one entry every ten seconds.
const ENTRY_NS: u64 = 10_000_000_000;
/// Maximum number of characters that a file name takes from a workload name.
const NAME_MAX: usize = 60;
/// The quantiles that OpenMessaging reports besides mean and maximum, by field name suffix.
const QUANTILES: [(&str, f64); 6] = [
    ("50pct", 0.5),
    ("75pct", 0.75),
    ("95pct", 0.95),
    ("99pct", 0.99),
    ("999pct", 0.999),
    ("9999pct", 0.9999),
];

/// Returns the name and contents of a result file for each workload of each run that has measurements.
///
/// `driver` labels the result's line in the charts, for example [`super::Openmessaging::driver`]. The label
/// is prefixed with the run's name, and gets a suffix if the run was simulated or not sustained.
///
/// - `publishLatency` (ms) counts from the intended send time, not from when the producer got the record.
/// - `publishDelayLatency` (µs) is the time until the batch was sent, so it includes `linger.ms`.
/// - An entry without per-interval histograms uses the values of the whole measurement. `publishDelayLatency`
///   and `publishErrorRate` always do.
/// - `topics` and `partitions` come from the record's `topic` settings. `producersPerTopic` and
///   `consumersPerTopic` come from its `load` settings `producers` and `consumers`. A missing setting becomes
///   0.
pub fn results(record: &BenchRecord, driver: &str) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for (run, number) in record.runs.iter().zip(1..) {
        for load in &run.loads {
            let Some(result) = result(record, run, load, driver) else { continue };
            let text = serde_json::to_string_pretty(&result).expect("all keys are strings") + "\n";
            let place = files.len() + 1;
            let name = match record.runs.len() {
                1 => file_name(&load.name),
                _ => format!("{}-run-{number}", file_name(&load.name)),
            };
            let is_taken = files.iter().any(|(taken, _)| *taken == format!("{name}.json"));
            files
                .push((if is_taken { format!("{name}-{place}.json") } else { format!("{name}.json") }, text));
        }
    }
    files
}

fn result(
    record: &BenchRecord,
    run: &BenchRun,
    load: &LoadResult,
    driver: &str,
) -> Option<Map<String, Value>> {
    let entries = entries(&load.series);
    let seconds = run.measured_ns as f64 / 1e9;
    if entries.is_empty() || seconds == 0.0 {
        return None;
    }
    let mut label = if run.name.is_empty() { driver.to_owned() } else { format!("{}, {driver}", run.name) };
    if record.target.kind == TargetKind::Simulated {
        label += ", simulated";
    }
    if run.state != RunState::Sustained {
        label += &format!(", {}", run.state.name());
    }
    let shape = Shape::of(record, load);
    let mut result = Map::from_iter([
        ("workload".to_owned(), json!(load.name)),
        ("driver".to_owned(), json!(label)),
        (
            "messageSize".to_owned(),
            json!((load.acked_bytes + load.acked_records / 2) / load.acked_records.max(1)),
        ),
        ("topics".to_owned(), json!(shape.topics)),
        ("partitions".to_owned(), json!(shape.partitions)),
        ("producersPerTopic".to_owned(), json!(shape.producers_per_topic)),
        ("consumersPerTopic".to_owned(), json!(shape.consumers_per_group)),
    ]);

    let per_second = |entry: &Entry<'_>, count: fn(&BenchInterval) -> u64| {
        entry.iter().copied().map(count).sum::<u64>() as f64 * 1e9 / length(entry) as f64
    };
    let mut series = |name: &str, value: &dyn Fn(&Entry<'_>) -> Value| {
        result.insert(name.to_owned(), entries.iter().map(value).collect());
    };
    series("publishRate", &|entry| json!(per_second(entry, |at| at.acked_records)));
    series("consumeRate", &|entry| json!(per_second(entry, |at| at.read_records)));
    series("backlog", &|entry| json!(entry.last().map_or(0, |at| at.lag)));
    let failed = load.failed.values().sum::<u64>() as f64 / seconds;
    series("publishErrorRate", &|_| json!(failed));

    let mut end_to_end = Histogram::default();
    for group in &load.groups {
        end_to_end.merge(&group.end_to_end);
    }
    latencies(&mut result, "publishLatency", Unit::Ms, &load.produce, &entries, |at| at.produce.as_ref());
    latencies(&mut result, "publishDelayLatency", Unit::Us, &load.waiting, &entries, |_| None);
    latencies(&mut result, "endToEndLatency", Unit::Ms, &end_to_end, &entries, |at| at.end_to_end.as_ref());
    Some(result)
}

/// The intervals that make up one entry of an OpenMessaging series; never empty.
type Entry<'a> = Vec<&'a BenchInterval>;

fn length(entry: &Entry<'_>) -> u64 {
    entry.iter().map(|at| at.length_ns).sum::<u64>().max(1)
}

/// Groups the measured intervals into ten-second entries. A remainder of five seconds or less joins the
/// previous entry, if any.
fn entries(series: &[BenchInterval]) -> Vec<Entry<'_>> {
    let mut entries: Vec<Entry<'_>> = Vec::new();
    for at in series.iter().filter(|at| at.measured && at.length_ns > 0) {
        match entries.last_mut().filter(|entry| length(entry) < ENTRY_NS) {
            Some(entry) => entry.push(at),
            None => entries.push(vec![at]),
        }
    }
    if entries.len() > 1 && entries.last().is_some_and(|last| length(last) <= ENTRY_NS / 2) {
        let rest = entries.pop().unwrap_or_default();
        if let Some(last) = entries.last_mut() {
            last.extend(&rest);
        }
    }
    entries
}

#[derive(Clone, Copy)]
enum Unit {
    Ms,
    Us,
}

impl Unit {
    /// Converts a latency to this unit, with OpenMessaging's microsecond precision.
    fn of(self, ns: u64) -> Value {
        match self {
            Unit::Ms => json!((ns / 1_000) as f64 / 1e3),
            Unit::Us => json!(ns / 1_000),
        }
    }
}

/// Adds a latency's time series and its aggregate over the whole measurement.
fn latencies(
    result: &mut Map<String, Value>,
    name: &str,
    unit: Unit,
    all: &Histogram,
    entries: &[Entry<'_>],
    kept: fn(&BenchInterval) -> Option<&PackedHistogram>,
) {
    let of_entry = |entry: &Entry<'_>| {
        let mut histogram = Histogram::default();
        for packed in entry.iter().filter_map(|at| kept(at)) {
            histogram.merge(&packed.unpack());
        }
        if entry.iter().all(|at| kept(at).is_some()) { histogram } else { all.clone() }
    };
    let histograms: Vec<Histogram> = entries.iter().map(of_entry).collect();

    let total = format!("aggregated{}{}", name[..1].to_uppercase(), &name[1..]);
    let mut add = |end: &str, value: &dyn Fn(&Histogram) -> Value| {
        result.insert(format!("{name}{end}"), histograms.iter().map(value).collect());
        result.insert(format!("{total}{end}"), value(all));
    };
    add("Avg", &|histogram| match unit {
        Unit::Ms => unit.of(histogram.mean().unwrap_or(0)),
        // The only microsecond field that is not an integer.
        Unit::Us => json!(histogram.mean().unwrap_or(0) as f64 / 1e3),
    });
    for (end, quantile) in QUANTILES {
        add(end, &|histogram| unit.of(histogram.at_quantile(quantile)));
    }
    add("Max", &|histogram| unit.of(histogram.max().unwrap_or(0)));

    let steps = all.hdr().iter_quantiles(100);
    // Round away floating-point noise.
    let percentile = |quantile: f64| (quantile * 1e11).round() / 1e9;
    let steps =
        steps.map(|at| (percentile(at.quantile_iterated_to()).to_string(), unit.of(at.value_iterated_to())));
    result.insert(format!("{total}Quantiles"), Value::Object(steps.collect()));
}

/// Topic and client counts of a load.
struct Shape {
    topics: u64,
    partitions: u64,
    producers_per_topic: u64,
    consumers_per_group: u64,
}

impl Shape {
    fn of(record: &BenchRecord, load: &LoadResult) -> Shape {
        let setting = |of: &str, name: &str| {
            // With several loads, each has its own settings.
            let own = format!("{of} of {}", load.name);
            let mut found = record.settings.iter().filter(|s| s.name == name && (s.of == of || s.of == own));
            found.next().and_then(|setting| setting.value.replace(',', "").parse::<u64>().ok()).unwrap_or(0)
        };
        let topics = setting("topic", "topics");
        Shape {
            topics,
            partitions: setting("topic", "partitions"),
            producers_per_topic: setting("load", "producers") / topics.max(1),
            consumers_per_group: setting("load", "consumers")
                / topics.max(1)
                / (load.groups.len() as u64).max(1),
        }
    }
}

/// Makes a name safe for any file system.
fn file_name(name: &str) -> String {
    let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").chars().take(NAME_MAX).collect();
    if name.is_empty() { "workload".to_owned() } else { name }
}
